"""Machines that are namespaces. Each has its own network, host name and /etc/hosts, and a cable to
the switch of its Network. No route leads out, and no process outlives the test.

Call `main` instead of unittest's. A Network belongs to one thread, but others may call `entered`.
"""

import concurrent.futures
import contextlib
import ctypes
import io
import itertools
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from tests.clients import harness

DOMAIN = "lan.test"
CLONE_NEWNET = 0x40000000
NOBODY = ("lladdr", "02:00:00:00:00:01")
LOG_TAIL_BYTES = 3000

libc = ctypes.CDLL(None, use_errno=True)
devices = itertools.count(1)


def run(*command, **options):
    """Returns the output of a command that must succeed."""
    words = [str(word) for word in command]
    ended = subprocess.run(words, capture_output=True, text=True, **options)
    assert ended.returncode == 0, f"{words}: {ended.stdout[-2000:]}{ended.stderr[-2000:]}"
    return ended.stdout


def enter_namespaces():
    """Starts this script again as the first process of new namespaces."""
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if os.environ.get("KVORUM_OWN_MACHINES") != "1":
        for name in ("ip", "ss", "nsenter", "unshare"):
            harness.require_program(name)
        isolate = ["unshare", "--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"]
        if subprocess.call([*isolate, "ip", "link", "add", "type", "veth"]) != 0:
            harness.skip("this needs permission to create namespaces with virtual network devices")
        os.environ["KVORUM_OWN_MACHINES"] = "1"
        os.execvp("unshare", [*isolate, sys.executable, "-B", *sys.argv])
    run("mount", "-t", "tmpfs", "tmpfs", "/run")  # hides the sockets of the real machine's services
    for name in list(os.environ):
        if name.lower().endswith("_proxy"):
            del os.environ[name]


def main():
    """Runs the classes of the script at the same time, because they mostly wait. With arguments,
    it runs what unittest would."""
    enter_namespaces()
    if len(sys.argv) > 1:
        unittest.main(verbosity=2)

    def passes(suite):
        report = io.StringIO()
        result = unittest.TextTestRunner(report, verbosity=2).run(suite)
        print(report.getvalue(), flush=True)
        return result.wasSuccessful()

    classes = unittest.TestLoader().loadTestsFromModule(sys.modules["__main__"])
    suites = [suite for suite in classes if suite.countTestCases() > 0]
    with concurrent.futures.ThreadPoolExecutor(len(suites)) as pool:
        results = list(pool.map(passes, suites))
    sys.exit(0 if all(results) else 1)


def set_network(file):
    if libc.setns(file.fileno(), CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot enter a network namespace")


class Machine:
    def __init__(self, network, name, address):
        self.network, self.name, self.address = network, name, address
        self.cable = f"cable{next(devices)}"
        self.folder = network.folder / f"{name}-{self.cable}"
        self.folder.mkdir()
        self.processes = []
        self.holder = subprocess.Popen(
            ["unshare", "--net", "--uts", "--mount", "sh", "-c", "echo && exec sleep infinity"],
            stdout=subprocess.PIPE,
        )
        with self.holder.stdout as output:
            assert output.readline(), "unshare has failed"
        other_end = ["peer", "name", "eth0", "netns", self.holder.pid]
        run("ip", "link", "add", "name", self.cable, "up", "type", "veth", *other_end)
        self.run("sh", "-ec", f"""
            echo {name} >/proc/sys/kernel/hostname
            mount --bind {network.folder}/hosts /etc/hosts
            mount --bind {network.folder}/nsswitch.conf /etc/nsswitch.conf
            ip link set lo up
            ip address add {address}/24 dev eth0
            ip link set eth0 up""")
        self.connect()

    def __repr__(self):
        return f"{self.name} ({self.address})"

    def wrapped(self, command):
        spaces = [f"--target={self.holder.pid}", "--net", "--uts", "--mount"]
        return ["nsenter", *spaces, "env", f"--chdir={self.folder}", *map(str, command)]

    def run(self, *command, **options):
        return run(*self.wrapped(command), **options)

    def start(self, log_name, *command, **options):
        with open(self.folder / f"{log_name}.log", "ab") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.processes.append(subprocess.Popen(self.wrapped(command), **streams, **options))
        return self.processes[-1]

    def log(self, log_name):
        return (self.folder / f"{log_name}.log").read_text(errors="replace")

    def write(self, path, text):
        file = self.folder / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    @contextlib.contextmanager
    def entered(self):
        """The sockets that this thread creates in the block belong to the machine."""
        with open("/proc/thread-self/ns/net") as outside:
            with open(f"/proc/{self.holder.pid}/ns/net") as inside:
                set_network(inside)
            try:
                yield
            finally:
                set_network(outside)

    def connect(self):
        run("ip", "link", "set", self.cable, "master", self.network.switch)

    def disconnect(self):
        """Packets get lost in both directions, and nobody is told."""
        run("ip", "link", "set", self.cable, "nomaster")

    def move_to(self, address):
        self.run("ip", "address", "flush", "dev", "eth0")
        self.run("ip", "address", "add", f"{address}/24", "dev", "eth0")
        self.address = address
        self.network.write_hosts()

    def crash(self):
        """A power cut: all programs end, and their peers see no closed connection. The files stay.
        `connect` brings the machine back."""
        self.disconnect()
        self.kill_programs()

    def kill_programs(self):
        """Also kills what the programs have started. /proc only lists the processes of the test."""
        own = os.readlink(f"/proc/{self.holder.pid}/ns/uts")

        def none_is_left():
            found = False
            for link in pathlib.Path("/proc").glob("[0-9]*/ns/uts"):
                pid = int(link.parts[2])
                with contextlib.suppress(OSError):
                    if pid != self.holder.pid and os.readlink(link) == own:
                        os.kill(pid, signal.SIGKILL)
                        found = True
            return not found

        for process in self.processes:
            process.kill()
            process.wait()
        self.processes.clear()
        harness.wait_until(none_is_left, f"the programs of {self} have ended")


class Network:
    """Networks are not connected to each other, so all use the same addresses."""

    def __init__(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="kvorum-machines-"))
        self.switch = f"switch{next(devices)}"
        self.machines = []
        self.listed = []  # in /etc/hosts
        self.addresses = (f"10.88.0.{host}" for host in range(1, 255))
        (self.folder / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        self.write_hosts()
        run("ip", "link", "add", "name", self.switch, "up", "type", "bridge")

    def add(self, name, is_listed=True):
        machine = Machine(self, name, next(self.addresses))
        self.machines.append(machine)
        if is_listed:
            self.listed.append(machine)
            self.write_hosts()
        return machine

    def write_hosts(self):
        lines = [f"{each.address} {each.name}.{DOMAIN} {each.name}\n" for each in self.listed]
        (self.folder / "hosts").write_text("".join(["127.0.0.1 localhost\n", *lines]))

    @contextlib.contextmanager
    def partition(self, some, others):
        """Packets between the two groups get lost. Both still reach all other machines."""
        pairs = [*itertools.product(some, others), *itertools.product(others, some)]
        for source, target in pairs:
            source.run("ip", "neighbour", "replace", target.address, *NOBODY, "dev", "eth0")
        try:
            yield
        finally:
            for source, target in pairs:
                source.run("ip", "neighbour", "delete", target.address, "dev", "eth0")

    def logs(self):
        return "".join(
            f"--- {file.name} of {machine}\n{machine.log(file.stem)[-LOG_TAIL_BYTES:]}"
            for machine in self.machines
            for file in sorted(machine.folder.glob("*.log"))
        )

    def close(self):
        for machine in self.machines:
            machine.kill_programs()
            machine.holder.kill()
            machine.holder.wait()
        shutil.rmtree(self.folder, ignore_errors=True)
