"""Patches modules of PySpark when they are imported, so that a program pays only for what it uses."""
from __future__ import annotations

import importlib
import importlib.util
import os
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

# module of PySpark -> module of ours whose patch() follows it
_PATCHES = {"pyspark": "sql.session", "pyspark.sql.connect.session": "sql.bridge", "pyspark.ml": "ml.client",
            "pyspark.streaming.context": "streaming.context", "pyspark.mllib.evaluation": "ml.metrics",
            "delta.tables": "sql.delta_tables", "delta.connect.tables": "sql.delta_tables"}


def _patch(name: str) -> None:
    importlib.import_module(f"{__package__}.{_PATCHES.pop(name)}").patch()


class _Finder:
    def __init__(self) -> None:
        self._searching: set[str] = set()

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        if name not in _PATCHES or name in self._searching:
            return None
        self._searching.add(name)
        try:
            spec = importlib.util.find_spec(name)
        finally:
            self._searching.discard(name)
        if spec is not None and spec.loader is not None:
            spec.loader = _Loader(spec.loader)  # type: ignore[assignment]
        return spec


class _Loader:
    def __init__(self, loader: Any) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        os.environ["SPARK_CONNECT_MODE_ENABLED"] = "1"
        self._loader.exec_module(module)
        if module.__name__ in _PATCHES:
            _patch(module.__name__)


def install() -> None:
    sys.meta_path.insert(0, _Finder())
    for name in list(_PATCHES):
        if name in sys.modules and name in _PATCHES:
            os.environ["SPARK_CONNECT_MODE_ENABLED"] = "1"
            _patch(name)
