#!/usr/bin/env python3
"""kvorum backup --archive, restore --until and events, with one node."""

import datetime
import os
import re
import resource
import shutil
import signal
import subprocess
import unittest
import urllib.request

from tests.clients import harness
from tests.maintenance.archive_case import WAIT_SECONDS, ArchiveCase, call, last_id, status_of
from tests.maintenance.node_case import SMALL_LOG, flip

LIBRARY = "#!lua name=lib\nredis.register_function('answer', function() return 42 end)"


class OneNode(ArchiveCase):
    def start_node(self, *arguments):
        self.http = harness.free_port()
        arguments = (*SMALL_LOG, "--http-port", str(self.http), *arguments)
        self.node = self.enterContext(harness.running("kvorum", *arguments))

    def start(self, *flags):
        return self.archiver([self.node], *flags)

    def start_and_report(self):
        """The node only keeps its log once a report has named its cluster; several are sent."""
        running = self.start().wait_for("verified")
        began = self.head("time_ms")
        harness.wait_until(
            lambda: self.head("time_ms") > began + 1500,
            "the archiver has run for a while",
            pause=0.02,
        )
        return running

    def call(self, *command):
        return call(self.node, *command)

    def set(self, value):
        self.call("SET", "key", value)
        self.wait_archived(self.node)
        return last_id(self.node, "key")

    def write_mib(self, count):
        for _ in range(count * 2):
            self.call("SET", "large", os.urandom(1 << 19))

    def lag(self):
        return self.metric("lag_seconds")

    def metric(self, name):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self.http}/metrics") as reply:
            found = re.search(rf'archive_{name}{{archive="auto"}} (\d+)', reply.read().decode())
        return int(found[1]) if found else None

    def wal_mib(self):
        return int(status_of(self.node, "wal_bytes")) / (1 << 20)


class Moments(OneNode):
    def test_before_a_flushall_in_the_middle_of_an_entry(self):
        self.start_node("--watch.history.max-bytes", "0")
        self.start().wait_for("verified")
        self.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
        self.call("FUNCTION", "LOAD", LIBRARY)
        script = self.call("SCRIPT", "LOAD", "return 7")
        with self.node.client() as client:
            before = [("SET", "a", 1, "EX", 9999), ("SELECT", 3), ("SET", "b", "x\ny")]
            client.pipeline([*before, ("FLUSHALL",), ("SET", "c", 3)])
        self.wait_archived(self.node)
        (flush,) = self.events("--flushes")
        lines = self.kvorum("events", self.archive, "--match", "b").splitlines()
        self.assertRegex(lines[0], r"^\S+Z \d+-0 db3 set b x\\ny$")
        with self.restored("--before", flush["id"]) as node, node.client() as client:
            self.assertEqual(client.call("AUTH", "app", "secret"), "OK")
            self.assertEqual(client.call("FCALL", "answer", 0), 42)
            self.assertEqual(client.call("EVALSHA", script, 0), 7)
            self.assertGreater(client.call("TTL", "a"), 9000)
            client.call("SELECT", 3)
            self.assertEqual(client.call("KEYS", "*"), [b"b"])
            self.assertGreater(int(status_of(node, "revision")), self.head("revision"))
        with self.restored("--until", flush["id"]) as node, node.client() as client:
            sizes = client.pipeline([("DBSIZE",), ("SELECT", 3), ("DBSIZE",)])
            self.assertEqual(sizes, [0, "OK", 0])

    def test_in_an_entry_that_is_executed_in_parts(self):
        self.start_node()
        self.start().wait_for("verified")
        self.call("SADD", "set", *range(1000))
        heavy = """redis.call('SET', 'heavy', string.rep('x', 1500000))
            return redis.call('APPEND', 'key', redis.call('SPOP', 'set') .. ' ')"""
        with self.node.client() as client:
            lengths = client.pipeline([("EVAL", heavy, 0)] * 8)
        whole = self.call("GET", "key")
        self.call("FLUSHALL")
        self.wait_archived(self.node)
        for done in (3, 4, 8):
            value = self.restored_value("key", "--before", done + 2)
            self.assertEqual(value, whole[: lengths[done - 1]])

    def test_times_of_an_idle_cluster(self):
        self.start_node()
        self.start().wait_for("verified")
        self.set("old")
        written = self.head("time_ms")
        harness.wait_until(
            lambda: self.head("time_ms") > written + 1000, "the archive's time goes on", pause=0.02
        )
        idle = datetime.datetime.fromtimestamp(self.head("time_ms") / 1000, datetime.timezone.utc)
        self.assertEqual(self.restored_value("key", "--until", idle.isoformat()), b"old")
        self.set("new")
        east = idle.astimezone(datetime.timezone(datetime.timedelta(hours=5, minutes=30)))
        local = east.strftime("%Y-%m-%d %H:%M:%S.%f")
        zone = {"TZ": "IST-5:30"}
        self.assertEqual(self.restored_value("key", "--until", local, environment=zone), b"old")
        self.assertEqual(self.restored_value("key", "--until=now"), b"new")
        self.assertIn("The last moment", self.refusal("--until", "2999-01-01T00:00Z"))
        self.assertIn("--until 2-0", self.refusal("--until", "999"))
        early = self.refusal("--until", "2020-06-30 14:03:20.5 -0130")
        self.assertIn("does not reach back to 2020-06-30T15:33:20.500Z", early)

    def test_wrong_moments(self):
        berlin = {"TZ": "CET-1CEST,M3.5.0,M10.5.0/3"}
        for text, answer in (
            ("yesterday", "neither"),
            ("", "neither"),
            ("14:03+", "neither"),
            ("2025-02-30 10:00", "does not exist"),
            ("2025-03-30 02:30", "does not exist"),
            ("2025-10-26 02:30", "twice"),
        ):
            self.assertIn(answer, self.refusal("--until", text, status=2, environment=berlin))
        self.assertIn("either", self.refusal("--until", "1", "--before", "2", status=2))
        self.assertIn("is none", self.refusal("--until", "1"))

    def test_an_unknown_zone_is_not_taken_for_utc(self):
        self.start_node()
        self.start().wait_for("verified").stop()
        moment = "2020-06-30 14:03"
        for zone in ("Europe/Munich", ":Nowhere", "Europe", "CEST", "+02:00", "GMT+0200", "UTC "):
            refusal = self.refusal("--before", moment, status=2, environment={"TZ": zone})
            self.assertIn(f"'{zone.lstrip(':')}' in TZ is unknown", refusal)
        no_tzdata = {"TZ": "Europe/Berlin", "TZDIR": str(self.folder)}
        live = ("--nodes", f"127.0.0.1:{self.node.port}")
        for status, *words in (
            (2, "events", self.archive, "--from", "14:03"),
            (2, "events", self.archive, "--until", moment),
            (1, "rollback", "--prefix", "k", moment, "--archive", self.archive, *live),
        ):
            self.assertIn("tzdata", self.kvorum(*words, status=status, environment=no_tzdata))
        self.assertIn("T12:03", self.refusal("--until", moment + "+02", environment=no_tzdata))
        for zone, utc in (("", "T14"), ("UTC", "T14"), ("Etc/UTC", "T14"), ("<+03>-3", "T11")):
            refusal = self.refusal("--until", moment, environment=no_tzdata | {"TZ": zone})
            self.assertIn(f"2020-06-30{utc}:03", refusal)
        if os.path.exists(berlin := "/usr/share/zoneinfo/Europe/Berlin"):
            for zone in ("Europe/Berlin", f":{berlin}"):
                self.assertIn("30T12:03", self.refusal("--until", moment, environment={"TZ": zone}))

    def test_large_entries_and_a_rise_of_the_feature_level(self):
        self.start_node("--raft.hold-feature-level", "true")
        self.start().wait_for("verified")
        level = status_of(self.node, "feature_level")
        self.call("SET", "key", "early")
        self.call("CONFIG", "SET", "raft.hold_feature_level", "no")
        harness.wait_until(
            lambda: status_of(self.node, "feature_level") != level, "the level rises", pause=0.02
        )
        value = os.urandom(9 << 20)
        with self.node.client() as client:
            client.pipeline([("SET", "key", value), ("SET", "key", "late")])
        self.wait_archived(self.node)
        self.assertEqual(self.restored_value("key", "--until", "1"), b"early")
        self.assertTrue(self.restored_value("key", "--before", "3") == value)


class Damage(OneNode):
    def setUp(self):
        super().setUp()
        self.start_node()
        self.running = self.start().wait_for("verified")
        self.ids = [self.set(f"value {number}") for number in range(3)]
        self.running.stop()
        (self.strand,) = self.strands()
        self.log = max(self.strand.glob("*.log"))

    def test_is_refused_with_the_last_moment(self):
        intact = self.log.read_bytes()
        flip(self.log, intact.index(b"value 2"))
        self.assertIn("DAMAGED", self.kvorum("check", self.archive, status=1))
        self.assertIn(f"--until {self.ids[1]}", self.refusal("--until", self.ids[2]))
        self.assertEqual(self.restored_value("key", "--until", self.ids[1]), b"value 1")
        last = re.search(r"is damaged at offset.*--until (\S+)", self.refusal())[1]
        self.assertEqual(self.restored_value("key", "--until", last), b"value 0")
        self.log.write_bytes(intact[:-1])
        self.assertIn("damaged", self.refusal())
        self.log.unlink()
        self.assertIn("missing", self.refusal())
        self.log.write_bytes(intact)
        flip(self.strand / "head", 20)
        self.assertIn("head is damaged", self.refusal())
        self.assertEqual(self.restored_value("key", "--until", self.ids[2]), b"value 2")
        self.start().wait_for("verified")
        self.assertEqual(len(self.strands()), 2)
        flip(min(self.strands()[1].glob("base-*")) / "manifest", 20)
        self.assertIn("no usable base backup", self.refusal())

    def test_remains_of_a_crash_are_none_and_a_bad_base_is_skipped(self):
        with open(self.log, "ab") as file:
            file.write(b"torn" * 1000)
        (self.strand / f"{99999:020}.log").write_bytes(b"torn")
        (self.strand / ".kvorum-unfinished/store").mkdir(parents=True)
        self.assertIn("is intact", self.kvorum("check", self.archive))
        running = self.start("--every", "1s").wait_for("verified")
        self.set("later")
        running.stop()
        self.assertEqual(self.strands(), [self.strand])
        self.assertIn("is intact", self.kvorum("check", self.archive))
        flip(max(self.strand.glob("base-*")) / "store/keys.wt", 100)
        with self.restored() as node:
            self.assertIn("The base backup before it", node.report)
            self.assertEqual(call(node, "GET", "key"), b"later")


class Archiving(OneNode):
    def test_the_node_keeps_the_log_within_its_limit(self):
        self.start_node("--storage.archive-log-bytes", "8MiB")
        running = self.start_and_report()
        self.set("first")
        running.kill()
        self.write_mib(4)
        self.call("RAFT", "SNAPSHOT")
        running = self.start()
        second = self.set("second")
        self.assertEqual(len(self.strands()), 1)
        harness.wait_until(lambda: self.wal_mib() < 2, "the archived log is dropped", pause=0.02)
        running.kill()
        self.write_mib(9)
        self.call("SET", "key", "lost")
        lost = last_id(self.node, "key")
        self.call("SET", "key", "after the gap")
        self.call("RAFT", "SNAPSHOT")
        harness.wait_until(
            lambda: self.wal_mib() < 2, "the log is dropped at its limit", pause=0.02
        )
        self.start().wait_for("has a gap").wait_for("archive_log_bytes").wait_for("verified")
        self.assertIn(f"--until {second}", self.refusal("--until", lost))
        self.assertEqual(self.restored_value("key"), b"after the gap")
        printed = self.kvorum("events", self.archive, "--from", second, status=1)
        self.assertRegex(printed, "set key second\n.*a gap or a new cluster follows")

    def test_restarts_of_the_node_leave_no_gap(self):
        self.start_node()
        self.start_and_report()
        for end in (self.node.kill, self.node.stop):
            self.write_mib(3)
            end()
            self.node.start()
        self.set("last")
        self.assertEqual((len(self.strands()), self.head("revision")), (1, 13))

    def test_a_low_disk_drops_the_kept_log(self):
        self.start_node()
        self.start_and_report().kill()
        self.write_mib(3)
        self.call("RAFT", "SNAPSHOT")
        self.call("SET", "key", "passes the log writer")
        self.assertGreater(self.wal_mib(), 3)
        free = shutil.disk_usage(self.node.folder).free
        self.call("CONFIG", "SET", "storage.min_free_bytes", min(2 * free, 1 << 40))
        harness.wait_until(lambda: self.wal_mib() < 2, "the log is dropped", pause=0.02)

    def test_retention_keeps_the_log_of_the_kept_bases(self):
        self.start_node()
        running = self.start("--every", "500ms", "--keep", "2").wait_for("verified")
        first = self.set("first")
        index = int(status_of(self.node, "commit_index"))
        (strand,) = self.strands()

        def trimmed():
            self.set("more")
            oldest = int(min(strand.glob("*.log"), default=strand / "0.log").stem)
            return running.output().count("removed") >= 4 and oldest > index + 1

        def frozen_with_two():
            """There is a third base while the newest is verified."""
            running.process.send_signal(signal.SIGSTOP)
            os.waitpid(running.process.pid, os.WUNTRACED)
            if len(list(strand.glob("base-*"))) == 2:
                return True
            running.process.send_signal(signal.SIGCONT)
            return False

        harness.wait_until(trimmed, "old bases and their log are removed", pause=0.02)
        harness.wait_until(frozen_with_two, "only the kept bases are left", pause=0.02)
        running.kill()
        self.assertEqual(self.strands(), [strand])
        bases = sorted(strand.glob("base-*"))
        self.assertEqual(len(bases), 2)
        self.assertIn("does not reach back", self.refusal("--until", first))
        self.assertGreater(int(min(strand.glob("*.log")).stem), 3)
        shutil.rmtree(bases[1])
        self.assertEqual(self.restored_value("key"), b"more")
        for path in (self.archive, strand):
            self.assertEqual(path.stat().st_mode & 0o077, 0)

    def test_a_new_cluster_gets_a_strand_of_its_own(self):
        self.start_node()
        running = self.start("--keep", "1").wait_for("verified")
        old = self.set("old")
        self.node.kill()
        shutil.rmtree(self.node.folder / "data")
        self.node.start()
        running.wait_for("verified", 2)
        self.assertEqual(self.set("new"), old)
        self.assertEqual(self.restored_value("key"), b"new")
        self.assertIn("several clusters", self.refusal("--until", old))
        self.assertEqual(self.restored_value("key", source=self.strands()[0]), b"old")

    def test_ids_on_both_sides_of_a_forced_cluster(self):
        self.start_node()
        running = self.start().wait_for("verified")
        old = self.set("old")
        self.node.kill()
        ahead = 2**51
        data = ("--data-dir", self.node.folder / "data")
        self.kvorum("force-new-cluster", *data, "--yes", "--revision-above", ahead)
        self.node.start()
        running.wait_for("verified", 2)
        new = self.set("new")
        self.assertIn("For earlier ones, use --from", self.kvorum("events", self.archive))
        earlier = self.kvorum("events", self.archive, "--from", "2020-01-01T00:00:00Z", status=1)
        self.assertRegex(earlier, "(?s)the archive begins at .*set key old")
        self.assertIn("--revision-above", self.refusal("--until", old))
        self.assertEqual(self.restored_value("key", "--until", new, "--revision-above", 1), b"new")
        with self.restored("--until", old, "--revision-above", 1) as node:
            self.assertEqual(call(node, "GET", "key"), b"old")
            self.assertGreater(int(status_of(node, "revision")), int(new.split("-")[0]))

    def test_a_removed_strand_gets_a_new_base_backup(self):
        self.start_node()
        running = self.start().wait_for("verified")
        self.strands()[0].rename(self.folder / "removed")
        self.call("SET", "key", "first")
        running.wait_for("verified", 2)
        self.set("second")
        self.assertEqual(self.restored_value("key"), b"second")

    def test_a_node_that_was_put_back_begins_a_strand_and_displaces_nothing(self):
        self.start_node()
        running = self.start("--keep", "2").wait_for("verified")
        data, copy = self.node.folder / "data", self.folder / "copy"
        self.node.stop()
        shutil.copytree(data, copy)
        for value in ("a", "b", "c"):
            shutil.rmtree(data)
            shutil.copytree(copy, data)
            self.node.start()
            for _ in range(5 * (ord(value) - ord("a") + 1)):
                self.call("SET", "key", value)
            if value != "a":
                running = self.start("--keep", "2").wait_for("has a gap").wait_for("verified")
                self.assertIn("put back from an old copy", running.output())
                self.assertNotIn("archive_log_bytes", running.output())
            last = self.set(value)
            running.stop()
            self.node.stop()
        self.assertEqual(len(self.strands()), 3)
        self.assertEqual(self.restored_value("key", "--until", last), b"c")
        self.assertEqual(self.restored_value("key", source=self.strands()[0]), b"a")

    def test_a_second_archiver_waits(self):
        self.start_node()
        first = self.start().wait_for("verified")
        self.start().wait_for("another archiver")
        self.set("one")
        first.kill()
        self.set("two")
        self.assertEqual([event["value"] for event in self.events()], ["one", "two"])

    def test_a_full_or_missing_folder_shows_as_lag(self):
        self.start_node()
        self.assertIsNone(self.lag())
        running = self.start().wait_for("verified")
        # Writes beyond this size fail, as on a full disk.
        limits = resource.prlimit(running.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(running.process.pid, resource.RLIMIT_FSIZE, (1 << 16, limits[1]))
        self.write_mib(1)
        running.wait_for("can't be written")
        harness.wait_until(lambda: self.lag() >= 3, "the lag grows", pause=0.02)
        resource.prlimit(running.process.pid, resource.RLIMIT_FSIZE, limits)
        self.set("with room")
        harness.wait_until(lambda: self.lag() < 3, "the lag shrinks", pause=0.02)
        self.archive.rename(self.folder / "elsewhere")
        running.wait_for("can't lock")
        self.call("SET", "key", "without a folder")
        (self.folder / "elsewhere").rename(self.archive)
        self.wait_archived(self.node)
        running.stop()
        values = [event["value"] for event in self.events("--match", "key")]
        self.assertEqual(values, ["with room", "without a folder"])
        self.call("RAFT", "ARCHIVE", "FORGET", "auto")
        harness.wait_until(lambda: self.lag() is None, "the archive is forgotten", pause=0.02)

    def test_only_an_administrator_who_may_read_all_keys(self):
        self.start_node()
        users = {"some": ["~a*", "+@all"], "plain": ["~*", "+@all", "-@admin"]}
        users["split"] = ["~a*", "+@all", "(~* +get)"]
        users["archiver"] = ["%R~*", "+raft|archive"]
        for name, rules in users.items():
            self.call("ACL", "SETUSER", name, "on", ">secret", *rules)
            running = self.archiver(
                [self.node], "--user", name, environment={"KVORUM_PASSWORD": "secret"}
            )
            running.wait_for("verified" if name == "archiver" else "NOPERM")
            if name != "archiver":
                self.assertEqual(running.process.wait(WAIT_SECONDS), 1)

    def test_wrong_requests_and_a_reader_that_leaves(self):
        self.start_node()
        cluster = status_of(self.node, "cluster")
        most = 2**64 - 1
        for words in (
            ("NOTHING", "x"),
            ("LOG", cluster, 1),
            ("LOG", cluster, 1, -1, 0),
            ("LOG", "other", 1, 1, 0),
            ("BASE", cluster, most),
            ("FILE", 1, 0, 0),
            ("REPORT", 'a"b', cluster, 0, 0),
            ("FORGET", "unknown"),
        ):
            self.assertRaises(harness.ReplyError, self.call, "RAFT", "ARCHIVE", *words)
        for numbers in ((most, most, most), (0, 0, most), (most, 1, 0)):
            self.assertEqual(self.call("RAFT", "ARCHIVE", "LOG", cluster, *numbers)[-1], b"")
        self.start().wait_for("verified")
        self.set("x" * 200_000)
        command = [harness.binary(), "events", self.archive]
        scratch = self.folder / "scratch"
        scratch.mkdir()
        environment = os.environ | {"TMPDIR": str(scratch)}
        with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as printing:
            printing.stdout.close()
        self.assertEqual((printing.returncode, list(scratch.iterdir())), (0, []))


if __name__ == "__main__":
    unittest.main()
