#!/usr/bin/python3
"""A killed agent of each release keeps its node, its registrations and their tokens."""

import contextlib
import json
import unittest

from tests.clients import harness
from tests.cluster.releases.content import status
from tests.cluster.releases.stored import StoredCase, releases_from, unpack
from tests.consul.agent_process import AgentProcess
from tests.consul.agents import one_node
from tests.consul.registrations import WAIT_SECONDS, ids, put, register

USER, PASSWORD = "shop", "the shop's password"
FILE = {"service": {"name": "web", "id": "from-file", "port": 81}}
LASTING = {"TTL": "500000h", "Status": "passing"}


@contextlib.contextmanager
def new_agent():
    """Of a new cluster. The agent is not started yet."""
    with one_node() as member, AgentProcess([member.server.port]) as agent:
        with member.server.client() as client:
            client.call("ACL", "SETUSER", USER, "on", f">{PASSWORD}", "~*", "+@all")
        (agent.files / "web.json").write_text(json.dumps(FILE))
        yield member, agent


def content(member, agent):
    def published():
        return sorted(ids(member.get("/v1/health/service/web")))

    harness.wait_for_value(published, ["from-file", "plain", "resting", "rich"], WAIT_SECONDS)
    saved = json.loads((agent.folder / "data/kvorum-agent.json").read_text())
    checks = agent.get("/v1/agent/checks").json
    for check in checks.values():
        del check["CreateIndex"], check["ModifyIndex"]  # each start counts anew
    return {
        "node": agent.get("/v1/agent/self").json["Config"]["NodeID"],
        "services": agent.get("/v1/agent/services").json,
        "checks": checks,
        "tokens": saved["tokens"],
    }


def make(out):
    """agent  the data folder of a killed agent"""
    with new_agent() as (member, agent):
        agent.start()
        register(agent, "web", "plain")
        details = {"Tags": ["blue", "grün"], "Meta": {"version": "7"}, "Weights": {"Passing": 3}}
        register(agent, "web", "rich", f"{USER}:{PASSWORD}", Check=LASTING, **details)
        put(agent, "/v1/agent/check/warn/service:rich?note=slow")
        register(agent, "web", "resting")
        put(agent, "/v1/agent/service/maintenance/resting?enable=true&reason=repairs")
        put(agent, "/v1/agent/check/register", {"Name": "disk", "Notes": "of m1", **LASTING})
        with member.server.client() as client:
            level = status(client, "feature_level")
        described = {"level": level, "content": content(member, agent)}
        (out / "agent.json").write_text(json.dumps(described))
        agent.kill()
        (agent.folder / "data").rename(out / "agent")


class KilledAgent(StoredCase):
    def test_it_publishes_what_it_had_in_a_new_cluster(self):
        for release in releases_from(11):
            with self.subTest(release=release), new_agent() as (member, agent):
                _, expected = unpack(f"{release}-agent_state", "agent", agent.folder)
                (agent.folder / "agent").rename(agent.folder / "data")
                self.assert_same(content(member, agent.start()), expected, "the agent")


if __name__ == "__main__":
    unittest.main(verbosity=2)
