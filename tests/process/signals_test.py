#!/usr/bin/env python3
"""SIGHUP reloads and never ends a node, and neither do the other signals that tools send."""

import os
import pathlib
import resource
import shutil
import signal
import tempfile
import unittest

from tests.clients import certificates, harness

HARMLESS = (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2, signal.SIGPIPE, signal.SIGXFSZ)


def wait_for(path, text, count=1):
    harness.wait_until(lambda: path.exists() and path.read_text().count(text) >= count, text)


class Signals(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.folder / "log"

    def launch(self, *arguments):
        server = harness.Server("kvorum", map(str, arguments))
        self.addCleanup(server.close)
        server.launch()
        return server

    def test_the_log_file_is_reopened_or_kept(self):
        with harness.running("kvorum", "--log-file", self.log, "--log.format", "json") as server:
            self.log.rename(self.folder / "first")
            server.process.send_signal(signal.SIGHUP)
            wait_for(self.log, '"message":"received SIGHUP')
            second = self.log.rename(self.folder / "second")
            self.log.mkdir()
            server.process.send_signal(signal.SIGHUP)
            wait_for(second, "the log stays in its old file")
        self.assertIn("stopped", second.read_text())
        self.assertNotIn("SIGHUP", (self.folder / "first").read_text())

    def test_certificates_are_reloaded_or_kept(self):
        authority = certificates.Authority(self.folder, "ca")
        old, new = authority.issue("old"), authority.issue("new")
        port, context = harness.free_port(), authority.context(new)
        flags = ["--log-file", self.log, "--tls-port", str(port), *authority.server_flags(old)]
        with harness.running("kvorum", *flags) as server:
            # Without a change, only the signal can be the reason.
            server.process.send_signal(signal.SIGHUP)
            wait_for(self.log, "reloaded the TLS certificates for clients")
            shutil.copy(new.cert, old.cert)
            server.process.send_signal(signal.SIGHUP)
            wait_for(self.log, "keeps its old certificates")
            self.assertEqual(certificates.served_by(port, context), "old")
            shutil.copy(new.key, old.key)
            server.process.send_signal(signal.SIGHUP)
            harness.wait_until(lambda: certificates.served_by(port, context) == "new", "it is new")

    def test_none_ends_a_node_between_its_start_and_its_exit(self):
        pipe = self.folder / "config"
        os.mkfifo(pipe)
        server = self.launch("--config", pipe)

        def send_all():
            for number in HARMLESS:
                server.process.send_signal(number)
            return True

        with open(pipe, "w") as config:  # the node now waits for its configuration
            send_all()
            config.write("log:\n  level: info\n")
        harness.wait_until(lambda: send_all() and server.ready(), "it serves")
        server.process.terminate()
        harness.wait_until(lambda: send_all() and server.process.poll() is not None, "it ends")
        self.assertEqual(server.process.returncode, 0, server.log())

    def test_a_node_that_waits_to_join_reopens_its_log(self):
        own, absent = harness.free_port(), harness.free_port()
        flags = ["--log-file", self.log, "--peer-port", own, "--join", f"127.0.0.1:{absent}"]
        server = self.launch(*flags)
        harness.wait_until(self.log.exists, "it has a log")
        self.log.unlink()
        server.process.send_signal(signal.SIGHUP)
        wait_for(self.log, "received SIGHUP")
        self.assertIsNone(server.process.poll())

    def test_a_log_beyond_the_limit_on_file_sizes_does_not_end_the_node(self):
        limit = 128 << 20
        with open(self.log, "wb") as log:
            log.truncate(limit)
        flags = ["--log-file", self.log, "--log.rotate-bytes", "0"]
        with harness.running("kvorum", *flags) as server:
            resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (limit, limit))
            server.process.send_signal(signal.SIGUSR1)
            harness.wait_until(lambda: "File too large" in server.log(), "the write has failed")
            with server.client() as client:
                self.assertEqual(client.call("SET", "k", "v"), "OK")


if __name__ == "__main__":
    unittest.main()
