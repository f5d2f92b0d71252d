"""What the tests of programs share: a server, and the program's own processes with their output.

A test is a function that gets the checks, the server and a Processes.
"""

import importlib
import os
import pathlib
import signal
import subprocess
import tempfile

from tests.clients import harness

FOLDER = pathlib.Path(__file__).resolve().parent
WAIT_SECONDS = 30


def require(module, package):
    """Imports a Python module. Without it, the test ends."""
    try:
        return importlib.import_module(module)
    except ModuleNotFoundError as error:
        if error.name != module.partition(".")[0]:
            raise
        harness.missing(package)


def url(server, database=0):
    return f"redis://127.0.0.1:{server.port}/{database}"


class Processes:
    """The processes that a test starts, in this folder. They end with the test at the latest, and
    their output is printed if it fails."""

    def __init__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="kvorum-programs-")
        self.started = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.started.values():
            # A program may have children. They are in its group, which outlives it.
            try:
                os.killpg(process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            process.wait()
        self.folder.cleanup()

    def start(self, name, command, **environment):
        """Starts a process, with these variables added to its environment."""
        with open(self.output_file(name), "wb") as output:
            self.started[name] = subprocess.Popen(
                command,
                cwd=FOLDER,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
                preexec_fn=harness.die_with_parent,
                env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1", **environment},
            )
        return self.started[name]

    def run(self, name, command, seconds=WAIT_SECONDS, **environment):
        """Runs a process to its end and returns its exit code."""
        return self.start(name, command, **environment).wait(seconds)

    def output_file(self, name):
        return pathlib.Path(self.folder.name) / name

    def output(self, name):
        return self.output_file(name).read_text(errors="replace")

    def show(self):
        for name in self.started:
            print(f"--- output of {name}\n{self.output(name)[-8000:]}--- end of the output")


def main(test, description):
    """Runs a test against the server that the command line names. Returns the exit code."""
    options = harness.parser(description).parse_args()
    checks = harness.Checks()
    with harness.running(options.server) as server, Processes() as processes:
        try:
            test(checks, server, processes)
        except BaseException:  # harness.running prints the server's log
            processes.show()
            raise
        if checks.failed:
            processes.show()
            server.show_log()
    return checks.finish()
