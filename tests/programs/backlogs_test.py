#!/usr/bin/python3
"""Job queues whose backlog has grown, through a follower of three nodes. The leader is killed
between two parts of each test."""

import sys

from tests.clients import harness
from tests.programs import failover, programs
from tests.programs.libraries_test import NODE_MODULES

EXPIRED = 9_000
QUEUED = 100_000
PROGRAM_SECONDS = 900


def rq_backlog(checks, servers, processes):
    import redis
    import rq
    import rq_jobs

    server = servers.survivors[0]
    connection = redis.Redis(port=server.port)
    queue = rq.Queue(connection=connection)
    finished = queue.finished_job_registry.key
    connection.zadd(finished, {f"expired-{number}": 1 for number in range(EXPIRED)})
    job = queue.enqueue(rq_jobs.add, 1, 1)
    worker = ["/usr/bin/rq", "worker", "--url", programs.url(server), "--burst"]
    checks.equal("the worker's exit code", processes.run("worker", worker), 0)
    checks.equal("it has done its job", job.result, 2)
    checks.equal("it has removed the expired results", connection.zcard(finished), 1)

    servers.kill_leader()
    ids = [f"job-{number}" for number in range(QUEUED)]
    connection.mset({rq.job.Job.key_for(each): "job" for each in ids})
    connection.rpush(queue.key, *ids)
    last = queue.enqueue(rq_jobs.add, 1, 1)
    last.cancel()
    checks.equal("the last job is cancelled", queue.count, QUEUED)
    checks.equal("the queue is emptied", (queue.empty(), queue.count), (QUEUED, 0))
    checks.equal("its jobs are gone", connection.exists(rq.job.Job.key_for(ids[-1])), 0)


def bullmq_backlog(checks, servers, processes):
    def run(part, count):
        command = ["node", "bullmq_backlog.js", str(servers.survivors[0].port), part, str(count)]
        code = processes.run(part, command, PROGRAM_SECONDS, NODE_PATH=str(NODE_MODULES.resolve()))
        checks.equal(f"{count} {part} jobs", code, 0)

    run("completed", harness.sized(9_000, 20_000))
    servers.kill_leader()
    run("waiting", harness.sized(25_000, 100_000))


def main():
    parser = harness.parser(__doc__)
    parser.add_argument("library", choices=("rq", "bullmq"))
    options = parser.parse_args()
    if options.library == "rq":
        programs.require("rq", "python3-rq")
        return failover.run(rq_backlog, options.server)
    harness.require_program("node")
    if not (NODE_MODULES / "bullmq").is_dir():
        harness.missing("bullmq")
    return failover.run(bullmq_backlog, options.server)


if __name__ == "__main__":
    sys.exit(main())
