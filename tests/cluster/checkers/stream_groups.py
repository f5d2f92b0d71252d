"""A stream with consumer groups during faults. Producers add unique entries. Readers on all nodes
wait for them, acknowledge most of them, and sometimes die before they do. Then others claim what is
pending. Each group must receive every entry, and none again after it was acknowledged."""

import collections
import itertools
import time
from typing import NamedTuple

from tests.cluster.checkers.waiters import Waiter, Waiters
from tests.cluster.checkers.worker import Lost, ReplyError, Worker, Wrong, ask

DATABASE = 2
PRODUCERS = 1
READERS = {"workers": 3, "auditors": 1}  # of each group
PAUSE_SECONDS = 0.01  # between the entries of a producer
CLAIMED_AFTER_MS = 300
DIES = 0.05  # the part of deliveries that a reader does not survive
LAST = b"last"  # entries that dismiss readers
NEW, OWN, CLAIMED = "new", "its own", "claimed"


class Delivery(NamedTuple):
    """An entry that a reader received."""

    entry: bytes
    id: tuple
    how: str  # NEW: nobody had it before. OWN: the reader had it before. CLAIMED: another had it
    reader: str
    sent: float  # when the command was sent


class Records:
    """What the clients know about the entries of a stream, and about one group."""

    def __init__(self, added):
        self.added = added  # whether an entry was acknowledged; without those that were refused
        self.deliveries = []  # of each reader in order
        self.finished = {}  # when the group's XACK of an entry was answered


def judge(records, group="the group"):
    """Raises an exception if the group missed an entry or received one wrongly."""
    received, newest = set(), {}
    for delivery in records.deliveries:
        entry, how = delivery.entry, f"{group} delivered {delivery.entry}"
        if entry not in records.added:
            raise Wrong(f"{how}, which was refused or never added")
        if delivery.sent > records.finished.get(entry, float("inf")):
            raise Wrong(f"{how} ({delivery.how}) to {delivery.reader} after it was acknowledged")
        if delivery.how == NEW:
            if entry in received:
                raise Wrong(f"{how} as a new entry twice")
            if delivery.id <= newest.get(delivery.reader, (0, 0)):
                raise Wrong(f"{how} to {delivery.reader} after a later one")
            received.add(entry)
            newest[delivery.reader] = delivery.id
    known = {delivery.entry for delivery in records.deliveries}
    missed = [entry for entry, made in records.added.items() if made and entry not in known]
    if missed:
        raise Wrong(f"{group} did not receive {len(missed)} entries: {missed[:5]}")


def judge_stream(entries, added):
    """Checks the entries that the stream holds at the end."""
    times = collections.Counter(entries)
    for entry, made in added.items():
        if times[entry] > 1 or times[entry] < made:
            raise Wrong(f"the stream holds {entry} {times[entry]} times")
    if invented := times.keys() - added.keys():
        raise Wrong(f"the stream holds {invented}, which were refused or never added")


def parse_id(text):
    return tuple(map(int, text.split(b"-")))


class Producer(Worker):
    database = DATABASE

    def __init__(self, load, number):
        super().__init__(load, number)
        self.numbers = itertools.count(1)

    def step(self):
        self.load.ending.wait(PAUSE_SECONDS)
        if self.load.closing.is_set():
            self.load.ending.wait()
            return
        added, entry = self.load.added, b"%d.%d" % (self.number, next(self.numbers))
        added[entry] = False
        reply = self.connection(("XADD", self.load.key, "*", "entry", entry))[0]
        if not isinstance(reply, ReplyError):
            added[entry] = True
            self.done(True)
        elif self.refused(reply):
            del added[entry]


class Reader(Waiter):
    database = DATABASE

    def __init__(self, load, number, group):
        super().__init__(load, number)
        self.group = group
        self.lives = 0
        self.returns = False

    @property
    def name(self):
        return f"reader {self.number}.{self.lives}"

    def connect(self):
        """Half of the readers that return continue with what they had."""
        super().connect()
        self.returns = self.chance.random() < 0.5
        self.lives += not self.returns

    def take(self, seconds):
        began, what = time.monotonic(), self.chance.random()
        key, count = self.load.key, self.chance.choice((1, 10))
        read = ("XREADGROUP", "GROUP", self.group, self.name, "COUNT", count)
        if self.returns:
            reply = self.once(*read, "STREAMS", key, 0)
            how, entries = OWN, reply[0][1] if reply else ()
            self.returns = bool(entries)
        elif what < 0.1:
            claim = ("XAUTOCLAIM", key, self.group, self.name, CLAIMED_AFTER_MS, 0, "COUNT", count)
            reply = self.once(*claim)
            how, entries = CLAIMED, reply[1] if reply else ()
        else:
            block = max(1, int(seconds * 1000)) if seconds else 0
            reply = self.wait(seconds, *read, "BLOCK", block, "STREAMS", key, ">")
            how, entries = NEW, reply[0][1] if reply else ()
        if entries:
            self.receive(entries, how, began)

    def once(self, *command):
        """None if it was refused."""
        reply = self.connection(command)[0]
        if isinstance(reply, ReplyError):
            self.refused(reply)
            return None
        return reply

    def receive(self, entries, how, began):
        received = self.load.note(self.group, entries, how, self.name, began)
        self.counts["entries received"] += len(received)
        if self.chance.random() < DIES:
            raise Lost("the reader dies")
        if self.once("XACK", self.load.key, self.group, *(each[0] for each in entries)) is not None:
            self.load.finish(self.group, received)
        if len(received) < len(entries):
            self.dismissed = True


class StreamGroups(Waiters):
    """All producers and readers of one stream, which is deleted at the end."""

    def __init__(self, cluster, seed=None, nodes=None):
        super().__init__(cluster, seed, nodes)
        self.key = f"stream:{self.seed}"
        self.added = {}
        self.records = {group: Records(self.added) for group in READERS}
        creations = (("XGROUP", "CREATE", self.key, group, 0, "MKSTREAM") for group in READERS)
        ask(cluster.wait_leader(), DATABASE, *creations)
        numbers = itertools.count()
        groups = itertools.chain(*([group] * count for group, count in READERS.items()))
        readers = [Reader(self, next(numbers), group) for group in groups]
        self.start(*readers, *(Producer(self, next(numbers)) for _ in range(PRODUCERS)))

    def note(self, group, entries, how, reader, began):
        """Records a delivery. Returns its entries without those that dismiss readers."""
        received = [(number, fields[1]) for number, fields in entries if fields[1] != LAST]
        self.records[group].deliveries += [
            Delivery(entry, parse_id(number), how, reader, began) for number, entry in received
        ]
        return [entry for _, entry in received]

    def finish(self, group, entries):
        answered = time.monotonic()
        for entry in entries:
            self.records[group].finished.setdefault(entry, answered)

    def serve(self, waiting):
        node = self.cluster.wait_leader()
        groups = {reader.group for reader in waiting}
        for state in self.states(node):
            if state["name"].decode() in groups and state["lag"] == 0:
                ask(node, DATABASE, *[("XADD", self.key, "*", "entry", LAST)] * len(waiting))
                return

    def states(self, node):
        found = ask(node, DATABASE, ("XINFO", "GROUPS", self.key))[0]
        return [dict(zip((name.decode() for name in each[::2]), each[1::2])) for each in found]

    def judge(self):
        node = self.cluster.wait_leader()
        for group, records in self.records.items():
            self.recover(node, group)
            judge(records, f"the group {group}")
        entries = ask(node, DATABASE, ("XRANGE", self.key, "-", "+"))[0]
        judge_stream([fields[1] for _, fields in entries if fields[1] != LAST], self.added)
        ask(node, DATABASE, ("DEL", self.key))

    def recover(self, node, group):
        """Receives what is left: new entries, and those that are pending with dead readers."""
        read = ("XREADGROUP", "GROUP", group, "heir", "STREAMS", self.key, ">")
        claim = ("XAUTOCLAIM", self.key, group, "heir", 0, 0, "COUNT", 100)
        while True:
            began = time.monotonic()
            new, (_, claimed, _) = ask(node, DATABASE, read, claim)
            entries = new[0][1] if new else []
            received = self.note(group, entries, NEW, "heir", began)
            received += self.note(group, claimed, CLAIMED, "heir", began)
            ids = [number for number, _ in [*entries, *claimed]]
            if not ids:
                break
            ask(node, DATABASE, ("XACK", self.key, group, *ids))
            self.finish(group, received)
        pending = ask(node, DATABASE, ("XPENDING", self.key, group))[0][0]
        if pending:
            raise Wrong(f"{pending} entries of {group} are pending, and cannot be claimed")
