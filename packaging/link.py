#!/usr/bin/env python3
"""Links the program of a build folder once more, for other machines: all libraries that are not in every Linux go
into it. With --libc, a folder that old_libc.sh filled, it also runs where the C library is older than this machine's.
With --shared it is for a package of this system: nothing goes in that the system has as a shared library.

    packaging/link.py BUILD OUTPUT [--libc DIR | --shared]
"""
from __future__ import annotations

import argparse
import glob
import os
import re
import shlex
import subprocess
import sys
from typing import List, Optional, Set, Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
PROGRAM = "src/cli/eider"
OTHER_NAMES = {"uv": "uv_a"}  # libuv's archive
EVERYWHERE = re.compile(r"lib(c|m|dl|rt|pthread)\.so\.\d+|ld-linux-[\w-]+\.so\.\d+")
SHARED = re.compile(r"(?:(/.*)/lib(.+)\.so|-l(.+))")
WRAPPED = ("exp", "exp2", "log", "log2", "pow")  # by newer_libc.c
LIBC_PARTS = {"pthread", "dl", "rt", "m", "c"}


def output_of(*command: str, cwd: Optional[str] = None) -> str:
    return subprocess.run(command, cwd=cwd, check=True, text=True, stdout=subprocess.PIPE).stdout


def archive(argument: str) -> str:
    """The static form of a shared library on the linker's command line; anything else as it is."""
    match = SHARED.fullmatch(argument)
    if not match or match.group(3) in LIBC_PARTS:
        return argument
    name = match.group(2) or match.group(3)
    file = f"lib{OTHER_NAMES.get(name, name)}.a"
    path = os.path.join(match.group(1), file) if match.group(1) else output_of("cc", f"-print-file-name={file}").strip()
    if not os.path.isabs(path) or not os.path.exists(path):
        raise SystemExit(f"eider: the static library {file} is not here: install the -dev package of lib{name}")
    return os.path.realpath(path)


def shared(argument: str) -> str:
    """The other way round, where there is a shared form. Of libraft the program replaces some functions."""
    other = re.sub(r"(_a)?\.a$", ".so", argument)
    found = argument.startswith("/") and argument.endswith(".a") and os.path.exists(other)
    return other if found and not argument.endswith("/libraft.a") else argument


def link_command(build: str) -> List[str]:
    return shlex.split(output_of("ninja", "-C", build, "-t", "commands", PROGRAM).splitlines()[-1])


def link_shared(build: str, output: str) -> None:
    command = [shared(argument) for argument in link_command(build)]
    command[command.index("-o") + 1] = os.path.abspath(output)
    subprocess.run(command, cwd=build, check=True)


def archives(build: str) -> Tuple[List[str], List[str]]:
    """The linker's command, and the archives of other projects in it."""
    command = [archive(argument) for argument in link_command(build)]
    return command, sorted({os.path.realpath(a) for a in command if a.startswith("/") and a.endswith(".a")})


def needs(path: str) -> Tuple[Set[str], Tuple[int, int]]:
    """The shared libraries that a program or library wants, and the oldest glibc that will do."""
    libraries = set(re.findall(r"\(NEEDED\).*\[(.*)\]", output_of("readelf", "-dW", path)))
    versions = re.findall(r"Name: GLIBC_(\d+)\.(\d+)", output_of("readelf", "-VW", path))
    return libraries, max((int(a), int(b)) for a, b in versions)


def link(build: str, output: str, libc: Optional[str] = None) -> List[str]:
    """Returns the archives that went in."""
    command, used = archives(build)
    command[command.index("-o") + 1] = os.path.abspath(output)
    if libc is not None:
        folder = glob.glob(os.path.join(os.path.abspath(libc), "usr", "lib", "*-linux-gnu"))[0]
        command += [f"-Wl,--wrap={name}" for name in WRAPPED]
        command += [os.path.join(HERE, "newer_libc.c"), f"--sysroot={os.path.abspath(libc)}", f"-B{folder}",
                    f"-L{folder}", "-lpthread", "-ldl"]
    subprocess.run([*command, "-s"], cwd=build, check=True)
    strange = {name for name in needs(output)[0] if not EVERYWHERE.fullmatch(name)}
    if strange:
        raise SystemExit(f"eider: the program still needs {', '.join(sorted(strange))}")
    return used


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build")
    parser.add_argument("output")
    parser.add_argument("--libc")
    parser.add_argument("--shared", action="store_true")
    options = parser.parse_args()
    if options.shared:
        link_shared(options.build, options.output)
    else:
        link(options.build, options.output, options.libc)
    print("needs glibc {}.{}".format(*needs(options.output)[1]))
    return 0


if __name__ == "__main__":
    sys.exit(main())
