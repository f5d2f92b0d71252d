#!/usr/bin/python3
"""Runs the README's two commands, tools/quickstart and tools/test, in a clone of the last commit on
a fresh Debian. The system shares this machine's network, and gets its proxies and npm's settings.
"""

import argparse
import contextlib
import os
import pathlib
import pty
import re
import secrets
import shutil
import sys

from tests.clients import harness
from tests.packaging.roots import bootstrap, in_namespaces
from tests.packaging.service import run

PROMPT = b"[sudo] password for"
CTEST_LOG = "build/test-all/Testing/Temporary/LastTest.log"
# A process under chroot may not create user namespaces, which some tests need.
ENTER = 'cd "$0" && pivot_root . mnt && umount --lazy /mnt && exec "$@"'


class System:
    def __init__(self, root, suite, user):
        self.root, self.user, self.password = root, user, secrets.token_hex(8)
        self.home = "root" if user == "root" else f"home/{user}"
        self.environment = {"HOME": f"/{self.home}", "PATH": "/usr/local/bin:/usr/bin:/bin"}
        self.prompts = 0
        bootstrap(root, suite, [] if user == "root" else ["sudo"])
        if user == "root":
            self.environment["PATH"] += ":/usr/sbin:/sbin"
        else:
            run("chroot", root, "useradd", "--create-home", "--groups", "sudo", user)
            run("chroot", root, "sh", "-c", f"echo {user}:{self.password} | chpasswd")
        shutil.rmtree(root / "var/lib/apt/lists")  # as in container images
        run("mount", "--bind", root, root)
        run("mount", "--bind", "/dev/pts", root / "dev/pts")
        for kind, folder in (("proc", "proc"), ("sysfs", "sys"), ("tmpfs", "dev/shm")):
            run("mount", "-t", kind, "-o", "ro" if kind == "sysfs" else "rw", kind, root / folder)
        self.share_network_settings()

    def share_network_settings(self):
        shutil.copy("/etc/hosts", self.root / "etc")
        for name in ("http_proxy", "https_proxy", "no_proxy"):
            if name in os.environ:
                self.environment[name] = os.environ[name]
        if proxy := os.environ.get("http_proxy"):  # sudo drops the variable
            (self.root / "etc/apt/apt.conf").write_text(f'Acquire::http::Proxy "{proxy}";\n')
        if shutil.which("npm"):
            self.environment["npm_config_registry"] = run("npm", "config", "get", "registry")
        if authorities := os.environ.get("NODE_EXTRA_CA_CERTS"):
            shutil.copyfile(authorities, self.root / "etc/authorities.pem")
            self.environment["NODE_EXTRA_CA_CERTS"] = "/etc/authorities.pem"

    def share_ccache(self, folder):
        (self.root / "ccache").mkdir()
        run("mount", "--bind", folder, self.root / "ccache")
        self.environment["CCACHE_DIR"] = "/ccache"
        if self.user != "root":
            self.environment.update(CCACHE_READONLY="1", CCACHE_TEMPDIR="/tmp", CCACHE_NOSTATS="1")

    def clone(self):
        run("git", "clone", harness.ROOT.as_uri(), self.root / self.home / "kvorum")
        run("chroot", self.root, "chown", "-R", f"{self.user}:", f"/{self.home}")

    def read(self, path):
        return (self.root / self.home / "kvorum" / path).read_text(errors="replace")

    def type(self, line, until=None):
        """Runs a line on a terminal in the clone, and types the password when sudo asks. Returns
        the output. The line must succeed, or print `until`."""
        print(f"{self.user}$ {line}", flush=True)
        command = ["unshare", "--mount", "sh", "-c", ENTER, str(self.root)]
        command += ["setpriv", f"--reuid={self.user}", f"--regid={self.user}", "--init-groups"]
        command += ["env", "-i", *map("=".join, self.environment.items())]
        process, terminal = pty.fork()
        if process == 0:
            os.execvp(command[0], [*command, "bash", "-c", f"cd ~/kvorum && {line}"])
        output, answered = b"", 0
        with contextlib.suppress(OSError):  # how a terminal ends
            while data := os.read(terminal, 65536):
                output += data
                print(data.decode(errors="replace").replace("\r", ""), end="", flush=True)
                if output.count(PROMPT) > answered:
                    answered += 1
                    self.prompts += 1
                    os.write(terminal, f"{self.password}\n".encode())
                if until and until.encode() in output:
                    return output.decode(errors="replace")
        if os.waitpid(process, 0)[1] != 0:
            sys.exit(f"FAIL {line}")
        return output.decode(errors="replace")


def test(folder, options):
    checks = harness.Checks()
    system = System(folder / "root", options.suite, "root" if options.user == "root" else "tester")
    if options.ccache:
        system.share_ccache(options.ccache)
    system.clone()
    port = system.environment["KVORUM_PORT"] = str(harness.free_port())
    output = system.type("tools/quickstart", until="] building" if options.no_build else None)
    checks.that("apt's output stays in its log", not re.search("Unpacking|Get:", output))
    checks.equal("sudo asks for the password", system.prompts > 0, options.user == "sudo")
    if not options.no_build:
        checks.contains("SET", system.type(f"redis-cli -p {port} set hello world"), "OK")
        checks.contains("GET", system.type(f"redis-cli -p {port} get hello"), '"world"')
        del system.environment["KVORUM_PORT"]
        checks.contains("the tests pass", system.type("tools/test"), "100% tests passed")
        missing = re.findall("skipped: (.*) is not installed", system.read(CTEST_LOG))
        checks.equal("tools/test installs all that its tests need", missing, [])
    return checks.finish()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite", choices=["bookworm", "trixie"])
    parser.add_argument("user", choices=["root", "sudo"], help="sudo: a user who may use it")
    parser.add_argument("--ccache", type=pathlib.Path, metavar="FOLDER", help="share this cache")
    parser.add_argument("--no-build", action="store_true", help="stop when the build begins")
    options = parser.parse_args()
    harness.require_program("git")
    return in_namespaces(lambda folder: test(folder, options))


if __name__ == "__main__":
    sys.exit(main())
