"""Programs know the classic classes of pyspark.sql, but get objects of Spark Connect, whose classes are unrelated.
These answer isinstance() as the classic ones, and follow what mock.patch() or a library does to those."""
from __future__ import annotations

import importlib
import types
from typing import Any

_CLASSES = {"session": ["SparkSession"], "readwriter": ["DataFrameReader", "DataFrameWriter", "DataFrameWriterV2"],
            "group": ["GroupedData"], "catalog": ["Catalog"], "conf": ["RuntimeConfig"],
            "streaming.readwriter": ["DataStreamReader", "DataStreamWriter"], "streaming.query": ["StreamingQuery"]}
_CONNECT_NAMES = {"RuntimeConfig": "RuntimeConf"}
_originals: dict[tuple[str, str], tuple[type, dict[str, Any]]] = {}


def _bound(member: Any, instance: Any, owner: Any) -> Any:
    getter = getattr(type(member), "__get__", None)
    return getter(member, instance, owner) if getter is not None else member


class _Member:
    """The member of Spark Connect, unless the classic one has been replaced."""

    def __init__(self, classic: type, name: str, original: Any, own: Any) -> None:
        self._members, self._name, self._original, self._own = vars(classic), name, original, own

    def __get__(self, instance: Any, owner: Any = None) -> Any:
        now = self._members.get(self._name, self._original)
        return _bound(self._own if now is self._original else now, instance, owner)


def _follow(remote: Any, classic: type, originals: dict[str, Any]) -> None:
    for name, own in list(vars(remote).items()):
        if not name.startswith("_") and name in originals and isinstance(own, (types.FunctionType, property)):
            setattr(remote, name, _Member(classic, name, originals[name], own))
    missing = getattr(remote, "__getattr__", object.__getattribute__)

    def added(self: Any, name: str) -> Any:
        if name in vars(classic) and name not in originals:
            return _bound(vars(classic)[name], self, type(self))
        return missing(self, name)

    remote.__getattr__ = added


def remember() -> None:
    """Before the program can change them."""
    for module, names in _CLASSES.items():
        for name in names:
            classic = getattr(importlib.import_module(f"pyspark.sql.{module}"), name)
            _originals[module, name] = classic, dict(vars(classic))


def patch() -> None:
    for (module, name), (classic, originals) in _originals.items():
        home = importlib.import_module(f"pyspark.sql.connect.{module}")
        remote = getattr(home, _CONNECT_NAMES.get(name, name))
        _follow(remote, classic, originals)
        if name != "SparkSession":  # which is used too often for this; see session.py
            setattr(remote, "__getattribute__", _posing(classic))


def _posing(classic: type) -> Any:
    return lambda self, name: classic if name == "__class__" else object.__getattribute__(self, name)
