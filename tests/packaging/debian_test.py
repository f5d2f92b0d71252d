#!/usr/bin/python3
"""Installs, upgrades, removes and purges the Debian package in a root made by debootstrap.

The test runs itself in private mount and process namespaces, and keeps the root in a tmpfs there.
However it ends, the kernel discards its files, mounts and processes.
"""

import re
import sys

from tests.clients import harness
from tests.packaging.roots import HOST_SUITE, bootstrap, in_namespaces
from tests.packaging.service import build_package, node, run, settings, write_everything

CONFIGURATION = "etc/kvorum/kvorum.yaml"
UNIT = "lib/systemd/system/kvorum.service"


def dependencies(package):
    """debootstrap does not know virtual packages, so their providers on the host replace them."""
    provider = {}
    for line in run("dpkg-query", "-W", "-f", "${Package} ${Provides}\n").splitlines():
        name, *provided = re.sub(r"\(.*?\)|,", "", line).split()
        provider = dict.fromkeys(provided, name) | provider | {name: name}
    names = [each.split()[0] for each in run("dpkg-deb", "-f", package, "Depends").split(",")]
    return [provider.get(name, name) for name in names]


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

    def service(self, path=UNIT):
        """Runs the unit's commands as the unit's user."""
        unit = self.root / path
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
        enabled = list(self.root.glob("etc/systemd/system/*.wants/kvorum*"))
        self.checks.equal("no service is enabled", enabled, [])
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
        (self.root / "var/lib/kvorum-agent/registrations").mkdir(parents=True)
        (self.root / "var/log/kvorum-agent").mkdir()
        output = self.run("dpkg", "--purge", "kvorum")
        kept = {"/var/lib/kvorum", "/var/lib/kvorum-backups"}
        self.checks.equal("purging leaves only data and backups", self.traces(), kept)
        self.checks.equal("and says so", set(re.findall(r"Keeping .* (/\S+)\.", output)), kept)

    def reinstall(self, package):
        self.dpkg_install(package)
        self.check_permissions()
        self.edit_port()
        self.check_data("a purge")


def test(folder):
    run("mount", "-t", "tmpfs", "tmpfs", folder)
    package = build_package(folder)
    system = System(folder / "root")
    bootstrap(system.root, HOST_SUITE, dependencies(package))
    system.install(package)
    system.upgrade(next_version(package, folder / "next"))
    system.remove()
    system.purge()
    system.reinstall(package)
    return system.checks.finish()


if __name__ == "__main__":
    sys.exit(in_namespaces(test))
