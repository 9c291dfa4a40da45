"""Bare systems to install on: what debootstrap makes, kept in build-packages/roots/ for the next time. Needs root."""
import contextlib
import glob
import os
import shutil
import subprocess

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PACKAGES = os.path.join(ROOT, "build-packages")
CLEAN = ["/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C",
         "DEBIAN_FRONTEND=noninteractive"]
CHECK = "[Unit]\nAfter=multi-user.target\n[Service]\nExecStart=/booted.sh\n"


def server():
    """Where this machine has its own packages from."""
    command = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages", "Origin: Debian"]
    listed = subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout.split()
    assert listed, "no source of Debian packages is set up here"
    return listed[0]


def call(root, *command, code=0):
    """What a command prints in that system."""
    done = subprocess.run(["chroot", root, *CLEAN, *command], text=True, errors="replace", timeout=900, check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == code, (command, done.returncode, done.stdout[-3000:])
    return done.stdout


@contextlib.contextmanager
def bare(release):
    """A fresh copy of Debian's smallest system."""
    kept, used = (os.path.join(PACKAGES, "roots", f"{release}{end}") for end in ("", "-used"))
    if not os.path.exists(os.path.join(kept, "done")):
        shutil.rmtree(kept, ignore_errors=True)
        subprocess.run(["debootstrap", "--variant=minbase", release, kept, server()], check=True,
                       stdout=subprocess.DEVNULL)
        with open(os.path.join(kept, "done"), "w", encoding="utf-8"):
            pass
    shutil.rmtree(used, ignore_errors=True)
    subprocess.run(["cp", "-a", kept, used], check=True)
    subprocess.run(["mount", "-t", "proc", "proc", f"{used}/proc"], check=True)
    try:
        yield used
    finally:
        if os.path.ismount(f"{used}/proc"):  # a booted system has had one of its own
            subprocess.run(["umount", f"{used}/proc"], check=True)
        shutil.rmtree(used)


def boot(root, script):
    """Boots the system with systemd and without a network, runs a script in it, and returns its /booted.log."""
    shutil.copy(os.path.join(os.path.dirname(os.path.abspath(__file__)), script), f"{root}/booted.sh")
    with open(f"{root}/etc/systemd/system/check.service", "w", encoding="utf-8") as f:
        f.write(CHECK)
    wants = f"{root}/etc/systemd/system/default.target.wants"
    os.makedirs(wants, exist_ok=True)
    os.symlink("../check.service", f"{wants}/check.service")
    subprocess.run(["umount", f"{root}/proc"], check=True)
    return boot_again(root)


def boot_again(root):
    subprocess.run(["systemd-nspawn", "-q", "-D", root, "--private-network", "--register=no", "--keep-unit", "--boot"],
                   timeout=300, check=False, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                   stderr=subprocess.DEVNULL)
    with open(f"{root}/booted.log", encoding="utf-8", errors="replace") as f:
        return f.read()


def install(root, *names, folder=PACKAGES):
    """Eider's packages of these names, which `make deb` makes."""
    shutil.rmtree(f"{root}/debs", ignore_errors=True)
    os.makedirs(f"{root}/debs")
    for path in glob.glob(os.path.join(folder, "*.deb")):
        shutil.copy(path, f"{root}/debs")
    call(root, "apt-get", "-qq", "update")
    found = [path[len(root):] for name in names for path in glob.glob(f"{root}/debs/{name}_*.deb")]
    assert len(found) == len(names), f"`make deb` makes them: {names}"
    call(root, "apt-get", "-qq", "-y", "--no-install-recommends", "install", *found)
