#!/usr/bin/python3
"""Like chart_test.py: the voters lose their volumes, and read replicas take over. A namespace
stands in for the other Kubernetes cluster, and the names of the pods' Services for external DNS."""

import sys

from tests.kubernetes.scenario import (
    DOMAIN,
    check,
    issue,
    log,
    main,
    undisturbed,
    verified_backups,
    waits_for_its_cluster,
)


def lose_voters(release):
    lost = [release.pod(number) for number in range(3)]
    release.kubelet.held |= {pod.name for pod in lost}
    for pod in lost:
        release.delete(f"persistentvolumeclaims/data-{pod.name}")
    release.delete_pods(lost)
    release.kubelet.wait("the volumes are lost", lambda: all(pod.gone for pod in lost))


def serves_while_cut_off(release, pod):
    release.kubelet.wait(
        "the replica is cut off", lambda: release.http_status(pod, release.host(), "/ready") == 503
    )
    release.delete_pods([pod])
    pod = release.pod("replica-0")
    release.kubelet.wait(
        "it returns to its Service", lambda: release.endpoints("-replica") == [pod.address]
    )
    with release.client(pod.address) as client:
        client.call("AUTH", release.password)
        client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
        check.equal("a cut-off replica serves eventual reads", client.call("GET", "lock"), b"a")
    return pod


def take_over_and_return(east, west, voters_return_first):
    wait, replica = east.kubelet.wait, west.pod("replica-0")
    wait("a write", lambda: west.call(replica, "SET", "lock", "a"))
    lose_voters(east)
    replica = serves_while_cut_off(west, replica)
    if voters_return_first:
        east.kubelet.held.clear()
        for number in range(3):
            waits_for_its_cluster(east, number)
        wait("their names resolve", lambda: east.kubelet.names.served == east.kubelet.names.current)
    wait("a takeover is possible", lambda: west.call(replica, "RAFT", "TAKEOVER"))
    shown = west.follow("Take over when the main site is lost", 1 if west.tls else 0)
    check.equal("the preview and the takeover show a plan", shown.splitlines().count("plan"), 2)
    wait("the replica leads", lambda: west.call(replica, "SET", "taken", "over"))
    east.kubelet.held.clear()
    east.wait_healthy(3, others=1)
    wait("the move back", lambda: west.call(replica, "RAFT", "MOVE", "east"))
    voter = east.pod(0)
    found = wait("a read", lambda: east.call(voter, "MGET", "lock", "taken"))
    check.equal("the empty voters have joined the cluster with the data", found, [b"a", b"over"])
    roles = sorted((member["site"], member["kind"]) for member in east.members(voter))
    check.equal("the original roles", roles, [(b"east", b"voter")] * 3 + [(b"west", b"replica")])
    undisturbed(east, "takeover")


def one_release(make):
    values = {"voters": {"site": "east"}, "readReplicas": {"count": 1, "site": "west"}}
    release = make("db", "both", {**values, "backup": {"enabled": False}})
    release.install()
    release.wait_healthy(3, others=1)
    take_over_and_return(release, release, voters_return_first=True)
    return release


def share_secrets(releases):
    folder = releases[0].api.folder
    authority = issue(folder, "ca", "-addext", "keyUsage=critical,keyCertSign")
    signed = ["-CA", authority[0], "-CAkey", authority[1], "-addext", "basicConstraints=CA:FALSE"]
    for release in releases:
        domain = f"{release.namespace}.svc.{DOMAIN}"
        hosts = ["db-kvorum-replica", f"db-kvorum.{domain}", f"*.db-kvorum-headless.{domain}"]
        names = "subjectAltName=" + ",".join(f"DNS:{host}" for host in hosts)
        files = [authority[0], *issue(folder, release.namespace, *signed, "-addext", names)]
        texts = [file.read_text() for file in files]
        release.put_secret("certificates", dict(zip(["ca.crt", "tls.crt", "tls.key"], texts)))
        release.put_secret("logins", {"password": "shared", "raft-secret": "s" * 32})
        release.values["auth"] = {"existingSecret": "logins"}
        release.values["tls"] = {"enabled": True, "existingSecret": "certificates"}
        release.trust(texts[0])


def two_releases(make):
    """The main release already runs when it gets its standby."""
    voters = [f"db-kvorum-{number}.east.svc.{DOMAIN}:7379" for number in range(3)]
    replica = f"db-kvorum-replica-0.west.svc.{DOMAIN}:7379"
    service = {"enabled": True, "loadBalancerSourceRanges": ["10.0.0.0/8"]}
    east = make("db", "east", {"voters": {"site": "east"}, "peers": {"service": service}})
    standby = {
        "voters": {"count": 0},
        "readReplicas": {"count": 1, "site": "west"},
        "peers": {"join": voters, "domain": f"west.svc.{DOMAIN}", "service": service},
        "archive": {"enabled": True},
    }
    west, wait = make("db", "west", standby), east.kubelet.wait
    share_secrets([east, west])
    east.install()
    east.wait_healthy(3)
    east.upgrade(f"peers.domain=east.svc.{DOMAIN}", f"peers.join={{{replica}}}")
    east.wait_healthy(3)
    check.contains("the notes name the Service", west.install(), "db-kvorum-replica.west")
    west.wait_healthy(3, others=1)
    addresses = sorted(member["peer_address"].decode() for member in east.members(east.pod(0)))
    check.equal("the members advertise their external names", addresses, [*voters, replica])
    wait("the standby takes backups", lambda: verified_backups(west.pod("replica-0")))
    wait("and archives", lambda: "verified" in log(west.pod("archive-0").containers["archive"]))
    wait("its Service resolves", lambda: west.host("-replica") in west.kubelet.names.served)
    check.contains("helm test passes", west.helm("test", "db"), "Succeeded")
    west.kubelet.incidents.remove(("db-kvorum-test", "test", 0))
    take_over_and_return(east, west, voters_return_first=False)
    west.uninstall()
    return east


if __name__ == "__main__":
    sys.exit(main({each.__name__: each for each in (one_release, two_releases)}))
