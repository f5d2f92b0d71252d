#!/usr/bin/env python3
"""Damage in the tables of a store. It is found, and the member is rebuilt from the others under its
own id. A copy that nobody can replace stays where it is."""

import os
import random
import re
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster
from tests.cluster.transfers import fill

OPTIONS = [*STEADY, "--raft.max-tail-bytes", "64KiB", "--raft.check-interval-s", "0"]
VALUES = {f"key:{number}.": random.Random(number).randbytes(1000) for number in range(600)}
VICTIM = "key:300."


def table(node, name="keys.wt", store="store"):
    return node.folder / "data" / store / name


def flip(node, name="keys.wt", found=VALUES[VICTIM]):
    """Flips a bit in front of each copy of `found`. A second call undoes it."""
    with table(node, name).open("r+b") as file:
        data = file.read()
        at = data.index(found)
        while at >= 0:
            os.pwrite(file.fileno(), bytes([data[at - 1] ^ 1]), at - 1)
            at = data.find(found, at + 1)


def own_values(node):
    """None if the node does not answer."""
    try:
        with node.client() as client:
            client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
            return dict(zip(VALUES, client.call("MGET", *VALUES)))
    except (OSError, harness.ReplyError):
        return None


def wait_logged(node, words):
    harness.wait_until(lambda: words in node.whole_log(), f"node {node.name} says: {words}", 60)


def wait_serves(node):
    assert harness.wait_until(lambda: own_values(node), "it serves", 90, 0.05) == VALUES


class Damage(unittest.TestCase):
    def cluster(self, size=3):
        cluster = Cluster(size, OPTIONS, proxied=False)
        with cluster.wait_leader().client() as client:
            client.pipeline([("SET", *pair) for pair in VALUES.items()])
        cluster.wait_equal()
        for node in cluster.nodes:
            node.call("SAVE")
        return cluster

    def wait_rebuilt(self, cluster, node):
        wait_logged(node, "data were replaced")
        wait_serves(node)
        self.assertEqual(node.status()["node"], node.id)
        self.assertTrue(table(node, "meta.wt", "store.damaged").exists())
        self.assertEqual(list(node.folder.glob("data/damage*")), [])
        cluster.wait_equal()
        self.assertIn(str(node.id).encode(), node.call("RAFT", "CHECK"))

    def test_the_regular_scrub_finds_a_bit_in_an_index(self):
        with self.cluster() as cluster:
            node = cluster.follower()
            flip(node, "created.wt", VICTIM.encode())
            node.call("CONFIG", "SET", "storage.scrub_interval_s", 1)
            self.wait_rebuilt(cluster, node)

    def test_raft_check_names_the_member(self):
        with self.cluster() as cluster:
            node = cluster.follower()
            node.stop()
            flip(node)
            node.start()  # so the page is not in memory
            cluster.wait_caught_up()
            with self.assertRaisesRegex(harness.ReplyError, f"node {node.id} is damaged"):
                cluster.wait_leader().call("RAFT", "CHECK")
            self.wait_rebuilt(cluster, node)

    def test_a_leader_whose_snapshot_is_refused_makes_way(self):
        with self.cluster() as cluster:
            node = cluster.wait_leader()
            flip(node)
            wait_serves(cluster.join())
            self.wait_rebuilt(cluster, node)

    def test_a_member_that_has_met_damage_is_rebuilt_at_its_next_start(self):
        with self.cluster() as cluster:
            node = cluster.follower()
            node.stop()
            flip(node)
            node.start()
            self.assertIsNone(own_values(node))
            self.assertEqual(node.process.wait(30), 1)
            node.launch()
            self.wait_rebuilt(cluster, node)

    def test_a_table_that_cannot_be_opened(self):
        for damage in (os.unlink, lambda path: os.truncate(path, 8192)):
            with self.cluster() as cluster:
                node = cluster.follower()
                node.kill()
                damage(table(node))
                node.launch()
                self.wait_rebuilt(cluster, node)

    def test_a_write_survives_in_the_log_of_the_damaged_member_alone(self):
        with self.cluster() as cluster:
            leader = cluster.wait_leader()
            node, behind = (each for each in cluster.nodes if each is not leader)
            behind.stop()
            for _ in range(20):  # more than a leader keeps in memory
                leader.call("SET", "ballast", bytes(50_000))
            leader.call("SET", "acknowledged", 1)
            leader.kill()
            node.kill()
            table(node).unlink()
            node.launch()
            behind.start()
            wait_serves(node)
            self.assertEqual(behind.call("GET", "acknowledged"), b"1")

    def test_the_only_copy_is_kept_and_served(self):
        with self.cluster(1) as cluster:
            node = cluster.nodes[0]
            flip(node)
            with self.assertRaisesRegex(harness.ReplyError, "could not be verified.*keys.wt"):
                node.call("RAFT", "BACKUP", str(node.folder / "backup"))
            self.assertEqual(list((node.folder / "backup").iterdir()), [])
            harness.wait_until(lambda: b"store_damaged:1" in node.call("INFO"), "a scrub")
            self.assertTrue(own_values(node) == VALUES)
            self.assertIsNone(own_values(node.restart()))
            node.process.wait(30)
            self.assertEqual(node.start().call("GET", "key:599."), VALUES["key:599."])
            self.assertIn(b"store_damaged:1", node.call("INFO"))

    def test_a_damaged_applied_state_is_written_again(self):
        with self.cluster(1) as cluster:
            node = cluster.nodes[0]
            flip(node, "meta.wt", b"onfiguration")
            self.assertRaisesRegex(harness.ReplyError, "is damaged", node.call, "RAFT", "CHECK")
            wait_serves(node.restart())

    def test_a_slow_rebuild_under_writes_leaves_a_short_replay(self):
        options = [*OPTIONS, "--storage.cache-bytes", "32MiB", "--watch.history.max-bytes", "0"]
        options += ["--raft.snapshot-bytes-per-second", "2MiB"]
        with Cluster(3, options, proxied=False) as cluster:
            node, client = cluster.follower(), self.enterContext(cluster.wait_leader().client())
            fill(client, "key")
            cluster.wait_equal()
            node.stop()
            installed = node.whole_log().count("installing a snapshot")
            (node.folder / "data/damaged").touch()
            node.launch()
            harness.wait_until(lambda: list(node.folder.glob("data/store?*/*")), "a transfer")
            for _ in range(25):
                fill(client, "key")
            cluster.wait_equal()
            replays = re.findall(r"(\d+) entries to replay", node.whole_log())
            self.assertLess(max(map(int, replays)), 400)
            self.assertEqual(node.whole_log().count("installing a snapshot"), installed + 1)

    def test_if_all_are_damaged_one_goes_on(self):
        with self.cluster() as cluster:
            for node in cluster.nodes:
                flip(node)
            for node in cluster.nodes:
                node.call("CONFIG", "SET", "storage.scrub_interval_s", 1)
            for node in cluster.nodes:
                wait_logged(node, "is damaged")
            harness.wait_until(
                lambda: any(each.whole_log().count("rebuilt as") >= 9 for each in cluster.nodes),
                "more scrubs",
            )
            self.assertTrue(any(own_values(node) == VALUES for node in cluster.nodes))
            self.assertEqual(list(cluster.folder.glob("*/data/store.damaged")), [])

    def test_damage_is_remembered_through_a_restart(self):
        with self.cluster() as cluster:
            node = cluster.follower()
            flip(node)
            self.assertRaisesRegex(harness.ReplyError, "is damaged", node.call, "RAFT", "CHECK")
            node.kill()
            node.launch()
            self.wait_rebuilt(cluster, node)

    def test_members_serve_what_they_can_until_an_intact_one_is_back(self):
        with self.cluster() as cluster:
            *damaged, intact = cluster.nodes
            for node in cluster.nodes:
                node.kill()
            for node in damaged:
                flip(node)
                (node.folder / "data/damaged").touch()
                node.launch()
            for node in damaged:
                harness.wait_until(node.ready, "it serves", 90)
            cluster.wait_leader()
            for node in damaged:
                self.assertEqual(node.call("GET", "key:599."), VALUES["key:599."])
                self.assertIn(b"store_damaged:1", node.call("INFO"))
                self.assertLess(node.status()["term"], 100)
            intact.start()
            for node in damaged:
                wait_logged(node, "data were replaced")
                wait_serves(node)

    def test_a_member_that_cannot_start_keeps_voting_for_one_that_can(self):
        with self.cluster() as cluster:
            usable, unusable, _ = cluster.nodes
            for node in cluster.nodes:
                node.kill()
            flip(usable)
            (usable.folder / "data/damaged").touch()
            table(unusable).unlink()
            usable.launch()
            unusable.launch()
            harness.wait_until(usable.ready, "it serves", 90)
            harness.wait_until(lambda: usable.status()["role"] == "leader", "it leads", 60)
            self.assertEqual(usable.call("GET", "key:599."), VALUES["key:599."])
            self.assertEqual(unusable.whole_log().count("serves no clients"), 1)

    def test_a_takeover_does_not_choose_a_damaged_member(self):
        with self.cluster(1) as cluster:
            replicas = [cluster.join(arguments=[*OPTIONS, "--replica"]) for _ in range(2)]
            cluster.wait_equal()
            cluster.nodes[0].kill()
            intact, damaged = sorted(replicas, key=lambda node: node.id)  # the higher id wins a tie
            for node in replicas:
                wait_logged(node, "nothing was heard from the leader")
            damaged.call("SAVE")
            flip(damaged)
            damaged.call("CONFIG", "SET", "storage.scrub_interval_s", 1)
            harness.wait_until(lambda: b"store_damaged:1" in damaged.call("INFO"), "a scrub")
            intact.call("RAFT", "TAKEOVER", "YES")
            wait_logged(damaged, "data were replaced")
            for node in replicas:
                wait_serves(node)

    def test_a_member_that_is_chosen_for_a_takeover_finds_its_damage_and_gives_way(self):
        with self.cluster(1) as cluster:
            replicas = [cluster.join(arguments=[*OPTIONS, "--replica"]) for _ in range(2)]
            cluster.wait_equal()
            cluster.nodes[0].kill()
            intact, damaged = sorted(replicas, key=lambda node: node.id)
            for node in replicas:
                wait_logged(node, "nothing was heard from the leader")
            damaged.call("SAVE")
            flip(damaged)
            command = [harness.binary(), "takeover", "--nodes", f"127.0.0.1:{intact.port}", "--yes"]
            first = subprocess.run(command, capture_output=True, text=True, timeout=60)
            self.assertIn(f"node {damaged.id} has given up the takeover", first.stderr)
            wait_logged(damaged, "chooses another member")
            # It logs this before it listens again.
            harness.wait_until(damaged.ready, "it answers")
            second = subprocess.run(command, capture_output=True, text=True, timeout=60)
            self.assertEqual(second.returncode, 0, second.stderr)
            for node in replicas:
                wait_serves(node)

    def test_members_come_back_after_read_errors_that_have_passed(self):
        with self.cluster() as cluster:
            for node in cluster.nodes:
                node.kill()
                (node.folder / "data/damaged").touch()
            for node in cluster.nodes:
                node.launch()
            for node in cluster.nodes:
                wait_serves(node)


if __name__ == "__main__":
    unittest.main(verbosity=2)
