#!/usr/bin/env python3
"""`unharmed` fails if a server keeps other clients waiting."""

import unittest

from tests.clients import harness
from tests.hostile.hostile import HELD_SECONDS, unharmed


class Bystanders(unittest.TestCase):
    def test_they_notice_a_server_that_sleeps(self):
        with harness.running("kvorum") as server:
            with self.assertRaisesRegex(AssertionError, "PING waited"), unharmed(server) as others:
                server.pause()
                try:
                    self.wait_held(others)
                finally:
                    server.resume()

    def test_they_notice_a_server_that_computes_for_another_client(self):
        harness.require_program("redis-server")
        options = ("--busy-reply-threshold", "600000")
        with harness.running("redis", *options) as server, server.client() as client:
            with self.assertRaisesRegex(AssertionError, "not answered"), unharmed(server) as others:
                client.send("EVAL", "while true do end", 0)
                try:
                    self.wait_held(others)
                finally:
                    server.kill()
                    server.ended = True

    def wait_held(self, others):
        (bystander,) = others.bystanders
        harness.wait_until(lambda: bystander.held > HELD_SECONDS, "the wait is counted")


if __name__ == "__main__":
    unittest.main(verbosity=2)
