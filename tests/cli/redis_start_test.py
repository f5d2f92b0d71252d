#!/usr/bin/python3
"""kvorum starts with the command line, the redis.conf and the folder of a Redis."""

import contextlib
import gzip
import os
import pathlib
import random
import shutil
import signal
import ssl
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.clients import certificates, harness
from tests.clients.same_folder import Server

LIBRARY = "#!lua name=a\nredis.register_function('one', function() return 1 end)"
WRITES = [
    ("SET", "string", "a", "PXAT", 4 * 10**12),
    ("RPUSH", "list", "a", "b"),
    ("XADD", "stream", "1-1", "a", "b"),
    ("XGROUP", "CREATE", "stream", "group", "0"),
    ("XREADGROUP", "GROUP", "group", "reader", "STREAMS", "stream", ">"),
    ("FUNCTION", "LOAD", LIBRARY),
    ("SELECT", 3),
    ("HSET", "hash", "a", "b"),
]
READS = [
    ("DBSIZE",),
    ("PEXPIRETIME", "string"),
    ("LRANGE", "list", 0, -1),
    ("XPENDING", "stream", "group"),
    ("FCALL", "one", 0),
    ("SELECT", 3),
    ("HGETALL", "hash"),
]


def replies(server, commands):
    with server.client() as client:
        return client.pipeline(commands)


class Case(unittest.TestCase):
    def assert_refuses(self, command, message):
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(message, done.stderr)
        return done.stderr


class Loading(Case):
    def test_the_files_are_loaded_once_and_lead_back_to_redis(self):
        for options in (
            ["--save", 60, 1, "--dbfilename", "a.db"],
            ["--appendonly", "yes"],
            ["--appendonly", "yes", "--appendfilename", 'les\t"données".aof'],
        ):
            with Server(*options, "--rename-command", "FLUSHALL", "") as server:
                replies(server.start(), WRITES[:1] + [("SAVE",)] + WRITES[1:])
                expected = replies(server, READS)
                self.assertEqual(replies(server.end_redis().start(), READS), expected)
                server.call("DEL", "string")
                expected = replies(server, READS)
                self.assertEqual(replies(server.restart(), READS), expected)
                self.assertEqual(server.stop(), 0)
                server.kind = "redis"
                self.assertEqual(replies(server.start(), READS), expected)
                server.call("SET", "a", 1)
                self.assert_refuses(server.end_redis().command(), "neither loaded nor written")

    def test_a_truncated_file_loads_as_in_redis(self):
        commands = [("INCR", "a"), ("MULTI",), ("INCR", "a"), ("INCR", "b"), ("EXEC",)]
        commands.append(("DEL", "a"))
        whole = b"".join(harness.encode(*command) for command in commands)
        ends = random.Random(1).sample(range(len(whole)), harness.sized(5, len(whole)))
        for end in [0, 1, whole.index(b"*1\r\n$4\r\nEXEC"), len(whole) - 1, *ends]:
            found = []
            for kind in ("redis", "kvorum"):
                with Server("--appendonly", "yes", kind=kind) as server:
                    (server.dir / "appendonly.aof").write_bytes(whole[:end])
                    found.append(server.start().call("MGET", "a", "b"))
            self.assertEqual(*found, end)

    def test_damage_ends_the_start_until_it_is_repaired(self):
        with Server("--appendonly", "yes") as server:
            server.start().call("SET", "a", 1)
            (part,) = server.end_redis().dir.glob("appendonlydir/*.incr.aof")
            whole = part.read_bytes()
            of_module = harness.encode("JSON.SET", "b", ".", "private")
            for tail, options, message in (
                (b"\0\0\0", [], "redis-check-aof"),
                (b"*2\r\n", ["--aof-load-truncated", "no"], "redis-check-aof"),
                (of_module, [], "cannot be loaded completely"),
                (harness.encode("SET", "a" * 70_000 + "private", 1), [], "storage.max_key_bytes"),
                (harness.encode("SELECT", 40), [], "raise server.databases"),
                (harness.encode("move", "a", 40), [], "raise server.databases"),
                (harness.encode("SWAPDB", 40, 0), [], "raise server.databases"),
                (harness.encode("COPY", "a", "b", "DB", 40), [], "raise server.databases"),
                (harness.encode("SELECT", 70_000), ["--databases", "80000"], "SWAPDB"),
            ):
                part.write_bytes(whole + tail)
                log = self.assert_refuses(server.command() + options, message)
                self.assertNotIn("private", log)
            shutil.rmtree(part.parent)
            self.assert_refuses(server.command(), "start once with --appendonly no")
            (server.dir / "dump.rdb").unlink()
            self.assertEqual(server.start().call("DBSIZE"), 0)

    def test_clients_and_joining_nodes_wait_for_the_load(self):
        peer_port = harness.free_port()
        with Server("--appendonly", "yes", "--peer-port", peer_port, kind="kvorum") as server:
            os.mkfifo(server.dir / "appendonly.aof")
            server.launch()
            other = harness.Server("kvorum", ["--join", f"127.0.0.1:{peer_port}"])
            self.addCleanup(other.close)
            with open(server.dir / "appendonly.aof", "wb") as file:
                other.launch()
                for reply in replies(server, [("PING",), ("GET", "a"), ("SET", "a", 1)]):
                    self.assertRegex(str(reply), "^LOADING")
                self.assertIn(b"loading:1", server.call("INFO", "persistence"))
                harness.wait_until(lambda: "loading: 0 %" in server.log(), "it reports progress")
                self.assertEqual(len(server.call("RAFT", "MEMBERS")), 1)
                file.write(harness.encode("SET", "a", 2))
            harness.wait_until(other.ready, "the other node listens")
            harness.wait_until(lambda: replies(other, [("GET", "a")]) == [b"2"], "it has joined")

    def test_a_backup_waits_for_the_load_and_stays_inside_dir(self):
        with Server("--appendonly", "yes", "--requirepass", "a", kind="kvorum") as server:
            variables = os.environ | {"KVORUM_PASSWORD": "a"}
            backup = [harness.binary(), "backup", "--nodes", f"127.0.0.1:{server.port}"]

            def back_up(*flags):
                return subprocess.run([*backup, *flags], capture_output=True, env=variables)

            os.mkfifo(server.dir / "appendonly.aof")
            server.launch()
            with open(server.dir / "appendonly.aof", "wb") as file:
                for flags in ([], ["--stdout"]):
                    refused = back_up("--timeout", "60s", *flags)
                    self.assertEqual((refused.returncode, refused.stdout), (1, b""))
                    self.assertIn(b"LOADING", refused.stderr)
                file.write(harness.encode("SET", "a", 2))
            harness.wait_until(lambda: "Ready to accept" in server.log(), "it has loaded")
            self.assertIn(b": 1 keys", back_up().stdout)
            self.assertEqual(len(list(server.dir.glob("data-backups/auto-*"))), 1)

    def test_an_interrupted_load_starts_again(self):
        def has_loaded(database):
            with contextlib.suppress(OSError):
                return b"db%d:" % database in server.call("INFO", "keyspace")

        count = harness.sized(10_000, 2_000_000)
        commands = harness.encode("INCR", "a") * count
        # Scripts that keep the load from ending. They are too long to share a transaction.
        slow = gzip.compress(harness.encode("EVAL", "for i = 1, 4e7 do end", 0, bytes(1 << 20)))
        with Server("--appendonly", "yes", kind="kvorum") as server:
            for database, end in ((1, server.kill), (2, server.stop)):
                mark = harness.encode("COPY", "a", "b", "DB", database)
                file = gzip.compress(commands + mark) + slow * 100
                (server.dir / "appendonly.aof").write_bytes(file)
                server.launch()
                harness.wait_until(lambda: has_loaded(database), "a part is loaded", 120, 0.02)
                self.assertFalse(end())
            alone = [harness.binary(), "--port", str(server.port)]
            self.assert_refuses(alone + ["--data-dir", server.dir / "data"], "only a part")
            (server.dir / "appendonly.aof").write_bytes(commands)
            self.assertEqual(server.start().call("GET", "a"), b"%d" % count)
            self.assertFalse(has_loaded(1) or has_loaded(2))


class Options(Case):
    def test_every_option_that_redis_reports_is_accepted(self):
        with Server() as server:
            words = [word.decode() for word in server.start().call("CONFIG", "GET", "*")]
            conf = server.folder / "redis.conf"
            pairs = zip(words[::2], words[1::2])
            conf.write_text("".join(f'{name} "{value}"\n' for name, value in pairs))
            server.arguments = [str(conf)]
            server.end_redis().start()
            self.assertEqual(server.whole_log().count("have no effect"), 1)
            self.assertEqual(server.call("CONFIG", "GET", "dir")[1], bytes(server.dir))

    def test_the_tuning_of_files_and_replicas_is_set_as_in_redis(self):
        commands = [
            command
            for name in ("stop-writes-on-bgsave-error", "no-appendfsync-on-rewrite", "repl-timeout")
            for value in ("no", "90", "0")
            for command in (("CONFIG", "GET", name), ("CONFIG", "SET", name, value))
        ]
        with Server() as server:
            expected = repr(replies(server.start(), commands))
            self.assertEqual(repr(replies(server.end_redis().start(), commands)), expected)

    def test_a_daemon_has_its_files_in_dir(self):
        def logs_to_a_new_file():
            os.kill(pid, signal.SIGUSR1)  # which only causes a warning
            return (server.dir / "log").exists()

        options = "--daemonize yes --pidfile pid --logfile log --unixsocket socket"
        with Server(*options.split(), kind="kvorum") as server:
            subprocess.run(server.command(), check=True, capture_output=True, timeout=60)
            pid = int((server.dir / "pid").read_text())
            try:
                with harness.Client(0, path=str(server.dir / "socket")) as client:
                    self.assertIn(b"process_id:%d\r" % pid, client.call("INFO"))
                self.assert_refuses(server.command() + ["--logfile", ""], "in use")
                (server.dir / "log").rename(server.dir / "log.1")
                harness.wait_until(logs_to_a_new_file, "it follows the rotation", pause=0.1)
            finally:
                os.kill(pid, signal.SIGTERM)
                harness.wait_until(lambda: not (server.dir / "pid").exists(), "it has stopped")

    def test_the_peer_port_opens_only_on_request(self):
        with Server(kind="kvorum") as server:
            server.start().call("SET", "a", 1)
            with self.assertRaises(ConnectionRefusedError):
                harness.Client(server.port + 1000)
            server.arguments = ["--peer-port", str(server.port + 1000)]
            server.restart()
            with harness.running("kvorum", "--join", f"127.0.0.1:{server.port + 1000}") as other:
                harness.wait_until(lambda: replies(other, [("GET", "a")]) == [b"1"], "it joins")

    def test_changed_users_apply_at_the_next_start(self):
        def logins():
            tried = [("AUTH", "web", "a b"), ("AUTH", "web", "new"), ("AUTH", "added", "c")]
            return [reply == "OK" for reply in replies(server, tried)]

        with Server("--user", "web", "on", ">a b", "~*", "-module", kind="kvorum") as server:
            server.start().call("ACL", "SETUSER", "added", "on", ">c")
            server.restart()
            self.assertEqual(logins(), [True, False, True])
            server.arguments = ["--user", "web", "on", ">new"]
            server.restart()
            self.assertEqual(logins(), [False, True, True])
            server.arguments = []
            self.assertEqual(server.restart().call("ACL", "USERS"), [b"added", b"default"])
            server.arguments = ["--aclfile", "users"]
            for was_saved in (False, True):
                (server.dir / "users").write_text("user web on >new")
                server.restart()
                self.assertEqual(logins(), [False, True, not was_saved])
                replies(server, [("ACL", "SETUSER", "added", "on", ">c"), ("ACL", "SAVE")])

    def test_a_rewrite_saves_the_users_for_a_restore_and_for_redis(self):
        def logins():
            tried = [("web", "old"), ("gone", "a"), ("default", "b"), ("default", "a")]
            tried += [("web", "new"), ("included", "a"), ("flag", "a"), ("o'brien", "a b")]
            return [reply == "OK" for reply in replies(server, [("AUTH", *each) for each in tried])]

        changes = [
            ("ACL", "SETUSER", "web", "resetpass", ">new"),
            ("ACL", "SETUSER", "o'brien", "on", ">a b", '~"*', "(~a +get)"),
            ("ACL", "DELUSER", "gone"),
        ]
        for protection in ("requirepass a", "user default on >a ~* +@all"):
            with Server(kind="kvorum") as server:
                conf, more = server.folder / "redis.conf", server.folder / "more.conf"
                more.write_text("user included on >a")
                conf.write_text(f"include {more}\nuser web on >old\nuser gone on >a\n{protection}")
                server.arguments = [str(conf), "--user", "flag", "on", ">a"]
                commands = [("AUTH", "a"), *changes, *[("CONFIG", "REWRITE")] * 2]
                server.start()
                harness.wait_until(lambda: "Ready to accept" in server.log(), "it has loaded")
                self.assertEqual(replies(server, commands), ["OK"] * 3 + [1] + ["OK"] * 2)
                self.assertIn("ACL file", str(replies(server, [("AUTH", "a"), ("ACL", "LOAD")])[1]))
                expected = [False] * 3 + [True] * 5
                self.assertEqual(logins(), expected)
                replies(server, [("AUTH", "a"), ("ACL", "SETUSER", "web", "off")])
                replies(server, [("AUTH", "a"), ("RAFT", "BACKUP", "b")])
                server.stop()
                shutil.rmtree(data := server.dir / "data")
                restore = ["restore", server.dir / "data-backups/b", "--data-dir", data]
                subprocess.run([harness.binary(), *restore], check=True, capture_output=True)
                for server.kind in ("kvorum", "redis"):
                    server.restart()
                    self.assertEqual(logins(), expected, server.kind)

    def test_changes_after_the_users_were_saved_survive_a_restart(self):
        for line, save in (("", ("CONFIG", "REWRITE")), ("aclfile users", ("ACL", "SAVE"))):
            with Server(kind="kvorum") as server:
                (server.dir / "users").touch()
                (server.dir / "redis.conf").write_text(line)
                server.arguments = [str(server.dir / "redis.conf")]
                commands = [("ACL", "SETUSER", "web"), save, ("ACL", "DELUSER", "web")]
                self.assertEqual(replies(server.start(), commands), ["OK", "OK", 1])
                self.assertEqual(server.restart().call("ACL", "USERS"), [b"default"])

    def test_no_change_succeeds_that_leaves_a_revoked_password_valid(self):
        user, option = ("ACL", "SETUSER", "default"), ("CONFIG", "SET", "requirepass")
        with Server("--requirepass", "a", kind="kvorum") as server:
            client = self.enterContext(server.start().client())
            harness.wait_until(lambda: "Ready to accept" in server.log(), "it has loaded")
            client.call("AUTH", "a")
            for command, answer, valid in (
                ((*user, "resetpass", ">b"), "would stay valid", "a"),
                ((*user, "off", "resetpass", ">b"), "would stay valid", "a"),
                ((*user, "nopass"), "would stay valid", "a"),
                ((*option, "b"), "^OK", "b"),
                ((*user, ">c"), "^OK", "bc"),
                ((*user, "<b"), "would stay valid", "bc"),
                ((*option, "a"), "would stay valid", "bc"),
                ((*option, ""), "^OK", "c"),
                ((*user, "resetpass", ">a"), "^OK", "a"),
            ):
                self.assertRegex(str(client.pipeline([command])[0]), answer)
                accepted = [each for each in "abc" if replies(server, [("AUTH", each)]) == ["OK"]]
                self.assertEqual("".join(accepted), valid, command)
            together = client.pipeline([(*option, "a"), (*user, "resetpass", ">b")])
            self.assertIn("would stay valid", str(together[1]))

    def test_saved_rules_of_the_default_user_leave_no_node_open_that_has_requirepass(self):
        user, rewrite = ("ACL", "SETUSER", "default"), ("CONFIG", "REWRITE")
        for line, save, valid in (("", rewrite, "b"), ("aclfile users", ("ACL", "SAVE"), "a")):
            commands = [(*user, ">a"), save, (*user, "nopass")]
            commands += [("CONFIG", "SET", "requirepass", "b"), rewrite]
            for kind in ("redis", "kvorum"):
                with Server(kind=kind) as server:
                    (server.dir / "users").touch()
                    (server.dir / "redis.conf").write_text(line)
                    server.arguments = [str(server.dir / "redis.conf")]
                    self.assertEqual(replies(server.start(), commands), ["OK"] * 5)
                    refused, login = replies(server.restart(), [("GET", "a"), ("AUTH", valid)])
                    self.assertRegex(str(refused), "^NOAUTH")
                    self.assertEqual(login, "OK")

    def test_a_rewrite_keeps_a_password_that_follows_nopass(self):
        with Server(kind="kvorum") as server:
            conf = server.dir / "redis.conf"
            conf.write_text("requirepass b\nuser default on nopass >a ~* +@all")
            server.arguments = [str(conf)]
            server.start()
            harness.wait_until(lambda: "Ready to accept" in server.log(), "it has loaded")
            commands = [("AUTH", "a"), ("CONFIG", "SET", "requirepass", "c"), ("CONFIG", "REWRITE")]
            _, refused, saved = replies(server, commands)
            self.assertIn("would", str(refused))
            self.assertEqual(saved, "OK")
            logins = replies(server.restart(), [("AUTH", each) for each in "abc"])
            self.assertEqual([each == "OK" for each in logins], [True, False, False])

    def test_users_that_are_saved_at_the_same_time_survive_a_restart(self):
        for line, save in (("", ("CONFIG", "REWRITE")), ("aclfile users", ("ACL", "SAVE"))):
            with Server(kind="kvorum") as server, ThreadPoolExecutor(8) as pool:
                (server.dir / "users").touch()
                (server.dir / "redis.conf").write_text(line)
                server.arguments = [str(server.dir / "redis.conf"), "--server.io-threads", "8"]
                server.start()
                for turn in range(8):
                    changes = [[("ACL", "SETUSER", f"u{n}", f"~a{turn}"), save] for n in range(8)]
                    answers = list(pool.map(replies, [server] * 8, changes))
                    self.assertEqual(answers, [["OK", "OK"]] * 8)
                    replies(server, [("ACL", "SETUSER", f"u{n}", f"~b{turn}") for n in range(8)])
                    users = replies(server, [("ACL", "LIST")])
                    self.assertEqual(replies(server.restart(), [("ACL", "LIST")]), users)

    def test_a_rewrite_on_a_member_keeps_the_users_that_wait_for_acl_load(self):
        peer_port = harness.free_port()
        with Server("--peer-port", peer_port, kind="kvorum") as first:
            replies(first.start(), [("ACL", "SETUSER", "old"), ("SET", "a", 1)])
            conf = first.folder / "redis.conf"
            conf.write_text("user new on >a\n")
            join = ["--join", f"127.0.0.1:{peer_port}", "--peer-port", harness.free_port()]
            with Server(conf, *join, kind="kvorum") as second:
                second.start()
                harness.wait_until(lambda: replies(second, [("GET", "a")]) == [b"1"], "it joins")
                commands = [("CONFIG", "REWRITE"), ("ACL", "LOAD"), ("ACL", "USERS")]
                self.assertEqual(replies(second, commands), ["OK", "OK", [b"default", b"new"]])
                self.assertEqual(conf.read_text(), "user new on >a\n")

    def test_the_last_user_is_removed_beside_our_own_flags_but_not_by_yaml(self):
        with Server(kind="kvorum") as server:
            own = ["--data-dir", str(server.dir / "node")]
            (server.dir / "a.yaml").write_text("server: {max_clients: 99}")
            for arguments, users in (
                (["--user", "web", "on", ">a"], [b"default", b"web"]),
                (["--config", str(server.dir / "a.yaml")], [b"default", b"web"]),
                ([], [b"default"]),
            ):
                server.arguments = own + arguments
                self.assertEqual(server.start().call("ACL", "USERS"), users)
                self.assertEqual(server.stop(), 0)

    def test_a_member_keeps_the_password_of_its_configured_default_user(self):
        peer_port = harness.free_port()
        common = ["--requirepass", "a", "--raft.secret", "a long secret for both members"]
        rules = ["--user", "default", "on", ">a", "~*", "+@all"]
        join = ["--join", f"127.0.0.1:{peer_port}", "--peer-port", harness.free_port()]
        writes = [("AUTH", "a"), ("ACL", "SETUSER", "web", "on", ">b"), ("SET", "a", 1)]
        reads = [("GET", "a"), ("AUTH", "web", "b"), ("AUTH", "a"), ("GET", "a")]
        with Server(*common, "--peer-port", peer_port, kind="kvorum") as first:
            first.launch()
            harness.wait_until(lambda: "ready for clients" in first.log(), "it serves")
            self.assertEqual(replies(first, writes), ["OK"] * 3)
            with Server(*common, *rules, *join, kind="kvorum") as second:
                for start in (second.start, second.restart):
                    start()
                    harness.wait_until(lambda: replies(second, reads)[-1] == b"1", "it has joined")
                    refused, *others = replies(second, reads)
                    self.assertRegex(str(refused), "^NOAUTH")
                    self.assertEqual(others, ["OK", "OK", b"1"])

    def test_renamed_commands_are_refused_as_in_redis(self):
        renamed = {"FLUSHALL": "", "keys": "", "CONFIG": "Options", "del": "drop", "module": ""}
        commands = [("SET", "a", 1), ("flushall",), ("DEL", "a"), ("CONFIG", "GET", "timeout")]
        commands += [("OPTIONS", "GET", "timeout"), ("MULTI",), ("KEYS", "*"), ("EXEC",)]
        for call in ("'flushall'", "'keys', '*'", "'del', 'a'"):
            commands.append(("EVAL", f"return redis.pcall({call}).err ~= nil", 0))
        commands += [("MULTI",), ("drop", "a"), ("EXEC",), ("SET", "b", 1), ("drop", "b")]
        options = [word for names in renamed.items() for word in ("--rename-command", *names)]
        with Server("--appendonly", "yes", *options) as server:
            expected = repr(replies(server.start(), commands))
            self.assertEqual(repr(replies(server.end_redis().start(), commands)), expected)
            server.arguments = []
            self.assertEqual(server.restart().call("DBSIZE"), 0)
            server.kill()
            self.assert_refuses(server.command() + ["--rename-command", "flushal", ""], "flushal")

    def test_the_restrictions_of_tls_hold(self):
        with Server(kind="kvorum") as server:
            authority = certificates.Authority(server.dir, "ca")
            own, client = authority.issue("server"), authority.issue("client")
            key, trusted, port = server.dir / "key", server.dir / "trusted", harness.free_port()
            certificates.openssl("pkey", "-in", own.key, "-aes128", "-passout=pass:a", "-out", key)
            trusted.mkdir()
            shutil.copy(authority.cert, trusted)
            certificates.openssl("rehash", trusted)
            ciphers = {
                ssl.TLSVersion.TLSv1_2: "ECDHE-ECDSA-AES128-GCM-SHA256",
                ssl.TLSVersion.TLSv1_3: "TLS_AES_128_GCM_SHA256",
            }
            server.arguments = (
                f"--tls-port {port} --tls-cert-file {own.cert} --tls-key-file key "
                "--tls-key-file-pass a --tls-ca-cert-dir trusted --tls-cluster yes "
                + "--tls-ciphers {} --tls-ciphersuites {}".format(*ciphers.values())
            ).split()
            server.start()
            for version, cipher in ciphers.items():
                with certificates.Client(port, authority.context(client, version)) as connection:
                    self.assertEqual(connection.call("PING"), "PONG")
                    self.assertEqual(connection.socket.cipher()[0], cipher)
            with self.assertRaises(OSError), certificates.Client(port, authority.context()) as bare:
                bare.call("PING")

            def is_distrusted():
                try:
                    with certificates.Client(port, authority.context(client)) as connection:
                        return connection.call("PING") != "PONG"
                except OSError:
                    return True

            shutil.copy(certificates.Authority(server.dir, "next").cert, trusted)
            (trusted / pathlib.Path(authority.cert).name).unlink()
            certificates.openssl("rehash", trusted)
            harness.wait_until(is_distrusted, "the removed authority is not trusted", pause=0.2)
            self.assertEqual(server.call("PING"), "PONG")


if __name__ == "__main__":
    unittest.main()
