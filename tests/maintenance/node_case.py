"""What the tests in this folder share."""

import os
import subprocess
import unittest

from tests.clients import harness

WAIT_SECONDS = 60
SMALL_LOG = ("--storage.wal-segment-bytes", "1048576")


def flip(path, offset):
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)[0]
        os.pwrite(file.fileno(), bytes([byte ^ 1]), offset)


class NodeCase(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(harness.running("kvorum", *SMALL_LOG))
        self.data = self.node.folder / "data"
        self.backups = self.node.folder / "data-backups"

    def connect(self):
        return harness.Client(self.node.port, timeout=WAIT_SECONDS)

    def call(self, *command):
        with self.connect() as client:
            return client.call(*command)

    def program(self, *command, status=0):
        """Returns all output."""
        environment = harness.ENGINE_MAY_LEAK if status == 1 else {}
        done = subprocess.run(
            [str(word) for word in command],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            errors="replace",
            timeout=WAIT_SECONDS,
            env=os.environ | environment,
        )
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout
