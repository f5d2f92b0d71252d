#!/usr/bin/env python3
"""TLS for the clients of one node: the protocol, misbehaving clients, options and real programs."""

import contextlib
import os
import random
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest

from tests.clients import certificates, harness

VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)
IOREDIS = """
const [port, ...files] = process.argv.slice(1);
const [ca, cert, key] = files.map((file) => require('fs').readFileSync(file));
const client = new (require('ioredis'))({host: '127.0.0.1', port, tls: {ca, cert, key}});
client.incrby('ioredis', 7).then(console.log).then(() => client.quit());
"""


def read_to_end(connection):
    parts = []
    with contextlib.suppress(ConnectionResetError):
        while part := connection.recv(65536):
            parts.append(part)
    return b"".join(parts)


class Records:
    """A client whose test decides when and how its records are sent."""

    def __init__(self, connection, context):
        self.socket = connection
        self.input, self.output = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.input, self.output, server_hostname="127.0.0.1")

    def complete(self, step):
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                if self.output.pending:
                    self.socket.sendall(self.output.read())
                if not self.input.write(self.socket.recv(65536)):
                    raise ConnectionError("closed without close_notify") from None

    def of(self, *command):
        self.complete(self.tls.do_handshake)
        self.tls.write(harness.encode(*command))
        return self.output.read()

    def begun(self, step):
        with contextlib.suppress(ssl.SSLWantReadError):
            step()
        return self.output.read()

    def read(self):
        return self.complete(self.tls.read)


class WithNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.ca = certificates.Authority(cls.folder, "ca")
        cls.own, cls.user = cls.ca.issue("server"), cls.ca.issue("user")
        cls.context = cls.ca.context(cls.user)
        cls.port = harness.free_port()
        flags = ["--tls-port", str(cls.port), *cls.ca.server_flags(cls.own)]
        cls.server = cls.enterClassContext(harness.running("kvorum", *flags))
        cls.plain = cls.enterClassContext(cls.server.client())

    def client(self, version=None):
        return self.enterContext(
            certificates.Client(self.port, self.ca.context(self.user, version))
        )

    def records(self, version=None):
        connection = self.enterContext(harness.Client(self.port, timeout=30)).socket
        return Records(connection, self.ca.context(self.user, version))

    def served_by(self, pair, version=None):
        return certificates.served_by(self.port, self.ca.context(pair, version))


class Connections(WithNode):
    def test_values_around_the_sizes_of_records_and_buffers(self):
        for version in VERSIONS:
            client = self.client(version)
            for size in (0, 16_374, 16_384, 49_152, 65_536, 131_072, 3_000_000):
                value = random.Random(size).randbytes(size)
                self.assertTrue(client.pipeline([("SET", "k", value), ("GET", "k")])[1] == value)

    def test_reads_between_writes_share_their_syncs(self):
        before = harness.syncs(self.plain)
        replies = self.client().pipeline([("INCR", "mixed"), ("GET", "mixed")] * 500)
        self.assertEqual(list(map(int, replies[1::2])), list(range(1, 501)))
        self.assertLessEqual(harness.syncs(self.plain) - before, 10)

    def test_replies_wait_for_a_late_reader_and_precede_the_close(self):
        client, value = self.client(), os.urandom(500_000)
        client.call("SET", "large", value)
        client.send_raw(harness.encode("GET", "large") * 40 + harness.encode("QUIT"))
        self.assertEqual(self.served_by(self.user), "server")
        self.assertTrue(all(client.reply() == value for _ in range(40)))
        self.assertEqual(client.input.read(), b"+OK\r\n")

    def test_input_behind_a_blocked_command_is_served_later(self):
        client = self.client()
        client.send_raw(harness.encode("BLPOP", "queue", 0) + harness.encode("PING") * 5000)
        self.plain.call("RPUSH", "queue", "x")
        self.assertEqual([client.reply() for _ in range(5001)][1:], ["PONG"] * 5000)

    def test_a_record_may_arrive_byte_by_byte(self):
        records = self.records(VERSIONS[0])
        for byte in records.of("PING"):
            records.socket.send(bytes([byte]))
            self.plain.call("PING")
        self.assertEqual(records.read(), b"+PONG\r\n")

    def test_a_reply_follows_the_end_of_the_tcp_stream(self):
        records = self.records()
        records.socket.sendall(records.of("SET", "k", "v"))
        records.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([records.read(), records.read()], [b"+OK\r\n", b""])

    def test_a_reply_follows_close_notify(self):
        records = self.records()
        records.socket.sendall(records.of("SET", "k", "v") + records.begun(records.tls.unwrap))
        records.input.write(read_to_end(records.socket))
        self.assertEqual(records.read(), b"+OK\r\n")

    def test_plain_text_is_told_to_use_tls(self):
        with harness.Client(self.port) as client:
            self.assertRaisesRegex(harness.ReplyError, "requires TLS", client.call, "PING")

    def test_an_altered_record_is_not_executed(self):
        for version in VERSIONS:
            records = self.records(version)
            data = bytearray(records.of("SET", "altered", "v"))
            data[-1] ^= 1
            records.socket.sendall(data)
            self.assertRaisesRegex(ssl.SSLError, "BAD_RECORD_MAC", records.read)
        self.assertIsNone(self.plain.call("GET", "altered"))

    def test_cut_handshakes_and_garbage_close_only_their_connection(self):
        bystander, chance = self.client(), random.Random(1)
        for number in range(60):
            records = self.records()
            data = records.begun(records.tls.do_handshake) if number % 3 else records.of("PING")
            garbage = chance.randbytes(number % 2 * 600)
            records.socket.sendall(data[: chance.randrange(len(data))] + garbage)
            with contextlib.suppress(OSError):
                records.socket.shutdown(socket.SHUT_WR)
            read_to_end(records.socket)
            self.assertEqual(bystander.call("PING"), "PONG")


class Options(WithNode):
    def set(self, *pairs):
        before = [word for name in pairs[::2] for word in self.plain.call("CONFIG", "GET", name)]
        self.plain.call("CONFIG", "SET", *pairs)
        self.addCleanup(self.plain.call, "CONFIG", "SET", *before)

    def logged(self, text):
        harness.wait_until(lambda: text in self.server.log(), f"the log says {text}", pause=0.02)

    def test_which_client_certificates_are_accepted(self):
        other = certificates.Authority(self.folder, "other")
        pairs = [self.user, None, self.ca.issue("expired", days=0), other.issue("stranger")]
        for mode, accepted in (("no", pairs), ("optional", pairs[:2]), ("yes", pairs[:1])):
            self.set("tls-auth-clients", mode)
            for version in VERSIONS:
                self.assertEqual([p for p in pairs if self.served_by(p, version)], accepted, mode)
        self.set("tls-ca-cert-file", other.cert)
        self.assertEqual([pair for pair in pairs if self.served_by(pair)], pairs[3:])

    def test_versions_can_be_restricted(self):
        for name, version in zip(("TLSv1.2", "TLSv1.3"), VERSIONS):
            self.set("tls-protocols", name)
            self.assertEqual([v for v in VERSIONS if self.served_by(self.user, v)], [version])

    def test_wrong_settings_change_nothing(self):
        for name, value, why in (
            ("tls-key-file", self.user.key, "must belong to"),
            ("tls-cert-file", self.folder, "not a regular file"),
            ("tls-cert-file", "", "needs a certificate"),
            ("tls-ca-cert-file", self.user.key, "can't load the authorities"),
            ("tls-protocols", "TLSv1.1", "or both"),
        ):
            self.assertRaisesRegex(harness.ReplyError, why, self.set, name, value)
        self.assertEqual(self.served_by(self.user), "server")

    def test_certificates_are_replaced_while_connections_stay(self):
        client = self.client()
        second, third = self.ca.issue("second"), self.ca.issue("third", days=10)
        self.set("tls-cert-file", second.cert, "tls-key-file", second.key)
        shutil.copy(third.cert, second.cert)
        self.logged("keeps its old certificates")
        self.assertEqual(self.served_by(self.user), "second")
        self.assertNotIn("expires", self.server.log())
        shutil.copy(third.key, second.key)
        self.logged("(clients) expires within 10 day")
        self.assertEqual(self.served_by(self.user), "third")
        self.assertEqual(client.call("PING"), "PONG")


class Programs(WithNode):
    def output(self, program, *arguments):
        harness.require_program(program)
        command = [program, "-p", str(self.port), *self.ca.client_flags(self.user), *arguments]
        return subprocess.check_output(command, text=True, timeout=60)

    def test_redis_cli_and_redis_benchmark(self):
        self.output("redis-benchmark", "-q", "-n", "500", "-c", "10", "INCR", "counter")
        self.assertEqual(self.output("redis-cli", "GET", "counter"), "500\n")

    def test_redis_py(self):
        import redis

        files = {"ssl_certfile": self.user.cert, "ssl_keyfile": self.user.key}
        with redis.Redis(
            "127.0.0.1", self.port, ssl=True, ssl_ca_certs=self.ca.cert, **files
        ) as client:
            self.assertEqual(client.pipeline().set("py", "v").get("py").execute(), [True, b"v"])

    def test_ioredis(self):
        harness.require_program("node")
        modules = os.environ.get("KVORUM_NODE_MODULES", harness.ROOT / "build/clients/node_modules")
        command = ["node", "-e", IOREDIS, str(self.port), self.ca.cert, *self.user]
        environment = {**os.environ, "NODE_PATH": str(modules)}
        self.assertEqual(subprocess.check_output(command, env=environment, timeout=60), b"7\n")


if __name__ == "__main__":
    unittest.main()
