#!/usr/bin/env python3
"""No code block of the manual escapes the tests without saying why, and no table is broken."""

import re
import unittest

from tests.docs.page import PAGES, PROGRAMS, ROOT

FENCE = re.compile(r" *(?P<marks>`{3,}|~{3,}) *(?P<language>[^`\s]*)[^`]*")
LIST_ITEM = re.compile(r" *([-*+]|\d+[.)]) +")
UNDER_A_HEADER = re.compile(r"\|( *:?-+:? *\|)+")
OTHER_NAMES_OF_SH = ("bash", "console", "shell", "zsh")


def fault_of_fence(line, language):
    if not language:
        return "a fence without a language"
    if language in OTHER_NAMES_OF_SH:
        return "commands that are not fenced as sh"
    if language in ("sh", *PROGRAMS) and line != f"```{language}":
        return "an indented or unusual fence, which is not run"
    return None


def faults(text):
    """(line number, description) of each fault."""
    closing, in_paragraph = None, False
    margins = [0]  # the column of the text in each open list item
    lines = text.expandtabs(4).splitlines()
    for number, (before, line, after) in enumerate(zip(["", *lines], lines, [*lines[1:], ""]), 1):
        content, indent = line.strip(), len(line) - len(line.lstrip())
        if closing or not content:
            closing, in_paragraph = None if content == closing else closing, False
            continue
        margins = [margin for margin in margins if margin <= indent]
        if indent >= margins[-1] + 4 and not in_paragraph:
            yield number, "an indented code block"
        elif fence := FENCE.fullmatch(line):
            closing = fence["marks"]
            if fault := fault_of_fence(line, fence["language"]):
                yield number, fault
        elif item := LIST_ITEM.match(line):
            margins.append(item.end())
        elif re.match(r"<!-- docs: skip(?! because \S.* -->)", content):
            yield number, "a skip without a reason"
        elif content.startswith("|") and not before.lstrip().startswith("|"):
            if not UNDER_A_HEADER.fullmatch(after.strip()):
                yield number, "a table row without a header"
        in_paragraph = not content.startswith(("#", "<!--"))


class Blocks(unittest.TestCase):
    def test_the_manual_has_no_faults(self):
        found = [
            f"{page.relative_to(ROOT)}:{number}: {fault}"
            for page in PAGES
            for number, fault in faults(page.read_text(encoding="utf-8"))
        ]
        if found:
            self.fail("\n".join(["see tests/docs/README.md", *found]))

    def test_each_fault_is_found(self):
        for text, words in {
            "Run:\n\n    ls\n": "indented code",
            "# Title\n\tls\n": "indented code",
            "1. Run:\n\n       ls\n": "indented code",
            "- Item\n\nRun:\n\n    ls\n": "indented code",
            "```sh\nls\n```\n```\nls\n```\n": "without a language",
            "~~~\nls\n~~~\n": "without a language",
            "```bash\nls\n```\n": "not fenced as sh",
            "- Run:\n  ```sh\n  ls\n  ```\n": "not run",
            "<!-- docs: skip -->\n": "without a reason",
            "<!-- docs: skip because -->\n": "without a reason",
            "| A |\n|---|\n| 1 |\n\nProse.\n| 2 |\n": "without a header",
            "| A |\n|---|\n| 1 |\n\nProse.\n\n| 2 |\n| 3 |\n": "without a header",
        }.items():
            with self.subTest(text):
                ((_, fault),) = faults(text)
                self.assertIn(words, fault)

    def test_correct_markdown_passes(self):
        for text in (
            "```yaml\na:\n\n    b: 1\n```\n",
            "- Item\n  - Inner item\n\n    Its second paragraph\n",
            "1. Set:\n\n   ```yaml\n   a: 1\n   ```\n",
            "<!-- docs: skip because it needs Docker -->\n```sh\ndocker ps\n```\n",
            "<!-- generated: x -->\n| A | B |\n|---|--:|\n| 1 | 2 |\n",
            "```plaintext\n| a drawing\n```\n",
        ):
            self.assertEqual(list(faults(text)), [], text)


if __name__ == "__main__":
    unittest.main()
