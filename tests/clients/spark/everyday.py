"""Short programs of the kind that courses and data engineers write. Each prints; test_spark_oracle.py runs them on
Apache Spark and on Eider, and compares.

usage: everyday.py ADDRESS FOLDER [NAME...]"""
import contextlib
import datetime
import decimal
import io
import json
import os
import sys

import pandas as pd
from pyspark.errors import PySparkException
from pyspark.sql import Row, SparkSession, Window
from pyspark.sql import functions as F
from pyspark.sql import types as T
from pyspark.sql.functions import col

spark = SparkSession.builder.remote(sys.argv[1]).getOrCreate()
spark.conf.set("spark.sql.shuffle.partitions", "2")
PROGRAMS = {}


def program(function):
    PROGRAMS[function.__name__] = function


def file(name, text=None):
    path = os.path.join(sys.argv[2], name)
    if text is not None:
        with open(path, "w", encoding="utf-8") as out:
            out.write(text)
    return path


def show(frame):
    """In an order of its own, with its types."""
    print(frame.schema.simpleString(), *sorted(map(str, map(tuple, frame.collect()))), sep="\n")


def sql(*texts):
    for text in texts:
        show(spark.sql(text))


def fails(call):
    try:
        print("no error", call())
    except PySparkException as error:
        print(type(error).__name__, error.getCondition().split(".")[0])


staff = spark.read.csv(file("staff.csv", """id,name,team,boss,pay,hired,mail
1,Ada Wong,core,,9100.5,2019-03-01,ada@a.test
2,Bo Li,core,1,7200,2020-07-15,bo@b.test
3,Cy Young,web,1,6400.25,2021-01-31,
4,Di Prima,web,3,6400.25,2021-11-30,di@a.test
5,Ed Wood,,3,,2024-02-29,ED@B.TEST
"""), header=True, inferSchema=True)
teams = spark.createDataFrame([("core", "Oslo"), ("web", "Lima"), ("ops", "Pune")], ["team", "city"])
sales = spark.read.csv(file("sales.csv", "".join(
    f"{i},{i % 5 + 1},{['tea', 'jam', 'oil'][i % 3]},{i % 4 + 1},{i * 1.37 + 2:.2f},"
    f"2026-0{i % 3 + 1}-1{i % 7} {i:02}:15:00\n"
    for i in range(20))), schema="no INT, id INT, item STRING, n INT, price DECIMAL(9,2), at TIMESTAMP")
events = spark.read.json(file("events.json", """\
{"who": {"id": 1, "tags": ["a", "b"]}, "cart": [{"item": "tea", "n": 2}]}
{"who": {"id": 2, "tags": []}, "cart": [{"item": "jam", "n": 1}, {"item": "oil", "n": 3}], "note": "x"}
"""))
for view, rows in (("staff", staff), ("teams", teams), ("sales", sales), ("events", events)):
    rows.createOrReplaceTempView(view)


@program
def word_count():
    lines = spark.read.text(file("poem.txt", "The sea, the sea!\n\nThe open sea\n"))
    words = lines.select(F.explode(F.split(F.lower("value"), r"\W+")).alias("word")).where("word != ''")
    words.groupBy("word").count().orderBy(F.desc("count"), "word").show()


@program
def first_look():
    staff.printSchema()
    staff.show(2, truncate=5)
    staff.show(1, vertical=True)
    print(staff.count(), staff.columns, staff.head(), staff)


@program
def missing_values():
    staff.select([F.count(F.when(col(c).isNull(), c)).alias(c) for c in staff.columns]).show()
    show(staff.na.fill({"team": "none", "pay": staff.agg(F.mean("pay")).first()[0]}).na.drop(thresh=7))


@program
def described():
    staff.select("id", "team").describe().show()


@program
def revenue():
    show(sales.groupBy("item").agg(F.sum(col("n") * col("price")), F.round(F.avg("price"), 1), F.max("at")))


@program
def by_dictionary():
    show(sales.groupBy("id").agg({"price": "max"}).join(sales.groupBy("id").agg({"*": "count"}), "id"))


@program
def best_of_each():
    place = F.row_number().over(Window.partitionBy("item").orderBy(col("price").desc()))
    show(sales.withColumn("place", place).where("place <= 2").drop("place"))


@program
def running_total():
    w = Window.partitionBy("id").orderBy("at")
    show(sales.select("no", F.sum("price").over(w), F.avg("n").over(w.rowsBetween(-1, 0)), F.lag("item").over(w)))


@program
def share_of_total():
    total = F.sum("price").over(Window.partitionBy())
    show(sales.select("no", F.round(100 * col("price") / total, 2).alias("s")))


@program
def sessions():
    w = Window.partitionBy("id").orderBy("at")
    gap = col("at").cast("long") - F.lag("at").over(w).cast("long")
    show(sales.withColumn("new", (gap > 86400 * 5).cast("int")).select("no", F.sum("new").over(w).alias("visit")))


@program
def last_week():
    w = Window.orderBy(F.unix_timestamp("at")).rangeBetween(-7 * 86400, 0)
    show(sales.select("no", F.count("*").over(w).alias("n")))


@program
def filled_forward():
    show(staff.select("id", F.last("mail", ignorenulls=True).over(Window.orderBy("id")).alias("mail")))


@program
def three_tables():
    show(sales.join(staff, "id").join(F.broadcast(teams), "team", "left").groupBy("city").agg(F.sum("n")))


@program
def bosses():
    pairs = staff.alias("e").join(staff.alias("b"), col("e.boss") == col("b.id"), "left")
    show(pairs.select("e.name", col("b.name").alias("boss")))


@program
def key_of_either_side():
    show(staff.join(teams, "team", "full").select(staff.team, teams.team, "team", "city"))


@program
def key_by_alias():
    show(staff.alias("s").join(teams.alias("t"), ["team"], "left").where(col("t.team").isNull()).select("s.*"))


@program
def joined_with_its_summary():
    best = staff.groupBy("team").agg(F.max("pay").alias("most"))
    show(staff.join(best, (staff.team == best.team) & (staff.pay == best.most)).select(staff.name, best.most))


@program
def twin_dropped():
    show(staff.join(teams, staff.team == teams.team).drop(teams.team))


@program
def without_partner():
    show(teams.join(staff, "team", "left_anti"))


@program
def pivoted():
    sales.groupBy("id").pivot("item").agg(F.sum("n").alias("n"), F.max("price")).orderBy("id").show()


@program
def subtotals():
    show(sales.rollup("item", F.month("at").alias("m")).agg(F.sum("n"), F.grouping_id()))


@program
def months():
    show(sales.groupBy(F.date_format("at", "MMM yyyy").alias("m")).agg(F.countDistinct("id", "item")))


@program
def tenure():
    day = F.lit("2026-06-30")
    show(staff.select(F.datediff(day, "hired"), F.floor(F.months_between(day, "hired") / 12), F.add_months("hired", 1)))


@program
def dates_as_text():
    show(staff.where((col("hired") >= "2020-01-01") & col("hired").between("2019-01-01", "2021-06-01")))


@program
def time_apart():
    show(sales.select(col("at") > datetime.datetime(2026, 2, 1), col("at") + F.expr("INTERVAL 2 HOURS")))


@program
def time_windows():
    show(sales.groupBy(F.window("at", "7 days")).count().select("window.start", "count"))


@program
def cleaned():
    parts = F.split("name", " ")
    show(staff.select(parts[0], parts.getItem(1), F.regexp_extract(F.lower("mail"), r"@(\w+)", 1),
                      F.lpad("id", 3, "0")))


@program
def banded():
    show(staff.select(F.when(col("pay") > 7000, "high").when(col("pay").isNull(), None).otherwise("low")))


@program
def nested():
    events.printSchema()
    show(events.select("who.*", F.explode("cart").alias("line")).select("id", "line.item", F.size("tags")))


@program
def fields_of_arrays():
    show(events.select("cart.item", col("cart")[0]["n"], F.array_contains("who.tags", "a")))


@program
def fields_changed():
    show(events.select(col("who").withField("vip", col("who.id") == 1).dropFields("tags").alias("who")))


@program
def json_in_a_column():
    texts = spark.createDataFrame([('{"a": 1, "b": [2.5]}',), ("broken",)], "t STRING")
    show(texts.select(F.from_json("t", "a INT, b ARRAY<DOUBLE>").alias("j")).select("j.*", F.to_json("j")))


@program
def baskets():
    show(sales.groupBy("id").agg(F.concat_ws(",", F.sort_array(F.collect_set("item"))).alias("items")))


@program
def looked_up():
    show(sales.select(F.create_map(F.lit("tea"), F.lit(1), F.lit("jam"), F.lit(2))[col("item")].alias("k")))


@program
def numbered():
    ids = staff.withColumn("key", F.monotonically_increasing_id())
    print(ids.select("key").distinct().count())
    show(staff.select("id", F.row_number().over(Window.orderBy(F.monotonically_increasing_id())).alias("n")))


@program
def whence():
    print({os.path.basename(row[0]) for row in staff.select(F.input_file_name()).collect()})


@program
def typed_rows():
    schema = T.StructType().add("a", T.ShortType(), False).add("m", T.MapType(T.StringType(), T.DecimalType(5, 2)))
    frame = spark.createDataFrame([(1, {"k": decimal.Decimal("1.5")}), (2, None)], schema)
    frame.show()
    frame.printSchema()
    spark.createDataFrame([Row(a=1, b=Row(c=b"x")), Row(a=2, b=None)]).show()
    spark.createDataFrame([], "a INT").show()


@program
def from_and_to_pandas():
    days = pd.to_datetime(["2026-01-01", "2026-01-02"])
    frame = spark.createDataFrame(pd.DataFrame({"x": [1.5, None], "t": days}))
    print(frame.toPandas(), staff.toPandas().dtypes, [row.id for row in staff.toLocalIterator()])


@program
def own_functions():
    initials = F.udf(lambda name: [word[0] for word in name.split()], "array<string>")
    twice = F.pandas_udf(lambda pay: pay * 2, "double")
    show(staff.select(initials("name"), twice("pay")))


@program
def centred():
    groups = sales.select("id", "n").groupBy("id")
    show(groups.applyInPandas(lambda g: g.assign(n=g.n - g.n.mean()), "id INT, n DOUBLE"))


@program
def written_and_read():
    sales.repartition(2).write.mode("overwrite").partitionBy("item").parquet(file("by-item"))
    show(spark.read.parquet(file("by-item")).where("item = 'tea'"))
    staff.coalesce(1).write.option("header", True).csv(file("as-csv"))
    show(spark.read.option("header", True).csv(file("as-csv")))


@program
def times_written():
    sales.where("no < 2").write.csv(file("times-csv"))
    staff.join(sales, "id").where("no = 4").write.json(file("times-json"))
    show(spark.read.text([file("times-csv"), file("times-json")]))


@program
def dirty_lines():
    path = file("dirty.csv", "a,b\n1,x\ntwo,y\n3\n4,z,more\n")
    for mode in ("PERMISSIVE", "DROPMALFORMED"):
        show(spark.read.csv(path, header=True, schema="a INT, b STRING", mode=mode))


@program
def ragged_lines():
    show(spark.read.csv(file("ragged.csv", "a,b\n1,x\n3\n4,z,more\n"), header=True, inferSchema=True))


@program
def other_dates():
    path = file("german.csv", "tag;zeit\n24.12.2026;24.12.2026 18:30\n")
    reader = spark.read.options(sep=";", header=True, dateFormat="dd.MM.yyyy", timestampFormat="dd.MM.yyyy HH:mm")
    show(reader.schema("tag DATE, zeit TIMESTAMP").csv(path))


@program
def quoted_lines():
    path = file("quoted.csv", 'a,b\n1,"say ""hi""\ntwice"\n')
    show(spark.read.csv(path, header=True, multiLine=True, escape='"', encoding="UTF-8"))


@program
def guessed_types():
    path = file("kinds.csv", "a,b,c,d,e,f\n007,3000000000,true,2026-01-01 10:00:00,1e3,yes\n8,1,False,,NA,no\n")
    show(spark.read.csv(path, header=True, inferSchema=True))


@program
def many_files():
    os.makedirs(file("tree/deep"))
    file("tree/a.csv", "1\n"), file("tree/deep/b.csv", "2\n"), file("tree/c.txt", "3\n")
    show(spark.read.csv(file("tree"), recursiveFileLookup=True, pathGlobFilter="*.csv"))


@program
def upsert():
    fresh = spark.createDataFrame([("web", "Rome"), ("lab", "Kiel")], teams.schema)
    show(teams.join(fresh, "team", "anti").unionByName(fresh).cache())


@program
def statistics():
    print(round(sales.stat.corr("no", "n"), 9), sales.approxQuantile("no", [0.25, 0.5], 0))
    show(sales.agg(F.percentile_approx("n", 0.5), F.round(F.stddev("price"), 6), F.median("price")))


@program
def odd_lines_far_below():
    for name, last in (("short", "7\n"), ("long", "7,y,z\n"), ("comma", '7.5,"y,z"\n')):
        path = file(f"{name}.csv", "a,b\n" + "1,x\n" * 50000 + last)
        show(spark.read.csv(path, header=True, inferSchema=True).groupBy("a", "b").count())


@program
def odd_cells():
    path = file("odd.csv", ',a,b,c,d,e\n0,"",12345678901234567890123, 1,24.12.2026,\n\n1,#x,5,2,25.12.2026,\n')
    show(spark.read.csv(path, header=True, inferSchema=True))
    show(spark.read.csv(file("title.csv", "Sales\na,b\n1,2\n3,4\n"), header=True))


@program
def sql_items_called_like_columns():
    spark.sql("SELECT item, sum(n) AS n FROM sales GROUP BY item HAVING sum(n) > 15 ORDER BY n, 1").show()
    sql("WITH r AS (SELECT id AS who, sum(n * no) AS s FROM sales GROUP BY who) "
        "SELECT * FROM r WHERE s = (SELECT max(s) FROM r)",
        "SELECT s.team, count(*) FROM staff s RIGHT JOIN teams t USING (team) GROUP BY s.team")


@program
def mistakes():
    fails(lambda: staff.select("salary").show())
    fails(lambda: spark.table("nowhere").count())
    fails(lambda: spark.sql("SELEC 1"))
    fails(lambda: staff.select(col("name").cast("int")).collect())
    fails(lambda: staff.select(col("id") / 0).collect())
    fails(lambda: spark.read.csv(file("none.csv")).count())
    fails(lambda: staff.union(teams).count())


@program
def large_money():
    sql("SELECT CAST(9876543210123.45 AS DECIMAL(15,2)) * CAST(id * 1000000 AS DECIMAL(15,2)) AS x FROM staff",
        "SELECT CAST(9999999999999999.99 AS DECIMAL(18,2)) + price AS x FROM sales")


@program
def sql_report():
    sql("SELECT t.city, count(*) n, sum(s.n * price) total FROM sales s, staff p, teams t "
        "WHERE s.id = p.id AND p.team = t.team GROUP BY t.city HAVING sum(s.n) > 3 ORDER BY total DESC")


@program
def sql_used_twice():
    sql("WITH r AS (SELECT id, sum(price) AS s FROM sales GROUP BY id) "
        "SELECT name, s FROM staff, r WHERE staff.id = r.id AND s = (SELECT max(s) FROM r)")


@program
def sql_correlated():
    sql("SELECT name FROM staff a WHERE pay >= (SELECT avg(pay) FROM staff b WHERE a.team = b.team)",
        "SELECT city FROM teams WHERE NOT EXISTS (SELECT * FROM staff WHERE staff.team = teams.team)",
        "SELECT name, (SELECT count(*) FROM sales WHERE sales.id = staff.id) AS n FROM staff")


@program
def sql_ranked_groups():
    sql("SELECT item, sum(n) AS n, rank() OVER (ORDER BY sum(price) DESC) AS r FROM sales GROUP BY 1")


@program
def sql_share_of_groups():
    sql("SELECT item, sum(n) / sum(sum(n)) OVER () AS share FROM sales GROUP BY item")


@program
def sql_alias_used_again():
    sql("SELECT pay * 12 AS year, year / 52 AS week FROM staff",
        "SELECT year(hired) AS y, count(*) AS n FROM staff GROUP BY y HAVING n > 1")


@program
def sql_ordered_by_others():
    spark.sql("SELECT item FROM sales GROUP BY item ORDER BY sum(price) DESC").show()
    spark.sql("SELECT DISTINCT team FROM staff ORDER BY team DESC NULLS FIRST").show()


@program
def sql_using():
    sql("SELECT s.team, t.team, city FROM staff s LEFT JOIN teams t USING (team)",
        "SELECT * FROM staff NATURAL JOIN teams")


@program
def sql_pairs():
    sql("SELECT name FROM staff WHERE (team, pay) IN (SELECT team, max(pay) FROM staff GROUP BY team)")


@program
def sql_words():
    sql("SELECT CASE team WHEN 'web' THEN 1 END a, if(pay > 7000, 'x', 'y') b, name || '!' c, id::string d, "
        "mail ILIKE '%b.test' e, extract(YEAR FROM hired) f, substring(name FROM 2 FOR 3) g, boss <=> 1 h, "
        "trim(BOTH 'A' FROM name) i, team IS DISTINCT FROM 'web' j FROM staff")


@program
def sql_like_any():
    sql("SELECT name FROM staff WHERE name LIKE ANY ('A%', '%d')")


@program
def sql_exploded():
    sql("SELECT who.id, c.item FROM events LATERAL VIEW explode(cart) t AS c",
        "SELECT explode(sequence(DATE '2026-01-30', DATE '2026-02-02')) AS day")


@program
def sql_tables():
    spark.sql("CREATE TABLE kept (a INT, b STRING) USING parquet")
    spark.sql("INSERT INTO kept VALUES (1, 'x'), (2, NULL)")
    staff.selectExpr("id AS a", "name AS b").write.mode("append").saveAsTable("kept")
    show(spark.table("kept"))
    spark.sql("DROP TABLE kept")


printed = {}
for name in sys.argv[3:] or PROGRAMS:
    with contextlib.redirect_stdout(io.StringIO()) as text:
        try:
            PROGRAMS[name]()
        except PySparkException as error:
            print("FAILS", str(error)[:300])
    printed[name] = text.getvalue()
with open(file("printed.json"), "w", encoding="utf-8") as out:
    json.dump(printed, out)
