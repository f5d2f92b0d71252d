#!/usr/bin/env python3
"""More than 16 databases: Redis' replies, faults, users, and the ways in and out."""

import random
import re
import subprocess
import unittest

from tests.clients import harness
from tests.clients.same_folder import Server
from tests.cluster.nodes import SMALL, Cluster
from tests.cluster.upgrade_test import refusal

COUNT = 300
MANY = ["--databases", str(COUNT)]
EXISTING = [0, 1, 15, 16, 17, 255, 256, COUNT - 1]
# Each byte of a database's number takes every value.
OF_ALL_BYTES = sorted({byte << shift for byte in range(256) for shift in (0, 8)})
OUT_OF_RANGE = "DB index is out of range"
SELECT_AND_COUNT = (
    "local selected = redis.pcall('select', ARGV[1]) "
    "if selected.err then return selected.err end return redis.call('incr', 'counter')"
)


def random_commands(chance, count):
    def database():
        return chance.choice([*EXISTING, COUNT, -1])

    def key():
        return f"key{chance.randrange(6)}"

    kinds = {
        lambda: ("SELECT", database()): 15,
        lambda: ("SET", key(), chance.random()): 15,
        # Too large to be removed at once by a flush.
        lambda: ("SADD", key(), *range(300)): 5,
        lambda: ("EXPIRE", key(), 10**6): 5,
        lambda: ("TYPE", key()): 10,
        lambda: ("DBSIZE",): 5,
        lambda: ("MOVE", key(), database()): 10,
        lambda: ("COPY", key(), key(), "DB", database(), "REPLACE"): 10,
        lambda: ("SWAPDB", database(), database()): 5,
        lambda: ("EVAL", SELECT_AND_COUNT, 0, database()): 5,
        lambda: ("FLUSHDB",): 2,
        lambda: ("FLUSHALL",): 0.3,
    }
    return [draw() for draw in chance.choices(list(kinds), list(kinds.values()), k=count)]


def replies(server, commands):
    with harness.Client(server.port) as client:
        return [str(reply) for reply in client.pipeline(commands)]


def keyspace(server):
    with harness.Client(server.port) as client:
        client.call("DBSIZE")  # INFO does not wait for the newest state
        return re.findall(rb"db\d+:keys=\d+,expires=\d+", client.call("INFO", "keyspace"))


def fill(server, databases):
    replies(server, [each for db in databases for each in (("SELECT", db), ("SET", "key", db))])


def values(server, databases):
    return replies(server, [each for db in databases for each in (("SELECT", db), ("GET", "key"))])


def nodes(server):
    return "--nodes", f"127.0.0.1:{server.port}"


def run_kvorum(*arguments):
    command = [harness.binary(), *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=120)


class Replies(unittest.TestCase):
    def test_a_follower_answers_as_redis_does_through_kills_and_a_new_member(self):
        harness.require_reference_redis()
        chance = random.Random(1)
        with harness.running("redis", *MANY) as redis, Cluster(3, [*SMALL, *MANY]) as cluster:
            for _ in range(3):
                commands = random_commands(chance, harness.sized(1000, 20_000))
                follower = cluster.follower()
                answers = zip(commands, replies(follower, commands), replies(redis, commands))
                for command, got, wanted in answers:
                    self.assertEqual(got, wanted, command[:5])
                cluster.wait_leader().kill()
                cluster.restore()
                self.assertEqual(keyspace(cluster.follower()), keyspace(redis))
            cluster.join()
            cluster.wait_members(4, learners=1)
            self.assertEqual(cluster.differences(), [])
            cluster.wait_leader().call("RAFT", "CHECK", timeout=30)

    def test_the_node_that_takes_a_write_decides_which_databases_it_can_name(self):
        with Cluster(2, [*SMALL, *MANY]) as cluster:
            few = cluster.join(arguments=[*SMALL, "--databases", "4"])
            cluster.wait_voters(3)
            cluster.nodes[0].call("MSET", "a", 1, "b", 2)
            self.assertEqual(cluster.nodes[0].call("MOVE", "a", 200), 1)
            commands = [("MOVE", "b", 4), ("SWAPDB", 0, 4), ("EVAL", SELECT_AND_COUNT, 0, 4)]
            for reply in replies(few, [*commands, ("SELECT", 4)]):
                self.assertIn(OUT_OF_RANGE, reply)
            self.assertEqual(keyspace(few), [b"db0:keys=1,expires=0", b"db200:keys=1,expires=0"])
            few.call("FLUSHALL")
            self.assertEqual(keyspace(cluster.nodes[0]), [])

    def test_changes_are_delivered_with_their_database(self):
        with harness.running("kvorum", *MANY, "--notify-keyspace-events", "E$") as server:
            watching, notified = (self.enterContext(server.client()) for _ in range(2))
            watching.pipeline([("SELECT", 256), ("SUBSCRIBE", "__watch__:key")])
            notified.call("SUBSCRIBE", "__keyevent@256__:set")
            fill(server, [0, 255, 256])
            self.assertIn("256", str(watching.message()))
            self.assertEqual(notified.message()[-1], b"key")
            history = replies(server, [("SELECT", 256), ("XRANGE", "__watch__:*", "-", "+")])[1]
            self.assertEqual((history.count("'set'"), history.count("'256'")), (1, 1), history)

    def test_watches_and_histories_select_the_same_keys_in_every_database(self):
        selections = {
            "a/*": [b"a/1", b"a/22"],
            "a/?": [b"a/1"],
            "a/22": [b"a/22"],
            "[a/2,b)": [b"a/22"],
        }
        writes = [("SET", key, 1) for key in ("b/a/1", "b/a/22", "a/1", "a/22", "end")]
        with harness.running("kvorum", "--databases", "65536") as server:
            writer = self.enterContext(server.client())
            for database in OF_ALL_BYTES:
                with server.client() as watching:
                    watching.pipeline([("SELECT", database), ("SUBSCRIBE", "__watch__:end")])
                    watching.pipeline([("PSUBSCRIBE", f"__watch__:{each}") for each in selections])
                    writer.pipeline([("SELECT", database), *writes])
                    watched = {each: [] for each in selections}
                    while (message := watching.message())[0] == b"pmessage":
                        selection, key = (name.removeprefix(b"__watch__:") for name in message[1:3])
                        watched[selection.decode()].append(key)
                self.assertEqual(watched, selections, database)
                lengths = writer.pipeline([("XLEN", f"__watch__:{each}") for each in selections])
                self.assertEqual(lengths, [len(keys) for keys in selections.values()], database)

    def test_monitor_follows_a_select_in_a_transaction(self):
        harness.require_reference_redis()
        commands = [("SELECT", 20), ("MULTI",), ("GET", "a"), ("SELECT", COUNT), ("SELECT", 30)]
        commands += [("SET", "a", 1), ("EXEC",)]
        shown = []
        for kind in ("redis", "kvorum"):
            with harness.running(kind, *MANY) as server, server.client() as monitor:
                monitor.call("MONITOR")
                replies(server, commands)
                lines = [monitor.reply() for _ in commands]
                shown.append([re.sub(r"^\S+ \[(\d+) \S+", r"\1", line) for line in lines])
        self.assertEqual(*shown)

    def test_a_node_warns_of_keys_that_it_cannot_select(self):
        with harness.running("kvorum", *MANY) as server:
            fill(server, [200])
            server.arguments = []
            self.assertIn("raise server.databases to 201", server.restart().whole_log())

    def test_rules_for_the_first_sixteen_do_not_reach_further(self):
        with harness.running("kvorum", *MANY) as server, server.client() as anna:
            allowed = ",".join(map(str, [*range(16), 200]))
            anna.call("ACL", "SETUSER", "anna", "on", ">pw", "~*", "&*", "+@all", f"db={allowed}")
            anna.call("CONFIG", "SET", "notify-keyspace-events", "E$")
            anna.call("AUTH", "anna", "pw")
            for command in (("SELECT", 16), ("MOVE", "key", 16), ("SWAPDB", 0, 16), ("FLUSHALL",)):
                self.assertIn("NOPERM", refusal(anna, *command))
            self.assertIn("NOPERM", refusal(anna, "SYNC"))
            self.assertIn(b"permissions", anna.call("EVAL", SELECT_AND_COUNT, 0, 16))
            self.assertIn(OUT_OF_RANGE, refusal(anna, "SELECT", COUNT))
            anna.call("PSUBSCRIBE", "__keyevent@*")
            fill(server, [16, 199, 200])
            self.assertEqual(anna.message()[2], b"__keyevent@200__:set")

    def test_rules_cover_all_sixteen_that_commands_can_name_at_an_old_level(self):
        with harness.running("kvorum", "--databases", "4") as server, server.client() as client:
            client.call("ACL", "SETUSER", "default", "db=0")
            self.assertIn("NOPERM", refusal(client, "SWAPDB", 0, 8))


class Moving(unittest.TestCase):
    def test_the_files_of_redis_are_loaded_and_redis_loads_an_export(self):
        databases = [*EXISTING, 65_535]
        for options in (["--save", 60, 1], ["--appendonly", "yes"]):
            with Server("--databases", 65_536, *options) as server:
                fill(server.start(), databases)
                server.call("SWAPDB", 1, 40_000)
                expected = keyspace(server), values(server, databases)
                server.end_redis().start()
                self.assertEqual((keyspace(server), values(server, databases)), expected)
                with Server("--databases", 65_536) as back:
                    export = ["redis-cli", "-p", str(server.port), "--rdb", back.dir / "dump.rdb"]
                    subprocess.run(export, check=True, capture_output=True, timeout=60)
                    self.assertEqual((keyspace(back.start()), values(back, databases)), expected)

    def test_an_import_copies_and_compares_them_or_says_what_to_raise(self):
        harness.require_program("redis-server")
        with harness.running("redis", *MANY, "--repl-diskless-sync-delay", "0") as redis:
            fill(redis, EXISTING)
            source = f"redis://127.0.0.1:{redis.port}"
            with harness.running("kvorum") as target:
                done = run_kvorum("import", source, "--once", *nodes(target))
                self.assertEqual(done.returncode, 1)
                self.assertIn("raise server.databases", done.stderr)
            with harness.running("kvorum", *MANY) as target:
                done = run_kvorum("import", source, "--once", *nodes(target))
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertEqual(values(target, EXISTING), values(redis, EXISTING))
                fill(target, [100])
                done = run_kvorum("import", source, "--repair", *nodes(target))
                self.assertEqual(done.returncode, 1)
                self.assertIn("database 100 has the key", done.stderr)
                replies(target, [("SELECT", 100), ("FLUSHDB",)])
                replies(target, [("SELECT", EXISTING[-1]), ("SET", "stray", 1)])
                done = run_kvorum("import", source, "--repair", *nodes(target))
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertEqual(keyspace(target), keyspace(redis))

    def test_an_import_uses_the_databases_that_its_user_can_select(self):
        harness.require_program("redis-server")
        with (
            harness.running("redis", *MANY, "--repl-diskless-sync-delay", "0") as redis,
            harness.running("kvorum", *MANY) as target,
        ):
            replies(target, [("ACL", "SETUSER", "default", "db=0,200")])
            command = ("import", f"redis://127.0.0.1:{redis.port}", "--once", *nodes(target))
            fill(redis, [0, 100, 200])
            self.assertIn("database 100; allow the user", run_kvorum(*command).stderr)
            replies(redis, [("SELECT", 100), ("FLUSHDB",)])
            done = run_kvorum(*command)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(keyspace(target), keyspace(redis))


if __name__ == "__main__":
    unittest.main()
