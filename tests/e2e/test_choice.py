"""Broadcast or shuffle: the plan keeps both where it can only guess, and the real size decides."""
import os
import re
import signal
import threading
import time

from harness import main, oracle, oracle_run, temporary

CLUSTER = None
DATA = None


def setup():
    global DATA
    if DATA is None:
        DATA = temporary()
        oracle_run(f"COPY (SELECT CASE WHEN range % 50 = 9 THEN NULL ELSE range % 60000 END AS k, range AS v "
                   f"FROM range(400000)) TO '{DATA}/many.parquet' (ROW_GROUP_SIZE 20000)")
        oracle_run(f"COPY (SELECT CASE WHEN range % 60 = 3 THEN NULL ELSE range END AS k, range AS u, 'w' || range AS w "
                   f"FROM range(60000)) TO '{DATA}/few.parquet' (ROW_GROUP_SIZE 10000)")
    return f"'{DATA}/many.parquet'", f"'{DATA}/few.parquet'"


def query(filter, kind="JOIN"):
    many, few = setup()
    return (f"SELECT count(*) AS n, sum(m.v) AS v, count(f.w) AS w, min(f.w) AS least "
            f"FROM {many} m {kind} {few} f ON m.k = f.k AND {filter}")


SMALL = "f.u % 1000 = 7"
LARGE = "f.u % 1000 < 900"


def newest():
    number = max(job["id"] for job in CLUSTER.rest("GET", "/v1/jobs")[1]["jobs"])
    return CLUSTER.rest("GET", f"/v1/jobs/{number}")[1]["stages"]


def decided(stages):
    return [text for stage in stages for text in stage["decisions"] if "broadcast" in text or "shuffle" in text]


def test_what_is_small_goes_to_every_task():
    for kind in ("JOIN", "LEFT JOIN"):
        CLUSTER.check_against_oracle(query(SMALL, kind))
        stages = newest()
        said = decided(stages)
        assert len(said) == 1 and "not more than" in said[0] and "broadcast" in said[0], (kind, said)
        left_out = [s for s in stages if s["tasks"] == 0]
        assert len(left_out) == 1 and left_out[0]["rows_in"] == 0, stages
        assert any("not needed" in text for text in left_out[0]["decisions"]), left_out


def test_what_is_large_is_sent_by_key():
    for kind in ("JOIN", "LEFT JOIN"):
        CLUSTER.check_against_oracle(query(LARGE, kind))
        stages = newest()
        said = decided(stages)
        assert len(said) == 1 and "shuffle" in said[0], (kind, said)
        assert all(s["tasks"] > 0 and s["done"] == s["tasks"] for s in stages), stages


def test_explained():
    plan = CLUSTER.cli("explain", query(SMALL)).stdout
    assert "or, if stage_" in plan and "waits for stage_" in plan, plan
    lines = [row[0] for row in CLUSTER.csv("EXPLAIN ANALYZE " + query(SMALL))[1]]
    assert any("chosen: stage" in line and "broadcast" in line for line in lines), lines


def test_a_key_of_few_values_is_a_filter_beside_a_better_one():
    directory = temporary()
    for name, rows, columns in (("sales", 900000, "range % 120000 AS a, range * 7 % 120000 AS b"),
                                ("buyers", 120000, "range AS a, nullif(range % 3, 2) AS land, md5(range::TEXT) AS x"),
                                ("sellers", 120000, "range AS b, nullif(range % 5, 4) AS land, md5(range::TEXT) AS y")):
        oracle_run(f"COPY (SELECT {columns} FROM range({rows})) TO '{directory}/{name}.parquet' (ROW_GROUP_SIZE 30000)")
    text = (f"SELECT u.land, count(*), min(x), max(y) FROM '{directory}/sales.parquet' s, "
            f"'{directory}/buyers.parquet' u, "
            f"'{directory}/sellers.parquet' v WHERE s.a = u.a AND s.b = v.b AND u.land = v.land GROUP BY 1")
    assert re.search(r"COALESCE\(\(\w+.land = \w+.land\)", CLUSTER.cli("explain", text).stdout)
    CLUSTER.check_against_oracle(text, oracle_query=text.replace("u.land = v.land", "u.land - v.land IN (0, NULL)"))


def test_choice_stays_when_outputs_are_lost():
    for filter in (SMALL, LARGE):
        text = query(filter)
        expected = oracle(text)[1]
        for round in range(2):
            answer = []
            thread = threading.Thread(target=lambda: answer.append(CLUSTER.csv(text)[1]))
            thread.start()
            time.sleep(0.2 + 0.15 * round)
            os.kill(CLUSTER.recorded_pids("worker")[round], signal.SIGKILL)
            thread.join()
            assert answer == [expected], (answer, expected)
            assert len(decided(newest())) == 1, newest()
    CLUSTER.wait_no_task_files(20)  # a worker that comes back hears only then what is over


if __name__ == "__main__":
    os.environ.update(EIDER_TEST_SPLIT_BYTES="100000", EIDER_TEST_BROADCAST_LIMIT_BYTES="20000",
                      EIDER_TEST_PARTITION_ROWS="50000")
    main(globals(), cluster={"workers": 2, "cores": 2})
