#!/usr/bin/env python3
"""A backup has every write that was acknowledged before it began, or it fails. Only STALE and
--allow-stale copy a node that cannot confirm this."""

import pathlib
import shutil
import socket
import subprocess
import tarfile
import tempfile
import threading
import unittest

from tests.clients import harness
from tests.cluster.nodes import WAIT_SECONDS, Cluster

RELEASED = pathlib.Path(__file__).parents[1] / "cluster/releases/a5265e36.tar.xz"
STALE = "this backup is stale"


def backups_of(node):
    return {path for path in (node.folder / "data-backups").glob("*") if path.is_dir()}


class Case(unittest.TestCase):
    def kvorum(self, *words, status=0, stream=b""):
        """Returns the output, and the messages as text."""
        command = [harness.binary(), *map(str, words)]
        done = subprocess.run(command, input=stream, capture_output=True, timeout=WAIT_SECONDS)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout, done.stderr.decode()

    def backup(self, nodes, *flags, status=0):
        addresses = ",".join(f"127.0.0.1:{node.port}" for node in nodes)
        return self.kvorum("backup", "--nodes", addresses, *flags, status=status)

    def keys_in(self, folder):
        return self.kvorum("check", folder, "--keys")[0].decode()


class CutOff(Case):
    @classmethod
    def setUpClass(cls):
        cluster = Cluster(3, ["--reads.default-consistency", "eventual"])
        cls.cluster = cls.enterClassContext(cluster)
        cls.replica = cluster.join(replica=True)

    def setUp(self):
        self.cluster.heal()
        self.cluster.write("order", "open")
        self.cluster.wait_caught_up()
        for node in self.cluster.nodes:
            node.call("CONFIG", "SET", "server.request_timeout_ms", WAIT_SECONDS * 1000)
            shutil.rmtree(node.folder / "data-backups", ignore_errors=True)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def miss_a_write(self, node):
        self.cluster.isolate(node)
        others = [each for each in self.cluster.nodes if each is not node]
        self.cluster.wait_leader(others)
        self.cluster.write("order", "paid", others)
        self.assertEqual(node.call("GET", "order"), b"open")

    def cut_off(self, node):
        node.call("CONFIG", "SET", "server.request_timeout_ms", 200)
        self.miss_a_write(node)

    def restored(self, stream):
        target = self.folder / "restored"
        messages = self.kvorum("restore", "-", "--data-dir", target, stream=stream)[1]
        return messages + self.keys_in(target)

    def test_a_former_leader_refuses_every_kind_of_copy(self):
        node = self.cluster.wait_leader()
        self.cut_off(node)
        cluster = node.status()["cluster"]
        for commands, advice in (
            ([("RAFT", "BACKUP", "a")], "STALE"),
            ([("GET", "order"), ("RAFT", "BACKUP", "a")], "STALE"),
            ([("MULTI",), ("RAFT", "BACKUP", "a"), ("EXEC",)], "STALE"),
            ([("RAFT", "ARCHIVE", "BASE", cluster, 0)], "--allow-stale"),
            ([("REPLCONF", "rdb-only", 1), ("READONLY",), ("SYNC",)], ""),
        ):
            with self.subTest(commands), node.client() as client:
                refusal = client.pipeline(commands)[-1]
                self.assertRegex(str(refusal), f"^CLUSTERDOWN .*{advice}")
                self.assertEqual(client.call("GET", "order"), b"open")
        for words in (("a", "fresh"), ("a", "STALE", "b")):
            with self.assertRaisesRegex(harness.ReplyError, "^ERR expected"):
                node.call("RAFT", "BACKUP", *words)
        self.assertEqual(backups_of(node), set())
        with node.client() as client:
            rescue = [("MULTI",), ("RAFT", "BACKUP", "a", "stale"), ("EXEC",)]
            self.assertEqual(client.pipeline(rescue)[-1], ["OK"])
        self.assertIn(STALE, self.keys_in(*backups_of(node)))

    def test_a_member_that_lags_catches_up_first(self):
        self.miss_a_write(self.replica)
        with harness.Client(self.replica.port, timeout=WAIT_SECONDS) as client:
            client.send("RAFT", "BACKUP", "a")
            self.replica.call("RAFT", "SNAPSHOT")
            self.cluster.heal()
            self.assertEqual(client.reply(), "OK")
        keys = self.keys_in(*backups_of(self.replica))
        self.assertIn("order = paid", keys)
        self.assertNotIn(STALE, keys)

    def test_a_stale_backup_is_a_choice_and_displaces_nothing(self):
        node = self.replica
        node_user = ("saver", "on", ">secret", "+raft|backup", "+config|get")
        self.cluster.wait_leader().call("ACL", "SETUSER", *node_user)
        self.cluster.wait_caught_up()
        (password := self.folder / "password").write_text("secret")
        flags = ("--keep", 1, "--user", "saver", "--password-file", password)
        self.assertEqual(self.backup([node], *flags, "--allow-stale")[1], "")
        good = backups_of(node)
        self.cut_off(node)
        self.assertIn("--allow-stale", self.backup([node], *flags, status=1)[1])
        self.assertEqual(backups_of(node), good)
        self.assertIn(STALE, self.backup([node], *flags, "--allow-stale")[1])
        self.assertLess(good, backups_of(node))
        (stale,) = backups_of(node) - good
        self.assertRegex(self.keys_in(stale), f"(?s){STALE}.*order = open")
        self.assertIn(STALE, self.kvorum("restore", stale, "--data-dir", self.folder / "data")[1])
        node.call("CONFIG", "SET", "server.request_timeout_ms", WAIT_SECONDS * 1000)
        self.cluster.heal()
        self.backup([node], *flags)
        (newest,) = backups_of(node) - {stale}
        self.assertIn("order = paid", self.keys_in(newest))
        self.assertTrue(stale.exists())

    def test_a_stream_comes_from_a_node_that_has_all_writes(self):
        self.cut_off(self.replica)
        stream, _ = self.backup([self.replica, self.cluster.wait_leader()], "--stdout")
        keys = self.restored(stream)
        self.assertIn("order = paid", keys)
        self.assertNotIn(STALE, keys)

    def test_a_stale_stream_is_a_choice(self):
        self.cut_off(self.replica)
        stream, messages = self.backup([self.replica], "--stdout", status=1)
        self.assertEqual(stream, b"")
        self.assertIn("--allow-stale", messages)
        stream, messages = self.backup([self.replica], "--stdout", "--allow-stale")
        self.assertIn(STALE, messages)
        self.assertIn(STALE.encode(), self.kvorum("check", "-", stream=stream)[0])
        self.assertRegex(self.restored(stream), f"(?s){STALE}.*order = open")

    def test_no_schedule_allows_stale_backups(self):
        for nodes, flags in (
            ([self.replica], ("--every", "1h")),
            ([self.replica], ("--archive", self.folder)),
            (self.cluster.nodes, ("--stdout",)),
        ):
            self.assertIn("one backup", self.backup(nodes, "--allow-stale", *flags, status=2)[1])


class OlderNode(Case):
    """A stand-in answers RAFT BACKUP with the folder that an earlier release has written."""

    def answer(self, listener, folder):
        with listener.accept()[0] as connection, connection.makefile("rb") as requests:
            name = [requests.readline() for _ in range(7)][-1].strip().decode()
            shutil.copytree(next(folder.glob("released/**/backup")), folder / name)
            connection.sendall(b"+OK\r\n")

    def test_its_backup_removes_no_other(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with tarfile.open(RELEASED) as archive:
            archive.extractall(folder / "released")
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(WAIT_SECONDS)
        flags = ("--nodes", f"127.0.0.1:{listener.getsockname()[1]}", "--dir", folder, "--keep", 1)
        for count in (1, 2):
            node = threading.Thread(target=self.answer, args=(listener, folder))
            node.start()
            self.assertIn("upgrade the node", self.kvorum("backup", *flags)[1])
            node.join()
            self.assertEqual(len(list(folder.glob("auto-*/receipt"))), count)


if __name__ == "__main__":
    unittest.main()
