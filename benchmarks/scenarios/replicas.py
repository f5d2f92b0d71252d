"""The replicas of a peer: their arguments, and waiting until they have all writes."""

import concurrent.futures
import contextlib
import threading
from typing import Any, Iterator, Sequence

from common import harness
from steps import Failed

CATCH_UP_SECONDS_MAX = 120
PROMPT_SECONDS = 0.005
# For the master and its replicas. Neither a pause nor a backlog may cause a second full sync.
ARGUMENTS = [
    *("--repl-diskless-sync-delay", "0"),
    *("--repl-timeout", "86400"),
    *("--client-output-buffer-limit", "replica 0 0 0"),
]


def replication(server: Any) -> dict[str, str]:
    with harness.Client(server.port, timeout=CATCH_UP_SECONDS_MAX) as client:
        lines = client.call("INFO", "replication").decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def attach(master: Any, replicas: Sequence[Any]) -> None:
    """Returns when every replica has appended a write of the master to its own log."""
    for replica in replicas:
        with replica.client() as client:
            client.call("REPLICAOF", "127.0.0.1", master.port)
    harness.wait_until(lambda: all(map(appends, replicas)), "the replicas append to their logs")
    with master.client() as client:
        client.call("SET", "probe", "")
        client.call("DEL", "probe")
    catch_up(master, replicas)


def appends(replica: Any) -> bool:
    """After its full sync, a replica rewrites its log before it appends again."""
    with replica.client() as client:
        lines = set(client.call("INFO").decode().splitlines())
    rewritten = {"aof_enabled:1", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0"}
    return "master_link_status:up" in lines and rewritten <= lines


def catch_up(master: Any, replicas: Sequence[Any]) -> None:
    """Asks the replicas, because they report to the master only once a second."""
    wanted = int(replication(master)["master_repl_offset"])

    def has_all(replica: Any) -> bool:
        fields = replication(replica)
        if fields.get("master_link_status") != "up":
            raise Failed("a replica has lost its master")
        return int(fields["slave_repl_offset"]) >= wanted

    harness.wait_until(
        lambda: all(map(has_all, replicas)), "the replicas catch up", CATCH_UP_SECONDS_MAX
    )


@contextlib.contextmanager
def prompting(port: int, replica_count: int) -> Iterator[None]:
    """Makes the master ask its replicas for their offsets regularly.

    When all connections wait in WAITAOF, the master may stall until its replicas' next report, for
    up to a second. That happens at the end of most runs, and would dominate a short measurement.
    """
    done = threading.Event()

    def prompt() -> None:
        while not done.is_set():
            with harness.Client(port) as client:
                client.send("WAIT", replica_count + 1, 0)  # only a WAIT that blocks asks
                done.wait(PROMPT_SECONDS)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        prompter = pool.submit(prompt)
        try:
            yield
        finally:
            done.set()
        prompter.result()
