#!/usr/bin/env python3
"""The tools that work on a stopped node's folder: they see everything that the node acknowledged,
may be killed and run again, and never let an event id repeat."""

import re
import shutil
import subprocess
import sys
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster, contents

DRAW = "return redis.call('RPUSH', KEYS[1], redis.call('SPOP', KEYS[2]), math.random(1000000))"


def launch(*arguments):
    return subprocess.Popen(
        [harness.binary(), *map(str, arguments)],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        preexec_fn=harness.die_with_parent,
    )


def write_tail(node):
    """Writes whose results depend on revisions, log indexes and random choices."""
    with harness.Client(node.port) as client:
        client.call("SET", "balance", 0)
        for _ in range(20):
            client.call("WATCH", "balance")
            new = int(client.call("GET", "balance")) + 1
            assert client.pipeline([("MULTI",), ("SET", "balance", new), ("EXEC",)])[-1] == ["OK"]
        client.call("SADD", "jobs", *range(1000))
        for _ in range(10):
            client.call("SPOP", "jobs")
            client.call("EVAL", DRAW, 2, "drawn", "jobs")


class NewHistory(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(0, proxied=False)
        self.addCleanup(self.cluster.close)
        # No checkpoint is taken unless a test asks for one.
        self.cluster.arguments = ["--storage.checkpoint-interval-s", "3600"]
        self.node = self.cluster.join()
        self.data = self.node.folder / "data"

    def tool(self, *arguments, status=0):
        process = launch(*arguments)
        output = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, status, output)
        return output

    def force(self, *flags):
        return ["force-new-cluster", "--data-dir", self.data, "--yes", *flags]

    def kill_when(self, reached, *arguments):
        process = launch(*arguments)
        harness.wait_until(lambda: reached() or process.poll() is not None, "the step", 120, 0.001)
        process.kill()
        process.communicate()

    def back_up(self, name):
        self.node.call("RAFT", "BACKUP", name, timeout=60)
        return self.node.folder / "data-backups" / name

    def restore(self, backup, *flags):
        self.node.kill()
        shutil.rmtree(self.data)
        self.tool("restore", backup, "--data-dir", self.data, *flags)
        self.node.start()

    def test_a_crashed_survivor_keeps_what_it_acknowledged(self):
        self.node.call("SAVE", timeout=60)
        write_tail(self.node)
        others = [self.cluster.join(), self.cluster.join()]
        self.cluster.wait_voters(3)
        self.node.call("SPOP", "jobs", 100, timeout=60)
        before = contents(self.node)
        for node in self.cluster.nodes:
            node.kill()
        self.assertIn("string balance = 20\n", self.tool("check", self.data, "--keys"))
        self.tool(*self.force())
        self.assertEqual(contents(self.node.start()), before)
        self.assertEqual(len(self.node.members()), 1)
        for node in others:
            node.wipe()
            node.start()
        self.cluster.wait_voters(3)
        self.cluster.wait_equal()
        self.assertEqual(contents(others[0]), before)

    def test_force_new_cluster_can_be_killed_at_any_step(self):
        write_tail(self.node)
        before = contents(self.node)
        self.node.kill()
        crashed = self.node.folder / "crashed"
        subprocess.run(["cp", "-r", "--sparse=always", self.data, crashed], check=True)
        steps = {
            "left": lambda: "unfinished" in (self.data / "identity").read_text(),
            "executed": (self.data / "store/elements.wt").exists,
            "new log": (self.data / "wal/0000000000000002.wal").exists,
        }
        for name, reached in steps.items():
            with self.subTest(name):
                shutil.rmtree(self.data)
                subprocess.run(["cp", "-r", "--sparse=always", crashed, self.data], check=True)
                self.kill_when(reached, *self.force())
                self.tool(*self.force())
                self.assertEqual(contents(self.node.start()), before)
                self.node.kill()

    def test_restore_can_be_killed_and_run_again(self):
        write_tail(self.node)
        before = contents(self.node)
        command = ["restore", self.back_up("monday"), "--data-dir", self.data]
        self.node.kill()

        def interrupted():
            shutil.rmtree(self.data)
            self.kill_when((self.data / "store").exists, *command)
            return not (self.data / "identity").exists()

        harness.wait_until(interrupted, "a kill in time", 120)
        self.tool(*command)
        self.assertIn("is not empty", self.tool(*command, status=1))
        self.assertEqual(contents(self.node.start()), before)

    def test_revisions_grow_through_any_sequence_of_recoveries(self):
        newest = 0

        def write():
            nonlocal newest
            self.assertGreater(self.node.status()["revision"] + 1, newest)
            with harness.Client(self.node.port) as client:
                client.pipeline([("SET", f"k{i}", i) for i in range(200)])
            newest = self.node.status()["revision"]
            self.assertLess(newest, 2**53)

        first = self.back_up("first")
        write()
        second = self.back_up("second")
        for backup in (second, first, first):
            self.restore(backup)
            write()
        third = self.back_up("third")
        self.node.kill()
        self.tool(*self.force())
        self.node.start()
        write()
        self.restore(third)
        write()

        # JavaScript clients keep a cursor in a double.
        self.node.call("MSET", "a", 1, "b", 2)
        cursor, found = 0, []
        while not found or cursor != 0:
            text, keys = self.node.call("SCAN", cursor, "COUNT", 7)
            cursor, found = int(float(text)), found + keys
        self.assertEqual(sorted(found), sorted(self.node.call("KEYS", "*")))

    def test_the_operator_states_a_bound_if_the_clock_is_no_guide(self):
        bound = int((time.time() + 86400) * 1e6)
        self.restore(self.back_up("first"), "--revision-above", bound)
        self.assertGreater(self.node.status()["revision"], bound)
        self.node.kill()
        identity = (self.data / "identity").read_text()
        self.assertIn("--revision-above", self.tool(*self.force(), status=1))
        for wrong in ("soon", "-1", 2**53):
            self.tool(*self.force("--revision-above", wrong), status=2)
        self.assertEqual((self.data / "identity").read_text(), identity)
        output = self.tool(*self.force(f"--revision-above={bound + 1000}"))
        self.assertEqual(re.findall(r"after revision (\d+)", output), [str(bound + 1001)])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
