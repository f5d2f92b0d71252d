"""The load generators of the front ends: redis-benchmark over TLS, wrk, dnsperf, embedded_load."""

import contextlib
import dataclasses
import pathlib
import re
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from typing import Any

import common
from common import harness

EMBEDDED_VALUE_BYTES = 256  # kValueBytes of embedded_load.cc


def tls_flags(authority: Any, pair: Any) -> tuple[list[str], list[str]]:
    """The flags of a server and of redis-benchmark, for TLS on a free port."""
    port = str(harness.free_port())
    server = ["--tls-port", port, *authority.server_flags(pair)]
    # redis-benchmark uses the last port on its command line.
    return server, ["-p", port, *authority.client_flags(pair)]


def wrk(
    script: str, url: str, connections: int, seconds: int, arguments: Sequence[object]
) -> tuple[int, float]:
    """The number of replies, and their rate. `script` is a file in this folder. It must check each
    reply, and print the number of wrong replies."""
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout=30s"]
    command += ["-s", str(pathlib.Path(__file__).with_name(script)), url, "--"]
    output = subprocess.check_output([*command, *map(str, arguments)], text=True)
    if "wrong replies: 0\n" not in output or "Socket errors" in output:
        raise RuntimeError(output)
    count, rate = re.findall(r"(\d+) requests in .*Requests/sec: +(\S+)", output, re.S)[0]
    return int(count), float(rate)


def dnsperf(port: int, queries: pathlib.Path, seconds: float, *flags: object) -> str:
    """Returns the output, after checking that every answer was NOERROR."""
    command = ["dnsperf", "-s", "127.0.0.1", "-p", port, "-d", queries, "-l", seconds, "-t", 1]
    path = queries.with_name("dnsperf.log")  # the reader of a pipe would compete for the cores
    with open(path, "w") as file:
        subprocess.run([str(word) for word in (*command, *flags)], stdout=file, check=True)
    output = path.read_text()
    if not re.search(r"Response codes: +NOERROR \d+ \(100.00%\)\n", output):
        raise RuntimeError(f"the server on port {port} answered with errors:\n{output[-1000:]}")
    return output


def dnsperf_figure(output: str, label: str) -> float:
    """`label` is a regular expression for the text before the figure."""
    return float(re.findall(rf"{label} +([\d.]+)", output)[0])


@dataclasses.dataclass(frozen=True)
class EmbeddedHost:
    """A running embedded_load."""

    process: Any
    peer_port: int

    def measure(self, workload: str, seconds: float) -> tuple[float, float]:
        """Operations per second, and their p99 in µs."""
        print(workload, seconds, file=self.process.stdin, flush=True)
        rate, p99 = map(float, self.process.stdout.readline().split())
        return rate, p99


@contextlib.contextmanager
def embedded_host(program: pathlib.Path, keys: int) -> Iterator[EmbeddedHost]:
    port = harness.free_port()
    with tempfile.TemporaryDirectory(dir=common.folder()) as folder:
        command = [str(program), str(keys), "node.data_dir", folder, "raft.peer_port", str(port)]
        pipe = subprocess.PIPE
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) as process:
            host = EmbeddedHost(process, port)
            if host.process.stdout.readline() != "ready\n":
                raise RuntimeError(f"{program} did not start")
            yield host
