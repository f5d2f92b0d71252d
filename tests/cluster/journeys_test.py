#!/usr/bin/env python3
"""The examples of docs/guides/watches.md, in a cluster whose leader fails meanwhile: a service
registry, configuration, a cache, a lock and an election. Also tests `kvorum watch`."""

import json
import os
import pathlib
import subprocess
import tempfile
import time
import unittest

from tests.clients import harness
from tests.cluster.checkers.events import parse_id
from tests.cluster.nodes import SMALL, Cluster


class Watch:
    """A subscription to a pattern, and its position."""

    def __init__(self, node, pattern, start="now"):
        self.client = harness.Client(node.port, timeout=20)
        self.client.call("PSUBSCRIBE", f"__watch__@{start}:{pattern}")
        self.last = start

    def next(self, *events):
        """The key, event and value of the next of these events (or marks). Skips all others."""
        while True:
            _, _, channel, payload = self.client.read()
            event, self.last, *value = payload.decode().split(" ", 2)
            if not events or event in events:
                return channel.decode().removeprefix("__watch__:"), event, *value

    def close(self):
        self.client.close()


class Journeys(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, [*SMALL, *harness.VERSIONS])
        self.addCleanup(self.cluster.close)
        self.cluster.wait_voters(3)
        self.leader = self.cluster.wait_leader()
        self.others = [node for node in self.cluster.nodes if node is not self.leader]

    def watch(self, node, pattern, start="now"):
        watch = Watch(node, pattern, start)
        self.addCleanup(watch.close)
        return watch

    def call(self, *command):
        """Sends a command, at first through a follower. Retries if that is safe and the error asks
        for it."""
        for _ in range(100):
            try:
                return self.others[0].call(*command, timeout=10)
            except harness.ReplyError as error:
                if not str(error).startswith(("TRYAGAIN", "CLUSTERDOWN")):
                    raise
                time.sleep(0.1)
        raise AssertionError("no leader came")

    def test_a_registry_of_services(self):
        watch = self.watch(self.others[0], "svc/web/*")
        watch.next("sync")
        self.call("SET", "svc/web/a", "10.0.0.1:80", "PX", "60000")
        self.assertEqual(watch.next("set"), ("svc/web/a", "set", "10.0.0.1:80"))
        self.call("SET", "svc/web/b", "10.0.0.2:80", "PX", "60000")
        self.assertEqual(watch.next("set"), ("svc/web/b", "set", "10.0.0.2:80"))
        for lives_ms in (60000, 60000, 1000):  # it refreshes its entry
            self.call("PEXPIRE", "svc/web/b", lives_ms)
            self.assertEqual(watch.next("expire", "expired"), ("svc/web/b", "expire"))
        self.leader.kill()
        self.assertEqual(watch.next("expired"), ("svc/web/b", "expired"))
        self.assertEqual(self.call("GET", "svc/web/a"), b"10.0.0.1:80")

    def test_configuration_is_reloaded_and_no_change_is_missed(self):
        self.call("SET", "conf/limit", "10")
        # A follower may answer before the leader has applied the write, which would be a change.
        self.assertEqual(self.leader.call("GET", "conf/limit"), b"10")
        watch = self.watch(self.leader, "conf/*")
        watch.next("sync")
        self.call("SET", "conf/limit", "20")
        self.assertEqual(watch.next("set"), ("conf/limit", "set", "20"))
        last = watch.last
        self.leader.kill()
        for value in range(30, 35):
            self.call("SET", "conf/limit", str(value))
        again = self.watch(self.others[1], "conf/*", last)
        self.assertEqual(
            [again.next("set")[2] for _ in range(5)], [str(value) for value in range(30, 35)]
        )

    def test_a_cache_that_is_told_of_changes(self):
        self.call("MSET", "dns/a", "10.0.0.1", "dns/b", "10.0.0.2")
        node = self.others[1]
        with harness.Client(node.port) as client:
            client.call("CLIENT", "CONSISTENCY", "LINEARIZABLE")
            # A follower may apply the write only now, and would report it as a change.
            client.call("GET", "dns/a")
            watch = self.watch(node, "dns/*")
            # From here on, every change is reported, so a value read now can be cached.
            watch.next("sync")
            cache = {key: client.call("GET", key) for key in ("dns/a", "dns/b")}
        self.call("MSET", "dns/a", "10.0.0.9", "dns/c", "10.0.0.3")
        changed = set()
        while True:
            key, event, *_ = watch.next()
            if event != "sync":
                changed.add(key)
                cache.pop(key, None)
            elif changed:
                break  # the end of the transaction, not a periodic mark before it
        self.assertEqual(changed, {"dns/a", "dns/c"})
        self.assertEqual(cache, {"dns/b": b"10.0.0.2"})

    def test_a_lock_that_is_waited_for(self):
        self.assertEqual(self.call("SET", "lock/job", "me", "NX", "PX", "30000"), "OK")
        self.assertIsNone(self.call("SET", "lock/job", "other", "NX", "PX", "30000"))
        waiting = self.watch(self.others[1], "lock/job")
        waiting.next("sync")
        self.assertEqual(self.call("DELIFEQ", "lock/job", "other"), 0)
        self.leader.kill()
        self.assertEqual(self.call("DELIFEQ", "lock/job", "me"), 1)
        self.assertEqual(waiting.next("del", "expired"), ("lock/job", "del"))
        self.assertEqual(self.call("SET", "lock/job", "other", "NX", "PX", "30000"), "OK")

    def test_an_election(self):
        self.assertEqual(self.call("SET", "leader/db", "a", "NX", "PX", "30000"), "OK")
        candidate = self.watch(self.others[1], "leader/db")
        candidate.next("sync")
        self.assertIsNone(self.call("SET", "leader/db", "b", "NX", "PX", "1500"))
        self.assertEqual(self.call("SET", "leader/db", "a", "IFEQ", "a", "PX", "1500"), "OK")
        self.leader.kill()
        self.assertEqual(candidate.next("expired"), ("leader/db", "expired"))
        self.assertEqual(self.call("SET", "leader/db", "b", "NX", "PX", "1500"), "OK")
        self.assertIsNone(self.call("SET", "leader/db", "a", "IFEQ", "a", "PX", "1500"))

    def test_marks_come_as_long_as_a_node_follows_its_leader(self):
        node = self.others[0]
        node.call("CONFIG", "SET", "watch.progress_interval_ms", "100")
        watch = self.watch(node, "quiet/*")
        for _ in range(5):  # although nothing changes
            watch.next("sync")
        self.leader.kill()
        self.others[1].kill()
        # The node no longer learns of changes, so its watchers should move to another one.
        watch.client.socket.settimeout(1)
        with self.assertRaises(TimeoutError):
            while True:
                watch.next("sync")

    def test_the_watch_tool_goes_on_elsewhere_and_after_its_own_restart(self):
        nodes = ",".join(f"127.0.0.1:{node.port}" for node in [self.leader, *self.others])
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        state = os.path.join(folder.name, "last")
        changes = []

        def follow():
            tool = subprocess.Popen(
                [harness.binary(), "watch", "--nodes", nodes, "--state", state, "--json", "w/*"],
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                preexec_fn=harness.die_with_parent,
            )
            self.addCleanup(tool.stdout.close)
            self.addCleanup(tool.wait)
            self.addCleanup(tool.kill)
            return tool

        def values(tool, count):
            changes.extend(json.loads(tool.stdout.readline()) for _ in range(count))
            return [change["value"] for change in changes[-count:]]

        def saved():
            return parse_id(pathlib.Path(state).read_bytes().strip())

        tool = follow()
        harness.wait_until(lambda: os.path.exists(state), "the tool to know where it stands")
        for value in range(3):
            self.call("SET", "w/k", str(value))
        self.assertEqual(values(tool, 3), ["0", "1", "2"])
        self.leader.kill()
        for value in range(3, 6):
            self.call("SET", "w/k", str(value))
        self.assertEqual(values(tool, 3), ["3", "4", "5"])
        # If it were killed right after printing a line, it would print it again.
        printed = parse_id(changes[-1]["id"].encode())
        harness.wait_until(lambda: saved() >= printed, "the tool has saved its position")
        tool.kill()
        tool.wait()
        self.call("SET", "w/k", "6")
        self.assertEqual(values(follow(), 1), ["6"])


if __name__ == "__main__":
    unittest.main()
