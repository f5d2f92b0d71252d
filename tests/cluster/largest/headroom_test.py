#!/usr/bin/env python3
"""Two members accept a write that fits neither the memory nor the disk of the third. Runs in a
mount namespace of its own, with default options and no temporary folder."""

import re
import unittest

from tests.clients import harness
from tests.cluster import space_test
from tests.cluster.disk_full_test import run_with_own_mounts
from tests.cluster.space_test import COPIES, MIB, SECONDS, pipeline, take_all_but

MACHINES = [(1200, 1024), (1200, 1024), (900, 256)]
WAITS = "a write needs more memory and disk space"


def without_temporary_folder(node):
    command = node.command
    node.command = lambda: ["env", f"TMPDIR={node.folder / 'missing'}", *command()]


def has_shrunk(node):
    node.call("SAVE")
    return int(re.search(rb"store_file_bytes:(\d+)", node.call("INFO", "all"))[1]) < 40 * MIB


class Headroom(unittest.TestCase):
    def setUp(self):
        machines = space_test.capped_cluster(MACHINES, without_temporary_folder)
        self.cluster = self.enterContext(machines)
        self.large, _, self.small = self.cluster.nodes
        self.ballast = self.small.folder / "ballast"
        self.large.call(*space_test.make_hash("source", 200, 50_000))
        self.cluster.wait_caught_up()
        take_all_but(120 * MIB, self.ballast)

    def copy_too_much(self):
        copies = ("EVAL", COPIES, 0, "source", "copy", 32)
        self.assertEqual(self.large.call(*copies, timeout=SECONDS), 1)
        self.wait_for_waits(1)

    def wait_for_waits(self, count):
        def waits():
            self.assertTrue(self.small.running(), self.small.log())
            return self.small.whole_log().count(WAITS) >= count

        harness.wait_until(waits, "the small member waits", SECONDS, 0.05)

    def wait_returns(self, keys):
        def has_keys():
            self.assertTrue(self.small.running(), self.small.log())
            return pipeline(self.small, [("DBSIZE",)]) == [keys]

        harness.wait_until(has_keys, "the small member catches up", SECONDS, 0.1, ignore=OSError)
        space_test.wait_writable(self.small)
        harness.wait_until(lambda: space_test.all_compared(self.cluster), "a comparison", SECONDS)

    def test_a_leader_hands_over_and_goes_on_when_it_gets_room(self):
        self.cluster.make_leader(self.small)
        self.copy_too_much()
        self.cluster.wait_leader(other_than=self.small)
        self.ballast.unlink()
        self.wait_returns(33)
        self.assertNotIn("gives up its store", self.small.whole_log())

    def test_a_follower_waits_again_after_a_start_and_returns_when_the_data_are_gone(self):
        self.copy_too_much()
        self.assertEqual(self.small.stop(), 0)
        self.assertNotIn("without a last checkpoint", self.small.whole_log())
        waits = self.small.whole_log().count(WAITS)
        self.small.launch()
        self.wait_for_waits(waits + 1)
        self.assertEqual(self.large.call("FLUSHALL"), "OK")
        self.assertEqual(self.large.call("SET", "key", 1), "OK")
        self.cluster.wait_leader().call("SAVE")  # which shrinks its files
        self.wait_returns(1)

    def test_a_snapshot_takes_the_place_of_the_write(self):
        self.copy_too_much()
        self.small.kill()
        self.assertEqual(self.large.call("FLUSHALL"), "OK")
        for node in self.cluster.up():
            node.extra += ["--raft.max-tail-bytes", "64KiB"]
            node.call("SET", "key", space_test.NOISE[: 4 * MIB])
            harness.wait_until(lambda node=node: has_shrunk(node), "a snapshot fits", SECONDS, 0.5)
        for node in self.cluster.up():
            node.kill()
            node.start()
        self.cluster.wait_leader()
        self.small.launch()
        self.wait_returns(1)
        self.assertNotIn("gives up its store", self.small.whole_log())

    def test_it_goes_on_if_the_others_need_it(self):
        self.copy_too_much()
        self.cluster.nodes[1].kill()
        harness.wait_until(lambda: not self.small.running(), "it runs out of memory", SECONDS, 0.1)
        self.assertIn("out of memory", self.small.log())
        self.cluster.nodes[1].start()
        self.ballast.unlink()
        self.small.launch()
        self.wait_returns(33)


if __name__ == "__main__":
    run_with_own_mounts()
