#!/usr/bin/env python3
"""The files that a start reads, as editors and other servers save them, and --check-config."""

import hashlib
import os
import subprocess
import unittest
from unittest import mock

from tests.cli.watch_case import WAIT_SECONDS, WatchCase
from tests.clients import harness
from tests.cluster.nodes import Cluster

FORMS = ["{}\r\n", "\ufeff{}\n", "\n\n{}  \r\n\r\n"]
HASH = hashlib.sha256(b"pw").hexdigest()
USERS = f"""user default on nopass sanitize-payload ~* &* alldbs +@all
USER six on #{HASH} ~* &* +@all -@dangerous +host: +post -stralgo -pfdebug -memory|malloc-stats
user eight on #{HASH} ~* resetchannels -@all +@read +@json +ft.search -hotkeys|get -arget
user nine on #{HASH} resetchannels alldbs -@all (~* resetchannels alldbs -@all +get -clusterscan)
"""


def with_checksum(lines):
    crc = 0xFFFFFFFF
    for byte in lines.encode():
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)  # CRC-32C
    return f"{lines}crc {crc ^ 0xFFFFFFFF:08x}\n"


class Start(WatchCase):
    def save(self, name, text):
        (self.folder / name).write_bytes(text.encode())
        return str(self.folder / name)

    def node(self, *flags):
        command = [harness.binary(), "--port", str(harness.free_port()), *map(str, flags)]
        return subprocess.run(
            command, cwd=self.folder, capture_output=True, text=True, timeout=WAIT_SECONDS
        )

    def test_a_password_is_what_was_meant_and_what_older_clients_send(self):
        for form in FORMS:
            file = self.save("password", form.format("Secret"))
            with (
                mock.patch.dict(os.environ, KVORUM_SERVER_REQUIREPASS_FILE=file),
                harness.running("kvorum") as server,
                server.client() as client,
            ):
                verbatim = next(line for line in form.format("Secret").split("\n") if line)
                verbatim = verbatim.removeprefix("\ufeff")
                passwords = ("Secret", verbatim, "secret")
                replies = client.pipeline([("AUTH", each) for each in passwords])
                self.assertEqual([reply == "OK" for reply in replies], [True, True, False])
                self.nodes = [server]
                self.kvorum("register", "--password-file", file, "--lock", "l", "--", "true")

    def test_a_password_means_the_same_in_a_file_a_variable_and_a_flag(self):
        for given, meant in ("!a #b \r\n", "!a #b"), ("one\ntwo\n", "one\ntwo"):
            file = self.save("password", given)
            for variables, flags in (
                ({"KVORUM_SERVER_REQUIREPASS_FILE": file}, []),
                ({"KVORUM_SERVER_REQUIREPASS": given}, []),
                ({}, ["--requirepass", given]),
            ):
                with (
                    mock.patch.dict(os.environ, variables, KVORUM_PASSWORD=given),
                    harness.running("kvorum", *flags) as server,
                    server.client() as client,
                ):
                    replies = client.pipeline([("AUTH", each) for each in (given, meant, "one")])
                    one_line = file in variables.values() and given.startswith("one")
                    self.assertEqual([reply == "OK" for reply in replies], [True, True, one_line])
                    self.nodes = [server]
                    self.kvorum("register", "--lock", "l", "--", "true")
                    if one_line or not given.startswith("one"):
                        self.kvorum("register", "--password-file", file, "--lock=l", "--", "true")
                    client.call("CONFIG", "SET", "requirepass", "new")
                    self.assertRaises(harness.ReplyError, client.call, "AUTH", meant)

    def test_a_client_sends_only_the_password_that_was_meant(self):
        self.call("ACL", "SETUSER", "old", "on", ">pw\r", "~*", "+@all")
        login = ["--user", "old", "--password-file", self.save("password", "pw\r\n")]
        command = [harness.binary(), "register", "--nodes", f"127.0.0.1:{self.server.port}", *login]
        done = subprocess.run(
            [*command, "--lock", "l", "--", "true"], capture_output=True, timeout=WAIT_SECONDS
        )
        self.assertIn(b"WRONGPASS", done.stderr)

    def test_an_importer_takes_the_password_in_a_url_exactly(self):
        with harness.running("redis") as redis, redis.client() as client:
            client.call("SET", "k", "v")
            client.call("ACL", "SETUSER", "old", "on", ">pw ", "~*", "+@all")
            self.kvorum("import", f"redis://old:pw%20@127.0.0.1:{redis.port}", "--scan", "--once")
        self.assertEqual(self.call("GET", "k"), b"v")

    def test_members_whose_secret_was_saved_differently_form_a_cluster(self):
        with Cluster(0, proxied=False) as cluster:
            for number, text in enumerate(["s  \r\n", "s\n", "\ufeffs\t\n"]):
                file = self.save(f"secret{number}", text)
                with mock.patch.dict(os.environ, KVORUM_RAFT_SECRET_FILE=file):
                    cluster.join()
            cluster.wait_voters(3, WAIT_SECONDS)

    def test_members_with_a_secret_in_a_file_or_a_variable_form_a_cluster(self):
        with Cluster(0, proxied=False) as cluster:
            for suffix, text in ("_FILE", self.save("secret", "s\n")), ("", "s\n"), ("", "s"):
                with mock.patch.dict(os.environ, {"KVORUM_RAFT_SECRET" + suffix: text}):
                    cluster.join()
            cluster.wait_voters(3, WAIT_SECONDS)

    def test_users_files_of_other_servers_load(self):
        text = "\ufeff" + USERS.replace("\n", " \r\n\r\n")
        with harness.running("kvorum", "--acl.file", self.save("users", text)) as server:
            for name in ("six", "eight", "nine"):
                with server.client() as client:
                    replies = client.pipeline([("AUTH", name, "pw"), ("GET", "a"), ("FLUSHALL",)])
                self.assertEqual([str(reply)[:6] for reply in replies], ["OK", "None", "NOPERM"])

    def test_the_check_refuses_what_the_start_refuses(self):
        (self.folder / "redis/appendonlydir").mkdir(parents=True)
        self.save("file", "")
        port = harness.free_port()
        for flags, message in {
            "--acl.file " + self.save("a", "user a +@all -flushal"): "flushal",
            "--acl.file " + self.save("b", "user a db=0,x +@all"): "db=0,x",
            f"--dns.port {port} --dns.secondaries 127.0.0.0/24": "dns.secondaries",
            f"--dns.port {port} --dns.tsig-key name": "dns.tsig_key",
            f"--dns.port {port} --dns.update-key name": "dns.update_key",
            f"--dns.port {port} --dns.update-names host*.test": "dns.update_names",
            f"--dns.port {port} --dns.trusted-networks 10.0.0.1/8": "dns.trusted_networks",
            f"--http.port {port} --http.auth-clients yes": "http.auth_clients",
            f"--http.port {port} --dns.port {port}": str(port),
            f"--http.port {port} --http.bind localhost --dns.port {port}": str(port),
            f"--tls-port {port} --tls.cert-file x --tls.key-file x --tls.auth-clients no": "x",
            "--bind 192.0.2.1": "192.0.2.1",
            "--data-dir file": "file",
            "--data-dir redis": "kvorum import redis",
            "--pid-file missing/pid": "missing",
            "--config " + self.save("redis.conf", "port 7000\n"): "'kvorum ",
        }.items():
            for more in ([], ["--check-config"]):
                done = self.node("--storage.cache-bytes", "64MiB", *flags.split(), *more)
                self.assertEqual((done.returncode, done.stdout), (1, ""), (flags, more))
                self.assertIn(message, done.stderr)
        self.assertEqual(os.listdir(self.folder / "redis"), ["appendonlydir"])

    def test_the_check_only_warns_of_a_data_folder_that_nobody_named(self):
        self.save("data", "")
        done = self.node("--check-config")
        self.assertEqual((done.returncode, done.stdout), (0, "ok\n"))
        self.assertIn("warning: node.data_dir", done.stderr)
        file = self.save("options", "node: {data_dir: data/below}")
        with mock.patch.dict(os.environ):
            os.environ.pop("STATE_DIRECTORY", None)
            for flags in ("--data-dir data", "--node.data_dir=data", f"--config {file}"):
                self.assertEqual(self.node("--check-config", *flags.split()).returncode, 1, flags)

    def test_the_check_accepts_what_the_start_accepts(self):
        for flags in (
            "--data-dir a --pid-file a/pid --unix-socket a/socket",
            "--data-dir b/data/ --pid-file b/pid",
            "--log-file c/log --pid-file c/pid",
            "--bind=-192.0.2.1 --unix-socket socket --pid-file pid",
        ):
            with self.subTest(flags):
                words = flags.split()
                self.assertEqual(self.node(*words, "--check-config").stderr, "")
                pid_file = self.folder / words[words.index("--pid-file") + 1]
                words += ["--port", str(harness.free_port()), *harness.cache_arguments]
                with subprocess.Popen([harness.binary(), *words], cwd=self.folder) as node:
                    try:
                        harness.wait_until(pid_file.exists, "the node has started")
                    finally:
                        node.terminate()
                self.assertEqual(node.returncode, 0)

    def test_the_check_accepts_an_interrupted_takeover(self):
        with harness.running("kvorum") as server:
            with server.client() as client:
                client.call("SET", "k", "v")
            server.stop()
            data = server.folder / "data"
            old = dict(line.split() for line in (data / "identity").read_text().splitlines())
            identity = "format 1-unfinished\ncluster {}\nnode {node}\nformer {cluster}\n"
            (data / "identity").write_text(with_checksum(identity.format("1" * 32, **old)))
            self.assertIn("interrupted", self.node("--data-dir", data, "--check-config").stderr)
            plan = "cluster {cluster}\nleader {node}\nsite =\nkept {node}\n"
            (data / "takeover").write_text(with_checksum(plan.format(**old)))
            checked = self.node("--data-dir", data, "--check-config")
            with server.start().client() as client:
                self.assertEqual(client.call("GET", "k"), b"v")
            self.assertEqual(checked.stdout, "ok\n", checked.stderr)

    def test_the_check_passes_beside_the_running_node(self):
        flags = ["--port", self.server.port, "--data-dir", self.server.folder / "data"]
        self.assertEqual(self.node(*flags, "--check-config").stdout, "ok\n")

    def test_put_and_delete_point_to_set_and_del_except_in_scripts(self):
        for name in ("PUT", "delete"):
            with self.assertRaisesRegex(harness.ReplyError, "^ERR unknown command .*SET.*DEL"):
                self.call(name, "k")
            self.assertNotIn(b"SET", self.call("EVAL", f"return redis.pcall('{name}').err", 0))

    def test_consistency_and_watch_options_have_their_other_names(self):
        for name in ("LinearizableRead", "LeaseRead", "EventualConsistency"):
            self.call("CLIENT", "CONSISTENCY", name)
            self.assertTrue(name.upper().encode().startswith(self.call("CLIENT", "CONSISTENCY")))
        self.call("CONFIG", "SET", "raft.watch.progress_interval_ms", 4321)
        self.assertEqual(self.call("CONFIG", "GET", "watch.progress_interval_ms")[1], b"4321")
        nested = self.call("CONFIG", "GET", "raft.watch.*")
        self.assertEqual(nested[nested.index(b"raft.watch.progress_interval_ms") + 1], b"4321")
        self.assertNotIn(b"raft.watch.enabled", self.call("CONFIG", "GET", "raft.*"))
        printed = self.node("--raft.watch.event_queue_size", 7, "--print-config").stdout
        self.assertIn("  event_queue_size: 7\n", printed)

    def test_a_backup_folder_that_cannot_be_made_is_not_called_missing(self):
        with harness.running("kvorum", "--node.backup-dir", "/sys/kvorum-backups") as server:
            with server.client() as client, self.assertRaises(harness.ReplyError) as refusal:
                client.call("RAFT", "BACKUP", "a")
        self.assertRegex(str(refusal.exception), "not permitted|Permission denied|Read-only")


if __name__ == "__main__":
    unittest.main()
