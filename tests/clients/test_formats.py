"""ORC, XML and Avro beside Apache Spark: each reads what the other writes, and both read Spark's own test files.

With ORC_EXAMPLES, the folder `examples` of Apache ORC's repository, its files must give their expected rows."""
import datetime
import decimal
import glob
import gzip
import json
import math
import os
import re

import lakehouse_spark
from clients import HERE

from harness import Skip, temporary
from spark_session import connect, enter_client_python, main

CLUSTER = None
SPARK = None
DATA = os.path.join(HERE, "build", "spark-tests", "test-data")
VALUES = {
    "b": "id % 3 = 0", "t": "tinyint(id % 100)", "sh": "smallint(id)", "l": "xxhash64(id)", "f": "float(id / 8)",
    "d": "if(id = 1500, double('NaN'), id / 4)", "dec": "cast(id / 100 AS decimal(12,2))",
    "big": "cast(xxhash64(id) AS decimal(38,10))", "w": "concat('<é&', id % 5)",
    "s": "concat(lpad(id, 5, '0'), repeat('ü', if(id % 1000 = 999, 600, 1)))",
    "day": "date_add(DATE'1001-01-01', int(id * 201))",
    "ts": "timestamp_millis((id - 2500) * 9876543211)", "ntz": "cast(timestamp_millis(id * 1001) AS timestamp_ntz)",
    "a": "array(named_struct('x', id, 'y', array(1.5, 2.5)))", "m": "map('k', id)"}
BINARY_VALUES = {"raw": "unhex(md5(string(id)))", "holes": "array(array(id, NULL), NULL, array())",
                 "ym": "make_ym_interval(0, int(id))", "dt": "make_dt_interval(int(id))"}
FILTERS = ("id = 3456", "d > 900", "dec BETWEEN 31 AND 32", "s >= '02999ü'", "day < DATE'1500-01-01'",
           "ts > TIMESTAMP'2200-01-01'", "sh IS NULL", "b AND f > 300", "w = 'none'")
XML_TYPES = (
    "<r><a>1.5f</a><b>+5</b><c>1e3</c><d>NaN</d><e>99999999999999999999</e><f>2020-01-01</f><h>2020-01</h><j> </j>"
    "<k>1,000</k><l>2020-01-01T10:00:00Z</l><m>-9223372036854775808</m><n>0.001</n><o> TRUE </o></r>",
    '<r xmlns:p="u" p:k="1"><p:a q:z="2">1</p:a><b x="1"/><d> </d><d>1</d><F>1</F><f>2</f></r>',
    '<r>t<a>1<!--c-->2</a>u<b>1<![CDATA[2]]></b><c>1</c><c><x>1</x></c><d>1</d><d y="1">2.5</d></r>',
    '<r><a k="1"/><a>2</a><b>2</b><b k="1"/><c/><c><x/></c><e>2020-01-01</e><e>2020-01-01 01:00:00</e></r>', "<r>1</r>")
XML_OPTIONS = ("'mode', 'PERMISSIVE'", "'prefersDecimal', 'true', 'ignoreNamespace', 'true', 'nullValue', ''",
               "'excludeAttribute', 'true', 'ignoreSurroundingSpaces', 'false'",
               "'inferSchema', 'false', 'attributePrefix', '@', 'valueTag', 'v'")
XML_VALUES = (
    ("<r><a>x</a><b>2</b></r>", "a int, b int"), ('<r k="x"><b>2</b></r>', "_k int, b int"),
    ("<r><b>2</b><s><p>1</p><q>x</q></s><c>3</c></r>", "b int, s struct<p: int, q: int>, c int"),
    ("<r><a>1</a><a>x</a><a>3</a></r>", "a array<int>"), ("<r><a>1</a><b>", "a int, _corrupt_record string"),
    ('<r><a> x <b k="1&amp;">&lt;y</b><c/> </a><e/><f> </f><g> </g></r>', "a string, e string, f string, g int"),
    ("<r><a>1,000.5</a><b>12abc</b><c>1</c><e>1,5.0</e></r>", "a double, b float, c boolean, e decimal(5,1)"),
    ('<r><m k="1"><a>2</a><a>3</a></m><s/></r>', "m map<string,int>, s struct<_VALUE: string>"),
    ("<r><a>1</a><z>2</z><y><u>3</u></y></r>", "a int, xs_any array<string>"), ("", "a int"),
    ('<r k="">a<x/>b</r>', "_VALUE string, _k string"), ("<r><a>1</a></r><x", "a int"))
XML_STRUCT = r"""named_struct('_k', 'a"<&>\n', 'n', int(NULL), '_m', int(NULL), 'e', '', 't', '><&>]]>"\r',
    'a', array(1, NULL), 'aa', array(array(1, 2), array()), 's', named_struct('_x', 1, '_VALUE', 'v'),
    'u', named_struct('y', 1, '_VALUE', 'v', 'z', 2), 'm', map('k', 1, '_a', 2), 'd', 1e10, 'dec', 0.00000001,
    'ts', TIMESTAMP'2020-01-01 01:02:03.456789', 'b', x'6869')"""


def answer(action, spark):
    """The text of a corrupt record is the whole file in Spark, and the record in Eider."""
    try:
        frame = action(spark)
        if frame.columns == ["_corrupt_record"]:  # Spark does not select it alone
            return "corrupt", []
        found = [{**row.asDict(True), "_corrupt_record": row.asDict().get("_corrupt_record") is not None}
                 for row in frame.collect()]
        return frame.schema.simpleString(), sorted(map(repr, found))
    except Exception as error:
        return "error", str(error)[:300]


def compare(actions, may_fail=False):
    eider, faults = connect(), []
    for name, action in actions.items():
        theirs, ours = answer(action, SPARK), answer(action, eider)
        if not (may_fail if theirs[0] == ours[0] == "error" else theirs == ours):
            faults.append(f"{name}\nSpark: {str(theirs)[:1500]}\nEider: {str(ours)[:1500]}")
    assert actions and not faults, f"{len(faults)} of {len(actions)} differ\n" + "\n\n".join(faults)


def table(spark, values):
    return spark.range(0, 4000, 1, 1).selectExpr(
        "id", *(f"if(id % {7 + i} = 1, NULL, {sql}) AS {name}" for i, (name, sql) in enumerate(values.items())))


def digest(frame):
    return frame.selectExpr(*(f"sum(crc32(concat(id, {'hex' if kind == 'binary' else 'string'}({name})))) AS {name}"
                              for name, kind in frame.dtypes))


def exchange(name, codecs, values, filters=(), **options):
    home, sessions = temporary(), {"Spark": SPARK, "Eider": connect()}
    source = table(SPARK, values)
    wanted = {test: digest(source.where(test)).first() for test in ("true", *filters)}
    for codec in codecs:
        for writer, reader in (("Spark", "Eider"), ("Eider", "Spark")):
            path = f"{home}/{writer}-{codec}"
            table(sessions[writer], values).write.save(path, name, compression=codec, **options)
            frame = sessions[reader].read.load(path, name, source.schema if name == "xml" else None, **options)
            assert frame.dtypes == source.dtypes, (path, frame.dtypes)
            for test in wanted if codec == codecs[0] else ["true"]:
                found = digest(frame.where(test)).first()
                assert found == wanted[test], (path, test, found, wanted[test])
    return home


def content(pattern):
    with open(glob.glob(pattern)[0], "rb") as f:
        return f.read()


def test_orc_both_ways():
    exchange("orc", ("zstd", "none", "zlib", "snappy", "lzo", "lz4"), {**VALUES, **BINARY_VALUES}, FILTERS,
             **{"orc.row.index.stride": 1000, "orc.compress.size": 4096})


def test_avro_both_ways():
    values = {name: sql for name, sql in {**VALUES, **BINARY_VALUES}.items() if name not in ("t", "sh")}  # become int
    home = exchange("avro", ("snappy", "zstandard", "xz"), values, recordNamespace="n.s")
    theirs, ours = (re.search(rb'{"type"[ -~]*}', content(f"{home}/{who}-xz/*.avro"))[0] for who in ("Spark", "Eider"))
    assert theirs == ours, (theirs, ours)


def test_xml_both_ways():
    home = exchange("xml", ("none", "gzip"), VALUES, rowTag="r")
    assert content(f"{home}/Spark-none/*.xml") == content(f"{home}/Eider-none/*.xml")


def test_orc_conversions():
    path, numbers = temporary() + "/t", "b t l f d e s".split()
    SPARK.sql("SELECT * FROM VALUES (true, 1Y, 70000L, 0.1F, 2.75D, 12.50, '12', DATE'2020-02-03', "
              "TIMESTAMP'2020-02-03 04:05:06.7', '2020-02-03 04:05:06'), (false, -3Y, -1L, -1e9F, 1e30D, -0.75, 'x', "
              "NULL, TIMESTAMP'1960-02-03', 'x') AS v(b, t, l, f, d, e, s, day, ts, st)").write.orc(path)
    schemas = [", ".join(f"{name} {to}" for name in names) for names, types in (
        (numbers, "boolean smallint bigint float double decimal(4,1) string"), (["day", "ts"], "date timestamp string"))
        for to in types.split()] + ["st timestamp, s binary"]
    compare({schema: lambda spark, schema=schema: spark.read.schema(schema).orc(path) for schema in schemas})


def test_orc_files_of_spark():
    compare({path: lambda spark, path=path: spark.read.orc(path).selectExpr("string(struct(*)) AS v")
             for path in glob.glob(f"{DATA}/*.orc")})


def test_xml_functions():
    lists = [[f"schema_of_xml('{text}', map({options}))" for text in XML_TYPES] for options in XML_OPTIONS]
    lists.append([f"string(from_xml('{text}', '{schema}'))" for text, schema in XML_VALUES])
    lists.append([f"to_xml({XML_STRUCT})", f"to_xml({XML_STRUCT}, map('nullValue', 'NA', 'indent', ''))"])
    queries = [f"SELECT array({', '.join(calls)}) AS a" for calls in lists]
    compare({sql[:60] + str(i): lambda spark, sql=sql: spark.sql(sql) for i, sql in enumerate(queries)})


def test_xml_files_of_spark():
    actions = {}
    for path in sorted(glob.glob(f"{DATA}/xml-resources/*.xml*")):
        tags = re.findall(rb"<([^\s<>/?!]+)", content(path[:path.rindex(".xml") + 4]))
        tag = "ROW" if b"ROW" in tags or not tags else tags[:2][-1].decode()
        actions[f"{path} {tag}"] = lambda spark, path=path, tag=tag: spark.read.xml(path, rowTag=tag)
    compare(actions, may_fail=True)


def is_printed_as(value, printed):
    """ORC's tool prints reals with few digits, and cuts the decimals of Hive 0.11 to six places."""
    if isinstance(printed, dict) and isinstance(value, (dict, tuple)):
        if list(printed) == ["tag", "value"]:
            value = value["tag"], value[f"field{value['tag']}"]
        return is_printed_as(list(value.values() if isinstance(value, dict) else value), list(printed.values()))
    if isinstance(value, (list, bytes)):
        return len(value) == len(printed) and all(map(is_printed_as, value, printed))
    if isinstance(value, float):
        return math.isclose(value, printed, rel_tol=1e-6)
    if isinstance(value, decimal.Decimal):
        return abs(value - printed) < decimal.Decimal(10) ** min(decimal.Decimal(printed).as_tuple().exponent, -6)
    return value == (type(value).fromisoformat(printed) if isinstance(value, datetime.date) else printed)


def test_examples_of_apache_orc():
    from pyarrow import parquet
    if "ORC_EXAMPLES" not in os.environ:
        raise Skip("ORC_EXAMPLES is not set")
    expected, faults = sorted(glob.glob(os.environ["ORC_EXAMPLES"] + "/expected/*.jsn.gz")), []
    for path in expected:
        name, copy = os.path.basename(path)[:-len(".jsn.gz")], temporary() + "/copy.parquet"
        CLUSTER.sql(f"COPY (FROM '{os.environ['ORC_EXAMPLES']}/{name}.orc') TO '{copy}'")
        with gzip.open(path) as lines:
            for row, line in zip(parquet.read_table(copy).to_pylist(), lines, strict=True):
                printed = json.loads(line, parse_float=decimal.Decimal)
                if not is_printed_as(row, printed if isinstance(printed, dict) else {"value": printed}):
                    faults.append(f"{name}\n{row}\n{printed}")
                    break
    assert expected and not faults, "\n".join(faults)
    for path in glob.glob(os.environ["ORC_EXAMPLES"] + "/encrypted/*.orc"):
        assert "column encryption" in CLUSTER.error(f"FROM '{path}'")[1]


if __name__ == "__main__":
    enter_client_python()
    from pyspark.sql import SparkSession
    oracle = lakehouse_spark.server()
    SPARK = SparkSession.builder.remote(oracle.__enter__()).create()
    main(globals(), lambda: oracle.__exit__(None, None, None))
