"""The compatibility promises. Each released commit is built from git, once, into build-releases/. What its cluster
stored must open in today's, and its command line, eider.py and task.h must work with today's cluster."""
import functools
import json
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "e2e"))
from flat import ask, decode, encode, free_ports, wait_for_port  # noqa: E402
from harness import EIDER, ROOT, Cluster, client_python, main, run, temporary, wait_until  # noqa: E402
from test_zookeeper import free_port  # noqa: E402

RELEASES = {"af89e45": set(), "ba4a84aa": {"store", "privileges", "alerts", "spark"}}  # and what each one has
RELEASES["9fca62ce"] = RELEASES["ba4a84aa"] | {"streams", "connections", "kubernetes", "flat keys"}
ETCD_PORT, CONSUL_PORT = free_ports(), free_ports()
SECRETS = "/api/v1/namespaces/default/secrets"
LISTINGS = ("status", "job list", "job show 1", "queue list", "user list", "node list", "master list", "cron list",
            "table list", "disk")
PYTHON_PROGRAM = """
import eider
cluster = eider.Cluster()
assert cluster.sql("SELECT count(*) AS n FROM fruit") == [{"n": 1000}]
job = cluster.submit(["sh", "-c", "echo hello"])
assert job.wait()["state"] == "succeeded" and job.log() == "hello\\n"
job = cluster.submit_sql("SELECT 6 * 7 AS a")
job.wait(check=True)
assert job.result() == [{"a": 42}] and cluster.jobs()
"""


@functools.cache
def checkout(commit):
    folder = os.path.join(ROOT, "build-releases", commit)
    if not os.path.exists(os.path.join(folder, "build", "src", "cli", "eider")):
        os.makedirs(folder, exist_ok=True)
        # Its own setup fetches the DuckDB of its time.
        script = 'git -C "$1" archive "$2" | tar x && ln -sfn "$1/third_party" third_party && rm -rf build && ' \
                 'scripts/setup.sh && ' \
                 'meson setup --optimization="$3" -Dwerror=false -Dtests=false build && ninja -C build src/cli/eider'
        level = "2" if commit == "af89e45" else "0"  # the first release cannot load DuckDB without optimisation
        done = subprocess.run(["sh", "-c", script, "sh", ROOT, commit, level], cwd=folder, capture_output=True,
                              text=True)
        assert done.returncode == 0, f"{commit} cannot be built from git:\n{done.stdout[-2000:]}{done.stderr[-2000:]}"
    return folder


def program_of(commit):
    return os.path.join(checkout(commit), "build", "src", "cli", "eider")


def says(cluster, *command, program=None, stdin=None):
    done = run([program or cluster.program, *command], stdin=stdin, env={"EIDER_DATA_DIR": cluster.directory})
    assert done.returncode == 0, (command, done.stderr)
    return done.stdout


def predictions(port, verb, folder):
    done = run([client_python(), os.path.join(HERE, "model.py"), f"sc://localhost:{port}", verb, folder], timeout=120)
    assert done.returncode == 0 and done.stdout.count("\n") == 20, done.stdout + done.stderr[-2000:]
    return done.stdout


def fill(cluster, features):
    for statement in ("CREATE TABLE fruit AS SELECT range AS n, 'pear ' || range AS name FROM range(999)",
                      "INSERT INTO fruit SELECT 999, 'fig'", "CREATE VIEW figs AS FROM fruit WHERE name = 'fig'"):
        says(cluster, "sql", statement)
    says(cluster, "kv", "put", "/harvest/pears", "13")
    says(cluster, "queue", "create", "harvest", "--weight", "3")
    says(cluster, "user", "set", "mira", "--weight", "7")
    says(cluster, "cron", "add", "weekly", "0 4 * * sun", "SELECT 1")
    if "privileges" in features:
        says(cluster, "sql", "REVOKE SELECT ON fruit FROM PUBLIC")
    if "alerts" in features:
        says(cluster, "alert", "create", "node_lost", "--name", "lost-again")
    if "store" in features:
        says(cluster, "store", "create")
        says(cluster, "hadoop", "fs", "-put", "-", "hdfs:///notes.txt", stdin="ripe\n" * 100000)
        says(cluster, "sql", "CREATE TABLE stored AS SELECT range AS n FROM range(5000)")
    if "connections" in features:
        says(cluster, "sql", "CREATE CONNECTION market 'postgresql://app@127.0.0.1:1/market' PASSWORD FROM STDIN",
             stdin="quince\n")
    if "kubernetes" in features:
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "gate"}, "data": {"code": encode("17")}}
        assert cluster.rest("POST", SECRETS, secret)[0] == 201
    if "flat keys" in features:
        wait_for_port(ETCD_PORT, "/health")
        assert ask(ETCD_PORT, "POST", "/v3/kv/put", {"key": encode("plums"), "value": encode("4")})[0] == 200
        assert ask(CONSUL_PORT, "PUT", "/v1/kv/limes", "9")[0] == 200
    if "streams" in features:
        says(cluster, "sql", "CREATE TABLE picked (kind VARCHAR); CREATE STREAM counting AS CREATE OR REPLACE TABLE "
                             "baskets AS SELECT kind, count(*) AS n FROM stream(picked) GROUP BY ALL")
        pick(cluster, 1)


def pick(cluster, total):
    """One more row for the stream, whose state has the earlier ones."""
    says(cluster, "sql", "INSERT INTO picked VALUES ('pear')")
    wait_until(lambda: cluster.cli("sql", "-o", "csv", "FROM baskets").stdout == f"kind,n\npear,{total}\n", 60,
               f"the stream has counted {total}")


def check_state(cluster, features):
    """What a backup has."""
    assert says(cluster, "kv", "get", "/harvest/pears") == "13\n"
    assert re.search(r"^harvest,.*,3,", says(cluster, "queue", "list", "-o", "csv"), re.MULTILINE)
    assert re.search(r"^mira,.*,7,", says(cluster, "user", "list", "-o", "csv"), re.MULTILINE)
    assert "0 4 * * sun" in says(cluster, "cron", "list")
    assert says(cluster, "sql", "-o", "csv", "SELECT n FROM figs") == "n\n999\n"
    assert says(cluster, "sql", "-o", "csv", "SELECT count(*) AS c, sum(n) AS s FROM fruit") == "c,s\n1000,499500\n"
    if "privileges" in features:
        assert cluster.cli("sql", "FROM fruit", env=cluster.person("ben")[0]).returncode == 5
    if "alerts" in features:
        assert "lost-again" in says(cluster, "alert", "list")
    if "store" in features:
        assert says(cluster, "hadoop", "fs", "-cat", "hdfs:///notes.txt") == "ripe\n" * 100000
        assert says(cluster, "sql", "-o", "csv", "SELECT sum(n) AS s FROM stored") == "s\n12497500\n"
    if "connections" in features:
        assert "127.0.0.1:1/market" in says(cluster, "sql", "SHOW CONNECTIONS")
    if "kubernetes" in features:
        assert decode(cluster.rest("GET", f"{SECRETS}/gate")[1]["data"]["code"]) == "17"
    if "flat keys" in features:
        wait_for_port(ETCD_PORT, "/health")
        assert decode(ask(ETCD_PORT, "POST", "/v3/kv/range", {"key": encode("plums")})[1]["kvs"][0]["value"]) == "4"
        assert decode(ask(CONSUL_PORT, "GET", "/v1/kv/limes")[1][0]["Value"]) == "9"


def fields(value, path=""):
    """The paths of all members of a JSON document."""
    if isinstance(value, dict):
        return {found for key, member in value.items() for found in {f"{path}.{key}", *fields(member, f"{path}.{key}")}}
    return {found for item in value for found in fields(item, path)} if isinstance(value, list) else set()


def interface(cluster):
    """The names that programs read: JSON fields, CSV headers, metrics."""
    names = set()
    for listing in LISTINGS:
        names |= fields(json.loads(says(cluster, *listing.split(), "-o", "json")), listing)
        if listing.endswith(" list"):
            header = says(cluster, *listing.split(), "-o", "csv").split("\n")[0]
            names |= {f"{listing}: column {number} is {name}" for number, name in enumerate(header.split(","))}
    status, metrics = cluster.rest("GET", "/metrics")
    return names | set(re.findall(r"^# TYPE (\S+ \S+)", metrics, re.MULTILINE) if status == 200 else ())


def check_clients(cluster, commit):
    old = functools.partial(says, cluster, program=program_of(commit))
    assert old("sql", "-o", "csv", "SELECT name FROM figs") == "name\nfig\n"
    assert old("run", "--", "cat", stdin="through\n") == "through\n"
    job = old("submit", "--array", "1-3", "--", "sh", "-c", "echo task $EIDER_TASK_INDEX").strip()
    old("job", "wait", job)
    assert old("logs", f"{job}.2") == "task 2\n"
    old("kv", "put", "/old", "client")
    assert old("kv", "get", "/old") == "client\n"
    for listing in LISTINGS:
        assert old(*listing.split()), listing
    done = run([sys.executable, "-c", PYTHON_PROGRAM],
               env={"EIDER_DATA_DIR": cluster.directory, "PYTHONPATH": os.path.join(checkout(commit), "python")})
    assert done.returncode == 0, done.stderr


def check_plugin(cluster, commit):
    folder, source = temporary(), checkout(commit)
    subprocess.run(["cc", "-shared", "-fPIC", "-I", f"{source}/include", "-o", f"{folder}/count.so",
                    f"{source}/examples/plugin/count_ips.c"], check=True)
    with open(f"{folder}/log", "w", encoding="utf-8") as log:
        log.writelines(f'10.0.0.{i % 2} - - [x] "GET /"\n' for i in range(9))
    says(cluster, "mapreduce", "--input", f"{folder}/log", "--plugin", f"{folder}/count.so", "--reducers", "1",
         "--output", f"{folder}/out")
    with open(f"{folder}/out/part-00000", encoding="utf-8") as counts:
        assert sorted(counts) == ["10.0.0.0\t5\n", "10.0.0.1\t4\n"]


def check_commands(commit):
    """Every command of the release is still there, with all its flags."""
    def flags(program, command):
        done = run([program, "help", *command.split()])
        assert done.returncode == 0, (command, done.stderr)
        return set(re.findall(r"--[\w-]+", " ".join(re.findall(r"^ +(?:-[\w-]+,? ?)+", done.stdout, re.MULTILINE))))
    with open(os.path.join(checkout(commit), "src", "cli", "commands.c"), encoding="utf-8") as source:
        commands = re.findall(r'^ {4}\{"([a-z -]+)",', source.read().split("EI_COMMANDS[]")[1], re.MULTILINE)
    assert len(commands) > 50, commands
    for command in commands:
        lost = flags(program_of(commit), command) - flags(EIDER, command)
        assert not lost, f"eider {command} has lost {lost}"


def test_definitions_of_spark():
    """This release kept them as JSON, and its `eider sql` did not enforce them."""
    folder, port = temporary(), str(free_port())
    same = {"workers": 1, "directory": f"{folder}/data", "options": ["--spark-port", port]}

    def spark(verb):
        done = run([client_python(), f"{HERE}/definitions.py", f"sc://localhost:{port}", verb, folder], timeout=120)
        assert done.returncode == 0, done.stderr[-2000:]
        return done.stdout

    with Cluster(**same, program=program_of("9fca62ce")) as old:
        shown = spark("create")
        old.sql("INSERT INTO farm.crates (id) VALUES (NULL), (7)")
    with Cluster(**same) as new:
        assert "NOT NULL column id" in new.error("INSERT INTO farm.crates (age) VALUES (0)")[1]
        assert "only Spark" in new.error("INSERT INTO farm.crates (id) VALUES (3)")[1]
        new.sql("INSERT INTO farm.crates (id, age) VALUES (3, 0)")
        new.sql("DELETE FROM farm.crates WHERE id = 7")
        assert spark("use") == shown.replace("USING orc", "USING parquet")
        says(new, "admin", "backup", f"{folder}/backup")
    with Cluster(**same) as new:
        new.sql("ALTER TABLE farm.crates ALTER kind DROP DEFAULT")
        says(new, "admin", "restore", f"{folder}/backup")
        new.sql("INSERT INTO farm.crates (id) VALUES (4)")
        assert new.sql("SELECT count(*), count(kind) FROM farm.crates").rows == [(5, 4)]


def check_release(commit):
    features, folder = RELEASES[commit], temporary()
    directory, backup, model, port = f"{folder}/data", f"{folder}/backup", f"{folder}/model", free_port()
    options = ["--spark-port", str(port)] if "spark" in features else []
    options += ["--etcd-port", str(ETCD_PORT), "--consul-port", str(CONSUL_PORT)] if "flat keys" in features else []
    with Cluster(directory=directory, options=options, program=program_of(commit)) as old:
        fill(old, features)
        predicted = predictions(port, "save", model) if options else None
        promised = interface(old)
        says(old, "admin", "backup", backup)
    with Cluster(directory=directory, options=options) as new:
        check_state(new, features)
        assert not options or predictions(port, "load", model) == predicted
        lost = promised - interface(new)  # while the PySpark jobs are still among the latest
        assert not lost, f"gone since {commit}: {sorted(lost)}"
        if "streams" in features:
            pick(new, 2)
        check_clients(new, commit)
        check_plugin(new, commit)
        says(new, "kv", "delete", "/harvest/pears")
        says(new, "queue", "remove", "harvest")
        says(new, "admin", "restore", backup)
        check_state(new, features)
    check_commands(commit)


if __name__ == "__main__" and sys.argv[1:] == ["--build"]:
    print(*map(checkout, RELEASES), sep="\n")
elif __name__ == "__main__":
    main({**{f"test_{commit}": functools.partial(check_release, commit) for commit in RELEASES}, **globals()})
