#!/usr/bin/env python3
"""Other users of the same machine: what they can read, and traps that they can set."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.clients import harness

PASSWORD = "geheim-17"


def run(*arguments, environment=None):
    return subprocess.run(
        [harness.binary(), *map(str, arguments)],
        capture_output=True,
        text=True,
        timeout=60,
        env={**os.environ, **(environment or {})},
    )


class LocalUsers(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def test_passwords_are_shown_nowhere(self):
        flags = ["--requirepass", PASSWORD, f"--raft.secret={PASSWORD}"]
        with harness.running("kvorum", *flags, "--slowlog.slower-than-us", "0") as server:
            process = pathlib.Path(f"/proc/{server.process.pid}/cmdline")
            self.assertNotIn(PASSWORD.encode(), process.read_bytes())
            with server.client() as client, server.client() as monitor:
                for each in (monitor, client):
                    self.assertEqual(each.call("AUTH", PASSWORD), "OK")
                self.assertEqual(monitor.call("MONITOR"), "OK")
                self.assertEqual(client.call("CONFIG", "GET", "requirepass")[1], b"***")
                self.assertNotIn(PASSWORD.encode(), client.call("CONFIG", "GET", "*"))
                client.call("HELLO", 2, "AUTH", "default", PASSWORD)
                client.call("CONFIG", "SET", "timeout", 0, "requirepass", PASSWORD)
                client.call("ECHO", "end")
                slow = repr(client.call("SLOWLOG", "GET", 100))
                self.assertIn("(redacted)", slow)
                self.assertNotIn(PASSWORD, slow)
                for line in iter(monitor.read, None):
                    self.assertNotIn(PASSWORD, line)
                    if '"end"' in line:
                        break
            self.assertNotIn(PASSWORD, server.log())
        printed = run(*flags, "--print-config").stdout
        self.assertIn('requirepass: "***"', printed)
        self.assertNotIn(PASSWORD, printed)

    def test_passwords_come_from_the_environment_or_a_file(self):
        secret = self.folder / "secret"
        secret.write_text(PASSWORD + "\n")
        for name, value in (("", PASSWORD), ("_FILE", str(secret))):
            printed = run("--print-config", environment={f"KVORUM_SERVER_REQUIREPASS{name}": value})
            self.assertIn('\n  requirepass: "***"', printed.stdout)
            os.environ[f"KVORUM_SERVER_REQUIREPASS{name}"] = value
            try:
                with harness.running("kvorum") as server, server.client() as client:
                    self.assertEqual(client.call("AUTH", PASSWORD), "OK")
            finally:
                del os.environ[f"KVORUM_SERVER_REQUIREPASS{name}"]
        missing = run("--check-config", environment={"KVORUM_RAFT_SECRET_FILE": "/nowhere"})
        self.assertIn("/nowhere: No such file", missing.stderr)

    def test_data_and_backups_are_for_their_owner_alone(self):
        os.umask(0o022)
        with harness.running("kvorum") as server, server.client() as client:
            client.call("RAFT", "BACKUP", "monday")
            for name in ("data", "data/store", "data/wal", "data-backups", "data-backups/monday"):
                mode = (server.folder / name).stat().st_mode & 0o777
                self.assertEqual(oct(mode), "0o700", name)

    def test_links_in_place_of_known_files_are_not_followed(self):
        victim = self.folder / "victim"
        victim.write_text("precious")
        pipe = self.folder / "pipe"
        os.mkfifo(pipe)
        for number, target in enumerate((victim, pipe)):
            data = self.folder / f"data{number}"
            data.mkdir()
            (data / "LOCK").symlink_to(target)
            pid = self.folder / f"pid{number}"
            pid.symlink_to(target)
            ports = ["--port", harness.free_port(), "--peer-port", harness.free_port()]
            for arguments in (
                ["--data-dir", data],
                ["--data-dir", self.folder / "good", "--pid-file", pid],
            ):
                done = run(*ports, *arguments)
                self.assertEqual(done.returncode, 1)
                self.assertIn("is not a plain file", done.stderr)
        for name in ("identity", "diverged", "reserve"):
            data = self.folder / f"data-{name}"
            data.mkdir()
            (data / name).symlink_to(victim)
        for name in ("identity", "diverged"):
            done = run(*ports, "--data-dir", self.folder / f"data-{name}")
            self.assertIn("is not a plain file", done.stderr)
        with harness.running("kvorum", "--data-dir", self.folder / "data-reserve") as server:
            with server.client() as client:
                client.call("SET", "k", "v")
        self.assertEqual(victim.read_text(), "precious")

    def test_a_configuration_on_a_pipe(self):
        pipe = self.folder / "pipe"
        os.mkfifo(pipe)
        done = run("--check-config", "--config", pipe)
        self.assertIn("nothing was written to it", done.stderr)
        written = "<(sleep 0.2; echo 'server: {port: 7}')"
        command = ["bash", "-c", f"{harness.binary()} --print-config --config {written}"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        self.assertIn("\n  port: 7\n", done.stdout)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
