"""Runs the tests of `tools/test --release`, whole or in parts, and records which have passed.

A recorded pass counts until the product, the test's own program, or the size of the run changes.
A change to a helper of the tests repeats nothing, because the pass is still about the same product.
The tests of the manual and the linters read the whole tree, so any change repeats them.
A test that has both failed and passed on the same code fails the run.
"""

import argparse
import functools
import hashlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

# A test belongs to the first part whose expression matches the beginning of its name.
PARTS = {
    "asan": r"asan\.",
    "tsan": r"tsan\.",
    "systems": r"packaging\.\w+_(root|sudo)$",
    "compatibility": r"docs\.released$|packaging\.\w*upgrade$",
    "packaging": r"packaging\.|kubernetes\.",
    "main": r"",
}
PRODUCT = ("CMake*", "config", "raft", "resp", "src", "storage", "tools", ":!*.md")
READS_THE_TREE = r"docs|tidy\.|packaging\.manual|topology\.twemproxy"
CLONES_THE_COMMIT = r"packaging\.(clone|\w+_root|\w+_sudo)$"
SIZES = r"GTEST_FILTER|KVORUM_\w*(SIZE|KILLS|SECONDS|ROUNDS|SEED|PACKAGE)$"
RESULT = re.compile(r" *(\d+)/(\d+) Test +#\d+: (\S+) \.*( +Passed)?")


@dataclass(frozen=True)
class Test:
    name: str
    part: str
    fingerprint: str


@functools.cache
def digest_of_file(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest() if os.path.isfile(path) else ""


def digest(words: Iterable[str]) -> str:
    """Of the words, and of the content of those that name files."""
    described = [(word, digest_of_file(Path(word))) for word in words]
    return hashlib.sha256(repr(described).encode()).hexdigest()[:16]


def digest_of_sources(*paths: str) -> str:
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *paths]
    return digest(sorted(subprocess.check_output(listing, text=True).split("\0")))


def list_tests(folder: Path) -> list[Test]:
    listing = subprocess.check_output(["ctest", "--test-dir", folder, "--show-only=json-v1"])
    product, tree = digest_of_sources(*PRODUCT), digest_of_sources()
    sizes = sorted(f"{name}={value}" for name, value in os.environ.items() if re.match(SIZES, name))
    uncommitted = subprocess.check_output(["git", "status", "-s", "--", *PRODUCT], text=True)
    tests = []
    for row in json.loads(listing)["tests"]:
        name = row["name"]
        part = next(part for part, pattern in PARTS.items() if re.match(pattern, name))
        sources = tree if re.match(READS_THE_TREE, name) else product
        if re.match(CLONES_THE_COMMIT, name):
            sources += uncommitted
        tests.append(Test(name, part, digest([sources, *sizes, *row.get("command", [])])))
    return tests


class Record:
    """A file with one line for each result. A line is appended as soon as its test has ended."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.lines = path.read_text(errors="replace").splitlines() if path.exists() else []

    def add(self, test: Test, passed: bool) -> None:
        self.lines.append(f"{test.name} {test.fingerprint} {'passed' if passed else 'failed'}")
        with self.path.open("a") as file:
            file.write(f"{self.lines[-1]}\n")

    def results(self, test: Test) -> list[bool]:
        start = f"{test.name} {test.fingerprint} "
        return [line == f"{start}passed" for line in self.lines if line.startswith(start)]

    def has_passed(self, test: Test) -> bool:
        return self.results(test)[-1:] == [True]

    def is_flaky(self, test: Test) -> bool:
        return self.has_passed(test) and False in self.results(test)


def run(folder: Path, tests: list[Test], record: Record, options: list[str]) -> int:
    by_name = {test.name: test for test in tests}
    command = ["ctest", "--test-dir", str(folder), *options]
    ended, total, all_passed = 0, None, True
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, errors="replace") as ctest:
        for line in ctest.stdout or ():
            # Some tests run ctest themselves. The counter tells their results from ours.
            result = RESULT.match(line)
            if result and int(result[1]) == ended + 1 and total in (None, result[2]):
                ended, total = ended + 1, result[2]
                record.add(by_name[result[3]], passed=bool(result[4]))
                all_passed &= bool(result[4])
            print(line, end="", flush=True)
    return ctest.returncode or int(not all_passed)  # ctest accepts skipped tests


def report(tests: list[Test], record: Record) -> bool:
    """Returns whether every test has passed, each time that it ran."""
    print(f"\nThe release run of this code, from {record.path}:")
    for part in sorted(PARTS):
        own = [test for test in tests if test.part == part]
        print(f"  {part:14}{sum(map(record.has_passed, own)):4} of {len(own)} passed")
    for test in tests:
        if False in record.results(test):
            what = "passed only when repeated" if record.has_passed(test) else "failed or skipped"
            print(f"  {what}: {test.name}")
    complete = all(map(record.has_passed, tests))
    is_flaky = any(map(record.is_flaky, tests))
    if is_flaky:
        print("It has failed. Find out why a test passed only when repeated, and mend that.")
    else:
        print("It is complete." if complete else "To continue: tools/test --release --resume")
    return complete and not is_flaky


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/test --release", allow_abbrev=False)
    parser.add_argument("--test-dir", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--part", action="append", choices=sorted(PARTS))
    parser.add_argument("--resume", action="store_true")
    parser.add_argument("--status", action="store_true")
    arguments, options = parser.parse_known_args()
    folder = arguments.test_dir
    if folder is None:  # tools/test checks its arguments before the long build
        return 0
    ignored = folder / "CTestCustom.cmake"
    ignored.unlink(missing_ok=True)
    tests, record = list_tests(folder), Record(folder / "results.txt")
    if arguments.status:
        return 0 if report(tests, record) else 1
    left_out = [
        test.name
        for test in tests
        if test.part not in (arguments.part or PARTS)
        or (arguments.resume and record.has_passed(test))
    ]
    status = 0
    if len(left_out) < len(tests):
        ignored.write_text(f"set(CTEST_CUSTOM_TESTS_IGNORE {' '.join(left_out)})\n")
        status = run(folder, tests, record, options)
    report(tests, record)
    return status or int(any(map(record.is_flaky, tests)))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("\nInterrupted. To continue: tools/test --release --resume")
