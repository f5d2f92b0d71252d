#!/usr/bin/env python3
"""Clients with very many subscriptions, and patterns that are slow to match."""

import sys
import threading
import time
import unittest

from tests.clients import harness
from tests.hostile.hostile import running, unharmed

PART = 5000


def subscribe(client, command, names):
    """Subscribes in several parts and returns the error replies."""
    refused = []
    for begin in range(0, len(names), PART):
        part = names[begin : begin + PART]
        client.send(command, *part)
        first = client.read()
        if isinstance(first, harness.ReplyError):
            refused.append(str(first))
            continue
        for _ in part[1:]:
            client.read()
    return refused


def read_slowly(client, stop):
    client.socket.settimeout(0.1)
    while not stop.is_set():
        try:
            client.socket.recv(1 << 18)
        except TimeoutError:
            pass
        time.sleep(0.01)


def for_a_while(others):
    """Lasts until the others have been served, and for a minimum time."""
    end = time.monotonic() + harness.sized(1, 4)
    while time.monotonic() < end or not others.served():
        yield


class Subscriptions(unittest.TestCase):
    def test_many_watches_on_a_slow_connection(self):
        count = 50_000
        with running() as server, server.client() as writer:
            watcher = harness.Client(server.port, timeout=60)
            subscribe(watcher, "SUBSCRIBE", [f"__watch__:key:{i}" for i in range(count)])
            stop = threading.Event()
            reader = threading.Thread(target=read_slowly, args=(watcher, stop))
            reader.start()
            try:
                # The written data fill the engine's cache.
                with unharmed(server, memory=512 << 20) as others:
                    done = 0
                    for _ in for_a_while(others):
                        keys = [f"key:{(done + i) % count}" for i in range(40)]
                        writer.pipeline([("SET", key, "x" * 3000) for key in keys])
                        done += len(keys)
            finally:
                stop.set()
                reader.join()
                watcher.close()

    def test_a_long_pattern_and_a_long_channel(self):
        part = "a" * 300_000
        with running() as server, server.client() as client:
            subscriber = harness.Client(server.port, timeout=60)
            with unharmed(server) as others:
                stars, sets = "a*" * 100_000, "a?" * 100
                for pattern in (f"*{part}b", f"*{part}b*", f"{stars}b", f"*{sets}b*"):
                    subscriber.call("PSUBSCRIBE", pattern)
                for _ in for_a_while(others):
                    for length in (600_000, 60_000):
                        client.send("PUBLISH", "a" * length, "m")
                        client.reply()
            subscriber.close()

    def test_patterns_that_take_long_to_match_keys(self):
        patterns = ["*" + "a" * 30_000 + "b*", "*" + "a?" * 100 + "b*", "*[" + "a" * 30_000 + "]b*"]
        with running() as server, server.client() as client:
            for i in range(10):
                client.call("SET", f"{'a' * 60_000}{i}", "v")
            watcher = harness.Client(server.port)
            # Redis would take minutes.
            with unharmed(server) as others:
                for pattern in patterns:
                    watcher.call("PSUBSCRIBE", f"__watch__:{pattern}")
                for _ in for_a_while(others):
                    client.call("SET", "a" * 60_000, "v")
                    for pattern in patterns:
                        self.assertEqual(client.call("KEYS", pattern), [])
                        self.assertEqual(client.call("SCAN", 0, "MATCH", pattern)[1], [])
            watcher.close()

    def test_a_million_patterns(self):
        with running() as server, server.client() as client:
            for form in ("user:{}:*", "*:{}"):
                subscriber = harness.Client(server.port, timeout=60)
                patterns = [form.format(i) for i in range(10**6)]
                refused = subscribe(subscriber, "PSUBSCRIBE", patterns)
                self.assertIn("ERR too many ", refused[0])
                with unharmed(server):
                    for i in range(500):
                        client.call("PUBLISH", f"user:{i}:x", "m")
                subscriber.close()
                client.call("PING")


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
