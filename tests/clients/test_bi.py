"""beeline, hive-jdbc, impyla, SQLAlchemy and dbt-spark at the Thrift port."""
import datetime
import decimal
import glob
import json
import os
import shutil
import sys

from clients import ABSENT, HERE
import harness
from spark_session import PORT, enter_client_python

PACKAGES = os.path.join(HERE, "build", "bi")
if not os.path.isdir(PACKAGES) or not shutil.which("java"):
    print("absent: dbt, impyla or Java")
    sys.exit(ABSENT)
enter_client_python()
sys.path.insert(0, PACKAGES)
from pyhive import hive  # noqa: E402

CLUSTER = None
THRIFT = int(os.environ[PORT])
JARS = glob.glob(os.path.join(HERE, "build", "spark", "lib", "*", "site-packages", "pyspark", "jars"))[0]
JDBC_OUTPUT = """Spark SQL jdbc true
catalogs []
schemas [jdbc]
table types [TABLE, VIEW]
tables [t, TABLE]
columns [i, INT, d, DECIMAL(3,2), day, DATE, a, ARRAY<STRING>]
functions [upper]
keys []
references []
types true
rows [1, 1.50, 2024-01-02, ["a"]]
missing SQLException 42P01
timeout SQLTimeoutException null
cancelled SQLException 01000
"""


def java(*arguments):
    done = harness.run(["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{JARS}/*", *arguments],
                       timeout=120, stdin="")
    assert done.returncode == 0, done.stdout + done.stderr[-3000:]
    return done


def rows(sql):
    with hive.connect("127.0.0.1", THRIFT) as connection:
        cursor = connection.cursor()
        cursor.execute(sql)
        return cursor.fetchall()


def test_hive_jdbc():
    printed = java(os.path.join(HERE, "thrift", "Jdbc.java"), f"jdbc:hive2://localhost:{THRIFT}").stdout
    assert printed == JDBC_OUTPUT, printed


def test_beeline_with_tls_and_a_token():
    _, token = CLUSTER.person("anna")
    store = os.path.join(harness.temporary(), "trust.p12")
    harness.run(["keytool", "-importcert", "-noprompt", "-file", CLUSTER.client["ca"],
                 "-keystore", store, "-storepass", "changeit"])
    url = f"jdbc:hive2://127.0.0.1:{THRIFT}/default;ssl=true;sslTrustStore={store};trustStorePassword=changeit"
    script = os.path.join(harness.temporary(), "script.sql")
    with open(script, "w", encoding="utf-8") as f:
        for transport in "", ";transportMode=http;httpPath=cliservice":
            f.write(f"!connect {url}{transport} anna {token}\n"
                    "SELECT current_user() AS who, count(*) AS n FROM range(3);\n")
    done = java(f"-Duser.home={harness.temporary()}", "org.apache.hive.beeline.BeeLine",
                "--outputformat=csv2", "-f", script)
    assert done.stdout.count("who,n\nanna,3\n") == 2 and "has succeeded" in done.stdout + done.stderr, done


def test_impyla():
    from impala.dbapi import connect
    plain = {"auth_mechanism": "PLAIN"}
    for options in {}, plain, {**plain, "use_http_transport": True, "http_path": "cliservice"}:
        with connect("127.0.0.1", THRIFT, **options) as connection, connection.cursor() as cursor:
            cursor.execute("CREATE OR REPLACE TEMPORARY VIEW v AS "
                           "SELECT 1.5 AS d, TIMESTAMP'2024-01-02 03:04:05' AS t, NULL AS n")
            cursor.execute("SELECT * FROM v")
            assert cursor.fetchall() == [(decimal.Decimal("1.5"), datetime.datetime(2024, 1, 2, 3, 4, 5), None)]
            assert "has succeeded" in cursor.get_log()
            assert cursor.table_exists("v") and cursor.get_table_schema("v")[0] == ("d", "DECIMAL(2,1)")
            cursor.execute("SELECT id FROM range(30000)")
            assert sum(row[0] for row in cursor) == 29999 * 15000


def test_sqlalchemy_and_the_statements_of_superset():
    import sqlalchemy
    rows("CREATE DATABASE board")
    rows("CREATE TABLE board.sales USING parquet PARTITIONED BY (city) AS "
         "SELECT 5 AS n, TIMESTAMP'2024-01-10 03:04:05' AS at, 'Oslo' AS city")
    rows("CREATE VIEW board.big AS SELECT * FROM board.sales")
    engine = sqlalchemy.create_engine(f"hive://127.0.0.1:{THRIFT}/board")
    inspector = sqlalchemy.inspect(engine)
    assert "board" in inspector.get_schema_names()
    table = sqlalchemy.Table("sales", sqlalchemy.MetaData(), schema="board", autoload_with=engine)
    assert [column.name for column in table.columns] == ["n", "at", "city"]
    with engine.connect() as connection:
        def ask(sql):
            return connection.exec_driver_sql(sql).fetchall()
        chart = sqlalchemy.select(table.c.city, sqlalchemy.func.sum(table.c.n)).group_by(table.c.city).limit(9)
        assert connection.execute(chart).all() == [("Oslo", 5)]
        assert ask("SHOW VIEWS IN `board`") == [("board", "big", False)]
        assert ask("SHOW PARTITIONS board.sales") == [("city=Oslo",)] and ("upper",) in ask("SHOW FUNCTIONS")
        assert ask("SELECT from_unixtime(unix_timestamp(at), 'yyyy-MM-01 00:00:00') AS `at`, date_trunc('week', at), "
                   "SUM(n) AS `SUM(n)` FROM `board`.`sales` "
                   "WHERE at >= CAST('2024-01-01 00:00:00.000000' AS TIMESTAMP) "
                   "GROUP BY from_unixtime(unix_timestamp(at), 'yyyy-MM-01 00:00:00'), 2 "
                   "ORDER BY `SUM(n)` DESC LIMIT 10000") == [("2024-01-01 00:00:00", datetime.datetime(2024, 1, 8), 5)]


def test_dbt_builds_twice():
    project = shutil.copytree(os.path.join(HERE, "dbt"), os.path.join(harness.temporary(), "shop"))
    if public := os.environ.get("DBT_EXAMPLE"):  # a checkout of jaffle-shop-classic, which is built as well
        for folder in "models", "seeds":
            shutil.copytree(os.path.join(public, folder), os.path.join(project, folder, "example"))
    program = """import os, sys
from dbt.cli.main import dbtRunner
for os.environ['DAY'], command in ('1', ['build']), ('2', ['build']), ('2', ['docs', 'generate']):
    if not dbtRunner().invoke(command).success:
        sys.exit(1)"""
    done = harness.run([sys.executable, "-c", program], timeout=300, cwd=project,
                       env={"PYTHONPATH": PACKAGES, "THRIFT_PORT": str(THRIFT), "DO_NOT_TRACK": "1",
                            "DBT_USE_COLORS": "false"})
    print(*(line for line in done.stdout.splitlines() if "Done." in line), sep="\n")
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr
    assert rows("SELECT count(*) FROM shop.appended") == [(4,)]
    assert rows("SELECT id, city FROM shop.overwritten ORDER BY id") == [(1, "Rome"), (2, "Lima"), (3, "Pune")]
    for kind in "delta", "iceberg":
        assert rows(f"SELECT * FROM shop.merged_{kind} ORDER BY id") == [
            (1, "Rome", 10.5), (2, "Lima", None), (3, "Pune", 30.25)]
        assert rows(f"SELECT id, city, dbt_valid_to IS NULL FROM shop.history_{kind} ORDER BY 1, 2") == [
            (1, "Oslo", False), (1, "Rome", True), (2, "Lima", False), (3, "Pune", True)]
    assert ("city", "string", "Where it's sold") in rows("DESCRIBE shop.totals")
    with open(os.path.join(project, "target", "catalog.json"), encoding="utf-8") as f:
        assert list(json.load(f)["nodes"]["model.shop.overwritten"]["columns"]) == ["city", "id"]


if __name__ == "__main__":
    harness.main(globals(), cluster={"workers": 1, "cores": 2,
                                     "options": ["--spark-port", "0", "--thrift-port", str(THRIFT)]})
