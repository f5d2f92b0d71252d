"""Programs that use a client library with its default options, and what each of them has seen.

A program is started as `<command> <name> <route> <port>...`. It has four roles, each with its own
client object, and prints a line for everything that happens:

  writing <n>                  The writer appends 1, 2, 3, ... to the list <name>, each number once.
  written <n>, failed <n>      The outcome.
  news <channel> <message>     The subscriber of the channel `news`.
  now <channel> <message>      The watcher of `__watch__@now:conf/*`.
  state <channel> <message>    The watcher of `__watch__@state:conf/*`.
  raised <role>                The library gave up, and the program subscribes again.
"""

import collections
import contextlib
import os
import pathlib
import subprocess
import sys
import threading

from tests.clients import harness

HERE = pathlib.Path(__file__).resolve().parent
MODULES = os.environ.get("KVORUM_NODE_MODULES", str(harness.ROOT / "build/clients/node_modules"))
GO_PATH = "/usr/share/gocode"  # Debian's libraries
STEP = "conf/step"
ESTABLISHED = "01"  # in /proc/net/tcp


def python_with_redis_py7():
    return os.environ.get("KVORUM_REDIS_PY7") or harness.missing("redis-py 7 ($KVORUM_REDIS_PY7)")


def compile_go_client(folder):
    harness.require_program("go")
    if not pathlib.Path(GO_PATH, "src/gopkg.in/redis.v5").is_dir():
        harness.missing("go-redis (golang-gopkg-redis.v5-dev)")
    program = pathlib.Path(folder, "client")
    env = {**os.environ, "GO111MODULE": "off", "GOPATH": GO_PATH, "GOCACHE": f"{folder}/cache"}
    subprocess.run(["go", "build", "-o", program, HERE / "client.go"], env=env, check=True)
    return program


def libraries(folder):
    """The command for each library. Compiled programs are put into the folder."""
    harness.require_program("node")
    for package in ("ioredis", "redis6"):
        if not pathlib.Path(MODULES, package).is_dir():
            harness.missing(f"the npm package {package}")
    commands = {name: ["node", HERE / "client.js", name] for name in ("ioredis", "node-redis")}
    for python in (sys.executable, python_with_redis_py7()):
        ask = [python, "-B", "-c", "import redis; print(redis.VERSION[0])"]
        answer = subprocess.run(ask, capture_output=True, text=True)
        if answer.returncode != 0:
            harness.missing(f"redis-py for {python}")
        commands[f"redis-py {answer.stdout.strip()}"] = [python, "-B", HERE / "client.py"]
    if harness.FULL_SIZE:
        commands["go-redis"] = [compile_go_client(folder)]
    return commands


def keys_after(step):
    """Step n sets conf/<n> and deletes conf/<n // 2>, so a missed step leaves a lasting trace."""
    keys = {f"conf/{number}": str(number) for number in range(step // 2 + 1, step + 1)}
    return {**keys, STEP: str(step)} if step else {}


class Cache:
    """The cache of the manual, fed with the messages of a watch."""

    def __init__(self):
        self.keys = {}
        self.synced = {}  # the keys at the last `sync`

    def apply(self, channel, message):
        event, _, *value = message.split(" ", 2)
        key = channel.removeprefix("__watch__:")
        if event == "reset":
            self.keys.clear()
        elif event == "sync":
            self.synced = dict(self.keys)
        elif value:
            self.keys[key] = value[0]
        elif event not in ("expire", "persist"):
            self.keys.pop(key, None)
        return event

    def step(self):
        return int(self.synced.get(STEP, 0))


class Program:
    """One library on one route. Hold `lock` to use the fields that the reading thread changes."""

    def __init__(self, library, command, route, ports):
        self.library, self.route = library, route
        self.name = f"{library}, {route}"
        self.lock = threading.Lock()
        self.writing = 0
        self.written = set()
        self.heard = set()  # steps, by the subscriber
        self.watched = set()  # steps, by the watcher with @now
        self.caches = {"now": Cache(), "state": Cache()}
        self.counts = collections.Counter()
        self.output = collections.deque(maxlen=20)
        self.process = subprocess.Popen(
            [*command, self.name, route, *map(str, ports)],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            env={**os.environ, "NODE_PATH": MODULES},
            preexec_fn=harness.die_with_parent,
        )
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def close(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()
        self.process.stdout.close()

    def read(self):
        for line in self.process.stdout:
            with self.lock:
                self.take(line.rstrip("\n"))

    def take(self, line):
        match line.split(" ", 2):
            case ["writing", number]:
                self.writing = int(number)
            case ["written", number]:
                self.written.add(int(number))
            case ["news", _, step]:
                self.heard.add(int(step))
            case ["now", channel, message]:
                self.caches["now"].apply(channel, message)
                if channel == f"__watch__:{STEP}":
                    self.watched.add(int(message.split()[2]))
            case ["state", channel, message]:
                cache = self.caches["state"]
                event = cache.apply(channel, message)
                self.counts[event] += 1
                if event == "sync" and cache.synced != keys_after(cache.step()):
                    self.counts["inexact"] += 1
            case [word, *_]:
                self.counts[word] += 1
                self.output.append(line)

    def awaits_write(self):
        with self.lock:
            return self.writing not in self.written

    def roles_behind(self, step, writes):
        """The roles that have not seen this step, or have no more than this many writes."""
        with self.lock:
            if self.process.poll() is not None:
                raise RuntimeError(f"{self.name} has ended:\n" + "\n".join(self.output))
            arrived = {role: cache.step() >= step for role, cache in self.caches.items()}
            arrived |= {"news": step in self.heard, "writer": len(self.written) > writes}
        return [role for role, there in arrived.items() if not there]

    def connections(self, ports):
        """Its open connections to these ports. The kernel knows them for any library."""
        own = set()
        for descriptor in pathlib.Path(f"/proc/{self.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                own.add(os.readlink(descriptor))
        rows = [row.split() for row in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
        return own & {
            f"socket:[{row[9]}]"
            for row in rows
            if row[3] == ESTABLISHED and int(row[2].split(":")[1], 16) in ports
        }
