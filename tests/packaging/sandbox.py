"""Runs unchanged command lines as a service manager or a container engine would: as an unprivileged
user, in a read-only root with this machine's /usr, and in a network that only the test can reach.
Call `enter_namespaces` first. confine.py adds resource limits and system call filters."""

import contextlib
import dataclasses
import os
import pathlib
import shutil
import subprocess
import sys

from tests.clients import harness
from tests.packaging.service import run

GATEWAY = "10.77.0.1"  # the test's address in the network of the sandboxes
PROGRAMS = "/usr/local/bin"  # where a sandbox has the tested binary


def enter_namespaces():
    """Starts this script again with a network, mounts and process ids of its own. Nothing that it
    starts can reach the machine's network or outlive it."""
    if os.getpid() != 1:
        for name in ("bwrap", "ip", "redis-cli"):
            harness.require_program(name)
        isolate = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
        if os.geteuid() != 0 or subprocess.run([*isolate, "true"]).returncode != 0:
            harness.skip("this needs root, and permission to create namespaces")
        os.execvp("unshare", [*isolate, sys.executable, "-B", *sys.argv])
    os.umask(0o022)
    run("mount", "-t", "tmpfs", "tmpfs", "/run")  # for `ip netns`
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "name", "hub", "address", "02:00:00:00:01:00", "type", "bridge")
    run("ip", "address", "add", f"{GATEWAY}/24", "dev", "hub")
    run("ip", "link", "set", "hub", "up")


def addresses():
    return (f"{GATEWAY.rpartition('.')[0]}.{host}" for host in range(2, 255))


def add_network(name, address):
    """Creates a network namespace that is connected to the test's."""
    # An address keeps its MAC address, so that neighbours need not notice a new owner.
    mac = "02:00:00:00:00:%02x" % int(address.rpartition(".")[2])
    run("ip", "netns", "add", name)
    other_end = ["peer", "name", "eth0", "address", mac, "netns", name]
    run("ip", "link", "add", "name", name, "type", "veth", *other_end)
    run("ip", "link", "set", name, "master", "hub", "up")
    run("ip", "-n", name, "address", "add", f"{address}/24", "dev", "eth0")
    for device in ("lo", "eth0"):
        run("ip", "-n", name, "link", "set", device, "up")


def copy_binary(folder):
    """Returns a new folder to be mounted at PROGRAMS."""
    programs = folder / "programs"
    programs.mkdir()
    os.chmod(shutil.copy(harness.binary(), programs / "kvorum"), 0o755)
    return programs


def require_known(what, names, known):
    """A setting that a test ignored could hide a command, or change how a command runs."""
    if unknown := set(names) - set(known.split()):
        raise NotImplementedError(f"{what} uses {sorted(unknown)}: add support to the test")


class Process(subprocess.Popen):
    """Sends signals to the command in a sandbox, because bubblewrap does not forward them."""

    def send_signal(self, sig):
        children = pathlib.Path(f"/proc/{self.pid}/task/{self.pid}/children")
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for child in children.read_text().split():
                os.kill(int(child), sig)


@dataclasses.dataclass
class Sandbox:
    user: int
    groups: list  # the primary group comes first
    working_folder: str
    variables: dict
    read_only: dict  # the path outside, by the path inside
    writable: dict
    # Only for a container: the name given to `add_network`. Its command becomes process 1.
    network: str = ""
    hostname: str = "localhost"
    capabilities: tuple = ()  # what the user 0 may do
    ambient: tuple = ()  # those of them that any user has

    def wrapped(self, command):
        words = ["bwrap", "--clearenv", "--unshare-uts", "--hostname", self.hostname]
        if self.network:
            words = ["nsenter", f"--net=/run/netns/{self.network}", *words]
            words += ["--unshare-pid", "--as-pid-1", "--proc", "/proc"]
        words += ["--dev", "/dev", "--chdir", self.working_folder]
        system = {path: path for path in ("/usr", "/bin", "/lib", "/lib64")}
        for inside, outside in sorted({**system, **self.read_only, **self.writable}.items()):
            how = "--bind" if inside in self.writable else "--ro-bind"
            words += ["--dir", os.path.dirname(inside), how, str(outside), inside]
        for variable in {"PATH": f"{PROGRAMS}:/usr/bin", **self.variables}.items():
            words += ["--setenv", *variable]
        bounds = ",+".join(["-all", *self.capabilities])
        words += ["--remount-ro", "/", "setpriv", "--no-new-privs", f"--bounding-set={bounds}"]
        ambient = ",+".join(["-all", *self.ambient])
        words += [f"--inh-caps={ambient}", f"--ambient-caps={ambient}"]
        words += [f"--reuid={self.user}", f"--regid={self.groups[0]}"]
        return [*words, f"--groups={','.join(map(str, self.groups))}", *command]

    def run(self, *command):
        return run(*self.wrapped(command))

    def start(self, command, **streams):
        return Process(self.wrapped(command), stdin=subprocess.DEVNULL, **streams)

    def make_folder(self, path, mode):
        """Creates a folder outside that belongs to the sandbox's user."""
        path.mkdir(mode, parents=True, exist_ok=True)
        os.chown(path, self.user, self.groups[0])
        return path
