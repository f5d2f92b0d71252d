#!/usr/bin/env python3
"""Ranges of keys on real nodes: users, watches, scripts, followers and a fail-over."""

import random
import re
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster

SECONDS = 60


def range_of(start, end):
    return b"[%s,%s)" % tuple(re.sub(rb"([\\,\]])", rb"\\\1", key) for key in (start, end))


def names(reply):
    return [entry[0] for entry in reply[1]]


def changes_until(watcher, last):
    """(event, id, key) of all changes, until a `sync` has reached the id `last`."""
    changes = []
    while True:
        *_, channel, text = watcher.message()
        event, found = text.split(b" ")[:2]
        if channel.startswith(b"__watch__:"):
            changes.append((event, found, channel.removeprefix(b"__watch__:")))
        elif int(found.split(b"-")[0]) >= int(last.split(b"-")[0]):
            return changes


def wait_for_ranges(client):
    def works():
        return isinstance(client.pipeline([("FETCHALL", "[a,b)")])[0], list)

    harness.wait_until(works, "the feature level", SECONDS)


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        arguments = ["--watch.progress-interval-ms", "100", "--server.request-timeout-ms", "60000"]
        cls.server = cls.enterClassContext(harness.running("kvorum", *arguments))

    def setUp(self):
        self.client = self.connect()
        self.call = self.client.call
        wait_for_ranges(self.client)
        self.call("FLUSHALL")

    def connect(self, *commands):
        client = self.enterContext(harness.Client(self.server.port, timeout=SECONDS))
        for command in commands:
            client.call(*command)
        return client

    def newest(self):
        return self.call("FETCH", "none")[0]

    def watch(self, selection, *commands):
        return self.connect(*commands, ("PSUBSCRIBE", b"__watch__@now:" + selection))

    def seen(self, watcher):
        return [(event, key) for event, _, key in changes_until(watcher, self.newest())]

    def test_a_user_neither_sees_nor_deletes_the_keys_of_others(self):
        self.call("ACL", "SETUSER", "few", "reset", "on", "nopass", "~a*", "%R~b*", "+@all")
        self.call("ACL", "SETUSER", "few", "(~c* +set)")
        login = ("AUTH", "few", "any")
        user, watcher = self.connect(login), self.watch(b"[,)", login)
        script = ("EVAL", "return redis.call('delall', '[,)')", 0)
        for commands in ([("DELALL", "[,)")], [("MULTI",), ("DELALL", "*"), ("EXEC",)], [script]):
            self.call("MSET", "a", 1, "b", 1, "c", 1, "d", 1)
            self.assertEqual(names(user.call("FETCHALL", "[,)")), [b"a", b"b"])
            self.assertEqual(user.call("CHECKALL", "[b,)", 1, self.call("FETCH", "b")[1][0][2]), 1)
            self.assertIn(user.pipeline(commands)[-1], (1, [1]))
            self.assertEqual(names(self.call("FETCHALL", "*")), [b"b", b"c", b"d"])
        self.assertEqual({key for _, key in self.seen(watcher)}, {b"a", b"b"})
        self.assertEqual(user.call("XLEN", "__watch__:[c,)"), 0)
        self.call("ACL", "SETUSER", "few", "-@dangerous")
        self.assertRaisesRegex(harness.ReplyError, "NOPERM", user.call, "DELALL", "[a,b)")

    def test_permissions_hold_for_one_write_of_a_batch(self):
        self.call("ACL", "SETUSER", "one", "reset", "on", "nopass", "~x", "+@all")
        self.call("MSET", "x", 1, "y", 1)
        one = self.connect(("AUTH", "one", "any"))
        self.assertEqual(one.pipeline([("DELALL", "*")] * 3), [1, 0, 0])
        self.assertEqual(self.call("DELALL", "*"), 1)

    def test_a_deletion_is_like_del_for_everybody_else(self):
        self.call("MSET", "a", 1, "b", 1)
        self.call("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        self.call("CONFIG", "SET", "notify-keyspace-events", "Eg")
        self.addCleanup(self.call, "CONFIG", "SET", "notify-keyspace-events", "")
        notified = self.connect(("SUBSCRIBE", "__keyevent@0__:del"))
        tracker = self.connect(("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "b"))
        transaction = self.connect(("WATCH", "a"), ("MULTI",), ("SET", "a", 2))
        blocked = self.connect()
        blocked.send("XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "s", ">")
        harness.wait_until(lambda: b"blocked_clients:1" in self.call("INFO"), "the read", SECONDS)
        self.assertEqual(self.call("DELALL", "[a,t)"), 3)
        self.assertEqual([notified.message()[-1] for _ in range(3)], [b"a", b"b", b"s"])
        self.assertEqual(tracker.message(), [b"invalidate", [b"b"]])
        self.assertIsNone(transaction.call("EXEC"))
        self.assertIsInstance(blocked.read(), harness.ReplyError)

    def test_a_watch_sees_its_database_with_flushes_and_swaps(self):
        watcher = self.watch(b"[b,)", ("SELECT", 2))
        empty = self.watch(b"[c,b)", ("SELECT", 2))
        self.call("MSET", "a", 0, "c", 0)
        self.connect(("SELECT", 3), ("SET", "b", 3))
        self.connect(("SELECT", 2), ("MSET", "a", 2, "b", 2), ("FLUSHDB",), ("SWAPDB", 0, 2))
        self.assertEqual(self.seen(watcher), [(b"set", b"b"), (b"del", b"b"), (b"swapdb", b"c")])
        self.assertEqual(self.seen(empty), [])

    def test_the_history_of_a_range_is_a_stream(self):
        reader = self.connect()
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "__watch__:[m,n)", self.newest())
        self.call("MSET", "l", 1, "m1", 1, "n", 1)
        self.assertEqual([fields[3] for _, fields in reader.read()[0][1]], [b"m1"])
        for command in (["PSUBSCRIBE", "__watch__:[a)"], ["XLEN", "__watch__:[a,b,c)"]):
            self.assertRaisesRegex(harness.ReplyError, "a range is", self.call, *command)

    def test_only_patterns_of_watches_are_ranges(self):
        exact = self.connect(("SUBSCRIBE", "__watch__:[a,c)"))
        channel = self.connect(("PSUBSCRIBE", "[a,c)"))
        self.call("MSET", "b", 1, "[a,c)", "own")
        self.assertEqual(exact.message()[2].split()[::2], [b"set", b"own"])
        self.assertEqual([self.call("PUBLISH", name, 1) for name in "ab"], [1, 0])
        self.assertEqual(channel.message()[2], b"a")

    def test_ten_thousand_ranges_get_their_own_keys(self):
        watcher = self.connect()
        watcher.pipeline([("PSUBSCRIBE", f"__watch__:[{i:05},{i + 2:05})") for i in range(10_000)])
        self.call("MSET", "x", 1, "04711", 1)
        found = {watcher.message()[1] for _ in range(2)}
        self.assertEqual(found, {b"__watch__:[04710,04712)", b"__watch__:[04711,04713)"})

    def test_a_large_range_goes_at_once(self):
        count = harness.sized(20_000, 1_000_000)
        for first in range(0, count, 10_000):
            self.call("MSET", *(w for i in range(first, first + 10_000) for w in (f"k{i:07}", i)))
        self.assertEqual(self.call("DELALL", "[k0000001,l)"), count - 1)
        self.assertEqual(names(self.call("FETCHALL", "[,)")), [b"k0000000"])


class ThreeNodes(unittest.TestCase):
    def test_a_watch_through_a_follower_resumes_after_a_fail_over(self):
        chance = random.Random(28)

        def key():
            return bytes(chance.choices(b"\0,]m\xff", k=chance.randrange(1, 4)))

        def write(node):
            with node.client() as client:
                for _ in range(60):
                    added = key()
                    client.call("SET", added, 1)
                    model.add(added)
                    expected.append((b"set", added))
                    if chance.random() < 0.2:
                        start, end = key(), key()
                        gone = sorted(each for each in model if start <= each < end)
                        self.assertEqual(client.call("DELALL", range_of(start, end)), len(gone))
                        model.difference_update(gone)
                        expected.extend((b"del", each) for each in gone)
                return client.call("FETCH", "none")[0]

        def follow(node, after, last):
            with harness.Client(node.port, timeout=SECONDS) as watcher:
                watcher.call("PSUBSCRIBE", b"__watch__@%s:%s" % (after, range_of(b",", b"m]")))
                return changes_until(watcher, last)

        model, expected = set(), []
        with Cluster(3, arguments=["--watch.progress-interval-ms", "100"]) as cluster:
            leader = cluster.wait_leader()
            follower = next(node for node in cluster.nodes if node is not leader)
            with follower.client() as client:
                wait_for_ranges(client)
            seen = follow(leader, b"0-0", write(follower))
            leader.kill()
            cluster.write("~", 1, among=cluster.up())
            model.add(b"~")
            seen += follow(follower, seen[-1][1], write(follower))
            for node in cluster.up():
                self.assertEqual(names(node.call("FETCHALL", "[,)")), sorted(model))
        wanted = [(event, name) for event, name in expected if b"," <= name < b"m]"]
        self.assertEqual([(event, name) for event, _, name in seen], wanted)

    def test_a_rollback_through_a_follower_outlasts_the_leader(self):
        with Cluster(3, arguments=harness.VERSIONS) as cluster:
            leader = cluster.wait_leader()
            follower = next(node for node in cluster.nodes if node is not leader)
            with follower.client() as client:
                wait_for_ranges(client)
                client.call("MSET", "c/a", 1, "c/b", 1)
                version = client.call("FETCH", "none")[0]
                client.call("MSET", "c/a", 2, "c/new", 2)
            leader.kill()
            cluster.write("other", 1, among=cluster.up())
            nodes = ",".join(f"127.0.0.1:{node.port}" for node in (leader, cluster.follower()))
            command = [harness.binary(), "rollback", "--prefix", "c/", version, "--nodes", nodes]
            subprocess.check_output([*command, "--timeout", "20s"], timeout=SECONDS)
            for node in cluster.up():
                self.assertEqual(node.call("MGET", "c/a", "c/b", "c/new"), [b"1", b"1", None])


if __name__ == "__main__":
    unittest.main()
