#!/usr/bin/env python3
"""After an outage, registrations get time to renew. Other keys keep their deadlines."""

import contextlib
import threading
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster

TTL_MS = 4000
LONG_GRACE = ["--services.grace_ms", "600000"]
STRINGS = ["services/web/a", "/services/web/b", "consul/lease/x"]
HASHES = {"services/small": 2, "services/large": 600}


def register(server):
    commands = [["SET", key, "10.0.0.1:80", "PX", TTL_MS] for key in [*STRINGS, "lock"]]
    for key, count in {**HASHES, "other": 2}.items():
        fields = [word for i in range(count) for word in (i, "10.0.0.1:80")]
        commands.append(["HSETEX", key, "PX", TTL_MS, "FIELDS", count, *fields])
    commands += [["SET", "services/web/lasting", "10.0.0.1:80"], ["FETCH", "none"]]
    with server.client() as client:
        return client.pipeline(commands)[-1][0]


def outlast_ttl():
    time.sleep(TTL_MS / 1000 + 0.5)


def changed_keys(client, after):
    return {entry[1][3] for entry in client.call("XRANGE", "__watch__:*", b"(" + after, "+")}


class Grace(unittest.TestCase):
    def assert_survived(self, server, after):
        with server.client() as client:
            renewals = client.pipeline([["RENEW", key, "10.0.0.1:80", 1] for key in STRINGS])
            self.assertEqual(renewals, [1] * len(STRINGS))
            self.assertEqual({key: len(client.call("HKEYS", key)) for key in HASHES}, HASHES)
            self.assertEqual(client.call("PTTL", "services/web/lasting"), -1)
            self.assertEqual(client.pipeline([["GET", "lock"], ["HGET", "other", 0]]), [None] * 2)
            harness.wait_until(lambda: b"other" in changed_keys(client, after), "others expire")
            self.assertEqual(changed_keys(client, after), {b"lock", b"other"})

    @contextlib.contextmanager
    def never_missing(self, node, level):
        seen, stop = set(), threading.Event()

        def read():
            with node.client() as client:
                client.call("CLIENT", "CONSISTENCY", level)
                while not stop.wait(0.0005):
                    [reply] = client.pipeline([["EXISTS", STRINGS[0]]])
                    if not isinstance(reply, harness.ReplyError):
                        seen.add(reply)

        reader = threading.Thread(target=read)
        reader.start()
        try:
            yield
        finally:
            stop.set()
            reader.join()
        self.assertEqual(seen, {1}, level)

    def test_no_read_misses_a_registration_when_the_majority_returns(self):
        with Cluster(arguments=LONG_GRACE, proxied=False) as cluster:
            for choose in (cluster.wait_leader, cluster.follower):
                survivor = choose()
                others = [node for node in cluster.nodes if node is not survivor]
                after = register(survivor)
                with self.never_missing(survivor, "EVENTUAL"):
                    with self.never_missing(survivor, "LEASE"):
                        for node in others:
                            node.kill()
                        outlast_ttl()
                        for node in others:
                            node.launch()
                        cluster.wait_leader()
                        self.assert_survived(survivor, after)
                cluster.wait_caught_up()

    def test_a_single_node_restarts_or_is_paused(self):
        with harness.running("kvorum", *LONG_GRACE) as server:
            for stop, start in ((server.kill, server.start), (server.pause, server.resume)):
                after = register(server)
                stop()
                outlast_ttl()
                start()
                self.assert_survived(server, after)

    def test_the_disk_hangs_while_a_renewal_waits(self):
        with Cluster(size=1, arguments=LONG_GRACE, proxied=False, faulty_disks=True) as cluster:
            node = cluster.wait_leader()
            after = register(node)
            with node.client() as client:
                node.disk.hang()
                client.send("RENEW", STRINGS[0], "10.0.0.1:80", TTL_MS + 100)
                outlast_ttl()
                node.disk.well()
                client.reply()
            self.assert_survived(node, after)

    def test_what_is_not_renewed_expires_after_the_grace(self):
        with harness.running("kvorum", "--services.grace_ms", str(TTL_MS + 500)) as server:
            register(server)
            with server.restart().client() as client:
                self.assertGreater(*(client.call("PEXPIRETIME", k) for k in (STRINGS[0], "lock")))
                harness.wait_until(lambda: client.call("DBSIZE") == 1, "all expire", pause=0.05)


if __name__ == "__main__":
    unittest.main()
