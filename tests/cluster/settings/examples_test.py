#!/usr/bin/env python3
"""What an operator sees of the cluster settings, and what keeps them from deleting keys."""

import unittest

from tests.clients import harness
from tests.cluster.settings.members import Members, call, replies, shown

SET = ("CONFIG", "SET")
ORDERS = [word for number in range(100) for word in (f"order:{number}", "x" * 2000)]


def logs_in(node, *login):
    return replies(node, ("AUTH", *login)) == ["OK"]


class Examples(unittest.TestCase):
    def wait_logged(self, node, text, times=1):
        harness.wait_until(lambda: node.whole_log().count(text) == times, f"it logs {text}")

    def test_a_limit_is_shown_everywhere_and_evicts_only_when_it_is_named(self):
        cluster = self.enterContext(Members(3))
        first, second, third = cluster.nodes
        self.assertEqual(call(first, ("MSET", *ORDERS), (*SET, "maxmemory", "64kb")), "OK")
        cluster.launch(first)
        for node in cluster.nodes:
            self.assertEqual(shown(node, "maxmemory"), {"maxmemory": "65536"})
            self.assertIn(b"\nmaxmemory:65536\r", call(node, ("INFO", "memory")))
        refusal = call(second, (*SET, "maxmemory-policy", "allkeys-lru", "timeout", 70))
        self.assertIn("CONFIG SET maxmemory-policy allkeys-lru maxmemory 65536", str(refusal))
        unchanged = {"maxmemory-policy": "noeviction", "timeout": "0"}
        self.assertEqual(shown(second, *unchanged), unchanged)
        for node in cluster.nodes:
            cluster.launch(node, {"maxmemory-policy": "allkeys-lru"})
        self.wait_logged(third, "this node's maxmemory-policy differs")
        third = cluster.replace(third, {"maxmemory-policy": "allkeys-lru", "maxmemory": "64kb"})
        self.assertEqual(shown(second, *unchanged), unchanged)
        self.assertEqual(call(third, ("DBSIZE",)), 100)
        call(second, (*SET, "maxmemory-policy", "allkeys-lru", "maxmemory", "64kb"))
        harness.wait_until(lambda: call(third, ("DBSIZE",)) < 100, "it evicts")
        for node in cluster.nodes:
            self.wait_logged(node, "eviction in all databases: allkeys-lru above 65536 bytes")

    def test_a_restart_with_unchanged_options_evicts_no_key_that_was_safe(self):
        for options, change in (
            ({"maxmemory": "64kb"}, ("maxmemory", "1gb", "maxmemory-policy", "allkeys-lru")),
            ({"maxmemory": "64kb", "maxmemory-policy": "allkeys-lru"}, ("maxmemory", "0")),
        ):
            cluster = self.enterContext(Members(1, options))
            (node,) = cluster.nodes
            self.assertEqual(call(node, (*SET, *change), ("MSET", *ORDERS)), "OK")
            before = shown(node, "maxmemory", "maxmemory-policy")
            cluster.launch(node, options)
            self.wait_logged(node, "this node's maxmemory differs")
            self.assertEqual((shown(node, *before), call(node, ("DBSIZE",))), (before, 100))

    def test_an_option_with_its_default_ends_eviction(self):
        never = {"maxmemory-policy": "noeviction"}
        for size in (1, 3):
            cluster = self.enterContext(Members(size))
            node = cluster.nodes[-1]
            self.wait_logged(node, "no database evicts keys")
            call(node, (*SET, "maxmemory-policy", "allkeys-lru", "maxmemory", "64kb"))
            cluster.launch(node, never)
            self.wait_logged(node, "no database evicts keys", 2)
            for each in cluster.nodes:
                self.assertEqual(shown(each, *never), never)
                self.assertNotIn(b"cache_shared", call(each, ("INFO", "memory")))

    def test_an_edited_file_of_users_applies_at_the_first_restart(self):
        before, after = {"web": "old", "gone": "a"}, {"web": "new", "job": "b"}
        cluster = self.enterContext(Members(3, users=before))
        first, second, third = cluster.nodes
        call(first, ("ACL", "SETUSER", "added", "on", ">c"))
        cluster.launch(first, users=after)
        call(first, ("ACL", "DELUSER", "job"))
        cluster.launch(second, users=before)
        cluster.launch(third, users=after)
        tried = [*before.items(), *after.items(), ("added", "c")]
        for node in cluster.nodes:
            works = [login for login in tried if logs_in(node, *login)]
            self.assertEqual(works, [("web", "new"), ("added", "c")])

    def test_an_edit_applies_after_a_crash_that_follows_a_save_or_a_load(self):
        cluster = self.enterContext(Members(1))
        [node] = cluster.nodes
        users = node.folder / "users"
        for command in ("SAVE", "LOAD") * 5:
            if command == "SAVE":
                call(node, ("ACL", "SETUSER", "gone", "on", ">a"))
            else:
                users.write_text(users.read_text() + "\nuser gone on >a")
            self.assertEqual(call(node, ("ACL", command)), "OK")
            cluster.launch(node)  # kills it, and removes the user from the file
            self.assertFalse(logs_in(node, "gone", "a"), command)

    def test_a_load_that_has_failed_does_not_hide_the_edit(self):
        cluster = self.enterContext(Members(3, {"server.request-timeout-ms": "2000"}, {"web": "a"}))
        *others, node = cluster.nodes
        for other in others:
            other.kill()
        harness.wait_until(lambda: b"raft_leader_id:0\r" in call(node, ("INFO",)), "it is alone")
        users = node.folder / "users"
        users.write_text(users.read_text().splitlines()[0])
        self.assertRegex(str(call(node, ("ACL", "LOAD"))), "^CLUSTERDOWN")
        cluster.restart_dead()
        cluster.settle(node)
        self.assertTrue(logs_in(node, "web", "a"))
        cluster.launch(node)
        self.assertFalse(any(logs_in(each, "web", "a") for each in cluster.nodes))

    def test_an_edit_protects_a_member_that_has_no_leader(self):
        cluster = self.enterContext(Members(3, {"requirepass": "old"}, {"web": "a"}))
        for node in cluster.nodes:
            node.kill()
        node.extra[node.extra.index("old")] = "new"
        users = node.folder / "users"
        users.write_text(users.read_text().splitlines()[0])
        node.start()
        harness.wait_until(lambda: b"\nloading:0" in call(node, ("INFO",)), "it has loaded")
        tried = [logs_in(node, *login) for login in (["old"], ["web", "a"], ["new"])]
        self.assertEqual(tried, [False, False, True])


if __name__ == "__main__":
    unittest.main()
