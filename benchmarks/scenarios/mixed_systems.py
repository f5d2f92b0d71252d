"""The set-ups of the scenario `mixed`, and the measurement of one mix on one system."""

import contextlib
import dataclasses
import json
import os
import pathlib
import subprocess
import time
from typing import Iterator, Sequence
from unittest import mock

import common
from cells import Subject
from mixed_traffic import Mix
from peers import System
from steps import Failed, Sample, Shape, Stuck

SYNC_DELAY_SECONDS = 0.001  # of benchmarks/load/slow_sync.cc
DELAY_PROBES = 10
WARM_UP_SHARE = 0.1  # of a measurement
EVERYSEC = ["--appendfsync", "everysec"]
NODE_MODULES = pathlib.Path(
    os.environ.get("KVORUM_NODE_MODULES", common.ROOT / "build/clients/node_modules")
)


@dataclasses.dataclass(frozen=True)
class SetUp:
    title: str
    slow: bool = False
    nodes: int = 1
    follower: bool = False


SET_UPS = {
    "one": SetUp("one node"),
    "slow": SetUp("one node, +1 ms", slow=True),
    "leader": SetUp("leader of three, +1 ms", slow=True, nodes=3),
    "follower": SetUp("follower of three, +1 ms", slow=True, nodes=3, follower=True),
}


class SetUpSystem(System):
    """kvorum or a peer in a set-up. `library` is libslow_sync.so."""

    def __init__(
        self, set_up: SetUp, library: pathlib.Path, arguments: Sequence[str], program: str = ""
    ) -> None:
        super().__init__(set_up.title, program, arguments, set_up.nodes)
        self.set_up = set_up
        self.environment = {"LD_PRELOAD": str(library)} if set_up.slow else {}

    def start(self) -> None:
        with mock.patch.dict(os.environ, self.environment):
            super().start()
        if self.set_up.slow and self.arguments != EVERYSEC:
            self.check_delay()

    def check_delay(self) -> None:
        """A server that syncs in a way that the library misses would have an unfair advantage."""
        with self.running(), self.server.client() as client:
            for number in range(DELAY_PROBES):
                began = time.monotonic()
                client.call("SET", "probe", number)
                if time.monotonic() - began < SYNC_DELAY_SECONDS:
                    raise Failed("libslow_sync.so does not delay the syncs of this server")

    @contextlib.contextmanager
    def running(self) -> Iterator[int]:
        with super().running() as port:
            yield self.cluster.follower().port if self.set_up.follower else port


def run_ioredis(port: int, mix: Mix, seconds: float, timeout: float) -> Sample:
    program = common.ROOT / "benchmarks/load/ioredis_load.js"
    command = ["node", program, mix.step, str(port), str(seconds), str(mix.keys)]
    environment = os.environ | {"NODE_PATH": str(NODE_MODULES)}
    try:
        done = subprocess.run(
            command, env=environment, capture_output=True, text=True, timeout=timeout
        )
    except subprocess.TimeoutExpired:
        raise Stuck(f"no answer within {timeout:.0f} s") from None
    if done.returncode != 0:
        raise Failed(" ".join(done.stderr.split())[:200])
    sample: Sample = json.loads(done.stdout)
    return sample


def measure(mix: Mix, seconds: float, subject: Subject, round_number: int) -> Sample:
    timeout = 2 * seconds + subject.timeout

    def generate(port: int, duration: float, seed: int) -> Sample:
        shape = Shape(mix.connections, mix.in_flight, duration, seed=seed)
        return subject.generator.run(port, mix.step, mix.keys, shape, timeout)

    def run(port: int) -> Sample:
        if mix.ioredis:
            return run_ioredis(port, mix, seconds, timeout)
        generate(port, WARM_UP_SHARE * seconds, 2 * round_number)
        before = subject.system.cpu_seconds()
        sample = generate(port, seconds, 2 * round_number + 1)
        spent = subject.system.cpu_seconds() - before
        return sample | {"server_us": spent * 1e6 / (sample["rps"] * sample["seconds"])}

    return subject.attempt(run)
