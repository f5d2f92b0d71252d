#!/usr/bin/python3
"""A rollback leaves live machines and sessions alone, and revives no dead machine."""

import re
import unittest

from tests.clients import harness
from tests.consul.agent_process import AgentProcess
from tests.consul.agents import one_node
from tests.consul.own_keys import record
from tests.consul.registrations import PASSING, WAIT_SECONDS, ids, put, register
from tests.maintenance.archive_case import ArchiveCase

WEB = "/v1/health/service/web"
HEARTBEAT = {"id": "serfHealth", "ttl_ms": 10000}


def left_out(output):
    return re.findall(r"left out: (\S+)", output)


class Rollbacks:
    def setUp(self):
        super().setUp()
        self.member = self.enterContext(one_node("--services.prefix", "reg/", *self.OPTIONS))
        self.call = self.enterContext(self.member.server.client()).call

    def newest(self):
        return self.call("FETCH", "none")[0].decode()

    def roll_back(self, moment, prefix="", *flags, status=0):
        nodes = ("--nodes", f"127.0.0.1:{self.member.server.port}")
        words = ("rollback", "--prefix", prefix, moment, *flags, *nodes, *self.source())
        return self.kvorum(*words, status=status)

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
            output = self.roll_back(good, prefix, "--list")
            self.assertNotRegex(output, r"(?m)^[A-Z]+ .*(live|gone|serfHealth)")
        self.assertEqual(
            sorted(ids(self.member.get(WEB + "?passing"))),
            ["live", "reporting", "web/field", "web/renewed", "web/static"],
        )
        self.assertEqual(self.call("GET", "conf"), b"good")
        self.assertEqual(self.sessions(), sessions)
        self.assertEqual((self.holder("moved"), self.holder("released")), (successor, None))

    def test_sessions_and_locks_return_after_a_flush(self):
        self.expect_sessions_to_return(["FLUSHDB"])

    def test_sessions_and_locks_return_among_the_missing_keys(self):
        self.expect_sessions_to_return(["FLUSHDB"], "--missing")

    def test_sessions_and_locks_return_after_the_loss_of_all_keys(self):
        self.expect_sessions_to_return(["DELALL", "*"])

    def expect_sessions_to_return(self, accident, *flags):
        agent = self.agent("m1")
        register(agent, "web", "a", Check=PASSING)
        tied = self.lock(agent, "tied", Checks=["serfHealth", "service:a"])
        timed = self.lock(agent, "timed", TTL="10m")
        good = self.newest()
        self.call(*accident)
        harness.wait_for_value(lambda: ids(self.member.get(WEB + "?passing")), ["a"], WAIT_SECONDS)
        self.roll_back(good, "", *flags)
        put(agent, f"/v1/session/renew/{timed}")
        self.assertEqual((self.holder("tied"), self.holder("timed")), (tied, timed))
        put(agent, f"/v1/session/destroy/{tied}")
        self.assertIsNone(self.holder("tied"))

    def test_a_rollback_right_after_the_loss_waits_for_the_heartbeats(self):
        tied = self.lock(self.agent("m1"), "tied")
        good = self.newest()
        self.call("DELALL", "*")
        self.roll_back(good)
        self.assertTrue(self.call("EXISTS", "reg/_health/_nodes/m1/serfHealth"))
        self.assertEqual(self.holder("tied"), tied)

    def test_a_missing_lock_that_is_taken_again_keeps_its_holder(self):
        self.lock(self.member, "taken")
        kept = self.lock(self.member, "kept")
        good = self.newest()
        self.call("FLUSHDB")
        successor = self.lock(self.member, "taken")
        self.roll_back(good, "", "--missing")
        self.assertEqual((self.holder("taken"), self.holder("kept")), (successor, kept))
        self.assertEqual(self.sessions(), {successor, kept})

    def test_a_maintenance_does_not_end(self):
        self.call("SET", "reg/web/static", "h:2")
        good = self.newest()
        self.call("SET", "reg/_health/web/static/_maintenance", "")
        self.assertEqual(left_out(self.roll_back(good)), ["reg/_health/web/static/_maintenance"])
        self.assertEqual(ids(self.member.get(WEB + "?passing")), [])

    def test_ordinary_data_beside_live_keys_are_restored(self):
        keys = ("reg/bill/config/rate", "reg/bill/config/db", "consul/session/notes")
        keys += ("consul/delay/train",)
        for key in keys:
            self.call("SET", key, "good")
        self.call("HSET", "reg/cfg", "db", "good")
        self.call("HSET", "consul/kv/talk", "value", "good", "session", "morning")
        good = self.newest()
        self.call("SET", "reg/bill/config/rate", "999", "EX", 600)
        self.call("SET", "reg/bill/config/db", "postgres://db.example.com/bill", "EX", 600)
        self.call("SET", "consul/session/notes", "bad")
        self.call("SET", "consul/delay/train", "bad", "EX", 600)
        self.call("HSETEX", "reg/cfg", "EX", 600, "FIELDS", 1, "tmp", "bad")
        self.call("HSET", "consul/kv/talk", "value", "bad", "session", "evening")
        self.assertEqual(left_out(self.roll_back(good)), [])
        self.assertEqual(self.call("MGET", *keys), [b"good"] * len(keys))
        self.assertEqual(self.call("HKEYS", "reg/cfg"), [b"db"])
        self.assertEqual(self.call("HGET", "consul/kv/talk", "session"), b"morning")

    def test_the_report_names_only_the_changes_that_are_left_out(self):
        self.call("SET", "reg/web/unchanged", "h:1", "EX", 600)
        self.call("SET", "reg/web/stopped", "h:2", "EX", 600)
        self.lock(self.member, "unchanged", TTL="10m")
        good = self.newest()
        self.assertNotIn("left out", self.roll_back(good))
        started = [f"reg/web/{number}" for number in range(6)]
        for key in started:
            self.call("SET", key, "h:3", "EX", 600)
        self.call("DEL", "reg/web/stopped")
        preview = self.roll_back(good, "", "--dry-run")
        self.assertEqual(left_out(preview), [*started, "reg/web/stopped"])
        output = self.roll_back(good)
        self.assertEqual(left_out(output), started[:5])
        self.assertIn("7 changes are left out", output)

    def test_locks_and_sessions_that_have_ended_stay_ended(self):
        names = ("destroyed", "released", "deleted", "tree/a", "ephemeral", "flushed")
        held = {name: self.lock(self.member, name, Behavior="delete") for name in names}
        good = self.newest()
        for name in ("destroyed", "released", "flushed"):
            put(self.member, f"/v1/kv/{name}?release={held[name]}", "held")
        for name in ("destroyed", "released", "deleted", "tree/?recurse"):
            self.assertTrue(self.member.delete(f"/v1/kv/{name}").json)
        for name in ("destroyed", "ephemeral"):
            put(self.member, f"/v1/session/destroy/{held[name]}")
        sessions = self.sessions()
        self.roll_back(good)
        self.assertEqual([self.holder(name) for name in names], [None] * len(names))
        self.assertEqual(self.sessions(), sessions)
        self.call("FLUSHDB")
        self.roll_back(good)
        self.assertEqual([self.holder(name) for name in names], [None] * len(names))
        self.assertEqual(self.sessions(), set())

    def test_a_lost_session_returns_only_with_all_that_it_held(self):
        intact, overtaken, grown = (self.lock(self.member, name) for name in ("a", "b", "c"))
        put(self.member, f"/v1/kv/released?acquire={intact}", "held")
        put(self.member, f"/v1/kv/b2?acquire={overtaken}", "held")
        good = self.newest()
        put(self.member, f"/v1/kv/a?acquire={intact}", "written again")
        put(self.member, f"/v1/kv/released?release={intact}", "held")
        put(self.member, f"/v1/kv/c2?acquire={grown}", "held")
        self.call("DELALL", "consul/*")
        put(self.member, f"/v1/session/destroy/{self.lock(self.member, 'b2', Behavior='delete')}")
        self.roll_back(good)
        self.assertEqual(self.sessions(), {intact})
        holders = [self.holder(name) for name in ("a", "released", "b", "b2", "c")]
        self.assertEqual(holders, [intact, None, None, None, None])

    def test_a_semaphore_keeps_its_holders(self):
        def admit(session):
            put(self.member, "/v1/kv/sem/.lock?flags=7", {"Limit": 1, "Holders": {session: True}})

        def holders():
            return list(self.member.get("/v1/kv/sem/.lock?raw").json["Holders"])

        first, second = (self.member.put("/v1/session/create", {}).json["ID"] for _ in range(2))
        for session in (first, second):
            put(self.member, f"/v1/kv/sem/{session}?acquire={session}", "contender")
        admit(first)
        early = self.newest()
        admit(second)
        late = self.newest()
        for prefix in ("", "consul/kv/sem/.lock"):
            self.assertEqual(left_out(self.roll_back(early, prefix)), ["consul/kv/sem/.lock"])
        self.assertEqual(holders(), [second])
        self.call("FLUSHALL")
        self.roll_back(late)
        self.assertEqual((holders(), self.sessions()), ([second], {first, second}))
        self.call("FLUSHALL")
        self.roll_back(early)
        self.assertEqual((holders(), self.sessions()), ([first], set()))

    def test_the_instances_of_a_dead_member_return_as_critical(self):
        own = {"agent": True, "id": "1", "address": "192.0.2.2", "server_port": 6379}
        self.call("SET", "reg/_nodes/m", record(consul=own, checks=[HEARTBEAT]))
        self.call("SET", "reg/_health/_nodes/m/serfHealth", "passing", "PX", 600_000)
        self.call("SET", "reg/web/a@m", '{"host":"h","port":1,"consul":{"agent":true}}')
        good = self.newest()
        self.assertEqual(ids(self.member.get(WEB + "?passing")), ["a"])
        for flags in [], ["--missing"]:
            self.call("DELALL", "*")
            self.roll_back(good, "reg/web/", *flags)
            self.assertEqual(ids(self.member.get(WEB)), [])
            self.roll_back(good, "", *flags)
            self.assertEqual(ids(self.member.get(WEB)), ["a"])
            self.assertEqual(ids(self.member.get(WEB + "?passing")), [])


class FromHistory(Rollbacks, ArchiveCase):
    OPTIONS = harness.VERSIONS

    def source(self):
        return ()

    def test_keys_that_name_no_session_are_ordinary(self):
        # A Consul port would remove these keys as the remains of sessions.
        server = self.enterContext(harness.running("kvorum", *harness.VERSIONS))
        call = self.enterContext(server.client()).call
        call("MSET", "consul/lease/car", "good", "consul/held/mail", "good")
        good = call("FETCH", "none")[0].decode()
        call("DEL", "consul/lease/car")
        call("SET", "consul/held/mail", "bad")
        self.kvorum("rollback", "--prefix", "consul/", good, "--nodes", f"127.0.0.1:{server.port}")
        self.assertEqual(call("MGET", "consul/lease/car", "consul/held/mail"), [b"good", b"good"])

    def test_a_deleted_value_with_a_ttl_is_an_obstacle_unless_it_was_an_instance(self):
        self.call("SET", "reg/bill/token", "abc", "EX", 600)
        self.call("SET", "reg/web/stopped", "h:1", "EX", 600)
        good = self.newest()
        self.call("DEL", "reg/bill/token", "reg/web/stopped")
        output = self.roll_back(good, status=1)
        self.assertIn("reg/bill/token: it had a time to live", output)
        self.assertIn("1 of the keys cannot be restored", output)


class FromArchive(Rollbacks, ArchiveCase):
    OPTIONS = ()

    def setUp(self):
        super().setUp()
        self.running = self.archiver([self.member.server])
        self.running.wait_for("verified")

    def source(self):
        self.wait_archived(self.member.server)
        return ("--archive", self.archive)

    def test_deleted_values_with_a_ttl_return_unless_they_were_instances(self):
        self.call("SET", "reg/bill/token", "abc", "EX", 600)
        self.call("RPUSH", "reg/mail/queue", "h:1")
        self.call("EXPIRE", "reg/mail/queue", 600)
        self.call("HSET", "reg/web", "static", "h:1")
        self.call("HSETEX", "reg/web", "EX", 600, "FIELDS", 2, "note", "x", "stopped", "h:2")
        good = self.newest()
        self.call("DELALL", "reg/*")
        self.assertEqual(left_out(self.roll_back(good)), ["reg/web"])
        self.assertEqual(self.call("EXISTS", "reg/bill/token", "reg/mail/queue"), 2)
        self.assertEqual(sorted(self.call("HKEYS", "reg/web")), [b"note", b"static"])

    def test_another_history_restores_values_with_equal_ids_but_no_locks(self):
        self.call("SET", "k", "good", "EX", 600)
        written = self.newest()
        self.lock(self.member, "job")
        good = self.newest()
        self.wait_archived(self.member.server)
        other = self.enterContext(one_node())
        call = self.enterContext(other.server.client()).call
        call("SET", "k", "bad", "EX", 600)
        self.assertEqual(call("FETCH", "none")[0].decode(), written)
        source = ("--archive", self.strands()[-1], "--nodes", f"127.0.0.1:{other.server.port}")
        self.kvorum("rollback", "--prefix", "", good, *source)
        self.assertEqual(call("GET", "k"), b"good")
        self.assertNotIn("Session", other.get("/v1/kv/job").json[0])
        self.assertEqual(other.get("/v1/session/list").json, [])

    def test_a_session_whose_last_locks_are_not_archived_stays_ended_with_advice(self):
        session = self.lock(self.member, "job")
        good = self.newest()
        source = self.source()
        self.running.stop()
        self.assertTrue(self.member.put(f"/v1/kv/later?acquire={session}", "held").json)
        self.call("FLUSHDB")
        nodes = ("--nodes", f"127.0.0.1:{self.member.server.port}")
        output = self.kvorum("rollback", "--prefix", "", good, *source, *nodes)
        self.assertIn("config set watch.history.versioned_prefixes 'consul/'", output)
        self.assertEqual(self.sessions(), set())
        self.assertIsNone(self.holder("job"))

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
