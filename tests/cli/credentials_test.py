#!/usr/bin/env python3
"""Subcommands keep working while their passwords, certificates and authorities are renewed."""

import pathlib
import shutil
import subprocess
import unittest

from tests.cli.watch_case import WAIT_SECONDS, WatchCase
from tests.clients import harness
from tests.clients.certificates import Authority

FILES = {"user": "app", "password-file": "password", "cacert": "ca", "cert": "cert", "key": "key"}
TLS_ONLY = ("cacert", "cert", "key")


def login(prefix="", names=tuple(FILES)):
    return [f"--{prefix}{name}={FILES[name]}" for name in names]


class Renewal(WatchCase):
    def setUp(self):
        super().setUp()
        self.old, self.new = Authority(self.folder, "old"), Authority(self.folder, "new")
        self.install(ca=self.old.cert, **self.old.issue("app")._asdict())
        self.set_password("first\n")
        self.admins, self.tools = [], {}
        self.address = self.serve("kvorum")
        self.call = self.admins[0]

    def serve(self, kind, *flags):
        port = harness.free_port()
        tls = ["--tls-port", str(port), *self.old.server_flags(self.old.issue(kind))]
        server = self.enterContext(harness.running(kind, *tls, *flags))
        self.plain_port = server.port
        self.admins.append(self.enterContext(server.client()).call)
        self.admins[-1]("ACL", "SETUSER", "app", "on", ">first", "~*", "&*", "+@all")
        return f"127.0.0.1:{port}"

    def install(self, **files):
        for name, origin in files.items():
            shutil.copy(origin, self.folder / name)

    def set_password(self, text):
        (self.folder / "password").write_text(text)

    def start(self, name, subcommand, *arguments):
        binary = pathlib.Path(harness.binary()).resolve()
        with open(self.folder / name, "w") as log:
            self.tools[name] = subprocess.Popen(
                [binary, subcommand, "--nodes", self.address, "--timeout", "20s", *arguments],
                cwd=self.folder,
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=log,
                preexec_fn=harness.die_with_parent,
            )
        self.enterContext(self.tools[name])
        self.addCleanup(self.tools[name].kill)

    def on_servers(self, *command):
        for call in self.admins:
            call(*command)

    def disconnect(self):
        for user in "app", "default":
            self.on_servers("CLIENT", "KILL", "USER", user)

    def switch_authority(self):
        cert, key = self.new.issue("server")
        files = ["tls-cert-file", cert, "tls-key-file", key, "tls-ca-cert-file", self.new.cert]
        self.on_servers("CONFIG", "SET", *files)

    def renew_files(self):
        self.set_password("second\n")
        self.install(ca=self.new.cert, **self.new.issue("app")._asdict())

    def until(self, condition, what):
        def holds():
            for name, tool in self.tools.items():
                self.assertIsNone(tool.poll(), self.read(name))
            return condition()

        harness.wait_until(holds, what, WAIT_SECONDS, 0.02)

    def test_all_subcommands_wait_for_files_that_are_renewed_late(self):
        self.call("SET", "lock", "taken")
        self.start("register", "register", "--lock", "lock", *login())
        self.start("watch", "watch", "lock", *login())
        self.start("backup", "backup", "--every", "500ms", "--keep", "1", *login())
        self.start("archiver", "backup", "--archive", "archive", *login())
        self.wait_for("register", "waiting for the lock")
        self.wait_for("backup", "verified")
        self.until(lambda: self.call("SET", "lock", 1) and "lock" in self.read("watch"), "an event")
        self.until(lambda: [*self.folder.glob("archive/*/*")], "the archive begins")
        self.on_servers("ACL", "SETUSER", "app", "resetpass", ">second")
        self.disconnect()
        for name in self.tools:
            self.wait_for(name, "WRONGPASS")
        self.switch_authority()
        self.disconnect()
        for name in self.tools:
            self.wait_for(name, "certificate is not valid")
        backups = self.read("backup").count("verified")
        self.renew_files()
        self.call("DEL", "lock")
        self.wait_for("register", "holding the lock")
        self.wait_for("watch", self.call("GET", "lock").decode())
        self.until(lambda: self.read("backup").count("verified") > backups, "another backup")
        self.until(lambda: b"cmd=raft|archive" in self.call("CLIENT", "LIST"), "the archiver")

    def test_an_import_renews_both_sides(self):
        source = self.serve("redis", "--repl-diskless-sync", "no")
        flags = [*login(), *login("source-"), "--spool-dir", "."]
        self.start("import", "import", f"rediss://{source}", *flags)
        self.wait_for("import", "following")
        self.on_servers("ACL", "SETUSER", "app", "resetpass", ">second")
        self.switch_authority()
        self.renew_files()
        self.disconnect()
        self.admins[1]("SET", "late", 1)
        self.until(lambda: self.call("GET", "late"), "the write arrives")
        self.stop(self.tools["import"])

    def test_a_half_written_renewal_interrupts_nothing(self):
        self.start("a", "watch", "key", *login())
        self.start("b", "watch", "key", *login(names=TLS_ONLY))

        def arrives(value):
            self.call("SET", "key", value)
            return all(value in self.read(name) for name in self.tools)

        self.until(lambda: arrives("begun"), "both watch")
        pair = self.new.issue("app")  # which the node does not trust yet
        for name, step in {
            "no-password": (self.folder / "password").unlink,
            "empty-password": lambda: self.set_password(""),
            "cut-password": lambda: self.set_password("sec"),
            "cut-authority": lambda: (self.folder / "ca").write_text(self.read("ca")[:200]),
            "old-key": lambda: self.install(cert=pair.cert),
            "early-certificate": lambda: self.install(key=pair.key),
        }.items():
            step()
            self.disconnect()
            self.until(lambda: arrives(name), name)
        self.assertEqual(self.read("a").count("cannot use ca"), 1)
        self.install(ca=self.new.cert)
        self.disconnect()
        self.wait_for("a", "certificate is not valid")

    def test_the_old_password_gets_its_turn_while_the_node_delays_refusals(self):
        self.start("register", "register", "web/1", "127.0.0.1:80", "--ttl", "2s", *login())
        self.wait_for("register", "registered")
        with harness.Client(self.plain_port) as neighbour:
            for _ in range(2 * WAIT_SECONDS):
                neighbour.send("AUTH", "nobody", "outdated")
            self.set_password("second\n")
            self.disconnect()
            self.call("FLUSHALL")
            self.until(lambda: self.call("DBSIZE"), "the instance is back")

    def test_a_password_from_a_pipe_serves_every_connection(self):
        flags = [*login(names=("user", *TLS_ONLY)), "--password-file", "/dev/stdin"]
        self.start("register", "register", "web/1", "127.0.0.1:80", "--lock", "lock", *flags)
        with self.tools["register"].stdin as pipe:
            pipe.write(b"first\n")
        self.until(lambda: self.call("DBSIZE") == 2, "the lock and the instance")


if __name__ == "__main__":
    unittest.main()
