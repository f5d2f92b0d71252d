#!/usr/bin/env python3
"""`kvorum backup`."""

import pathlib
import re
import shutil
import subprocess
import unittest

from tests.clients import harness
from tests.maintenance.node_case import WAIT_SECONDS, NodeCase, flip


class Backup(NodeCase):
    def command(self, *flags):
        return [harness.binary(), "backup", "--nodes", f"127.0.0.1:{self.node.port}", *flags]

    def take(self, *flags):
        return pathlib.Path(re.match("verified (.*):", self.program(*self.command(*flags)))[1])

    def folders(self):
        return {path for path in self.backups.iterdir() if path.is_dir()}

    def test_it_removes_only_its_own_oldest_backups(self):
        self.call("RAFT", "BACKUP", "auto-manual")
        daily, first, second, third = self.take("--name", "daily"), *(self.take() for _ in "123")
        copy = shutil.copytree(first, self.backups / "auto-copy")
        (second / "notes").touch()
        fourth = self.take("--keep", 2, "--dir", self.backups)
        kept = {self.backups / "auto-manual", daily, copy, second, third, fourth}
        self.assertEqual(self.folders(), kept)
        self.assertEqual(list(second.iterdir()), [second / "notes"])
        restored = self.node.folder / "restored"
        self.program(harness.binary(), "restore", fourth, "--data-dir", restored)

    def test_a_damaged_or_emptied_node_displaces_no_backup(self):
        self.call("SET", "key", "precious")
        good = self.take()
        table = self.data / "store/keys.wt"
        flip(table, table.read_bytes().index(b"precious"))
        self.assertIn("damaged", self.program(*self.command("--keep", 1), status=1))
        self.assertEqual(self.folders(), {good})
        self.node.kill()
        shutil.rmtree(self.data)
        self.node.start()
        empty = self.take("--keep", 1)
        self.assertEqual(self.folders(), {good, empty})

    def test_a_wrong_folder_ends_the_schedule_and_is_not_written(self):
        other = self.node.folder / "other"
        output = self.program(*self.command("--dir", other, "--every", "1s"), status=1)
        self.assertIn("--dir", output)
        self.assertFalse(other.exists())

    def test_the_schedule_survives_a_restart_of_the_node(self):
        output = self.node.folder / "schedule"
        with open(output, "w") as file:
            command = self.command("--every", "300ms", "--keep", "1")
            schedule = self.enterContext(subprocess.Popen(command, stdout=file, stderr=file))
        self.addCleanup(schedule.kill)

        def wait_for(text):
            harness.wait_until(lambda: text in output.read_text(), text, WAIT_SECONDS, 0.02)

        wait_for("0 keys")
        self.node.kill()
        wait_for("kvorum: ")
        self.node.start()
        self.call("SET", "key", "value")
        wait_for("1 keys")
        schedule.terminate()
        self.assertEqual(schedule.wait(WAIT_SECONDS), 0)
        self.assertEqual(len(list(self.backups.glob("*/receipt"))), 1)


if __name__ == "__main__":
    unittest.main()
