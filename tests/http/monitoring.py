"""What the tests of the files in tools/monitoring share: three nodes with HTTP ports, and a
program that runs next to them."""

import contextlib
import functools
import subprocess
import urllib.request

from tests.clients import harness
from tests.cluster.nodes import Cluster

SHIPPED = harness.ROOT / "tools/monitoring"
WAIT_SECONDS = 90
wait_until = functools.partial(
    harness.wait_until, seconds=WAIT_SECONDS, pause=0.1, ignore=(OSError, harness.ReplyError)
)


def join_three(cluster, *arguments):
    """Starts the nodes of an empty cluster and returns the HTTP port of each."""
    ports = [harness.free_port() for _ in range(3)]
    nodes = {cluster.join(arguments=["--http.port", str(port), *arguments]): port for port in ports}
    cluster.wait_voters(3, WAIT_SECONDS)
    return nodes


def empty_cluster():
    return Cluster(size=0, proxied=False)


def adapt(name, folder, replacements):
    """Copies a shipped file to `folder` with these replacements, and returns the copy's path."""
    text = (SHIPPED / name).read_text()
    for old, new in replacements.items():
        if old not in text:
            raise ValueError(f"{name} does not contain {old!r}")
        text = text.replace(old, new)
    (folder / name).write_text(text)
    return folder / name


@contextlib.contextmanager
def program(*command):
    with subprocess.Popen(command, preexec_fn=harness.die_with_parent) as process:
        try:
            yield
        finally:
            process.kill()


def get(port, path):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{port}{path}", timeout=WAIT_SECONDS) as response:
        return response.read().decode()
