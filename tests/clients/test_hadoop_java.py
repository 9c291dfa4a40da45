"""Hadoop's Java client at our WebHDFS, and Eider at the WebHDFS of a real HDFS."""
import os
import sys

from clients import ABSENT
import far
from harness import main, wait_until
from hdfs_servers import JARS, hdfs, shell
from test_zookeeper import free_port

CLUSTER = None


def test_the_java_client():
    port = free_port()
    far.ok(CLUSTER, "store", "create")
    door, top = CLUSTER.start("store", "webhdfs", "--port", str(port)), f"webhdfs://localhost:{port}"
    try:
        wait_until(lambda: shell("-mkdir", top + "/j").returncode == 0, 5, "the door is open")
        for words in (
            ("-put", "-", top + "/j/a"),
            ("-appendToFile", "-", top + "/j/a"),
            ("-mv", top + "/j/a", top + "/j/b"),
        ):
            done = shell(*words, input="line\n")
            assert done.returncode == 0, done.stderr
        assert far.ok(CLUSTER, "hadoop", "fs", "-cat", "/j/b") == shell("-cat", top + "/j/*").stdout == "line\nline\n"
        by_name = ("-Dfs.hdfs.impl=org.apache.hadoop.hdfs.web.WebHdfsFileSystem", "-ls", f"hdfs://localhost:{port}/j")
        assert "Found 1 items" in shell(*by_name).stdout
        assert "fs.hdfs.impl" in shell(*by_name[1:]).stderr
        assert "No such file" in shell("-cat", top + "/j/a").stderr and shell("-rm", "-r", top + "/j").returncode == 0
    finally:
        door.kill()
        door.wait()


def test_a_real_hdfs():
    with hdfs() as (_, top):
        far.words_of_hadoop(CLUSTER, top + "/words")
        far.statements(CLUSTER, top + "/sql")
        far.programs(CLUSTER, top + "/programs")


if __name__ == "__main__":
    if not os.path.isdir(JARS):
        sys.exit(ABSENT)
    main(globals(), cluster={"workers": 2, "cores": 1})
