#!/usr/bin/env python3
"""The wall clock of one member is wrong, or jumps while it runs. No keys may expire early or stay,
measured with the test's clock, which is correct."""

import sys
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster

LIVES_SECONDS = 2.0
PAUSE_SECONDS = 0.05
EARLY_SECONDS = 0.3  # a leader may run 1 % fast, and notes about time take a while
LATE_SECONDS = 1.5  # it may run 10 % slow
SHORT_MS = 100
KEYS = harness.sized(10, 30)
HOUR_SECONDS = 3_600
ERRORS_SECONDS = (2, -2, 40 * 86_400, -HOUR_SECONDS)
ERRORS_SECONDS += harness.sized((), (HOUR_SECONDS, -40 * 86_400))


class WrongClocks(unittest.TestCase):
    """Uses one cluster of three, which is repaired after each test."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, faulty_clocks=True)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def setUp(self):
        self.cluster.restore()

    def tearDown(self):
        self.cluster.restore()

    def run(self, result=None):
        failed = len(result.failures + result.errors)
        super().run(result)
        if len(result.failures + result.errors) > failed:
            self.cluster.show_logs()

    def set_wrong(self, node, seconds):
        """The node itself does not notice the error."""
        node.clock.wrong_by(seconds)
        asked = time.time()
        told = int(node.call("TIME")[0]) - seconds
        self.assertGreater(told, asked - 1.5)
        self.assertLess(told, time.time() + 1.5)

    def set_keys(self):
        """Returns the earliest and the latest time at which the expiring key was set."""
        leader = self.cluster.wait_leader()
        leader.call("SET", "lasts", "x", "EX", HOUR_SECONDS // 2)
        sent = time.monotonic()
        leader.call("SET", "expires", "x", "PX", int(LIVES_SECONDS * 1000))
        return sent, time.monotonic()

    def expires_in_time(self, began):
        """Only a write makes the cluster's time advance for certain. So the key is late if it
        outlives a write that was sent late, however long that write takes."""
        sent, answered = began
        keys = ("lasts", "expires")
        while True:
            asked = time.monotonic()
            self.cluster.write("time passes", "x")
            for node in self.cluster.nodes:
                lasts, expires = node.call("MGET", *keys)
                self.assertEqual(lasts, b"x")
                if expires is None:
                    self.assertGreater(time.monotonic() - sent, LIVES_SECONDS - EARLY_SECONDS)
                    return
            self.assertLess(asked - answered, LIVES_SECONDS + LATE_SECONDS)
            time.sleep(PAUSE_SECONDS)

    def test_the_clock_of_the_leader_jumps(self):
        for seconds in ERRORS_SECONDS:
            with self.subTest(seconds=seconds):
                began = self.set_keys()
                self.set_wrong(self.cluster.wait_leader(), seconds)
                self.expires_in_time(began)
                self.expires_in_time(self.set_keys())

    def test_a_node_whose_clock_is_wrong_becomes_the_leader(self):
        for seconds in (HOUR_SECONDS, -HOUR_SECONDS):
            with self.subTest(seconds=seconds):
                self.cluster.restore()
                node = self.cluster.follower()
                self.set_wrong(node, seconds)
                began = self.set_keys()
                self.cluster.make_leader(node)
                self.expires_in_time(began)

    def test_all_nodes_restart_while_one_clock_is_wrong(self):
        for number, node in enumerate(self.cluster.nodes):
            with self.subTest(node=node.name):
                self.cluster.restore()
                self.set_wrong(node, HOUR_SECONDS * (-1) ** number)
                sent, _ = self.set_keys()
                for each in self.cluster.nodes:
                    each.kill()
                for each in self.cluster.nodes:
                    each.launch()
                for each in self.cluster.nodes:
                    harness.wait_until(each.ready, f"node {each.name} answers")
                self.cluster.wait_leader()
                # A clock that is behind can hide how long the nodes were stopped.
                self.expires_in_time((sent, time.monotonic()))

    def test_a_key_that_is_gone_on_the_leader_is_gone_on_a_follower(self):
        leader, follower = self.cluster.wait_leader(), self.cluster.follower()
        with harness.Client(leader.port) as one, harness.Client(follower.port) as other:
            for client in (one, other):
                client.call("CLIENT", "CONSISTENCY", "LINEARIZABLE")
            for number in range(KEYS):
                key = f"short:{number}"
                one.call("SET", key, "x", "PX", SHORT_MS)
                harness.wait_until(lambda: one.call("GET", key) is None, "it expires", pause=0)
                self.assertIsNone(other.call("GET", key))


class LaggingTime(unittest.TestCase):
    def test_a_restart_of_all_nodes_does_not_make_up_for_the_lag(self):
        lag_seconds = 30
        with Cluster(3, faulty_clocks=True) as cluster:
            cluster.write("lasts", "x")
            for node in cluster.nodes:
                node.clock.wrong_by(lag_seconds)
            sent = time.monotonic()
            cluster.wait_leader().call("EXPIRE", "lasts", HOUR_SECONDS)
            for node in cluster.nodes:
                path = node.folder / "data/lag"
                harness.wait_until(
                    lambda: path.exists() and int(path.read_text().split()[1]) > 900 * lag_seconds,
                    "the lag is stored",
                )
            for node in cluster.nodes:
                node.kill()
            for node in cluster.nodes:
                node.launch()
            for node in cluster.nodes:
                harness.wait_until(node.ready, f"node {node.name} answers")
            cluster.write("time passes", "x")
            left = cluster.wait_leader().call("PTTL", "lasts") / 1000
            self.assertGreater(left, HOUR_SECONDS - (time.monotonic() - sent) - 1)


class LateLinks(unittest.TestCase):
    def test_a_leader_that_lacks_the_clock_of_another_does_not_go_by_its_own(self):
        """All nodes restart. The one whose clock is ahead is elected by the second node, and the
        third can only answer it later."""
        with Cluster(3, faulty_clocks=True) as cluster:
            first, second, third = cluster.nodes
            # The third must not win, even if the second starts late.
            for node, timeout_ms in ((second, "1500"), (third, "6000")):
                node.extra += ["--raft.election-timeout-ms", timeout_ms]
            first.clock.wrong_by(HOUR_SECONDS)
            cluster.write("lasts", "x")
            cluster.wait_leader().call("EXPIRE", "lasts", HOUR_SECONDS // 2)
            for node in cluster.nodes:
                node.kill()
            cluster.set_rule(third, first, mode="cut")
            for node in cluster.nodes:
                node.launch()
            harness.wait_until(lambda: (first.status() or {}).get("leader"), "a leader")
            cluster.heal()
            cluster.wait_voters(3)
            time.sleep(LATE_SECONDS)
            value = first.call("GET", "lasts", timeout=10)
        self.assertEqual(value, b"x")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
