#!/usr/bin/env python3
"""Stream reads that wait for idle or released entries, and copies of groups with released ones."""

import pathlib
import subprocess
import tempfile
import unittest

from tests.clients import harness


class StreamClaims(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(harness.running("kvorum"))
        self.client = self.enterContext(self.server.client())
        self.call("XGROUP CREATE s g 0 MKSTREAM")
        for number in 1, 2, 3:
            self.call(f"XADD s {number} f v")
        self.call("XREADGROUP GROUP g c STREAMS s >")

    def call(self, line):
        return self.client.call(*line.split())

    def block(self, line):
        client = self.enterContext(self.server.client())
        client.send(*line.split())
        harness.wait_until(lambda: b"blocked_clients:1" in self.call("INFO clients"), "it waits")
        return client

    def test_an_entry_that_becomes_idle_reaches_a_reader_behind_one_without_claim(self):
        self.block("XREADGROUP GROUP g d BLOCK 0 STREAMS s >")
        [[_, [entry]]] = self.call("XREADGROUP GROUP g e COUNT 1 BLOCK 0 CLAIM 300 STREAMS s >")
        self.assertEqual(entry[0], b"1-0")
        self.assertGreaterEqual(entry[2], 300)

    def test_a_released_entry_reaches_a_waiting_reader(self):
        reader = self.block("XREADGROUP GROUP g d BLOCK 0 CLAIM 9999999 STREAMS s >")
        self.call("XNACK s g FAIL IDS 1 2")
        [[_, [entry]]] = reader.reply()
        self.assertEqual(entry[0], b"2-0")

    def test_a_read_of_the_last_entry_waits_for_the_first(self):
        reader = self.block("XREAD BLOCK 0 STREAMS new +")
        self.call("XADD new 1 f v")
        self.assertEqual(reader.reply(), [[b"new", [[b"1-0", [b"f", b"v"]]]]])

    def check_copies(self, consumers_in_redis):
        self.call("XNACK s g FATAL IDS 1 1")
        payload = self.call("DUMP s")
        self.client.call("RESTORE", "copy", 0, payload)
        for question in "XPENDING {} g", "XPENDING {} g - + 1", "XINFO GROUPS {}":
            self.assertEqual(self.call(question.format("copy")), self.call(question.format("s")))
        harness.require_reference_redis()
        folder = self.enterContext(tempfile.TemporaryDirectory())
        file = pathlib.Path(folder, "dump.rdb")
        download = ["redis-cli", "-p", str(self.server.port), "--rdb", file]
        subprocess.run(download, check=True, capture_output=True)
        flags = ("--appendonly", "no", "--dir", folder, "--sanitize-dump-payload", "yes")
        with harness.running("redis", *flags) as redis, redis.client() as theirs:
            theirs.call("RESTORE", "restored", 0, payload)
            for key in "s", "restored":
                self.assertEqual(theirs.call("XPENDING", key, "g")[3], consumers_in_redis)

    def test_copies_keep_released_entries(self):
        self.check_copies([[b"", b"1"], [b"c", b"2"]])

    def test_copies_keep_them_besides_a_consumer_with_the_empty_name(self):
        self.client.call("XCLAIM", "s", "g", "", 0, 2)
        self.check_copies([[b"", b"2"], [b"c", b"1"]])


if __name__ == "__main__":
    unittest.main()
