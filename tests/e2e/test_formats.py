"""ORC, XML and written Avro, from SQL and PySpark, judged by pyarrow, fastavro and Python's XML parser.

tests/clients/test_formats.py compares with Apache Spark itself."""
import datetime
import decimal
import glob
import gzip
import json
import os
import random
import re
from xml.etree import ElementTree

from harness import temporary
from other_stores import OtherStores
from spark_session import connect, enter_client_python, error_of, main

CLUSTER = None
OTHERS = None
FORMATS = ("orc", "avro", "xml")


def put(path, data):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as out:
        out.write(data.encode() if isinstance(data, str) else data)
    return path


def content(pattern):
    with open(glob.glob(pattern)[0], "rb") as f:
        return f.read()


def sql_error(query):
    return CLUSTER.error(query)[1]


def rows(frame):
    return sorted(map(tuple, frame.collect()), key=repr)


def write_orc(path, columns, **options):
    import pyarrow
    from pyarrow import orc
    put(path, b"")
    orc.write_table(pyarrow.table(columns), path, **options)
    return path


def all_types(count):
    """With NULLs at each level, and numbers that take each kind of run."""
    import pyarrow as pa
    r = random.Random(1)

    def column(kind, value):
        return pa.array([None if r.random() < 0.1 or 2000 <= i < 3000 else value(i) for i in range(count)], kind)

    return pa.table({
        "id": range(count),
        "flag": column(pa.bool_(), lambda i: i > 900 or r.random() < 0.5),
        "tiny": column(pa.int8(), lambda i: r.choice((-128, 127, 0, 0, 0))),
        "outliers": column(pa.int32(), lambda i: 10**9 if i % 97 == 0 else r.randrange(-50, 50)),
        "falling": column(pa.int16(), lambda i: -3 * i - r.randrange(3)),
        "wide": column(pa.int64(), lambda i: r.randrange(-2**63, 2**63) >> i // 70),
        "f": column(pa.float32(), lambda i: i / 4),
        "d": column(pa.float64(), lambda i: r.random()),
        "word": column(pa.string(), lambda i: r.choice(("", "é", "more than twelve bytes"))),
        "text": column(pa.string(), lambda i: f"{i:05}" + "ü" * (i % 9 if i % 999 else 700)),
        "raw": column(pa.binary(), lambda i: r.randbytes(i % 20)),
        "price": column(pa.decimal128(9, 2), lambda i: decimal.Decimal(i - 99).scaleb(-2)),
        "huge": column(pa.decimal128(38, 0), lambda i: decimal.Decimal(r.randrange(1 - 10**38, 10**38))),
        "day": column(pa.date32(), lambda i: i * 9 - 20000),
        "ts": column(pa.timestamp("ns"), lambda i: (i - 1500) * 10**15 + i * 10**(3 + i % 7)),
        "nested": column(pa.list_(pa.struct({"a": pa.int32(), "b": pa.list_(pa.string())})),
                         lambda i: [None, {"a": i, "b": ["x", None]}, {}][:i % 4]),
        "m": column(pa.map_(pa.int32(), pa.string()), lambda i: [(1, None), (i + 2, "v")][:i % 3])})


def test_orc_with_pyarrow():
    from pyarrow import orc, parquet
    home, table = temporary(), all_types(4500)
    parquet.write_table(table, f"{home}/all.parquet", coerce_timestamps="us")
    digest = "SELECT count(*), sum(hash(t::VARCHAR)) FROM '{}' t WHERE id % 1 = 0 AND {}".format
    tests = ("true", "(id < 5 OR price BETWEEN 31 AND 32 OR id > 4400)")
    wanted = [CLUSTER.sql(digest(f"{home}/all.parquet", test)).rows for test in tests]
    for i, codec in enumerate(("uncompressed", "zlib", "snappy", "lz4", "zstd", "lzo")):
        theirs, ours = f"{home}/{codec}.orc", f"{home}/our-{codec}.orc"
        write_orc(theirs, table, compression=codec.replace("lzo", "zlib"), file_version=("0.12", "0.11")[i % 2],
                  row_index_stride=1000, dictionary_key_size_threshold=i % 3 / 2)
        CLUSTER.sql(f"COPY (FROM '{theirs}') TO '{ours}' (COMPRESSION '{codec}', ROW_INDEX_STRIDE 1001, "
                    f"STRIPE_SIZE {300000 * (1 + i % 3)})")
        assert orc.read_table(ours).equals(table), codec
        for path in (theirs, ours):
            assert CLUSTER.sql(digest(path, tests[i > 0])).rows == wanted[i > 0], path


def test_orc_reads_only_what_it_needs():
    path, count = temporary() + "/a.orc", 300000
    CLUSTER.sql(f"COPY (SELECT range AS i, md5(range::VARCHAR) AS s FROM range({count})) TO '{path}' "
                "(STRIPE_SIZE 2000000, COMPRESSION 'lz4')")
    OTHERS.objects["a.orc"], before = content(path), OTHERS.sent
    size = len(OTHERS.objects["a.orc"])
    assert CLUSTER.sql("SELECT count(*), max(i) FROM 's3://bucket/a.orc'").rows == [(count, count - 1)]
    assert OTHERS.sent - before < size / 10
    assert CLUSTER.sql("SELECT count(DISTINCT s) FROM 's3://bucket/a.orc'").rows == [(count,)]
    plan = str(CLUSTER.sql(f"EXPLAIN SELECT max(s) FROM '{path}'").rows)
    assert int(re.search(r"(\d+) task", plan)[1]) > 1, plan
    # With a hole in the second row group of `s`, only queries that read it fail.
    put(path, OTHERS.objects["a.orc"][:450000] + bytes(300000) + OTHERS.objects["a.orc"][750000:])
    assert re.search(r"a\.orc.* damaged in the column s", sql_error(f"SELECT max(s) FROM '{path}'"))
    assert CLUSTER.sql(f"SELECT max(i) FROM '{path}'").rows == [(count - 1,)]
    assert CLUSTER.sql(f"SELECT s = md5(i::VARCHAR) FROM '{path}' WHERE i IN (45000, 250000)").rows == [(True,)] * 2
    kept = connect().read.option("ignoreCorruptFiles", True).orc(path).selectExpr("count(s)").first()[0]
    assert 0 < kept < count
    for data, why in ((content(path)[:9000], "damaged"), (b"a,b\n1,2\n", "not an ORC file")):
        assert re.search(rf"a\.orc.*{why}", sql_error(f"FROM '{put(path, data)}'"))


def test_orc_schemas():
    import pyarrow as pa
    spark, home = connect(), temporary()
    write_orc(f"{home}/t/y=1/a.orc", {"n": pa.array([1], pa.int32()), "s": [{"a": 1}]})
    write_orc(f"{home}/t/y=2/b.orc", {"s": [{"b": "x"}], "N": [2**40]})
    put(f"{home}/t/y=2/empty.orc", b"")
    assert CLUSTER.sql(f"SELECT n, s.b, y, parse_filename(filename) FROM read_orc('{home}/t/*/*') ORDER BY n").rows == [
        (1, None, 1, "a.orc"), (2**40, "x", 2, "b.orc")]
    assert rows(spark.read.orc(f"{home}/t")) == [(1, (1,), 1), (None, (None,), 2)]
    assert re.search(r"b\.orc: `n`.*bigint", error_of(lambda: spark.read.orc(f"{home}/t", mergeSchema=True).schema))
    assert "`s` holds struct" in error_of(spark.read.schema("s int").orc(f"{home}/t").collect)
    hive = write_orc(f"{home}/000000_0", {"_col0": [7], "_col1": ["1.5"]})
    assert rows(spark.read.schema("a string, b double, c int").orc(hive)) == [("7", 1.5, None)]
    assert CLUSTER.sql(f"SELECT b FROM read_orc('{hive}', columns := 'a INT, b STRING')").rows == [("1.5",)]
    both = CLUSTER.sql(f"FROM read_orc('{hive}') a, read_orc('{home}/t/y=1/a.orc') b")
    assert both.columns == ["_col0", "_col1", "n", "s", "y"]
    acid = dict.fromkeys("operation originalTransaction bucket rowId currentTransaction row".split(), [0])
    assert "Hive ACID" in sql_error(f"FROM '{write_orc(home + '/acid.orc', acid)}'")
    assert "orc.encrypt" in error_of(lambda: spark.range(1).write.option("orc.encrypt", "k:id").orc(home + "/e"))


def test_orc_times():
    from pyarrow import orc
    berlin, path = connect(**{"spark.eider.orc.timeZone": "Europe/Berlin"}), temporary() + "/t"
    frame = berlin.sql("SELECT timestamp(t) AS t, date(t) AS d, cast(t AS timestamp_ntz) AS n, INTERVAL 2 DAYS AS i "
                       "FROM VALUES '2024-10-27 00:30:00', '2024-10-27 01:30:00', '1969-12-31 23:00:00.5' AS v(t)")
    frame.coalesce(1).write.orc(path)
    assert rows(berlin.read.orc(path)) == rows(frame)
    shown = [datetime.datetime(2024, 10, 27, 2, 30)] * 2 + [datetime.datetime(1970, 1, 1, microsecond=500000)]
    assert [row.t for row in connect().read.orc(path).collect()] == shown
    assert orc.read_table(glob.glob(path + "/*.orc")[0])["t"].to_pylist()[:2] == shown[:2]


def test_avro_with_fastavro():
    import fastavro
    from pyarrow import parquet
    spark, home, table = connect(), temporary(), all_types(300).drop(["m"])
    parquet.write_table(table, f"{home}/all.parquet", coerce_timestamps="us")
    for codec in ("uncompressed", "deflate", "bzip2", "xz"):
        CLUSTER.sql(f"COPY (FROM '{home}/all.parquet') TO '{home}/{codec}.avro' (COMPRESSION '{codec}')")
        with open(f"{home}/{codec}.avro", "rb") as f:
            assert list(fastavro.reader(f)) == table.to_pylist()
    schema = {"type": "record", "name": "r", "fields": [
        {"name": "e", "type": {"type": "enum", "name": "suit", "symbols": ["A"]}},
        {"name": "t", "type": {"type": "long", "logicalType": "timestamp-millis"}}]}
    options = {"format": "avro", "avroSchema": json.dumps(schema), "compression": "deflate", "mode": "overwrite"}
    spark.sql("SELECT timestamp_micros(1999) AS t, 'A' AS e").write.save(f"{home}/s", **options)
    assert "no symbol" in error_of(lambda: spark.sql("SELECT now() AS t, 'B' AS e").write.save(f"{home}/s", **options))
    with open(glob.glob(f"{home}/s/*.avro")[0], "rb") as f:
        assert [(row["e"], row["t"].timestamp()) for row in fastavro.reader(f)] == [("A", 0.001)]
    assert spark.sql(f"SELECT schema_of_avro('{json.dumps(schema)}', map())").first()[0] == (
        "STRUCT<e: STRING NOT NULL, t: TIMESTAMP NOT NULL>")
    spark.sql("SELECT array(INTERVAL 2 DAYS) AS i, 1 AS n").write.save(f"{home}/i", "avro")
    assert rows(spark.read.load(f"{home}/i", "avro")) == [([datetime.timedelta(2)], 1)]
    assert "`a b`" in sql_error(f"""COPY (SELECT 1 AS "a b") TO '{home}/no.avro'""")
    assert "option header" in sql_error(f"COPY (SELECT 1 AS a) TO '{home}/no.avro' (HEADER)")
    assert "type interval" in sql_error(f"COPY (SELECT INTERVAL 1 DAY AS a) TO '{home}/no.avro'")
    assert not os.path.exists(f"{home}/no.avro")


def test_xml_in_pyspark():
    spark, home = connect(), temporary()
    put(f"{home}/a/1.xml", '<all><r id="007"><tag>a</tag><n>1</n></r><!-- <r/> --></all>')
    put(f"{home}/a/2.xml.gz", gzip.compress(b'<r><tag>&lt;</tag><TAG><![CDATA[&]]></TAG><n unit="m">2.5</n></r>'))
    frame = spark.read.xml(f"{home}/a", rowTag="r")
    assert frame.schema.simpleString() == "struct<_id:bigint,n:struct<_VALUE:double,_unit:string>,tag:array<string>>"
    assert rows(frame) == [(7, (1.0, None), ["a"]), (None, (2.5, "m"), ["<", "&"])]
    frame.coalesce(1).write.xml(f"{home}/out", rowTag="r", rootTag='all v="1"')
    assert rows(spark.read.xml(f"{home}/out", rowTag="r")) == rows(frame)
    root = ElementTree.fromstring(content(f"{home}/out/*.xml"))
    assert root.attrib == {"v": "1"} and sorted(tag.text for tag in root.iter("tag")) == ["&", "<", "a"]
    bad = put(f"{home}/bad.xml", "<all><r><a>1</a></r>\n<r><a>x</a></r><r><a>3</a></r><r><a></b>")

    def read(mode):
        return rows(spark.read.xml(bad, "r", "a int, _corrupt_record string", mode=mode))

    assert read("DROPMALFORMED") == [(1, None), (3, None)]
    assert read("PERMISSIVE")[2:] == [(None, "<r><a></b>"), (None, "<r><a>x</a></r>")]
    assert re.search(r"line 2.*bad\.xml", error_of(lambda: read("FAILFAST")))
    several = put(f"{home}/several", "<p><a>1</a></p>;<p>;<q><a>2</a></q>;")
    assert rows(spark.read.load(several, "xml", rowTag="r", documentSep=";")) == [("<p>", None), (None, 1), (None, 2)]
    assert "rowTag" in error_of(lambda: spark.read.xml(bad).schema)
    assert "rowValidationXSDPath" in error_of(lambda: spark.read.xml(bad, "r", rowValidationXSDPath="a.xsd").schema)
    text = """'<p k="1"><a>2</a><a>3</a></p>'"""
    assert spark.sql(f"SELECT to_xml(from_xml({text}, schema_of_xml({text})))").first()[0] == (
        '<ROW k="1">\n    <a>2</a>\n    <a>3</a>\n</ROW>')


def test_xml_in_sql():
    home = temporary()
    for encoding in ("ISO-8859-1", "UTF-16"):
        text = f'<?xml version="1.0" encoding="{encoding}"?><a><b n="" zip="01067">é</b><b n="2" t="10:30"/></a>'
        path = put(f"{home}/{encoding}.xml", text.encode(encoding))
        assert CLUSTER.sql(f"FROM '{path}'").rows == [("é", None, None, "01067"), (None, 2, "10:30", None)]
    assert "row_tag" in sql_error(f"FROM read_xml('{path}', row_tag := 'c')")
    for text, why in (("<a><b>1</b>", "ends inside"), ("<a><b>1</c></a>", "mismatched tag"),
                      ('<!DOCTYPE a [<!ENTITY e "x">]><a><b>&e;</b></a>', "entities"), ("<a>" * 1001, "1000 levels")):
        error = sql_error(f"FROM '{put(home + '/bad.xml', text)}'")
        assert "bad.xml" in error and why in error, error
    # So large that a task infers its types, and all in one line.
    large = put(f"{home}/large.xml", "<a>" + f"<r><n>1</n><s>{'x' * 3000}</s></r>" * 3000 + "<r><n>0.5</n></r></a>")
    assert CLUSTER.sql(f"SELECT sum(n) FROM read_xml('{large}', row_tag := 'r')").rows == [(3000.5,)]
    CLUSTER.sql(f"COPY (SELECT sum(1) AS n, ']]>' AS s) TO '{home}/o.xml.gz' (ROW_TAG 'r')")
    assert [e.text for e in ElementTree.fromstring(gzip.decompress(content(f"{home}/o.xml.gz")))[0]] == ["1", "]]>"]
    assert "control character" in sql_error(f"COPY (SELECT chr(1) AS s) TO '{home}/no.xml'")


def test_managed_tables():
    spark = connect(**{"spark.sql.sources.partitionOverwriteMode": "dynamic"})
    frame = spark.sql(r"""SELECT *, timestamp_micros(id) AS at, id % 2 AS k
        FROM VALUES (1S, ''), (2S, NULL), (3S, ' a,"b"\\\r\n'), (4S, '#') AS t(id, s)""")
    for name in (*FORMATS, "csv", "json"):
        frame.write.saveAsTable(name, name, partitionBy="k", rowTag="r", header=True)
        assert rows(spark.table(name)) == rows(frame), name
        assert glob.glob(f"{CLUSTER.directory}/**/{name}-*/part-*.{name}", recursive=True), name
        spark.sql(f"INSERT OVERWRITE {name} VALUES (6, 'six', NULL, 0)")
        CLUSTER.sql(f"MERGE INTO {name} t USING (VALUES (1), (3), (7)) s(id) ON t.id = s.id "
                    "WHEN MATCHED THEN UPDATE SET s = 'new' WHEN NOT MATCHED THEN INSERT (id) VALUES (s.id)")
        CLUSTER.sql(f"ALTER TABLE {name} RENAME COLUMN s TO u")
        assert CLUSTER.sql(f"SELECT id, u FROM {name} ORDER BY id").rows == [
            (1, "new"), (3, "new"), (6, "six"), (7, None)], name
    assert 'which is "orc"' in error_of(lambda: frame.write.saveAsTable("orc", "csv", "append"))
    spark.sql("CREATE TABLE hive (id INT) STORED AS ORC")
    spark.sql(f"CREATE TABLE outside USING orc LOCATION '{temporary()}/t' AS SELECT 1 AS id")
    CLUSTER.sql("CREATE TABLE own USING avro AS FROM outside UNION ALL FROM hive")
    assert rows(spark.table("own")) == [(1,)] and ("Provider", "avro", "") in rows(spark.sql("DESCRIBE EXTENDED own"))
    assert "BLOB" in sql_error("CREATE TABLE lossy (b BLOB) USING csv")


def test_partitions_on_each_storage():
    spark, home = connect(), temporary()
    assert CLUSTER.cli("store", "create").returncode == 0
    frame = spark.range(6).selectExpr("id", "int(id % 2) AS k")
    for name in FORMATS:
        for place in (f"{home}/{name}", f"hdfs:///{name}", f"s3://bucket/{name}"):
            frame.write.save(place, name, partitionBy="k", rowTag="ROW")
            CLUSTER.sql(f"COPY (SELECT 1 AS k, 9::BIGINT AS id) TO '{place}' (FORMAT {name}, PARTITION_BY (k), APPEND)")
            assert rows(spark.read.load(place, name, rowTag="ROW").where("k = 1")) == [(1, 1), (3, 1), (5, 1), (9, 1)]
            assert CLUSTER.sql(f"SELECT count(id) FROM '{place}/*/*.{name}' WHERE k = 1").rows == [(4,)]
        CLUSTER.sql(f"COPY (SELECT 1 AS id LIMIT 0) TO '{home}/{name}' (FORMAT {name}, OVERWRITE)")
        assert spark.read.load(f"{home}/{name}", name, "id int", rowTag="ROW").count() == 0


def test_streams():
    spark, home = connect(), temporary()
    for name in FORMATS:
        for n in (1, 2):
            spark.range(n, n + 1).write.save(f"{home}/{name}", name, "append", rowTag="r")
            writer = spark.readStream.load(f"{home}/{name}", name, "id long", rowTag="r").writeStream
            writer.trigger(availableNow=True).start(f"{home}/{name}-out", name, rowTag="r",
                                                    checkpointLocation=f"{home}/{name}-state").awaitTermination()
        assert rows(spark.read.load(f"{home}/{name}-out", name, rowTag="r")) == [(1,), (2,)]


if __name__ == "__main__":
    enter_client_python()
    OTHERS = OtherStores()
    os.environ.update(OTHERS.environment)
    main(globals())
