#!/usr/bin/env python3
"""Members that join, leave, return, or do not belong to the cluster: how membership changes can go
wrong, with real processes. Growing and shrinking under load is in cluster_test.py."""

import os
import subprocess
import sys
import threading
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import REMOVED_STATUS, SMALL, STEADY, Cluster
from tests.cluster.peer import Peer, Refused
from tests.cluster.workload import Load

SEGMENTS_OF_DATA = 8  # more log than is kept
VALUE_BYTES = 64 * 1024
LARGE_BYTES = 8 << 20
ENDED_SECONDS = 60
DYING_SECONDS = (0.0, 0.05, 0.1, 0.2, 0.4)
# Shorter than the work that must cause no election.
SHORT_TIMEOUT = ["--raft.election-timeout-ms", "1000"]


def fill(node, megabytes):
    with harness.Client(node.port, timeout=60) as client:
        for i in range(megabytes * (1 << 20) // VALUE_BYTES):
            client.call("SET", f"fill:{i}", os.urandom(VALUE_BYTES // 2).hex())


def with_election_timeout(cluster, node, milliseconds):
    node.stop()
    node.extra = [*cluster.arguments, "--raft.election-timeout-ms", str(milliseconds)]
    node.start()
    cluster.wait_voters(3)
    return node


class MembershipCase(unittest.TestCase):
    def cluster(self, size, *arguments, paced=False):
        """The cluster ends with the test. Its logs are printed on failure."""
        cluster = Cluster(size, [*SMALL, *arguments], paced=paced)
        self.clusters.append(cluster)
        return cluster

    def run(self, result=None):
        self.clusters = []
        failed = len(result.failures + result.errors)
        super().run(result)
        for cluster in self.clusters:
            if len(result.failures + result.errors) > failed:
                cluster.show_logs()
            cluster.close()

    def agree(self, cluster):
        cluster.wait_equal()
        self.assertEqual(cluster.differences(), [])

    def refused(self, node, *words):
        with self.assertRaises(harness.ReplyError) as caught:
            node.call("RAFT", *words, timeout=30)
        return str(caught.exception)

    def output_of(self, *arguments):
        """The output of a server that must stop by itself with an error."""
        done = subprocess.run(
            [harness.binary(), "--bind", "127.0.0.1", *map(str, arguments)],
            capture_output=True,
            text=True,
            timeout=ENDED_SECONDS,
            preexec_fn=harness.die_with_parent,
        )
        self.assertNotEqual(done.returncode, 0)
        return done.stdout + done.stderr


class Joining(MembershipCase):
    def test_a_new_member_is_fed_by_a_snapshot_while_the_log_begins_later(self):
        cluster = self.cluster(1)
        fill(cluster.nodes[0], SEGMENTS_OF_DATA)
        harness.wait_until(
            lambda: cluster.nodes[0].status()["snapshot_index"] > 100, "a checkpoint was made"
        )
        with Load(cluster) as load:
            cluster.join()
            cluster.wait_members(2, learners=1)
            load.go_on()
        self.agree(cluster)

    def test_a_join_that_dies_half_way_and_goes_on(self):
        cluster = self.cluster(1)
        fill(cluster.nodes[0], SEGMENTS_OF_DATA)
        node = cluster.add_node()
        for seconds in DYING_SECONDS:
            node.launch()
            time.sleep(seconds)  # the fault may occur at any moment of a join
            node.kill()
        node.start()
        cluster.wait_members(2, learners=1)
        self.agree(cluster)

    def test_a_node_that_never_comes_back_from_its_join_can_be_removed(self):
        cluster = self.cluster(3, *STEADY)
        node = cluster.join()
        leader = cluster.wait_leader(among=cluster.nodes[:3])
        harness.wait_until(lambda: len(leader.members() or []) == 4, "the node was added")
        node.kill()
        leader = cluster.wait_leader()
        self.assertEqual(leader.call("RAFT", "REMOVE", node.id, timeout=30), "OK")
        cluster.forget(node)
        cluster.wait_voters(3)

    def test_an_address_where_no_member_is(self):
        cluster = self.cluster(1)
        data = cluster.folder / "stranger"
        client_port = cluster.nodes[0].port
        said = self.output_of(
            "--port", harness.free_port(), "--peer-port", harness.free_port(),
            "--data-dir", data, "--join", f"127.0.0.1:{client_port}",
        )  # fmt: skip
        self.assertIn(str(client_port), said)

    def test_a_member_that_missed_a_join_is_fed_by_the_new_leader(self):
        cluster = self.cluster(3, *STEADY)
        behind = cluster.follower()
        behind.kill()
        node = cluster.join()
        cluster.wait_members(4, learners=1)
        leader = cluster.wait_leader()
        self.assertEqual(leader.call("RAFT", "PROMOTE", node.id, timeout=30), "OK")
        cluster.wait_voters(4)
        taken_over_by = leader.transfer(node.id)
        self.assertEqual(taken_over_by, str(node.id).encode())
        behind.start()
        leader.call("SET", "after", "the join")
        self.agree(cluster)

    def test_a_deposed_leader_does_not_turn_a_new_member_away(self):
        cluster = self.cluster(3)
        old = with_election_timeout(cluster, cluster.nodes[0], 60_000)
        cluster.make_leader(old)
        others = [node for node in cluster.nodes if node is not old]
        cluster.isolate(old)
        node = cluster.add_node()
        node.join = cluster.wait_leader(others)
        node.start()
        harness.wait_until(
            lambda: (node.status() or {}).get("leader") == node.join.id, "the new member follows"
        )
        self.assertEqual(old.status()["role"], "leader")
        # Wait until the old leader has stepped down and answers the greeting again.
        cluster.heal()
        cluster.wait_members(4, learners=1)
        self.assertTrue(node.running())

    def test_two_join_at_once(self):
        cluster = self.cluster(1)
        nodes = [cluster.add_node() for _ in range(2)]
        for node in nodes:
            node.launch()
        for node in nodes:
            harness.wait_until(node.ready, f"node {node.name} answers")
        cluster.wait_voters(3)
        self.agree(cluster)

    def test_a_member_with_another_address(self):
        cluster = self.cluster(3)
        node = cluster.follower()
        node.kill()
        # Nothing answers at the old address any more.
        node.peer_port = harness.free_port()
        node.address_port = harness.free_port()
        cluster.proxy.listen(node.address_port, node.peer_port)
        node.start()

        def known():
            members = [other.members() for other in cluster.up()]
            return all(
                any(member["peer_address"] == node.address.encode() for member in each or [])
                for each in members
            )

        harness.wait_until(known, "all know the new address")
        cluster.wait_voters(3)
        with Load(cluster) as load:
            load.go_on()
        self.agree(cluster)


class Promises(MembershipCase):
    def test_a_voter_that_restarts_with_a_shorter_timeout_keeps_its_old_promise(self):
        cluster = self.cluster(3)
        old, voter, other = cluster.nodes
        with_election_timeout(cluster, old, 4000)
        with_election_timeout(cluster, voter, 4000)
        cluster.make_leader(old)
        old.call("SET", "key", "old")
        harness.wait_until(lambda: old.status()["lease_ms"] > 3000, "a long lease")
        voter.kill()
        voter.extra = cluster.arguments
        cluster.isolate(old)
        voter.start()
        cluster.wait_leader([voter, other]).call("SET", "key", "new", timeout=10)
        self.assertEqual((old.status() or {"lease_ms": 0})["lease_ms"], 0)


class Leaving(MembershipCase):
    def with_an_impatient_member(self):
        """A cluster of three, and its only member that is quick to start an election."""
        cluster = self.cluster(2, *STEADY)
        node = cluster.join(arguments=SMALL)
        cluster.wait_voters(3)
        return cluster, node

    def test_a_removed_node_that_starts_again_ends_by_itself_and_disturbs_nobody(self):
        cluster, node = self.with_an_impatient_member()
        leader = cluster.wait_leader()
        self.assertEqual(leader.call("RAFT", "REMOVE", node.id, timeout=30), "OK")
        self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
        term = leader.status()["term"]
        node.launch()
        cluster.wait_removed(node)
        self.assertIn("remove", node.log().lower())
        self.assertIs(cluster.wait_leader(), leader)
        self.assertEqual(leader.status()["term"], term)

    def test_a_node_removed_while_it_was_cut_off_does_not_disturb(self):
        cluster, node = self.with_an_impatient_member()
        leader = cluster.wait_leader()
        cluster.isolate(node)
        self.assertEqual(leader.call("RAFT", "REMOVE", node.id, timeout=30), "OK")
        term = leader.status()["term"]
        cluster.heal()
        cluster.wait_removed(node)
        self.assertIs(cluster.wait_leader(), leader)
        self.assertEqual(leader.status()["term"], term)

    def test_a_late_request_to_join_does_not_bring_a_removed_node_back(self):
        cluster = self.cluster(3, *STEADY)
        leader = cluster.wait_leader()
        node = cluster.join()
        cluster.wait_members(4, learners=1)
        address = node.address
        request = ["add", node.id, address, f"127.0.0.1:{node.port}"]
        self.assertEqual(leader.call("RAFT", "REMOVE", node.id, timeout=30), "OK")
        self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
        cluster.forget(node)
        for asked in cluster.nodes:
            refusal = self.ask(asked, *request)
            self.assertIsInstance(refusal, harness.ReplyError)
            self.assertIn("was removed", str(refusal))
        cluster.wait_voters(3)

    def ask(self, node, *words):
        """Asks a member like a joining node does, and returns the answer."""
        try:
            with Peer(node.peer_port) as peer:
                return peer.ask(*words)
        except harness.ReplyError as error:
            return error

    def test_the_only_voter_stays(self):
        cluster = self.cluster(1)
        node = cluster.nodes[0]
        self.assertIn("only", self.refused(node, "REMOVE", node.id))
        self.assertEqual(node.call("SET", "k", "v"), "OK")

    def test_down_to_one_and_up_again(self):
        cluster = self.cluster(3)
        while len(cluster.nodes) > 1:
            node = cluster.wait_leader()
            self.assertEqual(node.call("RAFT", "REMOVE", node.id, timeout=30), "OK")
            self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
            cluster.forget(node)
            cluster.wait_voters(len(cluster.nodes))
        cluster.join()
        cluster.wait_members(2, learners=1)
        self.agree(cluster)

    def test_the_copy_of_a_single_node_ends_when_it_is_removed(self):
        cluster = self.cluster(2)
        leader, copy = cluster.nodes
        self.assertEqual(leader.call("RAFT", "REMOVE", copy.id, timeout=30), "OK")
        self.assertEqual(cluster.wait_removed(copy), REMOVED_STATUS)

    def test_one_node_with_a_copy_survives_the_loss_of_the_copy(self):
        cluster = self.cluster(2)
        leader, copy = cluster.nodes

        def waits_for_a_third():
            copied = next(m for m in copy.members() or [] if int(m["id"]) == copy.id)
            return b"RAFT PROMOTE" in copied["why_learner"] and int(copied["lag"]) < 100

        harness.wait_until(waits_for_a_third, "the copy has caught up and is still a learner")
        copy.kill()
        self.assertEqual(leader.call("SET", "k", "v"), "OK")
        self.assertEqual(leader.call("GET", "k"), b"v")
        self.assertEqual(leader.call("RAFT", "REMOVE", copy.id), "OK")

    def test_the_copy_takes_over_when_the_only_voter_is_removed(self):
        cluster = self.cluster(2)
        leader, copy = cluster.nodes
        leader.call("SET", "k", "v")
        self.assertEqual(copy.call("RAFT", "REMOVE", leader.id, timeout=30), "OK")
        self.assertEqual(cluster.wait_removed(leader), REMOVED_STATUS)
        cluster.forget(leader)
        cluster.wait_voters(1)
        self.assertEqual(copy.call("GET", "k"), b"v")

    def test_two_operators_remove_at_once(self):
        cluster = self.cluster(5, *STEADY)
        removed = [node for node in cluster.nodes if node is not cluster.wait_leader()][:2]
        asked = [node for node in cluster.nodes if node not in removed][:2]
        answers = {}

        def remove(node, by):
            try:
                answers[node] = by.call("RAFT", "REMOVE", node.id, timeout=30)
            except harness.ReplyError as error:
                answers[node] = str(error)

        threads = [
            threading.Thread(target=remove, args=pair) for pair in zip(removed, asked)
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(set(answers.values()), {"OK"})
        for node in removed:
            self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
            cluster.forget(node)
        cluster.wait_voters(3)

    def test_ids_that_are_no_members(self):
        cluster = self.cluster(1)
        for words in (("REMOVE", 17), ("PROMOTE", 17), ("TRANSFER", 17)):
            self.assertIn("17", self.refused(cluster.nodes[0], *words))


class Strangers(MembershipCase):
    def test_a_client_at_the_peer_port_is_told(self):
        cluster = self.cluster(1)
        with harness.Client(cluster.nodes[0].peer_port) as client:
            client.send("GET", "k")
            answer = client.read()
        self.assertIsInstance(answer, harness.ReplyError)
        self.assertIn("server.port", str(answer))

    def test_halves_of_frames_and_monstrous_lengths_do_no_harm(self):
        cluster = self.cluster(3, *STEADY)
        leader = cluster.wait_leader()
        term = leader.status()["term"]
        clients = []
        for data in (b"*7\r\n$6\r\nkvo", b"*9223372036854775807\r\n", b"$-5\r\n", b"\0" * 5000):
            clients.append(harness.Client(leader.peer_port))
            clients[-1].send_raw(data)
        with Load(cluster) as load:
            load.go_on()
        for client in clients:
            client.close()
        self.assertEqual(leader.status()["term"], term)

    def test_a_node_of_another_cluster_is_refused_in_words(self):
        cluster, other = self.cluster(1), self.cluster(1)
        foreign = other.nodes[0]
        with self.assertRaisesRegex(Refused, "belongs to cluster"):
            Peer(cluster.nodes[0].peer_port, "", "link", foreign.status()["cluster"], foreign.id)


class Large(MembershipCase):
    def test_large_values_cause_no_election(self):
        options = [*SHORT_TIMEOUT, "--server.request-timeout-ms", "60000"]
        cluster = self.cluster(3, *options, paced=True)

        def write():
            with harness.Client(cluster.follower().port, timeout=90) as client:
                keys = [f"large:{i % 3}" for i in range(harness.sized(6, 12))]
                return {client.pipeline([("SET", key, b"x" * LARGE_BYTES)])[0] for key in keys}

        self.assertEqual(cluster.undisturbed(write), {"OK"})
        self.agree(cluster)

    def test_many_keys_that_expire_at_one_instant(self):
        cluster = self.cluster(3, *SHORT_TIMEOUT, paced=True)

        def expire():
            due, replies = int(time.time() * 1000) + 4000, set()
            with harness.Client(cluster.wait_leader().port, timeout=60) as client:
                for first in range(0, 20_000, 1000):
                    keys = [f"e:{i}" for i in range(first, first + 1000)]
                    replies.update(client.pipeline([("SET", k, "x", "PXAT", due) for k in keys]))
                harness.wait_until(
                    lambda: client.pipeline([("DBSIZE",)]) == [0], "all have expired", pause=0.02
                )
            return replies

        self.assertEqual(cluster.undisturbed(expire), {"OK"})
        self.agree(cluster)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
