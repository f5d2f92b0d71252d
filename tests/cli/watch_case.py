"""What the tests of `kvorum watch`, `kvorum log` and `kvorum rollback` share."""

import pathlib
import subprocess
import tempfile
import unittest

from tests.clients import harness

WAIT_SECONDS = 60


class WatchCase(unittest.TestCase):
    """Each test has an empty server, and a folder in which its commands run."""

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(harness.running("kvorum", *harness.VERSIONS))

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.nodes = [self.server]
        self.call = self.enterContext(self.server.client()).call
        self.call("FLUSHALL")

    def command(self, name, *arguments):
        nodes = ",".join(f"127.0.0.1:{node.port}" for node in self.nodes)
        binary = pathlib.Path(harness.binary()).resolve()
        return [binary, name, "--nodes", nodes, "--timeout", "20s", *arguments]

    def kvorum(self, *arguments, status=0, seconds=WAIT_SECONDS):
        """Runs a command to its end. Returns its output, or its errors if it has to fail."""
        done = subprocess.run(
            self.command(*arguments),
            cwd=self.folder,
            capture_output=True,
            text=True,
            timeout=seconds,
        )
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status else done.stdout

    def watch(self, *arguments):
        """Starts a watch that writes to the files `out` and `err`."""
        with open(self.folder / "out", "w") as out, open(self.folder / "err", "w") as err:
            process = subprocess.Popen(
                self.command("watch", *arguments),
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=err,
                preexec_fn=harness.die_with_parent,
            )
        self.addCleanup(self.stop, process)
        return process

    def stop(self, process):
        if process.returncode is None:
            process.terminate()
            self.assertEqual(process.wait(WAIT_SECONDS), 0, self.read("err"))

    def render(self, template, *arguments):
        """Starts a watch that renders the file `conf`."""
        (self.folder / "template").write_text(template)
        return self.watch("conf/*", "--template", "template", "--to", "conf", *arguments)

    def read(self, name):
        try:
            return (self.folder / name).read_text()
        except FileNotFoundError:
            return None

    def wait_for(self, name, part):
        """Waits until the file contains this text, and returns all of it."""

        def found():
            text = self.read(name) or ""
            return part in text and text

        try:
            return harness.wait_until(found, f"{part!r} in {name}", WAIT_SECONDS, pause=0.01)
        except Exception as error:
            error.add_note(f"{name}: {self.read(name)!r}\nerrors: {self.read('err')}")
            raise
