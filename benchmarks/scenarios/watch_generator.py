"""Runs watch_load or etcd_load, the load generators that announce their phases."""

import contextlib
import pathlib
import resource
import subprocess
import sys

from common import harness

GENERATOR_SECONDS_MAX = 300


class Generator:
    """A process of a generator. The `kind` "etcd" makes watch_load speak etcd's API."""

    def __init__(self, program: pathlib.Path, kind: str, port: int, *arguments: object) -> None:
        command = [str(program), "--endpoint", f"127.0.0.1:{port}", *map(str, arguments)]
        self.name = program.name
        self.process = subprocess.Popen(
            command + (["--etcd"] if kind == "etcd" else []),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            preexec_fn=harness.die_with_parent,
        )
        assert self.process.stdin and self.process.stdout and self.process.stderr
        self.input, self.output = self.process.stdin, self.process.stdout
        self.errors = self.process.stderr

    def __enter__(self) -> "Generator":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        for pipe in (self.input, self.output, self.errors):
            pipe.close()

    def line(self, wanted: str | None = None) -> str:
        text = self.output.readline().rstrip()
        if not text or (wanted is not None and text != wanted):
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(5)
            self.process.kill()
            raise RuntimeError(f"{self.name}: {text}{self.errors.read()}")
        return text

    def end(self) -> None:
        self.input.close()
        self.process.wait(GENERATOR_SECONDS_MAX)


def allow_files(count: int) -> None:
    """The servers inherit the limit."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < count:
        sys.exit(f"this benchmark needs {count} open files by process, and may have {hard}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, count), hard))
