#!/usr/bin/python3
"""Builds programs against the installed libkvorum, forms clusters of them, and kills them."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading

from tests.clients import harness
from tests.packaging.service import BUILD_TREE, WAIT_SECONDS, run

HERE = pathlib.Path(__file__).resolve().parent
LIBRARY_PAGE = "docs/guides/library.md"
EXAMPLES = harness.ROOT / "tools/examples"
WARNINGS = "-Wall -Wextra -Wpedantic -Wconversion -Werror"
WRITES_PER_STEP = 30


class Host(contextlib.AbstractContextManager):
    """A program that contains a node. `lines` has the output of all its runs."""

    def __init__(self, *command):
        self.command = [str(word) for word in command]
        self.lines = []
        self.start()

    def __exit__(self, *_):
        self.kill()

    def start(self):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self.process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *self.command], **pipes)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line.endswith("\n"):
                self.lines.append(line.split())

    def printed(self, kind):
        return [words[1:] for words in self.lines if words[:1] == [kind]]

    def send(self, line):
        print(line, file=self.process.stdin, flush=True)

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def finish(self):
        self.process.stdin.close()
        return self.process.wait(WAIT_SECONDS)

    def ports(self):
        """Its listening TCP, UDP and Unix sockets."""
        own = f"pid={self.process.pid},"
        rows = [row.split() for row in run("ss", "-Hlnptux").splitlines() if own in row]
        # ss also lists a stream socket that only has a name, and accepts nobody.
        return {row[4].rpartition(":")[2] for row in rows if row[:2] != ["u_str", "UNCONN"]}


class Writer(Host):
    """Runs program/writer.cc."""

    def __init__(self, linkage, *options, join=None):
        self.port = str(harness.free_port())
        options += ("node.data_dir", f"data-{self.port}", "raft.peer_port", self.port)
        options += ("raft.join", f"127.0.0.1:{join}") if join else ()
        super().__init__(f"program/build/writer_{linkage}", *options)

    def ask(self, command):
        """Repeats the command until it succeeds, and returns the words of its reply."""

        def attempt():
            count = len(self.printed("reply"))
            self.send(command)
            return harness.wait_until(
                lambda: self.printed("reply")[count:], f"a reply to {command}", pause=0.05
            )[0]

        return harness.wait_until(attempt, f"{command} succeeds", pause=0.05)

    def leaders(self):
        return [tuple(map(int, words)) for words in self.printed("leader")]

    def last_term_led(self):
        return max((term for term, leader, own in self.leaders() if leader == own), default=0)

    def acked(self):
        return {key for (key,) in self.printed("acked")}


def wait_for_writes(writers):
    goals = {writer: len(writer.acked()) + WRITES_PER_STEP for writer in writers}
    harness.wait_until(
        lambda: all(len(each.acked()) >= goals[each] for each in writers),
        "everyone writes",
        pause=0.05,
    )


def wait_for_voters(writers):
    def voters(writer):
        # The word alone also occurs in a learner's "it is about to become a voter".
        return " ".join(writer.ask("RAFT MEMBERS")).count("kind voter")

    for writer in writers:
        harness.wait_until(lambda: voters(writer) == 3, "three voters", pause=0.05)


def install_and_build():
    """Returns the libraries' folder. The installation is moved, to show that it is relocatable."""
    run("cmake", "--install", BUILD_TREE, "--prefix", pathlib.Path("original").resolve())
    prefix = pathlib.Path("original").rename("prefix").resolve()
    libraries = next(prefix.rglob("libkvorum.a")).parent
    os.environ.update(CFLAGS=WARNINGS, CXXFLAGS=WARNINGS, CMAKE_PREFIX_PATH=str(prefix))
    # This hides all other packages from pkg-config.
    os.environ.update(PKG_CONFIG_LIBDIR=f"{libraries}/pkgconfig", LD_LIBRARY_PATH=str(libraries))
    for source in (HERE / "program", EXAMPLES):
        copy = shutil.copytree(source, source.name, ignore=shutil.ignore_patterns("build"))
        run("cmake", "-GNinja", f"-S{copy}", f"-B{copy}/build", "-DCMAKE_NO_SYSTEM_FROM_IMPORTED=1")
        run("cmake", "--build", f"{copy}/build")
    return libraries


def check_symbols(checks, libraries):
    def exported(*arguments):
        return set(run("nm", "--defined-only", "--extern-only", "-j", *arguments).split())

    pinned = set((HERE / "library_symbols.txt").read_text().split())
    names, versions = map(set, zip(*(symbol.split("@@") for symbol in pinned)))
    shared = libraries / "libkvorum.so.1"
    checks.equal("symbols of libkvorum.so", exported("-D", shared) ^ (pinned | versions), set())
    checks.equal("symbols of libkvorum.a", exported(libraries / "libkvorum.a") ^ names, set())
    dynamic = run("readelf", "--dynamic", shared)
    checks.contains("it is never unloaded", dynamic, "NODELETE")
    checks.that("the host keeps its allocator", "jemalloc" not in dynamic)


def check_languages(checks):
    shared = run("pkg-config", "--cflags", "--libs", "kvorum")
    static = run("pkg-config", "--cflags", "--libs", "--static", "kvorum")
    static = static.replace("-lkvorum", "-l:libkvorum.a")
    for name, flags in (("shared", shared), ("static", static)):
        run("cc", "-std=c99", "-o", f"c-{name}", "examples/hello.c", *flags.split())
    run("rustc", "-o", "rust", "examples/hello.rs", run("pkg-config", "--libs-only-L", "kvorum"))
    for program, language in {
        "./c-shared": "C",
        "./c-static": "C",
        "examples/hello.py": "Python",
        "./rust": "Rust",
    }.items():
        checks.contains(program, run(program, f"{program}-data"), f"hello from {language}")


def check_readme(checks, stack):
    source = (EXAMPLES / "member.cc").read_text()
    page = (harness.ROOT / LIBRARY_PAGE).read_text()
    blocks = re.findall(r"(?s)```cpp\n(.*?)```", page)
    checks.contains("the guide shows member.cc", blocks, source)
    checks.that("in at most 25 lines", source.count("\n") <= 25)
    shutil.copy(EXAMPLES / "member.cc", ".")
    run("sh", "-c", re.search(r"(?m)^g\+\+ .*", page)[0])
    members, join = [], []
    for name in "abc":
        port = harness.free_port()
        member = stack.enter_context(Host("./member", name, port, *join))
        harness.wait_until(
            lambda: member.printed("following" if join else "leading"),
            f"{name} has a leader",
            pause=0.05,
        )
        members.append(member)
        join = join or [f"127.0.0.1:{port}"]

    def delivered():
        members[-1].send("hello")  # repeated, because a watch may not have started yet
        return all(["hello"] in each.printed("got") for each in members)

    harness.wait_until(delivered, "all members get the message", pause=0.05)
    checks.equal("the example ends with its input", members[-1].finish(), 0)


def replace_leader(writers):
    old = max(writers, key=Writer.last_term_led)
    old.kill()
    others = [writer for writer in writers if writer is not old]
    harness.wait_until(
        lambda: max(map(Writer.last_term_led, others)) > old.last_term_led(),
        "a new leader",
        pause=0.05,
    )
    wait_for_writes(others)
    old.start()
    wait_for_writes(writers)


def check_kills(checks, stack):
    writers = [stack.enter_context(Writer("static"))]
    for linkage in ("shared", "static"):
        wait_for_writes(writers)
        writers.append(stack.enter_context(Writer(linkage, join=writers[0].port)))
    wait_for_voters(writers)
    for _ in range(2):
        replace_leader(writers)
    for step in (Writer.kill, Writer.start):
        for writer in writers:
            step(writer)
    wait_for_writes(writers)

    acked = set().union(*map(Writer.acked, writers))
    for writer in writers:
        checks.equal(f"all {len(acked)} writes survive", acked - set(writer.ask("KEYS *")), set())
        terms = [term for term, _, _ in writer.leaders()]
        checks.equal("terms only grow", terms, sorted(terms))
        checks.equal("only the peer port is open", writer.ports(), {writer.port})
        checks.equal("scripts run", writer.ask("EVAL return(cjson.encode({7})) 0"), ["[7]"])
    leaders = {(term, leader) for writer in writers for term, leader, _ in writer.leaders()}
    checks.that("no term has two leaders", len(dict(leaders)) == len(leaders), leaders)


def check_mixed_cluster(checks, stack):
    def start_server(*arguments):
        server = harness.Server("kvorum", map(str, arguments))
        return stack.enter_context(contextlib.closing(server)).start()

    peer_port, client_port = harness.free_port(), str(harness.free_port())
    first = start_server("--peer-port", peer_port)
    writer = stack.enter_context(Writer("shared", "server.port", client_port, join=peer_port))
    wait_for_writes([writer])
    last = start_server("--peer-port", harness.free_port(), "--join", f"127.0.0.1:{writer.port}")
    wait_for_voters([writer])
    checks.equal("a client port is open on request", writer.ports(), {writer.port, client_port})
    first.kill()
    wait_for_writes([writer])
    acked = writer.acked()
    for port in (client_port, str(last.port)):
        harness.wait_until(
            lambda: acked <= set(run("redis-cli", "-p", port, "KEYS", "*").split()),
            f"redis-cli sees the program's writes on port {port}",
            pause=0.05,
        )
    checks.equal("the program closes its node", writer.finish(), 0)


def main():
    for program in ("redis-cli", "rustc", "ss"):
        harness.require_program(program)
    os.environ["KVORUM_BINARY"] = os.path.abspath(harness.binary())
    checks = harness.Checks()
    with tempfile.TemporaryDirectory(prefix="kvorum-test-") as folder, contextlib.chdir(folder):
        check_symbols(checks, install_and_build())
        check_languages(checks)
        for check in (check_readme, check_kills, check_mixed_cluster):
            with contextlib.ExitStack() as stack:
                check(checks, stack)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
