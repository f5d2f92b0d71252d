"""The parts of the scenario `etcd_api`. Each measures one fresh cluster, and yields its figures."""

import dataclasses
import functools
import time
from collections.abc import Callable, Iterator
from typing import Any

from cache_report import LEVEL_GROWTH_MAX, quarter_peaks
from etcd_api_members import (
    GIB,
    UNLIMITED_SECONDS,
    Members,
    Transport,
    folder_mib,
    memory_mib,
    sampling,
)
from etcd_api_report import Figure, Target
from steps import Sample

Figures = Iterator[Figure]
Flags = dict[str, Any]  # of a generator

SMALL_BYTES, OBJECT_BYTES, LARGE_BYTES = 256, 2 << 10, 16 << 10
OBJECTS = 2_000  # that are updated, or read with large values
PAGE_KEYS = 500  # as in Kubernetes
WATCHED_PREFIX = "watch:all:"  # watch_load's
THREE_TIMES = Target(3, at_least=True, of_ratio=True)
FIVE_TIMES = Target(5, at_least=True, of_ratio=True)
NO_SLOWER = Target(1, of_ratio=True)
PAUSE_MS_MAX = 300  # kvorum's election timeout
STALL_MIB_MAX = 16  # two members differ by some MiB anyway
LIST_MIB_MAX = 64
PAGE_RATIO_MAX = 1.5


@dataclasses.dataclass(frozen=True)
class Part:
    measure: Callable[[Members], Figures]
    transport: Transport = Transport()
    has_budget: bool = False  # kvorum gets --budget-mib
    is_long: bool = False  # it runs for --long-rounds


def timed(members: Members, case: str, share: float = 1, **options: Any) -> Sample:
    """Runs for a `share` of --seconds, after a warm-up."""
    seconds = share * members.options.seconds
    return members.run(case, seconds=seconds, warm_up=seconds / 4, **options)


def latencies(case: str, call: Sample, target: Target | None = None) -> Figures:
    for rank in ("p50", "p99"):
        yield Figure(case, f"{rank} ms", call[f"{rank}_ms"], target)


def throughput(
    members: Members, call: str, size: int, target: Target | None, **options: Any
) -> Figures:
    case = f"{call} of {size:,} B, {members.options.clients} clients"
    sample = timed(members, case, clients=members.options.clients, value_bytes=size, **options)
    yield Figure(case, "requests/s", sample["rps"], target)
    yield from latencies(case, sample["calls"][call])
    if "watchers" in options:
        yield from latencies("from a write to its event", sample["calls"]["Watch"])


def put(members: Members) -> Figures:
    keys = members.options.keys
    yield from throughput(members, "Put", SMALL_BYTES, THREE_TIMES, workload="put", keys=keys)


def txn(members: Members) -> Figures:
    keys = max(OBJECTS, members.options.clients)
    members.fill(keys=keys, value_bytes=OBJECT_BYTES)
    options = {"workload": "txn", "keys": keys, "watchers": 3}
    yield from throughput(members, "Txn", OBJECT_BYTES, THREE_TIMES, **options)


def range_of_key(members: Members) -> Figures:
    keys = members.options.keys
    members.fill(keys=keys, value_bytes=SMALL_BYTES)
    yield from throughput(members, "Range", SMALL_BYTES, THREE_TIMES, workload="get", keys=keys)


def one_client(members: Members) -> Figures:
    data = {"keys": OBJECTS, "value_bytes": SMALL_BYTES}
    members.fill(**data)
    for call, workload in (("Range", "get"), ("Put", "put")):
        for role, node in (("the leader", members.leader), ("a follower", members.followers[0])):
            case = f"{call} on {role}"
            sample = timed(members, case, 0.5, nodes=[node], workload=workload, **data)
            yield from latencies(case, sample["calls"][call], NO_SLOWER)


def large_values(members: Members) -> Figures:
    members.fill(keys=OBJECTS, value_bytes=LARGE_BYTES)
    for call, workload in (("Range", "get"), ("Put", "put")):
        yield from throughput(members, call, LARGE_BYTES, None, workload=workload, keys=OBJECTS)


def deliveries(members: Members) -> Figures:
    watchers, seconds = members.options.watchers, 2 * members.options.seconds
    case = f"{watchers:,} watchers of a prefix"
    options = {"watchers": watchers, "writers": 4, "pipeline": 16, "seconds": seconds}
    generator = members.watch_load(members.leader, warm_up=seconds / 4, **options)
    sample = members.measure(case, generator)
    if sample["lost"] or sample["out_of_order"]:
        raise RuntimeError(f"{sample['lost']} events lost, {sample['out_of_order']} out of order")
    yield Figure(case, "deliveries/s", sample["deliveries_per_s"], FIVE_TIMES)
    yield from latencies(case, sample)


def stall(members: Members) -> Figures:
    """Every member has a watcher that reads. One follower also has a watcher that does not."""
    data: Flags = {"prefix": WATCHED_PREFIX, "keys": OBJECTS, "value_bytes": LARGE_BYTES}
    members.fill(**data)
    case = f"a watcher falls {members.options.stall_mib:,} MiB behind"
    writes = (members.options.stall_mib << 20) // LARGE_BYTES
    options: Flags = {"requests": writes, "seconds": UNLIMITED_SECONDS, "clients": 16}
    with members.watch_load(members.followers[0], "--idle") as stalled:
        stalled.line("ready")
        with sampling(0.05, lambda: [memory_mib(node) for node in members.followers]) as series:
            members.run(case, members.nodes, workload="put", watchers=3, **options, **data)
    with_it, without = (max(own) for own in zip(*series))
    yield Figure(case, "peak MiB of its follower", with_it, NO_SLOWER)
    yield Figure(case, "MiB above the other follower", with_it - without, Target(STALL_MIB_MAX))


def killing_leader(members: Members, after_seconds: float) -> Callable[[], None]:
    def kill() -> None:
        time.sleep(after_seconds)
        members.kill_leader()

    return kill


def leases(members: Members) -> Figures:
    """Lasts two TTLs beyond the kill, because etcd's new leader starts every TTL again."""
    count, ttl = members.options.leases, members.options.ttl
    case = f"{count:,} leases of {ttl} s"
    options = {"keep_alive": ttl, "keys": count, "clients": 100, "seconds": 2.5 * ttl + 2}
    sample = members.run(case, members.nodes, killing_leader(members, ttl / 2), **options)
    yield Figure(case, "expired", sample["expired"], Target(0))
    yield Figure(case, "longest s without a renewal", sample["longest_unrenewed_s"])


def failover(members: Members) -> Figures:
    """A write starts every 5 ms on an idle connection, so no client's timeout adds to the pause."""
    case, seconds = "kill -9 of the leader", members.options.failover_seconds
    options = {"workload": "put", "rate": 200, "clients": int(200 * seconds), "seconds": seconds}
    sample = members.run(case, members.followers, killing_leader(members, 0.5), **options)
    if sample["last_pause_ms"] >= sample["longest_pause_ms"]:
        raise RuntimeError("the writes have not resumed: raise --failover-seconds")
    yield Figure(case, "pause ms", sample["longest_pause_ms"], Target(0.5, of_ratio=True))


def long_list(members: Members) -> Figures:
    keys = max(2 * PAGE_KEYS, (members.options.list_mib << 20) // OBJECT_BYTES)
    data = {"keys": keys, "value_bytes": OBJECT_BYTES}
    members.fill(**data)
    time.sleep(members.options.rest)  # memory that is left from the writes would hide the list's
    options: Flags = {"nodes": members.followers[:1], "workload": "list", **data}
    case = f"one list of {keys * OBJECT_BYTES >> 20:,} MiB"
    with sampling(0.01, lambda: memory_mib(members.followers[0])) as series:
        sample = members.run(case, requests=1, seconds=UNLIMITED_SECONDS, **options)
    yield Figure(case, "MiB before", series[0])
    yield Figure(case, "extra MiB", max(series) - series[0], Target(LIST_MIB_MAX))
    yield Figure(case, "seconds", sample["calls"]["Range"]["max_ms"] / 1000)
    times = []
    for place, first in (("start", 0), ("middle", keys // 2), ("end", keys - PAGE_KEYS)):
        case = f"a page at the {place}"
        sample = timed(members, case, first=first, limit=PAGE_KEYS, **options)
        times.append(sample["calls"]["Range"]["p50_ms"])
        yield Figure(case, "p50 ms", times[-1])
    yield Figure("pages", "slowest / fastest", max(times) / min(times), Target(PAGE_RATIO_MAX))


def large_database(members: Members) -> Figures:
    options = members.options
    data: Flags = {"keys": int(options.large_gib * GIB / LARGE_BYTES), "value_bytes": LARGE_BYTES}
    case = f"{options.large_gib:.3g} GiB, {options.large_rate:,} puts/s"
    began = time.monotonic()
    members.fill(**data)
    yield Figure(case, "seconds to fill", time.monotonic() - began)

    def usage() -> list[float]:
        return [max(map(read, members.nodes)) for read in (memory_mib, folder_mib)]

    load = {"workload": "put", "clients": options.clients, "rate": options.large_rate}
    load |= {"seconds": options.large_seconds, "compact_every": options.compact_every}
    with sampling(min(1, options.large_seconds / 20), usage) as series:
        sample = members.run(case, **load, **data)
    memory, folder = (list(own) for own in zip(*series))
    sample |= {"memory_mib": memory, "folder_mib": folder}
    yield Figure(case, "requests/s", sample["rps"])
    yield Figure(case, "failed calls", sample["errors"], Target(0))
    yield Figure(case, "compactions", sample["calls"].get("Compact", {}).get("count", 0))
    yield Figure(case, "longest pause ms", sample["longest_pause_ms"], Target(PAUSE_MS_MAX))
    yield Figure(case, "slowest put ms", sample["calls"]["Put"]["max_ms"])
    yield Figure(case, "peak memory MiB", max(memory), Target(options.budget_mib))
    peaks = quarter_peaks(folder)
    for quarter, peak in enumerate(peaks, 1):
        yield Figure(case, f"folder MiB in quarter {quarter}", peak)
    growth = 100 * (peaks[-1] / max(peaks[:-1]) - 1)
    yield Figure(case, "growth % in quarter 4", growth, Target(100 * LEVEL_GROWTH_MAX))


# For each run of the generator: its options, and the titles of the calls that it times.
CALL_KEYS = 1_000
CALL_RUNS: dict[str, tuple[Flags, dict[str, str]]] = {
    "get": ({}, {"Range": "Range of 1 key"}),
    "list 10": ({"first": CALL_KEYS - 10}, {"Range": "Range of 10 keys"}),
    "list 1,000": ({}, {"Range": "Range of 1,000 keys"}),
    "put watched": ({"watchers": 1}, {"Watch": "Put until its event"}),
    "put": ({}, {"Put": "Put"}),
    "txn": ({"keys": 0}, {"Txn": "Txn"}),
    "delete": ({}, {"DeleteRange": "DeleteRange"}),
    "lease": ({}, {f"Lease{v}": f"Lease{v}" for v in "Grant KeepAlive TimeToLive Revoke".split()}),
    "status": ({}, {"Status": "Status", "MemberList": "MemberList"}),
}


def calls(members: Members) -> Figures:
    """On the leader. Each number of clients has its own keys, because `delete` removes some."""
    for clients in members.options.call_clients:
        data = {"prefix": f"/calls/{clients}/", "keys": CALL_KEYS, "value_bytes": OBJECT_BYTES}
        members.fill(**data)
        suffix = "1 client" if clients == 1 else f"{clients} clients"
        for name, (own, titles) in CALL_RUNS.items():
            options = {**data, **own, "workload": name.split()[0], "clients": clients}
            options["keys"] = options["keys"] or clients  # so that the warm-up of txn is short
            sample = timed(members, f"{name}, {suffix}", 0.2, nodes=[members.leader], **options)
            for call, title in titles.items():
                if call not in sample["calls"]:
                    raise RuntimeError(f"no {call} has succeeded. {sample['first_error']}")
                yield Figure(f"{title}, {suffix}", "p50 ms", sample["calls"][call]["p50_ms"])


calls_over = functools.partial(Part, calls, is_long=True)
PARTS = {
    "put": Part(put),
    "txn": Part(txn),
    "range": Part(range_of_key),
    "one-client": Part(one_client),
    "large-values": Part(large_values),
    "deliveries": Part(deliveries),
    "stall": Part(stall, has_budget=True, is_long=True),
    "leases": Part(leases, is_long=True),
    "failover": Part(failover),
    "grpc": calls_over(Transport()),
    "grpc-tls": calls_over(Transport(tls=True)),
    "json": calls_over(Transport(json=True)),
    "json-tls": calls_over(Transport(json=True, tls=True)),
    "list": Part(long_list, has_budget=True, is_long=True),
    "large": Part(large_database, has_budget=True, is_long=True),
}
