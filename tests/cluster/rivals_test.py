#!/usr/bin/env python3
"""Clusters that were made from the same data, and the nodes that are left at the old site."""

import json
import shutil
import socket
import subprocess
import sys
import unittest
import urllib.request

from tests.clients import harness
from tests.cluster.nodes import REMOVED_STATUS, WAIT_SECONDS, pairs
from tests.cluster.sites_test import SitesCase, reply, status, wait_kinds
from tests.cluster.takeover_test import SECRET, takeover

CHECKS = ["--services.check-networks", "127.0.0.0/8"]


def force(node, *flags):
    command = [harness.binary(), "force-new-cluster", "--data-dir", node.folder / "data", *flags]
    return subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS)


class Rivals(SitesCase):
    def take_over(self, lost, standby):
        for node in lost:
            node.kill()
        harness.wait_until(
            lambda: "most advanced" in takeover(standby).stdout,
            "a takeover is possible",
            pause=0.02,
        )
        done = takeover(standby, "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)

    def two_takeovers(self, arguments=(), prepare=lambda node: None):
        """Returns the earlier and the later cluster, of one node each. Neither runs."""
        cluster, (old,), (standby,) = self.sites(1, 1, [*SECRET, *arguments])
        cluster.write("k", "common")
        prepare(old)
        cluster.wait_caught_up()
        self.take_over([old], standby)
        standby.kill()
        self.assertEqual(force(old, "--yes").returncode, 0)
        return cluster, standby, old

    def write_alone(self, node, value):
        self.assertEqual(reply(node.start(), "SET", "k", value), "OK")
        node.kill()

    def assert_yields(self, cluster, loser, winner, value):
        winner.start()
        for _ in range(2):
            loser.launch()
            self.assertEqual(cluster.wait_removed(loser), REMOVED_STATUS)
            self.assertIn("before it had accepted a client's write", loser.log())
        self.assertEqual(reply(winner, "GET", "k"), value)
        self.assertEqual(status(winner)["rivals"], "")

    def test_without_writes_the_earlier_takeover_goes_on(self):
        cluster, earlier, later = self.two_takeovers()
        self.assert_yields(cluster, later, earlier, b"common")

    def test_the_cluster_with_a_write_goes_on(self):
        cluster, earlier, later = self.two_takeovers()
        self.write_alone(later, "later")
        self.assert_yields(cluster, earlier, later, b"later")

    def test_expiry_health_checks_and_subscribers_are_no_client_writes(self):
        cluster, production, stale = self.two_takeovers(CHECKS, self.register)
        self.write_alone(production, "production")
        stale.start()
        with socket.create_server(("127.0.0.1", self.checked_port)), stale.client() as client:
            client.call("SUBSCRIBE", "news")
            harness.wait_until(
                lambda: reply(stale, "GET", "short") is None, "the key expires", pause=0.02
            )
            state = "services/_health/web/a/up"
            harness.wait_until(
                lambda: reply(stale, "GET", state).startswith(b"passing"),
                "the check passes",
                pause=0.02,
            )
        stale.kill()
        self.assert_yields(cluster, stale, production, b"production")

    def test_the_heartbeats_of_a_member_are_no_client_writes(self):
        cluster, production, stale = self.two_takeovers()
        self.write_alone(production, "production")
        agent = ["--consul.port", str(harness.free_port()), "--consul.agent_name", "own"]
        stale.extra += [*agent, "--raft.advertise_client", f"192.0.2.1:{stale.port}"]
        stale.start()
        key = "services/_health/_nodes/own/serfHealth"
        harness.wait_until(
            lambda: 0 < reply(stale, "PTTL", key) < 9000, "the member has a node", pause=0.02
        )
        harness.wait_until(
            lambda: reply(stale, "PTTL", key) > 9000, "it renews the node", pause=0.02
        )
        stale.kill()
        self.assert_yields(cluster, stale, production, b"production")

    def register(self, node):
        self.checked_port = harness.free_port()
        checks = [{"id": "up", "tcp": True, "interval_ms": 1000}]
        instance = {"host": "127.0.0.1", "port": self.checked_port, "checks": checks}
        node.call("SET", "services/web/a", json.dumps(instance))
        harness.wait_until(
            lambda: reply(node, "GET", "services/_health/web/a/up"),
            "the check has a state",
            pause=0.02,
        )
        node.call("SET", "short", "lived", "PX", 3000)

    def test_with_writes_in_both_an_operator_decides(self):
        cluster, earlier, later = self.two_takeovers()
        ports = {node: harness.free_port() for node in (earlier, later)}
        for node, port in ports.items():
            self.write_alone(node, node.name)
            node.extra += ["--http-port", str(port)]
        ids = {node: str(status(node.start())["cluster"]) for node in ports}
        for node, rival in ((earlier, later), (later, earlier)):
            harness.wait_until(
                lambda node=node: status(node)["rivals"], "the rival is met", pause=0.02
            )
            self.assertIn(f"RAFT TAKEOVER YIELD {ids[rival]} YES", node.log())
            with urllib.request.urlopen(f"http://127.0.0.1:{ports[node]}/metrics") as page:
                self.assertIn(b"\nkvorum_raft_rival_clusters 1\n", page.read())
        command = ("RAFT", "TAKEOVER", "YIELD")
        self.assertIn("has not met", reply(earlier, *command, ids[earlier], "YES"))
        self.assertIn("expected", reply(earlier, *command, ids[later], "GIVEUP", 1))
        self.assertEqual(pairs(later.call(*command, ids[earlier]))["stops"].decode(), ids[later])
        earlier.call(*command, ids[later], "YES")
        self.assertEqual(cluster.wait_removed(earlier), REMOVED_STATUS)
        self.assertIn("does not serve", reply(later, *command, ids[earlier], "YES"))
        self.assertEqual(reply(later, "GET", "k"), str(later.name).encode())

    def copy_of(self, cluster, original):
        """A node at another address, whose raft.join names the original."""
        copy = cluster.add_node()
        original.stop()
        shutil.copytree(original.folder / "data", copy.folder / "data")
        original.start()
        return copy

    def test_a_detached_copy_runs_beside_its_original_and_contacts_nobody(self):
        cluster, (voter,), (standby,) = self.sites(1, 1, SECRET)
        cluster.write("k", "v")
        cluster.wait_caught_up()
        copy = self.copy_of(cluster, standby)
        self.assertIn("add --detached", force(copy, "--yes").stderr)
        self.assertIn("nothing was changed", force(copy, "--detached").stderr)
        self.assertIn("related to no other", force(copy, "--detached", "--yes").stdout)
        self.assertEqual(reply(copy.start(), "SET", "k", "drill", "GET"), b"v")
        copy.restart()
        self.assertEqual(reply(copy, "GET", "k"), b"drill")
        self.assertNotIn("--join is ignored", copy.whole_log())
        self.assertNotIn("former", (copy.folder / "data/identity").read_text())
        self.assertEqual([reply(node, "GET", "k") for node in (voter, standby)], [b"v"] * 2)

    def test_a_forced_copy_of_a_running_member_stops_nothing(self):
        cluster, (voter,), (standby,) = self.sites(1, 1, SECRET)
        copy = self.copy_of(cluster, voter)
        standby.kill()
        self.assertEqual(force(copy, "--yes").returncode, 0)
        copy.join = voter
        forced = status(copy.start())["cluster"]
        harness.wait_until(
            lambda: status(voter)["rivals"] == forced, "the copy is noticed", pause=0.02
        )
        self.assertEqual(reply(voter, "SET", "k", "v"), "OK")

    def test_empty_nodes_of_the_old_site_join_the_cluster_that_calls_them(self):
        cluster, east, (standby,) = self.sites(3, 1, SECRET)
        cluster.write("k", "v")
        cluster.wait_caught_up()
        self.take_over(east, standby)
        stranger, *others = east
        for node in east:
            node.wipe()
            node.join, node.replica = None, True
            node.extra += ["--join", ",".join(each.address for each in east)]
        stranger.extra[stranger.extra.index(SECRET[1])] = "another secret of the members"
        for node in east:
            node.launch()
        for node in others:
            harness.wait_until(node.status, "the node joins", pause=0.02)
            node.id = status(node)["node"]
        wait_kinds(standby, others, ["replica"] * 2)
        harness.wait_until(
            lambda: reply(others[0], "GET", "k") == b"v", "it has the data", pause=0.02
        )
        self.assertFalse((stranger.folder / "data/identity").exists())


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
