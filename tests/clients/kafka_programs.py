"""Jobs whose Kafka topics change under them, which test_kafka_changes.py runs on Apache Spark and on Eider. It prints
one answer a line.

    kafka_programs.py PREFIX DIRECTORY BROKER [NAME...]"""
import json
import os
import sys
import traceback

from pyspark.errors import StreamingQueryException
from pyspark.sql import SparkSession

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from kafka_broker import Admin  # noqa: E402

prefix, home, servers, *chosen = sys.argv[1:]
spark = SparkSession.builder.config("spark.sql.shuffle.partitions", "1").getOrCreate()
spark.sparkContext.setLogLevel("ERROR")
admin = Admin(servers)
PROGRAMS = {}


def program(function):
    """It gets the name of a topic of its own."""
    PROGRAMS[function.__name__] = function


def kafka(builder, **options):
    return builder.format("kafka").options(**{"kafka.bootstrap.servers": servers, **options})


def values(rows):
    return sorted(row[0] for row in rows.selectExpr("CAST(value AS STRING)").collect())


def or_fails(action):
    try:
        return action()
    except Exception as error:
        print(str(error)[:300], file=sys.stderr)
        return "is refused"


def catch_up(topic, **options):
    """Runs a stream from its checkpoint to the end of the topic. Returns all that it has ever written."""
    path = os.path.join(home, topic)
    try:
        kafka(spark.readStream, **options).load().writeStream.trigger(availableNow=True).start(
            f"{path}/out", checkpointLocation=path).awaitTermination()
    except StreamingQueryException as error:
        return "reports a loss" if "failOnDataLoss" in str(error) else str(error)
    return values(spark.read.schema("value binary").parquet(f"{path}/out"))


@program
def added_partition(topic):
    admin.create(topic)
    admin.send(topic, "a")
    rows = kafka(spark.read, subscribe=topic).load()
    writer = kafka(spark.sql("SELECT 'b' AS value, 0 AS partition").write, topic=topic)
    writer.save()
    before = values(rows)
    admin.grow(topic, 2)
    kafka(spark.sql("SELECT 'c' AS value, 1 AS partition").write, topic=topic).save()
    return before, values(rows)


@program
def outdated_starting_options(topic):
    admin.create(topic)
    admin.send(topic, "ab")
    starts = {"offsets": {"startingOffsets": json.dumps({topic: {"0": 1}})}, "time": {"startingTimestamp": 1},
              "latest": {"startingOffsets": "latest"}}
    before = [catch_up(topic + name, subscribe=topic, **start) for name, start in starts.items()]
    admin.grow(topic, 3)
    admin.send(topic, "c", partition=1)
    return before, [catch_up(topic + name, subscribe=topic, **start) for name, start in starts.items()]


def after_a_loss(topic, lose):
    admin.create(topic)
    admin.send(topic, "abc")

    def both():
        return [catch_up(topic + fails, subscribe=topic, startingOffsets="earliest", failOnDataLoss=fails)
                for fails in ("true", "false")]
    before = both()
    lose()
    return before, both()


@program
def expired_records(topic):
    return after_a_loss(topic, lambda: (admin.send(topic, "def"), admin.expire(topic, 0, 5)))


@program
def expired_records_of_a_new_partition(topic):
    return after_a_loss(topic, lambda: (admin.grow(topic, 2), admin.send(topic, "def", 1), admin.expire(topic, 1, 2)))


@program
def ending_offset_beyond_the_end(topic):
    admin.create(topic)
    admin.send(topic, "ab")
    return [or_fails(lambda: values(kafka(
        spark.read, subscribe=topic, endingOffsets=json.dumps({topic: {"0": 5}}), failOnDataLoss=fails,
        **{"kafkaConsumer.pollTimeoutMs": 5000}).load())) for fails in ("true", "false")]


@program
def pattern_with_look_ahead(topic):
    for name in ("orders", "orders.dlq"):
        admin.create(f"{topic}.{name}")
        admin.send(f"{topic}.{name}", [name])
    return values(kafka(spark.read, subscribePattern=topic + r"\.(?!.*dlq).*").load())


def sizes(topic, **options):
    return kafka(spark.read, subscribe=topic, **options).load().selectExpr("count(*)", "sum(length(value))").first()


@program
def small_limit_of_the_topic(topic):
    admin.create(topic, settings={"max.message.bytes": 50000})
    rows = spark.range(0, 9000, 1, 1).selectExpr("lpad(id, 300, '0') AS value")
    kafka(rows.write, topic=topic).save()
    large = kafka(spark.sql("SELECT repeat('x', 60000) AS value").write, topic=topic)
    return or_fails(large.save), sizes(topic, **{"kafka.fetch.max.bytes": 40000})


@program
def large_record(topic):
    admin.create(topic, settings={"max.message.bytes": 50 << 20})
    options = {"kafka.max.request.size": 2**31 - 1, "kafka.message.max.bytes": 50 << 20}
    rows = spark.range(1).selectExpr(f"repeat('x', {35 << 20} + CAST(id AS INT)) AS value")
    refused = or_fails(kafka(rows.write, topic=topic, **options).save)
    kafka(rows.write, topic=topic, **options, **{"kafka.buffer.memory": 50 << 20}).save()
    return refused, sizes(topic)


@program
def binary_keys(topic):
    for name in ("", "batch", "stream"):
        admin.create(topic + name, 3)
    kafka(spark.range(120, 140).selectExpr("unhex(lpad(hex(id), 8, '0')) AS key", "unhex(hex(id)) AS value").write,
          topic=topic).save()
    casts = "CAST(key AS STRING)", "CAST(value AS STRING)"
    kafka(kafka(spark.read, subscribe=topic).load().selectExpr(*casts).distinct().write, topic=topic + "batch").save()
    rows = kafka(spark.readStream, subscribe=topic, startingOffsets="earliest").load().selectExpr(*casts, "timestamp")
    kafka(rows.withWatermark("timestamp", "1 hour").join(spark.range(1)).where("value IS NOT NULL").writeStream,
          topic=topic + "stream", checkpointLocation=os.path.join(home, topic)).trigger(
        availableNow=True).start().awaitTermination()
    return [sorted(kafka(spark.read, subscribe=topic + name).load().selectExpr(
        "hex(key)", "hex(value)", "partition").collect()) for name in ("batch", "stream")]


for name in chosen or PROGRAMS:
    try:
        result = PROGRAMS[name](f"{prefix}_{name}")
    except Exception:
        print(name, traceback.format_exc()[:3000], file=sys.stderr)
        result = "fails"
    print("answer", json.dumps([name, result]), flush=True)
