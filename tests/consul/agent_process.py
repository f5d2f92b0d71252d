"""`kvorum agent` on loopback, for tests."""

import json
import pathlib
import signal
import subprocess
import tempfile

from tests.clients import harness
from tests.consul.agents import Agent


class AgentProcess(Agent):
    """Keeps its ports and folders when it is started again."""

    def __init__(self, nodes, *flags, name="m1"):
        super().__init__(harness.free_port(), self)
        self.dns_port = harness.free_port()
        self.temporary = tempfile.TemporaryDirectory(prefix="kvorum-agent-")
        self.folder = pathlib.Path(self.temporary.name)
        self.files = self.folder / "files"
        self.files.mkdir()
        self.flags = ["--nodes", ",".join(f"127.0.0.1:{port}" for port in nodes), *flags]
        self.flags += ["--node-name", name] if name else []
        self.places = ["--data-dir", self.folder / "data", "--http", self.address]
        self.places += ["--dns", f"127.0.0.1:{self.dns_port}"]
        self.wrapper = []  # a command that runs its arguments
        self.process = None

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if self.process is not None and self.process.poll() is None:
            self.kill()
        log = self.log()
        self.temporary.cleanup()
        if kind is not None or "Sanitizer" in log or "runtime error" in log:
            print(f"--- log of the agent\n{log[-4000:]}--- end", flush=True)
            assert kind is not None, "a sanitizer has reported an error"

    def write(self, name="settings", /, **settings):
        """Replaces one of its files."""
        (self.files / f"{name}.json").write_text(json.dumps(settings))
        return self

    def launch(self):
        command = [harness.binary(), "agent", "--config-dir", self.files, *self.places, *self.flags]
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                self.wrapper + command, stdout=log, stderr=log, preexec_fn=harness.die_with_parent
            )
        return self

    def start(self):
        def listens():
            assert self.process.poll() is None, self.log()
            return self.log().count("DNS at") > starts

        starts = self.log().count("DNS at")
        self.launch()
        harness.wait_until(listens, "the agent listens", pause=0.02)
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        return self.process.wait(60)

    def reload(self):
        """Returns whether the agent has taken the files."""
        before = self.log()
        self.process.send_signal(signal.SIGHUP)
        harness.wait_until(lambda: "reloaded" in self.log()[len(before) :], "it reloads")
        return "not reloaded" not in self.log()[len(before) :]

    def log(self):
        path = self.folder / "log"
        return path.read_text(errors="replace") if path.exists() else ""

    def peak_mib(self):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) / 1024
