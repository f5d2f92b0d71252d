#!/usr/bin/env python3
"""Trouble of the checking node marks no instance as failed, and the checks go on."""

import contextlib
import resource
import threading
import time
import unittest

from tests.checks.targets import ALLOWED, FENCE, Registry, Target, mute_port
from tests.clients import harness
from tests.cluster.nodes import STEADY, Cluster

STATE = "services/_health/web/a/1"


class Faults(unittest.TestCase):
    def setUp(self):
        self.target = self.enterContext(Target())

    def connect(self, node):
        self.client = self.enterContext(node.client())
        self.registry = Registry(self.client)

    def start(self, *flags):
        node = self.enterContext(harness.running("kvorum", *ALLOWED, *STEADY, *flags))
        self.connect(node)
        return node

    def register(self, **check):
        self.client.call("SET", "services/web/a", self.target.instance(**check))
        self.registry.wait_state("web/a", "passing")

    @contextlib.contextmanager
    def nothing_is_marked(self):
        before = self.registry.last_change(STATE)
        yield
        self.target.wait_probes(5)
        self.assertEqual(self.registry.last_change(STATE), before)
        self.assertEqual(self.registry.state("web/a", "_last_failure"), "")

    @contextlib.contextmanager
    def one_probe_fails_afterwards(self):
        arrived, released = threading.Event(), threading.Event()

        def reply():
            self.target.reply = 200
            arrived.set()
            released.wait()
            return 500

        self.target.reply = reply
        harness.wait_until(arrived.is_set, "a probe arrives", pause=0.02)
        yield
        released.set()

    def test_a_leader_is_cut_off_and_its_successor_is_killed(self):
        cluster = self.enterContext(Cluster(arguments=ALLOWED))
        self.connect(cluster.follower())
        self.register()
        with self.nothing_is_marked():
            old = cluster.wait_leader()
            with self.one_probe_fails_afterwards():
                cluster.isolate(old)
            cluster.wait_leader([node for node in cluster.nodes if node is not old])
            cluster.heal()
            cluster.wait_caught_up()
        with self.nothing_is_marked():
            fence = self.client.call("GET", FENCE)
            cluster.wait_leader().kill()
            self.connect(cluster.wait_leader())
            harness.wait_until(
                lambda: self.client.call("GET", FENCE) != fence,
                "the successor takes the fence",
                pause=0.02,
            )
        self.target.reply = 500
        self.registry.wait_state("web/a", "critical")

    def test_a_late_write_changes_nothing(self):
        """MONITOR shows the checker's write, which the test then repeats."""
        node = self.start()
        self.register()
        with node.client() as monitor:
            monitor.call("MONITOR")
            self.target.reply = 500
            write = next(line for line in iter(monitor.read, 0) if '"evalsha"' in line.lower())
        self.registry.wait_state("web/a", "critical")

        def executed_after(*commands):
            self.client.pipeline([["MULTI"], *commands])
            self.client.send_raw(write.split("] ", 1)[1].encode() + b"\r\n")
            self.assertEqual(self.client.reply(), "QUEUED")
            return self.client.call("EXEC")[-1] == [1]

        forget, instance = ["DEL", STATE], ["SET", "services/web/a"]
        self.assertFalse(executed_after(["SET", STATE, "passing newer"]))
        self.assertFalse(executed_after(forget, [*instance, self.target.instance(http="/new")]))
        self.assertTrue(executed_after(forget, [*instance, self.target.instance()]))
        self.assertFalse(executed_after(forget, ["SET", FENCE, "a successor"]))

    def test_the_node_is_paused_beyond_the_timeout(self):
        node = self.start()
        self.register(timeout_ms=2000)
        with self.nothing_is_marked():
            with self.one_probe_fails_afterwards():
                node.pause()
                time.sleep(2.1)
            node.resume()

    def test_the_node_has_no_descriptors(self):
        node = self.start()
        self.register()
        limit = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
        with self.nothing_is_marked():
            resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, limit[1]))
            harness.wait_until(
                lambda: "keep their state: Too many open files" in node.log(),
                "the node warns",
                pause=0.02,
            )
            resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limit)

    def test_more_hanging_targets_than_sockets_starve_no_other(self):
        address = self.enterContext(mute_port(listens=True))
        self.start()
        self.register()
        hanging = self.target.instance(http=f"http://{address}", timeout_ms=300_000)
        with self.nothing_is_marked():
            self.client.pipeline([["SET", f"services/mute/{i}", hanging] for i in range(5000)])
            self.target.wait_probes()
            self.assertRegex(self.registry.first_state(self.target.instance()), "^passing")


if __name__ == "__main__":
    unittest.main()
