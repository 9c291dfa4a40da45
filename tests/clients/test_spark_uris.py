"""PySpark reads and writes folders of the replicated store and of S3."""
import os
import subprocess

from clients import need_python
from harness import main, temporary
from other_stores import OtherStores
from test_zookeeper import free_port

CLUSTER = None
PYTHON, PORT = need_python("pyspark"), free_port()
PROGRAM = """
import sys
from pyspark.sql import SparkSession
spark, top = SparkSession.builder.remote(sys.argv[1]).getOrCreate(), sys.argv[2]
df = spark.range(10).selectExpr("id", "cast(id % 2 as int) as p")
for mode in ("append", "overwrite", "append", "ignore"):
    df.write.mode(mode).partitionBy("p").parquet(top + "/t")
back = spark.read.parquet(top + "/t")
df.write.option("header", True).csv(top + "/c")
texts = spark.read.csv(top + "/c/", header=True, inferSchema=True)
print(back.dtypes, back.where("p = 1").count(), texts.groupBy().sum("id").first()[0])
df.write.mode("overwrite").saveAsTable("kept")
print(spark.table("kept").cache().count())
"""


def test_folders():
    assert CLUSTER.cli("store", "create").returncode == 0
    program = temporary() + "/program.py"
    with open(program, "w", encoding="utf-8") as f:
        f.write(PROGRAM)
    for top in ("hdfs://localhost:9000/spark", "s3a://bucket/spark"):
        done = subprocess.run(
            [PYTHON, program, f"sc://localhost:{PORT}", top], capture_output=True, text=True, timeout=120, check=False
        )
        assert done.stdout == "[('id', 'bigint'), ('p', 'int')] 10 45\n10\n", (done.stdout, done.stderr[-1500:])


if __name__ == "__main__":
    os.environ.update(OtherStores().environment)
    main(globals(), cluster={"workers": 2, "cores": 1, "options": ["--spark-port", str(PORT)]})
