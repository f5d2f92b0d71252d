#!/usr/bin/env python3
"""Disks that the cluster's own data have filled: removals work, give the space back, and writes
continue without an operator. Runs in a mount namespace of its own, with a small tmpfs per node."""

import contextlib
import os
import re
import time
import unittest

from tests.clients import harness
from tests.cluster.disk_full_test import ARGUMENTS, SmallDisk, run_with_own_mounts
from tests.cluster.nodes import STEADY, Cluster, Node

NO_HISTORY = ["--watch.history.max-bytes", "0"]
UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
VALUE = os.urandom(20_000)
SECONDS = 120
BALLAST_BYTES = 64 << 20
REMOVALS = [
    (("DEL", "a"), 1),
    (("UNLINK", "b"), 1),
    (("GETDEL", "c"), b"1"),
    (("PEXPIRE", "d", 1), 1),
    (("HDEL", "hash", "f"), 1),
    (("SREM", "set", "m"), 1),
    (("LTRIM", "list", 0, 1), "OK"),
    (("RPOP", "list"), b"2"),
    (("BLPOP", "list", 1), [b"list", b"1"]),
    (("ZREMRANGEBYRANK", "zset", 0, -1), 1),
    (("XTRIM", "stream", "MAXLEN", 0), 1),
]
TO_REMOVE = [
    ("MSET", "a", 1, "b", 1, "c", 1, "d", 1, "e", 1),
    ("HSET", "hash", "f", 1),
    ("SADD", "set", "m"),
    ("RPUSH", "list", 1, 2, 3),
    ("ZADD", "zset", 1, "m"),
    ("XADD", "stream", "*", "f", 1),
]


@contextlib.contextmanager
def small_cluster(size, *flags):
    """With `release`, the first node begins with a folder of that commit."""
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(SmallDisk()) for _ in range(size)]
        cluster = stack.enter_context(Cluster(0, proxied=False))
        for name, disk in enumerate(disks):
            with open(disk / "ballast", "wb") as ballast:
                os.posix_fallocate(ballast.fileno(), 0, BALLAST_BYTES)
            join = cluster.nodes[0] if cluster.nodes else None
            cluster.nodes.append(Node(name, disk, join, [*ARGUMENTS, *flags], False, False, False))
            cluster.nodes[-1].start()
        cluster.wait_voters(size)
        yield cluster


def accepted(node, *commands):
    with harness.Client(node.port, timeout=SECONDS) as client:
        errors = [reply for reply in client.pipeline(commands) if isinstance(reply, Exception)]
    assert all(str(error).startswith("NOSPACE") for error in errors), errors[0]
    return not errors


def fill(node, command):
    """Writes until checkpoints have made no more room for a while. Returns how many it tried."""
    count, last_write = 0, time.monotonic()
    while time.monotonic() - last_write < 2.5:
        if accepted(node, command(count)):
            accepted(node, *(command(count + i) for i in range(1, 50)))
            count, last_write = count + 50, time.monotonic()
        else:
            time.sleep(0.05)
    return count


def store_bytes(node):
    return sum(path.stat().st_size for path in (node.folder / "data/store").glob("*.wt"))


def wait_writable(node, *command):
    command = command or ("APPEND", "again", 1)
    harness.wait_until(lambda: accepted(node, command), "a write", SECONDS, 0.05)


class Deleting(unittest.TestCase):
    def test_three_full_disks_are_emptied_through_a_follower_after_a_restart(self):
        with small_cluster(3, *NO_HISTORY) as cluster:
            self.assertTrue(accepted(cluster.wait_leader(), *TO_REMOVE))
            fill(cluster.wait_leader(), lambda i: ("RPUSH", f"queue{i % 4}", VALUE))
            for node in cluster.nodes:
                node.kill()
            for node in cluster.nodes:
                node.start()
            cluster.wait_caught_up()
            with harness.Client(cluster.follower().port, timeout=SECONDS) as client:
                for command, reply in REMOVALS:
                    self.assertEqual(client.call(*command), reply, command)
                self.assertEqual(client.pipeline([("MULTI",), ("DEL", "e"), ("EXEC",)])[-1], [1])
                self.assertEqual(client.call("FLUSHALL"), "OK")
            for node in cluster.nodes:
                wait_writable(node)
                harness.wait_until(lambda: store_bytes(node) < 16 << 20, "space", SECONDS, 0.05)

    def remove_a_part_of_each_page(self, spare_bytes):
        with small_cluster(1, *NO_HISTORY) as cluster:
            node = cluster.nodes[0]

            def add(number):
                return "MSET", *(word for i in range(20) for word in (f"{number}:{i}", VALUE[:999]))

            count = fill(node, add)
            if spare_bytes:
                os.truncate(node.folder.parent / "ballast", BALLAST_BYTES - spare_bytes)
                wait_writable(node)
            keys = [f"{number}:{i}" for i in range(0, 20, 4) for number in range(count)]
            self.assertTrue(accepted(node, *(("DEL", key) for key in keys)))
            # Hardly any block has become free, but there is room for a part of the keys.
            again = [word for key in keys[:2000] for word in (key, VALUE[:999])]
            for first in range(0, len(again), 1000):
                wait_writable(node, "MSET", *again[first:first + 1000])
            self.assertEqual(node.call("MGET", "0:16", "0:1"), [None, VALUE[:999]])
            self.assertNotIn("no checkpoint", node.log())

    def test_removing_a_part_of_each_page_makes_room(self):
        self.remove_a_part_of_each_page(0)

    def test_a_burst_of_removals_does_not_fill_a_nearly_full_disk(self):
        self.remove_a_part_of_each_page(12 << 20)

    def test_one_removal_may_change_more_pages_than_the_disk_has_room_for(self):
        with small_cluster(1, *NO_HISTORY) as cluster:
            node = cluster.nodes[0]

            def add(number):
                return "MSET", *(word for i in range(20) for word in (f"{number}:{i}", VALUE[:999]))

            count = fill(node, add)
            keys = node.call("DBSIZE")
            keys -= node.call("DEL", *(f"{n}:{i}" for n in range(count) for i in (0, 13, 18, 5)))
            self.assertEqual(node.restart().call("SAVE"), "OK")
            self.assertEqual(node.restart().call("DBSIZE"), keys)
            self.assertEqual(node.call("FLUSHALL"), "OK")
            wait_writable(node)

    def test_a_follower_without_room_falls_behind_instead_of_filling_its_memory(self):
        options = [*ARGUMENTS, *NO_HISTORY, *STEADY]
        with SmallDisk() as disk, Cluster(1, options, proxied=False) as cluster:
            leader = cluster.nodes[0]
            cluster.nodes.append(Node(2, disk, leader, options, False, False, False))
            follower = cluster.nodes[1].start()
            cluster.wait_members(2, learners=1)
            leader.call("HSET", "hash", *(word for i in range(200) for word in (i, VALUE)))
            for number in range(120):
                leader.call("COPY", "hash", number)
            harness.wait_until(lambda: "is full" in follower.whole_log(), "its disk is full")
            with self.assertRaisesRegex(harness.ReplyError, "^(TRYAGAIN|CLUSTERDOWN)"):
                follower.call("EXISTS", 119)
            used = re.search(rb"store_cache_dirty_bytes:(\d+)", follower.call("INFO", "memory"))
            self.assertLess(int(used[1]), 64 << 20)

    def test_the_history_gives_way_if_it_is_what_fills_the_disk(self):
        with small_cluster(1, *harness.VERSIONS, "--watch.history.max-bytes", "1GiB") as cluster:
            node = cluster.nodes[0]

            def shortened():
                accepted(node, *[("SET", "only", VALUE)] * 50)
                return "dropping its older half" in node.log()

            harness.wait_until(shortened, "a shorter history", SECONDS, 0.02)
            wait_writable(node)


class Admission(unittest.TestCase):
    def test_only_what_adds_data_is_refused(self):
        with Cluster(1, proxied=False) as cluster, cluster.nodes[0].client() as client:
            node = cluster.nodes[0]
            client.pipeline([*TO_REMOVE, ("SET", "lock", "mine")])
            client.pipeline([("MULTI",), ("DEL", "missing"), ("SET", "new", 1)])
            node.call("CONFIG", "SET", "storage.min_free_bytes", 1 << 40)
            harness.wait_until(lambda: not accepted(node, ("APPEND", "k", 1)), "a refusal")
            self.assertRaisesRegex(harness.ReplyError, "NOSPACE", client.call, "EXEC")
            for command, reply in REMOVALS:
                self.assertEqual(client.call(*command), reply, command)
            self.assertEqual(client.call("EVAL", UNLOCK, 1, "lock", "mine"), 1)
            self.assertFalse(accepted(node, ("EVAL", "redis.call('SET', 'new', 1)", 0)))
            self.assertFalse(accepted(node, ("RPUSH", "list", 1)))


if __name__ == "__main__":
    run_with_own_mounts()
