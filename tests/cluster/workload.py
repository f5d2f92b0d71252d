"""The load of strings. Clients on all nodes read with every consistency level, write, run
transactions and pipelines, and record what they saw and when. When the load has ended,
linearizability.py and sequential.py check these records.

Keys are used for one load only. There are registers, counters, lists that only grow, pairs that a
transaction keeps equal, totals that are counted with WATCH, and a private key for each client.
"""

import itertools
import time

from tests.clients import harness
from tests.cluster.checkers.linearizability import NOT_INTEGER, UNKNOWN, Operation, check_all
from tests.cluster.checkers.sequential import Reader, Versions
from tests.cluster.checkers.worker import Lost, Worker, Workers, Wrong

LIST_SECONDS = 0.5  # then starts a new list
KEYS_SECONDS = 3.0  # then uses new keys
REGISTERS = 6
COUNTERS = 3
PAIRS = 2
TOTALS = 2
VERSIONED_KEYS = 4
ABORTED = object()  # a transaction that was not executed

_loads = itertools.count(1)


class Mixed(Worker):
    """Executes all operations that are checked by key."""

    def __init__(self, load, number):
        super().__init__(load, number)
        self.policy = ("LINEARIZABLE", "LEASE")[number % 2]
        self.written = 0
        self.private_number = 0
        self.pipelines = []  # [key, value, acknowledged?] of its private keys
        self.seen = {}  # its last read of each register
        self.kinds = (
            [self.register] * 8 + [self.counter] * 4 + [self.list] * 3 + [self.pair] * 2
            + [self.total] * 2 + [self.private]
        )  # fmt: skip

    def step(self):
        self.chance.choice(self.kinds)()

    def value(self):
        self.written += 1
        return b"%d.%d" % (self.number, self.written)

    def key(self, kind, count):
        return f"{self.load.prefix}{kind}{self.chance.randrange(count)}"

    def attempt(self, operation, commands, result):
        """Sends the commands and records the operation, its time, and what `result` makes of the
        last reply. Returns whether it was answered and nothing before it was refused. This matters
        because a GET may be answered after a WATCH that found no leader, and without the watch the
        transaction would prove nothing."""
        operation.invoked = time.monotonic_ns()
        try:
            replies = self.connection(*commands)
        except Lost:
            self.keep(operation)
            raise
        operation.returned = time.monotonic_ns()
        errors = [reply for reply in replies if isinstance(reply, harness.ReplyError)]
        reply = errors[-1] if errors else replies[-1]
        if isinstance(reply, harness.ReplyError) and "not an integer" not in str(reply):
            if not self.refused(reply):
                self.keep(operation)
            return False
        operation.result = result(reply)
        if operation.result is not ABORTED:
            self.keep(operation)
        self.done(operation.kind != "read")
        return True

    def keep(self, operation):
        if operation.kind == "read" and operation.result is UNKNOWN:
            return
        if operation.result is UNKNOWN:
            self.counts["unknown"] += 1
        self.operations.append(operation)

    def one(self, key, kind, command, argument=None, expected=None, result=lambda reply: reply):
        operation = Operation(self.number, key, kind, argument, expected)
        return operation if self.attempt(operation, [command], result) else None

    def register(self):
        key = self.key("register", REGISTERS)
        what = self.chance.random()
        if what < 0.4:
            if read := self.one(key, "read", ("GET", key)):
                self.seen[key] = read.result
        elif what < 0.7:
            value = self.value()
            self.one(key, "write", ("SET", key, value), value)
        elif what < 0.8:
            self.one(key, "delete", ("DEL", key))
        elif (expected := self.seen.get(key)) is not None:
            value = self.value()
            command = ("SET", key, value, "IFEQ", expected)
            self.one(key, "cas", command, value, expected, lambda reply: reply == "OK")

    def counter(self):
        key = self.key("counter", COUNTERS)
        what = self.chance.random()
        if what < 0.6:
            self.one(key, "incr", ("INCR", key), result=number_or_not)
        elif what < 0.98:
            self.one(key, "read", ("GET", key))
        else:
            self.one(key, "write", ("SET", key, "x"), b"x")
            self.one(key, "incr", ("INCR", key), result=number_or_not)
            self.one(key, "delete", ("DEL", key))

    def list(self):
        key = f"{self.load.prefix}list:{int(time.monotonic() / LIST_SECONDS)}"
        if self.chance.random() < 0.4:
            value = self.value() + b" "
            self.one(key, "append", ("APPEND", key, value), value)
        else:
            self.one(key, "read", ("GET", key))

    def pair(self):
        key = self.key("pair", PAIRS)
        other = key + ":other"
        value = self.value()
        write = [("MULTI",), ("SET", key, value), ("SET", other, value), ("EXEC",)]
        read = [("MULTI",), ("GET", key), ("GET", other), ("EXEC",)]

        def equal(reply):
            if len(reply) != 2 or reply[0] != reply[1]:
                raise Wrong(f"a transaction reads {reply} of {key}, whose halves are always equal")
            return reply[0]

        if self.chance.random() < 0.5:
            operation = Operation(self.number, key, "write", value)
            self.attempt(operation, write, lambda reply: "OK")
        else:
            self.attempt(Operation(self.number, key, "read"), read, equal)

    def total(self):
        key = self.key("total", TOTALS)
        read = Operation(self.number, key, "read")
        if not self.attempt(read, [("WATCH", key), ("GET", key)], lambda reply: reply):
            self.connection(("UNWATCH",))
            return
        value = b"%d" % (int(read.result or 0) + 1)
        operation = Operation(self.number, key, "cas", value, read.result)
        commands = [("MULTI",), ("SET", key, value), ("EXEC",)]
        self.attempt(operation, commands, lambda reply: ABORTED if reply is None else True)

    def private(self):
        """Only this client writes its private key, so a pipeline must read its own writes, with
        every consistency level."""
        self.private_number += 1
        key = f"{self.load.prefix}private:{self.number}:{self.private_number}"
        value = self.value()
        commands = [("SET", key, value), ("GET", key), ("APPEND", key, "+"), ("GET", key)]
        self.pipelines.append([key, value, False])
        replies = self.connection(*commands)
        for reply in replies:
            if isinstance(reply, harness.ReplyError):
                self.refused(reply)
                return
        if replies != ["OK", value, len(value) + 1, value + b"+"]:
            raise Wrong(f"{commands} was answered {replies}")
        self.pipelines[-1][2] = True
        self.done(True)


class VersionWriter(Worker):
    """The only writer of the keys that eventual readers read. A write that arrives late must not
    undo a newer one, so each write names the value it replaces."""

    def __init__(self, load, number):
        super().__init__(load, number)
        self.versions = load.versions
        self.current = {}  # by key, as far as known

    def step(self):
        number = (self.versions.sent + 1) % VERSIONED_KEYS
        key = self.load.versioned(number)
        if number not in self.current:
            reply = self.connection(("GET", key))[0]
            if isinstance(reply, harness.ReplyError):
                self.refused(reply)
                return
            self.current[number] = reply
        before = self.current.pop(number)
        version = self.versions.send()
        condition = ("NX",) if before is None else ("IFEQ", before)
        reply = self.connection(("SET", key, version, *condition))[0]
        if isinstance(reply, harness.ReplyError):
            self.refused(reply)
        elif reply == "OK":
            self.versions.acknowledge(version)
            self.current[number] = b"%d" % version
            self.done(True)


class EventualReader(Worker):
    policy = "EVENTUAL"

    def __init__(self, load, number):
        super().__init__(load, number)
        self.readers = []

    def connect(self):
        super().connect()
        name = f"connection {len(self.readers)} of client {self.number}"
        self.readers.append(Reader(f"{name} on node {self.connection.node.name}"))

    def step(self):
        number = self.chance.randrange(VERSIONED_KEYS)
        reply = self.connection(("GET", self.load.versioned(number)))[0]
        sent = self.load.versions.sent
        if isinstance(reply, harness.ReplyError):
            self.refused(reply)
        else:
            self.readers[-1].read(number, int(reply or 0), sent)
            self.done(False)


def number_or_not(reply):
    return NOT_INTEGER if isinstance(reply, harness.ReplyError) else reply


class Load(Workers):
    """All clients, whose records are checked at the end."""

    def __init__(self, cluster, clients=10, readers=2, seed=None, nodes=None):
        super().__init__(cluster, seed, nodes)
        self.number = next(_loads)
        self.began = time.monotonic()
        self.versions = Versions(VERSIONED_KEYS)
        numbers = itertools.count()
        mixed = [Mixed(self, next(numbers)) for _ in range(clients)]
        writer = VersionWriter(self, next(numbers))
        self.readers = [EventualReader(self, next(numbers)) for _ in range(readers)]
        self.start(*mixed, writer, *self.readers)

    @property
    def prefix(self):
        """The prefix of the keys in use. It changes, so that no history grows without limit."""
        return f"{self.number}.{int((time.monotonic() - self.began) / KEYS_SECONDS)}:"

    def versioned(self, number):
        return f"{self.number}:version:{number}"

    def judge(self):
        check_all([each for worker in self.workers for each in worker.operations])
        for reader in self.readers:
            for connection in reader.readers:
                connection.judge(self.versions)
