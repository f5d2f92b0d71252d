"""Applications that use real libraries while the master is killed.

Each is started as `<program> <library> <mode> <port>...`. It adds 1, 2, 3, ... to the set named
after its library, and publishes each number on the channel of that name. It prints `written <n>`
for an acknowledged write and `heard <n>` for a message. After an error it goes on with the next
number. Nobody tells it about the new master.
"""

import contextlib
import os
import pathlib
import subprocess
import sys
import threading
import time

from tests.clients import harness
from tests.topology.deployments import ask

HERE = pathlib.Path(__file__).resolve().parent
MODULES = os.environ.get("KVORUM_NODE_MODULES", str(harness.ROOT / "build/clients/node_modules"))
PYTHON = [sys.executable, "-B", "-u", HERE / "application.py"]
NODE = ["node", HERE / "application.js"]
PHP = ["php", HERE / "application.php"]
IN_BOTH_MODES = {"redis-py": PYTHON, "ioredis": NODE, "node-redis": NODE, "phpredis": PHP}
LIBRARIES = {
    "sentinel": {**IN_BOTH_MODES, "Celery": PYTHON},
    "cluster": {**IN_BOTH_MODES, "valkey-glide": NODE, "redis-cli": PYTHON},
}
WITHOUT_SUBSCRIPTION = {"Celery", "redis-cli"}
STEPS = 20  # before and after the kill
PATIENCE_SECONDS = 60


class Application:
    def __init__(self, library, mode, ports):
        self.library = library
        self.written = []  # (time, number)
        self.heard = 0
        self.output = []
        self.command = [*LIBRARIES[mode][library], library, mode, *map(str, ports)]
        self.launch()

    def launch(self):
        self.process = subprocess.Popen(
            self.command,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            env={**os.environ, "NODE_PATH": MODULES},
            preexec_fn=harness.die_with_parent,
        )
        self.reader = threading.Thread(target=self.read, daemon=True)

    def read(self):
        for line in self.process.stdout:
            match line.split():
                case ["written", number]:
                    self.written.append((time.monotonic(), int(number)))
                case ["heard", number]:
                    self.heard = int(number)
                case _:
                    self.output.append(line)

    def wait_for_writes(self, count):
        """Waits for this many writes in total, and for a message that was published after them."""

        def reached():
            # Some libraries give up if their first connection meets an election.
            if not self.reader.is_alive() and not self.written:
                self.close()
                self.launch()
                self.reader.start()
            if len(self.written) < count:
                return False
            return self.library in WITHOUT_SUBSCRIPTION or self.heard >= self.written[count - 1][1]

        try:
            harness.wait_until(reached, f"{self.library} goes on", PATIENCE_SECONDS, 0.05)
        except TimeoutError:
            print(f"written {self.written[-1:]}, heard {self.heard}\n", *self.output[-20:])
            raise

    def longest_pause(self, since):
        times = [at for at, _ in self.written]
        return max(end - start for start, end in zip(times, times[1:]) if end > since)

    def lost(self, port):
        """The acknowledged numbers that the server at `port` lacks."""

        def read():  # refused during an election
            reply = ask(port, "SMEMBERS", self.library)
            return None if isinstance(reply, harness.ReplyError) else [reply]

        [members] = harness.wait_until(read, "the set is read", PATIENCE_SECONDS, 0.05)
        stored = set(map(int, members))
        return [number for _, number in self.written if number not in stored]

    def close(self):
        self.process.kill()
        self.process.wait()


def fail_over(mode, ports, kill_master):
    """Runs all libraries at once. Returns the stopped applications and the time of the kill."""
    with contextlib.ExitStack() as stack:
        running = [
            stack.enter_context(contextlib.closing(Application(library, mode, ports)))
            for library in LIBRARIES[mode]
        ]
        for application in running:
            application.reader.start()
        for application in running:
            application.wait_for_writes(STEPS)
        killed_at = time.monotonic()
        kill_master()
        for application, count in [(each, len(each.written)) for each in running]:
            application.wait_for_writes(count + STEPS)
    for application in running:
        application.reader.join()
    return running, killed_at


def fail_over_kvorum(cluster, mode):
    ports = [node.sentinel_port if mode == "sentinel" else node.port for node in cluster.nodes]
    return fail_over(mode, ports, lambda: cluster.wait_leader().kill())
