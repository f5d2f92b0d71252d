"""Patroni with two PostgreSQL servers: kill -9 of kvorum's leader keeps the primary, and a primary
that loses kvorum steps down before the other one takes over."""

import concurrent.futures
import threading

from tests.consul.kv_support import FailOverCase, entry, main, wait_until
from tests.programs.patroni import Database


class Patroni(FailOverCase):
    def start(self, name, agent):
        store = {"consul": {"host": agent.address, "register_service": True}}
        return self.enterContext(Database(name, store, ttl=30, loop_wait=2, retry_timeout=10))

    def wait_advertised(self, database):
        def ports():
            reply = self.second.get("/v1/health/service/pg?tag=primary&passing")
            return reply.status == 200 and [each["Service"]["Port"] for each in reply.json]

        wait_until(lambda: ports() == [database.port], "the registry has the primary")

    def test_there_are_never_two_primaries(self):
        old = self.start("old", self.first)
        wait_until(lambda: entry(self.first, "service/pg/leader"), "the first server leads")
        self.assertEqual(old.ask("create table t as select 1 as n; select 1"), 1)
        new = self.start("new", self.second)
        wait_until(lambda: new.ask("select sum(n) from t") == 1, "the replica follows")
        self.wait_advertised(old)
        stop = threading.Event()

        def observe():
            while not stop.wait(0.2):
                self.assertFalse(new.is_primary() and old.is_primary(), "two primaries")

        observer = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(observe)
        self.addCleanup(stop.set)

        lock = entry(self.first, "service/pg/leader")
        self.fail_over()
        status = entry(self.first, "service/pg/status")
        self.assertEqual(old.ask("insert into t values (2) returning n"), 2)
        wait_until(lambda: entry(self.first, "service/pg/status") != status, "the primary reports")
        self.assertEqual(entry(self.second, "service/pg/leader"), lock)

        self.cluster.restore()
        self.cluster.make_leader(self.first.server)
        self.first.server.kill()
        wait_until(new.is_primary, "the replica takes over")
        self.assertEqual(new.ask("insert into t values (4); select sum(n) from t"), 7)
        self.cluster.restore()
        wait_until(lambda: old.ask("select sum(n) from t") == 7, "the old primary follows")
        self.wait_advertised(new)
        stop.set()
        observer.result()


if __name__ == "__main__":
    main()
