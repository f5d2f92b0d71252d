#!/usr/bin/env python3
"""What each release has stored opens whole, and its log replays with the same results: before the
feature level rises, after it, and on a member that gets it in a snapshot. make_folders.py describes
the archives."""

import json
import subprocess
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster
from tests.cluster.releases import writes
from tests.cluster.releases.content import OPTIONS
from tests.cluster.releases.stored import (
    RELEASES,
    StoredCase,
    raise_level,
    releases_from,
    restored,
    unpack,
)
from tests.cluster.upgrade_test import HOLD, LEVEL, refusal, wait_level


class Releases(StoredCase):
    def at_level_9(self, *arguments):
        """The node is not started yet."""
        server = self.new_server(*arguments)
        unpack("394bd693", "flushed", server.folder)
        (server.folder / "flushed").rename(server.folder / "data")
        return server

    def test_more_than_sixteen_databases_wait_for_the_level(self):
        server = self.at_level_9("--databases", "32").start()
        with server.client() as client:
            client.call("SET", "moved", 1)
            self.assertIn("need feature level 10", refusal(client, "SELECT", 16))
            self.assertIn("out of range", refusal(client, "MOVE", "moved", 16))
            raise_level(client)
            self.assertEqual(client.call("MOVE", "moved", 16), 1)
        with server.restart().client() as client:
            self.assertEqual(client.pipeline([("SELECT", 16), ("DBSIZE",)]), ["OK", 1])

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

    def test_newer_options_and_commands_wait_for_their_level(self):
        server = self.new_server()
        unpack("86fee3a", "flushed", server.folder)
        (server.folder / "flushed").rename(server.folder / "data")
        errors = {
            "SET k v IFNE w": "syntax error",
            "SET k v IFDNE 0123456789abcdef": "syntax error",
            "BITOP ONE k k": "syntax error",
            "HSETEX h NX FIELDS 1 f v": "syntax error",
            "HSETEX h EX 9 FNX FIELDS 1 f v": "syntax error",
            "HSETEX h FIELDS 1 f v EX 9": "must match",
            "ZSCAN z 0 NOSCORES": "syntax error",
            "DIGEST k": "Unknown Redis command",
            "DELEX k": "Unknown Redis command",
            "MSETEX 1 k 1": "Unknown Redis command",
            "INCREX k": "Unknown Redis command",
        }
        in_script = ("EVAL", "return redis.call(unpack(ARGV))", 0)
        with server.start().client() as client:
            client.call("ZADD", "z", 1, "member")
            for command, error in errors.items():
                with self.assertRaisesRegex(harness.ReplyError, error):
                    client.call(*in_script, *command.split())
            raise_level(client)
            for command in errors:
                client.call(*in_script, *command.split())

    def test_database_rules_and_authors_stay_out_of_the_log_until_their_level(self):
        server = self.at_level_9()
        users, audit = server.folder / "users", server.folder / "audit"
        users.write_text("user limited db=1")
        server.arguments += ["--acl.file", users, "--audit.file", audit, "--audit.prefixes", "a/"]
        changes = [("ACL", "SETUSER", "u", rule) for rule in ("db=1", "ALLDBS", "(~* resetdbs)")]
        changes.append(("ACL", "LOAD"))
        with server.start().client() as client:
            for reply in client.pipeline(changes):
                self.assertIn("need feature level 10", str(reply))
            client.call("SET", "a/early", 1)
            raise_level(client)
            self.assertEqual(client.pipeline([("SET", "a/late", 1), *changes]), ["OK"] * 5)
        server.stop()
        lines = [json.loads(line) for line in audit.read_text().splitlines()]
        self.assertEqual([line.get("user") for line in lines if "key" in line], [None, "default"])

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
