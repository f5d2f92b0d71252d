"""Alternating rounds: the same workloads on two servers that run at the same time."""

import sys

import common

KEYS = 100_000


def add_options(parser):
    add = parser.add_argument
    add("--kvorum", metavar="PATH", help="the binary (default: build/release/kvorum)")
    about = "one more argument for kvorum; may be given several times"
    add("--server-arg", action="append", default=[], metavar="ARG", help=about)


class Side:
    """One of the two servers, and what was measured of it: samples by cell name."""

    def __init__(self, name, server, keys=KEYS):
        self.keys = keys
        self.name = name
        self.server = server
        self.requests = {}
        self.samples = {}

    def fill(self, size):
        common.fill(self.server.port, self.keys, size)

    def shape(self, cell):
        return {
            "clients": cell.clients,
            "pipeline": cell.pipeline,
            "keys": self.keys,
            "size": cell.size,
        }

    def calibrate(self, cell, seconds):
        """Chooses how many requests keep this server busy for `seconds`; also its warm-up."""
        port = self.server.port
        self.requests[cell.name()] = common.requests_for(
            seconds, port, cell.command, **self.shape(cell)
        )

    def measure(self, cell):
        requests = self.requests[cell.name()]
        port = self.server.port
        sample = common.redis_benchmark(port, cell.command, requests, **self.shape(cell))
        self.samples.setdefault(cell.name(), []).append(sample)


def measure(cells, sides, rounds, seconds):
    """Leaves the samples in `sides`."""
    for number in range(rounds + 1):  # the first finds out how many requests to send
        size = None
        for cell in cells:
            if cell.size != size:
                size = cell.size
                for side in sides:
                    side.fill(size)
            order = sides if number % 2 else sides[::-1]
            for side in order:
                if number == 0:
                    side.calibrate(cell, seconds)
                else:
                    side.measure(cell)
        what = "calibrated" if number == 0 else f"round {number} of {rounds}"
        print(what, file=sys.stderr, flush=True)
