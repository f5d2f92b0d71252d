#!/usr/bin/env python3
"""What kvorum adds to Redis' users: keys are only shown to their readers, revocations take effect
immediately, and users survive restarts."""

import pathlib
import subprocess
import tempfile
import unittest

from tests.clients import harness

RULES = ["reset", "on", ">hunter2-secret", "~mine/*", "%W~inbox/*", "&*", "+@all"]


class Users(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(harness.running("kvorum", "--io-threads", "3"))

    def setUp(self):
        self.admin = self.enterContext(self.server.client())
        self.admin.call("ACL", "SETUSER", "anna", *RULES)

    def anna(self, *command):
        client = self.enterContext(self.server.client())
        client.call("AUTH", "anna", "hunter2-secret")
        if command:
            client.call(*command)
        return client

    def tracker(self):
        client = self.anna("HELLO", 3)
        client.call("CLIENT", "TRACKING", "ON", "BCAST")
        return client

    def test_only_readable_keys_are_shown(self):
        self.admin.call("CONFIG", "SET", "notify-keyspace-events", "E$")
        listeners = [
            self.anna("PSUBSCRIBE", "__watch__:*"),
            self.anna("PSUBSCRIBE", "__keyevent@*"),
            self.tracker(),
            self.anna("MONITOR"),
        ]
        self.admin.call("EVAL", "redis.call('set', 'hidden', 1)", 1, "mine/declared")
        for key in ("hidden", "inbox/hidden", "mine/shown"):
            self.admin.call("SET", key, 1)
        shown = [client.message() for client in listeners]
        shown.append(self.anna().call("FETCHALL", "*"))
        for seen in [*shown, self.anna().call("XRANGE", "__watch__:*", "-", "+")]:
            self.assertIn("mine/shown", str(seen))
            self.assertNotIn("hidden", str(seen))
        with self.assertRaisesRegex(harness.ReplyError, "^NOPERM"):
            self.anna("SUBSCRIBE", "__watch__@now:inbox/hidden")

    def test_a_pattern_without_a_command_that_reads_shows_nothing(self):
        self.admin.call("ACL", "SETUSER", "anna", "-@read", "+exists")
        with self.assertRaisesRegex(harness.ReplyError, "^NOPERM"):
            self.anna("SUBSCRIBE", "__watch__:mine/a")

    def test_a_revocation_ends_what_it_affects(self):
        unaffected = self.anna("SUBSCRIBE", "__watch__:mine/kept")
        waiting, queueing = self.anna(), self.anna("MULTI")
        queueing.call("SET", "mine/a", 1)
        waiting.send("BLPOP", "mine/queue", 0)
        harness.wait_until(lambda: b"blocked_clients:1" in self.admin.call("INFO"), "it waits")
        affected = [
            self.anna("SUBSCRIBE", "__watch__:mine/a"),
            self.anna("PSUBSCRIBE", "__watch__:*"),
            self.anna("SUBSCRIBE", "news"),
            self.tracker(),
            self.anna("MONITOR"),
        ]
        revoked = ["resetkeys", "~mine/kept", "resetchannels", "-monitor"]
        self.admin.call("ACL", "SETUSER", "anna", *revoked)
        self.admin.call("MSET", "mine/a", 2, "mine/kept", 2)
        for client in affected:
            self.assertRaises(ConnectionError, client.read)
        self.assertRegex(str(waiting.reply()), "^UNBLOCKED")
        self.assertRaisesRegex(harness.ReplyError, "^EXECABORT", queueing.call, "EXEC")
        self.assertEqual(unaffected.message()[1], b"__watch__:mine/kept")

    def test_a_revocation_ends_nothing_else(self):
        self.admin.call("ACL", "SETUSER", "anna", "~other/*", "db=0,1,2")
        popping, reading, following, queueing = (self.anna() for _ in range(4))
        popping.call("SELECT", 1)
        popping.send("BLPOP", "mine/jobs", 0)
        reading.send("XREAD", "BLOCK", 0, "STREAMS", "mine/stream", "$")
        following.send("XREAD", "BLOCK", 0, "STREAMS", "__watch__:mine/flag", "$")
        queueing.pipeline([["MULTI"], ["SELECT", 1], ["RPUSH", "mine/jobs", "mail"]])
        moving = self.anna()
        moving.pipeline([["MULTI"], ["SELECT", 2], ["SET", "mine/a", 1]])
        watching = self.anna("PSUBSCRIBE", "__watch__:mine/f*")
        harness.wait_until(lambda: b"blocked_clients:3" in self.admin.call("INFO"), "they wait")
        self.admin.call("ACL", "SETUSER", "anna", "-flushall", "resetkeys", "~mine/*", "db=0,1")
        self.assertEqual(queueing.call("EXEC"), ["OK", 1])
        self.assertEqual(popping.reply(), [b"mine/jobs", b"mail"])
        self.assertRaisesRegex(harness.ReplyError, "^EXECABORT", moving.call, "EXEC")
        self.admin.call("XADD", "mine/stream", "*", "field", "news")
        self.admin.call("SET", "mine/flag", "news")
        self.assertIn("news", str(reading.reply()))
        self.assertIn("mine/flag", str(following.reply()))
        self.assertIn("news", str(watching.message()))
        self.admin.call("DEL", "mine/stream", "mine/flag")

    def test_a_user_that_removes_itself_gets_the_reply(self):
        client = self.anna()
        self.assertEqual(client.call("ACL", "DELUSER", "anna"), 1)
        self.assertRaises(ConnectionError, client.read)

    def test_a_new_user_does_not_inherit_the_connections_of_a_removed_one(self):
        with harness.running("kvorum") as server:
            old, first, second = (self.enterContext(server.client()) for _ in range(3))
            old.call("ACL", "SETUSER", "anna", *RULES)
            old.call("AUTH", "anna", "hunter2-secret")
            server.pause()
            first.send("ACL", "DELUSER", "anna")
            second.send("ACL", "SETUSER", "anna", *RULES)
            server.resume()
            self.assertRaises(ConnectionError, old.read)

    def test_a_running_transaction_cannot_subscribe_to_what_was_revoked(self):
        revoke = ["ACL", "SETUSER", "anna", "resetchannels"]
        replies = self.anna().pipeline([["MULTI"], revoke, ["SUBSCRIBE", "news"], ["EXEC"]])
        self.assertRegex(str(replies[-1][1]), "^NOPERM")

    def test_a_script_pays_for_its_checks(self):
        self.admin.call("ACL", "SETUSER", "anna", *(f"~*:{n}:*" for n in range(100)))
        _, steps = self.admin.call("CONFIG", "GET", "scripts.max_steps")
        self.addCleanup(self.admin.call, "CONFIG", "SET", "scripts.max_steps", steps)
        self.admin.call("CONFIG", "SET", "scripts.max_steps", 20_000_000)
        script = "for i = 1, 10 do redis.acl_check_cmd('get', ARGV[1]) end"
        self.admin.call("EVAL", script, 0, "k" * 1_000_000)
        with self.assertRaisesRegex(harness.ReplyError, "max_steps"):
            self.anna("EVAL", script, 0, "k" * 1_000_000)

    def test_scripts_are_checked_wherever_they_run(self):
        client = self.anna()
        for first in ("", "redis.call('incr', 'mine/n')", "for i = 1, 3e6 do end"):
            script = ("EVAL", first + " return redis.call('get', 'hidden')", 0)
            replies = client.pipeline([script, ["MULTI"], script, ["EXEC"]])
            self.assertIn("ACL failure", str(replies[0]))
            self.assertIn("ACL failure", str(replies[-1]))

    def test_clients_cannot_send_the_command_of_the_log(self):
        with self.assertRaisesRegex(harness.ReplyError, "unknown"):
            self.anna("USERS", "SET", "anna", "~*")
        with self.assertRaisesRegex(harness.ReplyError, "unknown"):
            self.anna(b"\0db\0\0\0\x63dbsize")

    def test_a_consumer_is_not_taken_for_a_keyword(self):
        self.admin.call("ACL", "SETUSER", "anna", "~streams")
        with self.assertRaisesRegex(harness.ReplyError, "^NOPERM"):
            self.anna(*"XREADGROUP COUNT 9 GROUP g streams streams hidden >".split())

    def test_a_transaction_cannot_guess_passwords(self):
        replies = self.anna().pipeline([["MULTI"], ["AUTH", "a", 1], ["AUTH", "a", 2], ["EXEC"]])
        self.assertRegex(str(replies[-1]), "^EXECABORT")

    def test_the_watches_of_others_are_not_listed(self):
        self.admin.call("SUBSCRIBE", "__watch__:hidden")
        self.assertNotIn("hidden", str(self.anna().call("PUBSUB", "CHANNELS")))

    def test_passwords_are_not_recorded(self):
        self.admin.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        self.admin.call("ACL", "SETUSER", "anna", *RULES)
        self.admin.call("MIGRATE", "127.0.0.1", 1, "none", 0, 10, "AUTH2", "anna", "hunter2")
        self.assertNotIn("hunter2", str(self.admin.call("SLOWLOG", "GET", -1)))
        self.admin.call("CONFIG", "SET", "slowlog-log-slower-than", -1)
        log = b"".join(path.read_bytes() for path in self.server.folder.rglob("*.wal"))
        self.assertEqual((b"%W~inbox" in log, b"hunter2" in log), (True, False))


class UsersFile(unittest.TestCase):
    def setUp(self):
        self.path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "users"

    def test_it_has_the_initial_users(self):
        self.path.write_text("# all\r\nuser default off\r\nuser root on >pw ~* +@all\r\nuser a\r\n")
        with harness.running("kvorum", "--acl.file", str(self.path)) as server:
            with server.client() as client:
                self.assertRaisesRegex(harness.ReplyError, "^NOAUTH", client.call, "GET", "k")
                client.call("AUTH", "root", "pw")
                self.assertEqual(client.call("ACL", "DELUSER", "a"), 1)
                client.call("FLUSHALL")
            with server.restart().client() as client:
                client.call("AUTH", "root", "pw")
                harness.wait_until(lambda: b"\nloading:0" in client.call("INFO"), "it has loaded")
                self.assertEqual(client.call("ACL", "USERS"), [b"default", b"root"])
                client.call("ACL", "LOAD")
                client.call("ACL", "SETUSER", "a", "(~x", "+get)")
                client.call("ACL", "SAVE")
                self.assertEqual(self.path.read_bytes().splitlines(), client.call("ACL", "LIST"))

    def test_a_mistake_is_reported_with_its_line(self):
        self.path.write_text("user a on\nuser b +gte\n")
        command = [harness.binary(), "--acl.file", self.path, "--data-dir", self.path.parent / "d"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"users:2: .*\+gte")

    def test_an_empty_or_split_password_is_refused_and_not_shown(self):
        command = [harness.binary(), "--acl.file", self.path, "--data-dir", self.path.parent / "d"]
        for rules in ("> ~*", '>"cold winter"', ">cold #winter"):
            self.path.write_text(f"user a on {rules}\n")
            done = subprocess.run(command, capture_output=True, text=True, timeout=60)
            self.assertRegex(done.stderr, r"users:1: a password is empty, or")
            self.assertEqual((done.returncode, "winter" in done.stderr), (1, False))


if __name__ == "__main__":
    unittest.main()
