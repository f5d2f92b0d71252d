#!/usr/bin/env python3
"""The messages of a transaction arrive in the order of its commands, whether a command or a script
publishes them. The class OnRedis shows that Redis does the same."""

import itertools
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster

OPTIONS = [*STEADY, "--server.request-timeout-ms", "60000"]
PUBLISHES = "return redis.call(ARGV[1], ARGV[2], ARGV[3])"
WRITES_TOO = f"redis.call('INCR', KEYS[1]) {PUBLISHES}"
# Each still lacks its message. "news" has twice as many subscriptions as "shard".
WAYS = [
    ("PUBLISH", "news"),
    ("SPUBLISH", "shard"),
    ("EVAL", PUBLISHES, 0, "PUBLISH", "news"),
    ("EVAL", PUBLISHES, 0, "SPUBLISH", "shard"),
    ("EVAL", WRITES_TOO, 1, "n", "PUBLISH", "news"),
]
MULTI, EXEC = ("MULTI",), ("EXEC",)


class Cases:
    """`servers` has the nodes. Each has a subscriber of both channels, and one of a pattern."""

    def setUp(self):
        self.of_both = [self.connect(server) for server in self.servers]
        self.of_news = [self.connect(server) for server in self.servers]
        for both, news in zip(self.of_both, self.of_news):
            both.call("SUBSCRIBE", "news")
            both.call("SSUBSCRIBE", "shard")
            news.call("PSUBSCRIBE", "new?")
        for server in self.servers:
            client = self.connect(server)
            harness.wait_until(lambda: self.are_counted(client), "earlier subscribers have left")

    def tearDown(self):
        for both, news in zip(self.of_both, self.of_news):
            both.close()
            news.close()

    def are_counted(self, client):
        counts = client.pipeline([(*way, "start") for way in WAYS])
        for subscriber in self.of_both:
            self.assertEqual(len(self.receive(subscriber, len(WAYS))), len(WAYS))
        for subscriber in self.of_news:
            self.receive(subscriber, sum(way[-1] == "news" for way in WAYS))
        return counts == self.receivers(WAYS)

    def connect(self, server):
        client = self.enterContext(harness.Client(server.port, timeout=WAIT_SECONDS))
        client.call("DBSIZE")  # from now on the node has heard from the leader
        return client

    def receivers(self, ways):
        return [len(self.servers) * (2 if way[-1] == "news" else 1) for way in ways]

    def receive(self, subscriber, count):
        return [tuple(word.decode() for word in subscriber.read()[-2:]) for _ in range(count)]

    def expect(self, commands):
        sent = [command[-2:] for command in commands]
        for subscriber in self.of_both:
            self.assertEqual(self.receive(subscriber, len(sent)), sent, commands)
        sent = [message for message in sent if message[0] == "news"]
        for subscriber in self.of_news:
            self.assertEqual(self.receive(subscriber, len(sent)), sent, commands)

    def publish_in_every_order(self, database):
        for server in self.servers:
            client = self.connect(server)
            client.call("SELECT", database)
            for first, second in itertools.product(WAYS, repeat=2):
                ways = [first, second, first]
                commands = [(*way, f"message {number}") for number, way in enumerate(ways)]
                counts = client.pipeline([MULTI, *commands, EXEC])[-1]
                self.assertEqual(counts, self.receivers(ways), commands)
                self.expect(commands)

    def test_messages_have_the_order_of_the_commands(self):
        self.publish_in_every_order(0)

    def test_messages_have_that_order_in_another_database(self):
        self.publish_in_every_order(5)

    def test_writes_and_errors_between_the_messages_change_nothing(self):
        commands = [(*way, f"message {number}") for number, way in enumerate(WAYS * 2)]
        between = [("SET", "text", "a"), ("INCR", "text")]
        mixed = [each for command in commands for each in (command, *between)]
        for server in self.servers:
            replies = self.connect(server).pipeline([MULTI, *mixed, EXEC])[-1]
            self.assertEqual(replies[::3], self.receivers(WAYS * 2))
            self.assertEqual(set(replies[1::3]), {"OK"})
            self.assertEqual({type(reply) for reply in replies[2::3]}, {harness.ReplyError})
            self.expect(commands)

    def test_a_message_reaches_a_subscription_of_its_own_transaction(self):
        client = self.connect(self.servers[0])
        client.call("HELLO", 3)
        script = ("EVAL", WRITES_TOO, 1, "n", "PUBLISH", "other", "of the script")
        for command in MULTI, ("SUBSCRIBE", "own"), ("PUBLISH", "own", "text"), script:
            client.call(*command)
        client.send_raw(b"EXEC\r\nECHO end\r\n")
        received = b""
        while not (b"$4\r\ntext" in received and b"$3\r\nend" in received):
            part = client.socket.recv(4096)
            self.assertTrue(part, received)
            received += part
        self.assertIn(b"message\r\n$3\r\nown\r\n$4\r\ntext", received)

    def test_a_transaction_that_watch_aborts_publishes_nothing(self):
        other = self.connect(self.servers[0])
        for server, ways in itertools.product(self.servers, (WAYS, WAYS[:2])):
            client = self.connect(server)
            client.call("WATCH", "watched")
            other.call("INCR", "watched")
            self.assertIsNone(client.pipeline([MULTI, *((*w, "aborted") for w in ways), EXEC])[-1])
            for way in WAYS:
                client.call(*way, "afterwards")
                self.expect([(*way, "afterwards")])


class OnRedis(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        harness.require_reference_redis()
        cls.servers = [cls.enterClassContext(harness.running("redis"))]


class OnOneNode(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = cls.enterClassContext(Cluster(1, OPTIONS, proxied=False)).nodes


class OnThreeNodes(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = [*OPTIONS, "--server.io-threads", "2"]
        cls.servers = cls.enterClassContext(Cluster(3, options, proxied=False)).nodes


if __name__ == "__main__":
    unittest.main()
