#!/usr/bin/env python3
"""The audit log has every change with its author, or says what it lacks."""

import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import resource
import subprocess
import tempfile
import unittest
import uuid

from tests.clients import harness
from tests.cluster.nodes import Cluster


def run(client, commands):
    return client.pipeline([command.split() for command in commands.split(";")])


def parse(text):
    return [json.loads(line) for line in text.split(b"\n")[:-1]]


def fields(lines, kind, *names):
    return [tuple(line.get(name) for name in names) for line in lines if line["type"] == kind]


def gaps(lines):
    return [line["detail"] for line in lines if line["event"] == "gap"]


def recorded(server, file):
    """The lines of everything that has happened so far."""
    mark = f"marks/{uuid.uuid4()}"
    with server.client() as client:
        client.call("SET", mark, 1)
    harness.wait_until(lambda: file.exists() and mark.encode() in file.read_bytes(), "it is there")
    return [line for line in parse(file.read_bytes()) if "marks/" not in str(line.get("key"))]


def flags(file):
    return ["--audit.file", str(file), "--audit.prefixes", "c/ marks/*"]


class OneNode(unittest.TestCase):
    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "audit"

    def start(self, *more):
        self.http_port = harness.free_port()
        options = [*flags(self.file), "--http.port", str(self.http_port), *more]
        self.server = self.enterContext(harness.running("kvorum", *options))
        return self.connect()

    def connect(self):
        return self.enterContext(self.server.client())

    def lines(self):
        return recorded(self.server, self.file)

    def http(self, method, path):
        web = http.client.HTTPConnection("127.0.0.1", self.http_port, harness.REPLY_SECONDS)
        with contextlib.closing(web):
            web.request(method, path)
            return web.getresponse().read().decode()

    def wait_for_metric(self, line):
        harness.wait_until(lambda: f"\n{line}\n" in self.http("GET", "/metrics"), line, pause=0.05)

    def unread_pipe(self):
        os.mkfifo(self.file)
        pipe = os.open(self.file, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, pipe)
        return pipe

    def test_each_kind_of_write_has_its_author(self):
        admin, anna = self.start("--scripts.max-steps", "100000"), self.connect()
        admin.call("ACL", "SETUSER", "anna", "on", "nopass", "~c/*", "+@all")
        run(anna, "AUTH anna x;SET c/a hush;SET c/a hush NX;MULTI;HSET c/h hush 1 b 2;DEL c/a;EXEC")
        anna.call("EVAL", "redis.call('set', 'c/script', 'hush')", 0)
        endless = "redis.call('set', 'c/undone', 1) while true do end"
        self.assertRaises(harness.ReplyError, anna.call, "EVAL", endless, 0)
        anna.send("BLPOP", "c/q", 0)
        harness.wait_until(lambda: b"blocked_clients:1" in admin.call("INFO"), "it waits")
        run(admin, "SET other 1;RPUSH c/q hush hush hush")
        anna.reply()
        run(anna, "BLPOP c/q 0;SETRANGE c/long 900000 x;APPEND c/long x;MOVE c/h 3;DELALL c/s*")
        with harness.running("kvorum") as target:
            anna.call("MIGRATE", "127.0.0.1", target.port, "c/q", 0, 30000)
        self.http("PUT", "/kv/c/web")
        first = admin.call("XRANGE", "__watch__:c/a", "-", "+")[0][0].decode()
        run(anna, "SWAPDB 3 4;FLUSHALL")
        lines = self.lines()
        changes = (
            "anna set c/a;anna hset c/h;anna del c/a;anna eval c/script;default rpush c/q;"
            "anna blpop c/q;anna blpop c/q;anna setrange c/long;anna append c/long;anna move c/h;"
            "anna move c/h;anna delall c/script;anna del c/q;default set c/web"
        )
        got = fields(lines, "key", "user", "command", "key")
        self.assertEqual(got, [tuple(each.split()) for each in changes.split(";")])
        origins = fields(lines, "key", "id", "address", "client")
        self.assertEqual(origins[0], (first, "%s:%d" % anna.socket.getsockname(), None))
        self.assertRegex(" ".join(origins[-1]), r" 127.0.0.1:\d+ http$")
        whole = [("swapped", 3), ("swapped", 4), ("flushed", 0), ("flushed", 4)]
        self.assertEqual(fields(lines, "database", "event", "db"), whole)
        self.assertNotIn("hush", self.file.read_text())

    def test_users_and_options_are_recorded_without_secrets(self):
        admin = self.start()
        run(admin, "ACL SETUSER u >hush;ACL SETUSER u +get;ACL SETUSER u <hush;ACL DELUSER u none")
        run(admin, "CONFIG SET raft.secret hush;CONFIG SET hush 1;CONFIG SET audit.file hush")
        lines = self.lines()
        events = ("added", "changed", "password-changed", "removed")
        got = fields(lines, "user", "event", "target", "user")
        self.assertEqual(got, [(event, "u", "default") for event in events])
        got = fields(lines, "option", "event", "target")
        self.assertEqual(got, [("changed", "raft.secret"), ("failed", "audit.file")])
        self.assertNotRegex(str(lines), "hush|" + hashlib.sha256(b"hush").hexdigest())
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)

    def test_any_bytes_stay_json_and_expiry_has_no_author(self):
        client, text = self.start(), 'c/"\\\n\0é'
        client.call("ACL", "SETUSER", b"\xff", "on", "nopass", "~*", "+@all")
        client.call("AUTH", b"\xff", "x")
        client.call("MSET", text, 1, b"c/\xed\xa0\x80", 1)
        client.call("PEXPIRE", text, 1)
        harness.wait_until(lambda: client.call("DBSIZE") == 1, "it has expired")
        user = {"base64": "/w=="}
        wanted = [(text, user), ({"base64": "Yy/toIA="}, user), (text, user), (text, None)]
        self.assertEqual(fields(self.lines(), "key", "key", "user"), wanted)

    def test_a_renamed_file_is_followed_by_a_new_one(self):
        client = self.start()
        for key in ("c/old", "c/new"):
            client.call("SET", key, 1)
            self.assertEqual(fields(self.lines(), "key", "key"), [(key,)])
            self.file.rename(self.file.with_suffix(".1"))

    def test_a_start_completes_the_file_after_a_crash(self):
        client = self.start()
        position = self.server.folder / "data/audit-position"
        early = position.read_bytes()
        client.pipeline([("SET", f"c/{i}", 1) for i in range(50)])
        before = fields(self.lines(), "key", "key", "id", "address")
        self.server.kill()
        position.write_bytes(early)
        os.truncate(self.file, self.file.read_bytes().index(b"c/25"))
        for start in (self.server.start, self.server.restart):
            start()
            self.assertEqual(fields(self.lines(), "key", "key", "id", "address"), before)
        self.assertEqual(gaps(self.lines()), [])

    def test_a_run_without_the_log_and_a_damaged_position_are_gaps(self):
        self.start()
        audited = self.server.arguments
        for arguments in (audited, [], audited):
            self.server.stop()
            self.server.arguments = arguments
            self.server.start()
        events = [event for event, in fields(self.lines(), "log", "event")]
        self.assertEqual(events, ["started", "stopped"] * 2 + ["started", "gap"])
        self.server.stop()
        (self.server.folder / "data/audit-position").write_text("x 99999 0")
        self.server.start()
        self.assertRegex(gaps(self.lines())[1], "^indexes 1 to")

    def test_a_stuck_output_stops_no_client_and_its_losses_are_counted(self):
        pipe, text = self.unread_pipe(), bytearray()
        client = self.start("--audit.queue-bytes", "64KiB")
        for _ in range(30):
            client.pipeline([("INCR", "c/n")] * 100)
        # From here on, the writer takes nothing from the queue, so the user meets a full one.
        self.wait_for_metric("kvorum_audit_failing 1")
        for _ in range(15):
            client.pipeline([("INCR", "c/n")] * 100)
        client.call("ACL", "SETUSER", "late")

        def is_complete():
            with contextlib.suppress(BlockingIOError):
                text.extend(os.read(pipe, 1 << 20))
            return b"were dropped" in text.partition(b'"late"')[2] and text.endswith(b"\n")

        harness.wait_until(is_complete, "the user and the gap are written")
        dropped = sum(int(gap.split()[0]) for gap in gaps(parse(text)))
        self.assertEqual(len(fields(parse(text), "key")) + dropped, 4500)
        self.wait_for_metric(f"kvorum_audit_dropped_total {dropped}")
        self.assertIn("the audit log drops records", self.server.whole_log())

    def test_records_wait_while_the_file_cannot_grow(self):
        with open(self.file, "wb") as sparse:
            size = sparse.seek(1 << 32) + sparse.write(b"\n")
        client = self.start()
        limit = (size + 1000, resource.RLIM_INFINITY)
        resource.prlimit(self.server.process.pid, resource.RLIMIT_FSIZE, limit)
        client.pipeline([("INCR", "c/n")] * 20)
        self.wait_for_metric("kvorum_audit_failing 1")
        with open(self.file.rename(self.file.with_suffix(".1")), "rb") as full:
            later = self.lines()
            full.seek(size)
            earlier = [json.loads(line) for line in full]
        self.assertEqual(len(fields(earlier + later, "key")), 20)

    def test_options_that_would_record_nothing_are_refused(self):
        for wrong, message in (
            (["--audit.prefixes", "c/"], "set audit.file"),
            (["--audit.file", str(self.file), "--audit.prefixes", "a*b"], "no patterns"),
            (flags(self.file / "missing"), "audit.file: can't"),
        ):
            with contextlib.closing(harness.Server("kvorum", wrong)) as server:
                done = subprocess.run(server.command(), capture_output=True, text=True, timeout=60)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(message, done.stderr)


class Members(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(0))
        self.leader = self.join()

    def join(self):
        node = self.cluster.add_node()
        node.extra += flags(node.folder / "audit")
        node.start()
        harness.wait_until(lambda: len(node.members() or []) == len(self.cluster.nodes), "joined")
        self.cluster.wait_caught_up()
        return node

    def lines(self, node):
        return recorded(node, node.folder / "audit")

    def test_a_write_is_recorded_although_its_client_and_node_never_learn_of_it(self):
        follower = self.join()
        follower.call("SET", "connected", 1)
        self.cluster.one_way(self.leader, follower)
        with follower.client() as client:
            client.send("SET", "c/k", 1)
            address = "%s:%d" % client.socket.getsockname()
            harness.wait_until(lambda: self.leader.call("GET", "c/k"), "it is committed")
        follower.kill()
        self.cluster.heal()
        follower.start()
        self.cluster.wait_caught_up()
        for node in (self.leader, follower):
            got = fields(self.lines(node), "key", "key", "address", "node")
            self.assertEqual(got, [("c/k", address, str(follower.id))])

    def test_members_and_snapshots_are_recorded(self):
        with self.leader.client() as client:
            client.pipeline([("SET", "filler", os.urandom(100_000))] * 50)
        self.leader.call("RAFT", "SNAPSHOT")
        learner = self.join()
        self.assertIn("snapshot", gaps(self.lines(learner))[0])
        self.leader.call("RAFT", "REMOVE", learner.id)
        got = fields(self.lines(self.leader), "member", "target", "event", "user")
        wanted = [("added", None), ("requested", "default"), ("removed", None), ("done", "default")]
        self.assertCountEqual([each[1:] for each in got if each[0] == str(learner.id)], wanted)


if __name__ == "__main__":
    unittest.main()
