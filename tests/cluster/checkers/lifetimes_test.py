#!/usr/bin/env python3
"""Tests the checker of keys with a time to live."""

import sys
import unittest

from tests.cluster.checkers.lifetimes import EARLY_SECONDS, LATE_SECONDS, Key
from tests.cluster.checkers.worker import Wrong


class LifetimesTest(unittest.TestCase):
    """Uses a key that was set between 100 and 101, for 10 seconds."""

    def judge(self, there, asked, answered):
        key = Key("k", (8, 30), 10.0, 100.0, 101.0)
        key.judge(there, asked, answered, "a node")
        return key

    def refused(self, *read):
        with self.assertRaises(Wrong):
            self.judge(*read)

    def test_accepts_a_key_that_expires_in_time(self):
        self.assertFalse(self.judge(True, 102, 103).gone)
        self.assertFalse(self.judge(True, 111, 130).gone)
        self.assertTrue(self.judge(False, 111, 112).gone)

    def test_accepts_a_slow_answer_that_may_be_right(self):
        self.judge(False, 102, 111)
        self.judge(True, 111, 200)

    def test_accepts_a_key_that_stays_while_nothing_can_be_written(self):
        self.judge(True, 0, 200)

    def test_refuses_a_key_that_is_gone_early(self):
        self.judge(False, 102, 110 - EARLY_SECONDS)
        self.refused(False, 102, 109.8 - EARLY_SECONDS)

    def test_refuses_a_long_one_that_is_gone_an_hour_early(self):
        month = 30 * 86_400
        key = Key("k", (month, month), month, 100.0, 101.0)
        with self.assertRaises(Wrong):
            key.judge(False, 102, 103, "a node")

    def test_refuses_a_key_that_stays(self):
        self.judge(True, 112 + LATE_SECONDS, 120)
        self.refused(True, 112.2 + LATE_SECONDS, 120)


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
