#!/usr/bin/env python3
"""The scenario `cache` reports its goals, and its generator counts hits and checks values."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import steps
from common import harness

ROOT = pathlib.Path(__file__).resolve().parents[2]
LOAD = os.environ.get("KVORUM_CACHE_LOAD", ROOT / "build/release/benchmarks/cache_load")
REQUESTS = 200


def send(server, first):
    job = f"127.0.0.1:{server.port} 1 1000 0.99 200 20000 1 {first} {REQUESTS}"
    return steps.Generator(pathlib.Path(LOAD)).run_job(job.encode(), harness.REPLY_SECONDS)


class Cache(unittest.TestCase):
    def test_the_generator_repeats_its_sequence_and_checks_whole_values(self):
        with harness.running("kvorum") as server, server.client() as client:
            hits = round(send(server, 0)["hit_percent"] * REQUESTS / 100)
            self.assertEqual(hits, REQUESTS - client.call("DBSIZE"))
            self.assertEqual(send(server, 0)["hit_percent"], 100)
            self.assertLess(send(server, REQUESTS)["hit_percent"], 100)
            client.call("SETRANGE", "key:000000000000", 199, "!")
            with self.assertRaisesRegex(steps.Failed, "wrong value for key:000000000000"):
                send(server, 0)

    def scenario(self, *arguments):
        harness.require_program("redis-server")
        command = [sys.executable, "-B", ROOT / "benchmarks/scenarios/cache", "--load", LOAD]
        command += ["--peer", "redis-server", "--limit", "8mb", "--connections", "10"]
        command += ["--policies", "allkeys-lru", "--requests", "500", *arguments]
        with tempfile.TemporaryDirectory() as folder:
            environment = os.environ | {"KVORUM_BENCH_DIR": folder}
            return subprocess.run(command, env=environment, capture_output=True, text=True)

    def test_both_set_ups_are_compared_with_a_peer_after_a_kill(self):
        done = self.scenario()
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        for set_up in ("one node", "follower of three"):
            row = rf"{set_up}, allkeys-lru[ |]+hit ratio after the kill[ |]+[+-][\d.]+ points"
            self.assertRegex(done.stdout, row)

    def test_a_server_that_has_not_evicted_fails_the_case(self):
        done = self.scenario("--set-ups", "one", "--warm-up", "10")
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn("kvorum: the server has evicted nothing", done.stdout)


if __name__ == "__main__":
    unittest.main()
