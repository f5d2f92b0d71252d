#!/usr/bin/env python3
"""Whom the rate limit applies to, and how the log and the metrics show what DNS drops."""

import socket
import unittest
import urllib.request

from tests.clients import harness
from tests.dns.lookups import DOMAIN, HOST, WAIT_SECONDS, dns, serving

SECRET = "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="
QUERY = dns.message.make_query("long.test", "TXT", payload=4096)


class Limits(unittest.TestCase):
    def start(self, *flags):
        self.http = harness.free_port()
        node = serving("--http.port", str(self.http), *flags)
        self.server, client, self.resolver = self.enterContext(node)
        client.call("SET", "dns.long.test/TXT", "x" * 3900)  # counts as 16 answers
        harness.wait_until(
            lambda: self.resolver.ask("long.test", "TXT", tcp=True).answer, "the record", pause=0.01
        )

    def metric(self, name):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{HOST}:{self.http}/metrics") as reply:
            lines = reply.read().decode().splitlines()
        return int(dict(line.rsplit(" ", 1) for line in lines)["kvorum_dns_" + name])

    def send(self, count, source=HOST, query=QUERY, answered=True):
        packet = query.to_wire()
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(WAIT_SECONDS)
            udp.bind((source, 0))
            for _ in range(count):
                udp.sendto(packet, (HOST, self.resolver.port))
                if answered:
                    self.assertGreater(len(udp.recv(4096)), 3900)

    def test_a_local_resolver_gets_every_answer(self):
        self.start("--dns.secondaries", HOST + ":" + str(harness.free_port()))
        before = self.metric('responses_total{rcode="NOERROR"}')
        self.send(1500)
        self.assertEqual(self.metric('requests_total{transport="udp"}'), 1500)
        self.assertEqual(self.metric('responses_total{rcode="NOERROR"}'), before + 1500)
        list(dns.query.xfr(HOST, DOMAIN, port=self.resolver.port))
        self.assertEqual(self.metric('transfers_total{type="AXFR"}'), 1)

    def test_a_transfer_that_exceeds_the_budget_fails_with_a_signed_error(self):
        secondary = ("--dns.secondaries", f"{HOST}:{harness.free_port()}")
        self.start(*secondary, "--dns.tsig-key", f"key:{SECRET}")
        client = self.enterContext(self.server.client())
        client.call("SET", "dns.big.test/SOA", "@ @ 0 60 5 86400 1")
        client.pipeline([("SET", f"dns.{n}.big.test/TXT", "x" * 3900) for n in range(1000)])
        harness.wait_until(
            lambda: self.resolver.ask("999.big.test", "TXT", tcp=True).answer,
            "the records",
            pause=0.01,
        )

        def transfer():
            keys = {dns.name.from_text("key"): dns.tsig.Key("key", SECRET)}
            messages = dns.query.xfr(HOST, "big.test", port=self.resolver.port, keyring=keys)
            return sum(len(message.answer) for message in messages)

        self.assertEqual(transfer(), 1003)
        client.call("CONFIG", "SET", "maxmemory-clients", "4mb")
        self.assertRaisesRegex(dns.xfr.TransferError, "SERVFAIL", transfer)
        harness.wait_until(
            lambda: "the DNS port refuses a reply" in self.server.log(), "a warning", pause=0.01
        )

    def test_only_unsigned_queries_of_other_networks_are_limited(self):
        flags = ["--dns.rate-limit", "5", "--dns.trusted-networks", "127.0.0.0/24"]
        self.start(*flags, "--dns.tsig-key", f"key:{SECRET}")
        signed = dns.message.from_wire(QUERY.to_wire())
        signed.use_tsig(dns.tsig.Key("key", SECRET))
        self.send(50)
        self.send(50, "127.0.9.1", signed)
        self.assertEqual(self.metric("limited_total"), 0)
        signed.use_tsig(dns.tsig.Key("key", b"wrong"))
        self.send(50, "127.0.9.1", signed, answered=False)
        harness.wait_until(
            lambda: self.metric('dropped_total{reason="rate_limit"}') >= 10, "drops", pause=0.01
        )
        self.assertGreater(self.metric("limited_total"), 18)
        harness.wait_until(
            lambda: "dns.rate_limit, most recently to 127.0.9.1" in self.server.log(),
            "the log",
            pause=0.01,
        )

    def test_queries_that_the_kernel_drops_are_counted(self):
        self.start()
        self.server.pause()
        self.send(10_000, answered=False)
        self.server.resume()
        names = 'dropped_total{reason="overload"}', 'requests_total{transport="udp"}'
        harness.wait_until(
            lambda: sum(map(self.metric, names)) == 10_000, "every query is counted", pause=0.01
        )
        harness.wait_until(
            lambda: "faster than it could answer" in self.server.log(), "the log", pause=0.01
        )


if __name__ == "__main__":
    unittest.main()
