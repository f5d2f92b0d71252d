"""Runs a pod as the kubelet and a container engine would, with unchanged commands, paths and ports.

A pod has its own network namespace and address. A container is process 1 of its own namespace, and
runs as the pod's user without capabilities. Its read-only root has this machine's /usr, the tested
binary, and its volumes. Resource limits and seccomp profiles are not applied."""

import base64
import contextlib
import http.client
import itertools
import os
import re
import signal
import ssl
import subprocess
import time

from tests.kubernetes.control_plane import GATEWAY, IMAGE, WAIT_SECONDS, ApiError, run, sandbox

CONTAINER_FIELDS = """name image imagePullPolicy securityContext command args workingDir env ports
resources volumeMounts lifecycle startupProbe livenessProbe readinessProbe terminationMessagePath
terminationMessagePolicy"""
SECURITY_FIELDS = "allowPrivilegeEscalation readOnlyRootFilesystem capabilities"
BACK_OFF_SECONDS = 10
TICK_SECONDS = 0.2
versions = itertools.count()


def timestamp():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def expand(text, variables):
    return re.sub(r"\$\$|\$\((\w+)\)", lambda m: variables.get(m[1], m[0]) if m[1] else "$", text)


def project(folder, files, mode, group):
    """Replaces all files of a Secret or ConfigMap in one step, through the link ..data."""
    version = folder / f"..{next(versions)}"
    version.mkdir(parents=True)
    for name, content in files.items():
        (version / name).write_bytes(content)
        os.chown(version / name, 0, group)
        os.chmod(version / name, mode | 0o440)
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")
    (folder / "..next").symlink_to(version.name)
    (folder / "..next").replace(folder / "..data")


class Probe:
    def __init__(self, spec, ports):
        self.spec = spec
        self.port = ports[spec["httpGet"]["port"]]
        self.due = time.monotonic() + spec.get("initialDelaySeconds", 0)
        self.failures = 0

    def verdict(self, address):
        """True or False, or None if it is not due or has not failed often enough."""
        if time.monotonic() < self.due:
            return None
        self.due = time.monotonic() + self.spec["periodSeconds"]
        self.failures = 0 if self.succeeds(address) else self.failures + 1
        if 0 < self.failures < self.spec["failureThreshold"]:
            return None
        return self.failures == 0

    def succeeds(self, address):
        get, timeout = self.spec["httpGet"], self.spec["timeoutSeconds"]
        connection = http.client.HTTPConnection(address, self.port, timeout)
        if get["scheme"] == "HTTPS":  # the kubelet checks no certificate, and has none
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connection = http.client.HTTPSConnection(
                address, self.port, timeout=timeout, context=context
            )
        failures = (OSError, http.client.HTTPException)
        with contextlib.closing(connection), contextlib.suppress(*failures):
            connection.request("GET", get["path"])
            return 200 <= connection.getresponse().status < 400
        return False


class Container:
    def __init__(self, pod, spec):
        self.pod, self.spec, self.name = pod, spec, spec["name"]
        sandbox.require_known(self.name, spec, CONTAINER_FIELDS)
        sandbox.require_known(self.name, spec.get("securityContext", {}), SECURITY_FIELDS)
        sandbox.require_known(self.name, spec.get("lifecycle", {}), "preStop")
        self.log = pod.folder / f"{self.name}.log"
        self.process = None
        self.variables, self.probes = {}, {}
        self.ready = False
        self.exits = []
        self.start_at = 0

    def wrapped(self, command):
        security = self.pod.spec["securityContext"]
        files = {f"/etc/{file.name}": file for file in (self.pod.folder / "etc").iterdir()}
        box = sandbox.Sandbox(
            user=security["runAsUser"],
            groups=[security["runAsGroup"], security["fsGroup"]],
            working_folder=self.spec.get("workingDir", IMAGE.working_folder),
            variables=self.variables,
            read_only={sandbox.PROGRAMS: self.pod.kubelet.programs, **files},
            writable={},
            network=self.pod.link,
            hostname=self.pod.name,
        )
        for mount in self.spec.get("volumeMounts", []):
            mounts = box.read_only if mount.get("readOnly") else box.writable
            mounts[mount["mountPath"]] = self.pod.volumes[mount["name"]]
        return box.wrapped(command)

    def execute(self, *command):
        """Like `kubectl exec`."""
        return run(*self.wrapped(command))

    def start(self):
        self.variables = {each["name"]: self.pod.value(each) for each in self.spec.get("env", [])}
        command = IMAGE.command(self.spec.get("command", []), self.spec.get("args", []))
        ports = {port["name"]: port["containerPort"] for port in self.spec.get("ports", [])}
        self.probes = {
            kind: Probe(self.spec[f"{kind}Probe"], ports)
            for kind in ("startup", "liveness", "readiness")
            if f"{kind}Probe" in self.spec
        }
        with open(self.log, "ab") as log:
            self.process = sandbox.Process(
                self.wrapped([expand(word, self.variables) for word in command]),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def send(self, number):
        if process := self.process:
            process.send_signal(number)

    def stop(self, seconds):
        self.ready = False
        if self.process is None:
            return
        deadline = time.monotonic() + seconds
        if hook := self.spec.get("lifecycle", {}).get("preStop"):
            self.execute(*hook["exec"]["command"])
        self.send(signal.SIGTERM)
        try:
            self.process.wait(deadline - time.monotonic())
        except subprocess.TimeoutExpired:
            self.send(signal.SIGKILL)
        self.ended()

    def ended(self):
        self.exits.append(self.process.wait())
        self.process, self.ready = None, False
        self.start_at = time.monotonic() + BACK_OFF_SECONDS

    def tend(self):
        if self.process is None:
            once = self.exits and self.pod.spec["restartPolicy"] == "Never"
            if not once and time.monotonic() >= self.start_at:
                self.start()
        elif self.process.poll() is not None:
            self.pod.kubelet.incidents.append((self.pod.name, self.name, self.process.returncode))
            self.ended()
        elif "startup" in self.probes:
            if self.survives("startup"):
                del self.probes["startup"]
        elif self.survives("liveness") is not False:
            probe = self.probes.get("readiness")
            verdict = probe.verdict(self.pod.address) if probe else True
            self.ready = self.ready if verdict is None else verdict

    def survives(self, kind):
        verdict = self.probes[kind].verdict(self.pod.address) if kind in self.probes else None
        if verdict is False:
            self.pod.kubelet.incidents.append((self.pod.name, self.name, kind))
            self.stop(self.pod.spec["terminationGracePeriodSeconds"])
        return verdict


class Pod:
    def __init__(self, kubelet, manifest, address):
        self.kubelet, self.api = kubelet, kubelet.api
        self.metadata, self.spec = manifest["metadata"], manifest["spec"]
        self.name, self.namespace = self.metadata["name"], self.metadata["namespace"]
        lists = [field for field in self.spec if field.lower().endswith("containers")]
        sandbox.require_known(self.name, lists, "containers")
        self.address = address
        self.link = f"pod{self.metadata['uid'][:8]}"
        self.folder = kubelet.folder / self.link
        self.volumes = {}
        self.containers = {each["name"]: Container(self, each) for each in self.spec["containers"]}
        self.deleted = self.gone = False
        self.reported = None

    @property
    def ready(self):
        return not self.deleted and all(each.ready for each in self.containers.values())

    def get(self, what):
        return self.api.call("GET", what, self.namespace)

    def value(self, variable):
        source = variable.get("valueFrom", {})
        if secret := source.get("secretKeyRef"):
            data = self.get(f"secrets/{secret['name']}")["data"]
            return base64.b64decode(data[secret["key"]]).decode()
        if field := source.get("fieldRef"):
            return self.metadata[field["fieldPath"].removeprefix("metadata.")]
        return variable["value"]

    def connect(self):
        sandbox.add_network(self.link, self.address)
        domain, names = self.kubelet.names.domain, self.name
        services = f"{self.namespace}.svc.{domain}"
        if "subdomain" in self.spec:
            names = f"{self.spec['hostname']}.{self.spec['subdomain']}.{services} {names}"
        etc = self.folder / "etc"
        etc.mkdir(parents=True)
        (etc / "hosts").write_text(f"127.0.0.1 localhost\n{self.address} {names}\n")
        (etc / "nsswitch.conf").write_text("hosts: files dns\n")
        (etc / "resolv.conf").write_text(
            f"search {services} svc.{domain} {domain}\nnameserver {GATEWAY}\noptions ndots:5\n"
        )

    def mount_volumes(self):
        """Another call brings the files of Secrets and ConfigMaps up to date."""
        group = self.spec["securityContext"]["fsGroup"]
        for volume in self.spec.get("volumes", []):
            folder = self.folder / "volumes" / volume["name"]
            if source := volume.get("configMap"):
                data = self.get(f"configmaps/{source['name']}")["data"]
                files = {name: text.encode() for name, text in data.items()}
                project(folder, files, source.get("defaultMode", 0o644), group)
            elif source := volume.get("secret"):
                data = self.get(f"secrets/{source['secretName']}")["data"]
                files = {name: base64.b64decode(text) for name, text in data.items()}
                if "items" in source:
                    files = {item["path"]: files[item["key"]] for item in source["items"]}
                project(folder, files, source.get("defaultMode", 0o644), group)
            else:
                if source := volume.get("persistentVolumeClaim"):
                    claim = self.get(f"persistentvolumeclaims/{source['claimName']}")
                    folder = self.kubelet.folder / claim["spec"]["volumeName"]
                (folder / "lost+found").mkdir(parents=True, exist_ok=True)
                os.chown(folder, 0, group)
                os.chmod(folder, 0o2775)
            self.volumes[volume["name"]] = folder

    def report(self):
        phase, first = "Running", next(iter(self.containers.values()))
        if self.spec["restartPolicy"] == "Never" and first.exits:
            phase = "Succeeded" if first.exits == [0] else "Failed"
        state = (phase, self.ready)
        if state != self.reported:
            ready = {"type": "Ready", "status": str(state[1]), "lastTransitionTime": timestamp()}
            status = {"phase": phase, "conditions": [ready], "podIP": self.address}
            status["podIPs"] = [{"ip": self.address}]
            self.change("PATCH", f"pods/{self.name}/status", {"status": status})
            self.reported = state

    def change(self, method, what, body):
        try:
            self.api.call(method, what, self.namespace, body)
        except ApiError as error:
            if error.status not in (404, 409):  # a pod that has ended is deleted without us
                raise

    def live(self):
        """From the pod's assignment to a machine until its deletion."""
        self.connect()
        self.mount_volumes()
        while not self.deleted:
            for container in self.containers.values():
                container.tend()
            self.report()
            time.sleep(TICK_SECONDS)
        seconds = min(self.spec["terminationGracePeriodSeconds"], WAIT_SECONDS / 2)
        for container in reversed(self.containers.values()):
            running = container.process is not None
            container.stop(seconds)
            if running and container.exits[-1] != 0:
                self.kubelet.incidents.append((self.name, container.name, container.exits[-1]))
        run("ip", "link", "delete", self.link)
        run("ip", "netns", "delete", self.link)
        now = {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}}
        self.change("DELETE", f"pods/{self.name}", now)
        self.gone = True
