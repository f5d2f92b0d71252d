#!/usr/bin/env python3
"""FLUSHALL, FLUSHDB and the RDB export leave out the keys that agents and members maintain."""

import subprocess
import unittest

from tests.clients import harness
from tests.consul.agents import one_node
from tests.consul.own_keys import machine, mset, record

OWN = machine("m1")
HEARTBEAT = "services/_health/_nodes/m1/serfHealth"
DATA = {
    "a": "1",
    "services/web/static": "h:1",
    "services/_health/web/static/up": "passing",
    "services/_nodes/external": record(consul={"address": "192.0.2.9"}),
    "services/mail/me@example.com": "h:2",
}
FLUSHES = [
    form
    for name in ("FLUSHALL", "FLUSHDB")
    for form in (
        [[name]],
        [["MULTI"], ["SET", "b", 1], [name], [name], ["EXEC"]],
        [["EVAL", f"redis.call('SET', 'b', 1) redis.call('{name}')", 0]],
    )
]


class Flush(unittest.TestCase):
    def start(self, *arguments):
        self.server = self.enterContext(one_node(*arguments)).server
        self.connect()
        self.call(*mset(OWN))
        self.call("EXPIRE", HEARTBEAT, 9999)

    def connect(self):
        self.client = self.enterContext(self.server.client())
        self.call = self.client.call

    def state(self):
        """Without the fence, which the leader writes at a time of its own."""
        return {
            key.decode(): (version, value, self.call("PEXPIRETIME", key))
            for key, _, version, _, value in self.call("FETCHALL", "*")[1]
            if not key.endswith(b"/_checker")
        }

    def expect_only_data_to_go(self, more_keys=0):
        before = self.state()
        self.assertEqual(set(before), set(OWN))
        for commands in FLUSHES:
            for other_database in [], [["SELECT", 1], ["SET", "x", 1], ["SELECT", 0]]:
                filling = mset(DATA | {f"k{number}": "v" for number in range(more_keys)})
                replies = self.client.pipeline([filling, *other_database, *commands])
                self.assertFalse([each for each in replies if isinstance(each, Exception)])
                self.assertEqual(self.state(), before, commands)
                self.assertEqual(self.call("DBSIZE"), len(self.call("KEYS", "*")))
        return before

    def test_few_keys_and_no_events(self):
        self.start()
        self.expect_only_data_to_go()
        events = self.call("XRANGE", "__watch__:services/*", "-", "+")
        deleted = {fields[3].decode() for _, fields in events if fields[1] == b"del"}
        self.assertEqual(deleted, set(DATA) - {"a"})

    def test_many_keys_and_a_restart(self):
        self.start()
        before = self.expect_only_data_to_go(1500)
        self.server.restart()
        self.connect()
        # A restart may add a grace to the heartbeat's deadline.
        after = self.expect_only_data_to_go(1500)
        self.assertEqual([each[:2] for each in after.values()], [e[:2] for e in before.values()])

    def test_in_a_cache(self):
        self.start("--cache.databases", "0:allkeys-lru:8mb")
        self.expect_only_data_to_go()
        self.expect_only_data_to_go(1500)

    def test_a_heartbeat_still_expires(self):
        self.start()
        for count in 0, 1500:
            filling = mset({f"k{number}": "v" for number in range(count + 1)})
            self.client.pipeline([filling, ["SET", HEARTBEAT, "passing", "PX", 300], ["FLUSHALL"]])
            newest = ("XREVRANGE", f"__watch__:{HEARTBEAT}", "+", "-", "COUNT", 1)
            harness.wait_until(lambda: self.call(*newest)[0][1][1] == b"expired", "it expires")

    def test_without_a_port_and_in_other_databases_they_are_data(self):
        self.start()
        self.client.pipeline([["SELECT", 1], mset(OWN), ["FLUSHDB"]])
        self.assertEqual(self.call("DBSIZE"), 0)
        with harness.running("kvorum") as plain, plain.client() as client:
            self.assertEqual(client.pipeline([mset(OWN), ["FLUSHALL"], ["DBSIZE"]])[-1], 0)

    def test_the_export_has_only_data(self):
        harness.require_program("redis-cli")
        self.start()
        self.call(*mset(DATA))
        with harness.running("redis", "--appendonly", "no") as redis:
            file = redis.folder / "data/dump.rdb"
            export = ["redis-cli", "-p", str(self.server.port), "--rdb", file]
            subprocess.run(export, check=True, capture_output=True)
            with redis.restart().client() as client:
                self.assertEqual({key.decode() for key in client.call("KEYS", "*")}, set(DATA))


if __name__ == "__main__":
    unittest.main()
