"""Servers that clients discover: kvorum with its Sentinel ports, and redis-server as a Sentinel."""

import contextlib

from tests.clients import harness
from tests.cluster.nodes import Cluster, pairs

MASTER = "mymaster"


@contextlib.contextmanager
def kvorum_cluster(*arguments):
    """Three nodes. Each has the attribute `sentinel_port`."""
    with Cluster(size=0, arguments=arguments, proxied=False) as cluster:
        nodes = [cluster.add_node() for _ in range(3)]
        for node in nodes:
            node.sentinel_port = harness.free_port()
        places = " ".join(f"127.0.0.1:{n.port}=127.0.0.1:{n.sentinel_port}" for n in nodes)
        for node in nodes:
            node.extra += ["--sentinel-port", str(node.sentinel_port)]
            node.extra += ["--sentinel.advertise", places]
            node.join = None if node is nodes[0] else nodes[0]
            node.start()
        cluster.wait_voters(3)
        wait_for_sentinels([node.sentinel_port for node in nodes])
        yield cluster


def ask(port, *command):
    """The reply. An error is returned, not raised."""
    with harness.Client(port) as client:
        return client.pipeline([command])[0]


def wait_for_sentinels(ports):
    """Waits until each knows the others, and two healthy replicas."""

    def knows_all(port):
        replicas = ask(port, "SENTINEL", "REPLICAS", MASTER)
        links = [pairs(replica)["master-link-status"] for replica in replicas]
        others = ask(port, "SENTINEL", "SENTINELS", MASTER)
        return links == [b"ok"] * 2 and len(others) == len(ports) - 1

    harness.wait_until(lambda: all(map(knows_all, ports)), "Sentinels know all", pause=0.05)


class RedisSentinel(harness.Server):
    def __init__(self, master, down_after_ms=30000):
        super().__init__("redis")
        (self.folder / "sentinel.conf").write_text(
            f"port {self.port}\nbind 127.0.0.1\n"
            f"sentinel monitor {MASTER} 127.0.0.1 {master.port} 2\n"
            f"sentinel down-after-milliseconds {MASTER} {down_after_ms}\n"
            f"sentinel failover-timeout {MASTER} 3000\n"
        )

    def command(self):
        return ["redis-server", str(self.folder / "sentinel.conf"), "--sentinel"]
