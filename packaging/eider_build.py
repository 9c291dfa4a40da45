#!/usr/bin/env python3
"""Makes the wheel: the program, DuckDB, the Python module, manual pages and completion. It is what `pip install .`
calls (PEP 517). By itself it makes a wheel and a tar file of the same files:

    packaging/eider_build.py DIR [--libc DIR]      # --libc: see link.py

The program is no Python script, so that it starts as fast as anywhere else; pip puts it into bin/ and DuckDB into
lib/eider/, where the program looks for it.
"""
from __future__ import annotations

import argparse
import base64
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from typing import Any, Dict, List, Optional, Tuple

from link import link, needs

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
LLHTTP = "/usr/share/llhttp/llhttp.c"
DUCKDB = os.path.join(ROOT, "third_party", "duckdb-2.0", "libduckdb.so")
METADATA = """Metadata-Version: 2.1
Name: eider
Version: {version}
Summary: A cluster engine for PySpark, SQL and batch jobs, with no JVM
License: Apache-2.0
Requires-Python: >=3.7
Description-Content-Type: text/markdown

{readme}"""
WHEEL = """Wheel-Version: 1.0
Generator: eider_build
Root-Is-Purelib: false
Tag: {tag}
"""
Settings = Optional[Dict[str, Any]]


def read(*path: str) -> str:
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def version() -> str:
    found = re.search(r"^  version: '([^']+)'", read("meson.build"), re.MULTILINE)
    assert found, "meson.build names no version"
    return found.group(1)


def run(*command: str) -> str:
    """What it prints; when it fails, its last words are what pip shows."""
    done = subprocess.run(command, cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0:
        last = "\n".join(done.stdout.splitlines()[-15:])
        raise SystemExit(f"eider: {' '.join(command[:2])} failed:\n{last}")
    return done.stdout


def compiled() -> str:
    """The build folder, with the program as the sources are now."""
    build = os.path.join(ROOT, "build")
    if shutil.which("dpkg-query"):
        missing = run("scripts/setup.sh", "--missing").split()
        if missing:
            raise SystemExit("eider: building needs these Debian packages: apt-get install " + " ".join(missing))
    if not os.path.exists(DUCKDB):
        run("scripts/setup.sh", "--duckdb")
    run("scripts/c_libraries.sh")
    if not os.path.exists(os.path.join(build, "build.ninja")):
        run("meson", "setup", "--buildtype=debugoptimized", "-Dtests=false", build)
    run("ninja", "-C", build, "src/cli/eider")
    return build


def licences(archives: List[str], folder: str) -> None:
    """Of all that is linked in: Debian keeps them with the packages that the archives are of, long texts apart."""
    os.makedirs(folder)
    shutil.copy(os.path.join(ROOT, "LICENSE"), folder)
    for name in ("duckdb.txt", "nanoarrow.txt", "croaring.txt"):
        shutil.copy(os.path.join(ROOT, "packaging", name), folder)
    sources = [LLHTTP] if os.path.exists(LLHTTP) else []
    for path in archives + sources if shutil.which("dpkg-query") else []:
        package = run("dpkg-query", "-S", path).split(":")[0]
        text = read(f"/usr/share/doc/{package}/copyright")
        with open(os.path.join(folder, f"{package}.txt"), "w", encoding="utf-8") as file:
            file.write(text)
        for long in re.findall(r"/usr/share/common-licenses/([\w-]+(?:\.\d+)?)", text):
            shutil.copy(f"/usr/share/common-licenses/{long}", folder)


def stage(prefix: str, libc: Optional[str]) -> None:
    """bin/, lib/ and share/ as they are installed, with the licences in share/doc/eider/."""
    build = compiled()
    for folder in ("bin", "lib/eider"):
        os.makedirs(os.path.join(prefix, folder))
    archives = link(build, os.path.join(prefix, "bin", "eider"), libc)
    run("strip", "--strip-unneeded", "-o", os.path.join(prefix, "lib", "eider", "libduckdb.so"), DUCKDB)
    run("scripts/install_words.sh", os.path.join(build, "src", "cli", "eider"), os.path.join(prefix, "share"))
    licences(archives, os.path.join(prefix, "share", "doc", "eider"))


def files_below(folder: str) -> List[str]:
    return sorted(os.path.relpath(os.path.join(base, name), folder)
                  for base, _, names in os.walk(folder) for name in names)


def tag_of(prefix: str) -> str:
    """By the C library that both need; the machine's own would be refused where that is older."""
    newest = max(needs(os.path.join(prefix, path))[1] for path in ("bin/eider", "lib/eider/libduckdb.so"))
    return "py3-none-manylinux_{}_{}_{}".format(*newest, os.uname().machine)


def pack(prefix: str, directory: str) -> str:
    """Writes the wheel and returns its name."""
    name, tag = f"eider-{version()}", tag_of(prefix)
    info = f"{name}.dist-info"
    members: List[Tuple[str, str]] = []
    for path in files_below(prefix):
        kind = "scripts/eider" if path == "bin/eider" else f"data/{path}"
        members.append((f"{name}.data/{kind}", os.path.join(prefix, path)))
    members.append(("eider/__init__.py", os.path.join(ROOT, "python", "eider.py")))
    spark = os.path.join(ROOT, "python", "eider_spark")
    members += [(f"eider_spark/{file}", os.path.join(spark, file))
                for file in files_below(spark) if file.endswith(".py")]
    texts = {"eider/py.typed": "", f"{info}/WHEEL": WHEEL.format(tag=tag),
             f"{info}/METADATA": METADATA.format(version=version(), readme=read("README.md"))}
    record = []
    with zipfile.ZipFile(os.path.join(directory, f"{name}-{tag}.whl"), "w", zipfile.ZIP_DEFLATED) as wheel:
        def add(member: str, data: bytes, mode: int = 0o644) -> None:
            entry = zipfile.ZipInfo(member, (1980, 1, 1, 0, 0, 0))
            entry.external_attr, entry.compress_type = (0o100000 | mode) << 16, zipfile.ZIP_DEFLATED
            wheel.writestr(entry, data)
            digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
            record.append(f"{member},sha256={digest},{len(data)}\n")
        for member, path in members:
            with open(path, "rb") as file:
                add(member, file.read(), 0o755 if member.endswith("scripts/eider") else 0o644)
        for member, text in texts.items():
            add(member, text.encode())
        add(f"{info}/RECORD", "".join(record + [f"{info}/RECORD,,\n"]).encode())
    return f"{name}-{tag}.whl"


def pack_tar(prefix: str, directory: str) -> str:
    """bin/, lib/ and share/, to be unpacked anywhere."""
    name = f"eider-{version()}"
    file = f"{name}-linux-{os.uname().machine}.tar.gz"
    with tarfile.open(os.path.join(directory, file), "w:gz", format=tarfile.PAX_FORMAT) as archive:
        for path in files_below(prefix):
            archive.add(os.path.join(prefix, path), f"{name}/{path}", filter=as_root)
        archive.add(os.path.join(ROOT, "python", "eider.py"), f"{name}/lib/eider/eider.py", filter=as_root)
    return file


def as_root(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid = member.gid = 0
    member.uname = member.gname = "root"
    return member


# ---- what pip calls ----

def get_requires_for_build_wheel(config_settings: Settings = None) -> List[str]:
    return [tool for tool in ("meson", "ninja") if not shutil.which(tool)]


def build_wheel(wheel_directory: str, config_settings: Settings = None,
                metadata_directory: Optional[str] = None) -> str:
    with tempfile.TemporaryDirectory() as scratch:
        prefix = os.path.join(scratch, "prefix")
        stage(prefix, (config_settings or {}).get("libc"))
        return pack(prefix, wheel_directory)


def build_sdist(sdist_directory: str, config_settings: Settings = None) -> str:
    from project_files import project_files
    name = f"eider-{version()}"
    with tempfile.TemporaryDirectory() as scratch, \
            tarfile.open(os.path.join(sdist_directory, f"{name}.tar.gz"), "w:gz", format=tarfile.PAX_FORMAT) as archive:
        with open(os.path.join(scratch, "PKG-INFO"), "w", encoding="utf-8") as file:
            file.write(METADATA.format(version=version(), readme=read("README.md")))
        archive.add(file.name, f"{name}/PKG-INFO")
        for path in project_files():
            archive.add(os.path.join(ROOT, path), f"{name}/{path}", recursive=False)
    return f"{name}.tar.gz"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directory")
    parser.add_argument("--libc")
    options = parser.parse_args()
    os.makedirs(options.directory, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        prefix = os.path.join(scratch, "prefix")
        stage(prefix, options.libc)
        for file in (pack(prefix, options.directory), pack_tar(prefix, options.directory)):
            print(os.path.join(options.directory, file))
    return 0


if __name__ == "__main__":
    sys.exit(main())
