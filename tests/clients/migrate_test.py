#!/usr/bin/env python3
"""MIGRATE between kvorum and a real redis-server, in both directions, with all types of values; and
what happens if the target refuses, is silent, or a key changes meanwhile."""

import socket
import sys
import time

from tests.clients import harness

# What fills a key, and how to read all of it. "%d" stands for the numbers of its elements.
TYPES = {
    "string": (["SET", "{key}", "text"], [["GET", "{key}"]]),
    "hash": (["HSET", "{key}", "f%d", "v%d"], [["HLEN", "{key}"], ["HGET", "{key}", "f7"]]),
    "set": (["SADD", "{key}", "m%d"], [["SCARD", "{key}"], ["SISMEMBER", "{key}", "m7"]]),
    "integers": (["SADD", "{key}", "%d"], [["SCARD", "{key}"], ["SISMEMBER", "{key}", "7"]]),
    "zset": (["ZADD", "{key}", "%d.5", "m%d"], [["ZRANGE", "{key}", "0", "-1", "WITHSCORES"]]),
    "list": (["RPUSH", "{key}", "element %d"], [["LRANGE", "{key}", "0", "-1"]]),
    "stream": (
        ["XADD", "{key}", "%d-1", "f", "v%d"],
        [["XRANGE", "{key}", "-", "+"], ["XPENDING", "{key}", "g"], ["XINFO", "GROUPS", "{key}"]],
    ),
}
SIZES = {"small": 9, "large": 1000}


def keys():
    return [f"{kind}:{size}" for kind in TYPES for size in SIZES]


def fill(client):
    for kind, (add, _) in TYPES.items():
        for size, elements in SIZES.items():
            key = f"{kind}:{size}"
            client.pipeline(
                [
                    [word.format(key=key).replace("%d", str(i)) for word in add]
                    for i in range(1, elements + 1)
                ]
            )
            if kind == "stream":
                client.call("XGROUP", "CREATE", key, "g", "0")
                client.call("XREADGROUP", "GROUP", "g", "anna", "COUNT", "5", "STREAMS", key, ">")
                client.call("XACK", key, "g", "2-1")


def content(client, key):
    _, reads = TYPES[key.split(":")[0]]
    return [client.call(*(word.format(key=key) for word in read)) for read in reads]


def migrate(source, target, key, *options, database=0, timeout=5000):
    return source.call("MIGRATE", "127.0.0.1", target, key, database, timeout, *options)


def move_everything(checks, name, source, target):
    """One key at a time, then all at once to another database."""
    with source.client() as here, target.client() as there:
        fill(here)
        for key in keys():
            before = content(here, key)
            here.call("PEXPIRE", key, "100000")
            checks.equal(f"{name}: {key} is moved", migrate(here, target.port, key), "OK")
            checks.equal(f"{name}: {key} is gone here", here.call("EXISTS", key), 0)
            checks.equal(f"{name}: {key} is equal there", content(there, key), before)
            left = there.call("PTTL", key)
            checks.that(f"{name}: {key} keeps its time to live", 50000 < left <= 100000, left)
        fill(here)
        options = ["COPY", "REPLACE", "KEYS", "none", *keys()]
        checks.equal(
            f"{name}: all are copied", migrate(here, target.port, "", *options, database=3), "OK"
        )
        there.call("SELECT", "3")
        for key in keys():
            checks.equal(f"{name}: {key} is copied", content(there, key), content(here, key))
        here.call("FLUSHALL")
        there.call("FLUSHALL")


def refusals(checks, server, target):
    with server.client() as here, target.client() as there:
        checks.equal("no such key", migrate(here, target.port, "none"), "NOKEY")
        here.call("MSET", "a", "1", "b", "2")
        there.call("SET", "a", "old")
        error = "ERR Target instance replied with error: BUSYKEY"
        checks.raises(
            "the target has one of the keys",
            harness.ReplyError,
            lambda: migrate(here, target.port, "", "KEYS", "a", "b"),
            error,
        )
        checks.equal("that one stays", here.call("MGET", "a", "b"), [b"1", None])
        checks.equal("the other one is moved", there.call("MGET", "a", "b"), [b"old", b"2"])
        checks.equal("REPLACE", migrate(here, target.port, "a", "REPLACE"), "OK")
        checks.equal("its value is replaced", there.call("GET", "a"), b"1")

        here.call("SET", "a", "1")
        checks.raises(
            "a database that the target lacks",
            harness.ReplyError,
            lambda: migrate(here, target.port, "a", "REPLACE", database=999),
            "ERR Target instance replied with error: ERR DB index is out of range",
        )
        there.call("CONFIG", "SET", "requirepass", "secret")
        for options, refused in (
            ([], "NOAUTH"),
            (["AUTH", "wrong"], "WRONGPASS"),
            (["AUTH2", "default", "wrong"], "WRONGPASS"),
        ):
            checks.raises(
                f"a target with a password: {options}",
                harness.ReplyError,
                lambda: migrate(here, target.port, "a", "REPLACE", *options),
                refused,
            )
        checks.equal("nothing was removed", here.call("GET", "a"), b"1")
        checks.equal("AUTH", migrate(here, target.port, "a", "REPLACE", "AUTH", "secret"), "OK")
        here.call("SET", "a", "2")
        options = ["REPLACE", "AUTH2", "default", "secret", "KEYS", "a"]
        checks.equal("AUTH2", migrate(here, target.port, "", *options), "OK")
        there.call("CONFIG", "SET", "requirepass", "")
        there.call("FLUSHALL")

        for words, error in (
            (["h", "1", "k", "x", "1"], "ERR value is not an integer or out of range"),
            (["h", "1", "k", "0", "1", "WHAT"], "ERR syntax error"),
            (["h", "1", "k", "0", "1", "AUTH"], "ERR syntax error"),
            (["h", "1", "k", "0", "1", "KEYS", "a"], "must be set to the empty string"),
        ):
            checks.raises(
                f"MIGRATE {' '.join(words)}",
                harness.ReplyError,
                lambda: here.call("MIGRATE", *words),
                error,
            )


class FakeTarget:
    """A target that answers when the test wants it to."""

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.connection = None

    def receive(self, word):
        """Waits for a request that contains `word`."""
        if self.connection is None:
            self.listener.settimeout(10)
            self.connection, _ = self.listener.accept()
            self.connection.settimeout(10)
        received = b""
        while word not in received:
            data = self.connection.recv(65536)
            if not data:
                raise ConnectionError("MIGRATE has closed the connection")
            received += data

    def answer(self, text):
        self.connection.sendall(text)

    def close(self):
        if self.connection is not None:
            self.connection.close()
        self.listener.close()


def interruptions(checks, server):
    with server.client() as here, server.client() as other:
        error = harness.ReplyError
        port = harness.free_port()
        here.call("SET", "k", "1")
        checks.raises("nobody listens", error, lambda: migrate(here, port, "k"), "IOERR")

        target = FakeTarget()
        began = time.monotonic()
        here.send("MIGRATE", "127.0.0.1", target.port, "k", "0", "700")
        target.receive(b"SELECT")
        checks.contains("a silent target", str(here.reply()), "IOERR")
        checks.that("after the timeout", time.monotonic() - began > 0.6)
        target.close()

        target = FakeTarget()
        here.send("MIGRATE", "127.0.0.1", target.port, "k", "0", "600000")
        target.receive(b"SELECT")
        checks.equal("others are served meanwhile", other.call("GET", "k"), b"1")
        target.answer(b"+OK\r\n")
        target.receive(b"RESTORE")
        target.close()
        checks.contains("a target that leaves before it answers", str(here.reply()), "IOERR")
        checks.equal("has removed nothing", other.call("GET", "k"), b"1")

        target = FakeTarget()
        other.call("SET", "unchanged", "1")
        here.send("MIGRATE", "127.0.0.1", target.port, "", "0", "5000", "KEYS", "k", "unchanged")
        target.receive(b"SELECT")
        target.answer(b"+OK\r\n")
        target.receive(b"unchanged")
        other.call("SET", "k", "2")
        target.answer(b"+OK\r\n+OK\r\n")
        checks.contains("a key that changes meanwhile", str(here.reply()), "'k' has changed")
        checks.equal("is not lost", other.call("MGET", "k", "unchanged"), [b"2", None])
        target.close()

        target = FakeTarget()
        leaver = server.client()
        leaver.send("MIGRATE", "127.0.0.1", target.port, "k", "0", "5000")
        target.receive(b"SELECT")
        leaver.close()
        target.answer(b"+OK\r\n")
        target.receive(b"RESTORE")
        target.answer(b"+OK\r\n")
        harness.wait_until(lambda: other.call("EXISTS", "k") == 0, "k is moved without its client")
        target.close()


def main():
    harness.require_program("redis-server")
    checks = harness.Checks()
    with harness.running("kvorum") as kvorum, harness.running("redis") as redis:
        move_everything(checks, "kvorum to redis", kvorum, redis)
        move_everything(checks, "redis to kvorum", redis, kvorum)
        refusals(checks, kvorum, redis)
        interruptions(checks, kvorum)
        with harness.running("kvorum") as another:
            move_everything(checks, "kvorum to kvorum", kvorum, another)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
