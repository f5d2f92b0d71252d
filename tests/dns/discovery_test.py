#!/usr/bin/env python3
"""What people register and paste, in DNS, HTTP and `kvorum check-dns`; and signed transfers."""

import base64
import json
import subprocess
import unittest
import urllib.request

from tests.clients import harness
from tests.dns import lookups
from tests.dns.dns_test import ONE, TWO, ZONE, OneNode, addresses
from tests.dns.lookups import DOMAIN, HOST, WAIT_SECONDS, dns, texts

SECRET = base64.b64encode(b"a secret of thirty-two bytes....").decode()


class WithHttp(OneNode):
    @classmethod
    def setUpClass(cls):
        cls.http_port = harness.free_port()
        cls.flags = [*cls.flags, "--http.port", str(cls.http_port)]
        super().setUpClass()

    def http(self, path, **request):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        url = f"http://{HOST}:{self.http_port}{path}"
        with opener.open(urllib.request.Request(url, **request), timeout=WAIT_SECONDS) as reply:
            return reply.read()

    def targets(self):
        return sorted(each["targets"][0] for each in json.loads(self.http("/sd/prometheus")))

    def kvorum(self, *arguments):
        command = [harness.binary(), *arguments, "--nodes", f"{HOST}:{self.server.port}"]
        return subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS)


class Spellings(WithHttp):
    def test_a_leading_slash_and_an_index_do_no_harm(self):
        self.http("/kv//services/api/instance-1", method="PUT", data=f"{ONE}:8080".encode())
        self.write("MSET", "services/api/b", f"{TWO}:80", "/services/_index", "api.v1")
        self.write("SADD", "services/_all", "api")
        self.write("RPUSH", "/services/api/_index", "instance-1")
        self.expect(f"api.{DOMAIN}", "A", [ONE, TWO])
        self.expect(f"_index.{DOMAIN}", "A", "NXDOMAIN")
        self.assertEqual(self.targets(), [f"{ONE}:8080", f"{TWO}:80"])
        self.assertEqual(self.kvorum("check-dns").returncode, 0)

    def test_every_name_gets_a_plain_target_with_its_address(self):
        names = ["", "/web_1", "f" * 64, "web.1.x8f", "web.api[0]", "arn:aws:ecs:task/a/b", "a..b"]
        values = [f"http://{ONE}:%d/", '{"host":"' + ONE + '","port":%d}', f"{ONE}:%d\r\n"]
        for i, name in enumerate(names):
            self.write("SET", f"services/web/{name}", values[i % 3] % (i + 1))
        answer = self.resolver.ask(f"_web._tcp.{DOMAIN}", "SRV", tcp=True).answer
        self.assertEqual(len({str(records[0].target) for records in answer}), len(names))
        for records in answer:
            self.assertRegex(str(records[0].target), r"^[a-z0-9_.-]+$")
            self.expect(str(records[0].target), "A", [ONE])
        self.assertEqual(len(self.targets()), len(names))

    def test_a_host_name_is_an_alias_unless_there_are_addresses(self):
        self.write("MSET", "services/db/a", f"pg.{ZONE}:5432", f"dns.pg.{ZONE}/A", ONE)
        self.expect(f"db.{DOMAIN}", "A", [ONE, f"pg.{ZONE}."])
        self.write("SET", "services/db/b", TWO)
        self.expect(f"db.{DOMAIN}", "A", [TWO])
        self.expect(f"a.db.{DOMAIN}", "A", [ONE, f"pg.{ZONE}."])

    def test_a_restored_instance_appears(self):
        self.write("HSET", "other", "a b", f"{ONE}:80")
        self.write("RESTORE", "services/web", 0, self.client.call("DUMP", "other"))
        self.expect(f"web.{DOMAIN}", "A", [ONE])
        self.write("HDEL", "services/web", "a b")
        self.expect(f"web.{DOMAIN}", "A", "NXDOMAIN")

    def test_records_are_written_as_in_a_zone_file(self):
        for kind, text, wanted in (
            ("TXT", '\ufeff( "a;" ; one\r\n  "b" )\r\n; two\r\n"c" \r\n', ['"a;" "b"', '"c"']),
            ("TXT", "(plain) a; b", ['"(plain) a; b"']),
            ("A", f"; web\n{ONE} ; first\n\n( {TWO} )", [ONE, TWO]),
            ("mx", "10 @\n20 MAIL.Example.COM.", [f"10 {ZONE}.", f"20 mail.{ZONE}."]),
            ("SSHFP", "1 1 " + "AB" * 20, ["1 1 " + "ab" * 20]),
        ):
            self.write("SET", f"dns.r.{ZONE}/{kind}", text)
            self.expect(f"r.{ZONE}", kind.upper(), wanted)

    def test_skipped_keys_are_listed_with_their_reasons(self):
        self.write("MSET", "services/web/a", "up", "dns.a.test/MX", "10 @", "dns.a.test", ONE)
        self.write("HSET", "services/db", "good", f"{ONE}:1", "bad", "10.0.0.256:1")
        self.write("RPUSH", "services/queue", ONE)
        self.write("MSET", "dns.b.test/A", ONE, "dns.b.test/CNAME", "c.test", "dns.c.test/A", ONE)
        reasons = {
            "dns.a.test": "type such as /A",
            "dns.a.test/MX": "line 1: @ needs its zone",
            "dns.b.test/CNAME": "beside other records",
            "services/db[bad]": "invalid IP address",
            "services/queue": "not a string",
            "services/web/a": "single word",
        }
        done = self.kvorum("check-dns")
        lines = dict(line.split(" ", 1) for line in done.stdout.splitlines())
        self.assertEqual((done.returncode, [*lines]), (1, [*reasons]))
        for name, reason in reasons.items():
            self.assertIn(reason, lines[name])
        listed = json.loads(self.http("/sd/skipped"))["skipped"]
        self.assertEqual([each["reason"] for each in listed], [*lines.values()])

    def test_register_warns_about_what_only_watches_can_find(self):
        show = ["--", "sh", "-c", f"until redis-cli -p {self.server.port} keys '*serv*' | grep .;"]
        show[-1] += "do sleep 0.01; done"
        for arguments, key, warning in (
            (["web", f"http://{ONE}"], "services/web/192-0-2-1-80", ""),
            (["/services/web/a", ONE], "/services/web/a", ""),
            (["--verbatim", "web", "up"], "services/web", ""),
            (["web", "up"], "services/web", "single word"),
            (["web/a", '{"url":"x"}'], "services/web/a", 'without "host"'),
            (["web/a", "0.0.0.0:80"], "services/web/a", "to listen on"),
            (["my web/a", ONE], "services/my web/a", "begin with a service"),
            (["/", ONE], "services//", "begin with a service"),
            (["web/conf/a", f"http://{ONE}"], "services/web/conf/a", "like a setting"),
            (["web/eu/a", f"redis://{ONE}"], "services/web/eu/a", "like a setting"),
            (["cache/eu/a", f"redis://{ONE}"], "services/cache/eu/a", ""),
        ):
            nodes = ["--nodes", f"{HOST}:{self.server.port}"]
            command = [harness.binary(), "register", *nodes, *arguments, *show]
            done = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS)
            self.assertEqual((done.returncode, done.stdout.splitlines()), (0, [key]))
            self.assertIn(warning, done.stderr)
            self.assertEqual("--verbatim" in done.stderr, bool(warning))


class DefaultInstances(WithHttp):
    served = ("auto",)
    # By the strictest value of services.instances that serves them.
    keys = (
        ("auto", "services/web/a", "%s:80"),
        ("auto", "services/web/config/b", "%s:80"),
        ("auto", "services/web/c", "%s:0"),
        ("auto", "services/web", "%s:80"),
        ("auto", "/services/web/d", "%s:80"),
        ("auto", "services/web/primary", "postgres://%s:80/shop"),
        ("auto", "services/web/eu/e", "http://%s"),
        ("auto", "services/web/eu/f", '{"host":"%s","port":80}'),
        ("all", "services/web/config/hook", "http://%s/"),
        ("all", "services/web/a/Settings/db", '{"host":"%s","port":80}'),
        ("all", "services/web/a/database", "postgresql+psycopg://u:p@%s:80/shop"),
    )

    def test_dns_prometheus_and_check_dns_agree(self):
        hosts, targets, skipped = [], [], []
        for number, (rule, key, value) in enumerate(self.keys, 10):
            host = f"192.0.2.{number}"
            self.write("SET", key, value % host)
            if rule in self.served:
                hosts.append(host)
                targets += [] if value.endswith(":0") else [f"{host}:80"]
            elif not key.startswith("/"):
                skipped.append(key)
        self.expect(f"web.{DOMAIN}", "A", hosts)
        self.assertEqual(self.targets(), targets)
        lines = self.kvorum("check-dns").stdout.splitlines()
        self.assertCountEqual([each.split()[0] for each in lines if "services/" in each], skipped)


class AllInstances(DefaultInstances):
    flags = [*OneNode.flags, "--services.instances", "all"]
    served = ("auto", "all")


class OtherPrefix(WithHttp):
    flags = [*OneNode.flags, "--services.prefix", "svc/"]

    def test_register_names_the_prefix_of_the_node(self):
        command = [harness.binary(), "register", "--nodes", f"{HOST}:{self.server.port}"]
        with subprocess.Popen([*command, "web/a", ONE], stderr=subprocess.PIPE, text=True) as run:
            lines = [run.stderr.readline() for _ in range(2)]
            run.terminate()
        self.assertIn("add --prefix svc/", lines[1])


class BadService(WithHttp):
    flags = [*OneNode.flags, "--dns.cache-bytes", "4MiB"]

    def test_it_affects_only_itself_also_after_a_restart(self):
        self.write("SET", "services/web/a", f"{ONE}:80")
        for i in range(5):
            self.client.call("SET", f"services/notes/{i}", b"x" * 9_000_000)
        fields = [word for i, each in enumerate(addresses(20_000)) for word in (i, each)]
        self.write("HSET", "services/huge", *fields)
        for _ in range(2):
            self.resolver.wait(f"huge.{DOMAIN}", "A", "SERVFAIL")
            self.resolver.wait(f"web.{DOMAIN}", "A", [ONE])
            self.assertEqual(self.targets(), [f"{ONE}:80"])
            self.client.close()
            type(self).client = self.server.restart().client()
        self.write("HDEL", "services/huge", *range(1, 20_000))
        self.resolver.wait(f"huge.{DOMAIN}", "A", addresses(1))

    def test_prometheus_gets_the_other_services(self):
        self.write("SET", "services/web/a", f"{ONE}:80")
        self.write("HSET", "services/a", *(word for i in range(70_000) for word in (i, "h:1")))
        self.assertEqual(self.targets(), [f"{ONE}:80"])


class Signed(OneNode):
    key = dns.tsig.Key("transfer", SECRET)

    @classmethod
    def setUpClass(cls):
        cls.secondary = lookups.Resolver(lookups.free_port())
        cls.flags = [*cls.flags, "--dns.secondaries", f"{HOST}:{cls.secondary.port}"]
        cls.flags += ["--dns.tsig-key", f"transfer:{SECRET}"]
        super().setUpClass()

    def transferred(self, zone):
        messages = dns.query.xfr(
            HOST, zone, port=self.resolver.port, keyring=self.key, relativize=False
        )
        return [records for message in messages for records in message.answer]

    def test_a_transfer_needs_the_key(self):
        self.write("SET", f"dns.{ZONE}/A", ONE)
        self.assertEqual(self.resolver.outcome(ZONE, "AXFR"), "REFUSED")
        self.assertIn("BADSIG", self.dig("-y", "hmac-sha256:transfer:YWJj", ZONE, "AXFR"))
        self.assertIn("BADKEY", self.dig("-y", f"hmac-sha256:other:{SECRET}", ZONE, "AXFR"))
        harness.wait_until(
            lambda: "refused the secondary" in self.server.log(), "a warning", pause=0.01
        )
        self.write("SADD", f"dns.many.{ZONE}/A", *addresses(3000))
        self.assertEqual(sum(map(len, self.transferred(ZONE))), 3004)

    def test_a_transfer_has_the_zones_below_and_one_ttl_for_a_set(self):
        self.write("MSET", f"dns.sub.{ZONE}/SOA", "@ @ 0 60 5 86400 1", f"dns.sub.{ZONE}/A", TWO)
        self.write("MSET", f"dns.sub.{ZONE}/NS", f"ns.sub.{ZONE}", f"dns.ns.sub.{ZONE}/A", ONE)
        below = [each for each in self.transferred(ZONE) if "sub" in str(each.name)]
        self.assertEqual(texts(below), [ONE, f"ns.sub.{ZONE}."])
        self.write("MSET", "services/web/a", ONE, "services/web/b", TWO, "services/db/a", "a.test")
        self.write("EXPIRE", "services/web/b", 999)
        lines = [line.split() for line in self.dig("-y", f"hmac-sha256:transfer:{SECRET}",
                                                   DOMAIN, "AXFR").splitlines() if line]
        self.assertEqual([each[1] for each in lines if each[0] == f"web.{DOMAIN}."], ["0", "0"])
        self.assertEqual([each[3] for each in lines if each[0] == f"db.{DOMAIN}."], ["CNAME"])

    def test_glue_that_does_not_fit_truncates_and_unknown_opcodes_are_not_implemented(self):
        self.write("SET", f"dns.del.{ZONE}/NS", f"ns.del.{ZONE}")
        self.write("SADD", f"dns.ns.del.{ZONE}/A", *addresses(60))
        self.assertTrue(self.resolver.ask(f"x.del.{ZONE}").flags & dns.flags.TC)
        self.assertIn("NOTIMP", self.dig("+noedns", "+opcode=15", "+header-only"))


if __name__ == "__main__":
    harness.require_program("dig")
    unittest.main()
