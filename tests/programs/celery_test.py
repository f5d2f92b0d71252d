#!/usr/bin/python3
"""Celery: a worker executes tasks from a broker on database 0 and stores results in database 1."""

import gc
import os
import sys
import time

from tests.clients import harness
from tests.programs import programs

celery = programs.require("celery", "python3-celery")
COUNTDOWN_SECONDS = 1


def result(sent):
    return sent.get(programs.WAIT_SECONDS)


def results(checks, tasks):
    checks.equal("a task's result", result(tasks.add.delay(2, 3)), 5)
    sent = [tasks.add.delay(i, i) for i in range(200)]
    got = [result(task) for task in sent]
    checks.equal("the results of many tasks", got, [2 * i for i in range(200)])
    failure = tasks.fail.delay("too bad")
    checks.raises("a failed task raises its error", ValueError, lambda: result(failure), "too bad")
    checks.equal("its state", failure.state, "FAILURE")
    sent[0].forget()
    checks.equal("a forgotten result", tasks.app.AsyncResult(sent[0].id).state, "PENDING")


def delays(checks, tasks):
    checks.equal("a task is retried until it succeeds", result(tasks.succeed_at_last.delay(3)), 2)
    sent = time.time()
    executed = result(tasks.now.apply_async(countdown=COUNTDOWN_SECONDS))
    checks.that("a countdown passes first", executed - sent >= COUNTDOWN_SECONDS, executed - sent)


def canvas(checks, tasks):
    chain = celery.chain(tasks.add.s(1, 2), tasks.add.s(4), tasks.add.s(8))
    checks.equal("a chain", result(chain()), 15)
    chord = celery.chord([tasks.add.s(i, 1) for i in range(20)], tasks.total.s())
    checks.equal("a chord waits for its whole header", result(chord()), 210)


def control(checks, tasks):
    (answer,) = tasks.app.control.ping(timeout=programs.WAIT_SECONDS, limit=1)
    checks.equal("the worker answers a ping", list(answer.values()), [{"ok": "pong"}])
    # The worker confirms the revocation before the task is sent, so it cannot come too late.
    tasks.app.control.revoke("revoked", reply=True, timeout=programs.WAIT_SECONDS, limit=1)
    revoked = tasks.add.apply_async((1, 1), task_id="revoked")
    checks.raises("a revoked task", celery.exceptions.TaskRevokedError, lambda: result(revoked))


def restored(checks, tasks):
    """The task of a lost worker returns to its queue. kombu restores it under a mutex, which each
    worker also takes when it starts. A mutex that is not released stays for minutes."""
    sent = tasks.add.apply_async((20, 22), queue="lost")
    with tasks.app.connection() as lost, tasks.app.connection() as connection:
        message = lost.default_channel.basic_get("lost")
        channel = connection.default_channel
        channel.client.zadd("unacked_index", {message.delivery_tag: 1})  # delivered long ago

        def is_back():
            channel.qos.restore_visible(interval=1)
            return channel.client.llen("lost") == 1

        harness.wait_until(is_back, "the task is restored", pause=0.02)
        harness.wait_until(lambda: not channel.client.exists("unacked_mutex"), "a released mutex")
        channel.client.rpoplpush("lost", "celery")
    checks.equal("the task of a lost worker", result(sent), 42)


def start(server, processes, client=None):
    """Starts a worker. Returns its process, and the tasks as `client` sends them: the same server,
    or another node of its cluster."""
    os.environ.update(environment(client or server))
    import celery_tasks

    command = [sys.executable, "-m", "celery", "-A", "celery_tasks", "worker", "--concurrency", "2"]
    return processes.start("worker", command, **environment(server)), celery_tasks


def environment(server):
    return {"CELERY_BROKER": programs.url(server, 0), "CELERY_BACKEND": programs.url(server, 1)}


def stop(checks, worker):
    gc.collect()  # a result unsubscribes when it is collected, which needs the server
    worker.terminate()
    checks.equal("the worker's exit code", worker.wait(programs.WAIT_SECONDS), 0)


def test(checks, server, processes):
    worker, tasks = start(server, processes)
    results(checks, tasks)
    delays(checks, tasks)
    canvas(checks, tasks)
    control(checks, tasks)
    restored(checks, tasks)
    stop(checks, worker)


if __name__ == "__main__":
    sys.exit(programs.main(test, __doc__))
