#!/usr/bin/env python3
"""A user with Valkey's db= rules reaches no other database, on any path."""

import base64
import http.client
import tempfile
import unittest

from tests.clients import harness

DENIED = "No permissions to access database"
EVERYTHING = ["reset", "on", ">pw", "~*", "&*", "+@all"]
CALL = "redis.call(unpack(ARGV))"


def run(client, commands):
    return client.pipeline([command.split() for command in commands.split(";")])


class DatabaseRules(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.http_port = harness.free_port()
        options = ["--http.port", str(cls.http_port)]
        cls.server = cls.enterClassContext(harness.running("kvorum", *options))

    def setUp(self):
        self.admin = self.enterContext(self.server.client())
        self.admin.call("FLUSHALL")
        self.allow(*EVERYTHING, "db=1,2")

    def allow(self, *rules):
        self.admin.call("ACL", "SETUSER", "anna", *rules)

    def anna(self, *commands):
        client = self.enterContext(self.server.client())
        for command in ("AUTH anna pw", *commands):
            client.call(*command.split())
        return client

    def test_rules_are_parsed_and_shown(self):
        self.allow("reset", "db=3", "DB=16,01,+1", "(resetdbs)", "(db=1 alldbs)")
        shown = b"db=1,16 -@all (resetchannels resetdbs -@all) (resetchannels -@all)"
        self.assertIn(shown, self.admin.call("ACL", "LIST")[0])
        user = self.admin.call("ACL", "GETUSER", "anna")
        self.assertEqual(user[10:12], [b"databases", b"db=1,16"])
        self.assertEqual([selector[-1] for selector in user[-1]], [b"", b"alldbs"])
        self.assertNotIn(b"databases", self.admin.call("ACL", "GETUSER", "default"))
        for rule in ("db=", "db=1,", "db=,1", "db=1,,2", "db=x"):
            self.assertRaisesRegex(harness.ReplyError, "Syntax error", self.allow, rule)
        for rule in ("db=-1", "db=4294967297"):
            self.assertRaisesRegex(harness.ReplyError, "out of range", self.allow, rule)

    def test_the_selected_database_is_checked(self):
        commands = (
            "GET k;SET k v;KEYS *;SCAN 0;RANDOMKEY;DBSIZE;FLUSHDB;WATCH k;MOVE k 1;COPY k c DB 1;"
            "BLPOP k 1;EVAL return 0;FETCHALL *;DELALL *;MEMORY USAGE k;OBJECT ENCODING k;"
            "XRANGE __watch__:* - +;XREAD STREAMS __watch__:* 0;SUBSCRIBE __watch__:k;"
            "PSUBSCRIBE __watch__:*"
        )
        for command, reply in zip(commands.split(";"), run(self.anna(), commands)):
            self.assertEqual(str(reply), "NOPERM " + DENIED, command)
        self.assertEqual(run(self.anna(), "PING;SPUBLISH c m;SWAPDB 1 2"), ["PONG", 0, "OK"])

    def test_named_databases_are_checked_also_in_transactions_and_scripts(self):
        anna = self.anna("SELECT 1", "SET k v")
        commands = "SELECT 0;MOVE k 3;COPY k c DB 2 REPLACE DB 3;SWAPDB 1 3;SWAPDB 0 1;FLUSHALL"
        for command in commands.split(";"):
            replies = run(anna, f"{command};MULTI;{command};EXEC;EVAL {CALL} 0 {command}")
            self.assertEqual([DENIED in str(each) for each in replies], [1, 0, 1, 0, 1], command)
            self.assertIn("EXECABORT", str(replies[3]))
        for reply in run(anna, "SYNC;RAFT BACKUP b;RAFT ARCHIVE FORGET a"):
            self.assertIn(DENIED, str(reply))
        self.assertEqual(run(anna, "COPY k c DB 2;MOVE k 2;FLUSHDB"), [1, 1, "OK"])
        self.assertEqual(run(self.anna(), "MULTI;SELECT 2;GET k;EXEC")[-1], ["OK", b"v"])

    def test_each_selector_has_its_own_databases(self):
        self.allow("db=1", "(db=2 ~open* +@all)")
        run(self.admin, "SELECT 2;MSET open 1 hidden 1")
        anna = self.anna("SELECT 1")
        script = "redis.call('set', 'hidden', 2) redis.call('select', 2) " + CALL
        with self.assertRaisesRegex(harness.ReplyError, "access a key"):
            anna.call("EVAL", script, 0, "DEL", "hidden")
        anna.call("SELECT", 2)
        for seen in run(anna, "FETCHALL *;XRANGE __watch__:* - +"):
            self.assertIn("open", str(seen))
            self.assertNotIn("hidden", str(seen))
        anna.call("DELALL", "*")
        self.assertEqual(self.admin.call("KEYS", "*"), [b"hidden"])

    def test_changes_of_other_databases_are_not_shown(self):
        self.allow("db=0")
        self.admin.call("CONFIG", "SET", "notify-keyspace-events", "E$")
        listeners = [
            self.anna("PSUBSCRIBE __keyevent@*"),
            self.anna("HELLO 3", "CLIENT TRACKING ON BCAST"),
            self.anna("MONITOR"),
        ]
        run(self.admin, "SELECT 3;SET hidden 1;XLEN __watch__:hidden;SELECT 0;SET shown 1")
        for seen in [str(client.message()) for client in listeners]:
            self.assertIn("shown", seen)
            self.assertNotIn("hidden", seen)
        anna, qualified = self.anna("RPUSH list hidden"), b"\0db\0\0\0\3"
        self.assertIsNone(anna.call("GET", qualified + b"hidden"))
        self.assertEqual(anna.call("SORT", "list", "ALPHA", "GET", qualified + b"*"), [None])
        anna.call("RPUSH", "names", qualified + b"hidden")
        self.assertEqual(anna.call("SORT", "names", "ALPHA", "GET", "*"), [None])

    def test_a_revocation_ends_what_it_affects(self):
        watching = self.anna("HELLO 3", "SELECT 1", "SET k v")
        watching.send("SUBSCRIBE", "__watch__:k")
        watching.call("SELECT", 2)
        kept = self.anna("SELECT 2", "SUBSCRIBE __watch__:k")
        waiting, queueing = self.anna("SELECT 1"), self.anna("SELECT 1", "MULTI", "DEL k")
        waiting.send("BLPOP", "queue", 0)
        harness.wait_until(lambda: b"blocked_clients:1" in self.admin.call("INFO"), "it waits")
        self.allow("db=2")
        self.assertRaises(ConnectionError, watching.reply)
        self.assertIn("UNBLOCKED", str(waiting.reply()))
        self.assertRaisesRegex(harness.ReplyError, "EXECABORT", queueing.call, "EXEC")
        run(self.admin, "SELECT 2;SET k news")
        self.assertIn("news", str(kept.message()))

    def test_denials_are_explained(self):
        run(self.anna(), "SELECT 3")
        entry = self.admin.call("ACL", "LOG", 1)[0]
        self.assertEqual(entry[3:10:2], [b"database", b"toplevel", b"3", b"anna"])
        replies = run(self.admin, "ACL DRYRUN anna get k;SELECT 1;ACL DRYRUN anna get k")
        denial = b"User anna has no permissions to access database get"
        self.assertEqual(replies, [denial, "OK", "OK"])

    def test_http_has_the_same_limits(self):
        login = {"Authorization": "Basic " + base64.b64encode(b"anna:pw").decode()}
        for method, path, status in (
            ("PUT", "/kv/k?db=1", 204),
            ("PUT", "/kv/k?db=3", 403),
            ("GET", "/kv/k", 403),
            ("GET", "/kv?prefix=k", 403),
            ("GET", "/watch/k", 403),
        ):
            web = http.client.HTTPConnection("127.0.0.1", self.http_port, harness.REPLY_SECONDS)
            self.addCleanup(web.close)
            web.request(method, path, headers=login)
            self.assertEqual(web.getresponse().status, status, path)

    def test_rules_come_from_a_file_and_survive_a_restart(self):
        users = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        users.write(b"user default on nopass ~* db=1 +@all\n")
        with harness.running("kvorum", "--acl.file", users.name) as server:
            for added in (2, 3):
                with server.client() as client:
                    self.assertIn(DENIED, str(run(client, f"SELECT {added}")))
                    client.call("SELECT", added - 1)
                    client.call("ACL", "SETUSER", "default", f"db={added}")
                server.restart()


if __name__ == "__main__":
    unittest.main()
