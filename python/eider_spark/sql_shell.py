"""The driver of spark-sql: runs statements, and prints rows as Apache Spark's command does."""
from __future__ import annotations

import contextlib
import importlib
import json
import os
import re
import sys
import time
from typing import Any, Iterator

from pyspark.errors import PySparkException
from pyspark.sql import SparkSession, functions as F, types

from .base.cluster import ClusterError

_TOKEN = re.compile(r"""--[^\n]*|/\*|[rR](?:'[^']*'?|"[^"]*"?)|'(?:\\.|[^'\\])*'?|"(?:\\.|[^"\\])*"?|`[^`]*`?|\w+|\S""",
                    re.S)
_HELP = "End a statement with a semicolon. Ctrl-C cancels it, and exit; or Ctrl-D leaves."


def _comment_end(text: str, at: int) -> int:
    """They nest."""
    depth = 1
    for mark in re.compile(r"/\*|\*/").finditer(text, at):
        depth += 1 if mark[0] == "/*" else -1
        if depth == 0:
            return mark.end()
    return -1


def split(text: str) -> tuple[list[str], str]:
    """The statements that a semicolon ends, and what has begun after them."""
    statements: list[str] = []
    begin, at = None, 0
    while token := _TOKEN.search(text, at):
        at = _comment_end(text, token.end()) if token[0] == "/*" else token.end()
        if at < 0:
            return statements, text[token.start() if begin is None else begin:]
        if token[0] == ";":
            statements += [] if begin is None else [text[begin:token.start()]]
            begin = None
        elif begin is None and not token[0].startswith(("--", "/*")):
            begin = token.start()
    return statements, "" if begin is None else text[begin:]


def _joined(opening: str, parts: Any, closing: str) -> Any:
    return F.concat(F.lit(opening), F.array_join(parts, ","), F.lit(closing))


def _text(value: Any, kind: Any, nested: bool = False) -> Any:
    """The column as Hive prints it."""
    if isinstance(kind, types.ArrayType):
        text = _joined("[", F.transform(value, lambda item: _text(item, kind.elementType, True)), "]")
    elif isinstance(kind, types.MapType):
        text = _joined("{", F.array_sort(F.transform(F.map_entries(value), lambda entry: F.concat(
            _text(entry["key"], kind.keyType, True), F.lit(":"), _text(entry["value"], kind.valueType, True)))), "}")
    elif isinstance(kind, types.StructType):
        fields = [F.concat(F.lit(f'"{field.name}":'), _text(value[field.name], field.dataType, True)) for field in kind]
        text = F.when(value.isNotNull(), _joined("{", F.array(*fields), "}"))
    elif nested and isinstance(kind, types.StringType):
        text = F.concat(F.lit('"'), value, F.lit('"'))
    else:
        text = value.cast("string")
    return F.coalesce(text, F.lit("null" if nested else "NULL"))


def _lines(frame: Any, statement: str) -> Iterator[str]:
    if re.match(r"show\s+(tables|views)\b", statement, re.I):
        frame = frame.select(frame.columns[1])
    width = 20 if frame.columns == ["col_name", "data_type", "comment"] and statement[:4].lower() == "desc" else 0
    frame = frame.toDF(*(f"c{i}" for i in range(len(frame.columns))))
    columns = [F.coalesce(F.col(field.name), F.lit("")) if width else _text(F.col(field.name), field.dataType)
               for field in frame.schema]
    for row in frame.select(columns).toLocalIterator() if columns else ():
        yield "\t".join(cell.ljust(width) for cell in row)


class Shell:
    def __init__(self, silent: bool) -> None:
        self.spark, self._silent = SparkSession.builder.getOrCreate(), silent

    def run(self, statement: str) -> bool:
        if statement.strip().lower() in ("exit", "quit"):
            sys.exit(0)
        begin, count = time.monotonic(), 0
        try:
            frame = self.spark.sql(statement)
            if frame.columns and self.spark.conf.get("spark.sql.cli.print.header", "false").lower() == "true":
                print("\t".join(frame.columns))
            for count, line in enumerate(_lines(frame, statement), 1):
                print(line)
        except PySparkException as e:
            print(e, file=sys.stderr)
            return False
        if not self._silent:
            fetched = f", Fetched {count} row(s)" if count else ""
            print(f"Time taken: {time.monotonic() - begin:.3f} seconds{fetched}", file=sys.stderr)
        return True

    def run_script(self, text: str) -> None:
        statements, rest = split(text)
        if not all(self.run(statement) for statement in statements + [rest] * bool(rest)):
            sys.exit(1)

    def converse(self) -> None:
        with contextlib.suppress(ImportError):
            importlib.import_module("readline")
        print(_HELP, file=sys.stderr)
        rest = ""
        while True:
            try:
                prompt = f"spark-sql ({self.spark.catalog.currentDatabase()})> "
                line = input("> ".rjust(len(prompt)) if rest else prompt)
                if not rest and line.strip(" ;").lower() == "help":
                    print(_HELP)
                    continue
                statements, rest = split(f"{rest}{line}\n")
                all(self.run(statement) for statement in statements)
            except KeyboardInterrupt:
                rest = ""
                print()
            except EOFError:
                return print()


def _main(options: dict[str, Any]) -> None:
    shell = Shell(options["silent"])
    for name, value in options["variables"].items():
        shell.spark.conf.set(name, value)
    if options["database"]:
        shell.run_script("USE `{}`".format(options["database"].replace("`", "``")))
    for path in options["files"]:
        with open(path, encoding="utf-8-sig") as file:
            shell.run_script(file.read())
    if options["sql"] is not None:
        shell.run_script(options["sql"])
    elif options["reads_input"] and sys.stdin.isatty():
        shell.converse()
    elif options["reads_input"]:
        shell.run_script(sys.stdin.read())


def main() -> None:
    try:
        _main(json.loads(sys.argv[1]))
    except KeyboardInterrupt:
        sys.exit(130)
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # the reader has seen enough
    except (ClusterError, PySparkException, OSError, UnicodeError) as e:
        sys.exit(f"spark-sql: {e}")
