#!/usr/bin/env python3
"""Once a change to the users is acknowledged, nothing that it forbids takes effect, also through a
member that does not have the change yet. What it does not forbid goes on."""

import os
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster

OPTIONS = [*STEADY, "--server.request-timeout-ms", "30000"]
EVERYTHING = ("on", ">word", "~*", "&*", "+@all")


def outcome(client):
    """The next reply, as text."""
    try:
        return str(client.reply())
    except ConnectionError:
        return "closed"


class Revocation(unittest.TestCase):
    def start(self, options, users):
        self.cluster = self.enterContext(Cluster(3, options))
        self.leader, self.late = self.cluster.wait_leader(), self.cluster.follower()
        for name in ("admin", *users):
            self.leader.call("ACL", "SETUSER", name, *EVERYTHING)
        self.admin = self.connect(self.leader, "admin")
        self.cluster.wait_caught_up()

    def connect(self, node, user=None):
        client = self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))
        if user is not None:
            client.call("AUTH", user, "word")
        return client

    def test_the_cluster_checks_what_a_member_with_old_users_forwards(self):
        self.start(OPTIONS, ["deleted", "narrowed", "rotated"])
        early = {
            (user, number): self.connect(self.late, user)
            for user in ("admin", "deleted", "narrowed", "rotated")
            for number in range(5)
        }
        self.admin.call("RPUSH", "jobs", "first", "second")
        for client in early.values():
            client.call("GET", "anything")
        self.cluster.one_way(self.leader, self.late)
        self.admin.call("ACL", "DELUSER", "deleted")
        self.admin.call("ACL", "SETUSER", "narrowed", "resetkeys", "~own:*", "-@admin")
        self.admin.call("ACL", "SETUSER", "rotated", "resetpass", ">other")
        self.admin.call("CONFIG", "SET", "requirepass", "secret")
        script = ("EVAL", "return redis.call('SET', 'forbidden:script', 1)", 0)
        early["narrowed", 1].call("CLIENT", "CONSISTENCY", "EVENTUAL")
        outdated = self.connect(self.late, "rotated")
        attempts = [
            (early["deleted", 0], ("SET", "forbidden:deleted", 1), "NOAUTH"),
            (early["deleted", 1], ("ACL", "SETUSER", "forbidden", *EVERYTHING), "NOAUTH|closed"),
            (early["deleted", 2], ("RAFT", "DEMOTE", self.late.id), "NOAUTH|closed"),
            (early["deleted", 3], ("BLPOP", "jobs", 0), "closed"),
            (early["narrowed", 0], ("SET", "forbidden:narrowed", 1), "NOPERM"),
            (early["narrowed", 1], script, ".*ACL failure"),
            (early["narrowed", 2], ("RAFT", "DEMOTE", self.late.id), "NOPERM"),
            (early["narrowed", 4], ("BLPOP", "jobs", 0), "UNBLOCKED"),
            (outdated, ("SET", "forbidden:login", 1), "NOAUTH"),
            (self.connect(self.late), ("SET", "forbidden:stranger", 1), "NOAUTH"),
            (self.connect(self.late), ("CONFIG", "SET", "requirepass", ""), "NOAUTH"),
            (early["narrowed", 3], ("SET", "own:key", 1), "OK"),
            (early["rotated", 0], ("SET", "connected before", 1), "OK"),
            (early["admin", 0], ("RAFT", "PROMOTE", self.late.id), "OK"),
            (self.connect(self.late, "admin"), ("SET", "last", 1), "OK"),
        ]
        for client, command, _ in attempts:
            client.send(*command)
        harness.wait_until(lambda: self.admin.call("EXISTS", "last"), "the writes are forwarded")
        self.cluster.heal()
        for client, command, expected in attempts:
            self.assertRegex(outcome(client), f"^({expected})", command)
        for client in (outdated, *(early["deleted", number] for number in range(5))):
            self.assertEqual(outcome(client), "closed")
        self.assertEqual(self.admin.call("KEYS", "forbidden*"), [])
        self.assertEqual(self.admin.call("LLEN", "jobs"), 2)
        self.assertNotIn(b"forbidden", self.admin.call("ACL", "USERS"))
        self.assertEqual(repr(self.admin.call("RAFT", "MEMBERS")).count("'voter'"), 3)
        self.assertRaisesRegex(harness.ReplyError, "NOAUTH", self.leader.call, "GET", "last")

    def test_a_user_is_killed_on_every_member_also_on_one_that_is_cut_off(self):
        self.start(OPTIONS, ["leaked", "other"])
        (near,) = set(self.cluster.nodes) - {self.leader, self.late}
        clients = [self.connect(node, "leaked") for node in (self.leader, near, self.late)]
        spared = self.connect(self.late, "other")
        self.assertEqual(self.admin.call("CLIENT", "KILL", "USER", "other", "LADDR", "a:1"), 0)
        self.cluster.isolate(self.late, "cut")
        self.admin.call("ACL", "SETUSER", "leaked", "off")
        self.admin.call("CLIENT", "KILL", "USER", "leaked")
        self.cluster.heal()
        self.assertEqual([outcome(client) for client in clients], ["closed"] * 3)
        self.assertEqual(spared.call("ECHO", "here"), b"here")

    def test_a_read_among_refused_writes_shows_nothing(self):
        self.start(OPTIONS, ["deleted", "rotated"])
        clients = [self.connect(self.late, "deleted")]
        clients[0].call("GET", "anything")
        marker = self.connect(self.late, "admin")
        self.cluster.one_way(self.leader, self.late)
        self.admin.call("ACL", "DELUSER", "deleted")
        self.admin.call("ACL", "SETUSER", "rotated", "resetpass", ">other")
        self.admin.call("CONFIG", "SET", "requirepass", "secret")
        self.admin.call("SET", "key", "the secret")
        clients += [self.connect(self.late, "rotated"), self.connect(self.late)]
        commands = [("SET", "before", 1), ("GET", "key"), ("SET", "after", 1)]
        for client in clients:
            client.send_raw(b"".join(harness.encode(*each) for each in commands))
        marker.send("SET", "last", 1)
        harness.wait_until(lambda: self.admin.call("EXISTS", "last"), "the writes are forwarded")
        self.cluster.heal()
        for client in clients:
            for command in commands:
                self.assertRegex(outcome(client), "^NO(AUTH|PERM)", command)

    def test_a_refused_pop_is_unblocked_although_its_member_never_sees_the_narrower_rights(self):
        self.start(OPTIONS, ["app"])
        self.admin.call("RPUSH", "jobs", "first")
        client, marker = self.connect(self.late, "app"), self.connect(self.late, "admin")
        for number in range(10):  # the member often learns of both changes at once
            client.call("GET", "anything")
            self.cluster.one_way(self.leader, self.late)
            self.admin.call("ACL", "SETUSER", "app", "resetkeys")
            client.send("BLPOP", "jobs", 0)
            harness.wait_until(lambda: b"flags=b" in marker.call("CLIENT", "LIST"), "it waits")
            marker.send("SET", number, 1)
            harness.wait_until(lambda key=number: self.admin.call("EXISTS", key), "it is forwarded")
            self.admin.call("ACL", "SETUSER", "app", "~*")
            self.cluster.heal()
            self.assertRegex(outcome(client), "^UNBLOCKED")
            self.assertEqual(outcome(marker), "OK")
            self.cluster.wait_caught_up()  # it may still have the narrower rights
        self.assertEqual(client.call("LLEN", "jobs"), 1)

    def test_a_member_that_knows_of_newer_users_authorises_nothing_while_it_has_a_leader(self):
        slow = ["--raft.snapshot-bytes-per-second", "1MiB", "--raft.max-tail-bytes", "4MiB"]
        self.start([*slow, "--server.request-timeout-ms", "2000"], ["deleted"])
        self.admin.call("SET", "secret", "value")
        self.cluster.wait_caught_up()
        self.late.stop()
        self.admin.call("ACL", "DELUSER", "deleted")
        for number in range(120):
            self.admin.call("SET", number, os.urandom(256 << 10))
        self.admin.call("RAFT", "SNAPSHOT")
        others = self.cluster.up()
        client = self.connect(self.late.start())
        client.call("CLIENT", "CONSISTENCY", "EVENTUAL")

        def read():
            return client.pipeline([("GET", "secret")])[0]

        harness.wait_until(lambda: str(read()).startswith("TRYAGAIN"), "it hears of the change")
        for command in (("AUTH", "deleted", "word"), ("PUBLISH", "c", "m"), ("SHUTDOWN",)):
            self.assertRaisesRegex(harness.ReplyError, "^TRYAGAIN", client.call, *command)
        self.assertEqual(client.call("PING"), "PONG")
        for node in others:
            node.kill()
        harness.wait_until(lambda: read() == b"value", "reads go on without a leader")

    def test_a_transaction_ends_when_its_login_turns_out_to_be_revoked(self):
        self.start(OPTIONS, ["rotated"])
        self.cluster.one_way(self.leader, self.late)
        self.admin.call("ACL", "SETUSER", "rotated", "resetpass", ">other")
        client = self.connect(self.late, "rotated")
        client.call("MULTI")
        for name in ("first", "second"):
            client.call("ACL", "SETUSER", name, *EVERYTHING)
        client.send("EXEC")
        self.connect(self.late, "admin").send("SET", "last", 1)
        harness.wait_until(lambda: self.admin.call("EXISTS", "last"), "the writes are forwarded")
        self.cluster.heal()
        self.assertNotIn("OK", outcome(client))
        self.assertEqual(self.admin.call("ACL", "USERS"), [b"admin", b"default", b"rotated"])

    def test_a_program_that_sets_the_password_on_each_member_may_outrun_the_change(self):
        self.start([*OPTIONS, "--raft.secret", "between the members"], [])
        for old, new in (("", "a"), ("a", "b")):
            self.cluster.one_way(self.leader, self.late)
            self.admin.call("CONFIG", "SET", "requirepass", new)
            program, guesser, writer = (self.connect(self.late) for _ in range(3))
            for client in (program, guesser, writer):
                client.call(*(("AUTH", old) if old else ("PING",)))
            program.send("CONFIG", "SET", "requirepass", new)
            guesser.send("CONFIG", "SET", "requirepass", "guessed")
            writer.send("SET", "forbidden", 1)
            self.connect(self.late, "admin").send("SET", new, 1)
            harness.wait_until(lambda: self.admin.call("EXISTS", new), "the writes are forwarded")
            self.cluster.heal()
            self.assertEqual(outcome(program), "OK")
            for client in (guesser, writer):
                self.assertRegex(outcome(client), "^NOAUTH")
                self.assertRaisesRegex(harness.ReplyError, "NOAUTH", client.call, "GET", new)
            self.assertIsNone(program.call("GET", "forbidden"))

    def test_the_reads_in_flight_of_a_deleted_user_ask_for_a_login(self):
        self.start(OPTIONS, [])
        pair = harness.encode("SET", "key", 1) + harness.encode("GET", "key")
        for _ in range(20):
            self.admin.call("ACL", "SETUSER", "app", *EVERYTHING)
            client = self.connect(self.leader, "app")
            client.send_raw(pair * 500)
            self.admin.call("ACL", "DELUSER", "app")
            for reply in iter(lambda client=client: outcome(client), "closed"):
                self.assertRegex(reply, "^(OK|b'1'|NOAUTH .*)$")

    def test_a_login_just_before_a_change_of_its_password_stays(self):
        self.start(OPTIONS, ["app"])
        for _ in range(20):
            client = self.connect(self.late, "app")
            client.call("ACL", "SETUSER", "app", "resetpass", ">other")
            client.call("ACL", "SETUSER", "app", ">word")

    def test_changes_of_other_users_cause_no_errors(self):
        self.start(OPTIONS, ["app"])
        client = self.connect(self.late, "app")
        for number in range(50):
            self.admin.send("ACL", "SETUSER", f"user{number}", *EVERYTHING)
            self.admin.send("ACL", "SETUSER", "app", f">word{number}", "+keys")
        counts = client.pipeline([("INCR", "count"), ("GET", "count")] * 2000)
        self.assertEqual(counts[::2], list(range(1, 2001)))
        self.assertEqual([int(count) for count in counts[1::2]], counts[::2])


if __name__ == "__main__":
    unittest.main(verbosity=2)
