#!/usr/bin/python3
"""Moves a running Kubernetes control plane from etcd to kvorum, by switching the address that its
API server uses. No component restarts. Needs root."""

import contextlib
import http.client
import json
import pathlib
import socket
import ssl
import tempfile
import threading
import unittest

from tests.clients import harness
from tests.etcd import servers
from tests.etcd.import_test import Importer, etcd_url, leases_of
from tests.etcd.kubernetes_test import CONTROLLERS, Kubernetes, api_server, version, wait_until
from tests.etcd.maintenance_test import state_of
from tests.kubernetes import control_plane
from tests.kubernetes.control_plane import WAIT_SECONDS, ApiError, ControlPlane, sandbox

KINDS = ["namespaces", "nodes", "configmaps", "serviceaccounts", "services", "secrets"]


class Switch:
    """Forwards connections to a port of loopback, like a load balancer."""

    def __init__(self, port):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.port, self.sockets, self.lock = port, [], threading.Lock()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            with self.lock:
                if self.port is None:
                    client.close()
                    continue
                pair = [client, socket.create_connection(("127.0.0.1", self.port))]
                self.sockets += pair
            for ends in (pair, pair[::-1]):
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    @staticmethod
    def copy(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                target.sendall(data)

    def turn_to(self, port):
        """Cuts all connections. With None, it also refuses new ones."""
        with self.lock:
            self.port = port
            while self.sockets:
                with self.sockets.pop() as each, contextlib.suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)


class Move(unittest.TestCase):
    deploy, scale_up, add_map = Kubernetes.deploy, Kubernetes.scale_up, Kubernetes.add_map

    def setUp(self):
        self.source = self.enterContext(servers.EtcdCluster(1))
        self.etcd = self.enterContext(servers.connect(self.source.nodes[0]))
        self.cluster = self.enterContext(servers.Cluster(3, proxied=False))
        self.switch = Switch(self.etcd.port)
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        self.api = ControlPlane(pathlib.Path(folder), api_server())
        self.addCleanup(self.api.stop)
        self.api.start([self.switch.url], [], CONTROLLERS)
        self.api.add_machine("machine")
        for name in ("paged", "apps"):
            self.api.call("POST", "namespaces", body={"metadata": {"name": name}})
        wait_until(lambda: self.api.list("serviceaccounts", "apps"), "the controllers run")
        self.replicas = 0

    def watch_maps(self, start):
        """The names and versions in the events of one request."""
        context = ssl.create_default_context(cafile=self.api.authority)
        link = http.client.HTTPSConnection(
            "127.0.0.1", control_plane.API_PORT, timeout=WAIT_SECONDS, context=context
        )
        self.addCleanup(link.close)
        path = f"/api/v1/namespaces/paged/configmaps?watch=1&resourceVersion={start}"
        link.request("GET", path, None, {"Authorization": f"Bearer {self.api.token}"})
        return (json.loads(line)["object"] for line in link.getresponse())

    def versions(self):
        """None while the API server has not reconnected."""
        try:
            items = [item for kind in KINDS for item in self.api.list(kind)]
        except ApiError as error:
            self.assertIn(error.status, (429, 500, 503, 504))
            return None
        return {item["metadata"]["uid"]: version(item) for item in items}

    def cut_after_a_watched_write(self, events):
        """Only a watch that has seen etcd's last revision goes on without a new list. Returns the
        versions of all objects."""
        for number in range(10):
            versions = wait_until(self.versions, "the API server answers")
            last = self.add_map(f"before-{number}")
            self.assertEqual(next(events)["metadata"], last["metadata"])
            self.switch.turn_to(None)
            if self.etcd.revision() == version(last):
                return versions | {last["metadata"]["uid"]: version(last)}
            self.switch.turn_to(self.etcd.port)
        self.fail("another write always follows")

    def test_no_resource_version_changes_and_watches_go_on(self):
        importer = self.enterContext(Importer(etcd_url(self.source), self.cluster.nodes))
        importer.wait_for("following")
        self.deploy()
        self.scale_up()
        first = self.add_map("first")
        events = self.watch_maps(version(first))
        versions = self.cut_after_a_watched_write(events)

        self.assertNotIn("etcd has changed", importer.finish())
        member = self.cluster.follower()
        with servers.connect(member) as ours:
            self.assertTrue(state_of(ours) == state_of(self.etcd))
            self.assertEqual(ours.revision(), self.etcd.revision())
            self.assertEqual(leases_of(ours), leases_of(self.etcd))
            self.assertTrue(leases_of(ours), "events have leases")
        self.source.nodes[0].kill()
        self.switch.turn_to(member.etcd_port)

        self.assertEqual(wait_until(self.versions, "the API server has reconnected"), versions)
        updated = self.api.call("PUT", "configmaps/first", "paged", first | {"data": {"a": "b"}})
        self.assertEqual(next(events)["metadata"], updated["metadata"])
        with self.assertRaisesRegex(ApiError, "^409"):
            self.api.call("PUT", "configmaps/first", "paged", first)
        self.scale_up()  # the informers of the controllers and of the scheduler go on
        self.api.check()


if __name__ == "__main__":
    api_server()
    harness.require_program("openssl")
    sandbox.enter_namespaces()
    unittest.main()
