#!/usr/bin/env python3
"""Stores what a release writes, for the tests in this folder. Run it once for each release and for
each kind of data that the release has:

    KVORUM_BINARY=<the release's kvorum> tests/cluster/releases/make_folders.py <its commit> [kind]

Without a kind, it makes <commit>.tar.xz. That archive has these folders, and next to each a JSON
file with its content as the release reported it:

    kept      a killed node with every write of writes.py in its checkpoint, and again in its log
    flushed   the same with a large FLUSHALL at the beginning of the log
    backup    what RAFT BACKUP wrote at the checkpoint
    copying   a node that was killed while a checkpoint was being copied, after a later checkpoint
              had shortened the log. From feature level 9 on
    overfull  a node that ended at every start, because the 40 copies of a hash in its log fit
              neither its disk nor its memory. Only at feature level 10; making it needs root

With a kind, it makes <commit>-<kind>.tar.xz:

    sorts     a folder for each of SORTS, whose node ended at every start. Only version 1.1; needs
              root
    copies, cluster, postponed, agent_state
              see the function `make` in <kind>_test.py. `postponed` needs root
"""

import argparse
import importlib
import pathlib
import shutil
import tarfile
import tempfile

from tests.clients import harness
from tests.cluster.largest.working_memory_test import small_node
from tests.cluster.releases import writes
from tests.cluster.releases.content import OPTIONS, describe, status
from tests.cluster.space_test import capped_cluster

HERE = pathlib.Path(__file__).resolve().parent
KINDS = ["copies", "cluster", "postponed", "agent_state"]
NOT_LOGGED = {"migrate"}  # it logs a DEL
# Of a list with 1,000 times the ids 2 and 1, whose pages have 1 MiB and differ at their end.
SORTS = {"get": "SORT ids GET page:* STORE sorted", "by": "SORT ids BY page:* ALPHA STORE sorted"}


class Recorder(harness.Client):
    """Remembers which commands it has sent."""

    def __init__(self, port):
        super().__init__(port)
        self.sent = set()

    def call(self, *arguments):
        self.sent |= {"|".join(map(str, arguments[:words])).lower() for words in (1, 2)}
        return super().call(*arguments)


def write_commands(client):
    rows = [row for command in client.call("COMMAND") for row in (command, *command[9])]
    return {row[0].decode() for row in rows if "write" in row[2]}


def checkpoint_during_a_copy(server, client):
    client.call("RAFT", "ARCHIVE", "BASE", status(client, "cluster", bytes), 0)
    padding = ("SET", "absent", "x" * 100_000, "XX")  # fills the log, but not the store
    for _ in range(30):
        writes.transaction(client, "during", ("INCR", "during"), padding)
    client.call("SAVE")
    first = server.folder / "data/wal/0000000000000001.wal"
    harness.wait_until(lambda: not first.exists(), "the log is shortened")


def make(out, name):
    options = [*OPTIONS, "--storage.checkpoint-interval-s", "3600"]
    with harness.running("kvorum", *options) as server, Recorder(server.port) as client:
        level = status(client, "feature_level")
        writes.everything(client, "old_", level)
        backup = server.folder / "data-backups/backup"
        client.call("RAFT", "BACKUP", backup)
        if name == "copying":
            if level < 9:
                return
            checkpoint_during_a_copy(server, client)
        checkpoint = status(client, "snapshot_index")
        if name == "kept":
            describe(client, level, out / "backup.json")
            backup.rename(out / "backup")
        client.sent.clear()
        if name == "flushed":
            writes.flush(client)
        writes.everything(client, "new_", level)
        if name == "flushed":
            missing = write_commands(client) - client.sent - NOT_LOGGED
            assert not missing, f"add these to writes.py: {sorted(missing)}"
        describe(client, level, out / f"{name}.json")
        assert status(client, "snapshot_index") == checkpoint, "the log's tail was checkpointed"
        server.kill()
        server.ended = True
        (server.folder / "data").rename(out / name)


def make_overfull(out):
    with capped_cluster([(400, 256)]) as cluster:
        node = cluster.nodes[0]
        if node.status()["feature_level"] != 10:
            return
        with node.client() as client:
            for field in range(400):
                client.call("HSET", "source", field, b"0123456789" * 5000)
            copies = [harness.encode("COPY", "source", f"copy{number}") for number in range(40)]
            client.send_raw(b"".join(copies))
            copy_after_two_ends(node, out / "overfull")


def make_sort(out, name):
    with small_node() as (node, client):
        for page in (b"1", b"2"):
            client.call("SET", b"page:" + page, page.rjust(1 << 20))
        client.call("RPUSH", "ids", *[2, 1] * 1000)
        client.send_raw(harness.encode(*SORTS[name].split()))
        copy_after_two_ends(node, out / name)


def copy_after_two_ends(node, target):
    for start in (lambda: None, node.launch):
        start()
        harness.wait_until(lambda: not node.running(), "the node ends", 300)
    shutil.copytree(node.folder / "data", target)


def stored(member):
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return None if pathlib.PurePath(member.name).name in ("reserve", "LOCK") else member


def make_nodes(out):
    for name in ("kept", "flushed", "copying"):
        make(out, name)
    make_overfull(out)


def make_sorts(out):
    for name in SORTS:
        make_sort(out, name)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    parser.add_argument("commit")
    parser.add_argument("kind", nargs="?", choices=["sorts", *KINDS])
    arguments = parser.parse_args()
    harness.VERSIONS.clear()  # releases up to 1.1 lack this option
    with tempfile.TemporaryDirectory() as folder:
        out = pathlib.Path(folder)
        if arguments.kind in KINDS:
            importlib.import_module(f"tests.cluster.releases.{arguments.kind}_test").make(out)
        else:
            make_sorts(out) if arguments.kind else make_nodes(out)
        name = "-".join(filter(None, [arguments.commit, arguments.kind]))
        with tarfile.open(HERE / f"{name}.tar.xz", "w:xz") as archive:
            for path in sorted(out.iterdir()):
                archive.add(path, path.name, filter=stored)


if __name__ == "__main__":
    main()
