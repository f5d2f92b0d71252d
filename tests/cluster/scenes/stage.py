"""Plays steps on servers, and reports what each client has received, byte for byte."""

import collections
import contextlib
import socket

from tests.clients import harness
from tests.cluster.nodes import WAIT_SECONDS

from . import steps

GROUPS = [("XGROUP", "CREATE", key, name, 0, "MKSTREAM") for key in steps.STREAMS for name in "gh"]
READ_ALL = [
    *(("LRANGE", key, 0, -1) for key in steps.LISTS),
    *(("ZRANGE", key, 0, -1, "WITHSCORES") for key in steps.ZSETS),
    *(("XRANGE", key, "-", "+") for key in steps.STREAMS),
    *(("XPENDING", key, "g") for key in steps.STREAMS),
    ("MGET", *(f"n{client}" for client in range(steps.CLIENTS))),
]
CLOSED = b"(closed)"
OPERATOR = "operator"

# `received` has the replies of one step by client, `waiting` the clients that still lack a reply.
Outcome = collections.namedtuple("Outcome", "received waiting data")


class Difference(AssertionError):
    """kvorum has not done what Redis did."""


def end_of_value(data, start=0):
    """Where the RESP value at `start` ends, or None if it is incomplete."""
    line_end = data.find(b"\r\n", start)
    if line_end < 0:
        return None
    kind, end = data[start : start + 1], line_end + 2
    count = int(data[start + 1 : line_end]) if kind in b"$*%" else -1
    if kind == b"$" and count >= 0:
        end += count + 2
        return end if end <= len(data) else None
    for _ in range(count * 2 if kind == b"%" else count):
        if (end := end_of_value(data, end)) is None:
            return None
    return end


class Actor:
    """One connection of a client."""

    def __init__(self, connection, protocol):
        self.connection = connection
        connection.call("HELLO", protocol)
        self.id = connection.call("CLIENT", "ID")
        connection.socket.setblocking(False)
        self.input = b""
        self.unanswered = collections.deque()

    def send(self, units):
        commands = [command for unit in units for command in unit]
        self.unanswered += commands
        self.connection.send_raw(b"".join(harness.encode(*command) for command in commands))

    def receive(self):
        """The replies that have arrived since the last call, and CLOSED at the end."""
        ended, replies = [], []
        try:
            while data := self.connection.socket.recv(65536):
                self.input += data
            ended = [CLOSED]
        except ConnectionResetError:
            ended = [CLOSED]
        except BlockingIOError:
            pass
        while end := end_of_value(self.input):
            replies.append(self.input[:end])
            self.input = self.input[end:]
            if self.unanswered:
                self.unanswered.popleft()
        return replies + ended


class Stage:
    """Client n connects to server n modulo the number of servers, when a step first needs it."""

    def __init__(self, servers):
        self.servers = servers
        self.operators = [self.connect(server) for server in servers]
        self.actors = {}
        self.received = {}
        self.paused = False

    def connect(self, server):
        return harness.Client(server.port, timeout=WAIT_SECONDS)

    def close(self):
        for connection in [*self.operators, *(each.connection for each in self.actors.values())]:
            connection.close()

    def clear(self):
        for client in list(self.actors):
            self.drop(client)
        for operator in self.operators:
            operator.call("CLIENT", "KILL", "TYPE", "normal")
        self.everywhere("CLIENT", "UNPAUSE")
        self.paused = False
        harness.wait_until(lambda: self.counts() == self.own_counts(), "all clients have left")
        self.pass_barrier()
        replies = self.operators[0].pipeline([("FLUSHALL",), *GROUPS])
        assert set(replies) == {"OK"}, replies

    def everywhere(self, *command):
        return [operator.call(*command) for operator in self.operators]

    def actor(self, client):
        if client not in self.actors:
            connection = self.connect(self.servers[client % len(self.servers)])
            self.actors[client] = Actor(connection, 3 if client >= 4 else 2)
        return self.actors[client]

    def drop(self, client):
        self.actors.pop(client).connection.close()

    def waiting(self):
        return sorted(client for client, actor in self.actors.items() if actor.unanswered)

    def begin(self, step):
        self.received = {}
        actor = None if step.client is None else self.actor(step.client)
        if step.action in (steps.SEND, steps.HALF_CLOSE):
            actor.send(step.units)
            if step.action == steps.HALF_CLOSE:
                actor.connection.socket.shutdown(socket.SHUT_WR)
        elif step.action == steps.DISCONNECT:
            self.drop(step.client)
        elif actor is not None:
            command = {
                steps.KILL: ("KILL", "ID", actor.id),
                steps.UNBLOCK: ("UNBLOCK", actor.id, "TIMEOUT"),
                steps.UNBLOCK_ERROR: ("UNBLOCK", actor.id, "ERROR"),
            }[step.action]
            self.received[OPERATOR] = [self.operators[0].call("CLIENT", *command)]
        else:
            command = {
                steps.PAUSE: ("PAUSE", 900_000, "WRITE"),
                steps.BRIEF_PAUSE: ("PAUSE", 10, "ALL"),
                steps.UNPAUSE: ("UNPAUSE",),
            }[step.action]
            self.everywhere("CLIENT", *command)
            self.paused = step.action == steps.PAUSE

    def collect(self):
        """Returns whether anything has arrived."""
        arrived = False
        for client, actor in list(self.actors.items()):
            if replies := actor.receive():
                arrived = True
                self.received.setdefault(client, []).extend(replies)
                if replies[-1] == CLOSED:
                    self.drop(client)
        return arrived

    def counts(self):
        """The connected and the blocked clients of each server, as it reports them."""
        found = []
        for text in self.everywhere("INFO", "clients"):
            fields = dict(line.split(b":", 1) for line in text.splitlines() if b":" in line)
            found.append((int(fields[b"connected_clients"]), int(fields[b"blocked_clients"])))
        return found

    def own_counts(self):
        """The same, as the clients see it."""
        size = len(self.servers)
        connected = collections.Counter(client % size for client in self.actors)
        blocked = collections.Counter(client % size for client in self.waiting())
        return [(1 + connected[place], blocked[place]) for place in range(size)]

    def outcome(self):
        data = self.operators[0].pipeline(READ_ALL)
        self.collect()
        return Outcome(self.received, self.waiting(), data)


class Reference(Stage):
    """One Redis. A Unix socket delivers at once, so a PING is answered behind all earlier input."""

    def connect(self, server):
        return harness.Client(None, timeout=WAIT_SECONDS, path=server.unix_socket)

    def pass_barrier(self):
        for _ in range(3):
            self.everywhere("PING")

    def is_quiet(self):
        self.pass_barrier()
        if self.collect():
            return False
        heads = (self.actors[client].unanswered[0] for client in self.waiting())
        return not any(map(steps.is_short_wait, heads)) and self.counts() == self.own_counts()

    def play(self, step):
        self.begin(step)
        harness.wait_until(self.is_quiet, f"Redis has finished {steps.describe(step)}", pause=0)
        return self.outcome()


class Candidate(Stage):
    """The nodes of one kvorum cluster."""

    def pass_barrier(self):
        """Afterwards, no first try of a waiting client is in flight, and all nodes know the line:
        the answers to CLIENT LIST travel behind that news."""
        if not self.paused:
            for operator in self.operators:
                operator.send("INCR", "barrier")
            for operator in self.operators:
                assert isinstance(reply := operator.reply(), int), reply
        if len(self.servers) > 1:
            self.everywhere("CLIENT", "LIST")

    def play(self, step, expected, seconds=WAIT_SECONDS):
        """Raises a Difference unless the step has the expected outcome."""

        def has_arrived():
            self.collect()
            for client, replies in self.received.items():
                if replies != expected.received.get(client, [])[: len(replies)]:
                    return True  # waiting longer cannot repair this
            return self.received == expected.received and self.counts() == self.own_counts()

        self.begin(step)
        with contextlib.suppress(TimeoutError):
            harness.wait_until(has_arrived, "the replies of Redis", seconds, 0.0005)
        self.pass_barrier()
        got = self.outcome()
        for name, theirs, ours in zip(Outcome._fields, expected, got):
            if theirs != ours:
                raise Difference(f"{name}:\n  Redis  {theirs}\n  kvorum {ours}")
        if (counts := self.counts()) != self.own_counts():
            raise Difference(f"(connected, blocked) is {counts} instead of {self.own_counts()}")
