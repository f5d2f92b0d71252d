#!/usr/bin/python3
"""Redis is stopped under a BullMQ application, and kvorum starts with the same command line and
folder. The application keeps running, and finishes every job."""

import unittest

from tests.clients import harness
from tests.clients.same_folder import Server
from tests.programs import programs
from tests.programs.libraries_test import NODE_MODULES

JOBS = harness.sized(1000, 100_000)
SECONDS = harness.sized(120, 600)


class Switch(unittest.TestCase):
    def switch(self, options):
        harness.require_program("node")
        if not (NODE_MODULES / "bullmq").is_dir():
            harness.missing("bullmq")
        with Server(*options.split()) as server, programs.Processes() as processes:
            command = ["node", "bullmq_switch.js", str(server.start().port), str(JOBS)]
            application = processes.start("jobs", command, NODE_PATH=str(NODE_MODULES.resolve()))
            try:
                harness.wait_until(lambda: processes.output("jobs"), "it reports", SECONDS, 0.02)
                self.assertEqual(processes.output("jobs"), "halfway\n")
                server.end_redis().launch()
                self.assertEqual(application.wait(SECONDS), 0)
            except BaseException:
                processes.show()
                raise
            self.assertIn(b"kvorum_version", server.call("INFO"))
            self.assertEqual(server.call("ZCARD", "bull:switch:completed"), JOBS)

    def test_with_an_append_only_file(self):
        self.switch("--appendonly yes --maxmemory 512mb --maxmemory-policy noeviction")

    def test_with_a_dump(self):
        self.switch("--save 60 1 --loglevel warning")


if __name__ == "__main__":
    unittest.main()
