"""Sends the same random requests to kvorum and to Consul. KVORUM_SEED chooses other ones."""

import json
import os
import random
import re
import unittest
import urllib.parse

from tests.consul.agents import one_node, real_consul
from tests.consul.kv_support import operation

SEED = int(os.environ.get("KVORUM_SEED", 1))
KEYS = ["a", "ab", "a/", "a/b", "a/b/c", "a/B", "b/é", 'b/"*', "c d"]
VERBS = "set cas lock unlock get get-tree check-index check-session check-not-exists".split()
VERBS += ["delete", "delete-cas", "delete-tree", "set", "lock", "nonsense"]
DEFINITIONS = [
    *({}, {"Behavior": "delete"}, {"TTL": "1h", "Name": "é"}, {"ttl": "0s"}, {"Checks": []}),
    *({"NodeChecks": []}, {"ServiceChecks": [{"ID": "serfHealth"}]}, {"Checks": ["serfHealth"]}),
    *({"Behavior": "x"}, {"Node": "x"}, {"Checks": ["x"]}, {"Node": "kvorum"}),
]


class Player:
    """Draws requests, and removes from the replies what differs between any two clusters."""

    def __init__(self, agent):
        self.agent = agent
        self.random = random.Random(SEED)
        self.sessions = ["00000000-0000-0000-0000-000000000000"]
        self.modified = {}

    def arguments(self):
        choice = self.random.choice
        key = choice(KEYS)
        return key, choice([b"", b"x", b"\xff\0"]), {
            "Flags": choice([0, 0, 1, 2**64 - 1]),
            "Index": choice([0, 10**9, *[self.modified.get(key, 0)] * 2]),
            "Session": choice(self.sessions[-3:]),
        }

    def draw(self):
        choice = self.random.choice
        key, value, fields = self.arguments()
        path, session = f"kv/{urllib.parse.quote(key)}", fields["Session"]
        cas = f"cas={fields['Index']}"
        condition = choice(["", cas, f"acquire={session}", f"release={session}"])
        query = choice(["", "raw", "recurse", "keys", "keys&separator=/", "keys&separator=b"])
        steps = [self.arguments() for _ in range(self.random.randrange(5))]
        transaction = [operation(choice(VERBS), *each[:2], **each[2]) for each in steps]
        return choice(
            [
                *[("PUT", f"{path}?flags={fields['Flags']}&{condition}", value)] * 6,
                *[("GET", f"{choice([path, path, 'kv/'])}?{query}")] * 3,
                *[("PUT", "txn", transaction)] * 6,
                ("DELETE", f"{path}?{choice(['', 'recurse', cas])}"),
                ("PUT", "session/create", {"LockDelay": "0s", **choice(DEFINITIONS)}),
                ("PUT", f"session/{choice(['renew', 'destroy'])}/{session}"),
                ("GET", f"session/{choice(['list', 'node/kvorum', 'node/x', f'info/{session}'])}"),
            ]
        )

    def plain(self, reply):
        text = reply.body.decode(errors="replace")
        for number, session in enumerate(self.sessions):
            text = text.replace(session, f"session {number}")
        text = re.sub(r'(CreateIndex|ModifyIndex)":\d+', r'\1":1', text)
        text = re.sub(r"modify index .*? != \d+", "modify index", text)
        if reply.headers["Content-Type"] != "application/json":
            return reply.status, text
        body = json.loads(text)
        return reply.status, sorted(body, key=lambda each: each["ID"]) if "TTL" in text else body

    def play(self):
        """Returns the request, its reply, all entries, and which of them have a new index."""
        method, path, *body = request = self.draw()
        reply = self.agent.request(method, f"/v1/{path}", *body)
        if path == "session/create" and reply.status == 200:
            self.sessions.append(reply.json["ID"])
        tree = self.agent.get("/v1/kv/?recurse")
        before = self.modified
        self.modified = {each["Key"]: each["ModifyIndex"] for each in json.loads(tree.body or "[]")}
        changed = [key for key, index in self.modified.items() if index != before.get(key)]
        return request, self.plain(reply), self.plain(tree), changed


class Comparison(unittest.TestCase):
    maxDiff = None

    def test_the_replies_are_consuls(self):
        with one_node() as ours, real_consul() as theirs:
            players = Player(ours), Player(theirs)
            for turn in range(3000):
                (request, *got), (_, *wanted) = (player.play() for player in players)
                self.assertEqual(got, wanted, f"seed {SEED}, turn {turn}: {request}")


if __name__ == "__main__":
    unittest.main()
