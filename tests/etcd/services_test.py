#!/usr/bin/python3
"""Vault, Traefik and CoreDNS with default options, while each member is killed as the leader.
`--server etcd` is the control run."""

import json
import pathlib
import subprocess
import tempfile

from tests.clients import harness
from tests.consul.agents import Agent
from tests.consul.machines.datacenter import stays
from tests.consul.machines.programs_test import environment, program
from tests.consul.registrations import web_server
from tests.dns import lookups
from tests.etcd import servers
from tests.etcd.failover import PASSWORD, USER, FailOverCase


class Case(FailOverCase):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, variable, *arguments, **variables):
        process = subprocess.Popen(
            [program(variable), *arguments],
            cwd=self.folder,
            env=environment(self, **variables),
            preexec_fn=harness.die_with_parent,
        )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process


class Vault(Case):
    LOCK_SECONDS = 15

    def storage(self):
        login = {"username": USER, "password": PASSWORD} if self.needs_login else {}
        return {"address": ",".join(self.urls), "ha_enabled": "true", **login}

    def start_vault(self):
        vault, peers = Agent(harness.free_port(), None), f"127.0.0.1:{harness.free_port()}"
        listener = {"address": vault.address, "cluster_address": peers, "tls_disable": True}
        settings = {
            "storage": {"etcd": self.storage()},
            "listener": {"tcp": listener},
            "api_addr": f"http://{vault.address}",
            "cluster_addr": f"https://{peers}",
            "disable_mlock": True,
            "log_level": "warn",
        }
        file = self.folder / f"{vault.port}.json"
        file.write_text(json.dumps(settings))
        vault.server = self.start(
            "KVORUM_VAULT", "server", f"-config={file}", DBUS_SESSION_BUS_ADDRESS="disabled:"
        )
        harness.wait_for_value(lambda: vault.get("/v1/sys/seal-status").status, 200)
        return vault

    def call(self, vault, method, path, body=None):
        reply = vault.request(method, f"/v1/{path}", body, headers={"X-Vault-Token": self.token})
        self.assertIn(reply.status, (200, 204), reply.body)
        return reply.json.get("data") if reply.body else None

    def role(self, vault):
        status = vault.get("/v1/sys/health").status
        return {200: "active", 429: "standby"}.get(status, status)

    def test_it_keeps_its_secrets_and_the_standby_takes_over(self):
        one, other = self.start_vault(), self.start_vault()
        secrets = one.put("/v1/sys/init", {"secret_shares": 1, "secret_threshold": 1}).json
        self.token = secrets["root_token"]
        for vault, role in ((one, "active"), (other, "standby")):
            self.call(vault, "PUT", "sys/unseal", {"key": secrets["keys"][0]})
            harness.wait_for_value(lambda: self.role(vault), role)
        self.call(one, "POST", "sys/mounts/kv", {"type": "kv"})

        def leadership():
            since = one.get("/v1/sys/leader").json["active_time"]
            return [self.role(one), self.role(other), since]

        before = leadership()
        for number in self.kill_leaders():
            self.call(one, "PUT", f"kv/{number}", {"number": number})
            self.assertEqual(leadership(), before)
        stays(leadership, before, self.LOCK_SECONDS + 2)

        one.server.kill()
        harness.wait_for_value(lambda: self.role(other), "active")
        self.assertEqual(self.call(other, "LIST", "kv"), {"keys": ["0", "1", "2"]})
        for number in range(3):
            self.assertEqual(self.call(other, "GET", f"kv/{number}"), {"number": number})


class VaultWithLogin(Vault):
    def setUp(self):
        super().setUp()
        self.require_login("/vault/")


class Traefik(Case):
    SERVERS = "traefik/http/services/web/loadBalancer/servers"

    def serve(self, number, text):
        page = self.enterContext(web_server(text))
        self.put(f"{self.SERVERS}/{number}/url", f"http://127.0.0.1:{page.server_port}")

    def wait_answers(self, *wanted):
        def answers():
            return {self.proxy.get("/").body.decode() for _ in range(4)}

        harness.wait_for_value(answers, set(wanted))

    def test_it_follows_its_keys(self):
        self.put("traefik/http/routers/web/rule", "PathPrefix(`/`)")
        self.put("traefik/http/routers/web/service", "web")
        self.serve(0, "first")
        self.serve(1, "second")
        self.proxy = Agent(harness.free_port(), None)
        self.start(
            "KVORUM_TRAEFIK",
            "--global.checkNewVersion=false",
            "--global.sendAnonymousUsage=false",
            f"--entryPoints.web.address={self.proxy.address}",
            f"--providers.etcd.endpoints={','.join(self.addresses)}",
        )
        self.wait_answers("first", "second")
        for number in self.kill_leaders():
            self.serve(1, f"after kill {number}")
            self.wait_answers("first", f"after kill {number}")
        self.delete(f"{self.SERVERS}/1/url")
        self.wait_answers("first")


class CoreDns(Case):
    def test_it_follows_its_keys(self):
        resolver = lookups.Resolver(lookups.free_port())
        (self.folder / "Corefile").write_text(
            f"""example.test:{resolver.port} {{
              bind 127.0.0.1
              errors
              etcd {{
                endpoint {" ".join(self.urls)}
              }}
            }}"""
        )
        self.put("/skydns/test/example/web/a", '{"host": "192.0.2.100"}')
        self.start("KVORUM_COREDNS")
        resolver.wait("web.example.test", "A", ["192.0.2.100"])
        for number in self.kill_leaders():
            self.put("/skydns/test/example/web/b", json.dumps({"host": f"192.0.2.{number}"}))
            resolver.wait("web.example.test", "A", ["192.0.2.100", f"192.0.2.{number}"])
        self.delete("/skydns/test/example/web/b")
        resolver.wait("web.example.test", "A", ["192.0.2.100"])
        resolver.wait("b.web.example.test", "A", "NXDOMAIN")


if __name__ == "__main__":
    servers.main()
