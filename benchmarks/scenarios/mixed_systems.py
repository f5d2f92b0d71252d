"""The set-ups of the scenario `mixed`, and the measurement of one mix on one system."""

import contextlib
import dataclasses
import enum
import json
import os
import pathlib
import subprocess
import time
from typing import Iterator
from unittest import mock

import common
import process_usage
import replicas
from cells import Subject
from mixed_traffic import Mix
from peers import System
from steps import Failed, Sample, Shape, Stuck, commands

SYNC_DELAY_SECONDS = 0.001  # of benchmarks/load/slow_sync.cc
DELAY_PROBES = 10
WARM_UP_SHARE = 0.1  # of a measurement
EVERYSEC = ["--appendfsync", "everysec"]
NODE_MODULES = pathlib.Path(
    os.environ.get("KVORUM_NODE_MODULES", common.ROOT / "build/clients/node_modules")
)


class Role(enum.Enum):
    """Why a system takes part. The value ends the system's name."""

    KVORUM = ""
    BASELINE = ", baseline"
    ALWAYS = ", always"
    WAITAOF = ", WAITAOF"
    EVERYSEC = ", everysec"


@dataclasses.dataclass(frozen=True)
class SetUp:
    title: str
    slow: bool = False
    nodes: int = 1
    follower: bool = False

    def of_peer(self) -> "SetUp":
        """The same disk and number of servers. Clients always use the master."""
        title = f"with {self.nodes - 1} replicas" if self.nodes > 1 else "alone"
        return SetUp(title + (", +1 ms" if self.slow else ""), self.slow, self.nodes)


SET_UPS = {
    "one": SetUp("one node"),
    "three": SetUp("leader of three", nodes=3),
    "slow": SetUp("one node, +1 ms", slow=True),
    "leader": SetUp("leader of three, +1 ms", slow=True, nodes=3),
    "follower": SetUp("follower of three, +1 ms", slow=True, nodes=3, follower=True),
}


class SetUpSystem(System):
    """`system`, which is kvorum or a peer, in a set-up. `library` is libslow_sync.so, and `binary`
    replaces the usual kvorum."""

    def __init__(
        self, system: System, set_up: SetUp, role: Role, library: pathlib.Path, binary: str = ""
    ) -> None:
        name = (f"{system.name} " if system.program else "") + set_up.title + role.value
        arguments = system.arguments + (EVERYSEC if role is Role.EVERYSEC else [])
        super().__init__(name, system.program, arguments, set_up.nodes)
        self.set_up = set_up
        self.role = role
        self.environment = {"LD_PRELOAD": str(library)} if set_up.slow else {}
        if binary:
            self.environment["KVORUM_BINARY"] = binary

    def start(self) -> None:
        with mock.patch.dict(os.environ, self.environment):
            super().start()
        if self.set_up.slow and self.role is not Role.EVERYSEC:
            self.check_delay()

    def check_delay(self) -> None:
        """A server that syncs in a way that the library misses would have an unfair advantage."""
        with self.running(), self.server.client() as client:
            for number in range(DELAY_PROBES):
                began = time.monotonic()
                client.call("SET", "probe", number)
                if time.monotonic() - began < SYNC_DELAY_SECONDS:
                    raise Failed("libslow_sync.so does not delay the syncs of this server")

    def cpu_seconds(self) -> float:
        """Of all servers and their child processes."""
        children = (process_usage.children_cpu_seconds(each.process.pid) for each in self.servers)
        return super().cpu_seconds() + sum(children)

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
    system = subject.system
    waits = isinstance(system, SetUpSystem) and system.role is Role.WAITAOF
    sent = mix.with_waitaof() if waits else mix
    counted_share = len(commands(mix.step)) / len(commands(sent.step))  # WAITAOF does not count

    def generate(port: int, duration: float, seed: int) -> Sample:
        shape = Shape(sent.connections, sent.in_flight, duration, seed=seed)
        with replicas.prompting(port, system.nodes - 1) if waits else contextlib.nullcontext():
            sample = subject.generator.run(port, sent.step, sent.keys, shape, timeout)
        system.wait_for_replicas()
        return sample | {"rps": sample["rps"] * counted_share}

    def run(port: int) -> Sample:
        system.wait_for_replicas()
        if mix.ioredis:
            return run_ioredis(port, mix, seconds, timeout)
        generate(port, WARM_UP_SHARE * seconds, 2 * round_number + 1)  # fills use the seed 0
        before = system.cpu_seconds()
        sample = generate(port, seconds, 2 * round_number + 2)
        spent = system.cpu_seconds() - before
        return sample | {"server_us": spent * 1e6 / (sample["rps"] * sample["seconds"])}

    return subject.attempt(run)
