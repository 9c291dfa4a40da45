"""Where a job's time goes: `job stacks`, `job profile`, the timeline of its tasks; and `job export`."""
import json
import shutil

from harness import main, temporary, wait_until

CLUSTER = None
JOIN = "SELECT sum(hash(a.range, b.range)) FROM range(100000000000) a JOIN range(1000) b ON a.range % 1000 = b.range"


def ok(*arguments):
    done = CLUSTER.cli(*arguments)
    assert done.returncode == 0, (arguments, done.stderr)
    return done.stdout


def stacks(number):
    return [stack["frames"] for stack in json.loads(ok("job", "stacks", "-o", "json", number))["stacks"]]


def test_operators_of_a_query():
    number = ok("job", "submit", JOIN).strip()
    wait_until(lambda: any(frames[0].startswith("HashJoin::") for frames in stacks(number)), 30, "it is seen joining")
    assert "on worker-1" in ok("job", "stacks", number)
    tree = json.loads(ok("job", "profile", "--for", "500ms", "-o", "json", number))
    assert tree["value"] == sum(stage["value"] for stage in tree["children"]) > 0, tree
    assert " %  stage " in ok("job", "profile", "--for", "200ms", number)
    folded = ok("job", "profile", "--for", "200ms", "--folded", number).splitlines()
    assert folded and all(line.startswith("stage ") and int(line.split()[-1]) > 0 for line in folded), folded
    ok("job", "cancel", number)
    CLUSTER.cli("job", "wait", number)
    assert "No task of job" in CLUSTER.cli("job", "profile", number).stderr
    assert CLUSTER.cli("job", "profile", "--for", "1h", number).returncode == 2
    assert CLUSTER.cli("job", "stacks", "99999").returncode == 4


def test_looks_change_no_answer():
    query = "SELECT count(DISTINCT range % 1000003) AS n FROM range(30000000)"
    number = ok("job", "submit", query).strip()
    ok("job", "profile", "--for", "20s", number)
    ok("job", "wait", number)
    assert ok("job", "result", "-o", "csv", number) == "n\n1000003\n"


def test_processes_of_a_program():
    number = ok("submit", "--", "sh", "-c", "sleep 60; true").strip()
    frames = wait_until(lambda: next((s for s in stacks(number) if s[-1].startswith("(waits")
                                      and s[:2] == ["sh", "sleep"]), None), 20, "it sleeps")
    if shutil.which("eu-stack"):
        assert any("nanosleep" in frame for frame in frames[2:-1]), frames
    ok("job", "cancel", number)


def test_timeline_stays_and_jobs_are_exported():
    number = ok("submit", "--name", "three", "--array", "1-3", "--", "sleep", "0.2").strip()
    ok("job", "wait", number)
    job = CLUSTER.rest("GET", f"/v1/jobs/{number}")[1]
    assert [task["task"] for task in job["timeline"]] == [0, 1, 2], job["timeline"]
    assert all(200 <= t["ms"] and t["start_ms"] + t["ms"] <= job["elapsed_ms"] + 1 for t in job["timeline"]), job
    many = ok("submit", "--array", "1-300", "--", "sh", "-c", "[ {} != 299 ] || sleep 1").strip()
    ok("job", "wait", many)
    longest = CLUSTER.rest("GET", f"/v1/jobs/{many}")[1]["timeline"]
    assert len(longest) == 200 and 298 in [task["task"] for task in longest]
    CLUSTER.note_processes()
    ok("down")
    ok("up")
    assert json.loads(ok("job", "show", "-o", "json", number))["timeline"] == job["timeline"]
    path = temporary() + "/jobs.jsonl"
    with open(path, "w", encoding="utf-8") as f:
        f.write(ok("job", "export"))
    assert ok("sql", "-o", "csv", f"SELECT id, tasks FROM '{path}' WHERE name = 'three'") == f"id,tasks\n{number},3\n"


if __name__ == "__main__":
    main(globals(), cluster={"workers": 1, "cores": 2})
