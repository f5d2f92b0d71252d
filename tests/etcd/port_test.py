#!/usr/bin/python3
"""The etcd port as a part of one server: access, Redis clients, members and the audit log."""

import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from tests.clients import harness
from tests.etcd import client as etcd
from tests.etcd import servers

NO_USER = (etcd.INVALID_ARGUMENT, "etcdserver: user name is empty")
DENIED = (etcd.PERMISSION_DENIED, "etcdserver: permission denied")
OTHER_MACHINE = "10.0.0.1"  # an address of the test's own network namespace
CALLS = {
    "Range": {"key": b"k"},
    "Put": {"key": b"k"},
    "DeleteRange": {"key": b"k"},
    "Txn": {},
    "Compact": {"revision": 1},
    "LeaseGrant": {"TTL": 5},
    "LeaseRevoke": {"ID": 1},
    "LeaseKeepAlive": {"ID": 1},
    "LeaseTimeToLive": {"ID": 1},
    "LeaseLeases": {},
    "MemberList": {},
    "Status": {},
    "Alarm": {},
    "Defragment": {},
    "RangeStream": {"key": b"k"},
    "MoveLeader": {"targetID": 1},
}


class Case(unittest.TestCase):
    def start(self, *arguments):
        self.server = self.enterContext(servers.one_node(*arguments))
        self.etcd = self.enterContext(servers.connect(self.server))
        self.redis = self.enterContext(self.server.client())

    def assert_fails(self, expected, action, *arguments, **fields):
        with self.assertRaises(etcd.Failure) as raised:
            action(*arguments, **fields)
        self.assertEqual(raised.exception.args, expected)

    def assert_refused(self, words, *command):
        with self.assertRaisesRegex(harness.ReplyError, words):
            self.redis.call(*command)


class Access(Case):
    def test_a_cluster_with_a_login_refuses_strangers_and_ends_its_watches(self):
        self.start()
        with self.etcd.watch() as watch:
            watch.create(b"k")
            self.assertTrue(watch.receive().created)
            self.assertEqual(self.etcd.put(b"other").header.revision, 2)
            self.redis.call("CONFIG", "SET", "requirepass", "secret")
            self.assert_fails(NO_USER, watch.receive)
        for method in CALLS.keys() - {"MemberList"}:
            with self.subTest(method):
                self.assert_fails(NO_USER, self.etcd.call, method, **CALLS[method])
        self.assertEqual(len(self.etcd.call("MemberList").members), 1)
        with self.etcd.watch() as watch:
            watch.request_progress()
            self.assert_fails(NO_USER, watch.receive)
        self.redis.call("AUTH", "secret")
        self.redis.call("CONFIG", "SET", "requirepass", "")
        self.assertEqual(self.etcd.put(b"k").header.revision, 3)

    def test_clients_get_no_more_than_the_default_user(self):
        self.start()
        self.etcd.put(b"k", b"v")
        self.redis.call("ACL", "SETUSER", "default", "-@read")
        self.assert_fails(DENIED, self.etcd.put, b"k", prev_kv=True)
        self.redis.call("ACL", "SETUSER", "default", "+@all", "-@write")
        self.assert_fails(DENIED, self.etcd.put, b"k")
        self.assertEqual(self.etcd.contents(), {b"k": b"v"})
        with self.etcd.watch() as watch:
            watch.create(b"k")
            self.assertTrue(watch.receive().created)
            self.redis.call("ACL", "SETUSER", "default", "+@all", "resetkeys", "~app:*")
            self.assert_fails(DENIED, watch.receive)
        self.assert_fails(DENIED, self.etcd.range, b"k")
        self.assert_fails(DENIED, self.etcd.put, b"k")

    def test_a_node_that_only_has_a_unix_socket_needs_a_password(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        port = harness.free_port()
        flags = ["--port", "0", "--unixsocket", f"{folder}/socket", "--etcd.port", str(port)]
        node = subprocess.Popen([harness.binary(), "--data-dir", f"{folder}/data", *flags])
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        with etcd.Client(port) as client:
            harness.wait_for_value(
                lambda: client.outcome("Put", key=b"k").code, etcd.PERMISSION_DENIED
            )
            self.assertIn("Unix socket", client.outcome("Range", key=b"k").text)

    def test_protected_mode_refuses_other_machines(self):
        if "KVORUM_OWN_NETWORK" not in os.environ:
            harness.skip("can't create a network namespace")
        self.start("--etcd.bind", "0.0.0.0")
        with servers.connect(self.server, host=OTHER_MACHINE) as stranger:
            for method, fields in CALLS.items():
                refusal = stranger.outcome(method, **fields)
                self.assertEqual(refusal.code, etcd.PERMISSION_DENIED, method)
                self.assertIn("server.protected_mode", refusal.text)
            self.redis.call("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
            refusal = stranger.outcome("Authenticate", name="app", password="pw")
            self.assertIn("server.protected_mode", refusal.text)
            self.redis.call("CONFIG", "SET", "protected-mode", "no")
            self.assertEqual(stranger.put(b"k").header.revision, 2)
            self.redis.call("CONFIG", "SET", "protected-mode", "yes")
            self.assertEqual(stranger.outcome("Put", key=b"k").code, etcd.PERMISSION_DENIED)


class RedisClients(Case):
    def test_they_neither_see_nor_flush_the_keys(self):
        self.start("--slowlog-log-slower-than", "0", "--notify-keyspace-events", "KEA")
        monitor, watcher = (self.enterContext(self.server.client()) for _ in range(2))
        watcher.call("PSUBSCRIBE", "*")
        monitor.call("MONITOR")
        self.etcd.put(b"secret-key", b"secret-value")
        self.etcd.range(b"secret-key")
        self.assertEqual(self.redis.call("KEYS", "*"), [])
        self.assertIn("KEYS", str(monitor.read()))
        self.assertEqual(self.redis.call("DBSIZE"), 0)
        self.assertNotIn("secret", str(self.redis.call("SLOWLOG", "GET", 100)))
        self.assertNotIn("etcd", str(self.redis.call("COMMAND", "LIST")))
        self.assert_refused("unknown command", "etcd.range", b"\n\x0asecret-key")
        self.assert_refused("out of range", "SELECT", 16)
        self.redis.call("PUBLISH", "first", "message")
        self.assertIn(b"first", watcher.read())
        self.redis.call("FLUSHALL")
        self.redis.call("CLIENT", "PAUSE", 60_000, "WRITE")
        self.etcd.put(b"paused")
        self.assertEqual(self.etcd.contents(), {b"secret-key": b"secret-value", b"paused": b""})

    def test_the_operator_can_show_them_the_keys(self):
        self.start("--etcd.database", "16")
        names = [b"k%03d" % number for number in range(50)]
        for name in [*names, b"gone", names[0]]:
            self.etcd.put(name, name * 2)
        self.etcd.delete(b"gone")
        self.assertEqual(self.redis.call("DBSIZE"), 0)
        self.redis.call("SELECT", 16)
        self.assertEqual(self.redis.call("MGET", "k001", "gone"), [b"k001k001", None])
        self.assertEqual(self.redis.call("DBSIZE"), len(names))
        self.assertEqual(self.redis.call("KEYS", "k00?"), names[:10])
        self.etcd.put(names[2], names[2] * 2, lease=self.etcd.grant(1000).ID)
        self.assertIn(self.redis.call("TTL", names[2]), range(900, 1001))
        self.assertEqual([self.redis.call("TTL", key) for key in (names[1], "gone")], [-1, -2])
        cursor, scanned = b"0", []
        while not scanned or cursor != b"0":
            cursor, page = self.redis.call("SCAN", cursor)
            scanned += page
        self.assertEqual(sorted(scanned), names)
        for command in ["SET k v", "FLUSHALL", "WATCH k", "EVAL return 0", "SUBSCRIBE __watch__:k"]:
            self.assert_refused("shows etcd's keys", *command.split())
        self.redis.call("UNWATCH")
        commands = ["MULTI", "GET k002", "SELECT 0", "SET k002 own", "EXEC", "GET k002"]
        replies = self.redis.pipeline([command.split() for command in commands])
        self.assertEqual(replies[-2:], [[b"k002k002", "OK", "OK"], b"own"])


class Operations(Case):
    def test_the_audit_log_records_changes_without_values(self):
        audit = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "audit"
        self.start("--audit.file", str(audit), "--audit.prefixes", "conf/")
        self.etcd.put(b"conf/a", b"secret")
        self.etcd.put(b"other")
        self.etcd.delete(b"conf/a")
        self.etcd.put(b"conf/b", lease=self.etcd.grant(2).ID)

        def changes():
            lines = [json.loads(line) for line in audit.read_text().splitlines()]
            return [
                (line["event"], line["key"], line["id"], line.get("address"))
                for line in lines
                if line["type"] == "etcd"
            ]

        author = "127.0.0.1:0"
        expected = [("set", "conf/a", "2-0", author), ("del", "conf/a", "4-0", author)]
        expected += [("set", "conf/b", "5-0", author), ("expired", "conf/b", "6-0", None)]
        harness.wait_for_value(changes, expected)
        self.assertNotIn("secret", audit.read_text())

    def test_old_revisions_are_compacted_by_age(self):
        self.start("--etcd.auto_compaction_s", "1")
        first = self.etcd.put(b"k").header.revision
        self.etcd.put(b"k", b"new")

        def is_compacted():
            return isinstance(self.etcd.outcome("Range", key=b"k", revision=first), etcd.Failure)

        harness.wait_until(is_compacted, "the first revision is compacted", pause=0.1)
        self.assertEqual(self.etcd.contents(), {b"k": b"new"})

    def test_calls_need_the_feature_level(self):
        port = harness.free_port()
        arguments = ["--etcd.port", str(port), "--raft.hold-feature-level", "yes"]
        server = self.enterContext(harness.running("kvorum", *arguments, "--etcd.database", "16"))
        self.redis = self.enterContext(server.client())
        self.redis.call("SELECT", 16)
        self.redis.call("MULTI")
        self.assert_refused("feature level 12", "GET", "k")
        with etcd.Client(port) as client:
            refusal = client.outcome("Put", key=b"k")
        self.assertEqual(refusal.code, etcd.UNAVAILABLE)
        self.assertIn("feature level 12", refusal.text)

    def test_metrics_count_calls_watches_leases_and_the_size(self):
        port = harness.free_port()
        self.start("--http.port", str(port))
        self.etcd.put(b"k", bytes(1000), lease=self.etcd.grant(600).ID)
        self.etcd.compact(self.etcd.put(b"other").header.revision)
        self.etcd.outcome("Put", key=b"k", lease=7)
        watch = self.enterContext(self.etcd.watch())
        watch.create(b"k", b"z", start_revision=3)
        self.assertEqual(len(watch.events(1)), 1)
        expected = {
            'calls_total{method="Put"}': 3,
            'failed_calls_total{code="NotFound"}': 1,
            'call_duration_seconds_count{kind="write"}': 4,
            "watches": 1,
            "slow_watches": 0,
            "event_messages_total": 1,
            "importing": 0,
            "revision": 3,
            "compacted_revision": 3,
            "keys": 2,
            "leases": 1,
            "size_bytes": self.etcd.status().dbSize,
        }

        def metrics():
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
                connection.request("GET", "/metrics")
                lines = connection.getresponse().read().decode().splitlines()
            samples = dict(line.rsplit(" ", 1) for line in lines)
            return {name: int(samples["kvorum_etcd_" + name]) for name in expected}

        harness.wait_for_value(metrics, expected)

    def test_any_member_moves_the_leader_to_a_voter(self):
        with servers.Cluster(3, proxied=False) as cluster:
            target = cluster.follower()
            client = self.enterContext(servers.connect(target))
            own_id = client.status().header.member_id
            client.call("MoveLeader", targetID=own_id)
            self.assertEqual(client.status().leader, own_id)
            refused = (etcd.FAILED_PRECONDITION, "etcdserver: bad leader transferee")
            for unknown in (0, 12345):
                self.assert_fails(refused, client.call, "MoveLeader", targetID=unknown)

    def test_the_member_list_follows_the_ports_and_members_stay_equal(self):
        with servers.Cluster(3, proxied=False) as cluster:
            first, _, last = cluster.nodes
            client = self.enterContext(servers.connect(first))

            def urls():
                members = client.call("MemberList").members
                return sorted(url for member in members for url in member.clientURLs)

            harness.wait_for_value(urls, sorted(map(servers.url, cluster.nodes)))
            client.put(b"k", b"v", lease=client.grant(600).ID)
            for _ in range(2):
                last.stop()
                cluster.restore()
                last.call("SET", "any", "write")
                self.assertEqual(urls(), sorted(map(servers.url, cluster.nodes)))
            last.stop()
            del last.extra[last.extra.index("--etcd.port") :]
            cluster.restore()
            harness.wait_for_value(urls, sorted(map(servers.url, cluster.nodes[:2])))
            cluster.wait_equal()


if __name__ == "__main__":
    own_network = ["unshare", "--map-root-user", "--net"]
    if "KVORUM_OWN_NETWORK" in os.environ:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["ip", "address", "add", OTHER_MACHINE, "dev", "lo"], check=True)
    elif subprocess.call([*own_network, "true"]) == 0:
        os.environ["KVORUM_OWN_NETWORK"] = "1"
        os.execvp("unshare", [*own_network, sys.executable, "-B", *sys.argv])
    unittest.main()
