#!/usr/bin/env python3
"""The chart's scripts, with age and rclone, against the S3 port of SeaweedFS on loopback."""

import concurrent.futures
import contextlib
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import unittest

from tests.clients import harness
from tests.maintenance.archive_case import WAIT_SECONDS
from tests.maintenance.archive_test import OneNode

SCRIPTS = harness.ROOT / "tools/packaging/helm/files"
# With static keys, rclone looks for no credentials elsewhere.
REMOTE = """[s3]
type = s3
provider = SeaweedFS
env_auth = false
access_key_id = tester
secret_access_key = only-for-this-test
region = us-east-1
endpoint = http://127.0.0.1:{port}
"""


def accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Offsite(OneNode):
    def setUp(self):
        super().setUp()
        for name in ("age", "rclone"):
            harness.require_program(name)
        (self.folder / "kvorum").symlink_to(os.path.abspath(harness.binary()))
        self.variables = {
            "PATH": f"{self.folder}:{os.environ['PATH']}",
            "HOME": str(self.folder),
            "RCLONE_CONFIG": str(self.folder / "rclone.conf"),
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        (self.folder / "rclone.conf").write_text(REMOTE.format(port=self.start_seaweedfs()))
        self.shell("rclone mkdir s3:bucket")
        self.shell("rclone config create sealed crypt remote=s3:bucket password=secret")
        self.start_node()

    def spawn(self, log, *command):
        with open(self.folder / log, "w") as file:
            options = {"cwd": self.folder, "env": self.variables, "stdout": file, "stderr": file}
            process = subprocess.Popen(command, preexec_fn=harness.die_with_parent, **options)
        self.addCleanup(self.enterContext(process).terminate)
        return process

    def start_seaweedfs(self):
        weed = os.environ.get("KVORUM_WEED") or shutil.which("weed") or harness.missing("SeaweedFS")
        keys = {"accessKey": "tester", "secretKey": "only-for-this-test"}
        user = {"name": "tester", "credentials": [keys], "actions": ["Admin"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [user]}))
        (self.folder / "weed").mkdir()
        flags = """-dir=weed -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false
            -master.peers=none -master.volumeSizeLimitMB=256 -volume.max=32 -volume.minFreeSpace=0
            -filer.localSocket=filer.sock -s3 -s3.config=s3.json -s3.localSocket=s3.sock
            -s3.port.iceberg=0""".split()
        for part in ("master", "volume", "filer", "s3"):
            port = harness.free_port()
            flags += [f"-{part}.port={port}", f"-{part}.port.grpc={harness.free_port()}"]
        self.addCleanup(self.spawn("weed.log", weed, "server", *flags).kill)
        harness.wait_until(lambda: accepts(port), "SeaweedFS listens", pause=0.02)
        return port

    def shell(self, line, statuses=(0,)):
        options = {"cwd": self.folder, "env": self.variables, "timeout": 5 * WAIT_SECONDS}
        command = ["bash", "-o", "pipefail", "-c", line]
        done = subprocess.run(command, capture_output=True, text=True, **options)
        self.assertIn(done.returncode, statuses, done.stdout + done.stderr)
        return done.stdout

    @contextlib.contextmanager
    def writing(self):
        ended = threading.Event()

        def write():
            with harness.Client(self.node.port, timeout=WAIT_SECONDS) as client:
                while not ended.is_set():
                    client.call("INCR", "count")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                yield
            finally:
                ended.set()
            writer.result()

    def restored_count(self, remote):
        self.shell(f"rm -rf fetched && rclone copy {remote} fetched")
        source, flags = self.folder / "fetched", []
        output = self.shell("rm -rf tried && kvorum restore fetched --data-dir tried 2>&1", [0, 1])
        if "a log file is missing" in output:  # an upload was under way, or has failed
            way, value = re.findall(r"(--until|the base backup) (\S+)", output)[-1]
            if way == "--until":
                flags = [way, value]
            else:
                source = self.folder / value
        return int(self.restored_value("count", *flags, source=source) or 0)

    def test_a_stream(self):
        for number in range(12):  # several chunks of an upload
            self.call("SET", number, os.urandom(1 << 20))
        self.call("SET", "key", "precious")
        self.variables["RECIPIENTS"] = self.shell("age-keygen -o key && age-keygen -y key")
        self.variables["DESTINATION"] = "s3:bucket/backups"
        upload = f"'{SCRIPTS}/upload-backup' --nodes 127.0.0.1:"
        self.shell(f"{upload}{self.node.port}")
        self.shell(f"{upload}{harness.free_port()}", [1])
        (name,) = self.shell("rclone lsf $DESTINATION").split()
        fetch = f"rclone cat $DESTINATION/{name}"
        self.assertEqual(self.shell(f"{fetch} | grep -c precious", [1]), "0\n")
        restore = "age -d -i key | kvorum restore - --data-dir data"
        self.assertIn("cut off", self.shell(f"{fetch} --head 6000000 | {restore} 2>&1", [1]))
        self.assertFalse((self.folder / "data").exists())
        self.assertIn("restored 13 keys", self.shell(f"{fetch} | {restore}"))
        self.assertIn("key = precious", self.shell("kvorum check data --keys"))

    def test_a_copy_has_what_was_archived_when_it_began(self):
        running = self.start("--every", "3s", "--keep", "2").wait_for("verified")
        with self.writing():
            self.spawn("copy.log", SCRIPTS / "copy-archive", self.archive, "sealed:a", "0.2")

            def copies():
                return (self.folder / "copy.log").read_text().count("copied to")

            for removed in range(4):
                running.wait_for("removed", removed)
                archived, before = self.head("revision"), copies()
                harness.wait_until(
                    lambda: copies() >= before + 2, "a copy begins and ends", pause=0.02
                )
                self.assertGreaterEqual(self.restored_count("sealed:a"), archived)

    def test_copies_without_the_flags_and_killed_ones(self):
        self.call("INCR", "count")
        self.start("--every", "3s", "--keep", "3").wait_for("verified")
        slow = "rclone sync --bwlimit 30k --transfers 1"
        with self.writing():
            for command in ("rclone copy", f"timeout -s KILL 2 {slow}", "rclone sync") * 3:
                # rclone fails on the files that change.
                self.shell(f"{command} --low-level-retries 1 archive s3:bucket/a || true")
                self.assertGreater(self.restored_count("s3:bucket/a"), 0)


if __name__ == "__main__":
    unittest.main()
