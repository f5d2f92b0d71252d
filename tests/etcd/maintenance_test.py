#!/usr/bin/env python3
"""etcd's keys in backups, archives, new clusters and damaged stores."""

import base64
import datetime
import json
import os
import pathlib
import random
import re
import shutil
import stat
import subprocess
import time
import unittest

from tests.clients import harness
from tests.cluster.damage_test import flip
from tests.cluster.nodes import contents
from tests.etcd import servers
from tests.etcd.client import COMPACTED, EVERYTHING, OUT_OF_RANGE, UNAVAILABLE, Failure
from tests.maintenance.archive_case import ArchiveCase

DATA_LOSS = 15
BY_MOD, BY_VALUE = 2, 3
MANUAL = pathlib.Path(__file__).parents[2] / "docs/operations/recovery.md"
VALUES = {b"/key/%03d" % number: random.Random(number).randbytes(1000) for number in range(300)}
LOST = b"/key/150"


def fields_of(kv):
    return kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease


def state_of(client):
    return {kv.key: fields_of(kv) for kv in client.range(*EVERYTHING).kvs}


def put_all(client, values):
    puts = [{"request_put": {"key": key, "value": value}} for key, value in values.items()]
    for first in range(0, len(puts), 100):
        client.txn(success=puts[first : first + 100])


class MaintenanceCase(ArchiveCase):
    def setUp(self):
        super().setUp()
        options = ["--storage.wal-segment-bytes", "4MiB", "--storage.checkpoint-interval-s", "3600"]
        self.cluster = self.enterContext(servers.Cluster(1, options, proxied=False))
        self.node = self.cluster.nodes[0]
        self.data = self.node.folder / "data"
        self.etcd = self.connect(self.node)

    def connect(self, node):
        servers.wait_serving(node)
        return self.enterContext(servers.connect(node))

    def write_some(self):
        for number in range(5):
            self.etcd.put(b"edited", b"%d" % number)
        self.etcd.put(b"deleted", b"x" * 100_000)
        self.etcd.delete(b"deleted")
        self.etcd.put(b"leased", b"v", lease=self.etcd.grant(600, lease=0xABC).ID)
        return state_of(self.etcd), self.etcd.revision()


class NewHistory(MaintenanceCase):
    def restore(self, source, *flags):
        self.node.kill()
        shutil.rmtree(self.data)
        return self.kvorum("restore", source, "--data-dir", self.data, *flags)

    def assert_continues(self, node, state, old, report=None):
        """Returns the new revision."""
        self.etcd = self.connect(node)
        new = self.etcd.revision()
        self.assertGreaterEqual(new, max(old + 1, (time.time() - 600) * 10**4))
        self.assertLess(new, 10**14)
        if report is not None:
            self.assertIn(f"The {len(state)} etcd keys continue after etcd revision {new}.", report)
        self.assertEqual(state_of(self.etcd), state)
        for revision in (old, new - 1):
            failure = self.etcd.outcome("Range", key=b"edited", revision=revision)
            self.assertEqual((failure.code, failure.text), (OUT_OF_RANGE, COMPACTED))
        with self.etcd.watch() as stream:
            stream.create(b"edited", start_revision=old + 1)
            self.assertTrue(stream.receive().created)
            self.assertEqual(stream.receive().compact_revision, new)
            stream.create(b"edited", start_revision=new + 1, prev_kv=True)
            self.etcd.put(b"edited", b"again")
            (event,) = stream.events(1)
        self.assertEqual(event.kv.mod_revision, new + 1)
        self.assertEqual(fields_of(event.prev_kv), state[b"edited"])
        past = self.etcd.range(*EVERYTHING, revision=new)
        self.assertEqual({kv.key: fields_of(kv) for kv in past.kvs}, state)
        harness.wait_until(lambda: self.etcd.status().dbSizeInUse < 50_000, "old changes are gone")
        return new

    def test_a_backup_is_restored_and_its_leases_get_a_grace(self):
        self.write_some()
        backup = self.node.folder / "data-backups/monday"

        def backed_up_with_lease():
            shutil.rmtree(backup, ignore_errors=True)
            self.etcd.put(b"short", lease=self.etcd.grant(2).ID)
            self.node.call("RAFT", "BACKUP", backup.name)
            state = state_of(self.etcd)
            return b"short" in state and state

        state = harness.wait_until(backed_up_with_lease, "a backup before the lease ends")
        short, ends_at = state[b"short"][-1], time.monotonic() + 2
        old = self.etcd.put(b"later").header.revision
        self.node.kill()
        harness.wait_until(lambda: time.monotonic() > ends_at, "the lease is overdue")
        report = self.restore(backup)
        self.assert_continues(self.node.start(), state, old, report)
        self.assertEqual(self.etcd.keep_alive(short).TTL, 2)
        harness.wait_until(lambda: not self.etcd.range(b"short").kvs, "the lease ends", pause=0.05)

    def test_a_stream_is_restored(self):
        state, old = self.write_some()
        with open(self.folder / "stream", "wb") as stream:
            command = [harness.binary(), "backup", "--stdout", "--nodes", self.address()]
            subprocess.run(command, stdout=stream, check=True, timeout=60)
        report = self.restore(stream.name)
        self.assert_continues(self.node.start(), state, old, report)

    def address(self):
        return f"127.0.0.1:{self.node.port}"

    def test_a_forced_cluster_has_the_whole_log_and_can_be_forced_again(self):
        state, old = self.write_some()
        self.node.kill()
        force = ("force-new-cluster", "--data-dir", self.data, "--yes")
        old = int(re.search(r"etcd revision (\d+)", self.kvorum(*force))[1])
        report = self.kvorum(*force)
        self.assert_continues(self.node.start(), state, old, report)
        joined = self.cluster.join()
        self.assertEqual(state_of(self.connect(joined)), state_of(self.etcd))
        self.cluster.wait_equal()

    def test_a_backup_without_etcd_keys_does_not_take_the_revision_back(self):
        self.node.call("RAFT", "BACKUP", "empty")
        _, old = self.write_some()
        self.assertNotIn("etcd", self.restore(self.node.folder / "data-backups/empty"))
        self.etcd = self.connect(self.node.start())
        new = self.etcd.revision()
        self.assertGreater(new, old)
        with self.etcd.watch() as stream:
            stream.create(b"edited", start_revision=old + 1)
            self.assertTrue(stream.receive().created)
            self.assertEqual(stream.receive().compact_revision, new)
        self.etcd.put(b"edited")
        self.etcd.compact(self.etcd.put(b"edited").header.revision, physical=True)
        self.assertEqual(state_of(self.etcd), {b"edited": (b"", new + 1, new + 2, 2, 0)})

    def test_a_replica_takes_over(self):
        replica = self.cluster.join(site="west", replica=True)
        state, old = self.write_some()
        self.assertEqual(state_of(self.connect(replica)), state)
        self.node.kill()
        command = [harness.binary(), "takeover", "--nodes", f"127.0.0.1:{replica.port}", "--yes"]
        harness.wait_until(
            lambda: subprocess.run(command, timeout=120).returncode == 0, "the takeover", pause=0.2
        )
        self.assert_continues(replica, state, old)

    def test_an_archive_restores_a_time_and_its_rollback_leaves_etcd_alone(self):
        self.etcd.put(b"first")
        archiver = self.archiver([self.node]).wait_for("0 keys, and 1 etcd keys at etcd revision 2")
        state, revision = self.write_some()
        moment = int(time.time() * 1000) + 100
        harness.wait_until(lambda: self.head("time_ms") > moment, "the moment has passed")
        text = datetime.datetime.fromtimestamp(moment / 1000, datetime.timezone.utc).isoformat()
        self.etcd.delete(b"first")
        self.etcd.put(b"edited", b"later")
        self.node.call("SET", "edited", "of Redis")
        later, old = state_of(self.etcd), self.etcd.revision()
        self.wait_archived(self.node)
        archiver.stop()
        self.assertIn("1 etcd keys", self.kvorum("check", self.archive))
        flags = ("--archive", self.archive, "--nodes", self.address())
        self.kvorum("rollback", "--prefix", "e", text, *flags)
        self.assertEqual(contents(self.node), {})
        self.assertEqual((state_of(self.etcd), self.etcd.revision()), (later, old))
        report = self.restore(self.archive, "--until", text)
        self.assertIn(f"the last etcd revision is {revision}\n", report)
        self.assert_continues(self.node.start(), state, old, report)


class Check(MaintenanceCase):
    def test_it_shows_keys_and_commands(self):
        self.write_some()
        self.etcd.txn(
            compare=[{"key": b"edited", "target": BY_MOD, "mod_revision": 6}],
            success=[{"request_put": {"key": b"bin\xff", "value": b"\n"}}],
            failure=[{"request_delete_range": {"key": b"a", "range_end": b"b"}}],
        )
        self.etcd.compact(3)
        verified = self.kvorum("backup", "--nodes", f"127.0.0.1:{self.node.port}")
        self.assertIn("0 keys, and 3 etcd keys at etcd revision 10\n", verified)
        self.node.kill()
        printed = self.kvorum("check", self.data, "--keys", "--entries")
        for line in (
            "revision 0, and 3 etcd keys at etcd revision 10",
            "  etcd edited = 4, revision 6",
            "  etcd leased = v, revision 9, lease 0000000000000abc",
            "etcd.put edited = 0",
            "etcd.deleterange deleted",
            "etcd.grant lease 0000000000000abc for 600 s",
            r"etcd.txn if [mod(edited) = 6] then [put bin\xff = \n] else [del a to before b]",
            "etcd.compact revision 3",
        ):
            self.assertIn(line + "\n", printed)


class Salvage(MaintenanceCase):
    def setUp(self):
        super().setUp()
        self.rdb = self.folder / "saved.rdb"
        self.json = self.folder / "saved.rdb.etcd.json"

    def fill(self):
        put_all(self.etcd, VALUES)
        self.node.call("SET", "redis", "old")

    def crash_with_damage(self, found, name="elements.wt"):
        """Returns the keys that etcd's clients saw last. The node is read-only afterwards."""
        before = state_of(self.etcd)
        self.node.kill()
        flip(self.node, name, found)
        (self.data / "damaged").touch()
        self.assertIn(b"store_damaged:1", self.node.start().call("INFO"))
        self.etcd = self.enterContext(servers.connect(self.node))
        return before

    def salvage(self, status):
        """Returns the output, the listed etcd keys, and those in the file."""
        self.node.stop()
        printed = self.kvorum("salvage", self.data, self.rdb, status=status)
        lines = re.findall(r"^(lost|outdated) etcd (\S+)$", printed, re.M)
        self.assertEqual(stat.S_IMODE(self.json.stat().st_mode), 0o600)
        self.assertNotIn(b"/key/", self.rdb.read_bytes())
        document = json.loads(self.json.read_text())
        saved = {}
        for kv in document["kvs"]:
            numbers = ("create_revision", "mod_revision", "version", "lease")
            value = base64.b64decode(kv.get("value", ""))
            saved[base64.b64decode(kv["key"])] = (value, *(kv.get(name, 0) for name in numbers))
        self.assertEqual((list(saved), len(saved)), (sorted(saved), document["count"]))
        self.assertIn(f"saved {len(saved)} etcd keys", printed)
        return printed, {key.encode(): kind for kind, key in lines}, saved

    def assert_others_equal(self, before, listed, saved):
        differing = {key for key in {*before, *saved} if before.get(key) != saved.get(key)}
        self.assertEqual(differing - listed.keys(), set())

    def assert_refused(self, code, method, **fields):
        failure = self.etcd.outcome(method, **fields)
        self.assertIsInstance(failure, Failure)
        self.assertEqual(failure.code, code, failure)
        self.assertIn("kvorum salvage", failure.text)

    def test_there_is_no_second_file_without_etcd_keys(self):
        self.node.stop()
        self.assertNotIn("etcd", self.kvorum("salvage", self.data, self.rdb))
        self.assertEqual(list(self.folder.glob("saved*")), [self.rdb])

    def test_the_file_is_what_etcdctl_prints_and_the_manual_loads_it(self):
        harness.require_program("etcdctl")
        self.write_some()
        put_all(self.etcd, {b"-empty": b"", b"bin\xff": b"\0\n", b"long": VALUES[LOST] * 300})
        environment = os.environ | {"ETCDCTL_ENDPOINTS": servers.url(self.node)}
        command = ["etcdctl", "get", "", "--prefix", "-w", "json"]
        expected = json.loads(subprocess.check_output(command, env=environment, timeout=60))
        _, _, saved = self.salvage(0)
        document = json.loads(self.json.read_text())
        self.assertEqual(document["kvs"], expected["kvs"])
        self.assertEqual(document["header"]["revision"], expected["header"]["revision"])
        self.rdb.unlink()
        self.assertIn("exists", self.kvorum("salvage", self.data, self.rdb, status=2))
        self.assertEqual(list(self.folder.glob("saved*")), [self.json])

        self.node.wipe()
        target = self.connect(self.node.start())
        script = re.search(r"^python3 - /root/.*?^END$", MANUAL.read_text(), re.M | re.S)[0]
        script = script.replace("/root", str(self.folder))
        subprocess.run(["sh", "-c", script], env=environment, check=True, timeout=60)
        del saved[b"leased"]
        self.assertEqual(target.contents(), {key: each[0] for key, each in saved.items()})
        self.assertIn("\nredis-cli raft import jump\n", MANUAL.read_text())
        self.assertGreater(self.node.call("RAFT", "IMPORT", "JUMP"), expected["header"]["revision"])

    def test_writes_that_need_no_lost_row_are_repeated(self):
        self.fill()
        self.node.call("SAVE")
        self.etcd.put(LOST, b"replaced")
        self.etcd.put(b"/new", b"new")
        self.etcd.delete(b"/key/010")
        before = self.crash_with_damage(VALUES[LOST][100:150])
        for key in (LOST, b"/new", b"/key/290"):
            self.assertEqual(fields_of(self.etcd.range(key).kvs[0]), before[key])
        self.assert_refused(DATA_LOSS, "Range", key=b"/key/", range_end=b"/key0")
        self.assert_refused(DATA_LOSS, "Range", key=LOST, revision=before[LOST][2] - 1)
        self.assert_refused(UNAVAILABLE, "Put", key=b"/new")
        _, listed, saved = self.salvage(1)
        self.assertEqual(set(listed.values()), {"lost"})
        self.assertLess(len(listed), 100)
        self.assertEqual(saved[LOST], before[LOST])
        self.assert_others_equal(before, listed, saved)

    def test_no_write_follows_one_that_needs_a_lost_row(self):
        self.fill()
        self.etcd.put(b"/leased", lease=self.etcd.grant(600, lease=7).ID)
        self.node.call("SAVE")
        self.etcd.put(b"/before", b"repeated")
        self.etcd.txn(
            compare=[{"key": LOST, "target": BY_VALUE, "value": VALUES[LOST]}],
            success=[{"request_put": {"key": b"/won"}}],
            failure=[{"request_put": {"key": b"/failed"}}],
        )
        self.etcd.put(b"/key/020", b"left out")
        self.etcd.delete(b"/none/a", b"/none/b")
        self.etcd.revoke(7)
        self.node.call("SADD", "drawn", *range(100))
        self.node.call("SPOP", "drawn", 50)
        self.node.call("EVAL", "redis.call('set', 'redis', 'new')", 0)
        redis = contents(self.node)
        before = self.crash_with_damage(VALUES[LOST][100:150])
        self.assertEqual(contents(self.node), redis)
        for key in (b"/key/020", b"/won", b"/before"):
            self.assert_refused(DATA_LOSS, "Range", key=key, serializable=True)
        self.assert_refused(DATA_LOSS, "LeaseTimeToLive", ID=7)
        printed, listed, saved = self.salvage(1)
        self.assertIn("; 0 lost, 0 outdated, 4 writes of the log left out", printed)
        self.assertIn("may be outdated from '/none/a' to before '/none/b'", printed)
        outdated = {key for key, kind in listed.items() if kind == "outdated"}
        self.assertEqual(outdated, {b"/won", b"/failed", b"/key/020", b"/leased"})
        self.assertEqual(listed[LOST], "lost")
        self.assert_others_equal(before, listed, saved)

    def test_lost_rows_of_keys_are_made_again_from_the_changes(self):
        values = {key + b"/" + value[:200].hex().encode(): b"v" for key, value in VALUES.items()}
        put_all(self.etcd, values)
        victim = sorted(values)[150]
        self.etcd.put(victim, b"second")
        self.etcd.delete(sorted(values)[151])
        self.node.call("SAVE")
        # Only the row of a key has its name before its record.
        kv = self.etcd.range(victim).kvs[0]
        record = bytes([kv.mod_revision, 0, kv.create_revision, 2, 0, len(kv.value)])
        pattern = re.escape(victim[-20:]) + b".{1,3}" + re.escape(record)
        found = re.search(pattern, (self.data / "store/elements.wt").read_bytes(), re.S)[0]
        before = self.crash_with_damage(found)
        self.assert_refused(DATA_LOSS, "Range", key=victim)
        _, listed, saved = self.salvage(0)
        self.assertEqual((listed, saved), ({}, before))

    def test_a_write_of_redis_that_is_left_out_outdates_no_etcd_key(self):
        self.fill()
        for key, value in VALUES.items():
            self.node.call("SET", key[5:], value)
        self.etcd.put(b"/leased", lease=self.etcd.grant(2).ID)
        self.node.call("SAVE")
        self.node.call("EVAL", "redis.call('set', 'redis', redis.call('get', '150'))", 0)
        harness.wait_until(lambda: not self.etcd.range(b"/leased").kvs, "it expires", pause=0.05)
        self.etcd.put(b"/later", b"repeated")
        before = self.crash_with_damage(VALUES[LOST], "keys.wt")
        self.assertEqual(state_of(self.etcd), before)
        printed, listed, saved = self.salvage(1)
        self.assertIn("any key may be outdated", printed)
        self.assertEqual((listed, saved), ({}, before))

    def test_no_damaged_page_gives_a_wrong_key(self):
        self.fill()
        self.etcd.put(b"/long", VALUES[LOST] * 10, lease=self.etcd.grant(600, lease=7).ID)
        self.etcd.put(b"/short", b"v", lease=self.etcd.grant(2).ID)
        self.node.call("SAVE")
        self.etcd.put(b"/key/001", b"new")
        self.etcd.delete(b"/key/200")
        self.etcd.compact(self.etcd.revision(), physical=True)
        harness.wait_until(lambda: not self.etcd.range(b"/short").kvs, "it expires", pause=0.05)
        self.etcd.put(b"/last", b"new")
        before = state_of(self.etcd)
        self.node.kill()
        table = self.data / "store/elements.wt"
        intact = table.read_bytes()
        step = len(intact) // 16 // 4096 * 4096
        env = os.environ | harness.ENGINE_MAY_LEAK
        for offset in (*range(4200, len(intact), step), *range(len(intact) - 4000, 0, -4096)[:6]):
            with self.subTest(offset):
                table.write_bytes(intact[:offset] + b"damage" + intact[offset + 6 :])
                command = [harness.binary(), "salvage", self.data, self.folder / f"{offset}.rdb"]
                done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=env)
                self.assertIn(done.returncode, (0, 1), done)
                file = self.folder / f"{offset}.rdb.etcd.json"
                kvs = json.loads(file.read_text())["kvs"] if file.exists() else []
                saved = {base64.b64decode(kv["key"]): kv for kv in kvs}
                for key in {*before, *saved}:
                    if f" etcd {key.decode()}\n" in done.stdout:
                        self.assertEqual(done.returncode, 1)
                    elif key not in saved:
                        self.assertIn("lost etcd keys of unknown names", done.stdout, done.stderr)
                    else:
                        value = base64.b64decode(saved[key]["value"])
                        self.assertEqual((value, saved[key]["mod_revision"]), before[key][:3:2])


if __name__ == "__main__":
    unittest.main(verbosity=2)
