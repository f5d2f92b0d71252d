#!/usr/bin/python3
"""Sends the same requests about the registry to kvorum and to Consul, and compares the replies."""

import json
import re
import unittest

from tests.consul.agents import one_node, real_consul
from tests.consul.registrations import PASSING, quote

REGISTER = "agent/service/register"
WEB = {"Name": "web", "ID": "a", "Address": "127.0.0.2", "Port": 80, "Tags": ["x", "y"]}
NODE = {"Node": "n", "Address": "127.0.0.3", "NodeMeta": {"rack": "1"}}
WRITES = [
    (REGISTER, {**WEB, "Meta": {"k": "v"}, "Check": {"TTL": "10m", "Notes": "é"}}),
    (REGISTER, {"name": "web", "enable_tag_override": True, "checks": [PASSING, PASSING]}),
    (REGISTER, {"Name": "db", "Address": "::1", "Weights": {"Passing": 5}, "Check": {}}),
    (REGISTER, {"ID": "nameless"}),
    (REGISTER, {"Name": "bad", "Weights": {"Passing": 0}}),
    (REGISTER, {"Name": "bad", "Check": {"TTL": "1s", "Status": "fine"}}),
    ("agent/check/pass/service:a?note=good", None),
    ("agent/check/pass/none", None),
    ("agent/check/update/service:web:1", {"Status": "warning", "Output": "slow"}),
    ("agent/check/register", {"Name": "extra", "ServiceID": "a", **PASSING}),
    ("agent/check/register", {"Name": "lost", "ServiceID": "none", **PASSING}),
    ("agent/check/register", {"Name": "memory", "TTL": "10m"}),
    ("agent/check/deregister/memory", None),
    (REGISTER, {**WEB, "Port": 81, "Check": {"TTL": "10m"}}),
    ("agent/service/maintenance/a?enable=true&reason=deploy", None),
    ("agent/service/maintenance/none?enable=true", None),
    (REGISTER + "?replace-existing-checks=true", WEB),
    ("agent/maintenance?enable=true&reason=kernel", None),
    ("agent/maintenance?enable=false", None),
    ("catalog/register", {**NODE, "Service": {"Service": "web", "ID": "a", "Port": 1}}),
    ("catalog/register", {**NODE, "Check": {"Name": "c", "ServiceID": "a", "Output": "down"}}),
    ("catalog/register", {**NODE, "Check": {"Name": "c", "ServiceID": "a", "Status": "passing"}}),
    ("catalog/register", {**NODE, "Address": "127.0.0.4", "Checks": [{"CheckID": "disk"}]}),
    ("catalog/deregister", {"Node": "n", "CheckID": "disk"}),
    ("catalog/deregister", {"Node": "n", "ServiceID": "a"}),
    ("catalog/deregister", {"Node": "n"}),
    ("agent/service/deregister/a", None),
    ("agent/service/deregister/a", None),
]
FILTERS = [
    "x in Service.Tags",
    "Service.Tags not contains x",
    "Service.Meta.k == v",
    "Service.Meta.k != v",
    "k in Service.Meta or Node.Meta.rack == 1",
    "Service.Tags is not empty and not (Service.Port == 81)",
    "Checks.Status == critical",
    "Checks.Status != passing",
    'Service.ID contains "we"',
]
READS = """agent/services agent/checks agent/service/a agent/health/service/id/a
    agent/health/service/name/web agent/health/service/name/web?format=text catalog/services
    catalog/services?node-meta=rack:1 catalog/nodes catalog/node/kvorum catalog/node/n
    catalog/service/WEB catalog/service/db catalog/service/web?tag=X&tag=y
    catalog/node-services/kvorum health/service/web health/service/web?passing
    health/service/web?node-meta=rack:1 health/service/none health/service/ health/checks/web
    health/node/kvorum health/node/n health/state/any health/state/critical""".split()
READS += ["agent/check/pass/service:a", "agent/service/deregister/a"]  # these need PUT
READS += ["health/service/web?filter=" + quote(text) for text in FILTERS]
# Counters, and what Consul registers about itself.
IGNORED = {"CreateIndex", "ModifyIndex", "ContentHash", "consul", "consul-network-segment"}


def normal(value, ignored):
    if isinstance(value, dict):
        return {name: normal(each, ignored) for name, each in value.items() if name not in ignored}
    if isinstance(value, list):
        kept = [each for each in value if isinstance(each, str) or each.get("ID") != "consul"]
        normals = [normal(each, ignored) for each in kept]
        return sorted(normals, key=lambda each: json.dumps(each, sort_keys=True))
    return "a UUID" if re.fullmatch("[0-9a-f-]{36}", str(value)) else value


def read(agent, path):
    reply = agent.get("/v1/" + path)
    if reply.headers["Content-Type"] != "application/json":
        return [reply.status, reply.body]
    # On these routes, Consul fills some fields of checks with placeholders.
    unset = {"Type", "Definition", "ServiceTags"} if path.startswith("agent/health") else set()
    return [reply.status, "X-Consul-Index" in reply.headers, normal(reply.json, IGNORED | unset)]


class Comparison(unittest.TestCase):
    maxDiff = None

    def test_replies_are_those_of_consul(self):
        with one_node() as ours, real_consul() as theirs:
            for path, body in WRITES:
                got, wanted = (agent.put("/v1/" + path, body) for agent in (ours, theirs))
                self.assertEqual(got.status, wanted.status, (path, body, got.body))
                if wanted.status == 200:
                    self.assertEqual(got.body, wanted.body.strip())
                for query in READS:
                    with self.subTest(query, after=(path, body)):
                        self.assertEqual(read(ours, query), read(theirs, query))


if __name__ == "__main__":
    unittest.main()
