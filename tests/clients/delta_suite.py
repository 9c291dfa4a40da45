"""Runs Delta's own tests of the class DeltaTable over Spark Connect, with Eider in Spark's place.

delta_suite.py SOURCE [PYTEST_OPTION...], where SOURCE is a checkout of github.com/delta-io/delta."""
import os
import sys

import lakehouse_spark
from database_servers import free_port
from harness import Cluster


def run_suite(source, options):
    import pyspark.util
    import pytest
    port = free_port()
    os.environ.update(SPARK_CONNECT_TESTING_REMOTE=f"sc://localhost:{port}", PYSPARK_PYTHON=sys.executable,
                      SPARK_CONNECT_MODE_ENABLED="1", SPARK_SKIP_CONNECT_COMPAT_TESTS="1")
    pyspark.util._is_remote_only = True
    os.chdir(os.path.join(source, "python"))
    sys.path.insert(0, os.getcwd())
    with Cluster(workers=1, cores=2, options=["--spark-port", str(port)]):
        return pytest.main(["delta/connect/tests/test_deltatable.py", "-q", "-W", "ignore", "-p", "no:cacheprovider",
                            *options])


if __name__ == "__main__":
    if sys.prefix != lakehouse_spark.HOME:
        os.execv(lakehouse_spark.PYTHON, [lakehouse_spark.PYTHON, *sys.argv])
    status = run_suite(sys.argv[1], sys.argv[2:])
    sys.stdout.flush()
    os._exit(status)  # at a normal exit PySpark retries for ten minutes to release its session
