"""The HTTP port of real nodes: routes, logins, other web sites, TLS, hostile and slow clients."""

import base64
import contextlib
import http.client
import json
import socket
import tempfile
import unittest

from tests.clients import certificates, harness
from tests.clients.harness import wait_until
from tests.cluster import nodes

SECONDS = 60
PROBES = ("/health", "/ready", "/leader", "/replica")


def login(pair):
    return {"Authorization": "Basic " + base64.b64encode(pair.encode()).decode()}


class Web:
    """One HTTP connection."""

    def __init__(self, port, **options):
        kind = http.client.HTTPSConnection if "context" in options else http.client.HTTPConnection
        self.connection = kind("127.0.0.1", port, timeout=SECONDS, **options)

    def open(self, path, method="GET", body=None, headers=()):
        self.connection.request(method, path, body, dict(headers))
        return self.connection.getresponse()

    def ask(self, *arguments, **options):
        reply = self.open(*arguments, **options)
        reply.body = reply.read()
        return reply

    def post(self, body='[["PING"]]', headers=()):
        headers = {"Content-Type": "application/json", **dict(headers)}
        return self.ask("/api/commands", "POST", body, headers)

    def run(self, *commands, headers=()):
        return json.loads(self.post(json.dumps(commands), headers).body)

    def probes(self, method="GET"):
        return [self.ask(path, method).status for path in PROBES]

    def metrics(self):
        lines = self.ask("/metrics").body.decode().splitlines()
        pairs = (line.split() for line in lines if line[0] != "#")
        return {name.removeprefix("kvorum_"): float(value) for name, value in pairs}


def events(stream):
    return (json.loads(line[6:]) for line in stream if line.startswith(b"data: "))


def changes(stream):
    return (event for event in events(stream) if event["event"] != "sync")


def until_closed(raw):
    received = b""
    with contextlib.suppress(ConnectionError):
        while part := raw.recv(65536):
            received += part
    return received


class WithNode(unittest.TestCase):
    @classmethod
    def start(cls, *flags):
        cls.port = harness.free_port()
        running = harness.running("kvorum", "--http-port", str(cls.port), *flags)
        cls.server = cls.enterClassContext(running)
        cls.redis = cls.enterClassContext(harness.Client(cls.server.port, timeout=SECONDS))

    def setUp(self):
        self.web = Web(self.port)

    def raw(self, data=b""):
        raw = self.enterContext(socket.create_connection(("127.0.0.1", self.port), SECONDS))
        with contextlib.suppress(ConnectionError):
            raw.sendall(data)
        return raw

    def wait_metric(self, name, value):
        wait_until(lambda: Web(self.port).metrics()[name] == value, f"{name} {value}", pause=0.05)


class Routes(WithNode):
    @classmethod
    def setUpClass(cls):
        cls.start("--http.hosts", "db.example", "--server.enable-debug-command", "yes")

    def test_probes_answer_every_method(self):
        for method in ("HEAD", "OPTIONS", "GET"):
            wait_until(lambda: self.web.probes(method) == [200, 200, 200, 503], method)
        self.assertTrue(until_closed(self.raw(b"HEAD / HTTP/1.0\r\n\r\n")).endswith(b"\r\n\r\n"))
        self.assertEqual(self.web.ask("/health", "POST").status, 405)
        self.assertEqual(self.web.ask("/../etc/passwd").status, 404)

    def test_the_dashboard_is_embedded(self):
        for path, kind in (("/", "html"), ("/dashboard.css", "css"), ("/dashboard.js", "js")):
            files = sorted(harness.ROOT.glob(f"src/frontend/http/dashboard/*.{kind}"))
            reply = self.web.ask(path)
            self.assertTrue(reply.body == b"".join(file.read_bytes() for file in files), path)
            self.assertIn("default-src 'none'", reply.headers["Content-Security-Policy"])

    def test_metrics_count_work_and_reveal_no_keys(self):
        before = self.web.metrics()
        with Web(self.port).open("/api/events") as stream:
            next(events(stream))
            self.web.run(["SADD", "secret", "x"], ["EVAL", "return {err='secret x'}", 0])
            next(changes(stream))
        for kind in ("commit", "fsync", "apply", "watch_delivery"):
            name = f"{kind}_duration_seconds_count"
            wait_until(lambda: self.web.metrics()[name] > before[name], name)
        after = self.web.metrics()
        self.assertEqual(after['command_duration_seconds_bucket{family="set",le="+Inf"}'], 1)
        self.assertNotIn("secret", str(after))

    def test_replies_keep_their_types_and_bytes(self):
        every = "".join(map(chr, range(256)))
        got = self.web.run(["HSET", "h", every, every], ["HGETALL", "h"], ["GET", "none"])
        self.assertEqual(got, [1, {every: every}, None])
        self.assertEqual(self.redis.call("HKEYS", "h"), [bytes(range(256))])
        got = self.web.run(["GET", "h"], ["ZINCRBY", "z", "1.5", "m"], ["ZINCRBY", "z", "inf", "m"])
        self.assertIn("WRONGTYPE", got[0]["error"])
        self.assertEqual(got[1:], [1.5, "inf"])

    def test_no_state_reaches_the_next_request(self):
        first = self.web.run(["CLIENT", "ID"], ["SELECT", 1], ["SET", "one", "1"], ["MULTI"])
        self.assertEqual(self.web.run(["CLIENT", "ID"], ["GET", "one"]), [first[0], None])

    def test_the_node_sees_the_real_address(self):
        web = Web(self.port, source_address=("127.0.0.9", 0))
        self.assertIn(" addr=127.0.0.9:", web.run(["CLIENT", "INFO"])[0])

    def test_bad_requests_are_refused(self):
        bodies = ["", "{}", "[[]]", '["PING"]', '[["\\u0100"]]', "[" * 100_000, '[["Monitor"]]']
        for body in [*bodies, '[["client","reply","off"]]']:
            self.assertEqual(self.web.post(body).status, 400, body[:30])
        for query in ("db=x", "after=1:a", "pattern=%f", "db=0&db=1"):
            self.assertEqual(self.web.ask("/api/events?" + query).status, 400, query)

    def test_replies_are_limited(self):
        self.redis.call("SET", "long", "x" * 500_000)
        self.assertIn("too long", self.web.run(*[["GET", "long"]] * 20)["error"])
        self.assertEqual(self.web.run(["PING"]), ["PONG"])

    def test_what_commands_consume_is_returned(self):
        value = "x" * 500_000
        for number in range(20):
            self.redis.call("SET", number, value)
        self.assertTrue(self.web.run(*(["GETDEL", str(n)] for n in range(20))) == [value] * 20)

    def test_each_request_logs_in(self):
        self.redis.call("ACL", "SETUSER", "ann", "on", ">a:b", "~ann*", "+get")
        got = self.web.run(["GET", "ann"], ["GET", "bob"], headers=login("ann:a:b"))
        self.assertIsNone(got[0])
        self.assertIn("NOPERM", got[1]["error"])
        self.assertEqual(self.web.ask("/api/events", headers=login("ann:a:b")).status, 403)
        self.assertEqual(self.web.post('[["SET","bob","1"]]', login("ann:no")).status, 401)
        self.assertEqual(self.web.run(["GET", "bob"]), [None])
        self.redis.call("CONFIG", "SET", "requirepass", "word")
        self.addCleanup(self.redis.call, "CONFIG", "SET", "requirepass", "")
        for headers in ({}, login(":wrong"), {"Authorization": "Basic !"}):
            self.assertEqual(self.web.run(["PING"], headers=login(":word")), ["PONG"])
            reply = self.web.post(headers=headers)
            self.assertEqual((reply.status, reply.headers["WWW-Authenticate"]), (401, None))
        self.assertEqual(self.web.ask("/api/events").status, 401)
        for path in ("/kv/a", "/kv", "/watch/a", "/sd/prometheus"):
            self.assertIn("Basic realm", self.web.ask(path).headers["WWW-Authenticate"])
        self.assertEqual(self.web.ask("/metrics").status, 200)

    def test_other_sites_are_refused(self):
        for headers in (
            {"Origin": "http://127.0.0.1:1"},
            {"Origin": "null"},
            {"Sec-Fetch-Site": "same-site"},
            {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"},
            {"Host": "127.0.0.1.example", "Origin": "http://127.0.0.1.example"},
        ):
            self.assertEqual(self.web.post(headers=headers).status, 403, headers)
            self.assertEqual(self.web.ask("/api/events", headers=headers).status, 403, headers)
        self.assertEqual(self.web.post(headers={"Content-Type": "text/plain"}).status, 415)
        for host in ("localhost:1", "[::1]:80", "10.0.0.1", "DB.example"):
            headers = {"Host": host, "Origin": f"http://{host}"}
            self.assertEqual(self.web.post(headers=headers).status, 200, host)
        self.assertEqual(self.web.ask("/metrics", headers={"Host": "any.example"}).status, 200)

    def test_events_resume_and_end_with_their_watch(self):
        with self.web.open("/api/events?pattern=e%ff*&db=2") as stream:
            self.assertEqual(next(events(stream))["event"], "sync")
            key = "e\xff"
            Web(self.port).run(["SET", key, "0"], ["SELECT", 2], ["SET", key, "a b"], ["DEL", key])
            first, second = next(changes(stream)), next(changes(stream))
        self.assertEqual((first["event"], first["key"], first["value"]), ("set", key, "a b"))
        self.assertEqual((second["event"], second["value"]), ("del", None))
        self.wait_metric("watchers", 0)
        with Web(self.port).open(f"/api/events?db=2&after={first['id']}") as stream:
            self.assertEqual(next(changes(stream)), second)
            self.redis.call("CLIENT", "KILL", "TYPE", "pubsub")
            self.assertEqual(list(changes(stream)), [])

    def test_a_slow_reader_holds_its_watch_back_and_misses_nothing(self):
        with self.web.open("/api/events?pattern=slow*") as stream:
            keys = [f"slow{number}" for number in range(60)]
            for key in keys:
                self.redis.call("SET", key, b"x" * 400_000)
            self.wait_metric("watchers_behind", 1)
            self.assertEqual([next(changes(stream))["key"] for _ in keys], keys)

    def test_reads_between_writes_share_their_syncs(self):
        before = harness.syncs(self.redis)
        replies = self.web.run(*[["APPEND", "mixed", "x"], ["STRLEN", "mixed"]] * 500)
        self.assertEqual(replies[1::2], list(range(1, 501)))
        self.assertLessEqual(harness.syncs(self.redis) - before, 10)

    def test_a_client_that_leaves_stops_blocking(self):
        headers = {"Content-Type": "application/json"}
        self.web.connection.request("POST", "/api/commands", '[["BLPOP","q",0]]', headers)
        self.wait_metric("blocked_clients", 1)
        self.web.connection.close()
        self.wait_metric("blocked_clients", 0)

    def test_metrics_answer_while_a_loop_hangs(self):
        def noticed():
            self.redis.send("DEBUG", "SLEEP", 1)
            parts = self.web.metrics()["unresponsive_parts"]
            return self.redis.reply() == "OK" and parts > 0

        wait_until(noticed, "a scrape reports the loop")


class Hostile(WithNode):
    @classmethod
    def setUpClass(cls):
        cls.start("--http.max-connections", "8")

    def test_silent_clients_make_room_and_time_out(self):
        silent = [self.raw(b"GET /health HT") for _ in range(50)]
        self.assertEqual(until_closed(silent[0]), b"")
        silent[-1].sendall(b"TP/1.0\r\n\r\n")
        self.assertIn(b" 200 ", until_closed(silent[-1]))
        self.assertEqual(until_closed(silent[-2]), b"")

    def test_malformed_and_huge_requests_are_refused(self):
        get = b"GET /health HTTP/1.1\r\n"
        chunked = get + b"Transfer-Encoding: chunked\r\n\r\n"
        for data in (
            b"\0\xff\r\n\r\n",
            b"TRACE /health HTTP/1.1\r\n\r\n",
            b"OPTIONS * HTTP/1.0\r\n\r\n",
            get + b"A: b\r\n" * 10_000 + b"\r\n",
            get + b"Content-Length: 2000000\r\n\r\n" + bytes(2_000_000),
            get + b"Content-Length: -1\r\n\r\n",
            chunked + b"0" * 20_000_000 + b"\r\n\r\n",
        ):
            self.assertNotIn(b" 200 ", until_closed(self.raw(data)), data[:60])

    def test_clients_may_leave_at_any_time(self):
        for path in (b"/metrics", b"/api/events", b"/dashboard.js") * 10:
            self.raw(b"GET %b HTTP/1.1\r\nHost: localhost\r\n\r\n" % path * 3).close()

        def alone():
            with contextlib.suppress(ConnectionError):
                return Web(self.port).metrics()["clients"] == 1

        wait_until(alone, "their links are closed", pause=0.05)


class Tls(WithNode):
    @classmethod
    def setUpClass(cls):
        cls.ca = certificates.Authority(cls.enterClassContext(tempfile.TemporaryDirectory()), "ca")
        flags = cls.ca.server_flags(cls.ca.issue("node"))
        cls.start(*flags, "--http.tls", "yes", "--http.auth-clients", "yes")

    def test_a_trusted_client_is_served_until_the_node_stops(self):
        web = Web(self.port, context=self.ca.context(self.ca.issue("client")))
        self.assertEqual(web.run(["ECHO", "x" * 300_000]), ["x" * 300_000])
        self.assertIn('certificate_expiry_timestamp_seconds{use="http"}', web.metrics())
        Tls.stream = web.open("/api/events")
        self.assertEqual(next(events(Tls.stream))["event"], "sync")

    def test_others_are_refused(self):
        self.assertNotIn(b"HTTP", until_closed(self.raw(b"GET /health HTTP/1.0\r\n\r\n")))
        self.assertRaises(OSError, Web(self.port, context=self.ca.context()).ask, "/health")


class Members(unittest.TestCase):
    def test_probes_follow_roles_and_members_report_their_disks(self):
        with nodes.Cluster(0) as cluster:
            web = {}
            for _ in range(3):
                port = harness.free_port()
                web[cluster.join(arguments=[*nodes.SMALL, "--http-port", str(port)])] = Web(port)
            cluster.wait_voters(3)

            def disks_known():
                members = cluster.nodes[1].members() or []
                sizes = [one[f"disk_{kind}_bytes"] for one in members for kind in ("used", "free")]
                return sum(size.isdigit() and int(size) > 0 for size in sizes) == 6

            def wait_probes(*wanted):
                def found():
                    return sorted(each.probes()[1:] for each in web.values()) == list(wanted)

                wait_until(found, f"the probes say {wanted}", SECONDS, 0.05)

            wait_until(disks_known, "all disks are known", SECONDS, 0.05)
            leader, replica, cut_off = [200, 200, 503], [200, 503, 200], [503, 503, 503]
            wait_probes(leader, replica, replica)
            cluster.isolate(cluster.wait_leader())
            wait_probes(leader, replica, cut_off)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
