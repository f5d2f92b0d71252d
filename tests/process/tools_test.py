#!/usr/bin/env python3
"""The scripts in tools/ find their ports and their data."""

import contextlib
import fcntl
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

    def test_kvorum_s_own_names_for_the_port_and_the_folder_count_too(self):
        data = self.tree / "data"
        self.expect(self.port, data, "--server.port", self.port, "--node.data-dir", data)


class Cluster(InACopy):
    def test_it_keeps_its_data_in_the_folder_that_is_named(self):
        first = harness.free_port(3)
        self.environment.update(KVORUM_CLUSTER_PORT=str(first), KVORUM_CLUSTER_DIR="cluster-data")
        self.addCleanup(self.tool, "cluster", "stop")
        self.tool("cluster", "start")
        with harness.Client(first) as client:
            client.call("SET", "k", "kept")
        self.tool("cluster", "stop")
        self.assertIn(f"the data is in {self.folder}/cluster-data;", self.tool("cluster", "start"))
        with harness.Client(first) as client:
            read = [["GET", "k"]]
            harness.wait_until(lambda: client.pipeline(read) == [b"kept"], "the key is read")


if __name__ == "__main__":
    unittest.main()
