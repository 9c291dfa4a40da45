#!/bin/sh
# Fetches Apache Spark's SQL, XML and ORC test files and its texts of TPC-DS into tests/clients/build/spark-tests.
# Running it again changes nothing.
set -eu
cd "$(dirname "$0")/../tests/clients"
[ ! -d build/spark-tests/test-data/xml-resources ] || exit 0

artifact=org.apache.spark:spark-sql_2.13:4.3.0:jar:tests
mkdir -p build
scratch=$(mktemp -d "$PWD/build/spark-tests.XXXXXX")
trap 'rm -rf "$scratch"' EXIT

echo "setup: fetching Apache Spark's test files"
mvn -q -B dependency:copy -Dartifact=$artifact -DoutputDirectory="$scratch" >&2 ||
    { echo "setup: Maven could not fetch $artifact: is its repository reachable?" >&2; exit 1; }
unzip -q "$scratch"/*-tests.jar 'sql-tests/*' 'test-data/postgresql/*' 'tpcds/*' \
    'test-data/xml-resources/*' 'test-data/*.orc' -d "$scratch/files"
rm -rf build/spark-tests
mv "$scratch/files" build/spark-tests
