#!/usr/bin/env python3
"""CLIENT TRACKING compared with a real redis-server. Both receive the same random commands on the
same connections, and every reply and push must be identical and in the same order. KVORUM_SEED=n
sets the seed.

Unavoidable differences are excluded: expiring keys, the choice of keys for eviction, PFCOUNT of one
key, for which Redis stores the result in the value, and a FLUSHALL of an empty database, which
changes nothing here but is reported by Redis. A change of a stream's groups is reported only here.
"""

import os
import random
import sys

from tests.clients import harness

STEPS = 4000
LIFE_SECONDS = 1_000_000
KEYS = ["a", "ab", "abc", "b", "ba", "c"]
CHANNEL = "__redis__:invalidate"

READS = [
    "GET k", "GET k", "MGET k k", "STRLEN k", "EXISTS k k", "TTL k", "TYPE k", "TOUCH k",
    "GETRANGE k 0 -1", "LCS k k LEN", "OBJECT ENCODING none", "KEYS none", "GETEX k",
]  # fmt: skip
WRITES = [
    "SET k v", "SET k v", "SET k v NX", "SET k v XX GET", "SETEX k life v", "APPEND k v", "INCR k",
    "DEL k k", "UNLINK k", "EXPIRE k life", "EXPIRE k -1", "PERSIST k", "RENAME k k", "COPY k k",
    "GETDEL k", "GETSET k v", "GETEX k EX life", "MSET k v k v", "MSETNX k v k v", "SETRANGE k 1 v",
    "INCRBYFLOAT k 1.5", "SET k v NONSENSE", "SET k", "NOSUCH k",
]  # fmt: skip
# Of all types, on the same keys. So many of them fail, until a key is removed.
COLLECTION_READS = [
    "HGET k v", "HMGET k v v", "HLEN k", "HEXISTS k v", "LRANGE k 0 -1", "LLEN k", "LINDEX k 0",
    "LPOS k v", "SISMEMBER k v", "SCARD k", "SINTERCARD 2 k k", "ZRANGE k 0 -1 WITHSCORES",
    "ZSCORE k v", "ZRANK k v", "ZCOUNT k 0 50", "ZCARD k", "XLEN k", "XRANGE k - +",
    "XREAD STREAMS k 0", "GEOPOS k v", "BITCOUNT k", "PFCOUNT k k",
]  # fmt: skip
COLLECTION_WRITES = [
    "HSET k v v v v", "HSETNX k v v", "HDEL k v v", "HINCRBY k v 1", "RPUSH k v v", "LPUSH k v",
    "LPUSHX k v", "LPOP k", "RPOP k 2", "LSET k 0 v", "LINSERT k BEFORE v v", "LREM k 0 v",
    "LTRIM k 0 2", "LMOVE k k LEFT RIGHT", "LMPOP 2 k k LEFT", "SADD k v v", "SREM k v v",
    "SMOVE k k v", "SUNIONSTORE k k k", "SINTERSTORE k k k", "SDIFFSTORE k k k", "ZADD k v v v v",
    "ZADD k XX v v", "ZINCRBY k 1 v", "ZREM k v v", "ZPOPMIN k", "ZREMRANGEBYRANK k 0 0",
    "ZUNIONSTORE k 2 k k", "ZRANGESTORE k k 0 1", "GEOADD k v v v", "XTRIM k MAXLEN 1",
    "XGROUP CREATECONSUMER k none v", "SETBIT k v 1", "PFADD k v",
    "BITOP OR k k k", "DEL k", "DEL k", "DEL k", "DEL k", "DEL k", "DEL k",
]  # fmt: skip
TRACKING = [
    "ON", "ON", "ON", "OFF", "ON NOLOOP", "ON OPTIN", "ON OPTIN", "ON OPTOUT", "ON BCAST",
    "ON BCAST PREFIX a", "ON BCAST PREFIX ab PREFIX b NOLOOP", "ON BCAST PREFIX b PREFIX ba",
    "ON BCAST NOLOOP", "ON REDIRECT receiver", "ON REDIRECT receiver BCAST", "ON REDIRECT self",
    "ON REDIRECT receiver NOLOOP", "ON REDIRECT 999999", "ON REDIRECT receiver REDIRECT receiver",
    "ON PREFIX a", "ON OPTIN OPTOUT", "ON BCAST OPTIN", "OFF BCAST", "MAYBE", "ON NONSENSE",
]  # fmt: skip
OTHERS = [
    "CLIENT CACHING YES", "CLIENT CACHING YES", "CLIENT CACHING NO", "CLIENT CACHING MAYBE",
    "CLIENT TRACKINGINFO", "CLIENT GETREDIR", "HELLO 3", "HELLO 3", "HELLO 2", "RESET", "PING",
]  # fmt: skip


def comparable(value):
    if isinstance(value, list):
        return [comparable(each) for each in value]
    if isinstance(value, int) and LIFE_SECONDS - 1000 < value <= LIFE_SECONDS:
        return "a TTL"  # the servers are asked at different times
    return f"error {value}" if isinstance(value, harness.ReplyError) else value


def align(servers):
    """Makes the next connection to each server get the same CLIENT ID."""
    while True:
        clients = [server.client() for server in servers]
        ids = [client.call("CLIENT", "ID") for client in clients]
        for client in clients:
            client.close()
        if min(ids) == max(ids):
            return
        servers[ids.index(min(ids))].client().close()


class Side:
    """One server, and its connections, which are the same on both sides."""

    def __init__(self, server):
        self.server = server
        self.tracker = server.client()
        self.writer = server.client()
        # Keeps the tracking table alive, which exists only while some client tracks.
        self.keeper = server.client()
        self.keeper.call("CLIENT", "TRACKING", "ON")
        self.receiver = None
        self.queuing = False  # the tracker is between MULTI and EXEC
        self.new_receiver()

    def new_receiver(self):
        if self.receiver is not None:
            gone = b"id=%d " % self.ids["receiver"]
            self.receiver.close()
            harness.wait_until(
                lambda: gone not in self.writer.call("CLIENT", "LIST"), "a connection has ended"
            )
        self.receiver = self.server.client()
        self.ids = {
            "receiver": self.receiver.call("CLIENT", "ID"),
            "self": self.tracker.call("CLIENT", "ID"),
        }
        self.receiver.call("SUBSCRIBE", CHANNEL)

    def until_reply(self, client):
        """The next reply and the pushes before it, in order."""
        values = []
        while True:
            values.append(client.read())
            if not isinstance(values[-1], harness.Push):
                return values

    def until_fence(self, client):
        """Everything that arrives before the answer to a PING sent now."""
        client.send("PING", "fence")
        values = []
        while True:
            value = client.read()
            if value in (b"fence", [b"pong", b"fence"]):
                return values
            values.append(value)

    def run(self, who, words):
        """Everything received, in order, for each connection."""
        client = getattr(self, who)
        client.send(*[str(self.ids.get(word, word)) for word in words])
        heard = self.until_reply(client)
        if words[0] == "HELLO":
            heard[-1] = "hello"  # contains ids that differ
        if words[0] in ("MULTI", "EXEC", "DISCARD"):
            self.queuing = words[0] == "MULTI"
        # Between MULTI and EXEC, a PING is queued and can't be used as a fence.
        tracker = [] if self.queuing else self.until_fence(self.tracker)
        receiver = self.until_fence(self.receiver)
        if words[0] == "EXEC":  # the order of several keys is not specified
            tracker, receiver = sorted(tracker, key=repr), sorted(receiver, key=repr)
        return comparable([heard, tracker, receiver])

    def flags(self):
        if self.queuing:
            return None
        line = dict(part.split(b"=", 1) for part in self.tracker.call("CLIENT", "INFO").split())
        return line[b"flags"], line[b"redir"], line[b"resp"]


def command(chance, template):
    return [
        chance.choice(KEYS) if word == "k" else str(chance.randrange(100)) if word == "v" else word
        for word in template.replace("life", str(LIFE_SECONDS)).split()
    ]


def read(chance):
    return command(chance, chance.choice(chance.choice([READS, COLLECTION_READS])))


def write(chance):
    return command(chance, chance.choice(chance.choice([WRITES, COLLECTION_WRITES])))


def steps(chance):
    """Generates (connection, words) without end."""
    while True:
        kind = chance.random()
        if kind < 0.35:
            yield "tracker", read(chance)
        elif kind < 0.6:
            yield "writer", write(chance)
        elif kind < 0.7:
            yield "tracker", write(chance)
        elif kind < 0.8:
            yield "tracker", ["CLIENT", "TRACKING", *chance.choice(TRACKING).split()]
        elif kind < 0.9:
            yield "tracker", chance.choice(OTHERS).split()
        elif kind < 0.97:
            yield "tracker", ["MULTI"]
            for _ in range(chance.randrange(1, 5)):
                queued = chance.choice([read, write, write])
                caching = chance.random() < 0.1
                yield "tracker", OTHERS[0].split() if caching else queued(chance)
            yield "tracker", [chance.choice(["EXEC", "EXEC", "DISCARD"])]
        elif kind < 0.985:
            yield "writer", ["SET", "a", "1"]
            yield chance.choice(["writer", "tracker"]), ["FLUSHALL"]
        elif kind < 0.99:
            yield "writer", ["DEL", "a"]
            yield "writer", ["XGROUP", "CREATE", "a", "group", "$", "MKSTREAM"]
        else:
            yield "all", ["a new receiver"]


def compare(checks, redis, kvorum, chance):
    recent = []
    for number, (who, words) in zip(range(STEPS), steps(chance)):
        recent = [*recent[-20:], f"{who}: {' '.join(words)}"]
        if who == "all":
            redis.new_receiver()
            kvorum.new_receiver()
            continue
        want, got = redis.run(who, words), kvorum.run(who, words)
        if want != got or redis.flags() != kvorum.flags():
            what = "\n  ".join(recent)
            print(f"step {number}:\n  {what}")
            checks.equal("replies and pushes", got, want)
            checks.equal("flags, redirection, protocol", kvorum.flags(), redis.flags())
            return
    checks.that(f"{STEPS} steps are the same on both", True)


def main():
    harness.parser(__doc__).parse_args()
    harness.require_reference_redis()
    checks = harness.Checks()
    seed = int(os.environ.get("KVORUM_SEED") or random.randrange(1 << 32))
    print(f"KVORUM_SEED={seed}", flush=True)
    with harness.running("redis") as redis, harness.running("kvorum") as kvorum:
        align([redis, kvorum])
        compare(checks, Side(redis), Side(kvorum), random.Random(seed))
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
