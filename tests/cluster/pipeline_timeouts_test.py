#!/usr/bin/env python3
"""A pipeline waits for a missing majority once, whatever it mixes, and never for its own length."""

import itertools
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster

TIMEOUT_SECONDS = 2
OPTIONS = ["--server.request-timeout-ms", str(TIMEOUT_SECONDS * 1000)]
ROUNDS = 8
READS = "return redis.call('GET', KEYS[1])"
WRITES = "return redis.call('INCR', KEYS[1])"
MULTI, EXEC = ("MULTI",), ("EXEC",)
WRITE, READ = "write", "read"

# The last reply of each group of commands has the result. Reads return "old", writes count "n".
SINGLE = [(WRITE, [("INCR", "n")]), (READ, [("GET", "k")])]
TRANSACTIONS = [(WRITE, [MULTI, ("INCR", "n"), EXEC]), (READ, [MULTI, ("GET", "k"), EXEC])]
SCRIPTS = [(WRITE, [("EVAL", WRITES, 1, "n")]), (READ, [("EVAL_RO", READS, 1, "k")])]
POP = (WRITE, [("BLPOP", "empty", 0)])
PIPELINES = {
    "users first": [(WRITE, [("ACL", "SETUSER", "someone", "off")])] * ROUNDS + SINGLE,
    "single commands": SINGLE * ROUNDS,
    "reads first": SINGLE[::-1] * ROUNDS,
    "transactions": TRANSACTIONS * ROUNDS,
    "scripts": SCRIPTS * ROUNDS,
    "everything": (SINGLE + TRANSACTIONS + SCRIPTS) * ROUNDS,
}


def send(client, groups):
    client.send_raw(b"".join(harness.encode(*each) for _, group in groups for each in group))


def result(client, group):
    reply = [client.reply() for _ in group][-1]
    return reply[0] if isinstance(reply, list) else reply


class PipelineTimeouts(unittest.TestCase):
    def connect(self, node, level):
        client = self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))
        client.call("CLIENT", "CONSISTENCY", level)
        return client

    def expect_refusals(self, client, level, groups):
        began = time.monotonic()
        send(client, groups)
        for kind, group in groups:
            reply = result(client, group)
            self.assertLess(time.monotonic() - began, 3 * TIMEOUT_SECONDS, "seconds for all")
            if kind == WRITE:
                # A script first runs as a read, which shows whether it writes.
                nothing = "(read|written)" if group[0][0] == "EVAL" else "written"
                self.assertRegex(str(reply), f"^(CLUSTERDOWN|TRYAGAIN) .*nothing was {nothing}")
            elif level == "EVENTUAL":
                self.assertEqual(reply, b"old", group)
            else:
                self.assertRegex(str(reply), "^(CLUSTERDOWN|TRYAGAIN) ")

    def leave_alone(self, cluster, node):
        for other in cluster.nodes:
            if other is not node:
                other.kill()
        harness.wait_until(lambda: (node.status() or {}).get("leader") == 0, "there is no leader")

    def test_a_pop_behind_a_waiter_is_refused_too_and_the_waiter_stays(self):
        cluster = self.enterContext(Cluster(3, OPTIONS, proxied=False))
        node = cluster.follower()
        waiter, newcomer = self.connect(node, "LEASE"), self.connect(node, "LEASE")
        waiter.send("BLPOP", "jobs", 0)
        harness.wait_until(lambda: b"blocked_clients:1" in node.call("INFO"), "it waits")
        node.call("SET", "behind its first try", 1)
        self.leave_alone(cluster, node)
        newcomer.send("BLPOP", "jobs", 0)
        self.assertRegex(str(newcomer.reply()), "^CLUSTERDOWN ")
        cluster.restore()
        cluster.write("k", "new")
        node.call("RPUSH", "jobs", "job")
        self.assertEqual(waiter.reply(), [b"jobs", b"job"])

    def test_a_mixed_pipeline_is_answered_within_one_timeout(self):
        cluster = self.enterContext(Cluster(3, OPTIONS, proxied=False))
        cluster.write("k", "old")
        cluster.wait_caught_up()
        node = cluster.follower()
        self.leave_alone(cluster, node)
        clients = []
        cases = list(itertools.product(("LEASE", "EVENTUAL"), PIPELINES.items()))
        # At EVENTUAL, a pop that finds nothing simply waits.
        cases.append(("LEASE", ("pops first", [POP] * ROUNDS + SINGLE)))
        for level, (name, groups) in cases:
            with self.subTest(name, level=level):
                client = self.connect(node, level)
                self.expect_refusals(client, level, groups)
                clients.append(client)
        self.assertEqual(len(clients), len(cases), "pipelines that were answered")

        cluster.restore()
        cluster.write("k", "new")
        cluster.wait_caught_up()
        for number, client in enumerate(clients):
            replies = client.pipeline([("INCR", "n"), ("GET", "k"), ("INCR", "n")])
            self.assertEqual(replies, [2 * number + 1, b"new", 2 * number + 2])

    def test_a_healthy_cluster_answers_a_pipeline_that_outlasts_several_timeouts(self):
        cluster = self.enterContext(Cluster(3, [*STEADY, *OPTIONS], proxied=False))
        cluster.write("k", "old")
        cluster.wait_caught_up()
        # Each pop holds up the commands behind it, so the duration does not depend on the machine.
        pause = ("pause", [("BLPOP", "empty", TIMEOUT_SECONDS / 10)])
        groups = [*SINGLE, *TRANSACTIONS, *SCRIPTS, pause] * 35
        nodes = cluster.wait_leader(), cluster.follower()
        clients = [self.connect(node, level) for node in nodes for level in ("LEASE", "EVENTUAL")]
        began = time.monotonic()
        for client in clients:
            send(client, groups)
        counts = []
        for client, (kind, group) in itertools.product(clients, groups):
            reply = result(client, group)
            if kind == WRITE:
                self.assertIsInstance(reply, int)
                counts.append(reply)
            else:
                self.assertEqual(reply, b"old" if kind == READ else None)
        self.assertEqual(sorted(counts), list(range(1, len(counts) + 1)))
        self.assertGreater(time.monotonic() - began, 3 * TIMEOUT_SECONDS)

    def test_a_healthy_cluster_answers_a_pipeline_that_computes_for_several_timeouts(self):
        cluster = self.enterContext(Cluster(3, [*STEADY, *OPTIONS], proxied=False))
        cluster.write("k", "old")
        client = self.connect(cluster.follower(), "LEASE")
        step = [("INCR", "n"), ("EVAL_RO", f"for i = 1, 1e6 do end {READS}", 1, "k"), ("GET", "k")]
        rounds, seconds = 20, 0
        while seconds < 3 * TIMEOUT_SECONDS:
            client.call("DEL", "n")
            began = time.monotonic()
            replies = client.pipeline(step * rounds)
            seconds = time.monotonic() - began
            self.assertEqual(replies[::3], list(range(1, rounds + 1)))
            self.assertEqual({*replies[1::3], *replies[2::3]}, {b"old"})
            rounds = int(rounds * min(10, 4 * TIMEOUT_SECONDS / seconds))


if __name__ == "__main__":
    unittest.main()
