"""Random histories of an Iceberg table. Engines take turns writing, and all must read what a list of rows says."""
import datetime
import decimal
import http.client
import http.server
import os
import random
import re
import ssl
import threading

WORDS = [None, "", "a", "a b/c", "ab=%", "ünïcödé" * 4, "z" * 20, "\U0001f986duck"]
TRANSFORMS = ["k", "s", "bucket(3, id)", "bucket(2, s)", "bucket(2, d)", "truncate(2, s)", "truncate(3, k)",
              "truncate(500, d)", "years(ts)", "months(ts)", "days(ts)", "hours(ts)"]
EPOCH = datetime.datetime(1970, 1, 1)


def served_catalog(cluster, **properties):
    """pyiceberg's client of the cluster's REST catalog."""
    from pyiceberg.catalog.rest import RestCatalog
    for variable in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):  # requests prefers them to a session's CA
        os.environ.pop(variable, None)
    return RestCatalog("eider", uri=f"https://{cluster.client['gateways'][0]}/iceberg",
                       ssl={"cabundle": cluster.client["ca"]}, **(properties or {"token": cluster.client["token"]}))


class Proxy(http.server.ThreadingHTTPServer):
    """That catalog in plain HTTP. Each of `faults` hits one commit: its "request" or its "answer" is lost."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def relay(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            fault = self.server.faults.pop(0) if self.server.faults and b'"requirements"' in body else None
            if fault == "request":
                return
            link = http.client.HTTPSConnection(self.server.gateway, context=self.server.context)
            link.request(self.command, self.path, body, {"Authorization": self.headers.get("Authorization", "")})
            answer = link.getresponse()
            text = answer.read()
            link.close()
            if fault is None:
                self.send_response_only(answer.status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

        do_GET = do_HEAD = do_POST = do_DELETE = relay

    def __init__(self, cluster, port=0):
        super().__init__(("127.0.0.1", port), self.Handler)
        self.gateway, self.faults, self.token = cluster.client["gateways"][0], [], cluster.client["token"]
        self.context = ssl.create_default_context(cafile=cluster.client["ca"])
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def settings(self, name):
        options = {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "rest", ".cache-enabled": "false",
                   ".uri": f"http://127.0.0.1:{self.server_port}/iceberg", ".credential": self.token}
        return {f"spark.sql.catalog.{name}{key}": value for key, value in options.items()}


def literal(value):
    if isinstance(value, datetime.datetime):
        return f"TIMESTAMP_NTZ '{value}'"
    return "NULL" if value is None else f"'{value}'" if isinstance(value, str) else str(value)


def by_id(rows):
    return sorted((dict(row) for row in rows), key=lambda row: row["id"])


class SqlEngine:
    """Eider or Apache Spark."""
    steps = ["append"] * 3 + ["delete", "update", "merge"] * 2 + [
        "overwrite", "add_column", "drop_column", "rename_column", "widen", "repartition", "change_mode", "maintain"]

    def __init__(self, name, session, catalog):
        self.name, self.session, self.catalog = name, session, catalog

    def sql(self, history, text):
        text = text.replace("$t", f"{self.catalog}.{history.table}").replace("$c", self.catalog)
        history.log.append(f"{self.name}: {text}")
        return self.session.sql(text).collect()

    def read(self, history, snapshot, where="true", columns="*"):
        version = f"VERSION AS OF {snapshot}" if snapshot else ""
        query = f"SELECT {columns} FROM {self.catalog}.{history.table} {version} WHERE {where}"
        return by_id(row.asDict() for row in self.session.sql(query).collect())

    def append(self, history, rows):
        self.sql(history, f"INSERT INTO $t {history.values(rows)}")

    def delete(self, history, where):
        self.sql(history, f"DELETE FROM $t WHERE {where}")

    def add_column(self, history, name):
        self.sql(history, f"ALTER TABLE $t ADD COLUMN {name} INT")


class PyIceberg:
    name = "pyiceberg"
    steps = ["append", "append", "delete", "add_column"]

    def __init__(self, load):
        self.load = load

    def read(self, history, snapshot, where="true"):
        return by_id(self.load(history.table).scan(where, snapshot_id=snapshot).to_arrow().to_pylist())

    def append(self, history, rows):
        import pyarrow
        table = self.load(history.table)
        table.append(pyarrow.Table.from_pylist(rows, table.schema().as_arrow()))

    def delete(self, history, where):
        self.load(history.table).delete(where)

    def add_column(self, history, name):
        from pyiceberg.types import IntegerType
        self.load(history.table).update_schema().add_column(name, IntegerType()).commit()


class History:
    def __init__(self, table, seed, version, writers, readers):
        self.table, self.random, self.version = table, random.Random(seed), version
        self.writers, self.readers = writers, readers
        self.rows, self.extra, self.last_id, self.log = [], [], 0, [f"seed {seed}"]
        self.fields = [self.random.choice(TRANSFORMS)]
        self.snapshots, self.row_ids = {}, {}

    def new_row(self):
        pick = self.random.choice
        self.last_id += 1
        moments = [EPOCH + datetime.timedelta(seconds=s) for s in (-0.5, 0, 3600, -4e7, 1.7e9)]
        return {"id": self.last_id, "k": pick([None, -4, -1, 0, 2, 3]), "s": pick(WORDS), "ts": pick([None, *moments]),
                "d": pick([None, *map(decimal.Decimal, ("-0.01", "1.28", "700.00"))]),
                **{name: pick([None, 7, self.last_id]) for name in self.extra}}

    def values(self, rows):
        types = {"s": "STRING", "ts": "TIMESTAMP_NTZ", "d": "DECIMAL(9,2)"}
        lines = (", ".join(f"CAST({literal(row[name])} AS {types.get(name, 'INT')})" for name in self.columns())
                 for row in rows)
        return "VALUES " + ", ".join(f"({line})" for line in lines)

    def columns(self):
        return ["id", "k", "s", "ts", "d", *self.extra]

    def condition(self):
        """A filter that all engines parse, and the rows that it selects."""
        row = self.random.choice(self.rows or [self.new_row()])
        name = self.random.choice(["id", "id", "k", "s", "ts", "d"])
        value = row[name]
        if value is None:
            return f"{name} IS NULL", [r for r in self.rows if r[name] is None]
        sign, holds = self.random.choice([("=", value.__eq__)] * 3 + [("<", value.__gt__), (">=", value.__le__)])
        text = literal(value.isoformat() if name == "ts" else value)
        return f"{name} {sign} {text}", [r for r in self.rows if r[name] is not None and holds(r[name])]

    def append(self, engine):
        rows = [self.new_row() for _ in range(self.random.randint(2, 9))]
        engine.append(self, rows)
        self.rows += rows

    def overwrite(self, engine):
        self.rows = [self.new_row() for _ in range(8)]
        engine.sql(self, f"INSERT OVERWRITE $t {self.values(self.rows)}")

    def delete(self, engine):
        where, hit = self.condition()
        self.log.append(where)
        engine.delete(self, where)
        self.rows = [row for row in self.rows if row not in hit]

    def update(self, engine):
        (where, hit), word = self.condition(), self.random.choice(WORDS)
        engine.sql(self, f"UPDATE $t SET s = {literal(word)}, k = 1 WHERE {where}")
        for row in hit:
            row.update(s=word, k=1)

    def merge(self, engine):
        hit = self.random.sample(self.rows, min(3, len(self.rows)))
        changed, new = [dict(self.new_row(), id=row["id"]) for row in hit], [self.new_row()]
        engine.sql(self, f"MERGE INTO $t t USING (SELECT * FROM {self.values(changed + new)} "
                         f"AS v({', '.join(self.columns())})) n ON t.id = n.id WHEN MATCHED AND n.id % 3 = 0 THEN "
                         "DELETE WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *")
        self.rows = [row for row in self.rows if row not in hit] + [row for row in changed if row["id"] % 3] + new

    def free_name(self):
        """Often that of an earlier column, whose values must not come back."""
        return next(f"x{n}" for n in range(1000) if f"x{n}" not in self.extra)

    def add_column(self, engine):
        self.extra.append(self.free_name())
        engine.add_column(self, self.extra[-1])
        for row in self.rows:
            row[self.extra[-1]] = None

    def drop_column(self, engine):
        for name in self.extra[:1]:
            engine.sql(self, f"ALTER TABLE $t DROP COLUMN {self.extra.pop(0)}")
            for row in self.rows:
                del row[name]

    def rename_column(self, engine):
        for name in self.extra[:1]:
            self.extra[0] = self.free_name()
            engine.sql(self, f"ALTER TABLE $t RENAME COLUMN {name} TO {self.extra[0]}")
            for row in self.rows:
                row[self.extra[0]] = row.pop(name)

    def widen(self, engine):
        change = self.random.choice(["id TYPE BIGINT", "k TYPE BIGINT", "d TYPE DECIMAL(20,2)"])
        engine.sql(self, f"ALTER TABLE $t ALTER COLUMN {change}")

    def repartition(self, engine):
        field = self.random.choice(TRANSFORMS)
        columns = {re.findall(r"\w+", term)[-1] for term in (*self.fields, field)}
        if len(self.fields) in (2, len(columns)):  # pyiceberg writes no spec with two fields of one column
            engine.sql(self, f"ALTER TABLE $t DROP PARTITION FIELD {self.fields.pop(0)}")
        else:
            engine.sql(self, f"ALTER TABLE $t ADD PARTITION FIELD {field}")
            self.fields.append(field)

    def change_mode(self, engine):
        modes = ["copy-on-write"] + ["merge-on-read"] * 3 * (self.version > 1)
        pairs = [f"'write.{verb}.mode'='{self.random.choice(modes)}'" for verb in ("delete", "update", "merge")]
        engine.sql(self, f"ALTER TABLE $t SET TBLPROPERTIES ({', '.join(pairs)}, 'format-version'='{self.version}', "
                         f"'write.delete.granularity'='{self.random.choice(['file', 'partition'])}')")

    def maintain(self, engine):
        call = self.random.choice(["rewrite_manifests(table => '$t')",
                                   "rewrite_data_files(table => '$t', options => map('min-input-files', '2'))",
                                   "rewrite_position_delete_files('$t', map('rewrite-all', 'true'))"])
        engine.sql(self, f"CALL $c.system.{call}")

    def check(self, reader, snapshot, wanted, where="true"):
        got = reader.read(self, snapshot, where)
        assert got == by_id(wanted), f"{reader.name} at {snapshot} where {where}:\n{got}\nis not\n{by_id(wanted)}"

    def check_lineage(self):
        """A row keeps its id through updates and rewrites, and no other row gets it."""
        views = [reader.read(self, None, columns="id, _row_id, _last_updated_sequence_number")
                 for reader in self.readers if isinstance(reader, SqlEngine)]
        assert views.count(views[0]) == len(views), views
        for row in views[0]:
            assert self.row_ids.setdefault(row["id"], row["_row_id"]) == row["_row_id"], (row, self.row_ids)
        assert len(set(self.row_ids.values()) - {None}) == len(self.row_ids), self.row_ids

    def step(self, engine, name):
        self.log.append(f"{engine.name} {name}")
        getattr(self, name)(engine)
        first = self.readers[0]
        head = first.session.table(f"{first.catalog}.{self.table}.refs").first().snapshot_id
        self.snapshots.setdefault(head, by_id(self.rows))
        self.check(first, None, self.rows)
        where, hit = self.condition()
        self.check(self.random.choice(self.readers), None, hit, where)
        if self.version == 3 and name in ("update", "merge", "maintain"):
            self.check_lineage()

    def play(self, steps, upgrade):
        engines = [writer for writer in self.writers if isinstance(writer, SqlEngine)]
        creator = self.random.choice(engines)
        creator.sql(self, "CREATE TABLE $t (id INT, k INT, s STRING, ts TIMESTAMP_NTZ, d DECIMAL(9,2)) USING iceberg "
                          f"PARTITIONED BY ({self.fields[0]}) TBLPROPERTIES ('format-version'='{self.version}', "
                          "'commit.manifest.min-count-to-merge'='4')")
        for number in range(steps):
            if number in (0, steps // 2):
                self.version += upgrade and number > 0
                self.change_mode(creator)
                self.step(creator, "append")
            engine = self.random.choice(self.writers if self.version < 3 else engines)  # pyiceberg writes no v3
            self.step(engine, self.random.choice(engine.steps))
        for reader in self.readers:
            for snapshot, rows in self.snapshots.items():
                self.check(reader, snapshot, rows)
        engines[0].sql(self, "CALL $c.system.expire_snapshots('$t', TIMESTAMP '2200-01-01 00:00:00', 2)")
        for reader in self.readers:
            for snapshot, rows in list(self.snapshots.items())[-1:]:
                self.check(reader, snapshot, rows)

    def run(self, steps, upgrade=False):
        """With `upgrade`, the table gets the next format version halfway."""
        try:
            self.play(steps, upgrade)
        except Exception:
            print("\n".join(line[:200] for line in self.log))
            raise
