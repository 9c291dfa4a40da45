"""Files of a driver whose cluster is on other machines. Small ones are copied to the store when a DataFrame reads them
and the cluster has no such path."""
from __future__ import annotations

import glob
import os
import socket
from typing import Any, Callable, Iterator

from pyspark.errors import AnalysisException

from ..base import cluster
from ..tasks import files

BYTES_MAX = 256 << 20


def _sizes(path: str) -> Iterator[int]:
    if not os.path.isdir(path):
        yield os.path.getsize(path)
    for base, _, names in os.walk(path):
        yield from (os.path.getsize(os.path.join(base, name)) for name in names)


def _is_small(paths: list[str]) -> bool:
    total = 0
    for path in paths:
        for size in _sizes(path):
            total += size
            if total > BYTES_MAX:
                return False
    return True


def _uploaded(paths: list[str], directory: str) -> list[str]:
    """The directories between them stay, since names such as day=1 are columns."""
    common = os.path.commonpath([os.path.dirname(path) for path in paths])
    targets = [f"{directory}/{os.path.relpath(path, common)}" for path in paths]
    folders: dict[str, list[str]] = {}
    for path, target in zip(paths, targets):
        folders.setdefault(target.rpartition("/")[0], []).append(path)
    cluster.eider("hadoop", "fs", "-mkdir", "-p", *folders)
    for folder, members in folders.items():
        cluster.eider("hadoop", "fs", "-put", *members, folder)
    return targets


def load(read: Callable[[Any], Any], path: Any, directory: str, new_place: Callable[[], str]) -> Any:
    """`directory` is where relative paths begin."""
    try:
        return read(path)
    except AnalysisException as error:
        names = [files.absolute(name, directory) for name in ([path] if isinstance(path, str) else path or [])]
        if "PATH_NOT_FOUND" not in str(error) or any(map(files.is_remote, names)):
            raise
        found = [[name] if os.path.exists(name) else sorted(glob.glob(name)) for name in names]
        if not found or not all(found):
            raise
    paths = [each for matches in found for each in matches]
    if not cluster.current().connection["store"] or not _is_small(paths):
        raise AnalysisException(
            f"[PATH_NOT_FOUND] {names[0]} is on {socket.gethostname()}, but not on the cluster's machines, and only "
            f"{BYTES_MAX >> 20} MiB are uploaded, to a cluster with a store: copy it with `eider hadoop fs -put` and "
            "read hdfs:///..., or put it on a shared disk or in S3")
    return read(_uploaded(paths, new_place()))
