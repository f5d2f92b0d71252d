#!/usr/bin/env python3
"""The metrics of the Consul port, the registry and the health checks."""

import json
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.clients import harness
from tests.consul.agents import LOCAL_CHECKS, Agent, one_node
from tests.consul.kv_support import new_session, wait_until


class Metrics(unittest.TestCase):
    def setUp(self):
        self.http = harness.free_port()
        self.agent = self.enterContext(one_node("--http.port", str(self.http), *LOCAL_CHECKS))
        self.call = self.enterContext(self.agent.server.client()).call

    def metric(self, name):
        lines = Agent(self.http, None).get("/metrics").body.decode().splitlines()
        return float(dict(line.rsplit(" ", 1) for line in lines)["kvorum_" + name])

    def wait_for(self, name, value):
        wait_until(lambda: self.metric(name) == value, f"{name} is {value}")

    def test_requests_queries_and_sessions(self):
        names = [f'consul_requests_total{{status="{digit}xx"}}' for digit in range(2, 6)]
        before = [*map(self.metric, names)]
        session = new_session(self.agent)
        index = self.agent.get("/v1/kv/a").index
        self.agent.put("/v1/kv/a", bytes(2 << 20))
        self.agent.get("/v1/query")
        self.assertEqual([self.metric(n) - old for n, old in zip(names, before)], [1, 0, 2, 1])
        self.wait_for("consul_sessions", 1)
        with ThreadPoolExecutor() as pool:
            for _ in range(3):
                pool.submit(self.agent.get, f"/v1/kv/a?index={index}")
            self.wait_for("consul_blocking_queries", 3)
            self.agent.put("/v1/kv/a", b"1")
        self.wait_for("consul_blocking_queries", 0)
        self.agent.put(f"/v1/session/destroy/{session}")
        self.wait_for("consul_sessions", 0)

    def test_instances_follow_their_checks_and_their_node(self):
        def wait_for_instances(*counts):
            for health, count in zip(("passing", "warning", "critical"), counts):
                self.wait_for(f'registry_instances{{health="{health}"}}', count)

        node = {"consul": {}, "checks": [{"id": "serfHealth", "ttl_ms": 9000}]}
        value = json.dumps({"host": "h", "port": 1, "consul": {}, "checks": [{"external": True}]})
        self.call("SET", "services/_health/_nodes/n/serfHealth", "passing")
        self.call("MSET", "services/_nodes/n", json.dumps(node), "services/db/a", "h:1")
        self.call("MSET", "services/web/a@n", value, "services/web/b@n", value)
        self.call("SET", "services/_health/web/b@n/1", "warning")
        wait_for_instances(2, 1, 0)
        self.assertEqual([*map(self.metric, ("registry_loaded", "registry_failed_nodes"))], [1, 0])
        self.call("DEL", "services/_health/_nodes/n/serfHealth")
        wait_for_instances(1, 0, 2)
        self.wait_for("registry_failed_nodes", 1)

    def test_probes_are_counted_by_their_result(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        for name, check in (("up", {"tcp": True}), ("hung", {"http": "/", "timeout_ms": 200})):
            check["interval_ms"] = 1000
            value = {"host": "127.0.0.1", "port": silent, "checks": [check]}
            self.call("SET", f"services/web/{name}", json.dumps(value))
        self.wait_for("checks_scheduled", 2)
        for result in ("passing", "critical"):
            wait_until(lambda: self.metric(f'checks_probes_total{{result="{result}"}}') > 0, result)
        wait_until(
            lambda: self.metric("checks_probe_seconds_total") > 0.15, "the timeout is counted"
        )


if __name__ == "__main__":
    unittest.main()
