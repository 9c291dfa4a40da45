"""What kill -9 of the leading one of three masters costs: how long no change is accepted, beside etcd with the same election
timeout (Debian's etcd-server; left out where it is not installed), and how much later a running TPC-H query ends. Parts of
bench/run.py."""
import base64
import contextlib
import http.client
import json
import os
import random
import signal
import ssl
import statistics
import subprocess
import sys
import tempfile
import time

import tpch
from harness import Cluster, wait_until
from machines import Everywhere, wired_machines
from tasks import free_port, wait_for_port

TRIALS = 50
QUERY, QUERY_SCALE, QUERY_TRIALS = 9, 5, 10  # of TPC-H: a few seconds
LOST_TRIALS = 20
ATTEMPT_SECONDS = 0.15  # then another one is asked


def first_write(addresses, attempt):
    """Seconds until one of the addresses takes a write."""
    begin = time.monotonic()
    for number in range(1000):
        with contextlib.suppress(OSError, http.client.HTTPException):
            if attempt(addresses[number % len(addresses)]):
                return time.monotonic() - begin
        time.sleep(0.002)
    sys.exit("bench: no write is taken any more")


def ask(connection, method, path, body, headers):
    try:
        connection.request(method, path, body=body, headers=headers)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def find_leader(cluster):
    """Its pid, and the addresses of the others, when all three are up."""
    def masters():
        done = cluster.cli("master", "list", "-o", "json")
        found = json.loads(done.stdout)["masters"] if done.returncode == 0 else []
        return found if sum(m["state"] == "alive" and m["behind"] < 10 for m in found) == 3 else []
    found = wait_until(masters, 30, "three masters are up")
    leader = next(m for m in found if m["role"] == "leader")
    return (next(p["pid"] for p in cluster.recorded() if p["name"] == leader["name"]),
            [m["address"] for m in found if m is not leader])


def eider_trial(cluster):
    pid, others = find_leader(cluster)
    context = ssl.create_default_context(cafile=cluster.client["ca"])
    context.check_hostname = False

    def attempt(address):
        connection = http.client.HTTPSConnection(address, timeout=ATTEMPT_SECONDS, context=context)
        return ask(connection, "PUT", "/v1/keys/bench", "x",
                   {"Authorization": f"Bearer {cluster.client['token']}"})[0] == 200
    os.kill(pid, signal.SIGKILL)
    return first_write(others, attempt)


class Etcd:
    def __init__(self, home):
        self.ports = [(free_port(), free_port()) for _ in range(3)]
        self.home, self.processes = home, [None] * 3
        for number in range(3):
            self.start(number)
        for client, _ in self.ports:
            wait_for_port(client)

    def start(self, number):
        client, peer = (f"http://127.0.0.1:{p}" for p in self.ports[number])
        cluster = ",".join(f"n{i}=http://127.0.0.1:{peer}" for i, (_, peer) in enumerate(self.ports))
        self.processes[number] = subprocess.Popen(
            ["etcd", "--name", f"n{number}", "--data-dir", f"{self.home}/{number}", "--initial-cluster", cluster,
             "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
             "--initial-advertise-peer-urls", peer, "--heartbeat-interval", "50", "--election-timeout", "300"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def ask(self, port, path, body, timeout):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
        return ask(connection, "POST", path, json.dumps(body), {})

    def leader(self):
        found = []
        for client, _ in self.ports:
            with contextlib.suppress(OSError, ValueError, http.client.HTTPException):
                found.append(json.loads(self.ask(client, "/v3/maintenance/status", {}, 1)[1]))
        ids = [f["header"]["member_id"] for f in found]
        leaders = {f.get("leader") for f in found}
        return ids.index(leaders.pop()) + 1 if len(found) == 3 and len(leaders) == 1 and leaders <= set(ids) else 0

    def trial(self):
        leader = wait_until(self.leader, 30, "three members are up") - 1
        body = {"key": base64.b64encode(b"bench").decode(), "value": base64.b64encode(b"x").decode()}
        others = [client for i, (client, _) in enumerate(self.ports) if i != leader]
        self.processes[leader].kill()
        seconds = first_write(others, lambda port: self.ask(port, "/v3/kv/put", body, ATTEMPT_SECONDS)[0] == 200)
        self.processes[leader].wait()
        self.start(leader)
        return seconds

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()


def leader_killed(report, options):
    trials = TRIALS if options.runs > 3 else 10
    times = {"Eider": [], "etcd": []}
    with Cluster(workers=1, options=("--masters", "3")) as cluster, tempfile.TemporaryDirectory(prefix="eider-") as home:
        etcd = Etcd(home) if os.path.exists("/usr/bin/etcd") else None
        try:
            for _ in range(trials):
                times["Eider"].append(eider_trial(cluster) * 1000)
                if etcd:
                    times["etcd"].append(etcd.trial() * 1000)
        finally:
            if etcd:
                etcd.stop()
    for name, found in times.items():
        if found:
            ours = name == "Eider"
            report.add(f"leader killed to next write, {trials} trials, median: {name}", statistics.median(found), "ms",
                       600 if ours else None, True, (min(found), max(found)))
            report.add(f"leader killed to next write, {trials} trials, longest: {name}", max(found), "ms",
                       1000 if ours else None)
    if not etcd:
        print("  etcd is not installed: left out", file=sys.stderr)


def timed_query(cluster, kill_after=None):
    """(seconds, answer) of the query; after so many of them the leader is killed."""
    pid, _ = find_leader(cluster)
    begin = time.perf_counter()
    with cluster.start("sql", "-o", "csv", tpch.text_of(QUERY)) as command:
        if kill_after is not None:
            time.sleep(kill_after)
            os.kill(pid, signal.SIGKILL)
        answer, errors = command.communicate()
    if command.returncode != 0:
        sys.exit(f"bench: a query fails while masters change: {errors}")
    return time.perf_counter() - begin, answer


def leader_killed_in_query(report, options):
    """Each trial stands between two queries that nothing happens to; their mean is what it would have taken."""
    with Cluster(workers=2, cores=1, options=("--masters", "3")) as cluster:
        directory = os.path.join(options.data, f"sf{min(options.scale, QUERY_SCALE):g}")
        tpch.make_data(directory, min(options.scale, QUERY_SCALE))
        tpch.define(cluster, directory)
        wanted = timed_query(cluster)[1]
        plain, delays = [timed_query(cluster)[0]], []
        for _ in range(QUERY_TRIALS):
            took, answer = timed_query(cluster, plain[-1] * random.uniform(0.3, 0.7))
            if answer != wanted:
                sys.exit("bench: a query across a change of leader has another answer")
            plain.append(timed_query(cluster)[0])
            delays.append((took - (plain[-1] + plain[-2]) / 2) * 1000)
    what = f"leader killed during a query of {statistics.median(plain):.1f} s, {QUERY_TRIALS} trials: its delay, "
    report.add(what + "median", statistics.median(delays), "ms", 600, True, (min(delays), max(delays)))
    report.add(what + "longest", max(delays), "ms", 1000)


def leading_machine_lost(report, options):
    """Three machines with networks of their own, and a job under way. The one that leads is cut off, and all on it killed."""
    trials, times = (LOST_TRIALS if options.runs > 3 else 4), []
    with wired_machines(3) as (first, *others):
        cluster = Everywhere(first, *others)
        for number in range(trials):
            machine = others[number % 2]
            cluster.lead(machine)
            job = first.cli("job", "submit", "SELECT sum(hash(x)) AS s FROM range(100000000000) t(x)").stdout.strip()
            wait_until(lambda: '"running"' in first.cli("job", "show", job, "-o", "json").stdout, 20, "the job runs")
            begin = time.monotonic()
            machine.power_off()
            done = first.cli("sql", "-o", "csv", "SELECT 42 AS a")
            times.append((time.monotonic() - begin) * 1000)
            if done.stdout != "a\n42\n":
                sys.exit(f"bench: no query is answered any more: {done.stderr}")
            first.cli("job", "cancel", job)
            machine.plug("up")
            cluster.start(machine)
    what = f"leading machine of three lost to the next answer, {trials} trials: "
    report.add(what + "median", statistics.median(times), "ms", 1000, True, (min(times), max(times)))
    report.add(what + "longest", max(times), "ms")
