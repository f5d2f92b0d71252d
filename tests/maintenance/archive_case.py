"""What the tests of archives share."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.clients import harness

WAIT_SECONDS = 60


def call(node, *command):
    with harness.Client(node.port, timeout=WAIT_SECONDS) as client:
        return client.call(*command)


def status_of(node, field):
    status = call(node, "RAFT", "STATUS")
    return status[status.index(field.encode()) + 1].decode()


def last_id(node, key):
    return call(node, "XREVRANGE", f"__watch__:{key}", "+", "-", "COUNT", 1)[0][0].decode()


class Archiver:
    def __init__(self, folder, nodes, flags, environment=None, wrapper=()):
        addresses = ",".join(f"127.0.0.1:{node.port}" for node in nodes)
        self.file = tempfile.NamedTemporaryFile()
        command = [harness.binary(), "backup", "--archive", folder, "--nodes", addresses, *flags]
        self.process = subprocess.Popen(
            [*wrapper, *command],
            stdout=self.file,
            stderr=subprocess.STDOUT,
            preexec_fn=harness.die_with_parent,
            env=os.environ | (environment or {}),
        )

    def output(self):
        return pathlib.Path(self.file.name).read_text()

    def wait_for(self, text, times=1):
        harness.wait_until(
            lambda: self.output().count(text) >= times, f"the archiver says '{text}'", pause=0.02
        )
        return self

    def stop(self):
        self.process.terminate()
        assert self.process.wait(WAIT_SECONDS) == 0, self.output()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def close(self):
        self.kill()
        output = self.output()
        self.file.close()
        print(f"--- the archiver\n{output[-3000:]}", flush=True)
        assert "Sanitizer" not in output


class ArchiveCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.archive = self.folder / "archive"

    def archiver(self, nodes, *flags, **options):
        archiver = Archiver(self.archive, nodes, flags, **options)
        self.addCleanup(archiver.close)
        return archiver

    def strands(self):
        return sorted(self.archive.glob("strand-*"))

    def head(self, field):
        """Of the newest strand; -1 if there is none."""
        with contextlib.suppress(IndexError, FileNotFoundError):
            text = (self.strands()[-1] / "head").read_text()
            return int(re.search(rf"^{field} (\d+)", text, re.M)[1])
        return -1

    def wait_archived(self, node):
        """Until the archive has all that `node` has executed."""
        index = int(status_of(node, "commit_index"))
        harness.wait_until(
            lambda: self.head("index") >= index, f"entry {index} is archived", pause=0.02
        )

    def kvorum(self, *words, status=0, environment=None, errors=subprocess.STDOUT):
        done = subprocess.run(
            [harness.binary(), *map(str, words)],
            stdout=subprocess.PIPE,
            stderr=errors,
            errors="replace",
            timeout=2 * WAIT_SECONDS,
            env=os.environ | (environment or {}),
        )
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def events(self, *flags):
        lines = self.kvorum("events", self.archive, "--json", *flags, errors=None).splitlines()
        return [json.loads(line) for line in lines]

    def refusal(self, *flags, status=1, environment=None):
        data = self.folder / "refused"
        words = ("restore", self.archive, "--data-dir", data, *flags)
        output = self.kvorum(*words, status=status, environment=environment)
        self.assertFalse((data / "store").exists())
        return output

    @contextlib.contextmanager
    def restored(self, *flags, source=None, environment=None):
        node = harness.Server("kvorum")
        try:
            words = ("restore", source or self.archive, "--data-dir", node.folder / "data", *flags)
            node.report = self.kvorum(*words, environment=environment)
            yield node.start()
        finally:
            node.close()

    def restored_value(self, key, *flags, **options):
        with self.restored(*flags, **options) as node:
            return call(node, "GET", key)
