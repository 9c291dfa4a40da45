"""One definition of a table for `eider sql` and Spark: types, NOT NULL, DEFAULT and the format."""
import glob
import os
import tempfile

import spark_session
from harness import wait_until
from spark_session import error_of

spark_session.enter_client_python()
CLUSTER = None
SPARK = None


def session():
    global SPARK
    SPARK = SPARK or spark_session.connect()
    return SPARK


def spark(sql):
    return [tuple(row) for row in session().sql(sql).collect()]


def eider(sql):
    return CLUSTER.sql(sql).rows


def refusal(client, sql):
    return error_of(lambda: spark(sql)) if client is spark else CLUSTER.error(sql)[1]


def test_types_with_keywords():
    eider("CREATE TABLE words (k ENUM('primary','secondary') DEFAULT 'secondary', s STRUCT(checked BOOLEAN) NOT NULL)")
    eider("INSERT INTO words (s) VALUES ({checked: true})")
    spark("INSERT INTO words (s) VALUES (named_struct('checked', false))")
    assert eider("SELECT k, s.checked FROM words ORDER BY 2") == [("secondary", False), ("secondary", True)]
    spark("INSERT OVERWRITE words SELECT * FROM words")
    spark("ALTER TABLE words ADD COLUMN n INT")
    assert "tertiary" in refusal(eider, "UPDATE words SET k = 'tertiary'")


def test_keywords_inside_expressions():
    eider("CREATE TABLE inside (n INT, b BOOLEAN DEFAULT true AND NOT false NOT NULL)")
    eider("INSERT INTO inside (n) SELECT 1 AS returning")
    assert eider("FROM inside") == [(1, True)]


def test_each_enforces_what_the_other_declares():
    for declares, writes in ((eider, spark), (spark, eider)):
        declares("CREATE OR REPLACE TABLE t (id INT NOT NULL, s STRING DEFAULT '$1' || 'x', n INT NOT NULL DEFAULT 7)")
        merge = "MERGE INTO t USING (SELECT {} AS k) u ON id = k WHEN {}"
        writes("INSERT INTO t (id, n) VALUES (1, DEFAULT), (2, 0)")
        writes(merge.format(3, "NOT MATCHED THEN INSERT (id, s) VALUES (k, NULL)"))
        writes("UPDATE t SET n = DEFAULT, s = 'b' WHERE id = 2")
        for wrong in ("INSERT INTO t (s) VALUES ('a')", "INSERT INTO t SELECT id, s, nullif(id, 2) FROM t",
                      "UPDATE t SET n = NULL WHERE id = 1", merge.format(1, "MATCHED THEN UPDATE SET n = NULL"),
                      merge.format(9, "NOT MATCHED THEN INSERT (n) VALUES (k)")):
            error = refusal(writes, wrong)
            assert "NOT NULL column" in error and ("NOT_NULL_ASSERT_VIOLATION" in error or writes is eider), error
        assert declares("SELECT * FROM t ORDER BY id") == [(1, "$1x", 7), (2, "b", 7), (3, None, 7)]


def test_definitions_survive_changes():
    eider("CREATE TABLE a (id INT, n INT DEFAULT 7 // 2 COMMENT 'half')")
    eider("INSERT INTO a DEFAULT VALUES")
    assert "NOT NULL column id" in refusal(eider, "ALTER TABLE a ALTER id SET NOT NULL")
    spark("INSERT OVERWRITE a (id) VALUES (1)")
    spark("ALTER TABLE a SET TBLPROPERTIES (k = 'v')")
    for change in ("ALTER id SET NOT NULL", "RENAME n TO m", "ADD c TEXT NOT NULL DEFAULT 'c'", "ALTER c DROP NOT NULL",
                   "ALTER c SET DEFAULT 'd'", "RENAME TO b"):
        eider("ALTER TABLE a " + change)
    eider("ANALYZE b")
    assert eider("FROM b") == [(1, 3, "c")]
    eider("TRUNCATE b")
    assert [(row[0], row[2], row[4]) for row in eider("DESCRIBE b")] == \
        [("id", "NO", None), ("m", "YES", "7 // 2"), ("c", "YES", "'d'")]
    assert ("m", "int", "half") in spark("DESCRIBE b") and spark("SHOW TBLPROPERTIES b") == [("k", "v")]


def test_computed_defaults():
    eider("CREATE TABLE c (i INT, t TIMESTAMPTZ DEFAULT now(), u TIMESTAMPTZ DEFAULT current_timestamp, "
          "r TEXT DEFAULT uuid())")
    eider("INSERT INTO c (i) FROM range(3)")
    spark("INSERT INTO c (i) SELECT id FROM range(3)")
    assert eider("SELECT count(DISTINCT t), bool_and(t = u), count(DISTINCT r) FROM c") == [(2, True, 6)]
    for wrong in ("(SELECT max(i) FROM c)", "a", "count(*)", "$1"):
        assert "DEFAULT of column b" in refusal(eider, f"CREATE TABLE never (a INT, b INT DEFAULT {wrong})")
    spark("CREATE TABLE d (who STRING DEFAULT current_user(), i INT DEFAULT 1.9, day DATE DEFAULT current_date())")
    assert "only Spark" in refusal(eider, "INSERT INTO d (i) VALUES (1)")
    eider("INSERT INTO d (who) VALUES ('me')")
    assert eider("SELECT who, i, day IS NULL FROM d") == [("me", 1, False)]


def test_defaults_that_cannot_be_stored():
    """The conditions and SQLSTATEs are those of Apache Spark 4.3."""
    wrong_type = "INVALID_DEFAULT_VALUE.DATA_TYPE", "42623"
    spark("CREATE TABLE fine (a INT DEFAULT '12', b BINARY DEFAULT X'ff', m MAP<INT, INT> DEFAULT map(1, 2))")
    cases = [(f"CREATE TABLE never (b INT, a {column})", *expected) for column, expected in (
        ("INT DEFAULT 'x'", wrong_type), ("TINYINT DEFAULT 1000", wrong_type), ("INT DEFAULT array(1)", wrong_type),
        ("DATE DEFAULT '2020-13-45'", wrong_type), ("INT DEFAULT sum(1)", wrong_type),
        ("INT DEFAULT 2147483647 + 1", ("ARITHMETIC_OVERFLOW", "22003")),
        ("VARCHAR(2) DEFAULT 'abc'", ("EXCEED_LIMIT_LENGTH", "54006")),
        ("INT DEFAULT (SELECT 1)", ("INVALID_DEFAULT_VALUE.SUBQUERY_EXPRESSION", "42623")))]
    cases += [("ALTER TABLE fine ALTER COLUMN a SET DEFAULT 'x'", *wrong_type),
              ("ALTER TABLE fine ADD COLUMN z INT DEFAULT 'x'", *wrong_type),
              ("DROP VIEW fine", "WRONG_COMMAND_FOR_OBJECT_TYPE", "42809"),
              ("SELECT a, count(*) FROM fine", "MISSING_GROUP_BY", "42803"),
              ("SELECT array_repeat(a, 2147483647) FROM fine", "COLLECTION_SIZE_LIMIT_EXCEEDED.PARAMETER", "54000")]
    for sql, condition, sqlstate in cases:
        error = refusal(spark, sql)
        assert f"[{condition}]" in error and f"SQLSTATE: {sqlstate}" in error, (sql, error)
    assert "DEFAULT of column a" in refusal(eider, "CREATE TABLE never (a INT DEFAULT 'x')")
    eider("INSERT INTO fine DEFAULT VALUES")
    assert spark("SELECT * FROM fine") == [(12, b"\xff", {1: 2})]


def test_streams():
    folder = tempfile.mkdtemp(dir=CLUSTER.home)
    spark("CREATE TABLE sink (id INT NOT NULL, n INT DEFAULT 7)")
    eider(f"COPY (SELECT 1 AS id) TO '{folder}/1.parquet'")
    eider(f"CREATE STREAM fills AS INSERT INTO sink (id) FROM stream('{folder}/*.parquet')")
    wait_until(lambda: eider("FROM sink"), 60, "the first batch is written")
    eider(f"COPY (SELECT NULL::INT AS id) TO '{folder}/2.parquet'")
    wait_until(lambda: "NOT NULL column id" in str(CLUSTER.rest("GET", "/v1/streams/fills")), 60, "the stream fails")
    eider("DROP STREAM fills")
    rows = session().readStream.schema("id INT").parquet(folder).selectExpr("id", "0 AS n")
    writer = rows.writeStream.trigger(availableNow=True).option("checkpointLocation", folder + "-checkpoint")
    assert "NOT NULL column" in error_of(lambda: writer.toTable("sink").awaitTermination())
    assert eider("FROM sink") == [(1, 7)]
    writer = rows.selectExpr("max(id) AS id", "max(n) AS n").writeStream.outputMode("complete")
    writer.trigger(availableNow=True).toTable("sink", checkpointLocation=folder + "-complete").awaitTermination()
    eider("INSERT INTO sink (id) VALUES (2)")
    assert eider("FROM sink ORDER BY id") == [(1, 0), (2, 7)]
    assert 'format "hudi"' in error_of(lambda: writer.toTable("other", format="hudi"))


def test_formats():
    frame, path = session().range(2), os.path.join(CLUSTER.home, "located")
    frame.write.saveAsTable("kept")
    for name in ("hudi", "hive", "text"):
        for write in (lambda: frame.write.format(name).saveAsTable("f"),
                      lambda: frame.write.format(name).mode("append").saveAsTable("kept"),
                      lambda: frame.writeTo("kept").using(name).createOrReplace(),
                      lambda: session().catalog.createTable("f", source=name, schema=frame.schema),
                      lambda: spark(f"CREATE TABLE f (id INT) USING {name}"),
                      lambda: spark(f"CREATE TABLE f STORED AS {name} AS SELECT 1 AS id")):
            assert f'format "{name}" is not supported' in error_of(write)
    assert 'format "hudi"' in error_of(lambda: frame.write.saveAsTable("f", format="hudi", path=path))
    assert not session().catalog.tableExists("f") and eider("SELECT count(*) FROM kept") == [(2,)]
    frame.write.saveAsTable("located", format="csv", path=path)
    assert glob.glob(path + "/*.csv")
    assert 'which is "csv"' in error_of(lambda: frame.write.saveAsTable("located", format="json", mode="append"))
    agreed = spark_session.connect(**{"spark.eider.tables.storeAsParquet": "true"})
    agreed.range(2).write.format("hudi").saveAsTable("f")
    assert ("Provider", "parquet", "") in spark("DESCRIBE EXTENDED f")


def test_a_hive_table_keeps_the_partitions_that_get_no_rows():
    columns = "(v INT) PARTITIONED BY (p INT, q INT)"
    legacy = spark_session.connect(**{"spark.sql.legacy.createHiveTableByDefault": "true"})
    spark(f"CREATE TABLE h1 {columns} STORED AS parquet")
    spark(f"CREATE TABLE h2 {columns} STORED AS parquet LOCATION '{CLUSTER.home}/h2'")
    spark("CREATE TABLE h3 LIKE h1")
    legacy.sql(f"CREATE TABLE h4 {columns}")
    legacy.sql(f"CREATE TABLE native {columns} USING parquet")
    for table in ("h1", "h2", "h3", "h4", "native"):
        spark(f"INSERT INTO {table} VALUES (1, 1, 1), (2, 1, 2), (3, 2, 1)")
        spark(f"INSERT OVERWRITE {table} PARTITION (p = 1, q) VALUES (4, 2)")
        session().sql("VALUES (5, 2, 1)").write.insertInto(table, overwrite=True)
        assert spark(f"SELECT v FROM {table} ORDER BY v") == ([(5,)] if table == "native" else [(1,), (4,), (5,)])


def test_column_metadata():
    labels = {"ml_attr": {"vals": ["it's", "é/"]}, "scale": 0.1, "comment": "old"}
    frame = session().sql("SELECT 1 AS large, 2 AS n").withMetadata("n", labels)
    frame.write.saveAsTable("m1", path=os.path.join(CLUSTER.home, "m1"))
    frame.withMetadata("large", {"text": "x" * (1 << 20)}).write.saveAsTable("m2")
    for table, large in (("m1", {}), ("m2", {"eider.warning": "metadata above 512 KiB was not saved"})):
        assert [field.metadata for field in session().table(table).schema] == [large, labels]
    spark("ALTER TABLE m2 ALTER COLUMN n COMMENT 'new'")
    eider("ALTER TABLE m2 RENAME COLUMN n TO k")
    assert session().table("m2").schema["k"].metadata == {**labels, "comment": "new"}


if __name__ == "__main__":
    spark_session.main(globals())
