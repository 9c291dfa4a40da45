"""Programs of PySpark, by its own client, and what Apache Spark prints for them."""
import json
import os
import re
import subprocess

from clients import HERE, need_python

from harness import Cluster, main, wait_until
from machines import machines
from test_zookeeper import free_port

CLUSTER = None
PORT = free_port()
PYTHON = need_python("pyspark.sql, pyarrow, pandas")


def test_programs():
    folder = os.path.join(CLUSTER.home, "shop")
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "sales.csv"), "w", encoding="utf-8") as out:
        out.write("day,item,pieces,price\n2024-03-01,pear,3,0.35\n2024-03-01,plum,12,0.1\n"
                  "2024-03-02,pear,,0.4\n2024-03-04,\"fig, dried\",1,2.675\n")
    with open(os.path.join(folder, "people.json"), "w", encoding="utf-8") as out:
        out.write('{"name": "Mia", "since": "2020-1-5", "tags": ["a", "b c"]}\n'
                  '{"name": "Tom", "since": "2021-12-31", "tags": []}\n')
    with open(os.path.join(folder, "words.txt"), "w", encoding="utf-8") as out:
        out.write("to be or not\nto be\n")
    done = subprocess.run([PYTHON, os.path.join(HERE, "spark", "programs.py"), f"sc://localhost:{PORT}", folder],
                          capture_output=True, text=True, timeout=300, check=False)
    print("     PySpark:", (done.stdout.splitlines() or ["nothing"])[-1])
    assert done.returncode == 0, done.stdout[:6000] + done.stderr[-3000:]


def test_examples_of_functions():
    """Those that come with PySpark. examples.txt has the names whose examples pass."""
    done = subprocess.run([PYTHON, os.path.join(HERE, "spark", "examples.py"), f"sc://localhost:{PORT}"],
                          capture_output=True, text=True, timeout=600, check=False)
    kinds = {kind: [line.split()[1].rstrip(":") for line in done.stdout.splitlines() if line.startswith(kind + " ")]
             for kind in ("passed", "refused", "different", "silent")}
    print("     PySpark's examples:", ", ".join(f"{len(names)} {kind}" for kind, names in kinds.items()))
    print("     different:", *kinds["different"])
    with open(os.path.join(HERE, "spark", "examples.txt"), encoding="utf-8") as text:
        lost = [name for name in text.read().split() if name not in kinds["passed"]]
    told = done.stdout if lost else ""
    assert not lost and done.returncode == 0, f"{lost}\n{told[-6000:]}{done.stderr[-2000:]}"


def test_a_broken_connection_does_not_lose_the_query():
    calls = os.path.join(CLUSTER.home, "calls")
    done = subprocess.run([PYTHON, os.path.join(HERE, "spark", "broken.py"), str(PORT), calls], capture_output=True,
                          text=True, timeout=120, check=False)
    assert done.stdout.splitlines() == ["42 with 2 connections and 1 call", "interrupted True"], \
        done.stdout + done.stderr[-3000:]


def test_a_program_runs_inside_of_the_cluster():
    """It holds a core while its queries run on the others."""
    port = free_port()
    with Cluster(workers=1, cores=2, options=["--spark-port", str(port)]) as cluster:
        lines = cluster.cli("spark")
        assert f"SPARK_REMOTE=sc://localhost:{port}\n" in lines.stdout, lines.stdout + lines.stderr
        path = os.path.join(cluster.home, "count.py")
        with open(path, "w", encoding="utf-8") as out:
            out.write("import sys\nfrom pyspark.sql import SparkSession\n"
                      "print(SparkSession.builder.getOrCreate().range(int(sys.argv[1])).count())\n")
        job = cluster.cli("submit", "--spark", path, "7", env={"PYSPARK_PYTHON": PYTHON})
        assert job.returncode == 0, job.stderr
        wait_until(lambda: "7\n" in cluster.cli("logs", job.stdout.strip()).stdout, 60, "the program has counted")


def python_for_all(folder):
    """The Python of the tests may lie in a home directory: then the machine's, with its packages."""
    script = os.path.join(folder, "python")
    packages = subprocess.run([PYTHON, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))"],
                              capture_output=True, text=True, check=True).stdout.strip()
    with open(script, "w", encoding="utf-8") as out:
        out.write(f"#!/bin/sh\n[ -x '{PYTHON}' ] && exec '{PYTHON}' \"$@\"\n"
                  f"PYTHONPATH='{packages}' exec /usr/bin/python3 \"$@\"\n")
    os.chmod(script, 0o755)
    return script


def test_people_on_other_machines():
    """The lines of `eider spark` there are all that her program needs; it runs as she."""
    with machines(2) as (first, laptop):
        done = first.cli("cluster", "init", "--address", first.address, "--cores", "2",
                         "--spark-port", str(free_port()))
        assert done.returncode == 0, done.stderr
        done = laptop.cli("connect", first.cli("user", "add", "anna").stdout.split()[-1])
        assert done.returncode == 0, done.stderr
        hers = dict(re.findall(r'^export (\w+)="?([^"\n]*)"?$', laptop.cli("spark").stdout, re.M))
        home = os.path.dirname(first.directory)
        os.chmod(home, 0o777)
        program = [PYTHON, os.path.join(HERE, "spark", "elsewhere.py"), python_for_all(home),
                   os.path.join(home, "hers", "rows"), os.path.join(home, "closed")]
        os.mkdir(program[-1], 0o700)
        with subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True, env=dict(os.environ, **hers)) as running:
            told = [running.stdout.readline() for _ in range(5)]
            kept = re.search(r"spark-\S+", first.cli("sql", "-o", "csv", "SHOW TABLES").stdout)
            others = laptop.cli("connect", first.cli("user", "add", "ben").stdout.split()[-1])
            refused = laptop.cli("sql", f'FROM "{kept[0].split(",")[0]}"') if kept else None
            rest = running.communicate("\n")
        assert told[0] == "anna\n" and told[2] == "1000\n", (told, rest)
        account = int(told[1])
        assert told[3] == f"{account} 3\n" and (os.geteuid() != 0 or account != 0), told
        assert told[4] == f"{account} ['0', '1', '2'] INSUFFICIENT_PERMISSIONS INSUFFICIENT_PERMISSIONS " \
            "PATH_NOT_FOUND\n", told
        assert others.returncode == 0 and refused.returncode == 5, (others, refused)

        wrong = dict(hers, SPARK_REMOTE=hers["SPARK_REMOTE"] + "0")
        done = subprocess.run(program, capture_output=True, text=True, env=dict(os.environ, **wrong), check=False)
        last = done.stderr.splitlines()[-1]
        assert done.returncode == 1 and "the cluster does not know this token" in last, done.stderr


def test_statements_are_in_the_log_of_deeds():
    """What stands in quotes is not."""
    def told():
        done = CLUSTER.cli("audit", "--output", "json", "--limit", "1000")
        assert done.returncode == 0, done.stderr
        return [d for d in map(json.loads, done.stdout.splitlines()) if d["what"] == "Spark ExecutePlan"]
    deeds = wait_until(told, 10, "statements are told")
    assert all(d["user"] == "local" and "SELECT" in d["object"] for d in deeds), deeds[:3]
    assert {d["status"] for d in deeds} >= {200} and not any("pear" in d["object"] for d in deeds)


if __name__ == "__main__":
    main(globals(), cluster={"workers": 2, "cores": 1, "options": ["--spark-port", str(PORT)]})
