#!/usr/bin/env python3
"""Apache Spark with Delta Lake, Iceberg and Avro as a Spark Connect server: the oracle for those formats.

Run this file to keep one server warm, and give its URL to the tests as LAKEHOUSE_SPARK."""
import contextlib
import glob
import os
import signal
import socket
import subprocess
import sys
import tempfile

from clients import ABSENT, HERE
from database_servers import free_port
from harness import wait_until

HOME = os.path.join(HERE, "build", "spark41")
PYTHON = os.path.join(HOME, "bin", "python")
SETTINGS = {
    "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension,"
                            "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
    "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
    "spark.connect.extensions.relation.classes": "org.apache.spark.sql.connect.delta.DeltaRelationPlugin",
    "spark.connect.extensions.command.classes": "org.apache.spark.sql.connect.delta.DeltaCommandPlugin",
    "spark.connect.grpc.binding.address": "127.0.0.1",
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.shuffle.partitions": "2",
    "spark.databricks.delta.snapshotPartitions": "1",
    "spark.ui.enabled": "false",
    "spark.driver.memory": "3g",
}
# For small tables, compiling costs more than it saves. Benchmarks pass their own settings instead.
SMALL_TABLES = {"spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC "
                                                 "-XX:ReservedCodeCacheSize=400m",
                "spark.sql.codegen.wholeStage": "false"}


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def server(settings=None):
    """Yields the URL. Ends the test as "absent" if Spark or its libraries are not installed."""
    if settings is None and "LAKEHOUSE_SPARK" in os.environ:
        yield os.environ["LAKEHOUSE_SPARK"]
        return
    jars = sorted(glob.glob(os.path.join(HERE, "build", "lakehouse", "*.jar")))
    if not jars or not os.path.exists(PYTHON):
        print("absent: Spark 4.1 with Delta Lake and Iceberg")
        sys.exit(ABSENT)
    port = free_port()
    settings = {**SETTINGS, **(SMALL_TABLES if settings is None else settings), "spark.connect.grpc.binding.port": port}
    command = [os.path.join(HOME, "bin", "spark-submit"), "--master", "local[*]", "--jars", ",".join(jars),
               *(f"--conf={name}={value}" for name, value in settings.items()),
               "--class", "org.apache.spark.sql.connect.service.SparkConnectServer"]
    env = {**os.environ, "PYSPARK_PYTHON": PYTHON, "SPARK_LOCAL_IP": "127.0.0.1", "AWS_EC2_METADATA_DISABLED": "true",
           "AWS_REGION": "us-east-1"}
    with tempfile.TemporaryDirectory() as folder, open(os.path.join(folder, "log"), "w+", encoding="utf-8") as log, \
            subprocess.Popen(command, cwd=folder, env=env, stdout=log, stderr=log) as spark:
        try:
            wait_until(lambda: spark.poll() is not None or listens(port), 300, "Apache Spark")
            if spark.poll() is not None:
                log.seek(0)
                sys.exit(f"Apache Spark did not start:\n{log.read()[-3000:]}")
            yield f"sc://127.0.0.1:{port}"
        finally:
            spark.terminate()


if __name__ == "__main__":
    with server() as url:
        print(f"export LAKEHOUSE_SPARK={url}", flush=True)
        signal.signal(signal.SIGTERM, lambda *_: sys.exit())
        signal.pause()
