#!/usr/bin/env python3
"""Writes whose working memory would exceed that of their node if they held what they read. Runs in
a mount namespace of its own, with 256 MiB of memory, a disk of 400 MiB, and no temporary folder."""

import contextlib
import os
import unittest
import unittest.mock

from tests.clients import harness
from tests.cluster.disk_full_test import run_with_own_mounts
from tests.cluster.largest import capped
from tests.cluster.largest.capped import MIB
from tests.cluster.space_test import capped_cluster
from tests.cluster.upgrade_test import unpack_release

MACHINE = [(400, 256)]


@contextlib.contextmanager
def small_node(before_start=lambda node: None):
    def prepare(node):
        os.environ["TMPDIR"] = str(node.folder / "missing")
        before_start(node)

    with unittest.mock.patch.dict(os.environ), capped_cluster(MACHINE, prepare) as cluster:
        with capped.connect(cluster.nodes[0]) as client:
            yield cluster.nodes[0], client


def ended_by_sort(name):
    """See SORTS in releases/make_folders.py."""
    return small_node(lambda node: unpack_release("42ff26d7-sorts", name, node.folder))


class WorkingMemory(unittest.TestCase):
    def check_no_overflow(self, node):
        self.assertEqual(capped.info(node, "overflow_memory_peak_bytes"), 0)

    def test_version_1_1_has_logged_a_sort_that_does_not_fit_the_disk(self):
        with ended_by_sort("get") as (_, client):
            self.assertEqual(client.pipeline([("LLEN", "ids"), ("EXISTS", "sorted")]), [2000, 0])
            self.assertEqual(client.call("SET", "key", "value"), "OK")

    def test_version_1_1_has_logged_a_sort_by_long_weights(self):
        with ended_by_sort("by") as (node, client):
            self.assertEqual(client.call("LRANGE", "sorted", 0, -1), [b"1"] * 1000 + [b"2"] * 1000)
            self.check_no_overflow(node)

    def test_a_result_that_does_not_fit_the_disk_is_refused(self):
        with small_node() as (_, client):
            client.call("RPUSH", "long", *[bytes(200_000)] * 3)
            with self.assertRaisesRegex(harness.ReplyError, "^NOSPACE"):
                client.call("SORT", "long", *["GET", "#"] * 2000, "ALPHA", "STORE", "result")
            self.assertEqual(client.call("EXISTS", "result"), 0)

    def test_millions_of_ids_are_sorted(self):
        copies = harness.sized(1000, 4000)
        with small_node() as (node, client):
            client.call("RPUSH", "few", *range(1000, 0, -1))
            count = client.call("SORT", "few", "BY", "no", *["GET", "#"] * copies, "STORE", "ids")
            self.assertEqual(client.call("SORT", "ids", "STORE", "ids"), count)
            for at in (0, copies - 1, copies, count // 2, count - 1):
                self.assertEqual(int(client.call("LINDEX", "ids", at)), 1 + at // copies)
            self.check_no_overflow(node)

    def test_sets_are_named_many_times(self):
        with small_node() as (node, client):
            long = bytes(MIB)
            client.call("ZADD", "long", 1, long, 2, "short")
            self.assertEqual(client.call("ZUNIONSTORE", "sum", 2000, *["long"] * 2000), 2)
            self.assertEqual(client.call("ZSCORE", "sum", long), b"2000")

            client.call("SADD", "few", *range(100))
            missing = range(500_000)
            self.assertEqual(client.call("SUNIONSTORE", "union", "few", *missing), 100)
            self.check_no_overflow(node)

    # On a node of its own, because what other writes have freed stays mapped for a second.
    def test_sets_are_many(self):
        with small_node() as (node, client):
            client.call("ZADD", "long", 1, bytes(MIB), 2, "short")
            names = [f"set{number}" for number in range(4000)]
            client.pipeline([("SADD", name, *range(99), name) for name in names])
            self.assertEqual(client.call("SINTERSTORE", "common", *names), 99)
            self.assertEqual(client.call("ZUNIONSTORE", "all", 4001, "long", *names), 4101)
            self.assertEqual(client.call("ZSCORE", "all", 98), b"4000")
            self.check_no_overflow(node)


if __name__ == "__main__":
    run_with_own_mounts()
