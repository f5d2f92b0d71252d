#!/usr/bin/env python3
"""A member whose data differ from the others' must be detected and rebuilt. Without a majority,
nothing may be changed."""

import os
import subprocess
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, STEADY, Cluster

KEYS = 200


class Divergence(unittest.TestCase):
    def cluster(self, size, **options):
        """Members compare their data only on request."""
        arguments = [*SMALL, *STEADY, "--raft.check-interval-s", "0"]
        cluster = Cluster(size, arguments=arguments, proxied=False, **options)
        self.addCleanup(cluster.close)
        with harness.Client(cluster.wait_leader().port) as client:
            client.pipeline([("SET", f"key:{i}", f"value {i}") for i in range(KEYS)])
        cluster.wait_equal()
        return cluster

    def damage(self, node):
        node.stop()
        store = node.folder / "data/store"
        subprocess.run([os.environ["KVORUM_DAMAGE_STORE"], store, "key:7"], check=True)
        node.start()
        self.assertEqual(self.read(node), b"damaged")

    def read(self, node):
        """Returns what this node itself holds; None while it serves no clients."""
        try:
            with harness.Client(node.port) as client:
                client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
                return client.call("GET", "key:7")
        except (OSError, harness.ReplyError):
            return None

    def wait_logged(self, node, words):
        harness.wait_until(lambda: words in node.log(), f"node {node.name} says: {words}", 30)

    def wait_rebuilt(self, cluster, node):
        harness.wait_until(lambda: self.read(node) == b"value 7", "the member is rebuilt", 60)
        self.assertEqual(cluster.differences(), [])

    def test_a_restarted_member_is_found_and_rebuilt_while_writes_go_on(self):
        cluster = self.cluster(3)
        node, leader = cluster.follower(), cluster.wait_leader()
        for each in cluster.nodes:  # whichever of them leads by then
            each.call("CONFIG", "SET", "raft.check_interval_s", 1000)
        leader.call("RAFT", "CHECK", timeout=30)  # so that none is due before the restart
        self.damage(node)
        self.wait_logged(node, "differ from the majority")
        leader.call("SET", "meanwhile", "written")
        self.wait_rebuilt(cluster, node)
        self.assertEqual(node.call("GET", "meanwhile"), b"written")
        with harness.Client(node.port, timeout=30) as waiting:
            waiting.send("BLPOP", "jobs", 0)
            leader.call("RPUSH", "jobs", "job")
            self.assertEqual(waiting.reply(), [b"jobs", b"job"])

    def test_a_leader_that_is_wrong_hands_over_first(self):
        cluster = self.cluster(3)
        node = cluster.follower()
        self.damage(node)
        cluster.wait_leader().transfer(node.id)
        cluster.wait_caught_up()  # a check waits only for members that the leader has heard
        waiting = harness.Client(node.port, timeout=60)
        self.addCleanup(waiting.close)
        waiting.send("BLPOP", "jobs", 0)
        with self.assertRaisesRegex(harness.ReplyError, "in the minority are rebuilt"):
            node.call("RAFT", "CHECK", timeout=30)
        self.wait_rebuilt(cluster, node)
        self.assertIsNot(cluster.wait_leader(), node)
        with self.assertRaises(ConnectionError):  # so the client continues on another node
            waiting.reply()

    def test_a_member_that_is_told_to_stop_does_not_begin_again(self):
        cluster = self.cluster(3, faulty_disks=True)
        node = cluster.follower()
        self.damage(node)
        node.disk.slow(0.3)  # so the signal arrives while it stores that it must be rebuilt

        def found():
            try:
                cluster.wait_leader().call("RAFT", "CHECK", timeout=30)
            except harness.ReplyError as error:
                return "in the minority are rebuilt" in str(error)
            return False

        harness.wait_until(found, "the difference is found", 60)
        self.wait_logged(node, "data differ from the majority's: ")
        node.process.terminate()
        self.assertEqual(node.process.wait(30), 0)
        node.disk.well()
        node.start()
        self.wait_rebuilt(cluster, node)

    def test_of_two_nobody_is_rebuilt(self):
        cluster = self.cluster(2)
        leader, copy = cluster.nodes
        self.damage(copy)
        # The leader does not compare a member that it has not heard from since the restart.
        with self.assertRaisesRegex(harness.ReplyError, "no majority can say who is right"):
            harness.wait_until(
                lambda: str(copy.id).encode() in leader.call("RAFT", "CHECK", timeout=30),
                "both members are compared",
                30,
            )
        self.assertEqual(self.read(leader), b"value 7")
        self.assertEqual(self.read(copy), b"damaged")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
