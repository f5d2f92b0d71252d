#!/usr/bin/env python3
"""Tests the checker of pipelines, with written histories and with simulated servers."""

import itertools
import random
import unittest

from tests.cluster.checkers.connection_order import Request, check, execute
from tests.cluster.checkers.linearizability import FAILED, UNKNOWN, Undecided
from tests.cluster.checkers.pipelines import CONNECTIONS, EVERYTHING, Plays
from tests.cluster.checkers.worker import Wrong

EPISODES = 300

# `|` separates connections, `;` requests, and `&` the steps of one request. `=` precedes a result.
# A request that ends with `?` has an unknown outcome, and one with `!` was refused. All requests
# overlap, except that one with more `>` is sent after those with fewer have returned.
ACCEPTED = {
    "own writes": "GET a; SET a 1; GET a =1; SET a 2; GET a =2",
    "one of two crossed reads sees nothing": "SET a 1; GET b | SET b 2; GET a =1",
    "a pipeline is not atomic": "SET a 1; GET a =2 | SET a 2",
    "a refusal in the middle": "SET a 1; SET a 2 !; GET a !; SET b 3; GET a =1",
    "an uncertain write happens": "SET a 1 ?; GET a =1",
    "an uncertain write happens late": "SET a 1 ?; GET a; >GET a =1",
    "only the second uncertain write happens": "SET a 1 ?; SET b 2 ? | >GET a & GET b =2",
    "a pop waits": "LPOP q =1; SET a 2 | GET a; RPUSH q 1",
    "an uncertain pop takes an element": "RPUSH q 1; RPUSH q 2; LPOP q ? | >LRANGE q =2",
    "an unseen element is popped": "RPUSH q 1 ?; RPUSH q 2 & LPOP q ? | >LRANGE q =2",
}
REJECTED = {
    "a read misses an earlier write": "SET a 1; GET a",
    "a read sees a later write": "SET a 1; GET a =2; SET a 2",
    "a read sees a later uncertain write": "GET a =1; SET a 1 ?",
    "both crossed reads see nothing": "SET a 1; GET b | SET b 2; GET a",
    "both crossed reads see the future": "GET a =2; SET b 1 | GET b =1; SET a 2",
    "writes change places": "SET a 1; SET b 2 | GET b =2; GET a",
    "writes change places around a refusal": "SET a 1; SET c 3 !; SET b 2 | GET b =2; GET a",
    "readers disagree": "SET a 1 | SET b 2 | GET a =1; GET b | GET b =2; GET a",
    "a stale read": "SET a 1 | >GET a",
    "a write is seen before it is sent": "GET a =1 | >SET a 1 ?",
    "a torn read": "SET a 1; SET b 2 | GET a & GET b =2",
    "a torn transaction": "SET a 1 & SET b 2 | GET a =1; GET b",
    "half of an uncertain transaction": "SET a 1 & SET b 2 ? | GET a =1; GET b",
    "a refused write happens": "SET a 1 !; GET a =1",
    "an uncertain write is undone": "SET a 1 ?; GET a =1; GET a",
    "an uncertain write follows a later one": "SET a 1 ?; SET a 2 | >GET a =1",
    "uncertain writes change places": "RPUSH q 1 ?; RPUSH q 2 ? | LRANGE q =2 1",
    "an uncertain write happens twice": "RPUSH q 1 ? | LRANGE q =1 1",
    "a write overtakes a blocked pop": "LPOP q =1; SET a 2 | GET a =2; RPUSH q 1",
    "a read overtakes a blocked pop": "LPOP q =1; GET a | SET a 2; RPUSH q 1",
    "a pop gets a later push": "LPOP q =1; RPUSH q 1",
    "an element is delivered twice": "RPUSH q 1; LPOP q =1 | LPOP q =1",
    "a delivered element stays": "RPUSH q 1; LPOP q =1 | >LRANGE q =1",
    "a refused pop loses an element": "RPUSH q 1; LPOP q ! | >LRANGE q",
    "an uncertain pop loses two elements": "RPUSH q 1; RPUSH q 2; LPOP q ? | >LRANGE q",
}


def request_of(text):
    steps, results = [], []
    for part in text.strip(">?!").split("&"):
        words, _, result = part.partition("=")
        steps.append(tuple(words.split()))
        results.append(result.split() if "LRANGE" in words else result.strip() or None)
    results = {"?": UNKNOWN, "!": FAILED}.get(text[-1], results)
    invoked = 2 * text.count(">")
    return Request(steps, results=results, invoked=invoked, returned=invoked + 1)


def history_of(text):
    return [[request_of(each.strip()) for each in part.split(";")] for part in text.split("|")]


class Written(unittest.TestCase):
    def test_accepts(self):
        for name, text in ACCEPTED.items():
            with self.subTest(name):
                check(history_of(text))

    def test_rejects(self):
        for name, text in REJECTED.items():
            with self.subTest(name), self.assertRaises(Wrong):
                check(history_of(text))

    def test_the_report_marks_the_request_that_does_not_fit(self):
        with self.assertRaisesRegex(Wrong, r"\n>.*GET a -> \[None\]"):
            check(history_of("SET a 1; GET a; GET b"))

    def test_an_unfinished_search_does_not_pass(self):
        with self.assertRaises(Undecided):
            check(history_of(ACCEPTED["own writes"]), budget=2)


class Server:
    """Takes the place of an Episode. A request runs before the one ahead of it if `overtakes` says
    so, and fails with the probability `faults`."""

    def __init__(self, seed, faults=0, overtakes=lambda first, second: False):
        self.chance = random.Random(seed)
        self.faults = faults
        self.overtakes = overtakes
        self.state = frozenset()
        self.time = itertools.count()
        self.history, self.waiting, self.unanswered = (
            [[] for _ in range(CONNECTIONS + 1)] for _ in range(3)
        )

    def play(self):
        Plays(self.chance, self).play()
        self.faults = 0
        self.send(CONNECTIONS, [Request(EVERYTHING)])
        self.receive(CONNECTIONS)
        return self.history

    def send(self, number, requests):
        for request in requests:
            request.invoked = next(self.time)
        for lists in (self.history, self.waiting, self.unanswered):
            lists[number] += requests

    def receive(self, number, count=None):
        for _ in range(count or len(self.unanswered[number])):
            request = self.unanswered[number].pop(0)
            while request in self.waiting[number]:
                self.run_one(self.chance.choice([each for each in self.waiting if each]))
            request.returned = next(self.time)

    def run_one(self, queue):
        request = queue.pop(int(len(queue) > 1 and self.overtakes(*queue[:2])))
        results, after = execute(self.state, request.steps)
        if self.chance.random() < self.faults:
            outcomes = [(FAILED, self.state), (UNKNOWN, self.state), (UNKNOWN, after)]
            results, after = self.chance.choice(outcomes)
        request.results, self.state = results, after


def disjoint(first, second):
    return not {step[1] for step in first.steps} & {step[1] for step in second.steps}


class Simulated(unittest.TestCase):
    def test_a_correct_server_passes(self):
        for seed in range(EPISODES):
            check(Server(seed, faults=(0, 0.2, 1)[seed % 3]).play(), f"seed {seed}")

    def test_the_episodes_reveal_reordering_that_no_single_key_shows(self):
        defects = {
            "early read": lambda first, second: second.reads_only() and not first.reads_only(),
            "late read": lambda first, second: first.reads_only() and not second.reads_only(),
            "late pop": lambda first, second: first.form == "BLPOP",
            "late script": lambda first, second: first.form == "EVAL",
            "late transaction": lambda first, second: first.form == "MULTI",
        }
        for name, defect in defects.items():
            with self.subTest(name), self.assertRaises(Wrong):
                for seed in range(EPISODES):
                    check(Server(seed, 0, lambda *pair: defect(*pair) and disjoint(*pair)).play())


if __name__ == "__main__":
    unittest.main()
