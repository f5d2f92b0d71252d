#!/usr/bin/python3
"""Runs the compose file's services as local processes, with free ports and temporary folders."""

import contextlib
import subprocess
import sys
import tempfile

from tests.clients import harness
from tests.packaging.service import WAIT_SECONDS, serving

try:
    import yaml
except ImportError:
    harness.missing("python3-yaml")

PASSWORD = "the value of every variable"


def start(name, service, peer_ports, folder):
    words = service["command"].split()
    port, peer_port = harness.free_port(), words[words.index("--peer-port") + 1]
    everyone = ",".join(f"{host}:{peer_port}" for host in peer_ports)
    local = {everyone: ",".join(f"127.0.0.1:{free}" for free in peer_ports.values())}
    local["0.0.0.0"] = "127.0.0.1"
    # Each of these must be on the command line, or the container's port or volume would be unused.
    for inside, outside in (
        (peer_port, peer_ports[name]),
        (service["ports"][0].split(":")[-1], port),
        (service["volumes"][0].split(":")[-1], f"{folder}/{name}"),
    ):
        words[words.index(inside)] = str(outside)
    command = [harness.binary(), *(local.get(word, word) for word in words)]
    environment = dict.fromkeys(service["environment"], PASSWORD)
    command += harness.cache_arguments
    process = subprocess.Popen(command, env=environment, preexec_fn=harness.die_with_parent)
    return serving(process, port, PASSWORD)


def sees_three_voters(client):
    with contextlib.suppress(harness.ReplyError):
        return sum(b"voter" in member for member in client.call("RAFT", "MEMBERS")) == 3


def compose_services():
    return yaml.safe_load((harness.ROOT / "tools/packaging/compose.yaml").read_text())["services"]


def main():
    services = compose_services()
    peer_ports = {name: harness.free_port() for name in services}
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        # None of them serves before all have started.
        nodes = [start(*named, peer_ports, folder) for named in services.items()]
        clients = [stack.enter_context(node) for node in nodes]
        harness.wait_until(
            lambda: all(map(sees_three_voters, clients)), "three voters", WAIT_SECONDS, 0.05
        )


if __name__ == "__main__":
    sys.exit(main())
