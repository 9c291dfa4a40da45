#!/usr/bin/env python3
"""Apache Spark writes Delta and Iceberg tables, and Eider must read what Spark does: schemas, rows, refusals."""

import os
import re
import sys
import tempfile
import uuid

import lakehouse_spark
import spark_session
from database_servers import free_port

if spark_session.PORT not in os.environ:
    with lakehouse_spark.server() as url:
        more = {
            "LAKEHOUSE_SPARK": url,
            spark_session.PORT: str(free_port()),
            "TZ": "UTC",
            "EIDER_TEST_SPLIT_BYTES": "20000",
        }
        sys.exit(
            os.spawnve(os.P_WAIT, lakehouse_spark.PYTHON, [lakehouse_spark.PYTHON, *sys.argv], {**os.environ, **more})
        )

from pyspark.sql import SparkSession  # noqa: E402

SCRATCH = tempfile.TemporaryDirectory()
HOME = os.environ.get("EIDER_TEST_TABLES") or SCRATCH.name  # tables that are there are not written again
SETTINGS = {
    "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
    "spark.sql.catalog.lake.type": "hadoop",
    "spark.sql.catalog.lake.warehouse": HOME,
    "spark.sql.session.timeZone": "America/Los_Angeles",
}
SPARK = SparkSession.builder.remote(os.environ["LAKEHOUSE_SPARK"]).config(map=SETTINGS).create()
ROWS = """SELECT int(id) AS id, int(id % 2) AS p, float(id / 4) AS f, CAST(id / 8 AS DECIMAL(9,3)) AS d,
    timestamp_seconds(id * 4000 - 20000.5) AS ts, date'1500-01-01' + int(id) AS day,
    'a rather long text ' || id AS text,
    IF(id % 5 = 0, NULL, named_struct('a', int(id), 'b', 'x', 't', timestamp_seconds(id))) AS s,
    array(named_struct('a', int(id), 'b', 1), NULL) AS l, map('k', named_struct('a', int(id))) AS m
    FROM range({}, {}, 1, 1)"""
# The marks of Spark's analyzer, and Iceberg's descriptions of its own columns.
MARKS = re.compile(r'"(__(autoGen|preserve_|\w*metadata_col)\w*":[^,}]*|comment":"(Record|Change|Commit)[^"]*"),?')
EVOLVE = [
    "RENAME COLUMN text TO words",
    "RENAME COLUMN s.a TO z",
    "DROP COLUMN s.b",
    "ADD COLUMN s.b STRING",
    "RENAME COLUMN l.element.a TO y",
    "ADD COLUMN m.value.c INT",
    "ALTER COLUMN id TYPE BIGINT",
    "ALTER COLUMN f TYPE DOUBLE",
    "ALTER COLUMN d TYPE DECIMAL(14,3)",
    "ADD COLUMN text STRING COMMENT 'new'",
]


def write(folder, *statements):
    for sql in [] if os.path.exists(f"{HOME}/{folder}") else statements:
        SPARK.sql(sql).collect()
    return f"{HOME}/{folder}"


def answer(spark, read):
    try:
        frame = spark.sql(read) if isinstance(read, str) else read(spark)
        return MARKS.sub("", frame.schema.json()), sorted(map(repr, frame.collect()))
    except Exception as error:
        return None, str(error)[:300]


def compare(*reads, fails=False):
    eider, wrong = spark_session.connect(**SETTINGS), []
    for read in reads:
        theirs, ours = answer(SPARK, read), answer(eider, read)
        if (theirs[0] is None) != fails or (ours[0] is not None if fails else ours != theirs):
            at = max(len(os.path.commonprefix([str(ours), str(theirs)])) - 80, 0)
            wrong.append(
                f"{read if isinstance(read, str) else read.__doc__}\n"
                f"  Spark: {str(theirs)[at:at + 300]}\n  Eider: {str(ours)[at:at + 300]}"
            )
    assert not wrong, "\n".join(wrong)


def load(kind, source, stream=False, **options):
    options = {name.replace("_", "-"): value for name, value in options.items()}

    def read(spark):
        if not stream:
            return spark.read.format(kind).options(**options).load(source)
        name = "s" + uuid.uuid4().hex
        rows = spark.readStream.format(kind).options(**options).load(source)
        rows.writeStream.format("memory").queryName(name).trigger(availableNow=True).start().awaitTermination()
        return spark.table(name)

    read.__doc__ = f"{source} {stream=} {options}"
    return read


def test_delta_schema_evolution():
    t = f"delta.`{HOME}/mapped`"
    write(
        "mapped",
        f"CREATE TABLE {t} USING delta PARTITIONED BY (p) TBLPROPERTIES ('delta.columnMapping.mode' = 'id', "
        "'delta.enableDeletionVectors' = true, 'delta.enableTypeWidening' = true, 'delta.enableRowTracking' = true) "
        f"AS {ROWS.format(0, 30)}",
        f"DELETE FROM {t} WHERE id % 7 = 0",
        *(f"ALTER TABLE {t} {x}" for x in EVOLVE),
        f"UPDATE {t} SET text = 'new' WHERE id = 3",
    )
    compare(
        f"SELECT * FROM {t}",
        f"SELECT id, p, d, ts, day, words, text FROM {t} WHERE id > 2 AND p = 1",
        f"SELECT count(*) FROM {t}",
        f"SELECT * FROM {t} VERSION AS OF 1",
        f"SELECT id FROM {t} WHERE s.z = 4",
        f"SELECT id, _metadata.row_id, _metadata.row_commit_version, x._metadata.file_path FROM {t} x",
        f"SELECT _metadata.file_name, max(_metadata.file_size) FROM {t} GROUP BY _metadata.file_name",
        f"SELECT input_file_name() FROM {t}",
    )


def test_delta_types_and_calendars():
    t = f"delta.`{HOME}/types`"
    legacy = [f"spark.sql.parquet.{name}RebaseModeInWrite" for name in ("datetime", "int96")]
    row = (
        "1, date'1200-03-01', timestamp'1500-01-01 10:00:00', array(timestamp'1200-01-01'), "
        "timestamp_ntz'2020-01-01 01:00', "
        "parse_json('{\"a\":[1,2.5]}'), 'ab', 1e30, x'00ff', timestamp'2020-06-01 10:00:00.5', 'a b/[c]%', 1.5"
    )
    write(
        "types",
        f"CREATE TABLE {t} (id INT NOT NULL, day DATE, ts TIMESTAMP, l ARRAY<TIMESTAMP>, ntz TIMESTAMP_NTZ, "
        "v VARIANT, c CHAR(3), d DECIMAL(38,2), b BINARY, pt TIMESTAMP, ps STRING, pd DECIMAL(4,2)) "
        "USING delta PARTITIONED BY (pt, ps, pd)",
        f"INSERT INTO {t} SELECT {row}",
        *(f"SET {name} = LEGACY" for name in legacy),
        "SET spark.sql.parquet.writeLegacyFormat = true",
        f"INSERT INTO {t} SELECT {row} UNION ALL SELECT 2" + ", NULL" * 11,
        *(f"RESET {name}" for name in [*legacy, "spark.sql.parquet.writeLegacyFormat"]),
    )
    compare(
        f"SELECT * EXCEPT (v), to_json(v) FROM {t}",
        f"SELECT id, ntz, pt, ps, pd FROM {t} WHERE pt = '2020-06-01 10:00:00.5'",
        f"SELECT id, ts FROM {t} WHERE day = '1200-03-01' AND c = 'ab'",
        f"SELECT _metadata.file_path FROM {t}",
        lambda spark: spark.read.format("delta").load(f"{HOME}/types").drop("v"),
    )


def test_delta_versions_changes_and_streams():
    t = f"delta.`{HOME}/feed`"
    path = write(
        "feed",
        f"CREATE TABLE {t} USING delta PARTITIONED BY (p) TBLPROPERTIES ('delta.enableChangeDataFeed' = true, "
        f"'delta.enableDeletionVectors' = true) AS {ROWS.format(0, 10)}",
        f"INSERT INTO {t} {ROWS.format(10, 20)}",
        f"DELETE FROM {t} WHERE id = 3",
        f"UPDATE {t} SET f = 0 WHERE id IN (4, 5)",
        f"DELETE FROM {t} WHERE p = 1",
        f"OPTIMIZE {t}",
        f"INSERT INTO {t} {ROWS.format(20, 24)}",
    )
    when = [
        row[0] for row in SPARK.sql(f"DESCRIBE HISTORY {t}").sort("version").selectExpr("string(timestamp)").collect()
    ]
    # In this form Spark applies the offset between the session's zone and the JVM's twice.
    ours = answer(spark_session.connect(**SETTINGS), f"SELECT * FROM {t} TIMESTAMP AS OF '{when[2]}'")
    assert ours[0] and ours == answer(SPARK, f"SELECT * FROM {t} VERSION AS OF 2"), ours
    compare(
        load("delta", path, versionAsOf=2),
        load("delta", path + "@v1"),
        load("delta", path, timestampAsOf=when[3]),
        load("delta", path, readChangeFeed=True, startingVersion=0),
        f"SELECT * FROM table_changes('{t}', 2, 3)",
        f"SELECT id, _change_type FROM table_changes_by_path('{path}', '{when[3]}', '{when[4]}') WHERE p = 1",
        load("delta", path, readChangeFeed=True, startingVersion=5, endingVersion=99),
        load("delta", path, True),
        load("delta", path, True, startingVersion=1, skipChangeCommits=True),
        load("delta", path, True, startingTimestamp=when[2], ignoreChanges=True),
        load("delta", path, True, startingVersion=2, readChangeFeed=True, maxBytesPerTrigger="1g"),
    )
    compare(
        load("delta", path, versionAsOf=99),
        load("delta", path, versionAsOf=1, timestampAsOf=when[1]),
        load("delta", path, readChangeFeed=True),
        f"SELECT * FROM table_changes('{t}', 3, 2)",
        f"SELECT * FROM table_changes('{t}', 99)",
        f"SELECT * FROM {t} TIMESTAMP AS OF '2999-01-01'",
        load("delta", path, True, startingVersion=2, ignoreDeletes=True),
        load("delta", HOME + "/none"),
        fails=True,
    )


def test_iceberg_evolution_and_deletes():
    for version in (2, 3):
        t = f"lake.db.v{version}"
        write(
            f"db/v{version}",
            f"CREATE TABLE {t} USING iceberg PARTITIONED BY (p, days(ts)) "
            f"TBLPROPERTIES ('format-version' = {version}, "
            f"'write.delete.mode' = 'merge-on-read', 'write.update.mode' = 'merge-on-read') AS {ROWS.format(0, 30)}",
            f"DELETE FROM {t} WHERE id % 7 = 0",
            f"ALTER TABLE {t} ADD PARTITION FIELD bucket(2, id)",
            f"INSERT INTO {t} {ROWS.format(30, 36)}",
            *(f"ALTER TABLE {t} {x}" for x in EVOLVE),
            f"UPDATE {t} SET text = 'new' WHERE id = 3",
        )
        compare(
            f"SELECT * FROM {t}",
            f"SELECT id, p, d, ts, words, text FROM {t} WHERE id IN (3, 7, 31)",
            f"SELECT id FROM {t} WHERE date(ts) = '1969-12-31'",
            f"SELECT id, _file, _pos, _spec_id, _partition, input_file_name() FROM {t}",
            f"SELECT a.id, b._pos FROM {t} a LEFT JOIN {t} b ON a.id = b.id + 1 WHERE a._pos > 1",
        )
    compare("SELECT id, _row_id, _last_updated_sequence_number FROM lake.db.v3")


def test_iceberg_versions_changes_and_streams():
    t = "lake.db.log"
    path = write(
        "db/log",
        f"CREATE TABLE {t} USING iceberg PARTITIONED BY (p) AS {ROWS.format(0, 6)}",
        f"ALTER TABLE {t} CREATE TAG first",
        f"INSERT INTO {t} {ROWS.format(6, 10)}",
        f"ALTER TABLE {t} CREATE BRANCH b",
        f"INSERT INTO {t}.branch_b {ROWS.format(50, 52)}",
        f"DELETE FROM {t} WHERE p = 1",
        f"DELETE FROM {t} WHERE id = 2",
        f"INSERT INTO {t} {ROWS.format(10, 12)}",
    )
    ids, ms = zip(*SPARK.sql(f"SELECT snapshot_id, unix_millis(made_current_at) FROM {t}.history ORDER BY 2").collect())
    skip = {"streaming_skip_delete_snapshots": True, "streaming_skip_overwrite_snapshots": True}
    compare(
        *(
            f"SELECT * FROM {t}{more}"
            for more in (
                ".branch_b",
                ".tag_first",
                " VERSION AS OF 'b'",
                f" FOR SYSTEM_VERSION AS OF {ids[1]}",
                f".snapshot_id_{ids[2]}",
                f".at_timestamp_{ms[1]}",
                f" TIMESTAMP AS OF timestamp_millis({ms[2]})",
                ".history",
                ".refs",
                ".changes",
            )
        ),
        f"SELECT sum(files.record_count), max(partition.p) FROM {t}.files VERSION AS OF 'first'",
        load("iceberg", path),
        load("iceberg", path + "#history"),
        load("iceberg", t, branch="b"),
        load("iceberg", t, versionAsOf=ids[1]),
        load("iceberg", t, start_snapshot_id=ids[0]),
        load("iceberg", t, start_snapshot_id=ids[0], end_snapshot_id=ids[1]),
        load("iceberg", t + ".changes", start_timestamp=ms[1], end_timestamp=ms[3]),
        load("iceberg", t, True, **skip),
        load("iceberg", t, True, stream_from_timestamp=ms[4]),
    )
    compare(
        f"SELECT * FROM {t} VERSION AS OF 1",
        f"SELECT * FROM {t}.tag_none",
        load("iceberg", t, end_snapshot_id=ids[1]),
        load("iceberg", t, True),
        fails=True,
    )


spark_session.main(globals(), SCRATCH.cleanup)
