"""The log of a Delta table through `eider sql`: other writers, damage, missing features, expiry and lost answers."""
import concurrent.futures
import glob
import json
import os
import shutil
import time

import spark_session
from harness import full_only, in_time, temporary
from other_stores import Fault, OtherStores, s3_error
from store_faults import ENVIRONMENT

spark_session.enter_client_python()
import deltalake  # noqa: E402
import pyarrow.parquet  # noqa: E402

CLUSTER = None
STORES = OtherStores()


def sql(text):
    return CLUSTER.sql(text).rows


def refusal(text):
    return CLUSTER.error(text)[1]


class Table:
    def __init__(self, path=None):
        self.path = path or temporary() + "/t"

    def __str__(self):
        return f'delta."{self.path}"'

    def create(self, inserts=0, properties="'delta.checkpointInterval' = '2'"):
        sql(f"CREATE TABLE {self} (id BIGINT) USING delta TBLPROPERTIES ({properties})")
        for key in range(1, inserts + 1):
            sql(f"INSERT INTO {self} VALUES ({key})")
        return self

    def copy(self):
        return Table(shutil.copytree(self.path, temporary() + "/t"))

    def file(self, version, ending="json"):
        return f"{self.path}/_delta_log/{version:020}.{ending}"

    def actions(self, version):
        with open(self.file(version), encoding="utf-8") as file:
            return [json.loads(line) for line in file]

    def put(self, version, *actions, ending="json"):
        with open(self.file(version, ending), "w", encoding="utf-8") as file:
            file.writelines((action if isinstance(action, str) else json.dumps(action)) + "\n" for action in actions)
        return self

    def without(self, *patterns):
        for pattern in patterns:
            for path in glob.glob(f"{self.path}/_delta_log/*{pattern}"):
                os.remove(path)
        return self

    def ids(self, clause=""):
        return sorted(key for key, in sql(f"SELECT id FROM {self} {clause}"))


def test_every_way_to_a_version():
    table, everything = Table().create(5), [1, 2, 3, 4, 5]
    assert table.copy().without("[0-3].json", "_last_checkpoint").ids() == everything
    assert table.copy().put(4, "torn", ending="checkpoint.parquet").without("[01].json").ids() == everything
    compacted = table.copy().without("checkpoint*", "[23].json")
    assert compacted.put(2, *table.actions(2), *table.actions(3), ending=f"{3:020}.compacted.json").ids() == everything
    ambiguous = [{"remove": action["add"]} for action in table.actions(2) if "add" in action]
    for useless in (["torn"], table.actions(2) + ambiguous):
        whole = table.copy().without("checkpoint*")
        assert whole.put(2, *useless, ending=f"{3:020}.compacted.json").ids() == everything
    parts, rows = table.copy().without("parquet", "[0-3].json"), pyarrow.parquet.read_table(
        table.file(4, "checkpoint.parquet"))
    for version, part, piece in ((4, 1, rows[:3]), (4, 2, rows[3:]), (5, 1, rows[:3])):  # the last lacks a part
        pyarrow.parquet.write_table(piece, parts.file(version, f"checkpoint.{part:010}.{2:010}.parquet"))
    assert parts.ids() == everything
    assert "versions 4 to 5, but not 3" in refusal(f"FROM {parts} AT (VERSION => 3)")

    for version in range(6):
        os.utime(table.file(version), (0, 86400 * (version + 1)))
    assert table.ids("AT (TIMESTAMP => '1970-01-04 12:00:00+00')") == [1, 2]
    assert "after the latest" in refusal(f"FROM {table} AT (TIMESTAMP => '1971-01-01')")
    sql(f"INSERT INTO {table} VALUES (6)")  # its checkpoint lets the commits before checkpoint 4 expire
    assert [row[0] for row in sql(f"DESCRIBE HISTORY {table}")] == [6, 5, 4]
    assert deltalake.DeltaTable(table.path, 4).count() == 4
    table.put(4, "not read")
    assert [row[0] for row in sql(f"DESCRIBE HISTORY {table} LIMIT 2")] == [6, 5]


def test_damage_and_missing_features_are_named():
    table = Table().create(3).without("checkpoint*")
    for damage in (['{"add":{"path":"a","si'], [{"add": {"size": 1}}], [{"add": {"path": "a", "size": []}}], []):
        broken = table.copy().put(2, *damage)
        assert f"{broken.file(2)} is damaged" in refusal(f"FROM {broken}")
    gap = table.copy().without("2.json")
    assert f"{gap.file(2)} is missing" in refusal(f"INSERT INTO {gap} VALUES (1)")
    headless = table.copy().without("0.json")
    assert headless.file(0) in refusal(f"CREATE TABLE {headless} (n INT) USING delta")
    protocol = {"minReaderVersion": 3, "minWriterVersion": 7, "readerFeatures": [], "writerFeatures": ["collations"]}
    assert table.put(4, {"protocol": protocol}, {"futureAction": 1}).ids() == [1, 2, 3]
    for statement in (f"DELETE FROM {table}", f"VACUUM {table}"):
        assert "feature collations" in refusal(statement)
    table.put(5, {"protocol": {**protocol, "readerFeatures": ["catalogManaged"]}})
    assert "feature catalogManaged" in refusal(f"FROM {table}")


def test_variants_without_an_annotation():
    table = Table()
    sql(f"CREATE TABLE {table} (id JSON) USING delta")
    for version, part in ((1, {"value": b"\x0c\x07"}), (2, {"typed_value": 7})):
        path = f"{table.path}/{version}.parquet"
        pyarrow.parquet.write_table(pyarrow.table({"id": [{"metadata": b"\1\0\0", **part}]}), path)
        table.put(version, {"add": {"path": path, "size": os.path.getsize(path), "partitionValues": {},
                                    "modificationTime": 0, "dataChange": True}})
    assert sql(f"SELECT id::INT FROM {table} AT (VERSION => 1)")[0][0] == 7
    assert "2.parquet cannot be read as JSON" in refusal(f"SELECT id::INT FROM {table}")


def test_a_type_that_was_widened_in_the_preview():
    table = Table()
    sql(f"CREATE TABLE {table} USING delta TBLPROPERTIES ('delta.enableTypeWidening' = 'true') "
        "AS SELECT 127::TINYINT AS id")
    metadata, = (action["metaData"] for action in table.actions(0) if "metaData" in action)

    def widen(version, to):
        field = {"name": "id", "type": to, "nullable": True,
                 "metadata": {"delta.typeChanges": [{"fromType": "byte", "toType": to}]}}
        schema = json.dumps({"type": "struct", "fields": [field]})
        return table.put(version, {"metaData": {**metadata, "schemaString": schema}})
    assert sql(f"SELECT id::VARCHAR FROM {widen(1, 'decimal(4,1)')}") == [("127.0",)]
    assert "from byte to decimal(3,1)" in refusal(f"FROM {widen(2, 'decimal(3,1)')}")


def test_a_file_is_removed_as_its_writer_spelled_it():
    """Spark compares paths without decoding them."""
    table = Table().create(1)
    add = table.actions(1)[-1]["add"]
    os.rename(f"{table.path}/{add['path']}", f"{table.path}/éé")
    sql(f"UPDATE {table.put(1, {'add': {**add, 'path': 'é%C3%A9'}})} SET id = 2")
    assert [action["remove"]["path"] for action in table.actions(2) if "remove" in action] == ["é%C3%A9"]


def test_the_cache_notices_a_replaced_table():
    first, second = Table().create(1), Table().create()
    sql(f"INSERT INTO {second} VALUES (2)")
    for table in (first, second):
        os.utime(table.file(1), (1, 1))
    assert first.ids() == [1]
    shutil.rmtree(first.path)
    os.rename(second.path, first.path)
    assert first.ids() == [2]


def test_concurrent_writers_lose_nothing():
    table = Table().create(1)

    def write(turn):
        if turn % 3 == 0:
            deltalake.write_deltalake(table.path, pyarrow.table({"id": [100 + turn]}), mode="append")
        else:
            sql(f"INSERT INTO {table} VALUES ({100 + turn})" if turn % 3 == 1 else
                f"UPDATE {table} SET id = id + 1 WHERE id < 100")
        if turn % 5 == 0:
            sql(f"OPTIMIZE {table}")

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(write, range(15)))
    assert table.ids() == [6, *(100 + turn for turn in range(15) if turn % 3 < 2)]


def test_a_lost_answer_at_s3_is_looked_up():
    table = Table("s3://bucket/lost").create()
    faults = [Fault(None, applied=True), s3_error(500, "InternalError", applied=True)]
    for version, fault in enumerate(faults, 1):  # no attempt to put that file ever gets an answer
        STORES.fault = lambda r, v=version, f=fault: f if r.command == "PUT" and f"{v:020}.json" in r.path else None
        sql(f"INSERT INTO {table} VALUES ({version})")
    STORES.fault = lambda r: s3_error(403, "AccessDenied") if r.command == "PUT" and ".json" in r.path else None
    assert "AccessDenied" in refusal(f"INSERT INTO {table} VALUES (3)")
    STORES.fault = lambda _: None
    assert table.ids() == [1, 2] and len(sql(f"DESCRIBE HISTORY {table}")) == 3
    assert sum(key.startswith("lost/part-") for key in STORES.objects) == 2


def test_maintenance_on_every_file_system():
    assert CLUSTER.cli("store", "create").returncode == 0
    for root in (temporary(), "s3://bucket/kept", "hdfs:///tmp/kept"):
        table, clone = Table(f"{root}/t"), Table(f"{root}/clone")
        sql(f"COPY (SELECT range AS id, range % 2 AS p FROM range(8)) TO '{table.path}' "
            "(FORMAT parquet, PARTITION_BY p)")
        assert "PARTITIONED BY" in refusal(f"CONVERT TO DELTA '{table.path}'")
        sql(f"CONVERT TO DELTA '{table.path}' PARTITIONED BY (p INT)")
        sql(f"ALTER TABLE {table} SET TBLPROPERTIES ('delta.enableDeletionVectors' = 'true')")
        for key in (2, 4):
            sql(f"DELETE FROM {table} WHERE id = {key}")
        sql(f"CREATE TABLE {clone} SHALLOW CLONE {table} VERSION AS OF 2")
        sql(f"CALL system.vacuum('{clone}', 0, force => true)")
        assert clone.ids("WHERE p = 0") == [0, 4, 6]
        sql(f"RESTORE {table} TO VERSION AS OF 2")
        assert "with constants" in refusal(f"OPTIMIZE {table} WHERE hash(p) = 0")
        sql(f"OPTIMIZE {table} WHERE p = 0 AND p < year(current_date) ZORDER BY (id)")
        assert sql(f"VACUUM {table} DRY RUN") == [] and "168 hours" in refusal(f"VACUUM {table} RETAIN 1 HOURS")
        assert len(sql(f"CALL system.vacuum('{table}', 0, dry_run => true, force => true)")) == 3  # two are vectors
        sql(f"CALL system.vacuum('{table}', 0, force => true)")
        assert table.ids() == [0, 1, 3, 4, 5, 6, 7]
        assert "has been deleted" in refusal(f"RESTORE {table} TO VERSION AS OF 0")


def test_vacuum_leaves_what_is_not_the_tables():
    table, elsewhere = Table().create(), Table().create(1).without("")
    inner = Table(f"{table.path}/inner").create(1)
    os.rmdir(f"{elsewhere.path}/_delta_log")
    os.symlink(elsewhere.path, f"{table.path}/link")
    sql(f"CALL system.vacuum('{table}', 0, force => true)")
    assert inner.ids() == [1] and len(glob.glob(f"{elsewhere.path}/*.parquet")) == 1
    around = Table(CLUSTER.home)
    assert "is not empty" in refusal(f"CREATE TABLE {around} (id INT) USING delta")
    sql(f"CREATE TABLE {around} USING delta AS SELECT 1 AS id")
    assert "the cluster's own files" in refusal(f"VACUUM {around} DRY RUN")


@full_only
def test_100000_files():
    """The other files do not exist, so reading one of them would fail."""
    table = Table().create(1, "'delta.checkpointInterval' = '100'")
    add = table.actions(1)[-1]["add"]
    bounds = ({"numRecords": 1, "minValues": {"id": key}, "maxValues": {"id": key}} for key in range(10, 100010))
    table.put(2, *({"add": {**add, "path": f"{i}.parquet", "stats": json.dumps(b)}} for i, b in enumerate(bounds)))
    sql(f"CALL system.checkpoint('{table}')")
    table = table.copy().without("[01].json")
    assert table.ids("WHERE id < 5") == [1]
    began = time.monotonic()
    sql(f"INSERT INTO {table} VALUES (2)")
    assert table.ids("WHERE id < 5") == [1, 2]
    in_time(time.monotonic() - began, 1, "an append and a selective query")


if __name__ == "__main__":
    os.environ.update(STORES.environment, **ENVIRONMENT)
    STORES.page = 20
    spark_session.main(globals())
