#!/usr/bin/python3
"""The importer follows the new commands of Redis 8, whose path is in $KVORUM_REDIS8."""

import contextlib
import os
import sys

from redis_import import Importer, differences, run
from tests.clients import harness

COMMANDS = [
    "XADD s 1-1 IDMP is-a-field a 1",
    "XADD s 2-1 a 2",
    "XADD s IDMP producer 1 * a 3",
    "XADD s IDMP producer 1 * a 3",
    "XADD s NOMKSTREAM MAXLEN ~ 100 idmpauto producer * a 4",
    "XGROUP CREATE s g 0",
    "XREADGROUP GROUP g c STREAMS s >",
    "XACKDEL s g IDS 1 2-1",
    "MSETEX 2 a EX b 2 EX 10000",
    "SET c 1 IFNE EX EX 10000",
    "DELEX b IFEQ 2",
    "INCREX n BYINT 5 EX 10000",
]


class Redis8(harness.Server):
    def command(self):
        return [os.environ["KVORUM_REDIS8"], *super().command()[1:]]


def main():
    if not os.environ.get("KVORUM_REDIS8"):
        harness.missing("Redis 8")
    checks = harness.Checks()
    redis = Redis8("redis", ["--repl-diskless-sync-delay", "0"])
    with contextlib.closing(redis), harness.running("kvorum") as node:
        importer = Importer(redis.start(), [node]).catch_up()
        run(redis, *COMMANDS)
        importer.catch_up().stop().expect(checks, "the import ends", 0)
        checks.that("nothing had to be repaired", not importer.repaired_keys(), importer.output())
        checks.equal("differences", differences(redis, node), [])
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
