#!/usr/bin/env python3
"""No command ends a node or fills a disk for good. The cases come from the server's command table.
README.md describes them. Without arguments, this runs a sample that KVORUM_SEED chooses."""

import argparse
import fnmatch
import itertools
import os
import shlex
import subprocess
import sys
import time

from tests.costs import calls, cases, forms, listeners, syntax
from tests.costs.machines import MACHINES, Fault, Machines
from tests.costs.stage import Stage, WrongCall

# Each sample has these, because they have found faults that ended a node or filled a disk.
ALWAYS = [
    "sort/*GET*STORE*/list/references/once/alone/direct/empty",
    "expire/*/string/crowd/once/alone/direct/full",
    "lpop/count/list/bulk*/once/alone/script/full",
]
# For each shape: how many scenes a sample has, and how many cases of each.
SAMPLE = {
    "small": (1, 60),
    "many": (3, 12),
    "names": (6, 15),
    "huge": (6, 15),
    "vast": (1, 4),
    "crowd": (2, 2),
    "hollow": (1, 1),
}


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="*", help="commands, or patterns for the names of cases")
    parser.add_argument("--all", action="store_true", help="run all cases instead of a sample")
    parser.add_argument("--members", type=int, choices=list(MACHINES), default=1)
    parser.add_argument("--shard", default="1/1", help="K/N runs the Kth of N parts")
    parser.add_argument("--list", action="store_true", help="only print the names of the cases")
    parser.add_argument("--verbose", action="store_true", help="print the outcome of each case")
    return parser.parse_args()


def generate(patterns):
    """The cases of the rows that the patterns may match, and what is wrong with those rows."""
    made, problems = [], []
    with Machines(1) as machines:
        with machines.node.client() as client:
            rows = syntax.read_table(client)
        named = {*calls.LEFT_OUT, *calls.ONLY_ERROR, *calls.UNREACHABLE, *calls.WITHOUT_TRACE}
        problems += [f"{name}: calls.py names it, but it is no row" for name in named - set(rows)]
        finder = forms.Finder(machines.node)
        for name, row in rows.items():
            if name not in calls.LEFT_OUT and matches(name.replace("|", "."), patterns, 1):
                found = finder.forms_of(row)
                made += cases.cases_of(found)
                problems += [f"{name}: {problem}" for problem in found.problems]
        finder.client.close()
        listeners.check(machines)
    return made, problems


def matches(name, patterns, parts=None):
    """A pattern may leave out the end of a name."""
    cut = ("/".join(pattern.lower().split("/")[:parts]) for pattern in patterns)
    return any(fnmatch.fnmatchcase(f"{name.lower()}/", f"{pattern}/*") for pattern in cut)


def choose(made, arguments):
    if arguments.patterns or arguments.all:
        chosen = [case for case in made if matches(case.name(), arguments.patterns or ["*"])]
    else:
        seed = os.environ.get("KVORUM_SEED", "1")
        chosen = cases.sample(made, seed, SAMPLE)
        for pattern in ALWAYS:
            fixed = [case for case in made if matches(case.name(), [pattern])]
            assert fixed, f"no case matches {pattern}"
            chosen += [case for case in fixed if case not in chosen]
    # Reads come first, because they leave the data as it is.
    chosen.sort(key=lambda case: (case.scene(), case.form.changes))
    scenes = [list(group) for _, group in itertools.groupby(chosen, cases.Case.scene)]
    part, parts = map(int, arguments.shard.split("/"))
    return scenes[part - 1 :: parts]


class Run:
    def __init__(self, arguments):
        self.arguments, self.stage, self.failures = arguments, Stage(arguments.members), 0

    def fail(self, fault, names):
        self.failures += 1
        members = ["--members", str(self.arguments.members)] * (self.arguments.members > 1)
        again = shlex.join([os.path.relpath(sys.argv[0]), *members, names])
        print(f"FAIL {fault}\n  call:  {self.stage.call}\n  again: {again}", flush=True)
        if not isinstance(fault, WrongCall):
            self.stage.close()

    def scene(self, group):
        for case in group:
            began = time.monotonic()
            try:
                outcome = self.stage.run(case)
            except Fault as fault:
                outcome = "FAIL"
                self.fail(fault, case.name())
            if self.arguments.verbose:
                measures = f"{time.monotonic() - began:6.2f} s {self.stage.peak_mib:4} MiB"
                print(f"{measures} {case.name()}: {outcome:.70}", flush=True)
        try:
            self.stage.leave()
        except Fault as fault:
            scene = group[0].scene()
            self.fail(fault, f"*/*/{scene.kind}/{scene.shape}/*/*/*/{scene.disk}")


def main():
    arguments = parse_arguments()
    made, problems = generate(arguments.patterns or ["*"])
    for problem in problems:
        print(f"FAIL {problem}\n  Give its arguments values in tests/costs/calls.py.", flush=True)
    scenes = choose(made, arguments)
    if not scenes:
        sys.exit("FAIL no case matches; --list prints their names")
    if arguments.list:
        print(*(case.name() for group in scenes for case in group), sep="\n")
        return bool(problems)
    run = Run(arguments)
    try:
        for group in scenes:
            run.scene(group)
    finally:
        run.stage.close()
    print(f"{sum(map(len, scenes))} of {len(made)} cases, {run.failures + len(problems)} failures")
    return bool(run.failures or problems)


if __name__ == "__main__":
    own_mounts = ["unshare", "--map-root-user", "--mount"]
    if "KVORUM_OWN_MOUNTS" not in os.environ and subprocess.call([*own_mounts, "true"]) == 0:
        os.environ["KVORUM_OWN_MOUNTS"] = "1"
        os.execvp("unshare", [*own_mounts, sys.executable, "-B", *sys.argv])
    sys.exit(main())
