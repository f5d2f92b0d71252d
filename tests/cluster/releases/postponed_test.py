#!/usr/bin/env python3
"""A node of each release was killed while its store had postponed changes (storage/README.md)."""

import shutil
import subprocess
import tempfile
import unittest

from tests.clients import harness
from tests.cluster.disk_full_test import SmallDisk
from tests.cluster.releases.content import OPTIONS
from tests.cluster.releases.stored import StoredCase, raise_level, releases_from
from tests.cluster.space_test import MIB, take_all_but
from tests.cluster.upgrade_test import unpack_release

KEYS, FIELDS, STEP = 30_000, 3000, 20
VALUE = b"v" * 100  # too short to be compressed
# It changes every page of the keys and of the hash.
SCATTER = """for at = 0, ARGV[1] - 1, ARGV[2] do
  redis.call('DEL', at)
  redis.call('SETRANGE', at + 1, 0, 'w')
  redis.call('HDEL', 'hash', at)
end"""


def expected_value(number):
    return {0: None, 1: b"w" + VALUE[1:]}.get(number % STEP, VALUE)


def has_postponed_changes(store):
    """By the flag in the format number. The engine changes the files that it opens."""
    with tempfile.TemporaryDirectory() as folder:
        copy = shutil.copytree(store, f"{folder}/store")
        rows = subprocess.check_output(["wt", "-h", copy, "dump", "table:meta"]).splitlines()
    return rows[rows.index(b"format") + 1] == rb"\04\00\01\00"


def kill_at_the_next_checkpoint(server):
    turtle = server.folder / "data/store/WiredTiger.turtle"
    with server.client() as client:
        for first in range(0, KEYS, 1000):
            keys = range(first, first + 1000)
            client.call("MSET", *(word for key in keys for word in (key, VALUE)))
        client.call("HSET", "hash", *(word for at in range(FIELDS) for word in (at, VALUE)))
        client.call("SAVE")
        client.call("EVAL", SCATTER, 0, KEYS, STEP)
        take_all_but(12 * MIB, server.folder / "ballast")
        before = turtle.read_bytes()
        client.send("SAVE")
        harness.wait_until(lambda: turtle.read_bytes() != before, "a checkpoint", pause=0)
        server.kill()
        server.ended = True


def make(out):
    """postponed  a node whose last checkpoint lists most changes of SCATTER"""
    options = [*OPTIONS, "--watch.history.max-bytes", "0", "--storage.min-free-bytes", "4MiB"]

    def is_caught():
        with SmallDisk() as disk, harness.running("kvorum", *options, parent=disk) as server:
            kill_at_the_next_checkpoint(server)
            if has_postponed_changes(server.folder / "data/store"):
                return shutil.copytree(server.folder / "data", out / "postponed")

    harness.wait_until(is_caught, "a node is killed in time")


class Postponed(StoredCase):
    def check_changes(self, client):
        self.assertEqual(client.call("DBSIZE"), KEYS - KEYS // STEP + 1)
        values = client.call("MGET", *range(KEYS))
        self.assert_same(values, [expected_value(at) for at in range(KEYS)], "values")
        fields = sorted(map(int, client.call("HKEYS", "hash")))
        self.assert_same(fields, [at for at in range(FIELDS) if at % STEP], "fields")

    def test_the_changes_are_read_and_completed(self):
        harness.require_program("wt")
        for release in releases_from(10):
            with self.subTest(release=release):
                server = self.new_server()
                unpack_release(f"{release}-postponed", "postponed", server.folder)
                data = server.folder / "data"
                self.assertTrue(has_postponed_changes(data / "store"))
                subprocess.run([harness.binary(), "check", data], check=True)
                with server.start().client() as client:
                    self.check_changes(client)
                    raise_level(client)
                self.assertEqual(server.stop(), 0)
                self.assertFalse(has_postponed_changes(data / "store"))
                subprocess.run([harness.binary(), "check", data], check=True)
                with server.start().client() as client:
                    self.check_changes(client)


if __name__ == "__main__":
    unittest.main(verbosity=2)
