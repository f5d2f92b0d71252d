"""The HTTP and Consul ports ask for no less than the client port, and a request that waits ends
when its credentials would no longer be accepted."""

import pathlib
import subprocess
import tempfile
import unittest

from tests.clients import certificates, harness
from tests.clients.harness import wait_until
from tests.http.http_test import SECONDS, Web, changes, events, login

APP = login("app:word")
JSON = {"Content-Type": "application/json"}


class Lapses(unittest.TestCase):
    def setUp(self):
        self.http, self.consul = harness.free_port(), harness.free_port()
        flags = ("--http-port", str(self.http), "--consul.port", str(self.consul))
        self.admin = self.enterContext(
            self.enterContext(harness.running("kvorum", *flags)).client()
        )
        self.admin.call("ACL", "SETUSER", "app", "on", ">word", "~*", "+@all")

    def web(self, port):
        web = Web(port)
        self.addCleanup(web.connection.close)
        return web

    def stream(self, path, headers=()):
        stream = self.web(self.http).open(path, headers=headers)
        self.assertEqual(next(events(stream))["event"], "sync")
        return stream

    def begin(self, port, path, headers, body=None):
        connection = self.web(port).connection
        connection.request("POST" if body else "GET", path, body, headers)
        return connection

    def check_ends(self, headers, token, *change):
        streams = [self.stream(path, headers) for path in ("/api/events", "/watch/*")]
        poll = self.begin(self.http, "/watch/*?after=now&wait_ms=600000", headers)
        commands = '[["BLPOP","jobs",0],["GET","secret"]]'
        pop = self.begin(self.http, "/api/commands", headers | JSON, commands)
        consul, path = self.web(self.consul), f"/v1/kv/absent?token={token}"
        wait_until(lambda: consul.ask(path).status == 404, "the Consul port has loaded")
        index = consul.ask(path).headers["X-Consul-Index"]
        query = self.begin(self.consul, f"{path}&index={index}&wait=10m", {})

        def all_wait():
            metrics = self.web(self.http).metrics()
            waiting = metrics["blocked_clients"], metrics["consul_blocking_queries"]
            return waiting == (1, 1) and self.watches_over_http() == 3

        wait_until(all_wait, "all requests wait")
        self.admin.call(*change)
        self.admin.call("SET", "secret", "new value")
        for stream in streams:
            self.assertEqual(list(changes(stream)), [])
        self.assertEqual(poll.getresponse().status, 401)
        self.assertRegex(pop.getresponse().read(), b"UNBLOCKED.*NOAUTH")
        self.assertEqual(query.getresponse().status, 403)

    def watches_over_http(self):
        return self.admin.call("CLIENT", "LIST", "TYPE", "pubsub").count(b" name=http ")

    def test_a_password_ends_the_requests_that_had_none(self):
        self.check_ends({}, "", "CONFIG", "SET", "requirepass", "word")

    def test_a_user_that_is_switched_off_loses_its_requests(self):
        self.check_ends(APP, "app:word", "ACL", "SETUSER", "app", "off")

    def test_a_new_password_ends_the_requests_with_the_old_one(self):
        self.check_ends(APP, "app:word", "ACL", "SETUSER", "app", "resetpass", ">other")

    def test_each_read_of_a_connection_is_judged_by_its_own_credentials(self):
        self.admin.call("MSET", "open", "1", "secret", "2")
        self.admin.call("ACL", "SETUSER", "app", "resetkeys", "~open*")
        web = self.web(self.http)
        for path, headers, status in (
            ("/kv/open", APP, 200),
            ("/kv/open.absent", APP, 404),
            ("/kv/open?unknown=1", login("app:wrong"), 401),
            ("/kv/open", APP, 200),
            ("/kv/secret", login("app:wrong"), 401),
            ("/kv/secret", {}, 200),
            ("/kv/secret", APP, 403),
            ("/kv/open", APP, 200),
            ("/kv/open", {"Authorization": "Basic ?"}, 401),
            ("/kv/open?db=1", {}, 404),
            ("/kv/open", APP, 200),
        ):
            self.assertEqual(web.ask(path, headers=headers).status, status, (path, headers))
        self.assertEqual(web.ask("/kv/open", "PUT", "3", login("app:wrong")).status, 401)
        self.assertEqual(web.ask("/kv/open", headers=APP).body, b"1")
        self.admin.call("ACL", "SETUSER", "app", "resetpass", ">other")
        self.assertEqual(web.ask("/kv/open", headers=APP).status, 401)

    def test_a_kept_connection_learns_that_its_user_was_deleted(self):
        web = self.web(self.http)
        for method, body in [("GET", None), ("PUT", "v")] * 100:
            self.admin.call("ACL", "SETUSER", "app", "on", ">word", "~*", "+@all")
            self.assertEqual(web.ask("/kv/absent", headers=APP).status, 404)
            self.admin.call("ACL", "DELUSER", "app")
            self.assertEqual(web.ask("/kv/k", method, body, APP).status, 401)

    def test_other_changes_end_nothing(self):
        stream = self.stream("/api/events", APP)
        self.admin.call("ACL", "SETUSER", "app", ">second", "-flushall")
        self.admin.call("CONFIG", "SET", "requirepass", "word")
        self.admin.call("SET", "key", "news")
        self.assertEqual(next(changes(stream))["value"], "news")

    def test_a_request_that_changes_its_password_finishes_but_does_not_wait(self):
        change = ["ACL", "SETUSER", "app", "resetpass", ">other"]
        replies = self.web(self.http).run(change, ["SET", "k", 1], ["BLPOP", "q", 0], headers=APP)
        self.assertEqual(replies[:2], ["OK", "OK"])
        self.assertIn("NOAUTH", replies[2]["error"])


class Demands(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.http, self.consul, self.peer = (harness.free_port() for _ in range(3))

    def launch(self, *flags):
        node = subprocess.Popen(
            [harness.binary(), *map(str, flags)],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            preexec_fn=harness.die_with_parent,
        )
        self.addCleanup(node.wait, SECONDS)
        self.addCleanup(node.kill)
        return node

    def start(self, *flags, **options):
        """Starts a node without a plain client port. `options` are those of Web."""
        ports = ["--port", 0, "--peer-port", self.peer]
        ports += ["--http-port", self.http, "--consul.port", self.consul]
        node = self.launch("--data-dir", self.folder / "data", *ports, *flags)

        def is_ready():
            self.assertIsNone(node.poll())
            try:
                return self.status(self.http, "/ready", **options) == 200
            except ConnectionError:
                return False

        wait_until(is_ready, "the node is ready", pause=0.05)

    def status(self, port, path, headers=(), **options):
        web = Web(port, **options)
        try:
            return web.ask(path, headers=headers).status
        finally:
            web.connection.close()

    def data_statuses(self, **options):
        return [
            self.status(self.http, "/kv/absent", **options),
            self.status(self.consul, "/v1/kv/absent", **options),
        ]

    def check_only_public_routes(self, **options):
        self.assertEqual(self.data_statuses(**options), [403, 403])
        self.assertEqual(self.status(self.http, "/api/events", **options), 403)
        self.assertEqual(self.status(self.http, "/metrics", **options), 200)
        self.assertEqual(self.status(self.consul, "/v1/status/leader", **options), 200)

    def tls_flags(self):
        self.ca, self.tls = certificates.Authority(self.folder, "ca"), harness.free_port()
        self.certified = self.ca.context(self.ca.issue("client"))
        return ["--tls-port", self.tls, *self.ca.server_flags(self.ca.issue("node"))]

    def test_plain_ports_do_not_bypass_client_certificates(self):
        self.start(*self.tls_flags())
        self.check_only_public_routes()
        with certificates.Client(self.tls, self.certified) as agent:
            agent.call("CLIENT", "CONSUL")
            agent.send_raw(b"GET /v1/kv/absent HTTP/1.1\r\nHost: localhost\r\n\r\n")
            self.assertIn(b" 404 ", agent.input.readline())
        with certificates.Client(self.tls, self.certified) as admin:
            admin.call("CONFIG", "SET", "tls-auth-clients", "no")
        self.assertEqual(self.data_statuses(), [404, 404])

    def test_the_peer_port_does_not_bypass_client_certificates(self):
        self.start(*self.tls_flags())
        log = self.folder / "log"
        flags = ["--data-dir", self.folder / "other", "--log-file", log]
        flags += ["--port", harness.free_port(), "--peer-port", harness.free_port()]
        other = self.launch(*flags, "--join", f"127.0.0.1:{self.peer}")
        wait_until(lambda: log.exists() and "secret" in log.read_text(), "it is refused")
        other.kill()
        with certificates.Client(self.tls, self.certified) as admin:
            self.assertEqual(len(admin.call("RAFT", "MEMBERS")), 1)

    def test_https_needs_the_certificate_for_data_only(self):
        flags = [*self.tls_flags(), "--http.tls", "yes", "--consul.tls", "yes"]
        self.start(*flags, context=self.ca.context())
        self.check_only_public_routes(context=self.ca.context())
        self.assertEqual(self.data_statuses(context=self.certified), [404, 404])

    def test_they_do_not_bypass_the_permissions_of_the_only_socket(self):
        self.start("--unixsocket", self.folder / "socket")
        self.check_only_public_routes()

    def test_a_password_opens_them_beside_the_only_socket(self):
        self.start("--unixsocket", self.folder / "socket", "--requirepass", "word")
        self.assertEqual(self.status(self.http, "/kv/absent", login("default:word")), 404)


if __name__ == "__main__":
    unittest.main()
