#!/usr/bin/env python3
"""Clusters that form and heal without an operator: one list for all members, lost disks, new
addresses. And what protects a cluster whose first node has no list."""

import contextlib
import shutil
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.nodes import REMOVED_STATUS, Cluster
from tests.cluster.peer import Peer, Refused, admits

SECRET = "a secret that all members of the cluster share"


def members_of(node):
    return {int(member["id"]): member for member in node.members() or []}


class FormingCase(unittest.TestCase):
    def cluster(self, size, *arguments):
        return self.enterContext(Cluster(size, arguments, proxied=False))

    def listed(self, size=3):
        """Nodes that have the same list, and have not been started."""
        cluster = self.cluster(0)
        nodes = [cluster.add_node() for _ in range(size)]
        for node in nodes:
            node.extra += ["--join", ",".join(each.address for each in nodes)]
        return cluster

    def formed(self, size=3):
        cluster = self.listed(size)
        self.start(*cluster.nodes)
        cluster.wait_voters(size)
        cluster.write("lock", "held")
        return cluster

    def start(self, *nodes):
        for node in nodes:
            node.launch()
        for node in nodes:
            node.id = harness.wait_until(node.status, f"node {node.name} answers")["node"]

    def logs(self, node, text):
        harness.wait_until(lambda: text in node.log(), f"node {node.name} logs '{text}'")

    def wait_whole(self, cluster):
        """Waits until the running nodes are the voters, at their addresses, and have the data."""
        wanted = {node.id: (node.address.encode(), b"voter", b"yes") for node in cluster.nodes}

        def shown(node):
            return {
                number: (member["peer_address"], member["kind"], member["reachable"])
                for number, member in members_of(node).items()
            }

        harness.wait_until(
            lambda: all(shown(node) == wanted for node in cluster.nodes), "all vote", pause=0.05
        )
        cluster.write("whole", "yes")
        for node in cluster.nodes:
            self.assertEqual(node.call("GET", "lock", timeout=10), b"held")


class OneList(FormingCase):
    def test_empty_nodes_wait_for_all_listed_ones(self):
        cluster = self.listed()
        *early, late = cluster.nodes
        for node in early:
            node.launch()
        for node in early:
            self.logs(node, f"can't connect to {late.address}")
            self.assertFalse((node.folder / "data/identity").exists())
        self.assertEqual(early[0].stop(), 0)
        self.start(early[0], late)
        cluster.wait_voters(3)
        self.assertEqual(len({node.status()["cluster"] for node in cluster.nodes}), 1)

    def test_a_leader_that_loses_its_disk_replaces_its_old_identity(self):
        cluster = self.formed()
        node = cluster.wait_leader()
        old = node.id
        node.kill()
        node.wipe()
        self.start(node)
        self.assertNotEqual(node.id, old)
        self.wait_whole(cluster)

    def test_two_of_five_lose_their_disks_at_once(self):
        cluster = self.formed(5)
        for node in cluster.nodes[:2]:
            node.kill()
            node.wipe()
        self.start(*cluster.nodes[:2])
        self.wait_whole(cluster)

    def test_an_empty_majority_founds_no_second_cluster_and_follows_the_survivor(self):
        cluster = self.formed()
        survivor, *wiped = cluster.nodes
        cluster.wait_equal()
        for node in cluster.nodes:
            node.kill()
        for node in wiped:
            node.wipe()
            node.launch()
        for node in wiped:
            self.logs(node, f"can't connect to {survivor.address}")
        self.start(survivor)
        for node in wiped:
            self.logs(node, f"{survivor.address} has data, but no leader")
        for node in cluster.nodes:
            node.kill()
        folder = survivor.folder / "data"
        command = [harness.binary(), "force-new-cluster", "--data-dir", folder, "--yes"]
        subprocess.run(command, check=True, capture_output=True)
        self.start(*cluster.nodes)
        self.wait_whole(cluster)

    def test_a_node_on_all_addresses_advertises_its_entry_of_the_list(self):
        self.advertises_loopback("127.0.0.1")

    def test_an_unlisted_node_advertises_the_address_from_which_it_reaches_the_list(self):
        member = self.cluster(1).nodes[0]
        self.advertises_loopback(f"{member.address},127.0.0.1:{harness.free_port()}")

    def advertises_loopback(self, listed):
        port = harness.free_port()
        arguments = ["--bind", "0.0.0.0", "--peer-port", str(port), "--join", listed]
        server = harness.Server("kvorum", arguments)
        self.addCleanup(server.close)
        command = server.command()
        del command[command.index("--bind"):command.index("--bind") + 2]
        server.command = lambda: command
        with server.start().client() as client:
            address = f"127.0.0.1:{port}".encode()
            harness.wait_until(
                lambda: any(address in member for member in client.call("RAFT", "MEMBERS")),
                "it is a member at that address",
            )

    def test_a_node_that_was_never_admitted_looks_for_its_cluster_again(self):
        lost, cluster = self.cluster(3), self.cluster(1)
        survivor, *others = lost.nodes
        for node in others:
            node.kill()
        node = cluster.add_node()
        node.join = survivor
        harness.wait_until(lambda: not survivor.status()["leader"], "there is no leader")
        node.start().kill()
        node.join = None
        node.extra += ["--join", f"{cluster.nodes[0].address},{node.address}"]
        self.start(node)
        cluster.wait_members(2, learners=1)


class FirstNodeWithoutAList(FormingCase):
    def lose_disk(self, cluster):
        cluster.write("lock", "held")
        first = cluster.nodes[0]
        first.kill()
        first.wipe()
        cluster.wait_leader()
        return first

    def test_it_serves_nothing_stops_for_good_and_its_advice_works(self):
        cluster = self.cluster(3, "--raft.secret", SECRET)
        first = self.lose_disk(cluster)
        for _ in range(2):
            first.launch()
            while first.running():
                with self.assertRaises((OSError, harness.ReplyError)):
                    first.call("SET", "lock", "taken again", "NX", timeout=10)
            self.assertEqual(first.process.returncode, REMOVED_STATUS)
        self.assertIn("aside and start it with --join", first.log())
        self.assertIn("keep their data folders", cluster.nodes[1].log() + cluster.nodes[2].log())
        self.assertTrue((first.folder / "data/store").exists())
        shutil.move(first.folder / "data", first.folder / "aside")
        first.join = cluster.nodes[1]
        self.start(first)
        self.wait_whole(cluster)

    def test_it_also_serves_nothing_without_a_secret(self):
        cluster = self.cluster(3)
        first = self.lose_disk(cluster)
        for options in [], [], ["--requirepass", "pw"]:
            if options:
                cluster.wait_leader().call("CONFIG", "SET", "requirepass", "pw")
            first.extra = options
            first.launch()
            while first.running():
                with contextlib.suppress(OSError):
                    with harness.Client(first.port, timeout=10) as client:
                        self.fail(client.pipeline([("SET", "lock", "taken again", "NX")]))
            self.assertEqual(first.process.returncode, REMOVED_STATUS)
            first.wipe()

    def test_all_voters_of_a_second_cluster_stop(self):
        cluster = self.formed()
        founders = list(cluster.nodes)
        unlisted = [cluster.join(), cluster.join()]
        cluster.wait_voters(5)
        for node in cluster.nodes:
            node.kill()
        for node in founders:
            node.wipe()
        self.start(*founders)
        cluster.wait_voters(3)
        self.start(*unlisted)
        for node in founders:
            self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
        self.assertTrue(all(node.running() for node in unlisted))

    def test_strangers_and_younger_clusters_stop_nobody(self):
        node = self.cluster(1, "--raft.secret", SECRET).nodes[0]
        younger = self.cluster(1).nodes[0].status()["cluster"]
        with_users = self.cluster(1).nodes[0]
        generated = with_users.call("RAFT", "SECRET").decode()
        with_users.call("ACL", "SETUSER", "default", "-@write")
        harness.wait_until(lambda: not admits(with_users, ""), "it needs its secret")
        for target, secret, name in (
            (node, "", "f" * 32),
            (node, "a guess", "f" * 32),
            (node, SECRET, younger),
            (with_users, "", "f" * 32),
        ):
            with self.assertRaises(Refused):
                Peer(target.peer_port, secret, "link", name, 17, 23)
            # The peers' thread answers this after it has dealt with the refusal.
            with Peer(target.peer_port, SECRET if target is node else generated) as peer:
                peer.ask("cluster")
            self.assertEqual(target.call("PING"), "PONG")
            self.assertFalse((target.folder / "data/stopped").exists())


class Moving(FormingCase):
    def move(self, cluster, ports):
        for node in ports:
            node.kill()
        for node, port in ports.items():
            node.peer_port = node.address_port = port
        self.start(*ports)
        self.wait_whole(cluster)

    def test_a_majority_at_new_addresses_and_then_all_at_swapped_ones(self):
        cluster = self.formed()
        self.move(cluster, {node: harness.free_port() for node in cluster.nodes[1:]})
        ports = [node.peer_port for node in cluster.nodes]
        self.move(cluster, dict(zip(cluster.nodes, ports[1:] + ports[:1])))

    def test_all_at_new_addresses_that_the_list_names(self):
        cluster = self.formed()
        ports = {node: harness.free_port() for node in cluster.nodes}
        for node in cluster.nodes:
            node.extra = ["--join", ",".join(f"127.0.0.1:{port}" for port in ports.values())]
        self.move(cluster, ports)


class DeadMembers(FormingCase):
    def test_they_are_named_and_no_healthy_one_is_removed_in_their_place(self):
        cluster = self.formed()
        leader = cluster.wait_leader()
        healthy, dead = (node for node in cluster.nodes if node is not leader)
        dead.kill()
        with self.assertRaisesRegex(harness.ReplyError, f"no live majority.*node {dead.id} at"):
            healthy.call("RAFT", "REMOVE", healthy.id, timeout=30)
        cluster.write("key", "value")
        leader.kill()
        wanted = {healthy.id: b"yes", dead.id: b"no", leader.id: b"no"}
        harness.wait_until(
            lambda: {key: one["reachable"] for key, one in members_of(healthy).items()} == wanted,
            "the survivor shows which members it reaches",
        )

    def test_three_voters_that_are_shown_survive_the_loss_of_the_first(self):
        for _ in range(3):
            cluster = self.cluster(1)
            first = cluster.nodes[0]
            for node in (cluster.add_node(), cluster.add_node()):
                node.launch()
            harness.wait_until(
                lambda: [one["kind"] for one in first.members() or []] == [b"voter"] * 3,
                "three voters",
                pause=0,
            )
            first.kill()
            cluster.write("key", "value")


if __name__ == "__main__":
    unittest.main()
