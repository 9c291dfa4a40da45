#!/bin/sh
# Installs the catalog servers of tests/clients/test_catalogs.py. Hive 2.3 comes with Spark.
set -u
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
build=$here/../build/catalogs
for server in rest hive4 unity; do
    [ -d "$build/$server" ] ||
        MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -q -B -f "$here/$server.xml" dependency:copy-dependencies \
            -DoutputDirectory="$build/$server" || echo "clients: the catalog server $server cannot be installed" >&2
done
[ -x "$build/python/bin/moto_server" ] ||
    { /usr/bin/python3 -m venv "$build/python" &&
        "$build/python/bin/pip" -q install --no-compile 'moto[glue,s3]==5.2.7' flask flask-cors; } ||
    echo "clients: moto, which stands in for Glue, cannot be installed" >&2
# What pyiceberg needs to talk to Hive and Glue.
[ -d "$build/extras" ] || "$build/python/bin/pip" -q install --no-compile --target "$build/extras" thrift boto3 ||
    echo "clients: thrift and boto3 cannot be installed" >&2
# What pyiceberg's own tests import, for iceberg_suite.py.
[ -d "$build/suite" ] ||
    "$build/python/bin/pip" -q install --no-compile --target "$build/suite" pytest==9.2.0 pytest-lazy-fixtures pytest-mock \
        sqlalchemy || echo "clients: the packages of pyiceberg's tests cannot be installed" >&2
