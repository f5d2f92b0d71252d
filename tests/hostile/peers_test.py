#!/usr/bin/env python3
"""Strangers at the peer port, and listeners at addresses that members dial. Without the secret
nobody may get in, nobody may learn it, and no message may stop a process or damage its data."""

import pathlib
import socket
import sys
import threading
import unittest

from tests.clients import harness
from tests.cluster.nodes import REMOVED_STATUS, STEADY, Cluster, pairs
from tests.cluster.peer import Peer, Refused

SECRET = "a long and random word"
HUGE = 2**64 - 1


def peer_address(server):
    return f"127.0.0.1:{server.port + 1000}"


def whole_log(server):
    return (server.folder / "output").read_text(errors="replace")


class Listener:
    """Listens at a former member's address. Gives everyone the same answer and records what it
    receives."""

    def __init__(self, port):
        self.socket = socket.create_server(("127.0.0.1", port))
        self.lines = []
        self.heard = []
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            try:
                connection, _ = self.socket.accept()
            except OSError:
                return
            threading.Thread(target=self.answer, args=(connection,), daemon=True).start()

    def answer(self, connection):
        with connection:
            connection.settimeout(1)
            try:
                for line in self.lines:
                    self.heard.append(connection.recv(65536))
                    connection.sendall(line)
                while data := connection.recv(65536):
                    self.heard.append(data)
            except OSError:
                pass


class Peers(unittest.TestCase):
    def server(self, *arguments):
        server = harness.Server("kvorum", arguments)
        self.addCleanup(server.close)
        return server

    def cluster(self, size, *arguments):
        cluster = Cluster(size, arguments, proxied=False)
        self.addCleanup(cluster.close)
        return cluster

    def test_with_a_password_only_a_node_with_the_secret_joins(self):
        server = self.server("--requirepass", "pw").start()
        with self.assertRaisesRegex(Refused, "none was given"):
            Peer(server.port + 1000)
        stranger = self.server("--join", peer_address(server))
        stranger.launch()
        with server.client() as client:
            client.call("AUTH", "pw")
            harness.wait_until(
                lambda: "none was given" in whole_log(stranger), "the stranger is refused"
            )
            self.assertEqual(len(client.call("RAFT", "MEMBERS")), 1)
            self.assertIn(b"raft_peer_port_closed:0\r\n", client.call("INFO", "raft"))
            secret = client.call("RAFT", "SECRET").decode()
            member = self.server("--join", peer_address(server), "--raft.secret", secret).start()
            harness.wait_until(
                lambda: len(client.call("RAFT", "MEMBERS")) == 2, "whoever has the secret joins"
            )
            self.assertIsNone(member.process.poll())

    def test_a_member_with_a_password_that_has_lost_the_secret_says_so(self):
        cluster = self.cluster(3)
        secret = cluster.wait_leader().call("RAFT", "SECRET")
        node = cluster.follower()
        node.kill()
        (node.folder / "data/secret").unlink(missing_ok=True)
        node.extra += ["--requirepass", "pw"]
        node.launch()
        harness.wait_until(lambda: "RAFT SECRET shows" in whole_log(node), "advice")
        with self.assertRaisesRegex(Refused, "its peer port is closed"):
            Peer(node.peer_port)
        harness.wait_until(node.ready, "it answers")
        with node.client() as client:
            client.call("AUTH", "pw")
            self.assertIn(b"raft_peer_port_closed:1\r\n", client.call("INFO", "raft"))
            client.call("CONFIG", "SET", "raft.secret", secret)
            self.assertIn(b"raft_peer_port_closed:0\r\n", client.call("INFO", "raft"))

    def test_forged_messages_end_nobody(self):
        cluster = self.cluster(3)
        leader = cluster.wait_leader()
        leader.call("SET", "key", "value")
        status = leader.status()
        names = [pairs(member)["id"].decode() for member in leader.call("RAFT", "MEMBERS")]
        for node in cluster.nodes:
            sender = next(name for name in names if int(name) != node.id)
            for message in self.forgeries(sender, node, status):
                with Peer(node.peer_port, "", "link", status["cluster"], sender, node.id) as peer:
                    peer.send(*message)
        for node in cluster.nodes:
            self.assertIsNone(node.process.poll(), whole_log(node)[-2000:])
            node.restart()
        harness.wait_until(
            lambda: cluster.wait_leader().call("GET", "key") == b"value", "the data are there"
        )

    def forgeries(self, sender, node, status):
        """Messages in the leader's next term, so that they are not ignored."""
        envelope = [sender, node.id, status["term"] + 1]
        last = [status["term"], status["last_index"]]
        for entry in (
            b"%d commands 1 rubbish",
            b"%d commands 1 \x00\x01\x00\x01\x03FOO",  # a batch with an unknown command
            b"%d commands %d \x00\x00" % (HUGE, HUGE),
            b"%d configuration 1 rubbish",
            b"%d noop 18446744073709551615 ",
        ):
            entry = entry.replace(b"%d", str(envelope[2]).encode())
            yield ["append", *envelope, *last, last[1] + 1, 1, entry]
        yield ["append", sender, node.id, HUGE, *last, HUGE, HUGE]
        yield ["vote", sender, node.id, 2**62, 0, HUGE, HUGE, 1]
        yield ["append-reply", *envelope, 1, HUGE, HUGE, HUGE, HUGE, 1]
        yield ["read-index-reply", *envelope, 1, 1, HUGE]
        yield ["read-index-reply", *envelope, 1, 1, 1, HUGE]
        yield ["request", 0, "level?", 1, 99]
        yield ["request", 0]
        yield ["request", 7]
        yield ["request", 8, "add", 5, "a b\n", ""]
        yield ["forward", "rubbish"]

    def test_an_acknowledgement_beyond_the_log_does_not_count_later(self):
        """If it did, the member's folder would look like an old copy once the log has grown."""
        cluster = self.cluster(3, *STEADY)
        leader, absent = cluster.wait_leader(), cluster.follower()
        status = leader.status()
        absent.kill()
        for node in cluster.up():
            with Peer(node.peer_port, "", "link", status["cluster"], absent.id, node.id) as peer:
                peer.send("append-reply", absent.id, node.id, status["term"], 1, *[HUGE] * 4, 1)
                peer.send("rubbish")  # the node closes the link when it has read this far
                while peer.socket.recv(65536):
                    pass
        leader.call("SET", "key", "value")
        self.assertEqual(leader.status()["term"], status["term"], "older terms are ignored anyway")
        absent.start()
        cluster.wait_equal()
        self.assertIsNone(absent.process.poll(), absent.log())
        self.assertEqual(absent.call("GET", "key"), b"value")

    def test_a_listener_learns_no_secret_and_stops_nobody(self):
        cluster = self.cluster(3, "--raft.secret", SECRET)
        nonce = b"0" * 64
        gone = cluster.follower()
        gone.kill()
        says = [b"-REMOVED go away\r\n"], [b"+PROVE %b\r\n" % nonce, b"-REMOVED %b x\r\n" % nonce]
        stays = [node for node in cluster.nodes if node is not gone]
        listener = Listener(gone.peer_port)
        for lines in says:
            before = len(listener.heard)
            listener.lines = lines
            harness.wait_until(lambda: len(listener.heard) > before + 4, "members dial it")
            with self.assertRaises(harness.ReplyError):
                stays[0].call("RAFT", "ADD", gone.address, timeout=20)
        listener.socket.close()
        self.assertNotIn(SECRET.encode(), b"".join(listener.heard))
        for node in stays:
            self.assertIsNone(node.process.poll(), whole_log(node)[-2000:])
        self.assertEqual(cluster.wait_leader(stays).call("SET", "key", "value"), "OK")

    def test_a_removed_node_ends_with_a_status_of_its_own(self):
        cluster = self.cluster(3, "--raft.secret", SECRET)
        founder, away, other = cluster.nodes
        away.kill()
        self.assertEqual(other.call("RAFT", "REMOVE", away.id, timeout=20), "OK")
        away.launch()
        self.assertEqual(cluster.wait_removed(away), REMOVED_STATUS)
        self.assertEqual(other.call("RAFT", "REMOVE", founder.id, timeout=20), "OK")
        self.assertEqual(cluster.wait_removed(founder), REMOVED_STATUS)
        founder.launch()
        self.assertEqual(cluster.wait_removed(founder), REMOVED_STATUS)
        root = pathlib.Path(__file__).resolve().parents[2]
        unit = (root / "tools/packaging/kvorum.service.in").read_text()
        self.assertIn(f"\nRestartPreventExitStatus={REMOVED_STATUS}\n", unit)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
