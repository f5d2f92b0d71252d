#!/usr/bin/python3
"""etcd's API during faults, judged by model.py. KVORUM_SEED chooses the clients' requests.

With `--server etcd`, the tests of Faults run against real etcd, which shows that the model accepts
a correct server."""

import itertools
import os
import random
import time

from tests.clients import harness
from tests.cluster.nodes import SMALL, WAIT_SECONDS
from tests.cluster.transfers import fill
from tests.cluster.workload import Load
from tests.etcd import servers
from tests.etcd.client import Failure
from tests.etcd.workload import EtcdLoad

SEED = int(os.environ.get("KVORUM_SEED", random.randrange(2**32)))
ROUNDS = harness.sized(1, 8)
WRITES = 100  # before, during and after each fault
LASTING_TTL = 6
SHORT_LOG = [*SMALL, "--raft.max-tail-bytes", "1MiB", "--raft.max-catch-up-bytes", "1"]


class Faults(servers.TestCase):
    def restart_all(self, cluster, _):
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.launch()
        servers.wait_serving(*cluster.nodes)

    def kill_leader(self, cluster, load):
        cluster.wait_leader().kill()
        load.go_on(WRITES)

    def pause_leader(self, cluster, load):
        cluster.wait_leader().pause()
        load.go_on(WRITES)

    def stop_leader(self, cluster, load):
        cluster.wait_leader().stop()
        load.go_on(WRITES)

    def isolate_leader(self, cluster, load):
        cluster.isolate(cluster.wait_leader())
        load.go_on(WRITES)

    def leave_behind(self, cluster, load):
        """A follower must catch up by snapshot, while its watchers stay connected."""
        member, snapshots = cluster.follower(), cluster.proxy.count("snapshots")
        cluster.isolate(member, "cut")
        load.go_on(WRITES)
        others = [node for node in cluster.nodes if node is not member]
        with cluster.wait_leader(others).client() as client:
            fill(client, "ballast")
        for node in others:
            node.stop()  # so that it keeps no entries for the member
            node.start()
        load.go_on(WRITES)
        cluster.restore()
        servers.wait_serving(member)
        self.assertGreater(cluster.proxy.count("snapshots"), snapshots)

    def leave_behind_uncompacted(self, cluster, load):
        """The follower's watchers must find the events that they lack in the snapshot."""
        load.compacts = False
        self.leave_behind(cluster, load)
        load.go_on(WRITES)
        load.compacts = True

    def test_histories_are_correct_and_a_renewed_lease_survives(self):
        print(f"KVORUM_SEED={SEED}", flush=True)
        faults = [self.restart_all, self.kill_leader, self.pause_leader, self.stop_leader]
        if self.kind == "kvorum":  # the proxy knows only kvorum's protocol
            faults[1:1] = [self.leave_behind_uncompacted, self.isolate_leader]
            faults += harness.sized([], [self.leave_behind])
        with servers.cluster(self.kind, 3, SHORT_LOG) as cluster:
            with EtcdLoad(cluster, SEED, lasting_ttl=LASTING_TTL) as load:
                for fault in faults * ROUNDS:
                    load.go_on(WRITES)
                    print(fault.__name__, flush=True)
                    fault(cluster, load)
                    cluster.restore()
                load.go_on(WRITES)
            counts = load.counts()
            print(dict(counts))
            expected = ["events", "compactions", "resumed watches", "unknown"]
            if self.kind == "kvorum":
                expected.append("progress reports")
                cluster.wait_leader().call("RAFT", "CHECK", timeout=WAIT_SECONDS)
            self.assertEqual([name for name in expected if not counts[name]], [])


class BesideRedis(servers.TestCase):
    def test_both_loads_are_correct_through_a_leader_kill(self):
        with servers.Cluster() as cluster:
            with EtcdLoad(cluster, SEED) as load, Load(cluster, 4, seed=SEED) as strings:
                for _ in range(ROUNDS):
                    load.go_on(WRITES)
                    servers.kill_leader(cluster)
                    strings.go_on()
            self.assertEqual(cluster.differences(), [])


class AbandonedLease(servers.TestCase):
    """etcd fails these tests: each new leader renews all leases."""

    def expires_despite(self, change_leader):
        with servers.Cluster(proxied=False) as cluster:
            servers.wait_serving(*cluster.nodes)
            with servers.connect(cluster.wait_leader()) as client:
                granted = time.monotonic()
                client.put(b"key", lease=client.grant(3).ID)
            for changes in itertools.count(1):
                change_leader(cluster)
                with servers.connect(cluster.wait_leader()) as client:
                    found = client.outcome("Range", key=b"key")
                age = time.monotonic() - granted
                if not isinstance(found, Failure) and not found.kvs:
                    break
                self.assertLess(age, WAIT_SECONDS, f"the lease has survived {changes} elections")
            print(f"the lease has expired after {changes} elections and {age:.1f} s")
            self.assertGreater(age, 2)

    def test_it_expires_while_leadership_is_passed_on(self):
        self.expires_despite(lambda cluster: cluster.make_leader(cluster.follower()))

    def test_it_expires_while_leaders_are_killed(self):
        self.expires_despite(servers.kill_leader)


if __name__ == "__main__":
    servers.main()
