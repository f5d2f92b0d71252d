"""Stands in for the kubelets of all machines, and for a provisioner of volumes."""

import signal
import threading
import time
import traceback

from tests.clients import harness
from tests.kubernetes.control_plane import IMAGE, WAIT_SECONDS, sandbox
from tests.kubernetes.names import Names
from tests.kubernetes.pod import Pod

SYNC_SECONDS = 0.3


class Kubelet:
    def __init__(self, api, folder, domain):
        self.api, self.folder = api, folder
        self.names = Names(domain)
        self.programs = IMAGE.copy_programs(folder)
        self.pods = {}  # by uid, also those that have ended
        self.claims = set()
        self.unused = sandbox.addresses()
        self.next_address = {}  # by a pod's name; the others get one that was never used
        self.held = set()  # names of pods that are not started for now
        # (pod, container, exit status or probe) for each end that was not a clean, requested stop.
        self.incidents = []
        self.failure = None
        self.stopping = False
        self.spawn(self.watch)

    def spawn(self, work):
        def guarded():
            try:
                work()
            except Exception:
                self.failure = self.failure or traceback.format_exc()

        threading.Thread(target=guarded, daemon=True).start()

    def watch(self):
        while not self.stopping:
            self.provision()
            self.sync_pods()
            self.names.update(self.api.list("endpointslices"))
            time.sleep(SYNC_SECONDS)

    def provision(self):
        for claim in self.api.list("persistentvolumeclaims"):
            own = {key: claim["metadata"][key] for key in ("name", "namespace", "uid")}
            if own["uid"] not in self.claims:
                self.claims.add(own["uid"])
                name = f"volume-{own['uid']}"
                spec = {
                    "capacity": claim["spec"]["resources"]["requests"],
                    "accessModes": claim["spec"]["accessModes"],
                    "storageClassName": claim["spec"].get("storageClassName", ""),
                    "hostPath": {"path": str(self.folder / name)},
                    "claimRef": own,
                }
                volume = {"metadata": {"name": name}, "spec": spec}
                self.api.call("POST", "persistentvolumes", body=volume)

    def sync_pods(self):
        wanted = set()
        for manifest in self.api.list("pods"):
            uid, name = manifest["metadata"]["uid"], manifest["metadata"]["name"]
            if "deletionTimestamp" not in manifest["metadata"]:
                wanted.add(uid)
            if uid not in self.pods and "nodeName" in manifest["spec"] and name not in self.held:
                address = self.next_address.pop(name, None) or next(self.unused)
                pod = Pod(self, manifest, address)
                self.pods = {**self.pods, uid: pod}  # other threads iterate over it
                self.spawn(pod.live)
        for uid, pod in self.pods.items():
            pod.deleted = uid not in wanted

    def wait(self, what, condition):
        """A failed connection or an error reply counts as "not yet"."""

        def holds():
            self.api.check()
            if self.failure:
                raise RuntimeError(self.failure)
            try:
                return condition()
            except (OSError, harness.ReplyError):
                return False

        return harness.wait_until(holds, what, WAIT_SECONDS, SYNC_SECONDS)

    def stop(self):
        self.stopping = True
        for pod in self.pods.values():
            for container in pod.containers.values():
                container.send(signal.SIGKILL)

    def show_logs(self):
        for pod in list(self.pods.values())[-10:]:
            for container in pod.containers.values():
                if container.log.exists():
                    print(f"--- {pod.name} {container.name} at {pod.address}: {container.exits}")
                    print(container.log.read_text(errors="replace")[-3000:], flush=True)
        for event in self.api.list("events")[-40:]:
            if event["type"] != "Normal" and "unbound immediate" not in event["message"]:
                print(f"--- {event['involvedObject']['name']}: {event['message']}")
        for manifest in self.api.list("pods"):
            if "nodeName" not in manifest["spec"]:
                print(f"--- {manifest['metadata']['name']} has no machine: {manifest['status']}")
