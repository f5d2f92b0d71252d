#!/usr/bin/env python3
"""Real libraries find the leader, and go on without help when it is killed."""

import os
import sys

from tests.clients import harness
from tests.topology.applications import LIBRARIES, MODULES, fail_over_kvorum
from tests.topology.deployments import kvorum_cluster


def main():
    for program in ("node", "php", "redis-cli"):
        harness.require_program(program)
    if not os.path.isdir(os.path.join(MODULES, "@valkey/valkey-glide")):
        harness.missing("valkey-glide")
    checks = harness.Checks()
    for mode in sys.argv[1:] or LIBRARIES:
        server_mode = "cluster" if mode == "cluster" else "standalone"
        with kvorum_cluster("--server.mode", server_mode) as cluster:
            applications, killed_at = fail_over_kvorum(cluster, mode)
            for each in applications:
                name = f"{mode}: {each.library} pauses {each.longest_pause(killed_at):.1f} s"
                checks.equal(f"{name} and loses nothing", each.lost(cluster.wait_leader().port), [])
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
