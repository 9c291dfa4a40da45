"""TPC-H: the 22 queries against one DuckDB with 2 threads, answers compared. The data is made by PyPI's
tpchgen-cli (bench/peers/setup.sh installs it), or, where that is missing, by the SQL of
tests/oracle/data.py, which has the same shape. bench/speed.py has the figures; this shows
processor times and memory of each query, after a warm-up:

  bench/tpch.py [--sf N] [--runs N] [--only 1,5,9] [--data DIR] [--workers N] [--no-duckdb] [--cold]
"""
import argparse
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
sys.path.insert(0, os.path.join(ROOT, "tests", "oracle"))
from harness import Cluster, children, cpu_seconds, descendants, oracle_run, parse_csv, run, same_rows, tool  # noqa: E402
import data  # noqa: E402

os.environ["EIDER_RECALL_MB"] = "0"  # for all of bench/: a repeated query does its work again
TABLES = ("lineitem", "orders", "partsupp", "part", "customer", "supplier", "nation", "region")
QUERIES = os.path.join(ROOT, "tests", "golden", "plan", "tpch_%02d.sql")
GENERATOR = os.path.join(ROOT, "bench", "peers", "build", "python", "bin", "tpchgen-cli")


def text_of(number):
    with open(QUERIES % number, encoding="utf-8") as f:
        return f.read().strip()


def make_data(directory, scale):
    """Parquet files of the scale factor; those that are there already are kept."""
    os.makedirs(directory, exist_ok=True)
    if all(os.path.exists(os.path.join(directory, f"{t}.parquet")) for t in TABLES):
        return
    program = GENERATOR if os.path.exists(GENERATOR) else shutil.which("tpchgen-cli")
    if program:
        subprocess.run([program, "parquet", "-s", str(scale), "-o", directory], check=True,
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        return
    for name, select in data.tpch(int(1500000 * scale)).items():
        oracle_run(f"{data.MACROS} COPY ({select}) TO '{directory}/{name}.parquet' (FORMAT parquet)")


def views(directory):
    return "".join(f"CREATE VIEW {t} AS FROM '{directory}/{t}.parquet'; " for t in TABLES)


def cpu_of_children():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def cpu_of_cluster(cluster):
    pids = {p for recorded in cluster.recorded() for p in [recorded["pid"]] + descendants(recorded["pid"])}
    return sum(cpu_seconds(p) for p in pids)


def duckdb_once(directory, query, cold):
    """(seconds in a DuckDB that is open already, processor seconds of its whole process, rows)"""
    leave_cache(directory, cold)
    cpu = cpu_of_children()
    done = run([tool("duckdb-oracle"), "--threads", "2", "--time", views(directory) + query], timeout=900)
    if done.returncode != 0:
        sys.exit(f"bench: {query}: {done.stderr}")
    return float(done.stderr.split()[-1]), cpu_of_children() - cpu, parse_csv(done.stdout)[1:]


def eider_once(cluster, query):
    """(seconds of the command, processor seconds of it and the cluster, rows)"""
    cpu = cpu_of_children() + cpu_of_cluster(cluster)
    begin = time.perf_counter()
    done = cluster.cli("sql", "-o", "csv", query, timeout=900)
    took = time.perf_counter() - begin
    if done.returncode != 0:
        sys.exit(f"bench: {query} fails: {done.stderr}")
    return took, cpu_of_children() + cpu_of_cluster(cluster) - cpu, parse_csv(done.stdout)[1:]


def spilled_bytes(cluster):
    """By the tasks of the jobs that the master still knows."""
    jobs = cluster.rest("GET", "/v1/jobs")[1]["jobs"]
    return sum(stage["spill_bytes"] for job in jobs if job["kind"] == "sql"
               for stage in cluster.rest("GET", f"/v1/jobs/{job['id']}")[1].get("stages", []))


def peak_bytes(cluster):
    """The most that one executor ever held in memory, files that it maps included."""
    peaks = [0]
    for pid in [child for worker in cluster.recorded_pids("worker") for child in children(worker)]:
        with open(f"/proc/{pid}/status", encoding="utf-8") as f:
            peaks += [int(line.split()[1]) * 1024 for line in f if line.startswith("VmHWM")]
    return max(peaks)


def define(cluster, directory):
    for t in TABLES:
        done = cluster.cli("sql", f"CREATE EXTERNAL TABLE {t} AS FROM '{directory}/{t}.parquet'")
        if done.returncode != 0:
            sys.exit(f"bench: {done.stderr}")


def leave_cache(directory, however_small):
    """Of data that is larger than the memory, the one who is asked second would find more there."""
    paths = [os.path.join(directory, f"{t}.parquet") for t in TABLES]
    if however_small or sum(map(os.path.getsize, paths)) > os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"):
        for path in paths:
            with open(path, "rb") as f:
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(cluster, directory, numbers, runs, with_duckdb=True, cold=False):
    """{query: (seconds of Eider, its processor seconds, the same of DuckDB)}, medians of interleaved runs
    after a warm-up, which itself counts if runs is 0; and the most memory of an executor. Idle ones end, so each query
    is asked for by itself."""
    found, memory = {}, 0
    for n in numbers:
        query = text_of(n)
        leave_cache(directory, cold)
        first = eider_once(cluster, query)
        memory = max(memory, peak_bytes(cluster))
        other = duckdb_once(directory, query, cold) if with_duckdb else (0, 0)
        ours, theirs = ([], []) if runs else ([first], [other])
        if with_duckdb:
            difference = same_rows(first[2], other[2], False)
            if difference is not None:
                sys.exit(f"bench: TPC-H query {n}: {difference}")
        for _ in range(runs):
            leave_cache(directory, cold)
            ours.append(eider_once(cluster, query)[:2])
            memory = max(memory, peak_bytes(cluster))
            theirs.append(duckdb_once(directory, query, cold)[:2] if with_duckdb else (0, 0))
        found[n] = [statistics.median(x[i] for x in side) for side in (ours, theirs) for i in (0, 1)]
        print("  measured: TPC-H query %d: %.3f s (CPU %.2f), DuckDB %.3f s (CPU %.2f)" % (n, *found[n])
              + (": %.2f (%.2f) times" % ratios(found[n]) if with_duckdb else ""), file=sys.stderr, flush=True)
    return found, memory


def ratios(times):
    return times[0] / times[2], times[1] / max(times[3], 0.01)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--sf", type=float, default=1)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--only", default=",".join(str(n) for n in range(1, 23)))
    parser.add_argument("--data", default="")
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--no-duckdb", action="store_true")
    parser.add_argument("--cold", action="store_true", help="each query reads from the disk")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="eider-bench-") as home:
        directory = os.path.abspath(options.data) if options.data else home
        make_data(directory, options.sf)
        with Cluster(workers=options.workers, cores=1) as cluster:
            define(cluster, directory)
            found, memory = measure(cluster, directory, [int(n) for n in options.only.split(",")], options.runs,
                                    not options.no_duckdb, options.cold)
            spilled = spilled_bytes(cluster)
    total = [sum(x) for x in zip(*found.values())]
    print("total %.3f s (CPU %.2f), DuckDB %.3f s (CPU %.2f)" % tuple(total)
          + ("" if options.no_duckdb else ": %.3f (%.3f) times" % ratios(total)))
    print("an executor held at most %.2f GB, with what it maps; %.2f GB were spilled" % (memory / 1e9, spilled / 1e9))


if __name__ == "__main__":
    main()
