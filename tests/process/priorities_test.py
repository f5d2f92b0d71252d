#!/usr/bin/env python3
"""A cluster with the real thread priorities, which busy_machine.cc disables in other tests."""

import contextlib
import os
import unittest

from tests.clients import harness, threads
from tests.cluster.nodes import STEADY, Cluster
from tests.cluster.transfers import begin_transfer, fill
from tests.cluster.workload import Load

OPTIONS = [*STEADY, "--storage.wal-segment-bytes", "1MiB", "--raft.max-catch-up-bytes", "1"]
STORE = ["redo", "write-back", "engine", "engine-cache"]
POLITE = dict.fromkeys(["snapshotter", "backup", "scrub", *STORE], 5)
NICE = {**POLITE, "snapshot-out": 10, "snapshot-in": 10}
NORMAL = os.nice(0)
PATIENCE_SECONDS = 240  # background threads also yield to all other tests


class Priorities(unittest.TestCase):
    def check_threads(self, node, *background):
        """A thread inherits its creator's priority, so all other threads are checked too."""

        def found():
            return {(each.name, each.nice) for each in threads.of(node.process.pid).values()}

        def lowered():
            return found() >= {(name, max(NICE[name], NORMAL)) for name in background}

        harness.wait_until(lowered, f"{background} have lowered their priority", pause=0.05)
        others = [(name, nice) for name, nice in found() if name not in NICE and nice != NORMAL]
        self.assertEqual(others, [])

    def test_only_background_threads_yield_and_they_finish_under_load(self):
        with Cluster(1, OPTIONS) as cluster, cluster.nodes[0].client() as client:
            client.socket.settimeout(PATIENCE_SECONDS)
            fill(client, "before", 200)
            begin_transfer(cluster, client, OPTIONS)
            leader, member = cluster.nodes
            self.check_threads(leader, *POLITE, "snapshot-out")
            self.check_threads(member, "snapshot-in")
            with Load(cluster, clients=3, nodes=lambda: [leader]) as load:
                cluster.heal()
                self.assertEqual(client.call("SAVE"), "OK")
                self.assertEqual(client.call("RAFT", "BACKUP", "copy"), "OK")
                cluster.wait_caught_up(PATIENCE_SECONDS)
                load.go_on()
            self.assertIn("installing a snapshot", member.whole_log())
            self.assertEqual(cluster.differences(), [])
            for node in cluster.nodes:
                self.check_threads(node, *POLITE)

    def test_no_thread_is_ahead_of_a_process_that_yields(self):
        with contextlib.closing(harness.Server("kvorum")) as server:
            command = server.command
            server.command = lambda: ["nice", "-n", "15", *command()]
            with server.start().client() as client:
                client.socket.settimeout(PATIENCE_SECONDS)
                self.assertEqual(client.call("RAFT", "BACKUP", "copy"), "OK")
            found = {each.nice for each in threads.of(server.process.pid).values()}
            self.assertEqual(found, {min(NORMAL + 15, 19)})


if __name__ == "__main__":
    os.environ["KVORUM_REAL_PRIORITIES"] = "1"
    unittest.main(verbosity=2)
