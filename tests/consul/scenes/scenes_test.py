#!/usr/bin/python3
"""Plays seeded scenes with kvorum and with Consul. After each step, both must reach the state that
the model predicts, and then give the same answers. README.md explains the design."""

import argparse
import concurrent.futures
import contextlib
import sys
import tempfile
import time
import traceback

from tests.clients import harness
from tests.consul import agents
from tests.consul.machines import network
from tests.consul.scenes import definitions, views
from tests.consul.scenes.sides import Consul, Kvorum, TooSlow
from tests.consul.scenes.story import Story

PAUSE_SECONDS = 0.3
AGREE_SECONDS = 15
SIDES = {"both": (Kvorum, Consul), "kvorum": (Kvorum,), "consul": (Consul, Consul)}


class Failure(Exception):
    def __init__(self, text, side=None):
        super().__init__(text)
        self.side = side

    def is_in_preparation(self, options):
        """Says nothing about kvorum. The control run must still notice Consul's own deviations."""
        is_of_reference = isinstance(self.side, Consul) and options.sides == "both"
        return is_of_reference or isinstance(self.__cause__, TooSlow)


@contextlib.contextmanager
def blaming(side):
    try:
        yield
    except Exception as error:
        text = f"{side.name}: {traceback.format_exc(-2)}{side.network.logs()}"
        raise Failure(text, side) from error


def settle(sides, model, patience):
    began = time.monotonic()
    waiting = {side: side.settle(model) for side in sides}
    while True:
        for side, obstacles in list(waiting.items()):
            with blaming(side):
                if (obstacle := next(obstacles, None)) is None:
                    del waiting[side]
                elif time.monotonic() - began > (seconds := patience or side.settle_seconds):
                    raise TimeoutError(f"after {seconds} s, {obstacle}")
        if not waiting:
            return
        time.sleep(PAUSE_SECONDS)


def compare(sides, model):
    """The fields that the model does not predict may follow a moment later."""
    doubtful = set().union(*(side.doubtful for side in sides))
    deadline = time.monotonic() + AGREE_SECONDS

    def differences(view, is_read):
        for side in sides:
            if not is_read:
                with blaming(side):
                    side.results[view] = views.read(side, view)
        results = [views.comparable(view, side.results[view], doubtful) for side in sides]
        return list(views.differences(*results, " ".join(view)))

    predictions = views.predictions(model)
    differing = [view for view, each in predictions.items() if differences(view, each is not None)]
    while found := [line for view in differing for line in differences(view, False)]:
        if time.monotonic() > deadline:
            raise Failure("\n".join([" against ".join(side.name for side in sides), *found]))
        for side in sides:
            side.hasten(model)
        time.sleep(3 * PAUSE_SECONDS)


def configuration(model):
    for agent in model.agents:
        yield f"--- {agent.host}: {definitions.flags(agent)}"
        for path, text in definitions.files(agent).items():
            if path not in definitions.DECOYS and text not in ("", "{}"):
                yield f"{path}: {' '.join(text.split())}"


def play(seed, options, attempts=2):
    """Returns whether the scene has passed, and the lines of its report."""
    story, played, began = Story(seed), [], time.monotonic()
    with contextlib.ExitStack() as stack:
        sides = [stack.enter_context(contextlib.closing(each())) for each in SIDES[options.sides]]
        try:
            for step in story.steps(options.steps):
                played.append(f"{time.monotonic() - began:5.0f} s  {step.text}")
                for side in sides:
                    with blaming(side):
                        if not side.hosts:
                            side.open(story.model)
                        for verb, *arguments in step.actions:
                            getattr(side, verb)(*arguments)
                settle(sides, story.model, options.patience)
                if len(sides) == 2:
                    compare(sides, story.model)
        except Failure as failure:
            if failure.is_in_preparation(options) and attempts > 1:
                print(f"again seed {seed}: {failure.side.name}: {failure.__cause__}", flush=True)
                stack.close()
                return play(seed, options, attempts - 1)
            replay = f"--seed {seed} --steps {options.steps} --sides {options.sides}"
            return False, [f"FAIL {replay}", *played, str(failure), *configuration(story.model)]
    seconds = time.monotonic() - began
    return True, [f"ok   seed {seed} in {seconds:.0f} s", *(played if options.verbose else [])]


def enter_own_network():
    """Each process numbers its network devices from 1."""
    assert network.libc.unshare(network.CLONE_NEWNET) == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=1, help="the seed of the first scene (default: 1)")
    add("--scenes", type=int, default=1, help="the number of scenes (default: 1)")
    add("--steps", type=int, default=12, help="the steps of each scene (default: 12)")
    add("--jobs", type=int, default=14, help="scenes at the same time (default: 14)")
    add("--sides", choices=SIDES, default="both", help="consul is the control run")
    add("--patience", type=int, help="seconds in which a step must settle, to fail sooner")
    add("--verbose", action="store_true", help="also print the steps of scenes that pass")
    options = parser.parse_args()
    if Consul in SIDES[options.sides]:
        agents.consul_program()
    if Kvorum in SIDES[options.sides]:
        harness.binary()
    network.enter_namespaces()
    tempfile.tempdir = "/run"  # in memory, so that the servers do not wait for each other's syncs
    seeds = range(options.seed, options.seed + options.scenes)
    failed = []
    jobs = min(options.jobs, options.scenes)
    with concurrent.futures.ProcessPoolExecutor(jobs, initializer=enter_own_network) as pool:
        scenes = {pool.submit(play, seed, options): seed for seed in seeds}
        for scene in concurrent.futures.as_completed(scenes):
            has_passed, lines = scene.result()
            print("\n".join(lines), flush=True)
            failed += [] if has_passed else [scenes[scene]]
    print(f"the seeds {sorted(failed)} failed" if failed else f"all {len(seeds)} scenes passed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
