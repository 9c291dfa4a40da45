"""Parts of bench/run.py: queries when a worker dies, over slow cables, and from many clients at once."""
import contextlib
import os
import signal
import statistics
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import suites
import systems
from harness import Cluster, run, wait_until
from machines import tokens, wired_machines
from oracle import Gateway
from speed import agree, contest, repeated

CLIENTS, CROWD_SECONDS = 50, 5
SMALL = "SELECT o_orderpriority, count(*), sum(o_totalprice) FROM orders WHERE o_custkey % 1000 = {} GROUP BY 1"


def worker_killed(report: Any, options: Any) -> None:
    """Without hot columns: they would go with the worker, and make the runs around it unlike."""
    suite, costs = suites.tpch_at(options.data, options.scale), []
    with mock.patch.dict(os.environ, EIDER_HOT_PERCENT="0"), Cluster(workers=2, cores=1) as cluster:
        ask, query = systems.command_of(cluster, suite), suite.queries[8]
        ask(query)
        for _ in range(options.runs):
            plain, wanted = ask(query)
            threading.Timer(plain / 2, os.kill, (cluster.pids("worker")[0], signal.SIGKILL)).start()
            took, rows = ask(query)
            if rows != wanted:
                sys.exit("bench: a query that lost a worker has another answer")
            costs.append((took / plain - 1) * 100)
    report.add(f"{suite.name} query 9, one of two workers killed: costs", statistics.median(costs), "%", 20, True,
               (min(costs), max(costs)))


def cables(report: Any, options: Any) -> None:
    """The machines share this one's cores, so four are no faster than two: it shows what the network costs."""
    suite = suites.tpch_at(options.data, 1)
    with wired_machines(4) as all_of_them, systems.duckdb(suite) as one:
        first = all_of_them[0]
        for machine in all_of_them:
            done = run(machine.network.enter + "tc qdisc add dev eth0 root tbf rate 1gbit burst 256k limit 8m".split())
            if done.returncode != 0:
                print(f"  cables are left out: {done.stderr.strip()}", file=sys.stderr)
                return
        token = tokens(first.cli("cluster", "init", "--address", first.address, "--cores", "1").stdout)[1]
        for count in (1, 2, 4):
            for machine in all_of_them[count // 2 or 1:count]:
                machine.start("worker", token, "--host-id", machine.address)
            wait_until(lambda: first.cli("node", "list").stdout.count("alive") == count, 20, "the workers are there")
            ask = systems.command_of(first, suite, first.program)
            times = contest(suite.queries, {"DuckDB": one, "Eider": ask}, 3)
            theirs, ours = (sum(repeated(t)) for t in times.values())
            report.add(f"TPC-H SF1, {count} x 1 core at 1 Gbit/s: to an open DuckDB", ours / theirs, "x")


def crowd(report: Any, options: Any) -> None:
    """No two queries are the same."""
    suite, python = suites.tpch_at(options.data, 1), systems.python_of("duckdb")
    if python is None:
        return

    def client(number: int) -> int:
        count = 0
        with contextlib.closing(Gateway(cluster.client)) as gateway:
            while time.monotonic() < begin + CROWD_SECONDS:
                gateway.ask(SMALL.format(f"{number} + {count} + {len(ratios)}"))
                count += 1
        return count
    ratios: list[float] = []
    with Cluster(workers=2, cores=1) as cluster, systems.peer(suite, python, "duckdb") as one, \
            ThreadPoolExecutor(CLIENTS) as pool:
        if not agree(systems.command_of(cluster, suite)(SMALL.format(1))[1], one(SMALL.format(1))[1] or []):
            sys.exit("bench: the small query has another answer")
        for _ in range(3):
            begin = time.monotonic()
            counts = list(pool.map(client, range(CLIENTS)))
            took = time.monotonic() - begin
            ratios.append(one(f"crowd {CLIENTS} {sum(counts)} {SMALL}")[0] / took)
    report.add(f"{CLIENTS} clients: queries a second, to one DuckDB's", statistics.median(ratios), "x", 1.5, False,
               (min(ratios), max(ratios)))
    report.add(f"{CLIENTS} clients: the least served one, to the mean", min(counts) / statistics.mean(counts), "x")
