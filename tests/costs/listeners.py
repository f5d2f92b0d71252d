"""Clients that listen on every member while a case runs. They read nothing, which costs a node the
most memory."""

import contextlib

from tests.clients import harness
from tests.costs import wire

LISTENERS = ("watch", "notifications", "tracking", "blocked", "monitor")


def subscription(listener, key):
    return {
        "watch": [("PSUBSCRIBE", "__watch__:*")],
        "notifications": [("PSUBSCRIBE", "__key*"), ("PSUBSCRIBE", "w*")],
        "tracking": [("HELLO", 3), ("CLIENT", "TRACKING", "ON", "BCAST")],
        "blocked": [("BLPOP", key + b"?", key + b"+", 0)],
        "monitor": [("MONITOR",)],
    }[listener]


def connect(node, listener, database, key):
    client = node.client()
    commands = [("SELECT", database), *subscription(listener, key)]
    client.send_raw(wire.encode_all(commands))
    for _ in commands[: -1 if listener == "blocked" else None]:
        if isinstance(reply := client.reply(), harness.ReplyError):
            raise reply
    if listener == "blocked":
        harness.wait_until(lambda: b"blocked_clients:0" not in node.call("INFO"), "a pop waits")
    return client


def notify(machines, flags):
    machines.insist([("CONFIG", "SET", "notify-keyspace-events", flags)], "CONFIG SET")


@contextlib.contextmanager
def listening(machines, setting, database, key):
    """`setting` is that of a case. A blocked pop waits for the keys that the case may create."""
    wanted = [each for each in LISTENERS if setting in (each, "listeners")]
    with contextlib.ExitStack() as stack:
        if "notifications" in wanted:
            notify(machines, "KEAn")
        yield [
            stack.enter_context(connect(node, listener, database, key))
            for listener in wanted
            for node in machines.nodes
        ]
    if "notifications" in wanted:
        notify(machines, "")


def check(machines):
    """Each listener does hear of a write."""
    with listening(machines, "listeners", 0, b"heard") as clients:
        machines.node.call("RPUSH", "heard+", 1)
        for client in clients:
            while "heard+" not in str(client.read()):
                pass
