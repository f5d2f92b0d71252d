#!/usr/bin/python3
"""The JSON gateway as an HTTP server: framing, limits, browsers, slow readers, probes and stops."""

import http.client
import json
import socket
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.disk_full_test import ARGUMENTS
from tests.cluster.nodes import STEADY
from tests.etcd import client as etcd
from tests.etcd import logins_test, servers
from tests.etcd.json_client import JsonClient, b64, chunk
from tests.etcd.sizes_test import MIB, VALUE, peak_bytes

PUT = json.dumps({"key": b64(b"k"), "value": b64(b"v")}).encode()
WATCH = json.dumps({"create_request": {"key": b64(b"k"), "range_end": b64(b"l")}}).encode()
LIST = json.dumps({"key": b64(b"k"), "range_end": b64(b"l")}).encode()
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n"


def request(path, body=b"", headers="", version="1.1", method="POST"):
    head = f"{method} {path} HTTP/{version}\r\nContent-Length: {len(body)}\r\n{headers}\r\n"
    return head.encode() + body


class Raw:
    """A connection that sends exactly the given bytes."""

    def __init__(self, node, data=b""):
        self.socket = socket.create_connection(("127.0.0.1", node.etcd_port), harness.REPLY_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")
        self.send = self.socket.sendall
        self.send(data)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def makefile(self, _):
        """For HTTPResponse, which must not close what the next response needs."""
        shared = self.file

        class View:
            def __getattr__(self, name):
                return (lambda: None) if name in ("close", "flush") else getattr(shared, name)

        return View()

    def response(self):
        response = http.client.HTTPResponse(self)
        response.begin()
        return response

    def reply(self):
        response = self.response()
        return response.status, response.read()

    def has_ended(self):
        return self.file.read(1) == b""


def get(node, path):
    with Raw(node, request(path, method="GET")) as connection:
        status, body = connection.reply()
    return status, body.decode()


def curl(body, *options):
    """Returns the version of HTTP, the status and the body."""
    harness.require_program("curl")
    command = ["curl", "-q", "-sS", "--noproxy", "*", "--data-binary", "@-", *options]
    command += ["-w", " %{http_version} %{http_code}"]
    output = subprocess.check_output(command, input=body, timeout=4 * harness.REPLY_SECONDS)
    reply, version, status = output.rsplit(b" ", 2)
    return version.decode(), int(status), reply


class Case(unittest.TestCase):
    def start(self, *arguments):
        self.server = self.enterContext(servers.one_node(*arguments))
        self.etcd = self.enterContext(servers.connect(self.server))

    def raw(self, data=b""):
        return self.enterContext(Raw(self.server, data))

    def assert_error(self, reply, status, code, words=""):
        error = json.loads(reply[1])
        self.assertEqual((reply[0], error["code"]), (status, code), reply)
        self.assertIn(words, error["message"])

    def curl(self, path, body, *options):
        """Over HTTP/2. Returns the status and the body."""
        url = servers.url(self.server) + path
        version, status, reply = curl(body, "--http2-prior-knowledge", *options, url)
        self.assertEqual(version, "2")
        return status, reply


class Http1(Case):
    def setUp(self):
        self.start()

    def test_pipelined_requests_are_answered_in_order(self):
        """There are more of them than the server reads ahead."""
        unknown = request("/v3/nothing", PUT) + b"\r\n"
        padding = f"X-Padding: {'x' * 1000}\r\n"
        connection = self.raw((request("/v3/kv/put", PUT, padding) + unknown) * 100)
        for revision in range(2, 102):
            self.assertEqual(json.loads(connection.reply()[1])["header"]["revision"], str(revision))
            self.assertEqual(connection.reply()[0], 404)

    def test_a_request_may_arrive_byte_by_byte_in_chunks(self):
        connection = self.raw()
        data = b"POST /v3/kv/put?x HTTP/1.1\r\n" + CHUNKED + chunk(PUT[:9]) + chunk(PUT[9:])
        for byte in data:
            connection.send(bytes([byte]))
        self.assertEqual(self.etcd.contents(), {})
        connection.send(chunk(b""))
        self.assertEqual(connection.reply()[0], 200)
        self.assertEqual(self.etcd.contents(), {b"k": b"v"})

    def test_a_client_that_expects_100_continue_gets_it_or_the_error(self):
        head = "POST /v3/kv/put HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: {}\r\n\r\n"
        connection = self.raw(head.format(len(PUT)).encode())
        self.assertEqual(connection.file.read(25), b"HTTP/1.1 100 Continue\r\n\r\n")
        connection.send(PUT)
        self.assertEqual(connection.reply()[0], 200)
        connection.send(head.format(1 << 40).encode())
        self.assertEqual(connection.file.peek(12)[:12], b"HTTP/1.1 429")
        self.assert_error(connection.reply(), 429, etcd.RESOURCE_EXHAUSTED)
        self.assertTrue(connection.has_ended())

    def test_http_1_0_gets_no_chunks(self):
        connection = self.raw(request("/v3/kv/put", PUT, "Connection: keep-alive\r\n", "1.0"))
        self.assertEqual(connection.reply()[0], 200)
        connection.send(request("/v3/lease/keepalive", b'{"ID":1}', version="1.0"))
        head, body = connection.file.read().split(b"\r\n\r\n")
        self.assertTrue(head.startswith(b"HTTP/1.0 200 "))
        self.assertEqual(json.loads(body)["result"]["ID"], "1")

    def test_a_client_that_ends_its_side_gets_its_replies(self):
        connection = self.raw(request("/v3/kv/put", PUT) * 2)
        connection.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([connection.reply()[0] for _ in range(2)], [200, 200])
        self.assertTrue(connection.has_ended())

    def test_malformed_http_is_refused_and_changes_nothing(self):
        put = b"POST /v3/kv/put HTTP/1.1\r\n"
        for status, data in [
            (400, b"\x16\3\1 no TLS\r\n\r\n"),
            (400, put + b"Content-Length: 5\r\n" + CHUNKED),
            (400, put + CHUNKED + chunk(PUT) + b"x\r\n"),
            (431, put + b"X: " + b"x" * 20_000),
            (431, put + b"".join(b"X%d: x\r\n" % n for n in range(1000)) + CHUNKED),
            (429, put + CHUNKED + chunk(PUT + b" " * 5 * MIB)),
        ]:
            with self.subTest(data=data[:60]):
                connection = self.raw(data)
                self.assertEqual(connection.reply()[0], status)
                self.assertTrue(connection.has_ended())
        self.assertEqual(self.etcd.contents(), {})

    def test_wrong_methods_name_the_right_one(self):
        connection = self.raw(request("/v3/kv/put", PUT, method="GET") + request("/health"))
        for allowed in ("POST", "GET"):
            response = connection.response()
            self.assertEqual((response.status, response.headers["Allow"]), (405, allowed))
            response.read()
        connection.send(request("/health", method="HEAD", headers="Connection: close\r\n"))
        self.assertTrue(connection.file.read().endswith(b"\r\n\r\n"))


class Json(Case):
    def setUp(self):
        self.start()

    def post(self, path, body, headers=""):
        return self.raw(request(path, body, headers)).reply()

    def test_bad_json_gets_a_clear_error(self):
        nested = b'{"success":[{"request_txn":' * 100_000
        for words, body in [
            ("not valid JSON at byte 4", b"{} {}"),
            ("not valid JSON at byte 3", b"{}\0more"),
            ("key must be a string in base64", b'{"compare":[{"key":"YWJjZ==="}]}'),
            ("not valid JSON", b'{"x":' + b"[" * MIB),
            ("the request must be an object", b"[]"),
            ("success must be a list", b'{"success":{}}'),
            ("key must be a string in base64", b'{"compare":[{"key":"?"}]}'),
            ("one of EQUAL, GREATER", b'{"compare":[{"result":"SAME"}]}'),
            ("version must be a 64-bit integer", b'{"compare":[{"version":1e17}]}'),
            ("too many operations", nested),
        ]:
            self.assert_error(self.post("/v3/kv/txn", body), 400, etcd.INVALID_ARGUMENT, words)

    def test_spellings_of_etcd_3_6_are_accepted(self):
        self.assertEqual(self.post("/v3/lease/grant", b'{"TTL":6e1,"ID":1e14}')[0], 200)
        self.assertEqual(self.etcd.time_to_live(10**14).grantedTTL, 60)
        self.assertEqual(self.post("/v3/kv/put", b'{"key":"YQ","value":"-_8"}')[0], 200)
        self.assertEqual(self.etcd.contents(), {b"a": b"\xfb\xff"})

    def test_calls_that_are_not_served_name_the_alternative(self):
        self.assert_error(self.post("/v3/auth/user/add", b"{}"), 501, etcd.UNIMPLEMENTED, "ACL")
        reply = self.post("/v3/maintenance/snapshot", b"")
        self.assert_error(reply, 501, etcd.UNIMPLEMENTED, "backup")

    def test_a_stream_ends_with_its_error(self):
        for tail in (b"x", b"{]}", b'{"create_request":'):
            connection = self.raw(b"POST /v3/watch HTTP/1.1\r\n" + CHUNKED + chunk(WATCH))
            response = connection.response()
            self.assertTrue(json.loads(response.readline())["result"]["created"])
            connection.send(chunk(tail) + chunk(b""))
            error = json.loads(response.read())["error"]
            self.assertEqual((error["grpc_code"], error["http_code"]), (etcd.INVALID_ARGUMENT, 400))
        self.assertEqual(self.post("/v3/watch", b'{"x":"' + b"x" * 5 * MIB)[0], 429)

    def test_each_message_of_a_watch_is_one_chunk(self):
        connection = self.raw(request("/v3/watch", WATCH))
        connection.response()
        for value in (b"", b"small", VALUE):
            size = int(connection.file.readline(), 16)
            self.assertIn("result", json.loads(connection.file.read(size + 2)))
            self.etcd.put(b"k", value)
        size = int(connection.file.readline(), 16)
        event = json.loads(connection.file.read(size))["result"]["events"][0]
        self.assertEqual(event["kv"]["value"], b64(VALUE))

    def test_a_stream_takes_more_requests_than_it_runs_at_once(self):
        body = b"".join(b'{"ID":%d}' % number for number in range(1, 5001))
        for status, lines in (
            self.post("/v3/lease/keepalive", body),
            self.curl("/v3/lease/keepalive", body),
        ):
            ids = [int(json.loads(line)["result"]["ID"]) for line in lines.splitlines()]
            self.assertEqual((status, ids), (200, list(range(1, 5001))))

    def test_web_pages_can_neither_write_nor_read(self):
        for headers in (
            "Origin: https://site.example\r\n",
            "Origin: null\r\n",
            "Host: site.example:2379\r\nOrigin: http://site.example:2379\r\n",
            "Sec-Fetch-Site: same-origin\r\n",
        ):
            for path, body in (("kv/put", PUT), ("kv/range", LIST), ("watch", WATCH)):
                self.assertEqual(self.post(f"/v3/{path}", body, headers)[0], 403)
        self.assertEqual(self.curl("/v3/kv/put", PUT, "-H", "Origin: null")[0], 403)
        self.assertEqual(self.etcd.contents(), {})
        self.assertEqual(self.post("/v3/kv/put", PUT, "Host: etcd.example\r\n")[0], 200)

    def test_a_reply_before_the_end_of_the_request_reaches_curl(self):
        for body in (PUT, bytes(MIB)) * 10:
            self.assertEqual(self.curl("/v3/kv/put", body, "-H", "Origin: null")[0], 403)

    def test_http_2_has_the_same_calls_and_limits(self):
        put = json.dumps({"key": b64(b"k"), "value": b64(VALUE)}).encode()
        self.assertEqual(self.curl("/v3/kv/put", put)[0], 200)
        self.assertEqual(self.curl("/v3/kv/range", LIST), self.post("/v3/kv/range", LIST))
        self.assert_error(self.curl("/v3/kv/put", b"{}"), 400, etcd.INVALID_ARGUMENT, "key")
        self.assertEqual(self.curl("/livez", b"", "-X", "GET"), (200, b"ok\n"))


class Node(Case):
    def test_lists_and_a_stalled_watcher_take_little_memory(self):
        """Each is several times as large as the memory for clients."""
        self.start("--server.max-pending-bytes", "32MiB", *ARGUMENTS)
        keys = [b"k%04d" % number for number in range(harness.sized(100, 1024))]
        watch = self.raw(request("/v3/watch", WATCH)).response()
        self.assertTrue(json.loads(watch.readline())["result"]["created"])
        events = []

        def read_events():
            """Also between the long steps, because a client may read nothing only for 75 s."""
            events.extend(e["kv"]["key"] for e in json.loads(watch.readline())["result"]["events"])

        for key in keys:
            self.etcd.put(key, VALUE)
        read_events()
        before = peak_bytes(self.server)
        stalled = self.raw(request("/v3/kv/range", LIST))
        listed = self.curl("/v3/kv/range", LIST)
        read_events()
        self.assertTrue(stalled.reply() == listed)
        self.assertLess(peak_bytes(self.server) - before, 64 * MIB)
        kvs, value = json.loads(listed[1])["kvs"], b64(VALUE)
        self.assertEqual([kv["key"] for kv in kvs], [b64(key) for key in keys])
        self.assertTrue(all(kv["value"] == value for kv in kvs))
        while len(events) < len(keys):
            read_events()
        self.assertEqual(events, [b64(key) for key in keys])

    def test_a_stop_ends_watches_and_answers_what_has_begun(self):
        self.start()
        put = request("/v3/kv/put", PUT)
        begun, idle = self.raw(put[:-1]), self.raw(put)
        self.assertEqual(idle.reply()[0], 200)
        watch = self.raw(request("/v3/watch", WATCH)).response()
        watch.readline()
        self.server.process.terminate()
        self.assertEqual(json.loads(watch.read())["error"]["grpc_code"], etcd.UNAVAILABLE)
        self.assertTrue(idle.has_ended())
        begun.send(PUT[-1:])
        response = begun.response()
        self.assertEqual((response.status, response.headers["Connection"]), (200, "close"))
        self.assertEqual(self.server.process.wait(harness.START_SECONDS), 0)

    def test_probes_need_no_login_but_calls_do(self):
        self.start()
        with self.server.client() as redis:
            redis.call("CONFIG", "SET", "requirepass", "secret")
        reply = self.raw(request("/v3/kv/range", LIST)).reply()
        self.assert_error(reply, 400, etcd.INVALID_ARGUMENT, "user name is empty")
        version = json.loads(get(self.server, "/version")[1])
        self.assertRegex(version["etcdserver"], r"^3\.6\.\d+$")
        self.assertEqual(version["etcdcluster"], "3.6.0")
        self.assertEqual(get(self.server, "/health"), (200, '{"health":"true","reason":""}'))
        for path in ("/livez", "/readyz", "/readyz/linearizable_read", "/readyz?exclude=unknown"):
            self.assertEqual(get(self.server, path), (200, "ok\n"))
        self.assertEqual(get(self.server, "/livez?verbose"), (200, "[+]serializable_read ok\nok\n"))
        self.assertEqual(get(self.server, "/livez/linearizable_read")[0], 404)

    def test_a_token_logs_in_with_its_user_s_permissions(self):
        self.start()
        client = self.enterContext(JsonClient(self.server.etcd_port))
        self.assertFalse(client.call("AuthStatus").enabled)
        with self.server.client() as redis:
            redis.call("ACL", "SETUSER", "app", "on", ">pw", "~k*", "+@read", "+@write")
            redis.call("CONFIG", "SET", "requirepass", "secret")
        self.assertTrue(client.call("AuthStatus").enabled)
        token = client.log_in("app", "pw")
        for name in ("Authorization", "Grpc-Metadata-token"):
            client.metadata = [(name, token)]
            with client.watch() as watch:
                watch.create(b"k")
                self.assertFalse(watch.receive().canceled)
                client.put(b"k", name.encode())
                self.assertEqual(watch.events(1)[0].kv.value, name.encode())
            self.assertEqual(client.outcome("Put", key=b"other").code, etcd.PERMISSION_DENIED)
        client.metadata = [("Authorization", "wrong")]
        self.assertEqual(client.outcome("Range", key=b"k").code, etcd.UNAUTHENTICATED)

    def test_a_certificate_logs_in_with_either_version_of_http(self):
        flags = ["--etcd.auth_clients", "optional", "--tls.auth_clients_user", "cn"]
        logins_test.Tls.start(self, *flags)
        self.redis.call("ACL", "SETUSER", "anna", "on", "~*", "+@all")
        self.redis.call("CONFIG", "SET", "requirepass", "secret")
        anna, url = self.ca.issue("anna"), f"https://127.0.0.1:{self.server.etcd_port}"
        for version in ("1.1", "2"):
            trusting = [f"--http{version}", "--cacert", self.ca.cert, url + "/v3/kv/put"]
            self.assertEqual(curl(PUT, *trusting)[:2], (version, 400))
            own = ["--cert", anna.cert, "--key", anna.key]
            self.assertEqual(curl(PUT, *own, *trusting)[:2], (version, 200))

    def test_a_member_without_a_leader_is_alive_but_not_ready(self):
        cluster = self.enterContext(servers.Cluster(3, STEADY, proxied=False))
        servers.wait_serving(*cluster.nodes)
        self.server = node = cluster.follower()
        harness.wait_for_value(lambda: get(node, "/readyz"), (200, "ok\n"))
        for other in cluster.nodes:
            if other is not node:
                other.kill()
        no_leader = (503, '{"health":"false","reason":"RAFT NO LEADER"}')
        harness.wait_for_value(lambda: get(node, "/health"), no_leader)
        status, report = get(node, "/readyz")
        self.assertEqual(status, 503)
        self.assertIn("[+]serializable_read ok\n[-]linearizable_read failed: ", report)
        for path in ("/livez", "/health?serializable=true", "/readyz?exclude=linearizable_read"):
            self.assertEqual(get(node, path)[0], 200, path)
        for name in ("hasleader", "Grpc-Metadata-hasleader"):
            client = self.enterContext(JsonClient(node.etcd_port, metadata=[(name, "true")]))
            harness.wait_for_value(
                lambda: getattr(client.outcome("Range", key=b"k", serializable=True), "args", None),
                (etcd.UNAVAILABLE, "etcdserver: no leader"),
            )


if __name__ == "__main__":
    unittest.main()
