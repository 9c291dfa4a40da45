"""What a job leaves - logs, results, what a retry needs - outlives the leader, `down` and `up`, and the worker that ran
it; a lost worker stays listed; `up` starts the same cluster again."""
import json
import os
import signal
import subprocess
import time

from harness import EIDER, SLOWER, Cluster, Skip, main, one_sentence, parse_csv, run, temporary, wait_until
from machines import machines, tokens

MANY = 40000  # rows of a result that is too large for a copy in the masters' log


def submit(cluster, *command):
    done = cluster.cli(*command)
    assert done.returncode == 0, done.stderr
    number = done.stdout.strip()
    cluster.cli("job", "wait", number, timeout=60)
    return number


def printed(cluster, *command):
    done = cluster.cli(*command, timeout=90)
    assert done.returncode == 0, (command, done.stderr)
    return done.stdout


class Left:
    """Jobs that have ended, and what must be had of them whatever happens."""

    def __init__(self, cluster, place):
        self.table = os.path.join(place, "plums.csv")
        self.write(range(1, 9))
        self.many = os.path.join(place, "many.csv")
        with open(self.many, "w", encoding="utf-8") as f:
            f.write("n\n" + "".join(f"{n * 7919 % 1000003}\n" for n in range(MANY)))
        self.baskets = submit(cluster, "submit", "--array", "4-6", "--", "sh", "-c",
                              "echo basket {}; echo leaf {} >&2; test {} != 5")
        self.sum = submit(cluster, "job", "submit", f"SELECT sum(n) AS s FROM '{self.table}'")
        self.all = submit(cluster, "job", "submit", f"SELECT n FROM '{self.many}' ORDER BY n")
        self.read = submit(cluster, "job", "submit", "SELECT 8 AS eight")
        assert cluster.cli("job", "result", self.read).returncode == 0

    def write(self, numbers):
        with open(self.table, "w", encoding="utf-8") as f:
            f.write("n\n" + "".join(f"{n}\n" for n in numbers))

    def check(self, cluster):
        logs = cluster.cli("logs", self.baskets)
        assert logs.stdout == "basket 4\nbasket 5\nbasket 6\n", logs
        assert [line for line in logs.stderr.splitlines() if "leaf" in line] == ["leaf 4", "leaf 5", "leaf 6"], logs
        assert cluster.cli("logs", f"{self.baskets}.6").stdout == "basket 6\n"
        status, answer = cluster.rest("GET", f"/v1/jobs/{self.baskets}/tasks?state=failed")
        assert status == 200 and [(t["index"], t["exit_code"]) for t in answer["tasks"]] == [(5, 1)], answer
        assert "never starts" in cluster.cli("submit", "--after", f"ok:{self.baskets}", "--", "true").stderr
        submit(cluster, "submit", "--after", f"fail:{self.baskets}", "--", "true")
        again = submit(cluster, "job", "retry", "--failed", self.baskets)
        assert cluster.cli("logs", again).stdout == "basket 5\n"

    def fetch(self, cluster):
        """As they were when the jobs ended, not as the files are now."""
        assert printed(cluster, "job", "result", self.sum, "-o", "csv") == "s\n36\n"
        rows = parse_csv(printed(cluster, "job", "result", self.all, "-o", "csv"))[1:]
        assert [int(r[0]) for r in rows] == sorted(n * 7919 % 1000003 for n in range(MANY))
        assert printed(cluster, "job", "result", self.sum, "-o", "csv") == "s\n36\n"
        assert printed(cluster, "job", "result", self.read, "-o", "csv") == "eight\n8\n"  # once more
        cluster.kept.add(self.all)


def test_stopped_and_started():
    place = temporary()
    options = ("--label", "ssd,worker-2:old", "--resource", "press=2")
    with Cluster(workers=2, memory="300MB", options=options) as cluster:
        left = Left(cluster, place)
        cluster.replace_master()
        left.check(cluster)
        before = cluster.rest("GET", "/v1/nodes")[1]["nodes"]
        assert cluster.cli("down").returncode == 0
        left.write([1000])
        assert cluster.cli("up").returncode == 0

        def nodes():
            found = cluster.rest("GET", "/v1/nodes")[1]["nodes"]
            return sorted(tuple(n.get(k) for k in ("name", "state", "cores", "memory_bytes", "labels", "resources"))
                          for n in found)
        with open(os.path.join(cluster.directory, "client.json"), encoding="utf-8") as f:
            cluster.client = json.load(f)
        wanted = [(f"worker-{i}", "alive", 1, 300 << 20, ["ssd", "old"][:i], {"press": 2}) for i in (1, 2)]
        wait_until(lambda: nodes() == wanted, 20, f"the same workers are there: {before}, {nodes()}")
        left.check(cluster)
        left.fetch(cluster)
        # What is given changes only what it names; workers that are not wanted any more are not lost.
        assert cluster.cli("down").returncode == 0
        done = cluster.cli("up", "--workers", "1", "--label", "")
        assert done.returncode == 0, done.stderr
        with open(os.path.join(cluster.directory, "client.json"), encoding="utf-8") as f:
            cluster.client = json.load(f)
        wait_until(lambda: nodes() == [("worker-1", "alive", 1, 300 << 20, [], {"press": 2})], 20, "one worker")
        assert "lost" not in cluster.cli("status").stdout
        assert cluster.cli("logs", left.baskets).stdout == "basket 4\nbasket 5\nbasket 6\n"  # worker-2 had some of them


def test_a_lost_worker():
    """The machine that ran everything is gone, and then the leader."""
    place = temporary()
    with machines(2) as (first, second):
        done = first.cli("cluster", "init", "--address", first.address, "--cores", "1")
        assert done.returncode == 0, done.stderr
        worker = second.start("worker", tokens(done.stdout)[1], "--label", "far")
        name = os.path.basename(second.directory)

        def state():
            listed = json.loads(first.cli("node", "list", "-o", "json").stdout)["nodes"]
            return {n["name"]: n["state"] for n in listed}.get(name)
        wait_until(lambda: state() == "alive", 20, "the other machine is there")
        table = os.path.join(place, "t.csv")
        with open(table, "w", encoding="utf-8") as f:
            f.write("n\n17\n")
        job = first.cli("submit", "--label", "far", "--", "sh", "-c", "echo far away").stdout.strip()
        long = first.cli("submit", "--label", "far", "--", "sh", "-c", "seq 1 30000").stdout.strip()
        query = first.cli("job", "submit", "--label", "far", f"SELECT n + 1 AS n FROM '{table}'").stdout.strip()
        for number in (job, long, query):
            assert first.cli("job", "wait", number).returncode == 0
        os.unlink(table)
        time.sleep(7 * SLOWER)  # copies are made in the background
        refused = first.cli("node", "remove", name)
        assert refused.returncode == 2 and f"{name} is alive" in one_sentence(refused.stderr), refused
        worker.send_signal(signal.SIGKILL)
        wait_until(lambda: state() == "lost", 20, "the worker is lost")

        def check():
            said = first.cli("logs", job)
            assert said.stdout == "far away\n", said
            end = first.cli("logs", long)
            assert end.stdout.endswith("\n29999\n30000\n") and name in end.stderr, end.stderr
        check()
        with open(os.path.join(first.directory, "cluster.json"), encoding="utf-8") as f:
            master = next(p["pid"] for p in json.load(f)["processes"] if p["role"] == "master")
        os.kill(master, signal.SIGKILL)
        wait_until(lambda: state() == "lost", 30, "it is listed by the next leader, too")
        check()
        result = first.cli("job", "result", query, "-o", "csv")
        assert result.stdout == "n\n18\n", result
        done = first.cli("node", "remove", name)
        assert done.returncode == 0 and state() is None, (done, state())
        assert name not in first.cli("status").stdout
        assert first.cli("node", "remove", name).returncode == 4


def test_full_disks():
    """Of all masters: each command that changes something says so, the others work; with room all go on."""
    place = temporary()
    if os.geteuid() != 0 or run(["mount", "-t", "tmpfs", "-o", "size=300m", "none", place]).returncode != 0:
        raise Skip("no file system of our own")
    fill = os.path.join(place, "fill")
    try:
        with Cluster(workers=1, options=("--masters", "3"), directory=os.path.join(place, "data")) as cluster:
            free = os.statvfs(place)
            with open(fill, "wb") as f:
                f.write(bytes(free.f_bavail * free.f_frsize - (8 << 20)))
            wait_until(lambda: cluster.cli("master", "list").stdout.count("disk full") == 3, 20, "all disks are full")
            wait_until(lambda: cluster.cli("kv", "put", "/a", "b").returncode == 1, 20, "nobody has taken over")
            for command in (("user", "set", "ada", "--weight", "2"), ("kv", "put", "/a", "b"), ("submit", "--", "true"),
                            ("sql", "SELECT 1"), ("lock", "a", "--", "true"), ("run", "--", "true")):
                done = cluster.cli(*command, timeout=60)
                assert done.returncode == 1 and "disk is full" in one_sentence(done.stderr), (command, done)
            assert "worker-1" in cluster.cli("status").stdout
            os.unlink(fill)
            wait_until(lambda: cluster.cli("user", "set", "ada", "--weight", "2").returncode == 0, 20, "a change")
    finally:
        run(["umount", "-l", place])


def lone_master(cluster, place):
    """One that has no data, and is told of nobody: a Popen, and its address."""
    pki = os.path.join(cluster.directory, "pki")
    log = os.path.join(place, "lone.log")
    with open(log, "wb") as out:
        process = subprocess.Popen([EIDER, "master", "--name", "master", "--pki-dir", pki,
                                    "--data-dir", os.path.join(place, "lone"), "--listen", "127.0.0.1:0",
                                    "--ui-listen", "127.0.0.1:0", "--join", "127.0.0.1:9",
                                    "--tokens", os.path.join(cluster.directory, "tokens")], stdout=out, stderr=out)

    def port():
        with open(log, encoding="utf-8") as f:
            words = f.read().partition("RPC and REST on port ")[2]
        return words.partition(",")[0]
    return process, "127.0.0.1:" + wait_until(port, 20, "it listens")


def test_a_master_that_knows_no_leader():
    """The others are asked, also for what changes something."""
    place = temporary()
    with Cluster(workers=1) as cluster:
        process, address = lone_master(cluster, place)
        try:
            client = dict(cluster.client, master=address, masters=[address] + cluster.client["masters"])
            os.makedirs(os.path.join(place, "client"))
            with open(os.path.join(place, "client", "client.json"), "w", encoding="utf-8") as f:
                json.dump(client, f)

            def ask(*command):
                done = run([EIDER, *command], env={"EIDER_DATA_DIR": os.path.join(place, "client")}, timeout=60)
                assert done.returncode == 0, (command, done.stderr)
                return done.stdout
            assert "worker-1" in ask("status")
            ask("user", "set", "ada", "--weight", "7")
            assert " 7" in ask("user", "list")
            ask("kv", "put", "/a", "b")
            ask("admin", "backup", os.path.join(place, "backup"))
        finally:
            process.kill()
            process.wait()


if __name__ == "__main__":
    main(globals())
