#!/usr/bin/env python3
"""Connections that pipeline reads, writes, transactions, scripts and pops keep their order across
keys, also while the leader changes. checkers/connection_order.py has the rules.

$KVORUM_CLUSTER_ROUNDS repeats each fault, and lengthens the tests without faults.
"""

import contextlib
import os
import unittest

from tests.clients import harness
from tests.cluster.checkers.pipelines import Pipelines
from tests.cluster.nodes import SMALL, STEADY, Cluster

ROUNDS = int(os.environ.get("KVORUM_CLUSTER_ROUNDS", harness.sized(1, 5)))
CLIENTS = 8
WRITES = 3000  # in a round without faults
# Shorter than an election, so that errors occur in the middle of pipelines.
IMPATIENT = ["--server.request-timeout-ms", "200"]


@contextlib.contextmanager
def loaded(size, arguments, proxied=False):
    with Cluster(size, [*SMALL, *arguments], proxied=proxied) as cluster:
        with Pipelines(cluster, clients=CLIENTS) as load:
            load.go_on()
            yield cluster, load
        print(dict(load.counts()), flush=True)


def wait_for_more(load, *names):
    def total():
        load.check()
        return sum(worker.counts[name] for worker in load.workers for name in names)

    before = total()
    harness.wait_until(lambda: total() > before, f"more of {names}", pause=0.01)


def wait_for_successor(cluster, leader):
    cluster.write("successor", 1, among=[node for node in cluster.nodes if node is not leader])


class Healthy(unittest.TestCase):
    def nothing_is_refused(self, size):
        with loaded(size, [*STEADY, "--server.request-timeout-ms", "60000"]) as (_, load):
            for _ in range(ROUNDS):
                load.go_on(WRITES)
            wait_for_more(load, "pipelined BLPOPs served")
        self.assertEqual(load.refusals(), [])

    def test_one_node(self):
        self.nothing_is_refused(1)

    def test_three_nodes(self):
        self.nothing_is_refused(3)


class FailOver(unittest.TestCase):
    def transfer(self, cluster, load):
        cluster.make_leader(cluster.follower())

    def kill(self, cluster, load):
        leader = cluster.wait_leader()
        leader.kill()
        wait_for_successor(cluster, leader)
        load.go_on()
        leader.start()

    def hang(self, cluster, load):
        leader = cluster.wait_leader()
        leader.pause()
        wait_for_successor(cluster, leader)
        leader.resume()

    def isolate(self, cluster, load):
        leader = cluster.wait_leader()
        cluster.isolate(leader)
        wait_for_successor(cluster, leader)
        cluster.heal()

    def deafen_a_follower(self, cluster, load):
        """Its writes are committed, but it does not learn that in time."""
        follower = cluster.follower()
        for node in cluster.nodes:
            if node is not follower:
                cluster.one_way(node, follower)
        wait_for_more(load, "UNCERTAIN", "CLUSTERDOWN", "TRYAGAIN")
        cluster.heal()

    def survive(self, arguments, *more):
        with loaded(3, arguments, proxied=True) as (cluster, load):
            for fault in [self.transfer, self.kill, self.hang, self.isolate, *more] * ROUNDS:
                fault(cluster, load)
                cluster.wait_caught_up()
                load.go_on()

    def test_requests_that_outlast_elections(self):
        self.survive([])

    def test_requests_that_time_out(self):
        self.survive(IMPATIENT, self.deafen_a_follower)


if __name__ == "__main__":
    unittest.main(verbosity=2)
