#!/usr/bin/env python3
"""The examples in the last release's manual work with today's server and tools. A page may differ
only by an upgrade step of the changelog. This needs the git history.

  released_test.py                      every page of that manual
  released_test.py README.md docs/x.md  these pages
"""

import collections
import contextlib
import functools
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.clients import harness
from tests.docs import docs_test
from tests.docs.page import ROOT, Mismatch, adopt_descendants

RELEASE = "42ff26d7"
# `subject` begins a row of the changelog. Its step replaces each `old` in the file.
Step = collections.namedtuple("Step", "subject file old new")
HISTORY, VERSIONS = "The history *(level 12)*", "--watch.history.versioned-prefixes '*'"
QUICKSTART = "docs: run tools/quickstart"
STEPS = [
    Step("The size of a cache *(level 12)*", "docs/guides/cache.md", "bytes=102,", "bytes=…,"),
    Step(HISTORY, "docs/guides/configuration-centre.md", QUICKSTART, f"{QUICKSTART} {VERSIONS}"),
    Step(HISTORY, "docs/guides/watches.md", QUICKSTART, f"{QUICKSTART} {VERSIONS}"),
    Step(HISTORY, "docs/reference/own-commands.md", QUICKSTART, f"{QUICKSTART} {VERSIONS}"),
    Step(HISTORY, "docs/reference/subcommands.md", "demo.log &", f"demo.log {VERSIONS} &"),
    Step(
        HISTORY,
        "docs/operations/archive.md",
        "\\n' multi",
        "\\n' 'config set watch.history.versioned_prefixes *' multi",
    ),
    Step(
        "The output of `kvorum rollback`",
        "docs/operations/archive.md",
        "--archive $archive --nodes",
        "--list --archive $archive --nodes",
    ),
]


@contextlib.contextmanager
def released_tree():
    """It has today's tools, but the release's example programs, which users have copied."""
    archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASE], stdout=subprocess.PIPE)
    if archive.returncode != 0:
        harness.missing(f"the history with commit {RELEASE} (`git fetch --unshallow`)")
    with tempfile.TemporaryDirectory(prefix="kvorum-release-") as folder:
        tree = pathlib.Path(folder)
        subprocess.run(["tar", "-x", "-C", tree], input=archive.stdout, check=True)
        examples = (tree / "tools/examples").rename(tree / "examples")
        shutil.rmtree(tree / "tools")
        ignored = shutil.ignore_patterns("examples", "*.md")
        shutil.copytree(ROOT / "tools", tree / "tools", symlinks=True, ignore=ignored)
        examples.rename(tree / "tools/examples")
        for step in STEPS:
            text = (tree / step.file).read_text()
            assert step.old in text, step
            (tree / step.file).write_text(text.replace(step.old, step.new))
        yield tree


class ReleasedManual(unittest.TestCase):
    def test_each_step_is_in_the_changelog(self):
        newest = (ROOT / "docs/changelog.md").read_text().split("\n## ")[1]
        for step in STEPS:
            self.assertTrue(f"\n| {step.subject} " in newest, step)

    def test_pages(self):
        with released_tree() as tree:
            paths = docs_test.pages(tree)
        self.assertIn("README.md", paths)
        run_apart = functools.partial(docs_test.run_apart, script=__file__)
        with ThreadPoolExecutor(docs_test.PAGES_AT_ONCE) as pool:
            for path, done in zip(paths, pool.map(run_apart, paths)):
                with self.subTest(path):
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    harness.require_program("redis-cli")
    harness.require_program("redis-server")
    adopt_descendants()
    chosen = [name for name in sys.argv[1:] if name.endswith(".md")]
    if not chosen:
        unittest.main(verbosity=2)
    with released_tree() as released:
        for name in chosen:
            try:
                docs_test.run(docs_test.text_of(name, released), released)
            except Mismatch as mismatch:
                sys.exit(f"{name} of {RELEASE}, {mismatch}")
