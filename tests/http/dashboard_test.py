#!/usr/bin/env python3
"""Drives the dashboard of a real cluster in headless Chromium. The checks are in dashboard_test.js,
which asks this script to add, freeze, kill and restart nodes."""

import argparse
import json
import os
import pathlib
import shutil
import subprocess
import sys

from tests.clients import certificates, harness
from tests.cluster.nodes import Cluster

HERE = pathlib.Path(__file__).resolve().parent
# The browser competes with the nodes for the CPU, which must not cause elections.
ARGUMENTS = ["--raft.election-timeout-ms", "1500"]


class Requests:
    """The browser test prints `@<method> <numbers>` and reads the result as a line of JSON."""

    def __init__(self, cluster, flags):
        self.cluster = cluster
        self.flags = flags

    def join(self):
        http = harness.free_port()
        node = self.cluster.join(arguments=[*ARGUMENTS, *self.flags, "--http.port", str(http)])
        size = len(self.cluster.nodes)
        self.cluster.wait_members(size, learners=1 - size % 2)
        return {"index": size - 1, "id": str(node.id), "port": node.port, "http": http}

    def leader(self):
        return self.cluster.nodes.index(self.cluster.wait_leader())

    def kill(self, index):
        self.cluster.nodes[index].kill()

    def start(self, index):
        self.cluster.nodes[index].start()

    def freeze(self, index):
        self.cluster.nodes[index].pause()

    def thaw(self, index):
        self.cluster.nodes[index].resume()

    def elements(self):
        return harness.sized(2000, 1_000_000)


def https_flags(folder):
    authority = certificates.Authority(folder, "ca")
    return ["--http.tls", "yes", *authority.server_flags(authority.issue("node"))]


def main(script="dashboard_test.js", *flags):
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("--screenshots", default="", help="a folder to save screenshots in")
    arguments.add_argument("--https", action="store_true", help="a short run over HTTPS")
    options = arguments.parse_args()
    harness.require_program("node")
    harness.require_program("chromium")
    modules = os.environ.get("KVORUM_NODE_MODULES", harness.ROOT / "build/clients/node_modules")
    if not os.path.isdir(os.path.join(modules, "playwright-core")):
        harness.missing("playwright-core")
    with Cluster(size=0, proxied=False) as cluster:
        if options.https:
            flags = [*flags, *https_flags(cluster.folder)]
        requests = Requests(cluster, flags)
        scheme = "https" if options.https else "http"
        test = subprocess.Popen(
            ["node", HERE / script, shutil.which("chromium"), options.screenshots, scheme],
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            preexec_fn=harness.die_with_parent,
            env={**os.environ, "NODE_PATH": os.path.abspath(modules)},
        )
        for line in test.stdout:
            if line.startswith("@"):
                method, *numbers = line[1:].split()
                result = getattr(requests, method)(*map(int, numbers))
                print(json.dumps(result), file=test.stdin, flush=True)
            else:
                print(line, end="", flush=True)
        if test.wait() != 0:
            cluster.show_logs()
        return test.returncode


if __name__ == "__main__":
    sys.exit(main())
