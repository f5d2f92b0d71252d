#!/usr/bin/python3
"""Installs the Debian package over that of a release, in a root made by debootstrap.

usage: upgrade_test.py <commit> [<its package>]
Without a package, the test builds the commit.
"""

import contextlib
import pathlib
import sys

from tests.clients import harness
from tests.packaging.debian_test import UNIT, System, dependencies
from tests.packaging.roots import HOST_SUITE, bootstrap, in_namespaces
from tests.packaging.service import build_package, run, write_everything

WRITES = ["HSET h f v", "RPUSH l a b", "SADD s m", "ZADD z 1 m", "SET t v EX 86400"]
READS = ["GET hello", "HGETALL h", "LRANGE l 0 -1", "SMEMBERS s", "ZSCORE z m", "PEXPIRETIME t"]


def build_release(commit, folder):
    folder.mkdir()
    run("git", "-C", harness.ROOT, "archive", "--output", folder / "source.tar", commit)
    with contextlib.chdir(folder):
        run("tar", "-xf", "source.tar")
        only_product = ["-DKVORUM_TESTS=OFF", "-DKVORUM_BENCHMARKS=OFF"]
        run("cmake", "--preset", "release", *only_product, "-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O0")
        run("cmake", "--build", "--preset", "release", "--target", "package", "-j2")
    (package,) = folder.glob("build/release/*.deb")
    return package


def replies(client, commands):
    return [client.call(*command.split()) for command in commands]


def test(folder):
    run("mount", "-t", "tmpfs", "tmpfs", folder)
    commit, *given = sys.argv[1:]
    old = pathlib.Path(*given) if given else build_release(commit, folder / "release")
    new = build_package(folder)
    system = System(folder / "root")
    bootstrap(system.root, HOST_SUITE, sorted({*dependencies(old), *dependencies(new)}))
    system.dpkg_install(old)
    system.edit_port()
    # CONFIG REWRITE may add the data folder to the file, which would hide a unit that omits it.
    configuration = system.configuration.read_text()
    system.run("cp", UNIT, "/usr/bin/kvorum", "/tmp")
    with system.service() as client:
        write_everything(client)
        replies(client, WRITES)
        before = replies(client, READS)
        system.configuration.write_text(configuration)
        system.dpkg_install(new)
    programs = {(system.root / path).read_bytes() for path in ("tmp/kvorum", "usr/bin/kvorum")}
    system.checks.equal("the program is replaced", len(programs), 2)
    system.checks.equal("the configuration stays", system.configuration.read_text(), configuration)
    system.check_permissions()
    for name, unit in {"the new unit": UNIT, "the old unit": "tmp/kvorum.service"}.items():
        with system.service(unit) as client:
            system.checks.equal(f"{name} serves the old data", replies(client, READS), before)
    return system.checks.finish()


if __name__ == "__main__":
    sys.exit(in_namespaces(test))
