#!/usr/bin/env python3
"""Password guessing."""

import contextlib
import socket
import sys
import threading
import time
import unittest

from tests.clients import harness
from tests.hostile.hostile import unharmed

PASSWORD = "secret"
AT_ONCE = 10  # failures that are answered without delay; then one a second


def log_in(port, password, address):
    """The server's answer to a client that connects from this address."""
    server = ("127.0.0.1", port)
    with socket.create_connection(server, timeout=60, source_address=(address, 0)) as client:
        client.sendall(harness.encode("HELLO", "2", "AUTH", "default", password))
        return client.recv(1000)


def guess(port, address, count):
    """The guesses differ, because one repeated password never delays the right one."""
    for number in range(count):
        assert log_in(port, f"guess {number}", address).startswith(b"-WRONGPASS")


class FailedLogins(unittest.TestCase):
    def overtake_guesses(self, server):
        """Logins that took turns with the guesses would let one guess pass for each login."""
        logins = 3 * AT_ONCE
        with socket.create_connection(("127.0.0.1", server.port), 60, ("127.0.0.9", 0)) as guesser:
            guesser.sendall(b"".join(harness.encode("AUTH", f"next {i}") for i in range(logins)))
            for _ in range(logins):
                self.assertIn(b"server", log_in(server.port, PASSWORD, "127.0.0.1"))
            self.assertIn(guesser.recv(65536).count(b"WRONGPASS"), range(1, logins // 2))

    def test_only_the_address_that_guesses_is_slowed_down(self):
        for threads in ("1", "3"):
            options = ("--requirepass", PASSWORD, "--io-threads", threads)
            with self.subTest(io_threads=threads), harness.running("kvorum", *options) as server:
                with unharmed(server, password=PASSWORD):
                    began = time.monotonic()
                    guess(server.port, "127.0.0.9", AT_ONCE + 2)
                    self.assertGreater(time.monotonic() - began, 1)
                    self.overtake_guesses(server)
                # A client that knows the password can still log in from that address.
                self.assertIn(b"server", log_in(server.port, PASSWORD, "127.0.0.9"))

    def test_others_get_their_turn_while_some_guess_without_waiting(self):
        with harness.running("kvorum", "--requirepass", PASSWORD) as server:
            guess(server.port, "127.0.0.1", AT_ONCE + 1)
            with contextlib.ExitStack() as stack:
                count = harness.sized(2, 4)
                guessers = [stack.enter_context(server.client()) for _ in range(count)]
                ended = threading.Event()

                def go_on():
                    while not ended.wait(0.003):
                        for client in guessers:
                            client.send("AUTH", f"guess {time.monotonic_ns()}")

                thread = threading.Thread(target=go_on)
                thread.start()
                try:
                    for _ in range(2):
                        self.assertIn(b"server", log_in(server.port, PASSWORD, "127.0.0.1"))
                finally:
                    ended.set()
                    thread.join()


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
