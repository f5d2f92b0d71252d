#!/usr/bin/python3
"""Large lists, large revisions, slow watchers and a full disk, on the etcd port."""

import pathlib
import random
import re
import unittest

from tests.clients import harness
from tests.cluster.disk_full_test import ARGUMENTS, SmallDisk, run_with_own_mounts, take_all_room
from tests.etcd import client as etcd
from tests.etcd import servers

MIB = 1 << 20
VALUE = random.Random(1).randbytes(MIB)
NO_SPACE = "etcdserver: mvcc: database space exceeded"


def peak_bytes(server):
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) << 10


def put_all(client, keys, value=b"", **fields):
    for begin in range(0, len(keys), 128):
        puts = [{"key": key, "value": value, **fields} for key in keys[begin : begin + 128]]
        client.txn(success=[{"request_put": put} for put in puts])


class Sizes(unittest.TestCase):
    def start(self, *arguments):
        self.server = self.enterContext(servers.one_node(*arguments))
        self.client = self.enterContext(servers.connect(self.server))

    def test_a_list_and_a_stalled_watcher_take_little_memory(self):
        """Both are several times as large as the memory for clients."""
        self.start("--server.max-pending-bytes", "32MiB", *ARGUMENTS)
        keys = [b"k%04d" % number for number in range(harness.sized(150, 1024))]
        stalled = self.enterContext(self.client.watch())
        stalled.create(b"k", b"l")
        self.assertTrue(stalled.receive().created)
        for key in keys:
            self.client.put(key, VALUE)
        before = peak_bytes(self.server)
        listed = self.client.range(b"k", b"l")
        self.assertEqual([kv.key for kv in listed.kvs], keys)
        self.assertTrue(all(kv.value == VALUE for kv in listed.kvs))
        self.assertLess(peak_bytes(self.server) - before, 64 * MIB)
        self.assertEqual([event.kv.key for event in stalled.events(len(keys))], keys)

    def test_the_chunks_of_a_range_stream_add_up_to_the_range(self):
        self.start()
        put_all(self.client, [b"k%05d" % number + bytes(2000) for number in range(3000)], b"v")
        old = self.client.put(b"k00007", VALUE).header.revision
        self.client.delete(b"k00100", b"k00200")
        for fields in (
            {},
            {"keys_only": True},
            {"count_only": True},
            {"limit": 3},
            {"limit": 1500, "revision": old},
            {"sort_target": 3, "sort_order": 2},
        ):
            with self.subTest(fields):
                chunks = list(self.client.range_chunks(b"k", b"l", **fields))
                self.assertLess(max(chunk.ByteSize() for chunk in chunks), 2 * MIB)
                for chunk in chunks[:-1]:
                    self.assertFalse(chunk.HasField("header") or chunk.count or chunk.more)
                merged = chunks[0].FromString(b"".join(c.SerializeToString() for c in chunks))
                self.assertTrue(merged == self.client.range(b"k", b"l", **fields))
        with self.assertRaisesRegex(etcd.Failure, etcd.FUTURE):
            list(self.client.range_chunks(b"k", b"l", revision=1000))

    def test_a_large_revision_arrives_whole_or_in_fragments(self):
        self.start()
        keys = [b"k%06d" % number for number in range(harness.sized(20_000, 500_000))]
        lease = self.client.grant(3600).ID
        put_all(self.client, keys, b"v" * 200, lease=lease)
        whole, fragments = (self.enterContext(self.client.watch()) for _ in range(2))
        whole.create(b"k", b"l", prev_kv=True)
        fragments.create(b"k", b"l", prev_kv=True, fragment=True)
        self.assertTrue(whole.receive().created and fragments.receive().created)
        revision = self.client.revoke(lease).header.revision
        self.client.put(b"k-after")
        events = whole.receive().events
        self.assertEqual([event.prev_kv.key for event in events], keys)
        self.assertEqual({event.kv.mod_revision for event in events}, {revision})
        self.assertEqual(whole.receive().events[0].kv.key, b"k-after")
        parts = [fragments.receive()]
        while parts[-1].fragment:
            parts.append(fragments.receive())
        self.assertGreater(len(parts), 1)
        self.assertLess(max(part.ByteSize() for part in parts), 2 * MIB)
        self.assertEqual([event for part in parts for event in part.events], list(events))
        page = self.client.range(keys[100], b"l", limit=10, revision=revision - 1)
        self.assertEqual([kv.key for kv in page.kvs], keys[100:110])
        self.assertEqual(page.count, len(keys) - 100)

    def test_a_compaction_at_a_deletion_that_is_being_sent_loses_no_event(self):
        self.start()
        keys = [b"k%02d" % number for number in range(60)]
        for key in keys:
            self.client.put(key, VALUE)
        watcher = self.enterContext(servers.connect(self.server, small_window=True))
        stalled = self.enterContext(watcher.watch())
        with stalled.stall:
            stalled.create(b"k", b"l", prev_kv=True)
            self.assertTrue(stalled.receive().created)
            self.client.compact(self.client.delete(b"k", b"l").header.revision, physical=True)
        self.client.put(b"k-after")
        events = stalled.events(len(keys) + 1)
        self.assertEqual([event.kv.key for event in events], [*keys, b"k-after"])
        self.assertEqual(events[0].prev_kv.value, VALUE)
        self.assertFalse(events[-2].HasField("prev_kv"))

    def test_many_watches_of_one_stream_resume_from_different_revisions(self):
        self.start()
        revisions = [self.client.put(b"k", VALUE[:4000]).header.revision for _ in range(200)]
        with self.client.watch() as watch:
            for revision in revisions:
                watch.create(b"k", start_revision=revision, watch_id=revision)
            watch.request_progress()
            received = {revision: [] for revision in revisions}
            while (response := watch.receive()).watch_id != -1:
                received[response.watch_id] += [event.kv.mod_revision for event in response.events]
        self.assertEqual(response.header.revision, revisions[-1])
        self.assertEqual(received, {each: revisions[at:] for at, each in enumerate(revisions)})

    def test_overlapping_watches_and_huge_bounds_hold_up_nobody(self):
        self.start(*ARGUMENTS)
        keys = [b"k%04d" % number for number in range(3000)]
        put_all(self.client, keys)
        crowd, huge, plain = (self.enterContext(self.client.watch()) for _ in range(3))
        ends = [b"l%04d" % number for number in range(harness.sized(150, 5000))]
        for end in ends:
            crowd.create(b"k", end)
        self.assertTrue(all(crowd.receive().created for _ in ends))
        self.client.delete(b"k", b"l")
        for _ in ends:
            self.assertEqual([event.kv.key for event in crowd.receive().events], keys)
        crowd.close()
        for number in range(6):
            huge.create(b"x%d" % number + VALUE[:900_000], b"y" + VALUE[:900_000])
            self.assertTrue(huge.receive().created)
        plain.create(b"k")
        self.assertTrue(plain.receive().created)
        self.client.put(b"k")
        self.assertEqual(len(plain.events(1)), 1)

    def test_keys_can_be_deleted_when_another_file_fills_the_disk(self):
        disk = self.enterContext(SmallDisk())
        port = harness.free_port()
        arguments = ["--etcd.port", str(port), *ARGUMENTS]
        server = self.enterContext(harness.running("kvorum", *arguments, parent=disk))
        client = self.enterContext(etcd.Client(port))
        for number in range(60):
            client.put(b"k%02d" % number, VALUE)
        with server.client() as redis:
            redis.call("SAVE")
        take_all_room(disk / "ballast", server)

        def succeeds(method, **fields):
            return lambda: not isinstance(client.outcome(method, **fields), etcd.Failure)

        harness.wait_until(lambda: client.call("Alarm").alarms, "the alarm", pause=0.05)
        harness.wait_until(succeeds("DeleteRange", key=b"k01", range_end=b"l"), "the deletion")
        client.compact(client.revision(), physical=True)
        harness.wait_until(succeeds("Put", key=b"new", value=VALUE), "room", pause=0.05)
        self.assertEqual(set(client.contents()), {b"k00", b"new"})

    def test_a_full_disk_keeps_leases_and_recovers_by_compaction(self):
        disk = self.enterContext(SmallDisk())
        port = harness.free_port()
        arguments = ["--etcd.port", str(port), *ARGUMENTS]
        self.enterContext(harness.running("kvorum", *arguments, parent=disk))
        client = self.enterContext(etcd.Client(port))
        lease = client.grant(600).ID
        client.put(b"leased", lease=lease)

        def put(key):
            outcome = client.outcome("Put", key=key, value=VALUE[:100_000])
            if isinstance(outcome, etcd.Failure):
                self.assertEqual(outcome.args, (etcd.RESOURCE_EXHAUSTED, NO_SPACE))
            return not isinstance(outcome, etcd.Failure)

        written = 0
        while put(b"k%d" % (written % 20)):
            written += 1
        self.assertGreater(written, 100)
        self.assertEqual(client.keep_alive(lease).TTL, 600)
        self.assertEqual(client.delete(b"k0").deleted, 1)
        full_bytes = client.status().dbSize
        client.compact(client.revision(), physical=True)
        self.assertLess(client.status().dbSize, full_bytes / 4)
        for _ in range(written // 4):
            harness.wait_until(lambda: put(b"k1"), "the space returns", pause=0.05)
        self.assertEqual(len(client.contents()), 20)


if __name__ == "__main__":
    run_with_own_mounts()
