#!/usr/bin/env python3
"""What fits a limit in Redis fits it here: no shape of data counts for more than it takes there."""

import unittest

from tests.clients import harness
from tests.cluster.eviction import caches


def pairs(count, first, second):
    return [word for at in range(count) for word in (first(at), second(at))]


def entries(count, fields):
    return [("XADD", f"{1700000000000 + at}-0", *fields(at)) for at in range(count)]


def field(at):
    return f"field:{at}"


# The number of keys, and the commands that make one of them.
SHAPES = {
    "counter": (1000, [("SET", 12345678901234)]),
    "short string": (1000, [("SET", "value")]),
    "session": (1000, [("SET", "x" * 44, "EX", 3600)]),
    "page": (100, [("SET", "x" * 4090)]),
    "large string": (1, [("SET", "x" * ((2 << 20) - 16))]),
    "bitmap": (20, [("SETBIT", 100_000, 1)]),
    "sparse HyperLogLog": (50, [("PFADD", *range(100))]),
    "dense HyperLogLog": (5, [("PFADD", *range(5000))]),
    "small integers": (50, [("SADD", *range(100, 10_100, 100))]),
    "largest intset": (10, [("SADD", *range(10**8, 10**8 + 512))]),
    "many integers": (1, [("SADD", *range(5000))]),
    "tags": (100, [("SADD", "red", "green", "blue")]),
    "row": (100, [("HSET", "name", "Ann", "age", 42, "city", "Oslo")]),
    "counters": (10, [("HSET", *pairs(512, int, lambda at: at % 100))]),
    "bucket": (5, [("HSET", *pairs(1000, field, lambda at: 10**9 + at))]),
    "large hash": (1, [("HSET", *pairs(3000, field, lambda at: "x" * 100))]),
    "ranking": (30, [("ZADD", *pairs(128, int, int))]),
    "halves": (30, [("ZADD", *pairs(100, lambda at: at % 10 + 0.5, field))]),
    "time line": (1, [("ZADD", *pairs(3000, lambda at: 1700000000000 + at, int))]),
    "places": (30, [("GEOADD", *(word for at in range(50) for word in (at, at, at)))]),
    "recent ids": (50, [("RPUSH", *range(10**9, 10**9 + 100))]),
    "letters": (1, [("RPUSH", *"abcdefghij" * 2000)]),
    "queue": (2, [("RPUSH", *["x" * 200] * 500)]),
    "readings": (2, entries(500, lambda at: ("temperature", at % 40, "humidity", 50))),
    "mixed entries": (2, entries(500, lambda at: (f"a long name of a field {at % 2}", at))),
    "pending": (
        2,
        [
            *entries(300, lambda at: ("job", at)),
            ("XGROUP CREATE", "workers", 0),
            ("XREADGROUP GROUP workers first STREAMS", ">"),
        ],
    ),
}


def fill(client, keys, commands):
    batch = [(*name.split(), key, *rest) for key in keys for name, *rest in commands]
    caches.succeed(client, batch)


class Sizes(caches.Case):
    def test_no_shape_counts_for_more_than_it_takes_in_redis(self):
        # Operators raise this limit to keep hashes such as the bucket compact.
        options = ["--hash-max-listpack-entries", "1000"]
        redis = self.connect(self.enterContext(harness.running("redis", *options)))
        client = self.connect(self.start("--cache.databases", "1:allkeys-lru:1gb"))
        for shape, (count, commands) in SHAPES.items():
            with self.subTest(shape):
                keys = caches.names("key", count)
                for each in (client, redis):
                    each.call("FLUSHALL")
                    fill(each, keys, commands)
                usages = (("MEMORY", "USAGE", key, "SAMPLES", 0) for key in keys)
                taken = sum(caches.succeed(redis, usages))
                counted = caches.pools(client)["db1"]["bytes"]
                self.assertLessEqual(counted, taken)
                self.assertGreater(counted, taken / 32)


if __name__ == "__main__":
    unittest.main()
