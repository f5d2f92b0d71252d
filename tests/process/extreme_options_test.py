"""A node serves with the smallest and the largest value of each option, or exits with an error that
names the option."""

import re
import subprocess
import unittest

from tests.clients import harness


def kvorum(*arguments):
    done = subprocess.run([harness.binary(), *arguments], capture_output=True, text=True)
    return done.stdout + done.stderr


def extremes():
    """The error for a value that is no number shows the option's range."""
    for flag in re.findall(r"(--[a-z]+\.[a-z.-]+) (?:NUMBER|SIZE)", kvorum("run", "--help")):
        if not flag.endswith("port"):
            for value in re.search(r"from (\S+) to (\S+),", kvorum(flag, "x")).groups():
                yield flag, value


class ExtremeOptions(unittest.TestCase):
    def check(self, server, flag):
        try:
            server.start()
        except RuntimeError:
            self.assertEqual(server.process.poll(), 1, server.log())
            self.assertIn(flag[2:].replace("-", "_"), server.log())
            return
        with server.client() as client:
            client.send("SET", "k", "v")
            reply = client.reply()
        # Some limits refuse every write.
        self.assertRegex(str(reply), r"^(OK|NOSPACE|UNCERTAIN|TRYAGAIN|ERR .*max)")
        self.assertEqual(server.stop(), 0, server.log())

    def test_each_option(self):
        cases = list(extremes())
        self.assertIn(("--raft.clock-drift-ms", "0"), cases)
        for flag, value in cases:
            with self.subTest(flag=flag, value=value):
                server = harness.Server("kvorum", [f"{flag}={value}"])
                try:
                    self.check(server, flag)
                finally:
                    server.close()


if __name__ == "__main__":
    unittest.main()
