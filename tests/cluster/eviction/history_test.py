#!/usr/bin/env python3
"""Caches keep no history. All other databases do, whatever Redis' options say."""

import unittest

from tests.clients import harness
from tests.clients.same_folder import Server
from tests.cluster.eviction import caches
from tests.cluster.eviction.caches import names, write


def next_change(watcher):
    """The event, the id and perhaps the value."""
    while (text := watcher.message()[-1].decode()).startswith("sync"):
        pass
    return text.split(" ", 2)


class Case(caches.Case):
    def overwrite(self, server, database):
        """Changes a key twice under a live watch. Returns the id of the first change."""
        client, watcher = self.connect(server, database), self.connect(server, database)
        watcher.call("SUBSCRIBE", "__watch__:secret")
        for value in ("old", "new"):
            client.call("SET", "secret", value)
        (_, first, old), (_, _, new) = next_change(watcher), next_change(watcher)
        self.assertEqual((old, new), ("old", "new"))
        return first

    def assert_resumes(self, server, database, first):
        watcher = self.connect(server, database)
        watcher.call("SUBSCRIBE", f"__watch__@{first}:secret")
        self.assertEqual(next_change(watcher)[::2], ["set", "new"])

    def assert_forgotten(self, server, database, first):
        """The error names the option, and ends with an id from which a watch does resume."""
        client = self.connect(server, database)
        self.assertEqual(client.call("XRANGE", "__watch__:secret", "-", "+"), [])
        reason = "^COMPACTED oldest id is .* because .*watch.history.max_bytes"
        with self.assertRaisesRegex(harness.ReplyError, reason):
            client.call("XREAD", "STREAMS", "__watch__:secret", first)
        with self.assertRaisesRegex(harness.ReplyError, reason) as refusal:
            client.call("SUBSCRIBE", f"__watch__@{first}:secret")
        client.call("SUBSCRIBE", f"__watch__@{str(refusal.exception).split()[-1]}:secret")
        self.connect(server, database).call("SET", "secret", "next")
        self.assertEqual(next_change(client)[::2], ["set", "next"])


class BesideDurableData(Case):
    def test_a_cache_keeps_no_history_while_database_0_resumes(self):
        server = self.start("--cache.databases", "1:allkeys-lru:64kb")
        durable = self.overwrite(server, 0)
        write(self.connect(server), names("key", 500))
        caches.settle(self.connect(server))
        cached = self.overwrite(server, 1)
        for _ in range(2):
            self.assert_resumes(server, 0, durable)
            self.assert_forgotten(server, 1, cached)
            server.restart()

    def test_old_values_go_when_a_database_becomes_a_cache_and_are_kept_afterwards(self):
        server = self.start()
        client, before = self.connect(server), self.overwrite(server, 1)
        self.assert_resumes(server, 1, before)
        client.call("CONFIG", "SET", "cache.databases", "1:allkeys-lru:1mb")
        self.assert_forgotten(server, 1, before)
        client.call("CONFIG", "SET", "cache.databases", "")
        self.assert_resumes(server, 1, self.overwrite(server, 1))
        with self.assertRaisesRegex(harness.ReplyError, "^COMPACTED"):
            client.call("SUBSCRIBE", f"__watch__@{before}:secret")


class InPlaceOfRedis(Case):
    def start(self, *options):
        return self.enterContext(Server(*options, kind="kvorum")).start()

    def test_data_that_need_not_last_get_a_history_without_old_values(self):
        for options in (["--save", ""], ["--maxmemory-policy", "allkeys-lru"]):
            with self.subTest(options):
                server = self.start(*options)
                self.assert_resumes(server, 0, self.overwrite(server, 0))
                self.assertNotIn("old", str(server.call("XRANGE", "__watch__:*", "-", "+")))

    def test_the_dump_of_a_cache_is_evicted_from_without_another_step(self):
        options = ["--maxmemory-policy", "allkeys-lru", "--maxmemory", "4mb", "--save", 60, 1]
        server = self.enterContext(Server(*options)).start()
        write(self.connect(server), names("dumped", 1000))
        client = self.connect(server.end_redis().start())
        self.assertEqual(self.assert_exact(client, "shared")["keys"], 1000)
        write(client, names("more", 5000))
        self.assert_full(client, "shared")


if __name__ == "__main__":
    unittest.main()
