#!/usr/bin/env python3
"""Clients that wait for elements on any node, while others add some on any node."""

import collections
import sys
import threading
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, STEADY, Cluster

JOBS = harness.sized(600, 2000)
WORKERS_EACH = 4  # on each node


class Blocking(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Long elements take a while on a slow disk.
        arguments = [*SMALL, *STEADY, "--server.request-timeout-ms", "60000"]
        cls.cluster = Cluster(3, arguments=arguments, proxied=False)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.wait_leader()

    def client(self, node):
        client = harness.Client(node.port, timeout=30)
        self.addCleanup(client.close)
        return client

    def wait_blocked(self, node, count):
        def blocked():
            info = node.call("INFO", "clients").decode()
            return f"blocked_clients:{count}\r\n" in info

        harness.wait_until(blocked, f"{count} clients wait on node {node.name}")

    def test_whoever_has_waited_longest_is_served_first(self):
        waits_on, pushes_on = self.cluster.nodes[0], self.cluster.nodes[1]
        clients = []
        for number in range(5):
            client = self.client(waits_on)
            client.send("BLPOP", "none", "order", 0)
            clients.append(client)
            self.wait_blocked(waits_on, number + 1)
        pushes_on.call("RPUSH", "order", *range(3))
        for number in range(3):
            self.assertEqual(clients[number].reply(), [b"order", b"%d" % number])
        pushes_on.call("RPUSH", "order", 3, 4, 5)
        self.assertEqual([c.reply()[1] for c in clients[3:]], [b"3", b"4"])
        self.assertEqual(waits_on.call("LRANGE", "order", 0, -1), [b"5"])

    def test_each_job_is_done_once_although_the_leader_changes(self):
        done = collections.Counter()
        lock = threading.Lock()

        def work(node):
            with harness.Client(node.port, timeout=30) as client:
                while True:
                    try:
                        found = client.call("BRPOP", "jobs", 0)
                    except harness.ReplyError:
                        continue
                    if found[1] == b"end":
                        return
                    with lock:
                        done[found[1]] += 1

        workers = [
            threading.Thread(target=work, args=(node,))
            for node in self.cluster.nodes
            for _ in range(WORKERS_EACH)
        ]
        for worker in workers:
            worker.start()
        uncertain = set()
        for number in range(JOBS):
            if number == JOBS // 2:
                self.cluster.wait_leader().transfer()
            try:
                self.cluster.nodes[number % 3].call("LPUSH", "jobs", number)
            except harness.ReplyError:
                uncertain.add(b"%d" % number)
        self.cluster.wait_leader().call("LPUSH", "jobs", *["end"] * len(workers))
        for worker in workers:
            worker.join()
        self.assertEqual([job for job, times in done.items() if times > 1], [])
        missing = {b"%d" % number for number in range(JOBS)} - set(done)
        self.assertEqual(missing - uncertain, set())

    def test_no_long_element_is_lost(self):
        count, size = 9, 1 << 20
        clients = []
        for number in range(count):
            node = self.cluster.nodes[number % 3]
            client = self.client(node)
            if number % 2:
                client.send("BZPOPMIN", "long", 0)
            else:
                client.send("BZMPOP", 0, 1, "long", "MAX")
            self.wait_blocked(node, number // 3 + 1)
            clients.append(client)
        members = [b"%04d" % number + b"x" * size for number in range(count)]
        with harness.Client(self.cluster.nodes[0].port, timeout=60) as pushes:
            replies = pushes.pipeline([("ZADD", "long", 1, member) for member in members])
        self.assertEqual(replies, [1] * count)
        found = collections.Counter()
        for client in clients:
            reply = client.reply()
            self.assertIsInstance(reply, list, reply)
            self.assertEqual(reply[0], b"long")
            member = reply[1] if isinstance(reply[1], bytes) else reply[1][0][0]
            self.assertEqual(len(member), size + 4)
            found[member[:4]] += 1
        self.assertEqual(found, collections.Counter(member[:4] for member in members))

    def test_waits_end(self):
        node = self.cluster.nodes[2]
        client = self.client(node)
        before = time.monotonic()
        self.assertIsNone(client.call("BLPOP", "never", 0.2))
        self.assertGreaterEqual(time.monotonic() - before, 0.2)
        number = client.call("CLIENT", "ID")
        client.send("BLMOVE", "never", "other", "LEFT", "RIGHT", 0)
        self.wait_blocked(node, 1)
        self.assertEqual(node.call("CLIENT", "UNBLOCK", number, "ERROR"), 1)
        with self.assertRaisesRegex(harness.ReplyError, "UNBLOCKED"):
            raise client.reply()

    def test_a_key_of_another_type_does_not_end_the_wait(self):
        node = self.cluster.nodes[1]
        client = self.client(node)
        client.send("BLPOP", "typed", 0)
        self.wait_blocked(node, 1)
        node.call("SET", "typed", "a string")
        node.call("DEL", "typed")
        node.call("RPUSH", "typed", "element")
        self.assertEqual(client.reply(), [b"typed", b"element"])
        node.call("SET", "typed", "a string")
        with self.assertRaisesRegex(harness.ReplyError, "WRONGTYPE"):
            client.call("BLPOP", "typed", 0)

    def test_transactions_do_not_wait(self):
        client = self.client(self.cluster.nodes[0])
        client.call("MULTI")
        client.call("BLPOP", "empty", 0)
        client.call("BRPOPLPUSH", "empty", "other", 0)
        self.assertEqual(client.call("EXEC"), [None, None])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
