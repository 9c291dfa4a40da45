"""A real Prometheus finds the processes of a cluster by itself and reads them all; promtool likes the metrics, and the
rules pass their own tests."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request

from clients import ABSENT, HERE

from harness import ROOT, main, temporary, wait_until
from test_zookeeper import free_port

CLUSTER = None
MONITORING = os.path.join(ROOT, "examples", "monitoring")
PROGRAMS = os.path.join(HERE, "build", "prometheus", "usr", "bin")
if not os.path.exists(os.path.join(PROGRAMS, "promtool")):
    print("absent: Debian's prometheus")
    sys.exit(ABSENT)


def promtool(*arguments, stdin=None):
    done = subprocess.run([os.path.join(PROGRAMS, "promtool"), *arguments], input=stdin, cwd=MONITORING,
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"promtool {arguments}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def test_rules():
    promtool("check", "rules", "rules.yml")
    assert "SUCCESS" in promtool("test", "rules", "rules_test.yml")


def test_metrics_are_well_made():
    address = CLUSTER.client["ui"] + "/metrics"
    with urllib.request.urlopen(address.replace("//metrics", "/metrics"), timeout=30) as answer:
        promtool("check", "metrics", stdin=answer.read().decode())


@contextlib.contextmanager
def prometheus(more=""):
    """The example as it is, with this cluster's address; a function that asks it."""
    home, port = temporary(), free_port()
    for name in ("rules.yml", "prometheus.yml"):
        shutil.copy(os.path.join(MONITORING, name), home)
    shutil.copy(CLUSTER.client["ca"], os.path.join(home, "ca.crt"))
    with open(os.path.join(home, "token"), "w", encoding="utf-8") as f:
        f.write(CLUSTER.client["token"])
    config = os.path.join(home, "prometheus.yml")
    with open(config, encoding="utf-8") as f:
        text = f.read().replace("127.0.0.1:7700", CLUSTER.client["master"]).replace("15s", "1s").replace("30s", "5s")
    with open(config, "w", encoding="utf-8") as f:
        f.write(text + more)
    promtool("check", "config", config)
    with open(os.path.join(home, "log"), "wb") as log:
        process = subprocess.Popen([os.path.join(PROGRAMS, "prometheus"), "--config.file", config,
                                    "--storage.tsdb.path", os.path.join(home, "data"),
                                    "--web.listen-address", f"127.0.0.1:{port}"], stdout=log, stderr=log, cwd=home)

    def ask(path, **query):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/api/v1/{path}?{urllib.parse.urlencode(query)}",
                                        timeout=10) as answer:
                return json.load(answer)["data"]
        except (urllib.error.URLError, ConnectionError):
            return None
    try:
        yield ask
    except AssertionError:
        with open(os.path.join(home, "log"), encoding="utf-8") as f:
            print(*[line for line in f if "level=info" not in line][-5:])
        raise
    finally:
        process.terminate()
        process.wait()


def test_it_watches_the_cluster():
    with prometheus() as ask:
        def up():
            found = ask("query", query="up")
            return found and len(found["result"]) == 4 and all(r["value"][1] == "1" for r in found["result"])
        wait_until(up, 10, "all four processes are read")
        names = {r["metric"]["name"] for r in ask("query", query="eider_ready == 1")["result"]}
        assert {"worker-1", "worker-2"} <= names, names
        wait_until(lambda: ask("query", query="eider:cores_busy:ratio")["result"], 30, "a rule records")
        wait_until(lambda: not {a["labels"]["alertname"] for a in ask("alerts")["alerts"]} &
                   {"EiderNoLeader", "EiderProcessDown", "EiderNodeLost"}, 10, "nothing is pending any more")


def test_alertmanager_hears_of_a_frozen_worker():
    home, address = temporary(), f"127.0.0.2:{free_port()}"
    with open(os.path.join(home, "am.yml"), "w", encoding="utf-8") as f:
        f.write("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
    manager = subprocess.Popen(["prometheus-alertmanager", "--config.file=am.yml",
                                "--storage.path=.", f"--web.listen-address={address}", "--cluster.listen-address="],
                               cwd=home, stderr=subprocess.DEVNULL)

    def heard():
        with contextlib.suppress(urllib.error.URLError, ConnectionError), \
                urllib.request.urlopen(f"http://{address}/api/v2/alerts", timeout=10) as answer:
            return [a for a in json.load(answer) if a["labels"]["alertname"] == "EiderNodeLost"]
    pid = CLUSTER.pids("worker")[0]
    os.kill(pid, signal.SIGSTOP)
    try:
        with prometheus(f"alerting: {{alertmanagers: [{{static_configs: [{{targets: ['{address}']}}]}}]}}\n"):
            assert wait_until(heard, 60, "Alertmanager has the alert")[0]["annotations"]["remedy"]
    finally:
        os.kill(pid, signal.SIGCONT)
        manager.terminate()
        manager.wait()


if __name__ == "__main__":
    main(globals(), cluster={"workers": 2})
