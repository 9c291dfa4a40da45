"""The Iceberg REST catalog that the gateway serves, with pyiceberg as its client."""
import concurrent.futures
import glob
import warnings

from harness import sample, temporary
from iceberg_history import History, Proxy, PyIceberg, SqlEngine, served_catalog
from spark_session import connect, enter_client_python, main

CLUSTER = None


def numbers(*values):
    import pyarrow
    return pyarrow.table({"n": pyarrow.array(values, pyarrow.int64())})


def raised(action):
    try:
        result = action()
    except Exception as error:
        return type(error).__name__
    raise AssertionError(f"no error, but {result!r}")


def test_namespaces():
    catalog = served_catalog(CLUSTER)
    catalog.create_namespace("shop", {"comment": "goods", "a": "1"})
    assert ("shop", "goods") in CLUSTER.sql("SHOW DATABASES").rows
    assert {("default",), ("shop",)} <= set(catalog.list_namespaces()) and catalog.list_namespaces("shop") == []
    done = catalog.update_namespace_properties("shop", {"a", "none"}, {"b": "2"})
    assert (done.removed, done.updated, done.missing) == (["a"], ["b"], ["none"])
    assert catalog.load_namespace_properties("shop") == {"comment": "goods", "b": "2"}
    assert raised(lambda: catalog.create_namespace("shop")) == "NamespaceAlreadyExistsError"
    assert raised(lambda: catalog.create_namespace(("shop", "inner"))) == "BadRequestError"
    CLUSTER.sql("CREATE TABLE shop.plain AS SELECT 1 AS n")
    assert catalog.list_tables("shop") == [] and not catalog.table_exists("shop.plain")
    assert raised(lambda: catalog.drop_table("shop.plain")) == "NoSuchTableError"
    assert raised(lambda: catalog.create_table("shop.plain", numbers().schema)) == "TableAlreadyExistsError"
    assert raised(lambda: catalog.drop_namespace("shop")) == "NamespaceNotEmptyError"
    CLUSTER.sql("DROP TABLE shop.plain")
    catalog.drop_namespace("shop")
    assert not catalog.namespace_exists("shop")
    assert raised(lambda: catalog.list_tables("shop")) == "NoSuchNamespaceError"


def test_tables():
    catalog, home = served_catalog(CLUSTER), temporary()
    catalog.create_namespace("lake", {"location": f"file://{home}"})
    for name in ("default.staged", "lake.staged"):
        with catalog.create_table_transaction(name, numbers().schema) as transaction:
            transaction.append(numbers(1, 2))
            assert not catalog.table_exists(name)
    CLUSTER.sql("INSERT INTO lake.staged SELECT n * 10 FROM staged")
    table = catalog.rename_table("lake.staged", "lake.moved")
    assert catalog.list_tables("lake") == [("lake", "moved")] and table.location().startswith(f"{home}/")
    assert sorted(table.scan().to_arrow()["n"].to_pylist()) == [1, 2, 10, 20]
    catalog.drop_table("lake.moved")
    done = connect().sql(f"CALL system.register_table('lake.again', '{table.metadata_location}')").first()
    assert done == (table.current_snapshot().snapshot_id, 4, 2), done
    catalog.drop_table("lake.again")
    catalog.register_table("lake.back", table.metadata_location).delete("n < 10")
    assert CLUSTER.sql("SELECT count(*), min(n) FROM lake.back").rows == [(2, 10)]
    catalog.purge_table("lake.back")
    assert glob.glob(f"{home}/*/*/*") == []


def test_bad_commits_change_nothing():
    table = served_catalog(CLUSTER).create_table("default.firm", numbers().schema)
    table.append(numbers(1))
    note = {"action": "set-properties", "updates": {"a": "b"}}
    for status, body in [
            (409, {"requirements": [{"type": "assert-ref-snapshot-id", "ref": "main"}], "updates": [note]}),
            (409, {"requirements": [{"type": "assert-current-schema-id", "current-schema-id": 4}], "updates": [note]}),
            (400, {"requirements": [{"type": "assert-luck"}], "updates": [note]}),
            (400, {"updates": [note, {"action": "add-encryption-key"}]}),
            (400, {"updates": [{"action": "set-snapshot-ref", "ref-name": "b", "type": "tag", "snapshot-id": 5}]}),
            (400, {"updates": [{"action": "set-location", "location": temporary()}]}),
            (400, {"updates": [{"action": "upgrade-format-version", "format-version": 4}]}),
            (400, "[")]:
        got, answer = CLUSTER.rest("POST", "/iceberg/v1/namespaces/default/tables/firm", body, gateway=True)
        assert got == answer["error"]["code"] == status, (body, answer)
    assert table.metadata_location == table.refresh().metadata_location
    assert len(glob.glob(table.location() + "/metadata/*.json")) == 2


def test_users_and_privileges():
    import pyarrow.parquet
    token = CLUSTER.person("ben")[1]
    owned = served_catalog(CLUSTER).create_table("default.owned", numbers().schema)
    assert raised(lambda: served_catalog(CLUSTER, token="wrong")) == "UnauthorizedError"
    assert raised(lambda: served_catalog(CLUSTER, credential=f"anna:{token}")) == "OAuthError"
    ben = served_catalog(CLUSTER, credential=f"ben:{token}")
    CLUSTER.sql("REVOKE ALL ON owned FROM PUBLIC")
    assert raised(lambda: ben.load_table("default.owned")) in ("ForbiddenError", "NoSuchTableError")
    CLUSTER.sql("GRANT SELECT ON owned TO ben")
    table = ben.load_table("default.owned")
    assert raised(lambda: table.append(numbers(1))) == "ForbiddenError"
    CLUSTER.sql("GRANT INSERT ON owned TO ben")
    table.append(numbers(2))
    for action in (table.delete, lambda: table.update_schema().rename_column("n", "m").commit(),
                   lambda: ben.drop_table("default.owned"), lambda: ben.rename_table("default.owned", "default.his")):
        assert raised(action) == "ForbiddenError"
    assert CLUSTER.sql("FROM owned").rows == [(2,)]
    elsewhere = temporary() + "/other.parquet"
    pyarrow.parquet.write_table(numbers(3), elsewhere)
    owned.refresh().add_files([elsewhere])
    assert "outside its directory" in CLUSTER.error("FROM owned")[1]


def test_concurrent_writers_lose_nothing():
    from pyiceberg.exceptions import CommitFailedException
    served_catalog(CLUSTER).create_table("default.busy", numbers().schema).append(numbers(-1))

    def append(n):
        while True:
            try:
                return served_catalog(CLUSTER).load_table("default.busy").append(numbers(n))
            except CommitFailedException:
                continue

    jobs = [append, lambda n: CLUSTER.sql(f"INSERT INTO busy VALUES ({n})"),
            lambda n: CLUSTER.sql("UPDATE busy SET n = n - 1 WHERE n < 0"),
            lambda n: CLUSTER.sql("CALL system.rewrite_data_files('busy', options => MAP {'rewrite-all': true})")]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda n: jobs[n % 4](n), range(12)))
    assert CLUSTER.sql("FROM busy ORDER BY n").rows == [(n,) for n in (-4, 0, 1, 4, 5, 8, 9)]


def test_a_lost_commit_is_looked_up():
    proxy = Proxy(CLUSTER)
    served_catalog(CLUSTER).create_namespace("away", {"location": temporary()})
    spark = connect(**proxy.settings("remote"))
    for statement in ("CREATE TABLE $t USING iceberg AS SELECT 1 AS n", "INSERT INTO $t VALUES (2)",
                      "UPDATE $t SET n = n + 10", "ALTER TABLE $t ADD COLUMN m INT", "ALTER TABLE $t CREATE TAG done"):
        proxy.faults = ["request", "answer"]
        spark.sql(statement.replace("$t", "remote.away.lost"))
        assert proxy.faults == [], statement
    assert CLUSTER.sql("FROM away.lost ORDER BY n").rows == [(11, None), (12, None)]
    assert spark.table("away.lost.snapshots").count() == 3


def test_random_histories():
    engines = [SqlEngine("eider", connect(), "spark_catalog"), PyIceberg(served_catalog(CLUSTER).load_table)]
    for seed in sample(range(1, 13), 12):
        History(f"default.h{seed}", seed, 1 + seed % 3, engines + engines[:1], engines).run(14, seed % 3 < 2)


if __name__ == "__main__":
    enter_client_python()
    warnings.simplefilter("ignore")
    main(globals())
