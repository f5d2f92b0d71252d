"""Real etcd processes for tests. Data go through etcd's JSON gateway and etcdctl, so the tests
share no code with the importer."""

import base64
import http.client
import json
import subprocess

from tests.clients import harness

UNAVAILABLE = (OSError, http.client.HTTPException)


def put(key, value, lease=0):
    return {"request_put": {"key": key, "value": value, "lease": lease}}


def delete(key, end=b""):
    return {"request_delete_range": {"key": key, "range_end": end}}


class Etcd:
    def __init__(self, folder, size=1, flags=(), tls_context=None):
        """With `tls_context`, the members serve TLS and this client uses that context."""
        harness.require_program("etcd")
        harness.require_program("etcdctl")
        self.tls_context = tls_context
        self.scheme = "https" if tls_context else "http"
        self.ports = [harness.free_port() for _ in range(size)]
        self.port = self.ports[-1]  # the member that this client uses
        self.addresses = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        peers = {port: f"http://127.0.0.1:{harness.free_port()}" for port in self.ports}
        self.processes = [self.launch(folder, port, peers, flags) for port in self.ports]
        self.revision()

    def launch(self, folder, port, peers, flags):
        url = f"{self.scheme}://127.0.0.1:{port}"
        command = [
            "etcd",
            f"--name={port}",
            f"--data-dir={folder}/{port}",
            f"--listen-client-urls={url}",
            f"--advertise-client-urls={url}",
            f"--listen-peer-urls={peers[port]}",
            f"--initial-advertise-peer-urls={peers[port]}",
            "--initial-cluster=" + ",".join(f"{name}={peer}" for name, peer in peers.items()),
            "--heartbeat-interval=50",
            "--election-timeout=500",
            "--max-txn-ops=5000",
            "--bcrypt-cost=4",
            *flags,
        ]
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        return subprocess.Popen(command, preexec_fn=harness.die_with_parent, **quiet)

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def attempt(self, path, body):
        if self.tls_context:
            link = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls_context)
        else:
            link = http.client.HTTPConnection("127.0.0.1", self.port)
        try:
            link.request("POST", f"/v3/{path}", body)
            response = link.getresponse()
            return json.load(response) if response.status == 200 else None
        except UNAVAILABLE:
            return None
        finally:
            link.close()

    def call(self, path, **request):
        body = json.dumps(request, default=lambda data: base64.b64encode(data).decode())
        return harness.wait_until(lambda: self.attempt(path, body), f"etcd answers {path}", 90, 0.1)

    def ctl(self, *arguments, given=None):
        endpoint = f"--endpoints={self.scheme}://127.0.0.1:{self.port}"
        command = ["etcdctl", endpoint, "--dial-timeout=60s", "--command-timeout=60s", *arguments]
        subprocess.run(command, input=given, check=True, capture_output=True)

    def write(self, *operations):
        self.call("kv/txn", success=operations)

    def grant(self, seconds):
        return self.call("lease/grant", TTL=seconds)["ID"]

    def revision(self):
        return int(self.call("kv/range", key=b"any")["header"]["revision"])

    def compact(self):
        self.call("kv/compaction", revision=self.revision(), physical=True)

    def contents(self):
        """{key: (value, whether it has a lease)}"""
        pairs = self.call("kv/range", key=b"\0", range_end=b"\0").get("kvs", [])
        decode = base64.b64decode
        return {decode(p["key"]): (decode(p.get("value", "")), "lease" in p) for p in pairs}
