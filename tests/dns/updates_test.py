#!/usr/bin/env python3
"""Dynamic updates from dnspython, nsupdate and certbot's plugin, on one node and on three."""

import concurrent.futures
import itertools
import socket
import subprocess
import tempfile
import time
import types
import unittest
from unittest import mock

from tests.clients import harness
from tests.dns.lookups import DOMAIN, HOST, WAIT_SECONDS, dns, serving, serving_cluster

try:
    from certbot_dns_rfc2136._internal.dns_rfc2136 import Authenticator
    from dns.update import Update
except ImportError:
    harness.missing("python3-certbot-dns-rfc2136")

ZONE = "example.test"
SECRET = "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="
KEY = dns.tsig.Key("updates", SECRET)
FLAGS = ["--dns.zones", ZONE, "--dns.update-key", f"updates:{SECRET}"]
ONE, TWO, THREE = "192.0.2.1", "192.0.2.2", "192.0.2.3"
IDS = itertools.count()


def message(*steps, zone=ZONE, key=KEY):
    """Each step is a method of dnspython's Update, with its arguments."""
    built = Update(zone, keyring=key, id=next(IDS))
    for method, *arguments in steps:
        getattr(built, method)(*arguments)
    return built


def add(name, kind="A", data=ONE, ttl=60):
    return "add", name, ttl, kind, data


def send_bytes(resolver, packet):
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.settimeout(WAIT_SECONDS)
        udp.sendto(packet, (HOST, resolver.port))
        return dns.rcode.to_text(udp.recv(512)[3] & 15)


class Case(unittest.TestCase):
    def update(self, *steps, code="NOERROR", tcp=False, **options):
        reply = self.resolver.send(message(*steps, **options), tcp)
        self.assertEqual(dns.rcode.to_text(reply.rcode()), code, steps[:3])
        self.assertEqual(reply.had_tsig, options.get("key", KEY) is not None)

    def serves(self, name, kind, wanted):
        """Does not wait: the reply to an update promises that the node serves the change."""
        self.assertEqual(self.resolver.outcome(f"{name}.{ZONE}", kind), wanted)


class OneNode(Case):
    @classmethod
    def setUpClass(cls):
        flags = ["--dns.tsig-key", f"transfer:{SECRET}", "--storage.max-value-bytes", "4096"]
        flags += ["--dns.secondaries", f"{HOST}:{harness.free_port()}"]
        _, client, cls.resolver = cls.enterClassContext(serving(*FLAGS, *flags))
        cls.call = client.call

    def test_records_sets_and_names_are_added_and_deleted(self):
        for tcp in (False, True):
            self.update(add("A"), add("a", "A", TWO), add("a", "MX", "1 Mail.test."), tcp=tcp)
            self.serves("a", "A", [ONE, TWO])
            self.update(("delete", "a", "A", TWO), add("a", ttl=900), tcp=tcp)
            self.assertEqual(self.call("GET", f"dns.a.{ZONE}/A"), b"192.0.2.1 ttl=900")
            self.update(("delete", "a", "A"), ("delete", "a", "MX", "2 other."), tcp=tcp)
            self.serves("a", "ANY", ["1 mail.test."])
            self.update(("delete", "a"), tcp=tcp)
            self.serves("a", "A", "NXDOMAIN")
            self.assertEqual(self.call("KEYS", "dns.a.*"), [])

    def test_unusual_names_and_data_survive(self):
        for name, kind, data in (
            ("*.w", "TXT", r'"a\010b;(\"" "" "ttl=5"'),
            (r"my\032[printer]\.x", "SRV", "1 2 3 host.test."),
            ("0/25", "HTTPS", '1 . alpn="h2"'),
            ("unknown", "TYPE999", r"\# 2 0a00"),
        ):
            self.update(add(name, kind, data))
            self.serves(name, kind, [data])
            self.update(("present", name, kind, data), ("delete", name, kind, data))
            self.serves(name, kind, "NXDOMAIN")

    def test_prerequisites(self):
        self.call("SADD", f"dns.p.empty.{ZONE}/A", ONE, TWO)
        for step, code in {
            ("present", "p.empty"): "NOERROR",
            ("present", "empty"): "NXDOMAIN",
            ("absent", "empty"): "NOERROR",
            ("absent", "p.empty"): "YXDOMAIN",
            ("present", "p.empty", "A"): "NOERROR",
            ("present", "p.empty", "MX"): "NXRRSET",
            ("absent", "p.empty", "MX"): "NOERROR",
            ("absent", "p.empty", "A"): "YXRRSET",
            ("present", "p.empty", "A", TWO, ONE): "NOERROR",
            ("present", "p.empty", "A", ONE): "NXRRSET",
            ("present", "@", "SOA"): "NOERROR",
            ("present", "@", "SOA", ". . 1 1 1 1 1"): "REFUSED",
            ("present", "other.test."): "NOTZONE",
        }.items():
            self.update(step, add("effect"), code=code)
            self.assertEqual(self.call("DEL", f"dns.effect.{ZONE}/A"), code == "NOERROR")

    def test_an_alias_stands_alone(self):
        self.update(add("c", "CNAME", "x."), add("c"), add("c", "CNAME", "y."))
        self.update(("absent", "c", "A"), ("present", "c", "CNAME", "y."))
        self.update(("delete", "c"), add("c"), add("c", "CNAME", "x."), add("@", "CNAME", "x."))
        self.update(("absent", "c", "CNAME"), ("absent", "@", "CNAME"), ("present", "c", "A"))

    def test_a_zone_keeps_its_soa_and_a_name_server(self):
        zone = f"sub.{ZONE}"
        self.call("MSET", f"dns.{zone}/SOA", "a b 5 1 1 1 1", f"dns.{zone}/NS", "a\nb")
        self.resolver.wait(zone, "NS", ["a.", "b."])
        self.update(add("x.sub"), code="NOTZONE")
        self.update(("delete", "@"), ("delete", "@", "SOA"), ("delete", "@", "NS"), zone=zone)
        self.update(("delete", "@", "NS", "a."), ("delete", "@", "NS", "b."), zone=zone)
        self.serves("sub", "NS", ["b."])
        for name, serial in (("@", 6), ("@", 7), ("x", 8)):
            self.update(add(name, "SOA", f"a. b. {serial} 1 1 1 1"), zone=zone)
        stored = self.call("MGET", f"dns.{zone}/SOA", f"dns.x.{zone}/SOA")
        self.assertEqual(stored, [b"a. b. 7 1 1 1 1 ttl=60", None])

    def test_keys_keep_their_spelling_type_and_other_lines(self):
        text, members, fields = f"dns.kk.{ZONE}./a", f"dns.kK.{ZONE}/A", "dns.KK.EXAMPLE.test/TYPE1"
        escaped = rf"dns.\107k.{ZONE}/A"
        self.call("SET", escaped, ONE)
        self.resolver.wait(f"kk.{ZONE}", "A", [ONE])
        self.call("SET", text, f"; note\n{ONE}\n{TWO} ; two")
        self.call("SADD", members, ONE, TWO)
        self.call("HSET", fields, "one", ONE, "both", f"{ONE}\n{TWO}")
        self.call("HEXPIRE", fields, 1000, "FIELDS", 1, "both")
        self.update(("delete", "kk", "A", ONE), add("kk", "A", THREE))
        self.serves("kk", "A", [TWO, THREE])
        self.assertEqual(self.call("GET", text).decode(), f"; note\n{TWO} ; two")
        self.assertEqual(self.call("SMEMBERS", members), [TWO.encode()])
        self.assertEqual(sorted(self.call("HVALS", fields)), [TWO.encode(), b"192.0.2.3 ttl=60"])
        self.assertGreater(self.call("HTTL", fields, "FIELDS", 1, "both")[0], 0)
        self.update(("delete", "kk"))
        self.assertEqual(self.call("EXISTS", text, members, fields, escaped), 0)

    def test_an_added_record_outlives_a_key_that_expires(self):
        key = f"dns.lease.{ZONE}/A"
        self.call("SET", key, f"{ONE}\n{TWO}", "EX", 1000)
        self.update(add("lease"))
        self.assertEqual(self.call("PEXPIRE", key, 1, "XX"), 1)
        self.resolver.wait(f"lease.{ZONE}", "A", [ONE])

    def test_a_refused_update_changes_nothing(self):
        self.call("SET", "services/web/a", ONE)
        self.resolver.wait(f"web.{DOMAIN}", "A", [ONE])
        self.update(add("no"), ("delete", "web"), zone=DOMAIN, code="REFUSED")
        self.update(add("no"), zone="other.test", code="NOTAUTH")
        self.update(add("no"), ("delete", "no", "AXFR"), code="FORMERR")
        self.update(add("no"), add("no", "TXT", "long " * 1000), tcp=True, code="SERVFAIL")
        for key in (None, dns.tsig.Key("transfer", SECRET)):
            self.update(add("no"), key=key, code="REFUSED")
        with self.assertRaises(dns.tsig.PeerBadSignature):
            self.update(add("no"), key=dns.tsig.Key("updates", b"wrong"))
        with mock.patch("time.time", return_value=time.time() - 400):
            old = message(add("no")).to_wire()
        self.assertEqual(send_bytes(self.resolver, old), "NOTAUTH")
        self.assertEqual(self.call("KEYS", "dns.no.*"), [])

    def test_the_update_key_does_not_permit_transfers(self):
        with self.assertRaisesRegex(Exception, "REFUSED"):
            list(dns.query.xfr(HOST, ZONE, port=self.resolver.port, keyring=KEY))

    def test_a_large_update_is_one_revision(self):
        count = harness.sized(100, 500)
        self.update(*(add(f"many{i}") for i in range(count)), tcp=True)
        revisions = [row[2].split(b"-")[0] for row in self.call("FETCHALL", "dns.many*")[1]]
        self.assertEqual(revisions, revisions[:1] * count)

    def test_a_connection_keeps_its_order(self):
        with socket.create_connection((HOST, self.resolver.port), WAIT_SECONDS) as tcp:
            for step in (("absent", "o"), ("absent", "o"), ("present", "o")):
                dns.query.send_tcp(tcp, message(step, add("o")))
            tcp.shutdown(socket.SHUT_WR)
            with tcp.makefile("rb") as replies:
                codes = [replies.read(int.from_bytes(replies.read(2)))[3] for _ in range(3)]
        self.assertEqual(codes, [0, dns.rcode.YXDOMAIN, 0])


class Permissions(Case):
    def test_only_listed_names_are_changed(self):
        names = f"host.{ZONE} *.dhcp.{ZONE} _acme.*.{ZONE}/TXT"
        with serving(*FLAGS, "--dns.update-names", names) as (server, _, self.resolver):
            for name in ("x.host", "dhcp", r"x\.dhcp", r"x\004dhcp", "_acme"):
                self.update(add("host"), add(name, "TXT"), code="REFUSED")
            for step in (add("_acme.a"), ("delete", "_acme.a")):
                self.update(step, code="REFUSED")
            self.update(("absent", "host"), add("HOST"), add("a.b.dhcp"), add("_acme.a", "TXT"))
            harness.wait_until(
                lambda: "is not in dns.update_names" in server.log(), "the log", pause=0.01
            )

    def test_queries_and_updates_need_no_user(self):
        with serving(*FLAGS) as (server, client, self.resolver):
            client.call("ACL", "SETUSER", "admin", "on", ">secret", "~*", "&*", "+@all")
            client.call("ACL", "SETUSER", "default", "off", "-@all", "resetkeys")
            self.update(add("a"))
            server.restart()
            self.resolver.wait_ready()
            self.update(("present", "a"), add("b"))
            for name in "ab":
                self.serves(name, "A", [ONE])

    def test_a_user_that_lacks_a_permission_writes_nothing(self):
        rules = "-@all +client|consistency +fetch +fetchall +pttl +hpttl +psubscribe resetkeys"
        rules += " %R~services/* ~dns.* ~_dns_updates/* +multi +exec +checkall +set +del +acl"
        with serving(*FLAGS, "--dns.user", "default") as (server, client, self.resolver):
            for lacking in ("-multi", "-exec", "-checkall", "-set"):
                client.call("ACL", "SETUSER", "default", *rules.split(), lacking)
                self.update(add("a"), code="SERVFAIL")
            client.call("ACL", "SETUSER", "default", *rules.split())
            self.update(("absent", "a"), add("a"))
            harness.wait_until(
                lambda: "dns.user lacks a permission" in server.log(), "the log", pause=0.01
            )


class ThreeNodes(Case):
    @classmethod
    def setUpClass(cls):
        cls.cluster, resolvers = cls.enterClassContext(serving_cluster([FLAGS] * 3))
        cls.resolvers = dict(zip(cls.cluster.nodes, resolvers))

    def setUp(self):
        self.cluster.restart_dead()
        for resolver in self.resolvers.values():
            resolver.wait_ready()
        self.resolver = self.resolvers[self.cluster.follower()]
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(4))

    def test_nsupdate(self):
        script = f"server {HOST} {self.resolver.port}\nprereq nxdomain n.{ZONE}\n"
        script += f"update add n.{ZONE} 60 A {ONE}\nsend\n"
        for flags, error in (([], ""), (["-v"], "update failed: YXDOMAIN\n")):
            command = ["nsupdate", *flags, "-y", f"hmac-sha256:updates:{SECRET}"]
            result = subprocess.run(command, input=script, text=True, capture_output=True)
            self.assertEqual(result.stderr, error)
            self.serves("n", "A", [ONE])

    def test_certbot_with_two_challenges_for_one_name(self):
        file = self.enterContext(tempfile.NamedTemporaryFile("w"))
        options = dict(server=HOST, port=self.resolver.port, name="updates", secret=SECRET)
        for name, value in dict(options, algorithm="HMAC-SHA256").items():
            print(f"dns_rfc2136_{name} = {value}", file=file, flush=True)
        config = types.SimpleNamespace(
            dns_rfc2136_credentials=file.name, dns_rfc2136_propagation_seconds=0
        )
        plugin = Authenticator(config, "dns-rfc2136")
        challenges = [mock.Mock(domain=f"www.{ZONE}") for _ in range(2)]
        for challenge, token in zip(challenges, "ab"):
            challenge.validation_domain_name.return_value = f"_acme-challenge.www.{ZONE}"
            challenge.validation.return_value = token
        with mock.patch("certbot.display.util.notify"):
            plugin.perform(challenges)
        self.serves("_acme-challenge.www", "TXT", ['"a"', '"b"'])
        plugin.cleanup(challenges)
        self.serves("_acme-challenge.www", "TXT", "NXDOMAIN")

    def test_a_repeated_message_gets_its_first_outcome_on_every_node(self):
        created, failed = (message(("absent", "r"), add("r")).to_wire() for _ in range(2))
        for _ in range(2):
            for packet, code in ((created, "NOERROR"), (failed, "YXDOMAIN")):
                codes = self.pool.map(send_bytes, self.resolvers.values(), [packet] * 3)
                self.assertEqual(list(codes), [code] * 3)
            last = self.cluster.follower().call("DEL", f"dns.r.{ZONE}/A")
        self.assertEqual(last, 0)

    def test_nodes_and_a_redis_client_lose_none_of_each_others_records(self):
        def write(resolver):
            for i in range(10):
                packet = message(add("s", "TXT", f"{resolver.port}-{i}")).to_wire()
                self.assertEqual(send_bytes(resolver, packet), "NOERROR")

        writers = self.pool.map(write, self.resolvers.values())
        for i in range(10):
            self.cluster.nodes[0].call("APPEND", f"dns.s.{ZONE}/TXT", f"\n{i}")
        list(writers)
        harness.wait_until(
            lambda: len(self.resolver.outcome(f"s.{ZONE}", "TXT")) == 40, "all records", pause=0.01
        )

    def test_a_new_key_in_another_spelling_conflicts(self):
        with self.cluster.wait_leader().client() as client:
            for i in range(20):
                packet = message(("absent", f"race{i}"), add(f"race{i}")).to_wire()
                code = self.pool.submit(send_bytes, self.resolver, packet)
                time.sleep(i / 4000)  # varies which of the two comes first
                rival = ("SET", f"dns.rAce{i}.{ZONE}/A", TWO), ("EXISTS", f"dns.race{i}.{ZONE}/A")
                came_second = client.pipeline([("MULTI",), *rival, ("EXEC",)])[-1][1]
                self.assertEqual(code.result(), "NOERROR" if came_second else "YXDOMAIN")

    def test_each_step_of_a_counter_is_won_once_while_the_leader_is_killed(self):
        def count(resolver):
            for i in range(30):
                steps = ("present", "i", "TXT", str(i)), ("replace", "i", 0, "TXT", str(i + 1))
                packet = message(*steps).to_wire()
                codes = harness.wait_until(
                    lambda: {send_bytes(resolver, packet)} - {"SERVFAIL"}, "an outcome", pause=0.01
                )
                if codes == {"NOERROR"}:
                    won.append(i)

        won, leader = [], self.cluster.wait_leader()
        self.update(add("i", "TXT", "0"))
        others = [resolver for node, resolver in self.resolvers.items() if node is not leader]
        counters = self.pool.map(count, others)
        harness.wait_until(lambda: len(won) > 3, "the first steps", pause=0.01)
        leader.kill()
        list(counters)
        self.assertEqual(sorted(won), list(range(30)))
        for self.resolver in others:
            self.serves("i", "TXT", ['"30"'])

    def test_without_a_majority_updates_fail_and_their_queue_is_limited(self):
        for node, resolver in self.resolvers.items():
            if resolver is not self.resolver:
                node.kill()
        packet = message(("absent", "q"), add("q")).to_wire()
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(WAIT_SECONDS)
            for _ in range(20):
                udp.sendto(packet, (HOST, self.resolver.port))
            self.assertEqual(udp.recv(512)[3], dns.rcode.SERVFAIL)
        self.assertIn("faster than it could answer", self.cluster.up()[0].whole_log())
        self.cluster.restart_dead()
        harness.wait_until(
            lambda: send_bytes(self.resolver, packet) == "NOERROR",
            "the update succeeds",
            pause=0.01,
        )
        self.serves("q", "A", [ONE])


if __name__ == "__main__":
    harness.require_program("nsupdate")
    unittest.main()
