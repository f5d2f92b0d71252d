#!/usr/bin/env python3
"""`kvorum import` from a Redis replica, which may lack writes of its master."""

import os
import unittest

from redis_import import WAIT_SECONDS, Importer, call, differences, run, source
from tests.clients import harness

HASTY = ["--patience", "1s"]
MISSING = "writes may be missing"


def await_info(redis, text):
    harness.wait_until(lambda: text.encode() in call(redis, "INFO"), text, WAIT_SECONDS, 0.01)


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.running("kvorum"))

    def setUp(self):
        run(self.node, "FLUSHALL")
        self.master = self.redis()
        run(self.master, "SET early 1 EX 9000")
        self.replica = self.replica_of(self.master)

    def redis(self):
        return self.enterContext(source("--repl-diskless-sync", "no", "--hz", "100"))

    def replica_of(self, master):
        replica = self.redis()
        run(replica, f"REPLICAOF 127.0.0.1 {master.port}")
        await_info(replica, "master_link_status:up")
        return replica

    def detach(self):
        run(self.master, "ACL SETUSER default -psync -sync", "CLIENT KILL TYPE replica")
        run(self.master, "SET late 1")
        await_info(self.replica, "master_link_status:down")

    def attach(self):
        """SYNC stays refused. A replica whose PSYNC has just failed would fall back to it, and
        would lose its replication offset."""
        run(self.master, "ACL SETUSER default +psync")

    def start(self, *flags, redis=None, url=None):
        self.importer = Importer(redis or self.replica, [self.node], *flags, url=url)
        self.addCleanup(self.importer.kill)
        return self

    def says(self, text):
        self.importer.wait_until(lambda: text in self.importer.output(), text)

    def ends(self, status, text=" 0 differences"):
        self.assertEqual(self.importer.process.wait(WAIT_SECONDS), status, self.importer.output())
        self.assertIn(text, self.importer.output())
        self.assertEqual("0 differences" in self.importer.output(), status == 0)

    def stops(self, *outcome):
        self.importer.stop()
        self.ends(*outcome)


class Replica(Case):
    def test_without_its_master_it_is_accepted_only_on_request(self):
        self.start(*HASTY).says("following")
        self.detach()
        self.stops(1, MISSING)
        self.start("--source-detached").ends(0, "taken as it is")
        self.assertEqual(differences(self.replica, self.node), [])

    def test_without_its_master_it_replaces_nothing(self):
        run(self.node, "SET precious 1")
        self.detach()
        for flags in ["--replace"], ["--replace", "--scan"], ["--repair"]:
            self.start(*flags, *HASTY).ends(1, MISSING)
            self.assertEqual(call(self.node, "KEYS", "*"), [b"precious"])

    def test_a_scan_continues_when_the_link_returns(self):
        self.start("--scan").says("following")
        self.detach()
        self.says("without its master")
        self.attach()
        self.stops(0)
        self.assertEqual(differences(self.master, self.node), [])

    def test_a_chain_is_checked_up_to_its_master(self):
        self.start(redis=self.replica_of(self.replica)).says("following")
        self.detach()
        self.importer.stop()
        self.says(f"follows 127.0.0.1:{self.replica.port}, a replica without")
        self.attach()
        self.ends(0)
        self.assertEqual(differences(self.master, self.node), [])

    def test_its_lag_is_waited_for(self):
        self.start().says("following")
        run(self.replica, "CLIENT PAUSE 600000 WRITE")
        run(self.master, "SET late 1")
        self.importer.stop()
        self.says("behind its master")
        run(self.replica, "CLIENT UNPAUSE")
        self.ends(0)
        self.assertEqual(differences(self.master, self.node), [])

    def test_a_ping_stands_in_for_a_master_that_cannot_be_asked(self):
        run(self.master, "ACL SETUSER default -info", "CONFIG SET repl-ping-replica-period 1")
        self.start("--once").ends(0, "cannot be asked")

    def test_a_promotion_beside_a_working_master_is_noticed(self):
        self.start().says("following")
        run(self.replica, "REPLICAOF NO ONE")
        run(self.master, "SET late 1")
        self.stops(1, "has left its master")
        for flags in ["--once"], ["--once", "--scan"]:
            self.start(*flags).ends(1, "has left its master")
        self.start("--source-detached").ends(0, "taken as it is")

    def test_a_former_master_that_cannot_be_asked_must_follow_the_source(self):
        self.start().says("following")
        run(self.master, "ACL SETUSER default -info")
        run(self.replica, "REPLICAOF NO ONE")
        self.stops(1, "still runs")
        run(self.master, f"REPLICAOF 127.0.0.1 {self.replica.port}")
        await_info(self.replica, f"port={self.master.port},state=online")
        self.start("--once").ends(0)

    def test_the_password_is_not_sent_to_its_master(self):
        run(self.replica, "ACL SETUSER reader on >secret ~* +@all")
        self.start("--once", url=f"redis://reader:secret@127.0.0.1:{self.replica.port}").ends(0)
        self.assertNotIn(b"cmdstat_auth", call(self.master, "INFO", "commandstats"))

    def test_a_fail_over_is_followed(self):
        self.start().says("following")
        self.master.stop()
        run(self.replica, "REPLICAOF NO ONE", "SET late 1")
        self.stops(0)
        self.assertEqual(differences(self.replica, self.node), [])

    def test_a_scan_keeps_the_copy_when_an_empty_master_takes_over(self):
        self.start("--scan").says("following")
        run(self.replica, f"REPLICAOF 127.0.0.1 {self.redis().port}")
        self.ends(1, "data of a new master")
        self.assertNotIn("resumes it", self.importer.output())
        for flags in ["--scan", "--once"], ["--once"], ["--source-detached"]:
            self.start(*flags).ends(1, "data of a new master")
        run(self.replica, "REPLICAOF NO ONE")
        self.start("--source-detached").ends(1, "data of a new master")
        self.assertEqual(call(self.node, "GET", "early"), b"1")

    def test_a_replica_that_has_lost_its_data_does_not_empty_the_copy(self):
        self.start().says("following")
        self.importer.kill()
        (self.replica.folder / "data/dump.rdb").unlink()
        self.replica.restart()
        self.start("--source-detached").ends(1, "--source-lost")
        self.assertEqual(call(self.node, "GET", "early"), b"1")

    def test_a_source_that_loads_is_waited_for(self):
        run(self.master, "SELECT 2", *(["SET", key, os.urandom(2000)] for key in range(1000)))
        slow = "key-load-delay 50000 loading-process-events-interval-bytes 1024"
        run(self.master, "CONFIG SET " + slow)
        with self.master.client() as client:
            client.send("DEBUG", "RELOAD")
            await_info(self.master, "\nloading:1")
            self.start("--scan", "--once", redis=self.master).says("is loading")
            run(self.master, "CONFIG SET key-load-delay 0")
            self.ends(0, "1001 keys compared")


class SilentMaster(Case):
    def test_a_link_that_only_looks_up_is_not_trusted(self):
        self.start(*HASTY).says("following")
        self.master.pause()
        self.addCleanup(self.master.resume)
        self.stops(1, MISSING)


if __name__ == "__main__":
    unittest.main()
