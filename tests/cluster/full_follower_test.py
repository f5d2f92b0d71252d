#!/usr/bin/env python3
"""One follower has a small disk, which the cluster's data outgrow. Once they fit again, it returns
by itself, although its own old data leave room neither for the log nor for a snapshot."""

import random
import re
import shutil
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.disk_full_test import SmallDisk, run_with_own_mounts
from tests.cluster.nodes import STEADY, Cluster

DISK_BYTES = 80 << 20
VALUE = random.Random(0).randbytes(250_000)
OPTIONS = [*STEADY, "--watch.history.max-bytes", "0", "--storage.wal-segment-bytes", "4MiB"]
OPTIONS += ["--storage.min-free-bytes", "8MiB", "--storage.cache-bytes", "64MiB"]
GIVES_UP = "gives up its store"


class FullFollower(unittest.TestCase):
    def start(self, *options):
        self.disk = self.enterContext(SmallDisk())
        self.resize(DISK_BYTES)
        self.cluster = self.enterContext(Cluster(2, [*OPTIONS, *options], proxied=False))
        self.leader, self.other = self.cluster.nodes
        self.small = self.cluster.add_node()
        (self.disk / "data").mkdir(mode=0o700)
        (self.small.folder / "data").symlink_to(self.disk / "data")
        self.small.start()
        self.cluster.wait_voters(3)
        self.leader.call("SET", "kept", "value")

    def resize(self, size):
        subprocess.run(["mount", "-o", f"remount,size={size}", self.disk], check=True)

    def fill(self, count, first=0):
        with self.leader.client() as client:
            for number in range(first, count):
                client.call("SET", f"key:{number}", VALUE)

    def fill_small_store(self, count=160):
        """In steps, so that its log stays short."""
        for first in range(0, count, 20):
            self.fill(first + 20, first)
            self.cluster.wait_equal()
            self.small.call("SAVE")

    def remove(self, count):
        self.leader.call("DEL", *(f"key:{number}" for number in range(count)))
        self.leader.call("SAVE")

    def wait_returns(self, meanwhile=lambda: None):
        def writes():
            meanwhile()
            self.assertTrue(self.small.running(), self.small.log())
            try:
                return self.small.call("SET", "back", 1, timeout=2)
            except (OSError, harness.ReplyError):
                return None

        harness.wait_until(writes, "the follower takes writes", 120, 0.1)
        self.assertEqual(self.small.status()["node"], self.small.id)
        self.assertEqual(self.small.whole_log().count(GIVES_UP), 1)
        self.assertEqual(list(self.disk.glob("data/*damage*")), [])
        self.assertEqual(self.cluster.differences(), [])

    def test_it_returns_although_its_log_cannot_take_the_removal(self):
        self.start()
        self.fill_small_store()
        self.fill(400)
        harness.wait_until(lambda: "is full" in self.small.whole_log(), "a full disk")
        self.assertNotIn(GIVES_UP, self.small.whole_log())
        self.remove(400)
        self.wait_returns()

    def test_it_returns_although_the_files_of_a_busy_leader_are_half_empty(self):
        self.start()
        self.fill_small_store()
        self.fill(400, 160)
        self.leader.call("SAVE")
        self.remove(240)
        self.wait_returns(lambda: self.leader.call("INCR", "busy"))

    def test_it_returns_although_its_log_takes_most_of_the_disk(self):
        self.start()
        self.resize(1 << 30)
        cache = self.small.extra.index("64MiB")
        self.small.extra[cache] = "1GiB"  # so it writes nothing back
        self.small.restart()
        self.fill(240)
        self.cluster.wait_equal()
        self.small.kill()
        shutil.rmtree(self.disk / "data/redo", ignore_errors=True)
        self.resize(DISK_BYTES)
        self.small.extra[cache] = "64MiB"
        self.remove(200)
        self.small.launch()
        self.wait_returns()
        after = self.small.whole_log().partition(GIVES_UP)[2]
        self.assertGreater(int(re.search(r"keys at index (\d+)", after)[1]), 230)

    def test_it_returns_although_it_keeps_up_in_memory(self):
        self.start()
        self.small.extra[self.small.extra.index("64MiB")] = "1GiB"
        self.small.restart()
        self.fill_small_store()
        copies = [("COPY", f"key:{number}", f"copy:{number}") for number in range(150)]
        removal = ("DEL", *(f"key:{number}" for number in range(160)))
        with self.leader.client() as client:
            replies = client.pipeline([("MULTI",), *copies, removal, ("EXEC",)])
        self.assertEqual(replies[-1], [1] * 150 + [160])
        self.leader.call("SAVE")
        harness.wait_until(lambda: "no checkpoint" in self.small.whole_log(), "a refusal")
        self.wait_returns(lambda: self.leader.call("INCR", "busy"))

    def test_after_a_start_it_has_the_leader_compact_and_counts_its_reserve(self):
        self.start("--raft.max-tail-bytes", "64KiB")
        self.fill_small_store(100)
        self.small.stop()
        self.fill(400, 100)
        self.leader.call("SAVE")
        self.remove(240)
        self.small.extra[self.small.extra.index("8MiB")] = "32MiB"
        (self.disk / "data/reserve").write_bytes(bytes(32 << 20))
        self.small.launch()

        def is_rebuilt():
            self.leader.call("INCR", "busy")
            return "data were replaced" in self.small.whole_log()

        harness.wait_until(is_rebuilt, "a rebuild", 120, 0.1)
        self.assertEqual(self.cluster.differences(), [])

    def test_it_keeps_its_store_until_the_snapshot_fits_and_is_offered_few(self):
        self.start("--raft.max-tail-bytes", "64KiB")
        self.fill_small_store()
        self.small.stop()
        self.fill(400)
        self.leader.call("SAVE")
        (self.disk / "data/reserve").unlink(missing_ok=True)
        free = shutil.disk_usage(self.disk).free
        (self.disk / "ballast").write_bytes(bytes(max(0, free - (6 << 20))))
        self.small.launch()

        def refusals():
            return self.leader.whole_log().count("no room for the snapshot")

        # The pauses before the seventh add up to more than the follower waits.
        harness.wait_until(lambda: refusals() >= 6, "six refusals", 60, 0.1)
        self.assertNotIn(GIVES_UP, self.small.whole_log())
        self.remove(400)
        harness.wait_until(lambda: GIVES_UP in self.small.whole_log(), "it makes room", 120, 0.01)
        self.assertLess(refusals(), 15)
        self.small.kill()
        self.small.launch()
        harness.wait_until(lambda: "data were replaced" in self.small.whole_log(), "a rebuild", 120)
        self.assertEqual(self.cluster.differences(), [])


if __name__ == "__main__":
    run_with_own_mounts()
