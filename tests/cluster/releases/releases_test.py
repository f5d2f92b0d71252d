#!/usr/bin/env python3
"""What each release has stored opens whole, and its log replays with the same results: at the
floor, at the highest feature level, and on a member that gets it in a snapshot. make_folders.py
describes the archives."""

import subprocess
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster
from tests.cluster.releases import writes
from tests.cluster.releases.content import OPTIONS
from tests.cluster.releases.stored import RELEASES, StoredCase, releases_from, restored, unpack
from tests.cluster.upgrade_test import HOLD, LEVEL, wait_level


class Releases(StoredCase):
    def test_a_killed_node_has_what_it_had(self):
        for release in RELEASES:
            for name in ("kept", "flushed"):
                with self.subTest(release=release, folder=name):
                    server = self.new_server()
                    level, expected = unpack(release, name, server.folder)
                    (server.folder / name).rename(server.folder / "data")
                    self.check_upgrade(server, level, expected)

    def test_a_node_that_was_killed_during_a_copy_has_what_it_had(self):
        for release in releases_from(9):
            with self.subTest(release=release):
                server = self.new_server()
                level, expected = unpack(release, "copying", server.folder)
                data = (server.folder / "copying").rename(server.folder / "data")
                subprocess.run([harness.binary(), "check", data], check=True)
                if level == 9:  # later releases unlink this file at once
                    self.assertTrue((data / "store/WiredTiger.backup").exists())
                self.check_upgrade(server, level, expected)

    def test_a_backup_has_what_the_node_had(self):
        for release in RELEASES:
            with self.subTest(release=release):
                server = self.new_server()
                level, expected = unpack(release, "backup", server.folder)
                backup, data = server.folder / "backup", server.folder / "data"
                restore = [harness.binary(), "restore", backup, "--data-dir", data]
                subprocess.run(restore, check=True, capture_output=True)
                self.check_upgrade(server, level, restored(expected))

    def test_members_agree_on_keys_that_look_qualified(self):
        with Cluster(0, [*OPTIONS, *HOLD], proxied=False) as cluster:
            first = cluster.add_node()
            unpack("b9e1e32", "kept", first.folder)
            (first.folder / "kept").rename(first.folder / "data")
            first.start()
            cluster.join()
            cluster.join()
            cluster.wait_voters(3)
            with cluster.nodes[1].client() as client:
                before = client.call("MGET", *writes.MARKED)
                for key in writes.MARKED:
                    writes.transaction(client, key, ("APPEND", key, "!"))
            for node in cluster.nodes:
                node.call("CONFIG", "SET", "raft.hold_feature_level", "no")
            for node in cluster.nodes:
                with node.client() as client:
                    wait_level(client, LEVEL)
                    after = client.call("MGET", *writes.MARKED)
                    self.assertEqual(after, [value + b"!" for value in before])
            self.assertEqual(cluster.differences(), [])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
