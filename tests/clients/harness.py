"""Helpers for the tests that run real processes: a server on a free port with its own folder, a
RESP client on a bare socket, and checks that print one line each.

The server is kvorum at $KVORUM_BINARY. With `--server redis`, a test runs a real redis-server
instead, which shows that the tests of features defined by Redis are correct. Only processes started
here are ever signalled, and a server never outlives the test that started it.
"""

import argparse
import atexit
import collections
import contextlib
import ctypes
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from tests.clients.ports import free_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
SKIPPED = 77
START_SECONDS = 60  # like every timeout in the tests, only a guard against hanging
REPLY_SECONDS = 30.0
FULL_SIZE = os.environ.get("KVORUM_FULL_SIZE") == "1"
PR_SET_PDEATHSIG = 1
# For a node whose history keeps the values of all keys.
VERSIONS = ["--watch.history.versioned-prefixes", "*"]
# The environment of a program that opens a damaged store.
ENGINE_MAY_LEAK = {"LSAN_OPTIONS": f"suppressions={ROOT}/tests/lsan.supp:print_suppressions=0"}


def fail_with_thread(failure):
    """Python only prints a thread's exception, and the test would pass without that thread's
    checks. Daemon threads are exempt: they serve stand-ins, which outlive their peers."""

    def fail():
        print(f"FAIL {failure.thread.name} raised {failure.exc_value!r}", flush=True)
        os._exit(1)

    threading.__excepthook__(failure)
    if not failure.thread.daemon:
        atexit.register(fail)


threading.excepthook = fail_with_thread


def sized(usual, full):
    """A size, count or duration: `full` with KVORUM_FULL_SIZE=1, as in `tools/test --release`."""
    return full if FULL_SIZE else usual


def import_grpc():
    """gRPC's fork handlers would stall the start of servers. One of them waits forever for the
    polling thread that Debian 13's build has by default."""
    os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
    os.environ["GRPC_EXPERIMENTS"] = "-posix_event_engine_enable_polling"
    try:
        import grpc
    except ImportError:
        skip("python3-grpcio is not installed")
    return grpc


def die_with_parent():
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def wait_until(condition, what, seconds=START_SECONDS, pause=0.002, ignore=()):
    """Waits until `condition` is true. Raises an exception with `what` if that takes too long.
    Exceptions of the types in `ignore` count as "not yet"."""
    deadline = time.monotonic() + seconds
    while True:
        detail = ""
        try:
            if value := condition():
                return value
        except ignore as error:
            detail = f", but {error!r}"
        if time.monotonic() > deadline:
            raise TimeoutError(f"after {seconds} s still not: {what}{detail}")
        time.sleep(pause)


def wait_for_value(read, wanted, seconds=START_SECONDS):
    """Waits until `read` returns `wanted`. A failed connection counts as "not yet". If that takes
    too long, the failure shows the last value."""
    last = None

    def matches():
        nonlocal last
        try:
            last = read()
        except OSError as error:
            last = error
        return last == wanted

    try:
        wait_until(matches, "", seconds, pause=0.1)
    except TimeoutError:
        raise AssertionError(f"after {seconds} s still {last!r}, not {wanted!r}") from None


class ReplyError(Exception):
    """An error reply; its text is the reply without the leading dash."""


class Push(list):
    """A RESP3 push. It is sent out of band and is never the reply to a command."""


class Client:
    """A RESP2/RESP3 client on a bare socket, which sends exactly what a test specifies."""

    def __init__(self, port, host="127.0.0.1", timeout=REPLY_SECONDS, path=None, source=None):
        if path is None:
            self.socket = socket.create_connection((host, port), timeout, source and (source, 0))
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        else:
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.settimeout(timeout)
            self.socket.connect(path)
        self.input = self.socket.makefile("rb", 65536)
        self.pushes = collections.deque()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, *arguments):
        self.socket.sendall(encode(*arguments))

    def send_raw(self, data):
        self.socket.sendall(data)

    def read(self):
        """The next value of any type. Error replies are returned, not raised."""
        line = self.input.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, rest = line[:1], line[1:-2]
        if kind == b"+":
            return rest.decode()
        if kind == b"-":
            return ReplyError(rest.decode())
        if kind == b":":
            return int(rest)
        if kind == b"_":
            return None
        if kind == b"#":
            return rest == b"t"
        if kind == b",":
            return float(rest)
        if kind == b"(":
            return int(rest)
        count = int(rest)
        if count < 0:
            return None
        if kind in b"$=!":
            data = self.input.read(count + 2)
            if len(data) != count + 2:
                raise ConnectionError("the server closed the connection inside a reply")
            body = data[:-2]
            return ReplyError(body.decode()) if kind == b"!" else body[4:] if kind == b"=" else body
        if kind in b"*~":
            return [self.read() for _ in range(count)]
        if kind == b">":
            return Push(self.read() for _ in range(count))
        if kind == b"%":
            return {freeze(self.read()): self.read() for _ in range(count)}
        raise ValueError(f"not RESP: {line!r}")

    def reply(self):
        """The next reply to a command. Pushes before it are added to `pushes`."""
        while True:
            value = self.read()
            if not isinstance(value, Push):
                return value
            self.pushes.append(value)

    def call(self, *arguments):
        """Sends one command and returns its reply, or raises an error reply."""
        self.send(*arguments)
        value = self.reply()
        if isinstance(value, ReplyError):
            raise value
        return value

    def pipeline(self, commands):
        """Sends all commands in one write and returns all replies. Errors are returned, not
        raised."""
        self.send_raw(b"".join(encode(*command) for command in commands))
        return [self.reply() for _ in commands]

    def message(self):
        """The next pub/sub message or confirmation, in either protocol."""
        return self.pushes.popleft() if self.pushes else self.read()


def syncs(client):
    """How often the node has synced its log."""
    return int(client.call("INFO", "persistence").split(b"wal_syncs:")[1].split()[0])


def encode(*arguments):
    parts = [b"*%d\r\n" % len(arguments)]
    for argument in arguments:
        if isinstance(argument, str):
            argument = argument.encode()
        elif not isinstance(argument, bytes):
            argument = str(argument).encode()
        parts.append(b"$%d\r\n%b\r\n" % (len(argument), argument))
    return b"".join(parts)


def freeze(value):
    return tuple(value) if isinstance(value, list) else value


# The nodes under test share a machine, and some tests measure their memory. Benchmarks empty this.
cache_arguments = ["--storage.cache-bytes", "320MiB"]


class Server:
    """One server process with its own folder. It keeps its port when it is restarted."""

    def __init__(self, kind, arguments=(), parent=None):
        """`parent` is the folder in which its folder is created, by default the temporary
        folder."""
        self.kind = kind
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="kvorum-test-", dir=parent))
        self.port = free_port()
        self.unix_socket = str(self.folder / "socket")
        self.arguments = list(arguments)
        self.process = None
        self.paused = False
        self.ended = False  # by `stop`
        self.output = open(self.folder / "output", "ab")

    def command(self):
        data = self.folder / "data"
        data.mkdir(exist_ok=True)
        if self.kind == "redis":
            return [
                "redis-server",
                "--port",
                str(self.port),
                "--bind",
                "127.0.0.1",
                "--dir",
                str(data),
                "--appendonly",
                "yes",
                "--appendfsync",
                "always",
                "--save",
                "",
                "--unixsocket",
                self.unix_socket,
                "--enable-debug-command",
                "yes",
                *self.arguments,
            ]
        return [
            binary(),
            "--port",
            str(self.port),
            "--bind",
            "127.0.0.1",
            "--data-dir",
            str(data),
            "--unix-socket",
            self.unix_socket,
            *cache_arguments,
            *self.arguments,
        ]

    def launch(self):
        """Starts the process without waiting for it."""
        self.ended = False
        self.process = subprocess.Popen(
            self.command(),
            stdin=subprocess.DEVNULL,
            stdout=self.output,
            stderr=subprocess.STDOUT,
            preexec_fn=die_with_parent,
        )

    def start(self):
        self.launch()
        wait_until(self.ready, f"{self.kind} answers PING on port {self.port}")
        return self

    def ready(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"the server ended with {self.process.returncode}:\n{self.log()}")
        try:
            with Client(self.port) as client:
                client.send("PING")
                answer = client.reply()
        except OSError:
            return False
        return answer == "PONG" or str(answer).startswith("NOAUTH")

    def pause(self):
        self.paused = True
        self.process.send_signal(signal.SIGSTOP)
        wait_until(self.stands_still, "all of its threads stand still")

    def stands_still(self):
        # The signal first reaches one thread, and the others once that thread has run.
        threads = pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/stat")
        try:
            return all(each.read_text().rpartition(")")[2].split()[0] == "T" for each in threads)
        except (FileNotFoundError, ProcessLookupError):  # a thread has just ended
            return False

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def kill(self):
        """Kills the process with kill -9 and waits for its end."""
        self.paused = False
        self.process.kill()
        self.process.wait()

    def stop(self, seconds=START_SECONDS):
        """Sends SIGTERM and returns the exit code."""
        self.process.terminate()
        self.ended = True
        return self.process.wait(seconds)

    def restart(self):
        self.kill()
        return self.start()

    def client(self):
        return Client(self.port)

    def whole_log(self):
        return (self.folder / "output").read_text(errors="replace")

    def log(self):
        return self.whole_log()[-4000:]

    def show_log(self):
        print(f"--- log of the server\n{self.log()}--- end of the log", flush=True)

    def close(self):
        if self.process is not None and self.process.poll() is None:
            self.kill()
        self.output.close()
        shutil.rmtree(self.folder, ignore_errors=True)


def binary():
    path = os.environ.get("KVORUM_BINARY", str(ROOT / "build/release/kvorum"))
    if not os.access(path, os.X_OK):
        sys.exit(f"there is no server at {path}: build it, or set KVORUM_BINARY")
    return path


@contextlib.contextmanager
def running(kind, *arguments, parent=None):
    """Starts a server and removes it with its folder at the end. It must still be running then and
    exit without an error, which also includes reports of a sanitizer. Its log is printed if the
    test fails."""
    if kind == "spread":
        from tests.cluster import spread  # not at the top, because it imports this module

        with spread.running(arguments) as nodes:
            yield nodes
        return
    server = Server(kind, arguments, parent)
    try:
        yield server.start()
        if not server.ended:
            code = server.stop()
            if code != 0:
                raise RuntimeError(f"the server ended with {code}")
    except BaseException:
        server.show_log()
        raise
    finally:
        server.close()


class Checks:
    """Counts and prints checks. `finish` returns the exit code."""

    def __init__(self):
        self.failed = 0

    def that(self, name, condition, detail=""):
        if not condition:
            self.failed += 1
        print(
            f"{'ok  ' if condition else 'FAIL'} {name}"
            f"{': ' + str(detail) if detail != '' and not condition else ''}",
            flush=True,
        )
        return bool(condition)

    def equal(self, name, got, want):
        return self.that(name, got == want, f"got {got!r}, want {want!r}")

    def contains(self, name, text, part):
        return self.that(name, part in text, f"no {part!r} in {text!r}")

    def raises(self, name, error, call, word=""):
        """Checks that `call` raises `error` with a text that contains `word`."""
        try:
            got = call()
        except error as raised:
            return self.that(name, word in str(raised), f"raised {raised!r}, without {word!r}")
        return self.that(name, False, f"returned {got!r} instead of raising {error.__name__}")

    def finish(self):
        print(f"{self.failed} check(s) failed" if self.failed else "all checks passed", flush=True)
        return 1 if self.failed else 0


class Skipped(unittest.SkipTest, SystemExit):
    """Skips the current case of unittest. Outside of one, it ends the script with SKIPPED."""

    def __init__(self, reason):
        super().__init__(reason)
        self.code = SKIPPED


def skip(reason):
    """The only way to leave out a test that lacks a prerequisite. With CI=true the test fails."""
    if os.environ.get("CI") == "true":
        sys.exit(f"FAIL {reason}, and CI=true allows no skipping")
    print(f"skipped: {reason}", flush=True)
    raise Skipped(reason)


def missing(what):
    skip(f"{what} is not installed")


def require_program(name):
    if shutil.which(name) is None:
        missing(name)


def require_reference_redis():
    """For comparisons of every reply. Other versions differ from 7.0 in many details."""
    require_program("redis-server")
    if b" v=7.0." not in subprocess.check_output(["redis-server", "--version"]):
        skip("this compares with Redis 7.0, and redis-server has another version")


def parser(description):
    """The command line of all tests: --server kvorum|redis|spread."""
    arguments = argparse.ArgumentParser(description=description)
    arguments.add_argument(
        "--server",
        choices=["kvorum", "redis", "spread"],
        default="kvorum",
        help="which server to run against (default: kvorum); spread is three nodes of kvorum",
    )
    return arguments
