"""Cells, the data sets that they run on, and their measurement on one system."""

import contextlib
import dataclasses
import functools
import re
import statistics
from typing import Callable, Iterator

import steps
from common import harness
from peers import KVORUM, System
from steps import Failed, Fill, Generator, Sample, Shape, Stuck

# Samples by system, one for each round. A failed round has only an "error", and is the last.
Samples = dict[str, list[Sample]]

WORK_IN_FLIGHT = 100_000  # elements; limits the requests that are still owed when time is up


@dataclasses.dataclass(frozen=True)
class Cell:
    step: str
    label: str = ""  # distinguishes cells with the same commands
    work: int = 1  # about how many elements a command visits
    for_peers: str = ""  # their nearest equivalent of a command that only kvorum has
    before: str = ""  # not measured; runs once for each connection, whose number is <i>
    after: str = ""
    serial: bool = False  # the steps must arrive in order, so there is one connection
    slack: int = 0  # elements by which the data may stay larger
    spoils: bool = False  # changes the size, so the data is filled again afterwards

    def commands(self) -> list[str]:
        """As COMMAND names them, but in capitals."""
        containers = ("XGROUP", "XINFO", "OBJECT", "MEMORY")
        all_words = (words for words, _ in steps.commands(self.step))
        names = ("|".join(words[: 2 if words[0] in containers else 1]) for words in all_words)
        return list(dict.fromkeys(names))

    @functools.cache
    def name(self) -> str:
        return f"{'+'.join(self.commands()).replace('|', ' ')} {self.label}".strip()

    def waits(self) -> bool:
        """Clients send nothing behind a command that may block, nor between WATCH and its reply."""
        return re.search(r"\b(WATCH|BLOCK|B[LRZ](POP|MOVE|MPOP)\w*)\b", self.step) is not None

    def shape(self, wanted: Shape) -> Shape:
        """Costly commands get shorter pipelines first, and then fewer connections."""
        in_flight = max(1, WORK_IN_FLIGHT // max(1, self.work))
        connections = 1 if self.serial else min(wanted.connections, in_flight)
        pipeline = 1 if self.waits() else min(wanted.pipeline, in_flight // connections)
        return dataclasses.replace(wanted, connections=connections, pipeline=pipeline)


@dataclasses.dataclass(frozen=True)
class DataSet:
    size: int
    fills: list[Fill]
    sizes: dict[str, int]  # commands, and what they must return after every cell
    families: dict[str, list[Cell]]  # in the order in which they run

    def chosen(self, pattern: str) -> list[tuple[str, Cell]]:
        """The cells whose family or name matches a regular expression, with their families."""
        return [
            (family, cell)
            for family, own in self.families.items()
            for cell in own
            if any(re.search(pattern, text, re.IGNORECASE) for text in (family, cell.name()))
        ]


class Subject:
    """A system that holds a data set. It is filled when it is first needed, and again if a cell has
    damaged the data or the server."""

    def __init__(self, system: System, data: DataSet, generator: Generator, timeout: float) -> None:
        self.system = system
        self.data = data
        self.generator = generator
        self.timeout = timeout  # seconds beyond those of a measurement
        self.intact = False
        self.fill_error = ""
        self.counter = 0  # of <i>, which continues through all cells

    def fill(self) -> None:
        """Does nothing if the data is intact. Raises Failed, and does not try again then."""
        if not self.fill_error and not (self.intact and self.system.alive()):
            self.system.start()
            try:
                with self.system.running() as port:
                    for fill in self.data.fills:
                        self.generator.fill(port, fill, self.data.size)
                    self.check_sizes(0)
                    self.system.finish_deferred_work()
            except (Failed, OSError, harness.ReplyError) as error:
                self.fill_error = f"while filling: {error}"
            self.counter = 0
        if self.fill_error:
            raise Failed(self.fill_error)

    def check_sizes(self, slack: int) -> None:
        self.intact = False
        for command, wanted in self.data.sizes.items():
            found = self.system.call(*command.split())
            if not wanted <= found <= wanted + slack:
                raise Failed(f"{command} is {found}, not {wanted}")
        self.intact = True

    def attempt(self, action: Callable[[int], Sample]) -> Sample:
        """Calls `action` with the port while the system runs. A failure becomes a sample."""
        try:
            self.fill()
            with self.system.running() as port:
                return action(port)
        except (Failed, OSError, harness.ReplyError) as error:
            return {"error": str(error) or repr(error)}

    def run(self, port: int, cell: Cell, wanted: Shape) -> Sample:
        """Within `attempt`."""
        shape = dataclasses.replace(cell.shape(wanted), first=self.counter)
        self.intact = False
        self.unmeasured(port, cell.before, shape)
        sample = self.measured(port, cell, shape)
        self.finish(port, cell, shape)
        return sample

    def measured(self, port: int, cell: Cell, shape: Shape) -> Sample:
        step = cell.for_peers if self.system.program and cell.for_peers else cell.step
        timeout = self.timeout + (shape.seconds if shape.seconds < steps.UNLIMITED else 0)
        rewriting, cpu = self.system.rewriting(), self.system.cpu_seconds()
        try:
            sample = self.generator.run(port, step, self.data.size, shape, timeout)
        except Failed as failure:
            # A single command that was refused has changed nothing, which saves a fill.
            if not isinstance(failure, Stuck) and len(cell.commands()) == 1 and not cell.before:
                with contextlib.suppress(Failed, OSError, harness.ReplyError):
                    self.check_sizes(cell.slack)
            raise
        requests = sample["rps"] * sample["seconds"]
        sample["server_us"] = round((self.system.cpu_seconds() - cpu) * 1e6 / requests, 3)
        sample["rewriting"] = rewriting
        if "<i" in step:
            self.counter += sample["steps"]
        return sample

    def finish(self, port: int, cell: Cell, shape: Shape) -> None:
        self.unmeasured(port, cell.after, shape)
        if not cell.spoils:
            self.check_sizes(cell.slack)

    def unmeasured(self, port: int, step: str, shape: Shape) -> None:
        if step:
            each = Shape(pipeline=shape.connections, steps=shape.connections)
            self.generator.run(port, step, self.data.size, each, self.timeout)

    def measure(self, cell: Cell, shape: Shape) -> Sample:
        return self.attempt(lambda port: self.run(port, cell, shape))


@contextlib.contextmanager
def subjects_of(
    systems: list[System], data: DataSet, generator: Generator, timeout: float
) -> Iterator[list[Subject]]:
    """Removes the servers and their folders at the end."""
    with contextlib.ExitStack() as stack:
        yield [Subject(stack.enter_context(each), data, generator, timeout) for each in systems]


def error_of(samples: list[Sample]) -> str:
    return str(samples[-1].get("error", "")) if samples else ""


def median(samples: list[Sample], field: str = "rps") -> float:
    return float(statistics.median(sample[field] for sample in samples))


def fastest_peer(samples: Samples) -> str | None:
    """Among those that did not fail."""
    peers = [name for name, own in samples.items() if name != KVORUM and own and not error_of(own)]
    return max(peers, key=lambda name: median(samples[name])) if peers else None


def ratio(samples: Samples, field: str = "rps", paired: bool = True) -> float | None:
    """kvorum to the fastest peer: the median of the rounds' ratios, or if their rounds were not
    `paired`, the ratio of the medians. None if kvorum or all peers failed."""
    ours, peer = samples[KVORUM], fastest_peer(samples)
    if peer is None or error_of(ours):
        return None
    if not paired:
        return median(ours, field) / median(samples[peer], field)
    return float(statistics.median(a[field] / b[field] for a, b in zip(ours, samples[peer])))


def shown(number: float | None) -> str:
    if number is None:
        return ""
    return f"{number:,.0f}" if number >= 100 else f"{number:.{2 if number >= 0.1 else 3}f}"


def column(samples: list[Sample], field: str = "rps") -> str:
    return "failed" if error_of(samples) else shown(median(samples, field)) if samples else ""


def errors(name: str, samples: Samples) -> list[str]:
    """Items of a Markdown list."""
    return [f"- {name}, {who}: {error_of(own)}" for who, own in samples.items() if error_of(own)]


def alternate(
    subjects: list[Subject], rounds: int, measure: Callable[[Subject, int], Sample], turn: int = 0
) -> Samples:
    """Calls `measure` with each subject and round. The order is reversed in every round, and
    `turn` chooses the first."""
    samples: Samples = {subject.system.name: [] for subject in subjects}
    for number in range(rounds):
        for subject in subjects if (number + turn) % 2 else subjects[::-1]:
            own = samples[subject.system.name]
            if not error_of(own):
                own.append(measure(subject, number))
    return samples
