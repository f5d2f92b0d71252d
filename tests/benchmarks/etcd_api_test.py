#!/usr/bin/env python3
"""The scenario `etcd_api` judges its targets, and its generator notices wrong replies."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from etcd_api_report import Figure, Round, Target, rows_of

from tests.etcd import servers

ROOT = pathlib.Path(__file__).resolve().parents[2]
LOAD = os.environ.get("KVORUM_ETCD_LOAD", ROOT / "build/release/benchmarks/etcd_load")
KEY = b"/registry/pods/" + b"0" * 15


def load(node, workload, *arguments):
    command = [LOAD, f"--endpoint=127.0.0.1:{node.etcd_port}", f"--workload={workload}"]
    command += ["--keys=1", "--requests=3", "--seconds=60", *arguments]
    return subprocess.run(command, capture_output=True, text=True)


class Generator(servers.TestCase):
    def check_replies(self, node, client, *flags):
        self.assertEqual(load(node, "fill").returncode, 0)
        for workload in ("get", "list", "txn"):
            done = load(node, workload, *flags)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(json.loads(done.stdout.splitlines()[-1])["requests"], 3)
        for value in (KEY.ljust(255), b"x" * 256):
            for workload in ("get", "list", "txn"):
                client.call("Put", key=KEY, value=value)
                self.assertIn("a wrong reply", load(node, workload, *flags).stderr)
        client.call("DeleteRange", key=KEY)
        self.assertIn("a wrong reply", load(node, "get", *flags).stderr)
        self.assertIn("prev_kv", load(node, "put", "--watchers=1", *flags).stderr)

    def test_a_wrong_or_missing_value_ends_the_run(self):
        with servers.cluster(self.kind, 1) as cluster, servers.connect(cluster.nodes[0]) as client:
            servers.wait_serving(*cluster.nodes)
            self.check_replies(cluster.nodes[0], client)
            self.check_replies(cluster.nodes[0], client, "--json")


class Report(unittest.TestCase):
    def verdict(self, target, ours, theirs):
        def rounds(values):
            return [
                Round(error="failed") if value is None else Round([Figure("", "", value, target)])
                for value in values
            ]

        (row,) = rows_of({"kvorum": rounds(ours), "etcd": rounds(theirs)})
        return row.cells()[-2:]

    def test_a_ratio_is_the_median_of_the_rounds_that_both_systems_completed(self):
        target = Target(3, at_least=True, of_ratio=True)
        self.assertEqual(self.verdict(target, [1, 6, 9], [1, 2, 1]), ["3.00", ">= 3 x: met"])
        self.assertEqual(self.verdict(target, [9, 4], [None, 2]), ["2.00", ">= 3 x: MISSED"])
        self.assertEqual(self.verdict(target, [9], []), ["", ">= 3 x"])

    def test_a_bound_for_the_figure_itself_must_hold_in_every_round(self):
        self.assertEqual(self.verdict(Target(0), [0, 0, 0], [0, 0, 0]), ["", "<= 0: met"])
        self.assertEqual(self.verdict(Target(0), [0, 1, 0], [0, 0, 0]), ["", "<= 0: MISSED"])


class Scenario(unittest.TestCase):
    def test_parts_run_and_are_reported(self):
        command = [sys.executable, "-B", ROOT / "benchmarks/scenarios/etcd_api", "--load", LOAD]
        command += "--without-etcd --quick --rounds 1 --seconds 1 --list-mib 2 --rest 0.1".split()
        with tempfile.TemporaryDirectory() as folder:
            command += ["--out", folder, "--parts", "txn", "list"]
            environment = os.environ | {"KVORUM_BENCH_DIR": folder}
            done = subprocess.run(command, env=environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"Txn of 2,048 B, 200 clients[ |]+requests/s[ |]+[1-9]")
        self.assertRegex(done.stdout, r"one list of 2 MiB[ |]+extra MiB.*<= 64: ")


if __name__ == "__main__":
    servers.main()
