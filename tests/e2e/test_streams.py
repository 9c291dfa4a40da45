"""Streaming: PySpark's queries against what Apache Spark gave for them, and streams that belong to the cluster."""
import json
import os
import socket
import subprocess
import sys
import tempfile

from browser import Browser
from harness import ROOT, Cluster, sample, wait_until
from kafka_mock import MockKafka
from spark_session import PORT, connect, enter_client_python, error_of, main
from stream_rounds import VICTIMS, Rounds, mock_broker

CLUSTER = None
NUMBERS = "read_json('{}/*.json', columns := {{n: 'BIGINT'}})"


def directory():
    return tempfile.mkdtemp(dir=CLUSTER.home)


def feed(folder, number, rows=10):
    with open(folder + "/.next", "w") as f:
        f.write("".join('{"n":%d}\n' % n for n in range(number * rows, (number + 1) * rows)))
    os.rename(folder + "/.next", f"{folder}/{number}.json")


def gives(query, rows):
    def holds():
        done = CLUSTER.cli("sql", "-o", "json", query)
        return done.returncode == 0 and json.loads(done.stdout)["rows"] == rows
    wait_until(holds, 60, f"{query} gives {rows}")


def comparable(name, outcome):
    if name == "negative_delay":  # Spark's error has no condition
        return outcome["error"]
    if name == "join_semi":  # Spark does not keep the rows that have found their match
        return [step["rows"] for step in outcome]
    return outcome


def test_the_same_batches_as_apache_spark():
    with open(os.path.join(ROOT, "tests/golden/streaming.json")) as f:
        wanted = json.load(f)
    names = list(sample(list(wanted), 5))
    done = subprocess.run([sys.executable, os.path.join(ROOT, "tests/e2e/streaming_cases.py"),
                           f"sc://localhost:{os.environ[PORT]}", directory(), *names], capture_output=True, text=True)
    got = json.loads(done.stdout)
    for name in names:
        assert comparable(name, got[name]) == comparable(name, wanted[name]), (name, got[name], done.stderr)


def test_files_and_tables_go_on_from_the_checkpoint():
    spark, source, out = connect(), directory(), directory()
    frame = spark.readStream.schema("n long").option("maxFilesPerTrigger", 1).json(source)
    assert frame.isStreaming and not spark.range(1).isStreaming
    ids = set()
    for number in range(2):
        feed(source, number)
        files = frame.selectExpr("n", "n % 2 AS odd").writeStream.trigger(availableNow=True).partitionBy("odd").start(
            out + "/files", checkpointLocation=out + "/one")
        table = frame.writeStream.trigger(availableNow=True).toTable("streamed", checkpointLocation=out + "/two")
        assert files.awaitTermination(120) and table.awaitTermination(120)
        assert files.recentProgress[0].numInputRows == 10
        ids.add(files.id)
    for log in ("one", "two"):  # as if the gateway had died between the sink and the commit
        os.remove(f"{out}/{log}/commits/1")
    frame.selectExpr("n", "n % 2 AS odd").writeStream.trigger(availableNow=True).partitionBy("odd").start(
        out + "/files", checkpointLocation=out + "/one").awaitTermination()
    frame.writeStream.trigger(availableNow=True).toTable("streamed", checkpointLocation=out + "/two").awaitTermination()
    assert len(ids) == 1
    for rows in (spark.read.parquet(out + "/files"), spark.table("streamed")):
        assert sorted(row.n for row in rows.collect()) == list(range(20))


def test_foreach_batch_and_its_failure():
    spark, source, out = connect(), directory(), directory()

    def write(frame, batch):
        frame.write.json(f"{out}/{batch}")
        assert batch == 0, "the second batch"

    query = spark.readStream.schema("n long").json(source).writeStream.foreachBatch(write).start()
    feed(source, 0)
    query.processAllAvailable()
    assert spark.read.json(out + "/0").count() == 10
    feed(source, 1)
    assert "the second batch" in error_of(query.awaitTermination) and not query.isActive


def test_each_batch_has_its_own_time_and_random_values():
    spark, source = connect(), directory()
    frame = spark.readStream.schema("n long").json(source).selectExpr("uuid() u", "rand(1) r", "now() t")
    query = frame.writeStream.format("memory").queryName("drawn").start()
    for number in range(2):
        feed(source, number)
        query.processAllAvailable()
    query.stop()
    assert tuple(spark.sql("SELECT count(DISTINCT u), count(DISTINCT r), count(DISTINCT t) FROM drawn").first()) == \
        (20, 20, 2)


def test_observed_metrics():
    from pyspark.sql import functions as F
    spark, source = connect(), directory()
    feed(source, 0)
    feed(source, 1)
    rows = spark.readStream.schema("n long").option("maxFilesPerTrigger", 1).json(source).observe(
        "in", F.count("*").alias("rows"), F.max("n"), F.min(F.when(F.col("n") > 15, "it's")).alias("text"))
    counts = rows.where("n > 7").groupBy(F.col("n") % 3).count().observe("out", F.sum("count").alias("sum"))
    query = counts.writeStream.outputMode("update").format("noop").trigger(availableNow=True).start()
    query.awaitTermination()
    assert [{name: row.asDict() for name, row in p.observedMetrics.items()} for p in query.recentProgress[:2]] == [
        {"in": {"rows": 10, "max(n)": 9, "text": None}, "out": {"sum": 2}},
        {"in": {"rows": 10, "max(n)": 19, "text": "it's"}, "out": {"sum": 12}}]


def test_socket_console_and_listener():
    from pyspark.sql.streaming import StreamingQueryListener
    spark, events = connect(), []
    hooks = {name: lambda _, event, name=name: events.append(name)
             for name in ("onQueryStarted", "onQueryProgress", "onQueryTerminated")}
    listener = type("Listener", (StreamingQueryListener,), hooks)()
    spark.streams.addListener(listener)
    with socket.create_server(("127.0.0.1", 0)) as server:
        lines = spark.readStream.format("socket").load(host="127.0.0.1", port=server.getsockname()[1])
        counts = lines.groupBy("value").count()
        query = counts.writeStream.outputMode("complete").format("console").queryName("words").start()
        with server.accept()[0] as link:
            link.sendall(b"duck\nduck\n")
            wait_until(lambda: "| duck|    2|" in CLUSTER.cli("stream", "show", "words").stdout, 60, "it is printed")
        query.stop()
    wait_until(lambda: set(events) == set(hooks), 20, "the listener has heard all")
    spark.streams.removeListener(listener)


def test_kafka_to_a_table_to_a_table():
    kafka = MockKafka(brokers=1)
    kafka.create("words", 2)
    kafka.send("words", [b"a", b"b", b"a"])
    CLUSTER.sql(f"""CREATE STREAM taken AS INSERT INTO words SELECT decode(value) AS word
        FROM stream(read_kafka('{kafka.servers}', subscribe := 'words', startingOffsets := 'earliest'))""")
    CLUSTER.sql("CREATE STREAM counted AS CREATE OR REPLACE TABLE counts AS "
                "SELECT word, count(*) FROM stream(words) GROUP BY ALL")
    kafka.send("words", [b"b", b"c"], partition=1)
    gives("FROM counts ORDER BY 1", [["a", 2], ["b", 2], ["c", 1]])
    wait_until(lambda: "keeps up" in CLUSTER.cli("why", "stream/counted").stdout, 30, "the stream has reported")
    assert CLUSTER.cli("stream", "pause", "taken").returncode == 0
    assert [row[:2] for row in CLUSTER.sql("SHOW STREAMS").rows if row[0] == "taken"] == [("taken", "paused")]
    assert "needs a watermark" in CLUSTER.error(
        "CREATE STREAM wrong AS INSERT INTO counts SELECT word, count(*) FROM stream(words) GROUP BY ALL")[1]
    assert CLUSTER.cli("stream", "drop", "taken").returncode == 0
    CLUSTER.sql("DROP STREAM counted")
    assert CLUSTER.cli("stream", "show", "taken").returncode == 4


def test_streaming_functions_in_sql():
    CLUSTER.sql("CREATE TABLE visits AS SELECT range n, TIMESTAMP '2024-01-01' + to_minutes(n * n) t FROM range(5)")
    assert CLUSTER.sql("WITH stream(x) AS (SELECT 'FROM stream(t)') FROM stream /* , stream(t) */").rows == [
        ("FROM stream(t)",)]
    described = CLUSTER.sql("DESCRIBE FROM watermark(Stream(visits, max_rows_per_trigger = 1), t, '1s') AS v(id)")
    assert [row[0] for row in described.rows] == ["id", "t"]
    assert len(CLUSTER.sql("DESCRIBE FROM deduplicate((stream(visits) v JOIN range(2) ON n = range), n)").rows) == 3
    for item, words in (("stream(visits)", "must be executed with CREATE STREAM"), ("stream()", "is written like"),
                        ("watermark(stream(visits))", "is written like"),
                        ("observe(stream(visits), 'x', 1)", "is written like"),
                        ("stream(visits), deduplicate(1 + 1, n)", "is written like"),
                        (", ".join(f"stream(t{i})" for i in range(65)), "can read 64 streams")):
        assert words in CLUSTER.error("FROM " + item)[1], item
    timed = "WITH v AS (FROM stream(visits)) SELECT {} FROM watermark(v, t, INTERVAL 1 MINUTE) w GROUP BY {}"
    CLUSTER.sql("CREATE STREAM bucketed AS INSERT INTO buckets " + timed.format(
        "sum(w.n)::INT, 'eider_stream_rows', year(current_timestamp) > 2000", "time_bucket(INTERVAL 5 MINUTE, w.t)"))
    CLUSTER.sql("CREATE STREAM grouped AS INSERT INTO sessions " + timed.format(
        "count(*)", "session_window(t, INTERVAL 2 MINUTE)"))
    gives("FROM buckets", [[3, "eider_stream_rows", True]] * 2)
    gives("FROM sessions ORDER BY 1", [[1], [1], [2]])
    for name in ("bucketed", "grouped"):
        CLUSTER.sql("DROP STREAM " + name)


def test_the_page_and_the_metrics():
    source, name = directory(), "watched"
    CLUSTER.sql(f"CREATE STREAM {name} AS INSERT INTO watched SELECT DISTINCT n FROM stream({NUMBERS.format(source)})")
    feed(source, 0)
    wait_until(lambda: f'eider_stream_state_rows{{stream="{name}"}} 10' in CLUSTER.rest("GET", "/metrics")[1], 60,
               "the metrics have its state")
    with Browser(directory()) as browser:
        browser.open(f"{CLUSTER.client['ui']}#/streams&token={CLUSTER.client['token']}")
        browser.shows(name, 30)
        browser.do("document.querySelector('main table button').click()")
        browser.shows("paused", 30)
        browser.do("document.querySelector('main table a').click()")
        browser.shows("eider stream resume watched", 30)
        assert not browser.errors, browser.errors
    CLUSTER.sql(f"DROP STREAM {name}")


def test_exactly_once_under_kills():
    with Cluster(workers=2, options=("--masters", "3", "--spark-port", "0")) as cluster:
        rounds = Rounds(cluster, mock_broker(), seed=41)
        for victim in sample(VICTIMS * 5, 5):
            rounds.run(victim)
        rounds.drop()


if __name__ == "__main__":
    enter_client_python()
    main(globals())
