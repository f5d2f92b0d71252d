#!/usr/bin/env python3
"""Three nodes that speak only TLS: joining by snapshot, intruders, new certificates, fail-over."""

import os
import subprocess
import unittest

from tests.clients import certificates, harness
from tests.cluster import nodes


class TlsNode(nodes.Node):
    """Its port is tls.port, and it has no plain one."""

    status_seconds = nodes.WAIT_SECONDS

    def __init__(self, cluster, arguments, context):
        join = next(iter(cluster.up()), None)
        super().__init__(next(cluster.names), cluster.folder, join, arguments, False, False, False)
        self.context = context

    def command(self):
        words = ["--tls-port" if word == "--port" else word for word in super().command()]
        return [*words, "--port", "0"]

    def call(self, *command, timeout=nodes.WAIT_SECONDS):
        with certificates.Client(self.port, self.context, timeout) as client:
            return client.call(*command)

    def ready(self):
        return self.status() is not None


class TlsCluster(unittest.TestCase):
    def test_the_life_of_a_cluster(self):
        with nodes.Cluster(0, proxied=False) as self.cluster:
            self.clients = certificates.Authority(self.cluster.folder, "clients")
            self.peers = certificates.Authority(self.cluster.folder, "peers")
            self.user, self.member = self.clients.issue("user"), self.peers.issue("member")
            first = self.join()
            established = certificates.Client(first.port, first.context)
            stalled = [harness.Client(port, timeout=60) for port in (first.port, first.peer_port)]
            for client in stalled:
                client.send_raw(b"\x16\x03\x01\x02\x00\x01")
            self.refuse_intruders(first)
            self.refuse_to_join(first)
            self.join_by_snapshot(first)
            self.replace_the_authority()
            for client in stalled:
                with client:
                    self.assertEqual(client.input.read(), b"")
            with established:
                self.assertEqual(established.call("PING"), "PONG")
            self.fail_over()

    def flags(self, trusted):
        return [
            *nodes.SMALL,
            *self.clients.server_flags(self.user),
            *("--tls-cluster", "yes", "--tls.peer-ca-file", trusted.cert),
            *("--tls.peer-cert-file", self.member.cert, "--tls.peer-key-file", self.member.key),
        ]

    def join(self):
        node = TlsNode(self.cluster, self.flags(self.peers), self.clients.context(self.user))
        self.cluster.nodes.append(node)
        return node.start()

    def logged(self, node, text):
        output = node.folder / "output"
        harness.wait_until(lambda: text in output.read_text(), f"the log says {text}", pause=0.02)

    def served_by(self, node, pair):
        return certificates.served_by(node.peer_port, self.peers.context(pair))

    def refuse_intruders(self, node):
        self.assertEqual(self.served_by(node, self.member), "member")
        for pair, why in (
            (None, "did not return a certificate"),
            (self.user, "unable to get local issuer"),
            (self.peers.issue("expired", days=0), "certificate has expired"),
        ):
            self.assertIsNone(self.served_by(node, pair))
            self.logged(node, why)
        with certificates.Client(node.peer_port, self.peers.context(self.member)) as client:
            os.write(client.socket.fileno(), b"\x17\x03\x03\x00\x40" + bytes(64))
            self.logged(node, "bad record mac")

    def refuse_to_join(self, first):
        for flags, why in (
            (self.clients.server_flags(self.user), "requires TLS"),
            (self.flags(trusted=self.clients), "certificate verify failed"),
        ):
            node = TlsNode(self.cluster, flags, None)
            self.addCleanup(node.close)
            node.launch()
            self.logged(node, why)
            node.kill()
        self.assertEqual(len(first.members()), 1)

    def join_by_snapshot(self, first):
        self.value = os.urandom(1 << 20)
        for number in range(12):
            self.cluster.write(f"key{number}", self.value)
        harness.wait_until(lambda: first.status()["snapshot_index"] > 2, "a checkpoint", pause=0.05)
        for _ in range(2):
            self.logged(self.join(), "installing a snapshot")
        self.cluster.wait_voters(3)
        self.assertIn(f"127.0.0.1:{first.port}", str(first.members()))

    def replace_the_authority(self):
        old = self.member
        self.peers = certificates.Authority(self.cluster.folder, "next")
        self.member = self.peers.issue("renewed")
        pair = ["tls.peer_cert_file", self.member.cert, "tls.peer_key_file", self.member.key]
        for node in self.cluster.nodes:
            node.call("CONFIG", "SET", "tls.peer_ca_file", self.peers.cert, *pair)
            node.extra = self.flags(self.peers)
            self.assertEqual(self.served_by(node, self.member), "renewed")
            self.assertIsNone(self.served_by(node, old))

    def fail_over(self):
        leader = self.cluster.wait_leader()
        leader.kill()
        self.cluster.write("after", self.value)
        # It has no certificate, and must still notice that other members run.
        force = [harness.binary(), "force-new-cluster", "--data-dir", leader.folder / "data"]
        self.assertIn(b"still runs", subprocess.run(force, capture_output=True).stderr)
        leader.start()
        self.cluster.wait_caught_up()
        for node in self.cluster.nodes:
            with certificates.Client(node.port, node.context) as client:
                client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
                self.assertTrue(client.call("MGET", "key0", "after") == [self.value] * 2)


if __name__ == "__main__":
    unittest.main()
