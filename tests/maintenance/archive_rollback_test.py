#!/usr/bin/env python3
"""`kvorum rollback --prefix --archive`. KVORUM_SEED selects the random changes."""

import concurrent.futures
import contextlib
import datetime
import os
import random
import threading
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import Cluster
from tests.maintenance.archive_case import ArchiveCase, call
from tests.maintenance.node_case import flip

SEED = int(os.environ.get("KVORUM_SEED", 28))
READS = {
    b"string": ("GET",),
    b"hash": ("HGETALL",),
    b"set": ("SMEMBERS",),
    b"list": ("LRANGE", 0, -1),
    b"zset": ("ZRANGE", 0, -1, "WITHSCORES"),
    b"stream": ("XRANGE", "-", "+"),
}
CHANGES = """SET k n; SET k n EX 900n; SET k n KEEPTTL; SETRANGE k 90000n n; DEL k; EXPIRE k 800n;
    PERSIST k; RENAME k k; COPY k k REPLACE; HSET k n n; HDEL k n; HEXPIRE k 700n FIELDS 1 n;
    SADD k n; SPOP k; RPUSH k n; LPOP k; ZADD k n n; ZPOPMIN k; XADD k * n n"""


class Rollback(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.node = self.enterContext(harness.running("kvorum", "--watch.history.max-bytes", "0"))
        self.client = self.enterContext(self.node.client())
        self.call = self.client.call
        self.temporary = self.folder / "temporary"
        self.temporary.mkdir()

    def start(self, *flags):
        return self.archiver([self.node], *flags).wait_for("verified")

    def newest(self):
        return self.call("FETCH", "none")[0].decode()

    def run_all(self, text):
        for command in text.split(";"):
            self.call(*command.split())
        return self.newest()

    def state(self, pattern="c/*"):
        state = {}
        for key in self.call("KEYS", pattern):
            kind = self.call("TYPE", key).encode()
            value = self.call(READS[kind][0], key, *READS[kind][1:])
            if kind == b"hash":
                fields = value[::2]
                deadlines = self.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
                value = sorted(zip(fields, value[1::2], deadlines))
            value = sorted(value) if kind == b"set" else value
            state[key] = (kind, value, self.call("PEXPIRETIME", key))
        return state

    def roll_back(self, moment, *flags, status=0, source=None, node=None, password=""):
        self.wait_archived(self.node)
        output = self.kvorum(
            *("rollback", "--prefix", "c/", moment, "--archive", source or self.archive, *flags),
            *("--nodes", f"127.0.0.1:{(node or self.node).port}"),
            status=status,
            environment={"TMPDIR": str(self.temporary), "KVORUM_PASSWORD": password},
        )
        self.assertEqual(list(self.temporary.iterdir()), [])
        return output

    def test_the_order_of_a_set_of_integers_is_no_change(self):
        self.start()
        moment = self.run_all("SADD c/same 1 2; SADD c/other 1 2")
        self.run_all("DEL c/same c/other; SADD c/same w 2 1; SREM c/same w; SADD c/other 1 3")
        self.roll_back(moment)
        self.assertEqual(self.call("SMEMBERS", "c/same"), [b"2", b"1"])
        self.assertEqual(self.call("SMEMBERS", "c/other"), [b"1", b"2"])

    def test_keys_older_than_the_archive_come_back_in_one_transaction(self):
        self.run_all("MSET c/same 1 c/changed 1 c/kept 1 c 1; RPUSH c/list a b; ZADD c/zset 1 a")
        self.start()
        good, before = self.run_all("SET d 1"), self.state()
        bad = self.run_all("MSET c/same 1 c/changed 2 c/kept 2 c/new 2 c/list 2 c 2; DEL c/zset")
        preview = self.roll_back(good, "--dry-run", "--keep", "c/kept")
        self.assertRegex(
            preview,
            r"^SET c/changed 1\nRESTORE c/list 0 \(\d+ bytes\) REPLACE ABSTTL\nDEL c/new\n"
            rf"RESTORE c/zset .*\nwould restore 4 keys under c/ to {good}\n$",
        )
        self.assertEqual(self.newest(), bad)
        self.assertIn("restored 5 keys", self.roll_back(good))
        self.assertEqual((self.state(), self.call("GET", "c")), (before, b"2"))
        self.assertEqual(self.newest(), f"{int(bad.split('-')[0]) + 1}-4")
        self.assertIn("restored 0 keys", self.roll_back(good))

    def test_random_changes_of_all_types_and_deadlines_are_undone(self):
        self.start("--every", "1s")
        chance = random.Random(SEED)

        def word(text):
            if text == "k":
                return f"c/{chance.randrange(25)}"
            return text.replace("n", str(chance.randrange(4)))

        states = {}
        for _ in range(8):
            for _ in range(150):
                with contextlib.suppress(harness.ReplyError):
                    self.call(*map(word, chance.choice(CHANGES.split(";")).split()))
            states[self.newest()] = self.state()
            moment = chance.choice(list(states))
            self.roll_back(moment)
            self.assertTrue(self.state() == states[moment], f"seed {SEED}, at {moment}")

    def test_missing_keys_return_while_an_application_writes(self):
        def write():
            with self.node.client() as client:
                for number in range(0, 3000, 2):
                    client.call("SET", f"c/n{number}", "later")
                    written.append(f"c/n{number}".encode())
                    if done.is_set():
                        return

        self.start()
        self.call("MSET", *(word for number in range(3000) for word in (f"c/n{number}", "old")))
        self.run_all("SET c/timed 1 EX 9999; RPUSH c/list a b; EXPIRE c/list 9999; ZADD c/z 1 a")
        good, before = self.run_all("XADD c/x 1 a 1; RPUSH c/again a b"), self.state()
        self.run_all("FLUSHDB; RPUSH c/again c; SET c/new 1")
        later, written, done = self.state(), [], threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                output = self.roll_back(good, "--missing")
            finally:
                done.set()
                writer.result()
        self.assertRegex(output, r"restored \d+ missing keys")
        later |= {key: (b"string", b"later", -1) for key in written}
        self.assertTrue(self.state() == before | later)

    def test_missing_keys_need_not_fit_into_a_transaction(self):
        self.start()
        for number in range(30):
            self.call("SET", f"c/{number}", "v" * 100_000)
        good, before = self.newest(), self.state()
        with harness.running("kvorum", "--server.max-command-bytes", "1MiB") as other:
            call(other, "SET", "other", 1)
            self.roll_back(good, node=other, source=self.strands()[0], status=1)
            self.roll_back(good, "--missing", node=other, source=self.strands()[0])
            self.assertEqual(call(other, "DBSIZE"), len(before) + 1)

    def test_a_time_a_database_and_deadlines_that_have_passed(self):
        self.start()
        self.run_all("SET c/a 0; SELECT 3; SET c/a 1; SET c/lease 1 PX 1500")
        time.sleep(0.01)
        seconds, micros = map(int, self.call("TIME"))
        moment = datetime.datetime.fromtimestamp(seconds + micros / 1e6, datetime.timezone.utc)
        harness.wait_until(lambda: not self.call("EXISTS", "c/lease"), "the lease ends", pause=0.02)
        self.run_all("SET c/a 2")
        self.roll_back(moment.isoformat(timespec="milliseconds"), "--db", "3")
        self.assertEqual(self.state(), {b"c/a": (b"string", b"1", -1)})
        self.run_all("SELECT 0")
        self.assertEqual(self.call("GET", "c/a"), b"0")

    def test_the_archive_of_another_cluster_must_be_meant(self):
        self.start()
        good = self.run_all("SET c/a staging")
        with harness.running("kvorum") as other, other.client() as client:
            client.call("SET", "c/a", "production")
            self.assertIn("the nodes belong to", self.roll_back(good, node=other, status=1))
            self.assertEqual(client.call("GET", "c/a"), b"production")
            self.roll_back(good, node=other, source=self.strands()[0])
            self.assertEqual(client.call("GET", "c/a"), b"staging")

    def test_an_id_that_only_an_earlier_cluster_has_is_refused(self):
        earlier = self.start()
        staging = self.run_all("SET c/a staging")
        self.wait_archived(self.node)
        earlier.stop()
        self.node = self.enterContext(harness.running("kvorum"))
        for _ in range(3):
            call(self.node, "SET", "c/a", "production")
        self.start()
        self.assertIn(str(self.strands()[0]), self.roll_back(staging, status=1))
        self.assertEqual(call(self.node, "GET", "c/a"), b"production")

    def test_a_key_that_has_grown_too_large_for_a_reply_is_replaced(self):
        self.start()
        good, before = self.run_all("RPUSH c/list a"), self.state()
        for _ in range(200):
            self.call("RPUSH", "c/list", os.urandom(100_000))
        self.call("CONFIG", "SET", "maxmemory-clients", 32 << 20)
        with self.assertRaisesRegex(harness.ReplyError, "read less at once"):
            self.call("DUMP", "c/list")
        self.roll_back(good)
        self.assertEqual(self.state(), before)

    def test_refusals_change_nothing(self):
        self.run_all("SET c/a 0; MSET c/a 1 c/hidden 1")
        self.start()
        good = self.newest()
        self.call("ACL", "SETUSER", "blind", "on", ">secret", "+@all", "~c/a", "%W~c/hidden")
        bad = self.run_all("MSET c/a 2 c/hidden 2")
        for output, expected in (
            (self.roll_back("1-0", status=1), "does not reach back"),
            (self.roll_back("99-0", status=1), "check that its archiver runs"),
            (self.roll_back("now", status=1), "give the last good id"),
            (self.roll_back("noon", status=1), "noon"),
            (self.roll_back(good, source=self.temporary, status=1), "is not an archive"),
            (self.roll_back(good, "--user", "blind", password="secret", status=1), "c/hidden"),
        ):
            self.assertIn(expected, output)
            self.assertIn("nothing was changed", output)
        self.assertIn("begins with c/", self.roll_back(good, "--keep", "a", status=2))
        self.assertIn("one folder", self.roll_back(good, "--archive", "", status=2))
        self.assertEqual(self.newest(), bad)

    def test_a_value_above_a_lowered_limit_is_refused_before_any_change(self):
        self.start()
        good = self.run_all(f"RPUSH c/list {'x' * 200_000}")
        with harness.running("kvorum", "--storage.max-value-bytes", "100000") as other:
            call(other, "SET", "c/new", 1)
            refusal = self.roll_back(good, node=other, source=self.strands()[0], status=1)
            self.assertIn("c/list had an element of 200000 bytes", refusal)
            self.assertEqual(call(other, "KEYS", "*"), [b"c/new"])

    def test_a_consumer_group_gets_back_what_it_has_acknowledged(self):
        self.start()
        self.run_all("XADD c/jobs 1 a 1; XGROUP CREATE c/jobs g 0")
        good = self.run_all("XREADGROUP GROUP g worker STREAMS c/jobs >; SET d 1")
        self.run_all("XACK c/jobs g 1; SET d 2")
        self.roll_back(good)
        self.assertEqual(self.call("XPENDING", "c/jobs", "g")[0], 1)

    def test_through_a_follower_whose_clock_is_ahead(self):
        with Cluster(3, faulty_clocks=True) as cluster:
            self.node = cluster.wait_leader()
            follower = next(node for node in cluster.nodes if node is not self.node)
            self.start()
            cluster.write("c/a", "1")
            call(self.node, "SET", "c/lock", "held", "EX", 600)
            good = call(self.node, "FETCH", "none")[0].decode()
            cluster.write("c/a", "2")
            follower.clock.wrong_by(1200)
            output = self.roll_back(good, "--list", node=follower)
            self.assertEqual(output.splitlines()[:-1], ["SET c/a 1"])

    def test_the_base_before_a_damaged_one_is_used(self):
        running = self.start("--every", "500ms")
        self.run_all("SET c/a 1")
        running.wait_for("verified", running.output().count("verified") + 2)
        good = self.run_all("SET c/a 2")
        self.run_all("SET c/a 3")
        self.wait_archived(self.node)
        running.stop()
        for base in sorted(self.strands()[0].glob("base-*"))[1:]:
            flip(next(base.rglob("WiredTiger.backup")), 10)
        self.assertIn("before it is tried", self.roll_back(good))
        self.assertEqual(self.call("GET", "c/a"), b"2")


if __name__ == "__main__":
    unittest.main()
