"""Reads foreign Iceberg tables with Eider and with pyiceberg, whole and by filters, and prints where they differ.

iceberg_tables.py FOLDER, for example a checkout of github.com/duckdb/duckdb-iceberg."""
import glob
import os
import sys
import warnings

import clients  # noqa: F401
from harness import temporary
from spark_session import enter_client_python, main

CLUSTER = None
# Tables of that checkout that must fail, and with which words.
REFUSED = {"case_sensitive_names": "differ only in case",
           "generated_bounds": "s3://fake-bucket/",  # it has only metadata
           "map_stats": "is missing"}  # its metadata names the absolute paths of another machine


def differences(path, file):
    import pyarrow.parquet
    from pyiceberg.table import StaticTable
    scan, copy = f"iceberg_scan('{file}')", temporary() + "/rows.parquet"
    header, rows = CLUSTER.csv(f"FROM {scan}")
    counts = {}
    for row in rows[:1] + rows[-1:]:
        for place, value in enumerate(row):
            test = "IS NULL" if value is None else "= '" + value.replace("'", "''") + "'"
            if (value or " ")[0] not in "[{":
                counts[f'"{header[place]}" {test}'] = sum(other[place] == value for other in rows)
    for where, count in counts.items():
        if CLUSTER.sql(f"SELECT count(*) FROM {scan} WHERE {where}").rows != [(count,)]:
            yield where
    try:
        pyarrow.parquet.write_table(StaticTable.from_metadata(file).scan().to_arrow(), copy)
    except Exception as error:
        print(f"  {path}: only Eider reads its {len(rows)} rows ({str(error)[:50]!r}): {str(rows)[:300]}")
        return
    wanted = CLUSTER.csv(f"FROM '{copy}'")[1]
    if sorted(map(str, rows)) != sorted(map(str, wanted)):
        yield f"{str(rows)[:400]} is not {str(wanted)[:400]}"


def test_tables():
    files = sorted(glob.glob("**/metadata/*.metadata.json", recursive=True), key=lambda name: (len(name), name))
    latest, wrong = {file.rsplit("/", 2)[0]: os.path.abspath(file) for file in files}, 0
    for path, file in sorted(latest.items()):
        try:
            found = list(differences(path, file))
        except AssertionError as error:
            found = [] if REFUSED.get(os.path.basename(path), "\0") in str(error) else [str(error)[-400:]]
        wrong += bool(found)
        print(*(f"  WRONG {path}: {line}\n" for line in found), end="", flush=True)
    print(f"  {len(latest) - wrong} of {len(latest)} tables")
    assert latest and not wrong


if __name__ == "__main__":
    enter_client_python()
    warnings.simplefilter("ignore")
    os.chdir(sys.argv.pop())
    main(globals())
