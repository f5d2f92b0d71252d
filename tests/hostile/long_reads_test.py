#!/usr/bin/env python3
"""Reads of very many elements: nobody else waits for them, and the leader of a cluster stays
leader."""

import select
import sys
import unittest

from hostile import harness, running, unharmed
from nodes import Cluster

EACH = 10_000
ANSWERS = 5  # that another client must get during one read


def fill(server, count):
    """Large collections, and as many keys."""
    with server.client() as client:
        client.socket.settimeout(60)
        add(client, count)


def add(client, count):
    for first in range(0, count, EACH):
        numbers = [str(number) for number in range(first, first + EACH)]
        pairs = [word for number in numbers for word in (number, "v")]
        scored = [word for number in numbers for word in (number, number)]
        keys = [word for number in numbers for word in (f"key:{number}", "v")]
        client.pipeline(
            [
                ("SADD", "set", *numbers),
                ("HSET", "hash", *pairs),
                ("RPUSH", "list", *numbers),
                ("ZADD", "sorted", *scored),
                ("MSET", *keys),
            ]
        )


def reads(count):
    """The commands, and the lengths of their replies."""
    return {
        ("SMEMBERS", "set"): count,
        ("SUNION", "set", "none"): count,
        ("HGETALL", "hash"): 2 * count,
        ("LRANGE", "list", "0", "-1"): count,
        ("ZRANGE", "sorted", "0", "-1"): count,
        ("KEYS", "key:*"): count,
    }


def overtake(client, other, command):
    """Returns the reply, and how often the other client was answered while the command ran."""
    number = client.call("CLIENT", "ID")
    client.send(*command)
    begun = f" cmd={command[0].lower()} ".encode()
    harness.wait_until(lambda: begun in other.call("CLIENT", "LIST", "ID", number), "it begins")
    answers = 0
    while answers < ANSWERS and other.call("PING"):
        if select.select([client.socket], [], [], 0)[0]:
            break
        answers += 1
    return client.reply(), answers


class LongReads(unittest.TestCase):
    def check_reads(self, server, count):
        with server.client() as client, server.client() as other:
            client.socket.settimeout(60)
            for command, length in reads(count).items():
                self.check_read(client, other, command, length)

    def check_read(self, client, other, command, length):
        """A read that blocks others is never overtaken. On a busy machine, any read may end before
        the other client has had its turn."""

        def overtaken():
            found, answers = overtake(client, other, command)
            self.assertEqual(len(found), length)
            return answers == ANSWERS

        harness.wait_until(overtaken, f"another client is answered during {command[0]}")

    def test_other_clients_are_answered_meanwhile(self):
        count = harness.sized(100_000, 500_000)
        with running() as server:
            fill(server, count)
            with unharmed(server, memory=512 << 20):
                self.check_reads(server, count)
            self.assertEqual(server.stop(), 0)
            server.arguments += ["--server.io-threads", "3"]
            self.check_reads(server.start(), count)

    def test_a_leader_stays_leader(self):
        count = harness.sized(50_000, 200_000)
        with Cluster(proxied=False) as cluster:
            fill(cluster.wait_leader(), count)
            cluster.undisturbed(lambda: self.check_reads(cluster.wait_leader(), count))


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
