#!/usr/bin/env python3
"""Random scenes of clients that block, push, time out and leave. Each client must receive the same
bytes from kvorum as from Redis. KVORUM_SEED replays a run, or one scene as the first of a run."""

import os
import random
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster
from tests.cluster.scenes import steps
from tests.cluster.scenes.races import Recorder
from tests.cluster.scenes.stage import Candidate, Difference, Reference

SEED = int(os.environ.get("KVORUM_SEED", random.randrange(10**9)))
SECONDS = harness.sized(9, 300)  # for each case
STEPS = 25
SHORTENING_SECONDS = 30
PATIENCE_SECONDS = 1  # for a missing reply, only while a failed scene is shortened
# Clients of different I/O threads are ordered like those of different nodes.
OPTIONS = [*STEADY, "--server.request-timeout-ms", "60000", "--server.io-threads", "1"]


def record(recorder, seed):
    author = steps.Author(random.Random(seed))
    recorder.restart([])
    for _ in range(STEPS):
        waiting = recorder.redis.waiting()
        idle = [client for client in range(steps.CLIENTS) if client not in waiting]
        recorder.add(author.step(idle, waiting, recorder.redis.paused))
    recorder.add(steps.Step(steps.UNPAUSE))


def failure(kvorum, played, seconds):
    """The steps up to the first difference, and that difference. None if there is none."""
    kvorum.clear()
    for number, (step, expected) in enumerate(played):
        try:
            kvorum.play(step, expected, seconds)
        except Difference as difference:
            return [step for step, _ in played[: number + 1]], difference
    return None


def shorter(scene, place):
    """The scene without one step, and without each unit of that step."""
    step, before, after = scene[place], scene[:place], scene[place + 1 :]
    yield before + after
    for number in range(len(step.units) if len(step.units) > 1 else 0):
        units = step.units[:number] + step.units[number + 1 :]
        yield [*before, step._replace(units=units), *after]


def shorten(recorder, kvorum, found):
    deadline = time.monotonic() + SHORTENING_SECONDS
    place = len(found[0]) - 1
    while place >= 0 and time.monotonic() < deadline:
        for scene in shorter(found[0], place):
            if recorder.restart(scene):
                if again := failure(kvorum, recorder.played, PATIENCE_SECONDS):
                    found = again
                    break
        place = min(place, len(found[0])) - 1
    return found


def report(scene, difference):
    return "\n".join([*(f"  {steps.describe(step)}" for step in scene), str(difference)])


class Scenes(unittest.TestCase):
    def start(self, size):
        harness.require_reference_redis()
        options = ["--appendonly", "no", "--hz", "500"]
        redis = Reference([self.enterContext(harness.running("redis", *options))])
        self.addCleanup(redis.close)
        cluster = self.enterContext(Cluster(size, OPTIONS, proxied=False))
        kvorum = Candidate(cluster.nodes)
        self.addCleanup(kvorum.close)
        return Recorder(redis, size), kvorum

    def play(self, size):
        recorder, kvorum = self.start(size)
        seed, deadline = SEED, time.monotonic() + SECONDS
        while seed == SEED or time.monotonic() < deadline:
            record(recorder, seed)
            if found := failure(kvorum, recorder.played, WAIT_SECONDS):
                print(f"\nKVORUM_SEED={seed} differs:\n{report(*found)}", flush=True)
                found = shorten(recorder, kvorum, found)
                self.fail(f"KVORUM_SEED={seed}, shortened:\n{report(*found)}")
            seed += 1
        print(f"{seed - SEED} scenes", end=" ", flush=True)

    def test_on_one_node(self):
        self.play(1)

    def test_with_the_clients_on_three_nodes(self):
        self.play(3)

    def play_pipelines(self, *pipelines):
        """Each client sends one. Semicolons separate its commands."""
        recorder, kvorum = self.start(1)
        units = [tuple(map(steps.alone, each.split("; "))) for each in pipelines]
        scene = [steps.Step(steps.SEND, client, sent) for client, sent in enumerate(units)]
        self.assertTrue(recorder.restart(scene))
        if found := failure(kvorum, recorder.played, WAIT_SECONDS):
            self.fail(report(*found))

    def test_a_move_does_not_change_which_key_got_elements_first(self):
        self.play_pipelines("BLMOVE l1 l2 RIGHT RIGHT 0", "BRPOP l2 l1 0", "RPUSH l1 a b")

    def test_one_zadd_serves_several_clients_before_the_next(self):
        self.play_pipelines("BZPOPMIN z1 0", "BZPOPMIN z1 0", "ZADD z1 2 a 1 b; ZADD z1 0 c")


if __name__ == "__main__":
    print(f"KVORUM_SEED={SEED}", flush=True)
    unittest.main(verbosity=2)
