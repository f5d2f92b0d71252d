#!/usr/bin/python3
"""kombu: queues, exchanges, and messages that are acknowledged, refused or restored."""

import socket
import sys

from tests.clients import harness
from tests.programs import programs

kombu = programs.require("kombu", "python3-kombu")


def connect(server, **options):
    return kombu.Connection(programs.url(server), transport_options=options)


def receive(connection, queue, count, handle=lambda message: message.ack()):
    """The bodies of the next messages. `handle` decides what becomes of each."""
    bodies = []

    def received(body, message):
        bodies.append(body)
        handle(message)

    with connection.Consumer(queue, callbacks=[received]) as consumer:
        consumer.qos(prefetch_count=1)
        while len(bodies) < count:
            connection.drain_events(timeout=programs.WAIT_SECONDS)
    return bodies


def queues(checks, server):
    jobs = kombu.Queue("jobs", kombu.Exchange("work"), routing_key="jobs")
    with connect(server) as connection:
        publish = connection.Producer(exchange=jobs.exchange, routing_key="jobs").publish
        sent = [{"number": i} for i in range(20)]
        for message in sent:
            publish(message, declare=[jobs])
        checks.equal("messages arrive in order", receive(connection, jobs, 20), sent)
        checks.equal("acknowledged messages are gone", jobs(connection).get(), None)
        publish("refused")
        bodies = receive(connection, jobs, 1, lambda message: message.requeue())
        bodies += receive(connection, jobs, 1)
        checks.equal("a refused message returns", bodies, ["refused", "refused"])
        for priority in (9, 0, 3):
            publish(priority, priority=priority)
        checks.equal("urgent messages first", receive(connection, jobs, 3), [0, 3, 9])


def exchanges(checks, server):
    logs = kombu.Exchange("logs", "topic")
    every = kombu.Queue("every", logs, routing_key="#")
    errors = kombu.Queue("errors", logs, routing_key="*.error")
    with connect(server) as connection:
        publish = connection.Producer(exchange=logs).publish
        for key in ("web.info", "web.error"):
            publish(key, routing_key=key, declare=[every, errors])
        checks.equal(
            "a topic exchange",
            (receive(connection, every, 2), receive(connection, errors, 1)),
            (["web.info", "web.error"], ["web.error"]),
        )


def fanout(checks, server):
    news = kombu.Exchange("news", "fanout")
    received = []
    readers = [connect(server) for _ in range(2)]
    for i, reader in enumerate(readers):
        consumer = reader.Consumer(kombu.Queue(f"reader{i}", news), no_ack=True)
        consumer.register_callback(lambda body, _, i=i: received.append((i, body)))
        consumer.consume()
        try:
            reader.drain_events(timeout=0.01)  # subscribes
        except socket.timeout:
            pass
    with server.client() as client:
        harness.wait_until(
            lambda: client.call("CLIENT", "LIST").count(b" psub=1 ") == 2, "both readers subscribe"
        )
    with connect(server) as connection:
        connection.Producer(exchange=news).publish("hello")
    for i, reader in enumerate(readers):
        while len(received) <= i:  # a late confirmation of the subscription also ends a call
            reader.drain_events(timeout=programs.WAIT_SECONDS)
        reader.close()
    checks.equal("a fanout exchange", received, [(0, "hello"), (1, "hello")])


def unacknowledged(checks, server):
    """Messages whose consumer leaves, or does not acknowledge them in time."""
    task = kombu.Queue("task", kombu.Exchange("tasks"), routing_key="task")
    with connect(server) as leaving:
        leaving.Producer(exchange=task.exchange).publish(1, routing_key="task", declare=[task])
        checks.equal("a message is delivered", task(leaving).get().payload, 1)
        checks.equal("it is delivered once", task(leaving).get(), None)
    with connect(server) as hanging, connect(server, visibility_timeout=0) as connection:
        checks.equal("a consumer leaves: restored", task(hanging).get().payload, 1)
        connection.default_channel.qos.restore_visible()
        checks.equal("a consumer hangs: restored", receive(connection, task, 1), [1])


def test(checks, server, _):
    queues(checks, server)
    exchanges(checks, server)
    fanout(checks, server)
    unacknowledged(checks, server)


if __name__ == "__main__":
    sys.exit(programs.main(test, __doc__))
