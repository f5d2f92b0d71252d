"""The shell of the manual's reader. Its helm and kubectl know only the test's API server."""

import json
import os
import pathlib
import subprocess

from tests.clients import harness
from tests.kubernetes.control_plane import WAIT_SECONDS

WRAPPER = pathlib.Path(__file__).resolve().with_name("kubectl.py")


def describe(pod):
    """What kubectl.py needs to reach the pod's containers."""
    containers = {
        name: {"prefix": each.wrapped([]), "log": str(each.log), "runs": bool(each.process)}
        for name, each in pod.containers.items()
    }
    default = pod.metadata.get("annotations", {}).get("kubectl.kubernetes.io/default-container")
    return {"containers": containers, "default": default or next(iter(containers))}


class Shell:
    def __init__(self, api, namespace, helm, kubectl):
        self.home = api.folder / f"home-{namespace}"  # also the working folder
        (self.home / "bin").mkdir(parents=True)
        links = {"bin/helm": helm, "bin/kubectl": WRAPPER, "tools": harness.ROOT / "tools"}
        for link, target in links.items():
            (self.home / link).symlink_to(os.path.abspath(target))
        self.environment = {
            "PATH": f"{self.home}/bin:{os.environ['PATH']}",
            "HOME": self.home,
            "KUBECONFIG": self.home / "kubeconfig",
            "REAL_KUBECTL": os.path.abspath(kubectl),
            "SIMULATED_PODS": self.home / "pods.json",
        }
        api.write_kubeconfig(self.environment["KUBECONFIG"], namespace)

    def run(self, commands, pods, variables):
        """Returns the output, and raises if any command fails. `kubectl exec` reaches `pods`."""
        print(commands, end="", flush=True)
        described = {pod.name: describe(pod) for pod in pods}
        self.environment["SIMULATED_PODS"].write_text(json.dumps(described))
        done = subprocess.run(
            ["bash", "--norc", "-euo", "pipefail", "-c", commands],
            cwd=self.home,
            env=self.environment | variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=2 * WAIT_SECONDS,
        )
        if done.returncode != 0:
            output = done.stdout + done.stderr
            raise RuntimeError(f"this block ended with {done.returncode}:\n{commands}\n{output}")
        return done.stdout
