#!/usr/bin/env python3
"""Tests that clients which are forgotten, or stop to wait too early, are noticed."""

import sys
import unittest

from tests.cluster.checkers.waiters import Waiter, Waiters
from tests.cluster.checkers.worker import ReplyError, Wrong


class Answers:
    """A connection to a node that always gives the same reply."""

    client = None

    def __init__(self, reply=None):
        self.reply = reply
        self.node = self
        self.name = "here"

    def __call__(self, *commands, seconds):
        return [self.reply]

    def close(self):
        pass


class Patient(Waiter):
    """Needs no server."""

    def connect(self):
        self.connection = Answers()

    def take(self, seconds):
        self.load.ending.wait(0.001)
        self.dismissed = self in self.load.served


class Patients(Waiters):
    def __init__(self, forgets):
        super().__init__(cluster=None, seed=1)
        self.served = []
        self.forgets = forgets
        self.start(*(Patient(self, number) for number in range(3)))

    def serve(self, waiting):
        self.served += [waiter for waiter in waiting if waiter.number != self.forgets]


class WaitersTest(unittest.TestCase):
    def test_accepts_that_all_are_served(self):
        with Patients(forgets=None) as load:
            pass
        self.assertEqual(load.waiting(), [])

    def test_refuses_a_forgotten_client(self):
        load = Patients(forgets=1)
        with self.assertRaisesRegex(Wrong, "something for them: patient 1 on node here"):
            load.dismiss(seconds=0.2)
        load.end()

    def answered(self, reply, seconds):
        """Returns what a client makes of an immediate reply to a wait, and the unknown outcomes."""
        waiter = Patient(Waiters(cluster=None), 1)
        waiter.connection = Answers(reply)
        return waiter.wait(seconds, "BLPOP", "key", seconds), waiter.unknown

    def test_accepts_an_element_and_errors_that_clients_retry(self):
        self.assertEqual(self.answered([b"key", b"element"], 0), ([b"key", b"element"], 0))
        self.assertEqual(self.answered(ReplyError("CLUSTERDOWN no leader"), 0), (None, 0))
        self.assertEqual(self.answered(ReplyError("UNCERTAIN what happened"), 0), (None, 1))

    def test_refuses_waits_that_end_early(self):
        for seconds in (0, 1):
            with self.assertRaisesRegex(Wrong, "got nothing after 0.0"):
                self.answered(None, seconds)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
