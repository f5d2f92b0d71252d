#!/usr/bin/env python3
"""The order in which waiting clients are served, and how many log entries that takes."""

import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster

# How a client waits, and what serves it. "{}" is the element.
KINDS = (
    ("BLPOP none list 0", "RPUSH list {}"),
    ("BLMPOP 0 1 list LEFT COUNT 5", "RPUSH list {}"),
    ("BLMOVE list done LEFT LEFT 0", "LPUSH list {}"),
    ("BZPOPMIN scores 0", "ZADD scores 1 {}"),
    ("XREADGROUP GROUP g c BLOCK 0 STREAMS stream >", "XADD stream * field {}"),
)


class WaitingCase(unittest.TestCase):
    @classmethod
    def start(cls, size, loops):
        options = [*STEADY, "--server.io-threads", str(loops)]
        cls.cluster = cls.enterClassContext(Cluster(size, options, proxied=False))
        cls.leader = cls.cluster.wait_leader()
        cls.followers = [node for node in cls.cluster.nodes if node is not cls.leader]
        cls.leader.call("XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")

    def connect(self, node):
        return self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))

    def block(self, node, command):
        """Returns a client that waits. All nodes have heard of it, because the answers to their
        CLIENT LIST travel behind that news."""
        client = self.connect(node)
        number = client.call("CLIENT", "ID")
        client.send(*command.split())
        for asked in [node, *self.cluster.up()]:
            harness.wait_until(
                lambda asked=asked: b"flags=b" in asked.call("CLIENT", "LIST", "ID", number),
                "the client waits",
            )
        node.call("INCR", "behind the first try")
        return client


class ThreeNodes(WaitingCase):
    @classmethod
    def setUpClass(cls):
        cls.start(3, loops=2)

    def test_a_newcomer_behind_a_waiter_sees_acknowledged_writes(self):
        self.block(self.followers[0], "BLPOP other 0")
        writer, client = self.connect(self.leader), self.connect(self.followers[1])
        writer.call("RPUSH", "low", *range(100))
        for _ in range(100):
            writer.call("RPUSH", "high", "job")
            self.assertEqual(client.call("BLPOP", "high", "low", "other", 0), [b"high", b"job"])

    def test_a_push_that_its_transaction_takes_back_costs_nobody_their_place(self):
        clients = [self.block(self.leader, "BLPOP undone 0") for _ in range(6)]
        undone = [("MULTI",), ("RPUSH", "undone", "gone"), ("LPOP", "undone"), ("EXEC",)]
        for number, client in enumerate(clients):
            self.connect(self.leader).pipeline([*undone, ("RPUSH", "undone", number)])
            self.assertEqual(int(client.reply()[1]), number)

    def test_the_first_to_block_is_served_first(self):
        for wait, push in KINDS:
            clients = [self.block(node, wait) for node in [*self.followers, self.leader] * 3]
            for number, client in enumerate(clients):
                self.cluster.nodes[number % 2].call(*push.format(f"job{number}").split())
                self.assertIn(f"job{number}", repr(client.reply()), wait)

    def test_the_holder_of_a_lock_cannot_take_it_again_before_a_waiter(self):
        holder = self.connect(self.leader)
        for _ in range(10):
            waiter = self.block(self.followers[0], "BLPOP lock 0")
            holder.send_raw(harness.encode("RPUSH", "lock", 1) + harness.encode("BLPOP", "lock", 0))
            self.assertEqual(waiter.reply(), [b"lock", b"1"])
            waiter.call("RPUSH", "lock", 2)
            self.assertEqual([holder.reply(), holder.reply()], [1, [b"lock", b"2"]])

    def test_a_client_that_takes_many_leaves_enough_for_an_earlier_one(self):
        early = self.block(self.followers[0], "BLPOP many 0")
        late = self.block(self.leader, "BLMPOP 0 1 many LEFT COUNT 9")
        self.leader.call("RPUSH", "many", 1, 2, 3)
        self.assertEqual([early.reply()[1], late.reply()[1]], [b"1", [b"2", b"3"]])

    def test_a_client_that_was_served_by_another_key_gives_up_its_place(self):
        early = self.block(self.followers[0], "BLPOP a b 0")
        late = self.block(self.leader, "BLPOP b 0")
        self.connect(self.leader).pipeline([("RPUSH", "a", 1), ("RPUSH", "b", 2)])
        self.assertEqual([early.reply(), late.reply()], [[b"a", b"1"], [b"b", b"2"]])

    def test_the_waiters_of_a_hung_node_are_passed_over(self):
        hung = self.followers[0]
        early = self.block(hung, "BLPOP jobs 0")
        late = self.block(self.leader, "BLPOP jobs 0")
        hung.pause()
        self.addCleanup(hung.resume)
        self.leader.call("RPUSH", "jobs", 1)
        self.assertEqual(late.reply(), [b"jobs", b"1"])
        hung.resume()
        self.leader.call("RPUSH", "jobs", 2)
        self.assertEqual(early.reply(), [b"jobs", b"2"])


class OneLoop(WaitingCase):
    ROUNDS = 20

    @classmethod
    def setUpClass(cls):
        cls.start(1, loops=1)

    def entries(self):
        return self.leader.status()["commit_index"]

    def assert_one_entry(self, wait, commands):
        clients = [self.block(self.leader, wait) for _ in range(self.ROUNDS)]
        producer = self.connect(self.leader)
        before = self.entries()
        for client in clients:
            producer.pipeline(commands)
            self.assertIn("job", repr(client.reply()))
        # The node logs a few entries of its own.
        self.assertLess(self.entries() - before, 1.5 * self.ROUNDS, commands)

    def test_a_waiter_shares_the_entry_of_the_write_that_serves_it(self):
        for wait, push in KINDS:
            self.assert_one_entry(wait, [push.format("job").split()])
        self.assert_one_entry("BLPOP list 0", [["MULTI"], ["RPUSH", "list", "job"], ["EXEC"]])
        script = "redis.call('rpush', KEYS[1], 'job')"
        self.assert_one_entry("BLPOP list 0", [["EVAL", script, 1, "list"]])

    def test_a_pop_shares_the_entry_of_a_push_that_arrived_just_before(self):
        producer, worker = self.connect(self.leader), self.connect(self.leader)
        worker.call("BLPOP", "fresh", 0.001)
        before = self.entries()
        for _ in range(self.ROUNDS):
            self.leader.pause()
            producer.send("RPUSH", "fresh", "job")
            worker.send("BLPOP", "fresh", 0)
            self.leader.resume()
            self.assertEqual([producer.reply(), worker.reply()], [1, [b"fresh", b"job"]])
        self.assertLess(self.entries() - before, 1.5 * self.ROUNDS)

    def test_writes_that_add_nothing_neither_end_a_wait_nor_change_the_order(self):
        early, late = (self.block(self.leader, "BLPOP k 0") for _ in range(2))
        producer = self.connect(self.leader)
        producer.pipeline([("SET", "k", "text"), ("RPUSH", "k", 0), ("DEL", "k")])
        producer.pipeline([("RPUSHX", "k", 0), ("RPUSH", "k", 1)])
        self.assertEqual(early.reply(), [b"k", b"1"])
        producer.pipeline([("RPUSHX", "k", 0), ("RPUSH", "k", 2), ("BLPOP", "k", 0.001)])
        self.assertEqual(late.reply(), [b"k", b"2"])

    def test_idle_workers_log_nothing(self):
        worker = self.connect(self.leader)
        before = self.entries()
        for _ in range(self.ROUNDS):
            self.assertIsNone(worker.call("BLPOP", "idle", 0.001))
        self.assertLess(self.entries() - before, self.ROUNDS / 2)


if __name__ == "__main__":
    unittest.main()
