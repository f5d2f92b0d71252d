#!/usr/bin/env python3
"""Which key serves a client that waits for several. The reference is redis-server."""

import itertools
import random
import unittest

from tests.clients import harness
from tests.cluster.waiting_order_test import WaitingCase

KEYS = ("urgent", "normal", "bulk")
# How a client waits.
LISTS = ("BLPOP {keys} 0", "BRPOP {keys} 0", "BLMPOP 0 {n} {keys} LEFT COUNT 2")
SORTED_SETS = ("BZPOPMIN {keys} 0", "BZPOPMAX {keys} 0", "BZMPOP 0 {n} {keys} MIN COUNT 2")
STREAMS = ("XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS {keys} {ids}",)
SCRIPT = "for _, command in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(command)) end"
NUMBERS = itertools.count(1)


def pushes(kind, key, count):
    names = [str(next(NUMBERS)) for _ in range(count)]
    if kind is STREAMS:
        return [["XADD", key, "*", "job", name] for name in names]
    if kind is LISTS:
        return [["RPUSH", key, *names]]
    return [["ZADD", key, *(word for name in names for word in (name, name))]]


def transaction(commands):
    return [["MULTI"], *commands, ["EXEC"]]


def script(commands):
    return [["EVAL", SCRIPT, len(KEYS), *KEYS, str(commands).replace("'", '"')]]


def key_of(reply):
    return (reply[0][0] if isinstance(reply[0], list) else reply[0]).decode()


class Choices:
    """Each subclass has other nodes."""

    def keys_taken(self, kind, waits, writes, writer, block):
        writer.call("DEL", *KEYS)
        for key in KEYS if kind is STREAMS else ():
            writer.call("XGROUP", "CREATE", key, "g", "$", "MKSTREAM")
        clients = [block(number, wait) for number, wait in enumerate(waits)]
        writer.pipeline(writes)
        return [key_of(client.reply()) for client in clients]

    def compare(self, kind, waiters, jobs, wrap):
        """`waiters` have a command and its keys, and `jobs` a key and a number of elements."""
        waits = [
            wait.format(keys=" ".join(keys), n=len(keys), ids="> " * len(keys))
            for wait, keys in waiters
        ]
        writes = wrap([each for key, count in jobs for each in pushes(kind, key, count)])
        nodes = [*self.followers, self.leader]
        reference = self.connect(self.redis)

        def block_in_redis(number, wait):
            client = self.connect(self.redis)
            client.send(*wait.split())
            blocked = f"blocked_clients:{number + 1}\r".encode()
            harness.wait_until(lambda: blocked in reference.call("INFO", "clients"), "it waits")
            return client

        def block(number, wait):
            return self.block(nodes[number % len(nodes)], wait)

        self.assertEqual(
            self.keys_taken(kind, waits, writes, self.connect(self.leader), block),
            self.keys_taken(kind, waits, writes, reference, block_in_redis),
            (waits, writes),
        )

    def test_all_waiters_take_from_the_key_that_was_filled_first(self):
        for kind, wrap in itertools.product((LISTS, SORTED_SETS, STREAMS), (transaction, script)):
            for first, second in itertools.permutations(("urgent", "bulk")):
                waiters = [(kind[0], ("urgent", "bulk"))] * 3
                self.compare(kind, waiters, [(first, 1), (second, 3), (first, 1)], wrap)

    def test_a_waiter_that_takes_many_gets_the_rest_of_the_first_key(self):
        for kind in (LISTS, SORTED_SETS):
            waiters = [(kind[0], KEYS), (kind[2], KEYS)]
            self.compare(kind, waiters, [("urgent", 2), ("bulk", 9)], transaction)

    def test_random_waiters_and_writes(self):
        dice = random.Random(1)
        for _ in range(harness.sized(12, 300)):
            kind = dice.choice((LISTS, SORTED_SETS, STREAMS))
            waiters = [(dice.choice(kind), dice.sample(KEYS, dice.randint(2, 3))) for _ in range(3)]
            jobs = [(key, dice.randint(1, 2)) for key in dice.sample(KEYS, 3)]
            # Add enough jobs for all waiters.
            jobs += [(key, 6) for key, _ in jobs[1:]]
            self.compare(kind, waiters, jobs, dice.choice((transaction, script)))


class OneNode(Choices, WaitingCase):
    @classmethod
    def setUpClass(cls):
        cls.redis = cls.enterClassContext(harness.running("redis"))
        cls.start(1, loops=1)

    def test_the_writes_of_a_pipeline_serve_in_their_order(self):
        for kind in (LISTS, SORTED_SETS, STREAMS):
            for jobs in itertools.permutations([("urgent", 2), ("bulk", 2)]):
                self.compare(kind, [(kind[0], KEYS)] * 3, jobs, list)


class Members(Choices, WaitingCase):
    @classmethod
    def setUpClass(cls):
        cls.redis = cls.enterClassContext(harness.running("redis"))
        cls.start(3, loops=2)

    def test_a_push_does_not_overtake_one_that_its_node_has_not_seen(self):
        late = self.followers[0]
        for _ in range(10):
            self.leader.call("DEL", *KEYS)
            producer = self.connect(late)
            producer.call("PING")
            waiter = self.block(late, "BLPOP urgent bulk 0")
            late.pause()
            try:
                self.leader.call("RPUSH", "urgent", "job")
                producer.send("RPUSH", "bulk", "job")
            finally:
                late.resume()
            self.assertEqual([key_of(waiter.reply()), producer.reply()], ["urgent", 1])


if __name__ == "__main__":
    unittest.main()
