#!/usr/bin/env python3
"""Each guarantee in docs/guarantees.md has tests in tests/GUARANTEES.md, and those tests exist."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/guarantees.md").read_text(encoding="utf-8")
TESTS = (ROOT / "tests/GUARANTEES.md").read_text(encoding="utf-8")
TEST_PATH = re.compile(r"`(tests/[^`]*)`")


def sections(text):
    """{heading: text}"""
    return dict(section.split("\n", 1) for section in text.split("\n## ")[1:])


class Guarantees(unittest.TestCase):
    def test_the_named_tests_exist(self):
        missing = [path for path in TEST_PATH.findall(PAGE + TESTS) if not (ROOT / path).exists()]
        self.assertEqual(missing, [])

    def test_each_guarantee_names_a_test(self):
        tested = [title for title, text in sections(TESTS).items() if TEST_PATH.search(text)]
        self.assertTrue(tested)
        self.assertEqual(tested, list(sections(PAGE)))


if __name__ == "__main__":
    unittest.main()
