"""The figures of the scenario `etcd_api`, their targets and their tables."""

import dataclasses
import math
import statistics
from collections.abc import Iterator
from typing import Any

import report
from etcd_api_members import ETCD, KVORUM
from steps import Sample

CALL_PARTS = ("grpc", "grpc-tls", "json", "json-tls")


@dataclasses.dataclass(frozen=True)
class Target:
    """A bound for kvorum's figure, or for its ratio to etcd's figure."""

    bound: float
    at_least: bool = False
    of_ratio: bool = False

    def verdict(self, values: list[float], ratio: float | None) -> str:
        """A bound for the figure itself must hold in every round."""
        wanted = f"{'>=' if self.at_least else '<='} {self.bound:g}{' x' if self.of_ratio else ''}"
        if not self.of_ratio:
            judged = values
        elif ratio is None:
            return wanted
        else:
            judged = [ratio]
        met = min(judged) >= self.bound if self.at_least else max(judged) <= self.bound
        return f"{wanted}: {'met' if met else 'MISSED'}"


@dataclasses.dataclass(frozen=True)
class Figure:
    case: str
    name: str
    value: float
    target: Target | None = None


@dataclasses.dataclass
class Round:
    """What one part has measured on one cluster. After an `error`, it has no figures."""

    figures: list[Figure] = dataclasses.field(default_factory=list)
    samples: dict[str, Sample] = dataclasses.field(default_factory=dict)
    error: str = ""


Rounds = dict[str, list[Round]]  # of one part, by system


def number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def summary(values: list[float]) -> str:
    if not values:
        return ""
    median = number(statistics.median(values))
    if min(values) == max(values):
        return median
    return f"{median} ({number(min(values))} to {number(max(values))})"


class Row:
    """One figure in all rounds of both systems."""

    def __init__(self, rounds: Rounds, index: int, figure: Figure) -> None:
        self.figure = figure
        self.ours, self.theirs = (
            [each.figures[index].value for each in rounds.get(system, []) if not each.error]
            for system in (KVORUM, ETCD)
        )
        ratios = [
            ours.figures[index].value / theirs.figures[index].value
            for ours, theirs in zip(rounds[KVORUM], rounds.get(ETCD, []))
            if not ours.error and not theirs.error and theirs.figures[index].value > 0
        ]
        self.ratio = statistics.median(ratios) if ratios else None

    def cells(self) -> list[str]:
        figure = self.figure
        target = figure.target
        has_ratio = self.ratio is not None and (target is None or target.of_ratio)
        ratio = f"{self.ratio:.2f}" if has_ratio else ""
        verdict = target.verdict(self.ours, self.ratio) if target and self.ours else ""
        return [figure.case, figure.name, summary(self.ours), summary(self.theirs), ratio, verdict]

    def short(self) -> str:
        sides = (number(statistics.median(s)) if s else "-" for s in (self.ours, self.theirs))
        return " / ".join(sides) + ("" if self.ratio is None else f" = {self.ratio:.2f}")


def rows_of(rounds: Rounds) -> list[Row]:
    measured = [each.figures for own in rounds.values() for each in own if not each.error]
    figures = measured[0] if measured else []
    return [Row(rounds, index, figure) for index, figure in enumerate(figures)]


def targets_section(parts: dict[str, Rounds]) -> Iterator[str]:
    chosen = [part for part in parts if part not in CALL_PARTS]
    if rows := [[part, *row.cells()] for part in chosen for row in rows_of(parts[part])]:
        head = ["part", "case", "figure", KVORUM, ETCD, "ratio", "target"]
        yield report.markdown([head, *rows])


def calls_section(parts: dict[str, Rounds]) -> Iterator[str]:
    """The worst ratio comes first."""
    columns = {part: rows_of(parts[part]) for part in CALL_PARTS if part in parts}
    columns = {part: rows for part, rows in columns.items() if rows}
    lines = sorted(zip(*columns.values()), key=lambda line: -max(r.ratio or 0 for r in line))
    if rows := [[line[0].figure.case, *(row.short() for row in line)] for line in lines]:
        yield "Median time of each call in ms, as kvorum / etcd = ratio. The worst ratio is first."
        yield report.markdown([["call", *columns], *rows])


def server_us(sample: Sample) -> float:
    rate = sample["rps"] if "rps" in sample else sample["deliveries_per_s"]
    return float(1e4 * sample["servers_percent"] / rate) if rate else math.inf


def cpu_cells(samples: list[Sample]) -> list[str]:
    if not samples:
        return ["", "", ""]
    percents = (report.median(samples, f"{who}_percent") for who in ("generator", "servers"))
    cost = statistics.median(map(server_us, samples))
    return [*(f"{percent:.0f}" for percent in percents), number(cost)]


def cpu_section(parts: dict[str, Rounds]) -> Iterator[str]:
    rows = []
    for part, rounds in parts.items():
        for case in dict.fromkeys(c for own in rounds.values() for r in own for c in r.samples):
            rows.append([part, case])
            for system in (KVORUM, ETCD):
                own = rounds.get(system, [])
                rows[-1] += cpu_cells([each.samples[case] for each in own if not each.error])
    if rows:
        head = ["part", "case"]
        for system in (KVORUM, ETCD):
            head += [f"{system}: generator %", "members %", "µs each"]
        yield (
            "CPU time in percent of one core, and the time of all members for each request or "
            "delivery."
        )
        yield report.markdown([head, *rows])


def each_round(parts: dict[str, Rounds]) -> Iterator[tuple[str, Round]]:
    for part, rounds in parts.items():
        for system, own in rounds.items():
            for count, each in enumerate(own, 1):
                yield f"{system}, {part}, round {count}", each


def remarks(parts: dict[str, Rounds]) -> Iterator[str]:
    for name, each in each_round(parts):
        if each.error:
            yield f"{name} FAILED: {each.error}"
        for case, sample in each.samples.items():
            if errors := sample.get("errors"):
                first = sample["first_error"]
                yield f"{name}, {case}: {errors:,} calls failed, the first with: {first}"


def document(results: dict[str, Any], parts: dict[str, Rounds]) -> str:
    beside = f" and of etcd {results['etcd']}" if results["etcd"] else ""
    about = (
        f"{report.describe(results['machine'])}. Three members of kvorum{beside}. Figures are the "
        "median and range of alternating rounds. A ratio is the median of kvorum / etcd."
    )
    sections = [*targets_section(parts), *calls_section(parts), *cpu_section(parts)]
    return "\n\n".join([about, *results["notes"], *sections, *remarks(parts)]) + "\n"
