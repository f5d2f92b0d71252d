"""The results of the sweep as text, the worst first."""

import dataclasses
import itertools
import statistics
from typing import Any, Iterable

import cells
import report
from cells import Samples, shown
from peers import KVORUM

Results = dict[str, Any]  # what is saved as JSON

MEAN_WANTED = 1.1
RATIO_WANTED = 0.8
GROWTH_MAX = 2  # times the peer's; less can be noise
GENERATOR_BUSY_MAX = 0.9


@dataclasses.dataclass(frozen=True)
class Row:
    family: str
    name: str
    size: int
    samples: Samples
    ratio: float | None

    def failed(self) -> bool:
        return bool(cells.error_of(self.samples[KVORUM]))

    def title(self) -> str:
        return f"{self.family}, {self.name}, {self.size:,}"


def rows_of(results: Results) -> list[Row]:
    found = []
    for cell in results["cells"]:
        ratio = cells.ratio(cell["samples"], paired=not results["reused"])
        found.append(Row(cell["family"], cell["name"], cell["size"], cell["samples"], ratio))
    return found


def mean(rows: Iterable[Row]) -> float | None:
    """Geometric, of the rows that have a ratio."""
    ratios = [row.ratio for row in rows if row.ratio is not None]
    return statistics.geometric_mean(ratios) if ratios else None


def worst_first(rows: list[Row]) -> list[Row]:
    rated = (row for row in rows if row.failed() or row.ratio is not None)
    return sorted(rated, key=lambda row: row.ratio or 0)


def ratio_table(rows: list[Row]) -> str:
    lines = [["ratio", "family", "commands", "size", "kvorum/s", "peer/s", "peer"]]
    lines[0] += ["kvorum CPU µs", "peer CPU µs"]
    for row in rows:
        peer = cells.fastest_peer(row.samples) or ""
        both = (row.samples[KVORUM], row.samples.get(peer, []))
        line = [shown(row.ratio) or "failed", row.family, row.name, f"{row.size:,}"]
        line += [*(cells.column(each) for each in both), peer]
        lines.append(line + [cells.column(each, "server_us") for each in both])
    return str(report.markdown(lines))


def family_table(rows: list[Row]) -> str:
    sizes = sorted({row.size for row in rows})
    groups = {row.family: [each for each in rows if each.family == row.family] for row in rows}
    lines = [["geometric mean", *(f"{size:,}" for size in sizes), "all sizes"]]
    for name, group in {**groups, "all": rows}.items():
        by_size = (mean(row for row in group if row.size == size) for size in sizes)
        lines.append([name, *map(shown, by_size), shown(mean(group))])
    return str(report.markdown(lines))


def growths(rows: list[Row]) -> list[list[str]]:
    """Commands whose time per request grows much more than the peer's between two sizes."""
    by_command: dict[tuple[str, str], list[Row]] = {}
    for row in sorted(rows, key=lambda row: row.size):
        if row.ratio is not None:
            by_command.setdefault((row.family, row.name), []).append(row)
    found = []
    for (family, name), own in by_command.items():
        candidates = []
        for small, large in itertools.combinations(own, 2):
            ours = cells.median(small.samples[KVORUM]) / cells.median(large.samples[KVORUM])
            excess = (small.ratio or 0) / (large.ratio or 1)
            if min(ours, excess) > GROWTH_MAX:
                line = [family, name, f"{small.size:,} to {large.size:,}"]
                candidates.append((excess, [*line, shown(ours), shown(ours / excess)]))
        if candidates:
            found.append(max(candidates))
    return [line for _, line in sorted(found, reverse=True)]


def remarks(rows: list[Row]) -> list[str]:
    """What makes a ratio doubtful."""
    unrated, limited, rewriting = [], [], []
    for row in rows:
        peer = cells.fastest_peer(row.samples)
        if peer is None:
            unrated.append(row.title())
            continue
        if cells.median(row.samples[peer], "generator_busy") > GENERATOR_BUSY_MAX:
            limited.append(row.title())
        if cells.median(row.samples[peer], "rewriting") > 0.5:
            rewriting.append(row.title())
    kinds = {
        "No peer has a figure": unrated,
        "The generator limited the peer": limited,
        "The peer was rewriting its log when the cell began": rewriting,
    }
    return [f"{what} ({len(which)}): {'; '.join(which)}." for what, which in kinds.items() if which]


def about(results: Results) -> str:
    text = (
        f"{report.describe(results['machine'])}. Commands per second, as a ratio to the fastest of "
        f"{', '.join(results['peers'])}. Up to {results['connections']} connections, pipeline "
        f"{results['pipeline']}, {results['rounds']} round(s) of {results['seconds']} s."
    )
    return text + (" The peers' figures are from an earlier run." if results["reused"] else "")


def document(results: Results, worst: int | None = None) -> str:
    """Lists all cells, or the `worst` ones and at least all that miss the target."""
    rows = rows_of(results)
    ordered = worst_first(rows)
    failed = sum(row.failed() for row in rows)
    low = sum(row.ratio is not None and row.ratio < RATIO_WANTED for row in rows)
    growing = growths(rows)
    parts = [about(results)]
    parts.append(ratio_table(ordered if worst is None else ordered[: max(worst, failed + low)]))
    if growing:
        head = ["family", "grows faster than on the peer", "sizes", "kvorum x", "peer x"]
        parts.append(report.markdown([head, *growing]))
    parts.append("\n".join(line for row in rows for line in cells.errors(row.title(), row.samples)))
    parts += [*remarks(rows), family_table(rows)]
    parts.append(
        f"{len(rows)} cells. Geometric mean {shown(mean(rows)) or 'unknown'} (wanted: "
        f"{MEAN_WANTED}), without {failed} that failed. {low} are under {RATIO_WANTED}. "
        f"{len(growing)} command(s) grow over {GROWTH_MAX} times as much as on the peer."
    )
    return "\n\n".join(filter(None, parts)) + "\n"
