"""Nodes with default sizes under `ulimit -d`, and a cluster whose members have different caps."""

import contextlib
import re

from tests.clients import harness
from tests.cluster import nodes

harness.cache_arguments.clear()
MIB = 1 << 20
LONGEST = 512 * MIB
SMALL, MEDIUM = 256 * MIB, 1024 * MIB
SECONDS = 300
PATIENT = [*nodes.STEADY, "--server.request-timeout-ms", str(SECONDS * 1000)]
# Enough for a request with the longest value.
ROOMY = ["--storage.cache-bytes", "1GiB", "--server.max-pending-bytes", "1280MiB"]


def cap(server, limit):
    """From its next start on, the server may map `limit` bytes."""
    command = server.command
    script = f'ulimit -c 0 -d {limit >> 10} && exec "$@"'
    server.command = lambda: ["bash", "-c", script, "-", *command()]
    return server


def connect(server):
    return harness.Client(server.port, timeout=SECONDS)


def info(server, field):
    with connect(server) as client:
        return int(re.search(rf"^{field}:(\d+)", client.call("INFO", "all").decode(), re.M)[1])


@contextlib.contextmanager
def alone(limit):
    with nodes.Cluster(0, PATIENT, proxied=False) as cluster:
        yield cap(cluster.add_node(), limit).start()


@contextlib.contextmanager
def mixed():
    """The first member has no cap, the second SMALL, and the third MEDIUM."""
    with nodes.Cluster(0, PATIENT, proxied=False) as cluster:
        cluster.join(arguments=[*PATIENT, *ROOMY])
        for limit in (SMALL, MEDIUM):
            cap(cluster.add_node(), limit).start()
        cluster.wait_voters(3)
        yield cluster


def catch_up(cluster):
    """Fails at once if a member has ended."""
    for node in cluster.nodes:
        assert node.call("EXISTS", "nothing", timeout=SECONDS) == 0


def state_hashes(cluster):
    try:
        return re.findall(rb"=(\w+)", cluster.wait_leader().call("RAFT", "CHECK", timeout=SECONDS))
    except harness.ReplyError as error:
        if not str(error).startswith("TRYAGAIN"):
            raise
        return None


def replay_and_compare(cluster):
    """Kills the capped members, one at a time. Afterwards, all must have the same rows."""
    try:
        restart_capped(cluster)
        hashes = harness.wait_until(lambda: state_hashes(cluster), "all have compared", SECONDS)
        assert hashes == hashes[:1] * len(cluster.nodes), hashes
    except BaseException:
        cluster.show_logs()
        raise


def restart_capped(cluster):
    for node in cluster.nodes[1:]:
        catch_up(cluster)
        node.kill()
        node.launch()
        harness.wait_until(node.ready, "the node has replayed its log", SECONDS, 0.05)
    catch_up(cluster)
