"""Runs what a page of the documentation tells its reader to type, and compares what it shows.

Blocks fenced as `sh` are run in order, in one shell for each page. Blocks fenced as `python` or
`js` are run as programs. A `text` block behind one of them is its output; in it … stands for any
text, and a line that is only … for any lines. Where the page shows no output, a command that fails
or shows an error fails the test. HTML comments, which readers don't see, say the rest:

  <!-- docs: run COMMAND -->     runs this first, such as what starts the node that a page is about
  <!-- docs: skip because X -->  the next block is not run
  <!-- docs: tested by FILE -->  the same, because that test runs it
  <!-- docs: needs PROGRAM -->   the same without this program, which fails if CI=true
  <!-- docs: repeat -->          the next block is run again until it shows what the page shows
  <!-- docs: terminal NAME -->   the next `sh` block runs in its own terminal and does not end;
                                 the next `text` block is what that terminal has shown last

Every page has a copy of the tree with the tested binary, a home folder and ports of its own. The
ports that pages use (SHOWN_PORTS, and these + 1000) are replaced by free ones, and back in output.
"""

import ctypes
import os
import pathlib
import pty
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import termios
import time

from tests.clients import harness

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
BLOCK_SECONDS = 60
SHOWN_PORTS = [6379, 6380, *range(7001, 7007), 8500, 8600, *range(9001, 9004), 9379, 2379]
PR_SET_CHILD_SUBREAPER = 36
NODE_MODULES = os.environ.get("KVORUM_NODE_MODULES", str(ROOT / "build/clients/node_modules"))
PROGRAMS = {"python": [sys.executable, "-"], "js": ["node", "-"]}
CLIENTS = {"python": "import redis", "js": "require('ioredis')"}  # what the examples need
END = re.compile(r"\036(\d+)\036\n")
# What a terminal no longer shows, because the program went back to the beginning of the line.
OVERWRITTEN = re.compile(r"[^\n]*\r(?=[^\r\n])")
FAILED = re.compile(r"\035(.*?)\035")
# A subcommand that would connect to the real port 6379, which is not the page's own.
WITHOUT_NODES = re.compile(
    r"\bkvorum (register|watch|log|rollback|import|check-dns|backup|takeover) (?!.*--nodes).*"
)


class Mismatch(Exception):
    """The page is wrong; the text says where and how."""


def steps(text):
    """(line, kind, content) of each directive and fenced block, in order. The kind of a block is
    its language."""
    pattern = re.compile(
        r"^<!-- docs: (?P<directive>.*?) -->$|^```(?P<language>\w*)\n(?P<block>.*?)^```$",
        re.MULTILINE | re.DOTALL,
    )
    for match in pattern.finditer(text):
        line = text.count("\n", 0, match.start()) + 1
        if match["directive"]:
            yield line, "directive", match["directive"]
        else:
            yield line, match["language"], match["block"]


def matches(shown, output, anywhere=False):
    """Whether this output is what the page shows; with `anywhere`, whether it ends like that."""
    parts = []
    for line in shown.rstrip().split("\n"):
        if line.strip() == "…":
            parts.append(r"(?:.*\n)*?")
        else:
            parts.append(".*".join(map(re.escape, line.rstrip().split("…"))) + r"[ \t]*\n")
    whole = ("" if not anywhere else r"(?:.*\n)*?") + "".join(parts)
    return re.fullmatch(whole, output.strip("\n") + "\n") is not None


class Terminal:
    """A shell that reads what we send, and writes to a terminal as a reader's does."""

    def __init__(self, folder, environment, login=()):
        self.output, screen = pty.openpty()
        attributes = termios.tcgetattr(screen)
        attributes[1] &= ~termios.OPOST  # line ends as they are written
        termios.tcsetattr(screen, termios.TCSANOW, attributes)
        self.shell = subprocess.Popen(
            [*login, "bash", "--norc"], stdin=subprocess.PIPE, stdout=screen, stderr=screen,
            cwd=folder, env=environment, start_new_session=True,
        )  # fmt: skip
        os.close(screen)
        self.seen = ""
        self.send("trap 'printf \"\\035%s\\035\" \"$BASH_COMMAND\"' ERR\n")

    def send(self, text):
        self.shell.stdin.write(text.encode())
        self.shell.stdin.flush()

    def read(self, seconds):
        """Takes what is there, waiting for it as long; False when nothing came."""
        if not select.select([self.output], [], [], seconds)[0]:
            return False
        try:
            text = self.seen + os.read(self.output, 65536).decode(errors="replace")
        except OSError:  # the last process with this terminal has ended
            return False
        self.seen = OVERWRITTEN.sub("", re.sub(r"\r+\n", "\n", text))
        return True

    def run(self, text):
        """The output of the commands."""
        self.seen = ""
        self.send(f"{text}\nprintf '\\036%d\\036\\n' $?\n")
        deadline = time.monotonic() + BLOCK_SECONDS
        while not (end := END.search(self.seen)):
            if time.monotonic() > deadline or self.shell.poll() is not None:
                raise Mismatch(f"did not end within {BLOCK_SECONDS} s, and showed:\n{self.seen}")
            self.read(0.1)
        return self.seen[: end.start()]

    def begin(self, text):
        """Returns when the commands have shown something and then nothing for a while."""
        self.send(text)
        deadline = time.monotonic() + BLOCK_SECONDS
        while not self.seen and time.monotonic() < deadline:
            self.read(0.1)
        while self.read(0.3):
            pass

    def close(self):
        self.shell.kill()
        self.shell.wait()
        self.shell.stdin.close()
        os.close(self.output)


class Page:
    """One page, and all that its commands need."""

    def __init__(self, text, root=ROOT):
        self.root = root
        self.steps = list(steps(text))
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="kvorum-docs-"))
        self.first_port = harness.free_port(len(SHOWN_PORTS))
        self.terminals = {}
        self.make_tree()

    def make_tree(self):
        tree, programs = self.folder / "kvorum", self.folder / "bin"
        for folder in (tree / "build/release", programs, self.folder / "home"):
            folder.mkdir(parents=True)
        for path in self.root.iterdir():
            if path.name not in ("build", ".git"):
                (tree / path.name).symlink_to(path)
        for link in (tree / "build/release/kvorum", programs / "kvorum"):
            link.symlink_to(harness.binary())
        for name in ("redis-cli", "redis-benchmark"):
            client = programs / name
            real = shutil.which(name)
            client.write_text(f'#!/bin/sh\nexec {real} -p {self.first_port} "$@"\n')
            client.chmod(0o755)
        if real := shutil.which("etcdctl"):
            # It refuses a flag that its environment also has.
            endpoint = f'${{ETCDCTL_ENDPOINTS:=127.0.0.1:{self.typed("2379")}}}'
            (programs / "etcdctl").write_text(
                f'#!/bin/sh\ncase "$*" in *--endpoints*) ;;\n'
                f'*) export ETCDCTL_ENDPOINTS="{endpoint}" ;; esac\nexec {real} "$@"\n'
            )
            (programs / "etcdctl").chmod(0o755)
        self.environment = {
            **os.environ,
            "HOME": str(self.folder / "home"),
            "PATH": f"{programs}:{os.environ['PATH']}",
            "KVORUM_BINARY": harness.binary(),
            "KVORUM_PORT": str(self.first_port),
            "KVORUM_CLUSTER_DIR": str(tree / "build/cluster"),
            "KVORUM_CLUSTER_PORT": self.typed("7001"),
            "NODE_PATH": NODE_MODULES,
        }

    def ports(self):
        """(on the page, here)"""
        for i, port in enumerate(SHOWN_PORTS):
            yield port, self.first_port + i
            yield port + 1000, self.first_port + i + 1000

    def typed(self, text):
        for page, here in self.ports():
            text = re.sub(rf"\b{page}\b", str(here), text)
        return text

    def shown(self, text):
        for page, here in self.ports():
            text = re.sub(rf"\b{here}\b", str(page), text)
        home = self.folder / "home"
        return text.replace(str(home), "/home/you").replace(str(self.folder), "/home/you")

    def terminal(self, name=""):
        if name not in self.terminals:
            self.terminals[name] = Terminal(self.folder / "kvorum", self.environment)
        return self.terminals[name]

    def run(self):
        line = 0
        try:
            notes, last = {}, None  # directives for the next block; how to run the last one again
            for index, (line, kind, content) in enumerate(self.steps):
                if kind == "directive":
                    name, _, value = content.partition(" ")
                    if name == "run":
                        self.compare(self.terminal().run(self.typed(value)), None)
                    elif name in ("skip", "repeat", "terminal"):
                        notes[name] = value
                    elif name == "tested":
                        if not (self.root / value.removeprefix("by ")).is_file():
                            raise Mismatch(f"names no file: {content}")
                        notes["skip"] = value
                    elif name == "needs":
                        if shutil.which(value, path=self.environment["PATH"]) is None:
                            if os.environ.get("CI") == "true":
                                raise Mismatch(f"{value} is not installed")
                            notes["skip"] = value
                    else:
                        raise Mismatch(f"there is no directive '{name}'")
                    continue
                if kind == "sh" or kind in PROGRAMS:
                    after = self.steps[index + 1 :]
                    expected = next((s for s in after if s[1] != "directive"), (0, "", ""))
                    has_output = expected[1] == "text" and after[0][1] == "text"
                    self.run_block(kind, content, notes, expected[2] if has_output else None)
                elif kind == "text" and "terminal" in notes:
                    self.expect_last(notes["terminal"], content)
                notes = {}
        except Mismatch as mismatch:
            raise Mismatch(f"line {line}: {self.shown(str(mismatch))}") from None

    def run_block(self, kind, content, notes, expected):
        if "skip" in notes or (kind in PROGRAMS and not self.has_client(kind)):
            return
        if command := WITHOUT_NODES.search(content.replace("\\\n", " ")):
            raise Mismatch(f"needs --nodes to reach the page's own node: {command[0]}")
        content = self.typed(content)
        if "terminal" in notes:
            self.terminal(notes["terminal"]).begin(content)
            return
        self.expect(lambda: self.shown(self.output_of(kind, content)), expected, "repeat" in notes)

    @classmethod
    def expect(cls, run, expected, repeat):
        """Compares the output of `run`. With `repeat`, runs it again until the output matches."""
        deadline = time.monotonic() + BLOCK_SECONDS
        while True:
            try:
                return cls.compare(run(), expected)
            except Mismatch:
                if not repeat or time.monotonic() > deadline:
                    raise
            time.sleep(0.1)

    @staticmethod
    def compare(output, expected):
        failed = FAILED.search(output)
        output = FAILED.sub("", output)
        if expected is None and failed:
            raise Mismatch(f"failed: {failed[1]}\n{output}")
        if expected is None and "(error)" in output:
            raise Mismatch(f"shows an error:\n{output}")
        if expected is not None and not matches(expected, output):
            raise Mismatch(f"shows:\n{output}\nand not:\n{expected}")

    def has_client(self, kind):
        """Without its library an example is left out, except where everything has to be there."""
        if os.environ.get("CI") == "true":
            return True
        return shutil.which(PROGRAMS[kind][0]) and self.execute(kind, CLIENTS[kind]).returncode == 0

    def execute(self, kind, program):
        return subprocess.run(
            PROGRAMS[kind], input=program, capture_output=True, text=True, timeout=BLOCK_SECONDS,
            env=self.environment, cwd=self.folder,
        )  # fmt: skip

    def output_of(self, kind, content):
        if kind == "sh":
            return self.terminal().run(content)
        done = self.execute(kind, content)
        if done.returncode != 0:
            raise Mismatch(f"ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout

    def expect_last(self, name, expected):
        terminal = self.terminal(name)
        deadline = time.monotonic() + BLOCK_SECONDS
        while not matches(expected, self.shown(terminal.seen), anywhere=True):
            if time.monotonic() > deadline:
                raise Mismatch(f"the terminal shows:\n{terminal.seen}\nand not:\n{expected}")
            terminal.read(0.1)

    def close(self):
        for terminal in self.terminals.values():
            terminal.close()
        end_descendants()
        shutil.rmtree(self.folder, ignore_errors=True)


def adopt_descendants():
    """Makes this process the parent of every node that a page leaves in the background."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)


def end_descendants():
    """A killed process leaves its children to us, so this ends when there are none."""
    while children := pathlib.Path("/proc/self/task", str(os.getpid()), "children").read_text():
        for child in map(int, children.split()):
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
