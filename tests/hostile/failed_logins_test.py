#!/usr/bin/env python3
"""Password guessing."""

import contextlib
import select
import socket
import sys
import threading
import time
import unittest

from hostile import harness, unharmed

PASSWORD = "secret"
AT_ONCE = 10  # failures that are answered without delay; then one a second


def log_in(port, password, address):
    """The server's answer to a client that connects from this address."""
    server = ("127.0.0.1", port)
    with socket.create_connection(server, timeout=60, source_address=(address, 0)) as client:
        client.sendall(harness.encode("HELLO", "2", "AUTH", "default", password))
        return client.recv(1000)


def guess(port, address, count):
    for _ in range(count):
        assert log_in(port, "guess", address).startswith(b"-WRONGPASS")


class FailedLogins(unittest.TestCase):
    def overtake_a_guess(self, server):
        """Whether many logins from another address are answered while one guess waits."""
        with socket.create_connection(("127.0.0.1", server.port), 60, ("127.0.0.9", 0)) as guesser:
            guesser.sendall(harness.encode("AUTH", "guess"))
            for _ in range(2 * AT_ONCE):
                with server.client() as client:
                    client.call("AUTH", PASSWORD)
            waits = not select.select([guesser], [], [], 0)[0]
            self.assertIn(b"WRONGPASS", guesser.recv(1000))
            return waits

    def test_only_the_address_that_guesses_is_slowed_down(self):
        for threads in ("1", "3"):
            options = ("--requirepass", PASSWORD, "--io-threads", threads)
            with self.subTest(io_threads=threads), harness.running("kvorum", *options) as server:
                with unharmed(server, password=PASSWORD):
                    began = time.monotonic()
                    guess(server.port, "127.0.0.9", AT_ONCE + 2)
                    self.assertGreater(time.monotonic() - began, 1)
                    harness.wait_until(lambda: self.overtake_a_guess(server), "logins overtake")
                # A client that knows the password can still log in from that address.
                self.assertIn(b"server", log_in(server.port, PASSWORD, "127.0.0.9"))

    def test_others_get_their_turn_while_some_guess_without_waiting(self):
        with harness.running("kvorum", "--requirepass", PASSWORD) as server:
            guess(server.port, "127.0.0.1", AT_ONCE + 1)
            with contextlib.ExitStack() as stack:
                guessers = [stack.enter_context(server.client()) for _ in range(4)]
                ended = threading.Event()

                def go_on():
                    while not ended.wait(0.003):
                        for client in guessers:
                            client.send("AUTH", "guess")

                thread = threading.Thread(target=go_on)
                thread.start()
                try:
                    for _ in range(3):
                        self.assertIn(b"server", log_in(server.port, PASSWORD, "127.0.0.1"))
                finally:
                    ended.set()
                    thread.join()


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
