"""A release of the chart, as its operator and its clients see it."""

import base64
import contextlib
import http.client
import itertools
import json
import os
import random
import socket
import ssl
import subprocess
import threading
import time

from tests.clients import harness
from tests.kubernetes.control_plane import WAIT_SECONDS
from tests.kubernetes.shell import Shell

CHART = harness.ROOT / "tools/packaging/helm"
# No memory limit applies here, and the pauses are shorter.
VALUES = {
    "image": {"repository": "kvorum"},
    "minReadySeconds": 2,
    "drainSeconds": 1,
    "config": {"storage": {"cache_bytes": 134217728}},
}


def helm(program, folder, *arguments):
    """Keeps helm away from the user's own settings and clusters."""
    environment = {"PATH": os.environ["PATH"], "HOME": folder, "KUBECONFIG": f"{folder}/kubeconfig"}
    return subprocess.run([program, *arguments], env=environment, capture_output=True, text=True)


class Release:
    def __init__(self, program, kubectl, manual, kubelet, release, namespace, values):
        self.program, self.kubelet, self.api = program, kubelet, kubelet.api
        self.release, self.namespace = release, namespace
        self.values = {**VALUES, "clusterDomain": kubelet.names.domain, **values}
        self.name = None  # of the Service
        self.password = None
        self.tls = None  # the clients' context
        self.manual, self.shell = manual, Shell(self.api, namespace, program, kubectl)
        self.api.add_namespace(namespace)

    def follow(self, heading, index=0, **variables):
        """Runs a block of the manual with these shell variables, and returns its output."""
        return self.shell.run(self.manual.take(heading, index), self.running(), variables)

    def helm(self, *arguments):
        done = helm(self.program, self.api.folder, "--namespace", self.namespace, *arguments)
        if done.returncode != 0:
            raise RuntimeError(f"helm {arguments} failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def install(self, *flags):
        """Returns the notes."""
        file = self.api.folder / "values.json"
        file.write_text(json.dumps(self.values))
        notes = self.helm("install", self.release, CHART, "--values", file, *flags)
        self.read_name_and_password()
        return notes

    def read_name_and_password(self):
        self.name = self.list("statefulsets")[0]["spec"]["serviceName"].removesuffix("-headless")
        secret = self.values.get("auth", {}).get("existingSecret", f"{self.name}-auth")
        self.password = self.secret(secret)["password"].decode()

    def upgrade(self, *settings):
        flags = [f"--set={setting}" for setting in settings]
        return self.helm("upgrade", self.release, CHART, "--reset-then-reuse-values", *flags)

    def uninstall(self):
        self.helm("uninstall", self.release)
        self.kubelet.wait("no pod is left", lambda: not self.list("pods"))

    # Kubernetes.

    def list(self, kind):
        return self.api.list(kind, self.namespace)

    def secret(self, name):
        data = self.api.call("GET", f"secrets/{name}", self.namespace)["data"]
        return {key: base64.b64decode(value) for key, value in data.items()}

    def put_secret(self, name, files):
        exists = any(each["metadata"]["name"] == name for each in self.list("secrets"))
        method, what = ("PATCH", f"secrets/{name}") if exists else ("POST", "secrets")
        secret = {"metadata": {"name": name}, "stringData": files}
        self.api.call(method, what, self.namespace, secret)

    def delete(self, what):
        self.api.call("DELETE", what, self.namespace)

    def running(self):
        """The pods that run and are not being deleted, by name."""
        pods = self.kubelet.pods.values()
        own = [pod for pod in pods if pod.namespace == self.namespace and not pod.deleted]
        return sorted((pod for pod in own if pod.reported), key=lambda pod: pod.name)

    def pods(self):
        """Those of the members."""
        return [pod for pod in self.running() if "kvorum" in pod.containers]

    def pod(self, suffix):
        name = f"{self.name}-{suffix}"
        return self.kubelet.wait(
            f"{name} runs", lambda: next((pod for pod in self.running() if pod.name == name), None)
        )

    def delete_pods(self, pods):
        for pod in pods:
            self.delete(f"pods/{pod.name}")
        self.kubelet.wait("the pods are deleted", lambda: all(pod.deleted for pod in pods))

    def rolled_out(self):
        """What `kubectl rollout status` waits for."""
        for each in self.list("statefulsets"):
            status, count = each["status"], each["spec"]["replicas"]
            if status.get("observedGeneration") != each["metadata"]["generation"]:
                return False
            fields = ("replicas", "updatedReplicas", "availableReplicas")
            if any(status.get(field, 0) != count for field in fields):
                return False
        running = self.running()
        return len(running) == len(self.list("pods")) and all(pod.ready for pod in running)

    def wait_healthy(self, voters, others=0):
        def complete(pod):
            kinds = [member["kind"] for member in self.members(pod)]
            return kinds.count(b"voter") == voters and len(kinds) == voters + others

        self.kubelet.wait("all pods are updated and ready", self.rolled_out)
        self.kubelet.wait(f"{voters} voters", lambda: all(map(complete, self.pods())))

    # Clients.

    def host(self, suffix=""):
        return f"{self.name}{suffix}.{self.namespace}.svc.{self.kubelet.names.domain}"

    def endpoints(self, suffix=""):
        return self.kubelet.names.current.get(self.host(suffix), [])

    def client(self, address):
        client = harness.Client(6379, address)
        if self.tls:
            client.input.close()
            client.socket = self.tls.wrap_socket(client.socket, server_hostname=self.host())
            client.input = client.socket.makefile("rb")
        return client

    def call(self, pod, *command):
        with self.client(pod.address) as client:
            client.call("AUTH", self.password)
            return client.call(*command)

    def members(self, pod):
        return [
            {key.decode(): value for key, value in zip(flat[::2], flat[1::2])}
            for flat in self.call(pod, "RAFT", "MEMBERS")
        ]

    def id_of(self, pod):
        return int(self.call(pod, "RAFT", "STATUS")[1])

    def http_status(self, pod, host, path):
        connection = http.client.HTTPConnection(host, 9379)
        connection.sock = socket.create_connection((pod.address, 9379), WAIT_SECONDS)
        if self.tls:
            name = host.rstrip(".")
            connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=name)
        login = base64.b64encode(f"default:{self.password}".encode()).decode()
        with contextlib.closing(connection):
            connection.request("GET", path, headers={"Authorization": f"Basic {login}"})
            return connection.getresponse().status

    def trust(self, authority, *certificate):
        self.tls = ssl.create_default_context(cadata=authority)
        if certificate:
            self.tls.load_cert_chain(*certificate)


class Writer:
    """Adds numbers to a set through the Service, and remembers those that were acknowledged."""

    def __init__(self, release):
        self.release = release
        self.acknowledged = []
        self.fewest_endpoints = len(release.endpoints())
        self.stopping = False
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        for number in itertools.takewhile(lambda _: not self.stopping, itertools.count()):
            time.sleep(0.05)
            addresses = self.release.endpoints()
            self.fewest_endpoints = min(self.fewest_endpoints, len(addresses))
            with contextlib.suppress(OSError, harness.ReplyError, IndexError):
                with self.release.client(random.choice(addresses)) as client:
                    client.call("AUTH", self.release.password)
                    client.call("SADD", "written", number)
                    self.acknowledged.append(b"%d" % number)

    def stop(self):
        self.stopping = True
        self.thread.join()

    def lost(self):
        """Waits for another write. Returns the acknowledged ones that some pod lacks."""
        wait, count = self.release.kubelet.wait, len(self.acknowledged)
        wait("a write is acknowledged", lambda: len(self.acknowledged) > count)
        expected, lost = set(self.acknowledged), set()
        for pod in self.release.pods():
            found = wait("a pod answers", lambda: [self.release.call(pod, "SMEMBERS", "written")])
            lost |= expected - set(found[0])
        return lost
