"""Helpers for the tests of `kvorum import redis://`: the importer's process, and a comparison that
uses ordinary commands and shares no code with the importer's verification."""

import contextlib
import pathlib
import subprocess
import tempfile

from tests.clients import harness

WAIT_SECONDS = 180


def source(*arguments):
    harness.require_program("redis-server")
    fast = ["--appendonly", "no", "--repl-diskless-sync-delay", "0", "--shutdown-timeout", "0"]
    return harness.running("redis", *fast, *arguments)


def call(server, *command):
    with harness.Client(server.port, timeout=WAIT_SECONDS) as client:
        return client.call(*command)


def run(server, *commands):
    """Each command is a list of words, or a text that is split at spaces."""
    with harness.Client(server.port, timeout=WAIT_SECONDS) as client:
        replies = client.pipeline([c.split() if isinstance(c, str) else c for c in commands])
    for reply in replies:
        if isinstance(reply, harness.ReplyError):
            raise reply


class Importer:
    def __init__(self, redis, nodes, *flags, url=None):
        self.redis, self.nodes = redis, nodes
        self.log = tempfile.NamedTemporaryFile()
        addresses = ",".join(f"127.0.0.1:{node.port}" for node in nodes)
        command = [harness.binary(), "import", url or f"redis://127.0.0.1:{redis.port}"]
        command += ["--nodes", addresses, "--spool-dir", redis.folder, "--timeout", "30s", *flags]
        self.process = subprocess.Popen(
            command, stderr=self.log, preexec_fn=harness.die_with_parent
        )

    def output(self):
        return pathlib.Path(self.log.name).read_text()

    def wait_until(self, condition, what):
        def reached():
            if self.process.poll() is not None:
                raise RuntimeError(f"the importer has exited:\n{self.output()}")
            with contextlib.suppress(OSError, harness.ReplyError):
                return condition()

        harness.wait_until(reached, what, WAIT_SECONDS, 0.02)
        return self

    def catch_up(self):
        self.wait_until(lambda: "following" in self.output(), "the importer follows")
        mark = call(self.redis, "INCR", "mark")
        node = next(node for node in self.nodes if node.process.poll() is None)
        return self.wait_until(lambda: call(node, "GET", "mark") == b"%d" % mark, "caught up")

    def repaired_keys(self):
        return "scanning" in self.output() and " 0 keys differed" not in self.output()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        return self

    def expect(self, checks, name, status, *texts):
        got = self.process.wait(WAIT_SECONDS)
        matches = got == status and all(text in self.output() for text in texts)
        checks.that(name, matches, f"status {got}\n{self.output()[-3000:]}")


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def stream_of(client, key):
    groups = {}
    for group in map(pairs, client.call("XINFO", "GROUPS", key)):
        pending = client.call("XPENDING", key, group[b"name"], "-", "+", 10**6)
        groups[group[b"name"]] = group[b"last-delivered-id"], [row[:2] for row in pending]
    info = pairs(client.call("XINFO", "STREAM", key))
    entries = client.call("XRANGE", key, "-", "+")
    return entries, info[b"last-generated-id"], info[b"entries-added"], groups


def value_of(client, key):
    kind = client.call("TYPE", key)
    if kind == "string":
        value = client.call("GET", key)
        return client.call("PFCOUNT", key) if value.startswith(b"HYLL") else value
    if kind == "list":
        return client.call("LRANGE", key, 0, -1)
    if kind == "set":
        return set(client.call("SMEMBERS", key))
    if kind == "hash":
        return pairs(client.call("HGETALL", key))
    if kind == "zset":
        scores = pairs(client.call("ZRANGE", key, 0, -1, "WITHSCORES"))
        return {member: float(score) for member, score in scores.items()}
    return stream_of(client, key)


def contents(server):
    with harness.Client(server.port, timeout=WAIT_SECONDS) as client:
        libraries = client.call("FUNCTION", "LIST", "WITHCODE")
        found = {"libraries": sorted(library[-1] for library in libraries)}
        for db in range(16):
            client.call("SELECT", db)
            for key in client.call("KEYS", "*"):
                found[db, key] = value_of(client, key), client.call("PEXPIRETIME", key)
    return found


def differences(one, other):
    first, second = contents(one), contents(other)
    return [key for key in first.keys() | second.keys() if first.get(key) != second.get(key)]
