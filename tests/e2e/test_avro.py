"""Avro files that fastavro writes, read by SQL and by PySpark."""
import datetime
import decimal
import io
import json
import os
import re
import uuid

from harness import temporary
from other_stores import OtherStores
from spark_session import connect, enter_client_python, error_of, main

CLUSTER = None
OTHERS = None
HOME = None
UTC = datetime.timezone.utc


def record(name="r", **fields):
    return {"type": "record", "name": name, "fields": [{"name": k, "type": v} for k, v in fields.items()]}


def logical(kind, meaning, **more):
    return {"type": kind, "logicalType": meaning, **more}


def write(name, schema, rows, **options):
    import fastavro
    path = os.path.join(HOME, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as f:
        fastavro.writer(f, schema, rows, **options)
    return path


POINT = record("geo.point", x="float", tags={"type": "array", "items": ["null", "string"]})
# name: Avro's type, a value, the SQL type, the value as text
VALUES = {
    "b": ("boolean", True, "BOOLEAN", "true"),
    "i": ("int", -2**31, "INTEGER", "-2147483648"),
    "l": ("long", -2**63, "BIGINT", "-9223372036854775808"),
    "f": ("float", 1.5, "FLOAT", "1.5"),
    "d": ("double", -0.1, "DOUBLE", "-0.1"),
    "raw": ("bytes", b"\xff\x00" + b"a" * 20, "BLOB", "\\xFF\\x00" + "a" * 20),
    "s": ("string", "café au lait, très chaud", "VARCHAR", "café au lait, très chaud"),
    "e": ({"type": "enum", "name": "suit", "symbols": ["A", "B"]}, "B", "VARCHAR", "B"),
    "fix": ({"type": "fixed", "name": "two", "size": 2}, b"ab", "BLOB", "ab"),
    "id": (logical("string", "uuid"), uuid.UUID(int=1), "VARCHAR", str(uuid.UUID(int=1))),
    "small": (logical("bytes", "decimal", precision=4, scale=2), decimal.Decimal("-1.28"), "DECIMAL(4,2)", "-1.28"),
    "large": (logical("fixed", "decimal", name="money", size=17, precision=38, scale=1),
              decimal.Decimal("9" * 25 + ".5"), "DECIMAL(38,1)", "9" * 25 + ".5"),
    "day": (logical("int", "date"), datetime.date(1969, 12, 31), "DATE", "1969-12-31"),
    "ms": (logical("int", "time-millis"), datetime.time(1, 2, 3, 4000), "TIME", "01:02:03.004"),
    "at": (logical("long", "timestamp-millis"), datetime.datetime(2024, 1, 2, 3, 4, 5, 6000, UTC),
           "TIMESTAMP WITH TIME ZONE", "2024-01-02 03:04:05.006+00"),
    "wall": (logical("long", "local-timestamp-micros"), datetime.datetime(2024, 1, 2, 3, 4, 5, 6), "TIMESTAMP",
             "2024-01-02 03:04:05.000006"),
    "p": (POINT, {"x": 2.0, "tags": ["a", None]}, "STRUCT(x FLOAT, tags VARCHAR[])", "{'x': 2.0, 'tags': [a, NULL]}"),
    "m": ({"type": "map", "values": ["null", "geo.point"]}, {"k": {"x": 1.0, "tags": []}, "none": None},
          "MAP(VARCHAR, STRUCT(x FLOAT, tags VARCHAR[]))", "{k={'x': 1.0, 'tags': []}, none=NULL}"),
    "wide": (["int", "long"], 7, "BIGINT", "7"),
    "either": (["int", "string"], "x", "STRUCT(member0 INTEGER, member1 VARCHAR)", "{'member0': NULL, 'member1': x}"),
}


ALL = record(**{k: ["null", *(v[0] if isinstance(v[0], list) else [v[0]])] for k, v in VALUES.items()})


def all_types(name):
    return write(name, ALL, [{k: v[1] for k, v in VALUES.items()}, {}] * 1500)


def encoded(schema, value):
    import fastavro
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def test_types():
    path = all_types("types.avro")
    types = [row[1].replace('"', "") for row in CLUSTER.sql(f"DESCRIBE '{path}'").rows]
    assert types == [v[2] for v in VALUES.values()], types
    rows = CLUSTER.sql(f"SELECT COLUMNS(*)::VARCHAR, count(*) FROM read_avro('{path}') GROUP BY ALL ORDER BY 1").rows
    assert rows == [(*(v[3] for v in VALUES.values()), 1500), (*(None for _ in VALUES), 1500)], rows
    assert CLUSTER.sql(f"FROM '{write('bare.avro', 'long', [5])}'").rows == [(5,)]


def test_codecs_and_splits():
    count = 6000
    rows = [{"i": i, "s": f"{i * 7919 % 10007} and a tail that repeats " * 2} for i in range(count)]
    for codec in ("null", "deflate", "snappy", "bzip2", "xz", "zstandard"):
        path = write(f"{codec}.avro", record(i="long", s="string"), rows, codec=codec, sync_interval=3000)
        assert CLUSTER.sql(f"FROM '{path}'").rows == [(r["i"], r["s"]) for r in rows], codec
        plan = str(CLUSTER.sql(f"EXPLAIN SELECT sum(i) FROM '{path}'").rows)
        assert int(re.search(r"(\d+) task", plan)[1]) > 1, plan
    with open(f"{HOME}/snappy.avro", "rb") as f:
        OTHERS.objects["a.avro"] = f.read()
    assert CLUSTER.sql("SELECT count(*), max(i) FROM 's3://bucket/a.avro'").rows == [(count, count - 1)]


def test_files_with_other_schemas():
    write("years/y=2023/a.avro", record(n="long", s="string"), [{"n": 1, "s": "a"}])
    write("years/y=2024/b.avro", record(more="double", n="int"), [{"n": 2, "more": 0.5}])
    files = f"'{HOME}/years/*/*.avro'"
    assert CLUSTER.sql(f"FROM {files}").rows == [(1, "a", 2023), (2, None, 2024)]
    assert CLUSTER.sql(f"SELECT filename FROM {files} WHERE y = 2024").rows == [(f"{HOME}/years/y=2024/b.avro",)]
    schema = json.dumps(record(more=["null", "double"]))
    assert CLUSTER.sql(f"SELECT more FROM read_avro({files}, schema := '{schema}')").rows == [(None,), (0.5,)]
    write("years/y=2025/c.avro", record(n="string"), [{"n": "x"}])
    assert "c.avro: its field n is VARCHAR, but the table's is BIGINT" in CLUSTER.error(f"SELECT n FROM {files}")[1]
    assert CLUSTER.sql(f"SELECT sum(n)::INT FROM {files} WHERE y < 2025").rows == [(3,)]  # it is not opened


def test_bad_files():
    with open(write("good.avro", record(s="string"), [{"s": "abc"}] * 500, codec="snappy"), "rb") as f:
        good = f.read()
    for data, words in ((b"a,b\n", "no Avro data file"), (good[:40], "header is damaged"), (good[:-20], "cut off"),
                        (good[:-18] + bytes([good[-18] ^ 1]) + good[-17:], "damaged"),
                        (good.replace(b"snappy", b"brotli"), "its codec is brotli")):
        with open(f"{HOME}/bad.avro", "wb") as f:
            f.write(data)
        code, sentence = CLUSTER.error(f"FROM '{HOME}/bad.avro'")
        assert code == 1 and words in sentence and "bad.avro" in sentence, sentence
    path = write("list.avro", record("node", next=["null", "node"]), [{}])
    assert "contains itself" in CLUSTER.error(f"FROM '{path}'")[1]
    assert "no option header" in CLUSTER.error(f"FROM read_avro('{path}', header=true)")[1]


def test_pyspark():
    spark = connect()
    try:
        read_with(spark)
        convert_with(spark)
    finally:
        spark.stop()


def read_with(spark):
    frame = spark.read.format("avro").load(all_types("spark/types.avro"))
    types = dict(frame.dtypes)
    assert [types[k] for k in ("raw", "small", "ms", "at", "wall", "m", "either")] == [
        "binary", "decimal(4,2)", "int", "timestamp", "timestamp_ntz", "map<string,struct<x:float,tags:array<string>>>",
        "struct<member0:int,member1:string>"], types
    row = frame.where("b").first()
    assert (row.ms, row.large, row.p.tags, row.day) == (3723004, VALUES["large"][1], ["a", None], VALUES["day"][1])
    for part in ("k=1", "k=2", "_temporary"):
        write(f"table/{part}/part-0.avro", record(n="int", s="string"), [{"n": 5, "s": part}])
    reader = spark.read.format("avro")
    frame = reader.load(f"{HOME}/table")
    assert frame.dtypes == [("n", "int"), ("s", "string"), ("k", "int")]
    assert [tuple(r) for r in frame.where("k = 2").collect()] == [(5, "k=2", 2)]
    schema = json.dumps(record(n="long", gone=["null", "int"]))
    assert tuple(spark.read.format("avro").option("avroSchema", schema).load(f"{HOME}/table/k=1").first()) == (5, None)
    assert tuple(spark.read.format("avro").schema("s string, x int").load(f"{HOME}/table/k=1").first()) == ("k=1", None)
    assert "positionalFieldMatching" in error_of(
        lambda: reader.option("positionalFieldMatching", "true").load(f"{HOME}/table").count())
    frame.write.format("avro").save(f"{HOME}/out")
    assert connect().read.format("avro").load(f"{HOME}/out").count() == frame.count()


def convert_with(spark):
    from fastavro import schemaless_reader
    from pyspark.sql.avro.functions import from_avro, to_avro
    full = encoded(ALL, {**{k: v[1] for k, v in VALUES.items()}, "wide": ("long", 7)})
    empty, schema = encoded(ALL, dict.fromkeys(VALUES)), json.dumps(ALL)
    given = [full, *(full[:n] for n in range(len(full))), None, empty, full]
    values = spark.createDataFrame(list(enumerate(given)), "n int, value binary").coalesce(1)
    assert "MALFORMED_AVRO_MESSAGE" in error_of(values.select(from_avro("value", schema)).collect)
    read = values.select("n", from_avro("value", schema, {"mode": "PERMISSIVE"}).alias("r"))
    assert read.first().r == spark.read.format("avro").load(f"{HOME}/spark/types.avro").where("b").first()
    again = [row[1] for row in sorted(read.select("n", to_avro("r", schema)).collect())]
    assert again[1:] == [*[empty] * len(full), None, empty, again[0]]
    assert schemaless_reader(io.BytesIO(again[0]), ALL) == schemaless_reader(io.BytesIO(full), ALL)
    one = spark.sql("SELECT 5 AS n, named_struct('a', -1.5, 's', nullif('x', ''), 'l', array(1L)) AS r")
    own = record(a=logical("fixed", "decimal", name="d", size=1, precision=2, scale=1), s=["string", "null"],
                 l={"type": "array", "items": "long"})
    assert tuple(one.select(to_avro("r"), from_avro(to_avro("n"), '"int"')).first()) == (
        encoded(own, {"a": decimal.Decimal("-1.5"), "s": "x", "l": [1]}), 5)
    newer = {"avroSchema": json.dumps(record(s=["string", "null"], more=["null", "int"]))}
    assert one.select(from_avro(to_avro("r"), json.dumps(own), newer)).first()[0] == ("x", None)
    assert "cannot write s" in error_of(one.select(to_avro("r", json.dumps(record(s="int")))).collect)


if __name__ == "__main__":
    enter_client_python()
    HOME, OTHERS = temporary(), OtherStores()
    os.environ.update(OTHERS.environment, EIDER_TEST_SPLIT_BYTES="3000")
    main(globals())
