#!/usr/bin/env python3
"""Read replicas, planned moves between sites, and the takeover by a standby site."""

import contextlib
import itertools
import os
import pathlib
import select
import socketserver
import subprocess
import sys
import threading
import time
import unittest
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "dns"))
import harness  # noqa: E402
from lookups import DOMAIN, Resolver, free_port  # noqa: E402
from membership_test import MembershipCase  # noqa: E402
from nodes import REMOVED_STATUS, WAIT_SECONDS, Cluster, pairs  # noqa: E402
from watchers import ARGUMENTS, Watchers  # noqa: E402
from workload import Load  # noqa: E402

# What the manual recommends for voters in several sites.
SPREAD = ["--raft.election-timeout-ms", "1000", "--raft.heartbeat-interval-ms", "100"]
SECRET = ["--raft.secret", "a secret of the members"]
PROMISE_SECONDS = 120


def wait(condition, what):
    return harness.wait_until(condition, what, WAIT_SECONDS, 0.02)


def status(node):
    return wait(node.status, "RAFT STATUS is answered")


def member(asked, node):
    """What `asked` says about `node` in RAFT MEMBERS."""
    members = wait(asked.members, "RAFT MEMBERS is answered")
    return next((each for each in members if int(each["id"]) == node.id), {})


def kinds(asked, nodes):
    return [member(asked, node).get("kind", b"none").decode() for node in nodes]


def wait_kinds(asked, nodes, wanted):
    wait(lambda: kinds(asked, nodes) == wanted, f"the members are {wanted}")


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


def takeover_command(node, *flags):
    return [harness.binary(), "takeover", "--nodes", f"127.0.0.1:{node.port}", *flags]


def takeover(node, *flags):
    return subprocess.run(
        takeover_command(node, *flags),
        capture_output=True,
        text=True,
        timeout=3 * WAIT_SECONDS,
        preexec_fn=harness.die_with_parent,
    )


class LosesConfirmation(socketserver.BaseRequestHandler):
    """Relays to `server.node`, but answers RAFT TAKEOVER YES itself."""

    def handle(self):
        with harness.Client(self.server.node.port) as node:
            while True:
                sender = select.select([self.request, node.socket], [], [])[0][0]
                if not (data := sender.recv(65536)):
                    return
                if sender is node.socket:
                    self.request.sendall(data)
                elif data.endswith(b"YES\r\n"):
                    self.request.sendall(b"-UNCERTAIN the node may be taking over\r\n")
                else:
                    node.send_raw(data)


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
        wait(lambda: status(replica)["leader"] == 0, "the replica misses its leader")
        self.assertEqual(resolver.outcome(f"web.{DOMAIN}"), ["10.0.0.1"])
        voter.call("SET", "k", "3")
        self.assertEqual(reply(replica, "GET", "k", level="EVENTUAL MAXSTALE 600000"), b"2")
        self.assertIn("STALE", reply(replica, "GET", "k", level="EVENTUAL MAXSTALE 100"))
        self.assertIn("nothing was written", reply(replica, "SET", "k", "4"))
        wait(lambda: int(member(voter, replica)["lag_ms"]) > 2000, "the lag shows")
        resolver.wait(f"web.{DOMAIN}", "A", "SERVFAIL")
        cluster.heal()
        wait(lambda: member(voter, replica)["lag_ms"] == b"0", "the replica has caught up")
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
        wait(lambda: cluster.proxy.count("snapshots") > snapshots, "the slow snapshot begins")
        voter.start()
        wait(lambda: reply(voter, "DBSIZE") == 200, "the voter has caught up")
        self.assertEqual(reply(replica, "DBSIZE", level="EVENTUAL"), 0)
        wait(lambda: isinstance(reply(voter, "RAFT", "CHECK"), bytes), "the voters are compared")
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
        wait(lambda: member(leader, replica)["site"] == b"north", "the new site is known")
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
        cluster, _, _ = self.sites(1, 0, SPREAD)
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


class Takeover(SitesCase):
    def lose(self, nodes, left):
        for node in nodes:
            node.kill()
        for node in left:
            wait(lambda node=node: status(node)["leader"] == 0, "the leader is missed")

    def test_the_most_advanced_member_leads_and_the_old_site_stops(self):
        cluster, east, west = self.sites(arguments=SECRET)
        wait(lambda: "RAFT MOVE" in takeover(west[0], "--yes").stderr, "the takeover is refused")
        cluster.write("everywhere", "1")
        cluster.wait_caught_up()
        cluster.part([[*east, west[1]], west], "cut")
        cluster.write("only at one", "2", among=[*east, west[1]])
        self.assertEqual(reply(west[1], "GET", "only at one"), b"2")
        last_id = f"{status(west[1])['revision']}-0"
        cluster.part([east, west], "cut")
        cluster.write("lost", "3", among=east)
        self.lose(east, west)
        cluster.heal()

        preview = takeover(west[0])
        self.assertEqual(preview.returncode, 1)
        self.assertIn(f"Node {west[1].id} is the most advanced", preview.stdout)
        self.assertIn("are lost", preview.stdout)
        old_cluster = status(west[0])["cluster"]
        done = takeover(west[0], "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, rf"up to event {last_id} at \d{{4}}-")
        cluster.wait_voters(3)
        cluster.wait_caught_up()
        self.assertNotEqual(status(west[2])["cluster"], old_cluster)
        self.assertEqual(status(west[2])["takeover_last_id"], last_id)
        self.assertEqual(kinds(west[0], west + east), ["voter"] * 3 + ["none"] * 3)
        for node in west:
            found = reply(node, "MGET", "everywhere", "only at one", "lost")
            self.assertEqual(found, [b"1", b"2", None])
        self.assertIn("COMPACTED", reply(west[2], "SUBSCRIBE", f"__watch__@{last_id}:k"))
        cluster.wait_leader().kill()
        cluster.write("new", "4")

        for node in east:
            node.launch()
        for node in east:
            self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
            self.assertIn("was given up", node.log())
        cluster.part([east, west], "cut")
        east[0].launch()
        self.assertEqual(cluster.wait_removed(east[0]), REMOVED_STATUS)
        cluster.heal()

        for node in west:
            if not node.running():
                node.start()
        for node in east:
            node.wipe()
            node.join, node.replica = west[0], True
            node.start()
        cluster.wait_voters(6)
        cluster.move_voters("east")
        self.assertEqual(reply(east[0], "MGET", "new", "lost"), [b"4", None])
        self.assertEqual(cluster.differences(), [])

    def test_an_old_site_that_was_only_cut_off_stops_when_it_meets_the_new_one(self):
        cluster, east, west = self.sites(3, 2)
        cluster.part([east, west], "cut")
        self.lose([], west)
        # The cut does not stop the questions of a takeover, so the old site is paused.
        for node in east:
            node.pause()
        self.assertEqual(takeover(west[0], "--yes").returncode, 0)
        for node in east:
            node.resume()
        cluster.write("k", "east", among=east)
        cluster.write("k", "west", among=west)
        cluster.heal()
        for node in east:
            self.assertEqual(cluster.wait_removed(node), REMOVED_STATUS)
        self.assertEqual([reply(node, "GET", "k") for node in west], [b"west"] * 2)

    def test_a_crash_at_any_moment_gives_one_cluster_with_all_data(self):
        for delay in (0.0, 0.03, 0.1, 0.3):
            with self.subTest(delay=delay), Cluster(0) as cluster:
                cluster.start_sites(1, 3)
                east, west = cluster.at("east"), cluster.at("west")
                for _ in range(20):
                    east[0].call("INCR", "count")
                cluster.wait_caught_up()
                self.lose(east, west)
                cluster.forget(east[0])
                report = pairs(west[0].call("RAFT", "TAKEOVER", "YES"))
                time.sleep(delay)
                for node in west:
                    node.kill()
                chosen = next(node for node in west if node.id == int(report["leader"]))
                chosen.start()
                cluster.restart_dead()
                cluster.wait_voters(3)
                self.assertEqual([reply(node, "GET", "count") for node in west], [b"20"] * 3)
                self.assertEqual(status(chosen)["takeover_last_id"], "20-0")

    def interrupted(self):
        """A takeover whose leader dies before anyone has followed it."""
        cluster, east, west = self.sites(1, 3)
        self.lose(east, west)
        cluster.part([[node] for node in west], "cut")
        report = pairs(west[0].call("RAFT", "TAKEOVER", "YES"))
        first = next(node for node in west if node.id == int(report["leader"]))
        first.kill()
        cluster.heal()
        return cluster, first, [node for node in west if node is not first]

    def test_a_leader_that_was_given_up_halfway_stops(self):
        cluster, first, others = self.interrupted()
        self.assertIn("was chosen", takeover(others[0], "--yes").stderr)
        for node in others:
            node.restart()
        self.assertIn("was chosen", takeover(others[0], "--yes").stderr)
        for node in others:
            os.utime(node.folder / "data/follows", (time.time() - PROMISE_SECONDS,) * 2)
            node.restart()
        self.assertEqual(takeover(others[0], "--yes").returncode, 0)
        first.launch()
        self.assertEqual(cluster.wait_removed(first), REMOVED_STATUS)
        cluster.write("k", "second", among=others)

    def test_a_takeover_that_came_to_nothing_leaves_the_recovered_cluster_alone(self):
        cluster, first, others = self.interrupted()
        (voter,) = cluster.at("east")
        voter.start()
        cluster.write("k", "later")
        cluster.wait_caught_up()
        first.start()
        for node in others:
            wait(lambda node=node: "which is forming" in node.log(), "an invitation arrives")
        wait(lambda: "not complete" in voter.log(), "the voter meets the leader of the takeover")
        self.assertIn("CLUSTERDOWN", reply(first, "SET", "k", "first"))
        self.assertEqual([reply(node, "GET", "k") for node in (voter, *others)], [b"later"] * 3)

        voter.kill()
        for node in (first, *others):
            wait(
                lambda node=node: "different clusters" in takeover(node, "--yes").stderr,
                "the abandoned takeover is named",
            )
        self.assertIn(f"{first.id} in ", takeover(others[0]).stderr)
        first.kill()
        for node in others:
            node.restart()
        self.assertEqual(takeover(others[0], "--yes").returncode, 0)
        self.assertEqual(reply(others[0], "GET", "k"), b"later")

    def test_a_repeated_command_gives_up_no_member_that_is_restarting(self):
        cluster, first, others = self.interrupted()
        for node in others:
            node.kill()
        first.start()
        self.assertIn("under way", takeover(first, "--yes").stderr)
        for node in others:
            node.start()
        cluster.wait_voters(3)

    def test_a_replica_without_its_first_snapshot_follows_and_votes(self):
        cluster, (voter,), (standby,) = self.sites(1, 1)
        with harness.Client(voter.port, timeout=WAIT_SECONDS) as client:
            for number in range(120):
                client.call("SET", number, os.urandom(50_000))
        cluster.wait_caught_up()
        empty = cluster.add_node(site="west", replica=True)
        empty.join = None
        empty.extra += ["--join", ",".join(node.address for node in cluster.nodes)]
        cluster.set_rule(voter, empty, rate=20_000)
        empty.start()
        wait(lambda: member(standby, empty), "the replica is a member")
        self.lose([voter], [standby, empty])
        self.assertEqual(status(empty)["applied_index"], 0)
        wait(lambda: takeover(standby, "--yes").returncode == 0, "the takeover is complete")
        wait_kinds(standby, [standby, empty], ["voter"] * 2)
        self.assertEqual(reply(empty, "DBSIZE"), 120)

    def test_a_survivor_of_the_old_site_leads_until_the_standby_has_its_data(self):
        cluster, east, west = self.sites()
        cluster.part([east, west], "cut")
        cluster.write("k", "only in the east", among=east)
        self.assertEqual(reply(east[0], "GET", "k"), b"only in the east")
        self.lose(east[1:], [east[0], *west])
        cluster.heal()
        preview = takeover(east[0]).stdout
        self.assertEqual(preview.split("Replicas:")[0].count(" in west"), 2)
        done = takeover(west[0], "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        wait_kinds(west[0], [east[0], *west], ["replica"] + ["voter"] * 3)
        self.assertEqual(reply(west[1], "GET", "k"), b"only in the east")

    def test_two_operators_at_once_make_one_cluster(self):
        cluster, east, west = self.sites(1, 3)
        cluster.write("k", "v")
        cluster.wait_caught_up()
        self.lose(east, west)
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(harness.Client(node.port)) for node in west]
            for client in clients:
                client.send("RAFT", "TAKEOVER", "YES")
            for client in clients:
                with contextlib.suppress(OSError):
                    client.reply()
        cluster.wait_voters(3)
        self.assertEqual(len({status(node)["cluster"] for node in west}), 1)
        logs = "".join((node.folder / "output").read_text(errors="replace") for node in west)
        self.assertEqual(logs.count("has taken over"), 1)

    def test_the_command_says_what_it_waits_for_and_ends_if_the_chosen_node_gives_up(self):
        cluster, east, west = self.sites(1, 3)
        self.lose(east, west)
        leader = int(pairs(west[0].call("RAFT", "TAKEOVER"))["leader"])
        chosen = next(node for node in west if node.id == leader)
        asked = next(node for node in west if node is not chosen)
        data = chosen.folder / "data"
        (data / "identity").rename(chosen.folder / "identity")
        with subprocess.Popen(
            takeover_command(asked, "--yes", "--wait", f"{2 * WAIT_SECONDS}s"),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            preexec_fn=harness.die_with_parent,
        ) as command:
            self.assertIn(f"waiting for node {leader}", command.stderr.readline())
            wait(lambda: not chosen.running(), "the chosen node fails to restart")
            (chosen.folder / "identity").rename(data / "identity")
            (data / "takeover").unlink()
            chosen.start()
            self.assertIn(f"node {leader} has given up", command.stderr.read())
        self.assertEqual(command.returncode, 1)
        done = takeover(asked, "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_command_ends_if_an_uncertain_takeover_has_not_begun(self):
        _, east, west = self.sites(1, 1)
        self.lose(east, west)
        with socketserver.TCPServer(("127.0.0.1", 0), LosesConfirmation) as relay:
            relay.node, relay.port = west[0], relay.server_address[1]
            threading.Thread(target=relay.handle_request, daemon=True).start()
            done = takeover(relay, "--yes")
        self.assertEqual(done.returncode, 1)
        self.assertIn("has not begun", done.stderr)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
