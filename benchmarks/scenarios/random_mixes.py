"""Mixes that nobody has tuned to. A seed draws cells of the sweep, their shares and clients."""

import random

import sweep_coverage
from cells import Cell, DataSet
from mixed_traffic import KEYS, Mix
from steps import commands

CELLS = range(3, 9)
SHARES = (1, 1, 2, 4, 8)
# Connections, and commands in flight on each.
CLIENTS = ((1, 100), (4, 1), (4, 32), (16, 1), (16, 8), (50, 1), (50, 16), (200, 1))
WORK_MAX = 100
# Only one of the peers has these, or they would take the data away from the other cells.
LEFT_OUT = {"DELIFEQ", "DELEX", "DIGEST", "INCREX", "XCFGSET", "SWAPDB", "RENAME"}


def can_mix(cell: Cell) -> bool:
    needs_more = cell.before or cell.after or cell.serial or cell.spoils or cell.for_peers
    if needs_more or cell.waits() or cell.work > WORK_MAX or "<i" in cell.step:
        return False
    return LEFT_OUT.isdisjoint(cell.commands())


def mixable() -> list[tuple[DataSet, Cell]]:
    """Data sets that fill with the same command use the same keys, so only the first counts."""
    first: dict[str, DataSet] = {}
    for data in sweep_coverage.data_sets(KEYS):
        if any(can_mix(cell) for _, cell in data.chosen("")):
            first.setdefault(data.fills[0].command, data)
    return [(data, cell) for data in first.values() for _, cell in data.chosen("") if can_mix(cell)]


def random_mix(seed: int) -> Mix:
    draw = random.Random(seed)
    chosen = draw.sample(mixable(), draw.choice(CELLS))
    order = [cell for _, cell in chosen for _ in range(draw.choice(SHARES))]
    draw.shuffle(order)
    # The cells change each other's data, so any reply but an error is right.
    step = ";".join(" ".join(words) + " => ?" for cell in order for words, _ in commands(cell.step))
    fills = list(dict.fromkeys(fill for data, _ in chosen for fill in data.fills))
    about = ", ".join(cell.name() for _, cell in chosen)
    return Mix(f"random-{seed}", about, step, *draw.choice(CLIENTS), fills)
