#!/bin/sh
# Installs the real clients that `make test` runs, into two Python environments under tests/clients/build:
# python/ has tests/clients/requirements.txt, and spark/ adds the whole pyspark package, which cannot share
# a folder with pyspark-client. Running it again changes nothing.
set -eu
cd "$(dirname "$0")/../tests/clients"

whole_pyspark="pyspark==4.3.0 py4j==0.10.9.9"
delta="delta-spark==4.4.1" # It depends on the whole pyspark, but works with the client.
wanted="$(cat requirements.txt) $whole_pyspark $delta"
[ "$(cat build/installed 2>/dev/null)" != "$wanted" ] || exit 0

packages_of() { "build/$1/bin/python" -c 'import sysconfig; print(sysconfig.get_path("purelib"))'; }

echo "setup: installing the clients of tests/clients/requirements.txt"
# Debian's Python, because tasks that run under other accounts must be able to start it.
/usr/bin/python3 -m venv build/python
build/python/bin/python -m pip -q install --no-compile -r requirements.txt
build/python/bin/python -m pip -q install --no-compile --no-deps "$delta"
/usr/bin/python3 -m venv --without-pip build/spark
packages_of python >"$(packages_of spark)/clients.pth"
# shellcheck disable=SC2086 # two packages
build/spark/bin/python -m pip -q install --no-compile --no-deps $whole_pyspark
printf '%s' "$wanted" >build/installed
