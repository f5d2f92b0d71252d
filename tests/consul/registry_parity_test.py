#!/usr/bin/python3
"""Odd requests that Consul accepts, and which writes raise an index. --real-consul checks that
Consul itself passes the cases of AsInConsul."""

import concurrent.futures
import json
import sys
import unittest

from tests.clients import harness
from tests.consul.agents import one_node, real_consul, three_nodes
from tests.consul.registrations import PASSING, REGISTER, WAIT_SECONDS, ids, put, quote, register

REAL = "--real-consul" in sys.argv
WEB = "/v1/health/service/web"
NODE = {"Node": "Rack-1", "Address": "127.0.0.2"}


class AsInConsul(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(real_consul() if REAL else one_node())
        register(self.agent, "web", "a", Check=PASSING)

    def get(self, path):
        reply = self.agent.get("/v1/" + path)
        self.assertEqual(reply.status, 200, (path, reply.body))
        return reply.json

    def test_odd_hosts_need_no_port(self):
        for host in ("db", "12345", "1.2.3", "fe80::1%lo"):
            for port in (0, 80):
                register(self.agent, "web", "a", Address=host, Port=port)
                [entry] = self.get("catalog/service/web")
                self.assertEqual((entry["ServiceAddress"], entry["ServicePort"]), (host, port))
                self.assertNotIn("ServiceTaggedAddresses", entry)
            body = {"Node": "n", "Address": host, "Service": {"Service": "db"}}
            put(self.agent, "/v1/catalog/register", body)
            self.assertEqual([each["Address"] for each in self.get("catalog/service/db")], [host])

    def test_nulls_and_empty_objects(self):
        check = {"TTL": "+.5h"}
        register(self.agent, "web", "a", Tags=["x", None], Meta={"k": None}, Check=check)
        register(self.agent, "web", "b", Meta={}, Check={"TTL": "0s", "Name": ""})
        a, b = (entry["Service"] for entry in self.get("health/service/web"))
        self.assertEqual((a["Tags"], a["Meta"], b["Meta"]), (["x", ""], {"k": ""}, {}))
        body = {**NODE, "NodeMeta": {"k": None}, "TaggedAddresses": {}}
        put(self.agent, "/v1/catalog/register", body)
        node = self.get("catalog/node/rACK-1")["Node"]
        self.assertEqual((node["Meta"], node["TaggedAddresses"]), ({"k": ""}, {}))
        session = self.agent.put("/v1/session/create", {"Checks": None}).json["ID"]
        self.assertEqual(self.get(f"session/info/{session}")[0]["NodeChecks"], [])

    def test_replies_complete_what_was_registered(self):
        register(self.agent, "web", "a", TaggedAddresses={"wan_ipv4": {"Address": "127.0.0.9"}})
        self.assertEqual(
            self.get("agent/service/a")["TaggedAddresses"],
            {
                "lan_ipv4": {"Address": "127.0.0.1", "Port": 80},
                "wan_ipv4": {"Address": "127.0.0.9", "Port": 0},
            },
        )
        for given, shown in ((90 * 10**9, "1m30s"), ("0.25s", "250ms"), ("3600.5s", "1h0m0.5s")):
            check = {"Name": "c", "Definition": {"Interval": given}, "Notes": shown}
            put(self.agent, "/v1/catalog/register", {**NODE, "Check": check})
            self.assertEqual(self.get("health/node/rack-1")[0]["Definition"], {"Interval": shown})
        twice = {"Check": {"Name": "c", "Output": "wins"}, "Checks": [{"Name": "c"}]}
        put(self.agent, "/v1/catalog/register", {**NODE, **twice})
        self.assertEqual(self.get("health/node/rack-1")[0]["Output"], "wins")
        for reason in ("first", "second"):
            put(self.agent, f"/v1/agent/maintenance?enable=true&reason={reason}")
        self.assertEqual(self.get("agent/checks")["_node_maintenance"]["Notes"], "first")

    def test_requests_without_a_route(self):
        self.assertEqual(self.agent.get("/")[::2], (200, b"Consul Agent"))
        reply = self.agent.request("OPTIONS", "/v1/catalog/register")
        self.assertEqual((reply.status, reply.headers["Allow"]), (200, "OPTIONS,PUT"))
        reply = self.agent.get("//v1/catalog/nodes?dc=dc1")
        self.assertEqual(reply.status, 301)
        self.assertEqual(reply.headers["Location"], "/v1/catalog/nodes?dc=dc1")

    def test_parameters_that_a_route_does_not_read(self):
        self.assertIn("a", self.get("agent/services?dc=other&wait=5&index=x&stale&consistent"))
        put(self.agent, "/v1/catalog/register?wait=5&stale&consistent", NODE)
        self.assertEqual(len(self.get("health/checks/web?tag=none&wait=-1s")), 1)
        self.assertEqual(self.agent.get(WEB + "?cached").headers["X-Cache"], "MISS")
        for text, wanted in (
            ("Service.Connect.Native == false", ["a"]),
            ("Service.Proxy.DestinationServiceName == web", []),
        ):
            self.assertEqual(ids(self.agent.get(f"{WEB}?filter={quote(text)}")), wanted)

    def test_which_indexes_a_write_raises(self):
        paths = {
            "services": "/v1/catalog/services",
            "nodes": "/v1/catalog/nodes",
            "checks": "/v1/health/state/critical",
            "web": WEB,
        }
        check = {"Name": "c", **PASSING}
        put(self.agent, "/v1/catalog/register", NODE)
        for path, body, wanted in (
            (REGISTER, {"Name": "db"}, {"services"}),
            (REGISTER, {"Name": "web", "ID": "a", "Check": PASSING}, {"services", "checks", "web"}),
            ("/v1/agent/check/register", {**check, "ServiceID": "db"}, {"checks"}),
            ("/v1/agent/check/register", {**check, "ID": "d"}, {"checks", "web"}),
            ("/v1/agent/check/pass/d?note=new", None, set()),
            ("/v1/agent/check/warn/d", None, {"checks", "web"}),
            ("/v1/catalog/register", {**NODE, "Address": "127.0.0.3"}, {"nodes"}),
            ("/v1/agent/service/deregister/db", None, {"services", "checks"}),
        ):
            before = {name: self.agent.get(each).index for name, each in paths.items()}
            put(self.agent, path, body)
            risen = {name for name in paths if self.agent.get(paths[name]).index > before[name]}
            self.assertEqual(risen, wanted, (path, body))

    def test_a_query_of_a_node_waits_for_that_node(self):
        put(self.agent, "/v1/catalog/register", NODE)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            path = "/v1/health/node/RACK-1"
            waiting = pool.submit(self.agent.get, f"{path}?index={self.agent.get(path).index}")
            put(self.agent, "/v1/catalog/register", {**NODE, "Check": {"Name": "disk"}})
            self.assertEqual([check["CheckID"] for check in waiting.result().json], ["disk"])


class OnlyInKvorum(unittest.TestCase):
    def test_a_word_of_a_redis_client_is_no_host(self):
        with one_node() as agent, agent.server.client() as redis:
            for number, value in enumerate(("up", "12345", json.dumps({"host": "up"}))):
                redis.call("SET", f"services/web/{number}", value)
            self.assertEqual(ids(agent.get(WEB)), [])

    def test_a_repeated_registration_restarts_only_its_own_ttls(self):
        with one_node() as agent, agent.server.client() as redis:
            checks = [{"CheckID": name, **PASSING} for name in "cd"]
            keys = [f"services/_health/web/a/{name}" for name in "cd"]
            register(agent, "web", "a", Checks=checks)
            for key in keys:
                redis.call("EXPIRE", key, 100)
            register(agent, "web", "a", Check=checks[0])
            self.assertEqual([redis.call("TTL", key) > 100 for key in keys], [True, False])
            put(agent, "/v1/agent/check/register", {"Name": "d", "ServiceID": "a", **PASSING})
            self.assertGreater(redis.call("TTL", keys[1]), 100)

    def test_a_session_with_checks_of_its_own_also_ends_with_its_agent(self):
        checks = [{"id": name, "external": True} for name in ("serfHealth", "c")]
        node = {"consul": {"address": "127.0.0.2", "agent": True}, "checks": checks}
        with one_node() as agent, agent.server.client() as redis:
            redis.call("SET", "services/_nodes/n", json.dumps(node))
            for name, lists in (("one", ["Checks"]), ("both", ["Checks", "NodeChecks"])):
                body = {"Name": name, "Node": "n", **dict.fromkeys(lists, ["c"])}
                put(agent, "/v1/session/create", body)
            redis.call("SET", "services/_health/_nodes/n/serfHealth", "critical")
            harness.wait_for_value(
                lambda: [s["Name"] for s in agent.get("/v1/session/list").json],
                ["both"],
                WAIT_SECONDS,
            )

    def test_a_user_who_may_not_renew_can_register_again(self):
        with one_node() as agent, agent.server.client() as redis:
            redis.call("ACL", "SETUSER", "u", "on", ">p", "~*", "+@all", "-renew")
            for port in (80, 80, 81):
                register(agent, "web", "a", "u:p", Port=port, Check=PASSING)

    def test_a_cached_query_needs_no_leader(self):
        with three_nodes() as (cluster, agents):
            survivor = cluster.follower()
            agent = agents[survivor]
            register(agent, "web", "a")
            self.assertEqual(ids(agent.get(WEB)), ["a"])
            for node in agents.keys() - {survivor}:
                node.kill()
            harness.wait_for_value(lambda: agent.get("/v1/status/leader").json, "", WAIT_SECONDS)
            self.assertEqual(ids(agent.get(WEB + "?cached")), ["a"])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "AsInConsul"] if REAL else None)
