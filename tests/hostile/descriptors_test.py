#!/usr/bin/env python3
"""More connections than the system allows the server to have."""

import contextlib
import ctypes
import resource
import socket
import sys
import unittest

from tests.clients import harness
from tests.hostile.hostile import unharmed

FILES = 1024
PR_CAPBSET_DROP = 24
CAP_SYS_RESOURCE = 24


@contextlib.contextmanager
def few_files():
    """Lowers the limit for processes started meanwhile, so that even root's can't raise it."""
    before = harness.die_with_parent

    def start():
        before()
        ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, CAP_SYS_RESOURCE, 0, 0, 0)
        resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))

    harness.die_with_parent = start
    try:
        yield
    finally:
        harness.die_with_parent = before


def connect_all(server, count, stack):
    """Returns the accepted connections, and what the others were told."""
    strangers = [
        stack.enter_context(socket.create_connection(("127.0.0.1", server.port), timeout=60))
        for _ in range(count)
    ]
    refusals = []
    for stranger in strangers:
        stranger.sendall(b"PING\r\n")
        with contextlib.suppress(ConnectionResetError):
            refusals.append(stranger.recv(100))
    return [each for each in refusals if not each.startswith(b"-NOAUTH")]


class Descriptors(unittest.TestCase):
    def test_strangers_leave_enough_for_the_log(self):
        # The test needs the same number of descriptors itself.
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 4096), most))
        options = ("--requirepass", "secret", "--storage.wal-segment-bytes", "1mb")
        with few_files(), harness.running("kvorum", *options) as server, server.client() as client:
            self.assertIn("maxclients has been reduced from 10000", server.log())
            client.call("AUTH", "secret")
            _, room = client.call("CONFIG", "GET", "maxclients")
            self.assertLess(int(room), FILES - 100)
            with unharmed(server, password="secret"), contextlib.ExitStack() as stack:
                refusals = connect_all(server, 1100, stack)
                self.assertGreater(len(refusals), 100)
                self.assertEqual(set(refusals), {b"-ERR max number of clients reached\r\n"})
                for _ in range(10):
                    self.assertEqual(client.call("SET", "k", b"x" * 500_000), "OK")
            with self.assertRaisesRegex(harness.ReplyError, f"try with {int(room)}"):
                client.call("CONFIG", "SET", "maxclients", "5000")

    def test_the_limit_is_raised_where_that_is_allowed(self):
        soft, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (256, most))
        try:
            with harness.running("kvorum", "--max-clients", "1000") as server:
                with server.client() as client:
                    _, room = client.call("CONFIG", "GET", "maxclients")
                    self.assertEqual(room, b"1000")
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft, most))


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
