"""A worker that is killed and started again at once has its finished outputs still."""
import glob
import os
import signal

import data
from harness import SANITIZED, SLOWER, Cluster, main, oracle, parse_csv, same_rows, temporary, wait_until

os.environ["EIDER_TEST_SPLIT_BYTES"] = "20000"
EVENTS = data.make(temporary(), 20000 if SANITIZED else 100000)["events.parquet"]
FILES = temporary()
for number in range(2):
    os.link(EVENTS, f"{FILES}/{number}.parquet")
# The scan is quick, and the stage behind it slow.
QUERY = (f"SELECT max(sha256(repeat(s || n, 100))), sum(n) FROM "
         f"(SELECT id, min(s) AS s, count(*) AS n FROM '{FILES}/*.parquet' GROUP BY id)")
WANTED = oracle(QUERY)[1]


def scans_again(meanwhile=None, kills=1, grace="50s"):
    """Kills the worker in the second stage; how many tasks of the first ran again, of how many."""
    with Cluster(workers=1, cores=2, options=["--reconnect-grace", grace]) as cluster:
        def files(pattern):
            return set(glob.glob(f"{cluster.directory}/*/exchange/u-*/*/{pattern}"))
        client, begun = cluster.start("sql", "-o", "csv", QUERY), set()
        for _ in range(kills):
            wait_until(lambda: files("1-*.tmp") - begun or client.poll() is not None, 30, "the second stage runs")
            pid = cluster.recorded_pids("worker")[0]
            os.kill(pid, signal.SIGSTOP)
            begun |= files("1-*.tmp")
            outputs = sorted(files("0-*.exf"))
            if meanwhile and outputs:
                meanwhile(outputs)
            os.kill(pid, signal.SIGKILL)
            assert len(outputs) >= 2, "the query is too short"
        out, errors = client.communicate(timeout=120 * SLOWER)
        assert client.returncode == 0, errors
        assert same_rows(parse_csv(out)[1:], WANTED, False) is None
        cluster.wait_no_task_files()
        wait_until(lambda: not glob.glob(f"{cluster.directory}/*/results/*.made"), 5, "the notes are gone")
        job = max(int(j["id"]) for j in cluster.rest("GET", "/v1/jobs")[1]["jobs"])
        scan, second = (int(s["retries"]) for s in cluster.rest("GET", f"/v1/jobs/{job}")[1]["stages"][:2])
        assert second >= kills
        return scan, len(outputs)


def test_finished_tasks_do_not_run_again():
    assert scans_again(kills=2)[0] == 0


def test_a_missing_output_is_made_again():
    assert scans_again(lambda paths: os.unlink(paths[0]))[0] == 1


def test_a_damaged_output_is_made_again():
    def spoil(paths):
        with open(paths[1], "r+b") as f:
            f.seek(os.path.getsize(paths[1]) // 4)
            f.write(b"\xff" * 64)
    assert scans_again(spoil)[0] == 1


def test_a_worker_that_comes_too_late_begins_anew():
    again, tasks = scans_again(grace="10ms")
    assert again == tasks


def test_links_in_a_place_are_not_followed():
    elsewhere = temporary()
    os.link(EVENTS, f"{elsewhere}/mine")
    scans_again(lambda paths: os.symlink(elsewhere, os.path.dirname(paths[0]) + "/../u-link"))
    assert os.listdir(elsewhere) == ["mine"]


if __name__ == "__main__":
    main(globals())
