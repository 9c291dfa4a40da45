#!/usr/bin/env python3
"""Writes src/spark/sqlstates.h from Apache Spark's list of errors: spark_sqlstates.py spark-common-utils.jar"""
import collections
import json
import pathlib
import sys
import textwrap
import zipfile

TARGET = pathlib.Path(__file__).resolve().parent.parent / "src" / "spark" / "sqlstates.h"
HEAD = """/* The SQLSTATE of each error condition, from error-conditions.json in
 * {jar}.
 * Written by tools/spark_sqlstates.py. Each name stands between two spaces. */
#ifndef EIDER_SPARK_SQLSTATES_H
#define EIDER_SPARK_SQLSTATES_H

/* clang-format off */
static const struct {{
    const char *sqlstate, *names;
}} EI_SPARK_SQLSTATES[] = {{
"""
NAMES_PER_ENTRY = 60  # keeps a literal below the length that C guarantees


def main() -> None:
    jar = pathlib.Path(sys.argv[1])
    with zipfile.ZipFile(jar) as archive:
        conditions = json.loads(archive.read("error/error-conditions.json"))
    by_state = collections.defaultdict(list)
    for name, condition in conditions.items():
        if condition.get("sqlState", "XX").startswith(("0", "2", "3", "4", "5", "K")):
            by_state[condition["sqlState"]].append(name)
    text = HEAD.format(jar=jar.name)
    for state, names in sorted(by_state.items()):
        for first in range(0, len(names), NAMES_PER_ENTRY):
            lines = textwrap.wrap(" ".join(names[first:first + NAMES_PER_ENTRY]), 92, initial_indent=" " * 9)
            text += f'    {{"{state}", " ' + ' "\n     "'.join(line.strip() for line in lines) + ' "},\n'
    TARGET.write_text(text + "};\n/* clang-format on */\n\n#endif\n")


if __name__ == "__main__":
    main()
