#!/usr/bin/env python3
"""/ready while members join, replace each other and are cut off."""

import contextlib
import unittest

from tests.clients import harness
from tests.cluster import nodes
from tests.http.http_test import SECONDS, Web

EVENTUAL = "/ready?eventual"


class Readiness(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(nodes.Cluster(0))
        self.ports = {}

    def join(self, **options):
        port = harness.free_port()
        node = self.cluster.join(arguments=["--http-port", str(port)], **options)
        self.ports[node] = port
        return node

    def status(self, node, path):
        web = Web(self.ports[node])
        with contextlib.closing(web.connection):
            return web.ask(path).status

    def wait(self, node, path="/ready", status=200):
        what = f"{path} of node {node.name} answers {status}"
        harness.wait_until(lambda: self.status(node, path) == status, what, SECONDS, 0.005)

    def assert_three_voters(self, node):
        kinds = {int(member["id"]): member["kind"] for member in node.members()}
        self.assertEqual(kinds, {each.id: b"voter" for each in self.cluster.nodes})

    def test_the_next_disk_may_be_lost_as_soon_as_a_node_is_ready(self):
        for _ in range(3):
            self.wait(self.join())
        members = self.cluster.nodes
        self.assert_three_voters(members[2])
        self.cluster.wait_voters(3)
        self.cluster.write("key", "value")
        for number, path in enumerate(("/ready", EVENTUAL, "/ready")):
            node = members[number]
            node.kill()
            node.wipe()
            node.join = self.cluster.wait_leader()
            self.wait(node.start(), path)
            self.assert_three_voters(node)
        self.assertEqual(self.cluster.wait_leader().call("GET", "key"), b"value")

    def test_a_learner_does_not_wait_for_a_dead_partner(self):
        self.join()
        second = self.join()
        self.wait(second)
        second.kill()

        def missed():
            return b"does not answer" in b"".join(
                member["why_learner"] for member in self.cluster.nodes[0].members() or []
            )

        harness.wait_until(missed, "the leader misses the learner", SECONDS)
        third = self.join()
        self.wait(third)
        self.assertEqual(third.status()["kind"], "learner")

    def test_only_a_replica_stays_ready_for_eventual_reads_when_it_is_cut_off(self):
        voter, learner = self.join(), self.join()
        self.cluster.write("key", "value")
        replica = self.join(replica=True)
        for node in self.cluster.nodes:
            self.wait(node)
            self.wait(node, EVENTUAL)
        voter.kill()
        self.wait(learner, EVENTUAL, 503)
        self.wait(replica, "/ready", 503)
        self.assertEqual(self.status(replica, "/replica"), 503)
        self.assertEqual(self.status(replica, EVENTUAL), 200)
        replica.kill()
        self.wait(replica.start(), EVENTUAL)
        with harness.Client(replica.port) as client:
            client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
            self.assertEqual(client.call("GET", "key"), b"value")


if __name__ == "__main__":
    unittest.main()
