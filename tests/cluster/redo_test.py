#!/usr/bin/env python3
"""Killed nodes load their redo files, and then have the data of one that has replayed its log."""

import random
import re
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster

NO_CHECKPOINTS = ["--storage.checkpoint-interval-s", "3600"]
# Files are written when execution has taken some time.
SLOW = "for i = 1, 5e5 do end return redis.call('incr', 'rounds')"


def redo_files(node):
    return sorted((node.folder / "data" / "redo").glob("*.redo"))


def index_at_start(node):
    output = (node.folder / "output").read_text(errors="replace")
    return int(re.findall(r"keys at index (\d+)", output)[-1])


class Redo(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, [*STEADY, *NO_CHECKPOINTS], proxied=False))
        self.random = random.Random(1)
        self.rounds = 0

    def any_write(self):
        n = self.random.randrange(3000)
        if n < 2:
            return ("LTRIM", "list", 5000, -1) if n == 0 else ("ZREMRANGEBYRANK", "zset", 5, 200)
        return self.random.choice(
            [
                ("SET", f"key:{n}", n, "EX", 1000 + n),
                ("DEL", f"key:{n}"),
                ("ZADD", "zset", self.random.random(), n),
                ("HSET", "hash", n, self.rounds),
                ("HDEL", "hash", n),
                ("RPUSH", "list", *range(n, n + 20)),
                ("XADD", "stream", "MAXLEN", 300, "*", "n", n),
            ]
        )

    def write_until_all_have_more_files(self):
        before = {node: set(redo_files(node)) for node in self.cluster.nodes}
        with harness.Client(self.cluster.wait_leader().port, timeout=60) as client:

            def written():
                client.pipeline([self.any_write() for _ in range(300)])
                self.rounds = client.call("EVAL", SLOW, 0)
                return all(len(set(redo_files(node)) - old) >= 3 for node, old in before.items())

            harness.wait_until(written, "each node has three new redo files", 120, 0)

    def test_all_nodes_are_killed(self):
        nodes = self.cluster.nodes
        for turn in range(3):
            whole, damaged, without = nodes[turn:] + nodes[:turn]
            self.write_until_all_have_more_files()
            checkpointed = whole.status()["snapshot_index"]
            for node in nodes:
                node.kill()
            spoiled = redo_files(damaged)[-2]
            spoiled.write_bytes(spoiled.read_bytes()[:-100])
            for path in redo_files(without):
                path.unlink()
            self.cluster.restart_dead()
            self.assertGreater(index_at_start(whole), int(checkpointed))
            self.assertLess(index_at_start(without), index_at_start(whole))
            self.assertEqual(int(self.cluster.wait_leader().call("GET", "rounds")), self.rounds)
            self.assertEqual(self.cluster.differences(), [])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
