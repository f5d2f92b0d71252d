#!/usr/bin/env python3
"""A cache whose limit exceeds the disk evicts before the disk is full, and only its own keys. Runs
in a mount namespace of its own."""

import itertools
import random

from tests.clients import harness
from tests.cluster.disk_full_test import SmallDisk, run_with_own_mounts
from tests.cluster.eviction import caches
from tests.cluster.eviction.caches import MIB, names

VALUE_BYTES = 50_000


class SmallDisks(caches.Case):
    def start_on(self, disk):
        options = ["--cache.databases", "1:allkeys-lru:1gb", "--watch.history.max-bytes", "0"]
        server = harness.Server("kvorum", options, parent=disk)
        self.addCleanup(server.close)
        return server.start()

    def refusals(self, client, group, megabytes):
        """Writes values that cannot be compressed."""
        keys, refused = names(group, megabytes * MIB // VALUE_BYTES), 0
        for start in range(0, len(keys), 10):
            writes = [("SET", key, random.randbytes(VALUE_BYTES)) for key in keys[start:][:10]]
            for reply in client.pipeline(writes):
                self.assertRegex(str(reply), "^(OK|NOSPACE)")
                refused += reply != "OK"
        return refused

    def test_a_cache_makes_room_for_itself_and_for_other_data(self):
        server = self.start_on(self.enterContext(SmallDisk(256 * MIB)))
        durable, cache = self.connect(server, 0), self.connect(server)
        kept = caches.write(durable, names("durable", 100), "EX", 3600)
        self.assertEqual(self.refusals(cache, "page", 250), 0)
        full = caches.pools(cache)["db1"]["bytes"]
        self.assertGreater(full, 32 * MIB)
        self.assertIn("database 1 evicts at", server.whole_log())
        # Without the cache, the disk has room for these. The faster the cache was filled, the more
        # room the log has given back since.
        for part in itertools.count():
            if part >= 16 and caches.pools(cache)["db1"]["bytes"] < full:
                break
            harness.wait_until(
                lambda part=part: self.refusals(durable, f"part:{part}", 4) == 0, "there is room"
            )
            kept += names(f"part:{part}", 4 * MIB // VALUE_BYTES)
        self.assertEqual(durable.call("EXISTS", *kept), len(kept))


if __name__ == "__main__":
    run_with_own_mounts()
