#!/usr/bin/env python3
"""Copies of values that are kept up to date from events alone (watching/) must equal the
values, while random commands of all types run and blocked clients take elements. KVORUM_SEED=n sets
the seed."""

import contextlib
import itertools
import json
import os
import random
import subprocess
import time
import unittest

from tests.clients import harness, random_commands as commands
from tests.cluster.nodes import Cluster
from tests.cluster.watching.connection import Connection
from tests.cluster.watching.key_copy import KeyCopy
from tests.cluster.watching.values import parse_id
from tests.cluster.watching.words import split_words

SEED = int(os.environ.get("KVORUM_SEED") or random.randrange(1 << 32))
ROUNDS = 15
PIPELINES_PER_ROUND = 15
TRANSACTIONS_PER_PIPELINE = 10
PATIENCE_SECONDS = 10
FAMILIES = {
    "x": commands.STRINGS,
    "h": commands.HASHES + commands.EXPIRING_FIELDS,
    "l": commands.LISTS,
    "s": commands.SETS + commands.RANDOM_POPS,
    "z": commands.SORTED_SETS + commands.LEXICAL_RANGES,
    "t": commands.STREAMS,
}
OF_ALL = [
    *commands.KEYS, "PEXPIRE k 2", "MOVE k 1", "MOVE k 0", "COPY k k DB 1", "COPY k k DB 0 REPLACE",
    "RESTORE k 0 dump REPLACE",
]  # fmt: skip
RARE = [["SWAPDB", "0", "1"], ["FLUSHDB"], ["FLUSHALL"]]
BLOCKING = [
    "BLPOP l1 l2 0", "BRPOP l2 l1 0", "BLMOVE l1 l2 LEFT LEFT 0", "BRPOPLPUSH l2 l2 0",
    "BLMPOP 0 2 l1 l2 RIGHT COUNT 3",
]  # fmt: skip
# The events that replace or empty a whole collection and do not contain it.
REPLACING = {
    "rename_to", "copy_to", "restore", "move_to", "swapdb", "sunionstore", "sinterstore",
    "sdiffstore", "sortstore", "zunionstore", "zinterstore", "zdiffstore", "zrangestore",
    "geosearchstore", "zpopmin", "zpopmax", "zremrangebyrank", "zremrangebyscore", "zremrangebylex",
}  # fmt: skip


class Keeper:
    """A copy, and the connection that keeps it up to date."""

    def __init__(self, port, key, database):
        self.key, self.database = key, database
        self.copy = KeyCopy(key.encode())
        self.connection = None
        self.move_to(port)

    def move_to(self, port):
        """Goes on at this node."""
        self.close()
        self.connection = Connection(f"127.0.0.1:{port}")
        self.connection.call(b"SELECT", b"%d" % self.database)
        self.following = self.copy.follow(self.connection)
        next(self.following)

    def close(self):
        if self.connection is not None:
            self.connection.close()

    def reach(self, last):
        """Waits until the copy contains the event `last`."""
        while parse_id(self.copy.last.encode()) < last:
            next(self.following)


class BlockedClient:
    def __init__(self, server):
        self.client = server.client()
        self.number = self.client.call("CLIENT", "ID")

    def wait_for_elements(self, chance):
        self.client.send(*chance.choice(BLOCKING).split())

    def settle(self, client):
        """Ends the command, unless it has got something."""
        client.call("CLIENT", "UNBLOCK", self.number)
        self.client.read()


def last_event(client, key):
    """The id of the last event of a key, or (0, 0)."""
    entries = client.call("XREVRANGE", f"__watch__:{key}", "+", "-", "COUNT", 1)
    return parse_id(entries[0][0]) if entries else (0, 0)


def read_value(client, key):
    """Type and elements, as a KeyCopy would have them."""
    name = client.call("TYPE", key)
    if name == "none":
        return None
    if name == "string":
        return name, client.call("GET", key)
    if name == "list":
        return name, client.call("LRANGE", key, 0, -1)
    if name == "set":
        return name, set(client.call("SMEMBERS", key))
    if name == "stream":
        return name, dict(client.call("XRANGE", key, "-", "+"))
    read = ["HGETALL", key] if name == "hash" else ["ZRANGE", key, 0, -1, "WITHSCORES"]
    flat = client.call(*read)
    return name, dict(zip(flat[::2], flat[1::2]))


def elements_of(copy):
    return None if copy.value is None else (copy.value.type.decode(), copy.value.elements)


class Load:
    """Random commands in both databases, and clients that wait for elements."""

    def __init__(self, server, chance):
        self.chance = chance
        self.random = commands.RandomCommands(chance, FAMILIES, OF_ALL)
        self.clients = [server.client(), server.client()]  # by database
        self.clients[1].call("SELECT", 1)
        self.blocked = [BlockedClient(server) for _ in range(2)]
        self.clients[0].call("HSET", "h1", *range(300))
        dump = self.clients[0].call("DUMP", "h1")
        self.random.words["dump"] = lambda: dump

    def close(self):
        for client in [*self.clients, *(blocked.client for blocked in self.blocked)]:
            client.close()

    def run(self):
        for blocked in self.blocked:
            blocked.wait_for_elements(self.chance)
        for _ in range(PIPELINES_PER_ROUND):
            client = self.chance.choice(self.clients)
            if self.chance.random() < 0.03:
                client.call(*self.chance.choice(RARE))
            several = [self.random.transaction() for _ in range(TRANSACTIONS_PER_PIPELINE)]
            client.pipeline(list(itertools.chain(*several)))
        for blocked in self.blocked:
            blocked.settle(self.clients[0])


class Copies(unittest.TestCase):
    def setUp(self):
        print(f"KVORUM_SEED={SEED}", flush=True)
        self.chance = random.Random(SEED)

    def keep(self, writer, ports, is_versioned=True):
        """Runs random commands at one server. The copies move between the nodes at `ports`."""
        with contextlib.ExitStack() as stack:
            load = stack.enter_context(contextlib.closing(Load(writer, self.chance)))
            keepers = [
                stack.enter_context(
                    contextlib.closing(Keeper(self.chance.choice(ports), key, database))
                )
                for key in load.random.keys
                for database in (0, 1)
            ]
            for _ in range(ROUNDS):
                load.run()
                for keeper in keepers:
                    self.check(keeper, load.clients[keeper.database])
                    if self.chance.random() < 0.1:
                        keeper.move_to(self.chance.choice(ports))
            if is_versioned:
                self.count_reads(keepers, load.clients)

    def check(self, keeper, client):
        """What is due no longer exists for reads, but the copy has it until its event."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        wrong = "an event does not fit the copy"
        while time.monotonic() < deadline:
            try:
                keeper.reach(last_event(client, keeper.key))
            except LookupError:
                break
            want = read_value(client, keeper.key)
            if want == elements_of(keeper.copy):
                return
            wrong = f"the value is {want}"
        name = f"__watch__:{keeper.key}"
        latest = client.call("XREVRANGE", name, "+", "-", "COUNT", 40)
        events = "\n".join(map(str, reversed(latest)))
        self.fail(
            f"{events}\n{keeper.key} in database {keeper.database}: {wrong}, and the copy "
            f"{elements_of(keeper.copy)} after {keeper.copy.last}"
        )

    def count_reads(self, keepers, clients):
        """A copy reads once, and then only when an event does not contain the new value."""
        events = 0
        again = 0
        for keeper in keepers:
            events += clients[keeper.database].call("XLEN", f"__watch__:{keeper.key}")
            reads = keeper.copy.reads
            self.assertEqual(reads.pop("start"), 1)
            self.assertLessEqual(set(reads), REPLACING)
            again += sum(reads.values())
        print(f"{events} events, {again} reads after the first")
        self.assertGreater(again, 0)
        self.assertLess(again, events / 20)

    def test_equal_the_values_of_a_node(self):
        with harness.running("kvorum", *harness.VERSIONS) as server:
            self.keep(server, [server.port])

    def test_equal_the_values_of_a_node_whose_history_lacks_them(self):
        with harness.running("kvorum") as server:
            self.keep(server, [server.port], is_versioned=False)

    def test_equal_the_values_of_a_cluster_at_its_followers(self):
        with Cluster(3, harness.VERSIONS, proxied=False) as cluster:
            leader = cluster.wait_leader()
            self.keep(leader, [node.port for node in cluster.nodes if node is not leader])


class Tool(unittest.TestCase):
    """kvorum watch --copy"""

    def setUp(self):
        self.server = self.enterContext(harness.running("kvorum"))
        self.client = self.enterContext(self.server.client())

    def start(self, *options):
        tool = subprocess.Popen(
            [harness.binary(), "watch", "--nodes", f"127.0.0.1:{self.server.port}"]
            + ["--copy", *options],
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            preexec_fn=harness.die_with_parent,
        )
        self.addCleanup(tool.stdout.close)
        self.addCleanup(tool.wait)
        self.addCleanup(tool.kill)
        return tool

    def test_prints_a_value_again_when_it_has_changed(self):
        self.client.call("SELECT", 2)
        self.client.call("HSET", "users", "anna", "10.0.0.1")
        tool = self.start("--db", "2", "--json", "users")

        def printed():
            line = json.loads(tool.stdout.readline())
            self.assertEqual(line["key"], "users")
            return line["type"], line["value"]

        self.assertEqual(printed(), ("hash", {"anna": "10.0.0.1"}))
        self.client.pipeline(
            [["MULTI"], ["HDEL", "users", "anna"], ["HSET", "users", "bob", "1"], ["EXEC"]]
        )
        self.assertEqual(printed(), ("hash", {"bob": "1"}))
        self.client.call("DEL", "users")
        self.assertEqual(printed(), ("none", None))
        self.server.restart()
        with self.server.client() as client:
            client.call("SELECT", 2)
            client.call("ZADD", "users", 2, "b", "inf", "c", -1.5, "a")
        self.assertEqual(printed(), ("zset", [["a", "-1.5"], ["b", "2"], ["c", "inf"]]))

    def test_prints_lines_for_people(self):
        self.client.call("XADD", "log", "5-1", "level", "high", "text", "two words")
        tool = self.start("log")
        self.assertRegex(tool.stdout.readline(), rb"^\d+-\d+ stream log\n$")
        self.assertEqual(tool.stdout.readline(), b"    5-1  level  high  text  two words\n")


class Words(unittest.TestCase):
    def test_are_read_as_events_contain_them(self):
        text = rb'plain "two words" "" "\"\\\n\x00\xff" last'
        words = [b"plain", b"two words", b"", b'"\\\n\x00\xff', b"last"]
        self.assertEqual(split_words(text), words)


if __name__ == "__main__":
    unittest.main()
