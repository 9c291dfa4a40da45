"""Topics of a real Kafka broker gain partitions, expire, and are deleted and made again, and the broker restarts. There
is one worker, so that tasks meet what earlier tasks have left in the client's cache."""
import functools
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from harness import temporary, wait_until  # noqa: E402
from kafka_broker import PASSWORD, Broker  # noqa: E402
from spark_session import connect, enter_client_python, main  # noqa: E402
from test_jdbc import HERE, on_both  # noqa: E402

CLUSTER = None
BROKERS = []
session = functools.cache(connect)


def broker():
    if not BROKERS:
        BROKERS.append(Broker())
    return BROKERS[0]


def kafka(builder, **options):
    return builder.format("kafka").options(**{"kafka.bootstrap.servers": broker().servers, **options})


class Stream:
    """It keeps the values that it has read in a table."""

    def __init__(self, name, **options):
        self.name = name
        rows = kafka(session().readStream, startingOffsets="earliest", **options).load()
        self.query = rows.selectExpr("CAST(value AS STRING)").writeStream.format("memory").queryName(name).start()

    def has(self, values):
        def has_enough():
            assert self.query.isActive, self.query.exception()
            got = sorted(row.value for row in session().table(self.name).collect())
            return got if len(got) >= len(values) else time.sleep(0.2)
        got = wait_until(has_enough, 120, f"{self.name} has {values}")
        assert got == sorted(values), (self.name, got)

    def fails(self, words):
        wait_until(lambda: not self.query.isActive, 120, f"{self.name} ends")
        assert words in str(self.query.exception()), self.query.exception()


def both_kinds(topic):
    return [Stream(f"{topic}_{fails}", subscribe=topic, failOnDataLoss=fails) for fails in ("true", "false")]


def test_same_answers_as_spark():
    got, wanted, errors = on_both(CLUSTER, "UTC", os.path.join(HERE, "kafka_programs.py"), temporary(),
                                  broker().servers)
    different = [f"{name}\n  Eider: {got.get(name)}\n  Spark: {answer}" for name, answer in wanted.items()
                 if got.get(name) != answer or answer == "fails"]
    assert len(wanted) >= 9 and not different, "\n".join([*different, errors])


def test_a_batch_above_the_limit_of_the_topic_is_split():
    """Spark fails here, so it cannot be the oracle."""
    broker().create("narrow", settings={"max.message.bytes": 50000})
    rows = session().range(0, 9000, 1, 1).selectExpr("lpad(id, 300, '0') AS value")
    kafka(rows.write, topic="narrow", **{"kafka.batch.size": 200000, "kafka.linger.ms": 200}).save()
    got = kafka(session().read, subscribe="narrow").load().selectExpr("CAST(value AS STRING)").collect()
    assert sorted(int(row.value) for row in got) == list(range(9000))


def test_partitions_are_added_under_a_stream():
    broker().create("growing")
    streams, sent = both_kinds("growing"), ""
    for partition, values in enumerate(["ab", "cd", "ef"]):
        if partition > 0:
            broker().grow("growing", partition + 1)
        broker().send("growing", values, partition)
        sent += values
        for stream in streams:
            stream.has(sent)
    for stream in streams:
        stream.query.stop()


def test_records_expire_under_a_stream():
    """The streams are far behind, and the one that may skip does not crawl through what is gone."""
    broker().create("expiring")
    broker().send("expiring", [str(i) for i in range(50000)])
    strict, lenient = [Stream(f"expiring_{fails}", subscribe="expiring", failOnDataLoss=fails, maxOffsetsPerTrigger=1)
                       for fails in ("true", "false")]
    wait_until(lambda: strict.query.lastProgress and lenient.query.lastProgress, 120, "both have begun")
    broker().expire("expiring", 0, 49997)
    strict.fails("retention has removed them")
    lenient.query.processAllAvailable()
    lenient.query.stop()
    got = sorted(int(row.value) for row in session().table(lenient.name).collect())
    assert got == [*range(len(got) - 3), 49997, 49998, 49999]


def test_a_topic_is_made_again_under_a_stream():
    for topic, pause, partitions in [("brief", 1.5, 2), ("long", 8, 1)]:
        broker().create(topic, 2)
        broker().send(topic, "abc")
        strict, lenient = both_kinds(topic)
        others = [Stream(f"{topic}_{way}", failOnDataLoss="false", **{way: value})
                  for way, value in [("subscribePattern", topic), ("assign", '{"%s":[0,1]}' % topic)]]
        for stream in (strict, lenient, *others):
            stream.has("abc")
        broker().send(topic, "d")  # a stream that has just had work looks often
        for stream in (strict, lenient, *others):
            stream.query.processAllAvailable()
        broker().delete(topic)
        time.sleep(pause)
        broker().create(topic, partitions)
        broker().send(topic, "ef")
        strict.fails("failOnDataLoss")
        for stream in (lenient, *others):
            stream.has("abcdef")
            stream.query.stop()


def test_a_topic_is_made_again_between_writes():
    writer = kafka(session().range(40).selectExpr("string(id) AS key", "string(id) AS value").write, topic="target")
    for partitions in (3, 1, 2):
        broker().create("target", partitions)
        writer.save()
        rows = kafka(session().read, subscribe="target").load()
        assert tuple(rows.selectExpr("count(*)", "count(DISTINCT partition)").first()) == (40, partitions)
        broker().delete("target")


def test_the_broker_restarts():
    """Streams in plain text and with TLS and SASL go on, and a write and a read that begin meanwhile wait."""
    broker().create("restart", 2)
    secure = {"kafka.bootstrap.servers": broker().secure, "kafka.security.protocol": "SASL_SSL",
              "kafka.ssl.truststore.location": broker().ca, "kafka.sasl.username": "app",
              "kafka.sasl.password": PASSWORD}
    streams = [*both_kinds("restart"), Stream("restart_secure", subscribe="restart", **secure)]
    write = f"COPY (SELECT '%s' AS value) TO '{broker().servers}' (FORMAT kafka, topic 'restart')"
    read = f"SELECT count(*) FROM read_kafka('{broker().servers}', 'restart', failOnDataLoss := false)"
    sent = "a"
    CLUSTER.sql(write % sent)
    for end, value in [("terminate", "b"), ("kill", "c")]:
        for stream in streams:
            stream.has(sent)
        assert CLUSTER.sql(read).rows == [(len(sent),)]
        getattr(broker().process, end)()
        broker().process.wait()
        with ThreadPoolExecutor() as pool:
            writing, reading = (pool.submit(CLUSTER.sql, query, 600) for query in (write % value, read))
            broker().start()
            assert writing.result().rows == [(1,)] and reading.result().rows[0][0] - len(sent) in (0, 1)
        sent += value
    for stream in streams:
        stream.has(sent)
        stream.query.stop()


if __name__ == "__main__":
    enter_client_python()
    main(globals(), clean_up=lambda: [each.kill() for each in BROKERS])
