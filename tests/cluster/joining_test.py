#!/usr/bin/env python3
"""A node that has not received the cluster's keys and users yet serves only harmless commands."""

import http.client
import subprocess
import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster
from tests.cluster.peer import admits
from tests.cluster.transfers import begin_transfer, fill
from tests.dns import lookups

SERVED = set(
    """auth hello ping echo quit reset readonly readwrite multi discard unwatch info role command
    command|count command|docs command|info client|id client|getname client|setname client|setinfo
    client|consistency client|reply raft|status raft|members raft|health""".split()
)
RETRYABLE = "^(TRYAGAIN|CLUSTERDOWN) "
IMPATIENT = ["--server.request-timeout-ms", "300"]
PATIENT = ["--server.request-timeout-ms", "60000"]


def other_commands(client):
    """Each command that is not in SERVED, with enough arguments. SELECT ends the connection, and
    subscriptions to messages keep waiting, so these have tests of their own."""
    for command in client.call("COMMAND"):
        for name, arity, *_ in command[9] or [command]:
            words = name.decode().split("|")
            if name.endswith(b"subscribe"):
                yield [*words, "__watch__:key"]
            elif name.decode() not in SERVED | {"select"}:
                yield words + ["0"] * (abs(arity) - len(words))


class Joining(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, STEADY))
        self.leader = self.cluster.nodes[0]
        self.admin = self.connect(self.leader)
        self.admin.call("SET", "key", "value")
        fill(self.admin, "before")

    def connect(self, node):
        return self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))

    def begin_join(self, *options):
        return begin_transfer(self.cluster, self.admin, [*STEADY, *options])

    def require_login(self):
        """Returns the options that a node needs to join now."""
        self.admin.call("CONFIG", "SET", "raft.secret", "between the members")
        self.admin.call("ACL", "SETUSER", "anna", "on", ">pw", "~*", "+@all")
        self.admin.call("AUTH", "anna", "pw")
        self.admin.call("ACL", "SETUSER", "default", "off")
        return ["--raft.secret", "between the members"]

    def test_all_other_commands_are_refused_at_every_consistency_level(self):
        node = self.begin_join(*IMPATIENT)
        commands = list(other_commands(self.admin))
        self.assertGreater(len(commands), 300)
        for level in ("EVENTUAL", "LEASE", "LINEARIZABLE"):
            client = self.connect(node)
            client.call("CLIENT", "CONSISTENCY", level)
            for command, reply in zip(commands, client.pipeline(commands)):
                self.assertRegex(str(reply), RETRYABLE, command)
            replies = client.pipeline([("MULTI",), ("GET", "key"), ("EXEC",), ("PING",)])
            self.assertRegex(str(replies[2]), RETRYABLE)
            self.assertEqual(replies[3], "PONG")
        self.assertIn(b"\nloading:1", client.call("INFO"))
        self.cluster.heal()
        harness.wait_until(lambda: b"\nloading:0" in client.call("INFO"), "it has joined")
        client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
        self.assertEqual(client.call("GET", "key"), b"value")

    def test_no_client_goes_on_in_the_wrong_database(self):
        client = self.connect(self.begin_join(*IMPATIENT))
        self.assertRaisesRegex(harness.ReplyError, RETRYABLE, client.call, "SELECT", 1)
        self.assertRaises(ConnectionError, client.read)

    def test_a_subscription_waits_for_the_join(self):
        node = self.begin_join("--server.request-timeout-ms", "4000")
        subscriber = self.connect(node)
        subscriber.send("SUBSCRIBE", "news")
        self.assertRaisesRegex(harness.ReplyError, RETRYABLE, node.call, "GET", "key")
        self.cluster.heal()
        self.assertEqual(subscriber.message(), [b"subscribe", b"news", 1])
        self.admin.call("PUBLISH", "news", "joined")
        self.assertEqual(subscriber.message(), [b"message", b"news", b"joined"])

    def test_only_a_node_that_has_joined_serves_after_a_restart_without_a_leader(self):
        options = [*STEADY, "--reads.default-consistency", "eventual"]
        member = self.cluster.join(arguments=options)
        self.cluster.wait_members(2, learners=1)
        self.cluster.wait_caught_up()
        member.stop()
        node = self.begin_join(*options)
        self.leader.kill()
        self.assertRaisesRegex(harness.ReplyError, RETRYABLE, node.restart().call, "GET", "key")
        self.assertEqual(member.start().call("GET", "key"), b"value")

    def test_a_takeover_asks_the_next_node_and_brings_it_along(self):
        replica = self.cluster.join(replica=True)
        self.cluster.wait_voters(2)
        self.cluster.wait_caught_up()
        node = self.begin_join("--replica")
        self.cluster.write("last", "write")
        self.assertEqual(replica.call("GET", "last"), b"write")
        self.leader.kill()
        nodes = f"127.0.0.1:{node.port},127.0.0.1:{replica.port}"
        command = [harness.binary(), "takeover", "--nodes", nodes]

        def has_plan():
            return b"most advanced" in subprocess.run(command, capture_output=True).stdout

        harness.wait_until(has_plan, "the members miss their leader", pause=0.2)
        subprocess.run([*command, "--yes"], check=True, timeout=WAIT_SECONDS)
        self.cluster.wait_caught_up()
        self.assertEqual(node.call("GET", "last"), b"write")

    def test_the_other_ports_do_not_say_that_anything_is_missing(self):
        web, names = harness.free_port(), lookups.Resolver(lookups.free_port())
        ports = ["--http.port", str(web), *names.flags()]
        sentinel = harness.free_port()
        ports += ["--sentinel.port", str(sentinel)]
        self.begin_join(*IMPATIENT, *ports, "--reads.default-consistency", "eventual")
        with harness.Client(sentinel) as client:
            self.assertRaisesRegex(harness.ReplyError, "unknown command", client.call, "GET", "key")
        for path in ("/ready", "/kv/key", "/kv?prefix=k", "/watch/key", "/sd/prometheus"):
            connection = http.client.HTTPConnection("127.0.0.1", web, timeout=WAIT_SECONDS)
            self.addCleanup(connection.close)
            connection.request("GET", path)
            self.assertEqual(connection.getresponse().status, 503, path)
        self.assertEqual(names.outcome(f"web.{lookups.DOMAIN}"), "SERVFAIL")

    def test_it_lets_no_stranger_join(self):
        node = self.begin_join()
        self.admin.call("ACL", "SETUSER", "default", "-@read")
        harness.wait_until(lambda: not admits(self.leader, ""), "the leader needs the secret")
        stranger = self.cluster.add_node()
        stranger.join = node
        stranger.launch()
        harness.wait_until(lambda: "does not know yet" in stranger.log(), "it is refused")
        self.assertEqual(len(self.admin.call("RAFT", "MEMBERS")), 2)

    def test_waiting_commands_are_checked_against_the_users_of_the_cluster(self):
        node = self.begin_join(*self.require_login(), *PATIENT)
        stranger, anna = self.connect(node), self.connect(node)
        stranger.send("RAFT", "REMOVE", node.id)
        anna.send("AUTH", "anna", "pw")
        self.assertEqual(node.call("PING"), "PONG")
        self.cluster.heal()
        self.assertRegex(str(stranger.reply()), "^NOAUTH")
        self.assertEqual(anna.reply(), "OK")
        self.assertEqual(anna.call("GET", "key"), b"value")

    def test_a_login_that_only_the_options_of_the_node_allow_ends_with_the_join(self):
        node = self.begin_join(*self.require_login(), *IMPATIENT, "--requirepass", "revoked")
        self.assertRaisesRegex(harness.ReplyError, RETRYABLE, node.call, "AUTH", "anna", "pw")
        client = self.connect(node)
        client.call("AUTH", "revoked")
        self.assertIn(b"\nloading:1", client.call("INFO"))
        self.cluster.heal()
        self.assertRaises(ConnectionError, client.read)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
