#!/usr/bin/env python3
"""`kvorum log` and `kvorum rollback` with --prefix. KVORUM_SEED selects the random changes."""

import contextlib
import os
import random
import socket
import subprocess
import threading
import unittest

from tests.cli.watch_case import WAIT_SECONDS, WatchCase
from tests.clients import harness

SEED = int(os.environ.get("KVORUM_SEED", 28))
HISTORY = "watch.history.max_bytes"


@contextlib.contextmanager
def relay(port, before_exec):
    """Yields a port that leads to `port`. `before_exec` runs before each EXEC is passed on; if it
    returns True, the connection ends before the reply."""

    def pass_replies(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                target.sendall(data)

    def serve():
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as near, harness.Client(port) as far:
                    replies = threading.Thread(target=pass_replies, args=(far.socket, near))
                    replies.start()
                    while data := near.recv(1 << 16):
                        if data == harness.encode("EXEC") and before_exec():
                            near.shutdown(socket.SHUT_RDWR)
                        far.send_raw(data)
                    far.socket.shutdown(socket.SHUT_WR)
                    replies.join()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        server = threading.Thread(target=serve)
        server.start()
        try:
            yield listener.getsockname()[1]
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            server.join()


class RollbackCase(WatchCase):
    def setUp(self):
        super().setUp()
        self.client = self.enterContext(self.server.client())

    def newest(self):
        return self.call("FETCH", "none")[0].decode()

    def state(self, pattern="c/*"):
        """{key: (type, whether it expires, value)}"""
        return {
            key: (kind, ttl >= 0, value if kind == b"string" else sorted(value or []))
            for key, kind, _, ttl, value in self.call("FETCHALL", pattern)[1]
        }

    def run_all(self, text):
        for command in text.split(";"):
            self.call(*command.split())
        return self.newest()

    def roll_back(self, version, *flags, status=0):
        return self.kvorum("rollback", "--prefix", "c/", version, *flags, status=status)

    def refused(self, version, *flags):
        before = self.newest()
        errors = self.roll_back(version, *flags, status=1)
        self.assertEqual(self.newest(), before)
        return errors


class WholeHistory(RollbackCase):
    def test_a_push_is_shown_previewed_and_undone_in_one_transaction(self):
        self.run_all("MSET c/same 1 c/changed 1 c/deleted 1 other 1")
        good = self.kvorum("log", "--prefix", "c/", "--count", "3").splitlines()[-1].split()
        self.assertEqual(good[2:], ["set", "c/same", "1"])
        before = self.state()
        bad = self.run_all("MSET c/same 1 c/changed 2 c/new 2 other 2; DEL c/deleted")
        commands = "SET c/changed 1\nSET c/deleted 1\nDEL c/new\n"
        summary = f"3 keys under c/ to {good[0]}\n"
        self.assertEqual(self.roll_back(good[0], "--dry-run"), f"{commands}would restore {summary}")
        self.assertEqual(self.newest(), bad)
        self.assertEqual(self.roll_back(good[0], "--list"), f"{commands}restored {summary}")
        self.assertEqual(self.newest(), f"{int(bad.split('-')[0]) + 1}-2")
        self.assertEqual((self.state(), self.call("GET", "other")), (before, b"2"))
        self.assertIn("restored 0 keys", self.roll_back(good[0]))

    def test_a_rollback_prints_only_a_summary(self):
        version = self.run_all("MSET c/a 1 c/b 1 c/c 1")
        self.run_all("DEL c/a c/b; MSET c/c 2 c/d 1 c/e 1 c/f 1")
        command = self.command("rollback", "--prefix", "c/", version)
        done = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(done.stdout, f"restored 6 keys under c/ to {version}\n")
        self.assertIn("2 created, 1 changed, 3 deleted", done.stderr)

    def test_only_missing_keys_return(self):
        version = self.run_all("MSET c/a 1 c/again 1; HSET c/h f 1 g 2; SADD c/s a b; RPUSH c/l 1")
        before = self.state()
        flushed = self.run_all("FLUSHDB; MSET c/again 2 c/new 2; HSET c/l f 1")
        later = self.state()
        preview = self.roll_back(version, "--missing", "--dry-run")
        self.assertRegex(preview, r"^SET c/a 1 NX\nRESTORE c/h .*\nRESTORE c/s .*\nwould restore 3")
        self.assertEqual(self.newest(), flushed)
        summary = f"restored 3 missing keys under c/ to {version}\n"
        self.assertEqual(self.roll_back(version, "--missing"), summary)
        self.assertEqual(self.state(), before | later)
        self.assertIn("need --prefix", self.kvorum("rollback", "k", "1-0", "--missing", status=2))

    def test_random_changes_are_undone(self):
        chance = random.Random(SEED)
        templates = """SET K V; APPEND K V; INCR K; DEL K; HSET K V V; HSET K V V V V; HDEL K V;
            HINCRBY K V 1; SADD K V V; SREM K V; SPOP K; MSET K V K V; DELALL [c/1,c/3)"""
        words = {
            "K": lambda: chance.choice(["c/0", "c/1", "c/2", "c/3", b"c/\xff*"]),
            "V": lambda: chance.choice([1, 2, "", 'a "b"', b"\0\xff\n"]),
        }
        states = {}
        for _ in range(harness.sized(15, 300)):
            for _ in range(12):
                template = chance.choice(templates.split(";")).split()
                self.client.pipeline([[words[w]() if w in words else w for w in template]])
                states[self.newest()] = self.state()
            version = chance.choice(list(states))
            self.roll_back(version)
            self.assertEqual(self.state(), states[version], f"seed {SEED}")

    def test_thousands_of_keys_in_another_database(self):
        self.call("SELECT", 5)
        self.call("MSET", *(word for i in range(6000) for word in (f"c/{i}", i)))
        version, before = self.newest(), self.state()
        self.call("MSET", *(word for i in range(3000, 9000) for word in (f"c/{i}", "bad")))
        self.call("DELALL", "c/1*")
        self.roll_back(version, "--db", "5")
        self.assertEqual(self.state(), before)

    def test_values_that_do_not_fit_into_one_reply(self):
        self.call("CONFIG", "SET", "client-output-buffer-limit", "normal 16mb 0 0")
        self.addCleanup(self.call, "CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")
        version = self.run_all("SET c/a 1")
        for number in range(12):
            self.call("SET", f"c/{number}", "v" * (1 << 20))
        self.assertIn("restored 12 keys", self.roll_back(version))

    def test_deadlines(self):
        self.run_all("SET c/kept 1 EX 9999; SET c/none 1; SET c/brief 1 PX 50; HSET c/hash f 1")
        version = self.run_all("SET c/untouched 1 EX 9999")
        self.run_all("INCR c/kept; EXPIRE c/none 9999; EXPIRE c/hash 9999")
        self.run_all("HEXPIRE c/hash 9999 FIELDS 1 f")
        harness.wait_until(lambda: not self.call("EXISTS", "c/brief"), "the expiry", WAIT_SECONDS)
        self.roll_back(version)
        expected = {b"c/kept": (b"string", True, b"1"), b"c/none": (b"string", False, b"1")}
        expected |= {b"c/hash": (b"hash", False, [[b"f", b"1", -1]])}
        self.assertEqual(self.state(), {**expected, b"c/untouched": (b"string", True, b"1")})
        self.run_all("SET c/kept 2")
        self.assertIn("c/kept: it had a time to live", self.refused(version))

    def test_a_value_that_the_history_lacks_stops_everything(self):
        version = self.run_all("RPUSH c/list 1; RPUSH c/untouched 1; SET c/text 1")
        self.run_all("RPUSH c/list 2; SET c/text 2; ZADD c/new 1 m")
        self.assertIn("c/list: the history does not record", self.refused(version))
        self.roll_back(version, "--keep", "c/list")
        self.assertEqual(list(self.state()), [b"c/list", b"c/text", b"c/untouched"])
        self.assertEqual((self.call("LLEN", "c/list"), self.call("GET", "c/text")), (2, b"1"))

    def test_a_user_who_may_not_write_one_key_changes_none(self):
        self.call("ACL", "SETUSER", "few", "on", ">word", "~c/a", "%R~c/b", "+@all")
        (self.folder / "password").write_text("word")
        version = self.run_all("MSET c/a 1 c/b 1")
        self.run_all("MSET c/a 2 c/b 2")
        errors = self.refused(version, "--user", "few", "--password-file", "password")
        self.assertIn("SET c/b: NOPERM", errors)

    def through_relay(self, before_exec, version, *flags, status=0):
        with relay(self.server.port, before_exec) as port:
            self.nodes = [type("Relay", (), {"port": port})]
            return self.roll_back(version, *flags, status=status)

    def test_writes_just_before_the_transaction_are_undone_too(self):
        version = self.run_all("MSET c/a 1 c/b 1 c/c 1")
        before = self.state()
        self.run_all("SET c/a 2")
        writes = ["SET elsewhere 1", "DEL c/c", "SET c/b 2", "SET c/new 1"]
        self.through_relay(lambda: not self.run_all(writes.pop()), version)
        self.assertEqual((self.state(), writes), (before, []))

    def test_a_missing_key_that_is_written_during_the_rollback_stays(self):
        version = self.run_all("MSET c/a 1 c/b 1; HSET c/h f 1 g 1; SADD c/s a")
        self.run_all("FLUSHDB")
        writes = "SET c/a 2; HSET c/h f 2; SADD c/s b; INCR c/n"
        flags = ("--missing", "--list")
        output = self.through_relay(lambda: not self.run_all(writes), version, *flags)
        self.assertEqual(output, f"SET c/b 1 NX\nrestored 1 missing key under c/ to {version}\n")
        reads = [("MGET", "c/a", "c/b", "c/n"), ("HGETALL", "c/h"), ("SMEMBERS", "c/s")]
        self.assertEqual(self.client.pipeline(reads), [[b"2", b"1", b"1"], [b"f", b"2"], [b"b"]])

    def test_it_gives_up_on_keys_that_keep_changing(self):
        version = self.run_all("SET c/a 1")
        self.run_all("SET c/a 2")
        errors = self.through_relay(lambda: not self.run_all("INCR c/n"), version, status=1)
        self.assertIn("keep changing", errors)
        self.assertEqual(self.call("GET", "c/a"), b"2")

    def test_kept_keys_may_keep_changing_but_not_their_neighbours(self):
        version = self.run_all("SET c/a 1")
        self.run_all("SET c/a 2")
        writes = ["SET elsewhere 1", "SET c/z 1", "SET c/n\0 1", "SET c/m 1"]

        def write():
            self.run_all(f"INCR c/; INCR c/n; {writes.pop()}")

        self.through_relay(write, version, "--keep", "c/n", "--keep", "c/")
        self.assertEqual((list(self.state()), writes), ([b"c/", b"c/a", b"c/n"], []))
        self.assertEqual(self.call("MGET", "c/a", "c/n"), [b"1", b"4"])

    def test_a_lost_reply_is_reported(self):
        version = self.run_all("SET c/a 1")
        self.run_all("SET c/a 2")
        self.assertIn("restored or none", self.through_relay(lambda: True, version, status=1))

    def test_mistakes(self):
        self.assertIn("no change 999999999-0 yet", self.refused("999999999-0"))
        self.assertIn("--prefix", self.kvorum("rollback", "k", "1-0", "--dry-run", status=2))
        self.assertIn("no change under", self.kvorum("log", "--prefix", "unknown/", status=1))


class ShortHistory(RollbackCase):
    def keep_history(self, size):
        def applied():
            self.call("SET", "probe", 1)
            return bool(self.call("XLEN", "__watch__:probe")) == bool(size)

        self.call("CONFIG", "SET", HISTORY, size)
        harness.wait_until(applied, "the history's limit", WAIT_SECONDS, pause=0.05)

    def test_only_what_is_needed_must_be_there(self):
        gone = self.run_all("MSET c/old 1 c/untouched 1; HSET c/hash f 1")
        self.keep_history(0)
        self.keep_history(1 << 20)
        version = self.run_all("SET c/recent 1; HSET c/young f 1; SADD c/set a; HSET c/young g 1")
        before = self.state()
        self.run_all("MSET c/recent 2 c/new 2; HSET c/newhash f 1; HSET c/young f 2; SADD c/set b")
        for too_old in (gone, "0-0"):
            self.assertIn("no longer reaches back", self.refused(too_old))
        self.roll_back(version)
        self.assertEqual(self.state(), before)
        version = self.run_all("HSET c/hash g 1")
        before = self.state()
        self.run_all("MSET c/old 2 c/recent 2; HSET c/hash f 2")
        self.roll_back(version)
        self.assertEqual(self.state(), before)

    def forget_history(self):
        self.keep_history(0)
        self.keep_history(64 << 20)
        return self.newest()

    def test_random_changes_of_settled_keys_are_undone(self):
        chance = random.Random(SEED)
        lasting = """SET K V; APPEND K V; SETRANGE K 1 V; SETBIT K 9 1; INCR K; DEL K; GETDEL K;
            HSET K V V; HSET K V V V V; HSET K V V; HDEL K V V V; HINCRBY K V 1; MSET K V K V;
            RENAME K K; COPY K K REPLACE"""
        bad = f"""{lasting}; {lasting}; DELALL [c/1,c/3); FLUSHALL; EXPIRE K 999; PEXPIRE K 1;
            SET K V EX 999"""
        words = {
            "K": lambda: f"c/{chance.randrange(8)}",
            "V": lambda: chance.choice([1, 12, "", b'\0"a b"\xff\n', "long" * 700]),
        }

        def change(templates, count):
            chosen = chance.choices(templates.split(";"), k=count)
            self.client.pipeline(
                [[words[w]() if w in words else w for w in each.split()] for each in chosen]
            )

        for _ in range(harness.sized(15, 300)):
            change(lasting, 30)
            version, before = self.forget_history(), self.state()
            change(bad, 12)
            self.roll_back(version)
            self.assertEqual(self.state(), before, f"seed {SEED}")

    def test_large_settled_values_come_back(self):
        self.call("SET", "c/text", os.urandom(3 << 20))
        self.call("HSET", "c/hash", *range(10_000))
        version, before = self.forget_history(), self.state()
        self.call("DEL", "c/text", "c/hash")
        self.roll_back(version)
        self.assertEqual(self.state(), before)

    def test_one_change_of_one_key_is_undone_by_its_own_id(self):
        good = self.run_all("HSET c/hash f 1 g 1; SET c/ab 1; SET c/a 1")
        self.forget_history()
        bad = self.run_all("MSET c/a 2 c/ab 2")
        self.assertIn("--before", self.kvorum("rollback", "c/a", good, status=1))
        self.kvorum("rollback", "c/a", bad, "--before")
        self.assertEqual(self.call("MGET", "c/a", "c/ab"), [b"1", b"2"])
        self.kvorum("rollback", "c/hash", self.run_all("HSET c/hash f 2 h 2"), "--before")
        self.assertEqual(self.call("HGETALL", "c/hash"), [b"f", b"1", b"g", b"1"])

    def test_a_settled_value_that_was_not_recorded_stops_everything(self):
        self.run_all("SET c/brief 1 EX 9999; SADD c/set a; SET c/text 1")
        self.run_all("SET c/longer 1 EX 9999")
        self.forget_history()
        version = self.run_all("APPEND c/longer 1")
        self.run_all("MSET c/longer 2 c/brief 2 c/set 2 c/text 2")
        errors = self.refused(version)
        self.assertIn("c/brief: it had a time to live", errors)
        self.assertIn("c/longer: it had a time to live", errors)
        self.assertIn("c/set: the history no longer has its old value", errors)


if __name__ == "__main__":
    unittest.main()
