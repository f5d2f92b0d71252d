#!/usr/bin/env python3
"""What a client adds to the replicated log costs every member time and memory, and again whenever a
member replays it. So a small input must not take unlimited memory, nor lock other writers out."""

import contextlib
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster
from tests.hostile import hostile

MIB = 1 << 20
VALUE_BYTES = 8 * MIB
OPTIONS = [
    *STEADY,
    *("--server.request-timeout-ms", "60000"),
    *("--server.max-command-bytes", "64MiB"),
    *("--server.max-pending-bytes", "96MiB"),
]
MEMORY_BYTES = 512 * MIB  # half of it is storage.cache_bytes, which large values fill


def transaction(client, *commands):
    """Returns EXEC's reply; an error is returned, not raised."""
    replies = client.pipeline([("MULTI",), *commands, ("EXEC",)])
    assert replies[0] == "OK" and set(map(str, replies[1:-1])) == {"QUEUED"}, replies[:3]
    return replies[-1]


class Log(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, OPTIONS, proxied=False)
        cls.addClassCleanup(cls.cluster.close)
        cls.client = cls.cluster.wait_leader().client()
        cls.client.socket.settimeout(60)

    @classmethod
    def tearDownClass(cls):
        cls.client.close()

    @contextlib.contextmanager
    def unharmed(self):
        """Also extends a short attack, so that other clients are observed long enough."""
        nodes, leader = self.cluster.nodes, self.cluster.wait_leader()
        held = hostile.HELD_BY_LARGE_VALUES_SECONDS
        with hostile.unharmed(*nodes, memory=MEMORY_BYTES, held=held, writing_to=leader) as others:
            yield
            others.wait_served()

    def assertRefused(self, reply, why):
        self.assertIsInstance(reply, harness.ReplyError)
        self.assertIn(why, str(reply))

    def replay(self):
        """Kills all members with kill -9 and restarts them at the same time."""
        for node in self.cluster.nodes:
            node.kill()
        for node in self.cluster.nodes:
            node.launch()
        for node in self.cluster.nodes:
            harness.wait_until(node.ready, "a member is back")
        self.client.close()
        type(self).client = self.cluster.wait_leader().client()
        self.client.socket.settimeout(60)
        self.client.call("SET", "again", "1")
        for node in self.cluster.nodes:
            grown = hostile.resident_bytes(node.process.pid, "VmHWM")
            self.assertLess(grown, 400 * MIB, f"node {node.name} took {grown >> 20} MiB")

    def test_replies_are_bounded_before_a_transaction_is_logged(self):
        self.client.call("SET", "large", b"v" * VALUE_BYTES)
        with self.unharmed():
            reply = transaction(self.client, ("SET", "refused", "1"), *[("GET", "large")] * 250)
        self.assertRefused(reply, "EXECABORT")
        self.assertIsNone(self.client.call("GET", "refused"))
        few = transaction(self.client, ("SET", "x", "1"), *[("GET", "large")] * 2)
        self.assertEqual([few[0], *map(len, few[1:])], ["OK", VALUE_BYTES, VALUE_BYTES])

    def test_reads_are_bounded_when_values_grow_meanwhile(self):
        self.client.call("DEL", "grown")
        with self.unharmed():
            reply = transaction(
                self.client,
                ("SETRANGE", "grown", VALUE_BYTES - 1, "x"),
                *[("GET", "grown")] * 250,
                ("SET", "behind", "1"),
            )
        read = [value for value in reply[1:-1] if isinstance(value, bytes)]
        self.assertTrue(0 < len(read) < 10, len(read))
        self.assertRefused(reply[-2], "UNCERTAIN")
        self.assertEqual(reply[-1], "OK")
        self.replay()
        self.assertEqual(self.client.call("GET", "behind"), b"1")
        self.assertEqual(self.client.call("STRLEN", "grown"), VALUE_BYTES)

    def test_writes_of_large_values_take_turns_with_others(self):
        self.client.call("SET", "large", b"v" * VALUE_BYTES)
        self.client.call("SET", "number", "1e4900")
        port = self.client.socket.getpeername()[1]
        with harness.Client(port) as attacker:
            with self.unharmed():
                attacker.send_raw(
                    harness.encode("COPY", "large", "copy", "REPLACE") * 1000
                    + harness.encode("INCRBYFLOAT", "number", "1") * 1000
                    + harness.encode("SET", "attacker", "done")
                )
            self.assertIsNone(self.client.call("GET", "attacker"))

    def test_watched_keys_are_bounded(self):
        with self.unharmed():
            self.client.send("WATCH", b"w" * (60 * MIB))
            self.assertRefused(self.client.reply(), "key exceeds maximum allowed size")
            # A client that ignores the error must not get an unguarded transaction.
            self.assertRefused(transaction(self.client, ("SET", "x", "3")), "EXECABORT")
            names = [b"%04d" % i + b"w" * 65000 for i in range(1100)]
            replies = self.client.pipeline([("WATCH", name) for name in names])
            self.assertEqual(replies[0], "OK")
            self.assertRefused(replies[-1], "server.max_command_bytes")
            self.client.call("UNWATCH")
            self.assertEqual(transaction(self.client, ("SET", "x", "3")), ["OK"])


if __name__ == "__main__":
    unittest.main()
