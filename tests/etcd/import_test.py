#!/usr/bin/env python3
"""`kvorum import --db etcd` from real etcd, and the command RAFT IMPORT behind it."""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import signal
import subprocess
import tempfile
import threading
import time
import unittest

from tests.clients import harness
from tests.etcd import servers
from tests.etcd.client import COMPACTED, EVERYTHING, UNAVAILABLE, Failure
from tests.etcd.gateway_test import get
from tests.etcd.maintenance_test import put_all, state_of

WAIT_SECONDS = 120
BEGIN, REPLACE, COMPARE, CLEAR, KEYS, LEASES, FINISH = range(7)


class Importer:
    """A process of `kvorum import`."""

    def __init__(self, source, nodes, *flags, db="etcd"):
        addresses = ",".join(f"127.0.0.1:{node.port}" for node in nodes)
        self.file = tempfile.NamedTemporaryFile()
        self.process = subprocess.Popen(
            [harness.binary(), "import", source, "--nodes", addresses, "--db", db, *flags],
            stdout=self.file,
            stderr=subprocess.STDOUT,
            preexec_fn=harness.die_with_parent,
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()
        self.file.close()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def output(self):
        return pathlib.Path(self.file.name).read_text()

    def wait_for(self, text):
        def has_said():
            assert self.process.poll() is None, self.output()
            return text in self.output()

        harness.wait_until(has_said, f"the importer says '{text}'", WAIT_SECONDS, 0.02)
        return self

    def ends(self, status=0):
        assert self.process.wait(WAIT_SECONDS) == status, self.output()
        return self.output()

    def finish(self):
        self.process.terminate()
        return self.ends()


def etcd_url(cluster):
    return "etcd://" + ",".join(f"127.0.0.1:{node.etcd_port}" for node in cluster.nodes)


def etcdctl(node, *arguments):
    harness.require_program("etcdctl")
    environment = os.environ | {"ETCDCTL_ENDPOINTS": servers.url(node)}
    command = ["etcdctl", "--dial-timeout=60s", *map(str, arguments)]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60)


def leases_of(client):
    ids = [lease.ID for lease in client.call("LeaseLeases").leases]
    found = [client.time_to_live(each, keys=True) for each in ids]
    return {lease.ID: (lease.grantedTTL, sorted(lease.keys)) for lease in found}


class Case(unittest.TestCase):
    def start_node(self, *arguments):
        self.node = self.enterContext(servers.one_node(*arguments))
        self.nodes = [self.node]
        self.redis = self.enterContext(self.node.client())
        self.ours = self.enterContext(servers.connect(self.node))

    def assert_closed(self):
        with self.ours.watch() as stream, self.assertRaises(Failure) as watch:
            stream.create(b"a")
            stream.receive()
        calls = {"Range": {"key": b"a"}, "Put": {"key": b"a"}, "LeaseGrant": {"TTL": 5}}
        outcomes = [self.ours.outcome(name, **fields) for name, fields in calls.items()]
        for failure in (watch.exception, self.ours.outcome("Status"), *outcomes):
            self.assertIsInstance(failure, Failure)
            self.assertEqual(failure.code, UNAVAILABLE)
            self.assertIn("an import is unfinished", failure.text)
        probes = {"/livez": 200, "/health?serializable=true": 200, "/readyz": 503, "/health": 503}
        self.assertEqual({path: get(self.nodes[0], path)[0] for path in probes}, probes)

    def assert_history_begins_after(self, revision):
        self.assertEqual(self.ours.revision(), revision)
        before = state_of(self.ours)
        older = self.ours.outcome("Range", key=b"a", revision=revision - 1)
        self.assertEqual(older.text, COMPACTED)
        with self.ours.watch() as stream:
            for start in (revision - 1, revision):
                stream.create(*EVERYTHING, start_revision=start)
                self.assertTrue(stream.receive().created)
                self.assertEqual(stream.receive().compact_revision, revision + 1)
            stream.create(*EVERYTHING, start_revision=revision + 1, prev_kv=True)
            key = min(before)
            self.ours.put(key, b"next")
            (event,) = stream.events(1)
        value, created, modified, version, _ = before[key]
        new = (event.kv.create_revision, event.kv.mod_revision, event.kv.version)
        self.assertEqual(new, (created, revision + 1, version + 1))
        self.assertEqual((event.prev_kv.value, event.prev_kv.mod_revision), (value, modified))
        past = self.ours.range(*EVERYTHING, revision=revision)
        self.assertEqual({kv.key: kv.value for kv in past.kvs}, {k: before[k][0] for k in before})
        self.assertEqual(past.count, len(before))


class EtcdCase(Case):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        quick = ["--heartbeat-interval=10", "--election-timeout=100"]
        self.source = self.enterContext(servers.EtcdCluster(1, quick))
        self.url = etcd_url(self.source)
        self.etcd = self.enterContext(servers.connect(self.source.nodes[0]))

    def fill(self, count):
        put_all(self.etcd, {b"/n/%05d" % number: b"%d" % number for number in range(count)})
        put_all(self.etcd, {b"\0": b"", b"\xff\r\n": b"\0", b"/large": random.randbytes(1_200_000)})
        for number in range(3):
            self.etcd.put(b"/n/00001", b"version %d" % number)
        self.etcd.put(b"/leased", b"held", lease=self.etcd.grant(3600, lease=-5).ID)
        self.etcd.grant(600)
        self.etcd.delete(b"/n/00002")

    def start(self, *flags, source=None, **options):
        return self.enterContext(Importer(source or self.url, self.nodes, *flags, **options))

    def assert_moved(self):
        self.assertTrue(state_of(self.ours) == state_of(self.etcd))
        self.assertEqual(leases_of(self.ours), leases_of(self.etcd))
        self.assertEqual(self.ours.revision(), self.etcd.revision())

    @contextlib.contextmanager
    def writing(self):
        def write():
            chance = random.Random(1)
            for number in itertools.takewhile(lambda _: not done.wait(0.002), itertools.count()):
                first, last = (b"/n/%05d" % (chance.randrange(50) + gap) for gap in (0, 3))
                if number % 5 == 0:
                    self.etcd.delete(first, last)
                else:
                    self.etcd.put(first, b"%d" % number * chance.choice([1, 5000]), lease=-5)

        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                yield
            finally:
                done.set()
            writer.result()

    def let_etcd_change(self):
        goal = self.etcd.revision() + 50
        harness.wait_until(lambda: self.etcd.revision() > goal, "etcd changes", pause=0.02)


class OneNode(EtcdCase):
    def setUp(self):
        super().setUp()
        self.start_node()

    def test_a_running_etcd_moves_in_beside_redis_keys(self):
        self.fill(5000)
        self.redis.call("SET", "own", "key")
        with self.ours.watch() as early:
            early.create(*EVERYTHING)
            self.assertTrue(early.receive().created)
            with self.writing():
                importer = self.start().wait_for("following")
                self.assertIn("verifying", importer.output())
                self.assert_closed()
                self.let_etcd_change()
            revision = self.etcd.delete(b"/n/00100", b"/n/04800").header.revision
            ending = importer.finish().split("following", 1)[1]
            self.assertIn(f"serves revision {revision}\n", ending)
            self.assertNotIn("verifying", ending, "the clients' pause does not grow with the keys")
            self.assertEqual(early.receive().compact_revision, revision + 1)
        self.assert_moved()
        self.assertAlmostEqual(self.ours.time_to_live(-5).TTL, self.etcd.time_to_live(-5).TTL, -1)
        self.assertEqual(self.redis.call("KEYS", "*"), [b"own"])
        self.assert_history_begins_after(revision)

        self.start("--once", db="1").ends()
        self.assertEqual(self.ours.revision(), revision + 1)
        self.redis.call("SELECT", 1)
        self.assertEqual(self.redis.call("DBSIZE"), len(self.etcd.contents()))

        self.ours.revoke(-5)
        self.assertEqual(self.ours.range(b"/leased").count, 0)
        self.ours.delete(*EVERYTHING)
        self.ours.compact(self.ours.put(b"k").header.revision, physical=True)
        self.assertLess(self.ours.status().dbSizeInUse, 100)

    def test_a_second_sigint_interrupts_a_background_job(self):
        self.fill(10)
        before = signal.signal(signal.SIGINT, signal.SIG_IGN)  # as a shell does for its jobs
        importer = self.start()
        signal.signal(signal.SIGINT, before)
        importer.wait_for("following")
        self.node.process.send_signal(signal.SIGSTOP)  # so that the import cannot finish
        self.addCleanup(self.node.process.send_signal, signal.SIGCONT)
        importer.process.send_signal(signal.SIGINT)
        importer.wait_for("a second signal").process.send_signal(signal.SIGINT)
        importer.ends(-signal.SIGINT)

    def test_narrowed_ranges_miss_no_key(self):
        """The importer narrows a range to the keys that begin like those of its first page."""
        stems = [b"a\xff\xff", b"a\xff", b"a", b"b", b"b\0", b"\xff", b"\xff\xff" * 100]
        ends = [b"", b"\0", b"\xff", *(b"%c" % number for number in range(100, 200))]
        put_all(self.etcd, {stem + end: b"" for stem in stems for end in ends})
        for prefix in (b"", b"a"):
            first = prefix + b"\0\xff"
            put_all(self.etcd, {first + b"%03d" % number: b"" for number in range(600)})
            self.start("--once", "--replace", source=f"{self.url}?prefix={prefix.decode()}").ends()
            wanted = {key for key in self.etcd.contents() if key.startswith(prefix)}
            self.assertEqual(self.ours.contents().keys(), wanted)

    def test_a_snapshot_keeps_a_revision_whose_change_is_compacted(self):
        self.fill(10)
        self.etcd.compact(self.etcd.revision(), physical=True)
        file = self.folder / "snapshot.db"
        self.assertEqual(etcdctl(self.source.nodes[0], "snapshot", "save", file).returncode, 0)
        self.start(source=file).ends()
        self.assert_moved()
        self.assertIn("add --replace", self.start(source=file).ends(1))
        self.assert_moved()

        own = f"etcd://127.0.0.1:{self.node.etcd_port}"
        self.assertIn("own etcd port", self.start("--replace", source=own).ends(1))
        aof = self.folder / "dump.aof"
        aof.write_bytes(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\nb\r\n")
        self.assertIn("is no snapshot", self.start("--replace", source=aof).ends(1))
        self.assertIn("takes a number, or etcd", self.start(db="etc").ends(2))
        self.assert_moved()

    def test_a_prefix_replaces_newer_keys_and_the_revision_does_not_go_back(self):
        self.fill(10)
        put_all(self.ours, {b"old/%d" % number: b"x" for number in range(3000)})
        self.ours.put(b"old", lease=self.ours.grant(600).ID)
        old = self.ours.revision()
        self.assertGreater(old, self.etcd.revision())
        with self.ours.watch() as stream:
            stream.create(*EVERYTHING)
            self.assertTrue(stream.receive().created)
            output = self.start("--once", "--replace", source=f"{self.url}?prefix=/n/").ends()
            self.assertEqual(stream.receive().compact_revision, old + 2)
        self.assertIn(f"serves revision {old + 1} in place of {self.etcd.revision()}", output)
        wanted = {key: each for key, each in state_of(self.etcd).items() if key.startswith(b"/n/")}
        self.assertEqual(state_of(self.ours), wanted)
        self.assertEqual(leases_of(self.ours).keys(), leases_of(self.etcd).keys())
        self.assert_history_begins_after(old + 1)


class Faults(EtcdCase):
    def test_an_import_survives_kills_of_the_importer_and_of_the_leader(self):
        cluster = self.enterContext(servers.Cluster(3, proxied=False))
        self.nodes = [cluster.follower(), *cluster.nodes]
        self.ours = self.enterContext(servers.connect(self.nodes[0]))
        self.fill(5000)
        with self.writing():
            self.start().wait_for("following").kill()
            self.assert_closed()
            other = self.start(source=f"{self.url}?prefix=/n/").ends(1)
            self.assertIn(f"an import of {self.url} is unfinished", other)
            first = self.start().wait_for("following")
            self.assertNotIn("copying", first.output())
            second = self.start().wait_for("following")
            self.assertIn("another importer has taken over", first.ends(1))
            second.kill()
            self.let_etcd_change()
            self.etcd.compact(self.etcd.revision(), physical=True)
            importer = self.start().wait_for("copying again")
            for _ in range(2):
                cluster.wait_leader().kill()
                cluster.wait_leader()
                self.let_etcd_change()
                cluster.restore()
        importer.finish()
        servers.wait_serving(*cluster.nodes)
        for node in cluster.nodes:
            self.ours = self.enterContext(servers.connect(node))
            self.assert_moved()
        cluster.wait_equal()


class Restored(EtcdCase):
    def test_an_unfinished_import_goes_on_in_a_new_cluster_and_keys_keep_their_revisions(self):
        self.nodes = self.enterContext(servers.Cluster(1, proxied=False)).nodes
        (node,) = self.nodes
        self.fill(100)
        self.start().wait_for("following").kill()
        node.kill()
        force = ["force-new-cluster", "--data-dir", node.folder / "data", "--yes"]
        subprocess.run([harness.binary(), *force], check=True, capture_output=True, timeout=60)
        self.ours = self.enterContext(servers.connect(node.start()))
        self.etcd.put(b"/n/00001", b"later")
        self.assertIn("never goes back", self.start("--once").ends())
        self.assertTrue(state_of(self.ours) == state_of(self.etcd))
        self.assertGreater(self.ours.revision(), 10**13)
        self.assert_history_begins_after(self.ours.revision())


def varints(*numbers):
    out = bytearray()
    for number in numbers:
        number %= 1 << 64
        while number >= 0x80:
            out.append(number & 0x7F | 0x80)
            number >>= 7
        out.append(number)
    return bytes(out)


def string(data):
    return varints(len(data)) + data


def key(name, value=b"secret", create=5, mod=7, version=2, lease=0):
    return string(name) + varints(create, mod, version, lease) + string(value)


def step(kind, sequence=0, items=b"", revision=0, owner=1):
    return "RAFT", "IMPORT", "STEP", varints(kind, owner, sequence, revision) + string(b"p") + items


class Command(Case):
    def setUp(self):
        self.start_node("--slowlog-log-slower-than", "0", "--etcd.database", "16")

    def send(self, *arguments, **fields):
        return self.redis.call(*step(*arguments, **fields))

    def assert_refused(self, text, *command, client=None):
        self.assertRaisesRegex(harness.ReplyError, text, (client or self.redis).call, *command)

    def test_steps_take_effect_once_and_in_order(self):
        self.send(REPLACE, 1)
        self.send(KEYS, 1, key(b"a") + key(b"b") + key(b"b", version=0) + key(b"c", version=0))
        self.send(KEYS, 2, key(b"a", b"new", mod=9, version=3))
        self.send(KEYS, 1, key(b"a") + key(b"b"))
        self.send(REPLACE, 1)
        self.assert_refused("out of order", *step(KEYS, 4, key(b"d")))
        self.assert_refused("taken over", *step(KEYS, 3, key(b"d"), owner=2))
        self.assert_refused("newer than revision 8", *step(FINISH, 3, revision=8))
        self.assertEqual(self.send(COMPARE, items=key(b"a") + key(b"b"))[-2:], varints(0, 1))
        for _ in range(2):
            self.send(FINISH, 3, revision=20)
        self.send(REPLACE, 1)
        self.assert_refused("out of order", *step(KEYS, 4, key(b"d")))
        self.assert_refused("out of order", *step(COMPARE, items=key(b"a")))
        self.assertEqual(state_of(self.ours), {b"a": (b"new", 5, 9, 3, 0)})
        self.assert_history_begins_after(20)

    def test_a_late_beginning_changes_nothing(self):
        self.send(REPLACE, 1)
        self.send(BEGIN, 2, owner=2)
        self.send(KEYS, 1, key(b"a"), owner=2)
        self.send(FINISH, 2, revision=20, owner=2)
        self.assert_refused("taken over", *step(REPLACE, 1))
        self.send(REPLACE, 0)
        self.assertEqual(list(self.ours.contents()), [b"a"])
        self.send(REPLACE, 3)
        self.redis.call("RAFT", "IMPORT", "ABANDON")
        self.assert_refused("abandoned", *step(REPLACE, 3))
        self.ours.grant(600)
        self.assert_refused("has leases", *step(BEGIN, 5))

    def test_repeated_jumps_stay_with_the_clock(self):
        revisions = self.redis.pipeline([["RAFT", "IMPORT", "JUMP"]] * 5)
        self.assertEqual(revisions, sorted(set(revisions)))
        self.assertLess(revisions[-1] - revisions[0], 10**8)

    def test_impossible_steps_are_refused(self):
        self.send(BEGIN, 1)
        keys = [key(b""), key(b"a")[:-1], key(b"a", create=0), key(b"a", create=8)]
        keys += [key(b"a", version=-1), key(b"a", mod=(1 << 62) + 1)]
        leases = [varints(0, 5, 5), varints(1, 5, 6), varints(1, 5, -1), varints(1, 10**10, 1)]
        for command in (
            *(step(KEYS, 1, key(b"good") + each) for each in keys),
            *(step(LEASES, 1, each) for each in leases),
            *(step(FINISH, 1, revision=-1), step(FINISH + 1), step(BEGIN, owner=0)),
            ("RAFT", "IMPORT", "STEP", ""),
        ):
            self.assert_refused("malformed", *command)
        self.assert_refused("syntax", "RAFT", "IMPORT", "STEP")
        self.send(FINISH, 1, revision=1)
        self.assertEqual((self.ours.contents(), self.ours.revision()), ({}, 1))

    def test_only_administrators_of_all_keys_send_it_and_nothing_shows_it(self):
        for rules in ("+@read +@write ~*", "+@all -@admin ~*", "+@all ~a*", "+@all %R~*"):
            self.redis.call("ACL", "SETUSER", "app", "reset", "on", ">word", *rules.split())
            with self.node.client() as client:
                client.call("AUTH", "app", "word")
                self.assert_refused("NOPERM", *step(BEGIN), client=client)
        self.assert_refused("script", "EVAL", "return redis.call('RAFT', 'IMPORT', 'JUMP')", 0)
        monitor = self.enterContext(self.node.client())
        monitor.call("MONITOR")
        self.send(BEGIN, 1)
        self.send(KEYS, 1, key(b"a"))
        self.redis.call("SELECT", 16)
        self.assertIn("SELECT", str(monitor.read()))
        self.assertNotIn("secret", str(self.redis.call("SLOWLOG", "GET", 100)))
        self.assert_refused("unfinished", "GET", "a")

    def test_leases_end_only_after_the_import(self):
        self.send(BEGIN, 1)
        self.send(KEYS, 1, key(b"due", lease=1) + key(b"unknown", lease=-1) + key(b"held", lease=3))
        self.send(LEASES, 2, varints(1, 60, 0) + varints(3, 900, 800))
        self.redis.call("SET", "later", 1, "PX", 200)
        harness.wait_until(lambda: self.redis.call("DBSIZE") == 0, "due work is done", pause=0.02)
        self.assertEqual(self.send(COMPARE)[:3], varints(0, 3, 1), "3 keys at revision 1")
        self.send(FINISH, 3, revision=10)
        with self.ours.watch() as stream:
            stream.create(*EVERYTHING, start_revision=11)
            self.assertEqual({event.kv.key for event in stream.events(2)}, {b"due", b"unknown"})
        self.assertEqual(leases_of(self.ours), {3: (900, [b"held"])})
        self.assertIn(self.ours.time_to_live(3).TTL, range(700, 800))

    def test_an_abandoned_import_leaves_an_empty_database(self):
        self.assert_refused("no import", "RAFT", "IMPORT", "ABANDON")
        many = b"".join(key(b"%d" % number, lease=1) for number in range(20_000))
        for owner, revision in ((1, 1), (2, 3)):
            self.send(REPLACE, 2 * owner - 1, owner=owner)  # ABANDON also counts as a generation
            self.send(KEYS, 1, many, owner=owner)
            self.send(LEASES, 2, varints(1, 60, 60), owner=owner)
            self.assert_closed()
            self.redis.call("RAFT", "IMPORT", "ABANDON")
            self.assert_refused("abandoned", *step(FINISH, 3, revision=7, owner=owner))
            servers.wait_serving(self.node)
            self.assertEqual((self.ours.contents(), leases_of(self.ours)), ({}, {}))
            self.assertEqual(self.ours.put(b"a").header.revision, revision + 1)
            self.assertEqual(self.ours.range(b"0", b"b", count_only=True).count, 1)

    def test_a_jump_makes_watchers_list_again(self):
        old = self.ours.put(b"a").header.revision
        with self.ours.watch() as stream:
            stream.create(b"a", start_revision=old + 1000)
            self.assertTrue(stream.receive().created)
            new = self.redis.call("RAFT", "IMPORT", "JUMP")
            self.assertEqual(stream.receive().compact_revision, new)
        self.assertAlmostEqual(new / 10**4, time.time(), delta=600)
        self.assertEqual(self.ours.range(b"a").kvs[0].mod_revision, old)

    def test_etcdctl_saves_no_snapshot(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        done = etcdctl(self.node, "snapshot", "save", folder / "snapshot.db")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("kvorum backup", done.stderr)
        self.assertEqual(list(folder.iterdir()), [])


if __name__ == "__main__":
    unittest.main()
