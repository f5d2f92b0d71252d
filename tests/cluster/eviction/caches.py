"""What the tests of eviction share: filling a cache, and reading how full it is."""

import unittest

from tests.clients import harness
from tests.cluster import nodes

KIB = 1 << 10
MIB = 1 << 20
VALUE = b"v" * 1000
BATCH = 200
MARGINS_IN_LIMIT = 128  # eviction begins that far below the limit


def info(client, section):
    lines = client.call("INFO", section).decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def evicted(client):
    return int(info(client, "stats")["evicted_keys"])


def pools(client):
    """The lines of INFO about caches, by names such as "db1" and "shared"."""
    client.call("EXISTS", "anything")  # unlike INFO, it waits for the acknowledged writes
    found = {}
    for name, line in info(client, "memory").items():
        if name.startswith("cache_") and line.startswith("policy="):
            fields = (field.split("=") for field in line.split(","))
            pool = {key: int(value) if value.isdigit() else value for key, value in fields}
            found[name.removeprefix("cache_")] = pool
    return found


def is_at_rest(pool):
    mark = pool["max_bytes"] - pool["max_bytes"] // MARGINS_IN_LIMIT
    return not pool["counting"] and (pool["bytes"] <= mark or not pool["evictable"])


def settle(client, name="db1"):
    """Waits until the leader has nothing to count or to evict, and returns the pool."""

    def at_rest():
        pool = pools(client).get(name)
        return pool if pool and is_at_rest(pool) else None

    return harness.wait_until(at_rest, f"cache {name} is within its limit", pause=0.01)


def succeed(client, commands):
    """Sends the commands in pipelines, and returns their replies. Raises the first error."""
    commands, replies = list(commands), []
    for start in range(0, len(commands), BATCH):
        replies += client.pipeline(commands[start : start + BATCH])
    for reply in replies:
        if isinstance(reply, harness.ReplyError):
            raise reply
    return replies


def names(group, count):
    return [f"{group}:{number}" for number in range(count)]


def write(client, keys, *options, value=VALUE):
    succeed(client, (("SET", key, value, *options) for key in keys))
    return keys


def trickle(client, keys, *options, name="db1"):
    """Writes so few keys at a time that the leader always has a choice of victims."""
    for start in range(0, len(keys), 50):
        write(client, keys[start : start + 50], *options)
        settle(client, name)
    return keys


def measure(client):
    """The number of keys in the selected database, and the sum of their MEMORY USAGE."""
    keys = client.call("KEYS", "*")
    sizes = succeed(client, (("MEMORY", "USAGE", key, "SAMPLES", 0) for key in keys))
    return len(keys), sum(size or 0 for size in sizes)


def settle_and_measure(client, name="db1"):
    """Returns the pool and `measure` of one state. The last victims may still be on their way when
    the pool is at rest."""

    def stood_still():
        pool, found = settle(client, name), measure(client)
        return pools(client)[name] == pool and (pool, found)

    return harness.wait_until(stood_still, f"cache {name} stands still")


class Case(unittest.TestCase):
    def start(self, *arguments):
        return self.enterContext(harness.running("kvorum", *map(str, arguments)))

    def start_cluster(self, *arguments, size=3):
        return self.enterContext(nodes.Cluster(size, [*nodes.SMALL, *arguments], proxied=False))

    def connect(self, server, database=1):
        client = self.enterContext(server.client())
        client.call("SELECT", database)
        return client

    def assert_exact(self, client, name="db1"):
        """The cache is within its limit, and counts what the selected database has."""
        pool, found = settle_and_measure(client, name)
        self.assertEqual((pool["keys"], pool["bytes"]), found)
        self.assertLessEqual(pool["bytes"], pool["max_bytes"])
        return pool

    def assert_full(self, client, name="db1"):
        """Also, it has not evicted much more than necessary."""
        pool = self.assert_exact(client, name)
        self.assertGreater(pool["bytes"], 0.9 * pool["max_bytes"])
        return pool

    def assert_identical(self, cluster):
        self.assertEqual(cluster.differences(), [])
        reply = str(cluster.wait_leader().call("RAFT", "CHECK"))
        for node in cluster.up():
            self.assertIn(f" {node.id}=", reply)
