"""Makes the DeltaTable of Spark Connect behave as the classic one, which programs under spark-submit expect."""
from __future__ import annotations

import importlib
import sys
from typing import Any, Callable

from pyspark.sql import SparkSession

from ..base.patching import replace

_BUILDERS = ("create", "createIfNotExists", "replace", "createOrReplace")


def _remote() -> Any:
    try:
        return importlib.import_module("delta.connect.tables").DeltaTable
    except ModuleNotFoundError as error:
        raise NotImplementedError("DeltaTable needs delta-spark 4.0 or newer, which has the client for Spark Connect; "
                                  "SQL and format('delta') work without it") from error


def _forward(name: str) -> Any:
    def call(cls: type, sparkSession: Any = None, *arguments: Any, **named: Any) -> Any:
        session = sparkSession or SparkSession.builder.getOrCreate()
        result = getattr(_remote(), name)(session, *arguments, **named)
        if name.startswith("for"):  # programs catch its error to learn that there is no table
            result.toDF().schema
        return bool(result) if name == "isDeltaTable" else result

    return classmethod(call)


def _rows(original: Callable[..., Any], self: Any, *arguments: Any, **named: Any) -> Any:
    """They describe the table as it is now, whenever they are read."""
    frame = original(self, *arguments, **named)
    return frame.sparkSession.createDataFrame(frame.toArrow(), frame.schema)


def _vacuum(original: Callable[..., Any], self: Any, *arguments: Any, **named: Any) -> Any:
    original(self, *arguments, **named)
    return self._spark.range(0).select()


def patch() -> None:
    """Follows the import of delta.tables, and again that of delta.connect.tables."""
    classic = sys.modules["delta.tables"].DeltaTable
    for name in ("forPath", "forName", "isDeltaTable", "convertToDelta", *_BUILDERS):
        setattr(classic, name, _forward(name))
    if module := sys.modules.get("delta.connect.tables"):
        replace(module.DeltaTable, history=_rows, detail=_rows, vacuum=_vacuum)
        setattr(module, "DeltaTable", type("DeltaTable", (module.DeltaTable, classic), {"__module__": module.__name__}))
