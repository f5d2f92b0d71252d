#!/usr/bin/env python3
"""`redis-cli --rdb`: redis-server loads the file and then answers like the node."""

import concurrent.futures
import shutil
import socket
import threading
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster
from tests.maintenance.node_case import WAIT_SECONDS, NodeCase

LIBRARY = "#!lua name=greetings\nredis.register_function('greet', function() return 7 end)"
QUESTIONS = [
    "DBSIZE",
    "GET string",
    "PEXPIRETIME string",
    "PEXPIRETIME list",
    "PFCOUNT counter",
    "LRANGE list 0 -1",
    "SORT set ALPHA",
    "HLEN hash",
    "HMGET hash " + " ".join(map(str, range(600))),
    "ZRANGE zset 0 -1 WITHSCORES",
    "XRANGE stream - +",
    "XINFO GROUPS stream",
    "XPENDING stream group",
    "XINFO GROUPS empty",
    "XREADGROUP GROUP group bob STREAMS stream 0",
    "FCALL greet 0",
]


def all_types(size):
    pairs = [word for number in range(size) for word in (number, f"value {number}")]
    return [
        ("SET", "string", b"\0\xff" * size, "EX", 100000),
        ("MSET", "", "empty key", b"\0db1234", "looks qualified"),
        ("PFADD", "counter", *pairs),
        ("RPUSH", "list", *pairs),
        ("EXPIRE", "list", 100000),
        ("SADD", "set", *pairs),
        ("HSET", "hash", *pairs),
        ("HEXPIRE", "hash", 100000, "FIELDS", 1, 0),
        ("HPERSIST", "hash", "FIELDS", 1, 0),
        ("ZADD", "zset", "-inf", "lowest", 0.5, "half", *pairs),
        *(("XADD", "stream", f"{n + 1}-1", n % 2, "v" * 2000) for n in range(size)),
        ("XGROUP", "CREATE", "stream", "group", 0),
        ("XREADGROUP", "GROUP", "group", "bob", "COUNT", 2, "STREAMS", "stream", ">"),
        ("XREADGROUP", "GROUP", "group", "alice", "COUNT", 300, "STREAMS", "stream", ">"),
        ("XDEL", "stream", "3-1"),
        ("XGROUP", "CREATE", "empty", "group", "$", "MKSTREAM"),
    ]


class Rdb(NodeCase):
    def download(self, *flags, kind="--rdb", port=None, status=0):
        self.file = self.node.folder / "dump.rdb"
        self.file.unlink(missing_ok=True)
        port = port or self.node.port
        return self.program("redis-cli", "-p", port, *flags, kind, self.file, status=status)

    def load(self):
        self.assertIn("Checksum OK", self.program("redis-check-rdb", self.file))
        flags = ("--appendonly", "no", "--dir", str(self.file.parent))
        redis = harness.running("redis", *flags, "--sanitize-dump-payload", "yes")
        return self.enterContext(self.enterContext(redis).client())

    def test_redis_loads_all_types_databases_and_functions(self):
        ours = self.enterContext(self.connect())
        writes = [*all_types(5), ("SELECT", 1), *all_types(600), ("SWAPDB", 1, 15)]
        replies = ours.pipeline([*writes, ("FUNCTION", "LOAD", LIBRARY)])
        self.assertEqual([r for r in replies if isinstance(r, harness.ReplyError)], [])
        self.download()
        theirs = self.load()
        for question in ["SELECT 0", *QUESTIONS, "SELECT 15", *QUESTIONS]:
            words = question.split()
            self.assertEqual(theirs.call(*words), ours.call(*words), question)
        self.download(kind="--functions-rdb")
        self.assertEqual(self.load().pipeline([("DBSIZE",), ("FCALL", "greet", 0)]), [0, 7])

    def test_deadlines_of_fields_need_the_newer_format(self):
        self.call("HSET", "hash", "a", 1, "b", 2, "c", 3)
        self.call("HEXPIRE", "hash", 100000, "FIELDS", 1, "b")
        self.call("HEXPIRE", "hash", 200000, "FIELDS", 1, "c")
        self.download()
        dumped = self.call("DUMP", "hash")
        expected = b"REDIS0012\xfe\0" + dumped[:1] + b"\4hash" + dumped[1:-10] + b"\xff"
        self.assertEqual(self.file.read_bytes()[:-8], expected)

    def test_a_follower_sends_one_state_with_all_acknowledged_writes(self):
        cluster = self.enterContext(Cluster(2, ["--reads.default-consistency", "eventual"]))
        leader, follower = cluster.wait_leader(), cluster.follower()
        keys, acknowledged, done = range(200), [0], threading.Event()

        def write():
            while not done.is_set():
                number = acknowledged[0] + 1
                words = [word for key in keys for word in (key, number)]
                leader.call("MSET", *words, timeout=WAIT_SECONDS)
                acknowledged[0] = number

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                before = harness.wait_until(lambda: acknowledged[0], "a write", WAIT_SECONDS)
                self.download(port=follower.port)
            finally:
                done.set()
            writer.result()
        (value,) = set(self.load().call("MGET", *keys))
        self.assertGreaterEqual(int(value), before)
        leader.kill()
        follower.call("CONFIG", "SET", "server.request_timeout_ms", 200, timeout=WAIT_SECONDS)
        self.assertRegex(self.download(port=follower.port, status=1), "CLUSTERDOWN|TRYAGAIN")

    def stalled_reader(self):
        client = self.connect()
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.call("REPLCONF", "rdb-only", 1)
        client.send("SYNC")
        self.assertRegex(next(line for line in client.input if line != b"\n"), rb"^\$\d+")
        return client

    def test_a_stalled_reader_blocks_neither_backups_nor_the_shutdown(self):
        for key in range(2):
            self.call("SETRANGE", key, 4_000_000, "x")
        with self.stalled_reader():
            self.call("RAFT", "BACKUP", "meanwhile")
        with self.stalled_reader():
            self.assertEqual(self.node.stop(), 0)

    def test_replicas_restricted_users_and_a_full_disk_are_refused(self):
        for command in (["PSYNC", "?", -1], ["SYNC"], ["REPLCONF", "listening-port", 1]):
            self.assertRaisesRegex(harness.ReplyError, "does not replicate", self.call, *command)
        login = ("--user", "copier", "--pass", "secret")
        self.call("ACL", "SETUSER", "copier", "on", ">secret", "+sync", "+replconf", "~a*", "%W~*")
        self.assertIn("NOPERM", self.download(*login, status=1))
        self.call("ACL", "SETUSER", "copier", "resetkeys", "%R~*")
        self.download(*login)
        self.assertEqual(self.load().call("DBSIZE"), 0)
        if shutil.disk_usage(self.data).free > 1 << 40:
            harness.skip("the disk is too large to look full")
        self.call("CONFIG", "SET", "storage.min_free_bytes", 1 << 40)
        harness.wait_until(lambda: b"aof_last_write_status:err" in self.call("INFO"), "a full disk")
        self.assertIn("no room", self.download(status=1))


if __name__ == "__main__":
    harness.require_program("redis-server")
    unittest.main()
