#!/usr/bin/env python3
"""Restores to random ids and times equal the states recorded there, after fail-overs and kills of
the archiver. $KVORUM_SEED chooses the commands and the faults, but cannot repeat the timing."""

import os
import random
import time
import unittest

from tests.clients import harness
from tests.cluster import nodes
from tests.maintenance.archive_case import WAIT_SECONDS, ArchiveCase, call

SEED = int(os.environ.get("KVORUM_SEED", 1))
KEYS = ["step", "text", "set", "popped", "hash", "list", "brief", "lasting", "counts", "padding"]
STATE = """
local read = {string = {'GET'}, set = {'SMEMBERS'}, hash = {'HGETALL'}, list = {'LRANGE', 0, -1}}
local state = {}
for _, key in ipairs(KEYS) do
  local how = read[redis.call('TYPE', key).ok]
  if how then
    local value = redis.call(how[1], key, unpack(how, 2))
    if key == 'padding' then value = #value end
    table.insert(state, {key, redis.call('PEXPIRETIME', key), value})
  end
end
return state"""
POP = "for _, m in ipairs(redis.call('SPOP', KEYS[1], 2)) do redis.call('RPUSH', KEYS[2], m) end"
# What it leaves depends on when the first key has expired.
COUNT = """
redis.call('RPUSH', KEYS[2], redis.call('INCR', KEYS[1]) .. ':' .. math.random(1000))
redis.call('PEXPIRE', KEYS[1], ARGV[1], 'NX')"""


def random_write(chance):
    number = chance.randrange(1000)
    return chance.choice(
        [
            ("APPEND", "text", number),
            ("SADD", "set", *chance.sample(range(1000), 4)),
            ("SPOP", "set"),
            ("EVAL", POP, 2, "set", "popped"),
            ("EVAL", COUNT, 2, "brief", "counts", 1 + number % 40),
            ("HINCRBY", "hash", number % 7, number),
            ("LPUSH", "list", number),
            ("SET", "lasting", number, "EX", 100_000 + number),
            ("SET", "padding", "x" * (30 * number)),
            ("DEL", chance.choice(KEYS[1:])) if number > 50 else ("FLUSHALL",),
        ]
    )


def without_brief(state):
    return [row for row in state if row[0] != b"brief"]


class Faults(ArchiveCase):
    def setUp(self):
        super().setUp()
        print(f"KVORUM_SEED={SEED}")
        self.chance = random.Random(SEED)
        self.cluster = self.enterContext(nodes.Cluster())
        self.running = self.start_archiver().wait_for("verified")
        self.steps = 0
        self.states = {}

    def start_archiver(self):
        return self.archiver(self.cluster.nodes, "--every", "4s")

    def write(self, node, meanwhile=lambda: None):
        """Pipelined transactions, which share entries. Each returns the state that it leaves."""
        transactions = {}
        for _ in range(self.chance.randint(5, 25)):
            self.steps += 1
            writes = [random_write(self.chance) for _ in range(self.chance.randint(1, 4))]
            ending = [("SET", "step", self.steps), ("EVAL", STATE, len(KEYS), *KEYS), ("EXEC",)]
            transactions[self.steps] = [("MULTI",), *writes, *ending]
        with harness.Client(node.port, timeout=WAIT_SECONDS) as client:
            client.send_raw(b"".join(harness.encode(*c) for t in transactions.values() for c in t))
            meanwhile()
            for step, commands in transactions.items():
                outcome = [client.reply() for _ in commands][-1]
                if isinstance(outcome, list):
                    self.states[step] = without_brief(outcome[-1])

    def kill_archiver(self):
        self.running.kill()
        self.write(self.cluster.wait_leader())
        self.running = self.start_archiver()

    def lose_leader(self, lose):
        leader = self.cluster.wait_leader()
        others = [node for node in self.cluster.nodes if node is not leader]
        self.write(others[0], lambda: lose(leader))
        self.write(self.cluster.wait_leader(among=others))
        self.wait_archived(self.cluster.wait_leader(among=others))
        return leader

    def kill_leader(self):
        self.lose_leader(nodes.Node.kill).start()

    def pause_leader(self):
        self.lose_leader(nodes.Node.pause).resume()

    def cut_off_each_node(self):
        """One of them is the archiver's, and still answers it."""
        for node in self.cluster.nodes:
            self.cluster.isolate(node)
            leader = self.cluster.wait_leader([n for n in self.cluster.nodes if n is not node])
            self.write(leader)
            self.wait_archived(leader)
            self.cluster.heal()
            self.cluster.wait_caught_up()

    def history_of(self, key):
        rows = call(self.cluster.wait_leader(), "XRANGE", f"__watch__:{key}", "-", "+")
        return [(id.decode(), nodes.pairs(fields)) for id, fields in rows]

    def expect_state(self, step, *flags):
        with self.subTest(flags), self.restored(*flags) as node:
            state = call(node, "EVAL", STATE, len(KEYS), *KEYS)
            self.assertEqual(without_brief(state), self.states[step])
            harness.wait_until(
                lambda: not call(node, "EXISTS", "brief"), "the key expires", pause=0.02
            )

    def test_restores_equal_the_recorded_states(self):
        faults = [self.kill_archiver] * 3 + [self.kill_leader, self.pause_leader]
        faults = faults * harness.sized(1, 10) + [self.cut_off_each_node]
        self.chance.shuffle(faults)
        for fault in faults:
            for _ in range(3):
                self.write(self.chance.choice(self.cluster.nodes))
                time.sleep(self.chance.random() / 20)  # lets keys expire
            fault()
            self.cluster.wait_caught_up()
        self.write(self.cluster.wait_leader())
        histories = {key: self.history_of(key) for key in ("step", "set", "brief")}
        self.wait_archived(self.cluster.wait_leader())
        self.running.stop()
        self.assertEqual(len(self.strands()), 1)
        self.assertIn("is intact", self.kvorum("check", self.archive))

        events = self.events()
        self.assertIn("expired", {event["event"] for event in events})
        for key, history in histories.items():
            archived = [(e["id"], e["event"].encode()) for e in events if e["key"] == key]
            self.assertEqual(archived[: len(history)], [(id, f["event"]) for id, f in history])
        middle = self.chance.randrange(len(events) - 10)
        some = self.events("--from", events[middle]["id"], "--until", events[middle + 9]["id"])
        self.assertEqual(some, events[middle:][:10])

        steps = [event for event in events if (event["event"], event["key"]) == ("set", "step")]
        steps = [event | {"step": int(event["value"])} for event in steps]
        known = [i for i in range(1, len(steps) - 30) if steps[i]["step"] in self.states]
        for i in self.chance.sample(known, harness.sized(5, 100)):
            self.expect_state(steps[i]["step"], "--until", steps[i]["id"])
        for i in self.chance.sample(known, harness.sized(3, 50)):
            self.expect_state(steps[i]["step"], "--before", steps[i + 1]["id"])
        last_of_their_time = [i for i in known if steps[i]["time"] < steps[i + 1]["time"]]
        for i in self.chance.sample(last_of_their_time, harness.sized(2, 30)):
            self.expect_state(steps[i]["step"], "--until", steps[i]["time"])
        self.expect_state(self.steps)


class Learner(ArchiveCase):
    def test_is_a_source_also_after_a_snapshot(self):
        cluster = self.enterContext(nodes.Cluster(size=1, proxied=False))
        cluster.write("early", "in the snapshot")
        cluster.nodes[0].call("RAFT", "SNAPSHOT")
        learner = cluster.join()
        cluster.wait_members(2, learners=1)
        cluster.wait_caught_up()
        self.archiver([learner]).wait_for("verified")
        cluster.write("late", "in the log")
        self.wait_archived(cluster.nodes[0])
        with self.restored() as node:
            values = call(node, "MGET", "early", "late")
        self.assertEqual(values, [b"in the snapshot", b"in the log"])


if __name__ == "__main__":
    unittest.main()
