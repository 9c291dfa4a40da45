"""PyPI's hdfs and fsspec, and curl, at the door for WebHDFS."""
import os
import subprocess

from clients import need_python
from harness import main, wait_until
from test_zookeeper import free_port

CLUSTER = None
PYTHON = need_python("hdfs, fsspec")
PORT = free_port()
HDFS = """
import hdfs, sys
c = hdfs.InsecureClient(f"http://localhost:{sys.argv[1]}", user="anybody")
c.write("/h/a.txt", (b"%d\\n" % i for i in range(3)))
c.write("/h/a.txt", b"end", append=True)
c.rename("/h/a.txt", "/h/b.txt")
c.set_permission("/h/b.txt", "600")
with c.read("/h/b.txt", offset=2) as r:
    print(r.read(), c.list("/h"), c.status("/h/b.txt")["permission"], c.content("/h")["length"])
print(c.status("/h/a.txt", strict=False), c.delete("/h", recursive=True), c.delete("/h"))
"""
FSSPEC = """
import fsspec, pandas, sys
fs = fsspec.filesystem("webhdfs", host="localhost", port=int(sys.argv[1]))
with fs.open("/f/t.parquet", "wb") as f:
    pandas.DataFrame({"n": range(1000)}).to_parquet(f)
print(fs.glob("/f/*"), pandas.read_parquet("/f/t.parquet", filesystem=fs).n.sum(), fs.exists("/f/no"))
"""


def said(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr[-3000:]
    return done.stdout


def test_the_door_opens():
    assert CLUSTER.cli("store", "create").returncode == 0
    CLUSTER.door = CLUSTER.start("store", "webhdfs", "--port", str(PORT))
    wait_until(lambda: os.path.exists(CLUSTER.directory + "/webhdfs"), 10, "it listens")


def test_hdfs():
    assert said(PYTHON, "-c", HDFS, str(PORT)) == "b'1\\n2\\nend' ['b.txt'] 600 9\nNone True False\n"


def test_fsspec():
    assert said(PYTHON, "-c", FSSPEC, str(PORT)) == "['/f/t.parquet'] 499500 False\n"
    assert CLUSTER.sql("SELECT sum(n)::INT FROM 'hdfs:///f/t.parquet'").rows == [(499500,)]


def test_curl():
    url = f"http://localhost:{PORT}/webhdfs/v1/c/file?op="
    said("curl", "-fsSL", "-T", __file__, url + "CREATE")
    with open(__file__, encoding="utf-8") as f:
        assert said("curl", "-fsSL", url + "OPEN") == f.read()


if __name__ == "__main__":
    main(globals(), cluster={"workers": 3})
