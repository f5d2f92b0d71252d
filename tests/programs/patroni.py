"""A PostgreSQL server under Patroni."""

import contextlib
import glob
import json
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import tempfile

import psycopg2
from tests.clients import harness


class Database:
    def __init__(self, name, store, **timings):
        """`store` is the section of patroni.yml for its configuration store."""
        harness.require_program("patroni")
        programs = glob.glob("/usr/lib/postgresql/*/bin") or harness.missing("postgresql")
        self.port = harness.free_port()
        folder = tempfile.mkdtemp(prefix="kvorum-patroni-")
        self.folder = pathlib.Path(folder)
        address, api = f"127.0.0.1:{self.port}", f"127.0.0.1:{harness.free_port()}"
        self.settings = {
            "scope": "pg",
            "name": name,
            **store,
            "restapi": {"listen": api, "connect_address": api},
            "watchdog": {"mode": "off"},
            "bootstrap": {
                "dcs": timings,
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
        shutil.rmtree(self.folder)

    def crash(self):
        """Like the loss of the machine: neither Patroni nor PostgreSQL tells anybody."""
        postmaster = int((self.folder / "data/postmaster.pid").read_text().split()[0])
        self.process.kill()
        self.process.wait()
        os.kill(postmaster, signal.SIGQUIT)
        harness.wait_until(lambda: self.is_primary() is None, "PostgreSQL has ended")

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
