"""All data sets of the sweep, and whether their cells cover kvorum's data commands."""

from typing import Any

import sweep_collections
import sweep_keys
from cells import DataSet

DATA_CATEGORIES = {"@read", "@write", "@keyspace", "@scripting", "@transaction"}
SIZE_MIN = 10

# A container stands for all its subcommands.
EXCLUDED = {
    "FLUSHALL": "leaves no data to repeat it on; `large` measures it",
    "FLUSHDB": "leaves no data to repeat it on; `large` measures it",
    "MIGRATE": "depends on a second server; DUMP and RESTORE do its work",
    "OBJECT|FREQ": "an error without an eviction policy, which the sweep does not set",
    "OBJECT|IDLETIME": "an error without an eviction policy, which the sweep does not set",
    "LOLWUT": "is flagged as a read, but reads no data",
    "SCRIPT": "manages code, not data",
    "FUNCTION": "manages code, not data",
}


def data_sets(size: int) -> list[DataSet]:
    return [make(size) for make in sweep_keys.DATA_SETS + sweep_collections.DATA_SETS]


def data_commands(table: list[Any]) -> set[str]:
    """From the reply to COMMAND, with subcommands in the place of their containers."""
    rows = [each for row in table for each in row[9] or [row]]
    names = {row[0].decode().upper() for row in rows if DATA_CATEGORIES & set(row[6])}
    return {name for name in names if not name.endswith("|HELP")}


def problems(table: list[Any]) -> list[str]:
    """`table` is kvorum's reply to COMMAND."""
    families = (family for data in data_sets(SIZE_MIN) for family in data.families.values())
    measured = {name for family in families for cell in family for name in cell.commands()}
    wanted = data_commands(table)
    containers = {name.partition("|")[0] for name in wanted}
    found = [
        f"{name} has no cell, and no reason in EXCLUDED"
        for name in sorted(wanted - measured)
        if name not in EXCLUDED and name.partition("|")[0] not in EXCLUDED
    ]
    found += [f"{name} is excluded, but has a cell" for name in EXCLUDED if name in measured]
    stale = sorted(set(EXCLUDED) - wanted - containers)
    return found + [f"{name} is excluded, but is no data command" for name in stale]
