#!/usr/bin/python3
"""The longest turn of the masters' loops, and the elections, for each kind of request at the documented limits.

usage: turns.py [--scale FRACTION] [PART ...]

Each part fills a new cluster of three masters and checks every answer. Exits with 1 after an election."""
import argparse
import contextlib
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "e2e"))
from flat import ETCDCTL, encode, free_ports, wait_for_port  # noqa: E402
from harness import Cluster, wait_until  # noqa: E402
from test_masters import masters, whole  # noqa: E402

PATIENCE_S = 600
TURN = r'longest_turn_seconds\{clock="(\w+)",window="(\w+)"\} (\S+)'
ALL = {"key": encode("k/"), "range_end": encode("k0")}
MAPS = "/api/v1/namespaces/big/configmaps"


class Masters:
    def __init__(self, cluster: Any, ports: dict[str, int], scale: float, measures: bool) -> None:
        self.cluster, self.ports, self.scale, self.measures, self.elections = cluster, ports, scale, measures, 0
        self.members = sorted(masters(cluster), key=lambda m: bool(m["role"] != "leader"))
        self.tls = ssl.create_default_context(cafile=cluster.client["ca"])
        self.tls.check_hostname = False
        self.term = 0.0
        self.turns: dict[int, dict[tuple[str, str], float]] = {}
        self.headers = {"Authorization": "Bearer " + cluster.client["token"]}

    def count(self, full: int) -> int:
        return max(int(full * self.scale), 2)

    def connect(self, api: str, member: int = 0) -> HTTPConnection:
        if api == "rest":
            return HTTPSConnection(self.members[member]["address"], context=self.tls, timeout=PATIENCE_S)
        return HTTPConnection("127.0.0.1", self.ports[api], timeout=PATIENCE_S)

    def send(self, api: str, method: str, path: str, body: Any = None, **headers: str) -> HTTPConnection:
        connection = self.connect(api)
        connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body, self.headers | headers)
        return connection

    def ask(self, api: str, method: str, path: str, body: Any = None, **headers: str) -> bytes:
        return answer(self.send(api, method, path, body, **headers))

    def etcd(self, path: str, **request: Any) -> Any:
        return json.loads(self.ask("etcd", "POST", "/v3/" + path, request))

    def load(self, api: str, method: str, path: str, count: int, body: Callable[[int], Any]) -> None:
        def client(first: int) -> None:
            with contextlib.closing(self.connect(api)) as connection:
                for number in range(first, count, 16):
                    connection.request(method, path, json.dumps(body(number)).encode(), self.headers)
                    checked(connection.getresponse()).read()
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(client, range(16)))

    def sample(self) -> list[list[float]]:
        """The longest recent turn by both clocks, and the term, of each master that answers."""
        found = []
        for member in range(3):
            with contextlib.suppress(OSError, HTTPException):
                connection = self.connect("rest", member)
                connection.request("GET", "/metrics", headers=self.headers)
                text = answer(connection).decode()
                turns = {(clock, window): float(value) for clock, window, value in re.findall(TURN, text)}
                before, self.turns[member] = self.turns.get(member, turns), turns
                # A turn that delays this request may have left the short window, but raises the long one.
                found.append([turns[clock, "1m" if turns[clock, "1m"] > before[clock, "1m"] else "1s"]
                              for clock in ("wall", "cpu")])
                found[-1].append(float(re.findall(r"\neider_master_term (\S+)", text)[0]))
        return found

    @contextlib.contextmanager
    def measure(self, what: str) -> Iterator[None]:
        if not self.measures:
            yield
            return
        time.sleep(2)  # earlier turns leave the window
        samples, done, start = self.sample(), threading.Event(), time.monotonic()

        def poll() -> None:
            while not done.wait(0.5):
                samples.extend(self.sample())
        threading.Thread(target=poll, daemon=True).start()
        try:
            yield
            seconds = time.monotonic() - start
            time.sleep(0.7)
            self.ask("rest", "PUT", "/v1/keys/filler", "x")  # returns when a follower has applied the request too
        finally:
            done.set()
        wall, cpu, terms = zip(*samples, *self.sample())
        elections = int(max(terms) - (self.term or min(terms)))  # also those since the last request
        self.term = max(terms)
        self.elections += elections
        print(f"| {what} | {seconds:.1f} | {max(wall) * 1000:,.0f} | {max(cpu) * 1000:,.0f} | {elections} |",
              flush=True)


def checked(response: HTTPResponse) -> HTTPResponse:
    assert response.status < 300, (response.status, response.read())
    return response


def answer(connection: HTTPConnection) -> bytes:
    with contextlib.closing(connection):
        return checked(connection.getresponse()).read()


def expect(stream: HTTPResponse, text: bytes, count: int) -> None:
    while count > 0:
        line = stream.readline()
        assert text in line, line[:300]
        count -= line.count(text)
    assert count == 0


def slowly(condition: Callable[[], bool], seconds: float, what: str) -> None:
    def check() -> bool:
        time.sleep(seconds)
        return condition()
    wait_until(check, PATIENCE_S, what)


def batches(count: int, size: int) -> Iterable[range]:
    return (range(first, min(first + size, count)) for first in range(0, count, size))


def key(number: int) -> str:
    return str(encode(f"k/{number:07}"))


def put_keys(m: Masters, count: int, lease: Callable[[int], int]) -> None:
    ranges, value = list(batches(count, 125)), encode("v" * 50)
    m.load("etcd", "POST", "/v3/kv/txn", len(ranges), lambda i: {"success": [
        {"request_put": {"key": key(n), "value": value, "lease": lease(n)}} for n in ranges[i]]})


def flat_keys(m: Masters) -> None:
    count = m.count(1_000_000)
    m.etcd("lease/grant", ID=1, TTL=9999)
    with m.measure(f"etcd: put {count:,} keys"):
        put_keys(m, count, lambda n: n % 2)
    with m.measure("etcd: 100 pages"):
        for first in range(0, count, count // 100):
            assert int(m.etcd("kv/range", **ALL | {"key": key(first)}, limit=100)["count"]) == count - first
    with m.measure("etcd: get all, sorted, by gRPC"):
        command = [ETCDCTL, f"--endpoints=127.0.0.1:{m.ports['etcd']}", f"--command-timeout={PATIENCE_S}s",
                   "--dial-timeout=60s", "get", "--prefix", "k/", "--order=DESCEND", "-w", "protobuf"]
        assert subprocess.check_output(command).count(b"v" * 50) == count
    with m.measure("etcd: get all, as JSON"):
        assert m.ask("etcd", "POST", "/v3/kv/range", ALL).count(b'"key"') == count
    compare = ALL | {"result": "GREATER", "version": 0}
    with m.measure("etcd: compare all 16 times, and read"):
        assert m.etcd("kv/txn", compare=[compare] * 16, success=[{"request_range": {"key": key(0)}}])["succeeded"]
    with m.measure("etcd: compare all 4 times, and write"):
        done = m.etcd("kv/txn", compare=[compare] * 4, success=[{"request_put": {"key": key(0)}}])
    with m.measure("etcd: the keys of a lease"):
        assert len(m.etcd("lease/timetolive", ID=1, keys=True)["keys"]) == count // 2
    with m.measure("Consul: 500 blocking queries on all keys"):
        path = f"/v1/kv/k/?recurse&index={done['header']['revision']}"
        first_query, *others = [m.send("consul", "GET", path) for _ in range(m.count(500))]
        m.ask("consul", "GET", "/v1/kv/k/0000000")
        for connection in others:
            connection.close()
    with m.measure("Consul: get all"):
        m.ask("consul", "PUT", "/v1/kv/k/0000000", "x")
        assert answer(first_query).count(b'"Key"') == count
    with m.measure("REST: flat keys"):
        assert m.ask("rest", "GET", "/v1/flat-keys?prefix=k/&limit=10000").count(b'"cursor"') == min(count, 10000)
    if m.measures:
        snapshot(m)
    with m.measure("etcd: revoke a lease with half of the keys"):
        m.etcd("lease/revoke", ID=1)
    with m.measure("etcd: delete the rest"):
        assert int(m.etcd("kv/deleterange", **ALL)["deleted"]) == count // 2
    with m.measure("etcd: compact"):
        m.etcd("kv/put", key=key(0))
        m.etcd("kv/compaction", revision=m.etcd("kv/put", key=key(0))["header"]["revision"])


def snapshot(m: Masters) -> None:
    """A follower misses so many entries that it needs the whole state."""
    pid = next(p["pid"] for p in m.cluster.recorded() if p["name"] == m.members[2]["name"])
    with m.measure("Raft: take a snapshot and send it to a follower that was stopped"):
        os.kill(pid, signal.SIGSTOP)
        try:
            with contextlib.closing(m.connect("rest")) as connection:
                for _ in range(13000):
                    connection.request("PUT", "/v1/keys/filler", b"x", m.headers)
                    checked(connection.getresponse()).read()
        finally:
            os.kill(pid, signal.SIGCONT)
        slowly(lambda: all(x["behind"] == 0 for x in masters(m.cluster)), 1, "it catches up")


def watchers(m: Masters) -> None:
    count = m.count(100_000)
    with m.measure(f"etcd: create {count:,} range watchers"):
        streams = []
        for numbers in batches(count, 5000):  # half of them watch a range of their own, and half the same one
            ranges = [(key(n // 2), key(n // 2 + 1)) if n % 2 else (encode("a"), encode("b")) for n in numbers]
            body = "".join(json.dumps({"create_request": {"key": a, "range_end": b}}) for a, b in ranges)
            streams.append((m.send("etcd", "POST", "/v3/watch", body).getresponse(), len(numbers) // 2))
            expect(streams[-1][0], b'"created":true', len(numbers))
    for what, change in (("one put wakes half of them", lambda: m.etcd("kv/put", key=encode("a"))),
                         ("a put for each of the others", lambda: put_keys(m, count // 2, lambda n: 0)),
                         ("one delete wakes those", lambda: m.etcd("kv/deleterange", **ALL))):
        with m.measure("etcd: " + what):
            change()
            for stream, half in streams:
                expect(stream, b'"kv"', half)
    with m.measure("etcd: close the watchers"):
        for stream, _ in streams:
            stream.close()
    waiters = m.count(500)
    with m.measure(f"etcd: a lock passes through {waiters} waiters"):
        held = m.etcd("lock/lock", name=encode("lock"))["key"]
        with ThreadPoolExecutor(waiters) as pool:
            turns = pool.map(lambda c: dict(m.etcd("lock/unlock", key=json.loads(answer(c))["key"])),
                             [m.send("etcd", "POST", "/v3/lock/lock", {"name": encode("lock")})
                              for _ in range(waiters)])
            m.etcd("lock/unlock", key=held)
            assert len(list(turns)) == waiters
    with m.measure(f"etcd: {count // 2:,} leases are granted and expire"):
        m.load("etcd", "POST", "/v3/lease/grant", count // 2, lambda n: {"TTL": m.count(30)})
        slowly(lambda: len(m.etcd("lease/leases").get("leases", [])) <= waiters + 1, 1, "they expire")


def catalog(m: Masters) -> None:
    count = m.count(24_000)
    with m.measure(f"Consul: register {count:,} instances with checks"):
        m.load("consul", "PUT", "/v1/agent/service/register", count,
               lambda n: {"Name": "web", "ID": f"web-{n}", "Tags": [f"tag-{n}"], "Check": {"TTL": "1h"}})
    with m.measure("Consul: the health of all instances, for four clients"):
        for connection in [m.send("consul", "GET", "/v1/health/service/web") for _ in range(4)]:
            assert answer(connection).count(b'"Checks"') == count
    with m.measure("Consul: all instances, checks and tags"):
        for path in ("catalog/service/web", "health/state/any", "agent/checks", "catalog/services"):
            assert m.ask("consul", "GET", "/v1/" + path).count(b'"tag-') == count
    node = json.loads(m.ask("consul", "GET", "/v1/agent/self"))["Config"]["NodeName"]
    with m.measure("Consul: remove their node"):
        m.ask("consul", "PUT", "/v1/catalog/deregister", {"Node": node})
        assert m.ask("consul", "GET", "/v1/catalog/service/web") == b"[]"


def tree(m: Masters) -> None:
    from kazoo.client import KazooClient
    count = m.count(999_000)
    with m.measure(f"REST: put {count:,} keys of the tree"):
        for numbers in batches(count, 2000):
            m.ask("rest", "POST", "/v1/txn", {"then": [{"put": f"/t/{n}", "value": "v"} for n in numbers]})
    with m.measure("ZooKeeper: get all children"):
        client = KazooClient(f"127.0.0.1:{m.ports['zookeeper']}", timeout=40)
        client.start(PATIENCE_S)
        assert len(client.get_children("/t")) == count
        client.stop()
    with m.measure("REST: delete the tree"):
        m.ask("rest", "DELETE", "/v1/keys/t?recursive=1")


def wait_for(m: Masters, path: str, text: str) -> None:
    slowly(lambda: text.encode() in m.ask("rest", "GET", path), m.scale, f"{path}: {text}")


def objects(m: Masters) -> None:
    count = m.count(33_000) * 3
    m.ask("rest", "POST", "/api/v1/namespaces", {"metadata": {"name": "big"}})
    secret = json.loads(m.ask("rest", "POST", "/api/v1/namespaces/big/secrets", {"metadata": {"name": "owner"}}))
    owner = {"apiVersion": "v1", "kind": "Secret", "name": "owner", "uid": secret["metadata"]["uid"]}
    with m.measure(f"Kubernetes: create {count:,} objects"):
        m.load("rest", "POST", MAPS, count, lambda n: {"data": {"payload": "v" * 500}, "metadata": {
            "name": f"m{n:06}", "labels": {"third": str(n % 3)}, "ownerReferences": [owner] * (n % 3 == 1)}})
    with m.measure("Kubernetes: list all, also as a table"):
        assert m.ask("rest", "GET", MAPS).count(b'"payload"') == count
        assert m.ask("rest", "GET", MAPS, Accept="application/json;as=Table").count(b'"cells"') == count
    with m.measure("Kubernetes: list in pages"):
        page = json.loads(m.ask("rest", "GET", MAPS + "?limit=50"))
        m.ask("rest", "POST", MAPS, {"metadata": {"name": "too-late"}})
        seen = len(page["items"])
        while token := page["metadata"].get("continue"):
            page = json.loads(m.ask("rest", "GET", f"{MAPS}?limit=500&continue={urllib.parse.quote(token)}"))
            seen += len(page["items"])
        assert seen == count
    with m.measure("Kubernetes: the first events of a watch"):
        stream = checked(m.send("rest", "GET", MAPS + "?watch=1").getresponse())
        expect(stream, b'"ADDED"', count + 1)
        stream.close()
    with m.measure("Kubernetes: delete a third by label"):
        assert m.ask("rest", "DELETE", MAPS + "?labelSelector=third%3D0").count(b'"payload"') == count // 3
    with m.measure("Kubernetes: collect a third as garbage"):
        m.ask("rest", "DELETE", "/api/v1/namespaces/big/secrets/owner")
        wait_for(m, MAPS + "?labelSelector=third%21%3D2,third&limit=1", '"items":[]')
    pods, labels, deployments = m.count(30_000), {"app": "a"}, "/apis/apps/v1/namespaces/big/deployments"
    with m.measure(f"Kubernetes: a Deployment of {pods:,} pods that fit no node"):
        m.ask("rest", "POST", deployments, {"metadata": {"name": "a"}, "spec": {
            "replicas": pods, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {
                "nodeSelector": {"no": "such"}, "containers": [{"name": "a", "image": "a"}]}}}})
        wait_for(m, deployments + "/a", f'"updatedReplicas":{pods}')
    with m.measure("REST: that service with its pods"):
        assert len(json.loads(m.ask("rest", "GET", "/v1/services?name=a"))["services"][0]["pods"]) == pods
    with m.measure("Kubernetes: delete the namespace"):
        m.ask("rest", "DELETE", "/api/v1/namespaces/big")
        wait_for(m, "/api/v1/namespaces?fieldSelector=metadata.name%3Dbig", '"items":[]')


PARTS = {part.__name__: part for part in (watchers, flat_keys, catalog, tree, objects)}


@contextlib.contextmanager
def three_masters(scale: float, measures: bool) -> Iterator[Masters]:
    ports = {api: free_ports(3) for api in ("etcd", "consul", "zookeeper")}
    options = [word for api, port in ports.items() for word in (f"--{api}-port", str(port))]
    with Cluster(workers=1, options=["--masters", "3", *options]) as cluster:
        whole(cluster)
        wait_for_port(ports["etcd"], "/health")
        yield Masters(cluster, ports, scale, measures)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("parts", nargs="*", default=list(PARTS), help=", ".join(PARTS))
    options, elections = parser.parse_args(), 0
    print("| Request | Seconds | Longest turn, ms | In CPU time, ms | Elections |\n| --- | --- | --- | --- | --- |")
    for name in options.parts:
        with three_masters(options.scale, True) as m:
            PARTS[name](m)
            elections += m.elections
    return int(elections > 0)


if __name__ == "__main__":
    sys.exit(main())
