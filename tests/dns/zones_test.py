#!/usr/bin/env python3
"""Types and TTLs of records, and imported zones, which are compared with what BIND loads."""

import pathlib
import subprocess
import unittest

from tests.clients import harness
from tests.dns.dns_test import ONE, TWO
from tests.dns.lookups import dns, texts
from tests.dns.registry_test import WithSecondary

ZONE = "zone.test"
HEAD = f"$ORIGIN {ZONE}.\n@ 60 SOA ns admin 1 60 60 600 300\n@ NS ns\nns A {ONE}\n"
DIGEST = "1 8 1 " + "ab" * 20
SIGNATURE = f"CNAME 8 3 60 20300101000000 20200101000000 1 {ZONE}. AQID"


class Zones(WithSecondary):
    def put(self, path, value):
        self.write("SET", "dns." + path.replace("@", ZONE), value)

    def load(self, text, *flags):
        (self.server.folder / "zone").write_text(text)
        done = self.kvorum("import", self.server.folder / "zone", "--merge", *flags)
        self.write("PING")
        return done.returncode, done.stderr

    def compiled(self, text):
        """The records as BIND prints them, without the serial."""
        folder = self.server.folder
        (folder / "input").write_text(text)
        command = ["named-compilezone", "-i", "none", "-k", "ignore", "-o", "-", ZONE, "input"]
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = [line.replace("NS.zone", "ns.zone").split() for line in done.stdout.splitlines()]
        return sorted(" ".join(row[:6] + row[7:] if "SOA" in row else row) for row in rows)

    def test_a_zone_is_served_as_bind_loads_it(self):
        self.maxDiff = None
        (self.server.folder / "part").write_text(f"  TXT inherited\na A {ONE}\n$TTL 7\n")
        for text in (
            pathlib.Path(__file__).with_name("every_type.zone").read_text(),
            HEAD + f"b 5 A {ONE}\nc A {ONE}\n$INCLUDE part lab\n  MX 1 ns\nd A {ONE}\n",
        ):
            self.write("FLUSHALL")
            status, said = self.load(text)
            self.assertEqual((status, self.kvorum("check-dns").stdout), (0, ""), said)
            self.assertEqual(self.compiled(self.dig(ZONE, "AXFR")), self.compiled(text))
            self.expect("stray.other.test", "A", "REFUSED")

    def test_an_import_names_what_will_not_be_served(self):
        for old, text, words in (
            ((), "@ CNAME host.test.", "top of a zone"),
            ((), f"w A {ONE}\nw CNAME ns", "would hide it"),
            ((), "w CNAME a\nw CNAME b", "only one CNAME"),
            ((), "w TXT" + f" {'x' * 250}" * 200, "longer than"),
            ((), f"w CNAME ns\nw RRSIG {SIGNATURE}", "not signed"),
            (("W.@./cname", "old.test"), f"w A {ONE}", "this CNAME hides"),
            (("w.@/A", ONE), "w CNAME ns", "the file has a CNAME"),
            (("w.@/a", TWO), f"w A {ONE}", "adds to"),
            (("w.@/NS", "old.test"), f"a.b.w A {ONE}", "elsewhere"),
            (("@/DNAME", "old.test"), "", "elsewhere"),
        ):
            self.write("FLUSHALL")
            if old:
                self.put(*old)
            status, said = self.load(HEAD + text)
            self.assertEqual((status, said.count(words)), (1, 1), said)

    def test_a_lenient_import_copies_every_record(self):
        self.put("old.@/CNAME", "old.test")
        text = HEAD + f"w CNAME ns\nw TXT text\nold A {ONE}\nstray.other.test. A {TWO}\n"
        status, said = self.load(text, "--lenient")
        self.assertEqual((status, said.count("warning: ")), (0, 2), said)
        keys = [f"dns.w.{ZONE}/CNAME", f"dns.w.{ZONE}/TXT", "dns.stray.other.test/A"]
        self.assertEqual(self.client.call("EXISTS", *keys), 3)
        status, said = self.load(HEAD + "w TXT" + f" {'x' * 250}" * 200, "--lenient")
        self.assertEqual((status, said.count("longer than")), (1, 1), said)

    def test_the_ttl_of_the_soa_limits_negative_answers(self):
        for flags, wanted in ([], (60, 60)), (["--ignore-ttls"], (7200, 300)):
            self.assertEqual(self.load(HEAD, *flags)[0], 0)
            negative = self.resolver.ask(f"absent.{ZONE}").authority[0].ttl
            self.assertEqual((self.ttl(ZONE, "SOA"), negative), wanted)

    def test_a_ttl_is_only_what_cannot_be_data(self):
        for kind, value, ttl, wanted in (
            ("A", f'{ONE} ttl=90000 ; long\n{TWO} ttl="80000"', 80000, [ONE, TWO]),
            ("A", f"{ONE} ttl=2147483648\n{ONE} ttl=\n{TWO} ; ttl=5", 7200, [TWO]),
            ("TXT", '"a" ttl="0"', 0, ['"a"']),
            ("TXT", '"a" ttl=5', 7200, ['"a" "ttl=5"']),
            ("TXT", 'a ttl="5"', 7200, ['"a ttl=\\"5\\""']),
            ("CAA", "0 issue ttl=5", 7200, ['0 issue "ttl=5"']),
            ("type15", "\\# 4 0001c00c\n\\# 2 0001\n\\# 5 0001014100 ttl=5", 5, ["1 a."]),
        ):
            self.put(f"@/{kind}", value)
            self.expect(ZONE, kind, wanted)
            self.assertEqual(self.ttl(ZONE, kind), ttl, value)
        self.write("EXPIRE", f"dns.{ZONE}/CAA", 600)
        self.assertLess(self.ttl(ZONE, "CAA"), 600)

    def test_a_dname_redirects_the_names_below_it(self):
        long = ".".join(["x" * 60] * 3)
        self.load(HEAD + f"old DNAME @\nns.old A {TWO}\nfar DNAME {long}\nloop DNAME a.loop\n")
        self.expect(f"ns.old.{ZONE}", "A", [ONE, f"ns.{ZONE}.", f"{ZONE}."])
        self.expect(f"old.{ZONE}", "A", [])
        self.expect(f"absent.old.{ZONE}", "A", "NXDOMAIN")
        self.expect(f"{long}.far.{ZONE}", "A", "YXDOMAIN")
        self.expect(f"b.loop.{ZONE}", "A", [f"a.loop.{ZONE}.", f"b.a.loop.{ZONE}."])
        copy = dns.zone.Zone(ZONE)
        self.assertNotIn(f"ns.old 60 A {TWO}", self.transfer(copy))
        self.write("DEL", f"dns.old.{ZONE}/DNAME")
        self.assertIn(f"ns.old 60 A {TWO}", self.transfer(copy))

    def test_ds_belongs_to_the_parent_and_a_signature_stands_beside_a_cname(self):
        self.load(HEAD + f"w CNAME ns\nw RRSIG {SIGNATURE}\nsub SOA ns admin 0 1 1 1 1\n")
        self.expect(f"w.{ZONE}", "RRSIG", [SIGNATURE])
        self.assertEqual(str(self.resolver.ask(f"sub.{ZONE}", "DS").authority[0].name), f"{ZONE}.")
        self.put("sub.@/DS", DIGEST)
        self.assertEqual(texts(self.resolver.ask(f"sub.{ZONE}", "DS").answer), [DIGEST])
        parent, child = (" ".join(self.transfer(dns.zone.Zone(z))) for z in (ZONE, f"sub.{ZONE}"))
        self.assertEqual([DIGEST in parent, "RRSIG" in parent, DIGEST in child], [1, 1, 0])


if __name__ == "__main__":
    harness.require_program("named-compilezone")
    unittest.main()
