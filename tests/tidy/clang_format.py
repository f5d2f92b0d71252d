#!/usr/bin/env python3
"""Every C++ file is as clang-format leaves it."""

import subprocess
import sys

from tidy import ROOT, require, skip
from tree import CODE, Tree


def main():
    require("clang-format")
    if b"version 14." not in subprocess.check_output(["clang-format", "--version"]):
        skip("the tree is formatted with clang-format 14, and other versions disagree with it")
    files = Tree(ROOT).ending(*CODE)
    done = subprocess.run(["clang-format", "--dry-run", "-Werror", *files], cwd=ROOT)
    print(f"{len(files)} files looked at; `clang-format -i <file>` mends one")
    return done.returncode


if __name__ == "__main__":
    sys.exit(main())
