"""Runs scenarios on a control plane, and has the steps that several of them share."""

import functools
import pathlib
import sys
import tempfile

from tests.clients import harness
from tests.kubernetes.control_plane import ControlPlane, program, run, sandbox
from tests.kubernetes.kubelet import Kubelet
from tests.kubernetes.manual import Manual
from tests.kubernetes.release import Release

DOMAIN = "k8s.test"
MACHINES = 5
check = harness.Checks()


def node(pod):
    return pod.containers["kvorum"]


def log(container):
    return container.log.read_text() if container.log.exists() else ""


def undisturbed(release, step, writer=None):
    if writer:
        check.equal(f"{step}: no acknowledged write is lost", writer.lost(), set())
    check.equal(f"{step}: no container failed or was killed", release.kubelet.incidents, [])
    release.kubelet.incidents.clear()


def verified_backups(pod):
    return sorted(file.parent.name for file in pod.volumes["backups"].glob("*/receipt"))


def waits_for_its_cluster(release, number):
    pod = release.pod(number)
    release.kubelet.wait("an empty node waits", lambda: "so it waits" in log(node(pod)))
    return pod


def replace_all_pods(release, heading, index=0):
    """Runs a block of the manual that must restart every pod."""
    old = release.running()
    release.follow(heading, index)
    release.kubelet.wait("the pods are gone", lambda: all(pod.gone for pod in old))


def issue(folder, name, *options):
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    files = folder / f"{name}.crt", folder / f"{name}.key"
    run(*new, "-nodes", "-subj", f"/CN={name}", "-out", files[0], "-keyout", files[1], *options)
    return files


def main(scenarios, programs=()):
    helm = program("KVORUM_HELM", "helm")
    kubectl = program("KVORUM_KUBECTL", "kubectl")
    api_server = program("KVORUM_KUBE_APISERVER", "kube-apiserver")
    for name in ("etcd", "openssl", *programs):
        harness.require_program(name)
    sandbox.enter_namespaces()
    manual = Manual(pathlib.Path(sys.argv[0]).name)
    with tempfile.TemporaryDirectory(prefix="kvorum-test-", ignore_cleanup_errors=True) as folder:
        api, kubelet = ControlPlane(pathlib.Path(folder), api_server), None
        try:
            api.start()
            for number in range(MACHINES):
                api.add_machine(f"machine-{number}")
            kubelet = Kubelet(api, api.folder, DOMAIN)
            make = functools.partial(Release, helm, kubectl, manual, kubelet)
            for name in sys.argv[1:] or scenarios:
                print(f"== {name}", flush=True)
                release = scenarios[name](make)
                release.uninstall()
                undisturbed(release, "uninstall")
        except BaseException:
            if kubelet:
                kubelet.show_logs()
            raise
        finally:
            if kubelet:
                kubelet.stop()
            api.stop()
    if not sys.argv[1:]:
        check.equal("each block of the manual that names this test has run", manual.not_taken(), [])
    return check.finish()
