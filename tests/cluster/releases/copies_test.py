#!/usr/bin/env python3
"""The archives and backup streams of each release are restored with what the release reported."""

import contextlib
import json
import re
import subprocess
import unittest

from tests.clients import harness
from tests.cluster.releases import writes
from tests.cluster.releases.content import OPTIONS, describe, status
from tests.cluster.releases.stored import StoredCase, raise_level, releases_from, restored, unpack
from tests.maintenance.archive_case import Archiver, last_id

FIRST_WITH_ARCHIVES, FIRST_WITH_STREAMS = 9, 10


def kvorum(*words, stream=None):
    command = [harness.binary(), *map(str, words)]
    return subprocess.run(command, input=stream, stdout=subprocess.PIPE, check=True).stdout


def events(archive):
    return [json.loads(line) for line in kvorum("events", archive, "--json").splitlines()]


def wait_archived(archive, client):
    def archived():
        head = (max(archive.glob("strand-*")) / "head").read_text()
        return int(re.search(r"^index (\d+)", head, re.M)[1])

    index = status(client, "commit_index")
    harness.wait_until(lambda: archived() >= index, "all is archived", ignore=FileNotFoundError)


def make(out):
    """archive         has every write of writes.py in its base backup, and twice in its log
    archive-middle  the content before the event in archive-middle.id, between those two
    archive-events  what `kvorum events` printed
    archive-node    the killed node of that archive
    stream          what `kvorum backup --stdout` wrote at the end"""
    archive = out / "archive"
    with harness.running("kvorum", *OPTIONS) as server, server.client() as client:
        level = status(client, "feature_level")
        writes.everything(client, "old_", level)
        with contextlib.closing(Archiver(archive, [server], [])) as archiver:
            archiver.wait_for("verified")
            writes.everything(client, "middle_", level)
            describe(client, level, out / "archive-middle.json")
            client.call("SET", "middle", 1)
            (out / "archive-middle.id").write_text(last_id(server, "middle"))
            writes.flush(client)
            writes.everything(client, "new_", level)
            describe(client, level, out / "archive.json")
            wait_archived(archive, client)
            archiver.kill()
        (out / "archive-events.json").write_text(json.dumps(events(archive)))
        if level >= FIRST_WITH_STREAMS:
            stream = kvorum("backup", "--stdout", "--nodes", f"127.0.0.1:{server.port}")
            (out / "stream").write_bytes(stream)
            describe(client, level, out / "stream.json")
        server.kill()
        server.ended = True
        (server.folder / "data").rename(out / "archive-node")


class Copies(StoredCase):
    def archives(self):
        """For each release: a node that is not started, the archive, its level and its content."""
        for release in releases_from(FIRST_WITH_ARCHIVES):
            server = self.new_server()
            level, expected = unpack(f"{release}-copies", "archive", server.folder)
            yield release, server, server.folder / "archive", level, expected

    def test_an_archive_is_intact_lists_its_events_and_restores_its_end(self):
        for release, server, archive, level, expected in self.archives():
            with self.subTest(release=release):
                kvorum("check", archive)
                listed = json.loads((server.folder / "archive-events.json").read_text())
                self.assert_same(events(archive), listed, "events")
                kvorum("restore", archive, "--data-dir", server.folder / "data")
                self.check_upgrade(server, level, restored(expected))

    def test_an_archive_restores_an_earlier_moment(self):
        for release, server, archive, level, _ in self.archives():
            with self.subTest(release=release):
                moment = (server.folder / "archive-middle.id").read_text()
                kvorum("restore", archive, "--before", moment, "--data-dir", server.folder / "data")
                middle = json.loads((server.folder / "archive-middle.json").read_text())
                self.check_upgrade(server, level, restored(middle["content"]))

    def test_an_archive_goes_on_across_the_upgrade(self):
        for release, server, archive, level, expected in self.archives():
            with self.subTest(release=release):
                (server.folder / "archive-node").rename(server.folder / "data")
                client = self.enterContext(server.start().client())
                with contextlib.closing(Archiver(archive, [server], [])) as archiver:
                    wait_archived(archive, client)
                    raise_level(client)
                    client.pipeline([("SET", "upgraded", 1), ("DEL", "upgraded")])
                    wait_archived(archive, client)
                    archiver.stop()
                self.assertEqual(len(list(archive.glob("strand-*"))), 1)
                self.assertEqual([each["key"] for each in events(archive)[-2:]], ["upgraded"] * 2)
                copy = self.new_server()
                kvorum("restore", archive, "--data-dir", copy.folder / "data")
                self.check(self.enterContext(copy.start().client()), level, restored(expected))

    def test_a_stream_is_intact_and_is_restored(self):
        for release in releases_from(FIRST_WITH_STREAMS):
            with self.subTest(release=release):
                server = self.new_server()
                level, expected = unpack(f"{release}-copies", "stream", server.folder)
                stream = (server.folder / "stream").read_bytes()
                kvorum("check", "-", stream=stream)
                kvorum("restore", "-", "--data-dir", server.folder / "data", stream=stream)
                self.check_upgrade(server, level, restored(expected))


if __name__ == "__main__":
    unittest.main(verbosity=2)
