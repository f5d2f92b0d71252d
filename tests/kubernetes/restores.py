"""The scenarios of chart_test.py that restore data in maintenance mode."""

import contextlib

from tests.kubernetes.control_plane import run
from tests.kubernetes.release import Writer
from tests.kubernetes.scenario import (
    check,
    log,
    replace_all_pods,
    undisturbed,
    waits_for_its_cluster,
)

RESTORE = "Restore a backup"  # block 0 lists the backups, and blocks 1 to 4 are the steps


@contextlib.contextmanager
def maintenance(release):
    old = release.running()
    release.follow(RESTORE, 1)
    alive = [pod.name for pod in old if any(each.process for each in pod.containers.values())]
    check.equal("step 1 waits until the old pods have stopped", alive, [])
    release.kubelet.wait("the pods are gone", lambda: all(pod.gone for pod in old))
    release.kubelet.wait("the new pods run", lambda: len(release.running()) == len(old))
    yield
    replace_all_pods(release, RESTORE, 4)
    release.wait_healthy(3)


def recovery(make):
    release = make("db", "recovery", {})
    release.install()
    release.wait_healthy(3)
    release.call(release.pod(1), "SET", "state", "saved")
    release.call(release.pod(1), "RAFT", "BACKUP", "monday")
    release.call(release.pod(1), "FLUSHALL")

    pod = release.pod(1)
    release.kubelet.wait("a scheduled backup", lambda: "verified" in log(pod.containers["backup"]))
    logged = log(pod.containers["backup"])
    shown = release.follow(RESTORE, 0)
    check.contains("the log of the backups is shown", shown, logged)
    check.contains("the backup is listed", shown.splitlines(), "monday")
    with maintenance(release):
        release.follow(RESTORE, 2)
        release.follow(RESTORE, 3, name="monday")
    check.equal("the backup is restored", release.call(release.pod(0), "GET", "state"), b"saved")
    undisturbed(release, "restore")

    release.call(release.pod(2), "SET", "state", "newer")
    lost = release.pods()[:2]
    release.kubelet.held |= {pod.name for pod in lost}
    for pod in lost:
        release.delete(f"persistentvolumeclaims/data-{pod.name}")
    release.delete_pods(lost)
    release.kubelet.wait("two volumes are lost", lambda: all(pod.gone for pod in lost))
    release.kubelet.held.clear()
    for number in range(2):
        waits_for_its_cluster(release, number)
    with maintenance(release):
        release.follow("Recover after losing a majority of the volumes")
    check.equal("the survivor's data", release.call(release.pod(0), "GET", "state"), b"newer")
    undisturbed(release, "lost majority")
    return release


def archive(make):
    release = make("db", "archive", {"tls": {"enabled": True}, "backup": {"enabled": False}})
    release.install("--set=image.tag=previous")
    release.trust(release.secret("db-kvorum-tls")["ca.crt"].decode())
    release.wait_healthy(3)
    release.call(release.pod(0), "ACL", "SETUSER", "copier", "on", ">a", "+raft|archive", "%R~*")
    release.put_secret("copier", {"password": "a"})
    release.upgrade("archive.enabled=true,archive.user=copier,archive.existingSecret=copier")
    release.wait_healthy(3)

    def archiver():
        return release.pod("archive-0").containers["archive"]

    release.kubelet.wait("a base backup", lambda: "verified" in log(archiver()))
    check.equal("only members have names", len(release.endpoints("-headless")), 3)
    writer = Writer(release)
    replace_all_pods(release, "Upgrade")
    release.wait_healthy(3)
    undisturbed(release, "rolling update with an archive", writer)
    writer.stop()
    release.call(release.pod(0), "FLUSHALL")
    heading = "Restore to a point in time"
    flushes = release.kubelet.wait("the archive has the FLUSHALL", lambda: release.follow(heading))
    with maintenance(release):
        release.follow(RESTORE, 2)
        release.follow(heading, 1, id=flushes.split()[1])
    restored = set(release.call(release.pod(2), "SMEMBERS", "written"))
    check.equal("all before the FLUSHALL is back", set(writer.acknowledged) - restored, set())
    release.kubelet.wait("the new cluster is archived", lambda: "verified" in log(archiver()))
    undisturbed(release, "restore from the archive")
    return release


def upload(release):
    """Runs the CronJob's pod once. Returns the folder that was the pod's /tmp."""
    manifest = release.list("cronjobs")[0]["spec"]["jobTemplate"]["spec"]["template"]
    manifest["metadata"]["name"] = f"{release.name}-offsite"
    release.api.call("POST", "pods", release.namespace, manifest)
    pod = release.pod("offsite")
    release.kubelet.wait("the upload has ended", lambda: pod.containers["upload"].exits)
    release.kubelet.incidents.remove((pod.name, "upload", 0))
    release.delete_pods([pod])
    return pod.volumes["tmp"]


def offsite(make):
    """The remote `s3` is a local folder."""
    release = make("db", "offsite", {"backup": {"enabled": False}})
    home, remote = release.shell.home, "[s3]\ntype = alias\nremote = {}\n"
    (home / "rclone.conf").write_text(remote.format("/tmp"))
    release.follow("Off-site backups", 0)
    run("age-keygen", "-o", home / "key.txt")
    recipient = run("age-keygen", "-y", home / "key.txt").strip()
    backup = {"destination": "s3:bucket/db", "recipients": [recipient]}
    release.values["offsite"] = {"existingSecret": "rclone", "backup": backup}
    release.install()
    release.wait_healthy(3)
    release.call(release.pod(0), "SET", "state", "sent")
    storage = upload(release)
    release.call(release.pod(0), "FLUSHALL")

    (file,) = storage.glob("bucket/db/*.kvorum.age")
    (home / "rclone.conf").write_text(remote.format(storage))
    with maintenance(release):
        release.follow(RESTORE, 2)
        release.follow("Off-site backups", 1, name=file.name, RCLONE_CONFIG=home / "rclone.conf")
    check.equal("the upload is restored", release.call(release.pod(0), "GET", "state"), b"sent")
    undisturbed(release, "restore from an upload")
    return release
