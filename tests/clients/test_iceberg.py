"""Iceberg tables that Eider, Apache Spark and pyiceberg share. ICEBERG_SEEDS chooses other random histories."""
import concurrent.futures
import contextlib
import functools
import os
import warnings

import lakehouse_spark
from harness import temporary
from iceberg_history import History, Proxy, PyIceberg, SqlEngine, served_catalog
from spark_session import connect, enter_client_python, main

CLUSTER = URL = None
METADATA_TABLES = ("history metadata_log_entries snapshots refs manifests all_manifests entries all_entries files "
                   "data_files delete_files all_files all_data_files all_delete_files partitions position_deletes")


@functools.cache
def sessions():
    """Both have the hadoop catalog `files`. Spark has Eider's own catalog as `served`."""
    from pyspark.sql import SparkSession
    options = {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "hadoop", ".cache-enabled": "false",
               ".warehouse": temporary()}
    files = {f"spark.sql.catalog.files{key}": value for key, value in options.items()}
    return connect(**files), SparkSession.builder.remote(URL).config(
        map={**files, **Proxy(CLUSTER).settings("served")}).create()


def test_random_histories():
    eider, spark = sessions()
    engines = [SqlEngine("eider", eider, "spark_catalog"), SqlEngine("spark", spark, "served"),
               PyIceberg(served_catalog(CLUSTER).load_table)]
    for seed in map(int, os.environ.get("ICEBERG_SEEDS", "0 1 2 3 4 5").split()):
        History(f"default.h{seed}", seed, 1 + seed % 3, engines + engines[:1], engines).run(24, seed % 6 < 2)


def plain(value):
    if isinstance(value, tuple):
        return [(name, plain(item)) for name, item in zip(value.__fields__, value)]
    if isinstance(value, dict):
        return sorted((key, plain(item)) for key, item in value.items())
    return list(map(plain, value)) if isinstance(value, list) else value


def test_metadata_tables_are_those_of_spark():
    engines = [SqlEngine(name, session, "files") for name, session in zip(("eider", "spark"), sessions())]
    history = History("db.inspected", 4, 2, engines, engines)
    history.run(10, upgrade=True)
    for engine in engines:
        engine.sql(history, "ALTER TABLE $t SET TBLPROPERTIES ('write.merge.mode'='merge-on-read')")
        history.merge(engine)
    wrong = []
    for name in METADATA_TABLES.split():
        got, wanted = ([frame.dtypes, *sorted(map(plain, frame.collect()), key=repr), []]
                       for frame in (session.table(f"files.db.inspected.{name}") for session in sessions()))
        wrong += [(name, [x for x in a if x not in b], [x for x in b if x not in a])
                  for a, b in zip(got, wanted) if a != b][:1]
    assert not wrong, "\n".join(map(str, wrong))


def test_summaries_are_those_of_spark():
    statements = ["CREATE TABLE $t USING iceberg PARTITIONED BY (p) AS SELECT id, id % 3 AS p FROM range(0, 30, 1, 1)",
                  "DELETE FROM $t WHERE p = 0", "DELETE FROM $t WHERE id = 1", "UPDATE $t SET id = -2 WHERE id = 2",
                  "ALTER TABLE $t SET TBLPROPERTIES ('write.delete.mode'='merge-on-read')",
                  "DELETE FROM $t WHERE id = 4", "ALTER TABLE $t SET TBLPROPERTIES ('format-version'='3')",
                  "DELETE FROM $t WHERE id = 7", "INSERT OVERWRITE $t PARTITION (p = 2) VALUES (50)",
                  "CALL files.system.rewrite_data_files(table => '$t', options => map('rewrite-all', 'true'))",
                  "TRUNCATE TABLE $t"]
    logs = []
    for number, session in enumerate(sessions()):
        for statement in statements:
            session.sql(statement.replace("$t", f"files.db.summed{number}")).collect()
        logs.append([(row.operation, {key: value for key, value in sorted(row.summary.items())
                                      if key.endswith(("files", "records", "deletes", "dvs", "count"))})
                     for row in session.table(f"files.db.summed{number}.snapshots").sort("committed_at").collect()])
    assert logs[0] == logs[1], [pair for pair in zip(*logs) if pair[0] != pair[1]]


def test_rare_types_both_ways():
    from pyiceberg import schema, types
    kinds = {"u": types.UUIDType(), "f": types.BinaryType(), "r": types.DoubleType()}
    served_catalog(CLUSTER).create_table("default.rare", schema.Schema(
        *(types.NestedField(n, *kind, required=True) for n, kind in enumerate(kinds.items(), 1))))
    pairs = list(zip(sessions(), ("default.rare", "served.default.rare")))
    for clause in ("SET TBLPROPERTIES ('format-version'='3')", "ADD PARTITION FIELD bucket(50, u)",
                   "ADD COLUMNS (v VARIANT, m MAP<STRING, ARRAY<STRUCT<x: DECIMAL(20,2)>>>, d DECIMAL(20,2))"):
        sessions()[0].sql(f"ALTER TABLE rare {clause}")
    uuid = "f79c3e09-677c-4bbd-a479-3f349cb785e7"
    for session, table in pairs:
        session.sql(f"""INSERT INTO {table} SELECT '{uuid}', X'00FF', double('NaN'), parse_json('{{"a":[1,"b"]}}'),
                        map('k', array(named_struct('x', -1.5))), -2.5""")
    wrong = []
    for session, table in pairs:
        for column, wanted in [("u", uuid), ("hex(f)", "00FF"), ("to_json(v)", '{"a":[1,"b"]}'),
                               ("string(m.k[0].x)", "-1.50"), ("string(d)", "-2.50")]:
            try:
                got = session.sql(f"SELECT {column} FROM {table} WHERE isnan(r)").collect()
            except Exception as error:
                got = str(error)[:300]
            wrong += [(table, column, got)] * (got != [(wanted,)] * 2)
    assert not wrong and sessions()[0].table("default.rare.partitions").count() == 1, wrong


def test_data_files_in_orc_and_avro():
    """Spark writes files and position deletes in both. Each engine then changes rows, and both read them."""
    eider, spark = sessions()
    rows = ("SELECT int(id) AS id, id % 2 AS p, float(id / 4) AS f, cast(id / 8 AS DECIMAL(9,3)) AS d, "
            "timestamp_seconds(id * 4000.5 - 20000) AS ts, cast(timestamp_seconds(id) AS TIMESTAMP_NTZ) AS ntz, "
            "DATE'1500-01-01' + int(id) AS day, 'a rather long text ' || id AS `t 1`, unhex(md5(string(id))) AS raw, "
            "if(id % 5 = 0, NULL, named_struct('a', int(id), 'b', 'x')) AS s, array(named_struct('a', id), NULL) AS l, "
            "map(id, named_struct('a', id)) AS m, map('k', id) AS names FROM range({}, {}, 1, 1)")
    for kind in ("orc", "avro"):
        table = f"files.db.in_{kind}"
        spark.sql(f"CREATE TABLE {table} USING iceberg PARTITIONED BY (p) TBLPROPERTIES ('write.format.default'="
                  f"'{kind}', 'write.delete.mode'='merge-on-read') AS {rows.format(0, 9000)}")
        spark.sql(f"DELETE FROM {table} WHERE id % 1000 = 3")
        for clause in ("RENAME COLUMN s.a TO z", "DROP COLUMN s.b", "ADD COLUMN s.b STRING", "ADD COLUMN m.value.c INT",
                       "ALTER COLUMN id TYPE BIGINT", "ALTER COLUMN f TYPE DOUBLE", "RENAME COLUMN `t 1` TO words",
                       "SET TBLPROPERTIES ('write.format.default'='parquet')"):
            eider.sql(f"ALTER TABLE {table} {clause}")
        for count, statement in ((8991, "SELECT 1"), (8982, f"DELETE FROM {table} WHERE id % 1000 = 5"),
                                 (8982, f"UPDATE {table} SET f = -1 WHERE id = 7")):
            eider.sql(statement)
            query = (f"SELECT count(*), sum(crc32(to_json(struct(*)))), sum(crc32(concat(_file, _pos, id))) "
                     f"FROM {table}")
            got, wanted = (session.sql(query).first() for session in sessions())
            assert got == wanted and got[0] == count, (kind, statement, got, wanted, [
                session.table(table).where("id = 1").first() for session in sessions()])


def test_spark_reads_added_and_published_files():
    eider, spark = sessions()
    home, table = temporary(), "files.db.added"
    eider.sql(f"CREATE TABLE {table} (id BIGINT, s STRUCT<a: STRING>, p INT) PARTITIONED BY (p) "
              "TBLPROPERTIES ('write.wap.enabled'='true', 'format-version'='3')")
    rows = "SELECT id, named_struct('a', string(id)) AS s, int(id % 2) AS p FROM range({}, {})"
    eider.conf.set("spark.wap.id", "first")
    eider.sql(f"INSERT INTO {table} {rows.format(0, 4)}")
    eider.conf.unset("spark.wap.id")
    for first, kind in zip((4, 8, 12), ("parquet", "orc", "avro")):
        spark.sql(rows.format(first, first + 4)).write.partitionBy("p").save(f"{home}/{kind}", kind)
        eider.sql(f"CALL files.system.add_files('db.added', '{kind}.`{home}/{kind}`')")
    eider.sql("CALL files.system.publish_changes('db.added', 'first')")
    for session in sessions():
        assert sorted(session.table(table).collect()) == sorted(session.sql(rows.format(0, 16)).collect())
        assert session.sql(f"SELECT count(DISTINCT _row_id) FROM {table} WHERE id > 4").first() == (11,)


def test_concurrent_writers_lose_nothing():
    def write(session, table, first):
        counted = 0
        for n in range(first, first + 4):
            session.sql(f"INSERT INTO {table} VALUES ({n}, 0)")
            try:
                session.sql(f"UPDATE {table} SET hits = hits + 1 WHERE id = 0")
                counted += 1
            except Exception as error:  # Spark leaves a conflict to its user
                assert "ValidationException" in str(error), error
        return counted

    for tables in (["default.busy", "served.default.busy"], ["files.db.busy"] * 2):
        sessions()[1].sql(f"CREATE TABLE {tables[1]} USING iceberg TBLPROPERTIES ('format-version'='3', "
                          "'write.update.mode'='merge-on-read', 'commit.retry.num-retries'='30') "
                          "AS SELECT id, 0 AS hits FROM range(0, 2, 1, 1)")
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            hits = sum(pool.map(write, sessions() * 2, tables * 2, range(2, 18, 4)))
        for session, table in zip(sessions(), tables):
            assert sorted(session.table(table).collect()) == [(0, hits)] + [(n, 0) for n in range(1, 18)]


if __name__ == "__main__":
    enter_client_python()
    warnings.simplefilter("ignore")
    with contextlib.ExitStack() as stack:
        URL = stack.enter_context(lakehouse_spark.server())
        main(globals(), stack.close)
