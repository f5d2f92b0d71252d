#!/usr/bin/python3
"""Imports a busy redis-server into three nodes while importers, connections and leaders fail."""

import concurrent.futures
import contextlib
import random
import signal
import sys
import threading

from redis_import import WAIT_SECONDS, Importer, call, differences, run, source
from tests.clients import harness, random_commands as commands
from tests.cluster import nodes


def with_long_lives(templates):
    """No key may expire during the comparison, however slow the machine is."""
    expiring = ("EX 100", "EXPIRE k 100")
    return [each + "00" if each.endswith(expiring) else each for each in templates]


def write_randomly(redis, stop):
    families = {
        "s": with_long_lives(commands.STRINGS),
        "h": commands.HASHES,
        "l": commands.LISTS,
        "e": commands.SETS + commands.RANDOM_POPS,
        "z": commands.SORTED_SETS,
        "x": commands.STREAMS,
    }
    chance = random.Random(1)
    generator = commands.RandomCommands(chance, families, with_long_lives(commands.KEYS))
    with harness.Client(redis.port, timeout=WAIT_SECONDS) as client:
        while not stop.wait(0.001):
            # The counter reveals any write that is lost or repeated.
            counted = [["SELECT", chance.randrange(3)], ["INCR", "counter"]]
            client.pipeline(counted + generator.transaction())


@contextlib.contextmanager
def busy(redis):
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write_randomly, redis, stop)
        try:
            yield
        finally:
            stop.set()
            writer.result()


def survives_faults(checks, redis, cluster):
    with busy(redis):
        for _ in range(3):
            Importer(redis, cluster.nodes).catch_up().kill()
        rival = Importer(redis, cluster.nodes).catch_up()
        rival.process.send_signal(signal.SIGSTOP)
        importer = Importer(redis, cluster.nodes).catch_up()
        rival.process.send_signal(signal.SIGCONT)
        rival.expect(checks, "the older of two importers stops", 1, "taken over")
        for _ in range(2):
            run(redis, "CLIENT KILL TYPE replica")
            importer.catch_up()
            cluster.wait_leader().kill()
            importer.catch_up()
            cluster.restart_dead()
    importer.stop().expect(checks, "the import finishes", 0)
    checks.equal("both sides are equal", differences(redis, cluster.wait_leader()), [])
    checks.contains("after only one copy", call(redis, "INFO", "stats"), b"sync_full:1\r")
    checks.that("with nothing to repair", not importer.repaired_keys(), importer.output())


def copies_again_after_an_overflow(checks, redis, node):
    run(redis, "SET old 1", "CONFIG SET repl-backlog-size 16384")
    Importer(redis, [node]).catch_up().kill()
    run(redis, "CLIENT KILL TYPE replica", "DEL old", *[["SET", "filler", "x" * 20000]] * 200)
    importer = Importer(redis, [node]).catch_up()
    # Together, these rewrite more than one transaction may.
    run(redis, "MULTI", *(f"SETBIT bits {8000000 - bit} 1" for bit in range(50)), "EXEC")
    importer.stop().expect(checks, "a backlog that is too small", 0, "starting the copy again")
    checks.equal("both sides are equal", differences(redis, node), [])
    checks.that("a large transaction is split", "scanning" not in importer.output())


def main():
    checks = harness.Checks()
    with source("--repl-backlog-size", "256mb") as redis, nodes.Cluster(proxied=False) as cluster:
        survives_faults(checks, redis, cluster)
    with source() as redis, harness.running("kvorum") as node:
        copies_again_after_an_overflow(checks, redis, node)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
