#!/usr/bin/env python3
"""Results that follow from Redis' encodings, compared with a real server under random commands: the
order of compact collections, trims with ~, and ranges by name. With --peers, also what only Redis 8
or Valkey has. KVORUM_SEED=n sets the seed."""

import argparse
import os
import random
import sys

from tests.clients import harness
from tests.clients.current_commands_test import running_peer


def hashes(chance):
    for fields, length in (20, 64), (100, 40), (512, 3), (512, 64):
        yield "DEL", "h"
        for _ in range(25):
            for _ in range(fields // 8):
                yield "HSET", "h", chance.randrange(fields), "v" * chance.randint(0, length)
            yield "HDEL", "h", *chance.sample(range(fields), 3)
            yield "COPY", "h", "copy", "REPLACE"
            yield chance.choice([("HGETALL", "h"), ("HKEYS", "copy"), ("HSCAN", "h", 0)])
        yield "HSET", "h", "long", "v" * 65, 1, "changed"
        yield "HMGET", "h", "long", *range(fields)


def sets(chance, first, later):
    yield "DEL", "a", "b"
    for members in [first] * 12 + [later] * 12:
        key = chance.choice("aab")
        yield "SADD", key, *chance.sample(members, len(members) // 4)
        yield "SREM", key, *chance.sample(members, 2)
        yield "SMOVE", "a", "b", chance.choice(members)
        yield from [("SMEMBERS", key), ("SSCAN", key, 0, "COUNT", 3), ("SORT", key, "BY", "nosort")]
        yield from [("SINTER", "a", "b"), ("ZUNION", 1, key, "WITHSCORES")]
        yield chance.choice(["SUNIONSTORE", "SINTERSTORE"]), "c", "a", "b"
        yield "SMEMBERS", "c"


def integers(chance, count, bits):
    return [chance.randrange(-(1 << bits), 1 << bits) for _ in range(count)]


def sets_of_integers(chance):
    for count, bits in (12, 8), (128, 63), (512, 20):
        members = integers(chance, count, bits)
        yield from sets(chance, members, members)
        yield from [("SUNION", "a", "b"), ("SDIFF", "a", "b"), ("SRANDMEMBER", "a", 600)]


def sets_of_words(chance):
    for count, words in (8, 4), (30, 98), (120, 8):
        numbers = integers(chance, count, 63)
        yield from sets(chance, numbers, numbers + [f"{word:064}" for word in range(words)])


def ranges_by_name(chance):
    for count, ascending in [(5, False), (128, False), (3, True), (128, True), (700, True)] * 3:
        names = [f"{number:030}" for number in range(2 * count)]
        limits = [sign + name for sign in "[(" for name in names] + ["-", "+"] * (count // 2)
        yield "DEL", "z"
        for number in range(count):
            yield "ZADD", "z", number // 2 if ascending else chance.randrange(3), names[2 * number]
        if count <= 128:
            yield "ZSCAN", "z", 0
        for turn in range(30):
            ends = chance.choices(limits, k=2)
            for command in "ZRANGEBYLEX", "ZREVRANGEBYLEX", "ZLEXCOUNT":
                yield command, "z", *ends
            if ascending:
                yield "ZRANGESTORE", "y", "z", *ends, "BYLEX", "REV", "LIMIT", 1, 70
                yield "ZRANGE", "y", 0, -1
            if turn % 10 == 9:
                yield from [("ZREMRANGEBYLEX", "z", *ends), ("ZRANGE", "z", 0, -1)]


def capped_streams(chance):
    for length, kept in (3, 150), (60, 10), (300, 100), (1500, 20), (6000, 5):
        yield "DEL", "s"
        ids = []
        for number in range(1, 500):
            ids.append(f"{number * length}-{chance.randrange(3)}")
            fields = [chance.choice(["f", "f", "name"]), "v" * chance.randrange(length)]
            fields += ["n", chance.getrandbits(chance.randint(1, 64))] * chance.choice([1, 1, 0])
            yield "XADD", "s", "MAXLEN", "~", kept, ids[-1], *fields
            recent = chance.choice(ids[-kept:])
            if chance.random() < 0.15:
                yield "XDEL", "s", chance.choice([recent, ids[-1]])
            if chance.random() < 0.02:
                most = chance.randrange(kept)
                rules = ("MAXLEN", most), ("MINID", "~", recent), ("MAXLEN", "~", 0, "LIMIT", most)
                yield "XTRIM", "s", *chance.choice(rules)
            yield "XLEN", "s"
        yield "XRANGE", "s", "-", "+"


def lags(chance):
    yield "XGROUP", "CREATE", "s", "g", 0, "MKSTREAM", "ENTRIESREAD", 7
    for number in range(10, 1000):
        recent = number - chance.randrange(8)
        yield "XADD", "s", number, "f", "v"
        yield chance.choice(
            [
                ("XTRIM", "s", "MAXLEN", chance.randrange(8)),
                ("XDEL", "s", recent),
                ("XREADGROUP", "GROUP", "g", "c", "COUNT", 2, "NOACK", "STREAMS", "s", ">"),
                ("XGROUP", "SETID", "s", "g", recent),
                ("XGROUP", "SETID", "s", "g", "$", "ENTRIESREAD", 5000),
            ]
        )
        yield "XINFO", "GROUPS", "s"


def polygons(chance):
    def near(x, y):
        return str(x + chance.uniform(-3, 3)), str(y + chance.uniform(-3, 3))

    for center in (0, 0), (-120, 45), (150, -60):
        for member in range(200):
            yield "GEOADD", "g", *near(*center), member
        for corners in [3, 4, 7] * 10:
            polygon = [degrees for _ in range(corners) for degrees in near(*center)]
            option = chance.choice(["ASC", "WITHHASH"])
            yield "GEOSEARCH", "g", "BYPOLYGON", corners, *polygon, option


def compare(checks, peer, families, seed):
    with harness.running("kvorum") as kvorum, kvorum.client() as ours, peer.client() as theirs:
        for family in families:
            sent = [("FLUSHALL",), *family(random.Random(seed))]
            replies = enumerate(zip(sent, theirs.pipeline(sent), ours.pipeline(sent)))
            differences = [
                f"command {number}: {command}\nwant {want}\ngot  {got}"
                for number, (command, want, got) in replies
                if want != got
            ]
            checks.that(family.__name__, not differences, "".join(differences[:1]))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--peers", action="store_true")
    options = parser.parse_args()
    checks = harness.Checks()
    seed = int(os.environ.get("KVORUM_SEED") or 1)
    families = [hashes, sets_of_integers, ranges_by_name, capped_streams]
    if options.peers:
        for name, own in ("redis", lags), ("valkey", polygons):
            with running_peer(name) as peer:
                compare(checks, peer, [*families, sets_of_words, own], seed)
    else:
        harness.require_reference_redis()
        with harness.running("redis") as peer:
            compare(checks, peer, families, seed)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
