"""The tables of the scenario `cache`. A case is a set-up with a policy."""

import math

import cells
import report
from cells import Samples
from peers import KVORUM
from steps import Sample

HIT_POINTS_BEHIND_MAX = 2
FOLDER_PER_LIMIT_MAX = 3
FOLDER_EXTRA_MIB_MAX = 128
LEVEL_GROWTH_MAX = 0.1
HITS = {"hit_percent": "hit ratio", "hit_percent_after": "hit ratio after the kill"}
USAGE = ("memory", "folder")


def quarter_peaks(series: list[float]) -> list[float]:
    """The quarters of a short series overlap."""
    size = len(series) / 4
    return [max(series[int(i * size) : math.ceil((i + 1) * size)]) for i in range(4)]


def peaks(own: list[Sample], field: str) -> list[float]:
    """Of each quarter, over all rounds."""
    return [max(each) for each in zip(*(sample[f"{field}_quarters"] for sample in own))]


def peak(own: list[Sample], field: str) -> float:
    return float(max(sample[field] for sample in own))


def speed_row(own: list[Sample]) -> list[str]:
    row = [f"{cells.median(own, field):.2f}%" for field in HITS]
    row += [cells.column(own, field) for field in ("keys", "rps", "p99_ms")]
    return row + [f"{cells.median(own, 'generator_busy'):.0%}"]


def usage_row(own: list[Sample]) -> list[str]:
    row = [f"{cells.median(own, 'set_mib'):,.0f}"]
    for field in USAGE:
        row.append(f"{peak(own, field):,.0f}")
        row.append(" / ".join(f"{each:,.0f}" for each in peaks(own, field)))
    return row


def goals(samples: Samples, limit_mib: float) -> list[tuple[str, str, str, bool]]:
    """For each goal: its name, kvorum's figure, the wanted figure, and whether it is met.
    `samples` has no system that failed."""
    ours, found = samples[KVORUM], []
    theirs = [own for name, own in samples.items() if name != KVORUM]
    if theirs:
        for field, title in HITS.items():
            points = cells.median(ours, field) - max(cells.median(own, field) for own in theirs)
            met = points >= -HIT_POINTS_BEHIND_MAX
            found.append((title, f"{points:+.2f} points", f">= -{HIT_POINTS_BEHIND_MAX}", met))
        rate, p99 = (cells.ratio(samples, field) or 0 for field in ("rps", "p99_ms"))
        found.append(("throughput (p99)", f"{rate:.2f} × ({p99:.2f} ×)", ">= 1", rate >= 1))
    folder, bound = peak(ours, "folder"), FOLDER_PER_LIMIT_MAX * limit_mib + FOLDER_EXTRA_MIB_MAX
    found.append(("folder's peak", f"{folder:,.0f} MiB", f"<= {bound:,.0f}", folder <= bound))
    for field in USAGE:
        *earlier, last = peaks(ours, field)
        growth, wanted = last / max(*earlier, 1) - 1, f"<= {LEVEL_GROWTH_MAX:+.0%}"
        found.append((f"{field} levels off", f"{growth:+.0%}", wanted, growth <= LEVEL_GROWTH_MAX))
    return found


def document(cases: dict[str, Samples], limit_mib: float) -> str:
    speed = [["case", "server", *HITS.values(), "keys held", "requests/s", "p99 ms", "generator"]]
    usage = [["case", "server", "values set", "memory", "by quarter", "folder", "by quarter"]]
    verdicts = [["case", "goal", "kvorum", "wanted", "result"]]
    for case, all_samples in cases.items():
        samples = {name: own for name, own in all_samples.items() if not cells.error_of(own)}
        speed += [[case, name, *speed_row(own)] for name, own in samples.items()]
        usage += [[case, name, *usage_row(own)] for name, own in samples.items()]
        if KVORUM in samples:
            for *texts, met in goals(samples, limit_mib):
                verdicts.append([case, *map(str, texts), "met" if met else "MISSED"])
    tables = {
        "Medians of the rounds. Only kvorum is killed": speed,
        "Peaks of the largest server in MiB. The quarters end before the kill": usage,
        "Goals, against the best peer": verdicts,
    }
    return "\n\n".join(f"{title}:\n\n{report.markdown(rows)}" for title, rows in tables.items())
