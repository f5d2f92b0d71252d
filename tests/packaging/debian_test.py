#!/usr/bin/python3
"""Installs, upgrades, removes and purges the Debian package in a root made by debootstrap.

The test runs itself in private mount and process namespaces, and keeps the root in a tmpfs there.
However it ends, the kernel discards its files, mounts and processes.
"""

import os
import pathlib
import platform
import re
import subprocess
import sys
import tempfile

from service import BUILD_TREE, harness, node, run, settings, write_everything

UNSHARE = "unshare --mount --propagation private --pid --fork --kill-child --mount-proc".split()
CONFIGURATION = "etc/kvorum/kvorum.yaml"
DOWNLOAD_ATTEMPTS = 3


def skip(reason):
    print(f"skipped: {reason}")
    sys.exit(harness.SKIPPED)


def apt_mirror(suite):
    """Returns apt's mirror, and puts its proxy into the environment."""
    query = ["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"]
    sources = run(*query, f"Release: {suite}", "Component: main")
    mirrors = re.findall(r"^(?:https?|file):\S+", sources, re.MULTILINE)
    if not mirrors:
        skip(f"apt has no mirror of {suite} that debootstrap can use")
    for scheme in ("http", "https"):
        setting = run("apt-config", "shell", "proxy", f"Acquire::{scheme}::Proxy")
        if proxy := re.search(r"'(http.*)'", setting):
            os.environ[f"{scheme}_proxy"] = proxy[1]
    # Other vendors name their suites after Debian's, too.
    official = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()
    return next((mirror for mirror in mirrors if mirror in official), mirrors[0])


def dependencies(package):
    """debootstrap does not know virtual packages, so their providers on the host replace them."""
    provider = {}
    for line in run("dpkg-query", "-W", "-f", "${Package} ${Provides}\n").splitlines():
        name, *provided = re.sub(r"\(.*?\)|,", "", line).split()
        provider = dict.fromkeys(provided, name) | provider | {name: name}
    names = [each.split()[0] for each in run("dpkg-deb", "-f", package, "Depends").split(",")]
    return [provider.get(name, name) for name in names]


def bootstrap(root, package):
    """Creates a minimal system with nothing added but the package's declared dependencies."""
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    command = ["debootstrap", "--variant=minbase", f"--include={','.join(dependencies(package))}"]
    command += [suite, root, apt_mirror(suite)]
    for _ in range(DOWNLOAD_ATTEMPTS - 1):
        try:
            return run(*command)
        except RuntimeError as error:
            if "Extracting" in str(error):
                raise
            print(error)
    return run(*command)


def next_version(package, folder):
    """The same package with a higher version and a changed default configuration."""
    run("dpkg-deb", "--raw-extract", package, folder)
    control = folder / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", r"\g<0>+1", control.read_text()))
    with open(folder / CONFIGURATION, "a") as file:
        file.write("# A new comment.\n")
    run("dpkg-deb", "-Znone", "--build", folder)
    return folder.with_suffix(".deb")


class System:
    def __init__(self, root):
        self.root = root
        self.port = harness.free_port()
        self.configuration = root / CONFIGURATION
        self.checks = harness.Checks()

    def run(self, *command):
        return run("chroot", self.root, *command)

    def dpkg_install(self, package):
        run("cp", package, self.root / "tmp")
        self.run("dpkg", "--force-confold", "--install", f"/tmp/{package.name}")

    def service(self):
        """Runs the unit's commands as the unit's user."""
        unit = self.root / "lib/systemd/system/kvorum.service"
        user, group, before, start = (
            settings(unit, name)[0] for name in ("User", "Group", "ExecStartPre", "ExecStart")
        )
        enter = ["chroot", f"--userspec={user}:{group}", self.root]
        run(*enter, *before.split())
        return node([*enter, *start.split(), f"--peer-port={harness.free_port()}"], self.port)

    def edit_port(self):
        text = self.configuration.read_text()
        self.configuration.write_text(text.replace("port: 6379", f"port: {self.port}"))

    def check_permissions(self):
        got = self.run("stat", "-c", "%U:%a", "/etc/kvorum", CONFIGURATION, "/var/lib/kvorum")
        self.checks.equal("permissions", got.split(), ["kvorum:750", "kvorum:640", "kvorum:700"])

    def check_data(self, after):
        with self.service() as client:
            self.checks.equal(f"the data survives {after}", client.call("GET", "hello"), b"world")

    def traces(self):
        """Every file and folder that is named after kvorum."""
        return set(self.run("find", "/etc", "/usr", "/var", "-name", "*kvorum*", "-prune").split())

    def install(self, package):
        self.dpkg_install(package)
        self.checks.equal("the checksums match", self.run("dpkg", "--verify", "kvorum"), "")
        self.checks.contains("the man page", self.traces(), "/usr/share/man/man1/kvorum.1.gz")
        self.checks.contains("ldconfig has run", self.run("ldconfig", "-p"), "libkvorum.so.1")
        shlibs = self.run("dpkg-query", "--control-show", "kvorum", "shlibs")
        self.checks.contains("packages can depend on the library", shlibs, "libkvorum 1 kvorum")
        self.check_permissions()
        self.edit_port()
        with self.service() as client:
            write_everything(client)
        self.checks.contains("CONFIG REWRITE", self.configuration.read_text(), "max_entries: 77")

    def upgrade(self, package):
        edited = self.configuration.read_text()
        self.dpkg_install(package)
        self.checks.equal("an upgrade keeps edits", self.configuration.read_text(), edited)
        self.check_permissions()
        self.check_data("an upgrade")

    def remove(self):
        self.run("dpkg", "--remove", "kvorum")
        left = [path for path in self.traces() if path.startswith("/usr")]
        self.checks.equal("removing leaves nothing in /usr", left, [])
        self.checks.that("removing keeps the configuration", self.configuration.exists())

    def purge(self):
        output = self.run("dpkg", "--purge", "kvorum")
        kept = {"/var/lib/kvorum", "/var/lib/kvorum-backups"}
        self.checks.equal("purging leaves only data and backups", self.traces(), kept)
        self.checks.equal("and says so", set(re.findall(r"Keeping .* (/\S+)\.", output)), kept)

    def reinstall(self, package):
        self.dpkg_install(package)
        self.check_permissions()
        self.edit_port()
        self.check_data("a purge")


def test_in_namespace(folder):
    os.umask(0o022)
    os.environ["LC_ALL"] = "C"
    os.environ.pop("TMPDIR", None)
    try:
        run("mount", "-t", "tmpfs", "tmpfs", folder)
        run("mknod", folder / "null", "c", "1", "3")
    except RuntimeError as error:
        skip(f"mounts or device files are not permitted here: {error}")
    run("cpack", "--config", BUILD_TREE / "CPackConfig.cmake", "-B", folder)
    (package,) = folder.glob("*.deb")
    system = System(folder / "root")
    bootstrap(system.root, package)
    system.install(package)
    system.upgrade(next_version(package, folder / "next"))
    system.remove()
    system.purge()
    system.reinstall(package)
    return system.checks.finish()


def main():
    if os.getpid() == 1 and len(sys.argv) == 2:
        return test_in_namespace(pathlib.Path(sys.argv[1]))
    if os.geteuid() != 0:
        skip("debootstrap needs root")
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    harness.require_program("debootstrap")
    if subprocess.call([*UNSHARE, "chroot", "/", "true"]) != 0:
        skip("namespaces or chroot are not permitted here")
    with tempfile.TemporaryDirectory(prefix="kvorum-test-") as folder:
        command = [*UNSHARE, sys.executable, "-B", __file__, folder]
        return subprocess.call(command, preexec_fn=harness.die_with_parent)


if __name__ == "__main__":
    sys.exit(main())
