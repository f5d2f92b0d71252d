#!/usr/bin/env python3
"""Large values over slow links. While a value is being transferred for seconds, it must not delay
heartbeats. So linearizable reads, which need a round of heartbeats, continue, and small writes only
wait for their turn."""

import concurrent.futures
import select
import sys
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster

LARGE_BYTES = 32 << 20
RATE = 16 << 20  # bytes a second
UNDER_WAY_SECONDS = LARGE_BYTES / RATE
ARGUMENTS = [
    "--storage.wal-segment-bytes",
    str(2 * LARGE_BYTES),
    "--server.request-timeout-ms",
    "60000",
    *STEADY,
]
TIMEOUT_SECONDS = 90
WRITERS, ROUNDS, PIPELINE = 8, 4, 50


class NarrowLinks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, arguments=ARGUMENTS, paced=True)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def setUp(self):
        self.addCleanup(self.cluster.heal)

    def large_value_through(self, choose, ways):
        """Sets a large value on the chosen node while others read and write. `ways` is the number
        of links that transfer it in turn. Returns the replies to the writes, the duration, and
        whether a read was asked and answered halfway between the leader and the followers."""
        leader, node = self.cluster.wait_leader(), choose()
        self.cluster.degrade(rate=RATE)
        first = self.cluster.proxy.count("passed") + (ways - 1) * LARGE_BYTES
        middle = range(first + LARGE_BYTES // 4, first + 7 * LARGE_BYTES // 4)
        ports = (node.port, leader.port, leader.port)
        large, writer, reader = (
            self.enterContext(harness.Client(port, timeout=TIMEOUT_SECONDS)) for port in ports
        )
        reader.call("CLIENT", "CONSISTENCY", "LINEARIZABLE")
        began, replies, read_meanwhile = time.monotonic(), set(), None
        large.send("SET", "large", b"x" * LARGE_BYTES)
        writer.send("SET", "small", "x")
        while not select.select([large.socket], [], [], 0.05)[0]:
            if select.select([writer.socket], [], [], 0)[0]:
                replies.add(writer.reply())
                writer.send("SET", "small", "x")
            if read_meanwhile is None and self.cluster.proxy.count("passed") >= middle.start:
                self.cluster.degrade(rate=RATE // 16)  # leaves a busy machine time for the read
                self.assertIsNone(reader.call("GET", "none"))
                read_meanwhile = self.cluster.proxy.count("passed") in middle
                self.cluster.degrade(rate=RATE)
        replies |= {large.reply(), writer.reply()}
        took = time.monotonic() - began
        self.cluster.heal()
        return replies, took, read_meanwhile

    def check_large_value(self, choose, ways):
        replies, took, read_meanwhile = self.cluster.undisturbed(
            lambda: self.large_value_through(choose, ways)
        )
        self.assertEqual(replies, {"OK"})
        self.assertGreater(took, 0.9 * ways * UNDER_WAY_SECONDS)
        self.assertTrue(read_meanwhile, "the read has waited for the large value")
        self.assertEqual(self.cluster.differences(), [])

    def test_a_large_value_on_the_leader(self):
        self.check_large_value(self.cluster.wait_leader, 1)

    def test_a_large_value_on_a_follower(self):
        self.check_large_value(self.cluster.follower, 2)

    def test_more_writes_than_the_links_carry(self):
        """Small writes that fill the links together. Each entry must be sent only once."""
        value = b"x" * 20_000

        def write(leader, name):
            commands = [("SET", f"{name}:{i}", value) for i in range(PIPELINE)]
            with harness.Client(leader.port, timeout=TIMEOUT_SECONDS) as client:
                return {reply for _ in range(ROUNDS) for reply in client.pipeline(commands)}

        def saturate():
            leaders = [self.cluster.wait_leader()] * WRITERS
            self.cluster.degrade(rate=RATE)
            before = self.cluster.proxy.count("bytes")
            with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
                replies = set().union(*pool.map(write, leaders, range(WRITERS)))
            return replies, self.cluster.proxy.count("bytes") - before

        replies, sent = self.cluster.undisturbed(saturate)
        self.assertEqual(replies, {"OK"})
        self.assertLess(sent, 1.3 * 2 * WRITERS * ROUNDS * PIPELINE * len(value))


class DefaultTimeouts(unittest.TestCase):
    def test_a_value_that_travels_for_longer_than_all_of_them(self):
        rate, value = 2 << 20, b"x" * (8 << 20)

        def write():
            follower = cluster.follower()
            cluster.degrade(rate=rate)
            before = cluster.proxy.count("bytes")
            reply = follower.call("SET", "large", value, timeout=TIMEOUT_SECONDS)
            cluster.heal()
            return reply, cluster.proxy.count("bytes") - before

        with Cluster(3, paced=True) as cluster:
            reply, sent = cluster.undisturbed(write)
        self.assertEqual(reply, "OK")
        self.assertLess(sent, 3.5 * len(value), "once to the leader, and once to each follower")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
