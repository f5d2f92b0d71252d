#!/usr/bin/env python3
"""Commands about the node itself, and what clients see of blocked commands."""

import unittest

from tests.clients import harness


class NodeCase(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(harness.running("kvorum", "--server.io-threads=3"))
        self.call = self.connect().call

    def connect(self):
        client = self.enterContext(self.server.client())
        client.call("HELLO", 3)
        return client

    def refused(self, error, *command):
        self.assertRaisesRegex(harness.ReplyError, error, self.call, *command)

    def wait_blocked(self, count):
        line = b"blocked_clients:%d\r" % count
        harness.wait_until(lambda: line in self.call("INFO", "clients"), f"{count} are blocked")


class Node(NodeCase):
    def test_waitaof_counts_the_local_disk(self):
        self.assertEqual(self.call("WAITAOF", 1, 0, 0), [1, 0])
        self.assertEqual(self.call("WAITAOF", 0, 1, 5), [1, 0])
        self.refused("between 0 and 1", "WAITAOF", 2, 0, 0)
        self.refused("must be positive", "WAITAOF", 0, -1, 0)
        self.refused("timeout is negative", "WAITAOF", 0, 0, -1)

    def test_info_counts_the_clients_of_each_kind(self):
        def wait_for(*counts):
            names = (b"connected", b"pubsub", b"watching")
            lines = {b"%s_clients:%d" % each for each in zip(names, counts)}
            harness.wait_until(lambda: lines <= set(self.call("INFO").split()), f"{counts}")

        listeners = [self.enterContext(self.server.client()) for _ in range(3)]
        watchers = [self.connect() for _ in range(3)]
        for listener, watcher in zip(listeners, watchers):
            listener.call("SUBSCRIBE", "a")
            listener.call("PSUBSCRIBE", "b*")
            watcher.call("WATCH", "a", "b")
        wait_for(7, 3, 3)
        listeners[0].call("UNSUBSCRIBE", "a")
        listeners[1].call("RESET")
        watchers[0].call("UNWATCH")
        wait_for(7, 2, 2)
        listeners[2].close()
        watchers[2].close()
        wait_for(5, 1, 1)

    def test_capabilities_modules_and_memory(self):
        self.assertEqual(self.call("CLIENT", "CAPA", "redirect", "unknown"), "OK")
        self.assertEqual(self.call("MODULE", "LIST"), [])
        self.call("MSET", "a", 1, "b", 2)
        self.assertEqual(self.call("MEMORY", "STATS")[b"keys.count"], 2)
        self.assertIn(b"MiB resident", self.call("MEMORY", "DOCTOR"))
        self.assertEqual(self.call("MEMORY", "PURGE"), "OK")

    def test_tuning_options_are_checked_and_remembered(self):
        self.call("CONFIG", "SET", "hash-max-ziplist-value", "1kb", "lazyfree-lazy-expire", "YES")
        found = self.call("CONFIG", "GET", "hash-max-*-value", "lazyfree-lazy-expire")
        self.assertEqual(list(found.values()), [b"1024", b"1024", b"yes"])
        self.refused("'yes' or 'no'", "CONFIG", "SET", "hz", 50, "activedefrag", 1)
        self.assertEqual(self.call("CONFIG", "GET", "hz"), {b"hz": b"10"})
        self.refused("between 1 and 10", "CONFIG", "SET", "active-expire-effort", 11)
        self.refused("Unknown option", "CONFIG", "SET", "min-replicas-to-write", 2)


class CommandLog(NodeCase):
    def entries(self, log):
        return [tuple(entry[2:4]) for entry in self.call("COMMANDLOG", "GET", -1, log)]

    def test_each_log_has_its_threshold_and_length(self):
        for log, threshold, length in (
            ("slow", "execution-slower-than", "slow-execution-max-len"),
            ("large-request", "request-larger-than", "large-request-max-len"),
            ("large-reply", "reply-larger-than", "large-reply-max-len"),
        ):
            self.call("CONFIG", "SET", f"commandlog-{threshold}", 0, f"commandlog-{length}", 2)
            for _ in range(3):
                self.call("PING")
            self.assertEqual([words for _, words in self.entries(log)], [[b"PING"]] * 2)
            self.call("CONFIG", "SET", f"commandlog-{threshold}", -1)
            self.call("COMMANDLOG", "RESET", log)
            self.assertEqual(self.call("COMMANDLOG", "LEN", log), 0)
        self.refused("type should be", "COMMANDLOG", "LEN", "other")
        self.refused("count should be", "COMMANDLOG", "GET", -2, "slow")

    def test_large_commands_are_recorded_with_their_sizes(self):
        self.call("SELECT", 1)
        push = ("RPUSH", "k", *["v" * 2_000_000] * 2)
        self.call(*push)
        for command in ("LINDEX k 0", "MULTI", "LINDEX k 0", "EXEC", "LPOP k", "BLPOP k 0"):
            self.call(*command.split())
        ((size, words),) = self.entries("large-request")
        self.assertEqual((size, words[:2]), (len(harness.encode(*push)), [b"RPUSH", b"k"]))
        replies = [(size - 2_000_000, *words) for size, words in self.entries("large-reply")]
        self.assertEqual(
            replies, [(23, b"blpop"), (12, b"lpop"), (16, b"exec"), (12, b"LINDEX", b"k", b"0")]
        )

    def test_passwords_are_left_out(self):
        self.call("CONFIG", "SET", "commandlog-request-larger-than", 0)
        self.call("ACL", "SETUSER", "default", ">secret")
        self.call("AUTH", "secret")
        self.call("HELLO", 3, "AUTH", "default", "secret")
        self.assertNotIn("secret", str(self.entries("large-request")))


class PausedScripts(NodeCase):
    READER = "#!lua flags=allow-stale,no-writes\nreturn 1"
    LIBRARY = """#!lua name=l
        local function one() return 1 end
        redis.register_function('undeclared', one)
        redis.register_function{function_name='reader', callback=one, flags={'no-writes'}}"""

    def setUp(self):
        super().setUp()
        self.call("FUNCTION", "LOAD", self.LIBRARY)

    def test_scripts_that_cannot_write_run(self):
        self.call("CLIENT", "PAUSE", 600_000, "WRITE")
        digest = self.call("SCRIPT", "LOAD", self.READER)
        calls = [("EVAL", self.READER + " "), ("EVALSHA", digest.upper()), ("FCALL", "Reader")]
        calls += [("EVAL_RO", "return 1"), ("EVALSHA_RO", digest), ("FCALL_RO", "reader")]
        for call in calls:
            self.assertEqual(self.call(*call, 0), 1)
        self.call("MULTI")
        for call in calls:
            self.call(*call, 0)
        self.assertEqual(self.call("EXEC"), [1] * len(calls))
        for command in ("set", "publish"):
            self.refused("read-only", "EVAL", f"{self.READER}, redis.call('{command}', 1, 2)", 0)

    def test_other_scripts_wait(self):
        calls = [
            (["EXEC"], [1, 1]),
            (["EVAL", "return 1", 0], 1),
            (["EVAL", "#!lua\nreturn 1", 0], 1),
            (["EVALSHA", self.call("SCRIPT", "LOAD", "return 1"), 0], 1),
            (["FCALL", "undeclared", 0], 1),
            (["FUNCTION", "LOAD", "REPLACE", self.LIBRARY], b"l"),
        ]
        clients = [self.connect() for _ in calls]
        clients[0].pipeline([["MULTI"], ["FCALL", "reader", 0], ["FCALL", "undeclared", 0]])
        self.call("CLIENT", "PAUSE", 600_000, "WRITE")
        for client, (call, _) in zip(clients, calls, strict=True):
            client.send(*call)
        self.wait_blocked(len(calls))
        self.call("CLIENT", "UNPAUSE")
        self.assertEqual([client.reply() for client in clients], [reply for _, reply in calls])


class Blocking(NodeCase):
    def test_paused_clients_count_as_blocked(self):
        writer = self.connect()
        self.call("CLIENT", "PAUSE", 600_000, "WRITE")
        writer.send("SET", "k", "v")
        self.wait_blocked(1)
        self.call("CLIENT", "UNPAUSE")
        self.assertEqual(writer.reply(), "OK")
        self.wait_blocked(0)

    def test_an_unblocked_move_invalidates_after_its_reply(self):
        mover = self.connect()
        mover.call("CLIENT", "TRACKING", "ON")
        mover.call("LLEN", "to")
        mover.send("BLMOVE", "from", "to", "LEFT", "LEFT", 0)
        self.wait_blocked(1)
        self.call("RPUSH", "from", "job")
        self.assertEqual([mover.read(), mover.read()], [b"job", [b"invalidate", [b"to"]]])

    def test_a_writer_sees_the_end_of_the_chain_that_it_woke(self):
        movers = [self.connect() for _ in range(4)]
        for end in ["last"] * 10 + ["a"]:
            self.call("DEL", end)
            for mover, source, destination in zip(movers, "abcd", [*"bcd", end]):
                mover.send("BLMOVE", source, destination, "LEFT", "LEFT", 0)
            self.wait_blocked(4)
            self.call("RPUSH", "a", "job")
            self.assertEqual(self.call("LRANGE", end, 0, -1), [b"job"])
            self.assertEqual([mover.reply() for mover in movers], [b"job"] * 4)


if __name__ == "__main__":
    unittest.main()
