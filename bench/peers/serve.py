"""Another system with 2 cores: a request a line as JSON, answered by [seconds, rows or null].

usage: serve.py spark|sail|polars|duckdb|clickhouse|sc://ADDRESS TABLES_AS_JSON"""
import csv
import io
import json
import os
import signal
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable

Run = Callable[[str], Any]
PATIENCE_S = 600  # then it ends: a join of every row with every other would take days


def session_of(kind: str) -> Any:
    from pyspark.sql import SparkSession
    if kind == "sail":
        from pysail.spark import SparkConnectServer
        server = SparkConnectServer("127.0.0.1", 0)
        server.start()
        session = SparkSession.builder.remote("sc://%s:%d" % server.listening_address).create()
        session.server = server
        return session
    if kind != "spark":
        return SparkSession.builder.remote(kind).create()
    os.environ.update(SPARK_LOCAL_IP="127.0.0.1", PYSPARK_PYTHON=sys.executable)
    return SparkSession.builder.master("local-cluster[2,1,3072]").config(map={
        "spark.executor.memory": "3g", "spark.driver.memory": "2g", "spark.sql.shuffle.partitions": 4,
        "spark.ui.enabled": False, "spark.ui.showConsoleProgress": False, "spark.log.level": "OFF",
        "spark.sql.execution.arrow.pyspark.enabled": True}).getOrCreate()


def spark(kind: str, tables: dict[str, str]) -> Run:
    import frames
    session = session_of(kind)
    read = {name: session.read.parquet(files) for name, files in tables.items()}
    for name, frame in read.items():
        frame.createOrReplaceTempView(name)

    def run(text: str) -> Any:
        word, _, rest = text.partition(" ")
        if word == "pandas":
            return [session.read.parquet(rest).toPandas().shape]
        if word == "infer":
            form, _, path = rest.partition(" ")
            frame = session.read.csv(path, header=True, inferSchema=True) if form == "csv" else session.read.json(path)
            return sorted(frame.groupBy("l_shipmode").count().collect())
        if word == "save":
            form, _, path = rest.partition(" ")
            read["lineitem"].write.save(path, form, compression="zstd")
            return []
        if word == "sort":
            read["lineitem"].orderBy("l_extendedprice", "l_orderkey").write.parquet(rest)
            return []
        if word == "session":
            return session_of(kind).range(1).collect()
        return (getattr(frames.Tpch(read), f"q{rest}")() if word == "frame" else session.sql(text)).collect()
    return run


def polars(tables: dict[str, str]) -> Run:
    import polars as pl
    context = pl.SQLContext({name: pl.scan_parquet(files) for name, files in tables.items()})
    return lambda text: context.execute(text).collect(engine="streaming").rows()


def duckdb(tables: dict[str, str]) -> Run:
    """As a server would: a thread and a connection for each client."""
    from duckdb import connect
    one = connect(config={"threads": 2})
    for name, files in tables.items():
        one.execute(f"CREATE VIEW {name} AS FROM '{files}'")

    def run(text: str) -> Any:
        if not text.startswith("crowd "):
            return one.cursor().execute(text).fetchall()
        clients, count, sql = text.split(" ", 3)[1:]
        with ThreadPoolExecutor(int(clients)) as pool:
            return list(pool.map(run, (sql.format(i % 1000) for i in range(int(count)))))[0]
    return run


def clickhouse(tables: dict[str, str]) -> Run:
    from chdb.session import Session
    one = Session()
    one.query("SET max_threads = 2, join_use_nulls = 1")
    for name, files in tables.items():
        one.query(f"CREATE VIEW {name} AS SELECT * FROM file('{files}')")

    def run(text: str) -> Any:
        rows = csv.reader(io.StringIO(one.query(text, "CSV").bytes().decode()))
        return [[None if cell == r"\N" else cell for cell in row] for row in rows]
    return run


def main() -> None:
    kind, tables = sys.argv[1], json.loads(sys.argv[2])
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    with tempfile.TemporaryDirectory(prefix="eider-peer-") as home:
        os.chdir(home)
        engines = {"polars": polars, "duckdb": duckdb, "clickhouse": clickhouse}
        run = engines[kind](tables) if kind in engines else spark(kind, tables)
        for line in sys.stdin:
            signal.alarm(PATIENCE_S)
            begin = time.perf_counter()
            try:
                rows = run(json.loads(line))
            except Exception as error:  # each system has its own
                print(f"  {kind}: {line[:50]}: {str(error)[:200]!r}", file=sys.stderr)
                rows = None
            took = time.perf_counter() - begin
            signal.alarm(0)
            texts = rows and [[None if cell is None else str(cell) for cell in row] for row in rows]
            print(json.dumps([took, texts]), file=answers, flush=True)


if __name__ == "__main__":
    main()
