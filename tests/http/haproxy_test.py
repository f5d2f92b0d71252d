#!/usr/bin/env python3
"""HAProxy, with the configuration in tools/monitoring, follows the leader through a fail-over and
sends clients only to nodes that are ready. It closes the connections to a node that hangs or has
lost the majority. topology/defaults/events_test.py checks that a transfer closes none."""

from tests.clients import harness
from tests.http.monitoring import (
    WAIT_SECONDS,
    adapt,
    empty_cluster,
    join_three,
    program,
    wait_until,
)

HAPROXY = "/usr/sbin/haproxy"


def call(port, *command):
    with harness.Client(port, timeout=3) as client:
        return client.call(*command)


def reached(port):
    """The ids of the nodes at which several new connections arrive."""
    statuses = [call(port, "RAFT", "STATUS") for _ in range(6)]
    return {int(status[status.index(b"node") + 1]) for status in statuses}


def is_turned_away(port):
    try:
        call(port, "PING")
    except ConnectionError:
        return True
    return False


def connect(port):
    client = harness.Client(port, timeout=WAIT_SECONDS)
    client.call("PING")
    return client


def check_closed(client, what):
    with client:
        try:
            raise AssertionError(f"{what}: received {client.read()!r}")
        except ConnectionError:
            print(f"ok   {what}", flush=True)


def check_routes(cluster, when, leader_port, ready_port):
    wait_until(
        lambda: reached(leader_port) == {cluster.wait_leader(seconds=WAIT_SECONDS).id},
        f"{when}, one port leads only to the leader",
    )
    running = {node.id for node in cluster.up()}
    wait_until(lambda: reached(ready_port) == running, "the other leads to all running nodes")
    wait_until(lambda: call(leader_port, "SET", "key", when) == "OK", "a write succeeds")
    wait_until(lambda: call(ready_port, "GET", "key") == when.encode(), "it can be read")


def main():
    harness.require_program(HAPROXY)
    ports = leader_port, ready_port = harness.free_port(), harness.free_port()
    with empty_cluster() as cluster:
        replacements = {
            "bind :6379": f"bind 127.0.0.1:{leader_port}",
            "bind :6380": f"bind 127.0.0.1:{ready_port}",
            "maxconn 4000": "maxconn 100",  # fits any limit on open files
        }
        for node, http_port in join_three(cluster).items():
            address = f"127.0.0.1:{node.port} check port {http_port}"
            replacements[f"10.0.0.{node.name}:6379 check port 9379"] = address
        with program(HAPROXY, "-db", "-f", adapt("haproxy.cfg", cluster.folder, replacements)):
            check_routes(cluster, "at the start", *ports)
            former = cluster.wait_leader(seconds=WAIT_SECONDS)
            former.kill()
            check_routes(cluster, "after the leader's death", *ports)
            former.start()
            check_routes(cluster, "after its return", *ports)
            hung, client = cluster.wait_leader(seconds=WAIT_SECONDS), connect(leader_port)
            hung.pause()
            check_closed(client, "clients leave a leader that hangs")
            hung.resume()
            check_routes(cluster, "after it has resumed", *ports)
            survivor, client = cluster.wait_leader(seconds=WAIT_SECONDS), connect(leader_port)
            for node in cluster.up():
                if node is not survivor:
                    node.kill()
            check_closed(client, "clients leave a leader without a majority")
            wait_until(
                lambda: all(is_turned_away(port) for port in ports * 3),
                "a leader without a majority gets no clients",
            )


if __name__ == "__main__":
    main()
