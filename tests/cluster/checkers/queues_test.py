#!/usr/bin/env python3
"""Tests the checker of queues."""

import sys
import unittest

from tests.cluster.checkers.queues import Records, judge
from tests.cluster.checkers.worker import Wrong

CLIENT, OTHER = 1, 2


def records(pushed, popped=(), losses_most=0):
    result = Records()
    result.pushed = pushed
    result.popped = [(client, "key", element) for client, element in popped]
    result.losses_most = losses_most
    return result


class QueuesTest(unittest.TestCase):
    def refuses(self, what, *arguments, left=(), **options):
        with self.assertRaisesRegex(Wrong, what):
            judge(records(*arguments, **options), left)

    def test_accepts_elements_that_are_delivered_or_left(self):
        popped = [(CLIENT, b"7.1"), (OTHER, b"7.3"), (CLIENT, b"7.2")]
        pushed = dict.fromkeys([b"7.1", b"7.2", b"7.3", b"7.4"], True)
        judge(records(pushed, popped), [b"7.4"])

    def test_accepts_a_push_with_an_unknown_outcome_in_both_cases(self):
        pushed = {b"7.1": False, b"7.2": False, b"7.3": False}
        judge(records(pushed, [(CLIENT, b"7.1")]), [b"7.3"])

    def test_accepts_as_many_losses_as_there_were_unknown_pops(self):
        pushed = {b"7.1": True, b"7.2": True}
        judge(records(pushed, losses_most=2), [])
        self.refuses("lost 2 elements", pushed, losses_most=1)

    def test_accepts_a_late_push_behind_later_ones(self):
        popped = [(CLIENT, b"7.2"), (CLIENT, b"7.1"), (CLIENT, b"7.3")]
        judge(records({b"7.1": False, b"7.2": True, b"7.3": True}, popped), [])

    def test_refuses_a_second_delivery(self):
        self.refuses("2 times", {b"7.1": True}, [(CLIENT, b"7.1"), (OTHER, b"7.1")])
        self.refuses("2 times", {b"7.1": False}, [(CLIENT, b"7.1")], left=[b"7.1"])

    def test_refuses_an_element_whose_push_was_refused(self):
        self.refuses("refused or never pushed", {}, [(CLIENT, b"7.1")])
        self.refuses("refused or never pushed", {}, left=[b"7.1"])

    def test_refuses_a_loss(self):
        self.refuses("lost 1 element", {b"7.1": True, b"7.2": True}, [(CLIENT, b"7.2")])

    def test_refuses_another_order(self):
        pushed = {b"7.1": True, b"7.2": True}
        self.refuses("b'7.1' to client 1 after b'7.2'", pushed, [(1, b"7.2"), (1, b"7.1")])


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
