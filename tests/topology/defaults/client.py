"""redis-py with default options: see clients.py."""

import itertools
import os
import sys
import threading
import time

import redis

NAME, ROUTE, *PORTS = sys.argv[1:]
PAUSE_SECONDS = 0.1


def report(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


def connect():
    if ROUTE == "Sentinel":
        return redis.Sentinel([("127.0.0.1", int(port)) for port in PORTS]).master_for("mymaster")
    return redis.Redis("127.0.0.1", int(PORTS[0]))


def listen(role, command, channel):
    """listen() raises an error when the library gives up, so a program must subscribe again."""
    client = connect()
    while True:
        try:
            with client.pubsub() as subscription:
                getattr(subscription, command)(channel)
                for message in subscription.listen():
                    if message["type"] in ("message", "pmessage"):
                        report(role, message["channel"].decode(), message["data"].decode())
        except (redis.ConnectionError, redis.TimeoutError) as error:
            report("raised", role, repr(error))
            time.sleep(PAUSE_SECONDS)


def write():
    client = connect()
    for number in itertools.count(1):
        report("writing", number)
        try:
            client.rpush(NAME, number)
            report("written", number)
        except redis.RedisError as error:
            report("failed", number, repr(error))
        time.sleep(PAUSE_SECONDS)


for arguments in (
    ("news", "subscribe", "news"),
    ("now", "psubscribe", "__watch__@now:conf/*"),
    ("state", "psubscribe", "__watch__@state:conf/*"),
):
    threading.Thread(target=listen, args=arguments, daemon=True).start()
write()
