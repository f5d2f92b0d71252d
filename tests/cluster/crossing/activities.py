"""The long activities. To add one, write a class with its hold points and an `attempt` that causes
it, and list it in ACTIVITIES."""

import base64
import json
import re
import shutil
import time

from tests.clients import harness
from tests.cluster.crossing.activity import (
    APPLIER,
    BASE,
    CHECKPOINT,
    COPY,
    ENGINE,
    EVERYTHING,
    FEED,
    SENDER,
    STORE,
    UNSAVED,
    Activity,
)
from tests.cluster.crossing.checks import check_copy, keys_in, run_tool
from tests.cluster.crossing.evicting import Evict
from tests.cluster.crossing.machine import Machine, Point
from tests.cluster.crossing.prepared import configure, data_of, equip, new_values
from tests.cluster.crossing.scene import Disturbed, failed
from tests.cluster.crossing.state_watch import StateWatch
from tests.cluster.nodes import with_faults

KEYS_FILE = "*/data/store/keys.wt"
IN_A_WRITING_SCRIPT = Point("tanh", thread="!(long-reads|client-*)")


class SendSnapshot(Activity):
    """To a new node, which stops reading in the middle of the largest file."""

    name = "send-snapshot"
    points = [Point("write", "*/keys.wt", "snapshot-in", skip=1)]
    needs = {APPLIER, SENDER, *CHECKPOINT}
    occupies = {COPY, SENDER}
    options = {"raft.max-catch-up-bytes": 1, "raft.disk-stall-ms": 0}
    leads = True

    def __init__(self, scene):
        super().__init__(scene)
        self.keeps_log = scene.options["raft.max-catch-up-bytes"] != 1
        # Two learners would become voters.
        replica = len(scene.cluster.nodes) > len(scene.voters)
        self.joiner = equip(scene.cluster.add_node(replica=replica), scene.options)
        self.joiner.disk.keep_journal()

    def machine(self):
        return self.joiner.disk

    def prepare(self):
        self.joiner.launch()

    def is_held(self):
        if not self.rule.reached() and self.scene.leader() in self.scene.others:
            raise Disturbed
        return self.rule.reached()

    def confirm(self):
        self.joiner.id = self.scene.wait(self.joiner.status, "the new node answers")["node"]
        sending = f"{self.joiner.address} needs a snapshot"
        if any(sending in node.whole_log() for node in self.scene.others):
            raise Disturbed
        assert sending in self.subject.whole_log(), "the subject sends no snapshot"

    def verify(self):
        self.scene.catch_up(self.joiner)


class CatchUp(SendSnapshot):
    """The subject reads from its log files what a new node has missed during its snapshot."""

    name = "catch-up"
    points = [Point("read", "*/wal/*.wal", "archive-feed")]
    needs = {FEED, *SendSnapshot.needs}
    occupies = {FEED}
    options = {
        "raft.max-tail-bytes": "512KiB",
        "raft.max-catch-up-bytes": 0,
        "raft.disk-stall-ms": 0,
    }
    has_missed = False

    def machine(self):
        return self.subject.disk

    def term(self):
        return self.scene.wait(self.scene.others[0].status, "a node answers")["term"]

    def is_held(self):
        if super().is_held():
            return True
        # A subject that was elected anew has not kept its log, and sends a second snapshot.
        snapshots = self.subject.whole_log().count(f"{self.joiner.address} needs a snapshot")
        if self.has_missed and snapshots > 1 and self.term() > self.first_term:
            self.rule.release()
            self.scene.catch_up(self.joiner)
            raise Disturbed
        return False

    def prepare(self):
        self.first_term = self.term()
        self.snapshot = self.joiner.disk.hold(SendSnapshot.points[0])
        super().prepare()

    def attempt(self):
        if not self.has_missed and self.snapshot.reached():
            self.scene.write("missed", 100)
            self.scene.catch_up(self.subject)
            self.scene.insist(self.subject, "SAVE")
            self.snapshot.release()
            self.has_missed = True
        return self.has_missed

    def confirm(self):
        sent = "has the snapshot"
        self.scene.wait(lambda: self.has_missed and sent in self.subject.whole_log(), sent)
        super().confirm()


class InstallSnapshot(Activity):
    """The subject is cut off until the others have dropped the entries that it lacks. It is held
    before, between or after the two renames that exchange the stores."""

    name = "install-snapshot"
    points = [
        Point("rename", "*/data/store.old"),
        Point("rename", "*/data/store"),
        Point("sync", "*/data", "@(log-writer|applier)", skip=1),
    ]
    needs = {APPLIER, STORE, COPY, ENGINE}
    occupies = EVERYTHING
    options = {"raft.max-tail-bytes": "512KiB", "raft.max-catch-up-bytes": 1}
    follows = True

    def prepare(self):
        scene = self.scene
        scene.cluster.isolate(self.subject, "cut")
        scene.wait(lambda: scene.leader() in scene.others, "another node leads", pause=0.15)
        scene.write("missed", 200)
        for node in scene.others:
            scene.catch_up(node)
            scene.insist(node, "SAVE")
        scene.write("missed")
        scene.cluster.heal()
        scene.allow(self.has_arrived, 5)

    def has_arrived(self):
        return "installing a snapshot" in self.subject.whole_log()

    def confirm(self):
        self.scene.wait(self.has_arrived, "the subject installs a snapshot")


class Checkpoint(Activity):
    name = "checkpoint"
    points = [
        Point("write", KEYS_FILE, "snapshotter", skip=1),
        Point("sync", KEYS_FILE, "snapshotter"),
        Point("rename", "*/data/store/WiredTiger.turtle", "snapshotter"),
    ]
    needs = {UNSAVED, *CHECKPOINT}
    occupies = CHECKPOINT

    def attempt(self):
        self.scene.try_write(self.scene.others[0], new_values("unsaved", 3))
        return not failed(self.scene.ask(self.subject, "SAVE"))


class WriteBack(Activity):
    """The engine has some of the rows, and so is in no state of the log."""

    name = "write-back"
    points = [Point("insert", thread="write-back", skip=70)]
    needs = {APPLIER, STORE}
    occupies = {STORE, APPLIER}  # transactions wait once the backlog is large

    def attempt(self):
        return self.scene.try_write(self.scene.others[0], new_values("unwritten", 50))


class Spill(Activity):
    """One transaction exceeds the budget, and is held when it takes a file."""

    name = "spill"
    points = [Point("allocate", "*/data/store/*")]
    needs = {APPLIER}
    occupies = {APPLIER, STORE}
    script = """for _, key in ipairs(KEYS) do redis.call('append', key, key:rep(3000)) end"""

    def attempt(self):
        values = {key: key.encode() * 3000 for key in new_values("spilled", 140, 0)}
        command = ("EVAL", self.script, len(values), *values)
        if not self.rule.reached():
            self.scene.try_write(self.subject, values, command)
        return not failed(self.scene.ask(self.subject, "GET", "anything"))


class Compaction(Activity):
    """A node compacts its files for a while after its disk was low."""

    name = "compaction"
    points = [Point("compact")]
    needs = {APPLIER, COPY, *CHECKPOINT}
    occupies = CHECKPOINT
    low_at = None
    again_seconds = 20

    def make_low(self):
        def notices():
            return self.subject.whole_log().count("is full")

        setting, before = ("CONFIG", "SET", "storage.min_free_bytes"), notices()
        self.low_at = None
        self.scene.insist(self.subject, "BGSAVE")  # only a checkpoint measures the gaps
        self.scene.insist(self.subject, *setting, 1 << 40)
        self.scene.wait(lambda: notices() > before, "the disk counts as low")
        self.scene.insist(self.subject, *setting, 1 << 20)
        self.low_at = time.monotonic()

    def attempt(self):
        if self.low_at is None:
            self.make_low()
        elif not self.rule.reached() and time.monotonic() > self.low_at + self.again_seconds:
            self.make_low()
        return self.scene.try_write(self.scene.others[0], new_values("compacted", 1, 100))

    def confirm(self):
        self.scene.wait(lambda: self.low_at, "the disk has room again")


class Backup(Activity):
    name = "backup"
    points = [
        Point("write", "*/backup-*/keys.wt", skip=1),
        Point("sync", "*/backup-*/manifest*"),
    ]
    needs = {APPLIER, *CHECKPOINT}
    occupies = {COPY}

    def attempt(self):
        self.since = time.monotonic()
        self.folder = self.subject.disk.disk / f"backup-{time.monotonic_ns()}"
        reply = self.scene.ask(self.subject, "RAFT", "BACKUP", self.folder)
        self.until = time.monotonic()
        return not failed(reply)

    def verify(self):
        check_copy(self.scene, "the backup", keys_in(self.folder), self.since, self.until)


class BackupStream(Activity):
    """A real `kvorum backup --stdout`, whose output stalls. If it fails, a restore refuses that
    output, and it is run again."""

    name = "backup-stream"
    points = [Point("write", "*/stream", skip=6), Point("sync", "*/stream")]
    needs = {APPLIER, FEED, BASE, *CHECKPOINT}
    occupies = {COPY, BASE}

    def machine(self):
        self.sender = Machine(self.scene.folder / "sender")
        return self.sender

    def prepare(self):
        self.restored = self.scene.folder / "from-stream"

    def attempt(self):
        self.since = time.monotonic()
        stream = self.sender.disk / "stream"
        source = ["--nodes", f"127.0.0.1:{self.subject.port}", "--timeout", "30s"]
        command = with_faults([harness.binary(), "backup", "--stdout", *source], [self.sender])
        with stream.open("wb") as output:
            sent = self.scene.start_tool(command, output).wait() == 0
        self.until = time.monotonic()
        shutil.rmtree(self.restored, ignore_errors=True)
        result = run_tool("restore", stream, "--data-dir", self.restored)
        assert (result.returncode == 0) == sent, f"sent: {sent}, but {result.stdout}{result.stderr}"
        assert self.restored.exists() == sent, "a refused stream has left a folder"
        return sent

    def verify(self):
        check_copy(self.scene, "the stream", keys_in(self.restored), self.since, self.until)


class Export(Activity):
    """What `redis-cli --rdb` does. It is held while it converts its checkpoint."""

    name = "export"
    points = [Point("write", "*/data/!(*/*)", "rdb-export")]
    needs = {APPLIER, STORE}
    occupies = {COPY}

    @staticmethod
    def download(client):
        if failed(reply := client.pipeline([("REPLCONF", "rdb-only", 1)])[0]):
            return reply
        client.send("SYNC")
        while (line := client.input.readline()) == b"\n":
            pass
        if line.startswith(b"-"):
            return harness.ReplyError(line[1:].decode().strip())
        if not line or len(file := client.input.read(int(line[1:]))) < int(line[1:]):
            raise ConnectionError("the file is incomplete")
        return file

    def attempt(self):
        since = time.monotonic()
        file = self.scene.talk(self.subject, "SYNC", self.download)
        if not failed(file):
            keys = self.scene.ledger.keys()
            starts = {each.decode() for each in re.findall(rb"k[0-9a-f]{12}", file)}
            found = {key: None for key in keys if key.partition(":")[0] in starts}
            check_copy(self.scene, "the RDB file", found, since)
        return not failed(file)


class Archive(Activity):
    """A real archiver, whose base backup is held. In the end its archive restores every write."""

    name = "archive"
    points = [Point("read", KEYS_FILE, "archive-feed", skip=1)]
    needs = {APPLIER, FEED, BASE, *CHECKPOINT}
    occupies = {COPY, FEED, BASE}
    keeps_log = True

    def prepare(self):
        self.folder = self.scene.folder / "archive"
        source = ["--nodes", f"127.0.0.1:{self.subject.port}", "--timeout", "30s"]
        command = [harness.binary(), "backup", "--archive", self.folder, *source]
        self.archiver = self.scene.start_tool(command)

    def restored(self, last):
        assert self.archiver.poll() is None, "the archiver has ended"
        target = self.scene.folder / "restored"
        shutil.rmtree(target, ignore_errors=True)
        if run_tool("restore", self.folder, "--data-dir", target).returncode != 0:
            return None
        return found if last in (found := keys_in(target)) else None

    def verify(self):
        since = time.monotonic()
        self.scene.write("archived", 1)
        last = [key for key in self.scene.ledger.keys() if key.endswith(":archived")][-1]
        found = self.scene.wait(lambda: self.restored(last), "the archive is complete", pause=1)
        check_copy(self.scene, "the archive", found, since)


class Import(Activity):
    """A real importer, which is held after its first batch. If it fails, it is run again."""

    name = "import"
    points = [Point("send", "*:second*")]
    needs = {APPLIER}

    def machine(self):
        self.importer = Machine(self.scene.folder / "importer")
        return self.importer

    def prepare(self):
        values = new_values("first", 100, 8000) | new_values("second", 50, 8000)
        self.values = {key: value.hex().encode() for key, value in values.items()}
        encoded = {key: base64.b64encode(value).decode() for key, value in self.values.items()}
        self.file = self.scene.folder / "consul.json"
        entries = [{"key": key, "flags": 0, "value": value} for key, value in encoded.items()]
        self.file.write_text(json.dumps(entries))

    def attempt(self):
        write = self.scene.ledger.begin(self.values, atomic=False)
        target = ["--nodes", f"127.0.0.1:{self.subject.port}", "--timeout", "30s"]
        command = [harness.binary(), "import", self.file, "--merge", *target]
        if self.scene.start_tool(with_faults(command, [self.importer])).wait() != 0:
            return False
        write.acknowledge()
        return True

    def confirm(self):
        def half_done():
            count = self.scene.ask(self.scene.others[0], "EXISTS", *self.values)
            return not failed(count) and 0 < count < len(self.values)

        self.scene.wait(half_done, "a part of the file is imported")


class LongRead(Activity):
    """Reads the keys before and after its hold point, and must see one state."""

    name = "long-read"
    points = [Point("tanh", thread="long-reads")]
    needs = {APPLIER}
    occupies = {ENGINE}
    script = """
        for step = 1, 1500000 do end
        local count = redis.call('dbsize')
        math.tanh(0.5)
        return {count, redis.call('keys', '*'), redis.call('mget', unpack(KEYS))}"""

    def attempt(self):
        since, sample = time.monotonic(), list(self.scene.base)[:20]
        reply = self.scene.ask(self.subject, "EVAL_RO", self.script, len(sample), *sample)
        if failed(reply):
            assert not str(reply).startswith("ERR"), f"the long read got {reply}"
            return False
        count, keys, values = reply
        assert count == len(keys), f"one read has counted {count} keys, and listed {len(keys)}"
        read = {key: value or b"" for key, value in zip(sample, values)}
        found = {key: read.get(key) for key in map(bytes.decode, keys)}
        check_copy(self.scene, "the long read", found, since)
        return True


class LongScript(Activity):
    """It is held between two writes."""

    name = "long-script"
    points = [IN_A_WRITING_SCRIPT]
    needs = {APPLIER}
    occupies = {APPLIER, STORE}
    script = """
        redis.call('append', KEYS[1], ARGV[1])
        math.tanh(0.5)
        return redis.call('append', KEYS[2], ARGV[2])"""

    def attempt(self):
        values = new_values("script", 2)
        command = ("EVAL", self.script, 2, *values, *values.values())
        return self.scene.try_write(self.subject, values, command)


class Replay(LongScript):
    """The subject is killed with such a script in the middle of its log."""

    name = "replay"
    occupies = EVERYTHING
    follows = restarts = True

    def start(self):
        self.scene.wait(super().attempt, "the script is logged")
        for _ in range(3):  # the log learns from later entries that the script is committed
            self.scene.write("replayed", node=self.subject)
        self.scene.kill(self.subject)
        shutil.rmtree(data_of(self.subject) / "redo", ignore_errors=True)
        super().start()

    def prepare(self):
        self.subject.launch()

    def attempt(self):
        return True

    def confirm(self):
        self.scene.down.discard(self.subject)
        reply = self.scene.ask(self.subject, "GET", "anything")
        assert str(reply).startswith("LOADING"), f"a node that replays has answered {reply}"


class RaiseLevel(Activity):
    """From the level of a release. The others have raised it, and the subject has not synced the
    entry."""

    name = "raise-level"
    points = [Point("sync", "*/wal/*.wal*")]  # a new segment if the level comes in a snapshot
    needs = occupies = {APPLIER}
    old_level = True

    def level(self):
        return self.scene.wait(self.scene.others[0].status, "a node answers")["feature_level"]

    def prepare(self):
        self.before = self.level()
        holder = self.scene.others[-1]
        configure(holder, self.scene.options)
        self.scene.insist(holder, "CONFIG", "SET", "raft.hold_feature_level", "no")

    def confirm(self):
        self.scene.wait(lambda: self.level() > self.before, "the others raise the level")

    def verify(self):
        def raised():
            return (self.subject.status() or {}).get("feature_level") == self.level()

        self.scene.wait(raised, "the subject has the new level")


class Scrub(Activity):
    name = "scrub"
    points = [Point("read", KEYS_FILE, "scrub", skip=5)]
    needs = CHECKPOINT
    occupies = {COPY}

    def attempt(self):
        interval = 0 if self.rule.reached() else 1
        reply = self.scene.ask(self.subject, "CONFIG", "SET", "storage.scrub_interval_s", interval)
        return not failed(reply) and interval == 0


class Rebuild(Activity):
    """The subject starts with the note that its store is damaged, and refuses connections."""

    name = "rebuild"
    points = [
        Point("write", "*/keys.wt", "snapshot-in", skip=1),
        Point("rename", "*/data/store.damaged"),
        Point("rename", "*/data/store"),
    ]
    occupies = EVERYTHING
    follows = restarts = True

    def prepare(self):
        self.scene.kill(self.subject)
        (data_of(self.subject) / "damaged").touch()
        self.subject.launch()

    def verify(self):
        self.scene.wait(self.subject.ready, "the subject serves again")
        self.scene.down.discard(self.subject)


ACTIVITIES = [
    SendSnapshot,
    CatchUp,
    InstallSnapshot,
    Checkpoint,
    WriteBack,
    Spill,
    Compaction,
    Backup,
    BackupStream,
    Export,
    Archive,
    Import,
    LongRead,
    LongScript,
    Replay,
    RaiseLevel,
    Scrub,
    Rebuild,
    StateWatch,
    Evict,
]
