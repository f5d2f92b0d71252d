#!/usr/bin/env python3
"""The sweep measures every data command, and treats a wrong reply as a failure."""

import os
import pathlib
import tempfile
import unittest

import cells
import peers
import steps
import sweep_coverage
import sweep_plot
import sweep_report
from common import harness

ROOT = pathlib.Path(__file__).resolve().parents[2]
LOAD = os.environ.get("KVORUM_COMMAND_LOAD", ROOT / "build/release/benchmarks/command_load")
SHAPE = steps.Shape(connections=4, pipeline=3, steps=20)


class Coverage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with harness.running("kvorum") as server, server.client() as client:
            cls.table = client.call("COMMAND")

    def test_every_data_command_is_measured_or_excluded(self):
        self.assertEqual(sweep_coverage.problems(self.table), [])

    def test_a_new_command_is_noticed(self):
        get = next(row for row in self.table if row[0] == b"get")
        problems = sweep_coverage.problems([*self.table, [b"getmore", *get[1:]]])
        self.assertEqual([problem.split()[0] for problem in problems], ["GETMORE"])

    def test_the_names_of_cells_are_unique(self):
        sets = sweep_coverage.data_sets(sweep_coverage.SIZE_MIN)
        names = [(family, cell.name()) for data in sets for family, cell in data.chosen("")]
        self.assertEqual([name for name in names if names.count(name) > 1], [])


class Plot(unittest.TestCase):
    def test_extreme_ratios_have_their_own_places_on_the_axis(self):
        ratios = [0.0001, 0.002, 1, 50, 300]
        axis = sweep_plot.Axis([sweep_report.Row("keys", "DEL", 10, {}, each) for each in ratios])
        places = [sweep_plot.LEFT, *map(axis.x, ratios), sweep_plot.WIDTH - sweep_plot.RIGHT]
        self.assertEqual(places, sorted(set(places)))


class Cells(unittest.TestCase):
    def setUp(self):
        os.environ["KVORUM_BENCH_DIR"] = self.enterContext(tempfile.TemporaryDirectory())
        self.system = self.enterContext(peers.System(peers.KVORUM))

    def subject(self, data):
        generator = steps.Generator(pathlib.Path(LOAD))
        return cells.Subject(self.system, data, generator, harness.REPLY_SECONDS)

    def test_every_cell_gets_its_answers_and_keeps_the_size(self):
        for data in sweep_coverage.data_sets(sweep_coverage.SIZE_MIN):
            subject = self.subject(data)
            for _, cell in data.chosen(""):
                sample = subject.measure(cell, SHAPE)
                self.assertEqual(sample.get("steps"), SHAPE.steps, f"{cell.name()}: {sample}")

    def test_a_cell_that_fails_does_not_affect_the_next(self):
        fill = steps.Fill("SADD s", "m:<i>", 1234)
        subject = self.subject(cells.DataSet(1234, [fill], {"SCARD s": 1234}, {}))
        for step, error in {
            "GET s": "WRONGTYPE",
            "MULTI; GET s; EXEC": "command 3 was answered with -WRONGTYPE",
            "GET missing": "$-1",
            "SCARD s => :1": ":1234",
            "SPOP s": "SCARD s is 1214",
        }.items():
            self.assertIn(error, subject.measure(cells.Cell(step), SHAPE).get("error", ""))
            self.assertNotIn("error", subject.measure(cells.Cell("SISMEMBER s m:<r> => :1"), SHAPE))


if __name__ == "__main__":
    unittest.main()
