#!/usr/bin/env python3
"""Tests the checker of streams with consumer groups."""

import sys
import unittest

from tests.cluster.checkers.stream_groups import (
    CLAIMED,
    NEW,
    OWN,
    Delivery,
    Records,
    judge,
    judge_stream,
)
from tests.cluster.checkers.worker import Wrong


def delivery(entry, number=1, how=NEW, reader="a", sent=10.0):
    return Delivery(entry, (number, 0), how, reader, sent)


def records(added, *deliveries, finished=()):
    result = Records(added)
    result.deliveries = list(deliveries)
    result.finished = dict(finished)
    return result


class StreamGroupsTest(unittest.TestCase):
    def refuses(self, what, *arguments, **options):
        with self.assertRaisesRegex(Wrong, what):
            judge(records(*arguments, **options))

    def test_accepts_entries_that_are_delivered_and_recovered(self):
        judge(
            records(
                {b"1": True, b"2": True, b"3": False, b"4": False},
                delivery(b"1", 1),
                delivery(b"2", 2, reader="b"),
                delivery(b"1", 1, OWN, sent=11.0),
                delivery(b"1", 1, CLAIMED, "b", 12.0),
                delivery(b"3", 3),
                finished={b"1": 13.0, b"2": 11.0},
            )
        )

    def test_accepts_an_entry_of_which_only_a_claim_was_answered(self):
        judge(records({b"1": True}, delivery(b"1", how=CLAIMED)))

    def test_accepts_a_delivery_while_the_entry_is_acknowledged(self):
        claimed = delivery(b"1", how=CLAIMED, sent=12.0)
        judge(records({b"1": True}, delivery(b"1"), claimed, finished={b"1": 12.5}))

    def test_refuses_a_missing_entry(self):
        self.refuses("did not receive 1 entries", {b"1": True, b"2": True}, delivery(b"1"))

    def test_refuses_an_entry_that_was_not_added(self):
        self.refuses("refused or never added", {}, delivery(b"1"))

    def test_refuses_an_entry_that_is_new_twice(self):
        twice = (delivery(b"1"), delivery(b"1", reader="b"))
        self.refuses("as a new entry twice", {b"1": True}, *twice)

    def test_refuses_an_entry_that_was_acknowledged(self):
        for how in (OWN, CLAIMED):
            twice = (delivery(b"1"), delivery(b"1", how=how, sent=12.0))
            self.refuses("was acknowledged", {b"1": True}, *twice, finished={b"1": 11.0})

    def test_refuses_another_order(self):
        self.refuses(
            "after a later one", {b"1": True, b"2": True}, delivery(b"2", 2), delivery(b"1", 1)
        )

    def test_judges_what_the_stream_holds(self):
        judge_stream([b"1", b"3"], {b"1": True, b"2": False, b"3": False})
        for entries, added in (
            ([], {b"1": True}),
            ([b"1", b"1"], {b"1": True}),
            ([b"1", b"1"], {b"1": False}),
            ([b"1"], {}),
        ):
            with self.subTest(entries=entries, added=added), self.assertRaises(Wrong):
                judge_stream(entries, added)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
