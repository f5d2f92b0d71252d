#!/usr/bin/env python3
"""`kvorum import` of files: those that a real Redis saves, Consul's export, and zone files."""

import base64
import gzip
import json
import random
import shutil
import struct
import subprocess
import time
import unittest

from redis_import import WAIT_SECONDS, contents, run, source
from tests.cli.watch_case import WatchCase
from tests.clients import harness
from tests.dns import lookups

ZONE = """; a comment
$TTL 1h
Example.COM. IN SOA ns admin ( 1 ; serial
    60 5 86400 1 )
    NS ns
    MX 10 @
ns  300 in a 192.0.2.1
www CNAME ns
ns  A 192.0.2.2
*.w TXT ( "a; b"
          "C\\"" )
"""


def saved_forms(text):
    yield text.encode()
    yield ("\ufeff" + text.replace("\n", "  \r\n\r\n")).encode()
    yield gzip.compress(text.rstrip().encode())


def random_commands(chance, count):
    for _ in range(count):
        name, word = chance.randrange(40), chance.randbytes(chance.choice([0, 3, 2000]))
        yield chance.choice(
            [
                ["SELECT", chance.choice([0, 0, 5])],
                ["SET", f"s{name}", word],
                ["SET", f"s{name}", name, "EX", 9999],
                ["APPEND", f"s{name}", word],
                ["DEL", f"s{name}", f"h{name}"],
                ["RPUSH", f"l{name % 2}", word, word],
                ["HSET", f"h{name}", name, word],
                ["PEXPIRE", f"h{name}", 9_999_999],
                ["SADD", f"m{name % 3}", word, name],
                ["SPOP", f"m{name % 3}"],
                ["ZINCRBY", "z", 0.25, name],
                ["XADD", "x", "*", "f", word],
            ]
        )


class Files(WatchCase):
    def load(self, data, *flags, status=0):
        (self.folder / "file").write_bytes(data)
        return self.kvorum("import", "file", *flags, status=status, seconds=WAIT_SECONDS)

    def expect_no_change(self, data, message, *flags):
        self.call("SET", "kept", 1)
        before = self.call("FETCH", "kept")
        self.assertIn(message, self.load(data, "--replace", *flags, status=1))
        self.assertEqual(self.call("FETCH", "kept"), before)

    def test_what_redis_saves_is_imported_in_each_form(self):
        chance = random.Random(1)
        library = "#!lua name=l\nredis.register_function('f', function() return 1 end)"
        with source("--appendonly", "yes", "--appendfsync", "no") as redis:
            data = redis.folder / "data"
            run(redis, ["FUNCTION", "LOAD", library], *random_commands(chance, 1500))
            run(redis, "BGREWRITEAOF")
            harness.wait_until(lambda: [*data.glob("*/*.2.base.rdb")], "the rewrite", pause=0.01)
            harness.wait_until(lambda: not [*data.glob("*/*.1.*")], "its end", pause=0.01)
            run(redis, "SET brief 1 PX 500", "PERSIST brief", *random_commands(chance, 500), "SAVE")
            time.sleep(0.5)
            wanted = contents(redis)
            shutil.copytree(data, self.folder / "redis")
        dump = (self.folder / "redis/dump.rdb").read_bytes()
        base, changes = (next(self.folder.glob(f"redis/*/*.{end}")) for end in ("rdb", "aof"))
        log = base.read_bytes() + changes.read_bytes()
        for form in dump, gzip.compress(dump), log, gzip.compress(log):
            self.load(form, "--replace")
            self.assertEqual(contents(self.server), wanted)
        self.kvorum("import", "redis/appendonlydir", "--replace")
        self.assertEqual(contents(self.server), wanted)
        (manifest,) = self.folder.glob("redis/appendonlydir/*.manifest")
        lines = manifest.read_bytes()
        manifest.write_bytes(lines.replace(b"\n", b"\r"))
        self.assertIn("with LF", self.kvorum("import", manifest.parent, "--replace", status=1))
        manifest.write_bytes(lines)
        self.assertIn("Name one of them", self.kvorum("import", "redis", status=1))
        self.assertIn("only one part", self.kvorum("import", changes, status=1))
        self.assertIn("--merge", self.load(dump, status=1))

        for _ in range(5):
            at = chance.randrange(100, len(dump))
            self.expect_no_change(dump[:at] + bytes([dump[at] ^ 4]) + dump[at + 1:], "nothing was")
        self.expect_no_change(dump[:-1], "ends too early")
        self.expect_no_change(gzip.compress(dump)[:-5], "gzip")
        self.expect_no_change(log[:-1], "redis-check-aof")
        self.expect_no_change(log + harness.encode("multi"), "transaction has no end")
        self.call("FUNCTION", "FLUSH")

    def test_what_redis_cli_writes_to_a_pipe_is_imported(self):
        with source() as redis:
            run(redis, "SET a 1")
            dump = subprocess.check_output(["redis-cli", "-p", str(redis.port), "--rdb", "-"])
        self.assertRegex(dump[-40:], b"[0-9a-f]{40}")
        for form in dump, gzip.compress(dump), dump + b"\n", dump[:-7]:
            self.call("FLUSHALL")
            subprocess.run(self.command("import", "-"), input=form, check=True)
            self.load(form, "--merge")
            self.assertEqual(self.call("GET", "a"), b"1")
        self.expect_no_change(dump + dump, "is damaged")
        self.expect_no_change(dump[:-48] + dump[-40:], "checksum is wrong")

    def test_an_interrupted_file_of_commands_deletes_nothing_unasked(self):
        commands = b"".join(harness.encode("INCR", "n") for _ in range(300_000))
        (self.folder / "file").write_bytes(commands)
        with subprocess.Popen(self.command("import", "file"), cwd=self.folder) as importer:
            harness.wait_until(lambda: self.call("GET", "n"), "the first commands", WAIT_SECONDS)
            importer.kill()
        self.call("SET", "kept", 1)
        (self.folder / "other").write_text('[{"key": "a", "value": null}]')
        self.assertNotIn("DEL", self.kvorum("import", "other", status=1))
        self.assertIn("with --replace", self.load(commands, status=1))
        self.assertEqual(self.call("GET", "kept"), b"1")
        self.load(commands, "--replace")
        self.assertEqual(self.call("MGET", "n", "kept"), [b"300000", None])

    def test_an_interrupted_file_of_keys_can_be_given_up(self):
        keys = b"".join(b"\x00\x06%06d\x01v" % number for number in range(500_000))
        (self.folder / "file").write_bytes(b"REDIS0004" + keys + b"\xff")
        with subprocess.Popen(self.command("import", "file"), cwd=self.folder) as importer:
            harness.wait_until(lambda: self.call("GET", "000000"), "the first keys", WAIT_SECONDS)
            importer.kill()
        (self.folder / "other").write_text('[{"key": "a", "value": null}]')
        self.assertIn("DEL __kvorum_import__", self.kvorum("import", "other", status=1))

    def test_the_encodings_of_old_versions_are_read_and_missing_types_are_named(self):
        zipmap = b"\x01\x01f\x01\x00v\xff"
        ziplist = struct.pack("<IIH", 14, 10, 1) + b"\x00\x01e\xff"
        keys = b"\xfe\x00\xfd" + struct.pack("<I", 4_000_000_000) + b"\x00\x01s\x01v"
        keys += b"\x03\x01z\x02\x01a\x031.5\x01b\xfe"
        keys += b"\x09\x01h\x07" + zipmap + b"\x0a\x01l\x0e" + ziplist + b"\xf4\x01\x01\x00"
        self.load(b"REDIS0004" + keys + b"\xff")
        reads = ["EXPIRETIME s", "ZRANGE z 0 -1 WITHSCORES", "HGETALL h", "LRANGE l 0 -1"]
        self.assertEqual(
            [self.call(*each.split()) for each in reads],
            [4_000_000_000, [b"a", b"1.5", b"b", b"inf"], [b"f", b"v"], [b"e"]],
        )
        module = b"\x07\x01j\x81" + bytes.fromhex("45e25238df912c03") + b"\x00"
        errors = self.load(b"REDIS0009" + module + b"\xff" + bytes(8), "--merge", status=1)
        self.assertIn("j (database 0): kvorum lacks its type, ReJSON-RL", errors)
        self.assertEqual(self.call("DBSIZE"), 4)
        array = b"\x1c\x01a\x02\x01\x07" + b"\x00\x03\x01x" + b"\x07\x01" + bytes(8)
        file = b"REDIS0014" + array + b"\x00\x05after\x01v\xff" + bytes(8)
        self.assertIn("kvorum lacks its type, array", self.load(file, "--merge", status=1))
        self.assertEqual(self.call("GET", "after"), b"v")
        self.expect_no_change(b"REDIS0009\x0a\x01l\x01x\xff" + bytes(8), "damaged at the key l")

    def test_an_export_of_consul_is_imported(self):
        chance = random.Random(1)
        values = {f"app/ü{i}": chance.randbytes(chance.randrange(2000)) for i in range(200)}
        entries = [
            {"Key": key, "flags": 0, "value": base64.b64encode(value).decode()}
            for key, value in values.items()
        ]
        text = json.dumps([{"key": "app/", "value": None}, *entries], indent="\t")
        for form in saved_forms(text):
            self.load(form, "--replace")
            self.assertEqual(self.call("MGET", "app/", *values), [b"", *values.values()])
        self.expect_no_change(text[:-9].encode(), "JSON is invalid")
        self.expect_no_change(b'[{"key":"a","value":"plain text"}]', "not in base64")
        self.expect_no_change(b"[1]", "entry 1")
        for flags in "-1", "1.5", str(2**64), '"x"', "true", "[]":
            self.expect_no_change(b'[{"key":"a","flags":%s}]' % flags.encode(), "invalid flags")
        self.expect_no_change(b"[]", "has no key")
        self.load(text.encode(), "--merge")
        self.assertIn("with /app", self.kvorum("import", "file?prefix=/app", "--replace", status=1))
        self.expect_no_change(text.encode("utf-16"), "UTF-16")
        self.expect_no_change(b"a,b\n1,2\n", "none of these")

    def test_a_zone_file_is_served(self):
        chance = random.Random(1)
        texts = [chance.randbytes(chance.randrange(1, 255)) for _ in range(50)]
        lines = ['r TXT "' + "".join(f"\\{byte:03}" for byte in text) + '"\n' for text in texts]
        with lookups.serving() as (server, client, resolver):
            self.nodes = [server]
            for form in saved_forms(ZONE + "".join(lines) + "last A 192.0.2.9\n"):
                client.call("FLUSHALL")
                resolver.wait("example.com", "SOA", "REFUSED")
                client.call("SET", "dns.ns.example.com/A", "192.0.2.7")
                self.load(form, "--merge")
                resolver.wait("last.example.com", "A", ["192.0.2.9"])
                for name, kind, wanted in (
                    ("www.", "A", ["192.0.2.1", "192.0.2.2", "ns.example.com."]),
                    ("", "MX", ["10 example.com."]),
                    ("x.w.", "TXT", ['"a; b" "C\\""']),
                ):
                    self.assertEqual(resolver.outcome(name + "example.com", kind), wanted)
                answer = resolver.ask("r.example.com", "TXT", tcp=True).answer
                self.assertEqual({each[0].strings[0] for each in answer}, set(texts))

    def test_a_zone_file_includes_files_and_generates_records(self):
        (self.folder / "zones").mkdir()
        (self.folder / "zones/hosts").write_text("\ufeffh A 192.0.2.1\r\n$ORIGIN elsewhere.\r\n")
        (self.folder / "zones/main").write_text(
            '$ORIGIN example.com.\n$INCLUDE hosts\n$include "hosts" lab.example.com. ; a comment\n'
            "q A 192.0.2.2\n$GENERATE 1-3/2 pc-${9,3,x} 60 IN A 10.0.0.$\n  TXT t\n"
            '$generate 26-26 ${0,5,n} MX "$ mail$"\n'
        )
        self.kvorum("import", "zones/main", "--ignore-ttls")
        records = {key.decode(): self.call("SMEMBERS", key) for key in self.call("KEYS", "*")}
        wanted = {
            "dns.h.example.com/A": [b"192.0.2.1"],
            "dns.h.lab.example.com/A": [b"192.0.2.1"],
            "dns.q.example.com/A": [b"192.0.2.2"],
            "dns.q.example.com/TXT": [b'"t"'],
            "dns.pc-00a.example.com/A": [b"10.0.0.1"],
            "dns.pc-00c.example.com/A": [b"10.0.0.3"],
            "dns.a.1.0.example.com/MX": [b"26 mail26.example.com."],
        }
        self.assertEqual(records, wanted)

    def test_a_zone_file_that_is_unclear_changes_nothing(self):
        relative = b"www 60 A 192.0.2.1\nwww HINFO a b\n"
        self.expect_no_change(relative, "add --origin")
        self.expect_no_change(ZONE.encode() + b"bad A 192.0.2\n", "file:12: ")
        self.expect_no_change(ZONE.encode() + b"$INCLUDE other\n", "file:12: cannot open other")
        self.expect_no_change(ZONE.encode() + b"$INCLUDE file\n", "includes itself")
        self.expect_no_change(ZONE.encode() + b"$GENERATE 9-1 $ A 10.0.0.$\n", "needs a range")
        self.expect_no_change(ZONE.encode() + b"$GENERATE 1-256 $ A 10.0.0.$\n", "file:12: ")
        self.expect_no_change(ZONE.encode() + b"a TXT ( b\n", "not closed")
        self.expect_no_change(ZONE.replace("\n", "\r").encode(), "with CR")
        self.expect_no_change(ZONE.encode(), "is not --origin", "--origin", "example.net")
        self.expect_no_change(ZONE.encode(), "omit --db", "--db", "2")
        undotted = b"e.com SOA ns h 1 2 3 4 5\nwww.e.com A 192.0.2.1\n"
        self.expect_no_change(undotted, "file:2: a whole name lacks its last dot")
        for origin in [], ["--origin", "example.net"]:
            self.load(b"example.net 60 IN SOA ns.example.net. a 1 2 3 4 5", "--replace", *origin)
            self.assertEqual(self.call("KEYS", "*"), [b"dns.example.net/SOA"])
        self.load(relative, "--merge", "--origin", "example.org")
        self.assertEqual(self.call("SMEMBERS", "dns.www.example.org/A"), [b"192.0.2.1 ttl=60"])
        self.assertEqual(self.call("SMEMBERS", "dns.www.example.org/HINFO"), [b'"a" "b" ttl=60'])


if __name__ == "__main__":
    unittest.main()
