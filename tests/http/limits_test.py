"""What the ports share: one memory budget, and one limit for failed logins. Probes get through
whatever occupies the node."""

import contextlib
import json
import select
import socket
import tempfile
import time
import unittest

from tests.clients import harness
from tests.http.http_test import PROBES, SECONDS, Web, WithNode, certificates, login, wait_until

MIB = 1 << 20
ADMIN = login("default:word")
HEADERS = b"Host: localhost\r\nAuthorization: %b\r\n" % ADMIN["Authorization"].encode()
UPLOAD = b"PUT /kv/upload HTTP/1.1\r\n%bContent-Length: 1048576\r\n\r\n"
WATCH = b"GET /watch/%b HTTP/1.1\r\n" + HEADERS + b"\r\n"


def readable(sockets):
    poll = select.poll()
    for each in sockets:
        poll.register(each, select.POLLIN)
    ready = {descriptor for descriptor, _ in poll.poll(0)}
    return [each for each in sockets if each.fileno() in ready]


class WithPassword(WithNode):
    @classmethod
    def start(cls, *flags):
        super().start("--requirepass", "word", *flags)
        cls.redis.call("AUTH", "word")

    def connect(self, port, data, source="127.0.0.1"):
        """The connection has a small window, so what it does not read stays in the node."""
        raw = self.enterContext(socket.socket())
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        raw.settimeout(SECONDS)
        raw.bind((source, 0))
        raw.connect(("127.0.0.1", port))
        with contextlib.suppress(ConnectionError):
            raw.sendall(data)
        return raw

    def assert_probes_answer(self):
        for path, status in zip((*PROBES, "/metrics"), (200, 200, 200, 503, 200)):
            wait_until(lambda: Web(self.port).ask(path).status == status, path, SECONDS, 0.05)


class Memory(WithPassword):
    @classmethod
    def setUpClass(cls):
        cls.dns, cls.tls = harness.free_port(), harness.free_port()
        cls.ca = certificates.Authority(cls.enterClassContext(tempfile.TemporaryDirectory()), "ca")
        files = cls.ca.server_flags(cls.ca.issue("node"))
        ports = ("--dns.port", str(cls.dns), "--tls.port", str(cls.tls))
        cls.start("--server.max-pending-bytes", "4mb", "--io-threads", "2", *ports, *files)

    def setUp(self):
        self.redis.call("CONFIG", "RESETSTAT")

    def evicted(self):
        return Web(self.port).metrics()["clients_evicted_total"]

    def wait_evicted(self, count):
        wait_until(lambda: self.evicted() >= count, f"{count} are evicted", SECONDS, 0.05)
        self.assert_probes_answer()

    def test_an_upload_without_a_login_is_refused_before_its_body(self):
        for _ in range(10):
            raw = self.raw(UPLOAD % b"Host: localhost\r\n" + bytes(MIB - 1))
            self.assertIn(b" 401 ", raw.recv(100))
        self.assertEqual(self.evicted(), 0)

    def test_unfinished_uploads_are_limited_and_others_still_work(self):
        uploads = [self.raw(UPLOAD % HEADERS + bytes(MIB - 1)) for _ in range(12)]
        self.wait_evicted(8)
        self.assertIn(b" 503 ", readable(uploads)[0].recv(100))
        for upload in uploads:
            upload.close()

        def uploaded():
            return Web(self.port).ask("/kv/big", "PUT", bytes(MIB), ADMIN).status == 204

        wait_until(uploaded, "the uploads have made room", SECONDS)
        self.assertEqual(self.redis.call("STRLEN", "big"), MIB)

    def test_uploads_that_are_evicted_during_their_login_are_told_why(self):
        uploads = [self.raw() for _ in range(200)]
        self.server.pause()
        for upload in uploads:
            upload.sendall(UPLOAD % HEADERS + bytes(60_000))
        self.server.resume()
        wait_until(lambda: len(readable(uploads)) >= 100, "half are evicted", SECONDS)
        for upload in readable(uploads):
            self.assertIn(b" 503 ", upload.recv(100))

    def test_ports_that_fit_alone_do_not_fit_together(self):
        echo = harness.encode("AUTH", "word") + b"*2\r\n$4\r\nECHO\r\n$3000000\r\n"
        self.connect(self.server.port, echo + bytes(5 * MIB // 2))
        for _ in range(3):
            self.raw(UPLOAD % HEADERS + bytes(MIB * 3 // 4))
        wait_until(lambda: "loses its request" in self.server.log(), "ECHO is dropped", SECONDS)
        self.assert_probes_answer()

    def test_headers_count(self):
        fields = b"".join(b"%x:\r\n" % number for number in range(3000))
        for _ in range(60):
            self.raw(b"GET /health HTTP/1.1\r\nContent-Length: 1\r\n" + fields + b"\r\n")
        self.wait_evicted(40)

    def test_unread_replies_count(self):
        self.redis.call("SET", "escaped", bytes(MIB))
        get = b"GET /kv?prefix=escaped HTTP/1.1\r\n" + HEADERS + b"\r\n"
        for _ in range(3):
            # One by one: under TSan, escaping takes so long that waiting connections time out.
            with contextlib.suppress(ConnectionResetError):
                self.connect(self.port, get * 5).recv(1)
        self.wait_evicted(1)

    def test_a_reply_that_cannot_fit_is_refused(self):
        self.redis.call("MSET", "escaped", bytes(MIB), "text", "é€\n" * 100_000)
        self.redis.call("SET", "bytes", b"\xff" * 400_000)
        refused = Web(self.port).ask("/kv?prefix=escaped", headers=ADMIN)
        self.assertEqual(refused.status, 502)
        self.assertIn(b"server.max_pending_bytes", refused.body)
        values = {"text": "é€\n" * 100_000, "bytes": {"base64": "/" * 533_333 + "w=="}}
        for key, value in values.items():
            listed = Web(self.port).ask(f"/kv?prefix={key}", headers=ADMIN)
            self.assertEqual(json.loads(listed.body)["keys"][0]["value"], value)

    def test_unread_events_count(self):
        for _ in range(4):
            self.assertIn(b" 200 ", self.connect(self.port, WATCH % b"event").recv(100))
        # Escaped, it has 6 MiB for each watcher, of which the kernel takes at most 4.
        self.redis.call("SET", "event", bytes(MIB))
        self.wait_evicted(1)

    def test_replies_that_wait_for_a_blocked_command_count(self):
        self.redis.call("SET", "escaped", bytes(MIB // 2))
        body = json.dumps([["GET", "escaped"]] * 2 + [["BLPOP", "none", 0]]).encode()
        head = b"POST /api/commands HTTP/1.1\r\nContent-Type: application/json\r\n" + HEADERS
        self.raw(head + b"Content-Length: %d\r\n\r\n" % len(body) + body)
        self.wait_evicted(1)

    def test_unfinished_dns_queries_count(self):
        for _ in range(100):
            self.connect(self.dns, b"\xff\xff" + bytes(65_000))
        self.wait_evicted(20)
        wait_until(lambda: "DNS client 127.0.0.1:" in self.server.log(), "the client is logged")

    def test_unfinished_tls_handshakes_count(self):
        for _ in range(60):
            self.connect(self.tls, b"\x16\x03\x01\x00\x04\x01\x01\xff\x00")
        self.wait_evicted(20)


class Crowd(WithPassword):
    @classmethod
    def setUpClass(cls):
        cls.start("--http.max-connections", "4", "--max-clients", "12")

    def test_probes_get_through(self):
        streams = [self.raw(WATCH % b"x") for _ in range(4)]
        for stream in streams:
            self.assertIn(b" 200 ", stream.recv(100))
        self.assert_probes_answer()
        refused = Web(self.port).ask("/kv/x", headers=ADMIN)
        self.assertEqual(refused.status, 503)
        self.assertIn(b"http.max_connections", refused.body)
        for data in (b"", b"GET /hea", UPLOAD % HEADERS, b"GET /metrics HTTP/1.1\r\n\r\n" * 5):
            for _ in range(80):
                self.connect(self.port, data)
            self.assert_probes_answer()
        clients = [self.connect(self.server.port, b"PING\r\n") for _ in range(12)]
        self.assertIn(b"max number of clients", b"".join(each.recv(100) for each in clients))
        self.assert_probes_answer()
        self.redis.call("SET", "x", "still-watched")
        for stream in streams:
            self.assertTrue(any(b"still-watched" in line for line in stream.makefile("rb")))


class Logins(WithPassword):
    """Each test has its own address."""

    @classmethod
    def setUpClass(cls):
        cls.sentinel = harness.free_port()
        sentinel = ("--sentinel.port", str(cls.sentinel), "--sentinel.password", "other")
        cls.start("--io-threads", "3", *sentinel)
        cls.redis.call("ACL", "SETUSER", "ann", "on", ">hers")

    def attempts(self, source, user, password):
        """One through each door, with a new connection."""
        basic = login(f"{user}:{password}")["Authorization"].encode()
        get = b"GET /kv/x HTTP/1.1\r\nHost: localhost\r\nAuthorization: %b\r\n\r\n" % basic
        auth = harness.encode("AUTH", user, password)
        hello = harness.encode("HELLO", 3, "AUTH", user, password)
        doors = ((self.server.port, auth), (self.server.port, hello), (self.port, get))
        return [self.connect(port, data, source) for port, data in doors]

    def assert_limited(self, source, attempt):
        began = time.monotonic()
        sockets = [each for number in range(30) for each in attempt(number)]
        wait_until(lambda: len(readable(sockets)) > 10, "more than ten are answered", SECONDS, 0.02)
        self.assertLessEqual(len(readable(sockets)), 10.5 + time.monotonic() - began)
        self.assertEqual(self.log_in(source, "ann", "hers"), b"+OK\r\n")

    def log_in(self, source, *credentials):
        raw = self.connect(self.server.port, harness.encode("AUTH", *credentials), source)
        return raw.recv(100)

    def test_guesses_are_limited_across_connections_and_ports(self):
        source = "127.0.0.2"
        self.assert_limited(source, lambda number: self.attempts(source, "default", number))
        self.assertEqual(self.log_in("127.0.0.1", "word"), b"+OK\r\n")
        # Whoever does not wait for the replies learns nothing.
        right = self.connect(self.server.port, harness.encode("AUTH", "word"), source)
        right.shutdown(socket.SHUT_WR)
        self.assertIn(b"-TRYAGAIN too many failed logins", right.recv(100))

    def test_other_names_do_not_help(self):
        source = "127.0.0.3"
        self.assert_limited(source, lambda number: self.attempts(source, f"user{number}", "x"))

    def test_the_sentinel_port_is_limited(self):
        source = "127.0.0.4"

        def attempt(number):
            auth = harness.encode("AUTH", f"user{number}", number)
            return [self.connect(self.sentinel, auth, source)]

        self.assert_limited(source, attempt)

    def test_an_outdated_password_does_not_delay_the_right_one(self):
        source = "127.0.0.5"
        self.assert_limited(source, lambda _: self.attempts(source, "ann", "old"))
        for _ in range(100):
            self.assertEqual(self.log_in(source, "ann", "hers"), b"+OK\r\n")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
