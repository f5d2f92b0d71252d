#!/usr/bin/python3
"""Runs the commands of the systemd units unchanged, in a sandbox that follows their settings.
`released/` has the units of earlier releases, which users have copied. Never edit those."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import socket
import tempfile
import unittest
import urllib.request

from tests.clients import harness
from tests.packaging import sandbox
from tests.packaging.service import WAIT_SECONDS, run, serving, settings, write_everything

PACKAGED_UNIT = harness.ROOT / "tools/packaging/kvorum.service.in"
AGENT_UNIT = harness.ROOT / "tools/packaging/kvorum-agent.service.in"
COPIED_UNIT = harness.ROOT / "tools/kvorum.service"
RELEASED_UNITS = sorted(pathlib.Path(__file__).with_name("released").iterdir())
PACKAGED_OPTIONS = (harness.ROOT / "tools/packaging/debian/kvorum.yaml").read_text()
COPIED_OPTIONS = (harness.ROOT / "config/kvorum.yaml").read_text()
IDS = {"kvorum": 998}
PARENTS = {"State": "/var/lib", "Logs": "/var/log", "Runtime": "/run", "Configuration": "/etc"}
# The settings that add commands, or change their variables or files.
RELEVANT = r"(?m)^(Exec\w+|\w*Environment\w*|\w+Paths|\w+Directory|DynamicUser)="
KNOWN = "ExecStartPre ExecStart ExecReload ReadWritePaths WorkingDirectory "
KNOWN += "EnvironmentFile InaccessiblePaths "  # a sandbox has only the unit's own folders
KNOWN += " ".join(f"{kind}Directory" for kind in PARENTS)
NOTIFY_SOCKET = "kvorum-test-notify"
PROCESSES_ONLY = "/run/proc"  # for ProcSubset=pid


class Service:
    """Stands in for systemd. It treats every unit as if it had ProtectSystem=strict."""

    def __init__(self, unit, options, root, programs):
        sandbox.require_known(unit.name, re.findall(RELEVANT, unit.read_text()), KNOWN)
        self.unit = unit
        user, group = IDS[self.setting("User")], IDS[self.setting("Group")]
        variables = {"NOTIFY_SOCKET": f"@{NOTIFY_SOCKET}"}
        files = {sandbox.PROGRAMS: programs, "/proc": PROCESSES_ONLY, "/etc/hosts": root / "hosts"}
        working_folder = self.setting("WorkingDirectory", "/")
        self.box = sandbox.Sandbox(user, [group], working_folder, variables, files, {})
        self.mount_folders(root)
        (root / "hosts").write_text("127.0.0.1 localhost\n127.0.0.2 twice\n127.0.0.3 twice\n")
        self.root = root
        (root / "etc/kvorum/kvorum.yaml").write_text(options)
        os.chown(root / "etc/kvorum/kvorum.yaml", user, group)

    def setting(self, name, default=""):
        return " ".join(settings(self.unit, name)) or default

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
        if self.setting("PrivateTmp") == "yes":
            box.writable["/tmp"] = box.make_folder(root / "tmp", 0o700)

    def commands(self, name):
        """$NAME as a word of its own becomes the words of that variable."""
        variables = {}
        for path in settings(self.unit, "EnvironmentFile"):
            words = shlex.split((self.root / path.lstrip("-/")).read_text(), comments=True)
            variables |= dict(word.split("=", 1) for word in words)

        def expanded(line):
            for word in shlex.split(line.replace("@kvorum_bindir@", sandbox.PROGRAMS)):
                yield from variables.get(word[1:], "").split() if word[0] == "$" else [word]

        return [list(expanded(line)) for line in settings(self.unit, name)]

    def execute(self, name):
        return "".join(self.box.run(*command) for command in self.commands(name))

    @contextlib.contextmanager
    def running(self):
        self.execute("ExecStartPre")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(f"\0{NOTIFY_SOCKET}")
            manager.settimeout(WAIT_SECONDS)
            with serving(self.box.start(*self.commands("ExecStart")), 6379, None) as client:
                while b"READY=1" not in manager.recv(4096):
                    pass
                (pid,) = re.findall(r"process_id:(\d+)", client.call("INFO", "server").decode())
                self.box.variables["MAINPID"] = pid
                yield client


class Units(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        cls.programs = sandbox.copy_binary(pathlib.Path(cls.folder))
        run("mount", "--mkdir", "-t", "proc", "-o", "subset=pid", "proc", PROCESSES_ONLY)

    def service(self, unit, options):
        root = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        return Service(unit, options, root, self.programs)

    def test_the_units_start_without_warnings_and_keep_their_data(self):
        for unit, options in ((PACKAGED_UNIT, PACKAGED_OPTIONS), (COPIED_UNIT, COPIED_OPTIONS)):
            with self.subTest(unit.name):
                service = self.service(unit, options)
                self.assertEqual(service.execute("ExecStartPre"), "ok")
                with service.running() as client:
                    write_everything(client)
                with service.running() as client:
                    self.assertEqual(client.call("GET", "hello"), b"world")

    def test_the_check_has_the_arguments_of_the_start(self):
        for unit in (PACKAGED_UNIT, COPIED_UNIT):
            (check,) = settings(unit, "ExecStartPre")
            self.assertEqual([check.replace(" --check-config", "")], settings(unit, "ExecStart"))

    def test_the_check_refuses_the_real_data_folder(self):
        service = self.service(PACKAGED_UNIT, PACKAGED_OPTIONS)
        (service.box.writable["/var/lib/kvorum"] / "dump.rdb").touch()
        with self.assertRaisesRegex(RuntimeError, "has the data of Redis"):
            service.execute("ExecStartPre")

    def test_a_reload_reopens_the_log(self):
        options = "log: {file: /var/log/kvorum/log}\n"
        options += "server: {pid_file: /run/kvorum/pid, unix_socket: /run/kvorum/socket}\n"
        for unit in (PACKAGED_UNIT, COPIED_UNIT):
            service = self.service(unit, options)
            with self.subTest(unit.name), service.running():
                log = service.box.writable["/var/log/kvorum"] / "log"
                log.unlink()
                service.execute("ExecReload")
                harness.wait_until(log.exists, "the log is reopened")

    def test_the_agent_runs_a_script_and_reloads_its_folder(self):
        def states():
            self.assertIsNone(process.poll())
            with contextlib.suppress(OSError):
                with opener.open("http://127.0.0.1:8500/v1/agent/checks") as reply:
                    return {name: each["Status"] for name, each in json.load(reply).items()}

        def define(name):
            check = f'check {{ name = "{name}" args = ["head", "/proc/meminfo"] interval = "1s" }}'
            text = f"enable_local_script_checks = true\n{check}"
            (agent.root / "etc/kvorum/agent.d/check.hcl").write_text(text)

        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        member = self.service(PACKAGED_UNIT, "consul: {port: 18500}")
        agent = self.service(AGENT_UNIT, "")
        self.assertEqual(settings(AGENT_UNIT, "ProcSubset"), [])
        agent.box.read_only["/proc"] = "/proc"
        (agent.root / "etc/default").mkdir()
        flags = 'AGENT_FLAGS="--nodes 127.0.0.1:6379"'
        (agent.root / "etc/default/kvorum-agent").write_text(flags)
        define("first")
        with member.running(), agent.box.start(*agent.commands("ExecStart")) as process:
            try:
                harness.wait_until(lambda: states() == {"first": "passing"}, "the script passes")
                define("second")
                children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
                agent.box.variables["MAINPID"] = children.read_text().strip()
                agent.execute("ExecReload")
                harness.wait_until(lambda: states() == {"second": "passing"}, "it has reloaded")
            finally:
                process.terminate()
        self.assertEqual(process.returncode, 0)

    def test_released_units_start(self):
        for unit in RELEASED_UNITS:
            with self.subTest(unit.name), self.service(unit, COPIED_OPTIONS).running():
                pass

    def test_every_unit_overrides_the_data_folder_of_the_file(self):
        for unit in (PACKAGED_UNIT, *RELEASED_UNITS):
            with self.subTest(unit.name), self.service(unit, "node: {data_dir: /srv/x}").running():
                pass

    def test_two_ports_may_share_a_number_on_a_host_with_two_addresses(self):
        options = "server: {bind: [127.0.0.1, twice]}\nhttp: {port: 6379, bind: [twice]}\n"
        service = self.service(PACKAGED_UNIT, options)
        service.box.variables["RESOLV_MULTI"] = "on"  # as in Debian's /etc/host.conf
        with service.running():
            pass


if __name__ == "__main__":
    sandbox.enter_namespaces()
    unittest.main()
