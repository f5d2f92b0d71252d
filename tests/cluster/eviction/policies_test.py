#!/usr/bin/env python3
"""Which keys one node evicts, how it counts them, and what clients learn of it."""

import random
import re
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.eviction import caches
from tests.cluster.eviction.caches import (
    KIB,
    MIB,
    VALUE,
    names,
    pools,
    settle,
    succeed,
    trickle,
    write,
)

HOUR = ("EX", 3600)
# The groups of old keys that each order keeps.
SPARED = {
    "lru": {"read", "rewritten", "new"},
    "lfu": {"read", "rewritten", "new"},
    "lrm": {"rewritten", "new"},
    "random": set(),
    "ttl": {"lasting", "new"},
}
POLICIES = [f"{keys}-{order}" for keys in ("allkeys", "volatile") for order in SPARED]
POLICIES.remove("allkeys-ttl")


class Order(caches.Case):
    GROUP = 200

    def fill(self, client):
        """The groups are the oldest keys, so they go first unless the policy spares them."""
        small = {"value": b"v"}
        write(client, names("permanent", self.GROUP), **small)
        write(client, names("lasting", self.GROUP), "EX", 7200, **small)
        for group in ("read", "rewritten"):
            write(client, names(group, self.GROUP), *HOUR, **small)
        write(client, names("cold", 10 * self.GROUP), *HOUR, **small)

    def spared_groups(self, client, name):
        """Replaces a fifth of the cache. A group that loses less than 5% counts as spared, because
        the table of uses may forget a key."""
        client.call("MGET", *names("read", self.GROUP))
        write(client, names("rewritten", self.GROUP), "KEEPTTL", value=b"w")
        new = names("new", 3 * self.GROUP)
        for start in range(0, len(new), 50):
            write(client, new[start : start + 50], *HOUR, value=b"v")
            settle(client, name)
        groups = ("permanent", "lasting", "read", "rewritten", "cold", "new")
        left = {group: client.call("EXISTS", *names(group, self.GROUP)) for group in groups}
        return {group for group in groups if left[group] > 0.95 * self.GROUP}, left

    def test_each_policy_keeps_its_limit_and_its_order(self):
        def limits(size):
            return " ".join(f"{at}:{policy}:{size}" for at, policy in enumerate(POLICIES, 1))

        server = self.start("--cache.databases", limits("1gb"), "--cache.lfu-decay-minutes", 0)
        clients = [self.connect(server, at) for at in range(1, len(POLICIES) + 1)]
        for client in clients:
            self.fill(client)
        first = clients[0]
        write(first, ["clock"])
        harness.wait_until(lambda: first.call("OBJECT", "IDLETIME", "clock"), "a second", pause=0.1)
        first.call("CONFIG", "SET", "cache.databases", limits(pools(first)["db1"]["bytes"] + 8000))
        for at, (client, policy) in enumerate(zip(clients, POLICIES), 1):
            with self.subTest(policy):
                keys, order = policy.split("-")
                spared, left = self.spared_groups(client, f"db{at}")
                if keys == "volatile":
                    self.assertEqual(left["permanent"], self.GROUP)
                elif order == "random":
                    spared.discard("new")  # the later ones were at risk for a short time only
                expected = SPARED[order] | ({"permanent"} if keys == "volatile" else set())
                self.assertEqual(spared, expected, left)
                self.assertEqual(self.assert_full(client, f"db{at}")["policy"], policy)

    def test_a_scan_displaces_popular_keys_under_lru_but_not_under_lfu(self):
        limits = "1:allkeys-lfu:256kb 2:allkeys-lru:256kb"
        server = self.start("--cache.databases", limits, "--cache.lfu-decay-minutes", 0)
        left = []
        for database in (1, 2):
            client = self.connect(server, database)
            popular = write(client, names("popular", 20))
            client.call("MGET", *popular)
            trickle(client, names("scanned", 2500), name=f"db{database}")
            left.append(client.call("EXISTS", *popular))
        self.assertEqual(left, [20, 0])

    def test_popular_keys_stay_popular_after_a_planned_restart(self):
        limits = "1:allkeys-lfu:256kb"
        server = self.start("--cache.databases", limits, "--cache.lfu-decay-minutes", 0)
        client = self.connect(server)
        popular = write(client, names("popular", 20))
        client.call("MGET", *popular)
        self.assertEqual(server.stop(), 0)
        client = self.connect(server.start())
        trickle(client, names("scanned", 2500), name="db1")
        self.assertEqual(client.call("EXISTS", *popular), 20)

    def test_a_cache_without_evictable_keys_refuses_what_adds_data(self):
        for policy in (each for each in POLICIES if each.startswith("volatile")):
            with self.subTest(policy):
                self.refuses(policy)

    def refuses(self, policy):
        server = self.start("--cache.databases", f"1:{policy}:64kb")
        client = self.connect(server)
        write(client, names("expiring", 20), *HOUR)
        client.call("MSET", *(word for key in names("kept", 100) for word in (key, VALUE)))
        self.assertEqual(settle(client)["keys"], 100)
        script = ("EVAL", "return redis.call('set', KEYS[1], 1)", 1, "more")
        for command in (("SET", "more", 1, *HOUR), ("RPUSH", "more", 1), script):
            with self.assertRaisesRegex(harness.ReplyError, "^OOM command not allowed"):
                client.call(*command)
        self.assertEqual(self.connect(server, 0).call("SET", "durable", 1), "OK")
        self.assertEqual(client.call("GET", "kept:0"), VALUE)
        self.assertEqual(client.call("DEL", *names("kept", 20)), 20)
        succeed(client, (("EXPIRE", key, 3600) for key in names("kept", 100)))
        self.assert_full(client)
        self.assertEqual(client.call("SET", "more", 1), "OK")


class Limits(caches.Case):
    def test_databases_share_the_limit_and_spare_exempt_ones_and_the_registry(self):
        options = ["--cache.policy", "allkeys-lru", "--cache.max-bytes", "256kb"]
        options += ["--cache.databases", "2:noeviction"]
        options += ["--consul.port", harness.free_port(), "--dns.port", harness.free_port()]
        server = self.start(*options)
        first, second, exempt = (self.connect(server, database) for database in range(3))
        registry = ["services/web/a", "/services/web/b", "consul/key", "dns.example"]
        write(first, [*registry, "ordinary"], value=b"10.0.0.1:80")
        write(second, registry)
        write(exempt, names("durable", 500), *HOUR)
        for client in (first, second, first):
            trickle(client, names("cached", 1000), name="shared")
        self.assertEqual(first.call("EXISTS", *registry), len(registry))
        self.assertEqual(first.call("EXISTS", "ordinary") + second.call("EXISTS", *registry), 0)
        self.assertEqual(exempt.call("DBSIZE"), 500)
        second.call("FLUSHDB")
        self.assert_exact(first, "shared")
        shown = [caches.info(each, "memory")["maxmemory_policy"] for each in (first, exempt)]
        self.assertEqual(shown, ["allkeys-lru", "noeviction"])

    def test_without_their_ports_only_the_registrys_own_keys_are_spared(self):
        server = self.start("--cache.policy", "allkeys-lru", "--cache.max-bytes", "256kb")
        client = self.connect(server, 0)
        own = write(client, ["services/web/a", "/services/web/b"], value=b"10.0.0.1:80")
        own += write(client, ["consul/kv/lock", "consul/session/1", "dns.example.com/TXT"])
        for group in ("services/", "consul/", "dns."):
            trickle(client, names(group, 400), name="shared")
        pool = self.assert_full(client, "shared")
        self.assertEqual(client.call("EXISTS", *own), len(own))
        self.assertEqual(pool["keys"] - pool["evictable"], len(own))

    def test_used_memory_tells_how_full_the_selected_database_is(self):
        server = self.start("--cache.databases", "1:allkeys-lru:256kb")
        client = self.connect(server)
        write(client, names("key", 400))
        self.assert_full(client)
        fields = caches.info(client, "memory")
        self.assertAlmostEqual(int(fields["used_memory"]) / int(fields["maxmemory"]), 0.95, 1)
        fields = caches.info(self.connect(server, 0), "memory")
        self.assertEqual(fields["used_memory"], fields["allocator_allocated"])

    def test_nothing_is_evicted_without_both_a_policy_and_a_limit(self):
        server = self.start("--cache.max-bytes", "64kb", "--cache.databases", "1:allkeys-lru:0")
        clients = [self.connect(server, database) for database in (0, 1)]
        for client in clients:
            write(client, names("key", 1000))
        self.assertEqual([client.call("DBSIZE") for client in clients], [1000, 1000])
        self.assertEqual(pools(clients[0]), {})

    def test_eviction_keeps_pace_with_a_pipelined_flood(self):
        server = self.start("--cache.databases", "1:allkeys-lru:2mb", "--server.io-threads", 1)
        client, sizes = self.connect(server), []
        keys = names("key", harness.sized(20_000, 200_000))
        for start in range(0, len(keys), caches.BATCH):
            write(client, keys[start : start + caches.BATCH])
            sizes.append(pools(client)["db1"]["bytes"])
        self.assertLess(max(sizes), 3 * MIB)
        replies = client.pipeline([("SET", key, VALUE) for key in names("burst", 10_000)])
        self.assertEqual(set(replies), {"OK"})
        pool = self.assert_full(client)
        self.assertEqual(caches.evicted(client), len(keys) + 10_000 - pool["keys"])

    def test_large_values_of_every_type_count_and_go_whole(self):
        client = self.connect(self.start("--cache.databases", "1:allkeys-lru:2mb"))
        adders = {
            "LLEN": lambda key, element: ("RPUSH", key, element),
            "HLEN": lambda key, element: ("HSET", key, element, 1),
            "SCARD": lambda key, element: ("SADD", key, element),
            "ZCARD": lambda key, element: ("ZADD", key, 1, element),
            "XLEN": lambda key, element: ("XADD", key, "*", "field", element),
            "STRLEN": lambda key, element: ("APPEND", key, element),
        }
        elements = [random.randbytes(500) for _ in range(600)]
        lengths = {}
        for number, (length, add) in enumerate([*adders.items()] * 3):
            key = f"key:{number}"
            succeed(client, (add(key, element) for element in elements))
            lengths[key] = length, len(elements) * (500 if length == "STRLEN" else 1)
            pool, (_, size) = caches.settle_and_measure(client)
            # A large collection is measured again when a sixteenth of it has changed.
            self.assertAlmostEqual(pool["bytes"], size, delta=size / 8, msg=length)
        found = [client.call(length, key) / whole for key, (length, whole) in lengths.items()]
        self.assertEqual((set(found), found[0], found[-1]), ({0, 1}, 0, 1))

    def test_a_key_that_outgrows_the_limit_is_evicted(self):
        client = self.connect(self.start("--cache.databases", "1:allkeys-lru:256kb"))
        lengths = succeed(client, [("RPUSH", "growing", VALUE)] * 5000)
        self.assertLess(max(lengths), 2500)
        with self.assertRaisesRegex(harness.ReplyError, "^OOM command not allowed"):
            client.call("SET", "huge", bytes(MIB))
        self.assertEqual(client.call("EXISTS", "huge"), 0)

    def test_a_cache_may_be_larger_than_the_memory(self):
        limit = harness.sized(24, 256) * MIB
        options = ["--storage.cache-bytes", "8MiB", "--cache.databases", f"1:allkeys-lru:{limit}"]
        server = self.start(*options)
        client, noise = self.connect(server), random.randbytes(MIB)
        keys = names("key", 2 * limit // (16 * KIB))
        values = {key: noise[at : at + 16 * KIB] for at, key in enumerate(keys)}
        succeed(client, (("SET", *pair) for pair in values.items()))
        self.assert_full(client)
        client = self.connect(server.restart())
        self.assert_full(client)
        left = [key.decode() for key in client.call("KEYS", "*")]
        found = succeed(client, (("GET", key) for key in left))
        self.assertTrue(found == [values[key] for key in left])

    def test_existing_keys_are_counted_and_evicted_once_it_is_turned_on(self):
        client = self.connect(self.start())
        write(client, names("key", 5000), value=b"v")
        write(client, names("expiring", 100), *HOUR, value=b"v")
        client.call("CONFIG", "SET", "maxmemory-policy", "volatile-lru", "maxmemory", "1gb")
        pool = self.assert_exact(client, "shared")
        self.assertEqual((pool["keys"], pool["evictable"]), (5100, 100))
        client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "100kb")
        left = self.assert_full(client, "shared")["keys"]
        client.call("CONFIG", "SET", "maxmemory-policy", "noeviction")
        write(client, names("later", 1000))
        self.assertEqual((client.call("DBSIZE"), pools(client)), (left + 1000, {}))

    def test_the_limit_stays_with_the_database_whose_keys_are_moved(self):
        server = self.start("--cache.databases", "1:allkeys-lru:128kb")
        durable, cache = self.connect(server, 0), self.connect(server)
        write(cache, names("cached", 50))
        write(durable, names("durable", 500))
        self.assertEqual(cache.call("MOVE", "cached:0", 0), 1)
        self.assertEqual(self.assert_exact(cache)["keys"], 49)
        succeed(durable, [("MOVE", "durable:0", 1), ("COPY", "durable:1", "copy", "DB", 1)])
        cache.call("RENAME", "copy", "a longer name")
        self.assertEqual(self.assert_exact(cache)["keys"], 51)
        cache.call("SWAPDB", 0, 1)
        self.assert_full(cache)
        write(durable, names("later", 500))
        self.assertEqual(durable.call("DBSIZE"), 551)
        for flush in ("FLUSHDB", "FLUSHALL"):
            cache.call(flush)
            self.assertEqual(self.assert_exact(cache)["bytes"], 0)
            write(cache, names("again", 300))
            self.assert_full(cache)


class Clients(caches.Case):
    def test_watches_notifications_and_tracking_tell_of_each_victim(self):
        server = self.start("--cache.databases", "1:allkeys-random:64kb")
        client, watcher, subscriber, tracker = (self.connect(server) for _ in range(4))
        client.call("CONFIG", "SET", "notify-keyspace-events", "Ee")
        keys = {key.encode() for key in write(client, names("key", 50))}
        watcher.call("PSUBSCRIBE", "__watch__:key:*")
        subscriber.call("PSUBSCRIBE", "__keyevent@1__:*")
        succeed(tracker, [("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("MGET", *keys)])
        client.call("CONFIG", "SET", "cache.databases", "1:allkeys-random:32kb")
        self.assert_exact(client)
        victims = sorted(keys - set(client.call("KEYS", "*")))
        self.assertGreater(len(victims), 15)
        self.assertEqual(caches.evicted(client), len(victims))
        self.assertEqual(caches.info(client, "stats")["expired_keys"], "0")
        watched, notified, invalidated = [], [], []
        while len(watched) < len(victims):
            *_, channel, text = watcher.message()
            if not text.startswith(b"sync"):
                self.assertRegex(text, rb"^evicted \d+-\d+")
                watched.append(channel.removeprefix(b"__watch__:"))
        while len(notified) < len(victims):
            *_, channel, key = subscriber.message()
            self.assertEqual(channel, b"__keyevent@1__:evicted")
            notified.append(key)
        while len(invalidated) < len(victims):
            invalidated += tracker.message()[1]
        self.assertEqual([*map(sorted, (watched, notified, invalidated))], [victims] * 3)

    def test_idle_time_follows_reads_that_touch(self):
        client = self.connect(self.start("--cache.databases", "1:allkeys-lru:1mb"))
        dump = succeed(client, [("SET", "key", 1), ("DUMP", "key")])[1]

        def is_touched_by(*command):
            client.call("RESTORE", "key", 0, dump, "REPLACE", "IDLETIME", 5000)
            client.call(*command)
            return client.call("OBJECT", "IDLETIME", "key") < 4000

        commands = ("GET", "TOUCH", "EXISTS", "TYPE", "TTL")
        self.assertEqual([is_touched_by(name, "key") for name in commands], [1, 1, 0, 0, 0])
        client.call("CLIENT", "NO-TOUCH", "ON")
        self.assertEqual([is_touched_by(name, "key") for name in ("GET", "TOUCH")], [0, 1])

    def test_uses_outlast_a_planned_restart_but_not_a_later_crash(self):
        options = ["--cache.lfu-log-factor", 0, "--cache.lfu-decay-minutes", 0]
        server = self.start("--cache.policy", "allkeys-lfu", *options)
        succeed(self.connect(server, 0), [("SET", "key", 1)] + [("GET", "key")] * 100)
        self.assertEqual(server.stop(), 0)
        self.assertEqual(self.connect(server.start(), 0).call("OBJECT", "FREQ", "key"), 105)
        self.assertLess(self.connect(server.restart(), 0).call("OBJECT", "FREQ", "key"), 105)

    def test_redis_cli_finds_the_hot_keys(self):
        harness.require_program("redis-cli")
        options = ["--cache.lfu-log-factor", 0, "--cache.lfu-decay-minutes", 0]
        server = self.start("--cache.policy", "allkeys-lfu", *options)
        client = self.connect(server, 0)
        write(client, names("key", 100))
        succeed(client, [("GET", "key:7")] * 100 + [("GET", "key:8")] * 50)
        command = ["redis-cli", "-p", str(server.port), "--hotkeys"]
        output = subprocess.check_output(command, text=True, timeout=harness.START_SECONDS)
        found = re.findall(r'hot key found with counter: (\d+)\skeyname: "?([\w:]+)', output)
        self.assertEqual(found[:2], [("105", "key:7"), ("55", "key:8")], output)


if __name__ == "__main__":
    unittest.main()
