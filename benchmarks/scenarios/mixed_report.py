"""The tables of the scenario `mixed`."""

import dataclasses
import statistics

import cells
import peers
import report
from cells import Samples
from mixed_systems import Role, SetUp, SetUpSystem
from mixed_traffic import Mix

RATIO_TABLES = [
    ("Rate, as a ratio to `appendfsync always`", Role.ALWAYS, "rps"),
    ("p99, as a ratio to the same peer (lower is better)", Role.ALWAYS, "p99_ms"),
    ("Rate, as a ratio to `appendfsync always` with `WAITAOF 1 1 0`", Role.WAITAOF, "rps"),
    ("Rate, as a ratio to `appendfsync everysec`", Role.EVERYSEC, "rps"),
    ("Rate, as a ratio to the baseline", Role.BASELINE, "rps"),
]


@dataclasses.dataclass
class Row:
    mix: Mix
    systems: list[SetUpSystem]
    samples: Samples

    def compared(self, set_up: SetUp, role: Role) -> Samples:
        """The samples of the systems with this role that kvorum in `set_up` is compared with."""
        wanted = set_up if role is Role.BASELINE else set_up.of_peer()
        chosen = (each for each in self.systems if (each.set_up, each.role) == (wanted, role))
        return {each.name: self.samples[each.name] for each in chosen}

    def ratio(self, set_up: SetUp, role: Role, field: str) -> float | None:
        ours = {peers.KVORUM: self.samples[set_up.title]}
        return cells.ratio(ours | self.compared(set_up, role), field)


def shown(ratio: float | None) -> str:
    return cells.shown(ratio) or "failed"


def mean(ratios: list[float | None]) -> float | None:
    """None if a mix has failed, because the mean of the others would be misleading."""
    return statistics.geometric_mean(filter(None, ratios)) if all(ratios) else None


def ratio_table(rows: list[Row], set_ups: list[SetUp], role: Role, field: str) -> str:
    """Has only the mixes and set-ups in which `role` took part, and is empty if there are none."""
    set_ups = [each for each in set_ups if any(row.compared(each, role) for row in rows)]
    if not set_ups:
        return ""
    rows = [row for row in rows if row.compared(set_ups[0], role)]
    columns = [[row.ratio(each, role, field) for row in rows] for each in set_ups]
    table = [["mix", "traffic", "connections × in flight", *(each.title for each in set_ups)]]
    for mix, ratios in zip((row.mix for row in rows), zip(*columns)):
        shape = f"{mix.connections} × {mix.in_flight:,}"
        table.append([mix.name, mix.about, shape, *map(shown, ratios)])
    table.append(["**geometric mean**", "", "", *(shown(mean(each)) for each in columns)])
    return str(report.markdown(table))


def figures_table(rows: list[Row]) -> str:
    fields = ("rps", "p99_ms", "server_us", "generator_busy")
    table = [["mix", "system", "commands/s", "p99 ms", "CPU µs/command", "generator's cores"]]
    for row in rows:
        for name, own in row.samples.items():
            figures = (cells.column(own, each) if each in own[0] else "" for each in fields)
            table.append([row.mix.name, name, *figures])
    return str(report.markdown(table))
