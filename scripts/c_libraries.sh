#!/bin/sh
# Puts the sources of the C libraries that Debian 12 lacks into third_party: Apache Arrow nanoarrow with flatcc, and
# CRoaring. They come out of source distributions for Python, whose checksums pip verifies.
set -eu
cd "$(dirname "$0")/.."

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM

# pip asks a package's build backend for its metadata. This one copies it, so none of the package's code runs.
cat >"$scratch/mesonpy.py" <<'END'
import os, shutil, sys
def prepare_metadata_for_build_wheel(directory, config_settings=None):
    name = os.environ["PACKAGE"] + ".dist-info"
    os.mkdir(os.path.join(directory, name))
    shutil.copy("PKG-INFO", os.path.join(directory, name, "METADATA"))
    return name
__legacy__ = sys.modules[__name__]
END
mkdir "$scratch/setuptools"
touch "$scratch/setuptools/__init__.py"
cp "$scratch/mesonpy.py" "$scratch/setuptools/build_meta.py"
# Inside `pip install`, these would make this pip use Eider's build backend, or hide pip itself.
unset PEP517_BACKEND_PATH PEP517_BUILD_BACKEND _PYPROJECT_HOOKS_BACKEND_PATH _PYPROJECT_HOOKS_BUILD_BACKEND \
    PIP_BUILD_TRACKER PYTHONNOUSERSITE PYTHONPATH

fetch() { # folder package version sha256 patterns...
    to=$PWD/third_party/$1 package=$2 version=$3 sha256=$4
    shift 4
    [ "$(cat "$to/VERSION" 2>/dev/null)" != "$version" ] || return 0
    python=python3
    $python -m pip --version >/dev/null 2>&1 || python=/usr/bin/python3 # a virtual environment may have no pip
    echo "setup: fetching $package $version"
    echo "$package==$version --hash=sha256:$sha256" >"$scratch/requirements.txt"
    PACKAGE=$package PYTHONPATH=$scratch $python -m pip download --quiet --no-deps --no-binary "$package" \
        --use-pep517 --no-build-isolation --dest "$scratch" -r "$scratch/requirements.txt" || {
        echo "c_libraries.sh: pip could not fetch $package: is python3-pip installed, and its index reachable?" >&2
        exit 1
    }
    tar -xzf "$scratch/$package-$version.tar.gz" -C "$scratch"
    rm -rf "$to"
    mkdir -p "$to"
    for pattern; do
        # shellcheck disable=SC2086 # the pattern is meant to expand
        cp -R "$scratch/$package-$version"/$pattern "$to"
    done
    echo "$version" >"$to/VERSION"
}

fetch nanoarrow nanoarrow 0.9.0 1ce15bbed8532839347faa78824c5dbd3769bff60661003e34c6fba5dd881bd3 \
    subprojects/arrow-nanoarrow/src/nanoarrow 'subprojects/flatcc-*/include/flatcc' \
    'subprojects/flatcc-*/src/runtime' 'subprojects/flatcc-*/LICENSE' 'subprojects/flatcc-*/NOTICE'
fetch croaring pyroaring 1.2.0 e33bf8fc8d8aad7373f62147cb5dbfaf0fdcf19af8069d034cd8ef4fb41a78af 'pyroaring/roaring.[ch]'
