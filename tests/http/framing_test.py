"""Where requests and replies begin and end (RFC 9112), on raw sockets."""

import re
import socket
import unittest

from tests.http.http_test import Web, WithNode, until_closed

HOST = b"Host: localhost\r\n"
DELETE = b"DELETE /kv/kept HTTP/1.1\r\n" + HOST + b"\r\n"
LAST = b"GET /health HTTP/1.1\r\nConnection: close\r\n\r\n"
CHUNKED = b"Transfer-Encoding: chunked\r\n"
PUT = b"PUT /kv/new HTTP/1.1\r\n" + HOST
EXPECT = b"Expect: 100-continue\r\n"


def length(size):
    return b"Content-Length: %d\r\n" % size


def chunks(body):
    return b"%x\r\n%b\r\n0\r\n\r\n" % (len(body), body)


def statuses(received):
    return [int(status) for status in re.findall(rb"HTTP/1\.[01] (\d{3}) ", received)]


class Framing(WithNode):
    @classmethod
    def setUpClass(cls):
        cls.start()

    def setUp(self):
        self.redis.call("SET", "kept", "value")
        self.redis.call("DEL", "new")

    def tearDown(self):
        self.assertEqual(self.redis.call("GET", "kept"), b"value")

    def exchange(self, data):
        return statuses(until_closed(self.raw(data)))

    def test_a_body_is_never_a_request(self):
        for method, wanted in (
            (b"HEAD", [200, 200]),
            (b"GET", [200, 200]),
            (b"OPTIONS", [200, 200]),
            (b"TRACE", [501]),
            (b"CONNECT", [501]),
        ):
            head = method + b" /health HTTP/1.1\r\n"
            for body in (DELETE, DELETE * 5000):
                counted = length(len(body)) + b"\r\n" + body
                for framed in (counted, CHUNKED + b"\r\n" + chunks(body)):
                    self.assertEqual(self.exchange(head + framed + LAST), wanted, method)

    def test_an_unclear_request_ends_the_connection(self):
        end = b"\r\n0\r\n\r\n"
        for rest, status in (
            (length(5) + CHUNKED + end, 400),
            (CHUNKED + length(5) + end, 400),
            (CHUNKED + CHUNKED + end, 400),
            (length(0) + length(5) + end, 400),
            (b"Content-Length: 0, 5\r\n" + end, 400),
            (b"Content-Length: +5\r\n" + end, 400),
            (b"Content-Length: 0x5\r\n" + end, 400),
            (b"Content-Length:\r\n" + end, 400),
            (b"Content-Length: 18446744073709551621\r\n" + end, 400),
            (b"Content-Length : 5\r\n" + end, 400),
            (b"Transfer-Encoding\t: chunked\r\n" + end, 400),
            (b"Transfer-Encoding: identity\r\n" + end, 400),
            (b"Transfer-Encoding: chunked, gzip\r\n" + end, 400),
            (b"Transfer-Encoding: gzip, chunked\r\n" + end, 501),
            (b"A: b\rContent-Length: 5\r\n" + end, 400),
            (b"A: \0\r\n\r\n", 400),
            (HOST + b"\r\n", 400),
            (b"Expect: more\r\n\r\n", 417),
            (b"A: %b\r\n\r\n" % (b"b" * 20_000), 431),
            (length(2 << 20) + b"\r\n", 413),
            (CHUNKED + b"\r\n200000\r\n", 413),
            (CHUNKED + b"\r\n1\r\nxyz0\r\n\r\n", 400),
            (CHUNKED + b"\r\n1\nx" + end, 400),
            (CHUNKED + b'\r\n1;a="\n"\r\nx' + end, 400),
            (CHUNKED + b"\r\n-1\r\nx" + end, 400),
            (CHUNKED + b"\r\n1;%b\r\nx" % (b"a" * 20_000) + end, 400),
            (CHUNKED + b"\r\n0\r\n" + b"A: b\r\n" * 5000 + b"\r\n", 400),
        ):
            self.assertEqual(self.exchange(PUT + rest + DELETE), [status], rest[:70])
        old = b"PUT /kv/new HTTP/1.0\r\nConnection: keep-alive\r\n" + HOST + CHUNKED + end
        self.assertEqual(self.exchange(old + DELETE), [400])
        self.assertIsNone(self.redis.call("GET", "new"))

    def test_an_irregular_head_is_served_but_nothing_after_it(self):
        for head in (b"GET /health HTTP/1.1\n\n", b"GET /health HTTP/1.1\r\nA: b\r\n c\r\n\r\n"):
            self.assertEqual(self.exchange(head + DELETE), [200], head)

    def test_chunks_may_have_extensions_and_trailers_and_arrive_bytewise(self):
        body = b'2;a=b\r\nab\r\n01 ; q="x;\\"y"\r\nc\r\n0;z\r\nKvorum-TTL-Ms: 9000\r\n\r\n'
        raw = self.raw()
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in b"\r\n" + PUT + CHUNKED + b"\r\n" + body + LAST:
            raw.sendall(bytes([byte]))
        self.assertEqual(statuses(until_closed(raw)), [204, 200])
        self.assertEqual(self.redis.pipeline([("GET", "new"), ("TTL", "new")]), [b"abc", -1])

    def test_a_cut_body_is_not_written(self):
        for rest in (length(5) + b"\r\nabc", CHUNKED + b"\r\n3\r\nabc\r\n"):
            raw = self.raw(PUT + rest)
            raw.shutdown(socket.SHUT_WR)
            self.assertEqual(until_closed(raw), b"")
        self.assertIsNone(self.redis.call("GET", "new"))

    def test_continue_is_only_sent_if_the_body_is_wanted(self):
        raw = self.raw(PUT + EXPECT + length(3) + b"\r\n")
        self.assertEqual(raw.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
        raw.sendall(b"abc" + LAST)
        self.assertEqual(statuses(until_closed(raw)), [204, 200])
        wrong = b"Authorization: Basic YTpi\r\n"
        self.assertEqual(self.exchange(PUT + wrong + EXPECT + length(3) + b"\r\n"), [401])
        self.assertEqual(self.exchange(PUT + EXPECT + length(2 << 20) + b"\r\n"), [413])

    def test_a_client_that_sends_before_it_reads_gets_the_refusal(self):
        self.assertEqual(Web(self.port).ask("/kv/new", "PUT", bytes(20 << 20)).status, 413)

    def test_replies_to_head_have_no_body(self):
        for rest in (b"/kv/kept HTTP/1.0\r\n" + HOST, b"/no HTTP/1.0\r\n", b"/ HTTP/1.1\r\nA\r\n"):
            head, body = until_closed(self.raw(b"HEAD " + rest + b"\r\n")).split(b"\r\n\r\n")
            self.assertRegex(head, rb"Content-Length: [1-9]")
            self.assertEqual(body, b"")

    def test_pipelined_requests_are_answered_in_order(self):
        pair = PUT + b"Content-Length: 3\r\n\r\n%03d" + b"GET /kv/new HTTP/1.1\r\n" + HOST + b"\r\n"
        received = until_closed(self.raw(b"".join(pair % i for i in range(20)) + LAST + DELETE))
        self.assertEqual(statuses(received), [204, 200] * 20 + [200])
        self.assertEqual(re.findall(rb"\r\n\r\n(\d+)", received), [b"%03d" % i for i in range(20)])

    def test_requests_before_the_end_of_input_are_answered(self):
        raw = self.raw(b"GET /health HTTP/1.1\r\n\r\n" * 50)
        raw.shutdown(socket.SHUT_WR)
        self.assertEqual(statuses(until_closed(raw)), [200] * 50)

    def test_http_1_0_stays_open_only_on_request_and_gets_no_chunks(self):
        get = b"GET /health HTTP/1.0\r\n"
        stays = get + b"Connection: Keep-Alive\r\n\r\n"
        received = until_closed(self.raw(stays + (get + b"\r\n") * 2))
        self.assertEqual(re.findall(rb"Connection: (\S+)", received), [b"keep-alive", b"close"])
        raw = self.raw(b"GET /watch/x HTTP/1.0\r\n" + HOST + b"\r\n")
        with raw.makefile("rb") as lines:
            self.assertNotIn(b"chunked", b"".join(iter(lines.readline, b"\r\n")))
            self.assertEqual(lines.readline(), b"retry: 500\n")

    def test_the_host_of_an_absolute_target_counts(self):
        for host, status in ((b"localhost", 200), (b"other.example", 403)):
            get = b"GET http://%b/kv/kept?db=0 HTTP/1.0\r\n" % host
            self.assertEqual(self.exchange(get + HOST + b"\r\n"), [status])


if __name__ == "__main__":
    unittest.main(warnings="ignore")
