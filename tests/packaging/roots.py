"""Fresh Debian systems in folders, made by debootstrap from the mirror that apt uses here."""

import os
import pathlib
import platform
import re
import subprocess
import sys
import tempfile

from tests.clients import harness
from tests.packaging.service import run

HOST_SUITE = platform.freedesktop_os_release().get("VERSION_CODENAME")
UNSHARE = "unshare --mount --propagation private --pid --fork --kill-child --mount-proc".split()
DOWNLOAD_ATTEMPTS = 3


def apt_mirror():
    """Returns apt's mirror, and puts its proxy into the environment."""
    query = ["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"]
    sources = run(*query, f"Release: {HOST_SUITE}", "Component: main")
    mirrors = re.findall(r"^(?:https?|file):\S+", sources, re.MULTILINE)
    if not mirrors:
        harness.skip(f"apt has no mirror of {HOST_SUITE} that debootstrap can use")
    for scheme in ("http", "https"):
        setting = run("apt-config", "shell", "proxy", f"Acquire::{scheme}::Proxy")
        if proxy := re.search(r"'(http.*)'", setting):
            os.environ[f"{scheme}_proxy"] = proxy[1]
    # Other vendors name their suites after Debian's, too.
    official = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()
    return next((mirror for mirror in mirrors if mirror in official), mirrors[0])


def bootstrap(root, suite, packages):
    """Creates a minimal system with nothing added but these packages."""
    command = ["debootstrap", "--variant=minbase"]
    command += [f"--include={','.join(packages)}"] if packages else []
    command += [suite, root, apt_mirror()]
    for _ in range(DOWNLOAD_ATTEMPTS - 1):
        try:
            return run(*command)
        except RuntimeError as error:
            if "Extracting" in str(error):
                raise
            print(error)
    return run(*command)


def in_namespaces(test):
    """Runs the script again in private mount and process namespaces, and there calls `test` with an
    empty folder. However that ends, the kernel discards its mounts and processes."""
    if folder := os.environ.pop("KVORUM_ROOT_FOLDER", None):
        os.umask(0o022)
        os.environ["LC_ALL"] = "C"
        os.environ.pop("TMPDIR", None)
        return test(pathlib.Path(folder))
    if os.geteuid() != 0:
        harness.skip("debootstrap needs root")
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    harness.require_program("debootstrap")
    # /tmp may be in memory, and may forbid device files.
    with tempfile.TemporaryDirectory(prefix="kvorum-test-", dir="/var/tmp") as folder:
        if subprocess.call([*UNSHARE, "chroot", "/", "mknod", f"{folder}/null", "c", "1", "3"]):
            harness.skip("namespaces, chroot or device files are not permitted here")
        os.environ["KVORUM_ROOT_FOLDER"] = folder
        command = [*UNSHARE, sys.executable, "-B", *sys.argv]
        return subprocess.call(command, preexec_fn=harness.die_with_parent)
