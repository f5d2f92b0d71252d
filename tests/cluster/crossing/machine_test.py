#!/usr/bin/env python3
"""The simulated machine and the ledger, without a server."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.clients import harness
from tests.cluster.crossing.ledger import Ledger, Write
from tests.cluster.crossing.machine import Machine, Point
from tests.cluster.nodes import WAIT_SECONDS, with_faults

PRELUDE = """
import os, threading
def at(name): return os.path.abspath(name)
def file(name, flags=0): return os.open(at(name), os.O_WRONLY | os.O_CREAT | flags)
def put(name, data, offset=0): os.pwrite(file(name), data, offset)
def sync(name): os.fdatasync(os.open(name, os.O_RDONLY))
"""
OLD = {"a": b"old"}
# A program that finds OLD, and the files after a power cut.
CUTS = {
    "put('a', b'longer'); put('a', b'x', 1)": OLD,
    "put('a', b'new'); sync('a'); put('a', b'later', 2)": {"a": b"new"},
    "put('a', b'new'); sync('.')": OLD,
    "os.write(file('a', os.O_APPEND), b'more')": OLD,
    "file('a', os.O_TRUNC)": OLD,
    "os.ftruncate(file('a'), 1)": OLD,
    "os.ftruncate(file('a'), 1); sync('a')": {"a": b"o"},
    "put('b', b'new'); sync('b')": OLD,
    "put('b', b'new'); sync('.')": OLD | {"b": b""},
    "os.unlink('a')": OLD,
    "os.unlink('a'); sync('.')": {},
    "put('b', b'new'); sync('b'); os.rename('b', 'a')": OLD,
    "put('b', b'new'); os.rename('b', 'a'); sync('.')": {"a": b""},
    "put('b', b'new'); sync('b'); os.rename('b', 'a'); sync('.')": {"a": b"new"},
    "os.mkdir('d'); file('d/b'); sync('d')": OLD,
    "os.mkdir('d'); file('d/b'); sync('d'); sync('.'); os.rename('d', 'e')": OLD | {"d/b": b""},
}


class Machines(unittest.TestCase):
    def setUp(self):
        self.machine = Machine(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))
        (self.machine.disk / "a").write_bytes(OLD["a"])
        self.machine.keep_journal()

    def start(self, program):
        command = with_faults([sys.executable, "-Sc", PRELUDE + program], [self.machine])
        pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
        process = self.enterContext(subprocess.Popen(command, cwd=self.machine.disk, **pipes))
        self.addCleanup(process.kill)
        return process

    def errors_of(self, process):
        return process.communicate(timeout=WAIT_SECONDS)[1].decode()

    def files(self):
        paths = filter(pathlib.Path.is_file, self.machine.disk.rglob("*"))
        return {str(path.relative_to(self.machine.disk)): path.read_bytes() for path in paths}

    def check_cut(self, expected):
        self.machine.drop_unsynced()
        self.assertEqual(self.files(), expected)

    def test_a_power_cut_leaves_what_was_synced(self):
        for program, expected in CUTS.items():
            with self.subTest(program):
                self.setUp()
                self.assertEqual(self.errors_of(self.start(program)), "")
                self.check_cut(expected)

    def test_a_restart_makes_nothing_durable(self):
        for program in ("put('a', b'new'); file('b')", "pass"):
            self.assertEqual(self.errors_of(self.start(program)), "")
        self.check_cut(OLD)

    def test_an_unfinished_sync_covers_nothing(self):
        rule = self.machine.hold(Point("sync"))
        process = self.start("put('a', b'new'); sync('a')")
        harness.wait_until(rule.reached, "the sync is held")
        process.kill()
        process.wait()
        self.check_cut(OLD)

    def test_a_sync_covers_nothing_after_its_start(self):
        rule = self.machine.hold(Point("sync"))
        later = "threading.Thread(target=lambda: put('a', os.read(0, 3))).start()"
        process = self.start(f"put('a', b'one'); {later}; sync('a')")
        harness.wait_until(rule.reached, "the sync is held")
        process.stdin.raw.write(b"two")
        harness.wait_until(lambda: self.files() == {"a": b"two"}, "the second write is done")
        rule.release()
        self.assertEqual(self.errors_of(process), "")
        self.check_cut({"a": b"one"})

    def test_only_the_chosen_call_is_held(self):
        other_thread = self.machine.hold(Point("write", thread="other"))
        rule = self.machine.hold(Point("write", "*/b", skip=1))
        process = self.start("put('b', b'1'); put('a', b'new'); put('b', b'2')")
        harness.wait_until(rule.reached, "the write is held")
        self.assertEqual(self.files(), {"a": b"new", "b": b"1"})
        rule.release()
        self.assertEqual(self.errors_of(process), "")
        self.assertEqual(self.files()["b"], b"2")
        self.assertFalse(other_thread.reached())

    def test_one_rule_counts_several_kinds_of_calls(self):
        rule = self.machine.hold(Point("@(create|remove)", skip=3))
        self.start("os.mkdir(at('d')); file('d/b'); os.unlink(at('a')); os.unlink(at('d/b'))")
        harness.wait_until(rule.reached, "the second removal is held")
        self.assertEqual(self.files(), {"d/b": b""})

    def test_files_on_a_full_disk_change_but_do_not_grow(self):
        self.machine.fill()
        program = "assert os.statvfs(at('.')).f_bavail == 0; put('a', b'new'); put('a', b'x', 3)"
        self.assertIn("No space left", self.errors_of(self.start(program)))
        self.assertEqual(self.files(), {"a": b"new"})


class Ledgers(unittest.TestCase):
    def test_each_kind_of_error_is_found(self):
        ledger = Ledger()
        ledger.flush = Write({}, began=3, acknowledged=4)
        ledger.writes = [
            Write({"flushed": b"v"}, began=1, acknowledged=2),
            Write({"racing": b"v"}, began=2, acknowledged=5),
            Write({"kept": b"v"}, began=5, acknowledged=6),
            Write({"refused": b"v"}, began=5, refused=True),
            Write({"one": b"v", "two": b"v"}, began=5),
        ]
        for keys, count in {
            "kept": 0,
            "kept racing one two": 0,
            "": 1,
            "kept flushed": 1,
            "kept refused": 1,
            "kept one": 1,
        }.items():
            found = dict.fromkeys(keys.split(), b"v")
            self.assertEqual(len(ledger.faults(found, 7, 7)), count, keys)
        self.assertEqual(ledger.faults({"kept": b"vv"}, 7, 7), ["kept has a wrong value"])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
