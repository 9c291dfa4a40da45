#!/usr/bin/env python3
"""Eider, Apache Spark and deltalake write to the same Delta tables, in turns and at once."""
import concurrent.futures
import contextlib
import functools
import os

import lakehouse_spark
import spark_session
from harness import temporary

spark_session.enter_client_python()
import delta_history as history  # noqa: E402
from pyspark.sql import SparkSession  # noqa: E402

SERVERS = contextlib.ExitStack()
SEEDS = [int(seed) for seed in os.environ.get("SEEDS", "1 2").split()]


@functools.cache
def engines():
    spark = SparkSession.builder.remote(URL).create()
    spark.conf.set("spark.sql.session.localRelationSizeLimit", 1 << 30)  # client 4.2 cannot parse the default of 4.1
    return history.Session(spark_session.connect(), "Eider"), history.Session(spark, "Spark"), history.DeltaRs()


def test_plain_histories():
    # deltalake escapes the other characters when it removes a file of Spark's, and Spark then goes on reading it.
    ascii_parts = [part and part.replace("é", "e") for part in history.PARTS]
    for seed in SEEDS:
        history.play(temporary(), seed, history.PLAIN, engines(), engines(), 16, ascii_parts)


def test_histories_with_table_features():
    for seed in SEEDS:
        writers = engines()[:2] if seed % 2 else engines()[1::-1]
        history.play(temporary(), seed, history.MODERN, writers, engines(), 16)


def test_each_goes_on_with_the_columns_of_the_other():
    for first, second in (engines()[:2], engines()[1::-1]):
        table = f"delta.`{temporary()}`"
        first.spark.sql(f"CREATE TABLE {table} (k INT NOT NULL, d DOUBLE, t TIMESTAMP_NTZ, v VARIANT, c VARCHAR(3), "
                        "m MAP<STRING, ARRAY<STRUCT<x: INT>>>) USING delta CLUSTER BY (k, d) TBLPROPERTIES ("
                        "delta.columnMapping.mode = 'id', delta.enableTypeWidening = true, "
                        "delta.enableRowTracking = true, delta.checkpointInterval = 2, "
                        "delta.checkpoint.writeStatsAsJson = false)")
        insert = (f"INSERT INTO {table} SELECT id, double(if(id = 1, 'NaN', '1')), TIMESTAMP_NTZ '1500-01-01 01:02:03',"
                  """ parse_json('{"a": [1, "b"]}'), 'abc', map('k', array(named_struct('x', int(id)))) FROM range""")
        first.spark.sql(f"{insert}(0, 2, 1, 1)")
        first.spark.sql(f"ALTER TABLE {table} ALTER COLUMN k TYPE BIGINT")
        second.spark.sql(f"{insert}(2, 3)")
        query = f"SELECT k, d > 5, string(t), to_json(v), c, m, _metadata.row_id FROM {table} WHERE d > 5 OR k = 2"
        wanted = [(k, k == 1, "1500-01-01 01:02:03", '{"a":[1,"b"]}', "abc", {"k": [(k,)]}, k) for k in (1, 2)]
        for engine in (second, first):
            got = sorted(engine.spark.sql(query).collect())
            assert got == wanted, (engine.name, got)
            engine.spark.sql(f"OPTIMIZE {table}")


def test_concurrent_writers():
    eider, spark, _ = engines()
    table, updates = f"delta.`{temporary()}`", 0
    eider.spark.sql(f"CREATE TABLE {table} USING delta TBLPROPERTIES ({history.MODERN}) AS SELECT 0 AS k, 0 AS n")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        theirs = [pool.submit(spark.spark.sql, f"INSERT INTO {table} VALUES ({k}, 0)") for k in range(1, 6)]
        while concurrent.futures.wait(theirs, timeout=0.5).not_done:
            eider.spark.sql(f"UPDATE {table} SET n = n + 1 WHERE k = 0")
            updates += 1
    assert [insert.exception() for insert in theirs] == [None] * 5
    for engine in (eider, spark):
        totals = engine.spark.sql(f"SELECT sum(k), sum(n), count(DISTINCT _metadata.row_id) FROM {table}").first()
        assert totals == (15, updates, 6), (engine.name, totals)


if __name__ == "__main__":
    URL = SERVERS.enter_context(lakehouse_spark.server())
    spark_session.main(globals(), SERVERS.close)
