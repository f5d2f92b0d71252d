#!/usr/bin/python3
"""Patroni with its default timings, through the JSON gateway: the primary outlasts the kill of each
leader, and the replica takes over when the primary dies. `--server etcd` is the control run."""

from tests.clients import harness
from tests.consul.machines.datacenter import stays
from tests.etcd import servers
from tests.etcd.failover import PASSWORD, USER, FailOverCase
from tests.programs.patroni import Database

TTL_SECONDS = 30
WAIT_SECONDS = 4 * TTL_SECONDS


class Patroni(FailOverCase):
    def start(self, name):
        login = {"username": USER, "password": PASSWORD} if self.needs_login else {}
        return self.enterContext(Database(name, {"etcd3": {"hosts": self.addresses, **login}}))

    def lock(self):
        return [(each.value, each.create_revision) for each in self.stored("/service/pg/leader")]

    def wait_sum(self, database, total):
        harness.wait_for_value(lambda: database.ask("select sum(n) from t"), total, WAIT_SECONDS)

    def test_the_primary_changes_only_when_it_dies(self):
        old = self.start("old")
        harness.wait_until(self.lock, "the first server leads", WAIT_SECONDS, 0.2)
        self.assertEqual(old.ask("create table t as select 1 as n; select 1"), 1)
        new = self.start("new")
        self.wait_sum(new, 1)
        lock = self.lock()

        def roles():
            return [old.is_primary(), new.is_primary(), self.lock()]

        for _ in self.kill_leaders():
            status = self.stored("/service/pg/status")
            self.assertEqual(old.ask("insert into t values (1) returning n"), 1)

            def has_reported():
                self.assertEqual(roles(), [True, False, lock])
                return self.stored("/service/pg/status") != status

            harness.wait_until(has_reported, "the primary reports its position", WAIT_SECONDS, 0.2)
        stays(roles, [True, False, lock], TTL_SECONDS + 2)
        self.wait_sum(new, 4)

        old.crash()
        harness.wait_for_value(new.is_primary, True, WAIT_SECONDS)
        self.assertEqual(self.lock()[0][0], b"new")
        self.assertEqual(new.ask("insert into t values (1); select sum(n) from t"), 5)


class PatroniWithLogin(Patroni):
    def setUp(self):
        super().setUp()
        self.require_login("/service/")


if __name__ == "__main__":
    servers.main()
