#!/usr/bin/env python3
"""Runs a linter over the files of its language that exempt.txt does not list.

usage: linters.py exempt|flake8|mypy|shellcheck|eslint|go_vet [tree]

`exempt` checks the list itself. clang_tidy.py reads it too, for C++ outside the product.
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

from tidy import ROOT, require
from tree import CODE, Tree

EXEMPT = "tests/tidy/exempt.txt"
PRODUCT = ("src/", "raft/", "resp/", "storage/", "config/")
ENDINGS = {
    "python": (".py",),
    "shell": (".sh", ".bash"),
    "javascript": (".js", ".cjs", ".mjs"),
}
INTERPRETERS = {"python": "python3?", "shell": "(ba|da)?sh", "javascript": "node"}


def language(tree, path):
    """None for files that cannot be exempt: data, and the product's C++."""
    if path.endswith(CODE):
        return None if path.startswith(PRODUCT) else "c++"
    if path.endswith(".go"):
        return "go"
    for name, endings in ENDINGS.items():
        if path.endswith(endings) or re.match(rf"#!.*\b{INTERPRETERS[name]}\b", tree.text(path)):
            return name
    return None


def exempt(tree):
    return {line for _, line in tree.lines(EXEMPT) if not line.startswith("#")}


def new_files(tree, wanted):
    old = exempt(tree)
    return [path for path in tree.files if path not in old and language(tree, path) == wanted]


def run(tree, files, program, *options, **env):
    """Returns whether the linter has findings."""
    require(program)
    print(f"{pathlib.Path(program).name} reads {len(files)} file(s)", flush=True)
    if not files:
        return False
    return subprocess.call([program, *options, *files], cwd=tree.root, env=os.environ | env) != 0


def check_list(tree):
    gone = sorted(exempt(tree) - set(tree.files))
    for path in gone:
        print(f"{EXEMPT}: there is no {path}; change the line if it moved, or remove it")
    return bool(gone)


def flake8(tree):
    return run(tree, new_files(tree, "python"), "flake8", f"--config={ROOT}/.flake8", "--jobs=1")


def mypy(tree):
    """One run for each folder, because names of modules repeat. Exempt modules have no types."""
    require("mypy")
    folders = {}
    for path in new_files(tree, "python"):
        if not path.startswith("tests/"):
            folders.setdefault(os.path.dirname(path), []).append(path)
    options = ["--strict", "--scripts-are-modules", "--cache-dir=/dev/null"]
    options += ["--follow-imports=skip", "--ignore-missing-imports"]
    return any([run(tree, files, "mypy", *options) for files in folders.values()])


def shellcheck(tree):
    options = ["--external-sources", "--source-path=SCRIPTDIR"]
    return run(tree, new_files(tree, "shell"), "shellcheck", *options)


def eslint(tree):
    modules = os.environ.get("KVORUM_NODE_MODULES", f"{ROOT}/build/clients/node_modules")
    options = [f"--config={ROOT}/tests/tidy/eslint.config.js", "--max-warnings=0"]
    files = new_files(tree, "javascript")
    return run(tree, files, f"{modules}/.bin/eslint", *options, NODE_PATH=modules)


def go_vet(tree):
    """Each file is a program, and uses Debian's libraries."""
    with tempfile.TemporaryDirectory() as cache:
        env = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOCACHE": cache}
        return any([run(tree, [path], "go", "vet", **env) for path in new_files(tree, "go")])


LINTERS = {each.__name__: each for each in (flake8, mypy, shellcheck, eslint, go_vet)}

if __name__ == "__main__":
    check = check_list if sys.argv[1] == "exempt" else LINTERS[sys.argv[1]]
    sys.exit(int(check(Tree(sys.argv[2] if len(sys.argv) > 2 else ROOT))))
