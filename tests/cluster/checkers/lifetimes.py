"""Keys and fields of a hash with a time to live, for a cluster with wrong clocks. Clients on all
nodes check that each one exists until its deadline and disappears soon after it, using the test's
monotonic clock."""

import itertools
import time
from dataclasses import dataclass

from tests.cluster.checkers.worker import ReplyError, Worker, Workers, Wrong

DAY_SECONDS = 86_400
# Short lives show that keys expire. Long ones show that a clock that is ahead expires nothing.
LIVES_SECONDS = [(0.5, 8), (8, 30), (3_600, 3_600), (DAY_SECONDS, 30 * DAY_SECONDS)]
KEYS_OF_A_KIND = 12  # at the same time, and as many fields
FIELD = "x" * 100  # with this, the elements of a hash with many fields are rows of their own
LOOK_EVERY_SECONDS = 0.05

# The cluster's time runs at most 1 % fast and 10 % slow (replica/consensus/cluster_time.cc).
FASTER_PART = 0.01
SLOWER_PART = 0.1
# While a node is unreachable, a clock that is behind can slow the cluster's time down, or hide how
# long all nodes were stopped. A restart of all nodes corrects the part that was not stored yet.
EARLY_SECONDS = 1.0
LATE_SECONDS = 4.0


@dataclass
class Key:
    """A key, or a field, that was set between two points in time."""

    name: str
    kind: tuple  # one of LIVES_SECONDS
    lives: float
    sent: float
    answered: float
    is_field: bool = False
    gone: bool = False

    def early(self):
        """The key must exist until then."""
        return self.sent + (self.lives - EARLY_SECONDS) / (1 + FASTER_PART)

    def late(self):
        """The key must be gone from then on."""
        return self.answered + self.lives / (1 - SLOWER_PART) + LATE_SECONDS

    def judge(self, there, written, answered, where):
        """Checks a read that was answered at `answered`, after a write that was sent at `written`.
        An expiry is a write too, so while no write succeeds the key may stay."""
        self.gone = self.gone or not there
        lived = f"{self.name}, which lives {self.lives:.3f} s, is"
        if not there and answered < self.early():
            raise Wrong(f"{lived} gone after {answered - self.sent:.3f} s on {where}")
        if there and written > self.late():
            raise Wrong(f"{lived} there after {written - self.answered:.3f} s on {where}")


class Client(Worker):
    def step(self):
        self.load.ending.wait(LOOK_EVERY_SECONDS)
        keys = self.load.current()
        kind, is_field = self.chance.choice(LIVES_SECONDS), self.chance.random() < 0.5
        if sum((key.kind, key.is_field) == (kind, is_field) for key in keys) < KEYS_OF_A_KIND:
            self.add(kind, is_field)
        if keys:
            self.look(keys)

    def add(self, kind, is_field):
        lives = round(self.chance.uniform(*kind), 3)
        name, live = self.load.new_name(), int(lives * 1000)
        command = ("SET", name, "x", "PX", live)
        if is_field:
            command = ("HSETEX", self.load.hash, "PX", live, "FIELDS", 1, name, FIELD)
        sent = time.monotonic()
        reply = self.connection(command)[0]
        if isinstance(reply, ReplyError):
            self.refused(reply)
            return
        self.load.keys.append(Key(name, kind, lives, sent, time.monotonic(), is_field))
        self.counts[f"{'fields' if is_field else 'keys'} with a time to live"] += 1

    def look(self, keys):
        written = ("SET", self.load.names[0], "x")
        simple = [key for key in keys if not key.is_field]
        fields = [key for key in keys if key.is_field]
        reads = {
            (*read, *(key.name for key in some)): some
            for read, some in ((("MGET",), simple), (("HMGET", self.load.hash), fields))
            if some
        }
        sent = time.monotonic()
        write, *replies = self.connection(written, *reads)
        answered = time.monotonic()
        for reply in (write, *replies):
            if isinstance(reply, ReplyError):
                self.refused(reply)
        written = sent if write == "OK" else 0
        for some, reply in zip(reads.values(), replies):
            if isinstance(reply, ReplyError):
                continue
            for key, value in zip(some, reply):
                key.judge(value is not None, written, answered, f"node {self.connection.node.name}")


class Lifetimes(Workers):
    """The clients. Their keys are deleted at the end."""

    def __init__(self, cluster, seed=None, clients=3):
        super().__init__(cluster, seed)
        self.numbers = itertools.count(1)
        self.hash = f"lasting:{self.seed}:fields"
        self.names = [f"lasting:{self.seed}"]  # all keys and fields that may exist
        self.keys = []  # those whose time of setting is known
        self.start(*(Client(self, number) for number in range(clients)))

    def judge(self):
        self.cluster.wait_leader().call("DEL", self.hash, *self.names, timeout=30)

    def new_name(self):
        name = f"lasting:{self.seed}:{next(self.numbers)}"
        self.names.append(name)
        return name

    def current(self):
        """All keys except those that were found to be gone in time."""
        now = time.monotonic()
        return [key for key in list(self.keys) if not (key.gone and now > key.late())]
