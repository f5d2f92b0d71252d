"""The shell blocks of docs/operations/kubernetes.md, and which of them a test has yet to run."""

import collections

from tests.clients import harness
from tests.docs.page import steps
from tests.packaging.manual_test import sections

PAGE = harness.ROOT / "docs/operations/kubernetes.md"


class Manual:
    def __init__(self, test):
        """Offers only the blocks that are marked as tested by the script named `test`."""
        self.mark = f"tested by tests/kubernetes/{test}"
        self.sections = sections(PAGE)
        self.all = collections.Counter(self.blocks(PAGE.read_text(encoding="utf-8")))
        self.taken = {}

    def blocks(self, text):
        marked = False
        for _, kind, content in steps(text):
            if kind == "directive":
                marked = marked or content == self.mark
            elif marked:
                marked = False
                yield content

    def take(self, heading, index):
        """`index` counts the test's blocks under the heading, from 0."""
        found = list(self.blocks(self.sections.get(heading, "")))
        if index >= len(found):
            raise LookupError(f"{PAGE.name}: '{heading}' has no block {index} that is {self.mark}")
        self.taken[heading, index] = found[index]
        return found[index]

    def not_taken(self):
        return list(self.all - collections.Counter(self.taken.values()))
