#!/usr/bin/env python3
"""`requirepass` is the same on all members, however it is set, changed or removed."""

import hashlib
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, WAIT_SECONDS, Cluster
from tests.cluster.releases.cluster_test import MEMBERS, SECRET
from tests.cluster.releases.stored import unpack
from tests.dns import lookups

OPTIONS = [*SMALL, "--raft.secret", "between the members", "--server.request-timeout-ms", "30000"]
PASSWORDS = {hashlib.sha256(each.encode()).hexdigest().encode(): each for each in "abc"}
SET = ("CONFIG", "SET", "requirepass")
OBSERVER = ("ACL", "SETUSER", "observer", "on", ">sees", "~*", "+@all")


def options(password):
    return [*OPTIONS, *(["--requirepass", password] if password else [])]


def replies(node, *commands):
    with harness.Client(node.port, timeout=WAIT_SECONDS) as client:
        return [str(reply) for reply in client.pipeline(commands)]


class Passwords(unittest.TestCase):
    def start(self, *passwords):
        """The tests observe the nodes as a user of their own."""
        self.cluster = self.enterContext(Cluster(0, OPTIONS, proxied=False))
        first = self.cluster.join(arguments=options(passwords[0]))
        self.assertEqual(replies(first, ("AUTH", passwords[0]), OBSERVER)[1], "OK")
        for password in passwords[1:]:
            self.join(password)
        if len(passwords) == 3:
            harness.wait_until(
                lambda: repr(self.call(first, "RAFT", "MEMBERS")).count("b'voter'") == 3, "all vote"
            )
        return self.cluster.nodes

    def join(self, password, *more):
        node = self.cluster.join(arguments=[*options(password), *more])
        self.settle(node)
        return node

    def call(self, node, *command):
        with harness.Client(node.port, timeout=WAIT_SECONDS) as client:
            client.call("AUTH", "observer", "sees")
            return client.call(*command)

    def settle(self, node):
        """A change of a user follows the node's report of its option."""
        commands = ("AUTH", "observer", "sees"), ("ACL", "SETUSER", "observer", "on")
        harness.wait_until(
            lambda: replies(node, *commands) == ["OK", "OK"], "it writes", WAIT_SECONDS, 0.05
        )

    def restart(self, node, password):
        node.extra = options(password)
        node.stop()
        self.settle(node.start())

    def expect(self, passwords, nodes=None):
        for node in nodes or self.cluster.nodes:
            self.call(node, "SET", "key", "value")
            hashes = self.call(node, "ACL", "GETUSER", "default")[3]
            self.assertEqual("".join(sorted(PASSWORDS[each] for each in hashes)), passwords)
            anonymous = replies(node, ("GET", "key"))[0]
            self.assertRegex(anonymous, "^NOAUTH" if passwords else "value")
            for password in passwords:
                self.assertEqual(replies(node, ("AUTH", password), ("SET", "k", 1)), ["OK"] * 2)

    def test_a_new_member_neither_drops_nor_changes_the_password(self):
        _, _, other = self.start("a", "", "b")
        self.expect("a")
        self.assertRegex(replies(other, ("AUTH", "b"))[0], "^WRONGPASS")
        harness.wait_until(lambda: "differs from the cluster's" in other.log(), "it warns")
        self.restart(other, "b")
        self.expect("a")

    def test_a_new_member_adds_no_password_to_those_of_the_default_user(self):
        [first] = self.start("")
        self.call(first, "ACL", "SETUSER", "default", ">a")
        self.settle(first)
        self.join("b")
        self.expect("a")

    def test_a_change_holds_everywhere_and_outdated_options_do_not_undo_it(self):
        first, second, third = self.start("a", "a", "a")
        self.call(first, *SET, "b")
        self.expect("b")
        for node in (first, second):
            self.assertRegex(replies(node, ("AUTH", "a"), ("GET", "key"))[1], "^NOAUTH")
            self.restart(node, "a")
        self.expect("b")
        self.call(second, *SET, "c")
        self.restart(third, "b")
        self.expect("c")
        self.call(second, *SET, "")
        self.restart(first, "a")
        self.expect("")

    def test_a_program_sets_changes_and_removes_it_on_one_member_after_the_other(self):
        nodes = self.start("", "", "")
        for old, new in (("", "a"), ("a", "b"), ("b", "")):
            for node in nodes:
                commands = [*([("AUTH", old)] if old else []), (*SET, new), ("SET", "k", 1)]
                self.assertEqual(replies(node, *commands), ["OK"] * len(commands))
                self.expect(new)
                if new and node is nodes[0]:
                    guess = replies(nodes[1], ("AUTH", old), (*SET, "c"), ("GET", "key"))
                    self.assertEqual([each[:6] for each in guess[1:]], ["NOAUTH"] * 2)
            if old and new:
                for node in nodes:
                    self.assertRegex(replies(node, ("AUTH", old))[0], "^WRONGPASS")

    def test_restarts_change_it_at_once_but_remove_it_only_with_the_last_member(self):
        nodes = self.start("a", "a", "a")
        for password in ("b", "a"):
            for node in nodes[:2]:
                self.restart(node, password)
                self.expect(password)
        for node in nodes:
            self.expect("a")
            self.restart(node, "")
        self.expect("")

    def test_a_single_node_starts_with_its_option(self):
        [node] = self.start("a")
        self.call(node, *SET, "b")
        self.expect("b")
        self.restart(node, "a")
        self.expect("a")
        self.assertNotIn("need no login", node.log())
        self.restart(node, "")
        self.expect("")
        self.assertIn("need no login", node.log())

    def test_leaving_out_an_outdated_option_keeps_the_newer_password(self):
        for count in (1, 3):
            nodes = self.start(*"a" * count)
            self.call(nodes[0], *SET, "b")
            for node in 2 * nodes:
                self.restart(node, "")
                self.expect("b")
            self.call(nodes[0], *SET, "")
            self.expect("")

    def test_the_last_outdated_option_does_not_take_the_password_of_another_with_it(self):
        first, *others = self.start("a", "a", "a")
        self.restart(first, "b")
        for node in (first, *others):
            self.restart(node, "")
            self.expect("b")

    def test_an_option_that_only_followed_the_password_does_not_take_it_with_it(self):
        first, *_ = self.start("", "", "")
        self.call(first, *SET, "b")
        for password in ("b", ""):
            self.restart(first, password)
            self.expect("b")

    def test_rules_of_the_default_user_revoke_it(self):
        first, second = self.start("a", "a")
        self.call(first, "ACL", "SETUSER", "default", "nopass")
        self.expect("a")
        self.call(first, "ACL", "SETUSER", "default", "resetpass", ">b")
        self.restart(second, "a")
        self.expect("b")
        self.call(second, *SET, "c")
        self.expect("bc")
        self.call(first, "ACL", "SETUSER", "default", "<c")
        self.expect("b")
        self.call(first, "ACL", "SETUSER", "default", "off")
        self.restart(second, "c")
        self.assertRegex(replies(second, ("AUTH", "c"))[0], "^WRONGPASS")

    def test_it_is_set_with_other_options_or_not_at_all(self):
        first, second = self.start("", "")
        with self.assertRaisesRegex(harness.ReplyError, "maxclients"):
            self.call(first, *SET, "a", "maxclients", "many")
        self.expect("")
        together = (*SET, "a", "timeout", 70, "notify-keyspace-events", "KA")
        self.assertEqual(replies(first, ("MULTI",), together, ("EXEC",))[2], "['OK']")
        self.expect("a")
        self.assertEqual(self.call(first, "CONFIG", "GET", "timeout")[1], b"70")
        notified = ("CONFIG", "GET", "notify-keyspace-events")
        harness.wait_until(lambda: self.call(second, *notified)[1] == b"AK", "it is shared")

    def test_dns_reads_its_keys_on_a_member_without_the_option(self):
        [first] = self.start("a")
        names = lookups.Resolver(lookups.free_port())
        self.join("", *names.flags())
        self.call(first, "SET", "dns.example.org/A", "192.0.2.1")
        names.wait("example.org", "A", ["192.0.2.1"])

    def test_a_restored_node_has_its_own_option_or_the_password_of_the_backup(self):
        first, _ = self.start("a", "a")
        self.call(first, "RAFT", "BACKUP", "monday")
        for password in ("", "b"):
            copy = self.cluster.add_node(arguments=options(password))
            copy.join = None
            backup = first.folder / "data-backups/monday"
            restore = [harness.binary(), "restore", backup, "--data-dir", copy.folder / "data"]
            subprocess.run(restore, check=True, capture_output=True)
            self.settle(copy.start())
            self.expect(password or "a", [copy])

    def test_the_passwords_of_all_members_stay_valid_when_the_level_rises(self):
        self.cluster = self.enterContext(Cluster(0, [*OPTIONS, *SECRET], proxied=False))
        unpack("394bd693-cluster", "cluster", self.cluster.folder)
        nodes = [self.cluster.add_node(arguments=options(password)) for password in ("a", "b", "")]
        for name, node in zip(MEMBERS, nodes):
            (self.cluster.folder / "cluster" / name).rename(node.folder / "data")
            node.extra += ["--join", ",".join(each.address for each in nodes)]
        first = nodes[0]
        first.launch()
        harness.wait_until(lambda: "upgrade and start" in first.log(), "it waits for the others")
        self.assertRegex(replies(first, ("CONFIG", "GET", "port"))[0], "^NOAUTH")
        for node in nodes[1:]:
            node.launch()
        for node in nodes:
            harness.wait_until(
                lambda: "NOAUTH" in replies(node, ("GET", "k"))[0], "it is closed", ignore=OSError
            )
        harness.wait_until(lambda: replies(first, ("AUTH", "a"), OBSERVER)[1] == "OK", "it writes")
        for node in nodes:
            harness.wait_until(lambda: replies(node, ("AUTH", "b")) == ["OK"], "both are known")
            self.call(node, "SET", "key", "value")  # behind the rise of the level
            self.settle(node)
        self.expect("ab")
        self.call(first, *SET, "c")
        self.expect("c")


if __name__ == "__main__":
    unittest.main()
