#!/usr/bin/env python3
"""The history never records the values of keys with a prefix in watch.history.secret_prefixes."""

import re
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster

OPTION = "watch.history.secret_prefixes"
SECRET = b"hunter2-hunter2"


def running(prefix):
    return harness.running("kvorum", *harness.VERSIONS, "--watch.history.secret-prefixes", prefix)


def history(client, pattern="*"):
    return client.call("XRANGE", f"__watch__:{pattern}", "-", "+", "WITHPREVIOUS")


def write_secrets(client, prefix):
    commands = [
        ("SET", f"{prefix}string", SECRET),
        ("APPEND", f"{prefix}string", SECRET),
        ("EXPIRE", f"{prefix}string", 1000),
        ("SETRANGE", f"{prefix}long", 5000, SECRET),
        ("SETRANGE", f"{prefix}long", 10, SECRET),
        ("HSET", f"{prefix}hash", SECRET, SECRET),
        ("HSET", f"{prefix}hash", SECRET, 1, "kept", SECRET),
        ("HDEL", f"{prefix}hash", SECRET),
        ("SADD", f"{prefix}set", SECRET),
        ("ZADD", f"{prefix}zset", 1, SECRET),
        ("RPUSH", f"{prefix}list", SECRET, SECRET),
        ("LPOP", f"{prefix}list"),
        ("XADD", f"{prefix}stream", "*", "field", SECRET),
        ("RENAME", f"{prefix}long", f"{prefix}moved"),
        ("DEL", f"{prefix}moved", f"{prefix}hash"),
        ("FLUSHDB",),
    ]
    for command in commands:
        client.call(*command)


class Secrets(unittest.TestCase):
    def test_events_are_recorded_without_values_which_live_watchers_get(self):
        with running("s/*") as server:
            client, watcher = server.client(), server.client()
            client.call("SET", "s/first", SECRET)
            watcher.call("SUBSCRIBE", "__watch__:s/string")
            write_secrets(client, "s/")
            self.assertTrue(watcher.message()[2].endswith(SECRET))
            recorded = history(client)
            self.assertNotIn(SECRET.decode(), str(recorded))
            write_secrets(client, "open/")
            self.assertIn(SECRET.decode(), str(history(client, "open/*")))
            events = [[entry[1][1] for entry in history(client, f"{prefix}/[^f]*")]
                      for prefix in ("s", "open")]
            self.assertEqual(events[0], events[1])
            client.call("SELECT", 3)
            write_secrets(client, "s/")
            self.assertNotIn(SECRET.decode(), str(history(client)))

    def test_a_burst_keeps_its_values_and_a_transaction_cannot_set_the_list(self):
        with harness.running("kvorum", *harness.VERSIONS) as server:
            client, watcher = server.client(), server.client()
            replies = client.pipeline([("MULTI",), ("CONFIG", "SET", OPTION, "s/"), ("EXEC",)])
            self.assertIn("outside of a transaction", str(replies[-1][0]))
            client.call("CONFIG", "SET", OPTION, "s/")
            watcher.call("PSUBSCRIBE", "__watch__:s/*")
            value = SECRET * 10
            client.call("MSET", *(word for at in range(20_000) for word in (f"s/{at}", value)))
            self.assertTrue(all(watcher.message()[3].endswith(value) for _ in range(20_000)))

    def test_a_list_that_would_protect_nothing_is_refused(self):
        with running("s/") as server:
            client = server.client()
            for wrong in ('["a/", "b/"]', "[a/]", '"a/"', "a/ 'b/'", "user:*:token"):
                with self.assertRaisesRegex(harness.ReplyError, "separated by spaces"):
                    client.call("CONFIG", "SET", OPTION, wrong)
            self.assertEqual(client.call("CONFIG", "GET", OPTION)[1], b"s/")

    def test_a_slow_watcher_stays_within_the_soft_output_limit(self):
        with running("s/") as server:
            client, live, resuming = (server.client() for _ in range(3))
            live.call("SUBSCRIBE", "__watch__:k")
            client.pipeline([("SET", "k", bytes(100_000))] * 300)
            resuming.call("SUBSCRIBE", "__watch__@0-0:k")
            for _ in range(200):  # each turn of the loop may send another slice
                listed = client.call("CLIENT", "LIST", "TYPE", "pubsub")
            unsent = sorted(map(int, re.findall(rb"omem=(\d+)", listed)))
            self.assertLess(unsent[0], 2 << 20)
            self.assertLess(unsent[1], 9 << 20)

    def test_changes_from_before_the_prefix_stay_readable(self):
        with harness.running("kvorum", *harness.VERSIONS) as server:
            client = server.client()
            client.pipeline([("SETRANGE", "s/long", 5000, "a"), ("SETRANGE", "s/long", 0, "b")])
            client.call("CONFIG", "SET", OPTION, "s/")
            client.pipeline([("SETRANGE", "s/long", 1, SECRET), ("DEL", "s/long")])
            recorded = history(client)
            self.assertIn(b"b" + bytes(4999) + b"a", recorded[1][1])
            self.assertNotIn(SECRET.decode(), str(recorded))

    def test_a_rollback_refuses_instead_of_guessing(self):
        with running("s/") as server:
            client = server.client()
            client.pipeline([("HSET", "s/hash", "a", 1), ("SADD", "s/set", "a"), ("SET", "s/k", 1)])
            client.pipeline([("HSET", "s/hash", "b", 2), ("SADD", "s/set", "b"), ("SET", "s/k", 2)])
            nodes = ["--nodes", f"127.0.0.1:{server.port}"]
            command = [harness.binary(), "rollback", "--prefix", "s/", "3-0", *nodes]
            result = subprocess.run(command, capture_output=True, text=True)
            self.assertIn("3 of the keys cannot be restored", result.stderr)
            self.assertEqual(client.call("HLEN", "s/hash"), 2)

    def test_the_list_is_the_clusters_and_a_start_only_adds_to_it(self):
        with Cluster(3, harness.VERSIONS, proxied=False) as cluster:

            def lists():
                texts = [node.call("CONFIG", "GET", OPTION)[1] for node in cluster.nodes]
                return {b" ".join(sorted(text.split())) for text in texts}

            self.assertEqual(cluster.follower().call("CONFIG", "SET", OPTION, "a/"), "OK")
            write_secrets(cluster.wait_leader().client(), "a/")
            node = cluster.follower()
            node.extra += ["--watch.history.secret-prefixes", "b/"]
            write_secrets(node.restart().client(), "b/")
            cluster.wait_leader().restart()
            write_secrets(cluster.wait_leader().client(), "a/")
            harness.wait_until(lambda: lists() == {b"a/ b/"}, "all nodes show both prefixes")
            for each in cluster.nodes:
                self.assertNotIn(SECRET.decode(), str(history(each.client())))
            cluster.wait_leader().call("RAFT", "CHECK")  # fails if the members differ
            node.call("CONFIG", "SET", OPTION, "")
            node.call("SET", "b/", SECRET)
            node.call("DEL", "b/")
            self.assertIn(SECRET.decode(), str(history(node.client())))


if __name__ == "__main__":
    unittest.main(warnings="ignore")  # of clients that end with their server
