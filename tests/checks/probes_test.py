#!/usr/bin/env python3
"""Health checks on one node: what they send, where they may go, and what they write."""

import itertools
import os
import ssl
import subprocess
import tempfile
import unittest
import unittest.mock

from tests.checks.targets import ALLOWED, FENCE, Registry, Target, mute_port
from tests.clients import certificates, harness
from tests.consul import agents

# As in docs/guides/health-checks.md.
RIGHTS = """~services/* ~/services/* +client|consistency +fetch +fetchall +psubscribe +ping
    +eval +evalsha +type +get +hget +sismember +set +del +hdel +srem""".split()


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.authority = certificates.Authority(cls.folder, "trusted")
        cls.proxy = cls.enterClassContext(Target())
        flags = [*ALLOWED, "--services.check_ca_file", cls.authority.cert]
        flags += ["--services.user", "checker", "--services.password", "word"]
        proxies = {"http_proxy": cls.proxy.url, "all_proxy": cls.proxy.url}
        with unittest.mock.patch.dict(os.environ, proxies, no_proxy="", NO_PROXY=""):
            cls.server = cls.enterClassContext(harness.running("kvorum", *flags))
        cls.registry = Registry(cls.enterClassContext(cls.server.client()))
        cls.call = cls.registry.call
        cls.call("ACL", "SETUSER", "checker", "on", ">word", *RIGHTS)

    def setUp(self):
        self.target = self.enterContext(Target())

    def tearDown(self):
        self.call("FLUSHALL")
        self.assertEqual(self.proxy.connections, 0)

    def result(self, **check):
        return self.registry.first_state(self.target.instance(interval_ms=10**9, **check))

    def test_the_status_decides(self):
        states = {200: "passing", 299: "passing", 429: "warning", 404: "critical", 503: "critical"}
        for status, state in states.items():
            self.target.reply = status
            self.assertEqual(self.result(), f"{state} HTTP GET {self.target.url}: {status}")

    def test_a_state_that_cannot_be_written_holds_up_no_other(self):
        with harness.running("kvorum", *ALLOWED, "--storage.max_key_bytes", "1024") as server:
            registry = Registry(self.enterContext(server.client()))
            registry.call("SET", "services/bad/a", self.target.instance(id="x" * 1020))
            harness.wait_until(
                lambda: "cannot write" in server.log(), "the leader warns", pause=0.02
            )
            self.assertRegex(registry.first_state(self.target.instance()), "^passing")

    def test_only_a_change_of_state_is_written(self):
        self.call("SET", "services/web/a", self.target.instance())
        self.registry.wait_state("web/a", "passing")
        self.target.reply = 500
        self.registry.wait_state("web/a", "critical")
        revision = self.call("FETCH", "x")[0]
        self.target.reply = 503
        self.target.wait_probes()
        self.assertEqual(self.call("FETCH", "x")[0], revision)
        self.target.reply = 200
        self.registry.wait_state("web/a", "passing")
        self.assertRegex(self.registry.state("web/a", "_last_failure"), r"^\d{13} HTTP .*: 500$")
        self.call("DEL", "services/web/a")
        self.registry.wait_keys()

    def test_failures_count_in_a_row(self):
        self.target.reply = itertools.cycle([500, 500, 200]).__next__
        self.call("SET", "services/web/a", self.target.instance(failures=3))
        self.target.wait_probes(7)
        self.assertEqual(self.registry.state("web/a", "_last_failure"), "")
        self.target.reply = 500
        self.registry.wait_state("web/a", "critical")

    def test_every_form_of_instance_is_checked_and_deregistered(self):
        value = self.target.instance(deregister_after_ms=200)
        self.call("MSET", "services/a", value, "/services/b/1", value, "services/_nodes/n", value)
        self.call("HSET", "services/c", "x/y", value, "other", "10.0.0.1:80")
        self.call("SADD", "services/d", value)
        for subject in ("a", "_nodes/n", "c/x/y", f"d/127-0-0-1-{self.target.port}"):
            self.registry.wait_state(subject, "passing")
        self.registry.wait_state("b/1", "passing", prefix="/services/")
        self.target.reply = 500
        states = [f"services/_health/_nodes/n/{leaf}" for leaf in ("1", "_last_failure")]
        self.registry.wait_keys("services/c", "services/_nodes/n", FENCE, *states)
        self.assertEqual(self.call("HKEYS", "services/c"), [b"other"])

    def test_ttl_checks_and_leftover_states(self):
        self.call("SET", "services/_health/web/a/1", "passing", "PX", 600_000)
        self.call("SET", "services/web/a", self.target.instance(ttl_ms=600_000))
        self.call("SET", "services/web/plain", "10.0.0.1:80")
        self.call("SADD", "services/[set]*", "10.0.0.1:80")
        self.call("HSET", "services/hash", "a", "10.0.0.1:80")
        for subject in ("web/plain", "[set]*/10-0-0-1-80", "hash/a"):
            self.call("SET", f"services/_health/{subject}/_last_failure", "1 stays")
        kept = [key.decode() for key in self.call("KEYS", "services/*") if key != FENCE.encode()]
        for path in ("web/a/2", "web/plain/1", "web/b/_last_failure", "[set]*/b/1", "hash/b/1"):
            self.call("SET", f"services/_health/{path}", "passing")
        self.registry.wait_keys(*kept)

        def last_failure_is(reason):
            harness.wait_until(
                lambda: self.registry.state("web/a", "_last_failure").endswith(reason),
                reason,
                pause=0.02,
            )

        self.call("PEXPIRE", "services/_health/web/a/1", 1)
        last_failure_is(" TTL expired")
        self.call("SET", "services/_health/web/a/1", "critical disk full")
        last_failure_is(" disk full")
        self.call("SET", "services/web/a", self.target.instance(ttl_ms=1, deregister_after_ms=100))
        harness.wait_until(
            lambda: not self.call("EXISTS", "services/web/a"), "it is deregistered", pause=0.02
        )

    def test_tcp_checks_close_their_sockets(self):
        with mute_port(listens=False) as address:
            refused = f"critical TCP connect {address}: Connection refused"
            self.assertEqual(self.result(tcp=address), refused)
        self.assertRegex(self.result(tcp=f"localhost:{self.target.port}"), "^passing")
        descriptors = f"/proc/{self.server.process.pid}/fd"
        before = len(os.listdir(descriptors))
        for number in range(10):
            self.call("SET", f"services/db/{number}", self.target.instance(tcp=True))
        self.target.wait_probes(50)
        self.assertLess(len(os.listdir(descriptors)), before + 25)
        self.assertEqual(self.target.requests, [])

    def test_the_request_is_as_defined_and_its_secrets_are_not_stored(self):
        url = f"http://me:pw@localhost:{self.target.port}/up?token=t"
        headers = {"X-A": ["1", "2"], "host": "web", "X-Empty": "", "Content-Length": "1"}
        state = self.result(http=url, method="POST", headers=headers, body="a\r\n\0b")
        self.assertEqual(state, f"passing HTTP POST http://localhost:{self.target.port}/up: 200")
        request = self.target.requests[0]
        self.assertEqual((request.path, request.body), ("/up?token=t", b"a\r\n\0b"))
        sent = map(request.headers.get_all, ["X-A", "Host", "X-Empty", "Authorization", "Expect"])
        self.assertEqual(list(sent), [["1", "2"], ["web"], [""], ["Basic bWU6cHc="], None])
        self.assertRegex(self.result(method="HEAD"), "^passing HTTP HEAD")

    def test_invalid_checks_send_nothing(self):
        for check in (
            {"method": "GET / HTTP/1.1\r\nX: y"},
            {"headers": {"X": "a\r\nY: b"}},
            {"headers": {"X\nY": "b"}},
            {"http": "/a\r\nY: b"},
            {"http": self.target.url.replace("http", "gopher")},
            {"http": f"file://{self.authority.cert}"},
            {"tls_server_name": "a/b"},
            {"tcp": self.server.unix_socket},
        ):
            self.assertRegex(self.result(**check), "^critical the check has")
        self.assertEqual(self.target.connections, 0)

    def test_other_networks_and_redirects_are_refused(self):
        with Target(host="127.0.0.2") as outside, Target() as inside:
            for host in ("127.0.0.2", "[::ffff:127.0.0.2]", "2130706434"):
                address = f"{host}:{outside.port}"
                for check in ({"http": f"http://{address}"}, {"tcp": address}):
                    self.assertRegex(self.result(**check), "^critical .*services.check_networks")
            self.target.reply = f"HTTP/1.0 302 X\r\nLocation: {inside.url}\r\n\r\n".encode()
            self.assertRegex(self.result(), "^critical .*: 302$")
            self.assertEqual((outside.connections, inside.connections), (0, 0))

    def test_odd_replies(self):
        ok = b"HTTP/1.1 200 OK\r\n"
        for reply, state in (
            (ok + b"Content-Length: 99999999999\r\n\r\n" + bytes(1 << 20), "^passing"),
            (b"HTTP/1.1 103 X\r\n\r\n" + ok + b"\r\n", "^passing"),
            (ok + (b"X: %s\r\n" % (b"x" * 1000)) * 1000 + b"\r\n", "^critical .*too long"),
            (ok + b"X: " + b"x" * (1 << 20), "^critical"),
            (b"SSH-2.0-secret\r\n", "^critical .*not HTTP"),
            (b"", "^critical"),
        ):
            self.target.reply = reply
            self.assertRegex(self.result(), state)
        with mute_port(listens=True) as address:
            state = self.result(http=f"http://{address}", timeout_ms=200)
            self.assertRegex(state, "^critical .*no answer within 200 ms")

    def test_certificates_are_verified(self):
        def serve(authority):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*authority.issue("web"))
            return self.enterContext(Target(tls=context)).url

        trusted, other = serve(self.authority), serve(certificates.Authority(self.folder, "other"))
        self.assertRegex(self.result(http=trusted), "^passing")
        self.assertRegex(self.result(http=trusted, tls_server_name="localhost"), "^passing")
        self.assertRegex(self.result(http=trusted, tls_server_name="a.localhost"), "^crit.*cert")
        self.assertRegex(self.result(http=other, tls_skip_verify=True), "^passing")
        self.assertRegex(self.result(http=other), "^critical .*certificate")

    def test_a_missing_permission_is_logged_and_the_write_is_repeated(self):
        self.call("ACL", "SETUSER", "checker", "-set")
        self.call("SET", "services/web/a", self.target.instance(interval_ms=10**9))
        harness.wait_until(
            lambda: "services.user cannot write" in self.server.log(), "the node warns", pause=0.02
        )
        self.call("ACL", "SETUSER", "checker", "+set")
        self.registry.wait_state("web/a", "passing")


class Options(unittest.TestCase):
    def test_without_networks_probes_neither_run_nor_write(self):
        flags = ["--consul.port", str(harness.free_port())]
        with Target() as web, harness.running("kvorum", *flags) as node, node.client() as client:
            probed = web.instance(initial="critical", deregister_after_ms=1)
            client.call("SET", "services/a", probed)
            client.call("SET", "services/b", web.instance(ttl_ms=1, deregister_after_ms=300))
            Registry(client).wait_keys("services/a")
            self.assertEqual(web.connections, 0)

    def test_a_check_from_the_consul_port_begins_critical_and_then_passes(self):
        with Target(500) as web, agents.one_node(*ALLOWED) as agent:
            check = {"HTTP": web.url, "Interval": "1s"}
            agent.put("/v1/agent/service/register", {"Name": "web", "Port": 1, "Check": check})
            harness.wait_until(
                lambda: b": 500" in agent.get("/v1/health/state/critical").body,
                "it has a reason",
                pause=0.02,
            )
            web.reply = 200
            harness.wait_until(
                lambda: agent.get("/v1/health/service/web?passing").json, "it passes", pause=0.02
            )

    def test_a_name_is_judged_by_its_addresses(self):
        flags = ["--services.check_networks", "127.0.0.2"]
        with Target() as web, harness.running("kvorum", *flags) as node, node.client() as client:
            state = Registry(client).first_state(web.instance(http=f"http://localhost:{web.port}"))
            self.assertRegex(state, "^critical .*services.check_networks")
            self.assertEqual(web.connections, 0)

    def test_wrong_options_are_named(self):
        for flags in (
            ["--services.check_networks", "127.0.0.0/33"],
            ["--services.check_ca_file", __file__, *ALLOWED],
        ):
            command = [harness.binary(), "--check-config", *flags]
            done = subprocess.run(command, capture_output=True, text=True)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(flags[0][2:] + ":", done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
