"""Reads foreign Delta tables with Eider, whole and by filters, and prints where it differs from their expected rows.

delta_tables.py FOLDER, where FOLDER is kernel/tests of a checkout of github.com/delta-io/delta-kernel-rs. A table
without expected rows is compared with deltalake."""
import collections
import datetime
import glob
import os
import shutil
import sys
import tarfile
import zlib

import clients  # noqa: F401
from harness import temporary
from spark_session import connect, enter_client_python, main

DAMAGED = ("deltalog-invalid-protocol-version", "deltalog-state-reconstruction-", "versions-not-contiguous")
TOO_LARGE = "300k-add-files"  # a log without data files
EDITED_STATISTICS = "parsed-stats"  # they count values of a column that its files lack
ZONES = {"data-reader-partition-values": "America/Los_Angeles"}  # its partition values have no offset
MANY_ROWS = 10_000


def unpack(source):
    import pyarrow
    home = temporary()
    for path in glob.glob(f"{source}/*data/*"):
        target = os.path.join(home, os.path.relpath(path, source))
        if os.path.isdir(path):
            shutil.copytree(path, target)
        elif path.endswith(".tar.zst") and TOO_LARGE not in path:
            with tarfile.open(fileobj=pyarrow.input_stream(path, "zstd"), mode="r|") as archive:
                archive.extractall(os.path.dirname(target))
    return home


def plain(value):
    """The same for equal values, whatever their reader calls a list's element or the zone UTC."""
    if isinstance(value, dict):
        return tuple((name, plain(item)) for name, item in value.items())
    if isinstance(value, (list, tuple)):
        return tuple(map(plain, value))
    if isinstance(value, datetime.datetime):
        return datetime.datetime.isoformat(value.replace(tzinfo=None))
    return "NaN" if value != value else value


def rows_of(table):
    if table.num_rows < MANY_ROWS:
        return collections.Counter(map(plain, table.to_pylist()))
    table = table.sort_by([(name, "ascending") for name in table.column_names])
    texts = [column.cast("string").combine_chunks() for column in table.columns]
    return collections.Counter((place, text.null_count, *(zlib.crc32(part or b"") for part in text.buffers()[1:]))
                               for place, text in enumerate(texts))


def expected(path):
    import pyarrow.parquet
    files = glob.glob(f"{os.path.dirname(path)}/expected/*.parquet")
    tables = [pyarrow.parquet.ParquetFile(file, coerce_int96_timestamp_unit="us").read() for file in files]
    return rows_of(pyarrow.concat_tables(tables)) if files else None


def by_deltalake(path):
    import deltalake
    import pyarrow
    try:
        query = deltalake.QueryBuilder().register("t", deltalake.DeltaTable(path))
        return rows_of(pyarrow.table(query.execute("SELECT * FROM t").read_all()))
    except BaseException:  # a panic of Rust is no Exception
        return None


def wrong_filters(frame):
    """No file may be skipped that has the least or greatest value of a column, or a NULL."""
    names = [f"`{f.name.replace('`', '``')}`" for f in frame.schema
             if f.dataType.typeName() not in ("array", "map", "struct", "variant", "void", "binary")]
    kinds = {f"`{name.replace('`', '``')}`": kind for name, kind in frame.dtypes}
    conditions = [f"{name} IS NULL" for name in names]
    for bound, comparison in (("min", "<="), ("max", ">=")):
        values = frame.selectExpr(*(f"string({bound}({name}))" for name in names)).first() if names else []
        conditions += [f"{name} {comparison} CAST(r'{value}' AS {kinds[name]})"
                       for name, value in zip(names, values) if value is not None and "'" not in value]
    counts = frame.selectExpr(*(f"count_if({condition})" for condition in conditions)).first() if names else []
    return [condition for condition, count in zip(conditions, counts) if frame.where(condition).count() != count]


def verdict(spark, path):
    wanted, judge = expected(path), "the expected rows"
    if wanted is None:
        wanted, judge = by_deltalake(path), "deltalake"
    damaged = any(name in path for name in DAMAGED)
    spark.conf.set("spark.sql.session.timeZone", ZONES.get(path.split("/")[-2], "UTC"))
    try:
        frame = spark.read.format("delta").load(path)
        if "variant" in frame.schema.simpleString():  # one value has many encodings
            wanted = None
        got = rows_of(frame.toArrow())
    except Exception as error:
        return "refused as damaged" if damaged else "WRONG" if wanted else "read by neither", str(error)[:250]
    if damaged or (wanted is not None and got != wanted):
        return "WRONG", f"{str(got - wanted)[:400]} is not {str(wanted - got)[:400]}" if wanted else "it is read"
    if not path.endswith(EDITED_STATISTICS) and (filters := wrong_filters(frame)):
        return "WRONG", filters
    return ("read only by Eider", f"{got.total()} rows") if wanted is None else (f"equal to {judge}", None)


def test_tables():
    home, spark, counts = unpack(SOURCE), connect(), collections.Counter()
    for log in sorted(glob.glob(f"{home}/**/_delta_log", recursive=True)):
        word, remark = verdict(spark, os.path.dirname(log))
        counts[word] += 1
        if remark:
            print(f"  {word}: {os.path.relpath(os.path.dirname(log), home)}: {remark}", flush=True)
    print(" ", dict(counts))
    assert counts and not counts["WRONG"]


if __name__ == "__main__":
    enter_client_python()
    SOURCE = sys.argv.pop()
    main(globals())
