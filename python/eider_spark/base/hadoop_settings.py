"""Hadoop's settings for RDDs and FileSystem. The gateway judges them by src/spark/settings/hadoop.c."""
from __future__ import annotations

import functools
import json
import os
import re
from typing import Any

from . import cluster
from .errors import JobFailed

PREFIX = "spark.hadoop."
_OF_STORES = re.compile(r"spark\.hadoop\.(fs\.(s3[an]?|gs|azure)|google\.cloud)\.")


def among(conf: dict[str, str]) -> dict[str, str]:
    return {key: str(value) for key, value in conf.items() if key.startswith(PREFIX)}


@functools.lru_cache(maxsize=256)
def _ask(given: frozenset[tuple[str, str]], path: str, use: str) -> None:
    try:
        cluster.current().call("gateways", "POST", "/v1/spark/check",
                               {"settings": dict(given), "path": path, "use": use})
    except cluster.ClusterError as e:
        raise JobFailed(str(e)) from None


def of_stores(conf: dict[str, str]) -> dict[str, str]:
    """Those of object stores, by Hadoop's names."""
    return {key[len(PREFIX):]: value.strip() for key, value in among(conf).items() if _OF_STORES.match(key)}


def check(conf: dict[str, str], path: Any, use: str = "path") -> None:
    """Fails if a setting would change this use of the path, which is as the program gave it."""
    given = among(conf)
    if given:
        _ask(frozenset(given.items()), os.fspath(path), use)
    cluster.command_environment = {"EIDER_HADOOP_SETTINGS": json.dumps(of_stores(given))}
