"""A real HDFS on 127.0.0.1, and Hadoop's own shell."""
import contextlib
import os
import subprocess

from harness import temporary, wait_until
from test_join_machine import free_port

HERE = os.path.dirname(os.path.abspath(__file__))
JARS = os.path.join(HERE, "build", "hadoop")


def java(main, *arguments, settings=None):
    options = [f"-D{name}={value}" for name, value in (settings or {}).items()]
    return [
        "java",
        "--add-opens=java.base/java.lang=ALL-UNNAMED",
        "-cp",
        f"{HERE}/hadoop:{JARS}/*",
        "org.apache.hadoop." + main,
        *options,
        *arguments,
    ]


def shell(*arguments, **more):
    return subprocess.run(
        java("fs.FsShell", *arguments), capture_output=True, text=True, timeout=600, check=False, **more
    )


@contextlib.contextmanager
def hdfs(datanodes=1):
    """Its URIs: hdfs://... and webhdfs://..."""
    home, rpc, web = temporary(), f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    common = {"fs.defaultFS": "hdfs://" + rpc, "dfs.namenode.http-address": web, "dfs.replication": datanodes,
              "dfs.datanode.hostname": "127.0.0.1", "dfs.namenode.name.dir": home + "/names",
              **{f"dfs.datanode.{name}address": "127.0.0.1:0" for name in ("", "http.", "ipc.")}}
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    subprocess.run(java("hdfs.server.namenode.NameNode", "-format", settings=common), check=True, **quiet)
    servers = [subprocess.Popen(java("hdfs.server.namenode.NameNode", settings=common), **quiet)]
    try:
        for n in range(datanodes):
            own = dict(common, **{"dfs.datanode.data.dir": f"{home}/{n}"})
            servers.append(subprocess.Popen(java("hdfs.server.datanode.DataNode", settings=own), **quiet))
        report = java("hdfs.tools.DFSAdmin", "-report", settings=common)
        wait_until(
            lambda: f"Live datanodes ({datanodes})"
            in subprocess.run(report, capture_output=True, text=True, check=False).stdout,
            15,
            "HDFS is up",
        )
        yield "hdfs://" + rpc, "webhdfs://" + web
    finally:
        for server in servers:
            server.kill()
            server.wait()
