"""Where tasks run: gangs, pack and spread, preferred workers, labels that are asked for or not wanted."""
import time

from harness import Cluster, FLIGHTS, main, one_sentence, wait_until

CLUSTER = None
LONG = "SELECT sum(hash(r.range)) FROM range(100000000000) r"
SCAN = f"SELECT count(delay) AS n FROM '{FLIGHTS}'"


def submit(*arguments):
    done = CLUSTER.cli("job", "submit", *arguments)
    assert done.returncode == 0, done.stderr
    return int(done.stdout)


def job(number):
    return CLUSTER.rest("GET", f"/v1/jobs/{number}")[1]


def workers(number):
    return {w["name"]: w["tasks"] for w in job(number)["stages"][0].get("workers", [])}


def reasons(number):
    return job(number)["reason_codes"]


def cancel(*numbers):
    for number in numbers:
        CLUSTER.cli("job", "cancel", str(number))
        wait_until(lambda n=number: job(n)["state"] == "cancelled", 10, f"job {number} is cancelled")


def loads():
    return sorted(p["running"] for p in CLUSTER.processes("worker"))


def test_pack_and_spread():
    for how, wanted in (("spread", [1, 1]), ("pack", [0, 2])):
        numbers = [submit("--place", how, LONG) for _ in range(2)]
        wait_until(lambda: sum(loads()) == 2, 10, "both run")
        assert loads() == wanted, (how, loads())
        cancel(*numbers)
        wait_until(lambda: sum(loads()) == 0, 10, "both have ended")


def test_preferred_workers():
    for name in ("worker-1", "worker-2", "worker-1"):
        number = submit("--near", name, "--near-wait", "20s", SCAN)
        wait_until(lambda n=number: job(n)["state"] == "succeeded", 10, "it is over")
        assert list(workers(number)) == [name], workers(number)
    both = submit("--near", "worker-1,worker-2", "--near-wait", "20s", SCAN)
    wait_until(lambda: job(both)["state"] == "succeeded", 10, "it is over")
    found = workers(both)
    assert max(found.values()) - min(found.values()) <= 1 and len(found) == 2, found


def test_a_preferred_worker_is_waited_for_a_while():
    full = [submit("--near", "worker-1", "--near-wait", "20s", LONG) for _ in range(2)]
    wait_until(lambda: loads() == [0, 2], 10, "worker-1 is full")
    started = time.monotonic()
    number = submit("--near", "worker-1", "--near-wait", "1500ms", SCAN)
    wait_until(lambda: reasons(number) == ["WAITS_LOCAL"], 5, f"it waits for worker-1, not {reasons(number)}")
    wait_until(lambda: job(number)["state"] == "succeeded", 10, "it went elsewhere")
    assert time.monotonic() - started >= 1.4
    assert list(workers(number)) == ["worker-2"], workers(number)
    nowhere = submit("--near", "no-such-worker", "--near-wait", "20s", SCAN)
    wait_until(lambda: job(nowhere)["state"] == "succeeded", 10, "a worker that is not there is not waited for")
    cancel(*full)


def test_gang():
    full = [submit(LONG) for _ in range(3)]
    wait_until(lambda: sum(loads()) == 3, 10, "three of four cores are taken")
    gang = submit("--gang", SCAN)
    wait_until(lambda: reasons(gang) == ["WAITS_GANG"], 5, f"the gang waits, not {reasons(gang)}")
    assert job(gang)["stages"][0]["running"] == 0, "a part of the gang runs"
    why = CLUSTER.cli("why", str(gang)).stdout
    assert "start all together" in why, why
    cancel(*full)
    wait_until(lambda: job(gang)["state"] == "succeeded", 10, "there is room for all of it")
    assert CLUSTER.cli("sql", "--gang", "-o", "csv", SCAN).stdout == "n\n3000000\n"


def test_labels_and_their_absence():
    for label, name in (("ssd", "worker-2"), ("!ssd", "worker-1"), ("zone=a,!ssd", "worker-1")):
        number = submit("--label", label, SCAN)
        wait_until(lambda n=number: job(n)["state"] == "succeeded", 10, "it is over")
        assert list(workers(number)) == [name], (label, workers(number))
    none = submit("--label", "ssd,!zone=a", SCAN)
    wait_until(lambda: reasons(none) == ["NO_NODE_WITH_LABELS"], 5, "no worker is like that")
    text = CLUSTER.cli("why", str(none)).stdout
    assert 'the label "ssd"' in text and 'not the label "zone=a"' in text, text
    cancel(none)


def test_fractions_of_a_resource():
    half = [submit("--need", "gpu=0.5", LONG) for _ in range(3)]
    wait_until(lambda: loads() == [0, 2], 10, "two halves run on the worker with the gpu")
    wait_until(lambda: "RUNNING" not in reasons(half[2]), 5, "the third one waits")
    # Half of the cores are free: the sentence does not say that all are busy, but what is short.
    assert "in all 2 of 4 are busy" in CLUSTER.cli("why", str(half[2])).stdout
    cancel(*half)
    more = [submit("--need", "gpu=0.7", LONG) for _ in range(2)]
    wait_until(lambda: loads() == [0, 1], 10, "one runs on the worker with the gpu")
    text = CLUSTER.cli("why", str(more[1])).stdout
    assert 'hold what each of its tasks needs: 0.7 of "gpu"' in text, text
    assert 'holds 0.7 of "gpu"' in text and f"`eider job cancel {more[0]}`" in text, text
    cancel(*more)
    most = int(CLUSTER.processes("worker")[0]["memory_bytes"] * 0.9)
    large = [submit("--memory", str(most), LONG) for _ in range(3)]
    wait_until(lambda: loads() == [1, 1], 10, "one runs on each worker")
    assert "hold the memory" in CLUSTER.cli("why", str(large[2])).stdout
    cancel(*large)


def test_wrong_orders():
    for option, value in (("--place", "anywhere"), ("--near-wait", "long"), ("--need", "gpu=x")):
        done = CLUSTER.cli("job", "submit", option, value, "SELECT 1")
        assert done.returncode == 2, (option, done.returncode, done.stderr)
        one_sentence(done.stderr)


if __name__ == "__main__":
    main(globals(), {"workers": 2, "cores": 2,
                     "options": ("--label", "zone=a,worker-2:ssd", "--resource", "worker-1:gpu=1")})
