#!/usr/bin/env python3
"""Read replicas, and planned moves between sites."""

import itertools
import pathlib
import sys
import unittest
import urllib.request

from tests.clients import harness
from tests.cluster.membership_test import MembershipCase
from tests.cluster.nodes import WAIT_SECONDS, Cluster
from tests.cluster.watchers import ARGUMENTS, Watchers
from tests.cluster.workload import Load
from tests.dns.lookups import DOMAIN, Resolver, free_port

# What the manual recommends for voters in several sites.
SPREAD = ["--raft.election-timeout-ms", "1000", "--raft.heartbeat-interval-ms", "100"]


def status(node):
    return harness.wait_until(node.status, "RAFT STATUS is answered", pause=0.02)


def member(asked, node):
    """What `asked` says about `node` in RAFT MEMBERS."""
    members = harness.wait_until(asked.members, "RAFT MEMBERS is answered", pause=0.02)
    return next((each for each in members if int(each["id"]) == node.id), {})


def kinds(asked, nodes):
    return [member(asked, node).get("kind", b"none").decode() for node in nodes]


def wait_kinds(asked, nodes, wanted):
    harness.wait_until(
        lambda: kinds(asked, nodes) == wanted, f"the members are {wanted}", pause=0.02
    )


def reply(node, *command, level="LEASE"):
    """An error is returned, as text."""
    with harness.Client(node.port, timeout=WAIT_SECONDS) as client:
        client.call("CLIENT", "CONSISTENCY", *level.split())
        answer = client.pipeline([command])[0]
    return str(answer) if isinstance(answer, harness.ReplyError) else answer


def separate(cluster, delay_ms=40):
    for source, target in itertools.permutations(cluster.nodes, 2):
        if source.site != target.site:
            cluster.rules[source, target] = {"delay_ms": delay_ms}
    cluster.apply_rules()


class SitesCase(MembershipCase):
    def sites(self, voters=3, replicas=3, arguments=()):
        cluster = self.cluster(0, *arguments)
        cluster.start_sites(voters, replicas)
        return cluster, cluster.at("east"), cluster.at("west")


class Replicas(SitesCase):
    def test_a_distant_replica_serves_everything_and_old_data_when_cut_off(self):
        cluster, (voter,), _ = self.sites(1, 0)
        resolver, http = Resolver(free_port()), harness.free_port()
        flags = [*resolver.flags(), "--dns.max-stale", "5000", "--http-port", str(http)]
        replica = cluster.join(site="west", replica=True, arguments=flags)
        other = cluster.join(site="west", replica=True)
        cluster.wait_voters(3)
        separate(cluster)
        self.assertEqual(kinds(other, cluster.nodes), ["voter", "replica", "replica"])
        self.assertEqual(member(voter, replica)["site"], b"west")
        cluster.wait_caught_up()

        events = []
        for node, value in ((replica, "1"), (voter, "2")):
            cluster.wait_caught_up()
            with harness.Client(voter.port) as here, harness.Client(replica.port) as there:
                for watcher in (here, there):
                    watcher.call("SUBSCRIBE", "__watch__:k")
                self.assertEqual(node.call("SET", "k", value), "OK")
                for level in ("LINEARIZABLE", "LEASE", "EVENTUAL"):
                    self.assertEqual(reply(replica, "GET", "k", level=level), value.encode())
                events.append(here.message()[2])
                self.assertEqual(there.message()[2], events[-1])
        voter.call("SET", "services/web/a", "10.0.0.1:80")
        resolver.wait(f"web.{DOMAIN}", "A", ["10.0.0.1"])
        with urllib.request.urlopen(f"http://127.0.0.1:{http}/metrics") as page:
            metrics = page.read().decode()
        self.assertIn('kvorum_raft_role{role="replica"} 1', metrics)
        self.assertIn("kvorum_raft_staleness_seconds ", metrics)

        cluster.isolate(replica)
        harness.wait_until(
            lambda: status(replica)["leader"] == 0, "the replica misses its leader", pause=0.02
        )
        self.assertEqual(resolver.outcome(f"web.{DOMAIN}"), ["10.0.0.1"])
        voter.call("SET", "k", "3")
        self.assertEqual(reply(replica, "GET", "k", level="EVENTUAL MAXSTALE 600000"), b"2")
        self.assertIn("STALE", reply(replica, "GET", "k", level="EVENTUAL MAXSTALE 100"))
        self.assertIn("nothing was written", reply(replica, "SET", "k", "4"))
        harness.wait_until(
            lambda: int(member(voter, replica)["lag_ms"]) > 2000, "the lag shows", pause=0.02
        )
        resolver.wait(f"web.{DOMAIN}", "A", "SERVFAIL")
        cluster.heal()
        harness.wait_until(
            lambda: member(voter, replica)["lag_ms"] == b"0",
            "the replica has caught up",
            pause=0.02,
        )
        self.assertEqual(reply(replica, "GET", "k"), b"3")

    def test_a_voter_gets_its_snapshot_before_a_slow_replica(self):
        cluster, east, _ = self.sites(3, 0, ["--raft.max-tail-bytes", "1MiB"])
        leader = cluster.wait_leader()
        voter = next(node for node in east if node is not leader)
        replica = cluster.join(site="west", replica=True)
        cluster.wait_voters(4)
        cluster.wait_caught_up()
        for node in (voter, replica):
            node.kill()
        noise = pathlib.Path("/dev/urandom").open("rb")
        with noise, harness.Client(leader.port, timeout=WAIT_SECONDS) as client:
            for number in range(200):
                client.call("SET", number, noise.read(50_000))
        for node in east:
            cluster.set_rule(node, replica, rate=20_000)
        snapshots = cluster.proxy.count("snapshots")
        replica.start()
        harness.wait_until(
            lambda: cluster.proxy.count("snapshots") > snapshots,
            "the slow snapshot begins",
            pause=0.02,
        )
        voter.start()
        harness.wait_until(
            lambda: reply(voter, "DBSIZE") == 200, "the voter has caught up", pause=0.02
        )
        self.assertEqual(reply(replica, "DBSIZE", level="EVENTUAL"), 0)
        harness.wait_until(
            lambda: isinstance(reply(voter, "RAFT", "CHECK"), bytes),
            "the voters are compared",
            pause=0.02,
        )
        cluster.heal()
        self.assertEqual(cluster.differences(), [])

    def test_kinds_change_only_on_request_and_sites_with_a_restart(self):
        cluster, east, (replica,) = self.sites(3, 1)
        self.assertIn("not a voter", reply(replica, "RAFT", "TRANSFER", replica.id))
        self.assertIn("'east' or 'west'", reply(replica, "RAFT", "MOVE", "north"))
        self.assertEqual(replica.call("RAFT", "PROMOTE", replica.id), "OK")
        leader = cluster.wait_leader()
        self.assertEqual(replica.call("RAFT", "DEMOTE", leader.id), "OK")
        cluster.wait_leader(other_than=leader)
        replica.site = "north"
        replica.restart()
        leader.restart()
        harness.wait_until(
            lambda: member(leader, replica)["site"] == b"north", "the new site is known", pause=0.02
        )
        self.assertEqual(kinds(leader, [leader, replica]), ["replica", "voter"])
        self.assertIn(b"has only 1", reply(leader, "RAFT", "MOVE", "north"))

    def test_a_replica_founds_no_cluster(self):
        with Cluster(0) as cluster:
            node = cluster.add_node(replica=True)
            node.launch()
            self.assertEqual(cluster.wait_removed(node), 1)
            self.assertIn("raft.join", node.log())


class Moves(SitesCase):
    def test_the_voters_move_and_return_while_clients_write_and_watch(self):
        cluster, east, west = self.sites(arguments=[*ARGUMENTS, *SPREAD])
        separate(cluster)
        with Watchers(cluster, 1) as watchers:
            with Load(cluster, 6, seed=1) as load:
                watchers.follow(load)
                for to, away, through in ((west, east, east[1]), (east, west, east[2])):
                    load.go_on(50)
                    moved = through.call("RAFT", "MOVE", to[0].site, timeout=2 * WAIT_SECONDS)
                    self.assertEqual(moved, "OK")
                    self.assertIn(cluster.wait_leader(), to)
                    wait_kinds(to[0], to + away, ["voter"] * 3 + ["replica"] * 3)
                load.go_on(50)
            cluster.wait_equal()
            watchers.judge(load)
        self.assertEqual(cluster.differences(), [])

    def test_voters_in_three_sites_survive_the_loss_of_one(self):
        cluster = self.cluster(0, *SPREAD, paced=True)
        cluster.start_sites(1, 0)
        for site in ("north", "west"):
            cluster.join(site=site)
        separate(cluster, 75)
        cluster.wait_voters(3)

        def work():
            for number, node in enumerate(cluster.nodes * 2):
                node.call("SET", "k", number)
                self.assertEqual(reply(node, "GET", "k", level="LINEARIZABLE"), b"%d" % number)

        cluster.undisturbed(work)
        cluster.wait_leader().kill()
        cluster.write("k", "after")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
