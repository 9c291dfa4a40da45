"""Tests of the figures in docs/reference/limits.md, at each limit and just past it.

`@limit("Row")` passes a cluster and the row's figure to a test. The cluster runs under a cap on memory and CPU time,
and afterwards it must answer a query without any daemon having restarted.
"""
import contextlib
import os
import re
import resource
import signal
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))
import harness  # noqa: E402
from flat import free_ports  # noqa: E402

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
HANG_S = 600
REFUSAL_S = 10 * harness.PATIENCE
SHELL_OPEN_FILES = 1024
TESTED = set()
SHARED = []
AT_END = contextlib.ExitStack()


def read_figures():
    with open(os.path.join(harness.ROOT, "docs/reference/limits.md"), encoding="utf-8") as page:
        tables = re.findall(r"^\| Limit \| Value \|\n.*\n((?:\|.*\n)+)", page.read(), re.MULTILINE)
    figures = {}
    for line in "".join(tables).splitlines():
        row = re.match(r"\| (.+?) \| ([\d,]+)(?: ([KMG])iB)? ", line)
        assert row and row[1] not in figures, f"limits.md: a row needs a name of its own and a figure: {line}"
        figures[row[1]] = int(row[2].replace(",", "")) * {None: 1, "K": KIB, "M": MIB, "G": GIB}[row[3]]
    return figures


FIGURES = read_figures()


class Cluster(harness.Cluster):
    """Serves every protocol, and starts with as few open files as a login shell allows."""

    def __init__(self, workers=1, cores=2, masters=1, options=()):
        self.port = {name: free_ports(masters) for name in ("zookeeper", "etcd", "consul", "spark", "thrift", "ui")}
        ports = [f"--{name}-port={port}" for name, port in self.port.items()]
        super().__init__(workers, cores, options=[f"--masters={masters}", *ports, *options])
        self.sockets = contextlib.ExitStack()

    def __enter__(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (SHELL_OPEN_FILES, hard))
        super().__enter__()
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.daemons = set(self.recorded_pids())
        return self

    def restart(self, role):
        old = self.kill(role)
        harness.wait_until(lambda: set(self.recorded_pids(role)) - self.daemons and self.cli("status").returncode == 0,
                           60, f"the {role} is back")
        self.daemons = self.daemons - {old} | set(self.recorded_pids(role))

    def output(self, *arguments, stdin=None):
        done = self.cli(*map(str, arguments), stdin=stdin, timeout=HANG_S)
        if done.returncode != 0:
            raise Refusal(done.stderr[-1000:])
        return done.stdout

    def query(self, sql):
        """The lines of the result as CSV, without the header."""
        return self.output("sql", "-q", "-o", "csv", stdin=sql).splitlines()[1:]

    def check_works(self):
        assert self.query(f"SELECT count(*) FROM range(7) WHERE range < {time.time_ns()}") == ["7"]
        assert set(self.recorded_pids()) == self.daemons, "a daemon has restarted"


class Refusal(AssertionError):
    """The cluster answered with an error."""


@contextlib.contextmanager
def refused(*words):
    """The body must be refused quickly, in a message with these words and numbers."""
    begin = time.monotonic()
    try:
        yield
    except Refusal as refusal:
        text = re.sub(r"(?<=\d),(?=\d{3})", "", str(refusal))
        assert all(re.search(rf"(?<!\d){re.escape(str(word))}(?!\d)", text) for word in words), f"no {words} in: {text}"
    else:
        raise AssertionError(f"accepted, where a refusal with {words} is due")
    harness.in_time(time.monotonic() - begin, REFUSAL_S, "the refusal")


@contextlib.contextmanager
def capped(cluster, memory, cpu_s):
    """Checks the sums over the cluster's processes every second."""
    def processes():
        return {pid for daemon in cluster.recorded_pids() for pid in (daemon, *harness.children(daemon))}

    def peak_of(pid):
        found = re.search(r"VmHWM:\s+(\d+)", harness.process_text(pid, "status"))
        return int(found[1]) * KIB if found else 0

    def check(*_):
        nonlocal peak
        pids = processes()
        peak = max(peak, sum(map(peak_of, pids)))
        used.update({pid: max(used.get(pid, 0), harness.cpu_seconds(pid) - before.get(pid, 0)) for pid in pids})
        assert peak <= memory, f"the cluster took {peak // MIB} MiB, and may take {memory // MIB} MiB"
        harness.in_time(sum(used.values()), cpu_s, "the cluster's computing")
        harness.in_time(time.monotonic() - begin, HANG_S, "the test")
    before = {pid: harness.cpu_seconds(pid) for pid in processes()}
    peak, used, begin = 0, {}, time.monotonic()
    signal.signal(signal.SIGALRM, check)
    signal.setitimer(signal.ITIMER_REAL, 1, 1)
    try:
        yield
        check()
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        print(f"     cluster: {peak // MIB} MiB, {sum(used.values()):.1f} CPU s")


def shared_cluster():
    if not SHARED:
        SHARED.append(AT_END.enter_context(Cluster()))
    return contextlib.nullcontext(SHARED[0])


def limit(*rows, full=False, memory=GIB, cpu_s=40, **cluster):
    """A `full` test gets a cluster of its own, and runs only in `make test-full`."""
    def decorate(function):
        def test():
            with Cluster(**cluster) if full or cluster else shared_cluster() as c, capped(c, memory, cpu_s):
                with c.sockets:
                    function(c, *figures)
                c.check_works()
        return harness.full_only(test) if full else test
    figures = [FIGURES[row] for row in rows]
    TESTED.update(rows)
    return decorate


def batches(count, size):
    return (range(first, min(first + size, count)) for first in range(0, count, size))


def need_open_files(count):
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < count + 500:
        raise harness.Skip(f"the hard limit on open files is below {count + 500}")


def main(names):
    with AT_END:
        harness.main({**names, "test_nothing_left": AT_END.close})
