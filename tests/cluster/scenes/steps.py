"""The steps of a scene, and how they are drawn."""

import collections
import itertools
import shlex

CLIENTS = 6
LISTS, ZSETS, STREAMS = ("l0", "l1", "l2"), ("z0", "z1"), ("s0", "s1")
# A wait either ends within its step, or outlasts the scene.
SHORT_SECONDS, SHORT_MS = "0.01", "10"
RUN_EACH = (
    "local r = {} for i, line in ipairs(ARGV) do local w = {} "
    "for word in line:gmatch('%S+') do w[#w + 1] = word end "
    "r[i] = redis.call(unpack(w)) end return r"
)

# `units` are sent in one write. A unit is a tuple of commands that runs atomically: one command,
# one script or one transaction. A command is a tuple of words.
Step = collections.namedtuple("Step", "action client units", defaults=(None, ()))
SEND, HALF_CLOSE, DISCONNECT = "sends", "half-closes after", "disconnects"
KILL, UNBLOCK, UNBLOCK_ERROR = "CLIENT KILL", "CLIENT UNBLOCK", "CLIENT UNBLOCK ERROR"
PAUSE, UNPAUSE, BRIEF_PAUSE = "CLIENT PAUSE WRITE", "CLIENT UNPAUSE", "CLIENT PAUSE 10 ALL"


def describe(step):
    commands = (shlex.join(command) for unit in step.units for command in unit)
    text = "; ".join(commands).replace(shlex.quote(RUN_EACH), "<run each>")
    who = "" if step.client is None else f"client {step.client}: "
    return f"{who}{step.action} {text}".strip()


def is_short_wait(command):
    return SHORT_SECONDS in command or ("BLOCK", SHORT_MS) in zip(command, command[1:])


def is_private(command):
    """Whether no other client can affect the command or see its effect."""
    return command[0] in ("INCR", "PING")


def alone(line):
    return (tuple(line.split()),)


class Author:
    """Draws the steps of one scene. Most scenes use only some types, so that clients meet."""

    def __init__(self, chance):
        self.chance = chance
        self.pick = chance.choice
        self.families = self.pick([[LISTS], [LISTS], [ZSETS], [STREAMS], [LISTS, ZSETS, STREAMS]])
        self.elements = (f"e{number}" for number in itertools.count())

    def wait(self, client):
        family = self.pick(self.families)
        keys = self.chance.sample(family, self.pick([1, 1, 2]))
        names, count = " ".join(keys), self.pick(["", "", "COUNT 1", "COUNT 2"])
        seconds, ms = self.pick([("0", "0")] * 5 + [("900", "900000"), (SHORT_SECONDS, SHORT_MS)])
        side, other_side = self.pick(["LEFT", "RIGHT"]), self.pick(["LEFT", "RIGHT"])
        streams = f"{count} BLOCK {ms} STREAMS {names}"
        lines = {
            LISTS: [
                f"BLPOP {names} {seconds}",
                f"BRPOP {names} {seconds}",
                f"BLMOVE {keys[0]} {self.pick(LISTS)} {side} {other_side} {seconds}",
                f"BRPOPLPUSH {keys[0]} {self.pick(LISTS)} {seconds}",
                f"BLMPOP {seconds} {len(keys)} {names} {side} {count}",
            ],
            ZSETS: [
                f"BZPOPMIN {names} {seconds}",
                f"BZPOPMAX {names} {seconds}",
                f"BZMPOP {seconds} {len(keys)} {names} {self.pick(['MIN', 'MAX'])} {count}",
            ],
            STREAMS: [
                f"XREAD {streams}" + " $" * len(keys),
                f"XREADGROUP GROUP g c{client} {streams}" + " >" * len(keys),
                f"XREADGROUP GROUP h c{client} NOACK {streams}" + " >" * len(keys),
            ],
        }
        return self.pick(lines[family])

    def push(self):
        family = self.pick(self.families)
        key = self.pick(family)
        elements = list(itertools.islice(self.elements, self.pick([1, 1, 1, 2, 3])))
        if family is LISTS:
            return f"{self.pick(['LPUSH', 'RPUSH'])} {key} {' '.join(elements)}"
        if family is ZSETS:
            return f"ZADD {key} " + " ".join(f"{self.pick(range(5))} {each}" for each in elements)
        return f"XADD {key} 1-* field {elements[0]}"

    def other(self):
        family = self.pick(self.families)
        key, second = self.chance.sample(family, 2)
        lines = {
            LISTS: [f"LPOP {key}", f"LLEN {key}", f"DEL {key}", f"LMOVE {key} {second} LEFT LEFT"],
            ZSETS: [f"ZPOPMIN {key}", f"ZCARD {key}", f"DEL {key}", f"COPY {key} {second}"],
            STREAMS: [f"XLEN {key}", f"XREADGROUP GROUP g other COUNT 1 STREAMS {key} >"],
        }
        # Streams and groups are never deleted. A waiting XREADGROUP then fails with another
        # message than in Redis 7.0, which blocked_reads_test.cc checks.
        return self.pick(lines[family])

    def change(self):
        return self.push() if self.chance.random() < 0.8 else self.other()

    def unit(self, client):
        lines = [self.change() for _ in range(self.pick([1, 2, 3]))]
        form = self.pick(["alone", "alone", "alone", "transaction", "script"])
        if form == "alone":
            return alone(lines[0])
        if form == "script":
            return (("EVAL", RUN_EACH, "0", *lines),)
        if self.chance.random() < 0.2:
            lines.insert(self.pick(range(len(lines) + 1)), self.wait(client))
        return sum(map(alone, ["MULTI", *lines, "EXEC"]), ())

    def follower(self, client):
        """A unit for the place behind a command that may block."""
        private = [alone(f"INCR n{client}"), alone("PING")]
        return self.pick([*private, *private, alone(self.wait(client)), self.unit(client)])

    def waiting(self, client):
        followers = [self.follower(client) for _ in range(self.pick([0, 0, 1, 2]))]
        return (alone(self.wait(client)), *followers)

    def step(self, idle, waiting, paused):
        """`idle` and `waiting` are lists of clients."""
        client, waiter = self.pick(idle or waiting), self.pick(waiting or idle)
        pipeline = [self.unit(client) for _ in range(self.pick([1, 2]))]
        if self.chance.random() < 0.5:
            pipeline = [alone(self.push()) for _ in pipeline]
        pipeline.append(self.pick([self.unit(client), alone(self.wait(client))]))
        weighted = [
            (12 if len(idle) > 2 else 2, Step(SEND, client, self.waiting(client))),
            (2 + 2 * len(waiting), Step(SEND, client, (self.unit(client),))),
            (1 + len(waiting), Step(SEND, client, tuple(pipeline))),
            (1, Step(SEND, waiter, (self.follower(waiter),))),
            (0.7, Step(HALF_CLOSE, waiter)),
            (0.7, Step(HALF_CLOSE, client, self.waiting(client))),
            (0.3, Step(HALF_CLOSE, client, tuple(pipeline))),
            (0.7, Step(DISCONNECT, waiter)),
            (0.7, Step(KILL, waiter)),
            (0.7, Step(UNBLOCK, self.pick([waiter, waiter, client]))),
            (0.7, Step(UNBLOCK_ERROR, waiter)),
            (0.2, Step(BRIEF_PAUSE)),
            (10, Step(UNPAUSE)) if paused else (0.7, Step(PAUSE)),
        ]
        weights, steps = zip(*weighted)
        return self.chance.choices(steps, weights)[0]
