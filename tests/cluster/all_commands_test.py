#!/usr/bin/env python3
"""Clients on three nodes send random calls of all commands at the same time. No node may die, hang,
differ from the others, or make a sanitizer report. KVORUM_SEED selects the calls, though not how
they interleave, and KVORUM_SECONDS for how long they are sent."""

import collections
import concurrent.futures
import contextlib
import os
import random
import re
import threading
import time
import unittest

from tests.clients import harness
from tests.cluster.any_command import CREATE, LIBRARY, SCRIPT, TEMPLATES, Commands
from tests.cluster.nodes import SMALL, Cluster

SEED = int(os.environ.get("KVORUM_SEED", random.randrange(1 << 30)))
SECONDS = float(os.environ.get("KVORUM_SECONDS", harness.sized(10, 25)))
HANG_SECONDS = 60
COVERAGE_SECONDS = 180  # on a slow machine, until every command has worked

# After these, replies no longer match requests, or others may end the connection. Each gets a
# connection of its own.
APART = set(
    "auth client|reply monitor psubscribe psync punsubscribe quit replconf ssubscribe subscribe "
    "sunsubscribe sync unsubscribe".split()
)
# These take long, or leave little for the others to work on.
RARE = set(
    "bgrewriteaof bgsave client|pause command|docs command|info delall flushall flushdb "
    "function|delete function|flush raft|check raft|snapshot raft|transfer save script|flush "
    "sync".split()
)
# These are sent too, but have to fail in this cluster.
FAILING = set(
    "acl|load acl|save client|consul cluster config|rewrite function|kill latency|graph "
    "psync raft|add raft|archive raft|backup raft|demote raft|move raft|promote raft|remove "
    "raft|takeover script|kill shutdown".split()
)
NEEDS = {
    "auth": [("ACL", "SETUSER", "guest", "on", ">word", "+@all")],
    "client|caching": [("CLIENT", "TRACKING", "OFF"), ("CLIENT", "TRACKING", "ON", "OPTIN")],
    "function|delete": [("FUNCTION", "LOAD", "REPLACE", LIBRARY)],
    "function|restore": [("FUNCTION", "DUMP")],
    "restore": [("DUMP", "counter")],
    "script|show": [("SCRIPT", "LOAD", SCRIPT)],
}
MANY_KEYS = [word for number in range(1100) for word in (f"many:{number}", number)]
BAD_LOG_LINE = re.compile("Sanitizer|runtime error:|data differ")


class Worker:
    """A client of one node."""

    def __init__(self, number, node, docs, ports, worked):
        self.chance = random.Random(SEED * 100 + number)
        self.commands = Commands(self.chance, docs, ports)
        self.node = node
        self.worked = worked  # the names of the commands that have succeeded, for all workers
        self.client = self.connect()
        self.listeners = collections.deque()

    def connect(self):
        return harness.Client(self.node.port, timeout=HANG_SECONDS)

    def close(self):
        for client in (self.client, *self.listeners):
            client.close()

    def pick(self):
        name = self.chance.choice(self.commands.names)
        return self.pick() if name in RARE and self.chance.random() < 0.9 else name

    def calls(self, most):
        names = (self.pick() for _ in range(self.chance.randint(1, most)))
        return [self.commands.call(name) for name in names if name not in APART]

    def send(self, calls):
        self.client.pushes.clear()
        try:
            replies = self.client.pipeline(calls)
        except OSError as error:
            raise AssertionError(f"node {self.node.name} did not answer {calls!s:.3000}") from error
        for call, reply in zip(calls, replies):
            self.note(call, reply)

    def note(self, call, reply):
        name = call[0].lower()
        name = name if name in self.commands.docs else f"{name}|{call[1].lower()}"
        if isinstance(reply, harness.ReplyError) or reply == "QUEUED":
            return
        self.worked.add(name)
        if name in self.commands.payloads and isinstance(reply, bytes):
            self.commands.payloads[name] = reply

    # What a worker does in one step.

    def pipeline(self):
        # A MULTI among the calls must not stay open.
        self.send([*self.calls(20), ("DISCARD",)])

    def transaction(self):
        end = self.chance.choice(["EXEC"] * 5 + ["DISCARD"])
        self.send([self.commands.call("watch"), ("MULTI",), *self.calls(6), (end,)])

    def create(self):
        groups = self.chance.sample(list(CREATE), 4)
        self.send([call for group in groups for call in self.commands.create(group)])
        self.send([("SCRIPT", "LOAD", SCRIPT), ("FUNCTION", "LOAD", "REPLACE", LIBRARY)])

    def repeat(self):
        """Keeps the node in one command while others write, which makes races in it likely."""
        name = self.chance.choice(self.commands.on_data)
        if not name.startswith(("b", "wait", "migrate", "xread")):
            self.send([self.commands.call(name)] * 60)

    def watch(self):
        self.send([self.commands.call("watch"), ("UNWATCH",)] * 300)

    def flush(self):
        """So many keys are not removed at once: the database gets a new space."""
        name = self.chance.choice(["flushall", "flushdb", "swapdb"])
        self.send([("MSET", *MANY_KEYS), self.commands.call(name)])

    def cover(self):
        """Calls commands that have not worked yet, after what they may need."""
        missing = sorted(set(self.commands.names) - self.worked - FAILING)
        calls = []
        for name in self.chance.sample(missing, min(len(missing), 12)):
            group = self.commands.group_of(name)
            self.send(NEEDS.get(name, []))
            if name in APART:
                self.listen(name)
                continue
            if group in CREATE and len(missing) < 40:
                calls += self.commands.create(group)
            calls += [self.commands.call(name) for _ in range(1 if name in RARE else 4)]
        self.send([*calls, ("DISCARD",)])

    def listen(self, name=None):
        call = self.commands.call(name or self.chance.choice(sorted(APART)))
        client = self.connect()
        self.listeners.append(client)
        client.send_raw(harness.encode(*call) + harness.encode("CLIENT", "REPLY", "ON"))
        with contextlib.suppress(ConnectionError):  # by CLIENT KILL
            self.note(call, client.input.read(1) if call[0] == "sync" else client.read())
        if len(self.listeners) > 3:
            self.listeners.popleft().close()

    def leave(self):
        """Leaves without its replies, while a command waits."""
        calls = [*self.calls(5), ("BLPOP", self.commands.key("list"), 0)]
        self.client.send_raw(b"".join(harness.encode(*call) for call in calls))
        self.client.close()
        self.client = self.connect()

    def step(self):
        weights = {
            self.pipeline: 40,
            self.cover: 30,
            self.transaction: 15,
            self.create: 12,
            self.listen: 12,
            self.watch: 10,
            self.repeat: 6,
            self.leave: 3,
            self.flush: 1,
        }
        self.chance.choices(list(weights), list(weights.values()))[0]()

    def count(self):
        """Short writes, so that the nodes apply entries all the time."""
        self.send([("INCR", "counter")])


class AllCommands(unittest.TestCase):
    def drive(self, cluster):
        with cluster.nodes[0].client() as client:
            client.call("HELLO", 3)
            docs = client.call("COMMAND", "DOCS")
        ports = [node.port for node in cluster.nodes]
        worked = set()
        workers = [Worker(n, node, docs, ports, worked) for n, node in enumerate(cluster.nodes * 3)]
        for worker in workers:
            self.addCleanup(worker.close)
        names = set(workers[0].commands.names)
        self.assertLessEqual({*APART, *RARE, *FAILING, *NEEDS, *TEMPLATES}, names)
        workers[0].flush()
        ended = threading.Event()

        def run(step):
            try:
                while not ended.is_set():
                    step()
            finally:
                ended.set()

        steps = [worker.count for worker in workers[:2]] + [worker.step for worker in workers[2:]]
        with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
            running = [pool.submit(run, step) for step in steps]
            ended.wait(SECONDS)
            deadline = time.monotonic() + COVERAGE_SECONDS
            while names - FAILING - worked and time.monotonic() < deadline and not ended.wait(0.1):
                pass
            ended.set()
        for each in running:
            each.result()
        self.assertEqual(names - FAILING - worked, set(), "these commands have never worked")

    def compare(self, cluster):
        def compared():
            try:
                reply = cluster.wait_leader().call("RAFT", "CHECK", timeout=HANG_SECONDS)
            except harness.ReplyError as error:
                print(error)
                return False
            return all(str(node.id).encode() in reply for node in cluster.nodes)

        harness.wait_until(compared, "all nodes have the same state", HANG_SECONDS, 0.1)

    def test_no_node_dies_hangs_or_differs(self):
        print(f"KVORUM_SEED={SEED}", flush=True)
        arguments = [*SMALL, "--io-threads", "2", "--server.enable-debug-command", "yes"]
        with Cluster(3, arguments=arguments, proxied=False) as cluster:
            try:
                self.drive(cluster)
                self.compare(cluster)
                self.assertEqual([node.stop(HANG_SECONDS) for node in cluster.nodes], [0, 0, 0])
            finally:
                for node in cluster.nodes:
                    log = (node.folder / "output").read_text(errors="replace")
                    if found := BAD_LOG_LINE.search(log):
                        self.fail(f"node {node.name}: {log[max(0, found.start() - 200):][:6000]}")


if __name__ == "__main__":
    unittest.main()
