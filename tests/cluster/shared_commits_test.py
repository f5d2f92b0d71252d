#!/usr/bin/env python3
"""Commands between the writes of a connection share their commits, and get Redis' answers."""

import itertools
import os
import random
import socket
import struct
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster

SEED = int(os.environ.get("KVORUM_SEED", "1"))
READS = "return redis.call('GET', KEYS[1])"
WRITES = "return redis.call('INCR', KEYS[1])"
WRITES_IF = "if redis.call('GET', KEYS[1]) == '3' then return redis.call('DEL', KEYS[1]) end"
PUBLISHES = "return redis.call('PUBLISH', 'news', ARGV[1])"
MULTI, EXEC = ("MULTI",), ("EXEC",)

BETWEEN_WRITES = {
    "read": [("GET", "k")],
    "read of a collection": [("LRANGE", "jobs", 0, 9)],
    "read without a key": [("DBSIZE",)],
    "FETCH": [("FETCH", "k")],
    "FETCHALL": [("FETCHALL", "k*")],
    "PUBLISH": [("PUBLISH", "news", "x")],
    "PING": [("PING",)],
    "CLIENT REPLY": [("CLIENT", "REPLY", "ON")],
    "script that reads": [("EVAL", READS, 1, "k")],
    "read-only script": [("EVAL_RO", READS, 1, "k")],
    "script that writes": [("EVAL", WRITES, 1, "n")],
    "script behind PUBLISH": [("PUBLISH", "news", "x"), ("EVAL", WRITES, 1, "n")],
    "transaction that reads": [MULTI, ("GET", "k"), ("TTL", "k"), EXEC],
    "transaction that writes": [MULTI, ("GET", "k"), ("INCR", "n"), EXEC],
    "transaction that publishes": [MULTI, ("INCR", "n"), ("PUBLISH", "news", "x"), EXEC],
    "discarded transaction": [MULTI, ("INCR", "n"), ("DISCARD",)],
    "aborted transaction": [MULTI, ("NONSENSE",), EXEC],
    "unknown command": [("NONSENSE",)],
    "wrong arity": [("GET",)],
    "malformed write": [("SET", "k", "v", "EX", "soon")],
    "malformed read": [("LRANGE", "jobs", "a", "b")],
    "wrong type": [("GET", "jobs")],
    "pop": [("BLPOP", "jobs", 0)],
    "push and pop": [("ZADD", "z", 1, "m"), ("BZPOPMIN", "z", 0)],
    "other database": [("SELECT", 3), ("INCR", "n"), ("GET", "n"), ("SELECT", 0)],
}


def info(node, field):
    lines = node.call("INFO").decode().splitlines()
    return next(int(line.split(":")[1]) for line in lines if line.startswith(field + ":"))


def plain(value):
    if isinstance(value, harness.ReplyError):
        return "-" + str(value).split()[0]
    return [plain(each) for each in value] if isinstance(value, list) else value


def fetched(reply):
    """The keys and values in a reply of FETCH or FETCHALL."""
    return {entry[0]: entry[-1] for entry in reply[1]} if isinstance(reply, list) else reply


def send(client, commands):
    client.send_raw(b"".join(harness.encode(*command) for command in commands))


def everything(client, commands):
    """All replies and pushes, in their order."""
    send(client, [*commands, ("ECHO", "the end")])
    return list(iter(lambda: plain(client.read()), b"the end"))


def random_command(rng):
    key, queue = f"k{rng.randrange(3)}", f"q{rng.randrange(2)}"
    return rng.choice(
        [
            ("INCR", key),
            ("INCR", key),
            ("GET", key),
            ("GET", key),
            ("DEL", key),
            ("MGET", "k0", "k1", "k2"),
            ("RENAME", key, "k0"),
            ("RPUSH", queue, rng.randrange(100)),
            ("LRANGE", queue, -3, -1),
            ("BLPOP", "q0", "q1", 0.001),
            ("GET", queue),
            ("DBSIZE",),
            ("PING",),
            ("PUBLISH", "nobody", "x"),
            ("EVAL", rng.choice([READS, WRITES, WRITES_IF]), 1, key),
            ("EVAL_RO", READS, 1, key),
            ("SET", key, 1, "EX", "soon"),
            ("SELECT", rng.randrange(2)),
        ]
    )


def random_step(rng):
    some = [random_command(rng) for _ in range(rng.randrange(4))]
    steps = [
        [MULTI, *some, EXEC],
        [MULTI, *some, EXEC],
        [MULTI, *some, ("DISCARD",)],
        [MULTI, *some, ("NONSENSE",), EXEC],
        [("CLIENT", "REPLY", "SKIP"), rng.choice([("INCR", "k0"), ("GET", "k0"), ("PING",)])],
        [("CLIENT", "REPLY", "OFF"), *some, ("CLIENT", "REPLY", "ON")],
        [("WATCH", "w"), *some, MULTI, ("INCR", "k1"), EXEC],
        [rng.choice([("FLUSHDB",), ("SWAPDB", 0, 1)])],
    ]
    return rng.choice(steps) if rng.random() < 0.25 else some


def random_tracked_step(rng):
    key = f"k{rng.randrange(3)}"
    read, write, caching = ("GET", key), ("INCR", key), ("CLIENT", "CACHING", "YES")
    return rng.choice(
        [[read], [write], [write], [caching, read], [caching, MULTI, read, EXEC], [("PING",)]]
    )


class Pipelines(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = [*STEADY, "--server.io-threads", "2"]
        cls.cluster = cls.enterClassContext(Cluster(3, options, proxied=False))
        cls.alone = cls.enterClassContext(Cluster(1, STEADY, proxied=False)).nodes[0]
        cls.nodes = {"alone": cls.alone, "follower": cls.cluster.follower()}

    def setUp(self):
        for node in self.nodes.values():
            node.call("FLUSHALL")

    def redis(self):
        harness.require_reference_redis()
        server = self.enterContext(harness.running("redis"))
        with server.client() as client:
            client.call("CONFIG", "SET", "hz", 500)
        return server

    def test_a_thousand_commands_need_at_most_ten_syncs(self):
        redis = self.redis()
        for (place, node), tracking in itertools.product(self.nodes.items(), ("OFF", "ON")):
            client, reference = (self.enterContext(each.client()) for each in (node, redis))
            for each in client, reference:
                each.call("FLUSHALL")
                each.call("HELLO", 3)
                each.call("CLIENT", "TRACKING", tracking)
                each.call("RPUSH", "jobs", *range(600))
            for name, between in BETWEEN_WRITES.items():
                with self.subTest(name, place=place, tracking=tracking):
                    step = [("SET", "k", "v"), *between]
                    commands = step * (1000 // len(step))
                    before = harness.syncs(node)
                    replies = plain(client.pipeline(commands))
                    self.assertLessEqual(harness.syncs(node) - before, 10)
                    if name in ("FETCH", "FETCHALL"):  # Redis does not have them
                        replies[1::2] = [fetched(reply) for reply in replies[1::2]]
                        expected = ["OK", {b"k": b"v"}] * 500
                    else:
                        expected = plain(reference.pipeline(commands))
                    for command, reply, wanted in zip(commands, replies, expected, strict=True):
                        self.assertEqual(reply, wanted, command)

    def compare(self, redis, commands):
        with redis.client() as client:
            expected = everything(client, [("FLUSHALL",), *commands])
        for place, node in self.nodes.items():
            with node.client() as client:
                got = everything(client, [("FLUSHALL",), *commands])
            greeting = 2 if commands[0][0] == "HELLO" else 0
            self.assertEqual(got[greeting:], expected[greeting:], f"{place}: {commands}")

    def test_random_pipelines_get_the_replies_of_redis(self):
        redis, rng = self.redis(), random.Random(SEED)
        for _ in range(harness.sized(40, 1000)):
            steps = [random_step(rng) for _ in range(rng.choice([5, 30, 200]))]
            self.compare(redis, [("HELLO", rng.choice([2, 3])), *sum(steps, [])])
        self.assertEqual(self.cluster.differences(), [])

    def test_invalidations_have_the_places_that_they_have_in_redis(self):
        redis, rng = self.redis(), random.Random(SEED)
        for options in [(), ("OPTIN",), ("NOLOOP",)] * harness.sized(10, 200):
            steps = [random_tracked_step(rng) for _ in range(rng.choice([10, 600]))]
            start = [("HELLO", 3), ("CLIENT", "TRACKING", "ON", *options)]
            self.compare(redis, [*start, *sum(steps, [])])

    def test_a_pop_that_blocks_holds_up_what_follows(self):
        for node in self.nodes.values():
            client = self.enterContext(node.client())
            pop, count = ("BLPOP", "q", 0), ("INCR", "n")
            send(client, [("RPUSH", "q", "a"), pop, count, pop, count, ("GET", "n")])
            self.assertEqual([client.reply() for _ in range(3)], [1, [b"q", b"a"], 1])
            harness.wait_until(lambda node=node: info(node, "blocked_clients") == 1, "the pop")
            self.assertEqual(node.call("INCRBY", "n", 10), 11)
            node.call("RPUSH", "q", "b")
            self.assertEqual([client.reply() for _ in range(3)], [[b"q", b"b"], 12, b"12"])

    def test_messages_follow_their_writes_and_keep_their_order(self):
        for node in self.nodes.values():
            listener, client, reader = (self.enterContext(node.client()) for _ in range(3))
            listener.call("SUBSCRIBE", "news")
            for number in range(1, 91):
                publish = ("PUBLISH", "news", number)
                forms = [[publish], [MULTI, publish, EXEC], [("EVAL", PUBLISHES, 0, number)]]
                send(client, [("INCR", "n"), *forms[number % 3]])
            for number in range(1, 91):
                self.assertEqual(int(listener.message()[2]), number)
                self.assertGreaterEqual(int(reader.call("GET", "n")), number)

    def test_a_message_does_not_overtake_a_subscription_on_another_thread(self):
        node = self.nodes["follower"]
        listener, publisher = (self.enterContext(node.client()) for _ in range(2))
        self.assertEqual((publisher.call("CLIENT", "ID") - listener.call("CLIENT", "ID")) % 2, 1)
        for channel in range(100):
            listener.send("SUBSCRIBE", channel)
            publisher.call("PUBLISH", channel, "first")
            listener.message()
            publisher.call("PUBLISH", channel, "second")
            self.assertEqual(listener.message()[2], b"first")
            listener.message()

    def test_a_scripts_message_precedes_an_unsubscribe_beside_other_publishers(self):
        server = self.enterContext(harness.running("kvorum", "--server.io-threads", "2"))
        listener, other = (self.enterContext(server.client()) for _ in range(2))
        listener.call("HELLO", 3)
        other.send("CLIENT", "REPLY", "OFF")
        noise = harness.encode("PUBLISH", "other", "x") * 3000
        script = f"redis.call('INCR', KEYS[1]) {PUBLISHES}"
        steps = [("SUBSCRIBE", "news"), ("EVAL", script, 1, "n", "m")]
        for _ in range(harness.sized(30, 1000)):
            other.send_raw(noise)
            got = everything(listener, [*steps, ("UNSUBSCRIBE", "news")])
            self.assertIn([b"message", b"news", b"m"], got)

    def test_transactions_of_messages_do_not_wait_for_each_other(self):
        node = self.nodes["follower"]
        listener, client = (self.enterContext(node.client()) for _ in range(2))
        listener.call("SUBSCRIBE", "batched")
        client.call("READONLY")
        send(client, [MULTI, ("PUBLISH", "batched", "x"), EXEC] * 20)
        client.close()
        self.assertEqual([listener.message()[2] for _ in range(20)], [b"x"] * 20)

    def test_large_reads_between_writes_are_whole(self):
        text, items = b"x" * (6 << 20), [b"%d" % number for number in range(60_000)]
        for node in self.nodes.values():
            client = self.enterContext(node.client())
            for fill, read, value in [
                (("SET", "old", text), ("GET", "new"), text),
                (("RPUSH", "old", *items), ("LRANGE", "new", 0, -1), items),
            ]:
                client.call(*fill)
                replies = client.pipeline([("RENAME", "old", "new"), read, ("DEL", "new")])
                self.assertTrue(replies[1] == value)
                # Nothing shows beforehand that this read is large.
                client.call(*fill)
                rename = ("EVAL", "redis.call('RENAME', 'old', 'new')", 0)
                replies = client.pipeline([rename, read, ("DEL", "new")])
                self.assertTrue(replies[1] == value)

    def test_many_reads_of_a_value_that_has_just_grown_are_paced(self):
        size = 1_000_000
        with harness.running("kvorum", "--server.max-pending-bytes", "32MiB") as server:
            client = self.enterContext(server.client())
            pad = ("SETRANGE", "k", size - 1, "x")
            script = ("EVAL", f"redis.call('SET', 'k', string.rep('x', {size}))", 0)
            replies = client.pipeline([("SELECT", 1), pad, ("SELECT", 0)])
            self.assertEqual(replies, ["OK", size, "OK"])
            for grow in ("SWAPDB", 0, 1), pad, script, script:
                replies = client.pipeline([grow, *[("GET", "k")] * 40, ("DEL", "k")])
                self.assertEqual({len(plain(reply)) for reply in replies[1:-1]}, {size}, grow)

    def test_what_follows_pops_that_block_is_not_run_again_and_again(self):
        before = info(self.alone, "total_commands_processed")
        with self.alone.client() as client:
            replies = client.pipeline([("INCR", "n"), ("BLPOP", "empty", 0.001)] * 100)
        self.assertEqual(replies[::2], list(range(1, 101)))
        self.assertLess(info(self.alone, "total_commands_processed") - before, 1000)

    def test_fetch_between_writes_names_the_change_before_it(self):
        client = self.enterContext(self.alone.client())
        replies = client.pipeline([("INCR", "n"), ("FETCH", "n")] * 5)
        for newest, (entry,) in replies[1::2]:
            self.assertIn(newest, entry)

    def test_a_listing_between_writes_has_only_the_keys_of_its_user(self):
        self.alone.call("MSET", "own:a", 1, "secret", 2)
        self.alone.call("ACL", "SETUSER", "limited", "on", ">word", "~own:*", "+@all")
        client = self.enterContext(self.alone.client())
        client.call("AUTH", "limited", "word")
        write = ("INCR", "own:a")
        replies = plain(client.pipeline([write, ("FETCHALL", "*"), ("GET", "secret"), write]))
        self.assertEqual([entry[0] for entry in replies[1][1]], [b"own:a"])
        self.assertEqual(replies[2:], ["-NOPERM", 3])


class WithoutMajority(unittest.TestCase):
    def test_reads_between_failed_writes_are_retryable_or_eventual(self):
        options = [*STEADY, "--server.request-timeout-ms", "1000"]
        with Cluster(3, options) as cluster:
            cluster.write("k", "old")
            cluster.wait_equal()
            node = cluster.follower()
            strict, eventual = (self.enterContext(node.client()) for _ in range(2))
            eventual.call("READONLY")
            cluster.isolate(node)
            for client in strict, eventual:
                send(client, [("SET", "k", "new"), ("GET", "k"), ("PING",), ("SET", "k", "newer")])
            for client, reads in (strict, ["-TRYAGAIN", "-CLUSTERDOWN"]), (eventual, [b"old"]):
                first, read, ping, last = (plain(client.reply()) for _ in range(4))
                self.assertLessEqual({first, last}, {"-UNCERTAIN", "-CLUSTERDOWN"})
                self.assertIn(read, reads)
                self.assertEqual(ping, node.call("PING"))

    def test_a_client_that_leaves_has_no_gaps_in_its_pipeline(self):
        with Cluster(3, [*STEADY, "--server.request-timeout-ms", "30000"]) as cluster:
            node = cluster.follower()
            node.call("RPUSH", "jobs", "a")
            listener, client = (self.enterContext(node.client()) for _ in range(2))
            listener.call("SUBSCRIBE", "news")
            cluster.wait_equal()
            cluster.isolate(node, mode="cut")
            move = ("BLMOVE", "jobs", "taken", "LEFT", "LEFT", 0)
            first = [("INCR", "a"), ("PUBLISH", "news", "a"), ("INCR", "a")]
            send(client, [("PING",), *first, move, ("PUBLISH", "news", "b"), ("INCR", "b")])
            client.reply()
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.close()
            harness.wait_until(lambda: info(node, "connected_clients") == 2, "the client has left")
            cluster.heal()
            self.assertEqual(node.call("INCR", "a"), 3)
            moved = node.call("LLEN", "taken")
            self.assertEqual(node.call("EXISTS", "b"), moved)
            node.call("PUBLISH", "news", "end")
            messages = list(iter(lambda: listener.message()[2], b"end"))
            self.assertEqual(messages, [b"a", b"b"][: 1 + moved])


if __name__ == "__main__":
    unittest.main()
