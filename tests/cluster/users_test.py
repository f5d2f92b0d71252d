#!/usr/bin/env python3
"""Users are the same on all nodes, also on one that joins or has missed a change."""

import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, WAIT_SECONDS, Cluster
from tests.cluster.peer import admits

OPTIONS = [*SMALL, "--server.request-timeout-ms", "30000"]
TRESPASS = "redis.call('incr', 'mine') redis.pcall('incr', 'other')"


class Users(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, arguments=OPTIONS))

    def connect(self, node):
        return self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))

    def test_a_user_exists_everywhere(self):
        cluster = self.cluster
        admin = self.connect(cluster.follower())
        admin.call("ACL", "SETUSER", "anna", "on", ">pw", "~mine", "+@all")
        cluster.join()
        cluster.wait_caught_up()
        clients = [self.connect(node) for node in cluster.up()]
        for client in clients:
            client.call("AUTH", "anna", "pw")
            client.call("EVAL", TRESPASS, 0)
        for node in cluster.up():
            self.assertEqual(self.connect(node).call("MGET", "mine", "other"), [b"4", None])
        admin.call("ACL", "DELUSER", "anna")
        for client in clients:
            self.assertRaises(ConnectionError, client.read)

    def test_a_stranger_cannot_join_to_get_the_data(self):
        admin = self.connect(self.cluster.follower())
        stranger = self.cluster.add_node()
        admin.call("ACL", "SETUSER", "default", "-@read")
        for node in self.cluster.up():
            harness.wait_until(lambda: not admits(node, ""), "its peer port needs the secret")
        stranger.launch()
        harness.wait_until(lambda: "none was given" in stranger.log(), "it is refused")

    def test_a_node_that_missed_the_password_lets_no_stranger_write(self):
        late = self.cluster.follower()
        late.kill()
        others = self.cluster.up()
        self.connect(others[0]).call("ACL", "SETUSER", "default", ">pw")
        for node in others:
            node.pause()
        stranger = self.connect(late.start())
        self.assertEqual(stranger.call("PING"), "PONG")
        stranger.send("SET", "k", "v")
        remover = self.connect(late)
        remover.send("RAFT", "REMOVE", others[0].id)
        for node in others:
            node.resume()
        self.assertRegex(str(stranger.reply()), "^NOAUTH")
        self.assertRegex(str(remover.reply()), "^NOAUTH")


if __name__ == "__main__":
    unittest.main()
