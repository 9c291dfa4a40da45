"""What every external catalog must do. These run against mocks, and in tests/clients against real servers."""

import concurrent.futures
import glob
import os
import pathlib
import shutil

import spark_session
from harness import temporary
from spark_session import error_of

ICEBERG = "org.apache.iceberg.spark.SparkCatalog"


def catalog(name, implementation, options):
    key = f"spark.sql.catalog.{name}"
    return {key: implementation, **{f"{key}.{option}": value for option, value in options.items()}}


class Session:
    def __init__(self, settings):
        self.spark = spark_session.connect(**settings)
        self.catalog = self.spark.catalog

    def run(self, *statements):
        for statement in statements:
            try:
                self.spark.sql(statement)
            except Exception as error:
                raise AssertionError(f"{statement}: {error}") from None

    def rows(self, sql):
        return sorted((tuple(row) for row in self.spark.sql(sql).collect()), key=repr)

    def gives(self, sql, *wanted):
        rows = self.rows(sql)
        assert rows == sorted((row if isinstance(row, tuple) else (row,) for row in wanted), key=repr), (sql, rows)

    def refuses(self, sql, words):
        error = error_of(lambda: self.rows(sql))
        assert words in error, (sql, error)
        return error

    def detail(self, table, name):
        return {row[0]: row[1] for row in self.rows(f"DESCRIBE EXTENDED {table}")}[name]


def check_databases(s, name, nested=False, properties=True):
    s.run(f"CREATE DATABASE {name}.one" + (" COMMENT 'first'" if properties else ""))
    s.run(f"CREATE DATABASE IF NOT EXISTS {name}.one", f"CREATE DATABASE {name}.other")
    s.refuses(f"CREATE DATABASE {name}.one", "SCHEMA_ALREADY_EXISTS")
    s.refuses(f"SHOW TABLES IN {name}.missing", "SCHEMA_NOT_FOUND")
    s.refuses(f"SELECT * FROM {name}.one.missing", "TABLE_OR_VIEW_NOT_FOUND")
    s.gives(f"SHOW DATABASES IN {name} LIKE 'o*'", "one", "other")
    s.gives(f"SHOW CATALOGS LIKE '{name}'", name)
    if properties:
        s.run(f"ALTER DATABASE {name}.one SET DBPROPERTIES ('team' = 'a')")
        described = dict(s.rows(f"DESCRIBE DATABASE EXTENDED {name}.one"))
        assert described["Comment"] == "first" and "(team,a)" in described["Properties"], described
    if nested:
        s.run(f"CREATE NAMESPACE {name}.one.inner", f"CREATE TABLE {name}.one.inner.t AS SELECT 7 AS id")
        s.gives(f"SHOW NAMESPACES IN {name}.one", "one.inner")
        s.gives(f"SELECT inner.t.id FROM {name}.one.inner.t", 7)
        assert s.catalog.getTable(f"{name}.one.inner.t").namespace == ["one", "inner"]
        s.refuses(f"DROP NAMESPACE {name}.one.inner", "SCHEMA_NOT_EMPTY")
        s.run(f"DROP NAMESPACE {name}.one.inner CASCADE")
    s.run(f"USE {name}.one", "DROP DATABASE other")
    s.gives("SELECT current_catalog(), current_database()", (name, "one"))
    assert [(d.catalog, d.name) for d in s.catalog.listDatabases("o*")] == [(name, "one")]


def check_table(s, using, renames=True):
    """In the current database. It leaves the table orders with the ids 1 and 3."""
    s.run(
        f"CREATE TABLE orders (id BIGINT, note STRING, day STRING) {using} PARTITIONED BY (day)",
        "INSERT INTO orders VALUES (1, 'a', 'x'), (2, 'b', 'y')",
        "DELETE FROM orders WHERE id = 2",
        "ALTER TABLE orders ADD COLUMN price INT",
        "INSERT INTO orders VALUES (3, 'c', 'x', 5)",
    )
    s.refuses(f"CREATE TABLE orders (id INT) {using}", "ALREADY_EXISTS")
    if renames:
        s.run("ALTER TABLE orders RENAME TO moved")
        assert not s.catalog.tableExists("orders")
        s.gives("SELECT id FROM moved", 1, 3)
        s.run("ALTER TABLE moved RENAME TO orders")
    s.gives("SELECT * FROM orders", (1, "a", "x", None), (3, "c", "x", 5))
    assert "orders" in [t.name for t in s.catalog.listTables()]
    assert [c.name for c in s.catalog.listColumns("orders") if c.isPartition] == ["day"]


def check_commits(s, proxy, mark, concurrent_writers=True):
    """Each row arrives once, whatever happens to the request with the bytes `mark`."""
    s.run("CREATE TABLE events (id INT) USING iceberg")
    with proxy.losing(mark):
        s.run("INSERT INTO events VALUES (1)")
    with proxy.losing(mark, delivers=False):
        s.run("INSERT INTO events VALUES (2)")
    with concurrent.futures.ThreadPoolExecutor(4 if concurrent_writers else 1) as pool:
        list(pool.map(s.run, [f"INSERT INTO events VALUES ({i})" for i in range(3, 7)]))
    with proxy.losing(mark, stays_down=True):
        s.refuses("INSERT INTO events VALUES (7)", "unknown")
    s.gives("SELECT id FROM events", *range(1, 8))
    location = s.detail("events", "Location")
    s.run("DROP TABLE events PURGE")
    return location


def check_partitions(s):
    s.run("CREATE TABLE sales (id INT, Day STRING, hour INT) USING parquet PARTITIONED BY (Day, hour)")
    s.gives("SELECT * FROM sales")
    home, elsewhere = s.detail("sales", "Location"), temporary()
    s.run(
        f"ALTER TABLE sales ADD PARTITION (day = 'own', hour = 1) LOCATION '{elsewhere}' "
        "PARTITION (day = 'e', hour = 1)",
        "INSERT INTO sales VALUES (1, 'a/b', 1), (2, NULL, 2), (3, 'own', 1), (4, 'c', 1), (5, 'c', 2)",
    )
    s.refuses("ALTER TABLE sales ADD PARTITION (day = 'c', hour = 1)", "exists already")
    s.gives("SHOW PARTITIONS sales PARTITION (hour = 1)", *(f"Day={day}/hour=1" for day in ("a%2Fb", "c", "e", "own")))
    s.gives(f"SELECT id FROM sales WHERE input_file_name() LIKE '%{elsewhere}/%'", 3)
    shutil.copytree(f"{home}/Day=c/hour=2", elsewhere + "/inside")
    s.run(
        f"ALTER TABLE sales ADD PARTITION (day = 'x', hour = 7) LOCATION '{elsewhere}/inside' "
        f"PARTITION (day = 'y', hour = 7) LOCATION '{elsewhere}/inside'"
    )
    s.gives("SELECT id, day FROM sales WHERE day > 'd'", (3, "own"), (5, "x"), (5, "y"))
    s.run("ALTER TABLE sales DROP PARTITION (hour = 7)")
    shutil.copytree(f"{home}/Day=c/hour=1", f"{home}/Day=new/hour=09")
    s.run(
        "INSERT OVERWRITE sales PARTITION (day = 'c', hour) VALUES (6, 2)",
        "INSERT OVERWRITE sales PARTITION (day = 'own', hour = 1) SELECT id + 4 FROM sales WHERE day = 'own'",
    )
    s.gives("SELECT * FROM sales", (1, "a/b", 1), (2, None, 2), (6, "c", 2), (7, "own", 1))
    s.run(
        "MSCK REPAIR TABLE sales",
        "ALTER TABLE sales DROP PARTITION (hour = 2)",
        "ALTER TABLE sales ADD COLUMN note STRING",
        "ALTER TABLE sales SET TBLPROPERTIES ('team' = 'a')",
        "CREATE VIEW late (n) AS SELECT id FROM sales WHERE hour > 5",
    )
    s.gives("SELECT * FROM sales", (1, None, "a/b", 1), (4, None, "new", 9), (7, None, "own", 1))
    s.gives("SELECT n FROM late", 4)
    s.gives("SHOW TBLPROPERTIES sales ('team')", ("team", "a"))
    assert not os.path.exists(f"{home}/Day=c/hour=2")
    s.refuses("ALTER TABLE sales DROP PARTITION (hour = 2)", "no such partition")
    s.spark.range(2).selectExpr("id % 2 AS k", "id").write.partitionBy("k").mode("overwrite").saveAsTable("sales")
    s.spark.sql("SELECT 1L AS k, 5L AS id").write.partitionBy("k").mode("append").saveAsTable("sales")
    s.gives("SELECT * FROM sales", (0, 0), (1, 1), (5, 1))
    s.run("TRUNCATE TABLE sales PARTITION (k = 1)")
    s.gives("SELECT * FROM sales", (0, 0))
    s.run("DROP VIEW late", "DROP TABLE sales")
    assert not os.path.exists(home)


def check_hive_text(s):
    home = temporary()
    os.mkdir(home + "/day=1")
    pathlib.Path(home, "day=1/000000_0").write_text("1.9||a\x02\\N|k\x031|x\x02true\nbad|\\N\n")
    s.run(
        "CREATE EXTERNAL TABLE lines (id INT, name STRING, tags ARRAY<STRING>, m MAP<STRING, INT>, "
        "r STRUCT<a: STRING, b: BOOLEAN>) PARTITIONED BY (day INT) ROW FORMAT DELIMITED FIELDS TERMINATED BY '|' "
        f"STORED AS TEXTFILE LOCATION '{home}'",
        "ALTER TABLE lines RECOVER PARTITIONS",
        "INSERT OVERWRITE lines SELECT id, name, tags, m, r, 2 FROM lines WHERE id = 1",
    )
    s.gives("SELECT * FROM lines WHERE day = 1", (1, "", ["a", None], {"k": 1}, ("x", True), 1), (None,) * 5 + (1,))
    s.run("DROP TABLE lines")
    assert [pathlib.Path(p).read_text() for p in glob.glob(home + "/day=2/*")] == ["1||a\x02\\N|k\x031|x\x02true\n"]
