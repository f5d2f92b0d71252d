"""What a server and its child processes have used. A peer rewrites its log in a child."""

import contextlib
import os
import pathlib

import common


def read(pid: int, name: str) -> str:
    return pathlib.Path(f"/proc/{pid}/{name}").read_text()


def children(pid: int) -> list[int]:
    return [int(each) for each in read(pid, f"task/{pid}/children").split()]


def children_cpu_seconds(pid: int) -> float:
    """Of running and reaped children. The kernel reports the latter in ticks of 10 ms."""
    while True:
        running = children(pid)
        user, system = read(pid, "stat").rpartition(")")[2].split()[13:15]
        seconds = (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")
        seconds += sum(map(common.cpu_seconds, running))
        if children(pid) == running:  # otherwise a child may have been missed
            return seconds


def written_bytes(pid: int) -> int:
    """Including the children. The kernel adds a reaped child's count to its parent's."""
    total = int(read(pid, "io").partition("\nwrite_bytes:")[2].split()[0])
    for child in children(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            total += written_bytes(child)
    return total
