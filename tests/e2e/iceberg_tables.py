"""Iceberg tables that pyiceberg writes into a directory, without a catalog's database or server."""
import pathlib

from pyiceberg.catalog.noop import NoopCatalog
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.partitioning import UNPARTITIONED_PARTITION_SPEC
from pyiceberg.table import CommitTableResponse, Table
from pyiceberg.table.metadata import new_table_metadata
from pyiceberg.table.sorting import UNSORTED_SORT_ORDER
from pyiceberg.table.update import update_table_metadata


def store(metadata):
    folder = pathlib.Path(metadata.location, "metadata")
    folder.mkdir(parents=True, exist_ok=True)
    version = len(list(folder.glob("*.json"))) + 1
    path = folder / f"v{version}.metadata.json"
    path.write_text(metadata.model_dump_json())
    (folder / "version-hint.text").write_text(str(version))
    return str(path)


class Directories(NoopCatalog):
    def commit_table(self, table, requirements, updates):
        metadata = update_table_metadata(table.metadata, updates)
        return CommitTableResponse(metadata=metadata, metadata_location=store(metadata))


def create_table(path, schema, properties=None):
    catalog = Directories("directories")
    metadata = new_table_metadata(catalog._convert_schema_if_needed(schema), UNPARTITIONED_PARTITION_SPEC,
                                  UNSORTED_SORT_ORDER, path, properties or {})
    return Table(("db", "t"), metadata, store(metadata), PyArrowFileIO(), catalog)
