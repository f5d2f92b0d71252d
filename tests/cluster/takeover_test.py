#!/usr/bin/env python3
"""Takeovers, with real files and sockets. tests/sim/fleet varies the order."""

import contextlib
import os
import random
import select
import shutil
import socketserver
import subprocess
import sys
import threading
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import REMOVED_STATUS, WAIT_SECONDS, Cluster, pairs
from tests.cluster.peer import Peer
from tests.cluster.sites_test import SitesCase, kinds, member, reply, status, wait_kinds

SECRET = ["--raft.secret", "a secret of the members"]
PROMISE_SECONDS = 120
LATE_MESSAGES_SECONDS = 10
NEW_LOG = 2**40  # a takeover skips this many indexes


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


class Takeover(SitesCase):
    def lose(self, nodes, left):
        for node in nodes:
            node.kill()
        for node in left:
            harness.wait_until(
                lambda node=node: status(node)["leader"] == 0, "the leader is missed", pause=0.02
            )

    def test_the_most_advanced_member_leads_and_the_old_site_stops(self):
        cluster, east, west = self.sites(arguments=SECRET)
        harness.wait_until(
            lambda: "RAFT MOVE" in takeover(west[0], "--yes").stderr,
            "the takeover is refused",
            pause=0.02,
        )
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

    def test_a_crash_at_any_moment_gives_one_cluster_with_all_data(self):
        delays = (0.0, 0.03, 0.1, 0.3)
        for delay in harness.sized([random.choice(delays)], delays):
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
        flags = ["--yes", "--give-up", str(first.id)]
        self.assertIn("was chosen", takeover(others[0], *flags).stderr)
        for node in others:
            node.restart()
        self.assertIn("was chosen", takeover(others[0], *flags).stderr)
        for node in others:
            os.utime(node.folder / "data/follows", (time.time() - PROMISE_SECONDS,) * 2)
            node.restart()
        self.assertEqual(takeover(others[0], *flags).returncode, 0)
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
            harness.wait_until(
                lambda node=node: "which is forming" in node.log(),
                "an invitation arrives",
                pause=0.02,
            )
        harness.wait_until(
            lambda: "not complete" in voter.log(),
            "the voter meets the leader of the takeover",
            pause=0.02,
        )
        self.assertIn("CLUSTERDOWN", reply(first, "SET", "k", "first"))
        self.assertEqual([reply(node, "GET", "k") for node in (voter, *others)], [b"later"] * 3)

        voter.kill()
        for node in (first, *others):
            harness.wait_until(
                lambda node=node: "different clusters" in takeover(node, "--yes").stderr,
                "the abandoned takeover is named",
                pause=0.02,
            )
        self.assertIn(f"{first.id} in ", takeover(others[0]).stderr)
        first.kill()
        for node in others:
            node.restart()
        self.assertEqual(takeover(others[0], "--yes", "--give-up", str(first.id)).returncode, 0)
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
        harness.wait_until(lambda: member(standby, empty), "the replica is a member", pause=0.02)
        self.lose([voter], [standby, empty])
        self.assertEqual(status(empty)["applied_index"], 0)
        harness.wait_until(
            lambda: takeover(standby, "--yes").returncode == 0,
            "the takeover is complete",
            pause=0.02,
        )
        wait_kinds(standby, [standby, empty], ["voter"] * 2)
        self.assertEqual(reply(empty, "DBSIZE"), 120)

    def deadlocked(self):
        """The leader of a takeover is lost, and only a replica has its snapshot. A leader serves
        voters first, so they catch up too and then get their earlier folders back."""
        cluster, east, west = self.sites(1, 4)
        cluster.write("old", "1")
        cluster.wait_caught_up()
        self.lose(east, west)
        old_cluster = status(west[0])["cluster"]
        cluster.degrade(no_snapshots=True)
        harness.wait_until(
            lambda: "most advanced" in takeover(west[0]).stdout,
            "a takeover is possible",
            pause=0.02,
        )
        plan = pairs(west[0].call("RAFT", "TAKEOVER", "YES"))
        first = next(node for node in west if node.id == int(plan["leader"]))
        replica = next(node for node in west if node.id == int(plan["replicas"].split()[0]))
        voters = [node for node in west if node not in (first, replica)]
        harness.wait_until(
            lambda: all(status(node)["cluster"] != old_cluster for node in west),
            "all follow",
            pause=0.02,
        )
        for node in voters:
            node.pause()  # after a restart, the replica would recognize the copy as old
            shutil.copytree(node.folder / "data", node.folder / "copy")
            node.resume()
        cluster.heal()
        cluster.write("only at the replica", "2")
        cluster.wait_caught_up()
        self.lose([*voters, first], [replica])
        for node in voters:
            shutil.rmtree(node.folder / "data")
            (node.folder / "copy").rename(node.folder / "data")
            node.start()
            self.assertLess(status(node)["applied_index"], NEW_LOG)
        self.assertEqual(kinds(replica, [first, *voters]), ["voter"] * 3)
        return cluster, first, replica, voters

    def test_a_second_takeover_works_if_only_a_replica_has_the_snapshot_of_the_first(self):
        cluster, first, replica, voters = self.deadlocked()
        asked, other = voters

        def is_allowed():
            return f"Node {replica.id} is the most advanced" in takeover(asked).stdout

        harness.wait_until(is_allowed, "the preview is allowed", pause=0.02)
        greeting = {"cluster": status(other)["cluster"], "sender": first.id, "receiver": other.id}
        with Peer(other.peer_port, purpose="snapshot", **greeting):
            harness.wait_until(
                lambda: "majority of the voters" in takeover(asked).stderr,
                "it is refused",
                pause=0.02,
            )
        harness.wait_until(is_allowed, "the preview is allowed again", pause=0.02)

        # Each node counts the wait by itself, so this does not shorten the one at `asked`.
        refused = reply(other, "RAFT", "TAKEOVER", "YES", "GIVEUP", first.id)
        self.assertRegex(refused, "^TRYAGAIN the voters may yet elect")
        if harness.FULL_SIZE:
            time.sleep(PROMISE_SECONDS)  # counted from a voter's start, so no file can shorten it
        began = time.monotonic()
        done = takeover(asked, "--yes", "--give-up", str(first.id))
        self.assertIn("making sure that they elect nobody", done.stderr)
        self.assertGreaterEqual(time.monotonic() - began, LATE_MESSAGES_SECONDS)
        if not harness.FULL_SIZE and "in a takeover that is under way" in done.stderr:
            return
        self.assertEqual(done.returncode, 0, done.stderr)
        cluster.write("new", "3")
        cluster.wait_caught_up()
        for node in (replica, *voters):
            found = reply(node, "MGET", "old", "only at the replica", "new")
            self.assertEqual(found, [b"1", b"2", b"3"])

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
            harness.wait_until(
                lambda: not chosen.running(), "the chosen node fails to restart", pause=0.02
            )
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

    def test_a_missing_standby_member_is_only_given_up_on_request(self):
        cluster, east, (left, missing) = self.sites(1, 2)
        self.lose(east, [left, missing])
        plan = takeover(left).stderr.split()[-1]
        missing.kill()
        self.assertIn(f"--give-up {missing.id}", takeover(left).stderr)
        self.assertIn(f"GIVEUP {missing.id}", takeover(left, "--yes").stderr)
        for mistake in (["--give-up", "all"], ["--plan", ""]):
            self.assertEqual(takeover(left, "--yes", *mistake).returncode, 2)
        flags = ["--yes", "--give-up", str(missing.id)]
        self.assertIn("since the preview", takeover(left, *flags, "--plan", plan).stderr)
        done = takeover(left, *flags, "--plan", takeover(left).stderr.split()[-1])
        self.assertEqual(done.returncode, 0, done.stderr)
        cluster.write("k", "v")

    def test_a_member_with_another_secret_is_not_taken_for_dead(self):
        _, (voter,), (standby,) = self.sites(1, 1, SECRET)
        standby.extra = ["--raft.secret", "another secret of the members"]
        standby.restart()
        refused = takeover(standby, "--yes").stderr
        self.assertRegex(refused, f"member {voter.id} .* not known to be down.*wrong peer secret")

    def test_members_that_join_later_stop_the_old_site_and_a_new_founding_there(self):
        cluster, (old,), (first,) = self.sites(1, 1, SECRET)
        cluster.write("k", "v")
        cluster.wait_caught_up()
        self.lose([old], [first])
        self.assertEqual(takeover(first, "--yes").returncode, 0)
        newer = cluster.join(site="west")
        cluster.wait_members(2, learners=1)
        self.assertEqual(reply(newer, "GET", "k"), b"v")
        harness.wait_until(
            lambda: reply(newer, "RAFT", "REMOVE", first.id) == "OK",
            "the founder is removed",
            pause=0.02,
        )
        cluster.wait_removed(first)
        harness.wait_until(
            lambda: status(newer)["takeover_last_id"] == "1-0", "the takeover is known", pause=0.02
        )
        given_up = old.id
        force = [harness.binary(), "force-new-cluster", "--data-dir", old.folder / "data", "--yes"]
        for reason, next_step in (
            ("was given up", lambda: subprocess.run(force, check=True, capture_output=True)),
            ("another takeover", old.wipe),
            (f"RAFT REMOVE {given_up}", old.wipe),
        ):
            old.launch()
            self.assertEqual(cluster.wait_removed(old), REMOVED_STATUS)
            self.assertIn(reason, old.log())
            next_step()
        self.assertEqual(reply(newer, "RAFT", "REMOVE", given_up), "OK")
        self.assertEqual(reply(old.start(), "DBSIZE"), 0)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
