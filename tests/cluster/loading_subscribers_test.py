#!/usr/bin/env python3
"""A node that loads accepts subscriptions, as Redis does. Libraries subscribe as soon as they have
reconnected, and some never repeat a subscription that was refused."""

import shutil
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import WAIT_SECONDS, Cluster

# It takes long to execute, but only a few bytes in the log.
SLOW = "redis.call('INCR', 'calls') redis.call('PUBLISH', 'news', 'old') for i = 1, 5e6 do end"
# Of execution, and so about that of the replay. A node answers LOADING after one second.
LOG_SECONDS = 4
ATTEMPTS = 4
NOTIFY = ("--notify-keyspace-events", "KEA")
SUBSCRIPTIONS = [
    (("SUBSCRIBE", "news"), [b"subscribe", b"news", 1]),
    (("SUBSCRIBE", "other"), [b"subscribe", b"other", 2]),
    (("UNSUBSCRIBE", "other"), [b"unsubscribe", b"other", 1]),
    (("PSUBSCRIBE", "__keyspace@0__:*"), [b"psubscribe", b"__keyspace@0__:*", 2]),
    (("SSUBSCRIBE", "shard"), [b"ssubscribe", b"shard", 1]),
]
QUESTIONS = [
    (("PUBLISH", "news", "early"), 1),
    (("PUBLISH", "other", "early"), 0),
    (("PUBSUB", "NUMSUB", "news", "other"), [b"news", 1, b"other", 0]),
    (("PUBSUB", "CHANNELS"), [b"news"]),
    (("PUBSUB", "NUMPAT"), 1),
    (("PUBSUB", "SHARDCHANNELS"), [b"shard"]),
]


def is_loading(client):
    reply = client.pipeline([("EXISTS", "calls")])[0]
    return isinstance(reply, harness.ReplyError) and str(reply).startswith("LOADING")


class Cases:
    def connect(self):
        def connected():
            try:
                return harness.Client(self.server.port, timeout=2 * WAIT_SECONDS)
            except ConnectionRefusedError:
                return None

        return self.enterContext(harness.wait_until(connected, "the port is open"))

    def while_loading(self, action):
        """Restarts the server, and returns the result of an action that ended before the loading.
        If the loading was too short for that on this machine, the next one is longer."""
        for attempt in range(ATTEMPTS):
            self.add_data(2**attempt)
            self.crash()
            self.server.launch()
            probe = self.connect()
            if is_loading(probe):
                result = action()
                if is_loading(probe):
                    return result
            self.wait_until_loaded()
        self.fail("the commands were never answered before the loading had ended")

    def wait_until_loaded(self):
        probe = self.connect()
        harness.wait_until(lambda: not is_loading(probe), "it has loaded", 5 * WAIT_SECONDS, 0.02)

    def test_a_subscriber_gets_the_new_messages_and_none_of_the_replay(self):
        def subscribe():
            subscriber, publisher = self.connect(), self.connect()
            for client, calls in (subscriber, SUBSCRIPTIONS), (publisher, QUESTIONS):
                for command, reply in calls:
                    self.assertEqual(client.pipeline([command]), [reply], command)
            return subscriber, publisher

        subscriber, publisher = self.while_loading(subscribe)
        self.assertEqual(subscriber.read(), [b"message", b"news", b"early"])
        self.wait_until_loaded()
        script = "return redis.call('PUBLISH', 'news', 'of a script')"
        for command, reply, message in [
            (("PUBLISH", "news", "late"), 1, [b"news", b"late"]),
            (("SPUBLISH", "shard", "late"), 1, [b"shard", b"late"]),
            (("SET", "new", 1), "OK", [b"__keyspace@0__:new", b"set"]),
            (("EVAL", script, 0), 1, [b"news", b"of a script"]),
        ]:
            self.assertEqual(publisher.call(*command), reply, command)
            self.assertEqual(subscriber.read()[-2:], message)


class OnRedis(Cases, unittest.TestCase):
    def setUp(self):
        harness.require_reference_redis()
        slowly = ["--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024"]
        options = [*NOTIFY, *slowly, "--appendonly", "no", "--rdbcompression", "no"]
        self.server = self.enterContext(harness.running("redis", *options))

    def add_data(self, factor):
        client = self.connect()
        replies = client.pipeline([("SET", key, "x" * 2000) for key in range(200 * factor)])
        self.assertEqual({*replies, client.call("SAVE")}, {"OK"})

    def crash(self):
        self.server.kill()


class OnKvorum(Cases, unittest.TestCase):
    def setUp(self):
        options = [*NOTIFY, "--storage.checkpoint-interval-s", "3600"]
        self.server = self.enterContext(harness.running("kvorum", *options))

    def add_data(self, factor):
        client = self.connect()
        end = time.monotonic() + LOG_SECONDS * factor
        while time.monotonic() < end:
            client.call("EVAL", SLOW, 0)

    def crash(self):
        self.server.kill()
        # As after a power cut.
        shutil.rmtree(self.server.folder / "data" / "redo", ignore_errors=True)

    def test_a_watch_is_confirmed_once_the_loading_has_ended(self):
        def watch():
            key, pattern = self.connect(), self.connect()
            key.send("SUBSCRIBE", "__watch__:calls")
            pattern.send("PSUBSCRIBE", "__watch__:call*")
            return key, pattern

        key, pattern = self.while_loading(watch)
        self.assertEqual(key.read(), [b"subscribe", b"__watch__:calls", 1])
        client = self.connect()
        self.assertFalse(is_loading(client))
        self.assertEqual(pattern.read(), [b"psubscribe", b"__watch__:call*", 1])
        client.call("SET", "calls", "the first change")
        for watcher in key, pattern:
            self.assertIn(b"the first change", watcher.read()[-1])


class InACluster(unittest.TestCase):
    def test_the_last_entries_before_a_crash_are_not_announced_again(self):
        """A member does not know at its start that they were committed."""
        script = "redis.call('SET', ARGV[1], 1) return redis.call('PUBLISH', 'news', ARGV[1])"
        cluster = self.enterContext(Cluster(3, NOTIFY, proxied=False))
        node = cluster.wait_leader()
        for number in range(5):
            node.call("EVAL", script, 0, f"old{number}")
        cluster.wait_caught_up()
        for each in cluster.nodes:
            each.kill()
        node.start()
        subscriber = self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))
        subscriber.call("PSUBSCRIBE", "*")
        cluster.restart_dead()
        cluster.write("new", 1)
        self.assertEqual(subscriber.read()[-2:], [b"__keyspace@0__:new", b"set"])


if __name__ == "__main__":
    unittest.main()
