#!/usr/bin/env python3
"""Files of an archive disappear or change. The archiver tells, and makes it restorable again."""

import os
import shutil
import unittest

from tests.clients import harness
from tests.maintenance.archive_case import status_of
from tests.maintenance.archive_test import OneNode
from tests.maintenance.node_case import flip

DAMAGED = "the archive is damaged"


def newest_base(strand):
    return max(strand.glob("base-*"))


def newest_log(strand):
    return max(strand.glob("*.log"))


def remove(path):
    """In one step, because the archiver may be adding files."""
    shutil.rmtree(path.rename(path.with_name("leaving")))


def empty_archive(strand):
    (strand.parent / "archive.lock").unlink()
    remove(strand)


FAULTS = {
    "base gone": lambda strand: remove(newest_base(strand)),
    "manifest gone": lambda strand: (newest_base(strand) / "manifest").unlink(),
    "table gone": lambda strand: (newest_base(strand) / "store/keys.wt").unlink(),
    "table cut": lambda strand: os.truncate(newest_base(strand) / "store/keys.wt", 100),
    "table changed": lambda strand: flip(newest_base(strand) / "store/keys.wt", 100),
    "log gone": lambda strand: newest_log(strand).unlink(),
    "log cut": lambda strand: os.truncate(newest_log(strand), 10),
    "log changed": lambda strand: flip(newest_log(strand), 10),
    "folder emptied": empty_archive,
}


class Repair(OneNode):
    def setUp(self):
        super().setUp()
        self.start_node()

    def damage_time(self):
        return self.metric("damage_timestamp_seconds")

    def begin(self, name):
        """A new archive, of which the node knows."""
        self.archive = self.folder / name
        if self.lag() is not None:
            self.call("RAFT", "ARCHIVE", "FORGET", "auto")
            harness.wait_until(lambda: self.lag() is None, "the archive is forgotten", pause=0.02)
        running = self.start_and_report()
        self.set("before")
        self.assertEqual(self.damage_time(), 0)
        return running

    def expect_repair(self, running, bases):
        running.wait_for(DAMAGED).wait_for("verified", bases)
        harness.wait_until(self.damage_time, "the metric shows the damage", pause=0.02)
        self.set("after")
        running.stop()
        self.assertEqual(self.restored_value("key"), b"after")

    def add_base(self, *flags):
        running = self.start("--every", "1s", *flags).wait_for("verified")
        running.stop()
        return running

    def test_while_the_archiver_runs(self):
        for name, fault in FAULTS.items():
            with self.subTest(name):
                running = self.begin(name)
                fault(*self.strands())
                self.expect_repair(running, 2)

    def test_at_its_start(self):
        for name, fault in FAULTS.items():
            with self.subTest(name):
                self.begin(name).stop()
                fault(*self.strands())
                self.kvorum("check", self.archive, status=2 if fault is empty_archive else 1)
                self.expect_repair(self.start(), 1)

    def test_a_kill_before_the_first_base_is_named_as_a_cause(self):
        cluster = status_of(self.node, "cluster")
        # A node sends only one base backup at a time.
        handle = self.call("RAFT", "ARCHIVE", "BASE", cluster, 0)[0]
        self.start().wait_for("no base backup was taken").kill()
        self.call("RAFT", "ARCHIVE", "DONE", handle)
        self.expect_repair(self.start().wait_for("ended before it had taken the first"), 1)

    def test_a_log_file_in_the_middle(self):
        running = self.begin("archive")
        self.write_mib(38)
        self.set("before")
        (strand,) = self.strands()
        sorted(strand.glob("*.log"))[-2].unlink()
        self.expect_repair(running, 2)
        self.assertIn("lacks the entries", self.kvorum("check", self.archive, status=1))
        remove(strand)
        self.kvorum("check", self.archive)

    def test_a_damaged_base_displaces_no_intact_one(self):
        self.add_base()
        self.add_base()
        (strand,) = self.strands()
        intact, *others = sorted(strand.glob("base-*"))
        for base in others:
            (base / "store/keys.wt").unlink()
        self.expect_repair(self.start("--keep", "2"), 1)
        self.assertTrue(intact.exists())
        self.assertIn("still restores", self.kvorum("check", self.archive, status=1))
        self.add_base("--keep", "1")
        self.kvorum("check", self.archive)

    def test_repairs_do_not_shorten_the_history(self):
        running = self.start("--keep", "2").wait_for("verified")
        (strand,) = self.strands()
        table = newest_base(strand) / "store/keys.wt"
        first = table
        for count in (2, 3, 4):
            hidden = table.rename(self.folder / "hidden")
            running.wait_for("verified", count)
            hidden.rename(table)
            table = newest_base(strand) / "store/keys.wt"
        running.stop()
        self.assertTrue(first.exists())

    def test_retention_and_restarts_are_no_damage(self):
        for _ in range(2):
            running = self.start("--every", "300ms", "--keep", "1")
            harness.wait_until(
                lambda: self.set("more") and running.output().count("removed") >= 4,
                "old bases are removed",
                pause=0.02,
            )
            running.stop()
            self.assertNotIn(DAMAGED, running.output())

    def start_with_failed_reads(self, path, count, *flags):
        """In each thread, the first `count` reads of the file fail."""
        harness.require_program("strace")
        fault = f"inject=pread64:error=EIO:when=1..{count}"
        wrapper = ["strace", "-DfqqZ", "-P", path, "-e", "trace=pread64", "-e", fault]
        return self.archiver([self.node], *flags, wrapper=wrapper).wait_for("INJECTED")

    def test_one_failed_read_is_no_damage(self):
        self.begin("archive").stop()
        (strand,) = self.strands()
        for find in (newest_log, lambda strand: newest_base(strand) / "store/keys.wt"):
            running = self.start_with_failed_reads(find(strand), 1, "--every", "1s")
            running.wait_for("verified").kill()
            self.assertNotIn(DAMAGED, running.output())
            self.assertEqual(self.strands(), [strand])

    def test_a_file_counts_again_once_it_can_be_read(self):
        self.begin("archive").stop()
        (strand,) = self.strands()
        # This transfer keeps the archiver from taking a new base backup.
        handle = self.call("RAFT", "ARCHIVE", "BASE", strand.name.split("-", 2)[2], 0)[0]
        running = self.start_with_failed_reads(newest_base(strand) / "store/keys.wt", 2)
        running.wait_for(DAMAGED)

        def lag():
            self.call("RAFT", "ARCHIVE", "FILE", handle, 0, 0)
            return self.lag()

        harness.wait_until(lambda: lag() >= 3, "the lag grows", pause=0.02)
        harness.wait_until(lambda: lag() < 3, "the end can be restored again", pause=0.02)
        self.assertNotIn("verified", running.output())

    def test_the_lag_grows_until_there_is_a_new_base(self):
        running = self.begin("archive")
        (strand,) = self.strands()
        cluster = strand.name.split("-", 2)[2]
        # A node sends only one base backup at a time.
        handle = self.call("RAFT", "ARCHIVE", "BASE", cluster, 0)[0]
        remove(newest_base(strand))
        harness.wait_until(
            lambda: self.call("RAFT", "ARCHIVE", "FILE", handle, 0, 0) and self.lag() >= 3,
            "the lag grows",
            pause=0.02,
        )
        self.call("RAFT", "ARCHIVE", "DONE", handle)
        self.expect_repair(running, 2)


if __name__ == "__main__":
    unittest.main()
