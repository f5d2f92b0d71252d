#!/usr/bin/python3
"""EXEC fails after exactly those changes of watched keys after which it fails in Redis."""

import random
import unittest

from tests.clients import harness

KEYS = "abc"
WRITES = """SET K v; SET K v NX; DEL K; DEL K K; GETDEL K; RPUSH K v; LPOP K; SADD K v; SPOP K;
    HSET K f v; HDEL K f; EXPIRE K -1; RENAME K K; COPY K K; MOVE K D; FLUSHDB; FLUSHALL;
    SWAPDB 0 1; SELECT D; SELECT D"""
TRANSACTIONS = (("MULTI",), ("PING",), ("EXEC",)), (("MULTI",), ("DEL", "z"), ("EXEC",))


def random_write(chance):
    choices = {"K": KEYS, "D": "01"}
    words = chance.choice(WRITES.split(";")).split()
    return [chance.choice(choices[word]) if word in choices else word for word in words]


def scenes(seed):
    chance = random.Random(seed)
    for _ in range(harness.sized(1000, 20_000)):
        watch = [("SELECT", chance.choice("01")), ("WATCH", chance.choice(KEYS))]
        writes = [random_write(chance) for _ in range(chance.randint(1, 6))]
        yield watch, writes, chance.choice(TRANSACTIONS)


def play(watcher, writer, scene):
    watch, writes, transaction = scene
    watcher.pipeline(watch)
    writer.pipeline(writes)
    return watcher.pipeline(transaction)[-1]


class WatchedKeys(unittest.TestCase):
    def test_random_changes_end_transactions_as_in_redis(self):
        harness.require_program("redis-server")
        with harness.running("redis", "--appendonly", "no") as redis:
            with harness.running("kvorum") as node:
                pairs = [
                    [self.enterContext(server.client()) for _ in range(2)]
                    for server in (redis, node)
                ]
                outcomes = set()
                for scene in scenes(1):
                    expected, found = (play(*pair, scene) for pair in pairs)
                    self.assertEqual(found, expected, scene)
                    outcomes.add(expected is None)
                self.assertEqual(outcomes, {False, True})

    def test_a_long_watch_is_exact_however_many_other_keys_come_and_go(self):
        names = [f"other:{number}" for number in range(5000)]
        churn = [("MSET", *(word for name in names for word in (name, 1))), ("DEL", *names)]
        for options in ((), ("--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru")):
            with harness.running("kvorum", *options) as node:
                writer, *watchers = (self.enterContext(node.client()) for _ in range(5))
                for watcher, key in zip(watchers, ("untouched", "early", "late", "long")):
                    watcher.call("WATCH", key)
                writer.pipeline([("SET", "early", 1), ("DEL", "early"), ("SET", "long", 1)])
                for _ in range(40):
                    writer.pipeline(churn)
                writer.pipeline([("SET", "late", 1), ("DEL", "late", "long")])
                replies = [watcher.pipeline(TRANSACTIONS[1])[-1] for watcher in watchers]
                self.assertEqual(replies, [[0], None, None, None])


if __name__ == "__main__":
    unittest.main()
