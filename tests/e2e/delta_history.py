"""Random histories of a Delta table: engines take turns writing, and each must read every version as a model has it."""
import collections
import datetime
import decimal
import os
import random

import deltalake
import pyarrow

COLUMNS = "id BIGINT, part STRING, n INT, s STRING, amount DECIMAL(24,4), at TIMESTAMP"
SCHEMA = pyarrow.schema({"id": "int64", "part": "string", "n": "int32", "s": "string",
                         "amount": pyarrow.decimal128(24, 4), "at": pyarrow.timestamp("us", "UTC")})
Row = collections.namedtuple("Row", SCHEMA.names)
PARTS = ["a", "b c/d%20", "é=:", None]
TEXTS = ["", "m", "x" * 40, "x" * 40 + "\U0001F986", None]
EPOCH = datetime.datetime(1970, 1, 1)
PLAIN = "delta.enableChangeDataFeed = true"
MODERN = (f"{PLAIN}, delta.enableDeletionVectors = true, delta.columnMapping.mode = 'name', "
          "delta.enableRowTracking = true, delta.enableInCommitTimestamps = true, delta.checkpointPolicy = 'v2'")
# Each of these reaches the last digit of a bound that the statistics cut short.
CONDITIONS = {
    "id % 3 = 0": lambda r: r.id % 3 == 0,
    "part = 'b c/d%20'": lambda r: r.part == PARTS[1],
    "part IS NULL AND n > 2": lambda r: r.part is None and (r.n or 0) > 2,
    "n IS NULL": lambda r: r.n is None,
    f"s > '{TEXTS[2]}'": lambda r: (r.s or "") > TEXTS[2],
    "amount > CAST('12345678901234567890.0006' AS DECIMAL(24,4))": lambda r: r.amount % 1 > decimal.Decimal("0.0006"),
    "at > '1970-01-01T00:00:00.000500Z'": lambda r: r.at > EPOCH + datetime.timedelta(microseconds=500),
}


def latest(path):
    return max(int(name[:20]) for name in os.listdir(f"{path}/_delta_log") if name[20:] == ".json")


class Session:
    """Eider or Apache Spark."""
    conditions = list(CONDITIONS)

    def __init__(self, spark, name):
        self.spark, self.name = spark, name

    def write(self, path, step, rows, condition, version):
        table, frame = f"delta.`{path}`", self.spark.createDataFrame(rows, COLUMNS)
        if step in ("append", "overwrite"):
            frame.write.format("delta").mode(step).save(path)
            return
        frame.createOrReplaceTempView("source")
        self.spark.sql({"delete": f"DELETE FROM {table} WHERE {condition}",
                        "update": f"UPDATE {table} SET n = n + 1, part = 'a' WHERE {condition}",
                        "merge": f"MERGE INTO {table} t USING source u ON t.id = u.id WHEN MATCHED AND u.n IS NULL "
                                 "THEN DELETE WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *",
                        "optimize": f"OPTIMIZE {table}" + " ZORDER BY (n, id)" * (version % 2),
                        "restore": f"RESTORE {table} TO VERSION AS OF {version}"}[step])

    def read(self, path, version, condition):
        frame = self.spark.read.format("delta").option("versionAsOf", version).load(path)
        return [Row(*row) for row in frame.where(condition).collect()]

    def changes(self, path):
        frame = self.spark.read.format("delta").options(readChangeFeed=True, startingVersion=0).load(path)
        return [(row._commit_version, row._change_type, Row(*row[:len(SCHEMA)])) for row in frame.collect()]


class DeltaRs:
    name = "deltalake"
    conditions = list(CONDITIONS)[:5]  # it rounds the bounds of decimals and times

    def write(self, path, step, rows, condition, version):
        table, data = deltalake.DeltaTable(path), pyarrow.Table.from_pylist([r._asdict() for r in rows], SCHEMA)
        if step in ("append", "overwrite"):
            deltalake.write_deltalake(path, data, mode=step)
        elif step == "delete":
            table.delete(condition)
        elif step == "update":
            table.update({"n": "n + 1", "part": "'a'"}, predicate=condition)
        elif step == "merge":
            (table.merge(data, "t.id = u.id", "u", "t").when_matched_delete("u.n IS NULL").when_matched_update_all()
             .when_not_matched_insert_all().execute())
        elif step == "optimize":
            table.optimize.compact()
        else:
            table.restore(version)

    def read(self, path, version, condition):
        query = deltalake.QueryBuilder().register("t", deltalake.DeltaTable(path, version))
        rows = pyarrow.table(query.execute(f"SELECT * FROM t WHERE {condition}").read_all()).to_pylist()
        return [Row(**{**row, "at": row["at"].replace(tzinfo=None)}) for row in rows]


def random_row(chance, key, parts):
    return Row(key, chance.choice(parts), chance.choice([None, 1, 2, 3, 4]), chance.choice(TEXTS),
               decimal.Decimal(f"12345678901234567890.000{chance.randrange(10)}"),
               EPOCH + datetime.timedelta(microseconds=chance.randrange(-999, 999)))


def after(table, step, rows, matches):
    new = {row.id: row for row in rows}
    if step == "delete":
        return {key: row for key, row in table.items() if not matches(row)}
    if step == "update":
        return {key: r._replace(n=r.n and r.n + 1, part="a") if matches(r) else r for key, r in table.items()}
    if step == "merge":
        return {key: r for key, r in {**table, **new}.items() if not (key in table and key in new and r.n is None)}
    return {"append": {**table, **new}, "overwrite": new, "optimize": table}[step]


def check_changes(engine, path, versions):
    changes, rows = engine.changes(path), collections.Counter()
    for version, table in versions.items():
        for at, kind, row in changes:
            rows[row] += (at == version) * (1 if kind in ("insert", "update_postimage") else -1)
        assert rows == collections.Counter(table.values()), f"{engine.name} has wrong changes of version {version}"


def play(path, seed, properties, writers, readers, count, parts=PARTS):
    """The first writer is a Session, and creates the table."""
    chance, versions, steps = random.Random(seed), {0: {}}, ["append", "append"]
    writers[0].spark.sql(f"CREATE TABLE delta.`{path}` ({COLUMNS}) USING delta {'PARTITIONED BY (part)' * (seed % 2)} "
                         f"TBLPROPERTIES (delta.checkpointInterval = 3, {properties})")
    while len(steps) < count:
        steps += chance.sample(["append", "overwrite", "delete", "update", "merge", "optimize", "restore"], 7)
    for turn, step in enumerate(steps[:count]):
        writer, table = writers[turn % len(writers)], versions[max(versions)]
        keys = [*range(turn * 12, turn * 12 + 12), *chance.sample(list(table), len(table) // 2 * (step == "merge"))]
        rows, condition = [random_row(chance, key, parts) for key in keys], chance.choice(writer.conditions)
        earlier = chance.choice(list(versions)[1:-1] or [0])
        writer.write(path, step, rows, condition, earlier)
        table = versions[earlier] if step == "restore" else after(table, step, rows, CONDITIONS[condition])
        assert versions.setdefault(latest(path), table) == table, f"seed {seed}: {writer.name} skipped its {step}"
    for version, table in versions.items():
        for reader in readers:
            for condition in ("true", chance.choice(reader.conditions)):
                wanted = sorted(filter(CONDITIONS.get(condition), table.values()))
                got = sorted(reader.read(path, version, condition), key=lambda row: row.id)
                assert got == wanted, (f"seed {seed}, {reader.name}, version {version} of {steps}: {condition}",
                                       set(got) ^ set(wanted))
    for reader in readers:
        if isinstance(reader, Session):
            check_changes(reader, path, versions)
