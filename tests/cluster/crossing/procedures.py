"""The procedures that create or convert a folder, for crash_points_test.py to interrupt."""

import shutil
import subprocess

from tests.clients import harness
from tests.cluster.crossing.machine import Machine
from tests.cluster.nodes import WAIT_SECONDS, with_faults
from tests.cluster.releases.content import OPTIONS, content
from tests.cluster.releases.stored import RELEASES, difference, unpack
from tests.cluster.upgrade_test import LEVEL, wait_level

OWN_DATABASE = 16  # no release has it, so our writes do not change what a release stored
ARGUMENTS = [*OPTIONS, "--databases", "17", "--storage.min-free-bytes", "1MiB"]


class FirstStart(harness.Server):
    """A node starts on an empty disk, takes writes and a checkpoint, and stops."""

    def __init__(self, parent):
        super().__init__("kvorum", ARGUMENTS, parent)
        self.machine = Machine(self.folder)
        self.data = self.machine.disk / "parent/data"
        self.subcommand = []
        self.sent = self.acknowledged = 0

    def command(self):
        place = ["--port", str(self.port), "--bind", "127.0.0.1", "--data-dir", self.data]
        options = [*place, *harness.cache_arguments, *self.arguments]
        return with_faults([harness.binary(), *self.subcommand, *options], [self.machine])

    def call(self, *command):
        with self.client() as client:
            wait_level(client, LEVEL)
            client.call("SELECT", OWN_DATABASE)
            return client.call(*command)

    def write(self):
        self.sent += 1
        assert self.call("INCR", "count") == self.sent
        self.acknowledged = self.sent

    def perform(self):
        self.start()
        self.write()
        self.call("SAVE")
        self.write()
        assert self.stop() == 0

    def recover(self):
        """What the manual tells the operator to do after a crash."""
        self.start()

    def check(self):
        count = int(self.call("GET", "count") or 0)
        assert self.acknowledged <= count <= self.sent, (self.acknowledged, count, self.sent)
        self.sent = self.acknowledged = count  # what was read must stay


class RedisFiles(FirstStart):
    """The first start loads an append-only file, which must take effect exactly once."""

    def __init__(self, parent):
        super().__init__(parent)
        self.sent = self.acknowledged = 100
        commands = harness.encode("SELECT", OWN_DATABASE) + harness.encode("INCR", "count") * 100
        (self.machine.disk / "appendonly.aof").write_bytes(commands)
        self.arguments += ["--dir", self.machine.disk, "--appendonly", "yes"]


class Upgrade(FirstStart):
    """The node starts on the folder of a killed release, and raises the feature level."""

    def __init__(self, parent, release, name):
        super().__init__(parent)
        self.level, self.expected = unpack(release, name, self.folder)
        self.data.parent.mkdir()
        (self.folder / name).rename(self.data)

    def check(self):
        super().check()
        with self.client() as client:
            found = content(client, self.level)
        assert found == self.expected, difference(found, self.expected)


class NewCluster(Upgrade):
    """A subcommand begins a new cluster. It is run again unless it has succeeded."""

    def __init__(self, parent, name, *subcommand):
        super().__init__(parent, [*RELEASES][-1], name)
        self.subcommand = list(subcommand)
        for number in range(OWN_DATABASE):
            self.expected[f"database {number}"]["history"] = []

    def perform(self):
        self.launch()
        assert self.process.wait(WAIT_SECONDS) == 0
        self.subcommand = []

    def recover(self):
        if self.subcommand:
            self.perform()
        self.start()


class Restore(NewCluster):
    def __init__(self, parent):
        super().__init__(parent, "backup", "restore")
        self.subcommand.append(self.data.rename(self.folder / "backup"))
        self.data.parent.rmdir()

    def recover(self):
        if self.subcommand and (self.data / "identity").exists():
            # The restore was complete. A node may have run since, so nothing is overwritten.
            self.launch()
            assert self.process.wait(WAIT_SECONDS) == 1 and "is not empty" in self.log()
            self.data.rename(self.data.with_name("aside"))
            self.data.mkdir()
        super().recover()


class Archive(FirstStart):
    """The process is an archiver. Its node has another disk, and does not crash."""

    def __init__(self, parent):
        super().__init__(parent)
        self.node = harness.Server("kvorum", ARGUMENTS, self.folder).start()

    def command(self):
        archiver = ["backup", "--archive", self.data, "--nodes", f"127.0.0.1:{self.node.port}"]
        return with_faults([harness.binary(), *archiver], [self.machine])

    def restored_keys(self):
        target = self.folder / "restored"
        shutil.rmtree(target, ignore_errors=True)
        restore = [harness.binary(), "restore", self.data, "--data-dir", target, *ARGUMENTS]
        done = subprocess.run(restore, capture_output=True, text=True, timeout=WAIT_SECONDS)
        return int(done.stdout.split("restored ")[1].split()[0]) if done.returncode == 0 else 0

    def is_complete(self):
        assert self.process.poll() is None, "the archiver has ended"
        return self.restored_keys() == self.sent

    def write(self):
        self.sent += 1
        with self.node.client() as client:
            client.call("SET", self.sent, "")
        self.launch()
        harness.wait_until(self.is_complete, "the archive has the write", pause=0.1)
        assert self.stop() == 0
        self.acknowledged = self.sent

    def perform(self):
        self.write()
        self.write()

    def recover(self):
        """Starts no archiver yet, because it would replace what the archive has lost."""

    def check(self):
        assert self.restored_keys() >= self.acknowledged

    def close(self):
        self.node.close()
        super().close()


# name: the class and its arguments
PROCEDURES = {
    "first-start": (FirstStart,),
    "redis-files": (RedisFiles,),
    **{f"upgrade-{release}": (Upgrade, release, "kept") for release in RELEASES},
    "upgrade-during-copy": (Upgrade, "394bd693", "copying"),
    "restore": (Restore,),
    "force-new-cluster": (NewCluster, "kept", "force-new-cluster", "--yes"),
    "archive": (Archive,),
}
