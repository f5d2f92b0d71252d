#!/usr/bin/env python3
"""Operator commands from a malicious client."""

import subprocess
import sys
import unittest

from tests.clients import harness
from tests.hostile.hostile import unharmed


class Operators(unittest.TestCase):
    def test_debug_stops_nobody_unless_it_is_allowed(self):
        with harness.running("kvorum") as server, server.client() as client:
            with unharmed(server):
                for words in (("SLEEP", 3600), ("HELP",)) * 100:
                    with self.assertRaisesRegex(harness.ReplyError, "^ERR DEBUG command not all"):
                        client.call("DEBUG", *words)
        for allowed in ("local", "yes"):
            with harness.running("kvorum", "--server.enable-debug-command", allowed) as server:
                with server.client() as client:
                    self.assertEqual(client.call("DEBUG", "SLEEP", 0), "OK")

    def test_a_local_client_backs_up_anywhere_but_into_the_data(self):
        with harness.running("kvorum") as server:
            data, link = server.folder / "data", server.folder / "link"
            link.symlink_to(data)
            with server.client() as client:
                client.call("SET", "k", "v")
                for place in (data / "store/x", data / "wal/x", data / "x", link / "x"):
                    with self.assertRaisesRegex(harness.ReplyError, "inside the data of a node"):
                        client.call("RAFT", "BACKUP", place)
                self.assertEqual(client.call("RAFT", "BACKUP", server.folder / "any/x"), "OK")
                self.assertTrue((server.folder / "any/x/manifest").exists())
                self.assertEqual(client.call("RAFT", "BACKUP", "monday"), "OK")
            self.assertEqual((server.folder / "data-backups/monday").stat().st_mode & 0o777, 0o700)
            server.stop()
            server.start()
            with server.client() as client:
                self.assertEqual(client.call("GET", "k"), b"v")

    def test_backups_do_not_go_into_the_data(self):
        command = [harness.binary(), "--check-config", "--data-dir=d", "--node.backup-dir=d/b"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        self.assertIn("node.backup_dir (d/b) must be outside node.data_dir", done.stderr)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
