#!/usr/bin/env python3
"""Clients without the password."""

import concurrent.futures
import contextlib
import os
import socket
import sys
import time
import unittest

from tests.clients import harness
from tests.hostile.hostile import MEMORY_BYTES, running, unharmed

PASSWORD = "secret"


def answer_to(server, data):
    """Everything that the server sends until it closes the connection."""
    with socket.create_connection(("127.0.0.1", server.port), timeout=60) as stranger:
        stranger.sendall(data)
        said = b""
        with contextlib.suppress(ConnectionResetError):
            while part := stranger.recv(65536):
                said += part
        return said


def pour(port, others):
    """Sends without reading, and reconnects whenever it is disconnected. Ends when that has
    happened and the others have been served."""
    until = time.monotonic() + harness.sized(1, 3)
    ends = 0

    def enough():
        return ends > 0 and time.monotonic() > until and others.served()

    while not enough():
        with socket.create_connection(("127.0.0.1", port), timeout=60) as stranger:
            try:
                while not enough():
                    stranger.sendall(b"a\n" * 30_000)
            except ConnectionError:
                ends += 1


class Stranger(unittest.TestCase):
    def test_its_output_is_bounded_from_the_first_reply(self):
        with running("--requirepass", PASSWORD) as server:
            with unharmed(server, password=PASSWORD, memory=MEMORY_BYTES // 4) as others:
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    for flood in [pool.submit(pour, server.port, others) for _ in range(4)]:
                        flood.result()

    def test_a_flood_without_a_password_required(self):
        """Without a password, every client is accepted and may leave more output unread, but not
        without limit."""
        with running() as server:
            with unharmed(server, memory=2 * MEMORY_BYTES) as others:
                pour(server.port, others)

    def test_its_commands_are_small(self):
        with running("--requirepass", PASSWORD) as server:
            for data, error in (
                (b"*11\r\n", b"unauthenticated multibulk length"),
                (b"*2\r\n$16385\r\n", b"unauthenticated bulk length"),
                (b"x" * 70_000, b"too big inline request"),
                (b"*1\r\n!\r\n", b"expected '$', got '!'"),
                (b'"\r\n', b"unbalanced quotes in request"),
            ):
                error = b"-ERR Protocol error: " + error + b"\r\n"
                self.assertEqual(answer_to(server, data), error)

    def test_garbage_ends_the_connection(self):
        with running("--requirepass", PASSWORD) as server:
            with unharmed(server, password=PASSWORD):
                for _ in range(50):
                    answer_to(server, b"*" + os.urandom(200_000))


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
