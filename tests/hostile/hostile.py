"""Helpers for the tests of hostile and careless clients. During an attack, all other clients must
be served, and the server's memory must stay within a limit.

    with running() as server, unharmed(server, memory=256 << 20):
        ...the attack...

Each wait of another client is limited in terms of the server's own work (`time_held`), which a busy
machine does not increase. benchmarks/scenarios/isolation measures the real durations: it runs these
tests with its own `kind` and `judge`.
"""

import contextlib
import pathlib
import select
import subprocess
import sys
import threading
import time

from tests.clients import harness, threads

EVERY_SECONDS = 0.002
ANSWERS = harness.sized(10, 100)  # that each bystander must get during an attack that lasts
LOOK_SECONDS = 0.01
HELD_SECONDS = 0.25  # for one answer
HELD_BY_LARGE_VALUES_SECONDS = 1.5  # hundreds of MiB; the cost of page faults varies widely
EXECUTORS = ("client-", "log-writer")  # the threads that execute writes
MEMORY_BYTES = 256 << 20  # growth during the attack

kind = "kvorum"


def running(*arguments):
    return harness.running(kind, *arguments)


def resident_bytes(pid, what="VmRSS"):
    """With VmHWM, the maximum since `forget_peak`."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(status.partition(f"{what}:")[2].split()[0]) << 10


def forget_peak(pid):
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")


class Bystander:
    """A client in its own process that repeats one command. `times` grows by the duration of each
    answer, in ms. `held` is the largest `time_held` so far."""

    def __init__(self, server, held_max, password=None, command=("PING",)):
        self.held_max = held_max
        self.command = command
        target = [str(server.process.pid), str(server.port), password or ""]
        self.process = subprocess.Popen(
            [sys.executable, "-B", "-u", "-m", __name__, *target, *command],
            cwd=harness.ROOT,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self.process.stdout.readline()
        self.times = []
        self.held = 0.0
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        with self.process.stdout as lines:
            for line in lines:
                what, number = line.split()
                if what == b"held":
                    self.held = max(self.held, float(number))
                else:
                    self.times.append(float(number))

    def end(self):
        """Returns whether every command was answered without an error."""
        self.process.stdin.close()
        self.reader.join()
        return self.process.wait() == 0


class Others:
    """The bystanders of one attack."""

    def __init__(self):
        self.bystanders = []

    def served(self):
        """Whether all have had their answers. An attack that can last goes on until then."""
        for each in self.bystanders:
            assert each.process.poll() is None, f"{each.command[0]} was not answered"
        return all(len(each.times) >= ANSWERS for each in self.bystanders)

    def wait_served(self):
        harness.wait_until(self.served, "the others are served", 300, 0.01)


def judge(bystanders, grown, memory):
    """`grown` is the largest growth of a server's memory."""
    assert grown < memory, f"the server took {grown >> 20} MiB more, {memory >> 20} are allowed"
    for each in bystanders:
        name = each.command[0]
        report = f"{name} waited while the server worked or slept for {each.held:.3f} s"
        print(report, flush=True)
        assert each.held <= each.held_max, report


@contextlib.contextmanager
def unharmed(*servers, memory=MEMORY_BYTES, held=HELD_SECONDS, password=None, writing_to=None):
    """Checks that other clients of these servers are answered, and that no server needs more
    memory. One more client writes to the server `writing_to`. Yields the Others."""
    before = {}
    for server in servers:
        forget_peak(server.process.pid)
        before[server] = resident_bytes(server.process.pid)
    others = Others()
    try:
        others.bystanders += [Bystander(server, held, password) for server in servers]
        if writing_to is not None:
            others.bystanders.append(Bystander(writing_to, held, password, ("SET", "other", "1")))
        yield others
    finally:
        failed = [each.command[0] for each in others.bystanders if not each.end()]
    assert not failed, f"other clients were not answered: {failed}"
    grown = max(resident_bytes(each.process.pid, "VmHWM") - before[each] for each in servers)
    judge(others.bystanders, grown, memory)


def time_held(pid, client, needs_disk):
    """Until the reply arrives, yields a lower bound of the seconds for which the server has
    withheld it: the CPU time of its busiest thread, plus the time in which all threads slept. Time
    spent waiting for a processor or the disk does not count. Neither does sleep before the reply to
    a write, because all threads also sleep during an asynchronous sync."""

    def answered(seconds):
        return select.select([client.socket], [], [], seconds)[0]

    first, slept, deadline = {}, 0.0, time.monotonic() + client.socket.gettimeout()
    while not answered(LOOK_SECONDS):
        assert time.monotonic() < deadline, "the server does not answer"
        now = threads.of(pid)
        if answered(0):  # this look may include work that followed the reply
            return
        if needs_disk:  # background threads continue while a write waits for a sync
            now = {tid: each for tid, each in now.items() if each.name.startswith(EXECUTORS)}
        elif not any(each.ready for each in now.values()):
            slept += LOOK_SECONDS
        first = now | first
        worked = [each.cpu_seconds - first[tid].cpu_seconds for tid, each in now.items()]
        yield slept + max(worked, default=0)


def stand_by(pid, port, password, *command):
    """Runs until standard input ends. The last command follows that."""
    with harness.Client(int(port), timeout=60) as client:
        if password:
            client.call("AUTH", password)
        client.call(*command)
        print("ready")
        ended = False
        while not ended:
            ended = select.select([sys.stdin], [], [], EVERY_SECONDS)[0]
            began = time.perf_counter()
            client.send(*command)
            for seconds in time_held(pid, client, needs_disk=command[0] == "SET"):
                print("held", seconds)
            if isinstance(reply := client.reply(), harness.ReplyError):
                raise reply
            print("answered", (time.perf_counter() - began) * 1000)


if __name__ == "__main__":
    stand_by(*sys.argv[1:])
