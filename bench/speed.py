"""Parts of bench/run.py: suites of queries beside one open DuckDB, and beside other systems."""
import contextlib
import math
import os
import statistics
import sys
from typing import Any, Optional
from unittest import mock

import suites
import systems
import tpch
from harness import FLIGHTS, Cluster, sort_key
from test_zookeeper import free_port

GOALS = {"TPC-H SF1": 0.95, "TPC-H SF10": 0.80, "grouped scans": 1.05}
SHORT_SECONDS = 20  # of a round: such a suite is given to several new clusters
Times = list[list[float]]  # by round and query; NaN: no right answer


def agree(got: Optional[systems.Rows], wanted: systems.Rows) -> bool:
    """Other systems keep other numbers of digits."""
    def alike(a: Optional[str], b: Optional[str]) -> bool:
        try:
            return a == b or math.isclose(float(a or ""), float(b or ""), rel_tol=1e-9, abs_tol=1e-4)
        except ValueError:
            return False
    return got is not None and len(got) == len(wanted) and all(
        len(x) == len(y) and all(map(alike, x, y))
        for x, y in zip(sorted(got, key=sort_key), sorted(wanted, key=sort_key)))


def contest(queries: list[str], asks: dict[str, systems.Ask], rounds: int) -> dict[str, Times]:
    """Each query goes to all systems in turn. The first one's answer counts."""
    times: dict[str, Times] = {name: [[] for _ in range(rounds)] for name in asks}
    for number in range(rounds):
        for sql in queries:
            wanted = None
            for name, ask in asks.items():
                took, rows = ask(sql)
                wanted = rows if wanted is None else wanted
                right = wanted is not None and agree(rows, wanted)
                if not right and name.startswith("Eider"):
                    sys.exit(f"bench: {name} has another answer to {sql}")
                times[name][number].append(took if right else math.nan)
    return times


def repeated(times: Times) -> list[float]:
    """From the third round on, or the last one."""
    return [statistics.median(query) for query in zip(*(times[2:] or times[-1:]))]


def all_suites(options: Any) -> list[suites.Suite]:
    return [suites.scans(options.data)] + [suites.tpch_at(options.data, s) for s in sorted({1, options.scale})]


def first_rounds(suite: suites.Suite) -> dict[str, Times]:
    """A cluster has them only once."""
    with systems.duckdb(suite) as one, systems.eider(suite, EIDER_RECALL_MB="32") as usual:
        return contest(suite.queries, {"DuckDB": one, "Eider": usual}, 2)


def tpch_and_scans(report: Any, options: Any) -> None:
    for suite in all_suites(options):
        with systems.duckdb(suite) as one, systems.eider(suite, pauses=False) as hurried:
            whole, at_once = (sum(ask(sql)[0] for sql in suite.queries) for ask in (one, hurried))
        report.add(f"{suite.name}, first round without pauses: to an open DuckDB", at_once / whole, "x")
        with systems.duckdb(suite) as one, systems.eider(suite, EIDER_RECALL_MB="32") as usual, \
                systems.eider(suite) as hot, systems.eider(suite, EIDER_HOT_PERCENT="0") as cold:
            times = contest(suite.queries, {"DuckDB": one, "Eider": usual, "Eider, fresh": hot, "Eider, files": cold},
                            min(options.runs, 5))
        trials = [times] + [first_rounds(suite) for _ in range(4 if sum(times["DuckDB"][0]) < SHORT_SECONDS else 0)]
        for number, name in enumerate(("first", "second")[:options.runs]):
            ratios = [sum(t["Eider"][number]) / sum(t["DuckDB"][number]) for t in trials]
            report.add(f"{suite.name}, {name} round: to an open DuckDB", statistics.median(ratios), "x",
                       GOALS.get(suite.name), spread=(min(ratios), max(ratios)))
        theirs, ours, fresh, files = map(repeated, times.values())
        for name, mine in (("repeated", ours), ("repeated with --fresh", fresh)):
            report.add(f"{suite.name}, {name}: to an open DuckDB", sum(mine) / sum(theirs), "x", GOALS.get(suite.name))
            worst = max(a / b for a, b in zip(mine, theirs))
            for number, (a, b) in enumerate(zip(mine, theirs), 1):
                if a / b >= min(worst, 1.3):
                    report.add(f"  query {number}: {a * 1000:.0f} to {b * 1000:.0f} ms", a / b, "x", 1.3)
        report.add(f"{suite.name}, --fresh, no hot columns: the same", sum(files) / sum(theirs), "x")


def unsplit(report: Any, options: Any) -> None:
    """Queries whose work is that of one task, on one worker with both cores."""
    suite = suites.tpch_at(options.data, 1)._replace(queries=suites.UNSPLIT)
    with systems.duckdb(suite) as one, systems.eider(suite, cores=2) as wide, systems.eider(suite) as narrow:
        times = contest(suite.queries, {"DuckDB": one, "Eider": wide, "Eider, narrow": narrow}, min(options.runs, 5))
    theirs, ours, alone = map(repeated, times.values())
    report.add("queries of one task, with a free core: to an open DuckDB", sum(ours) / sum(theirs), "x", 1.3)
    report.add("  the worst one", max(a / b for a, b in zip(ours, theirs)), "x", 1.3)
    report.add("  without a free core", sum(alone) / sum(theirs), "x")


def growth(report: Any, options: Any) -> None:
    """Without hot columns, for which only small data has room. Each large query is asked once, between small ones."""
    if options.scale <= 1:
        return
    small, large = (os.path.dirname(suites.tpch_at(options.data, s).tables["lineitem"]) for s in (1, options.scale))
    with mock.patch.dict(os.environ, EIDER_HOT_PERCENT="0"), Cluster(workers=2, cores=1) as one, \
            Cluster(workers=2, cores=1) as other:
        tpch.define(one, small)
        tpch.define(other, large)
        around = [(one, small, 3, False), (one, small, 3, True)]
        found = [[tpch.measure(cluster, directory, [n], runs, not options.no_duckdb, cold)[0][n]
                  for cluster, directory, runs, cold in around + [(other, large, 0, True)] + around]
                 for n in range(1, 23)]
    names = ("time", "processor time", "DuckDB's time", "DuckDB's processor time")
    for at, what in enumerate(names[:2 if options.no_duckdb else 4]):
        warm, cold, whole, warm_again, cold_again = (sum(query[step][at] for query in found) for step in range(5))
        for source, base in (("the disk", cold + cold_again), ("memory", warm + warm_again)):
            report.add(f"TPC-H: {what} for a row at SF{options.scale:g}, to SF1 from {source}",
                       whole / options.scale / (base / 2), "x", None if "DuckDB" in what else 1.1)


def planning(report: Any, options: Any) -> None:
    """By the gateway's own clock, in a cluster that has seen the files but not the statements."""
    def planned_ms(sql: str) -> float:
        return float(str((ours("EXPLAIN ANALYZE " + sql)[1] or [])[0][0]).split()[2])

    def sums(count: int, first: int) -> str:
        return f"SELECT {', '.join(f'sum(width + {first + i})' for i in range(count))} FROM hits"

    for suite in (suites.tpch_at(options.data, 1), suites.scans(options.data)):
        with systems.duckdb(suite) as one, systems.eider(suite, pauses=False) as ours:
            for name in suite.tables:
                planned_ms(f"FROM {name} LIMIT 1")
            times = [(planned_ms(sql), planned_ms(sql), 1000 * one(f"DESCRIBE {sql}")[0]) for sql in suite.queries]
            new, known, theirs = (statistics.median(t[at] for t in times) for at in range(3))
            report.add(f"{suite.name}: planning a new statement, median", new, "ms", 2)
            report.add("  the same again", known, "ms", 2)
            report.add("  a new one, to DuckDB's DESCRIBE of it", new / theirs, "x")
            if "hits" in suite.tables:
                few, many = (statistics.median(planned_ms(sums(n, n * k)) for k in range(1, 4)) for n in (90, 900))
                report.add("planning 90 sums", few, "ms")
                report.add("  900 sums, for each one to that", many / few / 10, "x")


def peers(report: Any, options: Any) -> None:
    for suite in [suites.tpch_at(options.data, options.scale)] if options.large_only else all_suites(options):
        with contextlib.ExitStack() as stack:
            asks = {"DuckDB": stack.enter_context(systems.duckdb(suite)),
                    "Eider": stack.enter_context(systems.eider(suite))}
            for kind in options.peers.split(","):
                if python := systems.python_of(kind):
                    asks[kind] = stack.enter_context(systems.peer(suite, python, kind))
            times = contest(suite.queries, asks, min(options.runs, 3))
        for kind in list(asks)[2:]:
            for name, at in (("first", 0), ("third", 2))[:1 + (options.runs >= 3)]:
                both = [(a, b) for a, b in zip(times["Eider"][at], times[kind][at]) if not math.isnan(b)]
                report.add(f"{suite.name}, {name} round: {kind} to Eider (wins {sum(b < a for a, b in both)} of "
                           f"{len(both)})", sum(b for _, b in both) / (sum(a for a, _ in both) or math.nan), "x")


def door_to_command(report: Any, cluster: Any, suite: suites.Suite, door: systems.Ask) -> None:
    times = contest(suite.queries, {"Eider": systems.command_of(cluster, suite), "Eider's door": door}, 5)
    command, through = (sum(repeated(t)) for t in times.values())
    report.add(f"{suite.name} by spark.sql(): to `eider sql`", through / command, "x", 1.05)


def pyspark(report: Any, options: Any) -> None:
    """The same programs by the same package, on Eider and on Apache Spark."""
    python, port, suite = systems.python_of("spark"), free_port(), suites.tpch_at(options.data, 1)
    if python is None:
        return
    with Cluster(workers=2, cores=1, options=["--spark-port", str(port)]) as cluster, \
            systems.peer(suite, python, f"sc://localhost:{port}") as door:
        door_to_command(report, cluster, suite, door)
        report.add("PySpark: a new session, to its first answer",
                   statistics.median(door("session")[0] for _ in range(9)) * 1000, "ms", 100)
        with systems.peer(suite, python, "spark") as spark:
            times = contest([f"frame {n}" for n in range(1, 23)] + [f"pandas {FLIGHTS}"],
                            {"Spark": spark, "Eider": door}, 3)
    theirs, ours = map(repeated, times.values())
    report.add("TPC-H SF1 as DataFrames: Spark to Eider", sum(theirs[:-1]) / sum(ours[:-1]), "x", 5, False)
    report.add("3,000,000 rows to pandas: Spark to Eider", theirs[-1] / ours[-1], "x", 1, False)
    if options.scale > 1:
        suite = suites.tpch_at(options.data, options.scale)
        with Cluster(workers=2, cores=1, options=["--spark-port", str(port)]) as cluster, \
                systems.peer(suite, python, f"sc://localhost:{port}") as door:
            door_to_command(report, cluster, suite, door)
