#!/usr/bin/python3
"""Prometheus and Traefik discover services on three nodes, while the leader is killed."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.clients import harness
from tests.consul.agents import LOCAL_CHECKS, Agent, three_nodes
from tests.consul.registrations import PASSING, WAIT_SECONDS, kill_leader, put, register, web_server


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster, agents = self.enterContext(three_nodes(*LOCAL_CHECKS))
        self.agent = agents[self.cluster.follower()]
        self.pages = {name: self.enterContext(web_server(name)) for name in "ab"}
        self.program = Agent(harness.free_port(), None)

    def start(self, variable, *arguments):
        command = [os.environ.get(variable) or harness.skip(f"{variable} is not set"), *arguments]
        process = subprocess.Popen(command, cwd=self.folder, preexec_fn=harness.die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def register(self, name, **fields):
        register(self.agent, "web", name, Port=self.pages[name].server_port, **fields)


class Prometheus(Case):
    def targets(self):
        reply = self.program.get("/api/v1/targets")
        active = reply.json["data"]["activeTargets"] if reply.status == 200 else []
        names = ["__address__", "__meta_consul_tags", "__meta_consul_health"]
        return {tuple(target["discoveredLabels"][name] for name in names) for target in active}

    def test_targets_with_tags_follow_the_registry(self):
        a, b = (f"127.0.0.1:{page.server_port}" for page in self.pages.values())
        self.register("a", Tags=["metrics", "eu"], Check=PASSING)
        self.register("b")
        source = {"server": self.agent.address, "tags": ["metrics"], "refresh_interval": "1s"}
        settings = {"scrape_configs": [{"job_name": "all", "consul_sd_configs": [source]}]}
        (self.folder / "settings.yml").write_text(json.dumps(settings))
        self.start(
            "KVORUM_PROMETHEUS",  # Debian 12 builds it without consul_sd_configs
            "--config.file=settings.yml",
            "--storage.tsdb.path=data",
            f"--web.listen-address={self.program.address}",
            "--log.level=warn",
        )
        harness.wait_for_value(self.targets, {(a, ",metrics,eu,", "passing")}, WAIT_SECONDS)
        kill_leader(self.cluster, but=self.agent.server)
        self.register("b", Tags=["metrics"])
        put(self.agent, "/v1/agent/check/fail/service:a")
        harness.wait_for_value(
            self.targets,
            {(a, ",metrics,eu,", "critical"), (b, ",metrics,", "passing")},
            WAIT_SECONDS,
        )
        put(self.agent, "/v1/agent/service/deregister/a")
        harness.wait_for_value(self.targets, {(b, ",metrics,", "passing")}, WAIT_SECONDS)


class Traefik(Case):
    def answers(self):
        return {self.program.get("/").body.decode() for _ in range(6)}

    def test_traffic_leaves_a_failing_instance(self):
        tags = ["traefik.enable=true", "traefik.http.routers.web.rule=PathPrefix(`/`)"]
        for name, page in self.pages.items():
            check = {"HTTP": f"http://127.0.0.1:{page.server_port}/health", "Interval": "1s"}
            self.register(name, Tags=tags, Check=check)
        self.start(
            "KVORUM_TRAEFIK",
            "--global.checkNewVersion=false",
            "--global.sendAnonymousUsage=false",
            f"--entryPoints.web.address={self.program.address}",
            f"--providers.consulCatalog.endpoint.address={self.agent.address}",
            "--providers.consulCatalog.exposedByDefault=false",
            "--providers.consulCatalog.watch=true",
        )
        harness.wait_for_value(self.answers, {"a", "b"}, WAIT_SECONDS)
        self.pages["a"].health = 500
        harness.wait_for_value(self.answers, {"b"}, WAIT_SECONDS)
        kill_leader(self.cluster, but=self.agent.server)
        self.assertEqual(self.answers(), {"b"})
        self.pages["a"].health, self.pages["b"].health = 200, 500
        harness.wait_for_value(self.answers, {"a"}, WAIT_SECONDS)


if __name__ == "__main__":
    unittest.main()
