"""From the packages of the last release to these, while a job runs. They are built from its commit, once."""
import glob
import os
import subprocess
import sys

from roots import PACKAGES, ROOT, bare, call, install

sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
from harness import main, wait_until  # noqa: E402

RELEASE = "69fe52b"  # 0.1.0
OLD = os.path.join(PACKAGES, "old")


def old_packages():
    if not glob.glob(f"{OLD}/build-packages/*.deb"):
        os.makedirs(f"{OLD}/build-packages", exist_ok=True)
        subprocess.run(f"git -C '{ROOT}' archive {RELEASE} | tar x && rm -rf third_party && "
                       f"ln -s '{ROOT}/third_party' third_party && make deb", shell=True, cwd=OLD, check=True,
                       stdout=subprocess.DEVNULL)
    return f"{OLD}/build-packages"


def test_with_a_running_job():
    with bare("bookworm") as root:
        install(root, "eider", "eider-libduckdb", folder=old_packages())
        call(root, "eider", "up", "--workers", "2", "--cores-per-worker", "1", "--label", "old")
        try:
            call(root, "eider", "sql", "CREATE TABLE t AS SELECT range AS i FROM range(1000)")
            call(root, "eider", "kv", "put", "/k", "v")
            job = call(root, "eider", "submit", "--idempotent", "--", "sh", "-c",
                       "until [ -e /srv/go ]; do sleep 0.1; done; echo done").strip()
            wait_until(lambda: "running" in call(root, "eider", "job", "list"), 20, "it runs")
            install(root, "eider", "eider-libduckdb")
            said = call(root, "eider", "version")
            assert "eider 0.2" in said and "master is old: it runs 0.1.0" in said, said
            assert call(root, "eider", "sql", "-o", "csv", "SELECT count(*) AS n FROM t") == "n\n1000\n"
            call(root, "eider", "down")
            call(root, "eider", "up")
            assert "0.1.0" not in call(root, "eider", "version") + call(root, "eider", "status")
            call(root, "touch", "/srv/go")
            call(root, "eider", "job", "wait", job)
            assert call(root, "eider", "logs", job) == "done\n"
            assert call(root, "eider", "kv", "get", "/k").strip() == "v"
            assert call(root, "eider", "sql", "-o", "csv", "SELECT count(*) AS n FROM t") == "n\n1000\n"
            assert call(root, "eider", "node", "list").count("alive") == 2
            assert call(root, "eider", "run", "--label", "old", "--", "echo", "here") == "here\n"
        finally:
            call(root, "eider", "down")


if __name__ == "__main__":
    main(globals())
