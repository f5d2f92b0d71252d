"""Holds the transfer of a snapshot halfway, until the test heals the network."""

import random

from tests.clients import harness


def fill(client, prefix, count=40):
    """Writes values of 100 KB that cannot be compressed, and returns them."""
    values = {f"{prefix}{number}": random.randbytes(100_000) for number in range(count)}
    for key, value in values.items():
        client.call("SET", key, value)
    return values


def begin_transfer(cluster, admin, arguments):
    """Starts a node that joins, and returns it once its snapshot has begun to arrive. At this rate,
    what fill() writes takes minutes. `admin` is connected to the first node, which leads."""
    admin.call("SAVE")
    node = cluster.add_node(arguments=arguments)
    cluster.set_rule(cluster.nodes[0], node, rate=20_000)
    before = cluster.proxy.count("snapshots")
    node.start()
    harness.wait_until(lambda: cluster.proxy.count("snapshots") > before, "a snapshot is sent")
    return node
