"""Runs the process tests of a released commit, from the git history, against this tree's server.

The commit's own CMake files say how each test runs. Only the libraries that inject faults are
compiled. differences.py lists what is left out or adapted, and why.

With --packaging, it runs the commit's tests of the package, the service, the image and the chart
instead. They get this tree's build and tools, and keep their own manual and example programs.
"""

import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from tests.clients import harness
from tests.cluster.releases import differences

LIBRARY = re.compile(r"^tests/lib(\w+)\.so:", re.MULTILINE)
PACKAGING = re.compile(r"(packaging|kubernetes)\.")


def output(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, **options).stdout


def unpack(commit, tree):
    try:
        archive = output("git", "-C", harness.ROOT, "archive", commit)
    except subprocess.CalledProcessError:
        harness.missing(f"the history with commit {commit} (`git fetch --unshallow`)")
    output("tar", "-x", "-C", tree, input=archive)
    for file in differences.REPLACED.get(commit, ()):
        shutil.copy(harness.ROOT / "tests" / file, tree / "tests" / file)
    for edit in differences.EDITS:
        if commit in edit.commits:
            file = tree / "tests" / edit.file
            text = file.read_text()
            if edit.old not in text:
                sys.exit(f"{edit.file} of {commit} has no {edit.old!r}: correct differences.py")
            file.write_text(text.replace(edit.old, edit.new))


def configure(tree, build):
    output("cmake", "-G", "Ninja", "-S", tree, "-B", build)
    libraries = LIBRARY.findall(output("ninja", "-C", build, "-t", "targets", "all").decode())
    output("cmake", "--build", build, "--target", *libraries)
    binary = pathlib.Path(harness.binary()).resolve()
    # damage_store opens the server's store, so it has to be of the same version.
    damage_store = os.environ.get("KVORUM_DAMAGE_STORE", binary.with_name("damage_store"))
    for name, target in (("kvorum", binary), ("damage_store", damage_store)):
        (build / name).unlink(missing_ok=True)
        (build / name).symlink_to(target)


def use_our_packaging(tree):
    examples = (tree / "tools/examples").rename(tree / "examples")
    shutil.rmtree(tree / "tools")
    ignored = shutil.ignore_patterns("examples")
    shutil.copytree(harness.ROOT / "tools", tree / "tools", symlinks=True, ignore=ignored)
    examples.rename(tree / "tools/examples")
    shutil.copy(harness.ROOT / "config/kvorum.yaml", tree / "config")
    # The manual names the package and the image with their version.
    old, new = differences.VERSION_OF_FOURTH, output(harness.binary(), "--version").split()[1]
    for page in (tree / "docs/operations").glob("*.md"):
        page.write_text(page.read_text().replace(old, new.decode()))


def process_tests(commit, build, packaging):
    for test in json.loads(output("ctest", "--test-dir", build, "--show-only=json-v1"))["tests"]:
        if "KVORUM_BINARY=" in str(test["properties"]):
            if bool(PACKAGING.match(test["name"])) != packaging:
                continue
            name = f"{commit}/{test['name']}"
            if not any(re.fullmatch(pattern, name) for pattern in differences.LEFT_OUT):
                yield test["name"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", choices=differences.ALL)
    parser.add_argument("--packaging", action="store_true", help="only for version 1.0")
    parser.add_argument("--only", default="", help="a regular expression for the tests' names")
    parser.add_argument("--folder", help="keeps the commit's tree and CTest's logs in this folder")
    arguments = parser.parse_args()
    os.environ.setdefault("KVORUM_NODE_MODULES", str(harness.ROOT / "build/clients/node_modules"))
    os.environ.pop("PYTHONPATH", None)  # the commit's tests import only their own helpers
    os.environ["CI"] = "true"  # a missing program fails its test
    for size in ("KVORUM_FULL_SIZE", "KVORUM_KILLS"):  # this tree's own tests run at full size
        os.environ.pop(size, None)
    with tempfile.TemporaryDirectory(prefix="kvorum-release-") as temporary:
        tree = pathlib.Path(arguments.folder or temporary).resolve() / arguments.commit
        build = tree / "build/release"
        build.mkdir(parents=True, exist_ok=True)
        unpack(arguments.commit, tree)
        configure(tree, build)
        if arguments.packaging:
            use_our_packaging(tree)
        tests = process_tests(arguments.commit, build, arguments.packaging)
        names = [name for name in tests if re.search(arguments.only, name)]
        chosen = "^(" + "|".join(map(re.escape, names)) + ")$"
        options = ["--output-on-failure", "--no-tests=error", "--no-label-summary"]
        return subprocess.call(["ctest", "--test-dir", build, "-R", chosen, *options])


if __name__ == "__main__":
    sys.exit(main())
