#!/usr/bin/env python3
"""A blocked client whose user is deleted gets no reply, and its connection is closed. The class
OnRedis shows that Redis does the same."""

import itertools
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster

OPTIONS = [*STEADY, "--server.request-timeout-ms", "60000"]
WAITS = [
    "BLPOP list 0",
    "BLPOP list 900",
    "BLMOVE list other LEFT LEFT 0",
    "BZMPOP 0 1 scores MIN",
    "XREAD BLOCK 0 STREAMS stream $",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS stream >",
]
PUSHES = ["RPUSH list a", "ZADD scores 1 a", "XADD stream 1-1 field a"]


class Cases:
    def connect(self, server):
        return self.enterContext(harness.Client(server.port, timeout=WAIT_SECONDS))

    def block(self, server, wait):
        client, observer = self.connect(server), self.connect(server)
        observer.call("INCR", "behind the new user")
        client.call("AUTH", "anna", "word")
        number = client.call("CLIENT", "ID")
        client.send_raw(harness.encode(*wait.split()) + harness.encode("SET", "behind", 1))
        harness.wait_until(
            lambda: b"flags=b" in observer.call("CLIENT", "LIST", "ID", number), "the client waits"
        )
        return client

    def test_the_client_gets_no_reply_and_takes_nothing(self):
        admin = self.connect(self.servers[0])
        admin.call("XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")
        admin.call("ACL", "SETUSER", "anna", "on", ">word", "~*", "+@all")
        places = list(itertools.product(self.servers, WAITS))
        clients = [self.block(server, wait) for server, wait in places]
        self.assertEqual(admin.call("ACL", "DELUSER", "anna"), 1)
        for client, (_, wait) in zip(clients, places):
            with self.subTest(wait):
                self.assertEqual(client.input.read(), b"")
        self.assertEqual(admin.pipeline([push.split() for push in PUSHES]), [1, 1, b"1-1"])
        for server in self.servers:
            client = self.connect(server)
            client.call("INCR", "behind the pops")
            self.assertEqual(client.call("EXISTS", "list", "scores"), 2)
            self.assertEqual(client.call("EXISTS", "behind", "other"), 0)
            self.assertEqual(client.call("XPENDING", "stream", "g")[0], 0)


class OnRedis(Cases, unittest.TestCase):
    def setUp(self):
        harness.require_reference_redis()
        self.servers = [self.enterContext(harness.running("redis"))]


class OnThreeNodes(Cases, unittest.TestCase):
    def setUp(self):
        self.servers = self.enterContext(Cluster(3, OPTIONS, proxied=False)).nodes


if __name__ == "__main__":
    unittest.main()
