#!/usr/bin/env python3
"""Consul's domain at the DNS port, and the registry that this port shares with the Consul port."""

import json
import socket
import time
import unittest

from tests.clients import harness
from tests.consul.agents import Agent
from tests.dns.lookups import (
    DOMAIN,
    HOST,
    WAIT_SECONDS,
    Resolver,
    dns,
    free_port,
    serving,
    serving_cluster,
    texts,
)

OWN_COPY = "DNS keeps its own copy"


class BothPorts(unittest.TestCase):
    def start(self, *flags, domain=DOMAIN):
        port, self.resolver = harness.free_port(), Resolver(free_port())
        flags = *self.resolver.flags(), "--consul.port", str(port), "--dns.domain", domain, *flags
        self.server = self.enterContext(harness.running("kvorum", *flags))
        self.client = self.enterContext(harness.Client(self.server.port, timeout=WAIT_SECONDS))
        self.agent = Agent(port, self.server).wait_ready("/v1/catalog/services")

    def register(self, node, address, checks=(), meta=None, **service):
        body = {"Node": node, "Address": address, "NodeMeta": meta, "Checks": list(checks)}
        reply = self.agent.put("/v1/catalog/register", {**body, "Service": service or None})
        self.assertEqual(reply.status, 200, reply.body)

    def expect(self, name, wanted, kind="A"):
        self.resolver.wait(name, kind, wanted)

    def add_web(self, count):
        self.client.pipeline(
            [("SET", f"services/web/{n}", f"127.0.1.{n + 1}:80") for n in range(count)]
        )
        harness.wait_until(
            lambda: len(self.resolver.outcome("web.service.consul")) == count,
            "the instances",
            pause=0.01,
        )

    def mirrors(self):
        clients = self.client.call("CLIENT", "LIST").decode()
        return [name for name in ("dns", "registry") if f" name={name} " in clients]


class Names(BothPorts):
    def test_without_the_consul_port_the_domain_is_refused(self):
        with serving() as (_, client, resolver):
            client.call("SET", "services/web/a", "192.0.2.1:80")
            resolver.wait(f"web.{DOMAIN}", "A", ["192.0.2.1"])
            self.assertEqual(resolver.outcome("web.service.consul"), "REFUSED")

    def test_without_details_only_the_weights_from_consuls_api_apply(self):
        self.start("--dns.instance-details", "no", domain="service.consul")
        self.register("n", "192.0.2.1", Service="web", Port=81, Weights={"Passing": 12})
        value = '{"host":"192.0.2.2","port":80,"priority":10,"weight":0}'
        self.client.call("SET", "services/web/a", value)

        def ports():
            answer = self.resolver.ask("_web._tcp.service.consul", "SRV").answer
            return sorted((srv.port, srv.priority, srv.weight) for each in answer for srv in each)

        harness.wait_for_value(ports, [(80, 1, 1), (81, 1, 12)], WAIT_SECONDS)

    def test_both_domains_follow_one_registry(self):
        self.start()
        self.register("N1", "192.0.2.1", meta={"k": "v"}, Service="web", Port=80, Tags=["V1"])
        for name in ("web.service", "v1.WEB.service.dc1", "n1.node", "c0000201.addr.dc1"):
            self.expect(name + ".consul", ["192.0.2.1"])
        self.expect("_web._v1.service.consul", ["1 1 80 N1.node.dc1.consul."], "SRV")
        self.expect("n1.node.consul", ['"k=v"'], "TXT")
        self.expect("web.service.dc2.consul", "SERVFAIL")
        self.expect("web.service.consul", [], "AAAA")
        self.assertTrue(self.resolver.outcome("consul.service.consul"))
        self.assertEqual(self.resolver.ask("web.service.consul").answer[0].ttl, 0)
        self.assertEqual(self.resolver.ask(f"web.{DOMAIN}").answer[0].ttl, 30)
        reverse = "1.2.0.192.in-addr.arpa"
        self.assertTrue(self.resolver.outcome(reverse, "PTR")[0].endswith(f".web.{DOMAIN}."))
        self.assertEqual(self.mirrors(), ["registry"])
        self.register("N1", "192.0.2.1", [{"Name": "disk", "Status": "critical"}])
        self.expect("web.service.consul", "NXDOMAIN")
        self.expect(f"web.{DOMAIN}", "NXDOMAIN")
        self.expect(reverse, ["N1.node.dc1.consul."], "PTR")
        self.assertEqual(self.agent.put("/v1/catalog/deregister", {"Node": "N1"}).status, 200)
        self.expect("n1.node.consul", "NXDOMAIN")
        self.expect(reverse, "REFUSED", "PTR")

    def test_a_tag_wins_over_an_id_also_while_it_is_critical(self):
        self.start(domain="service.consul")
        self.client.call("SET", "services/db/primary", "192.0.2.1:5432")
        self.client.call("SET", "dns.db.example/CNAME", "primary.db.service.consul")
        self.expect("primary.db.service.consul", ["192.0.2.1"])
        tagged = {"Service": "db", "Tags": ["primary"]}
        self.register("n2", "192.0.2.2", **tagged)
        self.expect("primary.db.service.consul", ["192.0.2.2"])
        self.expect("db.example", ["192.0.2.2", "primary.db.service.consul."])
        self.register("n2", "192.0.2.2", [{"Name": "disk", "Status": "critical"}], **tagged)
        self.expect("primary.db.service.consul", "NXDOMAIN")
        self.expect("db.example", ["primary.db.service.consul."])

    def test_the_instance_of_an_agent_is_named_by_its_id(self):
        self.start()
        for number in (1, 2):
            value = '{"host":"192.0.2.%d","port":80,"consul":{"agent":true}}' % number
            self.client.call("SET", f"services/web/a@n{number}", value)
        self.expect(f"a.web.{DOMAIN}", ["192.0.2.1", "192.0.2.2"])
        ports = self.resolver.outcome(f"web.{DOMAIN}", "SRV")
        hosts = sorted(self.resolver.outcome(port.split()[-1]) for port in ports)
        self.assertEqual(hosts, [["192.0.2.1"], ["192.0.2.2"]])

    def test_names_that_consul_lacks_stay(self):
        for domain in ("consul", "service.consul", "service.dc1.consul"):
            with self.subTest(domain):
                self.start("--dns.secondaries", f"{HOST}:{harness.free_port()}", domain=domain)
                self.check_other_names(domain)

    def check_other_names(self, domain):
        self.client.call("SET", "services/web/a", "192.0.2.1:80")
        self.client.call("SET", "services/db/a", "pg.example:5432")
        self.client.call("SET", "dns.pg.example/A", "192.0.2.5")
        self.client.call("SET", f"dns.web.{domain}/TXT", "stored")
        self.expect(f"web.{domain}", ['"stored"'], "TXT")
        for name in (f"web.{domain}", f"a.web.{domain}", "web.service.consul"):
            self.expect(name, ["192.0.2.1"])
        self.expect(f"a.web.{domain}", [], "AAAA")
        self.client.call("SET", f"dns.long.{domain}/TXT", "x" * 600)
        harness.wait_until(
            lambda: self.resolver.ask(f"long.{domain}", "TXT").flags & dns.flags.TC,
            "truncation",
            pause=0.01,
        )
        self.expect("db.service.consul", ["192.0.2.5", "pg.example."])
        zone = dns.zone.from_xfr(dns.query.xfr(HOST, domain, port=self.resolver.port))
        self.assertEqual(texts(zone["a.web"]), ["192.0.2.1"])
        self.assertEqual(self.resolver.serial(domain), zone.get_soa().serial)
        self.client.call("PEXPIRE", "services/web/a", 100)
        harness.wait_until(
            lambda: not self.client.call("EXISTS", "services/web/a"), "the expiry", pause=0.01
        )
        self.assertIn(self.resolver.outcome("web.service.consul"), ("NXDOMAIN", []))


class WithoutALeader(unittest.TestCase):
    LIFE_MS = 3000

    def test_only_consuls_names_resolve_also_after_a_restart(self):
        flags = ["--consul.port", str(harness.free_port()), "--dns.max-stale", "300"]
        with serving_cluster([flags, [], []]) as (cluster, (resolver, *_)):
            first, *others = cluster.nodes
            with first.client() as client:
                self.register(client)
            resolver.wait("api.service.consul", "A", ["192.0.2.3"])
            for node in others:
                node.kill()
            expiry = time.monotonic() + self.LIFE_MS / 1000
            resolver.wait(f"web.{DOMAIN}", "A", "SERVFAIL")
            while time.monotonic() < expiry + 0.2:
                self.check_answers(resolver)
                time.sleep(0.1)
            first.kill()
            first.start()
            resolver.wait("api.service.consul", "A", ["192.0.2.3"])
            self.check_answers(resolver)
            cluster.restart_dead()
            cluster.write("services/new/a", "192.0.2.4:80", seconds=WAIT_SECONDS)
            for name in ("new.service.consul", f"new.{DOMAIN}"):
                resolver.wait(name, "A", ["192.0.2.4"])

    def register(self, client):
        """The heartbeat of the node of `web` runs out during the outage, and so does `api`."""
        beat = {"id": "serfHealth", "ttl_ms": self.LIFE_MS}
        node = {"checks": [beat], "consul": {"address": "192.0.2.1", "agent": True}}
        web = {"host": "192.0.2.1", "port": 80, "consul": {"agent": True, "node_address": True}}
        life = "PX", self.LIFE_MS
        client.pipeline(
            [
                ("SET", "services/_health/_nodes/n1/serfHealth", "passing", *life),
                ("SET", "services/_nodes/n1", json.dumps(node)),
                ("SET", "services/web/a@n1", json.dumps(web)),
                ("SET", "dns.pg.example/A", "192.0.2.2"),
                ("HSET", "/services/db", "a", "pg.example:5432"),
                ("SET", "services/api/a", "192.0.2.3:80", *life),
            ]
        )

    def check_answers(self, resolver):
        for name, kind, wanted in (
            ("web.service.consul", "A", ["192.0.2.1"]),
            ("web.service.consul", "AAAA", []),
            ("api.service.consul", "A", ["192.0.2.3"]),
            ("db.service.consul", "A", ["pg.example."]),
            ("none.service.consul", "A", "NXDOMAIN"),
            ("1.2.0.192.in-addr.arpa", "PTR", ["n1.node.dc1.consul."]),
            ("9.2.0.192.in-addr.arpa", "PTR", "SERVFAIL"),
            ("pg.example", "A", "SERVFAIL"),
            (f"web.{DOMAIN}", "A", "SERVFAIL"),
        ):
            self.assertEqual(resolver.outcome(name, kind), wanted, name)


class Sizes(BothPorts):
    def test_only_trusted_clients_get_large_datagrams(self):
        self.start("--dns.trusted-networks", "127.0.0.0/24")
        self.add_web(120)
        query = dns.message.make_query("web.service.consul", "SRV", payload=65535)
        self.assertEqual(len(self.resolver.send(query).answer), 120)
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(WAIT_SECONDS)
            udp.bind(("127.0.9.1", 0))
            udp.sendto(query.to_wire(), (HOST, self.resolver.port))
            self.assertIn(len(udp.recv(65535)), range(4000, 4097))
        plain = self.resolver.ask("web.service.consul")
        self.assertEqual((len(plain.answer), plain.flags & dns.flags.TC), (3, 0))


class Sharing(BothPorts):
    def test_a_long_transaction_appears_at_once(self):
        self.start()
        self.client.call("SET", "services/web/a", "192.0.2.1:80")
        self.expect("web.service.consul", ["192.0.2.1"])
        filler = [each for n in range(20_000) for each in (f"services/x/{n}", "192.0.2.9:80")]
        self.client.pipeline(
            [
                ("MULTI",),
                ("DEL", "services/web/a"),
                ("MSET", *filler),
                ("SET", "services/web/z", "192.0.2.2:80"),
                ("EXEC",),
            ]
        )
        seen = []
        while seen[-1:] != [["192.0.2.2"]]:
            for name in ("web.service.consul", f"web.{DOMAIN}"):
                seen.append(self.resolver.outcome(name))
                self.assertIn(seen[-1], (["192.0.2.1"], ["192.0.2.2"]))

    def test_another_user_has_its_own_registry(self):
        self.start("--dns.user", "dns", "--dns.password", "secret")
        rules = "on", ">secret", "+@all", "&*", "~dns.*", "~services/", "~services/web/*"
        self.client.call("ACL", "SETUSER", "dns", *rules)
        self.client.call("MSET", "services/web/a", "192.0.2.1:80", "services/db/a", "192.0.2.2:80")
        self.expect("web.service.consul", ["192.0.2.1"])
        self.expect("db.service.consul", "NXDOMAIN")

    def test_a_read_that_waits_for_a_leader_holds_up_no_query(self):
        port = harness.free_port()
        flags = ["--consul.port", str(port)]
        with serving_cluster([flags, [], []]) as (cluster, (resolver, *_)):
            first, *others = cluster.nodes
            with first.client() as client:
                client.call("SET", "services/web/a", "192.0.2.1:80", "EX", 1000)
                client.call("SET", "services/web/a", "192.0.2.2:80", "KEEPTTL")
                client.call("SET", "services/db/a", "192.0.2.3:80")
            resolver.wait("db.service.consul", "A", ["192.0.2.3"])
            for node in others:
                node.pause()
            with socket.create_connection((HOST, port)) as http:
                http.sendall(b"GET /v1/catalog/services?consistent HTTP/1.0\r\n\r\n")
                query = dns.message.make_query("web.service.consul", "A")
                self.assertEqual(texts(resolver.send(query, timeout=3).answer), ["192.0.2.2"])
            for node in others:
                node.resume()

    def check_consul_port(self):
        self.agent.wait_ready("/v1/catalog/services")
        self.register("n1", "192.0.2.1", Service="db")
        self.expect("db.service.consul", ["192.0.2.1"])
        self.assertNotIn("the Consul port answers 500", self.server.log())

    def test_an_overflow_spares_the_consul_port(self):
        self.start("--dns.cache-bytes", "1mb")
        big = [f"services/big/{n}" for n in range(2000)]
        self.client.pipeline([("SET", key, "192.0.2.9:80") for key in big])
        self.expect(f"big.{DOMAIN}", "SERVFAIL")
        self.expect("big.service.consul", ["192.0.2.9"])
        self.assertEqual(self.mirrors(), ["registry"])
        self.client.call("DEL", *big[1:])
        self.expect(f"big.{DOMAIN}", ["192.0.2.9"])
        self.assertIn(OWN_COPY, self.server.log())
        self.client.pipeline([("SET", f"dns.{n}.example/A", "192.0.2.9") for n in range(3000)])
        self.expect(f"big.{DOMAIN}", "SERVFAIL")
        self.check_consul_port()

    def test_a_permission_that_only_dns_lacks_spares_the_consul_port(self):
        for denial in (["resetkeys", "~services/*", "~consul/*"], ["-pttl"]):
            with self.subTest(denial):
                self.start("--dns.user", "default", "--services.user", "default")
                self.client.call("SET", "services/web/a", "192.0.2.1:80", "EX", 1000)
                self.expect(f"web.{DOMAIN}", ["192.0.2.1"])
                self.client.call("ACL", "SETUSER", "default", *denial)
                self.client.call("SET", "services/web/a", "192.0.2.2:80", "KEEPTTL")
                harness.wait_until(
                    lambda: self.is_failing() and OWN_COPY in self.server.log(),
                    "DNS fails",
                    pause=0.01,
                )
                self.check_consul_port()
                self.client.call("ACL", "SETUSER", "default", "allkeys", "+@all")
                self.expect(f"web.{DOMAIN}", ["192.0.2.2"])

    def is_failing(self):
        return self.resolver.outcome(f"web.{DOMAIN}") == "SERVFAIL"


if __name__ == "__main__":
    unittest.main()
