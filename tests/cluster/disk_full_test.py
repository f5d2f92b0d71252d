#!/usr/bin/env python3
"""A disk that really fills up: a small file system, or a cluster with one member without room.
Writes must be refused with NOSPACE while reads continue. Once there is room, writes continue.
Nothing acknowledged may be lost, not even after kill -9 during this. Runs in a mount namespace of
its own, which needs no root."""

import errno
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import unittest

from tests.clients import harness
from tests.cluster import nodes

DISK_BYTES = 192 << 20
BALLAST_BYTES = 48 << 20
VALUE = random.Random(1).randbytes(20_000)  # the store cannot compress it
ARGUMENTS = [
    "--storage.min-free-bytes",
    "32MiB",
    "--storage.wal-segment-bytes",
    "4MiB",
    "--storage.cache-bytes",
    "32MiB",
    "--server.max-command-bytes",
    "8MiB",
    "--server.max-bulk-bytes",
    "8MiB",
    "--storage.max-value-bytes",
    "4MiB",
]


def run_with_own_mounts():
    """Runs the script's tests in a new mount namespace, if the system allows one."""
    own_mounts = ["unshare", "--map-root-user", "--mount"]
    if "KVORUM_OWN_MOUNTS" not in os.environ and subprocess.call([*own_mounts, "true"]) == 0:
        os.environ["KVORUM_OWN_MOUNTS"] = "1"
        os.execvp("unshare", [*own_mounts, sys.executable, "-B", *sys.argv])
    unittest.main(verbosity=2)


class SmallDisk:
    """A tmpfs. Skips the test if this process may not mount."""

    def __init__(self, size=DISK_BYTES):
        self.size = size

    def __enter__(self):
        self.path = pathlib.Path(tempfile.mkdtemp(prefix="kvorum-disk-"))
        mounted = subprocess.run(
            ["mount", "-t", "tmpfs", "-o", f"size={self.size}", "tmpfs", self.path],
            capture_output=True,
            text=True,
            check=False,
        )
        if mounted.returncode != 0:
            self.path.rmdir()
            harness.skip(f"can't mount: {mounted.stderr.strip()}")
        return self.path

    def __exit__(self, *_):
        subprocess.run(["umount", self.path], check=True)
        self.path.rmdir()


def take_all_room(path, server):
    """Fills the disk to the last block with one file. The server stands still meanwhile, or the
    file could also take the reserve that it frees."""
    server.pause()
    with open(path, "wb", buffering=0) as ballast:
        try:
            while True:
                ballast.write(bytes(65536))
        except OSError as error:
            assert error.errno == errno.ENOSPC, error
    server.resume()


class DiskFull(unittest.TestCase):
    def fill(self, client, first):
        """Writes until a write is refused. Returns the number after the last acknowledged one."""
        number = first
        while True:
            try:
                client.call("SET", f"key:{number}", VALUE + str(number).encode())
            except harness.ReplyError as refused:
                self.assertTrue(str(refused).startswith("NOSPACE"), refused)
                return number
            number += 1
            self.assertLess(number * len(VALUE), 2 * DISK_BYTES, "the disk never filled up")

    def check_all(self, client, count):
        self.assertEqual(client.call("DBSIZE"), count)
        for number in range(count):
            self.assertEqual(client.call("GET", f"key:{number}"), VALUE + str(number).encode())

    def writable(self, client):
        try:
            client.call("SET", "writable", VALUE)
            return client.call("DEL", "writable") == 1
        except harness.ReplyError:
            return False

    def test_refuses_writes_until_there_is_room(self):
        with SmallDisk() as disk:
            ballast = disk / "ballast"
            ballast.write_bytes(bytes(BALLAST_BYTES))
            server = harness.Server("kvorum", ARGUMENTS, parent=disk)
            try:
                server.start()
                self.go_through(server, ballast)
            except OSError:
                self.fail(f"the server is gone:\n{server.log()}")
            finally:
                server.close()

    def go_through(self, server, ballast):
        with server.client() as client:
            count = self.fill(client, 0)
            self.assertGreater(count, 100)
            self.check_all(client, count)
            ballast.unlink()
            harness.wait_until(lambda: self.writable(client), "writes after there was room")
            count = self.fill(client, count)
            self.check_all(client, count)
        server.kill()
        server.start()
        with server.client() as client:
            self.check_all(client, count)

    def test_survives_somebody_else_who_fills_the_disk(self):
        with SmallDisk() as disk:
            # The first checkpoint must only become due once the disk is full.
            arguments = [*ARGUMENTS, "--storage.checkpoint-interval-s", "3600"]
            server = harness.Server("kvorum", arguments, parent=disk)
            try:
                server.start()
                self.without_room(server, disk / "ballast")
            except OSError:
                self.fail(f"the server is gone:\n{server.log()}")
            finally:
                server.close()

    def test_starts_again_and_again_although_the_freed_reserve_is_used_up(self):
        with SmallDisk() as disk:
            server = harness.Server("kvorum", ARGUMENTS, parent=disk)
            try:
                server.start()
                with server.client() as client:
                    self.assertEqual(client.call("SET", "key:0", VALUE + b"0"), "OK")
                for start in range(4):
                    take_all_room(disk / f"ballast{start}", server)
                    server.kill()
                    server.start()
                    with server.client() as client:
                        self.check_all(client, 1)
            finally:
                server.close()

    def uptime(self, client):
        return int(re.search(rb"uptime_in_seconds:(\d+)", client.call("INFO", "server"))[1])

    def tried_checkpoint(self, client):
        # The reserve has room for a checkpoint if the log did not need it before.
        info = client.call("INFO", "persistence")
        taken = int(re.search(rb"checkpoints:(\d+)", info)[1])
        return b"rdb_last_bgsave_status:err" in info or taken > 0

    def without_room(self, server, ballast):
        with server.client() as client:
            for number in range(500):
                client.call("SET", f"key:{number}", VALUE + str(number).encode())
            # In a node's first second no checkpoint is due, and a compaction would wait for room.
            harness.wait_until(lambda: self.uptime(client) >= 2, "the first second to pass")
            take_all_room(ballast, server)
            harness.wait_until(lambda: not self.writable(client), "a refusal")
            harness.wait_until(lambda: self.tried_checkpoint(client), "a checkpoint")
            self.check_all(client, 500)
        for end in (server.kill, server.stop):
            end()
            server.start()
            with server.client() as client:
                self.check_all(client, 500)
        ballast.unlink()
        with server.client() as client:
            harness.wait_until(lambda: self.writable(client), "writes after there was room")
            harness.wait_until(
                lambda: b"rdb_last_bgsave_status:ok" in client.call("INFO", "persistence"),
                "a checkpoint",
            )


class OneFullDisk(unittest.TestCase):
    """An option defines when a member considers its disk full, so no disk has to be filled."""

    def test_leadership_moves_to_a_member_with_room_and_keys_expire(self):
        with nodes.Cluster(3, proxied=False) as cluster:
            full = cluster.wait_leader()
            with harness.Client(full.port) as client:
                client.call("SET", "lease", "1", "PX", 500)
                client.call("CONFIG", "SET", "storage.min_free_bytes", 1 << 40)
            leader = cluster.wait_leader(other_than=full)
            with harness.Client(leader.port) as client:
                self.assertEqual(client.call("SET", "k", "v"), "OK")
                harness.wait_until(lambda: client.call("DBSIZE") == 1, "the key to expire")

    def test_keys_expire_when_no_member_has_room(self):
        with nodes.Cluster(1, proxied=False) as cluster:
            with harness.Client(cluster.wait_leader().port) as client:
                client.call("SET", "lease", "1", "PX", 500)
                client.call("CONFIG", "SET", "storage.min_free_bytes", 1 << 40)
                harness.wait_until(lambda: client.call("DBSIZE") == 0, "the key to expire")


if __name__ == "__main__":
    run_with_own_mounts()
