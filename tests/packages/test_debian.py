"""The Debian packages on a bare Debian 12: the main job, lintian, and the units under a real systemd."""
import glob
import os
import subprocess
import sys

from roots import PACKAGES, ROOT, bare, boot, boot_again, call, install

sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
from harness import main  # noqa: E402


def test_lintian():
    packages = glob.glob(os.path.join(PACKAGES, "*.deb"))
    done = subprocess.run(["lintian", "--allow-root", "--fail-on", "error,warning", *packages], text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert len(packages) == 4, packages
    assert done.returncode == 0, done.stdout


def test_main_job():
    with bare("bookworm") as root:
        install(root, "eider", "eider-libduckdb", "python3-eider", "libeider-dev")
        assert "eider" in call(root, "id", "eider")
        assert call(root, "eider", "sql", "-o", "csv", "SELECT 42 AS a") == "a\n42\n"
        call(root, "eider", "up")
        try:
            assert call(root, "python3", "-c", "import eider; print(eider.sql('SELECT 42 AS a'))") == "[{'a': 42}]\n"
        finally:
            call(root, "eider", "down")
        call(root, "apt-get", "-qq", "-y", "purge", "eider", "eider-libduckdb", "python3-eider", "libeider-dev")
        assert not os.path.exists(f"{root}/usr/lib/eider") and not os.path.exists(f"{root}/etc/default/eider")


def test_units():
    with bare("bookworm") as root:
        install(root, "eider", "eider-libduckdb")
        call(root, "apt-get", "-qq", "-y", "--no-install-recommends", "install", "systemd", "systemd-sysv", "man-db",
             "openssh-client", "dropbear-bin", "logrotate")
        assert call(root, "systemd-analyze", "verify", "eider.service", "eider@worker.service") == ""
        for unit in ("eider.service", "eider@.service"):
            call(root, "systemd-analyze", "security", "--offline=true", "--threshold=60", unit)
        log = boot(root, "booted.sh")
        assert "+ : all is right\n" in log, log[-6000:]
        log = boot_again(root)
        assert "+ : all is back\n" in log, log[-6000:]


if __name__ == "__main__":
    main(globals())
