#!/usr/bin/env python3
"""The generated parts of docs/reference are current, and the text around them is complete."""

import re
import subprocess
import sys
import unittest

from tests.clients import harness
from tests.docs.page import ROOT

import markup
import program
from commands import OWN, commands, spelled
from options import options
from routes import routes
from subcommands import subcommands


def read(page):
    return (ROOT / "docs/reference" / page).read_text(encoding="utf-8")


def sections(page):
    """{name of a region: the text from its start to the next region}"""
    _, *parts = re.split(r"<!-- generated: (.+) -->", read(page))
    return dict(zip(parts[::2], parts[1::2]))


def examples(text):
    return "".join(re.findall(r"(?s)```sh\n(.*?)```", text))


def quoted(text):
    return set(re.findall(r"`([^`\n]+)`", text))


def column(text, number):
    """The quoted names in one column of the tables."""
    rows = [line.split("|") for line in text.splitlines() if line.startswith("| ")]
    return quoted(" ".join(row[number] for row in rows))


def under(heading):
    return read("commands.md").split(f"# {heading}\n")[1].split("\n#")[0]


def source(pattern):
    return "".join(path.read_text(encoding="utf-8") for path in ROOT.glob(pattern))


class Generator(unittest.TestCase):
    PAGE = "before\n<!-- generated: a -->\nold\n\n<!-- end -->\nafter\n"

    def test_the_pages_are_current(self):
        command = [sys.executable, "-B", ROOT / "tools/reference/generate", "--check"]
        done = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_only_the_region_is_replaced(self):
        self.assertEqual(markup.fill(self.PAGE, {"a": "new"}), self.PAGE.replace("old", "new"))

    def test_a_row_without_a_section_fails(self):
        with self.assertRaisesRegex(markup.RegionError, "generated: b"):
            markup.fill(self.PAGE, {"a": "", "b": ""})

    def test_a_section_without_a_row_fails(self):
        with self.assertRaisesRegex(markup.RegionError, "remove the sections"):
            markup.fill(self.PAGE, {})

    def test_help_is_read_in_both_formats_of_cli11(self):
        expected = program.HelpRow(["--ttl"], "DURATION", "10s", "A lifetime")
        for text in ("  --ttl DURATION=10s A lifetime", "  --ttl DURATION [10s]\n      A lifetime"):
            self.assertEqual(program.help_rows(text), [expected])


class Completeness(unittest.TestCase):
    def test_a_default_of_zero_or_nothing_is_explained(self):
        for name, option in options().items():
            if option.default in ("0", "0 0 0"):
                self.assertRegex(option.description, r"\b0\b", name)
            elif option.default in ('""', "[]"):
                self.assertIn("empty", option.description.lower(), name)

    def test_each_subcommand_has_exit_statuses_and_an_example(self):
        for name in subcommands():
            text = sections("subcommands.md")[name]
            self.assertIn("exit status", text.lower())
            self.assertIn(f"kvorum {name} ", examples(text))

    def test_each_own_command_has_a_reply_and_an_example(self):
        for name, text in sections("own-commands.md").items():
            self.assertIn("**Reply:**", text)
            self.assertIn(name, examples(text).upper())

    def test_the_fields_of_raft_are_those_of_the_server(self):
        status, (member,) = program.replies("RAFT STATUS", "RAFT MEMBERS")
        page = sections("own-commands.md")
        self.assertEqual(column(page["RAFT STATUS"], 1), set(status))
        self.assertEqual(column(page["RAFT MEMBERS"], 1), set(member))

    def test_each_route_has_a_reply_and_its_parameters(self):
        handlers, page = source("src/frontend/http/*.cc"), sections("http.md")
        checked = set()
        for route in routes():
            body = re.search(rf"(?ms)^void {route.handler}\(.*?^}}", handlers)[0]
            accepted = "".join(re.findall(r"request\.query,\s+\{(.*?)\}", body))
            parameters = set(re.findall(r"\w+", accepted))
            self.assertEqual(parameters - quoted(page[route.path]), set(), route.path)
            self.assertIn("**Reply:**", page[route.path])
            checked |= parameters
        self.assertIn("wait_ms", checked)

    def test_consuls_pages_name_each_route(self):
        path = re.compile(r'(?<!starts_with\()"/v1/([\w/-]+?)/?"')
        served = set(path.findall(source("src/frontend/consul/**/*.cc")))
        served -= set(path.findall(source("src/frontend/consul/unsupported.cc")))
        self.assertIn("agent/self", served)
        text = read("consul.md") + read("consul-kv.md")
        absent = {route for route in served if not re.search(rf"(`|/v1/){route}[/`?]", text)}
        self.assertEqual(absent, set())


class ComparedWithRedis(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        harness.require_reference_redis()
        with harness.running("redis") as server, server.client() as client:
            cls.redis = {spelled(name.decode()) for name in client.call("COMMAND", "LIST")}

    def test_the_list_of_missing_commands_is_exact(self):
        self.assertEqual(column(under("Missing"), 1), self.redis - commands().keys())

    def test_the_missing_commands_of_later_versions_are_missing(self):
        listed = column(under("Missing from later versions"), 1)
        self.assertTrue(listed)
        self.assertEqual(listed & (self.redis | commands().keys()), set())

    def test_each_further_command_is_listed_as_newer_or_as_our_own(self):
        listed = column(under("Newer than Redis 7.0"), 2) | OWN | {"RAFT"}
        containers = listed | {"DEBUG"}  # Redis does not list the subcommands of DEBUG
        further = commands().keys() - self.redis
        further = {name for name in further if name.rpartition(" ")[0] not in containers}
        self.assertEqual(further, listed, "update commands.md, or OWN in tools/reference")


if __name__ == "__main__":
    unittest.main()
