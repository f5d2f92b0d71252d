#!/usr/bin/python3
"""Runs every container, probe and hook that the chart renders, without a control plane."""

import base64
import json
import pathlib
import subprocess
import sys
import tempfile

from tests.clients import harness
from tests.kubernetes.control_plane import sandbox
from tests.kubernetes.kubelet import Kubelet
from tests.kubernetes.manifests import Manifests
from tests.kubernetes.release import CHART, VALUES
from tests.kubernetes.render_test import run, yaml

ARCHIVE = "/var/lib/kvorum-backups/archive"
# By namespace. They run at the same time.
RELEASES = {
    "plain": "archive.enabled=true,etcd.enabled=true",
    "tls": "tls.enabled=true,tls.authClients=true,archive.enabled=true,voters.count=1,"
    "voters.site=a,readReplicas.count=1,readReplicas.site=b,etcd.enabled=true,"
    "config.tls.auth_clients_user=CN",
    "maintenance": "maintenance=true,voters.count=1",
}
RCLONE_CONF = b"[near]\ntype = alias\nremote = /tmp\n"
JOBS_ENDED = [("db-kvorum-test", "test", 0), ("db-kvorum-offsite", "upload", 0)]
check = harness.Checks()


def offsite_settings(api, namespace):
    """Also creates their Secret."""
    for name in ("age", "rclone"):
        harness.require_program(name)
    metadata = {"name": "rclone", "namespace": namespace}
    data = {"rclone.conf": base64.b64encode(RCLONE_CONF).decode()}
    api.apply({"kind": "Secret", "metadata": metadata, "data": data})
    key = subprocess.check_output("age-keygen | age-keygen -y", shell=True, text=True).strip()
    return (
        ",offsite.existingSecret=rclone,offsite.archive.destination=near:a,offsite.archive.every=2s"
        f",offsite.backup.destination=near:b,offsite.backup.recipients={{{key},{key}}}"
    )


def install(api, folder):
    """Returns the hooks and the pods of jobs, which are not applied yet."""
    values, hooks = folder / "values.json", []
    values.write_text(json.dumps(VALUES))
    for namespace, settings in RELEASES.items():
        if namespace == "tls":
            settings += offsite_settings(api, namespace)
        done = run("template", "db", CHART, "-n", namespace, "-f", values, "--set", settings)
        if done.returncode != 0:
            raise RuntimeError(done.stderr)
        for manifest in filter(None, yaml.safe_load_all(done.stdout)):
            if manifest["kind"] == "CronJob":
                pod = manifest["spec"]["jobTemplate"]["spec"]["template"]
                pod["metadata"].update(name=manifest["metadata"]["name"], namespace=namespace)
                hooks.append({"kind": "Pod", **pod})
            elif "helm.sh/hook" not in manifest["metadata"].get("annotations", {}):
                api.apply(manifest)
            elif namespace != "maintenance":
                hooks.append(manifest)
    return hooks


def wait(kubelet, what, condition):
    """Gives up as soon as a container fails."""

    def holds():
        result = condition()
        if failed := [each for each in kubelet.incidents if each not in JOBS_ENDED]:
            raise RuntimeError(f"containers have failed: {failed}")
        return result

    check.that(what, kubelet.wait(what, holds))


def has_done_its_work(container):
    pod = container.pod
    if pod.namespace == "maintenance":
        return container.execute("touch", "/var/lib/kvorum/file") == ""
    if container.name == "backup":
        return any(pod.volumes["backups"].glob("*/receipt"))
    if container.name == "archive":
        return "verified" in container.log.read_text()
    if container.name == "offsite":
        return any(pod.volumes["tmp"].glob("a/strand-*/base-*/manifest")) and any(
            pod.volumes["tmp"].glob("a/strand-*/head")
        )
    probes = container.probes.values()
    return container.ready and all(probe.succeeds(pod.address) for probe in probes)


def run_containers(kubelet):
    wait(kubelet, "all pods run", lambda: all("status" in pod for pod in kubelet.api.list("pods")))
    for pod in kubelet.pods.values():
        for name, container in pod.containers.items():
            what = f"{pod.namespace}/{pod.name}: {name} works"
            wait(kubelet, what, lambda: has_done_its_work(container))
            if name == "archive":
                container.execute("kvorum", "events", ARCHIVE)


def run_hook(kubelet, hook):
    namespace = hook["metadata"]["namespace"]
    service = f"db-kvorum.{namespace}.svc.{kubelet.names.domain}"
    wait(kubelet, f"{service} resolves", lambda: service in kubelet.names.served)
    kubelet.api.apply(hook)
    what = f"{namespace}/{hook['metadata']['name']} succeeds"
    wait(kubelet, what, lambda: hook.get("status", {}).get("phase") == "Succeeded")


def use_etcd_port(kubelet, namespace):
    """Logs in through the Service, and then follows MemberList to each pod."""
    harness.require_program("etcdctl")
    pods = [pod for pod in kubelet.pods.values() if pod.namespace == namespace]
    members = [pod for pod in pods if "kvorum" in pod.containers]
    node, domain = members[0].containers["kvorum"], f"{namespace}.svc.{kubelet.names.domain}"
    scheme = "https" if namespace == "tls" else "http"
    command = ["etcdctl", f"--endpoints={scheme}://db-kvorum.{domain}:2379"]
    if namespace == "tls":
        files = {"cacert": "ca.crt", "cert": "tls.crt", "key": "tls.key"}
        command += [f"--{flag}=/etc/kvorum-tls/{file}" for flag, file in files.items()]
    login = [*command, f"--user=default:{node.variables['REDISCLI_AUTH']}"]
    check.equal(f"{namespace}: etcdctl writes", node.execute(*login, "put", "a", "b"), "OK\n")
    statuses = json.loads(node.execute(*login, "endpoint", "status", "--cluster", "-w", "json"))
    check.equal(
        f"{namespace}: etcdctl reaches every member",
        sorted(each["Endpoint"] for each in statuses),
        sorted(f"{scheme}://{pod.name}.db-kvorum-headless.{domain}:2379" for pod in members),
    )
    check.raises(
        f"{namespace}: etcdctl needs a login",
        RuntimeError,
        lambda: node.execute(*command, "get", "a"),
        "user name is empty",
    )
    if namespace == "tls":
        flags = [word for each in command[2:] for word in each.split("=")]
        node.execute("redis-cli", "--tls", *flags, *"acl setuser db-kvorum on ~a +@read".split())
        endpoint = "--endpoints=https://localhost:2379"
        found = node.execute("etcdctl", endpoint, *command[2:], "get", "a")
        check.equal("tls: etcdctl logs in by its certificate", found, "a\nb\n")


def delete_pods(kubelet):
    pods = kubelet.pods.values()
    for pod in pods:
        kubelet.api.call("DELETE", f"pods/{pod.name}", pod.namespace)
    wait(kubelet, "all containers stop cleanly", lambda: all(pod.gone for pod in pods))


def main():
    sandbox.enter_namespaces()
    with tempfile.TemporaryDirectory(prefix="kvorum-test-", ignore_cleanup_errors=True) as name:
        api, folder = Manifests(), pathlib.Path(name)
        hooks = install(api, folder)
        check.that("the chart has hooks", hooks)
        kubelet = Kubelet(api, folder, "cluster.local")
        try:
            run_containers(kubelet)
            for hook in hooks:
                run_hook(kubelet, hook)
            for namespace in ("plain", "tls"):
                use_etcd_port(kubelet, namespace)
            delete_pods(kubelet)
        except BaseException:
            kubelet.show_logs()
            raise
        finally:
            kubelet.stop()
    return check.finish()


if __name__ == "__main__":
    sys.exit(main())
