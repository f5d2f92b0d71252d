#!/usr/bin/env python3
"""`kvorum import` of Consul's export, as the clients of the Consul port see it."""

import base64
import json
import subprocess
import unittest

from tests.clients import harness
from tests.consul.agents import one_node
from tests.consul.kv_support import entry, new_session

FLAGS = 2**64 - 1
EXPORT = [
    {"key": "app/", "flags": 0, "value": None},
    {"key": "app/flagged", "flags": FLAGS, "value": base64.b64encode(b"\0\xff").decode()},
    {"key": "app/limit", "flags": 0, "value": "MjA="},
]


class Import(unittest.TestCase):
    def start(self, *arguments):
        self.agent = self.enterContext(one_node(*arguments))
        self.server = self.agent.server
        self.call = self.enterContext(self.server.client()).call

    def load(self, *flags, status=0, export=EXPORT):
        nodes = f"127.0.0.1:{self.server.port}"
        command = [self.server.command()[0], "import", "-", "--nodes", nodes, "--merge", *flags]
        done = subprocess.run(command, input=json.dumps(export), capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def exported(self):
        found = self.agent.get("/v1/kv/?recurse")
        entries = found.json if found.status == 200 else []
        return [{name: each[name.title()] for name in EXPORT[0]} for each in entries]

    def test_both_kinds_of_clients_read_the_keys(self):
        self.start("--consul.prefix", "c:")
        self.assertIn("under c:kv/", self.load())
        self.assertEqual(self.exported(), EXPORT)
        self.assertEqual(self.call("MGET", "app/limit", "app/flagged"), [b"20", b"\0\xff"])

    def test_flags_may_be_text_or_have_a_point(self):
        self.start()
        self.load(export=[{"key": "a", "flags": "42"}, {"key": "b", "flags": 43.0}])
        self.assertEqual([each["flags"] for each in self.exported()], [42, 43])

    def test_entries_are_replaced_but_stay_locked(self):
        self.start()
        session = new_session(self.agent)
        self.assertTrue(self.agent.put(f"/v1/kv/app/limit?acquire={session}&flags=3", b"1").json)
        self.agent.put("/v1/kv/app/?flags=4", b"old")
        self.agent.put("/v1/kv/app/flagged", b"old")
        self.load("--only-for", "consul")
        self.assertEqual(self.exported(), EXPORT)
        self.assertEqual(entry(self.agent, "app/limit")["Session"], session)
        self.assertEqual(self.call("KEYS", "app/*"), [])

    def test_the_importer_says_why_consuls_clients_get_nothing(self):
        self.start()
        self.assertIn("will not see these keys: the Consul port serves", self.load("--db", "1"))
        self.assertIn("omit --db", self.load("--db", "1", "--only-for", "consul", status=1))
        self.assertIn("consul or redis", self.load("--only-for", "etcd", status=2))
        self.assertIn("flags of 1 keys are not kept", self.load("--only-for", "redis"))
        self.call("ACL", "SETUSER", "default", "-config")
        self.assertIn("add --only-for consul", self.load())
        self.call("ACL", "SETUSER", "default", "+config", "-eval")
        self.assertIn("may not run scripts on consul/kv/", self.load())
        self.assertEqual(self.exported(), [])

    def test_a_node_without_the_port_can_be_prepared(self):
        self.server = self.enterContext(harness.running("kvorum"))
        call = self.enterContext(self.server.client()).call
        self.assertIn("has no consul.port", self.load())
        self.assertEqual(call("DBSIZE"), 3)
        self.load("--only-for", "consul")
        self.assertEqual(call("GET", "consul/kv/app/limit"), b"20")


if __name__ == "__main__":
    unittest.main()
