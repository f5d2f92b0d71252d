#!/usr/bin/env python3
"""The DNS port as described in docs/guides/dns.md, seen through dig and dnspython."""

import contextlib
import itertools
import random
import socket
import struct
import subprocess
import time
import unittest

from tests.clients import harness
from tests.dns.lookups import DOMAIN, HOST, WAIT_SECONDS, dns, serving, serving_cluster, texts

ZONE = "example.com"
ONE, TWO, THREE = "192.0.2.1", "192.0.2.2", "192.0.2.3"
HOUR_MS = 3_600_000


def addresses(count):
    return sorted(f"10.0.{i // 256}.{i % 256}" for i in range(count))


def wire(name, kind="A", **options):
    return dns.message.make_query(name, kind, **options).to_wire()


def framed(message):
    return struct.pack("!H", len(message)) + message


def cookie(data):
    return [dns.edns.GenericOption(dns.edns.COOKIE, data)]


class OneNode(unittest.TestCase):
    """The tests of a class share a node, and each starts without keys."""

    flags = ["--dns.zones", ZONE, "--dns.rate-limit", "0", "--dns.ttl", "7200"]
    marker_key = "dns.marker.test/TXT"
    markers = itertools.count()

    @classmethod
    def setUpClass(cls):
        cls.server, cls.client, cls.resolver = cls.enterClassContext(serving(*cls.flags))

    def setUp(self):
        self.write("FLUSHALL")

    def write(self, *command):
        """Returns once DNS shows the write. Changes arrive in order, so a later one proves that."""
        reply, marker = self.client.call(*command), next(self.markers)
        self.client.call("SET", self.marker_key, marker)
        self.resolver.wait("marker.test", "TXT", [f'"{marker}"'])
        return reply

    def expect(self, name, kind, wanted):
        self.assertEqual(self.resolver.outcome(name, kind), wanted, f"{name} {kind}")

    def dig(self, *words):
        command = ["dig", "-r", f"@{HOST}", "-p", str(self.resolver.port), "+time=60", *words]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    def connect(self, kind=socket.SOCK_STREAM):
        connection = self.enterContext(socket.socket(type=kind))
        connection.settimeout(WAIT_SECONDS)
        connection.connect((HOST, self.resolver.port))
        return connection


class Records(OneNode):
    def test_dig_reads_every_type(self):
        values = {
            "A": ONE,
            "AAAA": "2001:db8::1",
            "CNAME": "host.example.org.",
            "TXT": '"first" "second"',
            "MX": "10 mail.example.org.",
            "SRV": "0 5 443 host.example.org.",
            "PTR": "host.example.org.",
            "NS": "ns.example.org.",
            "CAA": '0 issue "letsencrypt.org"',
        }
        names = {kind: f"alias.{ZONE}" if kind == "CNAME" else ZONE for kind in values}
        for kind, value in values.items():
            self.write("SET", f"dns.{names[kind]}/{kind}", value.removesuffix("."))
        queries = [word for kind in values for word in (names[kind], kind)]
        for transport in ("+notcp", "+tcp"):
            output = self.dig("+short", transport, *queries)
            self.assertEqual(output.splitlines(), [*values.values()])

    def test_lines_sets_and_hashes_hold_several_records_and_bad_ones_are_skipped(self):
        self.write("SET", f"dns.lines.{ZONE}/A", f"{ONE}\r\nnonsense\n\n{TWO}\n{ONE}\n")
        self.write("SADD", f"dns.set.{ZONE}/A", ONE, TWO, "::1")
        self.write("HSET", f"dns.hash.{ZONE}/A", "x", ONE, "y", TWO)
        for name in ("lines", "set", "hash"):
            self.expect(f"{name}.{ZONE}", "A", [ONE, TWO])

    def test_plain_text_is_kept_and_split_into_strings(self):
        text = b'v=DKIM1; (k="rsa") \\ p=' + b"x" * 400
        self.write("SET", f"dns.{ZONE}/TXT", text)
        self.assertEqual(b"".join(self.resolver.ask(ZONE, "TXT", True).answer[0][0].strings), text)

    def test_case_is_ignored_and_the_question_keeps_its_own(self):
        self.write("MSET", "dns.WWW.Example.com/a", ONE, "dns.www.example.com/A", TWO)
        for name in ("wWw.eXample.COM.", "WwW.example.com."):
            reply = self.resolver.ask(name)
            self.assertEqual((str(reply.question[0].name), texts(reply.answer)), (name, [ONE, TWO]))
        self.write("DEL", "dns.www.example.com/A")
        self.expect(f"www.{ZONE}", "A", [ONE])

    def test_a_wildcard_covers_only_names_that_do_not_exist(self):
        self.write("MSET", f"dns.*.{ZONE}/A", ONE, f"dns.a.b.{ZONE}/TXT", "text")
        self.assertEqual(str(self.resolver.ask(f"x.y.{ZONE}").answer[0].name), f"x.y.{ZONE}.")
        for name, wanted in (("x", [ONE]), ("a.b", []), ("b", []), ("x.b", "NXDOMAIN")):
            self.expect(f"{name}.{ZONE}", "A", wanted)

    def test_aliases_are_followed_and_a_loop_ends(self):
        self.write("MSET", f"dns.a.{ZONE}/CNAME", f"web.{DOMAIN}", f"dns.a.{ZONE}/A", TWO)
        self.write("MSET", "services/web/a", ONE, f"dns.loop.{ZONE}/CNAME", f"loop.{ZONE}")
        self.expect(f"a.{ZONE}", "A", [ONE, f"web.{DOMAIN}."])
        self.expect(f"loop.{ZONE}", "A", [f"loop.{ZONE}."])

    def test_a_delegation_is_a_referral_with_glue(self):
        self.write("MSET", f"dns.sub.{ZONE}/NS", f"ns.sub.{ZONE}", f"dns.ns.sub.{ZONE}/A", ONE)
        reply = self.resolver.ask(f"x.sub.{ZONE}")
        self.assertEqual([*map(texts, reply.sections[1:])], [[], [f"ns.sub.{ZONE}."], [ONE]])
        self.assertFalse(reply.flags & dns.flags.AA)

    def test_negative_answers_carry_the_soa(self):
        self.write("SET", "dns.own.test/SOA", "ns.own.test admin.own.test 0 60 5 86400 1")
        for zone, primary in ((ZONE, "localhost."), ("own.test", "ns.own.test.")):
            for name, code in ((zone, dns.rcode.NOERROR), (f"x.{zone}", dns.rcode.NXDOMAIN)):
                reply = self.resolver.ask(name)
                (soa,) = reply.authority
                self.assertEqual((reply.rcode(), reply.answer), (code, []))
                self.assertEqual((str(soa.name), str(soa[0].mname)), (f"{zone}.", primary))
                self.assertEqual(soa.ttl, 1)

    def test_there_is_no_recursion_and_any_is_minimal(self):
        self.write("MSET", f"dns.{ZONE}/A", ONE, f"dns.{ZONE}/TXT", "text")
        reply = self.resolver.ask(ZONE, "ANY")
        self.assertEqual((len(reply.answer), dns.flags.to_text(reply.flags)), (1, "QR AA RD"))
        self.expect("example.org", "A", "REFUSED")
        self.expect(".", "NS", "REFUSED")

    def test_the_order_rotates_even_between_other_queries(self):
        self.write("MSET", f"dns.{ZONE}/A", f"{ONE}\n{TWO}", f"dns.{ZONE}/AAAA", "::1\n::2")
        firsts = {str(self.resolver.ask(ZONE, kind).answer[0][0]) for kind in ["A", "AAAA"] * 40}
        self.assertEqual(firsts, {ONE, TWO, "::1", "::2"})

    def test_long_answers_are_truncated_and_complete_over_tcp(self):
        self.write("SADD", f"dns.{ZONE}/A", *addresses(50))
        self.assertEqual(texts(self.resolver.ask(ZONE, payload=1232).answer), addresses(50))
        self.assertTrue(self.resolver.ask(ZONE).flags & dns.flags.TC)
        self.assertTrue(self.resolver.ask(ZONE, payload=600).flags & dns.flags.TC)
        self.assertEqual(sorted(self.dig("+short", "+noedns", ZONE).split()), addresses(50))
        self.write("SET", f"dns.{ZONE}/A", "\n".join(addresses(4200)))
        self.assertTrue(self.resolver.ask(ZONE, payload=65535).flags & dns.flags.TC)
        self.assertGreater(len(self.resolver.ask(ZONE, tcp=True).answer), 4000)

    def test_records_follow_renames_and_databases(self):
        self.write("SET", f"dns.a.{ZONE}/A", ONE)
        self.write("RENAME", f"dns.a.{ZONE}/A", f"dns.b.{ZONE}/A")
        self.expect(f"a.{ZONE}", "A", "NXDOMAIN")
        for command, wanted in (
            (["MOVE", f"dns.b.{ZONE}/A", 1], "NXDOMAIN"),
            (["SWAPDB", 0, 1], [ONE]),
            (["FLUSHDB"], "NXDOMAIN"),
        ):
            self.write(*command)
            self.expect(f"b.{ZONE}", "A", wanted)


class Services(OneNode):
    def test_strings_and_fields_are_instances(self):
        self.write("MSET", "services/web/a", f"{ONE}:80", "services/web/b", "[2001:db8::1]:81")
        self.write("HSET", "services/web", "c", TWO, "d", "host.example.org:82")
        self.expect(f"web.{DOMAIN}", "A", [ONE, TWO])
        self.expect(f"web.{DOMAIN}", "AAAA", ["2001:db8::1"])
        self.expect(f"c.web.{DOMAIN}", "A", [TWO])
        self.expect(f"d.web.{DOMAIN}", "A", ["host.example.org."])
        reply = self.resolver.ask(f"_web._tcp.{DOMAIN}", "SRV")
        targets = [f"80 a.web.{DOMAIN}.", f"81 b.web.{DOMAIN}.", "82 host.example.org."]
        self.assertEqual(texts(reply.answer), [f"1 1 {target}" for target in targets])
        self.assertEqual(texts(reply.additional), [ONE, "2001:db8::1"])

    def test_the_ttl_never_exceeds_that_of_the_key(self):
        self.write("MSET", "services/web/a", ONE, "services/web/b", TWO)
        self.assertEqual(self.resolver.ask(f"web.{DOMAIN}").answer[0].ttl, 7200)
        self.write("PEXPIRE", "services/web/b", HOUR_MS + 500)

        def counted_down():
            left_ms = self.client.call("PTTL", "services/web/b")
            (ttl,) = {records.ttl for records in self.resolver.ask(f"web.{DOMAIN}").answer}
            self.assertTrue(3000 < ttl <= (left_ms + 2) / 1000, (ttl, left_ms))  # both clocks round
            return ttl < 3600

        harness.wait_until(counted_down, "the TTL decreases", pause=0.01)

    def test_an_expired_instance_is_missing_from_the_next_answer(self):
        self.write("HSET", "services/web", "a", ONE, "b", TWO)
        self.write("SET", "services/web/c", THREE, "PX", 200)
        self.resolver.ask(f"web.{DOMAIN}")
        harness.wait_until(
            lambda: not self.client.call("EXISTS", "services/web/c"), "the key expires", pause=0.01
        )
        self.assertEqual(texts(self.resolver.ask(f"web.{DOMAIN}").answer), [ONE, TWO])
        self.write("HPEXPIRE", "services/web", 200, "FIELDS", 1, "b")
        harness.wait_until(
            lambda: not self.client.call("HEXISTS", "services/web", "b"),
            "the field expires",
            pause=0.01,
        )
        self.assertEqual(texts(self.resolver.ask(f"web.{DOMAIN}").answer), [ONE])

    def test_a_renewed_instance_outlives_its_first_deadline_without_a_new_serial(self):
        for life_ms in (500, 5000, 50_000):  # a slow machine may miss the first deadlines
            self.write("SET", "services/web/a", ONE, "PX", life_ms)
            serial = self.resolver.serial(DOMAIN)
            if self.client.call("RENEW", "services/web/a", ONE, HOUR_MS):
                break
        self.client.call("SET", "timer", "", "PX", life_ms)
        harness.wait_until(
            lambda: not self.client.call("EXISTS", "timer"), "the first deadline passes", pause=0.01
        )
        self.expect(f"web.{DOMAIN}", "A", [ONE])
        self.assertGreater(self.resolver.ask(f"web.{DOMAIN}").answer[0].ttl, 3000)
        self.assertEqual(self.resolver.serial(DOMAIN), serial)

    def test_a_transaction_appears_as_a_whole(self):
        self.write("SET", "services/web/0", f"{ONE}:80")
        with self.server.client() as writer:
            for i in range(100):
                change = [["DEL", f"services/web/{i}"], ["SET", f"services/web/{i + 1}", "[::1]:1"]]
                for command in (["MULTI"], *change, ["EXEC"]):
                    writer.send(*command)
                self.assertEqual(len(self.resolver.ask(f"_web._tcp.{DOMAIN}", "SRV").answer), 1)
            self.resolver.wait(f"100.web.{DOMAIN}", "AAAA", ["::1"])

    def test_an_instance_is_never_missing_while_it_is_renamed(self):
        self.write("SET", "services/web/0", ONE)
        with self.server.client() as writer:
            for i in range(400):
                writer.send("RENAME", f"services/web/{i}", f"services/web/{i + 1}")
                self.assertEqual(texts(self.resolver.ask(f"web.{DOMAIN}").answer), [ONE])
            self.resolver.wait(f"400.web.{DOMAIN}", "A", [ONE])


class Transfers(OneNode):
    @classmethod
    def setUpClass(cls):
        cls.secondary = cls.enterClassContext(socket.socket(type=socket.SOCK_DGRAM))
        cls.secondary.bind((HOST, 0))
        cls.secondary.settimeout(WAIT_SECONDS)
        cls.flags = [*cls.flags, "--dns.secondaries", "%s:%d" % cls.secondary.getsockname()]
        super().setUpClass()

    def transfer(self, zone):
        """Updates `zone` with IXFR, or with AXFR if it is empty."""
        dns.query.inbound_xfr(HOST, zone, port=self.resolver.port, lifetime=WAIT_SECONDS)
        return sorted(f"{name} {data}" for name, _, data in zone.iterate_rdatas())

    def test_only_secondaries_may_transfer_and_only_over_tcp(self):
        self.write("SET", f"dns.{ZONE}/A", ONE)
        query = dns.message.make_query(ZONE, "AXFR")
        refusal = self.resolver.send(query, tcp=True, source="127.0.0.2")
        self.assertEqual((refusal.rcode(), refusal.answer), (dns.rcode.REFUSED, []))
        self.assertEqual(self.resolver.send(query).answer, [])
        self.assertNotIn(ONE, self.dig("-b", "127.0.0.2", ZONE, "IXFR=1"))
        self.assertIn(ONE, self.dig(ZONE, "IXFR=0"))

    def test_axfr_spans_messages_and_ixfr_has_only_the_change(self):
        pairs = [(f"dns.{i}.{ZONE}/TXT", "x" * 200) for i in range(500)]
        self.write("MSET", *itertools.chain(*pairs))
        self.assertEqual(len(self.transfer(dns.zone.Zone(ZONE))), 502)
        serial = self.resolver.serial(ZONE)
        self.write("SET", f"dns.7.{ZONE}/TXT", "new")
        lines = self.dig("+short", ZONE, f"IXFR={serial}").splitlines()
        self.assertEqual([line[1:4] for line in lines if line[0] == '"'], ["xxx", "new"])

    def test_ixfr_and_axfr_agree_after_random_changes(self):
        chance, copy = random.Random(1), dns.zone.Zone(DOMAIN)
        for _ in range(100):
            name, address = chance.choice("aAb"), chance.choice([ONE, TWO])
            commands = [
                ["SET", f"services/web/{name}", f"{address}:80"],
                ["PEXPIRE", f"services/web/{name}", HOUR_MS],
                ["HSET", "services/web", name, f"{address}:80"],
                ["HDEL", "services/web", name],
                ["SET", f"dns.{name}.web.{DOMAIN}/CNAME", f"{name}.test"],
                ["SET", f"dns.{DOMAIN}/NS", f"{name}.test"],
                ["DEL", f"services/web/{name}", f"dns.{DOMAIN}/NS"],
                ["DEL", f"dns.{name}.web.{DOMAIN}/CNAME"],
            ]
            self.write(*chance.choice(commands))
            if chance.random() < 0.5:
                self.assertEqual(self.transfer(copy), self.transfer(dns.zone.Zone(DOMAIN)))

    def test_a_shared_address_is_cached_only_while_one_of_its_instances_is_permanent(self):
        self.write("MSET", "services/web/a", ONE, "services/web/b", ONE)
        self.write("PEXPIRE", "services/web/a", HOUR_MS)
        copy = dns.zone.Zone(DOMAIN)
        self.transfer(copy)
        for command, ttl in (["DEL", "services/web/b"], 0), (["SET", "services/web/b", ONE], 7200):
            self.write(*command)
            self.transfer(copy)
            self.assertEqual(copy.find_rdataset("web", "A").ttl, ttl)

    def test_a_change_is_notified_and_its_revision_is_the_serial(self):
        self.write("SET", "dns.new.test/SOA", "ns.new.test admin.new.test 0 60 5 86400 1")

        def notified():
            message = dns.message.from_wire(self.secondary.recv(512))
            self.assertEqual(message.opcode(), dns.opcode.NOTIFY)
            return str(message.question[0]) == "new.test. IN SOA"

        harness.wait_until(notified, "a NOTIFY for the new zone arrives", pause=0.01)
        newest = self.client.call("FETCH", self.marker_key)[0]
        self.assertEqual(self.resolver.serial("new.test"), int(newest.split(b"-")[0]))


class Hostile(OneNode):
    def replies_to(self, packets):
        """A final query shows when the server has handled all packets."""
        with self.connect(socket.SOCK_DGRAM) as udp:
            for packet in (*packets, wire("last-one.test")):
                udp.send(packet)
            replies = iter(lambda: udp.recv(65535), None)
            return [*itertools.takewhile(lambda reply: b"last-one" not in reply, replies)]

    def test_responses_and_fragments_get_no_reply(self):
        self.assertEqual(self.replies_to([b"", b"\0" * 11, wire(ZONE, flags=dns.flags.QR)]), [])

    def test_bad_queries_get_short_errors(self):
        query = wire(ZONE)
        for packet, code in (
            (query[:-3], "FORMERR"),
            (query[:12] + b"\xc0\x0c\0\1\0\1", "FORMERR"),  # the name points to itself
            (query[:12] + b"\1a" * 200 + b"\0\0\1\0\1", "FORMERR"),
            (query[:4] + b"\xff" * 8 + query[12:], "FORMERR"),
            (query[:4] + b"\0" * 8, "FORMERR"),
            (wire(ZONE, options=cookie(b"short")), "FORMERR"),
            (wire(ZONE, use_edns=0)[:-5] + b"\1\0\0\0\0", "BADVERS"),  # EDNS version 1
            (wire(ZONE, rdclass="CH"), "REFUSED"),
            (wire(ZONE, "SOA", flags=dns.opcode.to_flags(dns.opcode.UPDATE)), "NOTIMP"),
        ):
            with self.subTest(packet=packet):
                (reply,) = self.replies_to([packet])
                self.assertEqual(dns.rcode.to_text(dns.message.from_wire(reply).rcode()), code)
                self.assertLessEqual(len(reply), len(packet))

    def test_mutated_queries_do_no_harm(self):
        self.write("MSET", f"dns.*.{ZONE}/A", ONE, "services/web/a", f"{ONE}:80")
        chance = random.Random(1)
        seeds = [wire(f"a.{ZONE}", options=cookie(b"c" * size)) for size in (8, 24, 40)]
        seeds += [wire(f"_web._tcp.{DOMAIN}", "SRV"), wire(ZONE, "IXFR")]

        def mutated():
            packet = bytearray(chance.choice(seeds))
            for _ in range(chance.randint(1, 3)):
                at = chance.randrange(2, len(packet))
                value = chance.choice([0, 1, 0xC0, 0xFF, chance.randrange(256)])
                packet[at : at + chance.choice([0, 1, 1, 1, 2])] = [value]
            return packet

        for _ in range(100):
            self.replies_to([mutated() for _ in range(30)])
        self.expect(f"a.{ZONE}", "A", [ONE])

    def test_malformed_keys_and_values_do_not_spoil_answers(self):
        values = ["", '"', "\\", "(", "\0", "a" * 70_000, "a." * 200, "1", "\\# 1 ff", "\\# 0"]
        kinds = ["A", "AAAA", "CNAME", "TXT", "MX", "SRV", "PTR", "NS", "CAA", "SOA"]
        for value in values:
            keys = [f"dns.{kind}.{ZONE}/{kind}" for kind in kinds] + ["services/web/a"]
            self.client.call("MSET", f"dns.{value[:400]}/A", ONE, f"services/{value[:400]}/a", ONE)
            self.write("MSET", *itertools.chain(*((key, value) for key in keys)))
            for kind in kinds:
                with self.subTest(kind=kind, value=value[:20]):
                    reply = self.resolver.ask(f"{kind}.{ZONE}", kind)
                    self.assertIn(reply.rcode(), (dns.rcode.NOERROR, dns.rcode.NXDOMAIN))

    def test_swapdb_takes_records_away(self):
        self.write("SET", "dns.swapped.invalid/A", ONE)
        self.addCleanup(self.write, "SWAPDB", 0, 9)
        self.write("SWAPDB", 0, 9)
        self.expect("swapped.invalid", "A", "REFUSED")

    def test_a_service_cannot_answer_for_another(self):
        self.write("MSET", "services/\\111ther/a", ONE, "services/*/a", ONE)
        self.assertEqual(self.resolver.ask(f"other.{DOMAIN}", "A").answer, [])

    def test_backslashes_do_not_move_instances_out_of_the_domain(self):
        self.write("MSET", "services//a\\", ONE, "services/web\\/a", ONE)
        self.write("DEL", "services//a\\")
        self.expect(f"web\\.{DOMAIN}", "A", "REFUSED")

    def test_tcp_queries_may_be_split_and_pipelined(self):
        connection = self.connect()
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        data = b"".join(framed(wire(ZONE, id=i)) for i in range(200))
        for part in (*(data[i : i + 1] for i in range(40)), data[40:]):
            connection.sendall(part)
        connection.shutdown(socket.SHUT_WR)
        ids = [dns.query.receive_tcp(connection)[0].id for _ in range(200)]
        self.assertEqual(ids, [*range(200)])

    def test_tcp_clients_that_stall_do_not_block_others(self):
        self.write("SADD", f"dns.{ZONE}/TXT", *(f"{i:0200}" for i in range(250)))
        self.connect().sendall(framed(wire(ZONE, "TXT")) * 500)  # never reads 25 MB
        for start in [b"", b"\0", b"\0\0", b"\xff\xffpart", b"GET / HTTP/1.1\r\n\r\n"] * 80:
            with contextlib.suppress(ConnectionError):
                self.connect().sendall(start)
        self.assertEqual(texts(self.resolver.ask(ZONE, "NS").answer), ["localhost."])
        self.expect(ZONE, "NS", ["localhost."])


class Limits(OneNode):
    flags = ["--dns.rate-limit", "1", "--dns.cache-bytes", "1MiB"]
    flags += ["--dns.record-prefix", "[z]*", "--services.prefix", "up:"]
    marker_key = "[z]*marker.test/TXT"

    def test_a_flood_is_limited_unless_it_has_a_valid_cookie(self):
        self.write("SET", "up:web/a", ONE)
        name, udp = f"web.{DOMAIN}", self.connect(socket.SOCK_DGRAM)
        valid = self.resolver.ask(name, tcp=True, options=cookie(b"8 bytes!")).options[0].to_wire()
        self.assertIn("(good)", self.dig("+tcp", name))

        def flood(options):
            begun = time.monotonic()
            for packet in [wire(name, id=1, options=options)] * 60:
                udp.send(packet)
            udp.send(wire(name, id=2, options=cookie(valid)))
            replies = iter(lambda: dns.message.from_wire(udp.recv(512)), None)
            return [*itertools.takewhile(lambda r: r.id == 1, replies)], time.monotonic() - begun

        for options, is_hint in (
            (None, lambda reply: reply.flags & dns.flags.TC),
            (cookie(valid[:-8] + b"a forger"), lambda reply: reply.rcode() == dns.rcode.BADCOOKIE),
        ):
            replies, seconds = flood(options)
            self.assertLessEqual(sum(bool(reply.answer) for reply in replies), seconds + 2)
            self.assertLess(len(replies), 60)
            self.assertTrue(any(map(is_hint, replies)))
        self.assertEqual([texts(reply.answer) for reply in flood(cookie(valid))[0]], [[ONE]] * 60)
        other = self.resolver.send(dns.message.make_query(name, "A"), source="127.0.9.1")
        self.assertEqual(texts(other.answer), [ONE])

    def test_too_many_records_fail_until_they_are_removed(self):
        keys = [f"[z]*{i}.test/TXT" for i in range(80)]
        self.client.call("MSET", *itertools.chain(*((key, "x" * 20_000) for key in keys)))
        self.resolver.wait(DOMAIN, "A", "SERVFAIL")
        self.write("DEL", *keys)


class Access(unittest.TestCase):
    def test_records_are_served_only_while_the_user_may_read_them(self):
        with serving() as (server, _, resolver):
            server.arguments += ["--dns.user", "dns", "--dns.password", "secret"]
            server.arguments += ["--dns.domain", "internal"]
            with server.restart().client() as client:
                client.call("SET", "services/web/a", ONE)
                resolver.wait("web.internal", "A", "SERVFAIL")
                harness.wait_until(
                    lambda: "until dns.user 'dns' may read" in server.log(), "a warning", pause=0.01
                )
                rules = "on >secret %R~dns.* %R~services/* &* +client +fetch +fetchall +psubscribe"
                client.call("ACL", "SETUSER", "dns", *rules.split())
                resolver.wait("web.internal", "A", [ONE])
                client.call("ACL", "DELUSER", "dns")
                resolver.wait("web.internal", "A", "SERVFAIL")

    def test_the_default_user_uses_requirepass(self):
        with serving("--requirepass", "secret", "--dns.user", "default") as (_, client, resolver):
            client.call("AUTH", "secret")
            client.call("SET", f"dns.{ZONE}/A", ONE)
            resolver.wait(ZONE, "A", [ONE])


class ThreeNodes(unittest.TestCase):
    def test_nodes_answer_without_a_leader_as_configured(self):
        soon = ["--dns.max-stale", "500"]
        flags = [soon, [*soon, "--dns.serve-stale", "yes"], ["--dns.max-stale", str(HOUR_MS)]]
        with serving_cluster(flags, proxied=True) as (cluster, resolvers):
            strict, *lenient = resolvers
            cluster.write(f"dns.{ZONE}/A", ONE, seconds=WAIT_SECONDS)
            for resolver in resolvers:
                resolver.wait(ZONE, "A", [ONE])
            cluster.part([[node] for node in cluster.nodes])
            strict.wait(ZONE, "A", "SERVFAIL")
            end = time.monotonic() + 1  # the other nodes may notice the loss later
            while time.monotonic() < end:
                self.assertEqual([texts(r.ask(ZONE).answer) for r in lenient], [[ONE], [ONE]])
                time.sleep(0.05)
            cluster.heal()
            cluster.write(f"dns.{ZONE}/A", TWO)
            for resolver in resolvers:
                resolver.wait(ZONE, "A", [TWO])


if __name__ == "__main__":
    harness.require_program("dig")
    unittest.main()
