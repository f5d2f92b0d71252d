"""The cost table of the scenario `footprint`: memory and disk after many SETs of random keys."""

import dataclasses
import time

import cells
import common
import process_usage
import steps
from cells import Samples, Subject
from steps import Sample, Shape

KEY = "key:<u:12>"
KEY_BYTES = 16
CONNECTIONS = 50
IN_FLIGHT = 16
MIB = 1 << 20
COSTS = ("memory", "bytes written", "folder")
HEAD = ["traffic", "server", "data", *COSTS]


@dataclasses.dataclass(frozen=True)
class Traffic:
    sets: int
    value_bytes: int
    keys: int

    def title(self) -> str:
        return f"{self.sets:,} SETs of {self.value_bytes:,} B on {self.keys:,} keys"


def traffic(n: int) -> dict[str, Traffic]:
    return {
        "cost of small values": Traffic(3 * n, 100, n),
        "cost of large values": Traffic(max(1, n // 2), 2000, max(1, n // 20)),
    }


def measure(sent: Traffic, rest_seconds: float, subject: Subject, _: int) -> Sample:
    """All figures are in MiB."""
    system = subject.system

    def run(port: int) -> Sample:
        step = f"SET {KEY} {steps.random_value(sent.value_bytes)} => +OK"
        shape = Shape(CONNECTIONS, IN_FLIGHT, steps=sent.sets)
        subject.generator.run(port, step, sent.keys, shape, steps.FILL_SECONDS_MAX)
        time.sleep(rest_seconds)
        return {
            "memory": common.memory(system.server)["now"],
            "bytes written": process_usage.written_bytes(system.server.process.pid) / MIB,
            "folder": common.disk_mib(system.server),
            "data": system.call("DBSIZE") * (KEY_BYTES + sent.value_bytes) / MIB,
        }

    with system:
        return subject.attempt(run)


def rows_of(sent: Traffic, samples: Samples, peer_names: list[str]) -> list[list[str]]:
    theirs = [samples[name][0] for name in peer_names if not cells.error_of(samples[name])]

    def shown(name: str, field: str) -> str:
        if cells.error_of(samples[name]):
            return "failed"
        mib, least = samples[name][0][field], min((each[field] for each in theirs), default=0)
        compared = least and field in COSTS and name not in peer_names
        return f"{mib:,.0f} MiB" + (f", {mib / least:.2f} ×" if compared else "")

    return [[sent.title(), name, *(shown(name, each) for each in HEAD[2:])] for name in samples]
