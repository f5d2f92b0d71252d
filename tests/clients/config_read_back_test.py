#!/usr/bin/env python3
"""Configuration tools compare CONFIG GET with the value that they have set. So a value that both
servers accept must read back as it does in Redis."""

import unittest

from tests.clients import harness

NUMBERS = ["0", "1", "-1", "7", "100", "777", "70000", "2147483647", "2147483648", "99999999999999"]
SIZES = ["1k", "3MB", "2gb", "5%", "0%", "100%"]
WORDS = ["", "yes", "NO", "word", "two words"]
OWN_VALUES = {
    "acl-pubsub-default": ["allchannels", "resetchannels"],
    "appendfsync": ["no", "EverySec", "always"],
    "client-output-buffer-limit": [
        "normal 1mb 1k 5",
        "replica 1gb 2mb 30 pubsub 0 0 0",
        "slave 0 0 0",
    ],
    "cluster-preferred-endpoint-type": ["hostname", "unknown-endpoint", "IP"],
    "latency-tracking-info-percentiles": ["50.0 99.90", "1 2.5"],
    "loglevel": ["debug", "verbose", "warning", "NOTICE"],
    "maxmemory-policy": ["Volatile-TTL", "noeviction"],
    "notify-keyspace-events": ["KEA", "Elg", "g$lshzxetdKE", "AKEm", "nK", "xK"],
    "oom-score-adj-values": ["0 100 +200", "1  2 3"],
    "propagation-error-behavior": ["panic", "panic-on-replicas", "ignore"],
    "repl-diskless-load": ["swapdb", "on-empty-db", "disabled"],
    "sanitize-dump-payload": ["clients"],
    "save": ["900 1 300 10", "0900 01", "60  5"],
    "shutdown-on-sigint": ["now nosave", "FORCE save", "default", "default now"],
    "shutdown-on-sigterm": ["now nosave", "FORCE save", "default", "default now"],
    "tls-auth-clients": ["optional"],
    "tls-protocols": ["TLSv1.2", "TLSv1.3 TLSv1.2", "tlsv1.1 tlsv1.2"],
}
# Redis would open other sockets, change its process, or lock the test out.
NOT_TRIED = {"port", "bind", "tls-port", "bind-source-addr", "requirepass", "watchdog-period"}
NOT_TRIED |= {"oom-score-adj"}
# These read back as ***.
NOT_TRIED |= {"masterauth", "tls-key-file-pass", "tls-client-key-file-pass"}


def attempt(client, *command):
    return client.pipeline([command])[0]


class ReadBack(unittest.TestCase):
    def setUp(self):
        servers = [self.enterContext(harness.running(kind)) for kind in ("redis", "kvorum")]
        self.redis, self.kvorum = (self.enterContext(server.client()) for server in servers)

    def read_back(self, client, name, value):
        """None if the value is refused."""
        if isinstance(attempt(client, "CONFIG", "SET", name, value), harness.ReplyError):
            return None
        return client.call("CONFIG", "GET", name)

    def test_every_option_reads_back_as_in_redis(self):
        listed = self.redis.call("CONFIG", "GET", "*")
        defaults = {name.decode(): value for name, value in zip(listed[::2], listed[1::2])}
        differences, compared = [], set()
        for name in sorted(defaults.keys() - NOT_TRIED):
            for value in [*NUMBERS, *SIZES, *WORDS, *OWN_VALUES.get(name, []), defaults[name]]:
                ours = self.read_back(self.kvorum, name, value)
                theirs = ours and self.read_back(self.redis, name, value)
                if theirs:
                    compared.add(name)
                    if ours != theirs:
                        differences.append(f"{name} {value!r}: {ours[1]}, not {theirs[1]}")
        self.assertFalse(differences, "\n" + "\n".join(differences))
        self.assertGreater(len(compared), 120)


if __name__ == "__main__":
    unittest.main()
