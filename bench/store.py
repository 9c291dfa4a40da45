"""Part of bench/run.py: the replicated store beside plain files on the same disk."""
import glob
import os
import signal
import statistics
import sys
import tempfile
import time
from typing import Any, Callable, Dict, Optional
from unittest import mock

from harness import Cluster, oracle_run, run, wait_until

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests", "clients"))
from hdfs_servers import JARS, hdfs, shell  # noqa: E402

SMALL_FILES = 10000


def store(report: Any, options: Any) -> None:
    """Without hot columns: a query has to read its file."""
    with mock.patch.dict(os.environ, EIDER_HOT_PERCENT="0"), Cluster(workers=3, cores=1) as cluster, \
            tempfile.TemporaryDirectory() as here:
        def eider(*words: str, env: Optional[Dict[str, str]] = None) -> None:
            done = cluster.cli(*words, timeout=600, env=env)
            assert done.returncode == 0, done.stderr

        def clear(*stored: str) -> None:
            """Both sides make new files: to replace one costs a flush, and pages that are not free yet."""
            run(["rm", "-f", "1", "2", "3"], cwd=here, timeout=600)
            for path in stored:
                eider("hadoop", "fs", "-rm", "-f", "-skipTrash", path)
                wait_until(lambda: not any(w["blocks"] for w in cluster.rest("GET", "/v1/store")[1]["workers"]),
                           200, "the blocks are removed")

        def seconds(call: Callable[[], Any], before: Callable[[], Any] = lambda: None) -> float:
            before()
            os.sync()
            begin = time.monotonic()
            call()
            return time.monotonic() - begin

        def ratio(what: str, ours: Callable[[], Any], plain: Callable[[], Any], goal: Optional[float], runs: int,
                  before: Callable[[], Any] = lambda: None) -> None:
            ratios = [seconds(ours, before) / seconds(plain, before) for _ in range(runs)]
            report.add(what, statistics.median(ratios), "x", goal, spread=(min(ratios), max(ratios)))

        def copy(script: str) -> Callable[[], Any]:
            return lambda: run(["sh", "-c", script], cwd=here, timeout=600)

        eider("store", "create")
        oracle_run(f"COPY (SELECT hash(range) AS a, hash(-range) AS b FROM range(62000000)) TO '{here}/big.parquet'")
        thrice = copy("for i in 1 2 3; do cp --reflink=never big.parquet $i; sync $i; done")
        ratio("store: put of 1 GB to three times cp and fsync",
              lambda: eider("hadoop", "fs", "-put", f"{here}/big.parquet", "/"), thrice, 1.3, 3,
              lambda: clear("/big.parquet"))
        guest = cluster.person("guest")[0]
        ratio("store: the same with each copy through TLS",
              lambda: eider("hadoop", "fs", "-put", f"{here}/big.parquet", "big", env=guest), thrice, None, 3,
              lambda: clear("/user/guest/big"))
        eider("hadoop", "fs", "-put", "-f", f"{here}/big.parquet", "/")
        ratio("store: get of 1 GB to cp", lambda: eider("hadoop", "fs", "-get", "/big.parquet", f"{here}/2"),
              copy("cp --reflink=never big.parquet 1"), 1.5, 5, clear)
        asks: Dict[str, Callable[[], None]] = {
            "stored": lambda: eider("sql", "SELECT max(a), min(b) + 1 FROM 'hdfs:///big.parquet' WHERE a % 3 = 0"),
            "plain": lambda: eider("sql", f"SELECT max(a), min(b) + 1 FROM '{here}/big.parquet' WHERE a % 3 = 0")}
        for ask in list(asks.values()) * 2:
            ask()
        ratio("store: a query to the same over a plain file", asks["stored"], asks["plain"], 1.03, 21)
        os.mkdir(f"{here}/small")
        for i in range(SMALL_FILES):
            with open(f"{here}/small/{i}", "wb") as f:
                f.write(os.urandom(1000))
        report.add("store: small files put",
                   SMALL_FILES / seconds(lambda: eider("hadoop", "fs", "-put", f"{here}/small", "/")), "/s", 500, False)
        if os.path.isdir(JARS):
            os.mkdir(f"{here}/few")
            for i in range(SMALL_FILES // 20):
                os.rename(f"{here}/small/{i}", f"{here}/few/{i}")
            with hdfs(3) as (theirs, _):
                for what, words in (("put of 1 GB", ("-put", f"{here}/big.parquet", "{}/again")),
                                    ("get of 1 GB", ("-get", "{}/again", f"{here}/2")),
                                    ("put of 500 small files", ("-put", f"{here}/few", "{}/few"))):
                    took = seconds(lambda: shell(*(word.format(theirs) for word in words)).check_returncode(), clear)
                    ours = seconds(lambda: eider("hadoop", "fs", *(word.format("") for word in words)), clear)
                    report.add(f"store: {what}, HDFS to Eider", took / ours, "x")


def store_repair(report: Any, options: Any) -> None:
    """A frozen worker stands for a lost machine. Copies are ordered at once, without the usual minute."""
    with Cluster(workers=4, cores=1) as cluster, tempfile.TemporaryDirectory() as here:
        def health() -> Any:
            return cluster.rest("GET", "/v1/store")[1]
        run(["sh", "-c", "head -c 1G /dev/urandom | split -b 64M"], cwd=here, timeout=600)
        assert (
            cluster.cli("store", "create").returncode
            == cluster.cli("hadoop", "fs", "-put", here, "/", timeout=600).returncode
            == 0
        )
        worker = max(health()["workers"], key=lambda w: int(w["bytes"]))
        pid = next(p["pid"] for p in cluster.processes("worker") if p["name"] == worker["name"])
        os.sync()
        begin = time.monotonic()
        run(["sh", "-c", 'for f; do cp --reflink=never $f $f.copy; sync $f.copy; done', "-",
             *glob.glob(here + "/*")[:worker["blocks"]]], timeout=600)
        plain, begin = time.monotonic() - begin, time.monotonic()
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_until(lambda: health()["owed"] > 0, 20, "it is missed")
            noticed = time.monotonic()
            cluster.rest("POST", "/v1/store/balance", {})
            wait_until(lambda: health()["owed"] == 0, 200, "its blocks are copied")
        finally:
            os.kill(pid, signal.SIGCONT)
        report.add("store: a silent worker is missed after", noticed - begin, "s", 5.1)
        report.add("store: its blocks copied again, to cp and fsync", (time.monotonic() - noticed) / plain, "x")
