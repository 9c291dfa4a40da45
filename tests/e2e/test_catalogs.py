"""External catalogs, against small servers of this process. tests/clients/test_catalogs.py has the real ones."""

import glob
import os
import pathlib

import catalog_checks as checks
import harness
import other_stores
import spark_session
from catalog_checks import ICEBERG, Session, catalog
from catalog_mocks import AWS_SECRET, Glue, LossyProxy, RestCatalog
from harness import full_only, sample, temporary

spark_session.enter_client_python()
CLUSTER = None
GLUE_CLIENT = "com.amazonaws.glue.catalog.metastore.AWSGlueDataCatalogHiveClientFactory"
STORE = other_stores.OtherStores()
# The cluster's own keys do not open the store, so only those of a catalog do.
os.environ.update(STORE.environment, AWS_SECRET_ACCESS_KEY=AWS_SECRET, EIDER_REMOTE_RETRY_MS="200")


def rows(sql):
    return [list(row) for row in CLUSTER.sql(sql).rows]


def refuses(sql, words, env=None):
    done = CLUSTER.cli("sql", sql, env=env)
    assert done.returncode != 0 and words in done.stderr, (sql, done.stdout, done.stderr)


def test_rest():
    server = RestCatalog(temporary())
    proxy = LossyProxy(server.server_port)
    s = Session(
        catalog(
            "lake",
            ICEBERG,
            {
                "type": "rest",
                "uri": f"http://127.0.0.1:{proxy.port}",
                "credential": server.CREDENTIAL,
                "table-default.team": "a",
            },
        )
    )
    checks.check_databases(s, "lake", nested=True)
    server.token = "second-token"
    checks.check_table(s, "")
    assert server.logins == 2, server.logins
    s.gives("SHOW TBLPROPERTIES orders ('team')", ("team", "a"))
    checks.check_commits(s, proxy, b"add-snapshot")
    with proxy.losing(b"assert-create"):
        s.run("CREATE TABLE copied AS SELECT id FROM orders")
    s.run("CREATE OR REPLACE TABLE copied AS SELECT id + 1 AS next FROM copied")
    s.gives("SELECT next FROM copied", 2, 4)
    with proxy.losing(b"DELETE "):
        s.run("DROP TABLE copied")
    assert "4711" not in str(s.rows("SET"))
    s.spark.conf.set("spark.sql.catalog.lake.credential", "etl:mistyped")
    assert "mistyped" not in s.refuses("SELECT * FROM orders", "OAuth")


def test_authentication():
    server = RestCatalog(temporary())
    server.databases = {("a",): {}, ("a", "b c"): {}, ("a", "b c", "d"): {}}
    user, password = server.CREDENTIAL.split(":")
    basic = {"rest.auth.type": "basic", "rest.auth.basic.username": user, "rest.auth.basic.password": password}
    for options in ({"token": server.token}, {"rest.sigv4-enabled": "true", "rest-page-size": "1"}, basic):
        s = Session(catalog("c", ICEBERG, {"type": "rest", "uri": f"http://127.0.0.1:{server.server_port}"}))
        for name, value in options.items():  # the next test looks for these secrets in the cluster's files
            s.rows(f"SET `spark.sql.catalog.c.{name}`={value}")
        s.gives("SHOW NAMESPACES IN c.a.`b c`", "a.b c.d")


def test_connection_with_vended_credentials():
    server = RestCatalog(
        "s3://bucket/lake",
        {
            "s3.endpoint": STORE.environment["AWS_ENDPOINT_URL"],
            "s3.access-key-id": other_stores.KEY,
            "s3.secret-access-key": other_stores.SECRET,
        },
        lambda uri, data: STORE.objects.update({uri.removeprefix("s3://bucket/"): data}),
    )
    secret = server.CREDENTIAL.split(":")[1]
    for statement in (
        f"CREATE CONNECTION shared 'iceberg+http://etl@127.0.0.1:{server.server_port}' PASSWORD SECRET '{secret}'",
        "CREATE DATABASE shared.a",
        "CREATE DATABASE shared.a.b",
        "CREATE TABLE shared.a.b.t AS SELECT 1 AS id",
        "UPDATE shared.a.b.t SET id = 2",
    ):
        CLUSTER.sql(statement)
    assert rows("SELECT t.id FROM shared.a.b.t") == [[2]] and rows("SHOW DATABASES IN shared.a") == [["a.b"]]
    done = CLUSTER.cli("sql", "-o", "csv", "USE shared.a.b; SHOW TABLES; FROM t")
    assert done.stdout.split() == ["name", "t", "id", "2"], done
    Session({"spark.sql.defaultCatalog": "shared"}).gives("SELECT id, current_catalog() FROM a.b.t", (2, "shared"))
    refuses("COPY (SELECT 1) TO 's3://bucket/beside.csv'", "403")
    assert server.sources == {"127.255.255.254"}, "the gateway's connections must identify nobody"

    ann, _ = CLUSTER.person("ann")
    refuses("FROM shared.a.b.t", "GRANT", ann)
    CLUSTER.sql("GRANT SELECT ON CONNECTION shared TO ann")
    done = CLUSTER.cli("sql", "FROM shared.a.b.t", env=ann)
    assert done.returncode == 0, done
    for statement in (
        "INSERT INTO shared.a.b.t VALUES (3)",
        "DROP TABLE shared.a.b.t",
        "CREATE DATABASE shared.c",
        "CREATE TABLE shared.a.u (id INT)",
        "ALTER TABLE shared.a.b.t RENAME TO u",
    ):
        refuses(statement, "GRANT", ann)
    refuses(
        f"CREATE CONNECTION own 'glue://us-east-1?glue.endpoint=http://127.0.0.1:{server.server_port}'; "
        "SHOW DATABASES IN own",
        "glue.access-key-id",
        ann,
    )

    shown = str([rows("EXPLAIN FROM shared.a.b.t"), rows("SHOW CONNECTIONS"), CLUSTER.rest("GET", "/v1/jobs")]).encode()
    kept = [
        p
        for p in pathlib.Path(CLUSTER.directory).rglob("*")
        if p.is_file() and ("master" in str(p) or p.suffix == ".log")
    ]
    for text in (secret, server.token, other_stores.SECRET):
        assert kept and not any(text.encode() in data for data in [shown, *(p.read_bytes() for p in kept)]), text
    CLUSTER.sql(f"CREATE CONNECTION metastore 'thrift://127.0.0.1:{server.server_port}'")
    assert CLUSTER.cli("auth", "hosts", "none").returncode == 0
    try:
        refuses("FROM shared.a.b.t", "eider auth hosts")
        refuses("SHOW TABLES IN metastore", "eider auth hosts")
    finally:
        assert CLUSTER.cli("auth", "hosts", "any").returncode == 0


def test_hadoop():
    home = temporary()
    s = Session(
        {
            **catalog("local", ICEBERG, {"type": "hadoop", "warehouse": "file://" + home}),
            **catalog(
                "spark_catalog", "org.apache.iceberg.spark.SparkSessionCatalog", {"type": "hadoop", "warehouse": home}
            ),
        }
    )
    s.run("CREATE TABLE frozen USING iceberg AS SELECT 1 AS id", "CREATE TABLE usual AS SELECT 2 AS id")
    s.gives("SELECT * FROM frozen, usual, local.default.frozen", (1, 2, 1))
    assert {"frozen", "usual"} <= {t.name for t in s.catalog.listTables()} and os.listdir(home + "/default") == [
        "frozen"
    ]
    checks.check_databases(s, "local", nested=True, properties=False)
    s.refuses("ALTER TABLE local.default.frozen RENAME TO thawed", "renaming")


def glue_session(port):
    s = Session(
        {
            "spark.hadoop.hive.metastore.client.factory.class": GLUE_CLIENT,
            "spark.hadoop.aws.glue.endpoint": f"http://127.0.0.1:{port}",
            "spark.sql.warehouse.dir": temporary(),
        }
    )
    checks.check_databases(s, "spark_catalog")
    return s


def test_iceberg_in_a_metastore():
    proxy = LossyProxy(Glue().server_port)
    left = glob.glob(
        checks.check_commits(glue_session(proxy.port), proxy, b"UpdateTable") + "/**/*.parquet", recursive=True
    )
    assert not left, left


def test_plain_tables_in_a_metastore():
    server = Glue()
    s = glue_session(server.server_port)
    checks.check_partitions(s)
    checks.check_hive_text(s)
    s.run("CREATE TABLE t (id INT) PARTITIONED BY (day DATE) STORED AS PARQUET")
    for statement in (
        f"CREATE CONNECTION glue 'glue://us-east-1?glue.endpoint=http://127.0.0.1:{server.server_port}'",
        "INSERT INTO glue.one.t (day, id) VALUES ('2026-01-01', 1), ('2026-01-02', 2)",
        "ALTER TABLE glue.one.t DROP PARTITION (day = '2026-01-01')",
        "MSCK REPAIR TABLE glue.one.t SYNC PARTITIONS",
    ):
        CLUSTER.sql(statement)
    assert rows("SHOW PARTITIONS glue.one.t") == [["day=2026-01-02"]] and rows("SELECT id FROM glue.one.t") == [[2]]
    s.run("ALTER TABLE t ADD PARTITION (day = '2020-01-01') LOCATION 's3://bucket/forbidden'")
    s.refuses("SELECT id FROM t WHERE day > '2025-01-01' UNION ALL SELECT id FROM t", "403")
    s.gives("SELECT id FROM t WHERE day > '2025-01-01'", 2)  # so the other partition is not even listed
    s.gives("SELECT id FROM t WHERE day = '2027-01-01'")
    server.tables["one"]["t"]["StorageDescriptor"]["BucketColumns"] = ["id"]
    s.refuses("INSERT INTO t VALUES (3, NULL)", "buckets")
    server.tables["one"]["t"]["Parameters"]["transactional"] = "true"
    s.refuses("SELECT * FROM t", "transactional")


HIVE_SITE_PROGRAM = """
import sys
from pyspark.sql import SparkSession
builder = SparkSession.builder.enableHiveSupport() if sys.argv[1] == "hive" else SparkSession.builder
print(builder.getOrCreate().catalog.databaseExists("of_glue"))
"""


@full_only
def test_hive_site():
    server, home = Glue(), pathlib.Path(temporary())
    glue_session(server.server_port).run("CREATE DATABASE spark_catalog.of_glue")
    site = {"hive.metastore.client.factory.class": GLUE_CLIENT,
            "aws.glue.endpoint": f"http://127.0.0.1:{server.server_port}"}
    (home / "job.py").write_text(HIVE_SITE_PROGRAM)
    assert CLUSTER.cli("spark", "home", f"{home}/spark").returncode == 0

    def submit(text, *words, command="spark-submit"):
        (home / "hive-site.xml").write_text(text)
        return harness.run([f"{home}/spark/bin/{command}", *words], timeout=300, cwd=home, env={
            "EIDER_DATA_DIR": CLUSTER.directory, "PYSPARK_PYTHON": harness.client_python("spark"),
            "HADOOP_CONF_DIR": str(home)})

    text = "".join(f"<property><name>{name}</name><value>{value}</value></property>" for name, value in site.items())
    text = f"<configuration>{text}</configuration>"
    assert "of_glue" in submit(text, "-e", "SHOW DATABASES", command="spark-sql").stdout
    for argument, wanted in (("hive", "True\n"), ("plain", "False\n")):
        done = submit(text, "job.py", argument)
        assert done.stdout == wanted, (argument, done.stdout, done.stderr[-2000:])
    assert f"{home}/hive-site.xml is not valid XML" in submit("<configuration>", "job.py", "hive").stderr


def test_metastore_on_s3():
    """With the keys of the connection."""
    port = Glue().server_port
    url = f"glue://us-east-1?glue.endpoint=http://127.0.0.1:{port}&warehouse=s3://bucket/glue"
    url += f"&s3.access-key-id={other_stores.KEY}&s3.secret-access-key={other_stores.SECRET}"
    CLUSTER.sql(f"CREATE CONNECTION cloud SECRET '{url}'")
    CLUSTER.sql("CREATE DATABASE cloud.d")
    for using in sample(["orc", "delta", "avro"], 3):
        CLUSTER.sql(f"CREATE TABLE cloud.d.t USING {using} PARTITIONED BY (k) AS SELECT 1 AS id, 'a' AS k")
        CLUSTER.sql("INSERT OVERWRITE cloud.d.t VALUES (2, 'a'), (3, 'b')")
        assert rows("FROM cloud.d.t ORDER BY id") == [[2, "a"], [3, "b"]]
        CLUSTER.sql("DROP TABLE cloud.d.t")
        assert not [key for key in STORE.objects if key.startswith("glue/d.db/t/")]


def test_own_catalog_follows_other_engines():
    import deltalake
    import pyarrow

    s, home = Session({}), temporary()
    deltalake.write_deltalake(home, pyarrow.table({"id": [1]}))
    s.refuses(f"CREATE TABLE outside (other INT) USING delta LOCATION '{home}'", "other columns")
    s.run(f"CREATE TABLE outside USING delta LOCATION '{home}'")
    deltalake.write_deltalake(home, pyarrow.table({"id": [2], "more": ["b"]}), mode="append", schema_mode="merge")
    assert rows("FROM outside ORDER BY id") == [[1, None], [2, "b"]] and s.detail("outside", "Type") == "EXTERNAL"
    s.run(
        "DROP TABLE outside",
        f"CREATE DATABASE placed LOCATION '{home}/placed'",
        "CREATE TABLE placed.t USING delta AS SELECT 5 AS id",
    )
    s.gives(f"SELECT id FROM delta.`{home}`", 1, 2)
    s.gives(f"SELECT id FROM delta.`{s.detail('placed.t', 'Location')}`", 5)
    assert s.detail("placed.t", "Location").startswith(home + "/placed/")


@full_only
def test_registering_iceberg_tables():
    s, home = glue_session(Glue().server_port), temporary()
    CLUSTER.sql(f"CREATE TABLE first USING iceberg LOCATION '{home}' AS SELECT 1 AS id")
    CLUSTER.sql(f"CREATE TABLE second USING iceberg LOCATION '{home}'")
    CLUSTER.sql("INSERT INTO second VALUES (2)")
    s.refuses(f"CREATE TABLE t USING iceberg LOCATION '{home}'", "metadata file")
    s.run(f"CALL spark_catalog.system.register_table('one.t', '{home}/metadata/v2.metadata.json')")
    s.run(f"CREATE TABLE u USING iceberg LOCATION '{home}/metadata/v1.metadata.json'", "INSERT INTO u VALUES (5)")
    s.gives("SELECT * FROM t UNION ALL SELECT * FROM u", 1, 2, 1, 5)
    assert rows("FROM first ORDER BY id") == [[1], [2]]


def test_refusals():
    uri = f"http://127.0.0.1:{STORE.server_port}"
    for settings, words in [
        (catalog("c", ICEBERG, {"type": "nessie"}), "nessie"),
        (catalog("c", "com.example.Catalog", {}), "com.example.Catalog"),
        (catalog("c", ICEBERG, {"type": "rest"}), "spark.sql.catalog.c.uri"),
        (catalog("c", ICEBERG, {"type": "rest", "uri": uri, "s3.sse.type": "kms"}), "spark.sql.catalog.c.s3.sse.type"),
        (catalog("c", ICEBERG, {"type": "glue", "client.assume-role.arn": "x"}), "client.assume-role.arn"),
        ({"hive.metastore.uris": uri.replace("http", "thrift"), "hive.metastore.sasl.enabled": "true"}, "sasl.enabled"),
        ({"spark.sql.defaultCatalog": "missing"}, "CATALOG_NOT_FOUND"),
    ]:
        Session(settings).refuses("SHOW TABLES IN c.d", words)
    refuses(f"CREATE CONNECTION c 'iceberg+{uri}?token=abc'", "PASSWORD")
    refuses("CREATE TABLE wrong (n INT DEFAULT 'x')", "DEFAULT of column n")


spark_session.main(globals())
