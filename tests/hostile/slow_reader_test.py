#!/usr/bin/env python3
"""Clients that request a lot and read nothing."""

import contextlib
import socket
import sys
import unittest

from tests.clients import harness
from tests.hostile.hostile import running, unharmed

MIB = 1 << 20


def is_connected(client, client_id):
    return f"id={client_id} " in client.call("CLIENT", "LIST").decode()


def non_reader(server, *commands):
    """A client with a small receive buffer, and its id."""
    slow = server.client()
    slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client_id = slow.call("CLIENT", "ID")
    slow.send_raw(b"".join(harness.encode(*command) for command in commands))
    return slow, client_id


class SlowReader(unittest.TestCase):
    def test_a_client_that_pipelines_and_does_not_read(self):
        with running() as server, server.client() as client:
            client.call("SET", "large", b"x" * MIB)
            with unharmed(server), server.client() as slow:
                slow.send_raw(harness.encode("GET", "large") * 500)
                for _ in range(2000):
                    client.call("PING")

    def test_all_is_answered_once_it_reads(self):
        value = b"x" * MIB
        with running() as server, server.client() as client:
            client.call("SET", "large", value)
            with unharmed(server), server.client() as slow:
                slow.send_raw(harness.encode("GET", "large") * 300)
                for _ in range(300):
                    self.assertEqual(slow.reply(), value)

    def test_a_client_that_sends_much_before_it_reads(self):
        """Sends more than the sockets' buffers can hold. The client can't read before it has sent
        all."""
        with running() as server, server.client() as client:
            client.call("SET", "k", b"x" * 100)
            with unharmed(server), server.client() as eager:
                count = 800_000
                eager.socket.settimeout(120)  # for the whole of sendall
                eager.send_raw(harness.encode("GET", "k") * count)
                expected = (b"$100\r\n" + b"x" * 100 + b"\r\n") * 1000
                for _ in range(count // 1000):
                    self.assertEqual(eager.input.read(len(expected)), expected)

    def test_an_output_limit_is_kept_within_a_pipeline(self):
        for threads in ("1", "3"):
            with (
                self.subTest(io_threads=threads),
                running("--io-threads", threads) as server,
                server.client() as client,
            ):
                client.call("CONFIG", "SET", "client-output-buffer-limit", "normal 32mb 0 0")
                client.call("SET", "large", b"x" * (8 * MIB))
                with unharmed(server):
                    slow, client_id = non_reader(server, *[("GET", "large")] * 300)
                    with slow:
                        harness.wait_until(
                            lambda: not is_connected(client, client_id), "it is closed"
                        )

    def test_quit_leaves_all_limits_in_force(self):
        def limit(client, _):
            client.call("CONFIG", "SET", "client-output-buffer-limit", "normal 4mb 0 0")

        def kill(client, client_id):
            self.assertEqual(client.call("CLIENT", "KILL", "ID", client_id), 1)

        def timeout(client, _):
            client.call("CONFIG", "SET", "timeout", "1")

        for end in (limit, kill, timeout):
            with (
                self.subTest(end=end.__name__),
                running() as server,
                server.client() as client,
            ):
                client.call("CONFIG", "SET", "client-output-buffer-limit", "normal 16mb 0 0")
                client.call("SET", "large", b"x" * (8 * MIB))
                slow, client_id = non_reader(server, ("GET", "large"), ("QUIT",))
                with slow:
                    harness.wait_until(
                        lambda: b"cmd=quit" in client.call("CLIENT", "LIST"), "it has sent QUIT"
                    )
                    end(client, client_id)
                    harness.wait_until(lambda: not is_connected(client, client_id), "it is closed")

    def test_many_clients_that_do_not_read(self):
        with running() as server, server.client() as client:
            client.call("CONFIG", "SET", "maxmemory-clients", "50mb")
            client.call("SET", "large", b"x" * (3 * MIB))
            with unharmed(server), contextlib.ExitStack() as stack:
                for _ in range(100):
                    slow, _ = non_reader(server, *[("GET", "large")] * 10)
                    stack.enter_context(slow)
                for _ in range(100):
                    client.call("PING")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
