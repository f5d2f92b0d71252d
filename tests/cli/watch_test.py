#!/usr/bin/env python3
"""`kvorum watch`, `kvorum log` and `kvorum rollback`. In tests/cluster, copies_test.py also tests
--copy, and journeys_test.py tests --state."""

import datetime
import json
import random
import signal
import subprocess
import time
import unittest

from tests.cli.watch_case import WAIT_SECONDS, WatchCase
from tests.clients import harness
from tests.cluster.nodes import Cluster

RECORD = ("--exec", "cat conf >> loaded")
CHECK = ("--check", '! grep -q bad "$KVORUM_FILE"')


class Files(WatchCase):
    def test_templates_show_strings_prefixes_hashes_and_sets(self):
        self.call("MSET", "conf/a.b", "<&{{x}}>", "conf/up/2", "y", "conf/up/1", "x", "other", "o")
        self.call("HSET", "conf/db", "port", "5", "host", "h")
        self.call("SADD", "conf/z", "n", "m")
        lines = {
            "{{conf/a.b}}": "<&{{x}}>",
            "{{#conf/up/*}}{{key}},{{name}},{{value}};{{/conf/up/*}}": "conf/up/1,1,x;"
            "conf/up/2,2,y;",
            "{{#conf/db}}{{field}}={{value}};{{/conf/db}}": "host=h;port=5;",
            "{{#conf/d*}}{{#value}}{{name}}{{value}};{{/value}}{{/conf/d*}}": "bh;b5;",
            "{{conf/db[port]}}{{conf/db[none]}}": "5",
            "{{#conf/z}}{{value}}{{/conf/z}}": "mn",
            "{{conf/none}}{{^conf/none}}default{{/conf/none}}": "default",
        }
        self.render("\n".join(lines))
        self.assertEqual(self.wait_for("conf", "\n").split("\n"), list(lines.values()))

    def test_only_whole_transactions_that_change_the_file_are_loaded(self):
        self.call("MSET", "conf/a", 0, "conf/b", 0)
        self.render("{{conf/a}} {{conf/b}}\n", *RECORD)
        for number in range(1, 51):
            if number % 10 == 1:
                self.wait_for("loaded", f"{number - 1} {number - 1}\n")
            self.call("SET", "conf/unused", number)
            self.call("MSET", "conf/a", number, "conf/b", number)
        loaded = [tuple(line.split()) for line in self.wait_for("loaded", "50 50\n").splitlines()]
        self.assertEqual([(a, b) for a, b in loaded if a != b], [])
        self.assertEqual(len(loaded), len(set(loaded)))

    def test_a_failed_check_keeps_the_last_good_file_its_link_and_its_mode(self):
        real = self.folder / "real"
        real.write_text("old;")
        real.chmod(0o640)
        (self.folder / "conf").symlink_to(real)
        self.call("SET", "conf/a", "bad")
        self.render("{{conf/a}};", *CHECK, *RECORD)
        self.wait_for("err", "stays as it was")
        self.assertEqual(self.read("conf"), "old;")
        self.call("SET", "conf/a", "new")
        self.assertEqual(self.wait_for("loaded", "new;"), "new;")
        self.assertEqual((real.read_text(), real.stat().st_mode & 0o777), ("new;", 0o640))

    def test_a_check_that_takes_too_long_leaves_no_first_file(self):
        self.render("text", "--check", "sleep 600", "--command-timeout", "50ms")
        self.wait_for("err", "stays as it was")
        self.assertIsNone(self.read("conf"))

    def crash_during(self, flag):
        (self.folder / "conf").write_text("old")
        watch = self.render("new", flag, "cat conf; sleep 600")
        self.wait_for("out", "new")
        watch.kill()
        watch.wait()

    def test_a_crash_during_the_check_is_undone_even_without_a_node(self):
        self.crash_during("--check")
        self.nodes = [harness.Server("kvorum")]
        self.addCleanup(self.nodes[0].close)
        self.render("new")
        self.wait_for("err", "127.0.0.1")
        self.assertEqual(self.read("conf"), "old")

    def test_exec_is_repeated_after_a_crash_and_until_it_succeeds(self):
        self.crash_during("--exec")
        watch = self.render("new", "--exec", "test -e tried && cat conf || ! touch tried")
        self.wait_for("out", "new")
        self.stop(watch)
        self.assertIsNone(self.read(".conf.kvorum"))

    def test_rendering_continues_after_a_fail_over(self):
        with Cluster(3, proxied=False) as cluster:
            cluster.write("conf/a", "before")
            leader = cluster.wait_leader()
            self.nodes = sorted(cluster.nodes, key=lambda node: node is not leader)
            watch = self.render("{{conf/a}}")
            self.wait_for("conf", "before")
            leader.kill()
            cluster.write("conf/a", "after")
            self.wait_for("conf", "after")
            self.stop(watch)

    def test_a_dot_is_the_value_in_a_loop(self):
        self.call("SADD", "conf/tags", "b", "a")
        self.render("{{#conf/tags}}{{.}};{{/conf/tags}}")
        self.wait_for("conf", "a;b;")

    def test_tags_that_can_never_have_a_value_are_refused_with_their_line(self):
        (self.folder / "conf").write_text("good")
        for tag, message in {
            '{{ key "conf/a" }}': "consul-template",
            '{{range gets "/conf/*"}}': "confd",
            "{{.Value}}": "confd",
            "{{#conf/none}}{{other/a}}{{/conf/none}}": "reads only 'conf/*'",
            "{{#other/*}}{{/other/*}}": "reads only",
            "{{name}}": "reads only",
            "{{> file}}": "includes a file",
            "{{/conf/a}}": "{{&/conf/a}}",
        }.items():
            (self.folder / "t").write_text("text\r\n" + tag)
            errors = self.kvorum("watch", "conf/*", "--template", "t", "--to", "conf", status=2)
            self.assertIn("t:2: ", errors)
            self.assertIn(message, errors)
        self.assertEqual(self.read("conf"), "good")

    def test_a_tag_outside_the_pattern_is_missing_with_a_warning(self):
        self.call("MSET", "conf/a", "1", "other", "o")
        for template, text in {
            "{{conf/a}} {{other}};": "1 ;",
            "{{other}}{{^other}}2{{/other}};": "2;",
            "{{#conf/a}}on{{/conf/a}}{{#other*}}{{value}}{{/other*}};": "on;",
            "{{#conf/*}}{{name}}{{/conf/*}}{{other[x]}};": "a;",
        }.items():
            watch = self.render(template)
            self.assertEqual(self.wait_for("conf", text), text)
            self.assertRegex(self.read("err"), "template:1: the tag 'other.* reads only")
            self.stop(watch)

    def test_a_lenient_watch_takes_what_it_cannot_use_as_missing(self):
        self.call("MSET", "conf/a", "1", "conf/secret", "s")
        self.call("RPUSH", "conf/list", "x")
        self.call("ACL", "SETUSER", "web", "reset", "on", "nopass", "~conf/[^s]*", "+@all")
        tags = ["conf/list", "conf/a[x]", "conf/a|upper", "conf/secret", "conf/*", "> f", ".Value"]
        template = "".join("{{%s}}" % tag for tag in tags) + "{{^conf/list}}none{{/conf/list}}"
        self.render(template + "{{conf/a}};", "--lenient", "--user", "web")
        self.assertEqual(self.wait_for("conf", ";"), "none1;")
        self.call("ACL", "SETUSER", "web", "resetkeys", "~conf/list")
        self.wait_for("conf", "none;")

    def test_tags_that_were_meant_differently_keep_the_file_or_get_a_warning(self):
        self.call("SET", "conf/b/a", "1")
        (self.folder / "conf").write_text("good")
        for template, message in {
            "{{#conf/b/}}{{value}}{{/conf/b/}}": "ends with *",
            "{{#conf/*/a}}{{value}}{{/conf/*/a}}": "only works at the end",
            "{{conf/b/a|upper}}": "no filters",
            "{{conf/b/a[x]}}": "has no fields",
            "{{#conf/b}}{{value}}{{/conf/b}}": "{{#conf/b/*}}",
        }.items():
            self.assertEqual(self.read("conf"), "good")
            watch = self.render(template)
            self.wait_for("err", message)
            self.stop(watch)
        (self.folder / "t").write_text("\r\n")
        errors = self.kvorum("watch", "conf/*", "--template", "t", "--to", "conf", status=2)
        self.assertIn("is empty", errors)

    def test_a_lost_permission_or_another_type_keeps_the_file(self):
        self.call("MSET", "conf/a", "1", "conf/up/x", "2")
        self.call("ACL", "SETUSER", "web", "reset", "on", "nopass", "~conf/*", "+@all")
        self.render("\ufeff{{conf/a}} {{#conf/up/*}}{{value}}{{/conf/up/*}}", "--user", "web")
        self.assertEqual(self.wait_for("conf", "2"), "1 2")
        self.call("ACL", "SETUSER", "web", "resetkeys", "~conf/a")
        self.wait_for("err", "may not read 'conf/up/x'")
        self.call("EVAL", "redis.call('DEL', KEYS[1]) redis.call('SADD', KEYS[1], 1)", 1, "conf/a")
        self.call("ACL", "SETUSER", "web", "~conf/*")
        self.wait_for("err", "conf/a is a set")
        self.assertEqual(self.read("conf"), "1 2")
        self.call("DEL", "conf/a")
        self.call("SET", "conf/up/x", "3")
        self.assertEqual(self.wait_for("conf", "3"), " 3")

    def test_keys_that_the_user_may_read_later_appear(self):
        self.call("MSET", "conf/x", "1", "conf/y", "2")
        self.call("ACL", "SETUSER", "web", "reset", "on", "nopass", "~conf/x", "+@all")
        self.render("{{#conf/*}}{{value}}{{/conf/*}};", "--user", "web")
        self.wait_for("conf", "1;")
        with self.server.client() as other:
            other.call("AUTH", "web", "any")
            other.call("FETCHALL", "conf/*")
            self.call("ACL", "SETUSER", "web", "~conf/*")
            self.wait_for("conf", "12;")
            with self.assertRaisesRegex(harness.ReplyError, "TRYAGAIN"):
                other.call("PSUBSCRIBE", "__watch__:conf/*")
            other.call("FETCHALL", "conf/*")
            self.call("ACL", "SETUSER", "web", "~more/*")
            other.call("RESET")
            self.assertEqual(other.call("PSUBSCRIBE", "__watch__:conf/*")[0], b"psubscribe")

    def test_the_copy_follows_random_changes_without_reading_again(self):
        chance = random.Random(1)
        names = ["a", "b c", '"', "\\", ""]
        self.call("SET", "conf/n", 0)
        self.call("CONFIG", "RESETSTAT")
        template = "{{#conf/h}}{{field}}={{value}};{{/conf/h}}|{{#conf/s}}{{.}};{{/conf/s}}|"
        self.render(template + "{{conf/n}}.", "--wait-min", "0s")
        self.wait_for("conf", "|0.")
        for number in range(1, 21):
            for _ in range(10):
                name = chance.choice(names)
                commands = [("HSET", "conf/h", name, chance.choice(names))]
                commands += [("HDEL", "conf/h", name), ("SADD", "conf/s", name)]
                commands += [("SREM", "conf/s", name)]
                commands += [("HEXPIRE", "conf/h", 999, "FIELDS", 1, name), ("RPUSH", "conf/l", 1)]
                self.call(*chance.choice(commands))
            self.call("INCR", "conf/n")
            flat = [word.decode() for word in self.call("HGETALL", "conf/h")]
            fields = "".join(f"{a}={b};" for a, b in sorted(zip(flat[::2], flat[1::2])))
            members = "".join(f"{a.decode()};" for a in sorted(self.call("SMEMBERS", "conf/s")))
            self.assertEqual(self.wait_for("conf", f"|{number}."), f"{fields}|{members}|{number}.")
        self.assertIn(b"cmdstat_fetchall:calls=1,", self.call("INFO", "commandstats"))
        self.call("HSET", "new", "x", "y")
        self.call("RENAME", "new", "conf/h")
        self.wait_for("conf", "x=y;|")

    def test_a_burst_is_loaded_at_the_latest_after_the_longest_wait(self):
        self.call("SET", "conf/a", 0)
        self.render("{{conf/a}};", *RECORD, "--wait-min", "1s", "--wait-max", "2s")
        self.wait_for("loaded", "0;")
        while self.read("loaded") == "0;":
            self.call("INCR", "conf/a")
            time.sleep(0.005)
        self.assertNotIn(";1;2;", self.wait_for("loaded", f"{self.call('INCR', 'conf/a')};"))

    def test_what_exec_starts_in_the_background_goes_on(self):
        self.render("text", "--exec", "(until test -e go; do sleep 0.01; done; echo yes >on) &")
        self.wait_for("conf", "text")
        harness.wait_until(lambda: not self.read(".conf.kvorum"), "--exec has ended")
        (self.folder / "go").touch()
        self.wait_for("on", "yes")

    def test_mistakes_are_refused_at_the_start(self):
        (self.folder / "t").write_text("{{#open}}")
        for arguments, message in {
            "--template t --to conf": "template is invalid",
            "--template t --to conf --lenient": "template is invalid",
            "--lenient": "--template or --env",
            "--template none --to conf": "does not exist",
            "--template t --to ./t": "overwrite the template",
            "--template t": "--to",
            "--exec true": "--template",
            "--env": "a program",
            "--copy --state s": "only one",
            "--after soon": "not an id",
        }.items():
            self.assertIn(message, self.kvorum("watch", "k", *arguments.split(), status=2))
        self.assertIn("ERR", self.kvorum("watch", "k", "--db", "99999", status=1))


class Programs(WatchCase):
    def test_a_program_restarts_with_new_values_and_receives_signals(self):
        self.call("SET", "conf/log-level", "info")
        self.call("HSET", "conf/db", "host", "h")
        self.call("SADD", "conf/tags", "b", "a")
        script = (
            "trap 'echo end; exit' TERM; trap 'exit 7' USR1; echo $LOG_LEVEL $DB_HOST $TAGS;"
            "while :; do sleep 0.05; done"
        )
        watch = self.watch("conf/*", "--env", "--", "sh", "-c", script)
        self.wait_for("out", "info")
        self.call("SET", "conf/log-level", "info")
        self.call("DEL", "conf/db")
        self.assertEqual(self.wait_for("out", "info a,b\n"), "info h a,b\nend\ninfo a,b\n")
        watch.send_signal(signal.SIGUSR1)
        self.assertEqual(watch.wait(WAIT_SECONDS), 7)

    def test_dangerous_and_oversized_variables_are_left_out(self):
        for name in ("path", "bash-env", "ld-preload", "plain"):
            self.call("SET", f"conf/{name}", "from-a-key")
        self.call("SET", "conf/big", "from-a-key" * 14_000)
        lines = self.kvorum("watch", "conf/*", "--env", "--", "env").splitlines()
        self.assertEqual([line for line in lines if "from-a-key" in line], ["PLAIN=from-a-key"])

    def test_a_program_keeps_running_while_its_new_values_cannot_be_used(self):
        self.call("SET", "conf/a", "1")
        script = "trap exit TERM; echo $A; while :; do sleep 0.05; done"
        self.watch("conf/*", "--env", "--", "sh", "-c", script)
        self.wait_for("out", "1")
        keys = [f"conf/v{i}" for i in range(70)]
        self.call("MSET", *(word for key in keys for word in (key, "x" * 100_000)))
        self.wait_for("err", "the system allows")
        self.call("SET", "conf/a", "\0")
        self.call("DEL", *keys)
        self.wait_for("err", "A contains a null byte")
        self.call("SET", "conf/a", "2")
        self.assertEqual(self.wait_for("out", "2"), "1\n2\n")

    def test_a_lenient_watch_restarts_without_a_variable_that_cannot_be_used(self):
        self.call("SET", "conf/a", "1")
        script = "trap exit TERM; echo ${A-unset}; while :; do sleep 0.05; done"
        self.watch("conf/*", "--env", "--lenient", "--", "sh", "-c", script)
        self.wait_for("out", "1")
        self.call("SET", "conf/a", "\0")
        self.assertEqual(self.wait_for("out", "unset\n"), "1\nunset\n")

    def test_a_program_that_ignores_sigterm_is_killed(self):
        self.call("SET", "conf/a", "value")
        program = ["sh", "-c", "trap '' TERM; echo $APP_A; sleep 600"]
        watch = self.watch("conf/*", "--env", "--env-prefix=APP_", "--grace=50ms", "--", *program)
        self.wait_for("out", "value")
        watch.terminate()
        self.assertEqual(watch.wait(WAIT_SECONDS), 128 + signal.SIGKILL)


class History(WatchCase):
    def change(self, *command):
        """Runs a command and returns the id of its first change."""
        self.call(*command)
        newest = self.call("XREVRANGE", "__watch__:*", "+", "-", "COUNT", 1)[0][0]
        return newest.decode().split("-")[0] + "-0"

    def test_changes_are_printed_on_one_line_each(self):
        start = self.change("SET", "p", "old")
        written = self.change("SET", "p", b'a "b"\n\xff')
        deleted = self.change("DEL", "p")
        value = r'a "b"\n\xff'
        watch = self.watch("p*", "--after", start)
        lines = self.wait_for("out", "del p\n").splitlines()
        self.assertEqual(lines, [f"{written} set p {value}", f"{deleted} del p"])
        self.stop(watch)
        self.watch("p*", "--after", start, "--json")
        first = json.loads(self.wait_for("out", "\n").splitlines()[0])
        self.assertEqual(first, {"id": written, "event": "set", "key": "p", "value": value})

    def test_log_lists_the_versions_of_exactly_one_key(self):
        before = time.time()
        first = self.change("SET", "l*", "1")
        self.call("SET", "lx", "other")
        second = self.change("DEL", "l*")
        lines = [line.split() for line in self.kvorum("log", "l*").splitlines()]
        for line in lines:
            stamp = datetime.datetime.fromisoformat(line.pop(1)).timestamp()
            self.assertTrue(before - 60 < stamp < time.time() + 60, stamp)
        self.assertEqual(lines, [[second, "del"], [first, "set", "1"]])
        self.assertEqual(len(self.kvorum("log", "l*", "--count", "1").splitlines()), 1)
        self.assertIn("no change", self.kvorum("log", "unknown", status=1))

    def test_a_range_is_printed_but_not_rendered(self):
        after = self.call("FETCH", "none")[0].decode()
        self.call("MSET", "a", 1, "c", 1, "b", 1)
        self.watch("[b,c)", "--after", after)
        self.assertEqual(self.wait_for("out", "\n").split()[1:], ["set", "b", "1"])
        self.assertIn("not a range", self.kvorum("watch", "[b,c)", "--env", "--", "true", status=2))

    def test_rollback_restores_strings_and_deletions(self):
        versions = {
            self.change("SET", "r", b"\0\xff"): b"\0\xff",
            self.change("APPEND", "r", "x"): b"\0\xffx",
            self.change("DEL", "r"): None,
        }
        for version, value in versions.items():
            self.kvorum("rollback", "r", version)
            self.assertEqual(self.call("GET", "r"), value)

    def test_rollback_refuses_what_it_cannot_restore(self):
        refusals = {
            self.change("SET", "h", "1"): "now a collection",
            self.change("SET", "h", "2", "EX", 1000): "time to live",
            self.change("DEL", "h"): "now a collection",
            self.change("HSET", "h", "f", "v"): "whole value",
            self.change("SET", "another", "1"): "no change",
        }
        for version, message in refusals.items():
            self.assertIn(message, self.kvorum("rollback", "h", version, status=1))
        self.assertEqual(self.call("HGET", "h", "f"), b"v")


class WithoutHistory(WatchCase):
    def test_compacted_changes_are_reported(self):
        self.call("CONFIG", "SET", "watch.history.max_bytes", 0)

        def compacted():
            self.call("SET", "k", "old")
            try:
                self.call("XRANGE", "__watch__:k", "1-0", "+")
            except harness.ReplyError:
                return True
            return False

        harness.wait_until(compacted, "the history to be compacted", WAIT_SECONDS, pause=0.05)
        self.assertIn("no longer", self.kvorum("rollback", "k", "1-0", status=1))
        self.watch("k", "--after", "1-0")
        self.wait_for("out", "1-0 lost\n")

    def test_a_watch_resumes_while_a_cache_is_busy(self):
        cache = ("--cache.databases", "0:allkeys-lru:1mb")
        server = self.enterContext(harness.running("kvorum", *cache))
        self.nodes = [server]
        load = ["redis-benchmark", "-p", str(server.port), "-t", "set", "-n", "1000000000", "-q"]
        writer = subprocess.Popen(
            load, stdout=subprocess.DEVNULL, preexec_fn=harness.die_with_parent
        )
        self.addCleanup(writer.wait)
        self.addCleanup(writer.kill)
        call = self.enterContext(server.client()).call
        harness.wait_until(lambda: call("DBSIZE"), "the first write", WAIT_SECONDS, pause=0.01)
        self.watch("k", "--after", "1-0")

        def arrives():
            call("SET", "k", "next")
            return "next" in self.read("out")

        harness.wait_until(arrives, "a change after the gap", WAIT_SECONDS, pause=0.05)
        self.assertIn(self.read("out").count("lost"), (1, 2))


if __name__ == "__main__":
    unittest.main()
