#!/usr/bin/python3
"""In place of Redis, a node keeps Redis' files current, and does not start beside foreign ones."""

import os
import random
import shutil
import signal
import subprocess
import time
import unittest

from tests.clients import harness
from tests.clients.same_folder import Server

AOF = ("--appendonly", "yes")
NO_SAVE = ("--save", "")
LIBRARY = "#!lua name=a\nredis.register_function('one', function() return 1 end)"
FOREIGN = "neither loaded nor written"


def persistence(server):
    lines = server.call("INFO", "persistence").decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def wait_for_field(server, name, value):
    harness.wait_until(lambda: persistence(server)[name] == value, f"{name} is {value}")


def switched(*options):
    """A node that has taken over a Redis in which `balance` is old, and has made it new."""
    server = Server(*options)
    server.start().call("SET", "balance", "old")
    server.call("SAVE")
    server.end_redis().start().call("SET", "balance", "new")
    return server


def in_copy(server, name, *command):
    """What a Redis replies that starts with a copy of this file or folder alone."""
    with Server(*(AOF if name == "appendonlydir" else ()), *NO_SAVE) as redis:
        copy = shutil.copytree if (server.dir / name).is_dir() else shutil.copy
        copy(server.dir / name, redis.dir / name)
        return redis.start().call(*(command or ("GET", "balance")))


def shut_down(server, *words):
    with server.client() as client:
        client.send("SHUTDOWN", *words)
        assert client.socket.recv(1) == b""


def refusal(server, *flags):
    done = subprocess.run([*server.command(), *flags], capture_output=True, text=True, timeout=60)
    assert done.returncode == 1, done
    return done.stderr


class Dump(unittest.TestCase):
    def test_the_usual_job_copies_the_current_data(self):
        with switched(*NO_SAVE) as server:
            (server.dir / "dump.rdb").chmod(0o640)
            self.assertEqual(persistence(server)["rdb_changes_since_last_save"], "1")
            before = server.call("LASTSAVE")
            harness.wait_until(lambda: time.time() >= before + 1, "the next second begins")
            server.call("RAFT", "SNAPSHOT")
            self.assertEqual(server.call("LASTSAVE"), before)
            self.assertEqual(server.call("BGSAVE"), "Background saving started")
            harness.wait_until(lambda: server.call("LASTSAVE") > before, "it has saved")
            self.assertEqual(in_copy(server, "dump.rdb"), b"new")
            self.assertEqual((server.dir / "dump.rdb").stat().st_mode & 0o777, 0o640)
            server.call("SET", "balance", "newer")
            self.assertEqual(server.call("SAVE"), "OK")
            self.assertEqual(in_copy(server, "dump.rdb"), b"newer")
            self.assertEqual(persistence(server)["rdb_changes_since_last_save"], "0")
            self.assertEqual(sorted(os.listdir(server.dir)), ["data", "dump.rdb"])

    def test_save_points_count_keys_and_functions(self):
        with switched("--save", 1, 3) as server:
            server.call("MSET", "a", 1, "b", 2)
            wait_for_field(server, "rdb_saves", "1")
            self.assertEqual(in_copy(server, "dump.rdb"), b"new")
            server.call("CONFIG", "SET", "save", "1 1")
            server.call("FUNCTION", "LOAD", LIBRARY)
            wait_for_field(server, "rdb_saves", "2")
            self.assertEqual(in_copy(server, "dump.rdb", "FCALL", "one", 0), 1)

    def test_a_start_after_a_crash_replaces_the_outdated_dump(self):
        with switched() as server:
            wait_for_field(server.restart(), "rdb_saves", "1")
            self.assertEqual(in_copy(server, "dump.rdb"), b"new")
            server.call("FUNCTION", "LOAD", LIBRARY)
            wait_for_field(server.restart(), "rdb_saves", "1")
            self.assertEqual(in_copy(server, "dump.rdb", "FCALL", "one", 0), 1)

    def test_a_shutdown_replaces_a_dump_that_a_job_has_taken_away(self):
        with switched() as server:
            server.call("SAVE")
            (server.dir / "dump.rdb").unlink()
            self.assertEqual(server.stop(), 0)
            self.assertEqual(in_copy(server, "dump.rdb"), b"new")

    def test_a_shutdown_saves_when_redis_does(self):
        def by_signal(number):
            return lambda server: (server.process.send_signal(number), server.process.wait(60))

        for options, end, expected in (
            ((), shut_down, b"new"),
            ((), by_signal(signal.SIGTERM), b"new"),
            ((), lambda server: shut_down(server, "NOSAVE"), b"old"),
            (NO_SAVE, shut_down, b"old"),
            (NO_SAVE, lambda server: shut_down(server, "SAVE"), b"new"),
            ((*NO_SAVE, "--shutdown-on-sigint", "save"), by_signal(signal.SIGINT), b"new"),
        ):
            with self.subTest(options), switched(*options) as server:
                end(server)
                self.assertEqual(in_copy(server, "dump.rdb"), expected)
                self.assertEqual(server.process.wait(60), 0)
                self.assertEqual(server.start().call("GET", "balance"), b"new")

    def test_a_failure_shows_as_in_redis_and_writes_go_on(self):
        with switched() as server:
            (server.dir / "dump.rdb").unlink()
            (server.dir / "dump.rdb/in the way").mkdir(parents=True)
            before = server.call("LASTSAVE")
            server.call("BGSAVE")
            wait_for_field(server, "rdb_last_bgsave_status", "err")
            self.assertRaisesRegex(harness.ReplyError, "was not saved", server.call, "SAVE")
            self.assertRaisesRegex(harness.ReplyError, "Errors trying", server.call, "SHUTDOWN")
            self.assertEqual(server.call("LASTSAVE"), before)
            self.assertEqual(server.call("SET", "balance", "newer"), "OK")
            self.assertEqual(server.stop(), 1)
            self.assertEqual(sorted(os.listdir(server.dir)), ["data", "dump.rdb"])
            (server.dir / "dump.rdb/in the way").rmdir()
            (server.dir / "dump.rdb").rmdir()
            self.assertEqual(server.start().call("SAVE"), "OK")
            self.assertEqual(in_copy(server, "dump.rdb"), b"newer")

    def test_a_kill_during_a_dump_leaves_a_whole_one_and_a_node_that_starts(self):
        chance = random.Random(1)
        with switched() as server:
            for turn in range(harness.sized(6, 100)):
                with server.client() as client:
                    client.pipeline([("SET", "balance", turn), ("BGREWRITEAOF",), ("BGSAVE",)])
                time.sleep(chance.random() * 0.05)
                server.kill()
                check = ["redis-check-rdb", server.dir / "dump.rdb"]
                subprocess.run(check, check=True, capture_output=True)
                self.assertEqual(server.start().call("GET", "balance"), b"%d" % turn)

    def test_a_member_saves_every_acknowledged_write_or_fails(self):
        port = harness.free_port()
        options = (*NO_SAVE, "--server.request-timeout-ms", 1000)
        join = (*options, "--join", f"127.0.0.1:{port}", "--peer-port")
        with (
            Server(*options, "--peer-port", port, kind="kvorum") as first,
            Server(*join, harness.free_port(), kind="kvorum") as second,
        ):
            first.start()
            second.start()
            harness.wait_until(lambda: len(first.call("RAFT", "MEMBERS")) == 2, "it joins")
            first.call("SET", "balance", "new")
            with second.client() as client:
                harness.wait_until(lambda: client.pipeline([("SAVE",)]) == ["OK"], "it saves")
            self.assertEqual(in_copy(second, "dump.rdb"), b"new")
            first.kill()
            with second.client() as client:
                for reply in client.pipeline([("SAVE",), ("BGSAVE",), ("BGREWRITEAOF",)]):
                    self.assertRegex(str(reply), "^CLUSTERDOWN")
            for field in ("rdb_last_bgsave_status", "aof_last_bgrewrite_status"):
                self.assertEqual(persistence(second)[field], "err")


class AppendOnlyFile(unittest.TestCase):
    def test_it_exists_only_while_it_is_current(self):
        with switched(*AOF, *NO_SAVE) as server:
            self.assertFalse((server.dir / "appendonlydir").exists())
            self.assertTrue((server.dir / "appendonlydir.before-kvorum").is_dir())
            server.call("BGREWRITEAOF")
            wait_for_field(server, "aof_rewrite_in_progress", "0")
            self.assertEqual(in_copy(server, "appendonlydir"), b"new")
            server.call("SET", "balance", "newer")
            shut_down(server, "NOSAVE")
            self.assertEqual(in_copy(server, "appendonlydir"), b"newer")
            server.process.wait(60)
            server.start()
            self.assertFalse((server.dir / "appendonlydir").exists())

    def test_the_nodes_own_one_goes_also_while_the_option_is_off(self):
        with switched(*AOF, *NO_SAVE) as server:
            server.stop()
            server.arguments = list(NO_SAVE)
            self.assertFalse((server.start().dir / "appendonlydir").exists())
            server.call("BGREWRITEAOF")
            wait_for_field(server, "aof_rewrites", "1")
            server.call("SET", "balance", "newer")
            server.stop()
            self.assertFalse((server.dir / "appendonlydir").exists())

    def test_a_shutdown_that_cannot_write_it_fails(self):
        with switched(*AOF) as server:
            (server.dir / "appendonlydir").touch()
            self.assertRaisesRegex(harness.ReplyError, "Errors", server.call, "SHUTDOWN", "SAVE")
            self.assertEqual(persistence(server)["aof_last_bgrewrite_status"], "err")
            shut_down(server, "FORCE")
            self.assertEqual(server.process.wait(60), 0)

    def test_that_of_a_running_redis_stays(self):
        with Server(*AOF) as redis, Server(*AOF, kind="kvorum") as server:
            redis.start().call("SET", "balance", "old")
            server.dir = redis.dir
            subprocess.run([*server.command(), "--check-config"], check=True, capture_output=True)
            self.assertIn("stop Redis first", refusal(server))
            self.assertEqual(redis.restart().call("GET", "balance"), b"old")

    def test_none_that_was_moved_aside_is_replaced(self):
        with switched(*AOF, *NO_SAVE) as server:
            server.stop()
            server.kind = "redis"
            shutil.rmtree(server.start().end_redis().dir / "data")
            server.start()
            for name, value in (("before-kvorum", b"old"), ("before-kvorum-2", b"new")):
                (server.dir / f"appendonlydir.{name}").rename(server.dir / "appendonlydir")
                self.assertEqual(in_copy(server, "appendonlydir"), value)
                shutil.rmtree(server.dir / "appendonlydir")

    def test_that_of_another_server_in_the_same_folder_stays(self):
        with Server(*AOF, "--appendfilename", "appendonly.aof.2") as server:
            server.start().call("SET", "balance", "other")
            server.stop()
            (server.dir / "dump.rdb").unlink()
            others = set(os.listdir(server.dir / "appendonlydir"))
            server.arguments, server.kind = list(AOF), "kvorum"
            server.start().stop()
            self.assertEqual(server.start().call("DBSIZE"), 0)
            self.assertEqual(set(os.listdir(server.dir / "appendonlydir")), others)

    def test_a_new_data_folder_does_not_start_empty_where_it_was_loaded(self):
        with switched(*AOF, *NO_SAVE) as server:
            server.kill()
            shutil.rmtree(server.dir / "data")
            (server.dir / "dump.rdb").unlink()
            self.assertIn("an earlier node has loaded", refusal(server))


class Start(unittest.TestCase):
    def test_a_backup_that_is_put_in_place_stops_it_and_both_ways_forward_work(self):
        for options in ((), NO_SAVE):  # without save points, the backup equals the last dump
            with self.subTest(options), switched(*options) as server:
                dump, backup = server.dir / "dump.rdb", server.folder / "backup"
                server.call("SAVE")
                shutil.copy(dump, backup)
                server.call("SET", "balance", "wrong")
                server.stop()
                shutil.copy(backup, dump)
                self.assertIn(FOREIGN, refusal(server, "--check-config"))
                self.assertIn(f"move {server.dir}/data away", refusal(server))
                dump.unlink()
                self.assertEqual(server.start().call("GET", "balance"), b"wrong")
                server.stop()
                shutil.copy(backup, dump)
                (server.dir / "data").rename(server.folder / "old")
                self.assertEqual(server.start().call("GET", "balance"), b"new")

    def test_the_last_dump_with_its_old_time_stops_it_too(self):
        with switched(*NO_SAVE) as server:
            server.call("SAVE")
            backup = shutil.copy2(server.dir / "dump.rdb", server.folder / "backup")
            server.call("FLUSHALL")
            server.stop()
            backup.rename(server.dir / "dump.rdb")
            self.assertIn(FOREIGN, refusal(server))

    def test_without_dir_it_does_not_leave_its_dump_to_become_outdated(self):
        with switched() as server, harness.running("kvorum") as node:
            server.stop()
            node.stop()
            shutil.rmtree(node.folder / "data")
            shutil.copytree(server.dir / "data", node.folder / "data")
            self.assertEqual(node.start().stop(), 0)
            shutil.rmtree(node.folder / "data")
            (server.dir / "data").rename(node.folder / "data")
            self.assertIn(f"Add --dir {server.dir}", refusal(node))
            (server.dir / "dump.rdb").unlink()
            node.start()

    def test_what_redis_has_appended_in_between_stops_it(self):
        with switched(*AOF, *NO_SAVE) as server:
            server.stop()
            server.kind = "redis"
            server.start().call("SET", "balance", "newest")
            self.assertRegex(refusal(server.end_redis()), f"{FOREIGN} .*incr.aof")
            shutil.rmtree(server.dir / "data")
            self.assertEqual(server.start().call("GET", "balance"), b"newest")

    def test_dumps_without_a_checksum_are_told_apart(self):
        def put_dump(first):
            keys = b"\0\1a\1" + first + b"\0\1b\x80\0\2\0\0" + bytes(1 << 17)
            (server.dir / "dump.rdb").write_bytes(b"REDIS0009\xfe\0" + keys + b"\xff" + bytes(8))
            os.utime(server.dir / "dump.rdb", (0, 0))

        with Server(*NO_SAVE, kind="kvorum") as server:
            put_dump(b"1")
            self.assertEqual(server.start().restart().call("GET", "a"), b"1")
            server.stop()
            put_dump(b"2")
            self.assertIn(FOREIGN, refusal(server))

    def test_a_copy_of_the_whole_folder_starts(self):
        with switched(*AOF) as server:
            for end in (server.kill, server.stop):
                end()
                server.dir = shutil.copytree(
                    server.dir, server.folder / end.__name__, copy_function=shutil.copyfile
                )
                self.assertEqual(server.start().call("GET", "balance"), b"new")

    def test_a_folder_without_the_record_goes_by_the_time_and_overwrites_nothing(self):
        with switched(*NO_SAVE) as server:
            server.stop()
            dump = server.dir / "dump.rdb"
            original = dump.read_bytes()
            (server.dir / "data/redis-files").unlink()
            dump.touch()
            self.assertIn(FOREIGN, refusal(server))
            os.utime(dump, (0, 0))
            server.arguments = []
            wait_for_field(server.start(), "rdb_saves", "1")
            self.assertEqual(in_copy(server, "dump.rdb"), b"new")
            self.assertEqual((server.dir / "dump.rdb.before-kvorum").read_bytes(), original)

    def test_a_node_that_joins_or_has_no_dir_does_not_ignore_a_dump(self):
        with Server() as redis, harness.running("kvorum") as node:
            redis.start().call("SET", "balance", "old")
            join = ("--join", f"127.0.0.1:{harness.free_port()}")
            self.assertIn("kvorum import", refusal(redis.end_redis(), *join))
            node.stop()
            shutil.copy2(redis.dir / "dump.rdb", node.folder / "data")
            self.assertIn("kvorum import", refusal(node))


if __name__ == "__main__":
    unittest.main()
