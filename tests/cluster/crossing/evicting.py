"""The activity of a cache: the leader counts its keys and evicts some, while a client adds more."""

import itertools

from tests.cluster.crossing.activity import APPLIER, Activity
from tests.cluster.crossing.machine import Point
from tests.cluster.crossing.scene import failed
from tests.cluster.eviction import caches

LIMIT = 64 << 10
POLICIES = ["allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-ttl"]


class Evict(Activity):
    """Database 1 becomes a cache at a third of its size. The subject has not synced the entry that
    counts its keys, or the one with the first victims. The ledger shows that database 0 loses
    nothing."""

    name = "evict"
    points = [Point("sync", "*/wal/*.wal*", skip=skip) for skip in (1, 2)]
    needs = occupies = {APPLIER}
    is_released = False

    def ask(self, node, conversation):
        def in_the_cache(client):
            selected = client.pipeline([("SELECT", 1)])[0]
            try:
                return selected if failed(selected) else conversation(client)
            except caches.harness.ReplyError as error:
                assert not str(error).startswith(("OOM", "ERR")), f"the cache answers {error}"
                return error

        return self.scene.talk(node, "a client of the cache", in_the_cache)

    def add(self, count):
        keys = [f"cached:{next(self.numbers)}" for _ in range(count)]
        reply = self.ask(self.scene.others[0], lambda each: caches.write(each, keys, "EX", 3600))
        return not failed(reply)

    def start(self):
        self.numbers = itertools.count()
        self.policy = self.scene.choices.choice(POLICIES)
        self.scene.wait(lambda: self.add(200), "database 1 is filled")
        super().start()

    def prepare(self):
        limit = f"1:{self.policy}:{LIMIT}"
        self.scene.insist(self.scene.others[0], "CONFIG", "SET", "cache.databases", limit)

    def attempt(self):
        is_last = self.is_released
        self.scene.allow(self.rule.reached, 0.5)  # these writes should not take the held place
        return self.add(10) and is_last

    def confirm(self):
        def has_begun():
            pools = self.ask(self.scene.others[0], caches.pools)
            return not failed(pools) and "db1" in pools

        self.scene.wait(has_begun, "database 1 is a cache on the others")

    def release(self):
        self.is_released = True
        super().release()

    def verify(self):
        def measured(node):
            result = self.ask(node, caches.settle_and_measure)
            return not failed(result) and result

        for node in self.scene.voters:
            pool, found = self.scene.wait(lambda: measured(node), f"node {node.name} has the cache")
            assert (pool["policy"], pool["max_bytes"]) == (self.policy, LIMIT), pool
            assert (pool["keys"], pool["bytes"]) == found, f"{pool}, but it has {found}"
            assert 0 < pool["bytes"] <= LIMIT, pool
