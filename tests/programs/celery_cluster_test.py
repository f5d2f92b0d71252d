#!/usr/bin/python3
"""Celery on a cluster whose leader is killed: every task that was accepted is executed once.

The worker and the client are connected to different followers."""

import collections
import sys
import threading

from tests.clients import harness
from tests.programs import celery_test, failover, programs

redis = programs.require("redis", "python3-redis")

TASKS_BEFORE = 100
TASKS_AFTER = 100
PAUSE_SECONDS = 0.005  # between two tasks


class Sender(threading.Thread):
    """Sends numbered tasks until it is stopped, and remembers those that were accepted. Others may
    be executed or not: their replies were errors."""

    def __init__(self, task):
        super().__init__()
        self.task = task
        self.accepted = []
        self.stopped = threading.Event()

    def run(self):
        number = 0
        while not self.stopped.wait(PAUSE_SECONDS):
            number += 1
            try:
                self.task.delay(number)
                self.accepted.append(number)
            except (celery_test.celery.exceptions.OperationalError, redis.RedisError) as error:
                print(f"task {number} was not accepted: {error}")

    def wait_accepted(self, more):
        count = len(self.accepted) + more
        harness.wait_until(lambda: len(self.accepted) >= count, f"{count} accepted tasks")


def recorded(client):
    return collections.Counter(int(number) for number in client.call("LRANGE", "recorded", 0, -1))


def test(checks, servers, processes):
    ours, workers = servers.survivors
    worker, tasks = celery_test.start(workers, processes, client=ours)
    celery_test.result(tasks.add.delay(1, 1))  # so that no backlog grows while the worker starts
    sender = Sender(tasks.record)
    sender.start()
    try:
        with ours.client() as client:
            client.call("SELECT", 1)
            harness.wait_until(lambda: len(recorded(client)) >= TASKS_BEFORE, "executed tasks")
            servers.kill_leader()
            sender.wait_accepted(TASKS_AFTER)
            sender.stopped.set()
            sender.join()
            harness.wait_until(
                lambda: recorded(client).keys() >= set(sender.accepted), "all accepted tasks"
            )
            repeated = {number: count for number, count in recorded(client).items() if count > 1}
    finally:
        sender.stopped.set()
    checks.equal("no task was executed twice", repeated, {})
    celery_test.delays(checks, tasks)
    celery_test.restored(checks, tasks)
    celery_test.stop(checks, worker)


if __name__ == "__main__":
    sys.exit(failover.main(test, __doc__))
