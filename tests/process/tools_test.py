#!/usr/bin/env python3
"""The scripts in tools/ keep finding their data, and keep their arguments and output."""

import contextlib
import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.clients import harness


def is_unlocked(path):
    with open(path) as lock, contextlib.suppress(BlockingIOError):
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return True
    return False


class InACopy(unittest.TestCase):
    """The scripts are copied, because they keep data in their tree."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.tree = self.folder / "tree"
        shutil.copytree(harness.ROOT / "tools", self.tree / "tools", symlinks=True)
        (self.tree / "tests").symlink_to(harness.ROOT / "tests")
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "KVORUM_BINARY": harness.binary(),
            "PYTHONDONTWRITEBYTECODE": "1",
        }

    def tool(self, name, *arguments, given=None):
        done = subprocess.run(
            [self.tree / "tools" / name, *map(str, arguments)], input=given, cwd=self.folder,
            env=self.environment, capture_output=True, text=True, timeout=100,
        )  # fmt: skip
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout


class Quickstart(InACopy):
    def setUp(self):
        super().setUp()
        self.usual_port, self.port = harness.free_port(), harness.free_port()
        self.environment["KVORUM_PORT"] = str(self.usual_port)
        self.config = self.folder / "kvorum.yaml"

    def expect(self, port, data, *arguments, given=None):
        """Starts a node, which must have this port and folder, and stops it."""
        shown = self.tool("quickstart", *arguments, given=given)
        with harness.Client(int(shown.split("runs on port ")[1].split(",")[0])) as client:
            got = client.call("CONFIG", "GET", "port")[1], client.call("CONFIG", "GET", "dir")[1]
            client.send("SHUTDOWN")
            self.assertRaises(ConnectionError, client.reply)
        harness.wait_until(lambda: is_unlocked(got[1] + b"/LOCK"), "the node has ended")
        self.assertEqual(got, (b"%d" % port, bytes(data)))

    def test_flags_come_first_then_the_file_then_the_defaults(self):
        own = self.folder / 'my "data"'
        text = f"server: {{port: {self.port}}}\nnode:\n  data_dir: '{own}'\n"
        self.config.write_text(text)
        self.expect(self.port, own, "--config", self.config)
        self.expect(self.port, own, "--config", "/dev/stdin", given=text)
        other = harness.free_port()
        flags = ["--port", other, "--data-dir", "here", "--config=kvorum.yaml"]
        self.expect(other, self.folder / "here", *flags)
        self.config.write_text("log: {level: info}\n")
        self.expect(self.usual_port, self.folder / ".kvorum", "--config", self.config)
        self.assertEqual(self.tool("quickstart", "--config", self.config, "--check-config"), "ok\n")

    def test_data_in_the_tree_is_found(self):
        data = self.tree / "data"
        self.expect(self.port, data, "--server.port", self.port, "--node.data-dir", data)
        self.config.write_text("log: {level: info}\n")
        self.expect(self.usual_port, data, "--config", self.config)
        self.expect(self.usual_port, data, "--data-dir", "data")


class Cluster(InACopy):
    def test_it_finds_a_cluster_in_the_working_folder(self):
        first = harness.free_port(3)
        self.environment.update(KVORUM_CLUSTER_PORT=str(first), KVORUM_CLUSTER_DIR="cluster-data")
        self.addCleanup(self.tool, "cluster", "stop")
        self.tool("cluster", "start")
        with harness.Client(first) as client:
            client.call("SET", "k", "kept")
        self.tool("cluster", "stop")
        del self.environment["KVORUM_CLUSTER_DIR"]
        self.assertIn(f"the data is in {self.folder}/cluster-data;", self.tool("cluster", "start"))
        with harness.Client(first) as client:
            read = [["GET", "k"]]
            harness.wait_until(lambda: client.pipeline(read) == [b"kept"], "the key is read")


class Watch(InACopy):
    VALUES = [b'a b\t\r\n\\"\0\x7f', "é€🔑".encode(), b"\xff\xc0\x80\xed\xa0\x80\xe2", b"a ", b""]

    def lines(self, port, count, *arguments):
        command = [self.tree / "tools/watch", "--nodes", f"127.0.0.1:{port}", *arguments]
        with subprocess.Popen(command, env=self.environment, stdout=subprocess.PIPE) as watch:
            lines = [watch.stdout.readline().decode().removesuffix("\n") for _ in range(count)]
            watch.terminate()
        return lines

    def test_it_prints_changes_with_the_escapes_of_python_and_resumes(self):
        with harness.running("kvorum", *harness.VERSIONS) as server, server.client() as client:
            changes = []
            for value in self.VALUES:
                client.call("SET", "-é", value)
                text = value.decode(errors="backslashreplace").encode("unicode_escape").decode()
                number = client.call("FETCH", "-é")[1][0][2].decode()
                changes.append({"id": number, "event": "set", "key": r"-\xe9", "value": text})
            count, rest = len(changes), ["--after", "0-0", "--", "-*"]
            plain = [" ".join(change.values()).rstrip() for change in changes]
            self.assertEqual(self.lines(server.port, count, *rest), plain)
            state = self.folder / "state"
            state.write_text(changes[0]["id"] + "\n")
            resumed = self.lines(server.port, count - 1, "--json", "--state", state, *rest)
            self.assertEqual(resumed, [json.dumps(change) for change in changes[1:]])
            self.assertEqual(state.read_text(), changes[-1]["id"] + "\n")


class Unit(unittest.TestCase):
    def test_the_one_to_copy_is_that_of_the_package(self):
        copied, packaged = (
            (harness.ROOT / "tools" / name).read_text().partition("[Unit]")[2]
            for name in ("kvorum.service", "packaging/kvorum.service.in")
        )
        self.assertIn("ExecReload=", copied)
        self.assertEqual(copied, packaged.replace("@kvorum_bindir@", "/usr/local/bin"))


if __name__ == "__main__":
    unittest.main()
