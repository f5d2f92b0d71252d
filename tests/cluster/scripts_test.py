#!/usr/bin/env python3
"""Scripts and functions are known to all nodes, and have the same effects on all of them."""

import contextlib
import hashlib
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, WAIT_SECONDS, Cluster

# Periodic comparisons would add log entries.
OPTIONS = [*SMALL, "--raft.check-interval-s", "0", "--server.request-timeout-ms", "30000"]
READ = "return redis.call('get', KEYS[1])"
WRITE = "return redis.call('incr', KEYS[1])"
LOADED = "return redis.call('incrby', KEYS[1], 10)"
RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"
LIBRARY = """#!lua name=counters
redis.register_function('add', function(keys) return redis.call('incrby', keys[1], 100) end)
redis.register_function('read', function(keys) return redis.call('get', keys[1]) end)
"""
UNPREDICTABLE = """
local found = {math.random(1e9), table.concat(redis.call('time'), '.'), redis.call('randomkey'),
               redis.call('spop', 'members'), tostring({}), tostring(collectgarbage('count'))}
local by_address = {}
for i = 1, 20 do by_address[{}] = i end
for _, i in pairs(by_address) do found[#found + 1] = i end
redis.call('set', KEYS[1], table.concat(found, ' '))
return table.concat(found, ' ')
"""
ENDLESS = """
redis.call('set', 'changed', 'new')
redis.call('del', 'deleted')
redis.call('rpush', 'created', 'new')
redis.call('publish', 'news', 'rolled back')
while true do end
"""


def sha(script):
    return hashlib.sha1(script.encode()).hexdigest()


def call(node, *command):
    return node.call(*command, timeout=WAIT_SECONDS)


class Scripts(unittest.TestCase):
    def store(self, node):
        self.assertEqual(call(node, "SCRIPT", "LOAD", LOADED).decode(), sha(LOADED))
        self.assertEqual(call(node, "FUNCTION", "LOAD", LIBRARY), b"counters")
        self.assertEqual(call(node, "EVAL", WRITE, 1, "counter"), 1)
        self.assertEqual(call(node, "EVAL", READ, 1, "counter"), b"1")

    def check_stored(self, cluster):
        for node in cluster.up():
            call(node, "DEL", "counter")
            self.assertEqual(call(node, "EVALSHA", sha(WRITE), 1, "counter"), 1)
            self.assertEqual(call(node, "EVALSHA", sha(LOADED), 1, "counter"), 11)
            self.assertEqual(call(node, "FCALL", "add", 1, "counter"), 111)
            self.assertEqual(call(node, "EVALSHA", sha(READ), 1, "counter"), b"111")
            self.assertEqual(call(node, "FCALL", "read", 1, "counter"), b"111")

    def check_equal(self, cluster):
        self.assertEqual(cluster.differences(), [])

        def all_compared():
            try:
                reply = call(cluster.wait_leader(), "RAFT", "CHECK")
            except harness.ReplyError as error:
                self.assertNotIn("differ", str(error))
                print(f"RAFT CHECK is repeated: {error}")
                return False
            return all(str(node.id).encode() in reply for node in cluster.up())

        harness.wait_until(all_compared, "RAFT CHECK finds all members equal", pause=0.1)

    @contextlib.contextmanager
    def expect_news(self, cluster, messages):
        """A subscriber on each node must receive exactly these messages."""
        subscribers = [self.enterContext(node.client()) for node in cluster.nodes]
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "news")
        yield
        call(cluster.wait_leader(), "PUBLISH", "news", "end")
        for subscriber in subscribers:
            received = iter(subscriber.message, [b"message", b"news", b"end"])
            self.assertEqual([text for _, _, text in received], messages)

    def test_they_survive_flushall_a_failover_and_restarts(self):
        with Cluster(3, OPTIONS, proxied=False) as cluster:
            self.store(cluster.follower())
            self.check_stored(cluster)
            call(cluster.follower(), "FLUSHALL")
            self.check_stored(cluster)
            cluster.wait_leader().kill()
            cluster.wait_leader()
            self.check_stored(cluster)
            for node in cluster.up():
                node.kill()
            cluster.restore()
            self.check_stored(cluster)
            self.check_equal(cluster)

    def test_they_reach_a_new_member_in_a_snapshot(self):
        with Cluster(1, OPTIONS, proxied=False) as cluster:
            first = cluster.nodes[0]
            self.store(first)
            for _ in range(8):  # the log is compacted in whole segments
                call(first, "SET", "filler", "x" * 500_000)
            call(first, "RAFT", "SNAPSHOT")
            second = cluster.join()
            cluster.wait_members(2, learners=1)
            cluster.wait_caught_up()
            self.assertIn("installing a snapshot", second.log())
            self.check_stored(cluster)
            self.check_equal(cluster)

    def test_known_scripts_that_only_read_add_no_log_entries(self):
        def read():
            for node in cluster.nodes:
                for command in (("EVAL", READ), ("EVALSHA", sha(READ)), ("FCALL", "read")):
                    self.assertEqual(call(node, *command, 1, "counter"), b"1")
                self.assertEqual(call(node, "EVALSHA", sha(RELEASE), 1, "counter", "other"), 0)

        with Cluster(3, OPTIONS, proxied=False, paced=True) as cluster:
            self.store(cluster.follower())
            call(cluster.follower(), "SCRIPT", "LOAD", RELEASE)
            cluster.undisturbed(read, "commit_index")

    def test_chance_time_and_addresses_are_the_same_on_all_nodes(self):
        with Cluster(3, OPTIONS, proxied=False) as cluster:
            call(cluster.follower(), "SADD", "members", *range(1000))
            for number, node in enumerate(cluster.nodes * 10):
                found = call(node, "EVAL", UNPREDICTABLE, 1, f"found:{number}")
                self.assertEqual(call(node, "GET", f"found:{number}"), found)
            self.check_equal(cluster)
            cluster.follower().restart()  # it executes the end of its log again, at another time
            self.check_equal(cluster)

    def test_an_endless_script_is_rolled_back_everywhere_without_an_election(self):
        def loop():
            with self.assertRaisesRegex(harness.ReplyError, "stopped and has changed nothing"):
                call(cluster.follower(), "EVAL", ENDLESS, 0)

        with Cluster(3, OPTIONS, proxied=False, paced=True) as cluster:
            call(cluster.follower(), "MSET", "changed", "old", "deleted", "old")
            for node in cluster.nodes:  # so that it takes longer than an election timeout
                call(node, "CONFIG", "SET", "scripts.max_steps", 100_000_000)
            with self.expect_news(cluster, []):
                cluster.undisturbed(loop)
            for node in cluster.nodes:
                self.assertEqual(call(node, "MGET", "changed", "deleted"), [b"old", b"old"])
                self.assertEqual(call(node, "EXISTS", "created"), 0)
            self.check_equal(cluster)

    def test_a_message_reaches_the_subscribers_of_all_nodes_once(self):
        publish = "return redis.call('publish', 'news', ARGV[1])"
        messages = [b"first", b"second", b"third"]
        with Cluster(3, OPTIONS, proxied=False) as cluster, self.expect_news(cluster, messages):
            for node, message in zip(cluster.nodes, messages):
                self.assertEqual(call(node, "EVAL", publish, 0, message), 3)
                cluster.wait_caught_up()


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
