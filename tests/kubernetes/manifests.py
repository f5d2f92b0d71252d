"""Stands in for the control plane: offers the output of `helm template` to the kubelet."""

import copy
import uuid

from tests.kubernetes.control_plane import sandbox

KINDS = "ConfigMap Secret Service PodDisruptionBudget StatefulSet Pod"


def pods_of(stateful_set):
    metadata, spec = stateful_set["metadata"], stateful_set["spec"]
    for number in range(spec["replicas"]):
        pod, name = copy.deepcopy(spec["template"]), f"{metadata['name']}-{number}"
        pod["metadata"].update(name=name, namespace=metadata["namespace"])
        pod["spec"].update(hostname=name, subdomain=spec["serviceName"])
        # No pod is replaced, so its volumes need not outlast it.
        for claim in spec["volumeClaimTemplates"]:
            volume = {"name": claim["metadata"]["name"], "emptyDir": {}}
            pod["spec"].setdefault("volumes", []).append(volume)
        yield pod


class Manifests:
    """Has the methods of ControlPlane that the kubelet calls."""

    def __init__(self):
        self.objects = {}  # by (namespace, "<kind>s/<name>")

    def apply(self, manifest):
        sandbox.require_known("the chart", [manifest["kind"]], KINDS)
        if manifest["kind"] == "StatefulSet":
            for pod in pods_of(manifest):
                self.apply({"kind": "Pod", **pod})
        if manifest["kind"] == "Pod":
            defaults = {"restartPolicy": "Always", "terminationGracePeriodSeconds": 30}
            manifest["spec"] = {"nodeName": "machine", **defaults, **manifest["spec"]}
        metadata = manifest["metadata"]
        metadata["uid"] = uuid.uuid4().hex
        path = f"{manifest['kind'].lower()}s/{metadata['name']}"
        self.objects[metadata["namespace"], path] = manifest

    def call(self, method, what, namespace, body=None):
        manifest = self.objects[namespace, what.removesuffix("/status")]
        if method == "PATCH":
            manifest.update(body)
        elif method == "DELETE":
            manifest["metadata"]["deletionTimestamp"] = "now"
        return manifest

    def list(self, kind, namespace=None):
        if kind == "endpointslices":
            return [self.endpoint_slice(service) for service in self.list("services")]
        return [
            manifest
            for (own, path), manifest in self.objects.copy().items()
            if path.startswith(f"{kind}/") and namespace in (None, own)
        ]

    def endpoint_slice(self, service):
        name, namespace = service["metadata"]["name"], service["metadata"]["namespace"]
        spec, endpoints = service["spec"], []
        for pod in self.list("pods", namespace):
            selected = spec["selector"].items() <= pod["metadata"].get("labels", {}).items()
            if selected and (status := pod.get("status")):
                ready = status["conditions"][0]["status"] == "True"
                conditions = {"ready": ready or spec.get("publishNotReadyAddresses")}
                endpoints.append({"addresses": [status["podIP"]], "conditions": conditions})
                if pod["spec"].get("subdomain") == name:
                    endpoints[-1]["hostname"] = pod["spec"]["hostname"]
        labels = {"kubernetes.io/service-name": name}
        return {"metadata": {"namespace": namespace, "labels": labels}, "endpoints": endpoints}

    def check(self):
        """There are no processes that could have ended."""
