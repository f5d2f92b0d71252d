"""Servers of etcd's API: kvorum with the port, and real etcd for comparisons and control runs.
Every node has an `etcd_port`."""

import argparse
import contextlib
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests.clients import harness
from tests.cluster import nodes
from tests.etcd.client import Client, Failure


def connect(node, **options):
    return Client(node.etcd_port, **options)


def url(node):
    return f"http://127.0.0.1:{node.etcd_port}"


def serves(node):
    """Whether the node answers a linearizable read."""
    with connect(node, timeout=nodes.STATUS_SECONDS) as client:
        return not isinstance(client.outcome("Range", key=b"\0"), Failure)


def wait_serving(*members):
    for node in members:
        what = f"port {node.etcd_port} serves etcd's API"
        harness.wait_until(lambda: serves(node), what, pause=0.02)


@contextlib.contextmanager
def one_node(*arguments):
    """Like harness.running."""
    port = harness.free_port()
    with harness.running("kvorum", "--etcd.port", str(port), *arguments) as server:
        server.etcd_port = port
        wait_serving(server)
        yield server


class Cluster(nodes.Cluster):
    """A cluster of kvorum whose nodes all have the port."""

    def add_node(self, **options):
        node = super().add_node(**options)
        node.etcd_port = harness.free_port()
        node.extra += ["--etcd.port", str(node.etcd_port)]
        return node


class EtcdMember(harness.Server):
    def __init__(self, number, parent):
        super().__init__("etcd", parent=parent)
        self.name = self.id = number
        self.etcd_port = self.port
        self.peer_url = f"http://127.0.0.1:{harness.free_port()}"

    def command(self):
        return [
            "etcd",
            f"--name={self.name}",
            f"--data-dir={self.folder}/data",
            f"--listen-client-urls={url(self)}",
            f"--advertise-client-urls={url(self)}",
            f"--listen-peer-urls={self.peer_url}",
            f"--initial-advertise-peer-urls={self.peer_url}",
            *self.arguments,
        ]

    def ready(self):
        """etcd answers nothing until a majority runs, so `start` does not wait for an answer."""
        return True

    def running(self):
        return self.process is not None and self.process.poll() is None

    def status(self):
        with connect(self, timeout=nodes.STATUS_SECONDS) as client:
            status = client.outcome("Status")
        return None if isinstance(status, Failure) else status


class EtcdCluster:
    """Real etcd with default options, and with the methods of Cluster that need no proxy."""

    def __init__(self, size=3, arguments=()):
        harness.require_program("etcd")
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="kvorum-etcd-"))
        self.nodes = [EtcdMember(number + 1, self.folder) for number in range(size)]
        peers = ",".join(f"{node.name}={node.peer_url}" for node in self.nodes)
        for node in self.nodes:
            node.arguments = [f"--initial-cluster={peers}", *arguments]
        try:
            self.restore()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for node in self.nodes:
            if kind is not None:
                node.show_log()
            node.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def up(self):
        return [node for node in self.nodes if node.running() and not node.paused]

    def leader(self):
        for node in self.up():
            status = node.status()
            if status and status.leader == status.header.member_id and serves(node):
                return node
        return None

    def wait_leader(self):
        return harness.wait_until(self.leader, "etcd has a leader", pause=0.05)

    def follower(self):
        leader = self.wait_leader()
        return next(node for node in self.up() if node is not leader)

    def restore(self):
        for node in self.nodes:
            if node.paused:
                node.resume()
            if not node.running():
                node.start()
        wait_serving(*self.nodes)


def require_reference_gateway():
    """Debian 13 builds etcd with a newer JSON gateway, whose errors lack the field `error`."""
    harness.require_program("etcd")
    if b"etcd Version: 3.4." not in subprocess.check_output(["etcd", "--version"]):
        harness.skip("this needs the JSON gateway of etcd 3.4, and etcd has another version")


def cluster(kind, size=3, arguments=(), **options):
    """A cluster of `kind`, which is kvorum or etcd. The other parameters apply only to kvorum."""
    if kind == "etcd":
        return EtcdCluster(size)
    return Cluster(size, arguments, **options)


def kill_leader(cluster):
    """Kills the leader, and starts it again when the others have elected a new one."""
    cluster.wait_leader().kill()
    wait_serving(*cluster.up())
    cluster.restore()
    wait_serving(*cluster.nodes)


def restart_one_by_one(cluster, after_each=lambda: None):
    for node in cluster.nodes:
        node.stop()
        cluster.restore()
        wait_serving(*cluster.nodes)
        after_each()


class TestCase(unittest.TestCase):
    kind = "kvorum"  # the server under test


def main():
    """Like unittest.main. With `--server etcd`, real etcd takes kvorum's place."""
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--server", choices=["kvorum", "etcd"], default="kvorum")
    options, rest = parser.parse_known_args()
    TestCase.kind = options.server
    unittest.main(argv=[sys.argv[0], *rest])
