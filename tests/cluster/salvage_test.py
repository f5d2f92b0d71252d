#!/usr/bin/env python3
"""A single node with a damaged page. It starts read-only, gives no wrong or outdated answer, and
`kvorum salvage` saves what is left for `kvorum import`."""

import random
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.damage_test import flip
from tests.cluster.nodes import Cluster, contents

VALUES = {f"key:{number:03}": random.Random(number).randbytes(1000) for number in range(600)}
# They are in one page.
LOST, ALSO_LOST = "key:300", "key:301"
LIBRARY = "#!lua name=kept\nredis.register_function('one', function() return 1 end)"


def kvorum(*arguments):
    command = [harness.binary(), *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def files_of(node):
    data = node.folder / "data"
    return {path: path.read_bytes() for path in (*data.glob("store/*"), *data.glob("wal/*"))}


class Salvage(unittest.TestCase):
    def setUp(self):
        options = ["--storage.wal-segment-bytes", "4MiB", "--storage.checkpoint-interval-s", "3600"]
        self.cluster = self.enterContext(Cluster(1, options, proxied=False))
        self.node = self.cluster.nodes[0]
        self.write(*(("SET", *pair) for pair in VALUES.items()))

    def write(self, *commands):
        with self.node.client() as client:
            replies = client.pipeline(commands)
        self.assertEqual([each for each in replies if isinstance(each, Exception)], [])

    def crash_with_damage(self, logged, name="keys.wt", found=VALUES[LOST]):
        """The writes in `logged` are acknowledged, and only the log has them. Returns the keys."""
        self.node.call("SAVE")
        for command in logged:
            self.write(*(command if isinstance(command, list) else [command]))
        before = contents(self.node)
        self.node.kill()
        flip(self.node, name, found)
        return before

    def start_read_only(self):
        (self.node.folder / "data/damaged").touch()
        self.node.start()
        self.assertIn(b"store_damaged:1", self.node.call("INFO"))

    def assert_refused(self, word, *command):
        with self.assertRaisesRegex(harness.ReplyError, f"^{word} .*kvorum salvage"):
            self.node.call(*command)

    def salvaged(self, status=1):
        """Returns what the subcommand prints, the keys that it lists, and a node with the file."""
        if self.node.running():
            self.node.stop()
        file = self.node.folder / "saved.rdb"
        done = kvorum("salvage", self.node.folder / "data", file)
        self.assertEqual(done.returncode, status, done)
        lines = [line.split() for line in done.stdout.splitlines()]
        listed = {(words[2], words[3].encode()): words[0] for words in lines if words[1] == "db"}
        target = self.enterContext(Cluster(1, proxied=False)).nodes[0]
        imported = kvorum("import", file, "--nodes", f"127.0.0.1:{target.port}")
        self.assertEqual(imported.returncode, 0, imported)
        return done.stdout, listed, target

    def assert_others_equal(self, before, listed, target):
        after = contents(target)
        differing = {key for key in {*before, *after} if before.get(key) != after.get(key)}
        self.assertEqual(differing - listed.keys(), set())
        self.assertEqual([key for key in after if listed.get(key) == "lost"], [])

    def test_a_write_to_the_damaged_page_leaves_a_node_that_serves_reads(self):
        self.node.stop()
        flip(self.node, found=VALUES[LOST])
        with self.node.start().client() as client, self.assertRaises(OSError):
            client.pipeline([("SET", "key:001", "new"), ("SET", LOST, "new")])
        self.assertEqual(self.node.process.wait(30), 1)
        log = self.node.whole_log()
        self.assertIn("checksum error", log)
        self.assertNotIn(VALUES[ALSO_LOST][500:508].hex(" "), log)
        stored = files_of(self.node)
        for _ in range(2):
            self.assertEqual(self.node.start().call("GET", "key:010"), VALUES["key:010"])
            self.assertIsNone(self.node.call("GET", "key:300 never existed"))
            self.assertEqual(self.node.call("DBSIZE"), len(VALUES))
            length = self.node.call("EVAL", "return redis.call('strlen', 'key:010')", 0)
            self.assertEqual(length, 1000)
            for read in (("GET", ALSO_LOST), ("EXISTS", ALSO_LOST), ("KEYS", "*")):
                self.assert_refused("DAMAGED", *read)
            self.assert_refused("DAMAGED", "EVAL", f"return redis.pcall('get', '{ALSO_LOST}')", 0)
            self.assert_refused("READONLY", "DEL", "key:010")
            self.assert_refused("READONLY", "EVAL", "return redis.call('del', 'key:010')", 0)
            self.assertEqual(kvorum("salvage", self.node.folder / "data", "unused").returncode, 2)
            self.node.stop()
        self.assertTrue(files_of(self.node) == stored)

    def test_acknowledged_writes_behind_one_that_cannot_be_executed(self):
        before = self.crash_with_damage(
            [
                ("SET", LOST, "replaced"),
                ("SADD", "drawn", *range(100)),
                ("COPY", ALSO_LOST, "copy"),
                ("SET", "key:010", "later"),
                ("DEL", "key:011"),
                ("RENAME", "copy", "key:012"),
                ("MOVE", "key:012", 3),
                ("SPOP", "drawn", 50),
                [("SET", "mixed", 1), ("COPY", ALSO_LOST, "mixed", "REPLACE"), ("INCR", "count")],
                ("COPY", ALSO_LOST, "healed"),
                ("SET", "healed", "again"),
            ]
        )
        self.start_read_only()
        self.assertEqual(
            self.node.call("MGET", LOST, "key:010", "key:011", "count", "healed"),
            [b"replaced", b"later", None, b"1", b"again"],
        )
        outdated = ("copy", "key:012", "drawn", "mixed")
        for key in outdated:
            self.assert_refused("DAMAGED", "TYPE", key)
        self.assert_refused("DAMAGED", "DBSIZE")
        _, listed, target = self.salvaged()
        self.assertEqual(
            {key for key, kind in listed.items() if kind == "outdated"},
            {("3", b"key:012"), *(("0", key.encode()) for key in outdated)},
        )
        self.assertEqual(listed["0", ALSO_LOST.encode()], "lost")
        self.assertLess(len(listed), 20)
        self.assert_others_equal(before, listed, target)

    def test_a_script_that_cannot_be_executed_may_have_changed_any_key(self):
        self.crash_with_damage(
            [("EVAL", f"redis.call('set', 'key:010', redis.call('get', '{LOST}'))", 0)]
        )
        self.start_read_only()
        self.assert_refused("DAMAGED", "GET", "key:010")
        printed, _, target = self.salvaged()
        self.assertIn("any key may be outdated", printed)
        self.assertEqual(target.call("GET", "key:020"), VALUES["key:020"])

    def write_every_type(self):
        members = [f"member {number:04} of many, and long enough" for number in range(2000)]
        doubled = [word for member in members for word in (member, member)]
        self.write(
            ("RPUSH", "list", *members),
            ("SADD", "set", *members),
            ("HSET", "hash", *(word.upper() for word in doubled)),
            ("ZADD", "zset", *(word for pair in enumerate(members) for word in pair)),
            ("XADD", "stream", "1-1", "a", "b"),
            ("SETRANGE", "chunks", 100_000, "end"),
            ("FUNCTION", "LOAD", LIBRARY),
            ("SELECT", 2),
            ("HSET", "small", "a", "b"),
            ("SET", "expires", "soon", "PXAT", 4_000_000_000_000),
            ("SWAPDB", 2, 5),
        )

    def test_a_collection_with_a_damaged_page_is_lost_as_a_whole(self):
        self.write_every_type()
        logged = [("HSET", "hash", "a", "b"), ("LPOP", "list")]
        before = self.crash_with_damage(logged, "elements.wt", b"EMBER 1000 OF MANY")
        self.start_read_only()
        self.assert_refused("DAMAGED", "HLEN", "hash")
        self.assertEqual(self.node.call("LLEN", "list"), 1999)
        _, listed, target = self.salvaged()
        self.assertEqual(listed, {("0", b"hash"): "lost"})
        del before["0", b"hash"]
        self.assert_others_equal(before, listed, target)

    def test_a_damaged_index_loses_nothing(self):
        self.write_every_type()
        before = self.crash_with_damage([("DEL", LOST)], "created.wt", LOST.encode())
        _, listed, target = self.salvaged(status=0)
        self.assert_others_equal(before, listed, target)
        self.assertEqual(target.call("FCALL", "one", 0), 1)
        with target.client() as client:
            client.call("SELECT", 5)
            self.assertAlmostEqual(client.call("PEXPIRETIME", "expires"), 4e12, delta=5000)
        again = kvorum("salvage", self.node.folder / "data", self.node.folder / "saved.rdb")
        self.assertEqual(again.returncode, 2)
        self.assertIn("exists", again.stderr)

    def test_a_table_that_the_engine_cannot_open_and_that_comes_back(self):
        self.node.stop()
        table = self.node.folder / "data/store/created.wt"
        intact = table.read_bytes()
        table.write_bytes(intact[:4096])
        self.assertEqual(self.node.start().call("GET", LOST), VALUES[LOST])
        self.assert_refused("READONLY", "SET", "a", 1)
        self.node.stop()
        table.write_bytes(intact)
        self.assertEqual(self.node.start().call("SET", "a", 1), "OK")

    def test_a_node_that_has_lost_its_users_lets_nobody_in(self):
        self.write(("ACL", "SETUSER", "keeper", "on", ">secret"), ("SELECT", 1), ("SET", "a", 1))
        self.crash_with_damage([], "elements.wt", b"keeper")
        (self.node.folder / "data/damaged").touch()
        self.node.launch()
        self.assertEqual(self.node.process.wait(30), 1)
        self.assertIn("'kvorum salvage' saves them", self.node.log())
        printed, _, target = self.salvaged()
        self.assertIn("SWAPDB", printed)
        self.assertEqual(len(contents(target)), len(VALUES) + 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
