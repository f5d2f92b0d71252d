#!/usr/bin/env python3
"""A client that is killed, or whose user is deleted, still gets what its writes have consumed."""

import contextlib
import re
import time
import unittest

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster

SCRIPT = "return(redis.call('LPOP',KEYS[1]))"
# Each takes the element of the list KEY.
POPS = [
    ["BLPOP KEY 0"],
    ["LPOP KEY"],
    ["BLPOP KEY 0", "ECHO behind"],
    ["RPOP KEY", "LLEN KEY"],
    ["MULTI", "LPOP KEY", "PUBLISH channel message", "EXEC"],
    [f"EVAL {SCRIPT} 1 KEY"],
]


class Expulsion(unittest.TestCase):
    def start(self, timeout_ms):
        options = [*STEADY, "--server.request-timeout-ms", str(timeout_ms)]
        self.cluster = self.enterContext(Cluster(3, options))
        self.leader, self.late = self.cluster.wait_leader(), self.cluster.follower()
        self.admin, self.operator = self.connect(self.leader), self.connect(self.late)
        self.add_user()

    def add_user(self):
        self.admin.call("ACL", "SETUSER", "worker", "on", ">word", "~*", "&*", "+@all")
        self.cluster.wait_caught_up()

    def connect(self, node):
        return self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))

    def worker(self, node):
        client = self.connect(node)
        client.call("AUTH", "worker", "word")
        client.call("EVAL", SCRIPT, 1, "nothing")  # the node learns that it writes
        return client

    def pop_without_reply(self):
        """Returns clients of a member that does not know yet that their pops have succeeded."""
        keys = [f"jobs:{number}" for number in range(len(POPS))]
        self.admin.pipeline([("RPUSH", key, "the job") for key in keys])
        workers = [self.worker(self.late) for _ in POPS]
        self.cluster.one_way(self.leader, self.late)
        for worker, lines, key in zip(workers, POPS, keys):
            commands = [[key if word == "KEY" else word for word in each.split()] for each in lines]
            worker.send_raw(b"".join(harness.encode(*each) for each in commands))
        harness.wait_until(lambda: not self.admin.call("EXISTS", *keys), "the jobs are taken")
        return workers

    def expect_jobs_and_the_end(self, workers):
        for worker, lines in zip(workers, POPS):
            with self.subTest(lines):
                self.assertEqual(worker.input.read().count(b"the job"), 1)

    def test_a_killed_client_gets_its_job_and_begins_nothing_more(self):
        self.start(60_000)
        workers = self.pop_without_reply()
        self.assertEqual(self.operator.call("CLIENT", "KILL", "USER", "worker"), len(POPS))
        self.assertEqual(self.operator.call("CLIENT", "KILL", "USER", "worker"), 0)
        self.assertEqual(self.operator.call("CLIENT", "LIST", "USER", "worker"), b"")
        for worker in workers:
            worker.send("SET", "too late", 1)
        self.cluster.heal()
        self.expect_jobs_and_the_end(workers)
        self.assertEqual(self.operator.pipeline([("INCR", "n"), ("EXISTS", "too late")]), [1, 0])

    def test_a_client_of_a_deleted_user_gets_the_job_that_it_took_before(self):
        self.start(60_000)
        for _ in range(3):  # the member often learns of the pops and the deletion at once
            workers = self.pop_without_reply()
            self.admin.call("ACL", "DELUSER", "worker")
            self.cluster.heal()
            self.expect_jobs_and_the_end(workers)
            self.add_user()

    def test_a_killed_client_is_closed_although_its_outcome_stays_unknown(self):
        self.start(3000)
        workers = self.pop_without_reply()
        self.operator.call("CLIENT", "KILL", "USER", "worker")
        for worker in workers:
            self.assertNotIn(b"the job", worker.input.read())

    def take_large_jobs_slowly(self, keeps_sending):
        self.start(60_000)
        count, job = 20, b"x" * 500_000 + b"!"
        for _ in range(count):
            self.admin.call("RPUSH", "jobs", job)
        worker = self.worker(self.late)
        worker.send_raw(harness.encode("LPOP", "jobs") * count)
        delivered, killed = 0, 0
        while piece := worker.socket.recv(1 << 14):
            delivered += piece.count(b"!")
            if delivered and not killed:
                killed = self.operator.call("CLIENT", "KILL", "USER", "worker")
            elif killed and keeps_sending:
                with contextlib.suppress(ConnectionError):
                    worker.send("PING")
            time.sleep(0.005 if keeps_sending else 0.02)
        self.operator.call("INCR", "behind the pops")
        self.assertEqual(delivered + self.operator.call("LLEN", "jobs"), count)

    def test_a_killed_client_gets_large_jobs_although_it_reads_slowly(self):
        self.take_large_jobs_slowly(keeps_sending=False)

    def test_a_killed_client_gets_large_jobs_although_it_keeps_sending(self):
        self.take_large_jobs_slowly(keeps_sending=True)

    def test_a_killed_client_that_does_not_read_is_closed(self):
        self.start(3000)
        for _ in range(40):
            self.admin.call("RPUSH", "jobs", b"x" * 500_000)
        worker = self.worker(self.late)
        worker.send_raw(harness.encode("LPOP", "jobs") * 40)

        def listed():
            return self.operator.call("CLIENT", "LIST", "USER", "worker")

        def connected():
            return re.search(rb"connected_clients:(\d+)", self.operator.call("INFO", "clients"))[1]

        harness.wait_until(lambda: re.search(rb"omem=[1-9]", listed()), "its replies pile up")
        before = int(connected())
        self.assertEqual(self.operator.call("CLIENT", "KILL", "USER", "worker"), 1)
        harness.wait_until(lambda: int(connected()) < before, "it is closed")

    def test_a_pop_that_has_not_left_the_node_is_cancelled(self):
        self.start(60_000)
        self.admin.call("RPUSH", "jobs", "the job")
        worker = self.worker(self.late)
        for other in self.cluster.nodes:
            if other is not self.late:
                self.cluster.one_way(other, self.late)
        harness.wait_until(lambda: not self.late.status()["leader"], "it has no leader")
        worker.send("LPOP", "jobs")
        harness.wait_until(
            lambda: b"cmd=lpop" in self.operator.call("CLIENT", "LIST", "USER", "worker"), "it pops"
        )
        self.operator.call("CLIENT", "KILL", "USER", "worker")
        self.cluster.heal()
        self.assertRegex(worker.input.read(), b"^-TRYAGAIN")
        self.assertEqual(self.operator.call("RPUSH", "jobs", "another"), 2)

    def test_a_job_that_is_pushed_just_before_a_kill_is_delivered_or_stays(self):
        self.start(60_000)
        for number in range(100):
            worker = self.worker(self.late)
            identity = worker.call("CLIENT", "ID")
            worker.send("BLPOP", number, 0)
            harness.wait_until(
                lambda: b"flags=b" in self.operator.call("CLIENT", "LIST", "USER", "worker"),
                "it waits",
                pause=0.001,
            )
            self.admin.call("RPUSH", number, "the job")
            killer = self.operator if number % 2 else self.admin
            self.assertEqual(killer.call("CLIENT", "KILL", "ID", identity), 1)
            delivered = worker.input.read().count(b"the job")
            self.operator.call("INCR", "behind the pop")
            self.assertEqual(delivered + self.operator.call("LLEN", number), 1)


if __name__ == "__main__":
    unittest.main()
