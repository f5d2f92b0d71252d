#!/usr/bin/env python3
"""A node with 256 MiB of memory gets short requests that cause gigabytes of replies or events."""

import contextlib
import re
import sys
import unittest

from tests.clients import harness
from tests.hostile.hostile import forget_peak, resident_bytes

harness.cache_arguments.clear()
MIB = 1 << 20
TOO_LONG = "the reply would take more than half of server.max_pending_bytes"
LONG_NAME = b"k" * 10_000
# Their events are more than the node keeps for its listeners.
MEMBERS = [b"%05d" % number * 400 for number in range(12_000)]


class Small(harness.Server):
    def command(self):
        return ["bash", "-c", f'ulimit -d {256 << 10} && exec "$@"', "-", *super().command()]


class SmallNodeTest(unittest.TestCase):
    def setUp(self):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.server = self.stack.enter_context(contextlib.closing(Small("kvorum"))).start()
        self.client = self.connect()

    def tearDown(self):
        self.assertEqual(self.server.stop(), 0, self.server.log())

    def connect(self, *commands):
        client = self.stack.enter_context(harness.Client(self.server.port, timeout=120))
        for command in commands:
            client.call(*command)
        return client

    @contextlib.contextmanager
    def within(self, mib):
        """Resident memory includes what has overflowed into files."""
        pid = self.server.process.pid
        forget_peak(pid)
        before = resident_bytes(pid)
        yield
        self.assertLess((resident_bytes(pid, "VmHWM") - before) // MIB, mib)

    def fill(self, key, members):
        for first in range(0, len(members), 1000):
            self.client.call("SADD", key, *members[first : first + 1000])

    def wait_blocked(self, clients):
        wanted = b"blocked_clients:%d\r" % clients
        harness.wait_until(lambda: wanted in self.client.call("INFO", "clients"), "clients block")


class Events(SmallNodeTest):
    def test_the_events_of_a_key_share_its_name(self):
        self.client.call("SADD", "set", *range(40_001))
        self.client.call("RENAME", "set", LONG_NAME)
        watcher = self.connect(("PSUBSCRIBE", "__watch__@now:*"))
        with self.within(160):
            self.assertEqual(len(self.client.call("SPOP", LONG_NAME, 40_000)), 40_000)
            while not (text := watcher.message()[-1]).startswith(b"lost"):
                self.assertIn(text.split()[0], (b"spop", b"sync"))

    def check_listeners_of_a_large_write(self):
        """Returns the first words of what a watcher and a reader of the history get."""
        self.client.call("CONFIG", "SET", "notify-keyspace-events", "EAn")
        self.fill("set", MEMBERS)
        notified = self.connect(("PSUBSCRIBE", "__keyevent@0__:*"))
        tracker = self.connect(("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("SCARD", "set"))
        tracker.call("GET", "late")
        watcher = self.connect(("SUBSCRIBE", "__watch__@now:late"))
        self.assertTrue(watcher.message()[-1].startswith(b"sync"))
        taker, reader = self.connect(), self.connect()
        taker.send("BLPOP", "list", 0)
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "__watch__:late", "$")
        self.wait_blocked(2)
        writes = [("SPOP", "set", len(MEMBERS) - 1), ("SET", "late", "1"), ("RPUSH", "list", "a")]
        self.client.pipeline([("MULTI",), *writes, ("EXEC",)])
        self.assertEqual(taker.reply(), [b"list", b"a"])
        self.assertEqual([tracker.message()[1] for _ in range(2)], [[b"set"], [b"late"]])
        self.client.call("PUBLISH", "__keyevent@0__:end", "")
        heard = list(iter(lambda: notified.message()[2].partition(b":")[2], b"end"))
        expected = [b"spop", b"new", b"set", b"new", b"rpush", b"lpop", b"del"]
        self.assertEqual(heard, expected, self.server.log())
        return watcher.message()[-1].split(), reader.reply()

    def test_watches_read_a_large_write_from_the_history(self):
        (event, _, value), entries = self.check_listeners_of_a_large_write()
        self.assertEqual((event, value), (b"set", b"1"))
        self.assertEqual(entries[0][1][0][1], [b"event", b"set", b"key", b"late", b"value", b"1"])

    def test_only_watches_miss_a_large_write_to_a_cache(self):
        self.client.call("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru")
        words, entries = self.check_listeners_of_a_large_write()
        self.assertEqual(words[0], b"lost")
        self.assertIn("COMPACTED", str(entries))

    def test_subscribers_that_do_not_read_share_the_limit(self):
        for _ in range(40):
            self.connect(("SUBSCRIBE", "news"))
        script = "for i = 1, 20000 do redis.call('PUBLISH', 'news', ARGV[1] .. i) end"
        with self.within(160):
            self.client.call("EVAL", script, 0, "x" * 500)
            self.assertLess(self.client.call("PUBLISH", "news", "end"), 40)

    def test_the_scripts_of_a_transaction_share_the_limit_for_messages(self):
        script = ("EVAL", "redis.call('PUBLISH', 'news', string.rep(ARGV[1], 4096))", 0, "x" * 1024)
        # Only this node runs the reads, so they must not affect the count.
        read = ("EVAL_RO", "return 1", 0)
        commands = [("MULTI",), ("SET", "a", 1), *[script, read] * 100, ("EXEC",)]
        with self.within(160):
            replies = self.client.pipeline(commands)
        self.assertIn("scripts.max_memory_bytes", str(replies[-1]))
        self.assertIsNone(self.client.call("GET", "a"))

    def test_a_script_with_too_many_arguments_to_trace(self):
        monitor = self.connect(("MONITOR",))
        self.client.call("HELLO", 3)
        self.client.call("CLIENT", "TRACKING", "ON")
        script = """
            for i = 1, 2000 do redis.call('HEXISTS', 'hash', ARGV[1]) end
            return redis.call('GET', 'last')"""
        with self.within(100):
            self.client.call("EVAL", script, 0, "x" * 200_000)
        self.assertEqual(self.client.message(), [b"invalidate", None])
        shown = 0
        while "more commands" not in (line := monitor.read()):
            shown += '"HEXISTS"' in line
        self.assertIn(f'lua] "... ({2001 - shown} more commands)"', line)

    def test_long_tracked_names_are_invalidated_early(self):
        self.client.call("HELLO", 3)
        self.client.call("CLIENT", "TRACKING", "ON")
        names = [b"%d" % number + b"k" * 60_000 for number in range(800)]
        for name in names:
            self.client.call("GET", name)
        self.assertGreater(len(self.client.pushes), 200)
        self.client.pipeline([("SET", name, 1) for name in names])
        told = [self.client.message()[1][0] for _ in names]
        self.assertEqual(sorted(told), sorted(names))


class Replies(SmallNodeTest):
    def refused(self, *command):
        with self.subTest(command[:2]), self.within(130):
            self.client.send(*command)
            self.assertIn(TOO_LONG, str(self.client.reply())[:200])

    def test_local_commands(self):
        self.refused("COMMAND", "DOCS", *["client"] * 100_000)
        self.refused("COMMAND", "INFO", *["client"] * 100_000)
        self.client.call("CLIENT", "SETNAME", LONG_NAME)
        for protocol in (2, 3):
            self.client.call("HELLO", protocol)
            self.refused("CLIENT", "LIST", "ID", *[self.client.call("CLIENT", "ID")] * 100_000)

    def test_local_commands_of_a_transaction(self):
        self.client.call("CLIENT", "SETNAME", "n" * MIB)
        for command in (("CLIENT", "INFO"), ("CLIENT", "LIST"), ("CLIENT", "GETNAME")):
            for first in (("GET", "a"), ("SET", "a", 1)):
                with self.subTest((command, first)), self.within(130):
                    commands = [("MULTI",), first, *[command] * 300, ("CLIENT", "ID"), ("EXEC",)]
                    replies = self.client.pipeline(commands)[-1]
                    self.assertGreaterEqual(len(replies[1]), MIB)
                    self.assertIn(TOO_LONG, str(replies[-2])[:200])
                    self.assertIsInstance(replies[-1], int)

    def test_reads_that_prepare_their_reply(self):
        for number in range(700):
            self.client.call("ZADD", b"%d" % number + b"k" * 60_000, 1, "member")
        self.refused("KEYS", "*")
        self.refused("SCAN", 0, "COUNT", 1000)
        self.assertEqual(len(self.client.call("SCAN", 0, "COUNT", 1000, "MATCH", "7k*")[1]), 1)
        self.client.call("XADD", "stream", "*", "field", "x" * MIB)
        self.refused("XREAD", "STREAMS", *["stream"] * 50_000, *[0] * 50_000)
        self.client.pipeline([("SETRANGE", "long", 60 * MIB, "x"), ("SET", "short", "x")])
        self.refused("LCS", "long", "short")

    def test_large_values_are_not_held_beside_the_reply(self):
        script = "for i = 1, 10 do redis.call('HSET', 'hash', ARGV[1] .. i, ARGV[2]) end"
        for number in range(15):
            self.client.call("EVAL", script, 0, number * 100, b"x" * MIB)
        self.refused("HRANDFIELD", "hash", 149, "WITHVALUES")
        with self.within(100):
            self.assertEqual(len(self.client.call("HRANDFIELD", "hash", 149)), 149)

    def test_the_longest_replies_of_writes_need_little_overflow(self):
        script = """
            redis.call('INCR', 'n')
            local texts = {}
            for i = 1, 140 do texts[i] = i .. ARGV[1] end
            return texts"""
        self.assertEqual(len(self.client.call("EVAL", script, 0, "x" * 190_000)), 140)
        self.client.call("XADD", "stream", "*", "field", "x" * 200_000)
        self.client.call("XGROUP", "CREATE", "stream", "group", 0)
        read = "XREADGROUP", "GROUP", "group", "consumer", "STREAMS"
        self.client.call(*read, "stream", ">")
        self.assertEqual(len(self.client.call(*read, *["stream"] * 300, *[0] * 300)), 300)
        peak = re.search(rb"overflow_memory_peak_bytes:(\d+)", self.client.call("INFO", "memory"))
        self.assertLess(int(peak[1]) // MIB, 120)

    def test_scripts_that_write_keep_what_they_have_removed(self):
        self.client.call("RPUSH", "list", "x" * MIB)
        script = ("EVAL", "redis.call('INCR', 'n') return string.rep(ARGV[1], 4096)", 0, "x" * 1024)
        pop = ("EVAL", "return redis.call('LPOP', 'list')", 0)
        with self.within(200):
            replies = self.client.pipeline([("MULTI",), *[script] * 100, pop, ("EXEC",)])[-1]
        self.assertEqual(len(replies[0]), 4 * MIB)
        self.assertIn("UNCERTAIN it was executed", str(replies[-2])[:200])
        self.assertEqual(len(replies[-1]), MIB)
        self.assertEqual(self.client.call("GET", "n"), b"100")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
