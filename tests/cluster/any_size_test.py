#!/usr/bin/env python3
"""Commands of any size get Redis' answer through a follower, and a long write disturbs nobody. The
usual sizes are just above what feature level 6 allows."""

import concurrent.futures
import http.client
import select
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster

MIB = 1 << 20
ARGUMENTS = harness.sized(140_000, 1_100_000)
ELEMENTS = harness.sized(140_000, 5_000_000)
KEYS = harness.sized(11_000, 1_000_000)  # for WATCH and BLPOP
ENTRY_BYTES = harness.sized(70 * MIB, 512 * MIB)
STRING_BYTES = harness.sized(9 * MIB, 512 * MIB)
TIMEOUT_SECONDS = 600
# Replies may take half of this. A node would choose as much on a large machine.
ROOM = ["--server.max-pending-bytes", "2GiB"]
ROOM += harness.sized([], ["--storage.cache-bytes", "4GiB"])

# Laravel's queue releases the jobs that are due.
RELEASE = """
local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])
redis.call('zremrangebyrank', KEYS[1], 0, #due - 1)
for i = 1, #due, 100 do redis.call('rpush', KEYS[2], unpack(due, i, math.min(i + 99, #due))) end
return #due
"""
# Like Symfony Cache, which takes a tag's items in one script.
INVALIDATE = """
redis.call('rename', KEYS[1], 'taken')
local items = redis.call('smembers', 'taken')
for i = 1, #items, 5000 do redis.call('del', unpack(items, i, math.min(i + 4999, #items))) end
return redis.call('del', 'taken') and #items
"""
ENDLESS = "redis.call('set', 'key', 'new') while true do end"


def words(count, start=0):
    return [b"%064d" % number for number in range(start, start + count)]


def scored(count):
    return [word for each in enumerate(words(count)) for word in each]


def connect(node):
    return harness.Client(node.port, timeout=TIMEOUT_SECONDS)


def answered(client, seconds=0):
    return bool(select.select([client.socket], [], [], seconds)[0])


class Sizes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, [*STEADY, *ROOM], proxied=False)
        cls.addClassCleanup(cls.cluster.close)

    def setUp(self):
        self.client = self.enterContext(connect(self.cluster.follower()))
        self.call = self.client.call
        self.call("FLUSHALL")

    def transaction(self, commands):
        self.call("MULTI")
        for start in range(0, len(commands), 10_000):
            replies = self.client.pipeline(commands[start : start + 10_000])
            self.assertEqual(set(replies), {"QUEUED"})
        return self.call("EXEC")

    def fill(self, command, key, count):
        for start in range(0, count, 100_000):
            self.call(command, key, *words(min(100_000, count - start), start))

    def test_many_arguments(self):
        names = words(ARGUMENTS)
        self.assertEqual(self.call("MSET", *(word for name in names for word in (name, 1))), "OK")
        self.assertEqual(self.call("EXISTS", *names), ARGUMENTS)
        self.assertEqual(self.call("DEL", *names), ARGUMENTS)
        self.assertEqual(self.call("SADD", "set", *names), ARGUMENTS)
        self.assertEqual(self.call("RPUSH", "list", *names), ARGUMENTS)
        self.assertEqual(self.call("ZADD", "zset", *scored(ARGUMENTS)), ARGUMENTS)
        self.assertEqual(self.call("DBSIZE"), 3)

    def test_many_commands_in_a_transaction(self):
        replies = self.transaction([("INCR", "counter")] * ARGUMENTS)
        self.assertTrue(replies == list(range(1, ARGUMENTS + 1)))

    def test_many_watched_keys(self):
        names = words(KEYS)
        self.call("WATCH", *names)
        self.cluster.wait_leader().call("SET", names[-1], "changed")
        self.assertIsNone(self.transaction([("SET", "key", 1)]))
        self.call("WATCH", *names)
        self.assertEqual(self.transaction([("SET", "key", 1)]), ["OK"])

    def test_many_awaited_keys(self):
        names = words(KEYS)
        self.client.send("BLPOP", *names, 0)
        self.cluster.wait_leader().call("RPUSH", names[-1], "job")
        self.assertEqual(self.client.reply(), [names[-1], b"job"])

    def test_long_replies(self):
        self.fill("RPUSH", "list", ELEMENTS)
        expected = words(ELEMENTS)
        self.assertTrue(self.call("LRANGE", "list", 0, -1) == expected)
        read = [("SET", "key", 1), ("LRANGE", "list", 0, -1)]
        self.assertTrue(self.transaction(read) == ["OK", expected])
        self.assertTrue(self.call("LPOP", "list", ELEMENTS) == expected)
        self.fill("SADD", "set", ELEMENTS)
        self.assertTrue(sorted(self.call("SMEMBERS", "set")) == expected)
        script = "redis.call('set', 'key', 2) return redis.call('smembers', KEYS[1])"
        self.assertTrue(sorted(self.call("EVAL", script, 1, "set")) == expected)

    def test_a_long_string(self):
        self.assertEqual(self.call("SETRANGE", "string", STRING_BYTES - 2, "a"), STRING_BYTES - 1)
        self.assertEqual(self.call("APPEND", "string", "b"), STRING_BYTES)
        self.assertTrue(self.call("GET", "string") == bytes(STRING_BYTES - 2) + b"ab")

    def test_delayed_jobs_are_released(self):
        self.call("ZADD", "delayed", *scored(10_001))
        self.assertEqual(self.call("EVAL", RELEASE, 2, "delayed", "queue", 9_999), 10_000)
        self.assertEqual((self.call("ZCARD", "delayed"), self.call("LLEN", "queue")), (1, 10_000))

    def test_a_tag_is_invalidated(self):
        items = words(100_000)
        self.call("MSET", *(word for item in items for word in (item, "page")))
        self.call("SADD", "tag", *items)
        self.assertEqual(self.call("EVAL", INVALIDATE, 1, "tag"), len(items))
        self.assertEqual(self.call("DBSIZE"), 0)

    def test_a_window_slides(self):
        self.call("ZADD", "window", *scored(9_100))
        slide = [("ZREMRANGEBYSCORE", "window", 0, 8_999), ("ZCARD", "window")]
        self.assertEqual(self.transaction(slide), [9_000, 100])

    def test_leaderboards_are_combined(self):
        boards = [f"day:{day}" for day in range(7)]
        for board in boards:
            self.call("ZADD", board, *scored(3_000))
        self.assertEqual(self.call("ZUNIONSTORE", "week", len(boards), *boards), 3_000)
        self.assertEqual(self.call("ZSCORE", "week", words(1, 10)[0]), b"70")


class LongWrites(unittest.TestCase):
    """With the default timeouts for elections and disks, and a short one for requests."""

    OPTIONS = [*ROOM, "--server.request-timeout-ms", harness.sized("1000", "3000")]

    def until_answered(self, client, *commands):
        """Sends each (node, command) again and again, on a connection of its own, until `client`
        has a reply. Raises their errors."""

        def repeat(node, command):
            with connect(node) as other:
                while not answered(client, 0.05):
                    other.call(*command)

        with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
            for future in [pool.submit(repeat, *each) for each in commands]:
                future.result()

    def beside_others(self, *command):
        """Returns the reply of a follower. Meanwhile no request to any node may fail."""

        def run():
            requests = [("PING",), ("GET", "key"), ("INCR", "other")]
            others = [(node, request) for node in cluster.nodes for request in requests]
            with connect(cluster.follower()) as client:
                client.send(*command)
                self.until_answered(client, *others)
                return client.reply()

        with Cluster(3, self.OPTIONS, proxied=False, paced=True) as cluster:
            return cluster.undisturbed(run)

    def test_a_long_script_causes_no_election_and_no_timeout(self):
        self.assertIn("scripts.max_steps", str(self.beside_others("EVAL", ENDLESS, 0)))

    def test_nor_does_a_large_entry(self):
        self.assertEqual(self.beside_others("SET", "large", b"x" * ENTRY_BYTES), "OK")

    def wait_until_executing(self, node, client):
        def executing():
            self.assertFalse(answered(client), "the script ended before the node answered")
            status = node.status()
            return status and status["commit_index"] > status["applied_index"]

        # A single look may see a short entry.
        for _ in range(10):
            harness.wait_until(executing, "the script is executed", pause=0.01)

    def read_beside_a_long_script(self, size):
        with Cluster(size, self.OPTIONS, proxied=False) as cluster:
            leader = cluster.wait_leader()
            leader.call("SET", "key", "old")
            client = self.enterContext(connect(leader))
            client.send("EVAL", ENDLESS, 0)
            for node in cluster.nodes:
                self.wait_until_executing(node, client)
                with connect(node) as reader:
                    for level in ("EVENTUAL", "LEASE"):
                        reader.call("CLIENT", "CONSISTENCY", level)
                        self.assertEqual(reader.call("GET", "key"), b"old")
                self.wait_until_executing(node, client)

    def test_the_only_member_answers_lease_reads(self):
        self.read_beside_a_long_script(1)

    def test_so_does_each_of_three(self):
        self.read_beside_a_long_script(3)

    def test_a_follower_stays_ready_and_answers_eventual_reads(self):
        def readiness(node):
            probe = http.client.HTTPConnection("127.0.0.1", ports[node], TIMEOUT_SECONDS)
            probe.request("GET", "/ready")
            status = probe.getresponse().status
            probe.close()
            return status

        def run():
            node = cluster.follower()
            harness.wait_until(lambda: readiness(node) == 200, "the follower is ready")
            statuses = set()
            with connect(node) as client, connect(node) as reader:
                reader.call("CLIENT", "CONSISTENCY", "EVENTUAL")
                client.send("EVAL", ENDLESS, 0)
                self.wait_until_executing(node, client)
                self.assertIsNone(reader.call("GET", "key"))
                self.assertFalse(answered(client))
                while not answered(client, 0.1):
                    statuses.add(readiness(node))
            return statuses

        with Cluster(0, proxied=False, paced=True) as cluster:
            ports = {}
            for _ in range(3):
                port = harness.free_port()
                ports[cluster.join(arguments=[*self.OPTIONS, "--http.port", str(port)])] = port
            cluster.wait_voters(3)
            self.assertEqual(cluster.undisturbed(run), {200})


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
