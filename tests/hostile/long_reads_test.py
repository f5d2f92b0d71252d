#!/usr/bin/env python3
"""Reads of very many elements: nobody else waits for them, and the leader of a cluster stays
leader."""

import re
import sys
import unittest

from hostile import Bystander, harness
from nodes import Cluster

EACH = 10_000
WAIT_MS = 50  # how long others may wait for such a read, or half of its time on a slow machine
MEASUREMENTS = 3  # a read that blocks others does so every time, a stall of the machine does not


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


def computed_ms(client, command):
    """How long the server took for the only call of a command."""
    stats = client.call("INFO", "commandstats").decode()
    return int(re.search(rf"cmdstat_{command.lower()}:calls=1,usec=(\d+)", stats)[1]) / 1000


class LongReads(unittest.TestCase):
    def check_reads(self, server, count):
        reads = {
            ("SMEMBERS", "set"): count,
            ("SUNION", "set", "none"): count,
            ("HGETALL", "hash"): 2 * count,
            ("LRANGE", "list", "0", "-1"): count,
            ("ZRANGE", "sorted", "0", "-1"): count,
            ("KEYS", "key:*"): count,
        }
        with server.client() as client:
            client.socket.settimeout(60)
            for command, length in reads.items():
                with self.subTest(command=command[0]):
                    self.check_read(server, client, command, length)

    def check_read(self, server, client, command, length):
        for _ in range(MEASUREMENTS):
            client.call("CONFIG", "RESETSTAT")
            bystander = Bystander(server.port)
            try:
                found = client.call(*command)
            finally:
                slowest = bystander.end()[-1]
            self.assertEqual(len(found), length)
            took = computed_ms(client, command[0])
            if slowest < max(WAIT_MS, took / 2):
                return
        self.fail(f"PING took {slowest} ms, and the read {took} ms")

    def test_other_clients_are_answered_meanwhile(self):
        for threads in ("1", "3"):
            with (
                self.subTest(io_threads=threads),
                harness.running("kvorum", "--server.io-threads", threads) as server,
            ):
                fill(server, 500_000)
                self.check_reads(server, 500_000)

    def test_a_leader_stays_leader(self):
        with Cluster(proxied=False) as cluster:
            fill(cluster.wait_leader(), 200_000)
            leader = cluster.wait_leader()
            term = leader.status()["term"]
            self.check_reads(leader, 200_000)
            for node in cluster.nodes:
                self.assertEqual(node.status()["term"], term)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
