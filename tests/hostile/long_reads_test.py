#!/usr/bin/env python3
"""Reads of very many elements: nobody else waits for them, and the leader of a cluster stays
leader."""

import select
import sys
import unittest

from tests.clients import harness, threads
from tests.cluster.nodes import Cluster
from tests.hostile.hostile import running, unharmed

EACH = 10_000
ENDLESS = "while true do redis.call('smembers', 'set') end"
ENDLESS_CPU_SECONDS = 1.5  # several election timeouts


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


def work_of(server):
    """The CPU time of the client loops, and of the threads for long reads."""
    return [threads.cpu_seconds(server.process.pid, name) for name in ("client-", "long-reads")]


class LongReads(unittest.TestCase):
    def check_reads(self, server, count):
        with server.client() as client:
            client.socket.settimeout(60)
            for command, length in reads(count).items():
                before = work_of(server)
                self.assertEqual(len(client.call(*command)), length)
                loops, aside = (now - then for now, then in zip(work_of(server), before))
                # A client loop still begins the read and sends the reply.
                self.assertGreater(aside, loops / 4, f"a client loop has executed {command[0]}")

    def test_other_clients_are_answered_meanwhile(self):
        count = harness.sized(100_000, 500_000)
        with running() as server:
            fill(server, count)
            with unharmed(server, memory=512 << 20), server.client() as client:
                for command in reads(count):
                    client.call(*command)
            self.check_reads(server, count)  # without the work for the bystander
            self.assertEqual(server.stop(), 0)
            server.arguments += ["--server.io-threads", "3"]
            self.check_reads(server.start(), count)

    def test_a_leader_stays_leader_and_answers_during_a_read(self):
        def read():
            leader = cluster.wait_leader()
            until = sum(work_of(leader)) + ENDLESS_CPU_SECONDS
            with leader.client() as client, leader.client() as other:
                client.send("EVAL_RO", ENDLESS, 0)
                while sum(work_of(leader)) < until:
                    self.assertEqual(other.call("SET", "other", 1), "OK")
                    self.assertFalse(select.select([client.socket], [], [], 0.05)[0])

        options = ["--scripts.max-steps", "10000000000", "--server.io-threads", "1"]
        with Cluster(3, options, proxied=False, paced=True) as cluster:
            fill(cluster.wait_leader(), harness.sized(EACH, 200_000))
            cluster.wait_leader().call("SCRIPT", "LOAD", ENDLESS)
            cluster.undisturbed(read)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
