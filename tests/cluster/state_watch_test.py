#!/usr/bin/env python3
"""Watches `@state` on real nodes: their size, their consistency, and the ways to reach them."""

import contextlib
import http.client
import json
import os
import re
import select
import subprocess
import threading
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster

MIB = 1 << 20


class Copy:
    """The strings of a watch `@state`."""

    def __init__(self, client, pattern):
        self.client, self.values, self.resets = client, {}, 0
        client.send("PSUBSCRIBE", f"__watch__@state:{pattern}")

    def take(self):
        message = self.client.message()
        if isinstance(message, harness.ReplyError):
            raise message
        if message == "OK" or message[0] != b"pmessage":
            return None
        event, _, *value = message[3].split(b" ", 2)
        key = message[2].removeprefix(b"__watch__:")
        if event == b"reset":
            self.values.clear()
            self.resets += 1
        elif value:
            self.values[key] = value[0]
        elif event not in (b"sync", b"expire", b"persist"):
            self.values.pop(key, None)
        return event

    def at_sync(self):
        while self.take() != b"sync":
            pass
        return self.values

    def after_reset(self):
        while self.take() != b"reset":
            pass
        return self.at_sync()


def fill(client, prefix, count, value=b"0"):
    for first in range(0, count, 5000):
        keys = range(first, min(first + 5000, count))
        client.call("MSET", *(word for key in keys for word in (f"{prefix}{key:07}", value)))


def anonymous_bytes(server):
    with open(f"/proc/{server.process.pid}/status") as status:
        return 1024 * int(re.search(r"RssAnon:\s+(\d+)", status.read())[1])


def is_readable(client, seconds):
    return bool(select.select([client.socket], [], [], seconds)[0])


@contextlib.contextmanager
def repeating(action):
    stop = threading.Event()

    def repeat():
        while not stop.is_set():
            action()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


class OneNode(unittest.TestCase):
    def test_a_large_state_ends_with_one_moment_while_keys_change_and_needs_no_history(self):
        count = harness.sized(60_000, 1_000_000)
        with harness.running("kvorum", "--watch.history.max-bytes", "0") as server:
            writer, moves = server.client(), iter(range(1 << 30))
            fill(writer, "k", count)

            def move_one_and_add_a_key():
                move = next(moves)
                source, target = (f"k{move * factor % count:07}" for factor in (7919, 104729))
                commands = [("DECR", source), ("INCR", target), ("SET", f"kz{move:09}", 0)]
                writer.pipeline([("MULTI",), *commands, ("EXEC",)])

            with repeating(move_one_and_add_a_key):
                copy = Copy(harness.Client(None, path=server.unix_socket), "k*")
                for _ in range(10):
                    self.assertEqual(sum(map(int, copy.at_sync().values())), 0)
                    self.assertGreaterEqual(len(copy.values), count)
            writer.call("SET", "k-last", 0)
            while b"k-last" not in copy.at_sync():
                pass
            self.assertEqual(len(copy.values), writer.call("DBSIZE"))
            self.assertEqual(copy.resets, 1)

    def test_readers_that_stall_hold_little_memory(self):
        with harness.running("kvorum") as server, contextlib.ExitStack() as stack:
            writer = server.client()
            fill(writer, "k", 2000, os.urandom(4000))
            writer.call("SET", "large", os.urandom(100_000))
            writer.call("SAVE")
            before = anonymous_bytes(server)

            def stalled(*commands):
                client = stack.enter_context(harness.Client(None, path=server.unix_socket))
                client.send_raw(b"".join(harness.encode(*command) for command in commands))
                self.assertTrue(is_readable(client, harness.REPLY_SECONDS))
                return client

            states = [stalled(("PSUBSCRIBE", "__watch__@state:k*")) for _ in range(50)]
            readers = [stalled(*[("GET", "large")] * 30) for _ in range(100)]
            script = ("EVAL", "return redis.call('GET', KEYS[1])", 1, "large")
            for read in ([("MULTI",), ("GET", "large"), ("EXEC",)], [script]):
                for _ in range(100):
                    stalled(*read * 30)
            listeners = [stalled(("SUBSCRIBE", "__watch__:large", "news")) for _ in range(100)]
            value = os.urandom(1 << 20)
            self.assertEqual(writer.pipeline([("SET", "large", value), ("PUBLISH", "news", value)]),
                             ["OK", len(listeners)])
            writer.call("PING")
            self.assertLess(anonymous_bytes(server) - before, 60 * MIB)
            self.assertEqual(len(readers[-1].reply()), 100_000)
            received = [listeners[-1].message()[2] for _ in range(4)]
            self.assertEqual([text[-len(value):] for text in received[2:]], [value, value])
            self.assertEqual(states[-1].message()[0], b"psubscribe")

    def test_a_reader_that_stalls_in_its_state_is_closed_although_changes_go_on(self):
        with harness.running("kvorum", "--watch.stalled-reader-timeout-s", "1") as server:
            writer = server.client()
            fill(writer, "k", 2000, bytes(4000))
            copy = Copy(harness.Client(None, path=server.unix_socket), "k*")

            def is_dropped():
                writer.call("SET", "k", 1)
                return b"watch_watchers_dropped:1" in writer.call("INFO", "everything")

            harness.wait_until(is_dropped, "the reader is closed", pause=0.05)
            copy.client.close()

    def test_a_new_connection_does_not_count_as_stalled(self):
        """The node looks at some connections every 100 ms, also just after they have subscribed."""
        options = ["--watch.stalled-reader-timeout-s", "5", "--enable-debug-command", "yes"]
        with harness.running("kvorum", *options) as server:
            sleeper = server.client()
            sleeper.call("SET", "k", 1)
            for _ in range(10):
                with contextlib.ExitStack() as stack:
                    clients = [stack.enter_context(harness.Client(None, path=server.unix_socket))
                               for _ in range(50)]
                    clients[-1].call("PING")
                    # Afterwards, such a look is due in the turn that reads the subscriptions.
                    sleeper.send("DEBUG", "SLEEP", 0.15)
                    for client in clients:
                        client.send("SUBSCRIBE", "__watch__@state:k")
                    self.assertEqual(sleeper.reply(), "OK")
                    for client in clients:
                        self.assertEqual(client.message()[0], b"subscribe")

    def test_a_burst_does_not_restart_it_without_a_history(self):
        with harness.running("kvorum", "--watch.history.max-bytes", "0") as server:
            writer = server.client()
            fill(writer, "kb", 2000, bytes(4000))
            copy = Copy(harness.Client(None, path=server.unix_socket), "k*")
            while not copy.values:
                copy.take()
            fill(writer, "ka", 1000, bytes(4000))
            self.assertEqual((len(copy.at_sync()), copy.resets), (3000, 1))

    def test_it_starts_over_when_the_user_may_read_more_or_less(self):
        with harness.running("kvorum") as server:
            admin, client = server.client(), server.client()
            admin.call("MSET", "a", 1, "b", 2)
            admin.call("ACL", "SETUSER", "app", "on", ">secret", "~a", "+@all")
            client.call("HELLO", 3, "AUTH", "app", "secret")
            copy = Copy(client, "*")
            self.assertEqual(copy.at_sync(), {b"a": b"1"})
            admin.call("ACL", "SETUSER", "app", "~b")
            self.assertEqual(copy.after_reset(), {b"a": b"1", b"b": b"2"})
            admin.call("ACL", "SETUSER", "app", "resetkeys", "~b")
            self.assertEqual(copy.after_reset(), {b"b": b"2"})
            client.send("AUTH", "default", "")
            self.assertEqual(copy.after_reset(), {b"a": b"1", b"b": b"2"})

    def test_it_follows_the_selected_database_through_a_swap(self):
        with harness.running("kvorum") as server:
            writer, client = server.client(), server.client()
            fill(writer, "k", 1000)
            client.pipeline([("SELECT", 1), ("SET", "k-own", 1)])
            copy = Copy(client, "[k,l)")
            self.assertEqual(copy.at_sync(), {b"k-own": b"1"})
            writer.call("SWAPDB", 0, 1)
            self.assertEqual(len(copy.after_reset()), 1000)

    def test_http_and_the_command_line_begin_with_the_state(self):
        port = harness.free_port()
        with harness.running("kvorum", "--http-port", str(port)) as server:
            server.client().call("SET", "k", "v")
            connection = http.client.HTTPConnection("127.0.0.1", port, harness.REPLY_SECONDS)
            connection.request("GET", "/watch/k*?after=state", headers={"Last-Event-ID": "1-0"})
            lines = (line for line in connection.getresponse() if line.startswith(b"data: "))
            events = [json.loads(next(lines)[6:]) for _ in range(3)]
            self.assertEqual([(each["event"], each["key"], each["value"]) for each in events],
                             [("reset", None, None), ("set", "k", "v"), ("sync", None, None)])

            nodes = ["--nodes", f"127.0.0.1:{server.port}"]
            command = [harness.binary(), "watch", "k*", "--after", "state", *nodes]
            with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
                try:
                    for _ in range(2):
                        printed = [watch.stdout.readline() for _ in range(3)]
                        self.assertEqual(printed, ["1-0 reset\n", "1-0 set k v\n", "1-0 sync\n"])
                        connection.close()
                        server.restart()
                finally:
                    watch.kill()


class ThreeNodes(unittest.TestCase):
    def test_it_honours_the_consistency_level_and_outwaits_an_outage(self):
        with Cluster(3, ["--server.request-timeout-ms", "300"]) as cluster:
            cluster.write("k", "old")
            cluster.wait_caught_up()
            node = cluster.follower()
            cluster.isolate(node)
            cluster.write("k", "new", among=[each for each in cluster.nodes if each is not node])
            eventual = node.client()
            eventual.call("CLIENT", "CONSISTENCY", "EVENTUAL")
            stale, fresh = Copy(eventual, "k"), Copy(node.client(), "k")
            self.assertEqual(stale.at_sync(), {b"k": b"old"})
            for _ in range(3):
                self.assertRaisesRegex(harness.ReplyError, "CLUSTERDOWN", node.call, "GET", "k")
            self.assertFalse(is_readable(fresh.client, 0))
            cluster.heal()
            self.assertEqual(fresh.at_sync(), {b"k": b"new"})
            while stale.at_sync() != {b"k": b"new"}:
                pass


if __name__ == "__main__":
    unittest.main(warnings="ignore")  # of clients that end with their server
