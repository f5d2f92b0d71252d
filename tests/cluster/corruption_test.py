#!/usr/bin/env python3
"""Corrupted bytes in a member's log, metadata or identity, or in a snapshot in transit. A damaged
member must report what is damaged and stop, and never serve wrong data. The others must continue
without an error. With an empty folder, the member can join again and receives everything."""

import os
import random
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster
from tests.cluster.workload import Load

# The log keeps all entries, and the store only contains what an explicit checkpoint has written.
ONE_LOG = [
    "--storage.checkpoint-interval-s",
    "3600",
    "--storage.wal-segment-bytes",
    "4MiB",
]
VALUE_BYTES = 20_000


def mark(number):
    """A pattern that identifies this value in a file."""
    return b"<%06d>" % number


def value(number):
    """Mostly random, so that the store does not compress it. It has its mark twice, because the
    stamp at the end of a sector of the log may split one."""
    return mark(number) * 2 + random.Random(number).randbytes(VALUE_BYTES)


def flip(path, found, at=0):
    """Flips one bit of the byte `at` in every copy of `found`."""
    data = bytearray(path.read_bytes())
    place = data.find(found)
    assert place >= 0, f"{path} does not hold {found}"
    while place >= 0:
        data[place + at] ^= 0x10
        place = data.find(found, place + 1)
    path.write_bytes(data)


def cut(path, to=0.5):
    os.truncate(path, int(path.stat().st_size * to))


def segment_with(data, found):
    return next(path for path in sorted((data / "wal").iterdir()) if found in path.read_bytes())


class CorruptionCase(unittest.TestCase):
    def run(self, result=None):
        failed = len(result.failures + result.errors)
        super().run(result)
        cluster = getattr(self, "cluster", None)
        if cluster is not None and len(result.failures + result.errors) > failed:
            cluster.show_logs()

    def agree(self):
        self.cluster.wait_equal()
        self.assertEqual(self.cluster.differences(), [])


class OnDisk(CorruptionCase):
    """Uses one cluster. Each test damages a follower and replaces it at the end."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, arguments=[*ONE_LOG, *STEADY])
        cls.written = 0

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def write(self, count):
        with harness.Client(self.cluster.wait_leader().port) as client:
            for _ in range(count):
                client.call("SET", f"key:{self.written}", value(self.written))
                type(self).written += 1
        return self.written - 1

    def damaged(self, damage, checkpoint=False):
        """Stops a follower, applies `damage` to its folder, and returns it. `damage` also receives
        the mark of a value in the middle of its log, and with `checkpoint` in its store."""
        middle = self.write(20)
        self.write(20)
        self.cluster.wait_equal()
        node = self.cluster.follower()
        if checkpoint:
            self.assertEqual(node.call("RAFT", "SNAPSHOT", timeout=30), "OK")
        node.kill()
        damage(node.folder / "data", mark(middle))
        return node

    def goes_through(self, node, words):
        """Goes from a damaged folder to a complete member, while clients use the other nodes. The
        node must stop before it answers any client. Its last message contains these words."""
        others = [each for each in self.cluster.nodes if each is not node]
        with Load(self.cluster, nodes=lambda: others) as load:
            load.go_on()
            node.launch()
            harness.wait_until(lambda: not node.running(), "it ends by itself")
            self.assertEqual(node.process.returncode, 1)
            for word in words:
                self.assertIn(word, node.log().splitlines()[-1])
            self.replaced(node, self.cluster.wait_leader(among=others))
            load.go_on()
        self.assertEqual(load.refusals(), [])
        self.agree()
        self.assertEqual(self.reads(node), self.written)

    def replaced(self, node, asked):
        self.assertEqual(asked.call("RAFT", "REMOVE", node.id, timeout=30), "OK")
        node.wipe()
        node.join = asked
        node.start()
        self.cluster.apply_rules()
        self.cluster.wait_voters(3)

    def reads(self, node):
        """Reads everything that was written on this node. Returns how many reads it answered; all
        answers must be correct."""
        answered = 0
        try:
            with harness.Client(node.port) as client:
                client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
                for number in range(self.written):
                    self.assertEqual(client.call("GET", f"key:{number}"), value(number))
                    answered += 1
        except OSError:
            pass
        return answered

    def test_a_bit_in_the_middle_of_the_log(self):
        node = self.damaged(lambda data, found: flip(segment_with(data, found), found))
        self.goes_through(node, [f"{node.folder}/data/wal/", "damaged at offset", "empty data"])

    def test_a_log_that_was_cut(self):
        node = self.damaged(lambda data, found: cut(segment_with(data, found)))
        self.goes_through(node, [f"{node.folder}/data/wal/", "damaged at offset", "empty data"])

    def test_a_missing_segment_of_the_log(self):
        node = self.damaged(lambda data, found: segment_with(data, found).unlink())
        self.goes_through(node, [f"{node.folder}/data/wal", "empty data folder"])

    def test_a_bit_in_the_metadata_of_the_store(self):
        node = self.damaged(
            lambda data, _: flip(data / "store/WiredTiger.turtle", b"addr=", 1), checkpoint=True
        )
        self.goes_through(node, [f"{node.folder}/data/store", "damaged", "--join"])

    def test_a_bit_in_the_identity(self):
        node = self.damaged(lambda data, _: flip(data / "identity", b"node ", 6))
        self.goes_through(node, [f"{node.folder}/data/identity", "damaged", "backup"])

    def test_an_identity_that_is_gone(self):
        node = self.damaged(lambda data, _: (data / "identity").unlink())
        self.goes_through(node, [f"{node.folder}/data/identity", "not a whole kvorum folder"])


class OnTheWay(CorruptionCase):
    def test_a_snapshot_that_is_damaged_on_its_way(self):
        """The damage is in the description of the snapshot, in its first part, or in a later
        one."""
        self.cluster = Cluster(1, arguments=ONE_LOG)
        self.addCleanup(self.cluster.close)
        leader = self.cluster.nodes[0]
        with harness.Client(leader.port) as client:
            for number in range(100):
                client.call("SET", f"key:{number}", value(number))
        self.assertEqual(leader.call("RAFT", "SNAPSHOT", timeout=30), "OK")
        for times, at in enumerate((60, 50_000, 1_000_000), 1):
            node = self.cluster.add_node()
            self.cluster.set_rule(leader, node, damage=at)
            node.start()
            self.cluster.wait_members(1 + times, learners=times % 2)
            self.assertEqual(self.cluster.proxy.count("damaged"), times)
            self.assertGreaterEqual(self.cluster.proxy.count("snapshots"), 2 * times)
            self.cluster.heal()
            self.agree()


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
