#!/usr/bin/env python3
"""Tests the checker of sets, sorted sets and hashes."""

import sys
import unittest

from tests.cluster.checkers.elements import Records, judge, judge_order
from tests.cluster.checkers.worker import Wrong


class ElementsTest(unittest.TestCase):
    def setUp(self):
        self.records = Records()
        self.records.change({b"a": b"1", b"b": b"2", b"c": b"3"})
        self.records.change({b"a": b"4", b"c": None})

    def refuses(self, found):
        with self.assertRaises(Wrong):
            judge(found, self.records)

    def test_accepts_what_is_known(self):
        judge({b"a": b"4", b"b": b"2"}, self.records)

    def test_refuses_a_missing_element(self):
        self.refuses({b"a": b"4"})

    def test_refuses_an_old_value(self):
        self.refuses({b"a": b"1", b"b": b"2"})

    def test_refuses_an_element_that_was_removed_or_never_there(self):
        for name in (b"c", b"d"):
            self.refuses({b"a": b"4", b"b": b"2", name: b"3"})

    def test_accepts_only_both_results_of_an_unknown_outcome(self):
        self.records.doubt({b"a": b"5", b"b": None, b"d": b"6"})
        judge({b"a": b"4", b"b": b"2"}, self.records)
        judge({b"a": b"5", b"d": b"6"}, self.records)
        self.refuses({b"b": b"2"})
        self.refuses({b"a": b"1"})
        self.refuses({b"a": b"4", b"d": b"7"})

    def test_judges_the_order_of_a_sorted_set(self):
        values = {b"b": b"1", b"a": b"2", b"c": b"2", b"d": b"10"}
        judge_order(values, {b"a": 1, b"d": 3})
        for ranks in ({b"a": 2}, {b"a": None}):
            with self.assertRaises(Wrong):
                judge_order(values, ranks)
        for wrong in ({b"c": b"2", b"a": b"2"}, {b"d": b"10", b"a": b"2"}):
            with self.assertRaises(Wrong):
                judge_order(wrong, {})


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
