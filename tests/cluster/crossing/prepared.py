"""Three voters with data, formed once in each worker process. Each case starts them on copies of
their folders, and on the same ports, because the folders contain the members' addresses."""

import functools
import os
import pathlib
import random
import shutil
import subprocess
import tarfile

from tests.clients import harness
from tests.cluster.crossing.machine import Machine
from tests.cluster.nodes import Cluster

RELEASE = pathlib.Path(__file__).resolve().parents[1] / "releases/86fee3a.tar.xz"
VALUE_BYTES = 16_000
# Small budgets, and no checkpoint or comparison that a case has not asked for.
OPTIONS = {
    "storage.cache-bytes": "8MiB",
    "storage.wal-segment-bytes": "1MiB",
    "storage.min-free-bytes": "1MiB",
    "storage.checkpoint-interval-s": 3600,
    "watch.history.max-bytes": "256KiB",
    "server.io-threads": os.environ.get("KVORUM_IO_THREADS", 0),
    "server.request-timeout-ms": 2000,
    "raft.secret": "shared-by-the-members-of-a-test",
    "raft.check-interval-s": 0,
    "raft.tick-ms": 20,
    "raft.heartbeat-interval-ms": 200,
    "raft.election-timeout-ms": 1200,
}
HOLD_LEVEL = {"raft.hold-feature-level": "yes"}


def new_values(label, count, size=VALUE_BYTES):
    """The keys are scattered over all pages, and the values cannot be compressed."""
    return {f"k{random.getrandbits(48):012x}:{label}": random.randbytes(size) for _ in range(count)}


def data_of(node):
    return node.disk.disk / "data"


def equip(node, options):
    """Gives a node an empty machine."""
    node.disk = Machine(node.folder, writes_directly=node.name != 2)
    node.output.truncate(0)
    configure(node, options)
    return node


def configure(node, options):
    options = OPTIONS | options | {"data-dir": data_of(node)}
    node.extra = [word for name, value in options.items() for word in (f"--{name}", str(value))]


def restore_release(node):
    with tarfile.open(RELEASE) as archive:
        archive.extractall(node.folder, [each for each in archive if "backup" in each.name])
    command = [harness.binary(), "restore", node.folder / "backup", "--data-dir", data_of(node)]
    subprocess.run(command, check=True, capture_output=True)


def insist(node, *command):
    def done():
        with node.client() as client:
            return not isinstance(client.pipeline([command])[0], harness.ReplyError)

    harness.wait_until(done, f"{command[0]} succeeds", pause=0.1)


def set_all(node, values):
    insist(node, "MSET", *(word for pair in values.items() for word in pair))


def fill(node):
    """Leaves a gap at the start of the file, so that a compaction has pages to move. The values are
    more than a snapshot's sender reads ahead."""
    insist(node, "FLUSHALL")
    gap = {f"a{key}": value for key, value in new_values("gap", 60).items()}
    values = new_values("base", 150)
    for each in (gap, values):
        set_all(node, each)
        insist(node, "SAVE")
    insist(node, "DEL", *gap)
    insist(node, "SAVE")
    return values


@functools.cache
def prepared(parent, old_level):
    """Returns the stopped cluster and its values. Each node's data are in its folder `prepared`."""
    cluster = Cluster(0, parent=parent)
    first = equip(cluster.add_node(), HOLD_LEVEL if old_level else {})
    if old_level:
        restore_release(first)
    values = fill(first.start())
    for _ in range(2):
        equip(cluster.add_node(), {}).start()
    cluster.wait_voters(3)
    cluster.wait_equal()
    for node in reversed(cluster.nodes):
        assert node.stop() == 0, node.log()
        shutil.move(data_of(node), node.folder / "prepared")
    return cluster, values
