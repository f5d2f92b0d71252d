"""What clients have written, and what a copy of the data must therefore hold. Each key is written
by one command, usually with APPEND, so a write that is applied twice shows too."""

import dataclasses
import math
import time

# After these errors nothing was written.
REFUSALS = ("CLUSTERDOWN", "TRYAGAIN", "NOSPACE", "LOADING")


@dataclasses.dataclass
class Write:
    values: dict
    atomic: bool = True
    began: float = dataclasses.field(default_factory=time.monotonic)
    acknowledged: float = math.inf
    refused: bool = False

    def acknowledge(self):
        self.acknowledged = time.monotonic()


class Ledger:
    def __init__(self):
        self.writes = []
        self.flush = Write({}, began=math.inf)  # FLUSHALL

    def begin(self, values, atomic=True):
        write = Write(values, atomic)
        self.writes.append(write)
        return write

    def keys(self):
        return [key for write in self.writes for key in write.values]

    def is_required(self, write, since, until):
        flushed = self.flush.began < until and write.began < self.flush.acknowledged
        return write.acknowledged < since and not flushed

    def is_forbidden(self, write, since):
        flushed = write.acknowledged < self.flush.began and self.flush.acknowledged < since
        return write.refused or flushed

    def faults(self, found, since=None, until=None):
        """Judges a copy of one moment between `since` and `until`, by default now. `found` maps its
        keys to their values, or to None if the values are not known."""
        since, until = since or time.monotonic(), until or time.monotonic()
        faults = []
        for write in self.writes:
            present = [key for key in write.values if key in found]
            missing = [key for key in write.values if key not in found]
            if missing and self.is_required(write, since, until):
                faults.append(f"{len(missing)} acknowledged keys are lost, such as {missing[0]}")
            elif missing and present and write.atomic:
                faults.append(f"half of a write: {present[0]} without {missing[0]}")
            if present and self.is_forbidden(write, since):
                faults.append(f"{present[0]} was refused or flushed, but exists")
            wrong = [key for key in present if found[key] not in (None, write.values[key])]
            faults += [f"{key} has a wrong value" for key in wrong]
        return faults
