#!/usr/bin/env python3
"""The scenario `mixed` runs every mix, reports its ratios, and fails on a wrong reply."""

import dataclasses
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import cells
import mixed_systems
import peers
import random_mixes
import steps
from common import harness
from mixed_traffic import MIXES, strings
from recorded_mixes import RECORDED_MIXES

ROOT = pathlib.Path(__file__).resolve().parents[2]
LOAD = os.environ.get("KVORUM_COMMAND_LOAD", ROOT / "build/release/benchmarks/command_load")
SECONDS = 0.01
KEYS_MAX = 50


class Mixed(unittest.TestCase):
    def setUp(self):
        os.environ["KVORUM_BENCH_DIR"] = self.enterContext(tempfile.TemporaryDirectory())

    def error_of(self, mix, **changes):
        if mix.ioredis:
            harness.require_program("node")
            if not (mixed_systems.NODE_MODULES / "ioredis").is_dir():
                harness.missing("ioredis")
        mix = dataclasses.replace(mix, keys=min(mix.keys, KEYS_MAX), **changes)
        data = cells.DataSet(mix.keys, mix.fills, {}, {})
        generator = steps.Generator(pathlib.Path(LOAD))
        with peers.System(peers.KVORUM) as system:
            subject = cells.Subject(system, data, generator, harness.REPLY_SECONDS)
            return mixed_systems.measure(mix, SECONDS, subject, 0).get("error", "")

    def test_every_mix_gets_its_answers(self):
        for name, mix in MIXES.items():
            with self.subTest(name):
                self.assertEqual(self.error_of(mix), "")

    def test_every_recorded_mix_gets_its_answers(self) -> None:
        generator = steps.Generator(pathlib.Path(LOAD))
        with peers.System(peers.KVORUM) as system:
            system.start()
            for name, mix in RECORDED_MIXES.items():
                with self.subTest(name), system.running() as port:
                    system.call("FLUSHALL")
                    for fill in mix.fills:
                        generator.fill(port, fill, mix.keys)
                    shape = steps.Shape(mix.connections, mix.in_flight, steps=2 * mix.connections)
                    generator.run(port, mix.step, mix.keys, shape, harness.REPLY_SECONDS)

    def test_a_seed_gives_one_mix_that_runs(self):
        for seed in range(3):
            mix = random_mixes.random_mix(seed)
            self.assertEqual(mix, random_mixes.random_mix(seed))
            self.assertNotEqual(mix.step, random_mixes.random_mix(seed + 1).step)
            self.assertEqual(self.error_of(mix), "", mix.about)

    def test_a_wrong_reply_fails_the_mix(self):
        for name, error in {"get-expire": "answered with $4", "ioredis-pipeline": "INCR"}.items():
            self.assertIn(error, self.error_of(MIXES[name], fills=strings("text", KEYS_MAX)))

    def test_waitaof_keeps_the_steps_in_flight_unless_they_are_large(self):
        for name, mix in MIXES.items():
            if not mix.suits_waitaof():
                continue
            both = (mix, mix.with_waitaof())
            plain, waiting = (each.in_flight / len(steps.commands(each.step)) for each in both)
            self.assertEqual(waiting, 1 if name == "set-4k" else plain, name)

    def test_waitaof_keeps_a_pipeline_that_is_shorter_than_a_step(self) -> None:
        mix = RECORDED_MIXES["kombu"]
        self.assertEqual(mix.with_waitaof().in_flight, mix.in_flight)

    def test_a_follower_on_a_slow_disk_is_compared_with_a_peer(self):
        harness.require_program("redis-server")
        command = [sys.executable, "-B", ROOT / "benchmarks/scenarios/mixed", "--load", LOAD]
        command += ["--peer", "redis-server", "--mixes", "push-pop", "--set-ups", "follower"]
        command += ["--rounds", "1", "--seconds", str(SECONDS), "--no-waitaof"]
        command += ["--baseline", harness.binary()]
        done = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"(?s)(geometric mean\*\*[ |]+\d.*){4}")
        self.assertIn("with 2 replicas, +1 ms, always", done.stdout)


if __name__ == "__main__":
    unittest.main()
