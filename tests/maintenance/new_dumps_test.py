#!/usr/bin/env python3
"""Exchanging data with Redis 8.8 and Valkey 9.1. `Recorded` needs neither of them. `Peers` runs the
servers at $KVORUM_REDIS8 and $KVORUM_VALKEY."""

import os
import unittest

from tests.clients import harness
from tests.maintenance.node_case import NodeCase
from tests.maintenance.rdb_test import LIBRARY, QUESTIONS, all_types

DEADLINE = 4_000_000_000_000
STRINGS = ["0001760e00e35316cd4a0b9ebf", "00017650005e220723876aed3a"]
REDIS_HASH = (
    "1900409452a30300001d1d00000006008161020201f400409452a30300000981620201010001ff0e0056477bec9ded"
    "1627"
)
# The field b expires later than Redis allows.
VALKEY_HASH = "16020162c0010030d53b0a5a00000161c00200409452a303000050002c20421cd7d0bbd1"
STREAM_WITH_PRODUCER = (
    "1b0110000001a2b74d26ec00000000000000001d1d0000000a0001010001010181610200010201000100018162"
    "020401ff0181000001a2b74d26ec0081000001a2b74d26ec00000001004064406401017001017881000001a2b7"
    "4d26ec0001000e002a991223fedb78e8"
)
STREAM_AFTER_XNACK = (
    "1b01100000000000000001000000000000000128280000000f00020100010101816102000102010001000181620204"
    "010201010100018162020401ff02020101010000020101670201020200000000000000010000000000000001000000"
    "0000000000817fffffffffffffff00000000000000020000000000000001000000000000000001010163eb264db7a2"
    "010000eb264db7a2010000000200000000000000020000000000000001000000000000000100000000000000014064"
    "40640000000e000fb6ebee0a8299f8"
)
ARRAY = "1c0100000301780e00ad568e0397628e9c"
VECTOR_SET = (
    "0781bde72da2bb1eb40002010201025001020005016505017f0206020102800100000002000220020002813f800000"
    "3f800000000e006ab303acef69c72a"
)


class Recorded(NodeCase):
    def restore(self, payload):
        self.call("RESTORE", "k", 0, bytes.fromhex(payload), "REPLACE")

    def test_strings(self):
        for payload in STRINGS:
            self.restore(payload)
            self.assertEqual(self.call("GETDEL", "k"), b"v")

    def test_expiring_fields(self):
        for payload, second in (REDIS_HASH, -1), (VALKEY_HASH, 2**46 - 1):
            self.restore(payload)
            self.assertEqual(self.call("HMGET", "k", "a", "b"), [b"2", b"1"])
            deadlines = self.call("HPEXPIRETIME", "k", "FIELDS", 2, "a", "b")
            self.assertEqual(deadlines, [DEADLINE, second])

    def test_a_stream_with_a_producer(self):
        self.restore(STREAM_WITH_PRODUCER)
        self.assertEqual(self.call("XRANGE", "k", "-", "+"), [[b"1798371616492-0", [b"a", b"b"]]])

    def test_released_entries_stay_pending(self):
        self.restore(STREAM_AFTER_XNACK)
        pending = self.call("XPENDING", "k", "g", "-", "+", 9)
        found = [(entry, owner, deliveries) for entry, owner, _, deliveries in pending]
        self.assertEqual(found, [(b"1-1", b"", 2**63 - 1), (b"2-1", b"", 1)])

    def test_missing_types_are_named(self):
        for payload, name in (ARRAY, "array"), (VECTOR_SET, "vectorset"):
            with self.assertRaisesRegex(harness.ReplyError, f"does not have the type {name}$"):
                self.restore(payload)

    def test_a_hash_that_is_small_in_redis_keeps_its_order(self):
        fields = [b"%064d" % (number * 37 % 256) for number in range(256)]
        with harness.running("redis") as redis, redis.client() as client:
            client.call("HSET", "k", *fields)
            self.restore(client.call("DUMP", "k").hex())
        self.assertEqual(self.call("HGETALL", "k"), fields)
        self.call("HPEXPIRE", "k", 1, "FIELDS", 1, fields[0])
        harness.wait_until(lambda: self.call("HLEN", "k") == 127, "the field has expired")
        self.assertCountEqual(self.call("HGETALL", "k"), fields[2:])

    def test_the_file_for_valkey(self):
        self.restore(REDIS_HASH)
        self.call("CONFIG", "SET", "node.rdb_format", "valkey")
        file = self.node.folder / "dump.rdb"
        self.program("redis-cli", "-p", self.node.port, "--rdb", file)
        fields = b"\1a\x012" + DEADLINE.to_bytes(8, "little") + b"\1b\x011" + b"\xff" * 8
        self.assertEqual(file.read_bytes()[:-8], b"VALKEY080\xfe\0\x16\1k\2" + fields + b"\xff")


class Peer(harness.Server):
    def __init__(self, program, arguments):
        super().__init__("redis", ["--appendonly", "no", *arguments])
        self.program = program

    def command(self):
        return [self.program, *super().command()[1:]]


class Peers(NodeCase):
    def start(self, variable, *arguments):
        if not os.environ.get(variable):
            harness.skip(f"{variable} is not set")
        peer = Peer(os.environ[variable], arguments)
        self.addCleanup(peer.close)
        return self.enterContext(peer.start().client())

    def answers(self, client):
        questions = [*QUESTIONS, "SORT integers", "HPEXPIRETIME expiring FIELDS 3 0 2 4"]
        # MIGRATE sends times to live, which moves the deadlines of keys.
        questions = [each for each in questions if not each.startswith("PEXPIRETIME")]
        asked = ["SELECT 0", *questions, "SELECT 1", *questions]
        return [(each, client.call(*each.split())) for each in asked]

    def there_and_back(self, variable, rdb_format):
        source, ours = self.start(variable), self.enterContext(self.connect())
        for database, size in enumerate((6, 1200)):
            for command in [("SELECT", database), *all_types(size)]:
                source.call(*command)
            source.call("SADD", "integers", *range(size))
            source.call("HSET", "expiring", *range(size))
            source.call("HPEXPIREAT", "expiring", DEADLINE, "FIELDS", 1, 2)
            source.call("HPEXPIREAT", "expiring", DEADLINE + 7, "FIELDS", 1, 4)
            target = ("127.0.0.1", self.node.port, "", database, 60000)
            source.call("MIGRATE", *target, "COPY", "KEYS", *source.call("KEYS", "*"))
        source.call("FUNCTION", "LOAD", LIBRARY)
        ours.call("FUNCTION", "RESTORE", source.call("FUNCTION", "DUMP"))
        ours.call("CONFIG", "SET", "node.rdb_format", rdb_format)
        self.program("redis-cli", "-p", self.node.port, "--rdb", self.node.folder / "dump.rdb")
        for copy in ours, self.start(variable, "--dir", str(self.node.folder)):
            for found, expected in zip(self.answers(copy), self.answers(source)):
                self.assertEqual(found, expected)

    def test_redis(self):
        self.there_and_back("KVORUM_REDIS8", "redis")

    def test_valkey(self):
        self.there_and_back("KVORUM_VALKEY", "valkey")


if __name__ == "__main__":
    unittest.main()
