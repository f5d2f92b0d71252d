#!/usr/bin/python3
"""Sidekiq: a process executes jobs, retries those that fail, and returns what it cannot finish.

The leader is killed while scheduled jobs become due."""

import json
import sys

from tests.clients import harness
from tests.programs import failover, programs

SCHEDULED = 50


class Sidekiq:
    """Sidekiq's own interface, in a process for each call."""

    def __init__(self, server, processes):
        self.environment = {"REDIS_URL": programs.url(server, 2)}
        self.processes = processes

    def call(self, *arguments):
        command = ["ruby", "sidekiq_client.rb", *arguments]
        if self.processes.run("client", command, **self.environment) != 0:
            raise RuntimeError(f"{arguments} failed")
        return self.processes.output("client")

    def push(self, name, *jobs):
        self.call("push", name, *[json.dumps(job) for job in jobs])

    def stats(self):
        return json.loads(self.call("stats"))

    def start(self):
        # Idle threads take up to two seconds to end. Until then they could take returned jobs.
        command = ["sidekiq", "--require", "./sidekiq_jobs.rb", "--timeout", "3"]
        return self.processes.start("sidekiq", command, **self.environment)


def test(checks, servers, processes):
    ours, workers = servers.survivors
    sidekiq = Sidekiq(workers, processes)
    client = ours.client()
    client.call("SELECT", 2)

    def results(name, count):
        """The values that jobs have appended to this list, once there are as many."""
        harness.wait_until(
            lambda: client.call("LLEN", name) >= count, f"{count} results in {name}", pause=0.02
        )
        return sorted(client.call("LRANGE", name, 0, -1))

    sidekiq.push("Append", *[["numbers", i] for i in range(100, 200)])
    process = sidekiq.start()
    checks.equal("all jobs", results("numbers", 100), [b"%d" % i for i in range(100, 200)])
    # The worker takes what is due from the sets `retry` and `schedule` with a script.
    sidekiq.push("Retried", ["retried"])
    sidekiq.call("schedule", "Append", *[json.dumps(["later", i]) for i in range(SCHEDULED)])
    results("later", 1)
    servers.kill_leader()
    checks.equal("a failed job is retried", results("retried", 1), [b"retried"])
    later = sorted(map(int, results("later", SCHEDULED)))
    checks.equal("each scheduled job runs once", later, list(range(SCHEDULED)))
    sidekiq.push("Endless", ["endless"])
    checks.equal("an endless job", results("endless", 1), [b"begun"])
    process.terminate()
    checks.equal("the exit code after a signal", process.wait(programs.WAIT_SECONDS), 0)
    checks.equal(
        "the statistics",
        sidekiq.stats(),
        {
            "processed": 103 + SCHEDULED,
            "failed": 2,  # the first attempt, and the endless job
            "queues": {"default": 1},  # the endless job
            "retries": 0,
            "scheduled": 0,
            "processes": 0,
        },
    )


if __name__ == "__main__":
    harness.require_program("sidekiq")
    sys.exit(failover.main(test, __doc__))
