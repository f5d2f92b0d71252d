"""The cluster and the clients of one case. Activities and events happen to the `subject`, which
leads at first. It may be stuck meanwhile, so the case itself talks to the two `others`."""

import collections
import concurrent.futures
import contextlib
import pathlib
import shutil
import subprocess
import tempfile
import threading
import time

from tests.clients import harness
from tests.cluster.crossing.ledger import REFUSALS, Ledger
from tests.cluster.crossing.prepared import HOLD_LEVEL, data_of, equip, new_values, prepared
from tests.cluster.nodes import WAIT_SECONDS

PAUSE_SECONDS = 0.05
LOST = harness.ReplyError("UNCERTAIN the test has ended the node")


class Disturbed(Exception):
    """An election that the case did not cause has kept an activity from its hold point."""


def failed(reply):
    return isinstance(reply, harness.ReplyError)


class Scene:
    def __init__(self, parent, choices, old_level):
        self.choices = choices  # the seeded random numbers, for the main thread only
        self.old_level = old_level
        self.cluster, self.base = prepared(parent, old_level)
        self.subject, *self.others = self.voters = list(self.cluster.nodes)
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=parent))
        self.ledger = Ledger()
        self.ledger.begin(self.base).acknowledge()
        self.options = {}
        self.down = set()  # the nodes that the test has ended
        self.ends = collections.Counter()  # how often it has ended each
        self.jobs, self.probes, self.tools, self.steps = [], [], [], []
        self.occupied = set()  # the parts of the subject that the first activity blocks
        self.closed = False

    def open(self, options, journal):
        self.options = options
        for node in self.voters:
            holds_level = self.old_level and node is self.others[-1]
            equip(node, options | (HOLD_LEVEL if holds_level else {}))
            shutil.copytree(node.folder / "prepared", data_of(node))
            if journal:
                node.disk.keep_journal()
        self.start(*self.voters)
        self.lead(self.subject)

    def close(self):
        self.closed = True
        self.kill(*(node for node in self.cluster.nodes if node.running()))
        for tool in self.tools:
            tool.kill()
            tool.wait()
        concurrent.futures.wait(self.jobs, WAIT_SECONDS)
        for node in self.cluster.nodes[len(self.voters) :]:
            self.cluster.forget(node)
            node.close()
        self.cluster.heal()
        shutil.rmtree(self.folder)

    def note(self, step):
        self.steps.append(f"{time.strftime('%T')}.{int(time.time() % 1 * 1000):03} {step}")

    # Waiting.

    def check_alive(self):
        assert not self.closed, "the case has ended"
        for node in self.cluster.nodes:
            if node.process is not None and node not in self.down:
                alive = node.running() or node in self.down
                assert alive, f"node {node.name} has ended with {node.process.returncode}"
        for job in self.jobs:
            if job.done():
                job.result()

    def wait(self, condition, what, seconds=WAIT_SECONDS, pause=PAUSE_SECONDS):
        return harness.wait_until(lambda: self.check_alive() or condition(), what, seconds, pause)

    def allow(self, condition, seconds):
        """Gives something time that need not happen. No verdict depends on it."""
        end = time.monotonic() + seconds
        self.wait(lambda: condition() or time.monotonic() > end, "time has passed")

    def background(self, function, *arguments):
        """If the function raises an exception, the next wait does too."""
        job = concurrent.futures.Future()

        def run():
            try:
                job.set_result(function(*arguments))
            except Exception as error:
                job.set_exception(error)

        self.jobs.append(job)
        threading.Thread(target=run, daemon=True).start()
        return job

    # Processes.

    def expect_end(self, *nodes):
        self.down.update(nodes)
        self.ends.update(nodes)

    def kill(self, *nodes):
        self.expect_end(*nodes)
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.process.wait()

    def start(self, *nodes):
        for node in nodes:
            node.launch()
        for node in nodes:
            self.wait(node.ready, f"node {node.name} starts")
            self.down.discard(node)

    def start_tool(self, command, stdout=None):
        """The process ends with the calling thread at the latest."""
        with (self.folder / "tools").open("ab") as output:
            streams = {"stdin": subprocess.DEVNULL, "stdout": stdout or output, "stderr": output}
            tool = subprocess.Popen(command, preexec_fn=harness.die_with_parent, **streams)
        self.tools.append(tool)
        return tool

    def leader(self):
        """The leader that the other voters agree on, or None."""
        ids = {(node.status() or {}).get("leader") for node in self.others}
        return next((node for node in self.voters if ids == {node.id}), None)

    def lead(self, node):
        def leads():
            leader = self.leader()
            if leader not in (None, node):
                self.ask(leader, "RAFT", "TRANSFER", node.id)
            return leader is node

        self.wait(leads, f"node {node.name} leads", pause=0.15)

    # Clients.

    def talk(self, node, what, conversation):
        """Every client gets an answer, unless the test ends its node: then this returns LOST."""
        ends, was_down = self.ends[node], node in self.down
        try:
            with harness.Client(node.port, timeout=WAIT_SECONDS) as client:
                reply = conversation(client)
        except OSError as error:
            if isinstance(error, TimeoutError) or not (was_down or self.ends[node] > ends):
                raise AssertionError(f"node {node.name} did not answer {what}: {error}") from None
            return LOST
        if failed(reply):
            self.note(f"node {node.name} answers {what} with {reply}")
        return reply

    def ask(self, node, *command):
        return self.talk(node, command[0], lambda client: client.pipeline([command])[0])

    def insist(self, node, *command):
        what = f"{command[0]} succeeds on node {node.name}"
        self.wait(lambda: not failed(self.ask(node, *command)), what)

    def try_write(self, node, values, command=None):
        """One transaction, or `command` if it writes these values. True if it is acknowledged."""
        commands = [("APPEND", *pair) for pair in values.items()] if command is None else [command]
        if len(commands) > 1:
            commands = [("MULTI",), *commands, ("EXEC",)]

        def conversation(client):
            replies = client.pipeline(commands)
            return next(filter(failed, replies), replies[-1])

        write = self.ledger.begin(values)
        reply = self.talk(node, commands[-1][0], conversation)
        if failed(reply):
            write.refused = str(reply).startswith(REFUSALS)
            assert write.refused or str(reply).startswith("UNCERTAIN"), f"a write got {reply}"
        else:
            write.acknowledge()
        return not failed(reply)

    def write(self, label, count=3, node=None):
        """Waits until this many new values are acknowledged."""
        node = node or self.others[0]
        for done in range(0, count, 25):
            self.wait(
                lambda: self.try_write(node, new_values(label, min(25, count - done))),
                f"node {node.name} acknowledges a write ({label})",
            )

    def probe(self):
        """A client writes to the subject, and another reads from it."""
        key, value = self.choices.choice(list(self.base.items()))

        def read():
            reply = self.ask(self.subject, "GET", key)
            flushed = reply is None and self.ledger.flush.began < time.monotonic()
            assert failed(reply) or flushed or reply == value, f"GET {key} has a wrong reply"

        write = self.background(self.try_write, self.subject, new_values("probe", 1, 100))
        self.probes += [write, self.background(read)]

    def await_answers(self, jobs, when):
        self.wait(lambda: all(job.done() for job in jobs), f"all clients have an answer {when}")
        self.check_alive()

    def catch_up(self, node):
        """Waits until a node has applied every acknowledged write."""
        self.insist(node, "GET", "anything")

    def report(self):
        parts = ["--- steps", *self.steps[:60]]
        for node in self.cluster.nodes:
            parts += [f"--- log of node {node.name} ({node.id})", node.log()]
        with contextlib.suppress(FileNotFoundError):
            parts += ["--- tools", (self.folder / "tools").read_text(errors="replace")[-2000:]]
        return "\n".join(parts)
