"""Opens what the releases have stored. make_folders.py describes the archives."""

import json
import pathlib
import tarfile
import unittest

from tests.clients import harness
from tests.cluster.releases import writes
from tests.cluster.releases.content import OPTIONS, content
from tests.cluster.upgrade_test import FLOOR, HOLD, LEVEL, status_of, wait_level

HERE = pathlib.Path(__file__).resolve().parent
# The feature level of each release.
RELEASES = {"b9e1e32": 0, "86fee3a": 5, "394bd693": 9, "a5265e36": 10, "42ff26d7": 11}


def releases_from(level):
    return [release for release, its_level in RELEASES.items() if its_level >= level]


def restored(expected):
    """A restored cluster begins a new history."""
    return {
        part: {**value, "history": []} if part.startswith("database") else value
        for part, value in expected.items()
    }


def unpack(release, name, folder):
    """Returns the release's feature level, and the content that it reported."""
    with tarfile.open(HERE / f"{release}.tar.xz") as archive:
        archive.extractall(folder, [each for each in archive if each.name.startswith(name)])
    described = json.loads((folder / f"{name}.json").read_text())
    return described["level"], described["content"]


def raise_level(client):
    client.call("CONFIG", "SET", "raft.hold_feature_level", "no")
    wait_level(client, LEVEL)


def difference(found, expected):
    """The first place at which two values differ."""
    if isinstance(found, dict) and isinstance(expected, dict):
        for name in {**found, **expected}:
            if found.get(name) != expected.get(name):
                return f"{name!r}: {difference(found.get(name), expected.get(name))}"
    if isinstance(found, list) and isinstance(expected, list):
        for at, (one, other) in enumerate(zip(found, expected)):
            if one != other:
                return f"{at}: {difference(one, other)}"
        return f"{len(found)} elements instead of {len(expected)}"
    return f"{found!r:.200} instead of {expected!r:.200}"


class StoredCase(unittest.TestCase):
    def new_server(self, *arguments):
        server = harness.Server("kvorum", [*OPTIONS, *HOLD, *arguments])
        self.addCleanup(server.close)
        return server

    def assert_same(self, found, expected, what):
        """unittest would take minutes to show how large values differ."""
        if found != expected:
            self.fail(f"{what}: {difference(found, expected)}")

    def check(self, client, level, expected):
        found = content(client, level)
        self.assertEqual(found.keys(), expected.keys())
        for part, value in expected.items():
            self.assert_same(found[part], value, part)

    def check_upgrade(self, server, level, expected):
        with server.start().client() as client:
            self.check(client, level, expected)
            self.assertEqual(status_of(client)["feature_level"], FLOOR)
            raise_level(client)
            self.check(client, level, expected)
            client.call("SELECT", 1)
            client.call("SET", "key", "in another database")
            client.call("SELECT", 0)
            self.assertEqual(client.call("DBSIZE"), expected["database 0"]["size"])
            client.call("FLUSHALL")
            self.assertEqual(client.call("EXISTS", *writes.MARKED, "old_s", "new_s"), 0)
            self.assertEqual(client.call("DBSIZE"), 0)
