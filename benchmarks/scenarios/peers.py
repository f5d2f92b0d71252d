"""kvorum and its peers, servers such as redis-server and valkey-server with `appendfsync always`.

Only one system runs at a time, and the others are stopped with SIGSTOP. So work that a system
defers, such as a rewrite or a checkpoint, slows its own next measurement and nobody else's.
"""

import argparse
import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from typing import Any, Iterator, Sequence

import common
import replicas
from common import harness

KVORUM = "kvorum"
IDLE_WINDOW_SECONDS = 0.03
IDLE_SHARE_MAX = 0.1  # of one core
SETTLE_SECONDS_MAX = 120


class PeerServer(harness.Server):  # type: ignore[misc]
    """Has its own process group, so that signals also reach the child that rewrites its log."""

    def __init__(self, program: str, arguments: Sequence[str] = ()) -> None:
        super().__init__("redis", arguments, common.folder())
        self.program = program

    def command(self) -> list[str]:
        return ["setsid", self.program, *super().command()[1:]]

    def signal_group(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def pause(self) -> None:
        self.signal_group(signal.SIGSTOP)
        super().pause()

    def resume(self) -> None:
        self.signal_group(signal.SIGCONT)
        super().resume()

    def kill(self) -> None:
        self.signal_group(signal.SIGKILL)
        super().kill()


class System:
    """A peer if it has a `program`, otherwise kvorum. It is paused outside of `running`.
    A peer with several `nodes` is a master with replicas."""

    def __init__(
        self, name: str, program: str = "", arguments: Sequence[str] = (), nodes: int = 1
    ) -> None:
        self.name = name
        self.program = program
        self.arguments = list(arguments)
        self.nodes = nodes
        self.cluster: Any = None
        self.servers: list[Any] = []
        self.server: Any = None  # the one for clients: the leader

    def __enter__(self) -> "System":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def start(self) -> None:
        """With an empty folder. Discards what ran before."""
        self.close()
        if self.nodes > 1 and self.program:
            arguments = replicas.ARGUMENTS + self.arguments
            self.servers = [PeerServer(self.program, arguments) for _ in range(self.nodes)]
            self.server, *others = [each.start() for each in self.servers]
            replicas.attach(self.server, others)
        elif self.nodes > 1:
            self.cluster = common.cluster(self.nodes, self.arguments)
            self.servers = list(self.cluster.nodes)
        else:
            if self.program:
                self.server = PeerServer(self.program, self.arguments)
            else:
                self.server = harness.Server(KVORUM, self.arguments, common.folder())
            self.servers = [self.server]
            self.server.start()
        self.pause()

    def close(self) -> None:
        for each in [self.cluster] if self.cluster else self.servers:
            each.close()
        self.cluster, self.servers, self.server = None, [], None

    def alive(self) -> bool:
        return bool(self.servers) and all(each.process.poll() is None for each in self.servers)

    def pause(self) -> None:
        for server in self.servers:
            # A server that has failed may end at this moment, and then never stands still.
            if server.process.poll() is None:
                server.process.send_signal(signal.SIGSTOP)
                harness.wait_until(
                    lambda: server.process.poll() is not None or server.stands_still(), "it stops"
                )
            if server.process.poll() is None:
                server.pause()

    @contextlib.contextmanager
    def running(self) -> Iterator[int]:
        """Yields the port for clients."""
        for server in self.servers:
            server.resume()
        try:
            if self.cluster:
                self.server = self.cluster.wait_leader()
            yield self.server.port
        finally:
            self.pause()

    def call(self, *command: object) -> Any:
        with harness.Client(self.server.port, timeout=SETTLE_SECONDS_MAX) as client:
            return client.call(*command)

    def cpu_seconds(self) -> float:
        """Without a peer's child processes."""
        return float(sum(common.cpu_seconds(server.process.pid) for server in self.servers))

    def wait_for_replicas(self) -> None:
        if self.nodes > 1 and self.program:
            replicas.catch_up(self.server, self.servers[1:])

    def rewriting(self) -> bool:
        pattern = rb"aof_rewrite_(in_progress|scheduled):1"
        return bool(self.program and re.search(pattern, self.call("INFO", "persistence")))

    def finish_deferred_work(self) -> None:
        """A peer begins its rewrite at once, but kvorum its checkpoint only after a rest."""
        if not self.program:
            for server in self.servers:
                with harness.Client(server.port, timeout=SETTLE_SECONDS_MAX) as client:
                    client.call("SAVE")
        self.settle()

    def settle(self) -> float:
        """Waits until its background work is done, and returns the seconds that this took."""
        began = time.monotonic()
        while (waited := time.monotonic() - began) < SETTLE_SECONDS_MAX:
            before = self.cpu_seconds()
            time.sleep(IDLE_WINDOW_SECONDS)
            idle = self.cpu_seconds() - before < IDLE_SHARE_MAX * IDLE_WINDOW_SECONDS
            if idle and not self.rewriting():
                break
        return waited


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--kvorum", metavar="PATH", help="default: build/release/kvorum")
    parser.add_argument(
        "--peer",
        action="append",
        metavar="PATH",
        help="a redis-server or valkey-server; may be repeated (default: those on the PATH)",
    )
    parser.add_argument(
        "--server-arg",
        action="append",
        default=[],
        metavar="ARG",
        help="one more argument for kvorum; may be repeated",
    )


def kvorum(options: argparse.Namespace, nodes: int = 1) -> System:
    common.use_binary(options.kvorum)
    harness.binary()  # ends the program if there is none
    return System(KVORUM, arguments=options.server_arg, nodes=nodes)


def peers(options: argparse.Namespace) -> list[System]:
    """Named after their versions, such as `Valkey 9.1.0`."""
    programs = options.peer or list(filter(shutil.which, ("redis-server", "valkey-server")))
    found = {}
    for program in programs:
        if shutil.which(program) is None:
            sys.exit(f"there is no peer at {program}")
        version = subprocess.run([program, "--version"], capture_output=True, text=True).stdout
        match = re.match(r"(\w+) server v=(\S+)", version)
        name = f"{match[1]} {match[2]}" if match else program
        found[name] = System(name, program)
    if not found:
        sys.exit("neither redis-server nor valkey-server is on the PATH: pass --peer")
    return list(found.values())
