#!/usr/bin/env python3
"""A node that ends a connection by plan does not reset it while the client still sends. Many
libraries and proxies drop their unread replies at a reset, and then repeat applied writes."""

import contextlib
import select
import socket
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster

WRITES = 20
# The node discards input for 3 s, unless the client is silent for 1 s. The margins are for a busy
# machine.
SENDING_SECONDS = 0.5
SENDING_PAUSE_MS = 10
STOP_SECONDS = 20
TCP_CLOSE_WAIT = 8


def tcp_state(client):
    return client.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0]


def is_reset_after_sending(client):
    """Sends a write, and gives the node a moment to answer with a reset."""
    with contextlib.suppress(ConnectionError):
        client.send("INCR", "late")
        errors = select.poll()
        errors.register(client.socket, select.POLLERR | select.POLLHUP)
        return bool(errors.poll(SENDING_PAUSE_MS))
    return True


class PlannedStop(unittest.TestCase):
    def start(self, size):
        self.cluster = self.enterContext(Cluster(size, STEADY, proxied=False))
        return self.cluster.follower() if size > 1 else self.cluster.wait_leader()

    def connect(self, node):
        return self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))

    def write_without_reading(self, client, node):
        client.send_raw(harness.encode("INCR", "n") * WRITES)
        harness.wait_until(lambda: node.call("GET", "n") == b"%d" % WRITES, "they are applied")

    def wait_for_the_end(self, client):
        """Waits until the end of the stream has arrived, without reading anything."""
        ends = select.poll()
        ends.register(client.socket, select.POLLRDHUP)
        self.assertTrue(ends.poll(WAIT_SECONDS * 1000), "the node has not ended the stream")

    def expect_an_orderly_end(self, client):
        self.wait_for_the_end(client)
        deadline = time.monotonic() + SENDING_SECONDS
        while time.monotonic() < deadline:
            self.assertFalse(is_reset_after_sending(client), "the node has reset the connection")
        self.assertEqual(tcp_state(client), TCP_CLOSE_WAIT)
        self.assertEqual([client.reply() for _ in range(WRITES)], list(range(1, WRITES + 1)))
        self.assertEqual(client.input.read(), b"")
        client.close()

    def expect_only_the_answered_writes(self, node):
        self.assertEqual(node.call("MGET", "n", "late"), [b"%d" % WRITES, None])

    def stop_with_a_busy_client(self, node):
        client = self.connect(node)
        self.write_without_reading(client, node)
        node.process.terminate()
        self.expect_an_orderly_end(client)
        self.assertEqual(node.process.wait(STOP_SECONDS), 0)
        self.cluster.restore()
        self.expect_only_the_answered_writes(node)

    def test_a_client_can_send_after_the_sigterm_of_a_single_node(self):
        self.stop_with_a_busy_client(self.start(1))

    def test_a_client_can_send_after_the_sigterm_of_a_follower(self):
        self.stop_with_a_busy_client(self.start(3))

    def test_a_client_can_send_after_a_promotion_in_sentinel_mode(self):
        cluster = self.enterContext(Cluster(0, proxied=False))
        for _ in range(3):
            cluster.join(arguments=[*STEADY, "--sentinel.port", str(harness.free_port())])
        cluster.wait_voters(3)
        leader, node = cluster.wait_leader(), cluster.follower()
        client = self.connect(node)
        self.assertEqual(client.call("ROLE")[0], b"slave")
        self.write_without_reading(client, node)
        self.connect(leader).send("RAFT", "TRANSFER", node.id)
        self.expect_an_orderly_end(client)
        self.expect_only_the_answered_writes(node)

    def test_a_script_that_gets_no_reply_writes_nothing(self):
        """It computes on another thread, and only turns out to write after the stream has ended."""
        node = self.start(1)
        client = self.connect(node)
        client.call("SET", "n", 0)
        script = "for i = 1, 12000000 do end return redis.call('INCR', 'n')"
        client.send("EVAL", script, 0)
        harness.wait_until(lambda: b"flags=b" in node.call("CLIENT", "LIST")
                           or node.call("GET", "n") == b"1", "the script runs", WAIT_SECONDS, 0)
        node.process.terminate()
        reply = client.input.read()
        while node.running() and not is_reset_after_sending(client):
            pass
        self.assertEqual(node.process.wait(STOP_SECONDS), 0)
        self.assertIn((reply, node.start().call("GET", "n")), [(b"", b"0"), (b":1\r\n", b"1")])

    def test_the_node_stops_although_a_silent_client_never_closes(self):
        node = self.start(1)
        client = self.connect(node)
        self.write_without_reading(client, node)
        self.assertEqual(node.stop(STOP_SECONDS), 0)
        self.assertEqual([client.reply() for _ in range(WRITES)], list(range(1, WRITES + 1)))
        self.assertEqual(client.input.read(), b"")

    def test_the_node_stops_although_a_client_never_stops_sending(self):
        node = self.start(1)
        client = self.connect(node)
        self.write_without_reading(client, node)
        node.process.terminate()
        self.wait_for_the_end(client)
        harness.wait_until(lambda: is_reset_after_sending(client), "a reset", STOP_SECONDS, 0)
        self.assertEqual(node.process.wait(STOP_SECONDS), 0)
        self.expect_only_the_answered_writes(node.start())


if __name__ == "__main__":
    unittest.main()
