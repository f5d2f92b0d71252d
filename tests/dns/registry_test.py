#!/usr/bin/env python3
"""Health, tags, weights, TTLs and reverse names of instances, in answers and in transfers."""

import json
import random
import unittest

from tests.clients import harness
from tests.dns import lookups
from tests.dns.discovery_test import WithHttp
from tests.dns.dns_test import HOUR_MS, ONE, THREE, TWO
from tests.dns.lookups import DOMAIN, HOST, WAIT_SECONDS, dns, texts

WEB, PORTS = f"web.{DOMAIN}", f"_web._tcp.{DOMAIN}"
REVERSE_ZONE = "10.in-addr.arpa"
EXTERNAL, HEARTBEAT = [{"external": True}], [{"ttl_ms": HOUR_MS}]


def instance(host, port=80, **details):
    return json.dumps({"host": host, "port": port, **details})


def reverse(address):
    return dns.reversename.from_address(address)


class WithSecondary(WithHttp):
    @classmethod
    def setUpClass(cls):
        cls.flags = ["--dns.zones", REVERSE_ZONE, "--dns.rate-limit", "0", "--dns.ttl", "7200"]
        cls.flags += ["--dns.secondaries", f"{HOST}:{lookups.free_port()}"]
        super().setUpClass()

    def ttl(self, name, kind="A"):
        (ttl,) = {records.ttl for records in self.resolver.ask(name, kind).answer}
        return ttl

    def transfer(self, zone):
        """Updates `zone` with IXFR, or with AXFR if it is empty."""
        dns.query.inbound_xfr(HOST, zone, port=self.resolver.port, lifetime=WAIT_SECONDS)
        return listed(zone)


def listed(zone):
    """Without the serial."""
    return sorted(
        f"{name} {ttl} {dns.rdatatype.to_text(data.rdtype)} "
        f"{data.replace(serial=0) if data.rdtype == dns.rdatatype.SOA else data}"
        for name, ttl, data in zone.iterate_rdatas()
    )


class Instances(WithSecondary):
    def test_an_instance_is_no_healthier_than_its_node(self):
        one, two, three = (instance(host, consul={}) for host in (ONE, TWO, THREE))
        self.write("MSET", "services/db/a@n", ONE, "services/db/b", TWO)
        self.write("MSET", "services/web/a@n", one, "services/web/b", two)
        for step, served in (
            (["SET", "services/_nodes/n", json.dumps({"checks": HEARTBEAT})], [TWO]),
            (["SET", "services/web/a@n", three], [TWO]),
            (["SET", "services/_health/_nodes/n/1", "passing"], [TWO, THREE]),
            (["SET", "services/_nodes/kvorum", "{}"], [TWO, THREE]),
            (["SET", "services/_health/_nodes/kvorum/_maintenance", "why"], [THREE]),
            (["DEL", "services/_nodes/kvorum", "services/_health/_nodes/n/1"], [TWO]),
        ):
            self.write(*step)
            self.resolver.wait(WEB, "A", served)
            self.expect(f"db.{DOMAIN}", "A", [ONE, TWO])

    def test_every_form_of_instance_follows_its_states(self):
        value = instance(ONE, checks=[{"id": "a/b", "external": True}])
        for command, folder in (
            (["SET", "services/web/eu/a"], "services/_health/web/eu/a"),
            (["SET", "/services/web"], "/services/_health/web"),
            (["HSET", "services/web", "x/y"], "services/_health/web/x/y"),
            (["SADD", "services/web"], "services/_health/web/192-0-2-1-80"),
        ):
            self.write("FLUSHALL")
            state, maintenance = f"{folder}/a%2Fb", f"{folder}/_maintenance"
            self.write("MSET", "services/web/b", TWO, state, "critical refused")
            for step, served in (
                ([*command, value], False),
                (["SET", state, "warning slow"], True),
                (["SET", maintenance, ""], False),
                (["PEXPIRE", maintenance, 1], True),
                (["SET", state, f"{THREE}:80"], False),
                (["RENAME", state, f"{folder}/unknown"], True),
            ):
                self.write(*step)
                self.resolver.wait(WEB, "A", [ONE, TWO] if served else [TWO])
                self.assertEqual(self.resolver.outcome(reverse(ONE), "PTR") != "REFUSED", served)
                self.expect(f"_health.{DOMAIN}", "A", "NXDOMAIN")

    def test_a_state_is_transferred_only_if_it_changes_records(self):
        self.write("SET", "services/web/a", instance(ONE, checks=EXTERNAL))
        serial = self.resolver.serial(DOMAIN)
        for state in ("passing", "passing again", "warning"):
            self.write("SET", "services/_health/web/a/1", state)
        self.assertNotIn(ONE, self.dig(DOMAIN, f"IXFR={serial}"))
        self.write("SET", "services/_health/web/a/1", "critical")
        self.assertIn(ONE, self.dig(DOMAIN, f"IXFR={serial}"))

    def test_a_heartbeat_limits_answers_like_a_deadline(self):
        state = "services/_health/web/a/1"
        self.write("SET", "services/web/a", instance(ONE, checks=HEARTBEAT))
        self.expect(WEB, "A", "NXDOMAIN")
        self.write("SET", state, "passing", "EX", 600)
        self.assertIn(self.ttl(WEB), range(400, 600))
        self.assertIn(f"web 0 A {ONE}", self.transfer(dns.zone.Zone(DOMAIN)))
        self.client.call("RENEW", state, "passing", HOUR_MS)
        harness.wait_until(lambda: self.ttl(WEB) > 600, "the renewal shows", pause=0.01)

    def test_nothing_is_served_after_its_deadline(self):
        values = {"services/web/a": instance(ONE, checks=HEARTBEAT)}
        values["services/_health/web/a/1"] = "passing"
        query = dns.message.make_query(WEB, "A")
        for key in [*values] * 15:
            self.write("MSET", *(word for pair in values.items() for word in pair))
            self.write("PEXPIRE", key, 40)
            self.resolver.send(query)
            while self.client.call("EXISTS", key):
                pass
            self.assertEqual(self.resolver.send(query).answer, [])

    def test_tags_select_instances_unless_the_name_is_taken(self):
        self.write("SET", "services/web/a", instance(ONE, tags=["V1.2", "b", "tcp", "*", "x=y"]))
        self.write("SET", "services/web/b", instance(TWO))
        first, second = f"1 1 80 a.{WEB}.", f"1 1 80 b.{WEB}."
        for name, kind, wanted in (
            (f"v1.2.{WEB}", "A", [ONE]),
            (f"v1.2.{WEB}", "SRV", [first]),
            (f"_web._b.{DOMAIN}", "SRV", [first]),
            (f"b.{WEB}", "A", [TWO]),
            (f"b.{WEB}", "SRV", []),
            (f"other.{WEB}", "A", "NXDOMAIN"),
            (PORTS, "SRV", [first, second]),
            (WEB, "SRV", [first, second]),
        ):
            self.expect(name, kind, wanted)
        self.write("DEL", "services/web/b")
        self.expect(f"b.{WEB}", "A", [ONE])
        self.write("SET", f"dns.{WEB}/SRV", "0 0 1 own.test")
        self.expect(WEB, "SRV", ["0 0 1 own.test."])
        self.write("SET", "services/db/a", instance("pg.test", tags=["main"]))
        for name in ("db", "main.db"):
            self.expect(f"{name}.{DOMAIN}", "A", ["pg.test."])

    def test_priority_weight_and_ttl(self):
        details = {"priority": 10, "weight": 9, "warning_weight": 2, "checks": EXTERNAL}
        self.write("SET", "services/web/a", instance(ONE, ttl=9000, **details))
        self.expect(PORTS, "SRV", [f"10 9 80 a.{WEB}."])
        self.write("SET", "services/_health/web/a/1", "warning")
        self.expect(PORTS, "SRV", [f"10 2 80 a.{WEB}."])
        self.write("SET", "services/web/b", instance(ONE, ttl=5, weight="heavy"))
        self.assertEqual([self.ttl(WEB), self.ttl(f"a.{WEB}")], [5, 9000])
        self.assertRegex(self.kvorum("check-dns").stdout, r'^services/web/b has "weight".*\n$')
        self.write("DEL", "services/web/b")
        self.assertEqual(self.ttl(WEB), 9000)

    def test_an_address_leads_back_to_its_instances(self):
        for address, absent in (ONE, "REFUSED"), ("fd00::a1", "REFUSED"), ("10.0.0.1", "NXDOMAIN"):
            name, both = reverse(address), [f"a.{WEB}.", f"b.{WEB}."]
            self.write("HSET", "services/web", "a", address, "b", address)
            self.assertEqual(sorted(self.dig("+short", "-x", address).split()), both)
            self.expect(name, "TXT", [])
            self.expect(reverse(address + "0"), "PTR", absent)
            self.write("SET", f"dns.{name}/PTR", "own.test")
            self.expect(name, "PTR", ["own.test."])
            self.write("DEL", f"dns.{name}/PTR")
            self.assertEqual(texts(self.resolver.ask(name, "PTR").answer), both)
        self.expect(reverse(ONE), "PTR", "REFUSED")
        self.assertIn(f"1.0.0 7200 PTR a.{WEB}.", self.transfer(dns.zone.Zone(REVERSE_ZONE)))

    def test_transfers_and_a_restart_agree_after_random_changes(self):
        chance, copy = random.Random(1), dns.zone.Zone(DOMAIN)
        for _ in range(150):
            # The states are loaded after Web, and before web.
            service, name = chance.choice(["web", "Web"]), chance.choice("abc")
            key, state = f"services/{service}/{name}", f"services/_health/{service}/{name}/1"
            value = instance(
                chance.choice([ONE, TWO, "::1", "host.test"]),
                tags=chance.sample("abt", 2),
                ttl=chance.choice([None, None, 5, 9000]),
                warning_weight=0,
                checks=chance.choice([EXTERNAL, EXTERNAL, HEARTBEAT]),
            )
            commands = [
                ["SET", key, value],
                ["SET", state, chance.choice(["passing", "warning", "critical"])],
                ["DEL", chance.choice([key, state])],
            ]
            self.write(*chance.choice(commands))
            self.assertEqual(self.transfer(copy), self.transfer(dns.zone.Zone(DOMAIN)))
        self.client.close()
        type(self).client = self.server.restart().client()
        self.resolver.wait_ready()
        self.assertEqual(listed(copy), self.transfer(dns.zone.Zone(DOMAIN)))


class WithoutDetails(WithHttp):
    flags = ["--dns.instance-details", "no", "--dns.ttl", "77"]

    def test_fields_of_the_json_do_not_change_the_records(self):
        self.write("SET", "services/web/a", instance(ONE, priority=10, weight=0, ttl=9000))
        self.expect(PORTS, "SRV", [f"1 1 80 a.{WEB}."])
        for name, kind in (PORTS, "SRV"), (WEB, "A"):
            self.assertEqual([each.ttl for each in self.resolver.ask(name, kind).answer], [77])
        self.write("SET", "services/web/b", instance(TWO, priority="high"))
        checked = self.kvorum("check-dns")
        self.assertEqual((checked.returncode, checked.stdout), (0, ""))


if __name__ == "__main__":
    unittest.main()
