"""Three fresh members of kvorum or of etcd, and the generators that call etcd's API on them."""

import argparse
import contextlib
import dataclasses
import json
import pathlib
import shutil
import tempfile
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import common
from common import harness
from etcd import Etcd
from steps import Sample
from watch_generator import Generator

from tests.clients import certificates
from tests.cluster.nodes import Cluster

KVORUM, ETCD = "kvorum", "etcd"
GIB = 1 << 30
QUOTA_BYTES = 1024 * GIB  # etcd's default of 2 GiB would end the larger parts
FREE_BYTES_MIN = 2 * GIB
UNLIMITED_SECONDS = 6 * 3600
FILL_CLIENTS = 8


@dataclasses.dataclass(frozen=True)
class Transport:
    json: bool = False
    tls: bool = False


class KvorumCluster(Cluster):  # type: ignore[misc]
    def add_node(self, **options: Any) -> Any:
        node = super().add_node(**options)
        node.etcd_port = harness.free_port()
        node.extra += ["--etcd.port", str(node.etcd_port)]
        return node


class Members:
    """`nodes` begins with the leader. `samples` has the results of all measurements."""

    def __init__(
        self, options: argparse.Namespace, nodes: list[Any], tls: list[str], json: bool, seed: int
    ) -> None:
        self.options = options
        self.nodes = nodes
        self.leader, *self.followers = nodes
        self.tls_flags = tls
        self.encoding_flags = ["--json"] if json else []
        self.seed = seed
        self.samples: dict[str, Sample] = {}

    def default_nodes(self) -> list[Any]:
        return [self.leader] if self.options.to == "leader" else self.nodes

    def etcd_load(self, nodes: Sequence[Any], *flags: str, **options: object) -> Any:
        """Connections take turns with `nodes`."""
        others = [word for n in nodes[1:] for word in ("--endpoint", f"127.0.0.1:{n.etcd_port}")]
        arguments = [*others, *self.tls_flags, *flags, *flags_of({"seed": self.seed, **options})]
        return Generator(self.options.load, "", nodes[0].etcd_port, *arguments)

    def watch_load(self, node: Any, *flags: str, **options: object) -> Any:
        """Its watchers watch one common prefix."""
        arguments = [*flags, *flags_of({"watched": "prefix", "seed": self.seed, **options})]
        return Generator(self.options.watch_load, ETCD, node.etcd_port, *arguments)

    def measure(
        self, case: str, generator: Any, meanwhile: Callable[[], object] = lambda: None
    ) -> Sample:
        with generator:
            generator.line("begin")
            cpu_before = self.cpu_seconds()
            meanwhile()
            generator.line("end")
            cpu = self.cpu_seconds()
            sample: Sample = json.loads(generator.line())
        spent = sum(seconds - cpu_before[pid] for pid, seconds in cpu.items())
        sample["servers_percent"] = 100 * spent / sample["seconds"]
        if case:
            self.samples[case] = sample
        return sample

    def run(
        self,
        case: str,
        nodes: Sequence[Any] = (),
        meanwhile: Callable[[], object] = lambda: None,
        **options: object,
    ) -> Sample:
        """One run of etcd_load. It counts as a measurement if it has a `case`."""
        generator = self.etcd_load(nodes or self.default_nodes(), *self.encoding_flags, **options)
        sample = self.measure(case, generator, meanwhile)
        if sample["requests"] == 0:
            raise RuntimeError(f"{case}: no call has succeeded. {sample['first_error']}")
        return sample

    def fill(self, **data: object) -> None:
        """Afterwards, all members have applied the writes."""
        options = {"workload": "fill", "clients": FILL_CLIENTS, "seconds": UNLIMITED_SECONDS}
        if not self.measure("", self.etcd_load([self.leader], **options, **data))["done"]:
            raise RuntimeError(f"the keys were not written within {UNLIMITED_SECONDS} s")
        self.wait_serving("get", **data)

    def wait_serving(self, workload: str, **data: object) -> None:
        def serves() -> bool:
            count = len(self.nodes)
            options = {"clients": count, "requests": count, "seconds": harness.START_SECONDS}
            generator = self.etcd_load(self.nodes, workload=workload, **options, **data)
            return bool(self.measure("", generator)["requests"] == count)

        harness.wait_until(serves, "all members answer", 10 * harness.START_SECONDS, 0.1)

    def cpu_seconds(self) -> dict[int, float]:
        """Of the members that have not been killed."""
        pids = [node.process.pid for node in self.nodes if node.process.poll() is None]
        return {pid: common.cpu_seconds(pid) for pid in pids}

    def kill_leader(self) -> None:
        self.leader.process.kill()
        self.leader.process.wait()


def flags_of(options: dict[str, object]) -> list[str]:
    return [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]


def memory_mib(node: Any) -> float:
    """Without mapped files, which the kernel can drop. etcd maps its whole database."""
    return float(common.memory(node)["anonymous"])


def folder_mib(node: Any) -> float:
    while True:
        with contextlib.suppress(FileNotFoundError):  # the server has just removed a file
            return float(common.disk_mib(node))


def free_bytes() -> int:
    return shutil.disk_usage(common.folder()).free


@contextlib.contextmanager
def sampling(interval: float, read: Callable[[], Any]) -> Iterator[list[Any]]:
    """The values of `read`: before the block, at intervals during it, and after it."""
    values = [read()]
    ended = threading.Event()

    def sample() -> None:
        while not ended.wait(interval):
            values.append(read())

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield values
    finally:
        ended.set()
        thread.join()
    values.append(read())


@contextlib.contextmanager
def guarding_disk(nodes: list[Any]) -> Iterator[None]:
    """Kills the members before they fill the disk."""

    def is_full() -> bool:
        if free_bytes() >= FREE_BYTES_MIN:
            return False
        for node in nodes:
            node.process.kill()
        return True

    with sampling(0.5, is_full) as full:
        try:
            yield
        finally:
            if any(full):
                raise RuntimeError(f"less than {FREE_BYTES_MIN // GIB} GiB of the disk were free")


def start_cluster(system: str, arguments: list[str], tls: Any, stack: contextlib.ExitStack) -> Any:
    if system == KVORUM:
        if tls is not None:
            arguments = ["--etcd.tls", "yes", *arguments]
            arguments += ["--tls.cert_file", tls.cert, "--tls.key_file", tls.key]
        cluster = KvorumCluster(3, arguments, proxied=False, parent=common.folder())
        return stack.enter_context(cluster)
    cluster = stack.enter_context(Etcd(3, [f"--quota-backend-bytes={QUOTA_BYTES}"], tls))
    for node in cluster.nodes:
        node.etcd_port = node.port if tls is None else node.tls_port
        stack.callback(node.process.kill)  # a clean stop takes seconds
    return cluster


@contextlib.contextmanager
def running(
    options: argparse.Namespace, system: str, seed: int, transport: Transport, budget_mib: int
) -> Iterator[Members]:
    """With `budget_mib` 0, kvorum has its default memory budget."""
    with contextlib.ExitStack() as stack:
        tls, flags = None, []
        if transport.tls:
            folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
            authority = certificates.Authority(folder, "ca")
            tls = authority.issue("benchmark")
            flags = flags_of({"tls_ca": authority.cert, "tls_cert": tls.cert, "tls_key": tls.key})
        arguments = ["--storage.cache_bytes", str(budget_mib << 20)] if budget_mib else []
        cluster = start_cluster(system, arguments + options.server_arg, tls, stack)
        leader = cluster.wait_leader()
        nodes = sorted(cluster.nodes, key=lambda node: node is not leader)
        stack.enter_context(guarding_disk(nodes))
        members = Members(options, nodes, flags, transport.json, seed)
        members.wait_serving("put", prefix="/ready/")
        yield members
