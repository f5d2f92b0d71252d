#!/usr/bin/env python3
"""CLIENT TRACKING REDIRECT to a connection on another node."""

import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster


class Redirect(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, [*STEADY, "--server.io-threads", "2"]))
        cls.leader = cls.cluster.wait_leader()
        cls.here, cls.there = (node for node in cls.cluster.nodes if node is not cls.leader)

    def setUp(self):
        self.tracker = self.connect(self.here)
        self.tracker.call("HELLO", 3)
        self.tracker.call("DBSIZE")  # from now on its node has heard from the leader
        self.redirect_to(self.there)

    def connect(self, node):
        return self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))

    def redirect_to(self, node):
        self.receiver = self.connect(node)
        self.target = self.receiver.call("CLIENT", "ID")
        self.receiver.call("SUBSCRIBE", "__redis__:invalidate")
        harness.wait_until(self.is_listed, "the nodes are linked")
        self.tracker.call("CLIENT", "TRACKING", "ON", "REDIRECT", self.target)

    def is_listed(self):
        return self.here.call("CLIENT", "LIST", "ID", self.target)

    def change(self, key):
        self.tracker.call("GET", key)
        self.leader.call("INCR", key)

    def invalidated(self):
        kind, channel, keys = self.receiver.read()
        self.assertEqual([kind, channel], [b"message", b"__redis__:invalidate"])
        return keys

    def cut_link(self):
        self.addCleanup(self.cluster.heal)
        self.cluster.part([[self.here, self.leader], [self.there, self.leader]], "cut")

    def test_invalidations_arrive_in_order_at_the_latest_receiver(self):
        keys = [b"%0100d" % number for number in range(2000)]
        for node in self.leader, self.here, self.there:
            self.redirect_to(node)
            self.assertEqual(self.tracker.call("CLIENT", "GETREDIR"), self.target)
            self.tracker.call("MGET", *keys)
            self.connect(self.leader).pipeline([("INCR", key) for key in keys])
            self.assertEqual([self.invalidated() for _ in keys], [[key] for key in keys])

    def test_a_refused_request_keeps_the_receiver(self):
        other = self.connect(self.leader).call("CLIENT", "ID")
        for words, error in ([999999], "does not exist"), ([other, "BCAST"], "can't switch"):
            with self.assertRaisesRegex(harness.ReplyError, error):
                self.tracker.call("CLIENT", "TRACKING", "ON", "REDIRECT", *words)
        self.change("k")
        self.assertEqual(self.invalidated(), [b"k"])

    def test_the_tracker_hears_that_the_receiver_has_left(self):
        self.receiver.close()
        harness.wait_until(lambda: not self.is_listed(), "the receiver has left")
        self.change("k")
        self.assertEqual(self.tracker.read(), [b"tracking-redir-broken", self.target])

    def test_a_lost_invalidation_is_sent_again(self):
        self.tracker.call("GET", "k")
        self.cut_link()
        harness.wait_until(lambda: not self.is_listed(), "the link is down")
        self.here.call("INCR", "k")
        self.cluster.heal()
        self.assertEqual(self.invalidated(), [b"k"])

    def test_a_lasting_cut_closes_the_tracker_and_clears_the_cache(self):
        cut_off = self.tracker, self.receiver
        self.tracker = self.connect(self.here)
        self.redirect_to(self.leader)
        self.cut_link()
        with self.assertRaises(ConnectionError):
            cut_off[0].read()
        self.assertIsNone(cut_off[1].read()[2])
        # A redirect over a working link has outlasted that.
        self.change("k")
        self.assertEqual(self.invalidated(), [b"k"])


if __name__ == "__main__":
    unittest.main()
