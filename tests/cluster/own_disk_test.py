#!/usr/bin/env python3
"""One node with default options on a small disk. Its limits follow the disk's size, other files
leave the room that writes need, and a write within the budget finds memory. Runs in a mount
namespace of its own."""

import concurrent.futures
import itertools
import os
import shutil
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.disk_full_test import SmallDisk, run_with_own_mounts
from tests.cluster.space_test import (
    COPIES,
    MIB,
    NOISE,
    SECONDS,
    lacks_space,
    make_hash,
    pipeline,
    take_all_but,
    wait_writable,
)


class DiskServer(harness.Server):
    """Only its data are on the disk, so a full disk does not cut its output."""

    def __init__(self, disk, options, prefix):
        super().__init__("kvorum", options)
        self.name, self.disk, self.prefix = disk.name, disk, prefix

    def command(self):
        command = [*self.prefix, *super().command(), "--storage.cache-bytes", "0"]
        command[command.index("--data-dir") + 1] = str(self.disk / "data")
        return command

    def call(self, *command):
        """Returns an error instead of raising it."""
        return pipeline(self, [command])[0]


class OwnDisk(unittest.TestCase):
    def disk(self, mib):
        return self.enterContext(SmallDisk(mib * MIB))

    def server(self, disk, *options, prefix=()):
        server = DiskServer(disk, [str(option) for option in options], prefix)
        self.addCleanup(server.close)
        return server

    def write(self, server, keys):
        for key in keys:
            write = ("SET", key, NOISE[key : key + 100_000])
            harness.wait_until(lambda write=write: server.call(*write) == "OK", "a write")

    def fill(self, server):
        """Returns how many values of 100 KB were written until the first refusal."""
        for key in itertools.count():
            reply = server.call("SET", key, NOISE[key : key + 100_000])
            if reply != "OK":
                self.assertTrue(lacks_space(reply), reply)
                return key


class SmallVolumes(OwnDisk):
    def test_it_fills_up_refuses_and_works_again(self):
        for mib in (48, 64):
            server = self.server(self.disk(mib)).start()
            count = self.fill(server)
            self.assertGreater(count * 100_000, mib * MIB // 4)
            self.assertEqual(server.call("GET", count - 1), NOISE[count - 1 :][:100_000])
            self.assertEqual(server.call("FLUSHALL"), "OK")
            self.write(server, range(count // 2))

    def test_only_the_defaults_follow_the_disk(self):
        names = ("storage.min_free_bytes", "watch.history.max_bytes")
        given = ("--storage.min-free-bytes", "64MiB", "--watch.history.max-bytes", "128MiB")
        for options, mibs in (((), [32, 16]), (given, [64, 128])):
            server = self.server(self.disk(128), *options).start()
            values = [int(server.call("CONFIG", "GET", name)[1]) for name in names]
            self.assertEqual(values, [mib * MIB for mib in mibs])

    def test_a_disk_that_is_too_small_is_refused_with_the_size_that_is_needed(self):
        for mib, options, needed in ((40, (), 48), (64, ("--storage.min-free-bytes", "64MiB"), 88)):
            disk = self.disk(mib)
            for check in ([], ["--check-config"]):
                command = [*self.server(disk, *options).command(), *check]
                done = subprocess.run(command, capture_output=True, text=True, timeout=SECONDS)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"a node needs {needed} MiB", done.stderr)
            self.assertEqual(os.listdir(disk), [])


class OtherFiles(OwnDisk):
    def test_they_are_refused_while_writes_work(self):
        disk = self.disk(96)
        server = self.server(disk).start()
        self.write(server, range(40))

        def back_up(folder):
            for number in range(100):
                if (reply := server.call("RAFT", "BACKUP", f"{folder}{number}")) != "OK":
                    self.assertIn("no room", str(reply))
                    self.assertFalse((disk / "data-backups" / f"{folder}{number}/store").exists())
                    return number
            self.fail("no backup was refused")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.assertGreater(sum(pool.map(back_up, ["named", disk / "elsewhere"])), 3)
        self.write(server, range(40, 80))
        self.assertEqual(server.call("RAFT", "BACKUP", str(self.disk(96) / "backup")), "OK")
        self.assertIn("no room", str(pipeline(server, [("REPLCONF", "rdb-only", 1), ("SYNC",)])))

        self.assertEqual(server.stop(), 0)
        server = self.server(disk, "--dir", disk, "--save", "").start()
        self.assertIsInstance(server.call("SAVE"), harness.ReplyError)
        harness.wait_until(lambda: "no room" in server.log(), "the reason")
        self.assertEqual(list(disk.glob("*.rdb")), [])
        self.assertEqual(server.call("SET", "key", "value"), "OK")

    def test_the_audit_log_takes_little_of_the_room_for_writes_and_then_waits(self):
        disk = self.disk(64)
        server = self.server(disk, "--audit.file", disk / "audit", "--audit.prefixes", "a").start()
        take_all_but(22 * MIB, disk / "other")
        self.assertEqual(server.call("SET", "a-first", 1), "OK")
        harness.wait_until(lambda: "a-first" in (disk / "audit").read_text(), "the first line")
        name = "a" * 1000

        def complains():
            pipeline(server, [("SET", name, 1)] * 50)
            return "audit.file: the node's disk" in server.log()

        harness.wait_until(complains, "a complaint")
        self.assertLess((disk / "audit").stat().st_size, 8 * MIB)
        harness.wait_until(lambda: server.call("SET", "a-last", 1) == "OK", "writes work")
        self.assertNotIn("a-last", (disk / "audit").read_text())
        os.remove(disk / "other")
        harness.wait_until(lambda: "a-last" in (disk / "audit").read_text(), "the last line")

    def test_backups_that_have_filled_the_disk_are_named(self):
        disk = self.disk(64)
        server = self.server(disk).start()
        self.write(server, range(10))
        self.assertEqual(server.call("RAFT", "BACKUP", "old"), "OK")
        server.kill()
        os.remove(disk / "data/reserve")
        take_all_but(MIB, disk / "data-backups/old/store/keys.wt")
        server.start()
        self.assertRegex(str(server.call("SET", "key", "value")), "^NOSPACE backups")
        self.assertEqual(server.call("GET", 1), NOISE[1:100_001])
        self.assertEqual(server.call("DEL", 1), 1)
        shutil.rmtree(disk / "data-backups/old")
        wait_writable(server)


class FullDisks(OwnDisk):
    def test_removing_long_members_takes_no_room_for_their_names(self):
        disk = self.disk(400)
        server = self.server(disk, "--storage.cache-bytes", "128MiB").start()
        self.assertEqual(server.call("SET", "other", 1), "OK")
        # Longer ones may keep the file from shrinking (docs/operations/recovery.md).
        for at in range(0, 200_000, 1000):
            add = ("SADD", "set", *(NOISE[i : i + 1000] for i in range(at, at + 1000)))
            harness.wait_until(lambda add=add: pipeline(server, [add]) == [1000], "room")
        self.assertEqual(server.call("SAVE"), "OK")
        take_all_but(40 * MIB, disk / "other")
        self.assertEqual(server.call("DEL", "set"), 1)
        harness.wait_until(lambda: shutil.disk_usage(disk).free > 150 * MIB, "the room returns")
        wait_writable(server)

    def test_flushall_repairs_a_folder_whose_own_data_have_taken_the_last_byte(self):
        disk = self.disk(128)
        server = self.server(disk).start()
        names = [NOISE[at : at + 4000] for at in range(1500)]
        self.assertEqual(set(pipeline(server, [("SET", name, 1) for name in names])), {"OK"})
        self.assertEqual(server.call("SAVE"), "OK")
        for name in names[::30]:
            self.assertEqual(server.call("EXPIRE", name, 3600), 1)
        server.kill()
        os.truncate(disk / "data/reserve", MIB)
        take_all_but(0, disk / "other")
        self.assertEqual(server.start().call("DBSIZE"), 1500)
        self.assertEqual(server.call("DEL", *names[:5]), 5)
        self.assertIn("no checkpoint", str(server.call("SAVE")))
        self.assertEqual(server.call("FLUSHALL"), "OK")
        harness.wait_until(lambda: shutil.disk_usage(disk).free > 10 * MIB, "room", SECONDS)
        server.kill()
        self.assertEqual(server.start().call("DBSIZE"), 0)


class LittleMemory(OwnDisk):
    def capped(self, disk):
        """It has 256 MiB of memory, and a full $TMPDIR."""
        temporary = self.disk(1)
        take_all_but(0, temporary / "other")
        prefix = ["env", f"TMPDIR={temporary}", "prlimit", f"--data={256 * MIB}", "--core=0"]
        return self.server(disk, "--server.request-timeout-ms", SECONDS * 1000, prefix=prefix)

    def test_a_write_as_large_as_the_budget_finds_memory(self):
        tiny = ("SADD", "source", *(f"m{number}" for number in range(20_000)))
        large = make_hash("source", 20, 50_000)
        for source, copies in ((large, 150), (tiny, harness.sized(20, 150))):
            server = self.capped(self.disk(400)).start()
            self.assertGreater(server.call(*source), 0)
            self.assertEqual(server.call("EVAL", COPIES, 0, "source", "copy", copies), 1)
            self.assertEqual(server.call("SAVE"), "OK")
            self.assertEqual(server.call("DBSIZE"), copies + 1)
            self.assertEqual(server.call("FLUSHALL"), "OK")
            wait_writable(server)
            server.close()

    def test_a_replay_needs_room_only_for_its_new_values_and_says_what_it_lacks(self):
        disk, count, value = self.disk(1200), 5000, NOISE[:60_000]
        overwrite = "for i = 1, ARGV[1] do redis.call('SET', i, ARGV[2], 'EX', 3600) end return 1"
        server = self.server(disk, "--watch.history.max-bytes", 0).start()
        self.assertEqual(server.call("EVAL", overwrite, 0, count, bytes(len(value))), 1)
        self.assertEqual(server.stop(), 0)
        shutil.copytree(disk / "data/store", disk / "store")
        server.start()
        harness.wait_until(lambda: server.call("EVAL", overwrite, 0, count, value) == 1, "room")
        server.kill()
        # As if it had ended before any checkpoint of that write.
        shutil.rmtree(disk / "data/store")
        shutil.rmtree(disk / "data/redo", ignore_errors=True)
        os.rename(disk / "store", disk / "data/store")

        server = self.capped(disk)
        take_all_but(50 * MIB, disk / "other")
        server.launch()
        self.assertEqual(server.process.wait(SECONDS), 1)
        self.assertRegex(server.log(), r"out of memory.* Add \d+ MiB")
        os.remove(disk / "other")
        take_all_but(250 * MIB, disk / "other")
        self.assertEqual(server.start().call("GET", count), value)
        self.assertEqual(server.call("FLUSHALL"), "OK")
        wait_writable(server)


if __name__ == "__main__":
    run_with_own_mounts()
