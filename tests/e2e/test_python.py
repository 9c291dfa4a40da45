"""eider.py: programs, steps and SQL from Python, and the examples."""
import contextlib
import http.client
import io
import math
import os
import socket
import subprocess
import sys
import tempfile

from harness import EIDER, ROOT, Cluster, main

sys.path.insert(0, os.path.join(ROOT, "python"))
import eider  # noqa: E402


def raises(code, call):
    try:
        call()
    except eider.Error as e:
        assert e.code == code, (e.code, str(e))
        return str(e)
    raise AssertionError(f"no error {code}")


def test_programs_steps_and_sql():
    with Cluster(workers=1, cores=2) as c, tempfile.TemporaryDirectory() as here:
        cluster = eider.Cluster(c.directory)
        job = cluster.submit("echo out; echo err >&2; exit $(({} == 2))", array="1-3", retries=1)
        assert job.wait(timeout=30)["state"] == "failed"
        assert [(t["index"], t["exit_code"], t["attempt"]) for t in job.tasks(failed=True)] == [(2, 1, 2)]
        assert job.log(index=3) == "out\n" and job.log(index=1, stderr=True, text=False) == b"err\n"
        assert "exit code 1" in raises("exit", lambda: job.wait(check=True))
        assert job.retry(failed=True).wait()["tasks"] == 1
        steps = {"a": {"run": "echo 5 > $EIDER_OUTPUT_DIR/n", "output": os.path.join(here, "a")},
                 "b": {"run": ["cat", os.path.join(here, "a", "n")], "needs": ["a"], "memory": "50MB"}}
        job = cluster.submit_steps(steps)
        job.wait(check=True)
        assert job.log(step="b") == "5\n" and job.tasks("b")[0]["state"] == "done"
        job = cluster.submit("echo $A {}", env={"A": 1}, items=[2])
        assert job.wait(check=True) and job.log() == "1 2\n"
        slow = cluster.submit(["sleep", "777"])
        slow.cancel()
        assert slow.wait()["state"] == "cancelled"
        rows = cluster.sql("SELECT i, i * 1.5 AS x FROM range(3) t(i) ORDER BY i")
        assert rows.columns == ["i", "x"] and [r["i"] for r in rows] == [0, 1, 2]
        os.environ["EIDER_DATA_DIR"] = c.directory
        assert eider.sql("SELECT 'a<b' AS t")._repr_html_() == "<table><tr><th>t</th></tr><tr><td>a&lt;b</td></tr></table>"
        assert eider.submit("echo $((6 * 7))").wait(check=True)["state"] == "succeeded"
        del os.environ["EIDER_DATA_DIR"]
        later = cluster.submit_sql("SELECT 42 AS a")
        later.wait(check=True)
        assert later.result() == [{"a": 42}]
        assert "no_such" in raises("not_found", lambda: cluster.sql("SELECT * FROM no_such"))
        raises("not_found", lambda: cluster.job(999).show())
        raises("usage", lambda: cluster.submit("true", array="9-1"))


def test_map_keys_and_locks():
    os.environ["PATH"] = os.path.dirname(EIDER) + os.pathsep + os.environ["PATH"]
    with Cluster(workers=1, cores=2) as c:
        cluster = eider.Cluster(c.directory)
        assert cluster.map(math.isqrt, range(450)) == [math.isqrt(i) for i in range(450)]
        assert cluster.map(print, ["said"]) == [None] and cluster.map(abs, []) == []
        assert cluster.map(["expr", "{}", "*", "2"], [3, 4]) == ["6\n", "8\n"]
        assert "ValueError" in raises("exit", lambda: cluster.map(math.isqrt, [4, -1]))
        assert "into files" in raises("limit", lambda: cluster.map(len, [os.urandom(200000)]))
        assert "log_limit" in raises("limit", lambda: cluster.map(os.urandom, [3000000], log_limit="1MB"))
        with contextlib.redirect_stderr(io.StringIO()) as said:
            cluster.submit("sleep 1").wait(progress=True)
        assert "0 of 1 tasks" in said.getvalue(), said.getvalue()
        assert cluster.sql("SELECT count(*) AS n FROM range(5)", progress=True) == [{"n": 5}]

        keys = cluster.keys
        keys["/app/ä b"] = "ö"
        keys.put("/app/bytes", b"\0\xff")
        assert c.cli("kv", "get", "/app/ä b").stdout.strip() == "ö" and keys.read("/app/bytes") == b"\0\xff"
        assert keys.below("/app") == ["/app/bytes", "/app/ä b"] and keys.get("/none") is None
        raises("exists", lambda: keys.put("/app/bytes", "x", new=True))
        keys.put("/app/ä b", "next", version=keys.version("/app/ä b"))
        assert keys.pop("/app/ä b") == "next" and "/app/ä b" not in keys
        with cluster.lock("/turn"):
            assert c.cli("lock", "--timeout", "200ms", "/turn", "--", "true").returncode != 0
            raises("timeout", lambda: cluster.lock("/turn", timeout=0.2).__enter__())
        assert c.cli("lock", "--timeout", "5s", "/turn", "--", "true").returncode == 0


def test_an_answer_that_breaks_off():
    cut = socket.socketpair()
    cut[1].sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{}")
    cut[1].shutdown(socket.SHUT_WR)
    connection = http.client.HTTPConnection("127.0.0.1")
    connection.sock = cut[0]
    cluster = eider.Cluster.__new__(eider.Cluster)
    cluster._client, cluster._connect = {"token": "x"}, lambda gateway: connection
    raises("unreachable", lambda: cluster.call("GET", "/v1/status"))


def test_examples():
    with Cluster(workers=1, cores=2) as c:
        done = subprocess.run([sys.executable, os.path.join(ROOT, "examples", "simulate.py"), "8"], text=True,
                              capture_output=True, timeout=120, check=False,
                              env=dict(os.environ, EIDER_DATA_DIR=c.directory, PYTHONPATH=os.path.join(ROOT, "python")))
        assert done.returncode == 0 and done.stdout.startswith("8 runs: pi is about 3.1"), (done.stdout, done.stderr)


if __name__ == "__main__":
    main(globals())
