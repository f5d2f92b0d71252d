#!/usr/bin/env python3
"""A process must not rely on a name that its killed predecessor had created but not synced."""

import contextlib
import shutil
import sys
import unittest

from tests.clients import harness
from tests.cluster.crossing.crash_points_test import play
from tests.cluster.crossing.machine import Point
from tests.cluster.crossing.procedures import Archive, FirstStart, Restore


class UnsyncedNames(unittest.TestCase):
    def new(self, procedure):
        return self.enterContext(contextlib.closing(procedure(None)))

    def test_a_new_folder(self):
        for procedure in (FirstStart, Restore, Archive):
            with self.subTest(procedure.__name__):
                self.assertTrue(play(self.new(procedure), "kill", Point("sync")))

    def test_a_new_strand_of_an_archive(self):
        for skip in (0, 1):  # after its creation, and after it has got its final name
            with self.subTest(skip):
                self.assertTrue(play(self.new(Archive), "kill", Point("sync", "*/data", skip=skip)))

    def test_a_store_that_has_replaced_another(self):
        node = self.new(FirstStart)
        node.perform()
        shutil.copytree(node.data / "store", node.data / "store.old")
        sync = node.machine.hold(Point("sync", "*/data"))
        removal = node.machine.hold(Point("remove", "*/store.old/*"))
        node.launch()
        harness.wait_until(lambda: sync.reached() or removal.reached(), "the start is held")
        self.assertFalse(removal.reached())
        sync.release()
        harness.wait_until(removal.reached, "the old store is removed")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
