#!/usr/bin/env python3
"""`kvorum import` under `ulimit -d`: damaged and oversized input is named, and never crashes it."""

import gzip
import struct
import unittest

from redis_import import run, source

from etcd_cluster import Etcd, put
from tests.cli.watch_case import WatchCase

MIB = 1 << 20
STRING, LIST = b"REDIS0009\0\3key", b"REDIS0009\1\3key"
SET = b"*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$%d\r\n"
NO_MEMORY = "of memory are used up"


def length(number):
    return struct.pack(">BQ", 0x81, number)


class Memory(WatchCase):
    limit_mib = 256

    def command(self, *arguments):
        script = f'ulimit -S -c 0 -s 8192 -d {self.limit_mib << 10} && exec "$@"'
        return ["bash", "-c", script, "-", *super().command(*arguments)]

    def write(self, head, zeros=0, tail=b""):
        with open(self.folder / "input", "wb") as file:
            file.write(head)
            file.seek(file.truncate(len(head) + zeros))
            file.write(tail)

    def expect(self, cause, *flags, name="input", limits=(256, 400)):
        for self.limit_mib in limits:
            last_line = self.kvorum("import", name, *flags, status=1).splitlines()[-1]
            self.assertLess(len(last_line), 2000)
            self.assertIn(name, last_line)
            self.assertIn(cause, last_line)

    def test_a_length_beyond_the_end_is_damage(self):
        for head, cause in [
            (STRING + length(501 * MIB), "ends too early"),
            (STRING + length(2**64 - 1), "ends too early"),
            (STRING + b"\xc3" + length(501 * MIB) + length(9), "ends too early"),
            (LIST + length(501 * MIB), "ends too early"),
            (SET % (501 * MIB), "a command is incomplete"),
        ]:
            self.write(head, 500 * MIB)
            self.expect(cause)
        self.write(gzip.compress(STRING + length(301 * MIB)) + gzip.compress(bytes(MIB)) * 300)
        self.expect("ends too early")

    def test_a_length_beyond_the_limit_is_refused_unread(self):
        for head in STRING, STRING + b"\xc3\1":
            self.write(head + length(1025 * MIB), 1026 * MIB)
            self.expect("exceeds the limit")

    def test_an_entry_that_does_not_fit_changes_nothing(self):
        self.call("SET", "kept", 1)
        for head in STRING + length(499 * MIB), SET % (499 * MIB):
            self.write(head, 500 * MIB)
            self.expect(NO_MEMORY, "--replace")
        self.write(b"*16000000\r\n" + b"$0\r\n\r\n" * 9_000_000)
        self.expect(NO_MEMORY, "--replace")
        self.assertEqual(self.call("KEYS", "*"), [b"kept"])

    def test_a_damaged_name_is_not_printed_whole(self):
        self.write(b"REDIS0009\x70" + length(MIB), MIB)
        self.expect("unknown encoding")

    def test_memory_can_also_run_out_after_the_check(self):
        self.write(SET % (100 * MIB), 100 * MIB, b"\r\n")
        self.expect(NO_MEMORY, limits=[256])
        self.assertEqual(self.call("KEYS", "*"), [])

    def test_long_entries_of_text_files_name_their_limits(self):
        self.write(b'[{"key": "k", "value": "' + b"QUJD" * (17 * MIB) + b'"}]')
        self.expect("an entry of more than")
        self.write(b"$ORIGIN example.com.\n" + b"a A 192.0.2.1\n" * 30000, 500 * MIB)
        self.expect("a line is longer")

    def test_a_long_value_that_fits_is_imported(self):
        dump = STRING + length(17 * MIB) + bytes(17 * MIB) + b"\xff" + bytes(8)
        for form in dump, gzip.compress(dump):
            self.write(form)
            self.kvorum("import", "input", "--replace")
            self.assertEqual(self.call("STRLEN", "key"), 17 * MIB)

    def test_a_value_of_redis_that_does_not_fit(self):
        with source("--rdbcompression", "no", "--repl-diskless-sync", "no") as redis:
            run(redis, ["SETRANGE", "key", 70 * MIB, "x"])
            url = f"redis://127.0.0.1:{redis.port}"
            for flags in ["--spool-dir", "."], ["--scan"]:
                self.expect(NO_MEMORY, "--once", "--replace", *flags, name=url, limits=[128])

    def test_a_value_of_etcd_that_does_not_fit(self):
        etcd = Etcd(self.folder, flags=[f"--max-request-bytes={64 * MIB}"])
        self.addCleanup(etcd.close)
        etcd.write(put(b"key", bytes(24 * MIB)))
        etcd.ctl("snapshot", "save", self.folder / "input")
        for name in "input", f"etcd://{etcd.addresses}":
            self.expect(NO_MEMORY, "--once", "--replace", name=name, limits=[64])


if __name__ == "__main__":
    unittest.main()
