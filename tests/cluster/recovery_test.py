#!/usr/bin/env python3
"""Recovery from disasters: everything lost except a backup, a lost quorum, and a data folder
restored from an old copy. Uses real processes and the commands of an operator."""

import shutil
import subprocess
import sys
import unittest

from tests.clients import harness
from tests.cluster.membership_test import ENDED_SECONDS, MembershipCase
from tests.cluster.nodes import REMOVED_STATUS


def tool(*arguments):
    """Runs `kvorum <subcommand> …` and waits for its end."""
    return subprocess.run(
        [harness.binary(), *map(str, arguments)],
        capture_output=True,
        text=True,
        timeout=ENDED_SECONDS,
        preexec_fn=harness.die_with_parent,
    )


def data_of(node):
    return node.folder / "data"


def backups_of(node):
    return node.folder / "data-backups"


def next_event(watcher):
    """The words of the next message that is not a mark."""
    messages = iter(lambda: watcher.message()[2].split(b" "), None)
    return next(message for message in messages if message[0] != b"sync")


class RecoveryCase(MembershipCase):
    def put(self, node, name, count):
        with harness.Client(node.port) as client:
            for i in range(count):
                self.assertEqual(client.call("SET", f"{name}{i}", i), "OK")

    def get(self, node, *keys):
        with harness.Client(node.port) as client:
            return client.call("MGET", *keys)


class Restored(RecoveryCase):
    def test_a_cluster_that_lost_everything_comes_back_from_a_backup(self):
        cluster = self.cluster(3)
        first = cluster.nodes[0]
        self.put(first, "kept", 50)
        self.assertEqual(first.call("RAFT", "BACKUP", "monday", timeout=30), "OK")
        backup = backups_of(first) / "monday"
        with harness.Client(first.port) as watcher:
            watcher.call("SUBSCRIBE", "__watch__@now:job")
            watcher.message()
            self.put(first, "late", 5)
            first.call("SET", "job", "done")
            event, seen, value = next_event(watcher)
            self.assertEqual((event, value), (b"set", b"done"))
        old_cluster = first.status()["cluster"]
        for node in cluster.nodes:
            node.kill()
            shutil.rmtree(data_of(node))
            node.id = 0

        done = tool("restore", backup, "--data-dir", data_of(first))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("restored 50 keys", done.stdout)
        first.join = None
        first.start()
        for node in cluster.nodes[1:]:
            node.join = first
            node.start()
        cluster.wait_voters(3)
        self.agree(cluster)
        self.assertNotEqual(first.status()["cluster"], old_cluster)
        self.assertEqual(self.get(first, "kept49", "late0", "job"), [b"49", None, None])

        # The watcher learns that it must read everything again, and continues from there.
        other = cluster.nodes[2]
        with harness.Client(other.port) as watcher:
            watcher.send("SUBSCRIBE", b"__watch__@" + seen + b":job")
            refusal = str(watcher.reply())
            self.assertIn("COMPACTED oldest id is ", refusal)
            oldest = refusal.split()[-1]
            watcher.call("SUBSCRIBE", f"__watch__@{oldest}:job")
            first.call("SET", "job", "again")
            event = next_event(watcher)
        self.assertEqual((event[0], event[2]), (b"set", b"again"))
        self.assertGreater(int(event[1].split(b"-")[0]), int(seen.split(b"-")[0]))


class QuorumLost(RecoveryCase):
    def test_a_survivor_goes_on_alone_and_the_others_rejoin(self):
        cluster = self.cluster(3)
        survivor, *others = cluster.nodes
        self.put(survivor, "k", 50)
        cluster.wait_equal()
        command = ["force-new-cluster", "--data-dir", data_of(survivor)]
        self.assertIn("in use by process", tool(*command, "--yes").stderr)
        survivor.kill()
        self.assertIn("still runs", tool(*command, "--yes").stderr)
        for node in others:
            node.kill()

        explained = tool(*command)
        self.assertEqual(explained.returncode, 1)
        self.assertIn("nothing was changed", explained.stderr)
        for node in others:
            self.assertIn(f"node {node.id} at {node.address}", explained.stdout)
        done = tool(*command, "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        survivor.join = None
        survivor.start()
        self.assertEqual(survivor.call("SET", "alone", 1), "OK")
        self.assertEqual(self.get(survivor, "k0", "k49"), [b"0", b"49"])

        # Together they are a majority of the old cluster, but must not continue it.
        for node in others:
            node.launch()
        for node in others:
            self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
            self.assertIn("start this node with an empty data folder and --join", node.log())
            node.wipe()
            node.join = survivor
            node.start()
        cluster.wait_voters(3)
        self.agree(cluster)
        self.assertEqual(self.get(others[1], "alone", "k49"), [b"1", b"49"])


class FeatureLevel(RecoveryCase):
    def test_a_new_cluster_keeps_the_level_of_its_data(self):
        cluster = self.cluster(1)
        node = cluster.nodes[0]
        level = node.status()["feature_level"]
        self.assertGreater(level, 0)
        backup = backups_of(node) / "monday"
        node.call("RAFT", "BACKUP", backup, timeout=30)
        # With this option, the level does not rise automatically.
        node.extra = [*node.extra, "--raft.hold-feature-level", "yes"]
        node.kill()
        done = tool("force-new-cluster", "--data-dir", data_of(node), "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(node.start().status()["feature_level"], level)
        node.kill()
        shutil.rmtree(data_of(node))
        done = tool("restore", backup, "--data-dir", data_of(node))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(node.start().status()["feature_level"], level)


class OldCopies(RecoveryCase):
    def put_back(self, cluster, node):
        """Reverts the data folder of a killed node to its state 20 writes ago."""
        copy = node.folder / "copy"
        node.stop()
        shutil.copytree(data_of(node), copy)
        node.start()
        self.put(node, "a", 20)
        cluster.wait_equal()
        node.kill()
        shutil.rmtree(data_of(node))
        copy.rename(data_of(node))

    def test_an_old_copy_does_not_help_to_elect_a_leader(self):
        cluster = self.cluster(3)
        node = cluster.follower()
        self.put_back(cluster, node)
        leader = cluster.wait_leader(among=cluster.nodes)
        leader.kill()
        for _ in range(10):  # each start raises the copy's incarnation
            node.launch()
            cluster.wait_refused(node, "a19", b"19")
            (data_of(node) / "stopped").unlink()
        self.assertIsNone(cluster.leader(among=cluster.nodes))
        leader.start()
        self.assertEqual(self.get(leader, "a0", "a19"), [b"0", b"19"])

    def test_a_member_that_was_restarted_recognizes_an_old_copy(self):
        cluster = self.cluster(3)
        node = cluster.follower()
        self.put_back(cluster, node)
        leader = cluster.wait_leader(among=cluster.nodes)
        (witness,) = [other for other in cluster.nodes if other not in (node, leader)]
        leader.kill()
        term = witness.status()["term"]
        witness.stop()  # with a checkpoint, so it has no entries to replay
        witness.launch()
        node.launch()
        cluster.wait_refused(node, "a19", b"19")
        self.assertEqual(witness.status()["term"], term, "the old copy has voted")

    def put_snapshot_back(self, cluster, first=0):
        """Leaves the writes from a<first> to a19 on the leader alone. Returns it, and the two
        killed followers: the one whose disk was reverted, and the one that missed the writes."""
        leader = cluster.wait_leader()
        node, behind = [other for other in cluster.nodes if other is not leader]
        node.pause()
        shutil.copytree(data_of(node), node.folder / "copy")
        node.resume()
        behind.kill()
        cluster.make_leader(leader)
        for i in range(first, 20):
            self.assertEqual(leader.call("SET", f"a{i}", i), "OK")
        node.kill()
        shutil.rmtree(data_of(node))
        (node.folder / "copy").rename(data_of(node))
        return leader, node, behind

    def test_a_member_stops_and_keeps_the_writes_that_the_cluster_has_lost(self):
        cluster = self.cluster(3)
        keeper, *others = self.put_snapshot_back(cluster)
        keeper.stop()
        for node in others:
            node.launch()
        leader = cluster.wait_leader(among=others)
        self.assertEqual(self.get(leader, "a19"), [None])
        log = keeper.folder / "log"
        keeper.extra = [*keeper.extra, "--log.file", str(log)]
        keeper.launch()
        self.assertEqual(keeper.process.wait(ENDED_SECONDS), 1)
        for text in keeper.log(), log.read_text():
            self.assertEqual(text.count("the leader has committed a different entry"), 1, text)
        keeper.launch()
        self.assertEqual(keeper.process.wait(ENDED_SECONDS), REMOVED_STATUS)
        self.put(leader, "b", 1)
        for node in others:
            node.kill()
        forced = tool("force-new-cluster", "--data-dir", data_of(keeper), "--yes")
        self.assertEqual(forced.returncode, 0, forced.stderr)
        keeper.join = None
        self.assertEqual(self.get(keeper.start(), "a19", "b0"), [b"19", None])

    def expect_stop_with_last_write(self, keeper, others):
        """`keeper` was killed right after it had acknowledged a19, which `others` have lost."""
        keeper.launch()
        self.assertEqual(keeper.process.wait(ENDED_SECONDS), 1)
        self.assertIn("the leader has committed a different entry", keeper.log())
        harness.wait_until(
            lambda: any("acknowledged writes may be lost" in node.log() for node in others),
            "the cluster tells of the loss",
        )
        for node in others:
            node.kill()
        forced = tool("force-new-cluster", "--data-dir", data_of(keeper), "--yes")
        self.assertEqual(forced.returncode, 0, forced.stderr)
        keeper.join = None
        self.assertEqual(self.get(keeper.start(), "a19", "b0"), [b"19", None])

    def test_no_snapshot_replaces_a_write_that_the_cluster_has_lost(self):
        cluster = self.cluster(3)
        keeper, *others = self.put_snapshot_back(cluster, first=19)
        keeper.kill()
        for node in others:
            node.launch()
        self.put(cluster.wait_leader(among=others), "b", 30)
        for node in others:
            node.stop()  # with a checkpoint, so that only a snapshot can update the keeper
        for node in others:
            node.launch()
        cluster.wait_leader(among=others)
        self.expect_stop_with_last_write(keeper, others)

    def test_a_member_stops_although_the_cluster_has_used_its_term_again(self):
        cluster = self.cluster(3)
        behind = cluster.wait_leader()
        keeper, node = [other for other in cluster.nodes if other is not behind]
        cluster.wait_caught_up()
        node.pause()
        shutil.copytree(data_of(node), node.folder / "copy")
        node.resume()
        behind.kill()
        cluster.make_leader(keeper)
        self.put(keeper, "a", 20)
        term = keeper.status()["term"]
        keeper.kill()
        node.kill()
        shutil.rmtree(data_of(node))
        (node.folder / "copy").rename(data_of(node))
        others = [node, behind]
        for each in others:
            each.launch()
        leader = cluster.wait_leader(among=others)
        while leader.status()["term"] < term:
            leader.transfer()
            leader = cluster.wait_leader(among=others, other_than=leader)
        self.put(leader, "b", 30)
        self.expect_stop_with_last_write(keeper, others)

    def test_a_disk_snapshot_stays_refused_when_the_member_that_knew_is_gone(self):
        cluster = self.cluster(3)
        leader, node, behind = self.put_snapshot_back(cluster)
        harness.wait_until(lambda: leader.status()["role"] != "leader", "the leader steps down")
        node.launch()
        cluster.wait_refused(node, "a19", b"19")
        leader.kill()
        behind.launch()
        node.launch()
        self.assertEqual(node.process.wait(ENDED_SECONDS), REMOVED_STATUS)
        self.assertIn("stopped exists", node.log())
        leader.start()
        self.assertEqual(self.get(leader, "a0", "a19"), [b"0", b"19"])
        leader.kill()
        behind.kill()
        forced = tool("force-new-cluster", "--data-dir", data_of(node), "--yes")
        self.assertIn("might not stop the old cluster", forced.stdout, forced.stderr)

    def test_a_folder_put_back_from_an_old_copy_is_noticed_before_it_answers(self):
        cluster = self.cluster(3)
        node = cluster.follower()
        self.put_back(cluster, node)
        node.launch()
        cluster.wait_refused(node, "a19", b"19")

        # The advice in its message must work.
        others = [other for other in cluster.nodes if other is not node]
        others[0].call("RAFT", "REMOVE", node.id, timeout=30)
        node.wipe()
        node.join = others[0]
        node.start()
        cluster.wait_voters(3)
        self.agree(cluster)

    def test_copies_started_elsewhere_do_not_stop_the_cluster(self):
        cluster = self.cluster(3)
        nodes = list(cluster.nodes)
        self.put(nodes[0], "a", 20)
        copies = []
        for node in nodes:
            copy = cluster.add_node()
            copy.join = None
            node.pause()  # a checkpoint would change the files during the copy
            shutil.copytree(data_of(node), data_of(copy))
            node.resume()
            copies.append(copy)
        self.put(nodes[0], "b", 20)
        for copy in copies:
            copy.launch()
        for copy in copies:
            cluster.wait_removed(copy)
            self.assertIn("this data folder is a copy", copy.log())
            cluster.forget(copy)
        for node in nodes:
            self.assertTrue(node.running())
            node.restart()
        cluster.wait_voters(3)
        self.agree(cluster)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
