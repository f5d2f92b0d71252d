#!/usr/bin/env python3
"""Data folders of earlier versions must open with all their data and continue to work. They are
served once their feature level has risen to the floor.

The archives in testdata are the folders of single nodes of version 0.1.0. level0 is from before
there were feature levels, level3 from before there were other data types than strings. The nodes
were killed, so their last writes are only in the log.
"""

import pathlib
import re
import subprocess
import sys
import tarfile
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster, pairs

FOLDERS = pathlib.Path(__file__).resolve().parent / "testdata"
YEAR_2100_MS = 4_102_444_800_000
REMOVED = 1424082949752273355  # a member of level0
# The highest level that this version supports.
LEVEL = re.search(
    rb"kFeatureLevelMax\{(\d+)\}", (harness.ROOT / "src/base/feature_level.h").read_bytes()
)[1]
FLOOR = b"11"  # the lowest level at which it serves clients
# The events are as old as the folder.
OPTIONS = ["--storage.wal-segment-bytes", "1MiB", "--watch.history.max-age", "0"]
HOLD = ["--raft.hold-feature-level", "yes"]
OLD_DUMP = b"\x00value 7\x01^a}e"  # of the string "value 7"
NEW_DUMP = b"\x00\x07value 7\n\x00\xdc\xee\x1e-9G\xdbJ"


def status_of(client):
    return pairs(client.call("RAFT", "STATUS"))


def unpack_release(commit, name, folder):
    """Makes that folder of releases/make_folders.py the data of the node in `folder`."""
    with tarfile.open(pathlib.Path(__file__).parent / f"releases/{commit}.tar.xz") as archive:
        archive.extractall(folder, [each for each in archive if each.name.startswith(name)])
    (folder / name).rename(folder / "data")


def wait_level(client, level):
    harness.wait_until(
        lambda: status_of(client)["feature_level"] == level, f"feature level {level}"
    )


def unpack(archive, folder):
    with tarfile.open(FOLDERS / f"{archive}.tar.xz") as members:
        members.extractall(folder)


def refusal(client, *command):
    try:
        return f"not refused: {client.call(*command)}"
    except harness.ReplyError as error:
        return str(error)


class UpgradeCase(unittest.TestCase):
    def open(self, archive, *arguments):
        server = harness.Server("kvorum", [*OPTIONS, *arguments])
        self.addCleanup(server.close)
        unpack(archive, server.folder)
        return server.start()

    def check(self, client, keys):
        """Checks the data that both folders have."""
        for i in range(19):
            self.assertEqual(client.call("GET", f"key:{i}"), f"value {i}".encode())
        self.assertEqual(client.call("GET", "key:19"), None)
        self.assertEqual(client.call("PEXPIRETIME", "expires"), YEAR_2100_MS)
        self.assertEqual(client.call("GET", "binary\0"), b"\0\xff")
        self.assertEqual(client.call("GET", "float"), b"0.3")
        self.assertEqual(client.call("GET", "holes"), b"\0\0\0\0\0x")
        self.assertEqual(client.call("GET", "behind the checkpoint"), b"in the log alone")
        self.assertEqual(client.call("MGET", "a", "b"), [b"1", b"2"])
        self.assertEqual(client.call("DBSIZE"), keys)

    def check_history(self, client, events):
        self.assertEqual(client.call("XLEN", "__watch__:*"), events)
        (_, change), *_ = client.call("XRANGE", "__watch__:key:0", "-", "+")
        self.assertEqual(pairs(change), {"event": b"set", "key": b"key:0", "value": b"value 0"})

    def check_new_types(self, client):
        self.assertEqual(client.call("HSET", "hash", "field", "value"), 1)
        self.assertEqual(client.call("RPUSH", "list", "element"), 1)
        self.assertEqual(client.call("BLPOP", "list", 0), [b"list", b"element"])
        self.assertEqual(client.call("SELECT", 1), "OK")
        self.assertEqual(client.call("SADD", "set", "member"), 1)
        for payload in (OLD_DUMP, NEW_DUMP):
            self.assertEqual(client.call("RESTORE", "restored", 0, payload, "REPLACE"), "OK")
            self.assertEqual(client.call("DUMP", "restored"), NEW_DUMP)
        self.assertEqual(client.call("DEL", "set", "restored"), 2)
        self.assertEqual(client.call("SELECT", 0), "OK")
        self.assertEqual(client.call("DEL", "hash"), 1)


class Level0(UpgradeCase):
    KEYS, EVENTS, REVISION = 26, 30, 28

    def test_everything_is_there_and_the_level_rises(self):
        server = self.open("level0")
        with server.client() as client:
            self.check(client, self.KEYS)
            self.assertGreaterEqual(int(status_of(client)["revision"]), self.REVISION)
            self.check_history(client, self.EVENTS)
            wait_level(client, LEVEL)
            with self.assertRaisesRegex(harness.ReplyError, "not a member"):
                client.call("RAFT", "PROMOTE", REMOVED)
            client.call("SET", "new", "value")
        server.restart()
        with server.client() as client:
            self.assertEqual(client.call("GET", "new"), b"value")
            client.call("DEL", "new")
            self.check(client, self.KEYS)
            self.assertEqual(status_of(client)["feature_level"], LEVEL)

    def test_only_the_levels_above_the_floor_wait_for_the_operator(self):
        server = self.open("level0", *HOLD)
        with server.client() as client:
            self.check(client, self.KEYS)
            self.assertEqual(status_of(client)["feature_level"], FLOOR)
            self.assertIn(b"index", client.call("RAFT", "CHECK"))
            client.call("CONFIG", "SET", "raft.hold_feature_level", "no")
            wait_level(client, LEVEL)


class Level3(UpgradeCase):
    KEYS, EVENTS = 27, 31

    def test_the_first_command_can_use_every_type(self):
        server = self.open("level3", *HOLD)
        with server.client() as client:
            self.check(client, self.KEYS)
            self.check_history(client, self.EVENTS)
            self.assertEqual(client.call("GET", "dump"), OLD_DUMP)
            self.check_new_types(client)
            client.call("EVAL", "redis.call('RPUSH', 'list', 'element')", 0)
        server.restart()
        with server.client() as client:
            self.assertEqual(client.call("LPOP", "list"), b"element")
            self.check(client, self.KEYS)

    def test_the_check_of_the_configuration_tells_which_upgrade_applies(self):
        def check():
            command = [harness.binary(), "--check-config", "--data-dir", server.folder / "data"]
            return subprocess.run(command, check=True, capture_output=True, text=True).stderr

        server = harness.Server("kvorum", [*OPTIONS, *HOLD])
        self.addCleanup(server.close)
        unpack("level3", server.folder)
        self.assertIn("stop all members", check())
        self.assertEqual(server.start().stop(), 0)
        self.assertNotIn("stop all members", check())


class NewCluster(unittest.TestCase):
    def test_begins_at_the_floor_while_the_level_is_held(self):
        with Cluster(1, HOLD, proxied=False) as cluster:
            self.assertEqual(cluster.nodes[0].status()["feature_level"], int(FLOOR))


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
