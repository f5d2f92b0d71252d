#!/usr/bin/python3
"""A rollback leaves live machines and sessions alone, and revives no dead machine."""

import json
import unittest

from tests.clients import harness
from tests.consul.agent_process import AgentProcess
from tests.consul.agents import one_node
from tests.consul.registrations import PASSING, WAIT_SECONDS, ids, put, register
from tests.maintenance.archive_case import ArchiveCase

WEB = "/v1/health/service/web"
HEARTBEAT = {"id": "serfHealth", "ttl_ms": 10000}


class Rollbacks:
    def setUp(self):
        super().setUp()
        self.member = self.enterContext(one_node("--services.prefix", "reg/"))
        self.call = self.enterContext(self.member.server.client()).call

    def newest(self):
        return self.call("FETCH", "none")[0].decode()

    def roll_back(self, moment, prefix=""):
        nodes = ("--nodes", f"127.0.0.1:{self.member.server.port}")
        return self.kvorum("rollback", "--prefix", prefix, moment, *nodes, *self.source())

    def agent(self, name):
        flags = ("--advertise", "192.0.2.1")
        return self.enterContext(AgentProcess([self.member.server.port], *flags, name=name)).start()

    def lock(self, port, name, **fields):
        session = port.put("/v1/session/create", {"LockDelay": "0s", **fields}).json["ID"]
        self.assertTrue(port.put(f"/v1/kv/{name}?acquire={session}", "held").json)
        return session

    def holder(self, name):
        return self.member.get(f"/v1/kv/{name}").json[0].get("Session")

    def sessions(self):
        return {session["ID"] for session in self.member.get("/v1/session/list").json}

    def test_what_is_alive_stays_and_what_has_gone_stays_away(self):
        gone = self.agent("gone")
        register(gone, "web", "gone")
        self.call("SET", "reg/web/stopped", "h:1", "PX", 600_000)
        self.call("MSET", "conf", "good", "reg/web/static", "h:2")
        ended = self.lock(self.member, "moved", TTL="10m")
        self.lock(self.member, "released", TTL="10m")
        good = self.newest()

        self.assertEqual(gone.stop(), 0)
        put(self.member, f"/v1/session/destroy/{ended}")
        put(self.member, f"/v1/kv/released?release={self.holder('released')}", "held")
        live = self.agent("live")
        register(live, "web", "live", Check=PASSING)
        register(self.member, "web", "reporting", Check=PASSING)
        successor = self.lock(live, "moved", TTL="10m")
        self.call("SET", "reg/web/renewed", "h:3", "PX", 600_000)
        self.call("HSETEX", "reg/web", "EX", 600, "FIELDS", 1, "field", "h:4")
        self.call("MSET", "conf", "bad", "reg/web/wrong", "h:5")
        self.call("DEL", "reg/web/stopped", "reg/web/static")
        sessions = self.sessions()

        for prefix in ("reg/web/", ""):
            self.assertNotRegex(self.roll_back(good, prefix), "live|gone|serfHealth")
        self.assertEqual(
            sorted(ids(self.member.get(WEB + "?passing"))),
            ["live", "reporting", "web/field", "web/renewed", "web/static"],
        )
        self.assertEqual(self.call("GET", "conf"), b"good")
        self.assertEqual(self.sessions(), sessions)
        self.assertEqual((self.holder("moved"), self.holder("released")), (successor, None))

    def test_sessions_and_locks_return_after_a_flush(self):
        agent = self.agent("m1")
        register(agent, "web", "a", Check=PASSING)
        tied = self.lock(agent, "tied", Checks=["serfHealth", "service:a"])
        timed = self.lock(agent, "timed", TTL="10m")
        good = self.newest()
        self.call("FLUSHDB")
        harness.wait_for_value(lambda: ids(self.member.get(WEB + "?passing")), ["a"], WAIT_SECONDS)
        self.roll_back(good)
        put(agent, f"/v1/session/renew/{timed}")
        self.assertEqual((self.holder("tied"), self.holder("timed")), (tied, timed))
        put(agent, f"/v1/session/destroy/{tied}")
        self.assertIsNone(self.holder("tied"))

    def test_the_instances_of_a_dead_member_return_as_critical(self):
        own = {"agent": True, "id": "1", "address": "192.0.2.2", "server_port": 6379}
        self.call("SET", "reg/_nodes/m", json.dumps({"consul": own, "checks": [HEARTBEAT]}))
        self.call("SET", "reg/_health/_nodes/m/serfHealth", "passing", "PX", 600_000)
        self.call("SET", "reg/web/a@m", '{"host":"h","port":1,"consul":{"agent":true}}')
        good = self.newest()
        self.assertEqual(ids(self.member.get(WEB + "?passing")), ["a"])
        self.call("FLUSHDB")
        self.roll_back(good, "reg/web/")
        self.assertEqual(ids(self.member.get(WEB)), [])
        self.roll_back(good)
        self.assertEqual(ids(self.member.get(WEB)), ["a"])
        self.assertEqual(ids(self.member.get(WEB + "?passing")), [])


class FromHistory(Rollbacks, ArchiveCase):
    def source(self):
        return ()


class FromArchive(Rollbacks, ArchiveCase):
    def setUp(self):
        super().setUp()
        self.archiver([self.member.server]).wait_for("verified")

    def source(self):
        self.wait_archived(self.member.server)
        return ("--archive", self.archive)

    def test_a_lock_that_was_only_renewed_stays(self):
        self.call("SET", "timer", "", "PX", 1000)
        self.call("SET", "lock", "me", "PX", 1000)
        good = self.newest()
        self.call("SET", "conf", "bad")
        self.assertEqual(self.call("RENEW", "lock", "me", 600_000), 1)
        harness.wait_until(lambda: not self.call("EXISTS", "timer"), "the TTL ends", pause=0.05)
        self.roll_back(good)
        self.assertEqual(self.call("KEYS", "*"), [b"lock"])


if __name__ == "__main__":
    unittest.main()
