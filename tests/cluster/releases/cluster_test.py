#!/usr/bin/env python3
"""A cluster of each release was killed while its three members had different logs. It starts at new
addresses with all that it had acknowledged."""

import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster
from tests.cluster.releases import writes
from tests.cluster.releases.content import OPTIONS, describe, status
from tests.cluster.releases.stored import RELEASES, StoredCase, unpack
from tests.cluster.upgrade_test import FLOOR, HOLD, LEVEL, refusal, wait_level

SECRET = ["--raft.secret", "the secret of the stored clusters"]
MEMBERS = ["behind", "follower", "leader"]


def make(out):
    """cluster/follower  has every write of writes.py in its checkpoint, and again in its log
    cluster/behind    lacks the second half
    cluster/leader    has one more write in its log, which no other member has"""
    options = [*OPTIONS, *SECRET, *STEADY[:2], "--storage.checkpoint-interval-s", "3600"]
    with Cluster(3, options, proxied=False) as cluster:
        leader = cluster.wait_leader()
        behind, follower = (node for node in cluster.nodes if node is not leader)
        with follower.client() as client:
            level = status(client, "feature_level")
            writes.everything(client, "old_", level)
            cluster.wait_equal()
            for node in cluster.nodes:
                node.call("RAFT", "BACKUP", node.folder / "data-backups/backup")
            behind.kill()
            writes.everything(client, "new_", level)
            describe(client, level, out / "cluster.json")
        follower.kill()
        with leader.client() as client:
            syncs = harness.syncs(client)
            with leader.client() as other:
                other.send("SET", "unacknowledged", 1)
                harness.wait_until(lambda: harness.syncs(client) > syncs, "the write is logged")
        leader.kill()
        (out / "cluster").mkdir()
        for name, node in zip(MEMBERS, (behind, follower, leader)):
            (node.folder / "data").rename(out / "cluster" / name)
        logs = [path.read_bytes() for path in out.glob("cluster/leader/wal/*.wal")]
        assert any(b"unacknowledged" in log for log in logs)


class KilledCluster(StoredCase):
    def check_members(self, cluster, level, expected):
        cluster.wait_voters(3)
        cluster.wait_caught_up()
        for node in cluster.nodes:
            with node.client() as client:
                self.check(client, level, expected)

    def check_waits_for_a_majority(self, node):
        harness.wait_until(lambda: "upgrade and start the other" in node.log(), "it says why")
        with node.client() as client:
            for command in (("GET", "old_s"), ("SET", "early", 1), ("PING",)):
                self.assertRegex(refusal(client, *command), "^LOADING .* upgrade and start the")

    def open(self, release):
        with Cluster(0, [*OPTIONS, *SECRET, *HOLD], proxied=False) as cluster:
            level, expected = unpack(f"{release}-cluster", "cluster", cluster.folder)
            nodes = [cluster.add_node() for _ in MEMBERS]
            for name, node in zip(MEMBERS, nodes):
                (cluster.folder / "cluster" / name).rename(node.folder / "data")
                node.extra += ["--join", ",".join(each.address for each in nodes)]
            # Without the old leader, whose last write must then be dropped.
            nodes[0].launch()
            if level < int(FLOOR):
                self.check_waits_for_a_majority(nodes[0])
            nodes[1].launch()
            leader = cluster.wait_leader()
            harness.wait_until(
                lambda: leader.call("DBSIZE"), "a majority serves", ignore=harness.ReplyError
            )
            nodes[2].start()
            self.check_members(cluster, level, expected)
            self.assertEqual({node.status().get("feature_level") for node in nodes}, {int(FLOOR)})

            for node in nodes:
                node.call("CONFIG", "SET", "raft.hold_feature_level", "no")
            for node in nodes:
                with node.client() as client:
                    wait_level(client, LEVEL)
            self.check_members(cluster, level, expected)
            self.assertEqual(nodes[0].call("SET", "upgraded", 1), "OK")
            self.assertEqual(cluster.differences(), [])

    def test_all_members_have_what_was_acknowledged(self):
        for release in RELEASES:
            with self.subTest(release=release):
                self.open(release)


if __name__ == "__main__":
    unittest.main(verbosity=2)
