#!/usr/bin/env python3
"""`kvorum backup --stdout`, and `restore` and `check` of its stream."""

import gzip
import os
import pathlib
import pty
import re
import subprocess
import time
import unittest

from tests.clients import harness
from tests.maintenance.archive_case import WAIT_SECONDS, call, status_of
from tests.maintenance.archive_test import OneNode
from tests.maintenance.node_case import flip


def frame_offsets(stream):
    offset = stream.index(b"\n") + 1
    while offset < len(stream):
        yield offset
        offset += 8 + int.from_bytes(stream[offset:][:4], "little")


def peak_mib(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10


class StreamCase(OneNode):
    def setUp(self):
        super().setUp()
        self.start_node()
        self.call("SET", "key", "precious")
        self.backup = ("backup", "--stdout", "--nodes", f"127.0.0.1:{self.node.port}")
        self.target = self.folder / "new/data"
        self.restore = ("restore", "-", "--data-dir", self.target)

    def spawn(self, *words, **files):
        files = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE) | files
        process = subprocess.Popen([harness.binary(), *map(str, words)], **files)
        self.addCleanup(self.enterContext(process).kill)
        return process

    def run_with(self, stream, *words, status=0, **files):
        """Returns the output and the messages."""
        process = self.spawn(*words, **files)
        output, messages = process.communicate(stream, WAIT_SECONDS)
        self.assertEqual(process.returncode, status, messages)
        return output, messages.decode()

    def take(self):
        return self.run_with(b"", *self.backup)[0]

    def fill_mib(self, count):
        for number in range(count):
            self.call("SET", number, os.urandom(1 << 20))

    def expect_refusal(self, stream, reason, check_status=1):
        self.assertIn(reason, self.run_with(stream, *self.restore, status=1)[1])
        self.assertFalse(self.target.parent.exists())
        self.run_with(stream, "check", "-", status=check_status)


class Streams(StreamCase):
    def test_from_the_first_node_that_answers_with_the_rights_of_an_archiver(self):
        self.call("ACL", "SETUSER", "saver", "on", ">secret", "+raft|archive", "%R~*")
        self.call("ACL", "SETUSER", "other", "on", ">secret", "+raft|archive", "~a*")
        (password := self.folder / "password").write_text("secret")
        nodes = f"127.0.0.1:{harness.free_port()},{self.backup[-1]}"
        words = (*self.backup[:-1], nodes, "--password-file", password, "--user")
        self.assertIn("NOPERM", self.run_with(b"", *words, "other", status=1)[1])
        with open(path := self.folder / "stream", "wb") as file:
            self.assertIn("1 keys", self.run_with(b"", *words, "saver", stdout=file)[1])
        self.assertIn("is intact", self.kvorum("check", path))
        self.assertEqual(self.restored_value("key", source=path), b"precious")
        self.assertEqual(list(self.node.folder.glob("data-backups/*")), [])
        self.assertIsNone(self.lag())

    def test_a_cut_or_damaged_stream_changes_nothing(self):
        stream = self.take()
        for end in (0, 9, *frame_offsets(stream), len(stream) // 2, len(stream) - 1):
            self.expect_refusal(stream[:end], "cut off")
        self.expect_refusal(stream.replace(b"precious", b"precioux"), "checksum")
        self.expect_refusal(stream + b"\n", "other data")
        self.expect_refusal(gzip.compress(stream), "Decompress", 2)
        self.expect_refusal(stream.replace(b"\n", b"\r\n"), "binary", 2)
        self.expect_refusal(b"age-encryption.org/v1\n-> X25519", "decrypt", 2)
        self.target.mkdir(0o755, parents=True)
        mode = self.target.stat().st_mode
        self.run_with(stream[:-1], *self.restore, status=1)
        self.assertEqual((list(self.target.iterdir()), self.target.stat().st_mode), ([], mode))
        self.run_with(stream, *self.restore)
        self.assertIn("not empty", self.run_with(stream[:-1], *self.restore, status=1)[1])
        self.assertIn("key = precious", self.kvorum("check", self.target, "--keys"))

    def test_a_killed_restore_starts_no_node_and_can_be_repeated(self):
        stream = self.take()
        for end, name in ((len(stream) // 2, "*.wt"), (-1, "WiredTiger.backup")):
            restoring = self.spawn(*self.restore)
            restoring.stdin.write(stream[:end])
            restoring.stdin.flush()
            harness.wait_until(
                lambda: any(self.target.glob(f"store/{name}")), f"{name} is restored", pause=0.02
            )
            restoring.kill()
            restoring.wait()
            start = ("--data-dir", self.target, "--port", harness.free_port())
            self.assertIn("interrupted", self.kvorum(*start, status=1))
        self.run_with(stream, *self.restore)
        self.assertIn("key = precious", self.kvorum("check", self.target, "--keys"))

    def test_a_damaged_store_gives_no_whole_stream(self):
        self.take()
        table = self.node.folder / "data/store/keys.wt"
        flip(table, table.read_bytes().index(b"precious"))
        stream, messages = self.run_with(b"", *self.backup, status=1)
        self.assertIn("damaged", messages)
        self.expect_refusal(stream, "cut off")

    def test_a_node_that_restarts_gives_no_whole_stream(self):
        self.fill_mib(4)
        sending = self.spawn(*self.backup)
        stream = sending.stdout.read(1)
        self.node.kill()
        self.node.start()
        self.expect_refusal(stream + sending.stdout.read(), "cut off")
        self.assertEqual(sending.wait(WAIT_SECONDS), 1)

    def test_a_failed_output_frees_the_node(self):
        with open("/dev/full", "wb") as full:
            self.assertIn("No space", self.run_with(b"", *self.backup, status=1, stdout=full)[1])
        self.assertNotIn("waiting", self.run_with(b"", *self.backup)[1])

    def test_it_waits_for_another_transfer(self):
        handle = self.call("RAFT", "ARCHIVE", "BASE", status_of(self.node, "cluster"), 0)[0]
        sending = self.spawn(*self.backup)
        self.assertIn(b"waiting", sending.stderr.readline())
        self.call("RAFT", "ARCHIVE", "DONE", handle)
        self.run_with(sending.stdout.read(), "check", "-")

    def test_wrong_command_lines(self):
        for flags in (("--keep", 1), ("--every", "1h"), ("--archive", self.archive)):
            self.assertIn("omit", self.kvorum(*self.backup, *flags, status=2))
        _, terminal = (self.enterContext(open(end, "rb")) for end in pty.openpty())
        self.assertIn("terminal", self.run_with(b"", *self.backup, status=2, stdout=terminal)[1])
        self.assertIn("terminal", self.run_with(None, *self.restore, status=1, stdin=terminal)[1])
        self.assertIn("--archive", self.run_with(b"", *self.restore, "--until", 1, status=1)[1])
        self.assertIn("restore", self.run_with(b"", "check", "-", "--keys", status=2)[1])


class LongStreams(StreamCase):
    def test_memory_does_not_grow(self):
        self.fill_mib(200)
        sending, restoring = self.spawn(*self.backup), self.spawn(*self.restore)
        peaks = []
        for mib in (30, 160):
            restoring.stdin.write(sending.stdout.read(mib << 20))
            peaks.append(peak_mib(sending) + peak_mib(restoring))
        self.assertLess(peaks[1] - peaks[0], 24)
        self.assertIn(b"restored 201 keys", restoring.communicate(sending.stdout.read())[0])

    def test_a_pause_of_the_reader_outlasts_the_idle_limit_of_the_node(self):
        self.fill_mib(6)
        sending = self.spawn(*self.backup)
        stream = sending.stdout.read(1)
        end = time.monotonic() + 14
        while time.monotonic() < end:
            self.call("SET", "key", os.urandom(8))
            self.call("RAFT", "SNAPSHOT")
        (path := self.folder / "stream").write_bytes(stream + sending.stdout.read())
        with self.restored(source=path) as node:
            self.assertEqual(call(node, "GET", "key"), b"precious")


if __name__ == "__main__":
    unittest.main()
