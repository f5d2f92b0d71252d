"""Three nodes behind one port, which passes each new connection to the next node. It stands in for
a harness.Server, so a test of one server shows that the nodes behave as one."""

import contextlib
import itertools
import socket
import threading

from tests.clients import harness
from tests.cluster.nodes import Cluster

# An election on a busy machine would end commands that the programs under test do not repeat.
OPTIONS = ["--raft.election-timeout-ms", "3000", "--server.request-timeout-ms", "30000"]


def copy(source, target):
    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def relay(client, port):
    with client, socket.create_connection(("127.0.0.1", port)) as node:
        replies = threading.Thread(target=copy, args=(node, client), daemon=True)
        replies.start()
        copy(client, node)
        replies.join()


class Spread:
    def __init__(self, cluster, listener):
        self.show_log = cluster.show_logs
        self.port = listener.getsockname()[1]
        self.ports = itertools.cycle([node.port for node in cluster.nodes])
        threading.Thread(target=self.accept, args=(listener,), daemon=True).start()

    def accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                client, _ = listener.accept()
                threading.Thread(target=relay, args=(client, next(self.ports)), daemon=True).start()

    def client(self):
        return harness.Client(next(self.ports))


@contextlib.contextmanager
def running(arguments=()):
    with Cluster(3, [*OPTIONS, *arguments], proxied=False) as cluster:
        for node in cluster.nodes:
            node.call("DBSIZE")  # from now on it has heard from the leader
        with socket.create_server(("127.0.0.1", 0)) as listener:
            yield Spread(cluster, listener)
