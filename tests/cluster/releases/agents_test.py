#!/usr/bin/python3
"""Version 1.0 knows no agents. They write nothing while a rollback to it is possible."""

import unittest

from tests.clients import harness
from tests.cluster.releases.content import OPTIONS
from tests.cluster.releases.stored import raise_level, unpack
from tests.cluster.upgrade_test import HOLD
from tests.consul.agent_process import AgentProcess
from tests.consul.agents import NODE_NAME, Agent
from tests.consul.registrations import PASSING, WAIT_SECONDS, register

ADVICE = "finish the upgrade"


class Upgrade(unittest.TestCase):
    def old_member(self):
        port = harness.free_port()
        server = harness.Server("kvorum", [*OPTIONS, *HOLD, "--consul.port", str(port)])
        self.addCleanup(server.close)
        unpack("a5265e36", "flushed", server.folder)
        (server.folder / "flushed").rename(server.folder / "data")
        return Agent(port, server.start()).wait_ready()

    def test_an_agent_waits_for_the_level_and_then_publishes_its_services(self):
        def nodes():
            found = member.get("/v1/health/service/orders?passing").json
            return sorted(entry["Node"]["Node"] for entry in found)

        member = self.old_member()
        client = self.enterContext(member.server.client())
        register(member, "orders", "orders-1", Check=PASSING)
        keys = sorted(client.call("KEYS", "services/*"))

        agent = AgentProcess([member.server.port], "--advertise", "192.0.2.1")
        self.enterContext(agent).start()
        register(agent, "orders", "orders-1", Check=PASSING)
        harness.wait_until(lambda: ADVICE in agent.log(), "the agent says why it waits")
        self.assertEqual(sorted(client.call("KEYS", "services/*")), keys)
        self.assertEqual(nodes(), [NODE_NAME])

        raise_level(client)
        harness.wait_for_value(nodes, [NODE_NAME, "m1"], WAIT_SECONDS)


if __name__ == "__main__":
    unittest.main()
