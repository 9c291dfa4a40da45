"""Writes a Delta and an Iceberg table whose metadata names many files, with deltalake and pyiceberg.

File n has the ids from 100 n. Only the one with WANTED_ID exists, so a system that opens another one fails.

usage: many_files.py DELTA_DIRECTORY ICEBERG_DIRECTORY FILES WANTED_ID"""
import json
import os
import struct
import sys

import deltalake
import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.typedef import Record

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "e2e"))
from iceberg_tables import create_table  # noqa: E402

ROWS, MANIFESTS = 100, 20
COLUMNS = ["id", "a", "b", "c"]
SCHEMA = pa.schema(pa.field(name, pa.int64(), metadata={"PARQUET:field_id": str(i)})
                   for i, name in enumerate(COLUMNS, 1))


def name_of(number: int) -> str:
    return f"part-{number:036}.parquet"


def write_file(folder: str, number: int) -> int:
    path = os.path.join(folder, name_of(number))
    pq.write_table(pa.table(dict.fromkeys(COLUMNS, range(number * ROWS, (number + 1) * ROWS)), SCHEMA), path)
    return os.path.getsize(path)


def write_delta(folder: str, files: int, wanted: int) -> None:
    deltalake.DeltaTable.create(folder, pa.schema(field.remove_metadata() for field in SCHEMA))
    size = write_file(folder, wanted)
    with open(f"{folder}/_delta_log/{1:020}.json", "w", encoding="utf-8") as log:
        for n in range(files):
            stats = {"numRecords": ROWS, "minValues": dict.fromkeys(COLUMNS, n * ROWS),
                     "maxValues": dict.fromkeys(COLUMNS, (n + 1) * ROWS - 1), "nullCount": dict.fromkeys(COLUMNS, 0)}
            print(json.dumps({"add": {"path": name_of(n), "partitionValues": {}, "size": size, "modificationTime": 0,
                                      "dataChange": True, "stats": json.dumps(stats)}}), file=log)
    deltalake.DeltaTable(folder).create_checkpoint()


def write_iceberg(folder: str, files: int, wanted: int) -> None:
    table, ids = create_table(folder, SCHEMA), range(1, len(COLUMNS) + 1)
    size = write_file(folder, wanted)
    for first in range(MANIFESTS):
        with table.transaction() as change, change.update_snapshot().fast_append() as append:
            for n in range(first, files, MANIFESTS):
                file = DataFile.from_args(
                    content=DataFileContent.DATA, file_path=f"{folder}/{name_of(n)}", file_format=FileFormat.PARQUET,
                    partition=Record(), record_count=ROWS, file_size_in_bytes=size,
                    value_counts=dict.fromkeys(ids, ROWS), null_value_counts=dict.fromkeys(ids, 0),
                    lower_bounds=dict.fromkeys(ids, struct.pack("<q", n * ROWS)),
                    upper_bounds=dict.fromkeys(ids, struct.pack("<q", (n + 1) * ROWS - 1)))
                file.spec_id = 0
                append.append_data_file(file)


if __name__ == "__main__":
    write_delta(sys.argv[1], int(sys.argv[3]), int(sys.argv[4]) // ROWS)
    write_iceberg(sys.argv[2], int(sys.argv[3]), int(sys.argv[4]) // ROWS)
