"""After a transfer, NSD's old server process answers beside the new one for a short time."""

import subprocess

from tests.clients import harness


def wait_for_reload(secondary):
    """Call this after the new process has answered. Returns when the old one no longer listens."""
    listeners = ["ss", "--listening", "--udp", "--processes", f"sport = :{secondary.port}"]
    harness.wait_until(
        lambda: subprocess.check_output(listeners).count(b'"nsd: server') == 1,
        "NSD has one server process",
        pause=0.01,
    )
