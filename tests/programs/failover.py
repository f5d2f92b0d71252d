"""Runs a test against three nodes, whose leader the test kills halfway, or against redis-server.

A test is a function that gets the checks, a Servers and a Processes.
"""

import contextlib

from tests.clients import harness
from tests.cluster import nodes
from tests.programs import programs

# Requests wait for the next leader even on a slow machine, so no program needs to handle errors.
PATIENT = ["--server.request-timeout-ms", str(1000 * programs.WAIT_SECONDS)]


class Servers:
    """Programs connect to the two `survivors`: both followers, or the same redis-server twice."""

    def __init__(self, survivors, cluster=None):
        self.survivors = survivors
        self.cluster = cluster

    def kill_leader(self):
        """Returns when there is a new leader. A redis-server just keeps running."""
        if self.cluster is None:
            return
        (victim,) = (node for node in self.cluster.nodes if node not in self.survivors)
        self.cluster.make_leader(victim)  # a busy machine may have caused an election
        victim.kill()
        self.cluster.wait_leader()


@contextlib.contextmanager
def running(kind, checks):
    if kind == "redis":
        with harness.running(kind) as server:
            yield Servers([server, server])
        return
    with nodes.Cluster(arguments=[*nodes.SMALL, *PATIENT], proxied=False) as cluster:
        leader = cluster.wait_leader()
        yield Servers([node for node in cluster.nodes if node is not leader], cluster)
        checks.equal("two nodes have survived", len(cluster.up()), 2)
        checks.equal("they have the same data", cluster.differences(), [])
        if checks.failed:
            cluster.show_logs()


def run(test, kind):
    """Returns the exit code."""
    checks = harness.Checks()
    with running(kind, checks) as servers, programs.Processes() as processes:
        try:
            test(checks, servers, processes)
        except BaseException:  # the servers print their own logs
            processes.show()
            raise
        if checks.failed:
            processes.show()
    return checks.finish()


def main(test, description):
    return run(test, harness.parser(description).parse_args().server)
