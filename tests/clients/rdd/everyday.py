"""RDD programs whose output must be Apache Spark's, which everyday.txt has: partitions, orders and files too."""
import datetime
import decimal
import gzip
import os
import sys
import tempfile
from operator import add

from pyspark import BarrierTaskContext, SparkFiles, TaskContext
from pyspark.sql import Row, SparkSession, SQLContext
from pyspark.sql import functions as F

spark = SparkSession.builder.master("local[2]").appName("everyday").config("spark.ui.enabled", "false").getOrCreate()
sc = spark.sparkContext
sc.setLogLevel("OFF")
work = tempfile.TemporaryDirectory()


def put(name, data):
    path = os.path.join(work.name, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(data)
    return path


def show(title, value):
    print(f"{title}: {value}".replace(work.name, ""), flush=True)


def fails(title, action, words):
    try:
        show(title, action())
    except Exception as e:
        show(title, f"fails, and says why: {words in str(e)}")


def partitions():
    numbers = sc.parallelize(list(range(100)), 3)
    show("parallelize", sc.parallelize("abcdefg", 3).glom().collect())
    show("few", sc.parallelize([1], 4).glom().collect())
    for count in (2, 4, 7):
        show("repartition", [(len(p), p[:1]) for p in numbers.repartition(count).glom().collect()])
    show("coalesce", sc.parallelize(range(7), 7).coalesce(3).glom().collect())
    show("zip", numbers.zip(numbers.map(str)).zip(numbers).take(2))
    show("cartesian", sc.parallelize([1, 2, 3], 2).cartesian(sc.parallelize("ab").map(str.upper)).collect())
    show("sample", numbers.sample(False, 0.1, 7).collect())
    show("index", numbers.zipWithIndex().zipWithUniqueId().top(2))
    show("empty", [sc.emptyRDD().collect(), sc.emptyRDD().union(numbers).getNumPartitions()])
    show("iterator", sum(numbers.toLocalIterator()))
    show("context", numbers.mapPartitions(lambda _: [TaskContext.get().partitionId()]).collect())


def shuffles():
    pairs = sc.parallelize([(key, i) for i, key in enumerate(["a", None, (1, "b"), 2.5, -1, "a", (1, "b")] * 3)], 3)
    show("reduceByKey", pairs.reduceByKey(add).glom().collect())
    show("groupByKey", pairs.groupByKey(2).mapValues(list).glom().collect())
    left, right = pairs.reduceByKey(add, 4), pairs.reduceByKey(max, 4)
    show("aligned", [left.union(right).getNumPartitions(), left.join(right).glom().collect()])
    show("outer", left.fullOuterJoin(sc.parallelize([("z", 0)], 1)).collect())
    show("sortBy", [p[:1] for p in sc.range(0, 1000, 1, 4).sortBy(lambda x: x * 37 % 1000, False).glom().collect()])
    show("lookup", left.lookup("a"))
    ranks = sc.parallelize([(i, 1) for i in range(5)], 2)
    for _ in range(6):
        ranks = ranks.map(lambda kv: (kv[0] * 2 % 5, kv[1] + kv[0])).reduceByKey(add)
        ranks.count()
    show("rounds", ranks.collect())


def shared_variables():
    seen, table = sc.accumulator(0), sc.broadcast({i: str(i) * 3 for i in range(30000)})

    def look(x):
        seen.add(1)
        return table.value[x]

    cached = sc.parallelize(range(10), 2).map(look).cache()
    show("first", [cached.first(), seen.value])
    show("cache", [cached.count(), cached.collect()[-1], seen.value])
    show("unpersist", [cached.unpersist().count(), seen.value])
    grouped = cached.map(lambda x: (x, 1)).groupByKey()
    show("a shuffle is kept", [grouped.count(), grouped.count(), seen.value])
    show("large", sc.parallelize([str(i) * 20 for i in range(40000)], 3).map(len).sum())
    show("large record", len(sc.parallelize([0]).map(lambda _: b"x" * 3000000).repartition(2).first()))
    sc.addFile(put("table.txt", b"seven"))
    show("addFile", sc.parallelize([0]).map(lambda _: open(SparkFiles.get("table.txt")).read()).collect())


def text_files():
    text = put("in/a.txt", b"\xef\xbb\xbfone\r\ntwo\rthree\n\nf\xffour\nfive five five five five five\nsix")
    put("in/b.txt.gz", gzip.compress(b"seven\neight\n"))
    put("in/_SUCCESS", b"hidden")
    for count in (1, 2, 5, 11):
        show("textFile", sc.textFile(text, count).glom().collect())
    show("folder", sorted(sc.textFile(os.path.dirname(text)).collect()))
    show("whole", sorted((name, len(content)) for name, content in sc.wholeTextFiles(work.name + "/in").collect()))
    out = os.path.join(work.name, "out")
    sc.parallelize([1, "two", (3, None), b"4"], 3).saveAsTextFile(out)
    show("saved", [(name, open(f"{out}/{name}").read()) for name in sorted(os.listdir(out)) if name[0] != "."])
    fails("saved twice", lambda: sc.parallelize([1]).saveAsTextFile(out), "already exists")
    fails("missing", lambda: sc.textFile(out + "-not").count(), "Input path does not exist")
    fails("half saved", lambda: sc.range(4).map(lambda x: 1 // (x - 3)).saveAsTextFile(out + "2"), "ZeroDivisionError")
    show("no output", os.path.exists(out + "2/_SUCCESS"))
    fails("stop", lambda: sc.range(4).map(lambda x: next(iter([]))).count(), "StopIteration")
    fails("stop", lambda: sc.range(4).keyBy(bool).reduceByKey(lambda a, b: next(iter([]))).count(), "StopIteration")


def data_frames():
    values = Row(i=1, s="é", d=decimal.Decimal("1.50"), day=datetime.date(2020, 2, 29), raw=b"\0\xff", none=None,
                 at=datetime.datetime(2020, 1, 2, 3, 4, 5, 6), items=[1.5, None], pairs={"a": [1]}, inner=Row(x=True))
    schema = ("i int, s string, d decimal(5,2), day date, raw binary, none string, at timestamp, items array<double>, "
              "pairs map<string,array<bigint>>, inner struct<x:boolean>")
    frame = sc.parallelize([values]).toDF(schema)
    show("types", [frame.schema.simpleString(), frame.rdd.collect()])
    people = sc.parallelize([("ann", 30), ("bob", None), ("cy", 5)], 2).toDF(["name", "age"])
    show("toDF", [people.dtypes, people.collect(), people.rdd.getNumPartitions()])
    show("rdd", people.orderBy(F.desc("name")).rdd.map(lambda row: row.name).collect())
    show("range", spark.range(0, 10, 1, 3).rdd.map(lambda row: row.id).glom().collect())
    show("repartition", people.repartition(5).rdd.getNumPartitions())
    show("by key", spark.range(9).repartition(3, F.col("id") % 4).rdd.map(lambda r: r.id).glom().map(sorted).collect())
    show("toJSON", people.toJSON().first())
    show("json", spark.read.json(sc.parallelize(['{"a": 1}', '{"a": 2}'])).collect())
    show("xml", spark.read.xml(sc.parallelize(["<r>\n<a>1</a></r>", "<r><a>2</a></r>"], 1), rowTag="r").collect())
    show("atoms", SQLContext(sc).createDataFrame(sc.range(2), "long").collect())
    total = sc.accumulator(0)
    people.foreach(lambda row: total.add(row.age or 0))
    show("foreach", total.value)
    show("no rows", people.filter("age > 99").rdd.collect())


def barriers():
    def meet(items):
        context = BarrierTaskContext.get()
        context.barrier()
        yield context.allGather(str(sum(items))), len(context.getTaskInfos())

    def meet_batches(batches):
        for batch in batches:
            BarrierTaskContext.get().barrier()
            yield batch.assign(id=batch.id + 100 * BarrierTaskContext.get().partitionId())

    show("barrier", sc.parallelize(range(6), 2).barrier().mapPartitions(meet).collect())
    show("mapInPandas", spark.range(0, 4, 1, 2).mapInPandas(meet_batches, "id long", barrier=True).collect())


for part in (partitions, shuffles, shared_variables, text_files, data_frames, barriers):
    if part.__name__ in sys.argv[1:] or not sys.argv[1:]:
        part()
spark.stop()
