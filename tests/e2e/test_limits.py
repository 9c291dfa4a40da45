"""A node that is low on disk or memory, over its quota, or whose disk cannot be written takes no new
work and says so; logs and the history of jobs stay within their bounds; `eider disk` shows it all."""
import contextlib
import json
import os
import signal
import subprocess
import sys
import time

os.environ.setdefault("EIDER_TEST_LOOK_MS", "300")
import data  # noqa: E402
from harness import (EIDER, SLOWER, Cluster, Skip, main, one_sentence, oracle, run, same_rows, small_disk,
                     temporary, wait_until)  # noqa: E402

FILES = data.make(temporary(), 60000)
EVENTS = f"'{FILES['events.parquet']}'"
SHUFFLE = f"SELECT id, s, d, sha256(s || id) AS h FROM {EVENTS} ORDER BY d, id"
MEMORY_GROUPS = "/sys/fs/cgroup/memory"


def node(cluster, name="worker-1"):
    return wait_until(lambda: {n["name"]: n for n in cluster.rest("GET", "/v1/nodes")[1]["nodes"]}.get(name), 12,
                      f"{name} has registered")


def wait_state(cluster, state, name="worker-1", seconds=12):
    wait_until(lambda: node(cluster, name)["state"] == state, seconds, f"{name} is {state}")


def submit(cluster, query="SELECT 42 AS a"):
    done = cluster.cli("job", "submit", query)
    assert done.returncode == 0, done.stderr
    return int(done.stdout)


def job(cluster, number):
    return cluster.rest("GET", f"/v1/jobs/{number}")[1]


def why(cluster, number):
    return cluster.rest("GET", f"/v1/jobs/{number}/why")[1]


def uses(cluster):
    return {(u["node"], u["what"]): u for u in cluster.rest("GET", "/v1/disk")[1]["disk"]}


def log(cluster, name):
    with open(os.path.join(cluster.directory, "log", name), encoding="utf-8", errors="replace") as f:
        return f.read()


@contextlib.contextmanager
def environment(**values):
    before = dict(os.environ)
    os.environ.update(values)
    try:
        yield
    finally:
        os.environ.clear()
        os.environ.update(before)


def check_waits(cluster, state):
    """New work waits, and why says for what; returns the job."""
    number = submit(cluster)
    time.sleep(0.3)
    answer = why(cluster, number)
    assert job(cluster, number)["state"] == "waiting", answer
    assert answer["reasons"][0]["code"] == "NODES_EXCLUDED" and f"worker-1 is {state}" in answer["text"], answer
    assert state in cluster.cli("node", "list").stdout
    return number


def check_goes_on(cluster, number):
    wait_state(cluster, "alive")
    wait_until(lambda: job(cluster, number)["state"] == "succeeded", 10, "the waiting job runs")


# ---- disk ----------------------------------------------------------------------------------------------

def test_low_disk():
    with Cluster(workers=1) as cluster, small_disk(cluster, "worker-1", "20m") as path:
        wait_state(cluster, "alive")
        ballast = os.path.join(path, "ballast")
        with open(ballast, "wb") as f:
            f.write(b"x" * (19 * 1024 * 1024 + 512 * 1024))
        wait_state(cluster, "low-disk")
        number = check_waits(cluster, "low-disk")
        assert "is low on disk: no new work" in log(cluster, "master.log")
        os.unlink(ballast)
        check_goes_on(cluster, number)
        assert "is no longer low on disk" in log(cluster, "master.log")


def test_job_that_fills_the_only_disk():
    """A task that finds no room makes its worker look. The job would wait for the room that its own
    files take: it fails, and says why. (The worker does not look by itself before.)"""
    with environment(EIDER_TEST_LOOK_MS="60000"), Cluster(workers=1, options=["--min-disk-free", "100KB"]) as cluster:
        with small_disk(cluster, "worker-1", "400k") as path:
            with open(os.path.join(path, "ballast"), "wb") as f:
                f.write(b"x" * 320 * 1024)
            code, sentence = cluster.error(SHUFFLE)
            assert code == 1 and "worker-1 is low-disk" in sentence, (code, sentence)
            assert job(cluster, 1)["error"]["code"] == "no_space", job(cluster, 1)


def test_quota_of_exchange_files():
    with Cluster(workers=1, options=["--disk-quota", "100KB"]) as cluster:
        code, sentence = cluster.error(SHUFFLE)
        assert code == 1 and "--disk-quota" in sentence and "worker-1" in sentence, (code, sentence)
        cluster.wait_no_task_files()
        wait_until(lambda: ("worker-1", "exchange") in uses(cluster), 10, "the worker tells what it uses")
        assert uses(cluster)["worker-1", "exchange"]["quota_bytes"] == 102400, uses(cluster)
        assert cluster.csv("SELECT 42 AS a")[1] == [("42",)]  # what fits goes on


def test_excluded_says_why():
    with Cluster(workers=2) as cluster:
        for _ in range(8):
            cluster.cli("job", "submit", "--near", "worker-1", "--near-wait", "10s",
                        "SELECT sum(hash(r.range)) FROM range(100000000000) r")

        def excluded():
            for p in cluster.processes("executor"):
                if p["state"] == "busy" and p["name"].startswith("worker-1/"):
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(p["pid"], signal.SIGKILL)
            return node(cluster)["state"] == "excluded"
        wait_until(excluded, 30, "it is excluded")
        assert "too many tasks failed there lately" in cluster.cli("node", "list").stdout


def test_bad_disk():
    """Read-only, as a kernel makes it after errors: excluded, in words, until it is mended."""
    with Cluster(workers=2) as cluster:
        with small_disk(cluster, "worker-1", "200m") as path:
            wait_state(cluster, "alive")
            subprocess.run(["mount", "-o", "remount,ro", path], check=True)
            for _ in range(2):
                difference = same_rows(cluster.csv(SHUFFLE)[1], oracle(SHUFFLE)[1], True)
                assert difference is None, difference
            wait_state(cluster, "bad-disk")
            reason = node(cluster)["reason"]
            assert "Read-only file system" in reason and path in reason, reason
            assert "Read-only file system" in cluster.cli("node", "list").stdout
            assert cluster.cli("node", "cordon", "worker-2").returncode == 0
            number = submit(cluster)
            time.sleep(0.3)
            answer = why(cluster, number)
            assert "worker-1 is bad-disk" in answer["text"] and "worker-2 is cordoned" in answer["text"], answer
            subprocess.run(["mount", "-o", "remount,rw", path], check=True)
            check_goes_on(cluster, number)
            assert "can be written again" in log(cluster, "worker-1.log")


def test_only_disk_is_bad():
    """Nowhere else to go: the query ends with one sentence, the worker lives on."""
    with Cluster(workers=1) as cluster:
        with small_disk(cluster, "worker-1", "200m", options=",ro"):
            process = cluster.start("sql", "-o", "csv", "SELECT 42 AS a")
            try:
                _, err = process.communicate(timeout=6 * SLOWER)
                assert process.returncode == 1 and "Read-only file system" in one_sentence(err), err
            except subprocess.TimeoutExpired:  # the worker looked first: the query waits, and why says it
                number = cluster.rest("GET", "/v1/jobs?limit=1")[1]["jobs"][0]["id"]
                assert "Read-only file system" in why(cluster, number)["text"], why(cluster, number)
                process.send_signal(signal.SIGINT)
                process.communicate(timeout=10 * SLOWER)
            wait_state(cluster, "bad-disk")
        wait_state(cluster, "alive")
        assert cluster.csv("SELECT 42 AS a")[1] == [("42",)]


# ---- memory --------------------------------------------------------------------------------------------

EATER = """
import mmap, sys, time
block = mmap.mmap(-1, int(sys.argv[1]))
for at in range(0, len(block), 4096):
    block[at] = 1
print("full", flush=True)
sys.stdin.read()
"""


@contextlib.contextmanager
def memory_group(limit):
    path = os.path.join(MEMORY_GROUPS, f"eider-test-{os.getpid()}")
    try:
        os.mkdir(path)
        with open(os.path.join(path, "memory.limit_in_bytes"), "w", encoding="utf-8") as f:
            f.write(str(limit))
    except OSError as error:
        with contextlib.suppress(OSError):
            os.rmdir(path)
        raise Skip(f"no memory groups here: {error}") from None
    try:
        yield os.path.join(path, "cgroup.procs")
    finally:
        wait_until(lambda: not open(os.path.join(path, "cgroup.procs"), encoding="utf-8").read(), 10,
                   "the memory group is empty")
        os.rmdir(path)


def join(group, pid):
    with open(group, "w", encoding="utf-8") as f:
        f.write(str(pid))


def test_low_memory():
    """The worker's memory group is nearly full: no new work, until somebody gives memory back."""
    size = 400 << 20
    with memory_group(size) as group, Cluster(workers=1, memory="64MB", options=["--min-memory-free", "60MB"]) as cluster:
        join(group, cluster.recorded_pids("worker")[0])
        eater = subprocess.Popen([sys.executable, "-c", EATER, str(size - (40 << 20))],
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        try:
            join(group, eater.pid)
            eater.stdout.readline()
            wait_state(cluster, "low-memory")
            number = check_waits(cluster, "low-memory")
            assert "is low on memory: no new work" in log(cluster, "master.log")
        finally:
            eater.kill()
            eater.wait()
        check_goes_on(cluster, number)
        assert node(cluster)["memory_available_bytes"] < size, node(cluster)


def test_memory_to_keep_free():
    """More than the machine has: the state and its words, also where there are no memory groups."""
    with Cluster(workers=1, options=["--min-memory-free", "1000TB"]) as cluster:
        wait_state(cluster, "low-memory")
        check_waits(cluster, "low-memory")


def test_sizes_are_checked():
    for option in ("--min-disk-free", "--min-memory-free", "--disk-quota"):
        done = run([EIDER, "up", option, "lots"], env={"EIDER_DATA_DIR": temporary()})
        assert done.returncode == 2 and option in one_sentence(done.stderr), done.stderr


# ---- logs and history ----------------------------------------------------------------------------------

def test_logs_are_rotated():
    """Every process of the cluster; an executor follows its worker; what is too old goes."""
    with environment(EIDER_LOG_MAX_BYTES="20000", EIDER_LOG_MAX_AGE_S="30"), Cluster(workers=1) as cluster:
        names = [f"{n}.log" for n in ("master", "gateway", "worker-1")]
        paths = [os.path.join(cluster.directory, "log", n) for n in names]
        for path in paths:
            with open(path, "a", encoding="utf-8") as f:
                f.write("an old line\n" * 2000)
        wait_until(lambda: all(os.path.exists(p + ".1") and os.path.getsize(p) < 20000 for p in paths), 12,
                   "the logs are rotated")
        cluster.csv("SELECT 42 AS a")
        for role in ("master", "gateway", "worker"):
            check_log_is_open(cluster, cluster.recorded_pids(role)[0])
        check_log_is_open(cluster, cluster.executors()[0])
        for path in paths:
            past = time.time() - 60
            os.utime(path + ".1", (past, past))
        wait_until(lambda: not any(os.path.exists(p + ".1") for p in paths), 12, "old logs are removed")
        for name in ("master", "gateway", "worker-1"):
            use = uses(cluster)[name, "log"]
            assert use["quota_bytes"] == 40000 and 0 < use["files"] <= 2, use


def check_log_is_open(cluster, pid):
    link = os.readlink(f"/proc/{pid}/fd/2")
    assert link.startswith(cluster.directory) and link.endswith(".log"), f"{pid} writes to {link}"


def test_history_is_bounded():
    with environment(EIDER_HISTORY_MAX_JOBS="5"), Cluster(workers=1) as cluster:
        for i in range(12):
            cluster.csv(f"SELECT {i} AS a")
        wait_until(lambda: len(cluster.rest("GET", "/v1/jobs")[1]["jobs"]) == 5, 5, "five are remembered")
        kept = sorted(int(j["id"]) for j in cluster.rest("GET", "/v1/jobs")[1]["jobs"])
        assert kept == [8, 9, 10, 11, 12], kept
        use = uses(cluster)["master", "history"]
        assert use["files"] == 5 and 0 < use["bytes"] <= use["quota_bytes"], use


def test_history_has_an_age():
    with environment(EIDER_HISTORY_MAX_AGE_S="2"), Cluster(workers=1) as cluster:
        cluster.csv("SELECT 42 AS a")
        assert cluster.rest("GET", "/v1/jobs")[1]["jobs"]
        wait_until(lambda: not cluster.rest("GET", "/v1/jobs")[1]["jobs"], 8, "the job is forgotten")


def test_everything_is_shown():
    with Cluster(workers=2) as cluster:
        wanted = {("master", w) for w in ("log", "state", "history")} | {("gateway", "log")} | {
            (f"worker-{n}", w) for n in (1, 2) for w in ("exchange", "spill", "log", "cache", "task log")}
        wait_until(lambda: set(uses(cluster)) == wanted, 10, "everybody has looked")
        for (_, what), use in uses(cluster).items():
            assert use["disk_free_bytes"] > 0 or use["node"] == "gateway", use
            assert use["quota_bytes"] > 0 or what == "state", use
        table = cluster.cli("disk").stdout
        assert all(word in table for word in ("exchange", "spill", "log", "state", "history", "quota")), table
        assert json.loads(cluster.cli("disk", "-o", "json").stdout)["disk"]


if __name__ == "__main__":
    main(globals())
