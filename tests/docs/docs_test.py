#!/usr/bin/env python3
"""What the documentation tells its readers to type works, and shows what it says.

  docs_test.py                          every page, and the tests of this test
  docs_test.py README.md docs/x.md      these pages
"""

import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.clients import harness
from tests.docs import page as docs
from tests.docs.page import ROOT, Mismatch, Page, matches

PAGES_AT_ONCE = 3  # they mostly wait


def text_of(path, root=ROOT):
    return (root / path).read_text(encoding="utf-8")


def pages(root=ROOT):
    """Those with something to run."""

    def has_example(path):
        runs = ("sh", *docs.PROGRAMS)
        return any(kind in runs for _, kind, _ in docs.steps(text_of(path, root)))

    paths = [path.relative_to(root) for path in root.rglob("*.md")]
    own = [path for path in paths if not {"build", "node_modules"} & set(path.parts)]
    return sorted(str(path) for path in own if has_example(path))


def run(text, root=ROOT):
    page = Page(text, root)
    try:
        page.run()
    finally:
        page.close()


def run_apart(path, script=__file__):
    """In a process of its own, because the end of a page ends all children of the process."""
    command = [sys.executable, "-B", script, path]
    return subprocess.run(command, capture_output=True, text=True)


class Pages(unittest.TestCase):
    def test_pages(self):
        paths = pages()
        self.assertIn("README.md", paths)
        with ThreadPoolExecutor(PAGES_AT_ONCE) as pool:
            for path, done in zip(paths, pool.map(run_apart, paths)):
                with self.subTest(path):
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class WrongPages(unittest.TestCase):
    """A page that is wrong is found."""

    def finds(self, text, word):
        with self.assertRaises(Mismatch) as raised:
            run(text)
        self.assertIn(word, str(raised.exception))

    def test_a_page_that_is_right(self):
        run(
            "```sh\necho port 6379 is free\ncd /tmp\n```\n\n```text\nport 6379 …\n```\n"
            "```sh\npwd\n```\n```text\n/tmp\n```\n"
        )

    def test_other_output(self):
        self.finds("```sh\necho a\n```\n```text\nb\n```\n", "line 1: shows:\na\n")

    def test_a_command_that_fails(self):
        self.finds("```sh\ntrue\nfalse\ntrue\n```\n", "failed: false")

    def test_a_command_that_would_reach_another_server(self):
        self.finds("```sh\necho kvorum log key\n```\n", "needs --nodes")
        run("```sh\necho kvorum log key \\\n  --nodes 127.0.0.1:6379\n```\n")

    def test_an_error_that_the_page_does_not_show(self):
        self.finds("```sh\necho '(error) ERR'\n```\n", "(error) ERR")

    def test_a_program_that_keeps_the_terminal(self):
        seconds, docs.BLOCK_SECONDS = docs.BLOCK_SECONDS, 1
        try:
            self.finds("```sh\ncat\necho next\n```\n", "did not end")
        finally:
            docs.BLOCK_SECONDS = seconds

    def test_another_terminal_with_other_output(self):
        seconds, docs.BLOCK_SECONDS = docs.BLOCK_SECONDS, 1
        note = "<!-- docs: terminal other -->\n"
        try:
            self.finds(f"{note}```sh\necho a; cat\n```\n{note}```text\nb\n```\n", "not:\nb")
        finally:
            docs.BLOCK_SECONDS = seconds

    def test_a_program_that_fails(self):
        self.finds("```python\nprint(1)\nraise SystemExit(3)\n```\n", "ended with 3")

    def test_output_with_gaps(self):
        self.assertTrue(matches("a … c\n…\nz\n", "a b c\n1\n2\nz\n"))
        self.assertTrue(matches("a\n…\nz\n", "a\nz\n"))
        self.assertFalse(matches("a … c\n", "a b d\n"))
        self.assertFalse(matches("a\n", "a\nb\n"))
        self.assertTrue(matches("b\n", "a\nb\n", anywhere=True))


if __name__ == "__main__":
    harness.require_program("redis-cli")
    harness.require_program("redis-server")
    docs.adopt_descendants()
    chosen = [name for name in sys.argv[1:] if name.endswith(".md")]
    if not chosen:
        unittest.main(verbosity=2)
    for path in chosen:
        try:
            run(text_of(path))
        except Mismatch as mismatch:
            sys.exit(f"{path}, {mismatch}")
