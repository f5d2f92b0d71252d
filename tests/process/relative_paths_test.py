#!/usr/bin/env python3
"""A relative data folder works, even if the working folder has no usable absolute path."""

import contextlib
import pathlib
import unittest

from tests.clients import harness


class Relative(harness.Server):
    def __init__(self, preparation, data):
        super().__init__("kvorum", ["--data-dir", data])
        self.preparation = preparation

    def command(self):
        shell = ["sh", "-ec", f'cd "$0"; {self.preparation}; exec "$@"', self.folder]
        place = ["--bind", "127.0.0.1", "--port", str(self.port)]
        return [*shell, pathlib.Path(harness.binary()).resolve(), *place, *self.arguments]


class RelativePaths(unittest.TestCase):
    def check(self, preparation, data):
        with contextlib.closing(Relative(preparation, data)) as server:
            for count in (1, 2):
                with server.start().client() as client:
                    self.assertEqual(client.call("INCR", "count"), count)
                self.assertEqual(server.stop(), 0)
            self.assertTrue((server.folder / "data/identity").exists())

    def test_a_bare_name(self):
        self.check("true", "data/")

    def test_the_working_folder(self):
        self.check("mkdir -p data; cd data", ".")

    def test_a_removed_working_folder(self):
        self.check("mkdir gone; cd gone; rmdir ../gone", "../data")


if __name__ == "__main__":
    unittest.main()
