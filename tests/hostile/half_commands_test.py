#!/usr/bin/env python3
"""Many clients that send large commands and never finish them."""

import contextlib
import sys
import unittest

from tests.clients import harness
from tests.hostile.hostile import HELD_BY_LARGE_VALUES_SECONDS, MEMORY_BYTES, running, unharmed

MIB = 1 << 20
CLIENTS = 20


class HalfCommands(unittest.TestCase):
    def attack(self, start, *options):
        """`start(client)` sends something large. Most clients lose it, but not their connection."""
        limit = ("--server.max-pending-bytes", "40mb")
        with running(*limit, *options) as server, server.client() as client:
            with unharmed(server), contextlib.ExitStack() as stack:
                for _ in range(CLIENTS):
                    with contextlib.suppress(ConnectionError):
                        start(stack.enter_context(server.client()))

                def dropped():
                    return server.whole_log().count("loses its request")

                harness.wait_until(lambda: dropped() > CLIENTS // 2, "most requests are dropped")
                self.assertIn("server.max_pending_bytes", server.log())
                self.assertLess(dropped(), CLIENTS)
                self.assertIn(b"evicted_clients:0\r", client.call("INFO", "stats"))

    def test_half_of_a_command(self):
        def start(client):
            client.send_raw(b"*2\r\n$4\r\nECHO\r\n$20971520\r\n" + b"x" * (10 * MIB))

        self.attack(start)
        self.attack(start, "--io-threads", "3")

    def test_a_transaction_that_is_never_executed(self):
        def start(client):
            client.call("MULTI")
            for _ in range(2):
                client.call("SET", "k", b"x" * (5 * MIB))

        self.attack(start)
        self.attack(start, "--io-threads", "3")

    def test_by_default_the_cache_is_the_measure(self):
        with running() as server, contextlib.ExitStack() as stack:
            with unharmed(server, memory=2 * MEMORY_BYTES, held=HELD_BY_LARGE_VALUES_SECONDS):
                for _ in range(CLIENTS):
                    client = stack.enter_context(server.client())
                    with contextlib.suppress(ConnectionError):
                        client.send_raw(b"*2\r\n$4\r\nECHO\r\n$62914560\r\n" + b"x" * (25 * MIB))


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
