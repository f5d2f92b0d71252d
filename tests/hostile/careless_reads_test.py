#!/usr/bin/env python3
"""Expensive reads: replies of gigabytes, names with colliding hashes, keys next to large values."""

import random
import struct
import sys
import threading
import unittest

from tests.clients import harness
from tests.hostile.hostile import HELD_BY_LARGE_VALUES_SECONDS, running, unharmed

MIB = 1 << 20
FACTOR = 0xC6A4A7935BD1E995  # of the string hash in the standard library
INVERSE = pow(FACTOR, -1, 1 << 64)


def colliding_names(bits):
    """2 ** bits names with the same value of that hash, whatever its seed is."""

    def word(number):
        number = number * INVERSE % (1 << 64)
        number ^= number >> 47
        return struct.pack("<Q", number * INVERSE % (1 << 64))

    chance = random.Random(1)
    names = [b""]
    for _ in range(bits):
        a, b = chance.getrandbits(64), chance.getrandbits(64)
        either, other = word(a) + word(b), word(a ^ 1 << 63) + word(b ^ 1 << 63)
        names = [name + part for name in names for part in (either, other)]
    return names


class CarelessReads(unittest.TestCase):
    def test_replies_that_are_too_long_are_errors(self):
        with running() as server, server.client() as client:
            client.call("SET", "large", b"x" * 8 * MIB)
            client.socket.settimeout(60)
            with unharmed(server, memory=700 * MIB, held=HELD_BY_LARGE_VALUES_SECONDS):
                replies = client.pipeline([("MULTI",), *[("GET", "large")] * 400, ("EXEC",)])[-1]
                self.assertEqual(len(replies[0]), 8 * MIB)
                self.assertIn("server.max_pending_bytes", str(replies[-1]))
                client.send("MGET", *["large"] * 1000)
                self.assertIn("server.max_pending_bytes", str(client.reply()))

    def test_names_that_are_made_to_collide_cost_what_others_do(self):
        names = colliding_names(14)
        with running() as server, server.client() as client:
            with unharmed(server):
                written = [word for name in names for word in (name, "1")]
                commands = [("MULTI",), ("DEL", *names), ("MSET", *written), ("EXEC",)]
                self.assertEqual(client.pipeline(commands)[-1], [0, "OK"])
                client.call("HELLO", "3")
                client.call("CLIENT", "TRACKING", "ON")
                client.call("MGET", *names)
                client.pipeline([("PUBLISH", name, "x") for name in names[:1000]])

    def test_a_large_value_that_is_overwritten_holds_up_nobody(self):
        ended = threading.Event()
        with running() as server, server.client() as client:
            client.call("MSET", "large", b"x" * MIB, "small", "1")

            def overwrite():
                with server.client() as other:
                    # Each version takes room in the cache, however slow the other client is.
                    for _ in range(100):
                        if ended.wait(0.1):
                            break
                        other.call("SET", "large", b"y" * MIB)

            thread = threading.Thread(target=overwrite)
            thread.start()
            try:
                with unharmed(server):
                    for _ in range(harness.sized(500, 5000)):
                        client.call("GET", "small")
                        client.call("EXPIRE", "small", "1000")
                        if not thread.is_alive():
                            break
            finally:
                ended.set()
                thread.join()


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
