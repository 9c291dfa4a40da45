"""Runs pyiceberg's integration tests that use Spark, with Eider in Spark's place.

iceberg_suite.py SOURCE [PYTEST_OPTION...], where SOURCE is a checkout of github.com/apache/iceberg-python. Its tests
use fixed ports, so run this in a network namespace. catalogs/setup.sh installs what they import."""
import contextlib
import functools
import glob
import os
import runpy
import sys
from unittest import mock

import catalog_servers
from harness import Cluster, temporary
from spark_session import enter_client_python

S3 = {"AWS_ACCESS_KEY_ID": "admin", "AWS_SECRET_ACCESS_KEY": "password", "AWS_REGION": "us-east-1",
      "AWS_ENDPOINT_URL": "http://localhost:9000", "AWS_EC2_METADATA_DISABLED": "true"}
REST = {"CATALOG_IO__IMPL": "org.apache.iceberg.aws.s3.S3FileIO", "CATALOG_S3_ENDPOINT": S3["AWS_ENDPOINT_URL"],
        "CATALOG_S3_PATH__STYLE__ACCESS": "true"}
SETTINGS = {"spark.sql.catalog.rest": "org.apache.iceberg.spark.SparkCatalog", "spark.sql.catalog.rest.type": "rest",
            "spark.sql.catalog.rest.uri": "http://localhost:8181",
            "spark.sql.catalog.hive": "org.apache.iceberg.spark.SparkCatalog", "spark.sql.catalog.hive.type": "hive",
            "spark.sql.catalog.hive.uri": "thrift://localhost:9083",
            "spark.hadoop.hive.metastore.uris": "thrift://localhost:9083",
            "spark.sql.defaultCatalog": "rest", "spark.sql.ansi.enabled": "false"}


class OnlySpark:
    @staticmethod
    def pytest_collection_modifyitems(items):
        """test_reads.py reads the tables that Spark has provisioned."""
        items[:] = [item for item in items if "spark" in item.fixturenames or "test_reads.py" in item.nodeid]


@contextlib.contextmanager
def servers():
    import boto3
    os.environ.update(S3, PYICEBERG_CATALOG__LOCAL__HIVE__HIVE2_COMPATIBLE="true")
    with catalog_servers.minio("admin", "password", 9000), catalog_servers.hive(2, temporary(), 9083), \
            catalog_servers.rest("s3://warehouse", REST, 8181):
        boto3.client("s3").create_bucket(Bucket="warehouse")
        yield


def attempt(sql, statement):
    """A statement that is refused should fail the tests of its table, and not the whole run."""
    try:
        return sql(statement)
    except Exception as error:
        print("provisioning:", " ".join(statement.split())[:100], "fails:", str(error)[:300], flush=True)
        return None


def run_suite(options, provision=True):
    import pytest
    from pyspark.sql import SparkSession
    sys.path.insert(0, os.getcwd())
    with Cluster(workers=1, cores=2, options=["--spark-port", "15002"]):
        spark = SparkSession.builder.remote("sc://localhost:15002").config(map=SETTINGS).getOrCreate()
        if provision:
            with mock.patch.object(spark, "sql", functools.partial(attempt, spark.sql)):
                runpy.run_path("dev/provision.py")
        return pytest.main(["tests/integration", "-q", "-W", "ignore", *options], [OnlySpark])


if __name__ == "__main__":
    enter_client_python()
    sys.path += [catalog_servers.BUILD + "/extras", catalog_servers.BUILD + "/suite",
                 *glob.glob(catalog_servers.BUILD + "/python/lib/*/site-packages")]
    os.chdir(sys.argv[1])
    with servers():
        status = run_suite(sys.argv[2:])
    sys.stdout.flush()
    os._exit(status)  # at a normal exit PySpark retries for ten minutes to release its session
