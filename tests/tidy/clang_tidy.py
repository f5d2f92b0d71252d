#!/usr/bin/env python3
"""clang-tidy over the product's sources in a build tree. The members of a unity file are judged
together, so their common headers are read once. A unit without findings is not judged again until
a source, a header, a flag, a check or clang-tidy changes, in any clone of this user."""

import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys

from tidy import ROOT, require

# Tests are held to the compilers' warnings and to tidy.rules.
PRODUCT = ("src/", "raft/", "resp/", "storage/", "config/")
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
MEMBER = re.compile(r'^#include "(.+\.cc)"$', re.MULTILINE)


def sources(file):
    """The members of a unity file, or the file itself; relative to the top of the tree."""
    paths = [file]
    if file.parent.name == "Unity":
        paths = [pathlib.Path(path) for path in MEMBER.findall(file.read_text())]
    return [path.relative_to(ROOT).as_posix() for path in paths if path.is_relative_to(ROOT)]


class Unit:
    """What one run of the compiler reads."""

    def __init__(self, command):
        self.folder, self.file = command["directory"], command["file"]
        arguments = shlex.split(command["command"])
        self.flags = arguments[1 : arguments.index("-o")]
        self.sources = sources(pathlib.Path(self.file))
        self.size = sum((ROOT / source).stat().st_size for source in self.sources)

    def is_product(self):
        return any(source.startswith(PRODUCT) for source in self.sources)

    def digest(self):
        """Of everything that findings depend on, comments too: NOLINT is one."""
        text = subprocess.run(
            ["clang++", "-E", "-C", *self.flags, self.file], cwd=self.folder, capture_output=True
        ).stdout
        checks = (ROOT / ".clang-tidy").read_bytes()
        version = subprocess.run(["clang-tidy", "--version"], capture_output=True).stdout
        everything = b"\0".join([repr(self.flags).encode(), checks, version, text])
        return hashlib.sha256(everything.replace(bytes(ROOT), b"")).hexdigest()

    def findings(self, build):
        """None if there are none."""
        clean = CACHE / "kvorum-clang-tidy" / self.digest()
        if clean.exists():
            return None
        done = subprocess.run(
            ["clang-tidy", "--quiet", "-p", str(build), self.file],
            cwd=ROOT,
            capture_output=True,
            text=True,
        )
        if done.returncode != 0:
            return done.stdout or done.stderr
        clean.parent.mkdir(parents=True, exist_ok=True)
        clean.touch()
        return None


def main():
    require("clang-tidy")
    require("clang++")
    build = pathlib.Path(sys.argv[1]).resolve()
    commands = json.loads((build / "compile_commands.json").read_text())
    units = [unit for unit in map(Unit, commands) if unit.is_product()]
    units.sort(key=lambda unit: unit.size, reverse=True)  # so that all cores end together
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for findings in pool.map(lambda unit: unit.findings(build), units):
            if findings is not None:
                failed += 1
                print(findings, flush=True)
    judged = sum(len(unit.sources) for unit in units)
    print(f"{judged} sources in {len(units)} units, {failed} with findings")
    return 1 if failed or judged == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
