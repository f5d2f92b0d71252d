"""What the benchmark programs share: where they run, what the machine is, and fast loading."""

import argparse
import csv
import math
import os
import pathlib
import platform
import socket
import statistics
import subprocess
import sys
import time

from tests.clients import harness, threads
from tests.cluster.nodes import Cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
harness.cache_arguments.clear()  # measured is what users run

OK = b"+OK\r\n"
CALIBRATION_SECONDS = 0.3
REQUESTS_MIN = 500
INSTALL = """On Debian 12, what is missing comes with
  bash -c 'source tools/common.sh; install_packages build run test bench'
  cmake --preset release -DKVORUM_BENCHMARKS=ON
  cmake --build --preset release --target kvorum"""


def folder():
    """Where the servers keep their data, side by side: $KVORUM_BENCH_DIR or build/bench."""
    path = pathlib.Path(os.environ.get("KVORUM_BENCH_DIR", ROOT / "build/bench"))
    path.mkdir(parents=True, exist_ok=True)
    return path


def parser(description):
    """Its help keeps the line breaks of `description`."""
    formatter = argparse.RawDescriptionHelpFormatter
    return argparse.ArgumentParser(description=description, formatter_class=formatter)


def use_binary(path):
    """Makes `path` (None: what is built, or $KVORUM_BINARY) the kvorum that harness starts."""
    if path is not None:
        os.environ["KVORUM_BINARY"] = str(pathlib.Path(path).resolve())


def generator(path, target, needed_by="this benchmark", missing=()):
    """The load generator. Ends with what to install if it or something else is `missing`."""
    program = pathlib.Path(path or ROOT / "build/release/benchmarks" / target)
    if not program.exists():
        missing = [*missing, str(program)]
    if missing:
        sys.exit(f"{needed_by} needs {', '.join(missing)}.\n{INSTALL} {target}")
    return program


def cluster(size, arguments=()):
    """Nodes of kvorum in folder(), without a proxy between them."""
    return Cluster(size, arguments, proxied=False, parent=folder())


def machine():
    memory = pathlib.Path("/proc/meminfo").read_text().split("MemTotal:")[1].split()[0]
    return {
        "cores": len(os.sched_getaffinity(0)),
        "cpu": cpu_name(),
        "memory_gib": round(int(memory) / 1048576, 1),
        "kernel": platform.release(),
        "load_average": round(os.getloadavg()[0], 1),  # what else ran
        "fdatasync_median_ms": round(fdatasync_median() * 1000, 3),
    }


def cpu_name():
    for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.split(":", 1)[1].strip()
    return platform.machine()


def fdatasync_median(count=200):
    """Seconds for fdatasync after 256 bytes written into space that is allocated already."""
    path = folder() / "fdatasync-probe"
    times = []
    descriptor = os.open(path, os.O_CREAT | os.O_RDWR, 0o600)
    try:
        os.posix_fallocate(descriptor, 0, count * 256)
        os.fsync(descriptor)
        for i in range(count):
            os.pwrite(descriptor, b"x" * 256, i * 256)
            before = time.perf_counter()
            os.fdatasync(descriptor)
            times.append(time.perf_counter() - before)
    finally:
        os.close(descriptor)
        path.unlink()
    return statistics.median(times)


def load(port, pairs, depth=64, progress=None):
    """SETs every (key, value) of an iterator over one connection, two batches of `depth` in flight.
    The number of keys and the seconds it took."""
    before, count = time.monotonic(), 0
    with harness.Client(port, timeout=300) as client:
        in_flight = 0
        batch = []
        for key, value in pairs:
            batch.append(harness.encode("SET", key, value))
            if len(batch) == depth:
                client.send_raw(b"".join(batch))
                read_oks(client, in_flight)
                in_flight, count = depth, count + depth
                batch.clear()
                if progress is not None:
                    progress(count)
        client.send_raw(b"".join(batch))
        read_oks(client, in_flight + len(batch))
        count += len(batch)
    return count, time.monotonic() - before


def fill(port, keys, size, depth=64):
    """All keys that redis-benchmark chooses from, so that every GET finds a value."""
    value = b"x" * size
    return load(port, ((f"key:{i:012d}", value) for i in range(keys)), depth)


def address(number):
    return socket.inet_ntoa(((10 << 24) + number).to_bytes(4, "big"))


def percentile(times, part):
    """The smallest that is not exceeded by `part` of all."""
    return sorted(times)[max(0, math.ceil(part * len(times)) - 1)]


def read_oks(client, count):
    data = client.input.read(len(OK) * count)
    if data != OK * count:
        raise RuntimeError(f"SET was answered {data[:200]!r}")


def memory(server):
    """Resident memory of a server in MiB: now, its maximum so far, and without file pages."""
    fields = dict(
        line.split(":", 1)
        for line in pathlib.Path(f"/proc/{server.process.pid}/status").read_text().splitlines()
    )
    return {
        name: int(fields[field].split()[0]) / 1024
        for name, field in (("now", "VmRSS"), ("max", "VmHWM"), ("anonymous", "RssAnon"))
    }


def disk_mib(server, pattern="*"):
    total = sum(f.stat().st_blocks for f in server.folder.rglob(pattern) if f.is_file())
    return total * 512 >> 20


def redis_benchmark(port, command, requests, clients, pipeline, keys, size, flags=()):
    """One run of redis-benchmark: requests a second, and latencies in ms. `command` is the name of
    one of its tests, or a whole command."""
    workload = command.split() if " " in command else ["-t", command.lower()]
    done = subprocess.run(
        ["redis-benchmark", "-p", str(port), "--csv", "-n", str(requests), *flags]
        + ["-r", str(keys), "-d", str(size), "-c", str(clients), "-P", str(pipeline)]
        + workload,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    if done.returncode != 0:
        raise RuntimeError(f"redis-benchmark on port {port}: {done.stdout}{done.stderr}")
    row = list(csv.DictReader(done.stdout.splitlines()))[-1]  # others prepare its test
    return {
        "rps": float(row["rps"]),
        "p50_ms": float(row["p50_latency_ms"]),
        "p99_ms": float(row["p99_latency_ms"]),
    }


def requests_for(seconds, port, command, **cell):
    """How many requests keep this server busy for so long; also its warm-up."""
    requests = least = max(REQUESTS_MIN, cell["clients"] * cell["pipeline"])
    enough = min(seconds / 2, CALIBRATION_SECONDS)
    while True:
        rate = redis_benchmark(port, command, requests, **cell)["rps"]
        if requests / rate >= enough:
            return max(least, int(rate * seconds))
        requests = int(min(10 * requests, 1.5 * enough * rate))  # a short run's rate may be inf


def thread_times(pid):
    """Seconds of CPU time by thread name."""
    times = {}
    for thread in threads.of(pid).values():
        times[thread.name] = times.get(thread.name, 0) + thread.cpu_seconds
    return times


def cpu_seconds(pid):
    return sum(thread_times(pid).values())


def thread_percents(before, after, wall):
    """In percent of one core, from what thread_times said before and after."""
    spent = {name: at - before.get(name, 0) for name, at in after.items()}
    return {name: round(100 * seconds / wall, 1) for name, seconds in spent.items()}


def busy_threads(samples):
    """`name percent` of the threads that do something, the busiest first; the samples' median."""
    names = {name for sample in samples for name in sample}
    median = {name: statistics.median(s.get(name, 0) for s in samples) for name in names}
    busy = sorted(((share, name) for name, share in median.items() if share >= 1), reverse=True)
    return ", ".join(f"{name} {share:.0f}" for share, name in busy)
