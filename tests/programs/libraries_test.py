#!/usr/bin/python3
"""Locks, rate limiters and queues that are made of scripts, while the leader is killed.

Two workers use a library through different nodes. Each gets the arguments <name> <port> <folder>.
It works in rounds until <folder>/stop exists, and appends lines of "<event> <value>" to
<folder>/journal: "round <name>" after each round, "finished <name>" at the end, and the events
that its checker below reads. The order of the journal does not depend on the server under test.
"""

import functools
import os
import pathlib
import sys

from tests.clients import harness
from tests.programs import failover, programs

WORKERS = ("one", "other")
ROUNDS = 10  # of each worker, before the kill and again after it
POINTS = 30  # that the rate limiter grants
NODE_MODULES = pathlib.Path(
    os.environ.get("KVORUM_NODE_MODULES", harness.ROOT / "build/clients/node_modules")
)


class Journal:
    def __init__(self, processes):
        self.processes = processes
        self.path = pathlib.Path(processes.folder.name) / "journal"
        self.path.touch()

    def lines(self, *events):
        *complete, _ = self.path.read_text().split("\n")
        return [line for line in map(str.split, complete) if line[0] in events]

    def values(self, event):
        return [value for _, value in self.lines(event)]

    def count(self, event):
        return {name: self.values(event).count(name) for name in WORKERS}

    def wait(self, event, wanted):
        """Waits until each worker has noted the event as often as `wanted` says."""

        def reached():
            for name, process in self.processes.started.items():
                if process.poll():
                    raise RuntimeError(f"worker {name} ended with {process.returncode}")
            return all(count >= wanted[name] for name, count in self.count(event).items())

        harness.wait_until(reached, f"{event}: {wanted}", pause=0.02)

    def wait_more_rounds(self):
        self.wait("round", {name: count + ROUNDS for name, count in self.count("round").items()})


def check_exclusion(checks, journal):
    holders, overlaps = set(), 0
    for event, name in journal.lines("enter", "leave"):
        if event == "enter":
            overlaps += len(holders)
            holders.add(name)
        else:
            holders.remove(name)
    checks.equal("each round held the lock", journal.count("leave"), journal.count("round"))
    checks.equal("the lock was never held twice", overlaps, 0)


def check_lock(checks, journal, client):
    """`lock` would outlive the test, so only its holder can release it. At the end, each worker
    takes the short-lived lock `abandoned` and keeps it. The second one gets it when it expires."""
    check_exclusion(checks, journal)
    checks.equal("the lock is released", client.call("EXISTS", "lock"), 0)
    harness.wait_until(lambda: not client.call("EXISTS", "abandoned"), "the last lock expires")


def check_bottleneck(checks, journal, client):
    check_exclusion(checks, journal)
    checks.equal("the slot is released", client.call("HGET", "b_lock_settings", "running"), b"0")


def check_rate_limiter(checks, journal, _):
    """Each request notes how many requests the limiter has counted."""
    requests = len(journal.values("round"))
    granted, refused = (sorted(map(int, journal.values(e))) for e in ("granted", "refused"))
    checks.equal("each point was granted once", granted, list(range(1, POINTS + 1)))
    checks.equal("the rest was refused", refused, list(range(POINTS + 1, requests + 1)))


def check_queue(checks, journal, client):
    """Each round adds a plain job, a delayed one and one that fails once, and awaits them."""
    added = sorted(journal.values("added"))
    checks.equal("each round added its jobs", len(added), 3 * len(journal.values("round")))
    checks.equal("each job succeeded once", sorted(journal.values("succeeded")), added)
    checks.equal("each result arrived", sorted(journal.values("result")), added)
    retried = [job for job in added if job.startswith("retried")]
    checks.equal("the retried jobs failed once", sorted(journal.values("failed")), retried)
    left = client.call("KEYS", "*:lock") + client.call("KEYS", "*:active")
    checks.equal("no job is still locked or active", left, [])


CHECKERS = {
    "redis-py-lock": check_lock,
    "symfony-lock": check_lock,
    "redlock4": check_lock,
    "redlock5": check_lock,
    "bottleneck": check_bottleneck,
    "rate-limiter-flexible": check_rate_limiter,
    "bullmq": check_queue,
    "bull": check_queue,
    "bee-queue": check_queue,
}


def worker_command(library):
    """Ends the test if the library is not installed."""
    if library == "redis-py-lock":
        programs.require("redis", "python3-redis")
        return [sys.executable, "library_worker.py"]
    if library == "symfony-lock":
        harness.require_program("php")
        if not os.path.isdir("/usr/share/php/Symfony/Component/Lock"):
            harness.missing("php-symfony-lock")
        return ["php", "library_worker.php"]
    harness.require_program("node")
    if not (NODE_MODULES / library).is_dir():
        harness.missing(library)
    return ["node", "library_worker.js", library]


def test(command, checker, checks, servers, processes):
    journal = Journal(processes)
    folder = journal.path.parent
    environment = {"NODE_PATH": str(NODE_MODULES.resolve()), "POINTS": str(POINTS)}
    for name, server in zip(WORKERS, servers.survivors):
        processes.start(name, [*command, name, str(server.port), folder], **environment)
    journal.wait_more_rounds()
    servers.kill_leader()
    journal.wait_more_rounds()
    (folder / "stop").touch()
    journal.wait("finished", dict.fromkeys(WORKERS, 1))
    with servers.survivors[0].client() as client:
        checker(checks, journal, client)


def main():
    parser = harness.parser(__doc__)
    parser.add_argument("library", choices=CHECKERS)
    options = parser.parse_args()
    chosen = functools.partial(test, worker_command(options.library), CHECKERS[options.library])
    return failover.run(chosen, options.server)


if __name__ == "__main__":
    sys.exit(main())
