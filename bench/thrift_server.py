"""A dashboard's small query from 16 clients, and a fetch of a million rows, beside Spark's Thrift server.

Run it with the Python of tests/clients/build/python, after tests/clients/setup.sh:
bench/thrift_server.py [QUERIES_PER_CLIENT]"""
import concurrent.futures
import contextlib
import os
import socket
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, Iterator

from pyhive import hive

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests", "e2e"))
import harness  # noqa: E402
from test_zookeeper import free_port  # noqa: E402
sys.path.append(os.path.join(harness.ROOT, "tests", "clients", "build", "bi"))
import impala.dbapi  # noqa: E402

CLIENTS, ROWS, PAGE = 16, 1_000_000, 10_000
SALES = "SELECT id, concat('city ', id % 20) AS city, id % 997 * 0.25D AS amount FROM range({})"
Server = tuple[int, Callable[[], list[int]]]  # its port, and its processes


@contextlib.contextmanager
def eider() -> Iterator[Server]:
    port = free_port()
    with harness.Cluster(workers=1, cores=2, options=["--spark-port", "0", "--thrift-port", str(port)]) as cluster:
        yield port, lambda: [*cluster.recorded_pids(), *cluster.executors()]


@contextlib.contextmanager
def spark() -> Iterator[Server]:
    port, python = free_port(), harness.client_python("spark")
    settings = {"spark.ui.enabled": "false", "spark.sql.shuffle.partitions": 2, "spark.driver.memory": "2g",
                "spark.log.level": "WARN", "spark.hadoop.hive.server2.thrift.bind.host": "127.0.0.1",
                "spark.hadoop.hive.server2.thrift.port": port}
    command = [os.path.join(os.path.dirname(python), "spark-submit"), "--master", "local[2]",
               *(f"--conf={name}={value}" for name, value in settings.items()),
               "--class", "org.apache.spark.sql.hive.thriftserver.HiveThriftServer2", "spark-internal"]

    def listens() -> bool:
        time.sleep(1)
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0
    with tempfile.TemporaryDirectory() as home, subprocess.Popen(
            command, cwd=home, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env=dict(os.environ, PYSPARK_PYTHON=python, SPARK_LOCAL_IP="127.0.0.1")) as process:
        try:
            harness.wait_until(listens, 300, "Spark's Thrift server listens")
            yield port, lambda: [process.pid]
        finally:
            process.kill()


def dashboard(port: int, first: int, count: int) -> Any:
    """Each query has a filter of its own, so that no cache of results answers it."""
    def client(number: int) -> list[Any]:
        answers = []
        with hive.connect("127.0.0.1", port) as connection:
            cursor = connection.cursor()
            for n in range(count):
                cursor.execute(f"SELECT city, count(*), sum(amount) FROM small WHERE id > {first + number * count + n} "
                               "GROUP BY city ORDER BY 3 DESC, 1 LIMIT 10")
                answers.append(cursor.fetchall())
        return answers
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(client, range(CLIENTS)))


def fetch(port: int, first: int) -> Any:
    """impyla decodes in C and can keep columns as they are; PyHive would take most of the time itself."""
    with impala.dbapi.connect("127.0.0.1", port, auth_mechanism="PLAIN") as connection, connection.cursor() as cursor:
        cursor.arraysize = PAGE
        cursor.execute(f"SELECT * FROM large WHERE id >= -{first}")
        return sum(sum(batch.columns[0].values) for batch in cursor.fetchcolumnar())


def measure(server: Server, queries: int) -> dict[str, tuple[float, float, Any]]:
    """Seconds, the server's CPU seconds, and the answer of each job's second run."""
    port, processes = server
    with hive.connect("127.0.0.1", port) as connection:
        for name, count in ("small", 100_000), ("large", ROWS):
            connection.cursor().execute(f"CREATE TABLE {name} USING parquet AS {SALES.format(count)}")
    jobs: dict[str, Callable[[int], Any]] = {
        f"{queries} queries from each of {CLIENTS} clients": lambda first: dashboard(port, first, queries),
        f"{ROWS:,} rows": lambda first: fetch(port, first)}
    results = {}
    for name, job in jobs.items():
        job(0)
        start, cpu = time.monotonic(), sum(map(harness.cpu_seconds, processes()))
        answer = job(CLIENTS * queries)
        results[name] = time.monotonic() - start, sum(map(harness.cpu_seconds, processes())) - cpu, answer
        print(f"{name}: {results[name][0]:.2f} s, {results[name][1]:.2f} CPU s", file=sys.stderr, flush=True)
    return results


def main() -> None:
    queries = int(sys.argv[1]) if len(sys.argv) > 1 else 20
    with eider() as server:
        ours = measure(server, queries)
    with spark() as server:
        theirs = measure(server, queries)
    for name, (seconds, cpu, answer) in ours.items():
        if answer != theirs[name][2]:
            sys.exit(f"bench: Spark has another answer for {name}")
        print(f"{name}: Spark takes {theirs[name][0] / seconds:.1f} times the time, "
              f"and {theirs[name][1] / cpu:.1f} times the CPU time")


if __name__ == "__main__":
    main()
