#!/usr/bin/env python3
"""Checks that come through Consul's API: their targets, redirects, and gRPC."""

import itertools
import pathlib
import ssl
import tempfile
import threading
import unittest

from tests.checks.targets import ALLOWED, Registry, Target, grpc_server, mute_port, redirect
from tests.clients import certificates, harness
from tests.consul import agents

SERVING, NOT_SERVING = 1, 2


class ConsulChecks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.authority = certificates.Authority(cls.folder, "trusted")
        flags = [*ALLOWED, "--services.check_ca_file", cls.authority.cert]
        cls.agent = cls.enterClassContext(agents.one_node(*flags))
        cls.registry = Registry(cls.enterClassContext(cls.agent.server.client()))
        cls.numbers = itertools.count()

    def setUp(self):
        self.web = self.enterContext(Target())

    def register(self, service):
        reply = self.agent.put("/v1/agent/service/register", service)
        self.assertEqual(reply.status, 200, reply.body)

    def result(self, **check):
        """The first state of a new check."""
        name = f"web{next(self.numbers)}"
        self.register({"Name": name, "Check": {"Interval": "10h", **check}})

        def checked():
            found = self.agent.get(f"/v1/health/checks/{name}").json
            return found and found[0]["Output"] and found[0]

        found = harness.wait_until(checked, f"{check} has run", pause=0.02)
        self.agent.put(f"/v1/agent/service/deregister/{name}")
        self.type = found["Type"]
        return f"{found['Status']} {found['Output']}"

    def answer(self, *replies):
        self.web.requests.clear()
        self.web.reply = iter(replies).__next__

    def secure(self, reply=200):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.authority.issue("web"))
        return self.enterContext(Target(reply, tls=context))

    def test_hosts_are_read_as_go_reads_them(self):
        hosts = ["", "[]", "[127.0.0.1]", "[localhost]", "0.0.0.0", "[::]", "::ffff:127.0.0.1"]
        for host in hosts:
            address = f"{host}:{self.web.port}"
            self.assertRegex(self.result(HTTP=f"HTTP://{address}"), "^passing", host)
            self.assertRegex(self.result(TCP=address), "^passing", host)

    def test_paths_and_users_are_sent_as_go_sends_them(self):
        for path, sent in (
            ('/my app/ä|"?q=|#a b', "/my%20app/%C3%A4%7C%22?q=|"),
            ("/a/../b//./%2f", "/a/../b//./%2f"),
            ("?a=%", "/?a=%"),
        ):
            self.assertRegex(self.result(HTTP=self.web.url[:-1] + path), "^passing")
            self.assertEqual(self.web.requests[-1].path, sent)
        state = self.result(HTTP=f"http://u:p@ss@127.0.0.1:{self.web.port}")
        self.assertEqual(state, f"passing HTTP GET {self.web.url}: 200")
        self.assertEqual(self.web.requests[-1].headers["Authorization"], "Basic dTpwQHNz")

    def test_a_redirect_keeps_or_changes_the_method(self):
        for status in (301, 302, 303, 307, 308):
            self.answer(redirect(status, "../b c?d"), 200)
            state = self.result(HTTP=self.web.url + "x/y/z", Method="PUT", Body="body")
            self.assertRegex(state, "^passing")
            last = self.web.requests[-1]
            expected = ("PUT", b"body") if status > 303 else ("GET", b"")
            self.assertEqual((last.path, last.command, last.body), ("/x/b%20c?d", *expected))
        self.answer(redirect(303, "?a"), 429)
        self.assertRegex(self.result(HTTP=self.web.url + "up", Method="HEAD"), "^warning")
        self.assertEqual(self.web.requests[-1].requestline, "HEAD /up?a HTTP/1.1")

    def test_secrets_do_not_follow_to_another_host(self):
        own, other = f"127.0.0.1:{self.web.port}", f"localhost:{self.web.port}"
        headers = {"Host": ["web"], "cookie": ["c"], "Authorization": ["a"], "X-Own": ["x"]}
        self.answer(*(redirect(302, to) for to in ("/a", f"http://{own}", f"//{other}", "/b")), 200)
        self.assertRegex(self.result(HTTP=self.web.url, Header=headers), "^passing")
        sent = [[each.headers[name] for name in headers] for each in self.web.requests[1:]]
        kept, dropped = ["c", "a", "x"], [other, None, None, "x"]
        self.assertEqual(sent, [["web", *kept], [own, *kept], dropped, dropped])
        self.answer(redirect(302, "/a"), redirect(302, f"http://{other}"), 200)
        self.assertRegex(self.result(HTTP=f"http://u:p@{own}"), "^passing")
        sent = [each.headers["Authorization"] for each in self.web.requests]
        self.assertEqual(sent, ["Basic dTpw", "Basic dTpw", None])

    def test_redirects_that_lead_nowhere(self):
        again = redirect(302, "/")
        with Target(host="127.0.0.2") as outside, mute_port(listens=True) as mute:
            for replies, state in (
                ([again] * 9 + [200], "^passing"),
                ([again] * 10, "^critical .*stopped after 10 redirects"),
                ([again, 503], "^critical .*redirected to .*: 503$"),
                ([302], "^critical .*302 without a Location"),
                ([redirect(300, "/")], "^critical .*: 300$"),
                ([redirect(302, f"file://{self.authority.cert}")], "^critical .*no HTTP URL"),
                ([again, redirect(302, outside.url)], "^critical .*services.check_networks"),
            ):
                self.answer(*replies)
                self.assertRegex(self.result(HTTP=self.web.url), state)
                self.assertEqual(len(self.web.requests), len(replies))
            self.assertEqual(outside.connections, 0)
            self.answer(redirect(302, f"http://{mute}"))
            self.assertRegex(self.result(HTTP=self.web.url, Timeout="300ms"), "within 300 ms")

    def test_following_redirects_is_a_choice(self):
        self.answer(redirect(302, "/"))
        self.assertRegex(self.result(HTTP=self.web.url, DisableRedirects=True), "^critical.* 302$")
        self.answer(redirect(302, "/"), 200)
        value = self.web.instance(follow_redirects=True, interval_ms=10**9)
        self.assertRegex(self.registry.first_state(value), "^passing")

    def test_certificates_are_verified_after_a_redirect(self):
        secure = self.secure(itertools.cycle([redirect(302, "/a"), 200]).__next__)
        self.web.reply = redirect(301, secure.url)
        self.assertRegex(self.result(HTTP=self.web.url, TLSServerName="localhost"), "^passing")
        self.assertEqual(secure.requests[-1].headers["Host"], f"127.0.0.1:{secure.port}")
        self.assertRegex(self.result(HTTP=self.web.url, TLSServerName="a.localhost"), "^crit.*cert")

    def test_tcp_with_tls(self):
        address = f"127.0.0.1:{self.secure().port}"
        self.assertRegex(self.result(TCP=address, TCPUseTLS=True), "^passing TLS connect")
        wrong = {"TCP": address, "TCPUseTLS": True, "TLSServerName": "a.localhost"}
        self.assertRegex(self.result(**wrong), "^critical .*cert")
        self.assertRegex(self.result(**wrong, TLSSkipVerify=True), "^passing")

    def test_grpc_asks_for_the_service(self):
        long_name, released = "a/b" * 50, threading.Event()
        statuses = {"": SERVING, long_name: SERVING, "down": NOT_SERVING, "unsure": 0}
        address = self.enterContext(grpc_server({**statuses, "slow": released.wait}))
        self.addCleanup(released.set)
        self.assertEqual(self.result(GRPC=address), f"passing gRPC check {address}: SERVING")
        self.assertEqual(self.type, "grpc")
        for service, state in (
            (long_name, "^passing"),
            ("down", "^critical .*: NOT_SERVING$"),
            ("unsure", "^critical .*: UNKNOWN$"),
            ("other", "^critical .*does not know this service$"),
        ):
            self.assertRegex(self.result(GRPC=f"{address}/{service}"), state)
        self.assertRegex(self.result(GRPC=f"{address}/slow", Timeout="200ms"), "^critical")
        port = address.split(":")[1]
        value = '{"host":"127.0.0.1","port":%s,"checks":[{"grpc":%s}]}'
        self.assertRegex(self.registry.first_state(value % (port, "true")), "^passing")
        self.assertRegex(self.registry.first_state(value % (port, '"/down"')), "NOT_SERVING")

    def test_grpc_with_tls(self):
        chain, key = (pathlib.Path(path).read_bytes() for path in self.authority.issue("web"))
        address = self.enterContext(grpc_server({"": SERVING}, (key, chain)))
        self.assertRegex(self.result(GRPC=address, GRPCUseTLS=True), "^passing")
        wrong = {"GRPC": address, "grpc_use_tls": True, "TLSServerName": "a.localhost"}
        self.assertRegex(self.result(**wrong), "^critical .*cert")
        self.assertRegex(self.result(**wrong, TLSSkipVerify=True), "^passing")
        self.assertRegex(self.result(GRPC=address), "^critical")

    def test_grpc_fails_on_other_servers(self):
        with grpc_server(None) as address:
            self.assertRegex(self.result(GRPC=address), "^critical .*no grpc.health.v1.Health")
        self.assertRegex(self.result(GRPC=f"127.0.0.1:{self.web.port}"), "^critical")
        secure = f"127.0.0.1:{self.secure().port}"
        self.assertRegex(self.result(GRPC=secure, GRPCUseTLS=True), "^critical gRPC check")
        with Target(host="127.0.0.2") as outside:
            self.assertRegex(self.result(GRPC=f"127.0.0.2:{outside.port}"), "check_networks")
            self.assertEqual(outside.connections, 0)

    def test_targets_that_can_never_pass_are_refused(self):
        for check in ({"GRPC": "db/a:1"}, {"GRPC": "tcp://db:1"}, {"TCP": "db"}, {"TCP": "db:0"}):
            body = {"Name": "a", "Interval": "1s", **check}
            reply = self.agent.put("/v1/agent/check/register", body)
            self.assertEqual(reply.status, 400)
            self.assertIn(b"must be host:port", reply.body)

    def test_the_names_of_consuls_files_are_accepted(self):
        self.register({"name": "file", "check": {"id": "alive", "ttl": "1h"}})
        check = {"id": "second", "name": "2", "service_id": "file", "ttl": "1h"}
        self.assertEqual(self.agent.put("/v1/agent/check/register", check).status, 200)
        for name in ("alive", "second"):
            self.assertEqual(self.agent.put(f"/v1/agent/check/pass/{name}").status, 200)
        harness.wait_until(
            lambda: self.agent.get("/v1/health/service/file?passing").json, "it passes", pause=0.02
        )

    def test_a_member_runs_no_script(self):
        for field in ("args", "ScriptArgs"):
            body = {"Name": "a", "Interval": "1s", field: ["true"]}
            reply = self.agent.put("/v1/agent/check/register", body)
            self.assertEqual(reply.status, 400)
            self.assertIn(b"files of `kvorum agent`", reply.body)
        value = '{"host":"127.0.0.1","port":1,"consul":{},"checks":[{"script":"true"}]}'
        self.assertRegex(self.registry.first_state(value), "^critical this script is unknown")


if __name__ == "__main__":
    unittest.main()
