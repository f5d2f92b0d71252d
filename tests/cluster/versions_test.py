#!/usr/bin/env python3
"""The history keeps old values only of the keys in watch.history.versioned_prefixes. Watches and
the history show a user only the content of the types that it can read."""

import pathlib
import subprocess
import tempfile
import unittest

from tests.clients import harness
from tests.cluster.secrets_test import SECRET, history, write_secrets

OPTION = "watch.history.versioned_prefixes"
ADVICE = f"redis-cli config set {OPTION} "


def entries(client, pattern="*"):
    return [dict(zip(fields[::2], fields[1::2])) for _, fields in history(client, pattern)]


def until_sync(watcher):
    """Each change as its event, its key, and perhaps its value. Skips a repeated `sync`."""
    changes = []
    while True:
        *_, channel, text = watcher.message()
        event, position, *value = text.decode().split(" ", 2)
        if event == "reset":
            watcher.synced = None
        elif event == "sync":
            if position != getattr(watcher, "synced", None):
                watcher.synced = position
                return changes
        else:
            changes.append(" ".join([event, channel.decode().removeprefix("__watch__:"), *value]))


class Case(unittest.TestCase):
    def start(self, *options):
        quiet = ("--watch.progress-interval-ms", "3600000")  # each `sync` ends something
        self.server = self.enterContext(harness.running("kvorum", *quiet, *options))
        self.client = self.server.client()

    def run_all(self, commands):
        for command in commands.split(";"):
            self.client.call(*command.split())

    def watch(self, name, client=None):
        watcher = client or self.server.client()
        watcher.call("PSUBSCRIBE", f"__watch__{name}")
        return watcher

    def values(self, pattern="*"):
        return [entry.get(b"value") for entry in entries(self.client, pattern)]

    def kvorum(self, *arguments, status=0):
        command = [harness.binary(), *arguments, "--nodes", f"127.0.0.1:{self.server.port}"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, status, done.stderr)
        return done


class ByDefault(Case):
    def test_no_old_value_is_in_the_history_or_in_that_of_a_backup(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.start("--node.backup-dir", str(folder))
        watcher = self.watch(":*string")
        self.client.call("SET", "code", SECRET, "PX", 1)
        write_secrets(self.client, "")
        self.assertTrue(watcher.message()[3].endswith(SECRET))
        self.assertGreater(len(history(self.client)), 20)
        self.assertNotIn(SECRET.decode(), str(history(self.client)))
        self.client.call("RAFT", "BACKUP", "later")
        (stored,) = (file.read_bytes() for file in folder.rglob("history.wt"))
        self.assertIn(b"stream", stored)
        self.assertNotIn(SECRET[:7], stored)

    def test_a_resumed_watch_gets_every_event_and_only_current_values(self):
        self.start()
        self.run_all("SET a 1;SET a 2;SET a 1;SET b 1;DEL b;HSET h f v;SET c 1;APPEND c 2")
        self.run_all("RENAME c d;MULTI;SET m 1;SET m 2;EXEC;SET e 1;SUNIONSTORE e none")
        expected = "set a;set a;set a 1;set b;del b;hset h;set c;append c;rename_from c;"
        expected += "rename_to d 12;set m;set m 2;set e;del e"
        self.assertEqual(until_sync(self.watch("@0-0:*")), expected.split(";"))

    def test_a_value_stays_current_while_only_its_deadline_changes(self):
        self.start()
        self.run_all("SET k old EX 100;SET k new EX 100;PERSIST k;GETEX k EX 100;RENEW k new 9000")
        self.client.pipeline([("EXPIRE", "k", 1000 + number) for number in range(5000)])
        self.assertEqual([value for value in self.values() if value], [b"new"])
        self.assertEqual(self.values()[2], b"new")
        self.run_all("SET k newest KEEPTTL;EXPIRE k 100")
        self.assertEqual([value for value in self.values() if value], [b"newest"])

    def test_a_value_of_another_database_is_not_taken_for_the_current_one(self):
        self.start()
        self.run_all("SET k zero;SELECT 1;SET k one;EXPIRE k 100;SELECT 0;SWAPDB 0 1")
        self.assertEqual(set(self.values()), {None})

    def test_a_state_stays_exact_for_a_watcher_that_lags(self):
        self.start("--watch.watcher-buffer-size", "5")
        watcher = self.watch("@state:*")
        until_sync(watcher)
        writes = [("HSET", "h", number % 7, number) for number in range(100)]
        writes += [("SET", f"k{number % 7}", number) for number in range(100)]
        self.client.pipeline([("MULTI",), *writes, ("EXEC",)])
        strings, fields = {}, {}
        for event, key, *rest in map(str.split, until_sync(watcher)):
            if event == "del":
                fields.clear()
            elif event == "hset":
                fields[rest[0]] = rest[1]
            else:
                (strings[key],) = rest
        self.assertEqual(fields, {str(number % 7): str(number) for number in range(100)})
        self.assertEqual(strings, {f"k{number % 7}": str(number) for number in range(100)})

    def test_a_state_has_strings_beyond_the_limits_for_events_and_output(self):
        self.start("--client-output-buffer-limit", "pubsub 4mb 2mb 60")
        self.client.call("SETRANGE", "long", 9 << 20, "a")
        watcher = self.watch("@state:*")
        self.assertTrue(until_sync(watcher) == ["set long " + "\0" * (9 << 20) + "a"])
        self.client.call("APPEND", "long", "b")
        self.assertTrue(until_sync(watcher) == ["set long " + "\0" * (9 << 20) + "ab"])

    def test_a_state_ends_with_an_error_if_no_reply_could_hold_a_string(self):
        self.start("--server.max-pending-bytes", "16MiB")
        self.client.call("SETRANGE", "long", 9 << 20, "a")
        watcher = self.watch("@state:*")
        self.assertTrue(watcher.message()[3].startswith(b"reset"))
        self.assertIn("server.max_pending_bytes", str(watcher.message()))

    def test_the_tools_name_the_command_that_turns_versions_on(self):
        self.start("--watch.history.versioned-prefixes", "other/")
        self.run_all("SET c/a good;HSET c/h f good;SET c/a bad;HSET c/h f bad;SET c/new bad")
        self.assertIn(f"CONFIG SET {OPTION}", entries(self.client)[2][b"enable-versions"].decode())
        self.assertIn(ADVICE + "'other/ c/a'", self.kvorum("log", "c/a").stderr)
        refused = self.kvorum("rollback", "c/a", "1-0", status=1)
        self.assertIn(ADVICE + "'other/ c/a'", refused.stderr)
        refused = self.kvorum("rollback", "--prefix", "c/", "2-0", status=1)
        self.assertIn(ADVICE + "'other/ c/'", refused.stderr)
        self.assertIn("2 of the keys cannot be restored", refused.stderr)
        self.assertEqual(self.client.call("MGET", "c/a", "c/new"), [b"bad", b"bad"])

        self.client.call("CONFIG", "SET", OPTION, "other/ c/")
        self.run_all("SET c/a worse;HSET c/h f worse")
        self.assertEqual(self.kvorum("log", "c/a").stderr, "")
        self.kvorum("rollback", "--prefix", "c/", "6-0", "--before")
        self.assertEqual(self.client.call("GET", "c/a"), b"bad")
        self.assertEqual(self.client.call("HGET", "c/h", "f"), b"bad")


class Versioned(Case):
    def test_only_its_prefixes_keep_values_and_what_was_recorded_stays(self):
        self.start("--watch.history.versioned-prefixes", "v/*")
        self.run_all("SET v/k 1;SET k 1;SET v/k 2;SET k 2")
        self.client.call("CONFIG", "SET", OPTION, "")
        self.run_all("SET v/k 3;DEL v/k k")
        self.assertEqual(self.values("v/k"), [b"1", b"2", None, None])
        self.assertEqual(self.values("k"), [None, None, None])
        replaced = [entry.get(b"previous-value") for entry in entries(self.client)]
        self.assertEqual([value for value in replaced if value], [b"1"])


class ByType(Case):
    WRITES = {
        "get": "SET key {}",
        "hgetall": "HSET key f {}",
        "smembers": "SADD key {}",
        "zrange": "ZADD key 1 {}",
        "lrange": "RPUSH key {}",
    }

    def setUp(self):
        self.start(*harness.VERSIONS)

    def user(self, rules):
        self.run_all(f"ACL SETUSER user reset on >pw +psubscribe +ping {rules}")
        client = self.server.client()
        client.call("AUTH", "user", "pw")
        return client

    def types_in(self, seen):
        return {command for command in self.WRITES if f"of-{command}" in str(seen)}

    def test_each_way_to_read_shows_only_the_types_that_the_user_can_read(self):
        for command in [*self.WRITES, "fetch", "xread"]:
            with self.subTest(command):
                rules = f"~* +{command} +xrange +xread +xinfo"
                self.client.call("FLUSHALL")
                start = self.client.call("FETCH", "none")[0].decode()
                live = self.watch(f"@{start}:*", self.user(rules))
                until_sync(live)
                self.client.call("MULTI")
                for name, write in self.WRITES.items():
                    self.run_all(write.format(f"of-{name}") + f";COPY key {name};DEL key")
                self.client.call("EXEC")
                reader = self.user(rules)
                ways = [
                    until_sync(live),
                    until_sync(self.watch(f"@{start}:*", self.user(rules))),
                    until_sync(self.watch("@state:*", self.user(rules))),
                    reader.call("XREAD", "STREAMS", "__watch__:*", start),
                    reader.call("XRANGE", "__watch__:*", "-", "+", "WITHPREVIOUS"),
                ]
                expected = set(self.WRITES) if command == "fetch" else {command} & set(self.WRITES)
                self.assertEqual([self.types_in(seen) for seen in ways], [expected] * len(ways))

    def test_the_types_belong_to_the_selector_that_allows_the_key(self):
        self.run_all("SET s/k shown;HSET s/h f hidden;SET h/k hidden;HSET h/h f shown")
        watcher = self.watch("@state:*", self.user("~s/* +get (~h/* +hget)"))
        self.assertEqual(until_sync(watcher), ["hset h/h f shown", "set s/k shown"])

    def test_a_copy_loses_a_key_that_changes_to_a_hidden_type(self):
        self.run_all("HSET k f v")
        watcher = self.watch("@state:*", self.user("~* +hgetall"))
        self.assertEqual(until_sync(watcher), ["hset k f v"])
        self.run_all("SET k hidden")
        self.assertEqual(until_sync(watcher), ["del k"])
        self.run_all("ACL SETUSER user +get")
        self.assertEqual(until_sync(watcher), ["set k hidden"])


if __name__ == "__main__":
    unittest.main(warnings="ignore")  # of clients that end with their server
