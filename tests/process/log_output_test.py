#!/usr/bin/env python3
"""A node starts, serves and ends whether or not anybody takes its log lines."""

import contextlib
import os
import signal
import termios
import unittest
import unittest.mock

from tests.clients import harness


class LogOutput(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(contextlib.closing(harness.Server("kvorum")))
        self.pipe = self.server.folder / "pipe"
        os.mkfifo(self.pipe)
        self.open_collector()
        while self.collector.write(b"\n" * 4096):
            pass

    def open_collector(self):
        self.collector = self.enterContext(open(self.pipe, "r+b", buffering=0))
        os.set_blocking(self.collector.fileno(), False)

    def send_output_to(self, file):
        self.server.output.close()
        self.server.output = open(file, "wb")

    def collect_until(self, text):
        collected = bytearray()

        def has_arrived():
            collected.extend(self.collector.read(1 << 16) or b"")
            return text in collected

        harness.wait_until(has_arrived, text)
        return collected.decode()

    def expect_service_and_stop(self):
        self.server.process.send_signal(signal.SIGHUP)
        with self.server.client() as client:
            self.assertEqual(client.call("SET", "k", "v"), "OK")
        self.assertEqual(self.server.stop(), 0)

    def test_a_full_pipe(self):
        self.send_output_to(self.pipe)
        self.server.start()
        self.expect_service_and_stop()

    def test_a_warning_about_the_options_does_not_hold_up_the_start(self):
        self.send_output_to(self.pipe)
        with unittest.mock.patch.dict(os.environ, KVORUM_RAFT_SECRET=""):
            self.server.start()
        self.collect_until(b"KVORUM_RAFT_SECRET is empty")

    def test_a_stopped_terminal(self):
        master, terminal = os.openpty()
        self.addCleanup(os.close, master)
        termios.tcflow(terminal, termios.TCOOFF)
        self.send_output_to(terminal)
        self.server.start()
        self.expect_service_and_stop()

    def test_a_log_file_that_blocks_writes(self):
        self.server.arguments += ["--log-file", self.pipe]
        self.server.start()
        self.expect_service_and_stop()

    def test_a_log_file_that_blocks_when_it_is_reopened(self):
        log = self.server.folder / "log"
        self.server.arguments += ["--log-file", log]
        self.server.start()
        log.unlink()
        os.mkfifo(log)
        self.expect_service_and_stop()

    def test_a_start_that_fails_ends_despite_a_full_pipe(self):
        self.send_output_to(self.pipe)
        for flag in "--pid-file", "--log-file":
            self.server.arguments = [flag, "/dev/null/file"]
            self.server.launch()
            self.assertEqual(self.server.process.wait(harness.START_SECONDS), 1)

    def test_a_start_that_fails_says_why_outside_of_the_log_file_too(self):
        log = self.server.folder / "own.log"
        self.server.arguments = ["--log-file", log, "--pid-file", "/dev/null/file"]
        self.server.launch()
        self.assertEqual(self.server.process.wait(harness.START_SECONDS), 1)
        self.assertIn("/dev/null/file", log.read_text())
        self.assertIn("/dev/null/file", self.server.log())

    def test_lines_wait_until_the_pipe_is_read_again(self):
        self.send_output_to(self.pipe)
        self.server.start().process.send_signal(signal.SIGUSR1)
        self.assertNotIn("dropped", self.collect_until(b"ignoring SIGUSR1"))
        self.expect_service_and_stop()
        self.collect_until(b"stopped")

    def test_lines_for_a_closed_pipe_are_counted(self):
        self.server.arguments += ["--log-file", self.pipe]
        self.server.start()
        self.collector.close()
        harness.wait_until(lambda: "Broken pipe" in self.server.log(), "a write has failed")
        self.open_collector()
        self.server.process.send_signal(signal.SIGUSR1)
        self.assertRegex(self.collect_until(b"ignoring SIGUSR1"), r"W dropped \d+ log lines")
        self.expect_service_and_stop()

    def test_a_closed_standard_error(self):
        self.send_output_to(self.pipe)
        self.collector.close()
        self.server.start()
        self.expect_service_and_stop()


if __name__ == "__main__":
    unittest.main()
