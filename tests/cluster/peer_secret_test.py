#!/usr/bin/env python3
"""The secret that a cluster without raft.secret generates: who needs it, and who can read it."""

import os
import stat
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster
from tests.cluster.peer import admits
from tests.cluster.recovery_test import backups_of, data_of, tool


def call(node, *command, login=("default", "pw")):
    with harness.Client(node.port, timeout=30) as client:
        client.call("AUTH", *login)
        return client.call(*command)


class GeneratedSecret(unittest.TestCase):
    def cluster(self, size):
        """Returns an open cluster whose members have all stored its secret, and that secret."""
        cluster = self.enterContext(Cluster(size, [], proxied=False))
        for node in cluster.nodes:
            file = data_of(node) / "secret"
            harness.wait_until(lambda: file.exists() and "agreed 1" in file.read_text(), "agreed")
            self.assertEqual(stat.S_IMODE(os.stat(file).st_mode), 0o600)
        (secret,) = {node.call("RAFT", "SECRET").decode() for node in cluster.nodes}
        return cluster, secret

    def write_through(self, node, value):
        def written():
            try:
                return call(node, "SET", "key", value)
            except (OSError, harness.ReplyError):
                return None

        harness.wait_until(written, f"node {node.name} writes")

    def test_users_close_the_peer_port_to_all_who_lack_it(self):
        cluster, secret = self.cluster(3)
        first, second, absent = cluster.nodes
        self.assertTrue(admits(first, ""))
        absent.kill()
        cluster.wait_leader()
        first.call("ACL", "SETUSER", "operator", "on", ">word", "~*", "&*", "+raft")
        first.call("ACL", "SETUSER", "default", ">pw")
        absent.launch()
        self.write_through(absent, "it has missed the password")
        for node in cluster.nodes:
            harness.wait_until(lambda: not admits(node, ""), "strangers are refused")
            self.assertFalse(admits(node, "a guess"))
            self.assertTrue(admits(node, secret))
        with self.assertRaisesRegex(harness.ReplyError, "^NOPERM"):
            call(first, "RAFT", "SECRET", login=("operator", "word"))

        second.kill()
        second.wipe()
        second.launch()
        harness.wait_until(lambda: "RAFT SECRET shows" in second.log(), "it says what it lacks")
        second.kill()
        second.extra = ["--raft.secret", call(first, "RAFT", "SECRET").decode()]
        second.launch()
        self.write_through(second, "it has brought the secret")
        harness.wait_until((data_of(second) / "secret").exists, "it keeps the secret")
        second.kill()
        second.extra = []
        second.launch()
        self.write_through(second, "it needs no option")

        call(first, "RAFT", "BACKUP", "monday")
        files = [path for path in backups_of(first).rglob("*") if path.is_file()]
        files += [*(data_of(first) / "wal").iterdir()]
        shown = [path.read_bytes() for path in files] + [call(first, "INFO", "everything")]
        shown += [(node.folder / "output").read_bytes() for node in cluster.nodes]
        self.assertFalse(any(secret.encode() in each for each in shown))

    def test_a_member_that_has_missed_the_password_does_not_show_the_secret(self):
        cluster, _ = self.cluster(3)
        first, second, absent = cluster.nodes
        absent.kill()
        cluster.wait_leader()
        first.call("ACL", "SETUSER", "default", ">pw")
        first.kill()
        second.kill()
        absent.extra = ["--server.request-timeout-ms", "500"]
        absent.start()
        harness.wait_until(lambda: b"\nloading:0" in absent.call("INFO"), "it has loaded")
        self.assertRaisesRegex(harness.ReplyError, "^CLUSTERDOWN", absent.call, "RAFT", "SECRET")

    def test_a_member_that_cannot_read_its_secret_closes_the_port(self):
        cluster, secret = self.cluster(3)
        node = cluster.nodes[-1]
        node.call("ACL", "SETUSER", "default", ">pw")
        node.stop()
        file = data_of(node) / "secret"
        file.write_text(file.read_text().replace("agreed", "agrees"))
        node.launch()
        harness.wait_until(lambda: "the peer port is closed" in node.log(), "it says so")
        self.assertFalse(admits(node, ""))
        node.kill()
        node.extra = ["--raft.secret", secret]
        node.launch()
        self.write_through(node, "it has brought the secret")

    def test_restarts_and_a_new_password_keep_the_cluster_together(self):
        cluster, _ = self.cluster(3)
        cluster.nodes[0].call("CONFIG", "SET", "requirepass", "pw")
        for node in cluster.nodes:
            node.kill()
            node.extra = ["--requirepass", "pw"]
            node.launch()
            self.write_through(node, "restarted")
            self.assertFalse(admits(node, ""))
        call(cluster.nodes[0], "CONFIG", "SET", "requirepass", "another")
        call(cluster.nodes[0], "CONFIG", "SET", "requirepass", "pw", login=("default", "another"))
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.launch()
        for node in cluster.nodes:
            self.write_through(node, "all were restarted")

    def test_a_survivor_keeps_it_and_a_copy_gets_its_own(self):
        cluster, secret = self.cluster(1)
        (node,) = cluster.nodes
        for flags, is_kept in ([], True), (["--detached"], False):
            node.stop()
            forced = tool("force-new-cluster", "--data-dir", data_of(node), "--yes", *flags)
            self.assertEqual(forced.returncode, 0, forced.stderr)
            self.assertEqual(node.start().call("RAFT", "SECRET").decode() == secret, is_kept)
        node.call("CONFIG", "SET", "raft.secret", "chosen by the operator")
        self.assertRaisesRegex(harness.ReplyError, "never shown", node.call, "RAFT", "SECRET")


if __name__ == "__main__":
    sys.exit(unittest.main())
