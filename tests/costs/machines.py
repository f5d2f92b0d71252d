"""Nodes with default options on small machines: little memory, and a small disk and $TMPDIR."""

import contextlib
import operator
import os
import pathlib
import re
import shutil
import time

from tests.clients import harness
from tests.cluster.disk_full_test import SmallDisk
from tests.cluster.space_test import MIB, NOISE, RETRYABLE, capped_cluster, take_all_but

# The MiB of disk and of memory of each member.
MACHINES = {1: [(400, 256)], 3: [(400, 256), (460, 384), (900, 256)]}
TEMPORARY_MIB = 100
# Resident memory also counts the program's code, and memory that the node has moved to files.
BEYOND_MEMORY_MIB = 64
FULL_FREE_MIB = 60  # just below storage.min_free_bytes
GAPS_MIB_MAX = 32  # half of it
LEAST_FREE_MIB = 8
SETTLING_SECONDS = 15
RECOVERY_SECONDS = 40
REBUILD_SECONDS = 120
PROBE = [("SET", "probe", NOISE[:70_000]), ("DEL", "probe")]


class Fault(Exception):
    """The product has broken a promise."""


def is_temporary(reply):
    is_error = isinstance(reply, harness.ReplyError)
    return is_error and ("NOSPACE" in str(reply) or str(reply).startswith(RETRYABLE))


def reserve_bytes(node):
    try:
        return (node.folder / "data/reserve").stat().st_blocks * 512
    except FileNotFoundError:
        return 0


class Machines(contextlib.ExitStack):
    def __init__(self, members, more_disk_mib=0):
        super().__init__()
        self.more_disk_mib = more_disk_mib
        sizes = [(disk + more_disk_mib, memory) for disk, memory in MACHINES[members]]
        self.temporary = {}
        with contextlib.ExitStack() as stack:
            folders = [stack.enter_context(SmallDisk(TEMPORARY_MIB * MIB)) for _ in range(members)]

            def prepare(node):
                folder, command = folders[node.name], node.command
                self.temporary[node] = folder
                node.extra = []
                node.command = lambda: ["env", f"TMPDIR={folder}", *command()]

            self.nodes = stack.enter_context(capped_cluster(sizes, prepare)).nodes
            # In a cluster, clients use a follower, and the disks of a majority get full.
            self.node, self.majority = self.nodes[members // 2], self.nodes[: members // 2 + 1]
            self.push(stack.pop_all())
        self.reserves = [reserve_bytes(node) for node in self.nodes]
        self.connection = None
        self.callback(self.disconnect)

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def client(self):
        if self.connection is None:
            self.connection = harness.Client(self.node.port, timeout=120)
        return self.connection

    def insist(self, commands, what):
        """Repeats the commands from the first that is refused for now. Returns their replies."""
        replies, deadline = [], time.monotonic() + RECOVERY_SECONDS
        while len(replies) < len(commands):
            (reply,) = self.client().pipeline([commands[len(replies)]])
            if not is_temporary(reply):
                replies.append(reply)
            elif time.monotonic() > deadline:
                raise Fault(f"{what}: still {reply!s:.60}, with {self.free_mib()} MiB free")
            else:
                time.sleep(0.02)
        return replies

    def free_mib(self):
        """What a node has taken from its reserve counts against it."""
        free = (shutil.disk_usage(node.folder).free for node in self.nodes)
        taken = (full - reserve_bytes(node) for node, full in zip(self.nodes, self.reserves))
        return min(map(operator.sub, free, taken)) // MIB

    def is_refusing(self):
        return "NOSPACE" in str(self.client().pipeline(PROBE)[0])

    def is_budget_used_up(self):
        """The last node has room, if there are several, so only the budget makes it refuse."""
        with harness.Client(self.nodes[-1].port, timeout=120) as client:
            return "NOSPACE" in str(client.pipeline(PROBE)[0])

    def wait_for_room(self):
        self.insist(PROBE, "a write")

    def fill(self):
        """Makes the disks as small as their data. A file takes the rest. A node also counts the
        gaps that removals have left in its files, so the file grows until the node refuses."""
        began = time.monotonic()

        def is_full():
            gaps_mib = min(max(int(4 * (time.monotonic() - began)) - 8, 0), GAPS_MIB_MAX)
            for node in self.majority:
                take_all_but((FULL_FREE_MIB - gaps_mib) * MIB, node.folder / "ballast")
                take_all_but(0, self.temporary[node] / "ballast")
            return self.is_refusing() and self.is_budget_used_up()

        harness.wait_until(is_full, "the disk is full", RECOVERY_SECONDS, 0.02, ignore=OSError)

    def make_room(self):
        for node in self.majority:
            for folder in (node.folder, self.temporary[node]):
                (folder / "ballast").unlink(missing_ok=True)
            shutil.rmtree(node.folder / "data-backups", ignore_errors=True)

    def save(self):
        for node in self.nodes:
            with self.unless_rebuilt(node), harness.Client(node.port, timeout=120) as client:
                client.pipeline([("SAVE",)])

    @contextlib.contextmanager
    def unless_rebuilt(self, node):
        """The smallest member may fall behind, and have no room for a snapshot beside its store. It
        then serves nobody until it is rebuilt, which check_recovery() waits for."""
        try:
            yield
        except OSError:
            if node is not self.nodes[0] or "gives up its store" not in node.whole_log():
                raise

    def forget_peaks(self):
        for node in self.nodes:
            pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")

    def check_alive(self, seconds=0):
        """A node that has closed its connections may need a moment to end."""
        with contextlib.suppress(TimeoutError):
            harness.wait_until(lambda: not all(n.running() for n in self.nodes), "", seconds)
        for node in self.nodes:
            if not node.running():
                last = " / ".join(node.log().strip().splitlines()[-4:])[-1200:]
                raise Fault(f"node {node.name} has ended with {node.process.returncode}: {last}")

    def check_peaks(self):
        """Returns the highest peak in MiB."""
        peaks = []
        for node in self.nodes:
            status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
            if not (found := re.search(r"VmHWM:\s*(\d+)", status)):
                self.check_alive(seconds=10)
            peaks.append(int(found[1]) // 1024)
            # A write may spill half of the disk, and the pages of those files count as resident.
            bound = node.memory_mib + BEYOND_MEMORY_MIB + self.more_disk_mib // 2
            if peaks[-1] > bound:
                raise Fault(f"node {node.name} used {peaks[-1]} MiB, and may use {bound}")
        return max(peaks)

    def check_disks(self):
        """A checkpoint may borrow the last room, but must give it back."""

        def has_room():
            if self.free_mib() >= LEAST_FREE_MIB:
                return True
            self.save()

        try:
            harness.wait_until(has_room, "room", SETTLING_SECONDS, 0.2)
        except TimeoutError:
            raise Fault(f"the disk is used up: {self.free_mib()} MiB are free") from None

    @contextlib.contextmanager
    def watched(self):
        """Explains a lost connection."""
        try:
            yield
        except (OSError, harness.ReplyError) as error:
            self.check_alive(seconds=5)
            logs = (" / ".join(node.log().splitlines()[-6:])[-1200:] for node in self.nodes)
            raise Fault("\n  log:   ".join([repr(error), *logs])) from error

    def check_recovery(self):
        """FLUSHALL and then SET must work, on every member."""
        if self.insist([("FLUSHALL",)], "FLUSHALL") != ["OK"]:
            raise Fault("FLUSHALL fails")
        first = self.node
        for self.node in [*(node for node in self.nodes if node is not first), first]:
            replies = harness.wait_until(self.try_writes, "a rebuild", REBUILD_SECONDS, 0.2)
            if replies != ["OK", 1]:
                raise Fault(f"SET and DEL after FLUSHALL: {replies}")

    def try_writes(self):
        self.disconnect()
        writes = [("SET", "probe", os.urandom(1000)), ("DEL", "probe")]
        with self.unless_rebuilt(self.node):
            return self.insist(writes, "SET after FLUSHALL")
