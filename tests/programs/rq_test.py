#!/usr/bin/python3
"""RQ: workers execute jobs, keep their results, and register the failed ones. They run as the
user `app` of docs/operations/production.md."""

import datetime
import re
import sys

from tests.clients import harness
from tests.programs import programs

rq = programs.require("rq", "python3-rq")
redis = programs.require("redis", "python3-redis")
import rq_jobs  # noqa: E402


def burst(checks, queue, worker, processes):
    """A worker that ends when there is nothing left to do."""
    jobs = [queue.enqueue(rq_jobs.add, i, 1) for i in range(10)]
    after = queue.enqueue(rq_jobs.add, 1, 1, depends_on=jobs)
    retried = queue.enqueue(rq_jobs.succeed_at_last, retry=rq.Retry(max=2))
    failed = queue.enqueue(rq_jobs.fail, "too bad")
    checks.equal("the jobs wait in order", queue.job_ids[:10], [job.id for job in jobs])
    checks.equal("a dependent job waits elsewhere", queue.deferred_job_registry.count, 1)
    checks.equal("the worker's exit code", processes.run("burst", [*worker, "--burst"]), 0)
    checks.equal("the results", [job.result for job in jobs], [i + 1 for i in range(10)])
    checks.equal("the dependent job's result", after.result, 2)
    checks.equal("the result of a job that was retried", retried.result, "succeeded")
    checks.equal("nothing is left", queue.count, 0)
    checks.equal("the finished jobs", queue.finished_job_registry.count, 12)
    checks.equal("the failed jobs", queue.failed_job_registry.get_job_ids(), [failed.id])
    failed.refresh()
    checks.contains("the error of the failed job", failed.exc_info, "ValueError: too bad")
    queue.failed_job_registry.requeue(failed)
    checks.equal("a failed job is queued again", queue.job_ids, [failed.id])
    failed.delete()
    checks.equal("a deleted job", (queue.count, queue.failed_job_registry.count), (0, 0))


def has_blocked_client(connection):
    connection.connection_pool.disconnect()  # in a cluster, the next one may reach another node
    return connection.info("clients")["blocked_clients"] > 0


def scheduled(checks, queue, worker, processes):
    """A worker that waits for jobs, and queues scheduled ones when they are due."""
    job = queue.enqueue(rq_jobs.add, 20, 1)
    later = queue.enqueue_in(datetime.timedelta(seconds=1), rq_jobs.add, 30, 1)
    checks.equal("a scheduled job waits", queue.scheduled_job_registry.get_job_ids(), [later.id])
    process = processes.start("scheduler", [*worker, "--with-scheduler"])
    harness.wait_until(lambda: job.result == 21, "the job's result", programs.WAIT_SECONDS, 0.05)
    harness.wait_until(
        lambda: later.result == 31, "the scheduled job's result", programs.WAIT_SECONDS, 0.05
    )
    checks.equal("one worker is registered", rq.Worker.count(queue=queue), 1)
    # RQ 1.13 can lose a signal that arrives between two jobs, also with Redis.
    harness.wait_until(lambda: has_blocked_client(queue.connection), "the worker waits for a job")
    process.terminate()
    checks.equal("the exit code after a signal", process.wait(programs.WAIT_SECONDS), 0)
    checks.equal("no worker is registered", rq.Worker.count(queue=queue), 0)


def create_app_user(server):
    """Returns the URL that logs in as this user."""
    page = (harness.ROOT / "docs/operations/production.md").read_text(encoding="utf-8")
    rules = re.search(r"(?m)^user app on #\$\(hashed app\) (.*)", page)[1].split()
    with redis.Redis(port=server.port) as admin:
        admin.execute_command("ACL", "SETUSER", "app", "on", ">secret", *rules)
    return programs.url(server).replace("//", "//app:secret@")


def test(checks, server, processes):
    url = create_app_user(server)
    queue = rq.Queue(connection=redis.Redis.from_url(url))
    worker = ["/usr/bin/rq", "worker", "--url", url]
    burst(checks, queue, worker, processes)
    scheduled(checks, queue, worker, processes)
    queue.enqueue(rq_jobs.add, 1, 1)
    checks.equal("an emptied queue", (queue.empty(), queue.count), (1, 0))


if __name__ == "__main__":
    sys.exit(programs.main(test, __doc__))
