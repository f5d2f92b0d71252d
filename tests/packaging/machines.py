"""Throwaway Debian machines for the commands of the manual. Call `sandbox.enter_namespaces` first.

A machine has its own network address, and sees this system's /usr, /etc and /var through overlays
that keep all changes in memory. apt and dpkg are real. `stand_ins/` has ssh, sudo and systemctl.
"""

import contextlib
import pathlib
import shutil

from tests.packaging import sandbox
from tests.packaging.service import run

MACHINES = pathlib.Path("/run/machines")  # in the test's private /run
STAND_INS = pathlib.Path(__file__).resolve().with_name("stand_ins")
# apt knows no repositories, and gets the answers that the manual tells the reader to give.
APT_OPTIONS = """
Dir::Etc::SourceList "/dev/null";
Dir::Etc::SourceParts "/dev/null";
APT::Get::Assume-Yes "true";
APT::Get::allow-downgrades "true";
Dpkg::Options { "--force-confold"; };
Dpkg::Use-Pty "false";
"""


class Machine(contextlib.AbstractContextManager):
    def __init__(self, address):
        self.address = address
        self.folder = MACHINES / address
        self.root = self.folder / "root"
        self.home = self.root / "home/you"
        self.login = [STAND_INS / "ssh", address]
        sandbox.add_network(address, address)
        run("mount", "--mkdir", "-t", "tmpfs", "tmpfs", self.folder)
        self.make_root()
        for name in ("sudo", "systemctl"):
            shutil.copy(STAND_INS / name, self.root / "usr/bin")
        (self.root / "etc/apt/apt.conf").write_text(APT_OPTIONS)
        # Container images have this file, which keeps packages from restarting their services.
        (self.root / "usr/sbin/policy-rc.d").unlink(missing_ok=True)

    def make_root(self):
        for name in ("usr", "etc", "var"):
            self.overlay(pathlib.Path("/", name))
        for name in ("bin", "sbin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        for name in ("dev", "tmp", "home/you", "run/systemd/system"):
            (self.root / name).mkdir(parents=True)
        (self.root / "tmp").chmod(0o1777)
        run("mount", "--mkdir", "-t", "proc", "proc", self.root / "proc")
        for name in ("dev/null", "dev/urandom"):
            (self.root / name).touch()
            run("mount", "--bind", f"/{name}", self.root / name)

    def overlay(self, folder):
        """Shows a folder of this system at the same path. The original stays unchanged."""
        layers = self.folder / str(folder).replace("/", "-")
        for name in ("upper", "work"):
            (layers / name).mkdir(parents=True)
        options = f"lowerdir={folder},upperdir={layers}/upper,workdir={layers}/work"
        run("mount", "--mkdir", "-t", "overlay", "-o", options, "overlay", f"{self.root}{folder}")

    def run(self, line):
        return run(*self.login, line)

    def upload(self, file, name):
        (self.home / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, self.home / name)

    def __exit__(self, *_):
        self.run("systemctl stop kvorum")
        with contextlib.suppress(FileNotFoundError):
            print(f"The log of {self.address}:\n{(self.root / 'run/journal').read_text()}")
        run("ip", "link", "delete", self.address)
        run("ip", "netns", "delete", self.address)
        run("umount", "--lazy", self.folder)
