#!/usr/bin/env python3
"""`kvorum import` leaves the keys that agents and members maintain, on both sides."""

import base64
import concurrent.futures
import itertools
import json
import threading
import unittest

from etcd_cluster import Etcd, put
from redis_import import Importer, call, run, source
from tests.consul.agents import one_node
from tests.consul.own_keys import machine, mset

OURS = machine("m1")
THEIRS = machine("m1", "192.0.2.2") | machine("m2")
DATA = {"a": "1", "services/web/static": "h:1", "services/mail/me@example.com": "h:2"}


class OwnKeys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(one_node()).server

    def setUp(self):
        self.redis = self.enterContext(source())
        run(self.redis, mset(THEIRS | DATA))
        run(self.node, "FLUSHALL", "DELALL *", mset(OURS))

    def start(self, *flags, url=None):
        importer = Importer(self.redis, [self.node], *flags, url=url)
        self.addCleanup(importer.kill)
        return importer

    def ends(self, importer, status=0, text=""):
        self.assertEqual(importer.process.wait(60), status, importer.output())
        self.assertIn(text, importer.output())

    def expect(self, data):
        keys = [key for key in call(self.node, "KEYS", "*") if not key.endswith(b"/_checker")]
        found = {key.decode(): call(self.node, "GET", key).decode() for key in keys}
        self.assertEqual(found, OURS | data)

    def test_each_way_from_redis(self):
        run(self.redis, "SAVE")
        for url, flags in (None, []), (None, ["--scan"]), (self.redis.folder / "data/dump.rdb", []):
            for more in [], ["--replace"], ["--merge" if url else "--repair"]:
                with self.subTest(url=url, flags=flags + more):
                    self.ends(self.start("--once", *flags, *more, url=url))
                    self.expect(DATA)
            run(self.node, ["DEL", *DATA])

    def test_other_keys_of_the_registry_are_data(self):
        run(self.node, "SET services/web/me@home h:1")
        self.ends(self.start("--once"), 1, "database 0 has the key services/web/me@home")

    def test_the_stream_does_not_reach_them(self):
        importer = self.start().catch_up()
        run(self.redis, ["DEL", "a", *THEIRS], ["SET", "services/_nodes/m1", "x"])
        self.ends(importer.catch_up().stop())
        self.expect({key: value for key, value in DATA.items() if key != "a"} | {"mark": "2"})

    def test_a_swap_leaves_none_in_another_database(self):
        run(self.redis, ["DEL", *THEIRS])
        importer = self.start().catch_up()
        run(self.redis, "SWAPDB 0 1")
        self.ends(importer.stop(), 0, " 0 differences")

    def test_machines_come_and_go_during_the_comparison(self):
        def churn():
            with self.node.client() as client:
                for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
                    gone, new = machine(f"c{number - 2}"), machine(f"c{number}")
                    client.pipeline([["DEL", *gone], mset(new)])

        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(churn)
            try:
                for flags in [[], ["--repair"], ["--replace"], ["--repair"]]:
                    self.ends(self.start("--once", *flags), 0, "3 keys compared, 0 differences")
            finally:
                done.set()
                writer.result()

    def test_an_export_of_consul(self):
        entries = [
            {"key": key, "value": base64.b64encode(value.encode()).decode()}
            for key, value in (THEIRS | DATA).items()
        ]
        export = self.redis.folder / "export.json"
        export.write_text(json.dumps(entries))
        self.ends(self.start("--only-for", "redis", url=export), 0, "8 keys are left to the agents")
        self.expect(DATA)

    def test_etcd(self):
        etcd = Etcd(self.redis.folder)
        self.addCleanup(etcd.close)
        wanted = machine("m1", "192.0.2.2") | DATA
        etcd.write(*(put(key.encode(), value.encode()) for key, value in wanted.items()))
        run(self.node, mset(machine("m3")))
        self.ends(self.start("--once", url=f"etcd://{etcd.addresses}"))
        self.expect(DATA | machine("m3"))


if __name__ == "__main__":
    unittest.main()
