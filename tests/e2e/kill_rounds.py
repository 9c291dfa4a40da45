#!/usr/bin/env python3
"""Shuffle-heavy queries while processes of the cluster are killed, paused and cut off at random;
every answer is compared with one DuckDB's, and at the end nothing may be left. Cut off means: its
connections are reset, or (as root, in a network namespace) its packets vanish, one way or both.

usage: kill_rounds.py [ROUNDS] [SEED] [CLUSTERS]   (EIDER_KILL_ROUNDS, EIDER_KILL_SEED; the seed is printed)

The rounds are shared out to so many clusters side by side (default 2, 1 under a sanitizer): much of a
round is waiting for what was killed to come back.

A query may fail in two ways only: the gateway that served it was killed (exit code 3, then it is
asked again), or its rows were being streamed while their files were lost. Both are counted."""
import collections
import contextlib
import os
import random
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

FEW = bool(os.environ.get("EIDER_SANITIZED"))
for name, value in (("EIDER_TEST_BROADCAST_LIMIT_BYTES", "20000"),
                    ("EIDER_TEST_SPLIT_BYTES", "80000" if FEW else "400000"),
                    ("EIDER_TEST_PARTITION_ROWS", "1000" if FEW else "5000")):
    os.environ.setdefault(name, value)

import data  # noqa: E402
from harness import (SLOWER, Cluster, Skip, alive, one_sentence, oracle, own_network, parse_csv,  # noqa: E402
                     run, same_rows, silence, temporary, wait_until)

os.environ["EIDER_RECALL_MB"] = "0"  # each round has work to lose
ROWS = 20000 if FEW else 200000
ANSWER_SECONDS = min(60 * SLOWER, 150)
FAULTS = ("executor", "executor", "executor", "worker", "worker", "all executors", "all workers",
          "pause executor", "pause worker", "pause master", "pause gateway", "cut worker", "cut worker",
          "silence worker", "silence worker", "silence gateway", "master", "gateway", "cut gateway")
OWN_NETWORK = False  # packets can be made to vanish


def queries(files):
    e, c, d = (f"'{files[n]}'" for n in ("events.parquet", "events.csv", "dim.csv"))
    return [
        f"SELECT g, k, count(*) AS n, sum(length(md5(s || id))) AS w FROM {e} GROUP BY g, k",
        f"SELECT id % 5000 AS b, count(*) AS n, max(md5(s)) AS h, sum(m) AS m FROM {e} GROUP BY b",
        f"SELECT a.g, count(*) AS n, sum(b.id) AS s FROM {e} a JOIN {e} b ON a.id = b.id + 1 GROUP BY a.g",
        f"SELECT k, count(DISTINCT s) AS n, min(day) AS d FROM {e} GROUP BY k",
        f"SELECT a.k, count(*) AS n, sum(b.d) AS d FROM {e} a JOIN {c} b USING (id) WHERE a.flag GROUP BY a.k",
        f"SELECT n, count(*) AS c FROM (SELECT id % 9000 AS u, count(*) AS n FROM {c} GROUP BY u) x GROUP BY n",
        f"ORDERED:SELECT id, s, d FROM {e} ORDER BY d DESC, id LIMIT 3000",
        f"SELECT x.g, x.n, d.name FROM (SELECT g, count(*) AS n FROM {e} GROUP BY g) x JOIN {d} d USING (g)",
        f"SELECT id, s, d FROM {e} WHERE id % 11 = 0",
    ]


class Trouble:
    """Does harm to a cluster, driven by a seed."""

    def __init__(self, cluster, dice):
        self.cluster, self.dice, self.done = cluster, dice, collections.Counter()
        self.paused, self.silenced = [], []
        self.rules = 1000 + dice.randrange(20000)
        self.killed_gateway = False

    def pick(self, role):
        found = self.cluster.executors() if role == "executor" else self.cluster.recorded_pids(role)
        return self.dice.choice([p for p in found if alive(p)] or [0])

    def kill(self, pids):
        for pid in pids:
            if pid > 0:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)

    def pause(self, pid, seconds):
        if pid <= 0:
            return
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)
            timer = threading.Timer(seconds, self.go_on, (pid,))
            timer.start()
            self.paused.append((timer, pid))

    @staticmethod
    def go_on(pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)

    def links(self, role):
        """(port of its own, the master's) of each connection of a process to the master."""
        pid, found = self.pick(role), []
        for entry in self.cluster.recorded():
            if entry["role"] == "master":
                port = entry["ports"]["rpc"]
                listing = run(["ss", "-tnpH", "dport", "=", str(port)]).stdout
                found += [(int(line.split()[3].rsplit(":", 1)[1]), port) for line in listing.splitlines()
                          if f"pid={pid}," in line]
        return found

    def cut(self, role):
        """Resets every TCP connection of a process with the master."""
        for own, master in self.links(role):
            run(["ss", "-K", "sport", "=", str(own), "dport", "=", str(master)])

    def silence(self, role):
        """What it sends to the master, or is sent by it, or both, is lost for a while."""
        ways = self.dice.choice((("sport",), ("dport",), ("sport", "dport")))
        seconds = 0.3 + self.dice.random() * (1.5 if self.dice.random() < 0.8 else 7)
        for own, _ in self.links(role):
            for way in ways:
                self.rules += 1
                end = silence(own, way, self.rules)
                timer = threading.Timer(seconds, end)
                timer.start()
                self.silenced.append((timer, end))

    def strike(self):
        kind = self.dice.choice(FAULTS)
        self.done[kind] += 1
        if kind == "all executors":
            self.kill(self.cluster.executors())
        elif kind == "all workers":
            self.kill(self.cluster.recorded_pids("worker"))
        elif kind.startswith("pause "):
            longest = 3 if self.dice.random() < 0.8 else 8
            self.pause(self.pick(kind[6:]), 0.3 + self.dice.random() * longest)
        elif kind.startswith("silence ") and OWN_NETWORK:
            self.silence(kind[8:])
        elif kind.startswith(("cut ", "silence ")):
            self.cut(kind.split()[1])
        else:
            self.killed_gateway |= kind == "gateway"
            self.kill([self.pick(kind)])
        return kind

    def settle(self):
        for timer, pid in self.paused:
            timer.cancel()
            self.go_on(pid)
        for timer, end in self.silenced:
            timer.cancel()
            end()
        self.paused, self.silenced = [], []


def ask(cluster, query):
    return cluster.start("sql", "-o", "csv", query)


def finish(process, query):
    """(rows, None), or (None, sentence) of a query that failed."""
    try:
        out, err = process.communicate(timeout=ANSWER_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.communicate()
        raise AssertionError(f"no answer within {ANSWER_SECONDS} s: {query}") from None
    if process.returncode == 0:
        return parse_csv(out)[1:], None
    return None, f"{process.returncode}: {one_sentence(err)}"


def check(rows, wanted, query, ordered):
    difference = same_rows(rows, wanted, ordered)
    assert difference is None, f"wrong answer: {difference}\n{query}"


def one_round(cluster, trouble, dice, wanted):
    """Two queries at once, one to three strikes; returns what struck and what failed."""
    trouble.killed_gateway = False
    chosen = [dice.choice(list(wanted)) for _ in range(2)]
    running = [ask(cluster, q.removeprefix("ORDERED:")) for q in chosen]
    struck = []
    for _ in range(dice.choice((1, 1, 2, 3))):
        time.sleep(dice.random() * 0.5 * SLOWER)
        struck.append(trouble.strike())
    failures = []
    for process, query in zip(running, chosen):
        ordered, sql = query.startswith("ORDERED:"), query.removeprefix("ORDERED:")
        rows, failure = finish(process, sql)
        if failure is not None:
            assert failure.startswith("3:") and trouble.killed_gateway, \
                f"a query failed after {struck}: {failure}\n{sql}"
            failures.append(failure)
            trouble.settle()
            wait_for_gateway(cluster)
            rows, failure = finish(ask(cluster, sql), sql)
            assert failure is None, f"asked again after {struck}: {failure}\n{sql}"
        check(rows, wanted[query], sql, ordered)
    trouble.settle()
    if trouble.killed_gateway:
        wait_for_gateway(cluster)
    return struck, failures


def ran_again(cluster):
    """How many attempts of the newest two jobs were in vain, as far as a master remembers."""
    again = 0
    with contextlib.suppress(OSError, KeyError, TypeError, ValueError):
        for job in cluster.rest("GET", "/v1/jobs?limit=2")[1]["jobs"]:
            again += sum(s["retries"] for s in cluster.rest("GET", f"/v1/jobs/{job['id']}")[1]["stages"])
    return again


def wait_for_gateway(cluster):
    wait_until(lambda: cluster.cli("sql", "-o", "csv", "SELECT 42 AS a").stdout == "a\n42\n", 20,
               "the gateway answers again")


def whole(cluster, workers):
    """Every process is there again and the master knows it."""
    def check_workers():
        done = cluster.cli("status", "-o", "json")
        if done.returncode != 0:
            return False
        found = cluster.processes("worker")
        return sum(p["state"] == "alive" for p in found) == workers and all(alive(p["pid"]) for p in found)
    wait_until(check_workers, 20, f"{workers} workers are up")


def one_cluster(rounds, seed, wanted, workers=3):
    """Rounds on a cluster of their own; returns (answers, refused, attempts in vain, faults)."""
    dice, refused, again = random.Random(seed), 0, 0
    with Cluster(workers=workers) as cluster:
        trouble = Trouble(cluster, dice)
        plans = [cluster.cli("explain", q.removeprefix("ORDERED:")).stdout for q in wanted]
        hashed = sum("partitions by hash of" in plan for plan in plans)
        assert hashed >= 4, f"only {hashed} of {len(plans)} queries shuffle: the test proves little"
        try:
            for number in range(1, rounds + 1):
                started = time.monotonic()
                struck, failures = one_round(cluster, trouble, dice, wanted)
                cluster.note_processes()
                refused += len(failures)
                again += ran_again(cluster)
                print(f"seed {seed} round {number}: {time.monotonic() - started:.1f} s, {', '.join(struck)}"
                      f"{'; ' + '; '.join(failures) if failures else ''}", flush=True)
            whole(cluster, workers)
            cluster.wait_no_task_files(10)
        finally:
            trouble.settle()
    return 2 * rounds, refused, again, trouble.done


def kill_rounds(rounds, seed, clusters, directory=None):
    global OWN_NETWORK
    try:
        own_network()
        OWN_NETWORK = True
    except Skip as reason:
        print(f"packets cannot be made to vanish ({reason}): connections are reset instead")
    print(f"kill rounds: {rounds} rounds on {clusters} clusters, seed {seed}", flush=True)
    files, begin = data.make(directory or temporary(), ROWS), time.monotonic()
    wanted = {q: oracle(q.removeprefix("ORDERED:"))[1] for q in queries(files)}
    shares = [rounds // clusters + (i < rounds % clusters) for i in range(clusters)]
    with ThreadPoolExecutor(clusters) as pool:
        running = [pool.submit(one_cluster, n, seed + i, wanted) for i, n in enumerate(shares) if n > 0]
    results = [r.result() for r in running]
    faults = sum((r[3] for r in results), collections.Counter())
    print(f"{sum(r[0] for r in results)} answers, {sum(r[1] for r in results)} of them at the second time of asking, "
          f"{sum(r[2] for r in results)} attempts in vain, after {sum(faults.values())} faults in {time.monotonic() - begin:.0f} s: "
          + ", ".join(f"{k} {n}" for k, n in sorted(faults.items())), flush=True)


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the cluster is stopped
    number = sys.argv[1] if len(sys.argv) > 1 else os.environ.get("EIDER_KILL_ROUNDS", "50")
    seed = sys.argv[2] if len(sys.argv) > 2 else os.environ.get("EIDER_KILL_SEED")
    seed = int(seed) if seed else time.time_ns() % 1000000
    clusters = int(sys.argv[3]) if len(sys.argv) > 3 else 1 if FEW else 2
    try:
        kill_rounds(int(number), seed, clusters)
    except AssertionError as error:
        print(f"     {error}\nFAIL {number} rounds of seed {seed}")
        return 1
    print(f"ok {number} rounds of seed {seed}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
