"""Delta tables from PySpark: random histories with deltalake, the class DeltaTable, and table features."""
import os
import uuid

import harness
import spark_session
from harness import client_python, sample, temporary
from spark_session import error_of

spark_session.enter_client_python()
import delta_history as history  # noqa: E402
from delta.connect import plan  # noqa: E402
from delta.tables import DeltaTable, IdentityGenerator  # noqa: E402
from pyspark.sql import functions  # noqa: E402
from pyspark.sql.connect import proto  # noqa: E402
from pyspark.sql.connect.dataframe import DataFrame  # noqa: E402

CLUSTER = None
SPARK = None


def session():
    global SPARK
    SPARK = SPARK or spark_session.connect()
    return SPARK


def rows(frame):
    return sorted(tuple(row) for row in frame.collect())


def sql(text):
    return rows(session().sql(text))


def refusal(text):
    return error_of(lambda: sql(text))


def test_random_histories():
    eider, other = history.Session(session(), "Eider"), history.DeltaRs()
    for seed in sample(range(1, 7), 6):
        history.play(temporary(), seed, history.PLAIN, [eider, other], [eider, other], 9)
        history.play(temporary(), seed + 1, history.MODERN, [eider], [eider, other], 9)


def test_delta_table():
    spark, path = session(), temporary() + "/t"
    assert not DeltaTable.isDeltaTable(spark, path)
    assert "is not a Delta table" in error_of(lambda: DeltaTable.forPath(spark, path).toDF().schema)
    table = (DeltaTable.create(spark).location(path).addColumn("k", "int", nullable=False).addColumn("v", "int")
             .addColumn("twice", "int", generatedAlwaysAs="v * 2")
             .addColumn("serial", "long", generatedAlwaysAs=IdentityGenerator(10, 5)).clusterBy("k").execute())
    for key in (1, 2):
        sql(f"INSERT INTO delta.`{path}` (k, v) VALUES ({key}, {key})")
    deletion = DataFrame(plan.DeleteFromTable(table._plan, None), spark)
    assert deletion.schema is not None and deletion._explain_string() and table.history().count() == 3
    source, target = spark.sql("SELECT * FROM VALUES (2, 20), (3, 30) AS s(k, v)"), table.toDF()
    merge = table.alias("t").merge(source, target.k == source.k).whenMatchedUpdate(set={"v": source.v + target.v})
    assert rows(merge.whenNotMatchedInsert(values={"k": source.k, "v": "s.v"}).execute()) == [(2, 1, 0, 1)]
    assert "none of the columns" in error_of(table.merge(spark.range(1), "k = id").whenMatchedUpdateAll().execute)
    table.update(target.k == 3, {"v": "v + 1"})
    table.delete("k = 1")
    highest = rows(table.toDF())[-1][-1]  # identity values may have gaps
    assert rows(table.toDF()) == [(2, 22, 44, 15), (3, 31, 62, highest)] and highest in range(20, 1000, 5)
    assert [table.optimize().executeCompaction().first().metrics.numFilesAdded for _ in range(2)] == [1, 0]
    table.restoreToVersion(1)
    sql(f"INSERT INTO delta.`{path}` (k) VALUES (4)")
    assert rows(table.toDF().select("k", "serial")) == [(1, 10), (4, highest + 5)]
    assert [row.operation for row in table.history(6).collect()] == [
        "WRITE", "RESTORE", "OPTIMIZE", "DELETE", "UPDATE", "MERGE"]
    table.generate("symlink_format_manifest")
    with open(f"{path}/_symlink_format_manifest/manifest", encoding="utf-8") as manifest:
        assert rows(spark.read.parquet(*manifest.read().split())) == rows(table.toDF())
    for name in (path + "2", "managed_clone"):
        clone = table.cloneAtVersion(2, name, True)
        assert rows(clone.toDF()) == [(1, 1, 2, 10), (2, 2, 4, 15)]
        assert clone.detail().first().clusteringColumns == ["k"]


def test_reattaching_repeats_no_change():
    spark, path, client = session(), temporary(), session().client
    spark.range(1).write.format("delta").save(path)
    table = DeltaTable.forPath(spark, path)
    update = plan.UpdateTable(table._plan, None, [plan.Assignment(functions.expr("id"), functions.expr("id + 1"))])
    request = client._execute_plan_request_with_metadata(str(uuid.uuid4()))
    request.plan.CopyFrom(update.to_proto(client))
    request.request_options.add().reattach_options.reattachable = True
    again = proto.ReattachExecuteRequest(session_id=request.session_id, user_context=request.user_context,
                                         operation_id=request.operation_id)
    broken = client._stub.ExecutePlan(request, metadata=client._builder.metadata())
    next(broken)
    broken.cancel()
    for _ in range(2):
        *_, last = client._stub.ReattachExecute(again, metadata=client._builder.metadata())
        assert last.HasField("result_complete")
    assert rows(table.toDF()) == [(1,)]


def test_convert():
    spark, path = session(), temporary() + "/t"
    spark.sql("SELECT 1 AS id, TIMESTAMP '2024-01-02 03:04:05' AS at").write.parquet(path)
    assert rows(spark.read.parquet(path)) == rows(DeltaTable.convertToDelta(spark, f"parquet.`{path}`").toDF())
    sql(f"CREATE TABLE plain USING parquet PARTITIONED BY (p) LOCATION '{path}2' AS SELECT id, 'a/b' p FROM range(2)")
    sql("CONVERT TO DELTA plain")
    assert sql("DELETE FROM plain WHERE id = 0") == [(1,)] and sql("SELECT * FROM plain") == [(1, "a/b")]


def test_features_follow_properties():
    def protocol():
        return tuple(session().sql("DESCRIBE DETAIL f").first()[-3:])

    sql("CREATE TABLE f (id INT, s STRUCT<a: INT, b: FLOAT>) USING delta")
    sql("INSERT INTO f VALUES (1, (1, 0.1)), (2, (2, 0.1))")
    assert protocol() == (1, 2, ["appendOnly", "invariants"])
    assert "small" in refusal("ALTER TABLE f ADD CONSTRAINT small CHECK (id < 2)")
    sql("ALTER TABLE f ADD CONSTRAINT small CHECK (id < 9)")
    assert protocol()[:2] == (1, 3) and "small" in refusal("UPDATE f SET id = 9")
    for change, advice in {"DROP COLUMN s.a": "columnMapping", "ALTER COLUMN s.b TYPE DOUBLE": "enableTypeWidening",
                           "ADD COLUMN t TIMESTAMP_NTZ": "timestampNtz", "DROP FEATURE checkConstraints": "still uses",
                           "SET TBLPROPERTIES (delta.apendOnly = true)": "apendOnly",
                           "SET TBLPROPERTIES (delta.logRetentionDuration = '1 month')": "duration",
                           "SET TBLPROPERTIES (delta.enableIcebergCompatV2 = true)": "not supported"}.items():
        assert advice in refusal(f"ALTER TABLE f {change}")
    for change in ("SET TBLPROPERTIES (delta.columnMapping.mode = 'name', delta.enableTypeWidening = true, "
                   "delta.enableRowTracking = true)", "DROP COLUMN s.a", "ADD COLUMN s.a INT",
                   "ALTER COLUMN s.b TYPE DOUBLE", "RENAME COLUMN s TO `s t`"):
        sql(f"ALTER TABLE f {change}")
    assert "constraint small" in refusal("ALTER TABLE f RENAME COLUMN id TO k")
    assert protocol()[:2] == (3, 7) and session().table("f").schema["id"].metadata == {}
    assert sql("SELECT id, `s t`.a FROM f WHERE `s t`.b > 0.1D") == [(1, None), (2, None)]
    sql("UPDATE f SET id = 3 WHERE id = 2")
    assert sql("SELECT id, _metadata.row_id, _metadata.row_commit_version FROM f") == [(1, 0, 3), (3, 1, 8)]
    sql("ALTER TABLE f SET TBLPROPERTIES (delta.appendOnly = true)")
    for statement in ("DELETE FROM f", "INSERT OVERWRITE f SELECT * FROM f", "RESTORE f VERSION AS OF 0"):
        assert "DELTA_CANNOT_MODIFY_APPEND_ONLY" in refusal(statement)


CLASSIC = """
from delta import DeltaTable, configure_spark_with_delta_pip
from pyspark.errors import AnalysisException
from pyspark.sql import SparkSession
builder = (SparkSession.builder.config("spark.sql.extensions", "io.delta.sql.DeltaSparkSessionExtension")
           .config("spark.sql.catalog.spark_catalog", "org.apache.spark.sql.delta.catalog.DeltaCatalog")
           .config("spark.databricks.delta.properties.defaults.enableChangeDataFeed", "true"))
spark = configure_spark_with_delta_pip(builder).getOrCreate()
try:
    DeltaTable.forPath(spark, "events")
except AnalysisException:
    DeltaTable.create().location("events").addColumn("id", "long").execute()
table = DeltaTable.forPath(spark, "events")
before = table.history()
spark.range(3).write.format("delta").mode("append").save("events")
table.delete("id = 1")
print(isinstance(table, DeltaTable), before.count(), table.toDF().count(), table.detail().first().properties)
"""


def test_a_classic_program():
    home = temporary()
    with open(f"{home}/job.py", "w", encoding="utf-8") as file:
        file.write(CLASSIC)
    assert CLUSTER.cli("spark", "home", f"{home}/spark").returncode == 0
    done = harness.run([f"{home}/spark/bin/spark-submit", "--packages", "io.delta:delta-spark_2.13:4.0.0", "job.py"],
                       env={"EIDER_DATA_DIR": CLUSTER.directory, "PYSPARK_PYTHON": client_python("spark")},
                       timeout=300, cwd=home)
    assert done.stdout == "True 1 2 {'delta.enableChangeDataFeed': 'true'}\n", (done.stdout, done.stderr[-2000:])
    for name, value in (("spark.sql.extensions", "com.example.Rules"), ("spark.databricks.delta.noSuchThing", "1")):
        assert name in error_of(lambda: session().conf.set(name, value))


if __name__ == "__main__":
    os.environ["SPARK_CONNECT_MODE_ENABLED"] = "1"
    spark_session.main(globals())
