#!/usr/bin/env python3
"""Keyspace notifications compared with a real redis-server. Both receive the same random commands
for keys of all types, and must send the same notifications in the same order. KVORUM_SEED=n sets
the seed."""

import os
import random
import sys

from tests.clients import harness, random_commands as commands

ROUNDS = 300
TRANSACTIONS_PER_ROUND = 20
FAMILIES = {
    "x": commands.STRINGS,
    "h": commands.HASHES,
    "l": commands.LISTS,
    "s": [*commands.SETS, "SPOP k 1000"],
    "z": commands.SORTED_SETS,
    "t": commands.STREAMS,
}
OF_ALL = [*commands.KEYS, "MOVE k 1", "COPY k k DB 1", "FLUSHDB", "SWAPDB 0 1"]


class Side:
    """One server, and what it sends to a subscriber."""

    def __init__(self, server):
        self.writer = server.client()
        self.writer.call("CONFIG", "SET", "notify-keyspace-events", "KEA")
        self.subscriber = server.client()
        self.subscriber.call("PSUBSCRIBE", "__key*__:*")

    def run(self, sent):
        """The notifications of these commands, and whether each reply is an error."""
        replies = self.writer.pipeline(sent)
        self.subscriber.send("PING", "fence")
        heard = []
        while (message := self.subscriber.read()) != [b"pong", b"fence"]:
            heard.append(message[2:])
        return heard, [isinstance(reply, harness.ReplyError) for reply in replies]


def compare(checks, redis, kvorum, chance):
    generator = commands.RandomCommands(chance, FAMILIES, OF_ALL)
    notifications = 0
    for _ in range(ROUNDS):
        sent = [words for _ in range(TRANSACTIONS_PER_ROUND) for words in generator.transaction()]
        want, got = redis.run(sent), kvorum.run(sent)
        notifications += len(want[0])
        if want != got:
            heard, expected = got[0], want[0]
            same = len(os.path.commonprefix([heard, expected]))
            print(*sent, sep="\n")
            next_ones = slice(same, same + 4)
            checks.equal(f"after {same} equal ones", heard[next_ones], expected[next_ones])
            checks.equal("errors", got[1], want[1])
            return
    checks.that(f"{notifications} notifications are the same on both", notifications > ROUNDS)


def main():
    harness.parser(__doc__).parse_args()
    harness.require_reference_redis()
    checks = harness.Checks()
    seed = int(os.environ.get("KVORUM_SEED") or random.randrange(1 << 32))
    print(f"KVORUM_SEED={seed}", flush=True)
    with harness.running("redis") as redis, harness.running("kvorum") as kvorum:
        compare(checks, Side(redis), Side(kvorum), random.Random(seed))
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
