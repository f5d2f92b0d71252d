#!/usr/bin/env python3
"""Three nodes compared with one redis-server. Each command goes through a random connection, and
the connections are on different nodes. KVORUM_SEED=n sets the seed."""

import os
import random
import re
import sys

from tests.clients import harness, random_commands as commands

STEPS = harness.sized(2500, 50_000)
CONNECTIONS = 3
LISTENERS = 6
FAMILIES = {
    "x": commands.STRINGS,
    "h": commands.HASHES,
    "l": commands.LISTS,
    "s": commands.SETS,
    "z": commands.SORTED_SETS,
}
READS = ["GET x1", "HLEN h1", "LRANGE l1 0 -1", "SCARD s1", "ZRANGE z1 0 -1", "DBSIZE"]
LONG = "n" * 200
CHANNELS = ["news", "news.de", "new", "other", "*", LONG + "a", LONG + "b"]
PATTERNS = ["*", "news*", "news", "n?w*", "*.de", "[no]*r", "\\*", LONG + "*", LONG + "[a]"]
CALL = "return redis.call(unpack(ARGV))"


def shown(replies):
    """Redis 7.0 prints scores with more digits than later versions."""
    return re.sub(r"\d+\.\d+(e[+-]\d+)?", lambda number: str(float(number[0])), repr(replies))


def pubsub_question(chance):
    channel = chance.choice(CHANNELS)
    return chance.choice([
        ["PUBLISH", channel, "text"],
        ["SPUBLISH", channel, "text"],
        ["PUBSUB", "NUMSUB", channel, chance.choice(CHANNELS)],
        ["PUBSUB", "SHARDNUMSUB", channel],
        ["PUBSUB", "NUMPAT"],
        ["PUBSUB", "CHANNELS", chance.choice(PATTERNS)],
        ["PUBSUB", "SHARDCHANNELS"],
    ])


class Side:
    """Makes the same random choices as the other side."""

    def __init__(self, server, seed):
        self.chance = random.Random(seed)
        self.generator = commands.RandomCommands(self.chance, FAMILIES)
        self.clients = [server.client() for _ in range(CONNECTIONS)]
        self.listeners = [server.client() for _ in range(LISTENERS)]

    def step(self):
        """What was sent, and the reply."""
        return self.chance.choice([self.write, self.read, self.subscribe, self.ask, self.ask])()

    def write(self):
        sent = self.generator.transaction()
        return sent, shown(self.chance.choice(self.clients).pipeline(sent))

    def read(self):
        sent = self.chance.choice(READS).split()
        return sent, shown(self.chance.choice(self.clients).pipeline([sent]))

    def subscribe(self):
        kind = self.chance.choice(["", "P", "S"])
        name = self.chance.choice(PATTERNS if kind == "P" else CHANNELS)
        sent = [kind + self.chance.choice(["", "UN", "UN"]) + "SUBSCRIBE", name]
        listener = self.chance.choice(self.listeners)
        listener.send(*sent)
        while (confirmation := listener.read())[0].endswith(b"message"):
            pass
        return sent, confirmation

    def ask(self):
        client, sent = self.chance.choice(self.clients), pubsub_question(self.chance)
        unordered = sent[1].endswith("CHANNELS")
        if self.chance.random() < 0.4:
            sent = ["EVAL", CALL, 0, *sent]
        if self.chance.random() < 0.3:
            reply = client.pipeline([["MULTI"], ["INCR", "asked"], sent, ["EXEC"]])[-1][-1]
        else:
            reply = client.call(*sent)
        return sent, sorted(reply) if unordered else reply


def main():
    harness.parser(__doc__).parse_args()
    harness.require_reference_redis()
    seed = int(os.environ.get("KVORUM_SEED") or 1)
    checks = harness.Checks()
    loops = ["--server.io-threads", "2"]
    with harness.running("redis") as redis, harness.running("spread", *loops) as nodes:
        one, three = Side(redis, seed), Side(nodes, seed)
        for step in range(1, STEPS + 1):
            want, got = one.step(), three.step()
            if got != want:
                break
        checks.equal(f"the replies of {step} steps with KVORUM_SEED={seed}", got, want)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
