"""A part of bench/run.py: TPC-H's lineitem as ORC, beside Parquet and beside Spark. Both read Spark's files."""
import statistics
import tempfile
from typing import Any

import suites
import systems
from harness import Cluster
from inference import forget
from test_zookeeper import free_port

QUERIES = {
    "scan": "SELECT l_shipmode, string(sum(l_quantity)), string(max(l_shipdate)), max(l_comment) FROM {}.`{}` "
            "GROUP BY 1 ORDER BY 1",
    "lookup": "SELECT l_comment FROM {}.`{}` WHERE l_orderkey = 3000001 ORDER BY 1"}
ROUNDS = 3


def read(ask: Any, query: str, form: str, home: str) -> tuple[float, Any]:
    results = []
    for _ in range(ROUNDS):
        forget(f"{home}/{form}")
        results.append(ask(query.format(form, f"{home}/{form}")))
    return statistics.median(seconds for seconds, _ in results), results[0][1]


def formats(report: Any, options: Any) -> None:
    python, port = systems.python_of("spark"), free_port()
    if python is None:
        return
    suite = suites.Suite("formats", {"lineitem": suites.tpch_at(options.data, 1).tables["lineitem"]}, [])
    with Cluster(workers=2, cores=1, options=["--spark-port", str(port)]), tempfile.TemporaryDirectory() as home, \
            systems.peer(suite, python, f"sc://localhost:{port}") as eider, \
            systems.peer(suite, python, "spark") as spark:
        spark(f"save parquet {home}/parquet")
        writes = [spark(f"save orc {home}/orc"), eider(f"save orc {home}/our/orc"), eider(f"save parquet {home}/our/p")]
        measured = {"write": writes}
        for name, query in QUERIES.items():
            measured[name] = [read(ask, query, form, home)
                              for ask, form in ((spark, "orc"), (eider, "orc"), (eider, "parquet"))]
            assert spark(query.format("orc", f"{home}/our/orc"))[1] == measured[name][0][1], name
    for name, ((theirs, wanted), (ours, rows), (parquet, _)) in measured.items():
        assert rows is not None and rows == wanted, f"{name}: {rows} instead of {wanted}"
        report.add(f"ORC {name}: Spark to Eider", theirs / ours, "x", 2, False)
        report.add(f"ORC {name}: ORC to Parquet", ours / parquet, "x")
