#!/usr/bin/env python3
"""Version 1.0 accepted Redis' policies and evicted nothing. Its data lose no key by the upgrade,
until the operator turns eviction on."""

import unittest

from tests.clients import harness
from tests.cluster.eviction import caches
from tests.cluster.eviction.caches import names, pools, write
from tests.cluster.releases.content import OPTIONS, content
from tests.cluster.releases.stored import difference, raise_level, unpack
from tests.cluster.upgrade_test import HOLD, LEVEL, refusal, wait_level

VERSION_1_0 = "a5265e36"
POLICY = ["--maxmemory-policy", "allkeys-lru", "--maxmemory", "16kb"]
WARNING = "maxmemory-policy allkeys-lru evicts nothing"
CONFIRM = ("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "16384")


class Upgrade(caches.Case):
    def unpack(self, server):
        self.level, self.expected = unpack(VERSION_1_0, "flushed", server.folder)
        (server.folder / "flushed").rename(server.folder / "data")
        return server

    def old_server(self, *options):
        server = harness.Server("kvorum", [*OPTIONS, *POLICY, *options])
        self.addCleanup(server.close)
        return self.unpack(server).start()

    def assert_held_back(self, server, starts=1):
        """It has every key and its whole history. Returns a client of database 0."""
        harness.wait_until(lambda: server.whole_log().count(WARNING) >= starts, "it warns")
        self.assertIn(f"'{' '.join(CONFIRM)}'", server.whole_log())
        self.assertIn("'--cache.policy allkeys-lru'", server.whole_log())
        client = self.connect(server, 0)
        self.assertEqual(pools(client), {})
        self.assertGreater(caches.measure(client)[1], 32 << 10)
        found = content(client, self.level)
        self.assertTrue(found["database 0"]["history"])
        self.assertTrue(found == self.expected, difference(found, self.expected))
        self.assertEqual(caches.evicted(client), 0)
        return client

    def assert_evicts(self, client):
        # Until a starting node has logged its options, INFO shows their cache as empty.
        harness.wait_until(lambda: caches.evicted(client) > 0, "it evicts")
        pool = caches.settle(client, "shared")
        self.assertLessEqual(pool["bytes"], 16 << 10)
        self.assertGreater(caches.evicted(client), 0)
        client.call("FLUSHALL")
        write(client, names("key", 500), value=b"v")
        self.assert_full(client, "shared")

    def test_it_warns_at_every_start_until_config_set(self):
        server = self.old_server()
        wait_level(self.connect(server), LEVEL)
        self.assert_held_back(server)
        client = self.assert_held_back(server.restart(), starts=2)
        write(client, names("later", 100))
        self.assertEqual(client.call("EXISTS", *names("later", 100)), 100)
        self.assertEqual(len(client.call("XRANGE", "__watch__:later:*", "-", "+")), 100)
        self.assertIn("the data exceed", refusal(client, *CONFIRM[:4]))
        client.call(*CONFIRM)
        self.assert_evicts(client)
        client = self.connect(server.restart(), 0)
        write(client, names("restarted", 500), value=b"v")
        self.assert_full(client, "shared")
        self.assertEqual(server.whole_log().count(WARNING), 2)

    def test_a_start_with_the_new_name_turns_it_on(self):
        server = self.old_server()
        wait_level(self.connect(server), LEVEL)
        self.assert_held_back(server)
        server.arguments += ["--cache.policy", "allkeys-lru"]
        self.assert_evicts(self.connect(server.restart(), 0))

    def test_a_start_without_the_policy_in_between_does_not_turn_it_on(self):
        server = self.old_server()
        wait_level(self.connect(server), LEVEL)
        self.assert_held_back(server)
        server.arguments = [*OPTIONS]
        self.assertEqual(pools(self.connect(server.restart())), {})
        server.arguments += POLICY
        self.assert_held_back(server.restart(), starts=2)

    def test_neither_rise_of_the_level_turns_it_on(self):
        server = self.old_server(*HOLD)
        client = self.assert_held_back(server)
        raise_level(client)
        self.assert_held_back(server)

    def test_new_members_with_the_same_command_line_do_not_turn_it_on(self):
        cluster = self.start_cluster(*OPTIONS, *POLICY, size=0)
        self.unpack(cluster.add_node()).start()
        cluster.join()
        cluster.join()
        cluster.wait_voters(3)
        cluster.make_leader(cluster.nodes[1])
        for node in cluster.nodes:
            wait_level(self.connect(node), LEVEL)
            client = self.assert_held_back(node)
        self.assertIn("the data exceed", refusal(client, *CONFIRM[:4]))
        client.call(*CONFIRM)
        self.assert_evicts(client)
        self.assert_identical(cluster)


if __name__ == "__main__":
    unittest.main()
