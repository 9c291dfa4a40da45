"""Classic PySpark analyzes a DataFrame when it is made, Spark Connect at each action. Programs rely on the former when
they use the name of a temporary view again, make UDFs in a loop, or catch AnalysisException to find out whether a
path, a table or a column exists."""
from __future__ import annotations

import dis
import functools
import os
import pickle
import sys
import types
from typing import Any, Callable

import pyspark
from pyspark.serializers import CloudPickleSerializer
from pyspark.sql.connect import expressions, plan
from pyspark.sql.connect.dataframe import DataFrame
from pyspark.sql.connect.group import GroupedData
from pyspark.sql.connect.readwriter import DataFrameReader
from pyspark.sql.connect.session import SparkSession

from ..base import PACKAGE_DIRECTORY, cluster, engine, shipping
from ..base.patching import pickling, replace

_LIBRARIES = os.path.dirname(pyspark.__file__) + os.sep, PACKAGE_DIRECTORY + os.sep
_NEXT_VIEW = "spark.eider.nextView"  # see src/spark/plan.h
_TRANSFORMATIONS = ("select", "selectExpr", "filter", "where", "withColumn", "withColumns", "join", "union", "unionAll",
                    "unionByName", "sort", "orderBy", "dropDuplicates", "toDF", "to")


@functools.lru_cache(maxsize=1024)
def _guarded_ranges(code: types.CodeType) -> list[range]:
    """The bodies of try and with."""
    if sys.version_info >= (3, 11):
        return [range(entry.start, entry.end) for entry in getattr(dis.Bytecode(code), "exception_entries")]
    return [range(step.offset, step.argval) for step in dis.get_instructions(code)
            if step.opname in ("SETUP_FINALLY", "SETUP_WITH")]


def _may_catch(frame: types.FrameType | None) -> bool:
    """On a private engine also through the program's functions, as tests do with pytest.raises()."""
    if frame is None or frame.f_code.co_filename.startswith(_LIBRARIES):
        return False
    deep = isinstance(cluster.chosen, engine.Private)
    while frame is not None:
        if any(frame.f_lasti in guarded for guarded in _guarded_ranges(frame.f_code)):
            return True
        frame = frame.f_back if deep else None
        while frame is not None and _is_installed(frame.f_code.co_filename):
            if frame.f_code.co_name in ("raises", "assertRaises", "assertRaisesRegex"):
                return True
            frame = frame.f_back
    return False


@functools.lru_cache(maxsize=1024)
def _is_installed(file: str) -> bool:
    return file.startswith(("<frozen", *_LIBRARIES)) or shipping.is_installed(os.path.dirname(file))


def _source(original: Callable[..., Any], *arguments: Any, **named: Any) -> Any:
    frame = original(*arguments, **named)
    frame.schema
    return frame


def _over_views(original: Callable[..., Any], *arguments: Any, **named: Any) -> Any:
    frame = original(*arguments, **named)
    frame._plan._eider_next_view = frame.sparkSession.conf.get(_NEXT_VIEW, "")
    return frame


def _relation(original: Callable[..., Any], self: Any, session: Any) -> Any:
    relation = original(self, session)
    if hasattr(self, "_eider_next_view"):
        relation.common.source_info = _NEXT_VIEW + self._eider_next_view
    return relation


class _Pickled:
    """A function as it is now. Unpickling gives the function."""

    def __init__(self, function: Any) -> None:
        self.broadcasts: list[Any] = []  # large ones, which travel apart
        pickling.udf = self
        try:
            self._bytes = CloudPickleSerializer().dumps(function)
        finally:
            del pickling.udf

    def __reduce__(self) -> Any:
        return pickle.loads, (self._bytes,)


def _udf(original: Callable[..., None], self: Any, *arguments: Any, **named: Any) -> None:
    original(self, *arguments, **named)
    self._func = _Pickled(self._func)


def _transformation(original: Callable[..., Any], *arguments: Any, **named: Any) -> Any:
    """Only in a try block: a request for every step would make long chains slow."""
    frame = original(*arguments, **named)
    if _may_catch(sys._getframe(2)):
        frame.schema
    return frame


def patch() -> None:
    os.environ.setdefault("PYSPARK_VALIDATE_COLUMN_NAME_LEGACY", "1")  # df["name"] and df.name
    replace(DataFrameReader, _df=_source, table=_over_views)
    replace(SparkSession, sql=_over_views)
    for node in (plan.Read, plan.CachedRelation):
        replace(node, plan=_relation)
    replace(expressions.PythonUDF, __init__=_udf)
    replace(DataFrame, **dict.fromkeys(_TRANSFORMATIONS, _transformation))
    replace(GroupedData, agg=_transformation)
