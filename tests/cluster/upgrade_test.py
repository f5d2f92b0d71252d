#!/usr/bin/env python3
"""Data folders of earlier versions must open with all their data and continue to work. Until all
members are upgraded, the cluster does only what the old ones can.

The archives in testdata are the folders of single nodes of version 0.1.0. level0 is from before
there were feature levels, level3 from before there were other data types than strings. The nodes
were killed, so their last writes are only in the log.
"""

import pathlib
import re
import sys
import tarfile
import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, Cluster, pairs

FOLDERS = pathlib.Path(__file__).resolve().parent / "testdata"
YEAR_2100_MS = 4_102_444_800_000
REMOVED = 1424082949752273355  # a member of level0
# The highest level that this version supports.
LEVEL = re.search(
    rb"kFeatureLevelMax\{(\d+)\}", (harness.ROOT / "src/base/feature_level.h").read_bytes()
)[1]
# The events are as old as the folder.
OPTIONS = ["--storage.wal-segment-bytes", "1MiB", "--watch.history.max-age", "0"]
HOLD = ["--raft.hold-feature-level", "yes"]
OLD_DUMP = b"\x00value 7\x01^a}e"  # of the string "value 7"
NEW_DUMP = b"\x00\x07value 7\n\x00\xdc\xee\x1e-9G\xdbJ"
# Each needs the other data types, and nothing else.
NEW_COMMANDS = [
    ("HSET", "hash", "field", "value"),
    ("HGETALL", "hash"),
    ("RPUSH", "list", "element"),
    ("BLPOP", "list", 0),
    ("SADD", "set", "member"),
    ("ZADD", "zset", 1, "member"),
    ("XADD", "stream", "*", "field", "value"),
    ("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">"),
]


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

    def check_new_types_are_refused(self, client, level):
        harness.wait_until(
            lambda: "about to rise" not in refusal(client, *NEW_COMMANDS[0]),
            "a node that has just started knows who holds the level back",
        )
        for command in NEW_COMMANDS:
            needs = f"'{command[0].lower()}' needs feature level 4, and the cluster is at {level}: "
            with self.assertRaisesRegex(harness.ReplyError, needs + "upgrade node "):
                client.call(*command)
        with self.assertRaisesRegex(harness.ReplyError, "0 need feature level 4: upgrade every"):
            client.call("SELECT", 1)

        # Nothing may go to another database than the one that was selected.
        queued = [("MULTI",), ("SELECT", 1), ("SET", "string", "value"), ("EXEC",)]
        self.assertRegex(str(client.pipeline(queued)[-1]), "EXECABORT")
        self.assertEqual(client.call("EXISTS", "string"), 0)

    def check_strings_go_on(self, client):
        """With what all members can execute."""
        self.assertEqual(client.call("SET", "string", "value"), "OK")
        self.assertEqual(client.call("APPEND", "string", " 7"), 7)
        self.assertEqual(client.call("DUMP", "string"), OLD_DUMP)
        self.assertEqual(client.call("RESTORE", "restored", 0, OLD_DUMP), "OK")
        self.assertEqual(client.call("GET", "restored"), b"value 7")
        with self.assertRaisesRegex(harness.ReplyError, "version or checksum are wrong"):
            client.call("RESTORE", "restored", 0, NEW_DUMP, "REPLACE")
        self.assertEqual(client.call("DEL", "string", "restored"), 2)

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

    def test_the_level_waits_for_the_operator(self):
        server = self.open("level0", *HOLD)
        with server.client() as client:
            self.check(client, self.KEYS)
            self.assertEqual(status_of(client)["feature_level"], b"0")
            with self.assertRaisesRegex(harness.ReplyError, "needs feature level 1"):
                client.call("RAFT", "CHECK")
            client.call("CONFIG", "SET", "raft.hold_feature_level", "no")
            wait_level(client, LEVEL)
            self.assertIn(b"index", client.call("RAFT", "CHECK"))


class NewStore(unittest.TestCase):
    def test_has_blocks_that_version_1_0_can_salvage_while_the_level_is_held(self):
        for options, has_small_blocks in ((HOLD, False), ([], True)):
            with Cluster(1, options, proxied=False) as cluster:
                metadata = (cluster.nodes[0].folder / "data/store/WiredTiger.wt").read_bytes()
                self.assertEqual(b"allocation_size=512," in metadata, has_small_blocks)


class Level3(UpgradeCase):
    KEYS, EVENTS = 27, 31

    def test_new_types_wait_for_the_operator(self):
        server = self.open("level3", *HOLD)
        with server.client() as client:
            self.check(client, self.KEYS)
            self.check_history(client, self.EVENTS)
            self.assertEqual(client.call("GET", "dump"), OLD_DUMP)
            self.check_new_types_are_refused(client, 3)
            self.check_strings_go_on(client)
            client.call("CONFIG", "SET", "raft.hold_feature_level", "no")
            wait_level(client, LEVEL)
            self.check_new_types(client)
            client.call("RPUSH", "list", "element")
        server.restart()
        with server.client() as client:
            self.assertEqual(client.call("LPOP", "list"), b"element")
            self.check(client, self.KEYS)

    def test_scripts_wait_for_level_5(self):
        write = ("EVAL", "return redis.call('incr', 'counter')", 0)
        library = "#!lua name=library\nredis.register_function('f', function() end)"
        loads = [("SCRIPT", "LOAD", "return 1"), ("FUNCTION", "LOAD", library)]
        with self.open("level3", *HOLD).client() as client:
            harness.wait_until(
                lambda: "about to rise" not in refusal(client, *write), "the level is held back"
            )
            for command in (write, ("EVAL", "return 1", 0), *loads):
                self.assertIn("needs feature level 5", refusal(client, *command))
            client.call("CONFIG", "SET", "raft.hold_feature_level", "no")
            wait_level(client, LEVEL)
            self.assertEqual(client.call(*write), 1)

    def test_new_types_wait_for_the_last_member(self):
        """A member that holds the level back acts as one that is not upgraded yet."""
        with Cluster(0, [*SMALL, *OPTIONS, *HOLD], proxied=False) as cluster:
            first = cluster.add_node()
            unpack("level3", first.folder)
            first.start()
            cluster.join()
            cluster.join()
            cluster.wait_voters(3)
            for node in cluster.nodes:
                with node.client() as client:
                    self.check(client, self.KEYS)
                    self.check_new_types_are_refused(client, 3)
                    self.check_strings_go_on(client)
                    client.call("CONFIG", "SET", "raft.hold_feature_level", "no")
            for node in cluster.nodes:
                with node.client() as client:
                    wait_level(client, LEVEL)
                    self.check_new_types(client)
                    self.check(client, self.KEYS)
            self.assertEqual(cluster.differences(), [])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
