"""A clock for all nodes of a cluster that stops while the machine keeps one of them waiting.

The clock advances in steps. The next step begins when every thread that was ready has had its share
of a processor or has gone to sleep. The clock also waits for a stalled disk. A node therefore
misses a timeout only if it computes or sleeps for too long, however busy the machine is.
"""

import contextlib
import mmap
import os
import pathlib
import select
import struct
import subprocess
import sys
import tempfile
import threading
import time

from tests.clients import harness, threads

STEP_SECONDS = 0.02  # a heartbeat's round trip passes about eight threads, each within one step
SHARE_SECONDS = 0.005  # of CPU time, for each thread in each step
SYNC_SECONDS = 0.2  # the disk has stalled if a sync of one byte takes longer
LAG, LIMIT = 0, 1  # the fields of `Control` in paced_clock.cc
UNLIMITED = 2**63 - 1


class PacedClock:
    def __init__(self, folder):
        self.control = folder / "paced-clock"
        self.control.write_bytes(struct.pack("3q", 0, UNLIMITED, 0))

    @staticmethod
    def library():
        return str(pathlib.Path(harness.binary()).parent / "tests/libpaced_clock.so")

    def settings(self):
        """The environment that the library needs."""
        return [f"KVORUM_PACED_CLOCK={self.control}"]

    @contextlib.contextmanager
    def following(self, processes):
        """The clock waits for these processes. Outside of this block it runs at the real speed."""
        pids = [str(process.pid) for process in processes]
        command = [sys.executable, "-B", "-m", __name__, self.control.resolve(), *pids]
        with subprocess.Popen(
            command, cwd=harness.ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as pacer:
            assert pacer.stdout.readline(), "the pacer has not started"
            yield
        assert pacer.returncode == 0, "the pacer has failed"


class DiskProbe(threading.Thread):
    """Syncs a file of its own. The faults that a test injects into a node do not affect it."""

    def __init__(self, folder):
        super().__init__(daemon=True)
        self.file = tempfile.TemporaryFile(dir=folder)
        self.synced = time.monotonic()

    def run(self):
        while True:
            os.pwrite(self.file.fileno(), b"x", 0)
            os.fsync(self.file.fileno())
            self.synced = time.monotonic()
            time.sleep(SYNC_SECONDS)

    def stalled(self):
        assert self.is_alive(), "the disk cannot be probed"
        return time.monotonic() > self.synced + 2 * SYNC_SECONDS


def ready_threads(pids):
    found = [each for pid in pids for each in threads.of(pid).items()]
    return [(tid, each.cpu_seconds, threads.sleeps(tid)) for tid, each in found if each.ready]


def is_kept_waiting(tid, cpu_seconds, sleeps):
    now = threads.thread(tid)
    short = now and now.ready and now.cpu_seconds < cpu_seconds + SHARE_SECONDS
    return short and threads.sleeps(tid) == sleeps


def allow_step(control):
    real_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
    control[LAG] = max(control[LAG], real_ns - control[LIMIT])
    control[LIMIT] = real_ns - control[LAG] + int(STEP_SECONDS * 1e9)


def pace(path, *pids):
    """Runs until standard input ends."""
    with open(path, "r+b") as file:
        control = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
    disk = DiskProbe(pathlib.Path(path).parent)
    disk.start()
    began, lag_ns, waiting = time.monotonic(), control[LAG], []
    allow_step(control)
    print("ready", flush=True)
    pause = 0
    while not select.select([sys.stdin], [], [], pause)[0]:
        waiting = [each for each in waiting if is_kept_waiting(*each)]
        pause = SHARE_SECONDS / 2
        if not waiting and not disk.stalled():
            allow_step(control)
            waiting, pause = ready_threads(pids), STEP_SECONDS - SHARE_SECONDS
    allow_step(control)
    control[LIMIT] = UNLIMITED
    held, took = (control[LAG] - lag_ns) / 1e9, time.monotonic() - began
    print(f"the nodes' clock was held for {held:.1f} s of {took:.1f} s", file=sys.stderr)


if __name__ == "__main__":
    pace(*sys.argv[1:])
