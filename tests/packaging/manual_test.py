#!/usr/bin/python3
"""Follows the manual's pages on installing, growing and upgrading, on the machines of machines.py.
The commands and their expected output come from the pages.

usage: manual_test.py [SetUp] [Coverage] [Upgrade]
Upgrade builds the package of the last release, unless $KVORUM_OLD_PACKAGE names that package.
"""

import functools
import os
import pathlib
import re
import tempfile
import unittest

from tests.clients import harness
from tests.docs.page import Page, Terminal, steps
from tests.packaging import sandbox
from tests.packaging.machines import STAND_INS, Machine
from tests.packaging.service import BUILD_TREE, build_package, run
from tests.packaging.upgrade_test import build_release

ADDRESSES = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
LAST_RELEASE, ITS_LEVEL = "42ff26d7", 11
SCRATCH = pathlib.Path("/run/scratch")  # in the test's private /run
RUNNING_VERSION = "/proc/$(cat /run/kvorum.pid)/exe --version"  # see stand_ins/systemctl


def sections(page):
    """{heading: the text up to the next heading}"""
    text = (harness.ROOT / "docs/operations" / page).read_text(encoding="utf-8")
    _, *parts = re.split(r"(?m)^##+ (.*)\n", text)
    return dict(zip(parts[::2], parts[1::2]))


def blocks(text):
    """(commands, the output shown or None, whether to repeat) of each block that is not skipped."""
    found, notes = [step[1:] for step in steps(text)], set()
    for (kind, content), (next_kind, shown) in zip(found, [*found[1:], ("", "")]):
        if kind == "directive":
            notes.add(content.split()[0])
            continue
        if kind == "sh" and "skip" not in notes:
            yield content, shown if next_kind == "text" else None, "repeat" in notes
        notes = set()


class Reader(Terminal):
    def type(self, commands, shown=None, repeat=False):
        print(commands, flush=True)
        # apt must not read the following commands as its input.
        Page.expect(lambda: self.run(f"{{\n{commands}\n}} </dev/null"), shown, repeat)

    def follow(self, page, *headings):
        for heading in headings:
            found = list(blocks(sections(page)[heading]))
            assert found, f"{page} has no commands under '{heading}'"
            for block in found:
                self.type(*block)


@functools.cache
def new_package():
    return build_package(SCRATCH)


class OnMachines(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(tempfile.mkdtemp(dir=SCRATCH))
        self.workstation = self.reader()
        self.machines = [self.enterContext(Machine(address)) for address in ADDRESSES]
        self.shells = [self.reader(*machine.login) for machine in self.machines]

    def reader(self, *login):
        variables = {"HOME": str(self.home), "PATH": f"{STAND_INS}:/usr/bin:/usr/sbin"}
        reader = Reader(self.home, variables, login)
        self.addCleanup(reader.close)
        return reader

    def install(self, package):
        for machine, shell in zip(self.machines, self.shells):
            machine.upload(package, f"build/release/{package.name}")
            shell.follow("install.md", "Install the package")

    def write_files(self):
        headings = "Before you begin", "Certificates and users", "Write the configuration"
        self.workstation.follow("production.md", *headings)

    def start_cluster(self):
        self.workstation.follow("production.md", "Start the nodes", "Check the cluster")


class SetUp(OnMachines):
    def test_three_empty_machines_form_a_cluster(self):
        self.install(new_package())
        self.write_files()
        self.start_cluster()

    def test_a_node_with_data_grows_to_three_and_may_then_fail(self):
        self.install(new_package())
        self.shells[0].follow("install.md", "Start a single node")
        self.shells[0].follow("production.md", "Grow a single node to three")
        self.write_files()
        self.start_cluster()
        addresses = "cli admin -h $host3 raft members | grep :7379 | sort"
        self.workstation.type(addresses, "".join(f"{host}:7379\n" for host in ADDRESSES), True)
        self.machines[0].run("systemctl stop kvorum")
        self.workstation.follow("production.md", "Check the copied data")

    def test_a_node_with_users_grows_to_three(self):
        self.install(new_package())
        self.shells[0].follow("install.md", "Start a single node")
        self.shells[0].type("redis-cli acl setuser earlier")
        self.write_files()
        self.workstation.follow("production.md", "If the node already has users")
        self.start_cluster()
        self.workstation.type("cli admin -h $host3 acl users | grep -x earlier")

    def test_an_installation_without_the_package_starts(self):
        cache = (BUILD_TREE / "CMakeCache.txt").read_text()
        source = pathlib.Path(re.search(r"CMAKE_HOME_DIRECTORY:INTERNAL=(.*)", cache)[1])
        machine = self.machines[0]
        (machine.home / "build").mkdir()
        machine.overlay(source)
        machine.overlay(BUILD_TREE.resolve())
        (machine.home / "config").symlink_to(source / "config")
        (machine.home / "build/release").symlink_to(BUILD_TREE.resolve())
        self.shells[0].follow("install.md", "Without the package", "Start a single node")


class Coverage(unittest.TestCase):
    def test_this_file_names_each_section_that_relies_on_it(self):
        own = pathlib.Path(__file__)
        for page in (harness.ROOT / "docs").rglob("*.md"):
            for heading, text in sections(page).items():
                if f"tested by tests/packaging/{own.name}" in text:
                    self.assertTrue(f'"{heading}"' in own.read_text(), f"{page}: {heading}")


class Upgrade(OnMachines):
    def start_old_cluster(self):
        given = os.environ.get("KVORUM_OLD_PACKAGE")
        old = pathlib.Path(given or build_release(LAST_RELEASE, SCRATCH / "release"))
        self.install(old)
        self.write_files()
        self.start_cluster()
        password = (self.home / "kvorum-setup/admin.password").read_text()
        flags = "--tls --cacert /etc/kvorum/ca.crt --user admin"
        for machine, shell in zip(self.machines, self.shells):
            for folder, package in (("old", old), ("new", new_package())):
                machine.upload(package, f"{folder}/{package.name}")
            shell.type(f"export REDISCLI_AUTH={password}")
            shell.type(f'redis-cli() {{ command redis-cli {flags} "$@"; }}')

    def on_each_node(self, heading):
        for shell in self.shells:
            shell.follow("upgrade.md", heading)

    def replace_each_node(self, heading, is_new):
        """Takes the leader last, and counts the restarts in a key."""
        for shell in sorted(self.shells, key=lambda each: "master" in each.run("redis-cli role")):
            shell.follow("upgrade.md", heading, "4. Wait until the node has caught up")
            self.assertEqual(f"level {ITS_LEVEL})" not in shell.run(RUNNING_VERSION), is_new)
            shell.type("redis-cli incr restarts")
            shell.type("redis-cli info raft | grep feature_level", f"…level:{ITS_LEVEL}")

    def test_a_cluster_is_upgraded_rolled_back_and_upgraded_again(self):
        self.start_old_cluster()
        self.shells[0].follow("upgrade.md", "1. Prepare")
        self.on_each_node("2. Hold the feature level")
        self.replace_each_node("3. Upgrade one node at a time", is_new=True)
        self.replace_each_node("Roll back", is_new=False)
        self.replace_each_node("3. Upgrade one node at a time", is_new=True)
        self.on_each_node("5. Finish the upgrade")
        self.on_each_node("6. Check the feature level")
        for shell in self.shells:
            shell.type("redis-cli mget app:greeting restarts", '1) "hello"\n2) "9"')


if __name__ == "__main__":
    for program in ("apt", "curl", "openssl"):
        harness.require_program(program)
    if os.path.exists("/etc/kvorum") or os.path.exists("/var/lib/kvorum"):
        harness.skip("kvorum is installed here, so the machines would not be empty")
    sandbox.enter_namespaces()
    run("ip", "address", "add", "10.0.0.254/24", "dev", "hub")
    SCRATCH.mkdir()
    unittest.main(buffer=True, verbosity=2)
