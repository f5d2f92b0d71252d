#!/usr/bin/env python3
"""The scenario `crowds` gathers every crowd, and all its commands are accepted."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from common import harness
from crowds_data import CROWDS, PROBES

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Crowds(unittest.TestCase):
    def test_every_case_is_compared_with_a_peer(self):
        harness.require_program("redis-server")
        os.environ["KVORUM_BENCH_DIR"] = self.enterContext(tempfile.TemporaryDirectory())
        command = [sys.executable, "-B", ROOT / "benchmarks/scenarios/crowds"]
        command += ["--peer", "redis-server", "--share", "0.001", "--seconds", "0"]
        done = subprocess.run([*command, "--factor", "inf"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn(f"\n0 of {len(CROWDS) * len(PROBES)} cases", done.stdout)


if __name__ == "__main__":
    unittest.main()
