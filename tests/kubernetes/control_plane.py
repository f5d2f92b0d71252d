"""A real Kubernetes control plane on loopback: etcd, the API server, the scheduler and the
controllers that the chart relies on. Call `sandbox.enter_namespaces` first: the ports are fixed."""

import http.client
import json
import os
import pathlib
import secrets
import shutil
import ssl
import subprocess
import threading
import time

from tests.clients import harness
from tests.packaging import image, sandbox

WAIT_SECONDS = 180
API_PORT = 6443
GATEWAY = sandbox.GATEWAY
IMAGE = image.Image()
CONTROLLERS = [
    *["statefulset", "endpointslice", "disruption", "serviceaccount", "garbagecollector"],
    *["persistentvolume-binder", "pvc-protection"],
]
# The scheduler of Kubernetes 1.34 can miss that a pod's claim has got its volume. By default, it
# then tries the pod again only after five minutes.
RETRY_SOON = "--pod-max-in-unschedulable-pods-duration=5s"
GROUPS = {
    "cronjobs": "apis/batch/v1",
    "deployments": "apis/apps/v1",
    "statefulsets": "apis/apps/v1",
    "endpointslices": "apis/discovery.k8s.io/v1",
    "poddisruptionbudgets": "apis/policy/v1",
}


def program(variable, name):
    """The path in this variable, or else of the program in PATH."""
    return os.environ.get(variable) or shutil.which(name) or harness.missing(name)


def run(*command):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class ApiError(Exception):
    def __init__(self, status, text):
        super().__init__(f"{status}: {text}")
        self.status = status


class ControlPlane:
    def __init__(self, folder, api_server):
        """The scheduler and the controller manager must be next to `api_server`."""
        self.folder = folder
        self.programs = pathlib.Path(api_server).parent
        self.token = secrets.token_hex(16)
        self.authority = folder / "certificates/apiserver.crt"
        self.kubeconfig = folder / "kubeconfig"
        self.processes = {}
        self.connections = threading.local()

    def start(self, etcd_urls=(), api_options=(), more_controllers=()):
        """Starts an etcd of its own, unless it gets the URLs of servers with etcd's API."""
        if not etcd_urls:
            self.launch("etcd", f"--data-dir={self.folder}/etcd")
        self.start_api_server(etcd_urls or ["http://127.0.0.1:2379"], api_options)
        self.write_kubeconfig(self.kubeconfig, "default")
        common = [f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        self.launch(self.programs / "kube-scheduler", *common, RETRY_SOON)
        self.launch(
            self.programs / "kube-controller-manager",
            *common,
            f"--controllers={','.join([*CONTROLLERS, *more_controllers])}",
        )

    def disconnect(self):
        """Closes the connection of the calling thread."""
        if getattr(self.connections, "own", None) is not None:
            self.connections.own.close()

    def stop(self):
        self.disconnect()
        for process in self.processes.values():
            process.kill()
            process.wait()

    def launch(self, *command):
        name = pathlib.Path(command[0]).name
        with open(self.folder / f"{name}.log", "wb") as log:
            self.processes[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def check(self):
        for name, process in self.processes.items():
            if process.poll() is not None:
                log = (self.folder / f"{name}.log").read_text()[-4000:]
                raise RuntimeError(f"{name} ended with {process.returncode}:\n{log}")

    def start_api_server(self, etcd_urls, options):
        key, tokens = self.folder / "accounts.key", self.folder / "tokens.csv"
        run("openssl", "genrsa", "-out", key, "2048")
        tokens.write_text(f"{self.token},test,test,system:masters\n")
        self.launch(
            self.programs / "kube-apiserver",
            f"--etcd-servers={','.join(etcd_urls)}",
            "--bind-address=127.0.0.1",
            f"--secure-port={API_PORT}",
            f"--advertise-address={GATEWAY}",
            "--endpoint-reconciler-type=none",
            f"--cert-dir={self.authority.parent}",
            f"--token-auth-file={tokens}",
            "--service-account-issuer=https://127.0.0.1",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--service-cluster-ip-range=10.78.0.0/24",
            # No controller runs that would remove this taint from new machines.
            "--disable-admission-plugins=TaintNodesByCondition",
            *options,
        )

        def ready():
            self.check()
            try:
                return self.request("GET", "/readyz")
            except (OSError, ApiError):
                return False

        harness.wait_until(ready, "the API server is ready", WAIT_SECONDS, 0.5)

    def write_kubeconfig(self, file, namespace):
        context = {"cluster": "test", "user": "test", "namespace": namespace}
        server = {
            "server": f"https://127.0.0.1:{API_PORT}",
            "certificate-authority": str(self.authority),
        }
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": context}],
            "current-context": "test",
        }
        file.touch(0o600)
        file.write_text(json.dumps(config))

    def request(self, method, path, body=None):
        if getattr(self.connections, "own", None) is None:
            context = ssl.create_default_context(cafile=self.authority)
            self.connections.own = http.client.HTTPSConnection(
                "127.0.0.1", API_PORT, timeout=WAIT_SECONDS, context=context
            )
        elif time.monotonic() - self.connections.used_at > 30:
            self.connections.own.close()  # the API server drops idle ones; the request reconnects
        self.connections.used_at = time.monotonic()
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        try:
            self.connections.own.request(method, path, body and json.dumps(body), headers)
            response = self.connections.own.getresponse()
        except OSError:
            self.disconnect()
            self.connections.own = None
            raise
        text = response.read().decode()
        if response.status >= 300:
            raise ApiError(response.status, text)
        return text

    def call(self, method, what, namespace=None, body=None):
        """`what` is a path such as pods, pods/a or pods/a/status."""
        group = GROUPS.get(what.split("/")[0], "api/v1")
        scope = f"namespaces/{namespace}/" if namespace else ""
        return json.loads(self.request(method, f"/{group}/{scope}{what}", body))

    def list(self, kind, namespace=None):
        return self.call("GET", kind, namespace)["items"]

    def add_machine(self, name):
        room = {"cpu": "16", "memory": "64Gi", "pods": "110"}
        metadata = {"name": name, "labels": {"kubernetes.io/hostname": name}}
        status = {"capacity": room, "conditions": [{"type": "Ready", "status": "True"}]}
        self.call("POST", "nodes", body={"metadata": metadata, "status": status})

    def add_namespace(self, name):
        """It admits only pods that meet the strictest Pod Security Standard."""
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.call("POST", "namespaces", body={"metadata": {"name": name, "labels": labels}})
        harness.wait_until(
            lambda: self.list("serviceaccounts", name), "the controllers run", WAIT_SECONDS, 0.5
        )
