#!/usr/bin/python3
"""Puts real load on a node under the restrictions of the units. Linux allows a process 65,530
mappings, so freed memory must go back to the system without splitting them."""

import os
import pathlib
import re
import unittest

from tests.clients import harness
from tests.packaging import sandbox
from tests.packaging.manager import UnitCase
from tests.packaging.service import WAIT_SECONDS, write_everything
from tests.packaging.unit_test import PACKAGED_UNIT

UNIT_OF_1_1 = pathlib.Path(__file__).with_name("released") / "42ff26d7.service.in"
VALUE = os.urandom(17_000)  # too large to share its pages with other values
VALUES = harness.sized(6_000, 80_000)
MAPPINGS_MAX = 1_000
# All values stay in memory, and nothing else keeps them once they are deleted.
OPTIONS = "storage: {cache_bytes: 6GiB}\nwatch: {history: {max_bytes: 0}}\n"
MODE_FILE = "/proc/sys/vm/overcommit_memory"


def proc_file(service, name):
    return pathlib.Path("/proc", service.box.variables["MAINPID"], name).read_text()


def kibibytes(text, field):
    return int(re.search(rf"(?m)^{field}:\s+(\d+) kB", text)[1])


def in_batches(client, commands):
    """Returns the distinct replies."""
    batches = (commands[at : at + 100] for at in range(0, len(commands), 100))
    return {reply for batch in batches for reply in client.pipeline(batch)}


class Load(UnitCase):
    def show_strict_overcommit(self, service):
        """Only the sandbox sees this mode. The kernel keeps its own."""
        (service.root / "mode").write_text("2\n")
        service.box.read_only[MODE_FILE] = service.root / "mode"

    def delete_every_second_value(self, service):
        def resident_bytes():
            return kibibytes(proc_file(service, "status"), "RssAnon") << 10

        keys = [f"page:{number}" for number in range(VALUES)]
        with service.running() as client:
            self.assertEqual(in_batches(client, [("SET", key, VALUE) for key in keys]), {"OK"})
            full = resident_bytes()
            self.assertEqual(in_batches(client, [("DEL", key) for key in keys[::2]]), {1})
            write_everything(client)
            wanted = full - len(VALUE) * VALUES // 4
            harness.wait_until(
                lambda: client.call("SET", "turn", 1) and resident_bytes() < wanted,
                "the memory goes back to the system",
                WAIT_SECONDS,
                0.1,
            )
            self.assertLess(proc_file(service, "maps").count("\n"), MAPPINGS_MAX)
            self.assertEqual(in_batches(client, [("SET", key, VALUE) for key in keys[::2]]), {"OK"})
            self.assertEqual(in_batches(client, [("GET", key) for key in keys]), {VALUE})

    def test_the_packaged_unit(self):
        self.delete_every_second_value(self.service(PACKAGED_UNIT, OPTIONS))

    def test_strict_overcommit(self):
        service = self.service(PACKAGED_UNIT, OPTIONS)
        self.show_strict_overcommit(service)
        self.delete_every_second_value(service)

    def test_a_unit_that_hides_the_overcommit_mode(self):
        self.delete_every_second_value(self.service(UNIT_OF_1_1, OPTIONS))

    def test_a_limit_of_the_address_space(self):
        unit = pathlib.Path(self.folder, "limited.service")
        limit = f"[Service]\nLimitAS={16 << 30}\n"
        unit.write_text(PACKAGED_UNIT.read_text().replace("[Service]\n", limit))
        self.delete_every_second_value(self.service(unit, OPTIONS))

    def test_the_default_budget_follows_the_commit_limit(self):
        service = self.service(PACKAGED_UNIT, "")
        self.show_strict_overcommit(service)
        (service.root / "meminfo").write_text(f"CommitLimit: {2 << 20} kB\n")
        service.box.read_only["/proc/meminfo"] = service.root / "meminfo"
        with service.running() as client:
            memory = client.call("INFO", "memory").decode()
        self.assertIn(f"store_cache_max_bytes:{512 << 20}\r", memory)


if __name__ == "__main__":
    sandbox.enter_namespaces()
    unittest.main()
