"""The same programs on Apache Spark and on Eider print the same."""
import json
import os
import shutil

from clients import HERE

from harness import Cluster, Skip, main, run, temporary
from test_zookeeper import free_port

PYTHON = os.path.join(HERE, "build", "spark", "bin", "python")
os.environ.update(PYSPARK_PYTHON=PYTHON, SPARK_LOCAL_IP="127.0.0.1")
os.environ["SPARK_TESTING"] = "1"  # Apache Spark then takes a free port: a cluster here may have the usual one


def printed(address):
    folder = temporary()
    done = run([PYTHON, os.path.join(HERE, "spark", "everyday.py"), address, folder], cwd=folder, timeout=300)
    assert done.returncode == 0, done.stderr[-3000:]
    with open(os.path.join(folder, "printed.json"), encoding="utf-8") as text:
        return json.load(text)


def test_everyday_programs():
    if not os.path.exists(PYTHON) or not shutil.which("java"):
        raise Skip("no Apache Spark: run tests/clients/setup.sh")
    wanted, port = printed("local[2]"), free_port()
    assert len(wanted) >= 60 and all(text and "FAILS" not in text for text in wanted.values()), wanted
    with Cluster(options=["--spark-port", str(port)]):
        got = printed(f"sc://localhost:{port}")
    different = [f"{name}:\n{got[name]}instead of\n{text}" for name, text in wanted.items() if got[name] != text]
    print(f"     {len(wanted)} programs, {len(different)} print something else")
    assert not different, "\n".join(different)


if __name__ == "__main__":
    main(globals())
