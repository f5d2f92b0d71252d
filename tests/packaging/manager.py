"""A stand-in for systemd, which runs a unit's commands in a sandbox that follows its settings."""

import contextlib
import functools
import json
import os
import pathlib
import re
import shlex
import socket
import tempfile
import unittest

from tests.clients import harness
from tests.packaging import sandbox
from tests.packaging.service import WAIT_SECONDS, run, serving, settings

IDS = {"kvorum": 998}
PARENTS = {"State": "/var/lib", "Logs": "/var/log", "Runtime": "/run", "Configuration": "/etc"}
# The settings that add commands, or change their variables or files.
RELEVANT = r"(?m)^(Exec\w+|\w*Environment\w*|\w+Paths|\w+Directory|DynamicUser)="
KNOWN = "ExecStartPre ExecStart ExecReload ReadWritePaths WorkingDirectory "
KNOWN += "EnvironmentFile InaccessiblePaths "  # a sandbox has only the unit's own folders
KNOWN += " ".join(f"{kind}Directory" for kind in PARENTS)
NOTIFY_SOCKET = "kvorum-test-notify"
CONFINE = "/run/confine.py"  # in a sandbox


def expand(names):
    """The system calls in a list of calls and systemd's @groups."""
    calls = {name for name in names if not name.startswith("@")}
    if groups := set(names) - calls:
        listing = run("systemd-analyze", "syscall-filter", *groups)
        calls |= expand(re.findall(r"^ +([@\w-]+)$", listing, re.MULTILINE))
    return calls


def allowed_calls(unit):
    allowed = set()
    for line in settings(unit, "SystemCallFilter"):
        calls = expand(line.lstrip("~").split())
        allowed = allowed - calls if line.startswith("~") else allowed | calls
    return allowed


@functools.cache
def restrictions(unit):
    """For confine.py."""
    limits = re.findall(r"(?m)^Limit(\w+)=(.*)", unit.read_text())
    wanted = {
        "limits": {name: int(limit) for name, limit in limits},
        "families": " ".join(settings(unit, "RestrictAddressFamilies")).split(),
        "deny_write_execute": settings(unit, "MemoryDenyWriteExecute") == ["yes"],
        "calls": sorted(allowed_calls(unit)),
    }
    return json.dumps(wanted)


class Service:
    """It treats every unit as if it had ProtectSystem=strict."""

    def __init__(self, unit, options, root, programs):
        sandbox.require_known(unit.name, re.findall(RELEVANT, unit.read_text()), KNOWN)
        self.unit = unit
        user, group = IDS[self.setting("User")], IDS[self.setting("Group")]
        variables = {"NOTIFY_SOCKET": f"@{NOTIFY_SOCKET}"}
        files = {sandbox.PROGRAMS: programs, "/etc/hosts": root / "hosts", "/sys": "/sys"}
        files |= {"/proc": self.mount_proc(), CONFINE: harness.ROOT / "tests/packaging/confine.py"}
        working_folder = self.setting("WorkingDirectory", "/")
        self.box = sandbox.Sandbox(user, [group], working_folder, variables, files, {})
        self.box.capabilities = self.capabilities("CapabilityBoundingSet")
        self.box.ambient = self.capabilities("AmbientCapabilities")
        self.mount_folders(root)
        (root / "hosts").write_text("127.0.0.1 localhost\n127.0.0.2 twice\n127.0.0.3 twice\n")
        self.root = root
        (root / "etc/kvorum/kvorum.yaml").write_text(options)
        os.chown(root / "etc/kvorum/kvorum.yaml", user, group)

    def setting(self, name, default=""):
        return " ".join(settings(self.unit, name)) or default

    def capabilities(self, name):
        return self.setting(name).lower().replace("cap_", "").split()

    def mount_proc(self):
        """The test's private /run keeps it."""
        options = f"hidepid={self.setting('ProtectProc', 'off')}"
        if self.setting("ProcSubset") == "pid":
            options += ",subset=pid"
        folder = tempfile.mkdtemp(dir="/run")
        run("mount", "-t", "proc", "-o", options, "proc", folder)
        return folder

    def mount_folders(self, root):
        box = self.box
        allowed = [path.lstrip("-") for path in self.setting("ReadWritePaths").split()]
        for kind, parent in PARENTS.items():
            paths = [f"{parent}/{name}" for name in self.setting(f"{kind}Directory").split()]
            box.variables[f"{kind.upper()}_DIRECTORY"] = ":".join(paths)
            mode = int(self.setting(f"{kind}DirectoryMode", "755"), 8)
            for path in paths:
                mounts = box.writable if parent != "/etc" or path in allowed else box.read_only
                mounts[path] = box.make_folder(root / path[1:], mode)
        for path in allowed:
            box.writable[path] = box.make_folder(root / path[1:], 0o750)
        if self.setting("PrivateTmp") == "yes":
            for path in ("/tmp", "/var/tmp"):
                box.writable[path] = box.make_folder(root / path[1:], 0o700)

    def commands(self, name):
        """$NAME as a word of its own becomes the words of that variable."""
        variables = {}
        for path in settings(self.unit, "EnvironmentFile"):
            words = shlex.split((self.root / path.lstrip("-/")).read_text(), comments=True)
            variables |= dict(word.split("=", 1) for word in words)

        def expanded(line):
            for word in shlex.split(line.replace("@kvorum_bindir@", sandbox.PROGRAMS)):
                yield from variables.get(word[1:], "").split() if word[0] == "$" else [word]

        return [self.confined(*expanded(line)) for line in settings(self.unit, name)]

    def confined(self, *command):
        return ["python3", "-IS", CONFINE, restrictions(self.unit), *command]

    def execute(self, name):
        return "".join(self.box.run(*command) for command in self.commands(name))

    def start(self):
        return self.box.start(*self.commands("ExecStart"))

    @contextlib.contextmanager
    def running(self):
        self.execute("ExecStartPre")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(f"\0{NOTIFY_SOCKET}")
            manager.settimeout(WAIT_SECONDS)
            with serving(self.start(), 6379, None) as client:
                while b"READY=1" not in manager.recv(4096):
                    pass
                (pid,) = re.findall(r"process_id:(\d+)", client.call("INFO", "server").decode())
                self.box.variables["MAINPID"] = pid
                yield client


class UnitCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        harness.require_program("systemd-analyze")
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        cls.programs = sandbox.copy_binary(pathlib.Path(cls.folder))

    def service(self, unit, options):
        root = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        return Service(unit, options, root, self.programs)
