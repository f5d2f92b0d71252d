#!/usr/bin/env python3
"""Large requests and replies of the Consul port, and the memory budget."""

import base64
import json
import random
import re
import socket
import unittest

from tests.clients import harness
from tests.consul.agents import one_node
from tests.consul.kv_support import entry, new_session, operation, wait_until

MIB = 1 << 20
NO_ROOM = b"does not fit into server.max_pending_bytes"


class Sizes(unittest.TestCase):
    def start(self, *arguments):
        self.agent = self.enterContext(one_node(*arguments))
        self.redis = self.enterContext(self.agent.server.client())

    def limit(self, size):
        self.redis.call("CONFIG", "SET", "maxmemory-clients", size)

    def register(self, service, count, **details):
        value = json.dumps({"host": "10.0.0.1", "port": 80, **details}, separators=(",", ":"))
        self.redis.pipeline([("SET", f"services/{service}/{n}", value) for n in range(count)])

    def assert_refused(self, reply):
        self.assertEqual((reply.status, NO_ROOM in reply.body), (500, True), reply.body[:200])

    def test_a_body_that_is_too_large_is_refused_in_consuls_words(self):
        self.start()
        self.assertEqual(self.agent.put("/v1/kv/most", bytes(MIB)).body, b"true")
        fits = self.agent.put("/v1/txn", [operation("set", "state", bytes(700_000))])
        self.assertEqual(fits.status, 200)
        for path, body in (
            ("kv/state", bytes(MIB + 1)),
            ("kv/state", iter([bytes(MIB // 2)] * 3)),  # in chunks
            ("txn", [operation("set", "state", bytes(900_000))]),
            ("txn", [operation("set", "state", bytes(20 * MIB))]),
        ):
            reply = self.agent.put(f"/v1/{path}", body)
            self.assertEqual(reply.status, 413)
            self.assertEqual(reply.headers.get_content_type(), "text/plain")
            self.assertIn(b"Request body too large, max size: 1048576 bytes", reply.body)
        self.assertEqual(len(base64.b64decode(entry(self.agent, "state")["Value"])), 700_000)

    def test_a_value_beyond_the_limit_of_the_store_is_too_large_as_well(self):
        self.start("--storage.max-value-bytes", "600000")
        value = bytes(700_000)
        for path, body in (("kv/a", value), ("txn", [operation("set", "a", value)])):
            reply = self.agent.put(f"/v1/{path}", body)
            self.assertEqual((reply.status, b"too large" in reply.body), (413, True), reply.body)

    def test_long_replies_are_whole_or_refused(self):
        self.start()
        self.register("web", 3000, tags=["t" * 800], checks=[{"ttl_ms": 9999}])
        value = random.Random(1).randbytes(100_000)
        self.redis.pipeline([("SET", f"consul/kv/tree/{n}", value) for n in range(30)])
        self.redis.call("SET", "consul/kv/one", value * 30)
        for _ in range(50):
            new_session(self.agent, Name="n" * 60_000)
        counts = {
            "health/service/web?": 3000,
            "health/checks/web?": 3000,
            "health/state/critical?": 3000,
            "catalog/service/web?": 3000,
            "kv/tree?recurse&": 30,
            "kv/one?": 1,
            "session/list?": 50,
        }
        for path, count in counts.items():
            plain, pretty = (self.agent.get(f"/v1/{path}{form}") for form in ("", "pretty"))
            self.assertEqual(len(plain.json), count, path)
            self.assertEqual(pretty.body.decode(), json.dumps(plain.json, indent=4) + "\n", path)
        self.assertEqual(base64.b64decode(entry(self.agent, "one")["Value"]), value * 30)
        self.assertEqual(self.agent.get("/v1/kv/one?raw").body, value * 30)
        get_tree = [operation("get-tree", "tree/")]
        self.assertEqual(len(self.agent.put("/v1/txn", get_tree).json["Results"]), 30)

        self.limit("7mb")
        for path in ("health/service/web", "kv/tree?recurse", "kv/one"):
            self.assert_refused(self.agent.get(f"/v1/{path}"))
        refused = self.agent.put("/v1/txn", [operation("set", "written"), *get_tree])
        self.assert_refused(refused)
        self.assertTrue(refused.body.startswith(b"UNCERTAIN") and entry(self.agent, "written"))
        self.limit("4mb")
        for path in counts:
            if not path.startswith("kv/"):
                self.assert_refused(self.agent.get(f"/v1/{path}"))
        self.assertEqual(len(self.agent.get("/v1/kv/tree/1").json), 1)

    def test_a_list_that_is_far_too_long_is_refused_before_it_is_built(self):
        self.start("--server.max-pending-bytes", "4mb")
        self.register("web", 200, checks=[{"ttl_ms": 9}] * 500)
        self.assert_refused(self.agent.get("/v1/health/state/any"))
        warning = re.compile(r"refuses a reply of at least (\d+) bytes")
        wait_until(lambda: warning.search(self.agent.server.log()), "the refusal is logged")
        least = int(warning.search(self.agent.server.log())[1])
        self.limit("100mb")
        self.assertTrue(16 * MIB < least <= len(self.agent.get("/v1/health/state/any").body))

    def test_the_entries_of_a_tree_count_while_they_are_read(self):
        self.start("--server.max-pending-bytes", "4mb")
        self.redis.pipeline([("SET", f"consul/kv/{n}", "") for n in range(10_000)])
        self.assert_refused(self.agent.get("/v1/kv/?keys"))
        self.assertEqual(len(self.agent.get("/v1/kv/1?keys").json), 1111)

    def test_clients_that_do_not_read_hold_no_more_than_the_budget(self):
        dns = ("--dns.port", str(harness.free_port()))  # it shares the thread and its buffers
        self.start("--server.max-pending-bytes", "32mb", *dns)
        self.register("web", 1500, tags=["t" * 8000])
        statuses = []
        for _ in range(12):
            raw = self.enterContext(socket.socket())
            raw.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            raw.connect(("127.0.0.1", self.agent.port))
            raw.sendall(b"GET /v1/catalog/service/web HTTP/1.1\r\nHost: localhost\r\n\r\n")
            statuses.append(int(raw.recv(12, socket.MSG_WAITALL).split()[1]))
        self.assertEqual((statuses[:2], set(statuses)), ([200, 200], {200, 500}))
        self.assertEqual(self.agent.put("/v1/kv/small", b"1").body, b"true")
        wait_until(lambda: self.agent.get("/v1/catalog/service/web").status == 200, "they give way")
        wait_until(lambda: "Consul client 127.0.0.1:" in self.agent.server.log(), "they are logged")

    def test_checks_do_not_multiply_the_names_and_tags_of_an_instance(self):
        self.start("--server.max-pending-bytes", "16mb")
        checks = [{"external": True}] * 399 + [{"ttl_ms": 9999}]
        self.register("tags", 10, tags=["t" * 8000], checks=checks)
        self.register("n" * 1000, 10, checks=checks)
        self.register("usual", 1, tags=["t" * 4000], checks=checks[:30])
        listed = self.agent.get("/v1/health/state/any").json
        usual = [each["ServiceTags"] for each in listed if each["ServiceName"] == "usual"]
        self.assertEqual(usual, [["t" * 4000]] * 30)
        self.assertEqual(sum(each["Status"] == "critical" for each in listed), 20)
        self.assertEqual(len(self.agent.get("/v1/health/service/tags").json), 10)
        self.assertEqual(self.agent.get("/v1/health/service/tags?passing").json, [])

    def test_the_ids_of_checks_do_not_multiply_a_long_key(self):
        self.start()
        value = json.dumps({"host": "h", "port": 1, "checks": [{"ttl_ms": 9}] * 900})
        self.redis.call("MSET", "services/web/" + "k" * 60_000, value, "services/web/a", value)
        ids = [each["CheckID"] for each in self.agent.get("/v1/health/checks/web").json]
        self.assertEqual(sum(each.startswith("service:web/a:") for each in ids), 900)
        self.assertTrue(len(ids) > 900 and max(map(len, ids)) < 100)


if __name__ == "__main__":
    unittest.main()
