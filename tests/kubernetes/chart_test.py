#!/usr/bin/python3
"""Installs the Helm chart in a real control plane, runs its pods as processes, and operates it with
the blocks of docs/operations/kubernetes.md. Arguments choose scenarios; the default is all."""

import signal
import sys
from unittest import mock

from tests.clients import harness
from tests.kubernetes.control_plane import ApiError
from tests.kubernetes.release import Writer
from tests.kubernetes.restores import archive, offsite, recovery
from tests.kubernetes.scenario import (
    DOMAIN,
    check,
    issue,
    log,
    main,
    node,
    replace_all_pods,
    undisturbed,
    verified_backups,
    waits_for_its_cluster,
)


def helm_test(release):
    release.kubelet.wait(
        "the Service's name resolves", lambda: release.host() in release.kubelet.names.served
    )
    check.contains("helm test passes", release.helm("test", release.release), "Succeeded")
    release.kubelet.incidents.remove((f"{release.name}-test", "test", 0))


def service_names(release, pod, suffix=""):
    hosts = []
    for name in (release.name + suffix, f"{pod.name}.{release.name}-headless"):
        full = f"{name}.{release.namespace}.svc.{DOMAIN}"
        hosts += [name, f"{name}.{release.namespace}", full.removesuffix(f".{DOMAIN}"), full]
    hosts.append(hosts[-1] + ".")
    if release.tls:  # a wildcard does not cover it
        hosts.remove(f"{pod.name}.{release.name}-headless")
    refused = [host for host in hosts if release.http_status(pod, host, "/kv?prefix=x") != 200]
    check.equal("HTTP accepts each name of the Service and the pod", refused, [])


def defaults(make):
    """The manual's installation, which has none of the test's values."""
    release = make("db", "defaults", {})
    # `helm test` follows at once, and a real Service's name resolves before its pods are ready.
    with mock.patch.multiple(release.kubelet.names, domain="cluster.local", delay_seconds=0):
        check.contains("helm test passes", release.follow("Install", 0), "Succeeded")
        release.kubelet.incidents.remove(("db-kvorum-test", "test", 0))
        release.read_name_and_password()
        lines = release.follow("Install", 1).splitlines()
        check.equal("the password is shown", lines[0], release.password)
        check.equal("the members are listed", lines.count("voter"), 3)
        undisturbed(release, "default values")
    return release


def first_start(release):
    kubelet = release.kubelet
    kubelet.held.add("db-kvorum-2")
    check.contains("the notes name the Service", release.install(), release.host())
    release.delete_pods([waits_for_its_cluster(release, 0)])
    waiting = waits_for_its_cluster(release, 0)
    kubelet.wait("probes fail", lambda: node(waiting).probes["startup"].failures > 4)
    check.equal("no pod is ready while a voter is missing", release.endpoints(), [])
    kubelet.held.clear()
    release.wait_healthy(3)
    undisturbed(release, "first start")
    machines = {pod.spec["nodeName"] for pod in release.pods()}
    check.equal("each pod has a machine of its own", len(machines), 3)
    with release.client(waiting.address) as client:
        check.raises("clients need the password", harness.ReplyError, lambda: client.call("PING"))
    service_names(release, waiting)
    check.equal("but no other", release.http_status(waiting, "other.test", "/kv?prefix=x"), 403)
    helm_test(release)


def rolling_update(release, writer):
    before, secret = release.pods(), release.secret(f"{release.name}-auth")
    writer.fewest_endpoints = len(before)
    release.upgrade("config.slowlog.max_entries=77", "backup.every=4s", "backup.keep=2")
    release.wait_healthy(3)
    options = [release.call(pod, "CONFIG", "GET", "slowlog-max-len")[1] for pod in release.pods()]
    check.equal("all nodes have the new option", options, [b"77"] * 3)
    check.equal("one pod at a time has left the Service", writer.fewest_endpoints, 2)
    check.equal("the secrets are the same", release.secret(f"{release.name}-auth"), secret)
    undisturbed(release, "rolling update", writer)


def backups(release):
    pod = release.pod(1)
    seen = set()
    release.kubelet.wait("backups", lambda: seen.update(verified_backups(pod)) or len(seen) > 3)
    release.kubelet.wait("old backups are removed", lambda: len(verified_backups(pod)) == 2)
    release.upgrade("backup.every=1h")
    release.wait_healthy(3)
    return verified_backups(release.pod(1))


def evictions(release, writer):
    def evict(pod):
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}}
        try:
            return release.api.call("POST", f"pods/{pod.name}/eviction", release.namespace, body)
        except ApiError as error:
            if error.status != 429:
                raise
            return None

    first, second, third = release.pods()
    release.kubelet.held |= {first.name, second.name}
    release.kubelet.wait("an eviction is allowed", lambda: evict(first))
    check.equal("the budget refuses a second eviction", evict(second), None)
    release.delete_pods([second])
    release.kubelet.wait("the last pod is not ready", lambda: not third.ready)
    liveness = node(third).probes["liveness"]
    check.that("without a majority it is alive", liveness.succeeds(third.address))
    release.kubelet.wait("a pod that is not ready blocks no drain", lambda: evict(third))
    release.kubelet.wait("it is evicted", lambda: third.deleted)
    release.kubelet.held.clear()
    release.wait_healthy(3)
    undisturbed(release, "evictions", writer)


def new_addresses(release, writer):
    """Each pod gets the address of another, to which that one's name still leads."""
    pods, ids = release.pods(), list(map(release.id_of, release.pods()))
    release.kubelet.held |= {pod.name for pod in pods}
    release.kubelet.names.frozen = True
    release.delete_pods(pods)
    release.kubelet.wait("all have stopped", lambda: all(pod.gone for pod in pods))
    for pod, other in zip(pods, pods[1:] + pods[:1]):
        release.kubelet.next_address[pod.name] = other.address
    release.kubelet.held.clear()
    for pod in map(release.pod, range(3)):
        release.kubelet.wait("the node has started", lambda: "startup" not in node(pod).probes)
    release.kubelet.names.frozen = False
    release.wait_healthy(3)
    check.equal("the members are the same", list(map(release.id_of, release.pods())), ids)
    undisturbed(release, "new addresses", writer)


def lost_volume(release, writer):
    """Pod 0, which a careless chart would let found a cluster."""
    pod = release.pod(0)
    old = release.id_of(pod)
    release.follow("Replace a lost volume")
    release.kubelet.wait("the pod is gone", lambda: pod.gone)
    release.wait_healthy(3)
    ids = [int(member["id"]) for member in release.members(release.pod(1))]
    check.that("a new member has replaced the old", old not in ids, ids)
    undisturbed(release, "lost volume", writer)


def hanging_node(release, writer):
    pod = release.pod(1)
    node(pod).send(signal.SIGSTOP)
    release.kubelet.wait("it leaves the Service", lambda: pod.address not in release.endpoints())
    node(pod).send(signal.SIGKILL)
    release.kubelet.wait("it has ended", lambda: node(pod).exits)
    release.kubelet.incidents.remove((pod.name, "kvorum", 128 + signal.SIGKILL))
    release.wait_healthy(3)
    undisturbed(release, "a node that hangs and is killed", writer)


def wait_until_removed(release, pods):
    release.kubelet.wait("they stop", lambda: all(3 in node(pod).exits for pod in pods))


def remove_members(release, pods):
    staying = release.pod(0)
    for pod in reversed(pods):
        member = release.id_of(pod)
        release.kubelet.wait("a removal", lambda: release.call(staying, "RAFT", "REMOVE", member))
    wait_until_removed(release, pods)


def forget_removed(release, pods):
    removed = [(pod.name, "kvorum", 3) for pod in pods]
    incidents = release.kubelet.incidents
    incidents[:] = [each for each in incidents if each not in removed]


def scaling(release, writer):
    before = release.pods()
    release.follow("Scale", 0)
    release.wait_healthy(5)
    undisturbed(release, "five voters", writer)
    leaving = release.pods()[3:]
    # The hard case: the second removal follows a change of leader.
    transfer = "RAFT", "TRANSFER", release.id_of(leaving[-1])
    release.kubelet.wait("the last pod leads", lambda: release.call(before[0], *transfer))
    release.follow("Scale", 1)
    wait_until_removed(release, leaving)
    release.wait_healthy(3)
    claims = {claim["metadata"]["name"] for claim in release.list("persistentvolumeclaims")}
    check.equal("their data is deleted", claims & {f"data-{pod.name}" for pod in leaving}, set())
    forget_removed(release, leaving)
    check.that("scaling has restarted no pod", release.pods() == before)
    undisturbed(release, "three voters again", writer)


def operation(make):
    release = make("db", "operation", {})
    first_start(release)
    writer = Writer(release)
    rolling_update(release, writer)
    kept = backups(release)
    for step in (evictions, new_addresses, lost_volume, hanging_node, scaling):
        step(release, writer)
    check.equal("restarts have pushed out no backup", verified_backups(release.pod(1)), kept)
    writer.stop()
    return release


def changes(make):
    """Those that take more than `helm upgrade`."""
    release = make("db", "changes", {"backup": {"enabled": False}})
    release.install()
    release.wait_healthy(3)
    writer, kubelet = Writer(release), release.kubelet

    first, second, _ = release.pods()
    release.upgrade("config.server.no_such_option=1")
    kubelet.wait("the new pod fails", lambda: len(kubelet.incidents) > 1)
    check.that("the others stay", first.ready and second.ready)
    release.follow("Upgrade", 1)
    release.wait_healthy(3)
    check.equal("only that pod has failed", set(kubelet.incidents), {("db-kvorum-2", "kvorum", 1)})
    kubelet.incidents.clear()
    undisturbed(release, "failed update", writer)

    for pod in release.pods():
        release.call(pod, "CONFIG", "SET", "raft.secret", "n" * 32)
    release.put_secret("db-kvorum-auth", {"password": "new", "raft-secret": "n" * 32})
    release.password = "new"
    replace_all_pods(release, "Change the password")
    release.wait_healthy(3)
    undisturbed(release, "new secrets", writer)

    replace_all_pods(release, "Turn on TLS")
    release.trust(release.secret("db-kvorum-tls")["ca.crt"].decode())
    release.wait_healthy(3)
    undisturbed(release, "switching TLS on", writer)

    release.uninstall()
    release.install("--set=tls.enabled=true,backup.enabled=true")
    check.equal("a new installation has the same password", release.password, "new")
    release.wait_healthy(3)
    kubelet.wait("backups begin", lambda: verified_backups(release.pod(0)))
    undisturbed(release, "uninstall and install", writer)
    writer.stop()
    return release


def replicas(make):
    """With generated certificates, and the longest name that Helm allows."""
    values = {
        "tls": {"enabled": True},
        "voters": {"site": "main"},
        "readReplicas": {"count": 2, "site": "standby"},
    }
    release = make("1." + "long" * 12 + "est", "n" * 63, values)
    release.install()
    certificates = release.secret(f"{release.name}-tls")
    release.trust(certificates["ca.crt"].decode())
    release.wait_healthy(3, others=2)
    replica = release.pod("replica-1")
    sites = sorted(member["site"] for member in release.members(replica))
    check.equal("the members have their sites", sites, [b"main"] * 3 + [b"standby"] * 2)
    release.kubelet.wait(
        "each Service has its own pods",
        lambda: (len(release.endpoints()), len(release.endpoints("-replica"))) == (3, 2),
    )
    check.equal("a replica forwards writes", release.call(replica, "SET", "a", 1), "OK")
    service_names(release, replica, "-replica")
    helm_test(release)
    release.kubelet.wait("a backup over TLS", lambda: verified_backups(release.pod(0)))

    writer = Writer(release)
    release.upgrade("image.tag=next")
    release.wait_healthy(3, others=2)
    check.equal("the certificates stay", release.secret(f"{release.name}-tls"), certificates)
    undisturbed(release, "rolling update with replicas", writer)
    replica = release.pod("replica-1")
    release.delete(f"persistentvolumeclaims/data-{replica.name}")
    release.delete_pods([replica])
    release.wait_healthy(3, others=2)
    undisturbed(release, "a replica's lost volume", writer)
    leaving = [release.pod(f"replica-{number}") for number in range(2)]
    remove_members(release, leaving)
    release.upgrade("readReplicas.count=0")
    release.wait_healthy(3)
    for pod in leaving:
        release.delete(f"persistentvolumeclaims/data-{pod.name}")
    forget_removed(release, leaving)
    undisturbed(release, "no replicas", writer)
    writer.stop()
    return release


def own_secrets(make):
    """Begins with a single voter, and with a user for backups that does not exist yet."""
    values = {
        "fullnameOverride": "store",
        "voters": {"count": 1},
        "auth": {"existingSecret": "logins"},
        "tls": {"enabled": True, "existingSecret": "certificates", "authClients": True},
        "backup": {"user": "saver", "existingSecret": "saver"},
        "config": {"storage": {"cache_bytes": "128MiB"}, "http": {"hosts": ["kv.example.test"]}},
    }
    release = make("own", "secrets", values)
    folder = release.api.folder
    authority = issue(folder, "ca", "-addext", "keyUsage=critical,keyCertSign")
    signed = ["-CA", authority[0], "-CAkey", authority[1], "-addext", "basicConstraints=CA:FALSE"]
    hosts = ["store", f"store.secrets.svc.{DOMAIN}", f"*.store-headless.secrets.svc.{DOMAIN}"]
    names = "subjectAltName=" + ",".join(f"DNS:{host}" for host in [*hosts, "kv.example.test"])

    def renew(name):
        files = [authority[0], *issue(folder, name, *signed, "-addext", names)]
        texts = [file.read_text() for file in files]
        release.put_secret("certificates", dict(zip(["ca.crt", "tls.crt", "tls.key"], texts)))

    def shows(pod, name):
        with release.client(pod.address) as client:
            return client.socket.getpeercert()["subject"] == ((("commonName", name),),)

    renew("first")
    release.put_secret("logins", {"password": "it's $(POD_NAME) #1", "raft-secret": "s" * 32})
    release.put_secret("saver", {"password": "saves"})
    release.install("--wait")
    release.trust(authority[0].read_text())
    pod = release.pod(0)
    check.raises("clients need a certificate", OSError, lambda: release.call(pod, "PING"))
    release.trust(authority[0].read_text(), *issue(folder, "client", *signed))
    release.wait_healthy(1)
    check.equal("an own host name", release.http_status(pod, "kv.example.test", "/kv"), 200)
    helm_test(release)

    release.kubelet.wait("a refusal", lambda: "WRONGPASS" in log(pod.containers["backup"]))
    release.call(pod, "ACL", "SETUSER", "saver", "on", ">saves", "+raft|backup")
    release.kubelet.wait("a backup by that user", lambda: verified_backups(pod))
    writer = Writer(release)
    release.upgrade("voters.count=3")
    release.wait_healthy(3)
    undisturbed(release, "from one voter to three", writer)

    renew("second")
    for pod in release.pods():
        pod.mount_volumes()
        release.kubelet.wait("the renewed certificate is in use", lambda: shows(pod, "second"))
    undisturbed(release, "renewal", writer)
    writer.stop()
    return release


def other_values(make):
    """The API server accepts the values that no other scenario sets, and the scheduler obeys."""
    machine = {"kubernetes.io/hostname": "machine-1"}
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
    affinity = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
    values = {
        "image": {"repository": "kvorum", "pullSecrets": ["registry"], "pullPolicy": "Never"},
        "voters": {
            "antiAffinity": "preferred",
            "nodeSelector": machine,
            "nodeAffinity": affinity,
            "tolerations": [{"key": "database", "operator": "Exists"}],
            "volume": {"storageClass": "fast"},
        },
        "backup": {"enabled": False},
        "config": {"storage": {"cache_bytes": "128MiB"}, "dns": {"port": 8600, "bind": ["*"]}},
        "service": {
            "type": "NodePort",
            "annotations": {"a": "1"},
            "extraPorts": [{"name": "dns", "port": 8600, "protocol": "UDP"}],
        },
        "podLabels": {"team": "1", "app.kubernetes.io/name": "ignored"},
        "podAnnotations": {"b": "true"},
        "priorityClassName": "system-cluster-critical",
        "serviceAccountName": "default",
        "drainSeconds": 0,
    }
    release = make("kvorum", "other", values)
    release.install()
    release.wait_healthy(3)
    machines = {pod.spec["nodeName"] for pod in release.pods()}
    check.equal("the pods share the chosen machine", machines, {"machine-1"})
    check.that("RAFT BACKUP works", release.call(release.pod(0), "RAFT", "BACKUP", "manual"))
    release.delete_pods(release.pods()[:1])
    release.wait_healthy(3)
    undisturbed(release, "other values")
    return release


SCENARIOS = {
    each.__name__: each
    for each in (
        *(defaults, operation, recovery, archive, offsite),
        *(changes, replicas, own_secrets, other_values),
    )
}


if __name__ == "__main__":
    sys.exit(main(SCENARIOS, programs=("age", "rclone")))
