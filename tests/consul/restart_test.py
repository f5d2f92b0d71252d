#!/usr/bin/python3
"""No service is served on the strength of a check from before a restart."""

import json
import socket
import unittest

from tests.clients import harness
from tests.consul.agent_process import AgentProcess
from tests.consul.agents import LOCAL_CHECKS, one_node
from tests.consul.registrations import PASSING, WAIT_SECONDS, ids, put, register, web_server

HEARTBEAT = "services/_health/_nodes/m1/serfHealth"
WEB = "/v1/health/service/web"


class Restarts(unittest.TestCase):
    def setUp(self):
        self.member = self.enterContext(one_node(*LOCAL_CHECKS))
        self.page = self.enterContext(web_server("up"))
        # Only a run at the start can change its state in time, and only by its first result.
        self.probe = {
            "HTTP": f"http://127.0.0.1:{self.page.server_port}/health",
            "Interval": "1h",
            "Timeout": "5m",
            "Status": "passing",
            "FailuresBeforeCritical": 3,
        }
        self.agent = self.enterContext(
            AgentProcess([self.member.server.port], "--advertise", "192.0.2.1")
        )

    def redis(self, *command):
        with self.member.server.client() as client:
            return client.call(*command)

    def changed_at(self, key):
        return int(self.redis("FETCH", key)[1][0][2].split(b"-")[0])

    def wait_passing(self, wanted):
        harness.wait_for_value(lambda: ids(self.member.get(WEB + "?passing")), wanted, WAIT_SECONDS)

    def wait_state(self, key, start):
        harness.wait_until(
            lambda: (self.redis("GET", key) or b"").startswith(start), f"{key} is {start}"
        )

    def start_with_probe(self):
        register(self.agent.start(), "web", "a", Check=self.probe)
        self.wait_state("services/_health/web/a@m1/service:a", b"passing HTTP")

    def hang_page(self):
        self.page.shutdown()
        self.page.server_close()
        self.enterContext(socket.create_server(("127.0.0.1", self.page.server_port)))

    def test_a_failed_node_returns_only_after_its_old_results_are_gone(self):
        self.start_with_probe()
        self.agent.kill()
        self.redis("PEXPIRE", HEARTBEAT, 1)
        self.wait_passing([])
        self.hang_page()
        self.agent.start()
        self.wait_state(HEARTBEAT, b"passing")
        self.wait_passing([])
        state = "services/_health/web/a@m1/service:a"
        self.assertEqual(self.redis("GET", state), b"critical Waiting for the first result")
        self.assertLess(self.changed_at(state), self.changed_at(HEARTBEAT))

    def test_an_agent_that_has_left_returns_with_critical_checks(self):
        service = {"name": "web", "id": "a", "check": self.probe}
        (self.agent.files / "web.json").write_text(json.dumps({"service": service}))
        self.agent.start()
        self.wait_passing(["a"])
        self.assertEqual(self.agent.stop(), 0)
        self.hang_page()
        self.agent.start()
        harness.wait_for_value(lambda: ids(self.member.get(WEB)), ["a"], WAIT_SECONDS)
        self.assertEqual(ids(self.member.get(WEB + "?passing")), [])

    def test_a_quick_restart_keeps_healthy_services_and_their_sessions(self):
        slow = {**self.probe, "Interval": "1s", "SuccessBeforePassing": 2}
        register(self.agent.start(), "web", "a", Check=slow)
        put(self.agent, "/v1/agent/check/register", {"Name": "disk", **slow})
        checks = {"Checks": ["serfHealth", "disk", "service:a"]}
        session = self.agent.put("/v1/session/create", checks).json["ID"]
        self.agent.kill()
        self.agent.start()
        harness.wait_for_value(
            lambda: {check["Status"] for check in self.agent.get("/v1/agent/checks").json.values()},
            {"passing"},
            WAIT_SECONDS,
        )
        register(self.agent, "web", "b")
        self.assertEqual(len(self.member.get(f"/v1/session/info/{session}").json), 1)
        self.assertEqual(self.redis("KEYS", "*_last_failure"), [])

    def test_a_quick_restart_keeps_a_service_whose_token_no_longer_works(self):
        self.redis("ACL", "SETUSER", "app", "on", ">old", "~*", "&*", "+@all")
        register(self.agent.start(), "web", "a", token="app:old", Check=self.probe)
        self.wait_state("services/_health/web/a@m1/service:a", b"passing HTTP")
        self.redis("ACL", "SETUSER", "app", "resetpass", ">new")
        self.agent.kill()
        self.hang_page()
        self.agent.start()
        harness.wait_until(lambda: "refuses to register" in self.agent.log(), "it is refused")
        self.redis("SET", "timer", "", "PX", 1500)
        harness.wait_until(lambda: not self.redis("EXISTS", "timer"), "it retries", pause=0.05)
        self.assertEqual(ids(self.member.get(WEB + "?passing")), ["a"])

    def test_after_a_quick_restart_the_first_failure_counts(self):
        self.start_with_probe()
        put(self.agent, "/v1/agent/check/register", {"Name": "disk", **self.probe})
        self.agent.kill()
        self.page.health = 500
        self.agent.start()
        for check in ("web/a@m1/service:a", "_nodes/m1/disk"):
            self.wait_state(f"services/_health/{check}", b"critical HTTP")

    def test_an_instance_that_cannot_be_published_does_not_keep_its_node_failed(self):
        self.start_with_probe()
        register(self.agent, "db", "b", Check=self.probe)
        self.agent.kill()
        self.redis("PEXPIRE", HEARTBEAT, 1)
        self.wait_passing([])
        self.redis("DEL", "services/db/b@m1")
        self.redis("RPUSH", "services/db/b@m1", "in the way")
        self.agent.start()
        self.wait_passing(["a"])

    def test_after_a_quick_restart_a_probe_that_hangs_becomes_critical_at_its_timeout(self):
        self.probe["Timeout"] = "3s"
        self.start_with_probe()
        self.agent.kill()
        self.hang_page()
        self.agent.start()
        self.wait_passing([])

    def test_a_report_lasts_until_its_ttl_ends_or_another_replaces_it(self):
        self.agent.start()
        register(self.agent, "web", "long", Check=PASSING)
        register(self.agent, "web", "failed", Check=PASSING)
        register(self.agent, "web", "short", Check={**PASSING, "TTL": "1s"})
        put(self.agent, "/v1/agent/check/fail/service:failed")
        self.agent.kill()
        self.redis("SET", "timer", "", "PX", 1100)
        harness.wait_until(lambda: not self.redis("EXISTS", "timer"), "the TTL ends", pause=0.05)
        checks = self.agent.start().get("/v1/agent/checks").json
        passing = [name for name, check in checks.items() if check["Status"] == "passing"]
        self.assertEqual(passing, ["service:long"])

    def test_neither_a_restart_nor_a_reload_renews_the_ttl_of_a_check_from_a_file(self):
        def is_critical_after_both():
            self.agent.kill()
            self.agent.start()
            put(self.agent, "/v1/agent/reload")
            return self.agent.get("/v1/agent/checks").json["service:a"]["Status"] == "critical"

        service = {"name": "web", "id": "a", "check": {"ttl": "3s", "status": "passing"}}
        (self.agent.files / "web.json").write_text(json.dumps({"service": service}))
        self.agent.start()
        harness.wait_until(is_critical_after_both, "the TTL ends", 30, 0.2)

    def test_a_leader_that_has_just_started_doubts_the_stored_results(self):
        register(self.member, "web", "a", Check=self.probe)
        self.wait_state("services/_health/web/a/service:a", b"passing HTTP")
        self.member.server.kill()
        self.page.health = 500
        self.member.server.start()
        self.member.wait_ready()
        self.wait_passing([])


if __name__ == "__main__":
    unittest.main()
