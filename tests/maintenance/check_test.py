#!/usr/bin/env python3
"""`kvorum check`, and whatever else promises to leave a data folder as it is. Every run is also
checked for changes to the files."""

import re
import subprocess
import unittest

from tests.clients import harness
from tests.maintenance.node_case import NodeCase, flip

SECTOR_BYTES = 512


class Check(NodeCase):
    def setUp(self):
        super().setUp()
        self.call("SET", "greeting", "checkpointed", "EX", 100000)
        self.call("XADD", "events", "*", "field", "checkpointed")
        self.call("RAFT", "BACKUP", "copy")
        with self.connect() as client:
            client.call("SELECT", 3)
            client.call("SET", "last", "x" * 2000)
        self.segment = next(self.data.glob("wal/*.wal"))

    def crash(self):
        self.node.kill()
        self.node.ended = True

    def files(self):
        return {
            path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes())
            for path in self.node.folder.rglob("*")
            if "reserve" not in path.name
        }

    def check(self, *arguments, status=0):
        before = self.files()
        output = self.program(harness.binary(), "check", *arguments, status=status)
        self.assertTrue(self.files() == before, "files were changed")
        return output

    def test_a_shortage_of_its_own_is_no_damage(self):
        self.crash()
        statuses = set()
        for files in range(4, 40, 3):
            # LeakSanitizer itself needs file descriptors.
            command = ["env", "LSAN_OPTIONS=detect_leaks=0", "prlimit", f"--nofile={files}"]
            command += [harness.binary(), "check", self.data]
            ran = subprocess.run(command, capture_output=True, text=True)
            self.assertNotIn("damaged", (ran.stdout + ran.stderr).lower(), files)
            statuses.add(ran.returncode)
        self.assertEqual(statuses, {0, 2})

    def test_metadata_that_a_node_cannot_open_is_not_called_gone(self):
        self.crash()
        turtle = self.data / "store/WiredTiger.turtle"
        turtle.unlink()
        turtle.symlink_to(turtle.name)  # unlike permissions, this also stops root
        flags = ("--data-dir", self.data, "--port", harness.free_port())
        output = self.program(harness.binary(), *flags, status=1)
        self.assertIn(f"could not read {turtle}", output)
        self.assertNotIn("damaged", output)

    def test_it_refuses_a_running_node_and_prints_a_crashed_one(self):
        for folder in (self.data, self.data / "wal", self.data / "store"):
            self.assertIn("in use", self.program(harness.binary(), "check", folder, status=2))
        self.crash()
        output = self.check(self.data, "--entries", "--keys")
        self.assertIn("db 0 string greeting = checkpointed, expires 2", output)
        self.assertRegex(output, r"db 3: SET last x+\.\.\. \(2000 bytes\)")
        self.assertNotIn("SET", self.check(self.data / "wal", "--from", 1000))
        for folder in (self.data / "store", self.backups / "copy", self.backups / "copy/store"):
            self.assertIn("db 0 stream events", self.check(folder, "--keys"))
        self.check(self.backups, status=2)

    def test_it_does_not_count_flushed_keys_that_await_their_removal(self):
        self.call("EVAL", "for i = 1, 100000 do redis.call('SET', i, i) end", 0)
        self.call("FLUSHDB", "ASYNC")
        self.crash()
        self.assertEqual(re.findall(r"(\d+) keys", self.check(self.data))[-1], "1")

    def test_it_finds_a_flipped_bit_in_each_kind_of_file(self):
        self.crash()
        backup = self.backups / "copy"
        for folder, name, text in [
            (self.data, "identity", b"node"),
            (self.data, "run", b"number"),
            (self.data, "session", b" "),
            (self.data, "promise", b"ms"),
            (self.data, self.segment, b"kvorumWL"),
            (self.data, self.segment, b"last"),
            (self.data, "store/keys.wt", b"checkpointed"),
            (self.data, "store/elements.wt", b"checkpointed"),
            (self.data, "store/WiredTiger.wt", b"keys.wt"),
            (self.data, "store/WiredTiger.turtle", b"file:WiredTiger.wt"),
            (backup, "manifest", b"revision"),
            (backup, "store/WiredTiger.backup", b"keys.wt"),
            (backup / "store", "history.wt", b"greeting"),
        ]:
            with self.subTest(name=name, text=text):
                path = folder / name
                original = path.read_bytes()
                # Everywhere, because some copies may be in pages that are no longer used.
                path.write_bytes(original.replace(text, bytes([text[0] ^ 1]) + text[1:]))
                try:
                    self.assertIn("DAMAGED", self.check(folder, status=1))
                finally:
                    path.write_bytes(original)

    def test_a_torn_tail_is_not_damage_but_missing_files_are(self):
        self.crash()
        log = self.segment.read_bytes()
        torn_at = log.rindex(b"xxxxxxxx") // SECTOR_BYTES * SECTOR_BYTES
        self.segment.write_bytes(log[:torn_at].ljust(len(log), b"\0"))
        self.assertIn("torn tail", self.check(self.data))
        flip(self.segment, log.index(b"events"))
        self.assertIn("SET greeting", self.check(self.data, "--entries", status=1))
        self.segment.unlink()
        (self.data / "store/elements.wt").unlink()
        output = self.check(self.data, status=1)
        self.assertIn("log: DAMAGED", output)
        self.assertIn("store: DAMAGED", output)
        (self.backups / "copy/manifest").unlink()
        self.assertIn("incomplete", self.check(self.backups / "copy", status=1))

    def check_refusal(self, command):
        def stored():
            parts = (self.data / "store", self.data / "wal", self.data / "redo")
            files = self.files()
            return {path: files[path] for path in files if any(map(path.is_relative_to, parts))}

        before = stored()
        self.assertRegex(self.program(*command, status=1), "[Nn]othing was changed")
        self.assertTrue(stored() == before, "files were changed")

    def test_a_start_that_is_refused_changes_nothing(self):
        self.crash()
        for part in (self.data / "store", self.data / "wal"):
            aside = part.rename(self.node.folder / "aside")
            self.check_refusal(self.node.command())
            aside.rename(part)
        place = self.segment.read_bytes().index(b"kvorumWL") + 20
        flip(self.segment, place)
        self.check_refusal(self.node.command())
        flip(self.segment, place)
        self.node.start()
        self.assertEqual(self.call("GET", "greeting"), b"checkpointed")

    def test_the_preview_of_a_new_cluster_changes_nothing(self):
        self.crash()
        self.check_refusal([harness.binary(), "force-new-cluster", "--data-dir", self.data])


if __name__ == "__main__":
    unittest.main()
