#!/usr/bin/env python3
"""A second event while a checkpoint is being copied, or while a script reads."""

import sys
import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, STEADY, WAIT_SECONDS, Cluster
from tests.cluster.transfers import begin_transfer, fill

OPTIONS = [*STEADY, "--storage.wal-segment-bytes", "1MiB", "--raft.max-catch-up-bytes", "1"]
# Reads until the key `done` exists, which it can only see in a new view.
READING = """
while redis.call('exists', 'done') == 0 do assert(#redis.call('lrange', 'jobs', 0, -1) == 10000) end
return 'done'
"""


class KilledDuringACopy(unittest.TestCase):
    def check(self, begin_copy):
        with Cluster(1, OPTIONS) as cluster, cluster.nodes[0].client() as client:
            node = cluster.nodes[0]
            values = fill(client, "before", 200)  # more than the sockets on the way hold
            begin_copy(cluster, client)
            segment = max(node.folder.glob("data/wal/*.wal"))
            values |= fill(client, "during")
            client.call("SAVE")
            harness.wait_until(lambda: not segment.exists(), "the log is shortened")
            values |= fill(client, "after", 1)
            self.assertTrue(node.restart().call("MGET", *values) == list(values.values()))

    def test_of_a_snapshot(self):
        self.check(lambda cluster, client: begin_transfer(cluster, client, OPTIONS))

    def test_of_a_base_for_an_archive(self):
        def begin(_, client):
            status = client.call("RAFT", "STATUS")
            client.call("RAFT", "ARCHIVE", "BASE", status[status.index(b"cluster") + 1], 0)

        self.check(begin)


class ReadingScript(unittest.TestCase):
    def setUp(self):
        options = [*OPTIONS, "--raft.max-tail-bytes", "1MiB", "--scripts.max-steps", "10000000000"]
        self.cluster = self.enterContext(Cluster(2, options))
        self.leader, self.member = self.cluster.nodes
        self.leader.call("RPUSH", "jobs", *(f"{number:0100}" for number in range(10_000)))
        self.leader.call("SCRIPT", "LOAD", READING)
        self.cluster.wait_caught_up()

    def begin_script(self):
        reader = self.enterContext(harness.Client(self.member.port, timeout=WAIT_SECONDS))
        reader.call("CLIENT", "CONSISTENCY", "EVENTUAL")
        reader.send("EVAL_RO", READING, 0)
        self.assertEqual(self.member.call("PING"), "PONG")
        return reader

    def test_it_runs_again_after_a_snapshot_is_installed(self):
        self.cluster.isolate(self.member, "cut")
        with self.leader.client() as client:
            client.call("SET", "done", 1)
            fill(client, "other")
        self.leader.stop()  # so that it keeps no entries for the member
        self.leader.start()
        reader = self.begin_script()
        self.cluster.heal()
        self.assertEqual(reader.reply(), b"done")

    def test_it_lets_the_node_stop(self):
        self.begin_script()
        self.assertEqual(self.member.stop(), 0)


class WritesDuringASlowSnapshot(unittest.TestCase):
    def test_neither_need_another_one_nor_grow_the_store_without_bound(self):
        options = [*SMALL, *STEADY, "--storage.cache-bytes", "16MiB"]
        options += ["--watch.history.max-bytes", "0"]
        with Cluster(1, options) as cluster, cluster.nodes[0].client() as client:
            leader = cluster.nodes[0]
            fill(client, "key")
            begin_transfer(cluster, client, options)
            for _ in range(12):
                fill(client, "key")
                client.call("SAVE")
            self.assertLess((leader.folder / "data/store/keys.wt").stat().st_size, 16 << 20)
            cluster.heal()
            self.assertEqual(cluster.differences(), [])
            self.assertEqual(leader.whole_log().count("needs a snapshot"), 1)
            harness.wait_until(
                lambda: len(list(leader.folder.glob("data/wal/*"))) < 5, "the log is shortened"
            )


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
