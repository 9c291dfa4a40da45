#!/usr/bin/env python3
"""Three masters under harm, driven by a seed: killed (one, two or all), paused, cut off one way or both, with a full disk,
with a flipped byte in one of their files. Meanwhile queries run, whose answers are known, and keys are written: what was
acknowledged must be there afterwards, on whichever master leads.

usage: master_rounds.py [ROUNDS] [SEED]   (the seed is printed)"""
import collections
import contextlib
import http.client
import json
import os
import random
import shutil
import signal
import ssl
import sys
import threading
import time

from harness import FLIGHTS, SLOWER, Cluster, Skip, oracle, own_mounts, own_network, parse_csv, run, silence, wait_until

os.environ["EIDER_RECALL_MB"] = "0"  # each round has work to lose
QUERIES = {f"SELECT x % {k} AS k, count(*) AS n, sum(x) AS s FROM range({n}) t(x) GROUP BY k ORDER BY k":
           [(str(i), str(len(range(i, n, k))), str(sum(range(i, n, k)))) for i in range(k)]
           for k, n in ((3, 3000000), (7, 2000000), (2, 5000000))}
FAULTS = ("leader", "leader", "follower", "two", "all", "pause leader", "pause leader", "pause follower", "silence leader",
          "silence follower", "full disk", "flip")
OWN_NETWORK = SMALL_DISK = False


class Writer(threading.Thread):
    """One key after the other gets a higher number, through any master, again and again until it is acknowledged."""

    def __init__(self, cluster, name, dice):
        super().__init__(daemon=True)
        self.cluster, self.name, self.dice, self.stopped = cluster, name, dice, False
        self.acknowledged, self.longest = 0, 0.0
        self.context = ssl.create_default_context(cafile=cluster.client["ca"])
        self.context.check_hostname = False

    def ask(self, method, path, body=None):
        """The answer's body, or None when there was no good one."""
        address = self.dice.choice(self.cluster.client["masters"])
        connection = http.client.HTTPSConnection(address, timeout=2, context=self.context)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
            connection.request(method, path, body, {"Authorization": f"Bearer {self.cluster.client['token']}"})
            response = connection.getresponse()
            answer = response.read()
            return answer if response.status == 200 else None
        return None

    def run(self):
        while not self.stopped:
            number, begin = self.acknowledged + 1, time.monotonic()
            while self.ask("PUT", f"/v1/keys/{self.name}?client={id(self) % 10**9}&sequence={number}",
                           str(number)) is None:
                time.sleep(0.01)
            self.acknowledged = number
            self.longest = max(self.longest, time.monotonic() - begin)

    def check(self):
        """What is there now was written, and nothing that was acknowledged is missing."""
        least = self.acknowledged
        answer = wait_until(lambda: self.ask("GET", f"/v1/keys/{self.name}"), 30, "a key can be read")
        value = int(json.loads(answer)["value"]) if answer[:1] == b"{" else int(answer)
        assert least <= value <= self.acknowledged + 1, f"{self.name} is {value}, {least} was acknowledged"


# The one master whose files are damaged: what is flipped may come to light rounds later, and two damaged ones of three
# are more than a cluster of three survives.
BRITTLE = "master-3"


class Trouble:
    def __init__(self, cluster, dice):
        self.cluster, self.dice, self.done, self.rules = cluster, dice, collections.Counter(), 1000
        self.timers = []

    def masters(self):
        done = self.cluster.cli("master", "list", "-o", "json")
        return json.loads(done.stdout)["masters"] if done.returncode == 0 else []

    def process(self, name):
        return next(p for p in self.cluster.recorded() if p["name"] == name)

    def kill(self, names, sig=signal.SIGKILL):
        for name in names:
            pid = self.process(name)["pid"]
            if pid > 0:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, sig)

    def later(self, seconds, call, *arguments):
        timer = threading.Timer(seconds, call, arguments)
        timer.start()
        self.timers.append(timer)

    def pause(self, name):
        pid = self.process(name)["pid"]
        if pid > 0:
            os.kill(pid, signal.SIGSTOP)
            self.later(0.2 + self.dice.random() * 1.5, self.go_on, pid)

    @staticmethod
    def go_on(pid):
        with contextlib.suppress(ProcessLookupError):  # it was killed meanwhile
            os.kill(pid, signal.SIGCONT)

    def silence(self, name):
        for way in self.dice.choice((("sport",), ("dport",), ("sport", "dport"))):
            self.rules += 1
            end = silence(self.process(name)["ports"]["rpc"], way, self.rules)
            self.later(0.3 + self.dice.random() * 1.5, end)

    def fill(self):
        """master-2 lies on a small disk of its own."""
        path = os.path.join(self.cluster.directory, "master-2", "filler")
        room = os.statvfs(os.path.dirname(path))
        with contextlib.suppress(OSError), open(path, "wb") as f:
            os.posix_fallocate(f.fileno(), 0, max(room.f_bavail * room.f_frsize - (8 << 20), 1))
        self.later(1 + self.dice.random(), lambda: os.path.exists(path) and os.unlink(path))

    def flip(self, name):
        """It either starts with all that it had promised, or says that it is damaged and is replaced."""
        directory = os.path.join(self.cluster.directory, name)
        supervisor = self.process("supervisor")["pid"]
        os.kill(supervisor, signal.SIGSTOP)  # it starts again on what is flipped, not before
        self.kill([name])
        files = [os.path.join(base, n) for base, _, names in os.walk(directory) for n in names
                 if n not in ("lock", "filler") and os.path.getsize(os.path.join(base, n)) > 0]
        path = self.dice.choice(files)
        with open(path, "r+b") as f:
            at = self.dice.randrange(min(os.path.getsize(path), 1 << self.dice.randrange(6, 21)))
            f.seek(at)
            old = f.read(1)[0]
            f.seek(at)
            f.write(bytes([old ^ (1 << self.dice.randrange(8))]))
        os.kill(supervisor, signal.SIGCONT)

    def strike(self):
        kind = self.dice.choice(FAULTS)
        found = wait_until(self.masters, 30, "the masters answer")
        leader = next(m["name"] for m in found if m["role"] == "leader")
        others = [m["name"] for m in found if m["name"] != leader]
        self.dice.shuffle(others)
        if kind.startswith("silence") and not OWN_NETWORK or kind == "full disk" and not SMALL_DISK:
            kind = "leader"
        self.done[kind] += 1
        victim = leader if kind.endswith("leader") else others[0]
        if kind in ("leader", "follower"):
            self.kill([victim])
        elif kind in ("two", "all"):
            self.kill([leader, *others][:2 if kind == "two" else 3])
        elif kind.startswith("pause"):
            self.pause(victim)
        elif kind.startswith("silence"):
            self.silence(victim)
        elif kind == "full disk":
            self.fill()
        else:
            self.flip(BRITTLE)
        return kind

    def replace(self, name):
        """Its data are damaged, and it said so."""
        log = os.path.join(self.cluster.directory, "log", f"{name}.log")
        with open(log, encoding="utf-8") as f:
            assert "damaged" in f.read() or "cannot be used" in open(log, encoding="utf-8").read(), f"{name} is silent"
        directory = os.path.join(self.cluster.directory, name)

        def wiped():
            try:
                for entry in os.scandir(directory):
                    shutil.rmtree(entry.path) if entry.is_dir() else os.unlink(entry.path)
            except FileNotFoundError:  # it is started again and again, and tidies up itself
                return False
            return True
        wait_until(wiped, 10, "the damaged files are gone")
        said = []

        def removed():
            said.append(self.cluster.cli("master", "remove", name).stderr)
            return not said[-1] or "there is no master" in said[-1]
        try:
            wait_until(removed, 10, "the damaged master is removed")
        except AssertionError as error:
            raise AssertionError(f"{error}: {said[0]}{said[-1]}") from None
        self.done["replaced"] += 1

    def heal(self):
        for timer in self.timers:
            timer.join()
        self.timers = []
        until = [time.monotonic() + 8 * SLOWER]

        def whole():
            found = self.masters()
            bad = [m["name"] for m in found if m["state"] != "alive" or m["role"] not in ("leader", "voter")]
            if len(found) == 3 and not bad:
                return True
            if bad and time.monotonic() > until[0]:
                self.replace(bad[0])
                until[0] = time.monotonic() + 30 * SLOWER  # it needs a while to come back
            return False
        wait_until(whole, 60, "three masters are well")


def ran_again(cluster):
    """Attempts in vain of the newest two jobs: no worker is harmed here, so there is no reason for any."""
    done = cluster.cli("job", "list", "--limit", "2", "-o", "json")
    again = 0
    for job in json.loads(done.stdout)["jobs"] if done.returncode == 0 else []:
        shown = cluster.cli("job", "show", str(job["id"]), "-o", "json")
        again += sum(s["retries"] for s in json.loads(shown.stdout)["stages"]) if shown.returncode == 0 else 0
    return again


def ask(cluster, query):
    return cluster.start("sql", "-o", "csv", query)


def one_round(cluster, trouble, dice, writers):
    chosen = [dice.choice(list(QUERIES)) for _ in range(2)]
    running = [ask(cluster, q) for q in chosen]
    struck = []
    for _ in range(dice.choice((1, 1, 2))):
        time.sleep(dice.random() * 0.3)
        struck.append(trouble.strike())
    for process, query in zip(running, chosen):
        out, err = process.communicate(timeout=90 * SLOWER)
        assert process.returncode == 0, f"a query failed after {struck}: {err}"
        assert parse_csv(out)[1:] == QUERIES[query], f"wrong answer after {struck}: {out}"
    trouble.heal()
    for writer in writers:
        writer.check()
    trouble.done["attempts in vain"] += ran_again(cluster)
    return struck


def rounds(count, seed, cluster):
    shuffled = f"SELECT origin, count(*) AS n, sum(distance) AS d FROM '{FLIGHTS}' GROUP BY origin ORDER BY origin"
    QUERIES[shuffled] = oracle(shuffled)[1]
    dice = random.Random(seed)
    trouble = Trouble(cluster, dice)
    writers = [Writer(cluster, f"writer-{i}", random.Random(seed + i)) for i in range(2)]
    for writer in writers:
        writer.start()
    for number in range(1, count + 1):
        begin = time.monotonic()
        struck = one_round(cluster, trouble, dice, writers)
        cluster.note_processes()
        print(f"round {number}: {time.monotonic() - begin:.1f} s, {', '.join(struck)}", flush=True)
    for writer in writers:
        writer.stopped = True
        writer.join(30)
    print(f"{2 * count} answers and {sum(w.acknowledged for w in writers)} acknowledged writes, the longest after "
          f"{max(w.longest for w in writers):.1f} s; " + ", ".join(f"{k} {n}" for k, n in sorted(trouble.done.items())))


@contextlib.contextmanager
def small_disk(path):
    global SMALL_DISK
    os.makedirs(path)
    own_mounts()
    SMALL_DISK = os.geteuid() == 0 and run(["mount", "-t", "tmpfs", "-o", "size=100m,mode=0700", "none",
                                            path]).returncode == 0
    try:
        yield
    finally:
        if SMALL_DISK:
            run(["umount", "-l", path])
            shutil.rmtree(os.path.dirname(os.path.dirname(path)), ignore_errors=True)


def main():
    global OWN_NETWORK
    count = int(sys.argv[1]) if len(sys.argv) > 1 else 30
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else time.time_ns() % 1000000
    print(f"master rounds: {count} rounds, seed {seed}", flush=True)
    with contextlib.suppress(Skip):
        own_network()
        OWN_NETWORK = True
    cluster = Cluster(workers=2, options=("--masters", "3"))
    try:
        with small_disk(os.path.join(cluster.directory, "master-2")), cluster:
            rounds(count, seed, cluster)
    except AssertionError as error:
        print(f"     {error}\nFAIL {count} rounds of seed {seed}")
        return 1
    print(f"ok {count} rounds of seed {seed}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
