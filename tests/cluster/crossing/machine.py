"""The machine of one process, as the preloaded library simulates it: calls that are held, a disk
that fills up, and power cuts. rules.h and journal.h have the formats."""

import collections
import itertools
import os
import pathlib
import shutil

ROOT = pathlib.Path(__file__).resolve().parents[3]

# `call` is a name in calls.cc. `subject`, usually a path, and `thread` are patterns.
Point = collections.namedtuple("Point", "call subject thread skip", defaults=("*", "*", 0))


def place_for_disks(size):
    """A folder in memory if `size` bytes fit there, or None for the temporary folder."""
    in_memory = os.path.isdir("/dev/shm") and shutil.disk_usage("/dev/shm").free > size
    return os.environ.get("TEST_TMPDIR", "/dev/shm" if in_memory else None)


def speed_up_starts():
    # The cases have one size, and the engine's calibration would take most of their time.
    os.environ.pop("KVORUM_FULL_SIZE", None)
    os.environ["MALLOC_CONF"] = "thp:default"  # clearing huge pages makes each start costly


class Rule:
    """Applies until it is released."""

    def __init__(self, machine, name, line):
        self.machine, self.name = machine, name
        machine.rules[name] = line
        machine.publish()

    def reached(self):
        return (self.machine.control / self.name).exists()

    def release(self):
        self.machine.rules.pop(self.name, None)
        self.machine.publish()


class Machine:
    """Takes the place of a node's Disk. Only files below `disk` are affected."""

    def __init__(self, folder, writes_directly=True):
        self.writes_directly = writes_directly
        self.disk = folder.resolve() / "disk"
        self.control = folder / "control"
        self.rules = {}
        self.names = (f"rule-{number}" for number in itertools.count())
        for each in (self.disk, self.control):
            shutil.rmtree(each, ignore_errors=True)
            each.mkdir(parents=True)

    @staticmethod
    def library():
        built = ROOT / "build/release/tests/libcrossing_faults.so"
        return os.environ.get("KVORUM_CROSSING_LIBRARY", str(built))

    def settings(self):
        places = [f"KVORUM_CROSSING_DISK={self.disk}", f"KVORUM_CROSSING_CONTROL={self.control}"]
        return places + ["KVORUM_CROSSING_DIRECT=1"] * self.writes_directly

    def publish(self):
        new = self.control / "rules.new"
        new.write_text("".join(f"{line}\n" for line in self.rules.values()))
        new.rename(self.control / "rules")

    def hold(self, point):
        name = next(self.names)
        line = f"hold {name} {point.call} {point.thread} {point.subject} {point.skip}"
        return Rule(self, name, line)

    def fill(self):
        return Rule(self, next(self.names), "full")

    def keep_journal(self):
        """Allows one power cut. What is on the disk when the next process starts is durable."""
        (self.control / "journal").mkdir()
        (self.control / "kept").mkdir()

    def drop_unsynced(self):
        """Leaves only the bytes that a sync of their file has covered, and the names that a sync of
        their folder has. The process must have ended."""
        journal = Journal(self.control)
        shutil.rmtree(self.disk)
        journal.restore_folder(next(iter(journal.folders)), self.disk)
        shutil.rmtree(self.control / "journal")
        shutil.rmtree(self.control / "kept")


class Journal:
    def __init__(self, control):
        self.kept = control / "kept"
        self.folders = {}  # id: (time, entries), the root first
        self.changes = collections.defaultdict(list)  # id: those that no sync has covered
        for path in sorted((control / "journal").iterdir(), key=lambda each: int(each.name)):
            with path.open("rb") as records:
                while (line := records.readline()).endswith(b"\n"):
                    kind, inode, *numbers = line.decode().split()
                    getattr(self, f"read_{kind}")(records, inode, *map(int, numbers))

    def read_change(self, records, inode, time, size, offset, length):
        self.changes[inode].append((time, size, offset, records.read(length)))

    def read_synced(self, _, inode, time):
        self.changes[inode] = [change for change in self.changes[inode] if change[0] > time]

    def read_written(self, _, inode):
        self.changes[inode].pop()

    def read_folder(self, records, inode, time, count):
        lines = [records.readline().decode() for _ in range(count)]
        if all(line.endswith("\n") for line in lines):
            listing = (time, [line[:-1].split(" ", 2) for line in lines])
            self.folders[inode] = max(listing, self.folders.get(inode, listing))

    def restore_folder(self, inode, path):
        path.mkdir(mode=0o700)
        for kind, child, name in self.folders.get(inode, (0, []))[1]:
            (self.restore_folder if kind == "d" else self.restore_file)(child, path / name)

    def restore_file(self, inode, path):
        shutil.copy(self.kept / inode, path)
        with path.open("r+b") as file:
            for _, _, offset, old in reversed(self.changes[inode]):
                file.seek(offset)
                file.write(old)
            if self.changes[inode]:
                file.truncate(self.changes[inode][0][1])
