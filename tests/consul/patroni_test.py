"""Patroni with two PostgreSQL servers: kill -9 of kvorum's leader keeps the primary, and a primary
that loses kvorum steps down before the other one takes over."""

import concurrent.futures
import contextlib
import glob
import json
import os
import pathlib
import pwd
import shutil
import subprocess
import tempfile
import threading

import psycopg2
from tests.clients import harness
from tests.consul.kv_support import FailOverCase, entry, main, wait_until


class Database:
    def __init__(self, name, agent, folder):
        programs = glob.glob("/usr/lib/postgresql/*/bin") or harness.missing("postgresql")
        self.port = harness.free_port()
        self.folder = pathlib.Path(folder)
        address, api = f"127.0.0.1:{self.port}", f"127.0.0.1:{harness.free_port()}"
        self.settings = {
            "scope": "pg",
            "name": name,
            "consul": {"host": agent.address, "register_service": True},
            "restapi": {"listen": api, "connect_address": api},
            "watchdog": {"mode": "off"},
            "bootstrap": {
                "dcs": {"ttl": 30, "loop_wait": 2, "retry_timeout": 10},
                "initdb": ["no-sync", {"auth": "trust"}],
            },
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "bin_dir": max(programs),
                "data_dir": f"{folder}/data",
                "pgpass": f"{folder}/pgpass",
                "authentication": {
                    "superuser": {"username": "postgres"},
                    "replication": {"username": "replicator", "password": "secret"},
                },
                "basebackup": ["no-sync", {"checkpoint": "fast"}],
                "parameters": {"unix_socket_directories": folder, "fsync": "off"},
            },
        }

    def __enter__(self):
        (self.folder / "patroni.yml").write_text(json.dumps(self.settings))
        account = {}
        if os.getuid() == 0:  # PostgreSQL refuses to run as root
            account = {"user": "nobody", "group": pwd.getpwnam("nobody").pw_gid}
            shutil.chown(self.folder, **account)
        self.process = subprocess.Popen(
            ["patroni", "patroni.yml"],
            cwd=self.folder,
            env={"PATH": "/usr/bin:/bin", "HOME": str(self.folder)},
            preexec_fn=harness.die_with_parent,
            **account,
        )
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(120)

    def ask(self, query):
        """The first value of the result, or None after an error."""
        address = f"host=127.0.0.1 port={self.port} user=postgres connect_timeout=10"
        with contextlib.suppress(psycopg2.Error):
            with contextlib.closing(psycopg2.connect(address)) as link, link:
                cursor = link.cursor()
                cursor.execute(query)
                return cursor.fetchone()[0]

    def is_primary(self):
        return self.ask("select not pg_is_in_recovery()")


class Patroni(FailOverCase):
    def start(self, name, agent):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-patroni-"))
        return self.enterContext(Database(name, agent, folder))

    def wait_advertised(self, database):
        def ports():
            reply = self.second.get("/v1/health/service/pg?tag=primary&passing")
            return reply.status == 200 and [each["Service"]["Port"] for each in reply.json]

        wait_until(lambda: ports() == [database.port], "the registry has the primary")

    def test_there_are_never_two_primaries(self):
        harness.require_program("patroni")
        old = self.start("old", self.first)
        wait_until(lambda: entry(self.first, "service/pg/leader"), "the first server leads")
        self.assertEqual(old.ask("create table t as select 1 as n; select 1"), 1)
        new = self.start("new", self.second)
        wait_until(lambda: new.ask("select sum(n) from t") == 1, "the replica follows")
        self.wait_advertised(old)
        stop = threading.Event()

        def observe():
            while not stop.wait(0.2):
                self.assertFalse(new.is_primary() and old.is_primary(), "two primaries")

        observer = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(observe)
        self.addCleanup(stop.set)

        lock = entry(self.first, "service/pg/leader")
        self.fail_over()
        status = entry(self.first, "service/pg/status")
        self.assertEqual(old.ask("insert into t values (2) returning n"), 2)
        wait_until(lambda: entry(self.first, "service/pg/status") != status, "the primary reports")
        self.assertEqual(entry(self.second, "service/pg/leader"), lock)

        self.cluster.restore()
        self.cluster.make_leader(self.first.server)
        self.first.server.kill()
        wait_until(new.is_primary, "the replica takes over")
        self.assertEqual(new.ask("insert into t values (4); select sum(n) from t"), 7)
        self.cluster.restore()
        wait_until(lambda: old.ask("select sum(n) from t") == 7, "the old primary follows")
        self.wait_advertised(new)
        stop.set()
        observer.result()


if __name__ == "__main__":
    main()
