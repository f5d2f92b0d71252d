#!/usr/bin/env python3
"""What a command takes from the data reaches its client: however large the replies are, while there
is no leader, and when the node stops."""

import contextlib
import socket
import threading
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster

VALUE = b"x" * 1_000_000
SECONDS = 60
# A blocking command that ignores its own timeout takes longer than its client waits.
ARGUMENTS = ["--server.request-timeout-ms", "120000", "--server.max-pending-bytes", "48MiB"]


def values_in(reply):
    return sum(map(values_in, reply)) if isinstance(reply, list) else int(reply == VALUE)


class Replies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, arguments=ARGUMENTS, proxied=False)
        cls.addClassCleanup(cls.cluster.close)

    def setUp(self):
        self.cluster.restore()
        self.node = self.cluster.follower()
        self.client = self.connect()
        self.client.call("FLUSHALL")

    def connect(self):
        client = harness.Client(self.node.port, timeout=SECONDS)
        self.addCleanup(client.close)
        return client

    def set_many(self, count):
        self.client.call("SET", 0, VALUE)
        self.client.pipeline([("COPY", 0, number) for number in range(1, count)])

    def wait_for_info(self, line):
        harness.wait_until(lambda: f"{line}\r\n".encode() in self.node.call("INFO"), line)

    @contextlib.contextmanager
    def others_paused(self):
        others = [node for node in self.cluster.nodes if node is not self.node]
        for node in others:
            node.pause()
        try:
            yield
        finally:
            for node in others:
                node.resume()

    def test_a_pipeline_may_consume_more_than_the_node_can_hold(self):
        self.set_many(60)
        replies = self.client.pipeline([("GETDEL", number) for number in range(60)])
        self.assertEqual(values_in(replies), 60)

    def test_a_reply_that_could_not_be_held_is_refused_before_anything_is_consumed(self):
        self.set_many(26)
        pops = [("GETDEL", number) for number in range(26)]
        refused = self.client.pipeline([("MULTI",), *pops, ("EXEC",)])[-1]
        self.assertIn("server.max_pending_bytes", str(refused))
        self.assertEqual(values_in(self.client.pipeline([("MULTI",), *pops[:20], ("EXEC",)])), 20)
        self.client.call("HSET", "hash", "f", VALUE)
        with self.assertRaisesRegex(harness.ReplyError, "nothing was written"):
            self.client.call("HGETEX", "hash", "PX", 1, "FIELDS", 1000, *["f"] * 1000)
        self.assertEqual(values_in(self.client.call("HGETDEL", "hash", "FIELDS", 1, "f")), 1)

    def test_without_a_leader_waits_end_in_time_and_pops_are_withdrawn(self):
        self.client.call("RPUSH", "list", *range(10))
        self.client.call("ZADD", "zset", 1, "a")
        self.client.call("XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM")
        self.client.call("XADD", "stream", "*", "f", "v")

        def waits(seconds):
            block = ("BLOCK", int(seconds * 1000), "STREAMS", "stream")
            return [
                ("BLPOP", "list", seconds),
                ("BLMOVE", "list", "other", "LEFT", "LEFT", seconds),
                ("BLMPOP", seconds, 1, "list", "RIGHT"),
                ("BZPOPMIN", "zset", seconds),
                ("XREADGROUP", "GROUP", "group", "c", *block, ">"),
                ("XREAD", *block, 0),
            ]

        with self.others_paused():
            harness.wait_until(lambda: not self.node.status()["leader"], "there is no leader")
            for command in waits(0.05):
                self.assertIsNone(self.client.call(*command), command)
            for command in [*waits(0), ("RPOP", "list"), ("SET", "sent", 1)]:
                with self.connect() as leaving:
                    leaving.send(*command)
            with self.connect() as leaving:
                transaction = [("MULTI",), ("LPOP", "list"), ("EXEC",)]
                leaving.send_raw(b"".join(harness.encode(*command) for command in transaction))
                self.assertEqual([leaving.reply(), leaving.reply()], ["OK", "QUEUED"])
            # Their ends have arrived once a later connection has been closed in the same way.
            last = self.connect()
            last.send("BLPOP", "list", 0)
            last.socket.shutdown(socket.SHUT_WR)
            self.assertEqual(last.input.read(), b"")
            self.wait_for_info("blocked_clients:0")
        self.client.call("SET", "after", 1)
        self.assertEqual(self.client.call("GET", "sent"), b"1")
        self.assertEqual(self.client.call("LLEN", "list"), 10)
        self.assertEqual(self.client.call("ZCARD", "zset"), 1)
        self.assertEqual(self.client.call("XPENDING", "stream", "group")[0], 0)

    def test_a_client_that_only_closes_its_side_gets_what_there_is(self):
        self.client.call("RPUSH", "list", "a", "b")
        self.client.send_raw(harness.encode("LPOP", "list") + harness.encode("BLPOP", "list", 0))
        self.client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([self.client.reply(), self.client.reply()], [b"a", [b"list", b"b"]])

    def pop_during(self, stop):
        jobs, received = 20_000, []
        self.client.call("DEL", "jobs")
        self.client.call("RPUSH", "jobs", *range(jobs))

        def work(client, command):
            with contextlib.suppress(OSError):
                while True:
                    received.append(client.call(*command))

        commands = [("BLPOP", "jobs", 0), ("LPOP", "jobs"), ("BLPOP", "none", 0)] * 5
        workers = [threading.Thread(target=work, args=(self.connect(), c)) for c in commands]
        for worker in workers:
            worker.start()
        harness.wait_until(lambda: len(received) > 100, "the workers get jobs")
        stop()
        self.assertEqual(self.node.process.wait(SECONDS), 0)
        for worker in workers:
            worker.join()
        self.cluster.restore()
        delivered = sum(job is not None for job in received)
        self.assertEqual(delivered + self.connect().call("LLEN", "jobs"), jobs)

    def test_a_follower_that_gets_sigterm_answers_what_it_has_popped(self):
        self.pop_during(self.node.process.terminate)

    def test_a_leader_that_gets_shutdown_answers_what_it_has_popped(self):
        self.node = self.cluster.wait_leader()
        self.pop_during(lambda: self.connect().send("SHUTDOWN"))

    def test_a_node_that_stops_waits_until_a_long_reply_is_read(self):
        value = VALUE * 8
        self.client.call("SET", "long", value)
        self.client.send("GETDEL", "long")
        self.client.input.peek(1)
        idle = self.connect()
        idle.call("PING")
        self.node.process.terminate()
        self.assertEqual(idle.input.read(1), b"")
        self.client.send("SET", "late", 1)
        self.assertTrue(self.client.reply() == value)
        self.assertEqual(self.node.process.wait(SECONDS), 0)
        self.cluster.restore()
        self.assertIsNone(self.connect().call("GET", "late"))


if __name__ == "__main__":
    unittest.main()
