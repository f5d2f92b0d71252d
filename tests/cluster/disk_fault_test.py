#!/usr/bin/env python3
"""Slow and failing disks in a working cluster. A slow disk delays no heartbeats, so there is no
election, and one slow disk in three does not slow down the writes of the others. A node whose disk
fails stops immediately; the others continue, and nothing acknowledged is lost."""

import pathlib
import sys
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))
import harness
from nodes import Cluster
from workload import Load

LEADER_SYNC_SECONDS = 0.2
FOLLOWER_SYNC_SECONDS = 0.5
LASTS_SECONDS = 2.0  # many election timeouts
STEPS_DOWN_SECONDS = 10  # raft.disk_stall_ms is two, plus time for a busy machine
ANSWERED_SECONDS = 12  # server.request_timeout_ms plus a margin
ENDED_SECONDS = 5


class DiskFaults(unittest.TestCase):
    """Uses one cluster of three, which is repaired after each test."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, faulty_disks=True)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def setUp(self):
        self.cluster.restore()
        self.leader = self.cluster.wait_leader()
        self.term = self.leader.status()["term"]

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

    def nobody_was_elected(self):
        self.assertIs(self.cluster.wait_leader(), self.leader)
        self.assertEqual(self.leader.status()["term"], self.term)

    def test_a_leader_with_a_slow_disk_keeps_leading(self):
        with Load(self.cluster) as load:
            load.go_on()
            self.leader.disk.slow(LEADER_SYNC_SECONDS)
            load.go_on(100, seconds=LASTS_SECONDS)
            self.assertGreater(self.seconds_of_a_write(self.leader), LEADER_SYNC_SECONDS)
            self.nobody_was_elected()
            self.assertEqual(load.refusals(), [])

    def test_a_follower_with_a_slow_disk_slows_down_nobody(self):
        follower = self.cluster.follower()
        follower.disk.slow(FOLLOWER_SYNC_SECONDS)
        with harness.Client(self.leader.port) as client:
            began = time.monotonic()
            writes = 0
            while time.monotonic() < began + LASTS_SECONDS:
                self.assertEqual(client.call("SET", f"key:{writes}", "x"), "OK")
                writes += 1
        # A write that waited for the slow disk would take half a second.
        self.assertGreater(writes, 10 * LASTS_SECONDS / FOLLOWER_SYNC_SECONDS)
        self.assertGreater(self.seconds_of_a_write(follower), FOLLOWER_SYNC_SECONDS)
        self.nobody_was_elected()

    def test_all_disks_are_slow(self):
        with Load(self.cluster) as load:
            for node in self.cluster.nodes:
                node.disk.slow(LEADER_SYNC_SECONDS)
            load.go_on(100, seconds=LASTS_SECONDS)
            for node in self.cluster.nodes:
                self.assertGreater(self.seconds_of_a_write(node), LEADER_SYNC_SECONDS)
            self.nobody_was_elected()
            self.assertEqual(load.refusals(), [])

    def test_a_leader_whose_disk_hangs_steps_down_and_answers(self):
        with harness.Client(self.leader.port, timeout=ANSWERED_SECONDS) as writer:
            writer.call("SET", "hang", "before")
            self.leader.disk.hang()
            writer.send("SET", "hang", "x")
            with harness.Client(self.leader.port) as client:
                harness.wait_until(
                    lambda: client.call("PING") == "PONG"
                    and self.cluster.leader() is not self.leader,
                    "another node leads",
                    STEPS_DOWN_SECONDS,
                )
            others = [each for each in self.cluster.nodes if each is not self.leader]
            with harness.Client(self.cluster.wait_leader(among=others).port) as client:
                self.assertEqual(client.call("SET", "hang", "y"), "OK")
            self.assertIn("UNCERTAIN", str(writer.reply()))
        self.leader.disk.well()
        self.assertLess(self.seconds_of_a_write(self.leader), ANSWERED_SECONDS)

    def test_clients_of_the_others_go_on_while_a_disk_hangs(self):
        for node in (self.leader, self.cluster.follower()):
            with Load(self.cluster) as load:
                load.go_on()
                node.disk.hang()
                others = [each for each in self.cluster.nodes if each is not node]
                self.cluster.wait_leader(among=others, seconds=STEPS_DOWN_SECONDS)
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
            time.sleep(LASTS_SECONDS)
            before = load.writes()
            time.sleep(LASTS_SECONDS)
            self.assertEqual(load.writes(), before)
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
            harness.wait_until(lambda: not node.running(), "the node ends", ENDED_SECONDS)
            self.assertEqual(node.process.returncode, 1)
            said = node.log().splitlines()[-1]
            self.assertIn("kvorum: fatal: write-ahead log: ", said)
            self.assertIn(f"{node.folder}/data/wal/", said)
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
        harness.wait_until(lambda: not node.running(), "the node ends", ENDED_SECONDS)
        self.assertEqual(node.process.returncode, 1)
        self.assertIn("Input/output error", node.log().splitlines()[-1])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
