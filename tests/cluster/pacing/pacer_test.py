#!/usr/bin/env python3
"""`Cluster.undisturbed` tells a leader that is silent from a leader that gets no processor."""

import os
import subprocess
import sys
import unittest

from tests.clients import harness, threads
from tests.cluster.nodes import Cluster

SPIN = "import time\nend = time.monotonic() + 2\nwhile time.monotonic() < end: pass"


class Undisturbed(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, proxied=False, paced=True))

    def test_one_election_fails_the_test(self):
        def fall_silent():
            leader = self.cluster.wait_leader()
            leader.pause()
            self.cluster.wait_leader(other_than=leader)
            leader.resume()

        with self.assertRaisesRegex(AssertionError, "term has changed"):
            self.cluster.undisturbed(fall_silent)

    def test_a_leader_without_a_processor_is_not_deposed(self):
        """The leader cannot regain its priority, so only the followers are asked."""
        cluster, core = self.cluster, {min(os.sched_getaffinity(0))}
        with cluster.pacing():
            leader, follower = cluster.wait_leader(), cluster.follower()
            term = harness.wait_until(follower.status, "the follower answers")["term"]
            rivals = [subprocess.Popen([sys.executable, "-c", SPIN]) for _ in range(8)]
            for rival in rivals:
                os.sched_setaffinity(rival.pid, core)
            named = {each.name: int(tid) for tid, each in threads.of(leader.process.pid).items()}
            os.sched_setaffinity(named["peers"], core)
            os.sched_setscheduler(named["peers"], os.SCHED_IDLE, os.sched_param(0))
            for rival in rivals:
                rival.wait()
            status = harness.wait_until(follower.status, "the follower answers")
        self.assertEqual(status["term"], term)


if __name__ == "__main__":
    unittest.main(verbosity=2)
