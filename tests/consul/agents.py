"""Servers with Consul's API for the tests: one node, three nodes, or a real Consul."""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import tempfile

from tests.clients import harness
from tests.cluster.nodes import Cluster

NODE_NAME = "kvorum"
LOCAL_CHECKS = ["--services.check_networks", "127.0.0.0/8"]


class Reply(collections.namedtuple("Reply", "status headers body")):
    @property
    def json(self):
        return json.loads(self.body)

    @property
    def index(self):
        return int(self.headers["X-Consul-Index"])


class Agent:
    """A port with Consul's API. `server` is its node, or the process of a real Consul."""

    def __init__(self, port, server):
        self.port = port
        self.server = server
        self.address = f"127.0.0.1:{port}"

    def request(self, method, path, body=None, token=None, headers=None):
        """A body that is a dict or a list is sent as JSON."""
        headers = {**({"X-Consul-Token": token} if token else {}), **(headers or {})}
        body = json.dumps(body) if isinstance(body, (dict, list)) else body
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=90)) as link:
            link.request(method, path, body, headers)
            reply = link.getresponse()
            return Reply(reply.status, reply.headers, reply.read())

    def get(self, path, **options):
        return self.request("GET", path, **options)

    def put(self, path, body=None, **options):
        return self.request("PUT", path, body, **options)

    def delete(self, path, **options):
        return self.request("DELETE", path, **options)

    def wait_ready(self, path="/v1/agent/self"):
        def answers():
            with contextlib.suppress(OSError):
                reply = self.get(path)
                return reply.status in (200, 403) and reply.body.strip() != b"[]"

        harness.wait_until(answers, f"{self.address} answers", pause=0.02)
        return self


@contextlib.contextmanager
def one_node(*arguments):
    port = harness.free_port()
    with harness.running("kvorum", "--consul.port", str(port), *arguments) as server:
        yield Agent(port, server).wait_ready()


@contextlib.contextmanager
def three_nodes(*arguments, proxied=False, with_dns=False):
    """Gives the cluster, and the agent of each of its nodes."""
    with Cluster(size=0, proxied=proxied) as cluster:
        agents = {}
        for _ in range(3):
            port = harness.free_port()
            dns = ["--dns.port", str(harness.free_port())] if with_dns else []
            node = cluster.join(arguments=["--consul.port", str(port), *dns, *arguments])
            agents[node] = Agent(port, node)
        cluster.wait_voters(3)
        yield cluster, {node: agent.wait_ready() for node, agent in agents.items()}


def consul_program():
    return os.environ.get("KVORUM_CONSUL") or harness.skip("KVORUM_CONSUL is not set")


@contextlib.contextmanager
def real_consul(dns_port=-1, **more):
    """A single server on loopback that does not look for updates."""
    ports = {name: harness.free_port() for name in ("http", "server", "serf_lan")}
    with tempfile.TemporaryDirectory(prefix="kvorum-consul-") as folder:
        settings = {
            "server": True,
            "bootstrap": True,
            "node_name": NODE_NAME,
            "data_dir": folder,
            "bind_addr": "127.0.0.1",
            "client_addr": "127.0.0.1",
            "disable_update_check": True,
            "log_level": "err",
            "performance": {"raft_multiplier": 1},
            "ports": {**ports, "dns": dns_port, "serf_wan": -1},
            **more,
        }
        file = pathlib.Path(folder, "settings.json")
        file.write_text(json.dumps(settings))
        with subprocess.Popen(
            [consul_program(), "agent", "-config-file", file],
            stdout=subprocess.DEVNULL,
            preexec_fn=harness.die_with_parent,
        ) as process:
            try:
                yield Agent(ports["http"], process).wait_ready(f"/v1/health/node/{NODE_NAME}")
            finally:
                process.kill()
