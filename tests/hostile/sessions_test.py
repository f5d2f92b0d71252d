#!/usr/bin/env python3
"""Whole sessions of clients that send anything: every command with sensible and senseless
arguments, in transactions and subscriptions, in pieces, and interrupted anywhere. The server must
continue and serve other clients, and acknowledged writes must survive a kill -9.

    sessions_test.py [--seconds N] [--seed S]
"""

import argparse
import random
import select
import sys
import time
import unittest

from tests.clients import harness
from tests.hostile.hostile import unharmed

SECONDS = harness.sized(4, 15)
SESSIONS = 8  # at the same time
BYTES_MAX = 200_000  # that one session sends without waiting
# These stop the server or the test's own access, or block all clients by design.
LEFT_OUT = {"SHUTDOWN", "DEBUG", "CONFIG", "RAFT", "FLUSHALL", "FLUSHDB", "DELALL", "MONITOR"}
LEFT_OUT_CLIENT = {b"PAUSE", b"KILL"}
WORDS = [
    b"", b"0", b"1", b"-1", b"9223372036854775807", b"-9223372036854775808", b"1e400", b"nan",
    b"*", b"[", b"a*b*c*", b"\\", b"key", b"key:1", b"{tag}", b"EX", b"PX", b"NX", b"XX", b"GET",
    b"KEEPTTL", b"LIMIT", b"MATCH", b"COUNT", b"STREAMS", b"BLOCK", b"$", b"0-0", b"1-1", b"ON",
    b"OFF", b"BCAST", b"PREFIX", b"HELP", b"ID", b"LIST", b"INFO", b"SETNAME", b"TRACKING",
    b"REPLY", b"SKIP", b"__watch__@0:*", b"__keyspace@0__:*", b"\x00\xff\r\n", b"LEN", b"IDX",
]  # fmt: skip


class Session:
    """One connection and the data that it will send."""

    def __init__(self, port, commands, chance):
        self.chance = chance
        self.commands = commands
        self.client = harness.Client(port)
        self.client.socket.setblocking(False)
        self.left = b"".join(self.piece() for _ in range(chance.choice([1, 5, 200])))[:BYTES_MAX]
        self.reads = chance.random() < 0.8

    def piece(self):
        dice = self.chance.random()
        if dice < 0.03:
            return self.chance.randbytes(self.chance.randrange(1, 100))
        command = self.command()
        if dice < 0.06:
            cut = self.chance.randrange(len(command))
            return command[:cut] + self.chance.randbytes(1) + command[cut + 1 :]
        return command

    def command(self):
        name = self.chance.choice(self.commands)
        words = [self.word() for _ in range(self.chance.choice([0, 1, 1, 2, 2, 3, 4, 7]))]
        if name == "CLIENT" and words and words[0].upper() in LEFT_OUT_CLIENT:
            words = []
        return harness.encode(name, *words)

    def word(self):
        dice = self.chance.random()
        if dice < 0.02:
            return b"x" * self.chance.choice([1000, 70_000])
        return self.chance.choice(WORDS)

    def go_on(self):
        """False when the session is over."""
        try:
            if self.left:
                size = self.chance.choice([1, 100, 10_000, len(self.left)])
                self.left = self.left[self.client.socket.send(self.left[:size]) :]
            if self.reads and select.select([self.client.socket], [], [], 0)[0]:
                return bool(self.client.socket.recv(1 << 20))
        except BlockingIOError:
            pass
        except OSError:
            return False
        return bool(self.left) or self.chance.random() < 0.9


def commands_of(client):
    names = [name.upper() for name in client.call("COMMAND", "LIST")]
    return sorted({name.decode() for name in names} - LEFT_OUT)


class Sessions(unittest.TestCase):
    options = argparse.Namespace(seconds=SECONDS, seed=None)

    def test_whatever_clients_send_the_others_are_served(self):
        seed = self.options.seed or random.randrange(2**32)
        print(f"again with: sessions_test.py --seed {seed}", flush=True)
        with harness.running("kvorum") as server:
            with server.client() as client:
                client.call("SET", "kept", str(seed))
                commands = commands_of(client)
            with unharmed(server):
                self.drive(server, commands, random.Random(seed))
            server.restart()
            with server.client() as client:
                # Now and then a session sends SWAPDB 0 1.
                read = ("GET", "kept")
                first, _, second = client.pipeline([read, ("SELECT", 1), read])
                self.assertCountEqual([first, second], [str(seed).encode(), None])

    def drive(self, server, commands, chance):
        sessions = []
        ends = time.monotonic() + self.options.seconds
        while time.monotonic() < ends:
            while len(sessions) < SESSIONS:
                sessions.append(Session(server.port, commands, chance))
            for session in list(sessions):
                if not session.go_on():
                    session.client.close()
                    sessions.remove(session)
            self.assertIsNone(server.process.poll(), server.log())
        for session in sessions:
            session.client.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=SECONDS)
    parser.add_argument("--seed", type=int)
    Sessions.options, rest = parser.parse_known_args()
    sys.exit(unittest.main(argv=[sys.argv[0], *rest], verbosity=2))
