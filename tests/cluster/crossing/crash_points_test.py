#!/usr/bin/env python3
"""Interrupts each procedure of procedures.py before each of its file operations in turn, by a kill
or a power cut. The node must then start, and have everything that it stored or acknowledged."""

import argparse
import fnmatch
import itertools
import random
import sys
import threading
import traceback

from tests.cluster.crossing.machine import Point, place_for_disks, speed_up_starts
from tests.cluster.crossing.procedures import PROCEDURES

# Only a sync changes what a power cut leaves.
CALLS = {"kill": "@(create|write|truncate|allocate|rename|remove|sync)", "power-cut": "sync"}
CASES = [f"{procedure}/{crash}" for procedure in PROCEDURES for crash in CALLS]
DISK_BYTES = 1 << 30


def perform_until(node, point):
    """Kills the process at `point`. False if the procedure ends before it."""
    rule, ended = node.machine.hold(point), threading.Event()

    def kill_when_held():
        while not ended.wait(0.005):
            if rule.reached() and node.process:
                node.process.kill()

    killer = threading.Thread(target=kill_when_held)
    killer.start()
    try:
        node.perform()
    except (AssertionError, OSError, RuntimeError):
        if not rule.reached():
            raise
    finally:
        ended.set()
        killer.join()
    node.kill()
    rule.release()
    return rule.reached()


def play(node, crash, point):
    node.machine.keep_journal()
    interrupted = perform_until(node, point)
    if crash == "kill":
        # The next run must not rely on anything that the killed run had not synced.
        node.recover()
        node.check()
        node.write()
        node.kill()
    node.machine.drop_unsynced()
    node.recover()
    node.check()
    node.write()
    return interrupted


def run_case(case, steps):
    """Stops at the first failure, or at the first step behind the procedure's end."""
    procedure, crash = case.split("/")
    kind, *arguments = PROCEDURES[procedure]
    crashes = 0
    for step in steps:
        node = kind(place_for_disks(DISK_BYTES), *arguments)
        try:
            if not play(node, crash, Point(CALLS[crash], skip=step)):
                break
            crashes += 1
        except Exception:
            print(f"FAIL {case} --step {step}\n{traceback.format_exc()}")
            node.show_log()
            return False
        finally:
            node.close()
    print(f"{'ok  ' if crashes else 'FAIL'} {case}: {crashes} crashes", flush=True)
    return crashes > 0


def sample(case):
    """An early step, which every procedure has, and later ones at random distances."""
    step, distance = random.randrange(10), 80 if case.endswith("power-cut") else 250
    while True:
        yield step
        step += random.randint(1, distance)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="*", help=f"of {', '.join(CASES)}")
    parser.add_argument("--all", action="store_true", help="every step; by default a sample")
    parser.add_argument("--step", type=int, nargs="+", help="crash after this many operations")
    options = parser.parse_args()
    speed_up_starts()
    cases = fnmatch.filter(CASES, options.pattern) or parser.error("no case matches")
    passed = [
        run_case(case, options.step or (itertools.count() if options.all else sample(case)))
        for case in cases
    ]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
