#!/usr/bin/env python3
"""Another program fills a file system that needs room to overwrite a block. The node goes on
serving, and loses nothing. Needs root for a loop device, and runs in its own mount namespace."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.clients import harness
from tests.cluster import own_disk_test
from tests.cluster.space_test import MIB, SECONDS, wait_writable


class FullBtrfs(own_disk_test.OwnDisk):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.mounted = folder / "disk"
        self.mounted.mkdir()
        with open(folder / "image", "wb") as image:
            image.truncate(700 * MIB)
        subprocess.run(["mkfs.btrfs", "-q", folder / "image"], check=True, capture_output=True)
        subprocess.run(["mount", "-o", "loop", folder / "image", self.mounted], check=True)
        self.addCleanup(subprocess.run, ["umount", self.mounted], check=True)
        self.node = self.server(self.mounted).start()
        self.write(self.node, range(100))

    def take_snapshot(self):
        """It keeps all blocks, also those of the reserve."""
        command = ["btrfs", "subvolume", "snapshot", self.mounted, self.mounted / "snapshot"]
        subprocess.run(command, check=True, capture_output=True)

    def fill_up(self):
        for size in ("1M", "4k", "4k"):
            fill = ["dd", "if=/dev/zero", f"of={self.mounted / 'other'}", f"bs={size}"]
            full = subprocess.run(
                [*fill, "oflag=append", "conv=notrunc,fsync"], capture_output=True, check=False
            )
            self.assertEqual(full.returncode, 1)

    def remove_from_full_disk(self):
        self.node.pause()  # or the other file could take the reserve too
        self.fill_up()
        self.node.resume()
        for key in range(50):
            harness.wait_until(lambda key=key: self.node.call("DEL", key) in (0, 1), "a removal")
        self.node.kill()
        self.assertEqual(self.node.start().call("DBSIZE"), 50)

    def test_removals_work(self):
        self.remove_from_full_disk()

    def test_removals_use_the_reserve_after_a_snapshot(self):
        self.node.kill()
        os.remove(self.mounted / "data/reserve")
        self.take_snapshot()
        self.node.start()
        self.remove_from_full_disk()

    def test_reads_go_on_without_the_reserve_and_writes_return(self):
        self.take_snapshot()
        self.fill_up()
        for key in range(3):
            self.node.call("DEL", key)
            self.assertEqual(self.node.call("STRLEN", 99), 100_000)
        os.remove(self.mounted / "other")
        wait_writable(self.node)
        self.node.kill()
        self.node.launch()
        harness.wait_until(self.node.ready, "a start", SECONDS)
        self.assertEqual(self.node.call("EXISTS", *range(3, 100)), 97)


if __name__ == "__main__":
    harness.require_program("mkfs.btrfs")
    if os.geteuid() != 0:
        harness.skip("a loop device needs root")
    if "KVORUM_OWN_MOUNTS" not in os.environ:
        os.environ["KVORUM_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv])
    unittest.main(verbosity=2)
