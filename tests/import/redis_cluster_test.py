#!/usr/bin/env python3
"""`kvorum import` from a real Redis Cluster."""

import contextlib
import sys

from redis_import import Importer, call, contents, source
from tests.clients import harness

SLOTS = [(0, 5000), (5001, 11000), (11001, 16383)]


def form_cluster(stack):
    masters = []
    for first, last in SLOTS:
        bus = harness.free_port()
        flags = ["--cluster-enabled", "yes", "--cluster-port", str(bus)]
        master = stack.enter_context(source(*flags))
        call(master, "CLUSTER", "ADDSLOTSRANGE", first, last)
        for other in masters:
            call(other, "CLUSTER", "MEET", "127.0.0.1", master.port, bus)
        masters.append(master)

    def formed():
        return all(b"cluster_state:ok" in call(each, "CLUSTER", "INFO") for each in masters)

    harness.wait_until(formed, "the cluster has formed", pause=0.05)
    return masters


def write(masters, commands):
    """Each master refuses the keys of the others."""
    for master in masters:
        with master.client() as client:
            client.pipeline(commands)


def main():
    checks = harness.Checks()
    with contextlib.ExitStack() as stack, harness.running("kvorum") as node:
        masters = form_cluster(stack)
        write(masters, [("SET", f"s{i}", i, "EX", 9999) for i in range(600)])
        write(masters, [("HSET", f"{{h}}{i}", "f", i) for i in range(50)])
        write(masters, [("XADD", f"x{i}", "1-1", "f", i) for i in range(9)])
        importer = Importer(masters[1], [node])
        importer.wait_until(lambda: "following" in importer.output(), "the first pass")
        write(masters, [("DEL", f"s{i}") for i in range(100)] + [("RPUSH", "late", 1)])
        importer.stop().expect(checks, "all masters are copied", 0, "560 keys compared, 0 diff")
        copied = contents(node)
        checks.equal("a late write arrives", copied[0, b"late"][0], [b"1"])
        checks.equal("nothing else is there", len(copied), 561)

        call(masters[0], "CLUSTER", "SETSLOT", 0, "MIGRATING", call(masters[1], "CLUSTER", "MYID"))
        importer = Importer(masters[2], [node], "--repair")
        importer.expect(checks, "it waits for a resharding", 1, "moving slots")
        checks.equal("and changes nothing", contents(node), copied)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
