#!/usr/bin/env python3
"""Collections of more than 100,000 elements each reach a new member in a snapshot, and return from
a backup."""

import shutil
import subprocess
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, Cluster

ELEMENTS = 100_500
TOGETHER = 1_500  # elements in one command, or in one pipeline
PENDING = 1_000
DATABASE = 9
PROGRAM_SECONDS = 120


def words_of(start):
    return [b"element %d" % number for number in range(start, start + TOGETHER)]


def pairs_of(start):
    """Alternating words and numbers."""
    return [word for each in enumerate(words_of(start), start) for word in reversed(each)]


def scored(start):
    return [word for each in enumerate(words_of(start), start) for word in each]


class LargeCollections(unittest.TestCase):
    def test_they_survive_a_snapshot_and_a_backup(self):
        with Cluster(1, arguments=SMALL, proxied=False) as cluster:
            first = cluster.nodes[0]
            self.fill(first)
            expected = self.contents(first)
            self.check(expected)
            self.assertEqual(first.call("RAFT", "SNAPSHOT", timeout=60), "OK")

            second = cluster.join()
            cluster.wait_members(2, learners=1, seconds=60)
            cluster.wait_caught_up(seconds=60)
            self.assertIn("installing a snapshot", second.log())
            self.assertEqual(self.contents(second), expected)
            first.call("RAFT", "CHECK", timeout=60)

            self.assertEqual(first.call("RAFT", "BACKUP", "full", timeout=60), "OK")
            first.kill()
            shutil.rmtree(first.folder / "data")
            self.restore(first.folder / "data-backups/full", first.folder / "data")
            first.start()
            self.assertEqual(self.contents(first), expected)
            self.change(first)

    def fill(self, node):
        with harness.Client(node.port, timeout=60) as client:
            client.call("SELECT", DATABASE)
            for start in range(0, ELEMENTS, TOGETHER):
                client.call("RPUSH", "list", *words_of(start))
                client.call("SADD", "set", *words_of(start))
                client.call("ZADD", "zset", *scored(start))
                client.call("HSET", "hash", *pairs_of(start))
                numbers = range(start, start + TOGETHER)
                client.pipeline([("XADD", "stream", f"{n + 1}-0", "number", n) for n in numbers])
            client.call("XGROUP", "CREATE", "stream", "group", 0)
            read = ("XREADGROUP", "GROUP", "group", "reader", "COUNT", PENDING)
            client.call(*read, "STREAMS", "stream", ">")

    def contents(self, node):
        """All that this node itself holds."""
        with harness.Client(node.port, timeout=60) as client:
            client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
            client.call("SELECT", DATABASE)
            return {
                "list": client.call("LRANGE", "list", 0, -1),
                "set": sorted(client.call("SMEMBERS", "set")),
                "zset": client.call("ZRANGE", "zset", 0, -1, "WITHSCORES"),
                "hash": client.call("HGETALL", "hash"),
                "stream": client.call("XRANGE", "stream", "-", "+"),
                "pending": client.call("XPENDING", "stream", "group"),
                "group": client.call("XINFO", "GROUPS", "stream"),
                "rank": client.call("ZRANK", "zset", "element 77777"),
                "index": client.call("LINDEX", "list", 77_777),
            }

    def check(self, contents):
        words = [b"element %d" % number for number in range(ELEMENTS)]
        numbers = [b"%d" % number for number in range(ELEMENTS)]
        by_word = dict(zip(words, numbers))
        self.assertEqual(contents["list"], words)
        self.assertEqual(contents["set"], sorted(words))
        self.assertEqual(contents["zset"][::2], words)
        self.assertEqual(contents["zset"][1::2], numbers)
        self.assertEqual(dict(zip(contents["hash"][::2], contents["hash"][1::2])), by_word)
        self.assertEqual([entry[1][1] for entry in contents["stream"]], numbers)
        self.assertEqual(contents["pending"][0], PENDING)
        self.assertEqual(contents["rank"], 77_777)
        self.assertEqual(contents["index"], b"element 77777")

    def change(self, node):
        """What was restored can be changed."""
        with harness.Client(node.port, timeout=60) as client:
            client.call("SELECT", DATABASE)
            self.assertEqual(client.call("RPOP", "list"), b"element %d" % (ELEMENTS - 1))
            self.assertEqual(client.call("SREM", "set", "element 5"), 1)
            self.assertEqual(client.call("ZPOPMIN", "zset"), [b"element 0", b"0"])
            self.assertEqual(client.call("ZRANK", "zset", "element 77777"), 77_776)
            self.assertEqual(client.call("HDEL", "hash", "element 5", "element 6"), 2)
            self.assertEqual(client.call("XACK", "stream", "group", "1-0", "2-0"), 2)
            counts = [("LLEN", "list"), ("SCARD", "set"), ("HLEN", "hash"), ("XLEN", "stream")]
            expected = [ELEMENTS - 1, ELEMENTS - 1, ELEMENTS - 2, ELEMENTS]
            self.assertEqual(client.pipeline(counts), expected)

    def restore(self, backup, folder):
        done = subprocess.run(
            [harness.binary(), "restore", str(backup), "--data-dir", str(folder)],
            capture_output=True,
            text=True,
            timeout=PROGRAM_SECONDS,
            preexec_fn=harness.die_with_parent,
        )
        self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
