#!/usr/bin/env python3
"""Crosses every long activity with every event, with and without a checkpoint in between. A case is
named activity/event or activity/saved/event. KVORUM_SEED chooses the sample and the hold points."""

import argparse
import concurrent.futures
import fnmatch
import multiprocessing
import os
import random
import sys
import tempfile
import time
import traceback

from tests.clients import harness
from tests.cluster.crossing.activities import ACTIVITIES, CatchUp
from tests.cluster.crossing.activity import APPLIER
from tests.cluster.crossing.checks import check_cluster, check_files
from tests.cluster.crossing.events import EVENTS, FAULTS, checkpoint_between
from tests.cluster.crossing.machine import place_for_disks, speed_up_starts
from tests.cluster.crossing.scene import Disturbed, Scene

ATTEMPTS = 6  # to reach the hold point; a case whose check has failed is never repeated
TABLE = {
    f"{activity.name}{'/saved' if saved else ''}/{event.name}": (activity, saved, event)
    for activity in ACTIVITIES
    for event in EVENTS
    for saved in (False, True)
    if event.name != activity.name
}
# Why a second activity cannot begin during a first.
IMPOSSIBLE = {
    "the second begins with a restart, which ends the first: see kill and sigterm": (
        lambda first, second: second.restarts
    ),
    "only a leader does the second, and the node cannot lead during the first": (
        lambda first, second: first.follows and second.leads
    ),
    "a rebuild is the installation of a snapshot, and a node takes one at a time": (
        lambda first, second: (first.name, second.name) == ("rebuild", "install-snapshot")
    ),
    "eviction needs the level that the second would raise": (
        lambda first, second: first.name == "evict" and second.old_level
    ),
}
ALWAYS = ["send-snapshot/saved/kill", "rebuild/full-disk"]
WORKER_BYTES = 512 << 20


def why_impossible(name):
    activity, _, event = TABLE[name]
    return next((why for why, holds in IMPOSSIBLE.items() if holds(activity, event.activity)), None)


def sample(seed):
    """Each activity meets a fault and another activity, and each event happens."""
    choices = random.Random(seed)
    possible = [name for name in TABLE if not why_impossible(name)]
    names = list(ALWAYS)
    for activity in ACTIVITIES:
        own = [name for name in possible if TABLE[name][0] is activity]
        names += choices.sample([name for name in own if TABLE[name][2] in FAULTS], 1)
        names += choices.sample([name for name in own if TABLE[name][2] not in FAULTS], 1)
    for name in choices.sample(possible, len(possible)):
        if all(TABLE[name][2] is not TABLE[other][2] for other in names):
            names.append(name)
    return list(dict.fromkeys(names))


def play(scene, kind, saved, event):
    # The first activity's options win over those of a second, except that a catch-up needs its log.
    later_wins = event in FAULTS or event.activity is CatchUp
    options = kind.options | event.options if later_wins else event.options | kind.options
    scene.open(options, event.journal)
    scene.write("before", node=scene.subject)
    activity = kind(scene)
    activity.start()
    activity.await_held()
    scene.occupied = set(kind.occupies)
    if event.activity.leads and APPLIER not in scene.occupied:
        scene.lead(scene.subject)
    if saved:
        checkpoint_between(scene, activity)
    scene.write("held", node=None if APPLIER in scene.occupied else scene.subject)
    scene.probe()
    scene.note(f"the event: {event.name}")
    event.happen(scene, activity)
    scene.note("the event is over")
    activity.finish()
    check_cluster(scene)
    check_files(scene)


def run_case(name, seed, parent):
    """Returns a line for the case, and a report if it has failed."""
    kind, saved, event = TABLE[name]
    old_level = kind.old_level or event.activity.old_level
    began = time.monotonic()
    for attempt in range(1, ATTEMPTS + 1):
        scene = Scene(parent, random.Random(f"{seed} {name}"), old_level)
        try:
            play(scene, kind, saved, event)
            return f"ok   {name} ({time.monotonic() - began:.0f} s, attempt {attempt})", ""
        except Exception as error:
            if not isinstance(error, Disturbed) or attempt == ATTEMPTS:
                return f"FAIL {name}: {error!r:.200}", traceback.format_exc() + scene.report()
        finally:
            scene.close()


def run_all(names, seed, jobs):
    """Returns the names of the cases that have failed."""
    place = place_for_disks(jobs * WORKER_BYTES)
    context, failures = multiprocessing.get_context("fork"), []
    with tempfile.TemporaryDirectory(prefix="kvorum-", dir=place) as parent:
        with concurrent.futures.ProcessPoolExecutor(jobs, context, harness.die_with_parent) as pool:
            cases = {pool.submit(run_case, name, seed, parent): name for name in names}
            for case in concurrent.futures.as_completed(cases):
                line, report = case.result()
                print(f"{line}\n{report}".strip(), flush=True)
                if report:
                    failures.append(cases[case])
    return failures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", help="names or patterns; by default a sample")
    parser.add_argument("--all", action="store_true", help="the whole table")
    parser.add_argument("--list", action="store_true", help="only print the names")
    parser.add_argument("--jobs", type=int, default=10, help="cases at a time")
    options = parser.parse_args()
    seed = int(os.environ.get("KVORUM_SEED", random.randrange(1 << 31)))
    speed_up_starts()
    chosen = []
    for pattern in ["*"] if options.all else options.cases or sample(seed):
        chosen += fnmatch.filter(TABLE, pattern) or parser.error(f"no case matches {pattern}")
    for name in filter(why_impossible, chosen):
        print(f"cannot happen: {name}: {why_impossible(name)}")
    names = [name for name in dict.fromkeys(chosen) if not why_impossible(name)]
    print(f"{len(names)} cases, KVORUM_SEED={seed}", flush=True)
    if options.list or not names:
        return print("\n".join(names))
    failures = run_all(names, seed, min(options.jobs, len(names)))
    print(f"{len(names) - len(failures)} of {len(names)} cases passed")
    if failures:
        print(f"repeat the others: KVORUM_SEED={seed} {sys.argv[0]} {' '.join(sorted(failures))}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
