"""The scenarios of chart_test.py that restore data in maintenance mode."""

import subprocess

from release import Writer
from scenario import check, log, node, undisturbed, upgrade_all_at_once, waits_for_its_cluster

DATA, BACKUPS = "/var/lib/kvorum/data", "/var/lib/kvorum-backups"


def recovery(make):
    release = make("kvorum", "recovery", {})
    release.install()
    release.wait_healthy(3)
    release.call(release.pod(1), "SET", "state", "saved")
    release.call(release.pod(1), "RAFT", "BACKUP", "monday")
    release.call(release.pod(1), "FLUSHALL")

    upgrade_all_at_once(release, "maintenance=true")
    for number in range(3):
        node(release.pod(number)).execute("mv", DATA, f"{DATA}.old")
    node(release.pod(1)).execute("kvorum", "restore", f"{BACKUPS}/monday", "--data-dir", DATA)
    upgrade_all_at_once(release, "maintenance=false")
    release.wait_healthy(3)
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
    upgrade_all_at_once(release, "maintenance=true")
    node(release.pod(2)).execute("kvorum", "force-new-cluster", "--data-dir", DATA, "--yes")
    upgrade_all_at_once(release, "maintenance=false")
    release.wait_healthy(3)
    check.equal("the survivor's data", release.call(release.pod(0), "GET", "state"), b"newer")
    undisturbed(release, "lost majority")
    return release


def archive(make):
    release = make("db", "archive", {"tls": {"enabled": True}, "backup": {"enabled": False}})
    release.install()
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
    release.upgrade("image.tag=next")
    release.wait_healthy(3)
    undisturbed(release, "rolling update with an archive", writer)
    writer.stop()
    release.call(release.pod(0), "FLUSHALL")
    folder = f"{BACKUPS}/archive"

    def flushes():
        command = archiver().wrapped(["kvorum", "events", folder, "--flushes"])
        return subprocess.run(command, capture_output=True, text=True).stdout.split()

    event = release.kubelet.wait("the archive has the FLUSHALL", flushes)[1]
    upgrade_all_at_once(release, "maintenance=true")
    for number in range(3):
        node(release.pod(number)).execute("mv", DATA, f"{DATA}.old")
    restore = ["kvorum", "restore", folder, "--before", event, "--data-dir", f"{BACKUPS}/data"]
    archiver().execute(*restore)
    packed = subprocess.check_output(archiver().wrapped(["tar", "-cC", BACKUPS, "data"]))
    unpack = node(release.pod(0)).wrapped(["tar", "-xC", "/var/lib/kvorum"])
    subprocess.run(unpack, input=packed, check=True)
    archiver().execute("rm", "-r", f"{BACKUPS}/data")
    upgrade_all_at_once(release, "maintenance=false")
    release.wait_healthy(3)
    restored = set(release.call(release.pod(2), "SMEMBERS", "written"))
    check.equal("all before the FLUSHALL is back", set(writer.acknowledged) - restored, set())
    release.kubelet.wait("the new cluster is archived", lambda: "verified" in log(archiver()))
    undisturbed(release, "restore from the archive")
    return release
