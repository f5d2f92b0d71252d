#!/usr/bin/python3
"""Django's cache in database 1 beside BullMQ's jobs in database 0. Ten times the cache's limit
passes through it, and the leader is killed halfway. No job is lost, and no request fails."""

import concurrent.futures
import functools
import random
import sys

from tests.clients import harness
from tests.cluster.eviction import caches
from tests.programs import django_redis_test, failover, libraries_test

LIMIT = harness.sized(1, 32) << 20
VOLUME = 10 * LIMIT
POPULAR = 10
NEW_IN_REQUEST = 10
WAITING = 100  # jobs that are older than every page, and that nobody reads


def page(number):
    chance = random.Random(number)
    return chance.randbytes(chance.randrange(200, 20_000))


class Site:
    """Serves pages as a view with a cache does. Django raises every error of the server."""

    def __init__(self):
        from django.core.cache import caches as configured

        self.cache = configured["default"]
        self.pages = POPULAR
        self.stored_bytes = 0
        self.wrong = []
        self.is_closing = False

    def request(self, numbers):
        pages = {f"page:{number}": page(number) for number in numbers}
        found = self.cache.get_many(pages)
        self.wrong += [key for key in found if found[key] != pages[key]]
        missing = {key: pages[key] for key in pages if key not in found}
        self.cache.set_many(missing, timeout=None)
        self.stored_bytes += sum(map(len, missing.values()))

    def serve(self):
        while self.stored_bytes < VOLUME and not self.is_closing:
            self.request([*range(POPULAR), *range(self.pages, self.pages + NEW_IN_REQUEST)])
            self.pages += NEW_IN_REQUEST


def serve_despite_a_kill(site, servers, journal):
    with concurrent.futures.ThreadPoolExecutor(1) as threads:
        serving = threads.submit(site.serve)
        try:
            harness.wait_until(
                lambda: serving.done() or site.stored_bytes > VOLUME / 2, "the half", 600, 0.02
            )
            servers.kill_leader()
            journal.wait_more_rounds()
            serving.result()
        finally:
            site.is_closing = True


def test(worker, checks, servers, processes):
    first, second = servers.survivors
    first.call("CONFIG", "SET", "cache.databases", f"1:allkeys-lru:{LIMIT}")
    django_redis_test.configure(second)
    modules = {"NODE_PATH": str(libraries_test.NODE_MODULES.resolve())}

    def backlog(step):
        command = ["node", "bullmq_waiting.js", str(first.port), step, str(WAITING)]
        return processes.run(step, command, **modules)

    checks.equal("jobs wait in a queue without a worker", backlog("add"), 0)
    journal, site = libraries_test.Journal(processes), Site()
    for name, server in zip(libraries_test.WORKERS, servers.survivors):
        processes.start(name, [*worker, name, str(server.port), journal.path.parent], **modules)
    journal.wait_more_rounds()
    serve_despite_a_kill(site, servers, journal)
    (journal.path.parent / "stop").touch()
    journal.wait("finished", dict.fromkeys(libraries_test.WORKERS, 1))

    checks.equal("the cache has returned no wrong page", site.wrong, [])
    checks.equal("the waiting jobs are all done later", backlog("work"), 0)
    with first.client() as client:
        libraries_test.check_queue(checks, journal, client)
        client.call("SELECT", 1)
        _, (_, size) = caches.settle_and_measure(client)
        checks.that("the cache is full, and within its limit", 0.9 * LIMIT < size <= LIMIT, size)
        checks.that("most pages were evicted", caches.evicted(client) > 0.8 * site.pages)
    warned = [name for name in processes.started if "Eviction policy" in processes.output(name)]
    checks.equal("BullMQ does not warn of eviction", warned, [])


if __name__ == "__main__":
    chosen = functools.partial(test, libraries_test.worker_command("bullmq"))
    sys.exit(failover.run(chosen, "kvorum"))
