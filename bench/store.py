"""Part of bench/run.py: the replicated store beside plain files on the same disk."""
import os
import statistics
import tempfile
import time
from typing import Any, Callable, Dict

from harness import Cluster, oracle_run, run

SMALL_FILES = 10000


def store(report: Any, options: Any) -> None:
    with Cluster(workers=3, cores=1) as cluster, tempfile.TemporaryDirectory() as here:
        def eider(*words: str) -> None:
            done = cluster.cli(*words, timeout=600)
            assert done.returncode == 0, done.stderr

        def seconds(call: Callable[[], Any]) -> float:
            os.sync()
            begin = time.monotonic()
            call()
            return time.monotonic() - begin

        def ratio(what: str, ours: Callable[[], Any], plain: Callable[[], Any], goal: float, runs: int) -> None:
            report.add(what, statistics.median(seconds(ours) / seconds(plain) for _ in range(runs)), "x", goal)

        def copy(script: str) -> Callable[[], Any]:
            return lambda: run(["sh", "-c", script], cwd=here, timeout=600)

        eider("store", "create")
        oracle_run(f"COPY (SELECT hash(range) AS a, hash(-range) AS b FROM range(62000000)) TO '{here}/big.parquet'")
        ratio("store: put of 1 GB to three times cp and fsync",
              lambda: eider("hadoop", "fs", "-put", "-f", f"{here}/big.parquet", "/"),
              copy("for i in 1 2 3; do rm -f $i; cp --reflink=never big.parquet $i; sync $i; done"), 1.3, 3)
        ratio("store: get of 1 GB to cp", lambda: eider("hadoop", "fs", "-get", "-f", "/big.parquet", f"{here}/2"),
              copy("rm 1; cp --reflink=never big.parquet 1"), 1.5, 3)
        asks: Dict[str, Callable[[], None]] = {
            "stored": lambda: eider("sql", "SELECT max(a), min(b) + 1 FROM 'hdfs:///big.parquet' WHERE a % 3 = 0"),
            "plain": lambda: eider("sql", f"SELECT max(a), min(b) + 1 FROM '{here}/big.parquet' WHERE a % 3 = 0")}
        for ask in list(asks.values()) * 2:
            ask()
        ratio("store: a query to the same over a plain file", asks["stored"], asks["plain"], 1.03, 5)
        os.mkdir(f"{here}/small")
        for i in range(SMALL_FILES):
            with open(f"{here}/small/{i}", "wb") as f:
                f.write(os.urandom(1000))
        report.add("store: small files put",
                   SMALL_FILES / seconds(lambda: eider("hadoop", "fs", "-put", f"{here}/small", "/")), "/s", 500, False)
