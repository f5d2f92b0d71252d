#!/usr/bin/env python3
"""Lists, sets, sorted sets, hashes and streams in several databases, and clients that wait for
elements, while nodes fail."""

import sys
import unittest

from tests.clients import harness
from tests.cluster.checkers.elements import Elements
from tests.cluster.checkers.queues import Queues
from tests.cluster.checkers.stream_groups import StreamGroups
from tests.cluster.nodes import SMALL, Cluster

# A follower that misses this much needs a snapshot, and finds no history in it.
SHORT = ["--raft.max-tail-bytes", "1048576", "--watch.history.max-bytes", "1000"]
BIG_WRITES, BIG_BYTES = 10, 1_000_000


class Faults(unittest.TestCase):
    def test_nothing_is_lost_or_delivered_twice(self):
        with Cluster(3, [*SMALL, "--server.io-threads", "2"]) as cluster:
            with (
                StreamGroups(cluster) as groups,
                Queues(cluster) as queues,
                Elements(cluster) as elements,
            ):
                for fault in (self.kill, self.hang, self.isolate, self.transfer):
                    for load in (groups, queues, elements):
                        load.go_on(30)
                    fault(cluster)
                    cluster.restore()
                for load in (groups, queues, elements):
                    load.go_on(30)
            self.assertEqual(cluster.differences(), [])
            cluster.wait_leader().call("RAFT", "CHECK", timeout=30)

    @staticmethod
    def kill(cluster):
        leader = cluster.wait_leader()
        leader.kill()
        cluster.wait_leader(other_than=leader)

    @staticmethod
    def hang(cluster):
        leader = cluster.wait_leader()
        leader.pause()
        cluster.wait_leader(other_than=leader)

    @staticmethod
    def isolate(cluster):
        node = cluster.follower()
        others = [each for each in cluster.nodes if each is not node]
        cluster.isolate(node, "cut")
        cluster.write("without a follower", "x", others)

    @staticmethod
    def transfer(cluster):
        node = cluster.follower()
        node.transfer(node.id)


class Waiting(unittest.TestCase):
    """Clients that wait without a timeout."""

    def wait_blocked(self, node, count):
        harness.wait_until(
            lambda: f"blocked_clients:{count}\r\n" in node.call("INFO", "clients").decode(),
            f"{count} clients wait",
        )

    def miss(self, node, leader):
        """Writes until a cut-off node needs a snapshot."""
        index = node.status()["applied_index"]
        with harness.Client(leader.port) as client:
            for _ in range(BIG_WRITES):
                client.call("SET", "big", "x" * BIG_BYTES)
        harness.wait_until(
            lambda: leader.status()["snapshot_index"] > index, "the log begins later"
        )

    def test_a_snapshot_contains_what_clients_wait_for(self):
        with Cluster(3, [*SMALL, *SHORT]) as cluster:
            self.wait_for_a_snapshot(cluster)

    def wait_for_a_snapshot(self, cluster):
        node = cluster.follower()
        cluster.wait_leader().call("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
        cluster.wait_caught_up()
        awaited = {
            ("BLPOP", "none", "list", 0): [b"list", b"element"],
            ("BLMOVE", "source", "target", "LEFT", "RIGHT", 0): b"moved",
            ("XREADGROUP", "GROUP", "group", "c", "BLOCK", 0, "STREAMS", "stream", ">"): [
                [b"stream", [[b"1-0", [b"field", b"value"]]]]
            ],
            ("XREAD", "BLOCK", 0, "STREAMS", "stream", "$"): [
                [b"stream", [[b"1-0", [b"field", b"value"]]]]
            ],
        }
        clients = [harness.Client(node.port, timeout=30) for _ in awaited]
        for client, command in zip(clients, awaited):
            self.addCleanup(client.close)
            client.send(*command)
        self.wait_blocked(node, len(clients))
        node.call("SET", "fence", 1)  # answered after the first tries of the blocked commands
        snapshots = cluster.proxy.count("snapshots")
        cluster.isolate(node, "cut")  # entries that are only held up would replace the snapshot
        leader = cluster.wait_leader([each for each in cluster.nodes if each is not node])
        leader.call("RPUSH", "list", "element")
        leader.call("RPUSH", "source", "moved")
        leader.call("XADD", "stream", "1-0", "field", "value")
        self.miss(node, leader)
        cluster.heal()
        for client, (command, reply) in zip(clients, awaited.items()):
            self.assertEqual(client.reply(), reply, command)
        self.assertGreater(cluster.proxy.count("snapshots"), snapshots)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
