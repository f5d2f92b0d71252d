"""redis-py, Celery and redis-cli: see applications.py."""

import itertools
import logging
import os
import subprocess
import sys
import threading
import time

import redis

LIBRARY, MODE, *PORTS = sys.argv[1:]
SEEDS = [("127.0.0.1", int(port)) for port in PORTS]

# When a node dies, this version tries to copy the client with its locks, and fails with any server.
if redis.__version__ == "4.3.4":
    redis.RedisCluster.__deepcopy__ = lambda client, _: client


def report(*words):
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


def repeat(step):
    for number in itertools.count(1):
        try:
            step(number)
        except Exception as error:
            report("error:", repr(error))
        time.sleep(0.02)


def connect():
    if MODE == "sentinel":
        return redis.Sentinel(SEEDS).master_for("mymaster")
    return redis.RedisCluster(startup_nodes=[redis.cluster.ClusterNode(*seed) for seed in SEEDS])


def run_redis_py():
    client = connect()

    def listen(_):
        with client.pubsub(ignore_subscribe_messages=True) as subscription:
            subscription.subscribe(LIBRARY)
            for message in subscription.listen():
                report("heard", int(message["data"]))

    def write(number):
        client.sadd(LIBRARY, number)
        report("written", number)
        client.publish(LIBRARY, number)

    threading.Thread(target=repeat, args=[listen], daemon=True).start()
    repeat(write)


def run_celery():
    import celery

    app = celery.Celery(broker=";".join(f"sentinel://{host}:{port}" for host, port in SEEDS))
    app.conf.broker_transport_options = {"master_name": "mymaster"}
    client = connect()

    @app.task(name="write")
    def write(number):
        client.sadd(LIBRARY, number)
        report("written", number)

    worker = app.WorkController(pool="solo", without_mingle=True, without_gossip=True)
    threading.Thread(target=repeat, args=[write.delay], daemon=True).start()
    worker.start()


def run_redis_cli():
    # It knows only one address, so each call gets the next one.
    def write(number):
        command = ["redis-cli", "-c", "-p", PORTS[number % len(PORTS)], "SADD", LIBRARY]
        if subprocess.run([*command, str(number)], capture_output=True).stdout == b"1\n":
            report("written", number)

    repeat(write)


logging.disable(logging.ERROR)
{"redis-py": run_redis_py, "Celery": run_celery, "redis-cli": run_redis_cli}[LIBRARY]()
