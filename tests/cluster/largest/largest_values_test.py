#!/usr/bin/env python3
"""Takes every command to the largest values (cases.py), on members with different memory caps. Each
call gets its result, or an error that names a limit. No member ends, and all agree after a replay.

KVORUM_ALL_CASES=1 makes all calls. Otherwise, KVORUM_SEED chooses a sample."""

import contextlib
import os
import random
import re
import unittest

from tests.clients import harness
from tests.cluster import any_command
from tests.cluster.largest import capped, cases

ALL_CASES = os.environ.get("KVORUM_ALL_CASES") == "1"
SEED = int(os.environ.get("KVORUM_SEED", "1"))
FORMS = ("plain", "transaction", "script")
ALWAYS = [("BITOP", "OR", "D", "K", "K")]

LIMITS = r"server\.max_pending_bytes|scripts\.max_(memory_bytes|steps)|proto-max-bulk-len"
# Errors that do not depend on the size.
USUAL = r"not an integer|not a (valid )?float|HyperLogLog|not tracked|not allowed|BUSYGROUP"


def rows_of(client):
    """The flags of all rows that have keys or touch data, by name."""
    rows = [row for top in client.call("COMMAND") for row in (top, *top[9])]
    return {
        row[0].decode(): row[2]
        for row in rows
        if row[3] or row[8] or {"write", "readonly", "movablekeys"} & set(row[2])
        if not row[0].startswith((b"function|", b"lolwut"))
    }


def name_of(call, rows):
    return call[0].lower() if call[0].lower() in rows else "|".join(call[:2]).lower()


def skim(client):
    """Reads a reply, and returns the errors in it. Decoding it would take most of the time."""
    errors, missing = [], 1
    while missing:
        line = client.input.readline()
        if not line:
            raise ConnectionError("the server closed the connection")
        missing -= 1
        if line.startswith(b"$") and line != b"$-1\r\n":
            client.input.read(int(line[1:]) + 2)
        elif line.startswith(b"*"):
            missing += max(int(line[1:]), 0)
        elif line.startswith(b"-"):
            errors.append(line[1:-2].decode())
    return errors


def errors_of(node, form, words):
    commands = {
        "plain": [words],
        "transaction": [("MULTI",), ("SET", "written", 1), words, ("EXEC",)],
        "script": [("EVAL", any_command.SCRIPT, 0, *words)],
    }[form]
    with capped.connect(node) as client:
        for command in commands:
            client.send(*command)
        return [error for _ in commands for error in skim(client)]


class Subject:
    """Keeps a value at K, through the member without a cap."""

    def __init__(self, client, value):
        self.client = client
        commands = [("FLUSHALL",), ("RPUSH", "names", "K"), *value.create()]
        self.creation = b"".join(harness.encode(*command) for command in commands), len(commands)
        self.create()
        self.size = self.size_of("K")

    def create(self):
        self.client.send_raw(self.creation[0])
        errors = [error for _ in range(self.creation[1]) for error in skim(self.client)]
        assert not errors, errors

    def size_of(self, key):
        return self.client.call("MEMORY", "USAGE", key) or 0

    def undo(self, call):
        undo = {
            "RENAME": [("RENAME", "D", "K")],
            "RENAMENX": [("RENAME", "D", "K")],
            "MOVE": [("SELECT", 1), ("MOVE", "K", 0), ("SELECT", 0)],
            "SWAPDB": [call],
        }
        self.client.pipeline([*undo.get(call[0], []), ("DEL", "D")])

    def restore(self):
        if self.size_of("K") < self.size // 2:
            self.create()


class LargestValues(unittest.TestCase):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.chance = random.Random(SEED)
        self.cluster = stack.enter_context(capped.mixed())
        self.roomy, *self.capped = self.cluster.nodes
        self.client = stack.enter_context(capped.connect(self.roomy))
        self.rows = rows_of(self.client)
        self.client.call("FUNCTION", "LOAD", any_command.LIBRARY)
        self.client.call("SET", "K", "v")
        self.words = {
            "{port}": self.roomy.port,
            "{script}": any_command.SCRIPT,
            "{sha}": self.client.call("SCRIPT", "LOAD", any_command.SCRIPT),
            "{payload}": self.client.call("DUMP", "K"),
        }

    def ways_of(self, value, call):
        """Forms, and the members that receive them. All members execute a write, so a costly one
        is sent once."""
        cheap = value is cases.SPARSE and call[0] != "BITOP"
        if cheap and ALL_CASES:
            return [(form, node) for form in FORMS for node in self.capped]
        if call in ALWAYS:
            return [("plain", self.capped[0])]
        writes = "write" in self.rows[name_of(call, self.rows)]
        receivers = [self.chance.choice(self.capped)] if writes else self.capped
        return [(self.chance.choice(FORMS), node) for node in receivers]

    def take(self, value, sample):
        chosen = value.calls if ALL_CASES else self.chance.sample(value.calls, sample) + ALWAYS
        allowed = f"{LIMITS}|{USUAL}" + ("|WRONGTYPE" if value is cases.SPARSE else "")
        subject = Subject(self.client, value)
        for call in filter(chosen.__contains__, value.calls):
            words = [value.element if word == "M" else self.words.get(word, word) for word in call]
            for form, node in self.ways_of(value, call):
                what = f"{value.name}, {form}, node {node.name}, seed {SEED}: {' '.join(call)}"
                print(what, flush=True)
                try:
                    subject.restore()
                    errors = errors_of(node, form, words)
                    subject.undo(call)
                    capped.catch_up(self.cluster)
                except (OSError, harness.ReplyError) as error:
                    self.cluster.show_logs()
                    self.fail(f"{what}: {error}")
                with self.subTest(what):
                    self.assertTrue(not errors or re.search(allowed, errors[0]), errors)
                if value in (cases.SPARSE, cases.DENSE):
                    self.assert_no_string_was_held_whole(what)

    def some(self, kinds):
        return kinds if ALL_CASES else [self.chance.choice(kinds)]

    def assert_no_string_was_held_whole(self, what):
        peak = capped.info(self.capped[0], "overflow_memory_peak_bytes")
        self.assertLess(peak, capped.LONGEST // 2, what)

    def test_every_row_has_a_case(self):
        named = {name_of(call, self.rows) for call in cases.SPARSE.calls}
        self.assertEqual(named, set(self.rows))

    def test_a_sparse_string(self):
        self.take(cases.SPARSE, sample=len(cases.SPARSE.calls))
        capped.replay_and_compare(self.cluster)

    def test_a_dense_string(self):
        self.take(cases.DENSE, sample=3)
        capped.replay_and_compare(self.cluster)

    def test_huge_elements(self):
        for kind in self.some(cases.KINDS):
            self.take(cases.with_huge_element(kind), sample=6)
            capped.replay_and_compare(self.cluster)

    def test_large_collections(self):
        for kind in self.some(cases.KINDS):
            self.take(cases.with_many_elements(kind), sample=6)
            capped.replay_and_compare(self.cluster)


if __name__ == "__main__":
    unittest.main(verbosity=2)
