"""Tags, metadata and health in /sd/prometheus, /api/services and /api/instances."""

import json
import unittest

from tests.clients import harness
from tests.http.http_test import WithNode, login


def instance(**members):
    return json.dumps({"host": "h", "port": 1, "checks": [{"external": True}], **members})


class Services(WithNode):
    @classmethod
    def setUpClass(cls):
        cls.start("--server.request-timeout-ms", "60000")

    def setUp(self):
        super().setUp()
        self.redis.call("FLUSHALL")

    def store(self, keys, prefix="services/"):
        self.redis.call("MSET", *(part for key in keys for part in (prefix + key, keys[key])))

    def json(self, path, **options):
        reply = self.web.ask(path, **options)
        self.assertEqual(reply.status, 200, reply.body)
        return json.loads(reply.body)

    def labels(self, query=""):
        return [
            {name.removeprefix("__meta_kvorum_"): text for name, text in target["labels"].items()}
            for target in self.json("/sd/prometheus" + query)
        ]

    def test_details_are_labels_and_bookkeeping_is_no_target(self):
        self.assertEqual(self.labels(), [])
        self.store({"web/a": instance(tags=["x", '"'], meta={"a.b": "é"}), "_nodes/n": "h:1"})
        self.store({"_health/web/a/_maintenance": "h:1"})
        details = {"tags": ',x,",', "metadata_a_b": "é", "health": "critical"}
        self.assertEqual(self.labels(), [{"service": "web", "instance": "a", **details}])
        self.assertEqual(self.labels("?service=_health"), [])

    def test_every_form_of_instance_has_its_health(self):
        self.redis.call("HSET", "services/Web", "field", instance())
        self.redis.call("SADD", "/services/Web", "h:2")
        self.store({"Web/ttl": instance(checks=[{"ttl_ms": 1000}]), "Web/a": instance()})
        self.store({"_health/Web/field/1": "warning slow"})
        self.store({"_health/Web/h-2/_maintenance": "", "_health/Web/a/1": "bad"}, "/services/")
        expected = {"field": "warning", "h:2": "critical", "ttl": "critical", "a": "passing"}
        for query in ("", "?service=Web"):
            found = {labels["instance"]: labels["health"] for labels in self.labels(query)}
            self.assertEqual(found, expected)

    def test_an_instance_of_consul_is_no_healthier_than_its_node(self):
        node = json.dumps({"consul": {}, "checks": [{"id": "serfHealth", "ttl_ms": 9000}]})
        self.store({f"_nodes/{name}": node for name in ("dead", "idle", "up")})
        self.store({f"_health/_nodes/{name}/serfHealth": "passing" for name in ("idle", "up")})
        self.store({"_health/_nodes/idle/_maintenance": "", "web/plain@dead": instance()})
        self.store({f"web/a%2F1@{name}": instance(consul={}) for name in ("dead", "idle", "up")})
        for query in ("", "?service=web"):
            names = ("instance", "id", "node", "health")
            self.assertEqual([[*map(labels.get, names)] for labels in self.labels(query)], [
                ["a%2F1@dead", "a/1", "dead", "critical"],
                ["a%2F1@idle", "a/1", "idle", "critical"],
                ["a%2F1@up", "a/1", "up", "passing"],
                ["plain@dead", None, None, "passing"],
            ])
        page = self.json("/api/instances?service=web&at_least=warning&match=a/1")
        self.assertEqual([(row["id"], row["node"], row["output"]) for row in page["rows"]], [
            ("a/1", "dead", "the check serfHealth of the node dead is critical"),
            ("a/1", "idle", "the node idle is in maintenance"),
        ])
        self.assertEqual(self.json("/api/services?match=other")["failing"], 2)
        self.assertEqual(self.json("/api/services")["rows"][0]["critical"], 2)

        # Without its states, a node says nothing about its instances.
        own = ("~services/web/*", "~services/_health/web/*")
        for rules in (own, (*own, "~services/_nodes/*")):
            self.redis.call("ACL", "SETUSER", "few", "reset", "on", ">word", "+@all", *rules)
            (row,) = self.json("/api/services", headers=login("few:word"))["rows"]
            self.assertEqual((row["passing"], row["critical"]), (4, 0))

    def test_a_large_service_is_counted_filtered_and_paged(self):
        count = harness.sized(2000, 100_000)
        for start in range(0, count, 1000):
            names = [f"web/{n:06}" for n in range(start, start + 1000)]
            self.store(dict.fromkeys(names, instance(tags=["Blue"])))
            self.store({f"_health/{name}/1": "passing" for name in names})
        self.store({"_health/web/001999/1": "critical no route", "db": "h:1"})
        (web,) = self.json("/api/services?at_least=warning")["rows"]
        self.assertEqual((web["passing"], web["critical"]), (count - 1, 1))
        self.assertEqual((web["worst"]["name"], web["worst"]["output"]), ("001999", "no route"))
        page = self.json("/api/instances?service=web&match=bLU&offset=1950")
        self.assertEqual((page["total"], len(page["rows"])), (count, 50))
        self.assertEqual(page["rows"][-1]["checks"][0]["output"], "no route")

    def test_a_user_sees_only_its_services(self):
        self.store({"web/a": "h:1", "db/a": "h:1"})
        self.redis.call("ACL", "SETUSER", "ann", "on", ">p", "~services/web/*", "+fetchall")
        rows = self.json("/api/services", headers=login("ann:p"))["rows"]
        self.assertEqual([row["name"] for row in rows], ["web"])

    def test_bad_parameters_are_refused(self):
        for path in ("instances", "services?offset=-1", "services?at_least=up", "services?x=1"):
            self.assertEqual(self.web.ask("/api/" + path).status, 400, path)


if __name__ == "__main__":
    unittest.main()
