#!/usr/bin/env python3
"""Members evict the same keys, count each other's reads, and agree on the policy and the limit."""

import unittest

from tests.clients import harness
from tests.cluster import nodes
from tests.cluster.eviction import caches
from tests.cluster.eviction.caches import KIB, names, pools, succeed, trickle, write


def launched_with(node, *options):
    """Restarts a node with other options."""
    if node.running():
        node.stop()
    node.extra = [*nodes.SMALL, *options]
    return node.start()


class Members(caches.Case):
    def uses(self, client, figure, keys):
        return succeed(client, (("OBJECT", figure, key) for key in keys))

    def test_reads_on_a_follower_count_also_after_a_fail_over(self):
        limits = "1:allkeys-lru:1mb 2:allkeys-lfu:1mb"
        cluster = self.start_cluster("--cache.databases", limits, "--cache.lfu-decay-minutes", "0")
        leader, reader, heir = cluster.nodes
        cluster.make_leader(leader)
        recent, frequent = self.connect(reader, 1), self.connect(reader, 2)
        hot = names("hot", 20)
        for client in (recent, frequent):
            write(client, [*hot, *names("unread", 20), *names("cold", 850), "clock"])
        others = [(self.connect(node, 1), self.connect(node, 2)) for node in (leader, heir)]

        def is_known(by_time, by_count):
            clock, *idle = self.uses(by_time, "IDLETIME", ["clock", *hot])
            return max(idle) < clock and min(self.uses(by_count, "FREQ", hot)) > 5

        def are_heard():
            for client in (recent, frequent):
                client.call("MGET", *hot)
            return all(is_known(*clients) for clients in others)

        harness.wait_until(are_heard, "the other members know of the reads", pause=0.1)
        for step in ("before", "after"):
            if step == "after":
                leader.kill()
                cluster.make_leader(heir)
            for client, name in ((recent, "db1"), (frequent, "db2")):
                trickle(client, names(step, 220), name=name)
                self.assertEqual(client.call("EXISTS", *hot), 20, (step, name))
                self.assertLess(client.call("EXISTS", *names("unread", 20)), 20, (step, name))
        leader.start()
        self.assert_identical(cluster)

    def test_members_stay_identical_and_one_catches_up_from_a_snapshot(self):
        options = ["--cache.databases", "1:allkeys-random:512kb"]
        options += ["--raft.max-tail-bytes", "512KiB", "--raft.max-catch-up-bytes", "1"]
        cluster = self.start_cluster(*options)
        leader, follower, absent = cluster.nodes
        cluster.make_leader(leader)
        durable, cache = self.connect(follower, 0), self.connect(follower)
        write(durable, names("durable", 1000), "EX", 3600)
        write(cache, names("early", 1000))
        left = self.assert_full(cache)["keys"]
        for node in cluster.nodes:
            client = self.connect(node)
            self.assert_full(client)
            self.assertEqual(caches.evicted(client), 1000 - left)
        self.assert_identical(cluster)
        absent.kill()
        write(cache, names("missed", 4000))
        succeed(cache, (("HSET", "hash", field, 1) for field in range(2000)))
        for node in (leader, follower):
            node.call("SAVE")
        absent.start()
        self.assert_identical(cluster)
        self.assertIn("installing a snapshot", absent.whole_log())
        cluster.make_leader(absent)
        cache.call("DEL", "hash")
        write(cache, names("late", 2000))
        self.assert_full(self.connect(absent))
        self.assertEqual(durable.call("DBSIZE"), 1000)
        self.assert_identical(cluster)


class Options(caches.Case):
    def assert_rules(self, cluster, policy, limit):
        """Every member shows them, and the cluster evicts by them."""
        wanted = {"maxmemory-policy": policy.encode(), "maxmemory": b"%d" % limit}
        cluster.wait_leader()
        for node in cluster.nodes:
            harness.wait_until(
                lambda: nodes.pairs(node.call("CONFIG", "GET", *wanted)) == wanted,
                f"node {node.name} shows {wanted}",
                pause=0.02,
            )
        client = self.connect(cluster.follower())
        write(client, names("key", 2 * limit // KIB))
        pool = self.assert_full(client, "shared")
        self.assertEqual((pool["policy"], pool["max_bytes"]), (policy, limit))

    def test_the_last_change_of_the_operator_applies_to_all_members(self):
        started = ["--cache.policy", "allkeys-lru", "--cache.max-bytes", "128kb"]
        cluster = self.start_cluster(*started)
        self.assert_rules(cluster, "allkeys-lru", 128 * KIB)

        change = ("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "maxmemory", "256kb")
        self.assertEqual(cluster.follower().call(*change), "OK")
        self.assert_rules(cluster, "allkeys-lfu", 256 * KIB)

        for node in cluster.nodes:
            node.kill()
        cluster.restart_dead()
        self.assert_rules(cluster, "allkeys-lfu", 256 * KIB)
        edited = cluster.follower()
        harness.wait_until(lambda: "differs from the cluster's" in edited.whole_log(), "it warns")

        for node in cluster.nodes:
            self.assert_rules(cluster, "allkeys-lfu", 256 * KIB)
            launched_with(node, *started[:-1], "64kb")
        self.assert_rules(cluster, "allkeys-lfu", 64 * KIB)

        launched_with(edited)
        client = self.connect(cluster.wait_leader())
        harness.wait_until(lambda: not pools(client), "eviction is off", pause=0.02)
        write(client, names("key", 500))
        self.assertEqual(client.call("DBSIZE"), 500)
        self.assert_identical(cluster)

    def test_the_options_of_a_joining_node_evict_nothing(self):
        cluster = self.start_cluster(size=1)
        client = self.connect(cluster.nodes[0])
        write(client, names("key", 500))
        stray = ["--cache.policy", "allkeys-lru", "--cache.max-bytes", "64kb"]
        stray += ["--cache.databases", "1:allkeys-lru:64kb"]
        joiner = cluster.join(arguments=[*nodes.SMALL, *stray])
        for starts in (1, 2):
            harness.wait_until(
                lambda: joiner.whole_log().count("maxmemory-policy differs") == starts,
                "the new node warns",
                pause=0.02,
            )
            write(self.connect(joiner), names("key", 500))
            self.assertEqual((pools(client), client.call("DBSIZE")), ({}, 500))
            if starts == 1:
                joiner.restart()


if __name__ == "__main__":
    unittest.main()
