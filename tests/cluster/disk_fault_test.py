#!/usr/bin/env python3
"""Slow and failing disks in a working cluster. A slow disk delays no heartbeats, and one slow
disk in three does not slow down the writes of the others. A node whose disk fails stops
immediately; the others continue, and nothing acknowledged is lost."""

import re
import select
import sys
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster
from tests.cluster.workload import Load

LEADER_SYNC_SECONDS = 0.2
FOLLOWER_SYNC_SECONDS = 0.5
LASTS_SECONDS = 2.0  # many election timeouts
OVERTAKING_WRITES = 10


class DiskFaults(unittest.TestCase):
    """Uses one cluster of three, which is repaired after each test."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, faulty_disks=True, paced=True)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def setUp(self):
        self.cluster.restore()
        self.leader = self.cluster.wait_leader()

    def tearDown(self):
        self.cluster.restore()
        self.cluster.wait_equal()
        self.assertEqual(self.cluster.differences(), [])

    def run(self, result=None):
        failed = len(result.failures + result.errors)
        super().run(result)
        if len(result.failures + result.errors) > failed:
            self.cluster.show_logs()

    def seconds_of_a_write(self, node):
        """The reply is sent when the write is durable on this node."""
        with harness.Client(node.port) as client:
            began = time.monotonic()
            self.assertEqual(client.call("SET", "timed", "x"), "OK")
            return time.monotonic() - began

    def write_slowly(self, load, leader, nodes):
        """Ends early if the leader is deposed: with slow disks, an election can take long."""
        wanted, until = load.writes() + 100, time.monotonic() + LASTS_SECONDS
        term = harness.wait_until(leader.status, "the leader answers")["term"]

        def deposed():
            status = leader.status()
            return status and (status["role"], status["term"]) != ("leader", term)

        def enough():
            return load.writes() >= wanted and time.monotonic() > until

        harness.wait_until(lambda: deposed() or enough(), "100 more writes", pause=0.05)
        for node in nodes:
            if not deposed():
                self.assertGreater(self.seconds_of_a_write(node), LEADER_SYNC_SECONDS)

    def slow_disks_under_load(self, choose):
        """`choose` returns the nodes whose disks are slow."""

        def write():
            nodes, leader = choose(), self.cluster.wait_leader()
            with Load(self.cluster) as load:
                try:
                    for node in nodes:
                        node.disk.slow(LEADER_SYNC_SECONDS)
                    self.write_slowly(load, leader, nodes)
                finally:
                    for node in nodes:
                        node.disk.well()
            return load.refusals()

        self.assertEqual(self.cluster.undisturbed(write), [])

    def test_a_leader_with_a_slow_disk_hands_over_without_a_refusal(self):
        said = len(self.leader.whole_log())
        with Load(self.cluster) as load:
            self.leader.disk.slow(LEADER_SYNC_SECONDS)
            self.cluster.wait_leader(other_than=self.leader)
            self.leader.disk.well()
            load.go_on()
        self.assertEqual(load.refusals(), [])
        self.assertIn("much longer than the others': handing over", self.leader.whole_log()[said:])

    def test_a_committed_write_is_answered_although_the_disk_hangs_on_the_next(self):
        others = [each for each in self.cluster.nodes if each is not self.leader]

        def send(client):
            before = self.leader.status()["last_index"]
            client.send("INCR", "committed")
            harness.wait_until(lambda: self.leader.status()["last_index"] > before, "an entry")

        with self.leader.client() as first, self.leader.client() as second:
            for node in others:
                node.disk.hang()
            before = harness.syncs(self.leader)
            send(first)
            harness.wait_until(lambda: harness.syncs(self.leader) != before, "the leader's sync")
            self.leader.disk.hang()
            send(second)
            for node in others:
                node.disk.well()
            for client in (first, second):
                self.assertIn("UNCERTAIN", str(client.reply()))
            self.leader.disk.well()
            self.assertEqual(first.call("GET", "committed"), b"2")

    def test_all_disks_are_slow(self):
        self.slow_disks_under_load(lambda: self.cluster.nodes)

    def test_a_follower_with_a_slow_disk_slows_down_nobody(self):
        def write():
            follower = self.cluster.follower()
            follower.disk.hang()
            with follower.client() as slow, self.cluster.wait_leader().client() as fast:
                slow.send("SET", "slow", "x")
                for number in range(OVERTAKING_WRITES):
                    self.assertEqual(fast.call("SET", f"key:{number}", "x"), "OK")
                self.assertFalse(select.select([slow.socket], [], [], 0)[0])
                follower.disk.slow(FOLLOWER_SYNC_SECONDS)
                self.assertEqual(slow.reply(), "OK")
            self.assertGreater(self.seconds_of_a_write(follower), FOLLOWER_SYNC_SECONDS)
            follower.disk.well()

        self.cluster.undisturbed(write)

    def test_a_leader_whose_disk_hangs_steps_down_and_answers(self):
        with self.leader.client() as writer:
            writer.call("SET", "hang", "before")
            self.leader.disk.hang()
            writer.send("SET", "hang", "x")
            with harness.Client(self.leader.port) as client:
                harness.wait_until(
                    lambda: client.call("PING") == "PONG"
                    and self.cluster.leader() is not self.leader,
                    "another node leads",
                )
            others = [each for each in self.cluster.nodes if each is not self.leader]
            with harness.Client(self.cluster.wait_leader(among=others).port) as client:
                self.assertEqual(client.call("SET", "hang", "y"), "OK")
            self.assertIn("UNCERTAIN", str(writer.reply()))
        self.leader.disk.well()
        self.assertEqual(self.leader.call("SET", "hang", "z"), "OK")
        for words in ("the disk stalls", "stalls: handing over", "is the leader in term"):
            self.assertIn(words, self.leader.whole_log())
        for words in ("was elected leader", "the cluster has changed"):
            self.assertIn(words, "".join(each.whole_log() for each in others))

    def test_clients_of_the_others_go_on_while_a_disk_hangs(self):
        for node in (self.leader, self.cluster.follower()):
            with Load(self.cluster) as load:
                load.go_on()
                node.disk.hang()
                others = [each for each in self.cluster.nodes if each is not node]
                self.cluster.wait_leader(among=others)
                load.avoid(node)
                load.go_on()
                node.disk.well()
                load.avoided.clear()
                load.go_on()
            self.cluster.restore()

    def test_all_disks_hang_for_a_while(self):
        with Load(self.cluster) as load:
            load.go_on()
            for node in self.cluster.nodes:
                node.disk.hang()
            clients = [self.enterContext(node.client()) for node in self.cluster.nodes]
            for client in clients:
                client.send("SET", "never synced", "x")
            for client in clients:
                self.assertRegex(str(client.reply()), "^(UNCERTAIN|CLUSTERDOWN)")
            for node in self.cluster.nodes:
                node.disk.well()
            load.go_on()

    def failing(self, node):
        """The node must stop and the others continue. It returns when its disk is well again."""
        # No checkpoint until its restart, so that the log is the first to meet the fault.
        node.call("CONFIG", "SET", "storage.checkpoint_interval_s", 3600)
        node.call("CONFIG", "SET", "storage.checkpoint_log_bytes", 1 << 30)
        with Load(self.cluster) as load:
            load.go_on()
            node.disk.fail()
            harness.wait_until(lambda: not node.running(), "the node ends")
            self.assertEqual(node.process.returncode, 1)
            said = node.log().splitlines()[-1]
            self.assertIn("kvorum: fatal: write-ahead log: ", said)
            # It names a segment, or the folder if the fault meets the start of a segment.
            self.assertRegex(said, re.escape(f"{node.folder}/data/wal") + "[/:]")
            self.assertIn("Input/output error", said)
            others = [each for each in self.cluster.nodes if each is not node]
            self.cluster.wait_leader(among=others)
            load.go_on()
            node.disk.well()
            node.start()
            load.go_on()

    def test_the_disk_of_the_leader_fails(self):
        self.failing(self.leader)

    def test_the_disk_of_a_follower_fails(self):
        self.failing(self.cluster.follower())

    def test_a_node_whose_disk_fails_does_not_start(self):
        node = self.cluster.follower()
        node.kill()
        node.disk.fail()
        node.launch()
        harness.wait_until(lambda: not node.running(), "the node ends")
        self.assertEqual(node.process.returncode, 1)
        self.assertIn("Input/output error", node.log().splitlines()[-1])


class SoleMember(unittest.TestCase):
    """It executes a batch while the disk syncs it."""

    BATCH = harness.encode("INCR", "n") * 100

    def setUp(self):
        self.node = self.enterContext(Cluster(1, faulty_disks=True)).nodes[0]
        self.addCleanup(self.node.disk.well)
        self.client = self.enterContext(self.node.client())
        self.client.call("SET", "n", 0)

    def test_nothing_is_shown_before_the_sync_ends(self):
        before = self.node.status()["last_index"]
        self.node.disk.hang()
        self.client.send_raw(self.BATCH)
        harness.wait_until(lambda: self.node.status()["last_index"] > before, "an entry")
        for _ in range(50):
            self.assertEqual(self.node.call("GET", "n"), b"0")
        self.assertEqual(select.select([self.client.socket], [], [], 0)[0], [])
        self.node.disk.well()
        self.assertEqual([self.client.reply() for _ in range(100)], list(range(1, 101)))

    def test_each_write_counts_once_however_long_its_sync_takes(self):
        replies = []
        for milliseconds in range(20):
            self.node.disk.slow(milliseconds / 1000)
            self.client.send_raw(self.BATCH)
            replies += [self.client.reply() for _ in range(100)]
        self.assertEqual(replies, list(range(1, 2001)))
        self.node.kill()
        self.node.disk.well()
        self.node.start()
        self.assertEqual(self.node.call("GET", "n"), b"2000")

    def test_a_failed_sync_answers_nothing(self):
        self.node.disk.fail()
        self.client.send_raw(self.BATCH)
        self.assertRaises(ConnectionError, self.client.reply)
        harness.wait_until(lambda: not self.node.running(), "the node ends")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
