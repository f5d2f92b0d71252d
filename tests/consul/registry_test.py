#!/usr/bin/python3
"""The routes of the agent, the catalog and health, on one node."""

import concurrent.futures
import json
import unittest

from tests.clients import harness
from tests.consul.agents import one_node
from tests.consul.registrations import PASSING, REGISTER, WAIT_SECONDS, ids, put, quote, register

WEB = "/v1/health/service/web"
SERVERS = {"consul": []}


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(8))
        cls.agent = cls.enterClassContext(one_node())
        cls.redis = cls.enterClassContext(cls.agent.server.client()).call

    def setUp(self):
        self.redis("DELALL", "*")

    def keys(self):
        return sorted(key.decode() for key in self.redis("KEYS", "*"))

    def last_event(self):
        return self.redis("FETCH", "none")[0]

    def states(self):
        checks = self.agent.get("/v1/agent/checks").json
        return {name: check["Status"] for name, check in checks.items()}

    def assert_refused(self, reply, status, words):
        self.assertEqual(reply.status, status, reply.body)
        self.assertIn(words, reply.body.decode())


class Registering(Case):
    def test_a_registration_is_ordinary_keys_that_leave_with_it(self):
        register(self.agent, "web", "a", Tags=["v1"], Check={"TTL": "10m"})
        self.assertEqual(self.keys(), ["services/_health/web/a/service:a", "services/web/a"])
        value = json.loads(self.redis("GET", "services/web/a"))
        self.assertEqual((value["host"], value["port"], value["tags"]), ("127.0.0.1", 80, ["v1"]))
        self.assertEqual(self.states(), {"service:a": "critical"})
        put(self.agent, "/v1/agent/service/maintenance/a?enable=true")
        put(self.agent, "/v1/agent/service/deregister/a")
        self.assertEqual(self.keys(), [])

    def test_repeated_registrations_and_heartbeats_are_no_events(self):
        register(self.agent, "web", "a", Check={"TTL": "10m"})
        put(self.agent, "/v1/agent/check/pass/service:a")
        self.redis("EXPIRE", "services/_health/web/a/service:a", 100)
        before = self.last_event()
        register(self.agent, "web", "a", Check={"TTL": "10m"})
        put(self.agent, "/v1/agent/check/pass/service:a")
        self.assertEqual(self.last_event(), before)
        self.assertGreater(self.redis("TTL", "services/_health/web/a/service:a"), 100)

    def test_a_check_fails_after_its_newest_ttl(self):
        register(self.agent, "web", "a", Check=PASSING)
        register(self.agent, "web", "a", Check={"TTL": "50ms"})
        harness.wait_for_value(self.states, {"service:a": "critical"}, WAIT_SECONDS)

    def test_an_id_takes_its_states_to_a_new_name(self):
        register(self.agent, "old", "a", Check=PASSING)
        put(self.agent, "/v1/agent/service/maintenance/a?enable=true")
        before = self.states()
        register(self.agent, "web", "a")
        self.assertEqual(self.states(), before)
        self.assertEqual(self.redis("KEYS", "*old*"), [])

    def test_a_new_instance_inherits_no_states(self):
        self.redis("SET", "services/_health/web/a/_maintenance", "left behind")
        register(self.agent, "web", "a")
        self.assertEqual(self.keys(), ["services/web/a"])

    def test_concurrent_changes_of_an_instance_all_count(self):
        register(self.agent, "web", "a")
        checks = [{"Name": f"c{n}", "ServiceID": "a", **PASSING} for n in range(16)]
        list(self.pool.map(lambda c: put(self.agent, "/v1/agent/check/register", c), checks))
        self.assertEqual(self.states(), {check["Name"]: "passing" for check in checks})

    def test_names_cannot_forge_keys(self):
        register(self.agent, "web", "a")
        pairs = [("_health", "web/a/_maintenance"), ("_nodes", "kvorum"), ("web/x", 'b@c%2F+ "é')]
        for name, service_id in pairs:
            register(self.agent, name, service_id, Check={"CheckID": "_maintenance", **PASSING})
            found = self.agent.get(f"/v1/health/service/{quote(name)}?passing")
            self.assertEqual(ids(found), [service_id])
            self.assertEqual(ids(self.agent.get(WEB + "?passing")), ["a"])
            put(self.agent, "/v1/agent/service/deregister/" + quote(service_id))
        self.assertEqual(self.keys(), ["services/web/a"])

    def test_refusals_say_why_and_write_nothing(self):
        for fields, words in [
            ({"Check": {"Args": ["true"], "Interval": "1s"}}, "not support checks with Args"),
            ({"Check": {"alias_service": "db"}}, "not support alias checks on a member"),
            ({"Check": {"TCP": self.agent.address, "Interval": "1s"}}, "services.check_networks"),
            ({"Check": {"TTL": "soon"}}, "TTL must be a duration"),
            ({"Check": {"CheckID": "serfHealth", **PASSING}}, "reserved"),
            ({"Kind": "connect-proxy"}, "service mesh"),
            ({"Connect": {"SidecarService": {}}}, "service mesh"),
            ({"Port": 65536}, "Port must be"),
            ({"Address": "no address"}, "Invalid service address"),
            ({"Tags": ["x" * 20_000]}, "the limit is"),
        ]:
            self.assert_refused(self.agent.put(REGISTER, {"Name": "web", **fields}), 400, words)
        self.assertEqual(self.keys(), [])

    def test_other_data_is_not_overwritten(self):
        self.redis("SET", "services/web/replicas", "3")
        reply = self.agent.put(REGISTER, {"Name": "web", "ID": "replicas"})
        self.assert_refused(reply, 409, "holds other data")

    def test_instances_follow_their_node(self):
        node = {"Node": "n", "Address": "127.0.0.2"}
        put(self.agent, "/v1/catalog/register", {**node, "Service": {"Service": "web"}})
        self.assertEqual(self.keys(), ["services/_nodes/n", "services/web/web@n"])
        moved = {**node, "Address": "127.0.0.3", "Check": {"Name": "disk"}}
        put(self.agent, "/v1/catalog/register", moved)
        self.assertEqual(json.loads(self.redis("GET", "services/web/web@n"))["host"], "127.0.0.3")
        self.assertEqual(ids(self.agent.get(WEB + "?passing")), [])
        put(self.agent, "/v1/catalog/deregister", node)
        self.assertEqual(self.keys(), [])


class Querying(Case):
    def watch(self, path):
        return self.pool.submit(self.agent.get, f"{path}?index={self.agent.get(path).index}")

    def test_instances_of_redis_clients_appear_and_can_be_removed(self):
        self.redis("SET", "services/web/a", "127.0.0.1:1")
        self.redis("HSET", "services/web", "b", '{"host":"127.0.0.1","port":2,"tags":["x"]}')
        self.redis("SADD", "/services/web", "127.0.0.1:3")
        self.redis("SET", "services/web/config/db", "postgres://localhost/web")
        found = ids(self.agent.get(WEB))
        self.assertEqual(found, ["web/127-0-0-1-3", "web/a", "web/b"])
        self.assertEqual(self.agent.get("/v1/catalog/services").json, {**SERVERS, "web": ["x"]})
        for service_id in found:
            put(self.agent, f"/v1/agent/service/maintenance/{service_id}?enable=true")
            self.assertNotIn(service_id, ids(self.agent.get(WEB + "?passing")))
            put(self.agent, f"/v1/agent/service/deregister/{service_id}")
        self.assertEqual(self.keys(), ["services/web/config/db"])
        self.assertEqual(self.agent.get("/v1/catalog/services").json, SERVERS)

    def test_a_hash_is_renamed_and_deleted_as_a_whole(self):
        self.redis("SET", "services/web/a", "127.0.0.1:1")
        self.redis("HSET", "next", "b", "127.0.0.1:2", "c", "127.0.0.1:3")
        self.redis("RENAME", "next", "services/web")
        self.assertEqual(ids(self.agent.get(WEB)), ["web/a", "web/b", "web/c"])
        self.redis("DEL", "services/web")
        self.assertEqual(ids(self.agent.get(WEB)), ["web/a"])

    def test_older_keys_that_arrive_by_a_swap_raise_the_index(self):
        with self.agent.server.client() as other:
            other.pipeline([("SELECT", 1), ("SET", "services/web/a", "127.0.0.1:1")])
        self.redis("SET", "services/web/b", "127.0.0.1:2")
        self.redis("DEL", "services/web/b")
        before = self.agent.get(WEB).index
        self.redis("SWAPDB", 0, 1)
        after = self.agent.get(WEB)
        self.assertEqual(ids(after), ["web/a"])
        self.assertGreater(after.index, before)

    def test_a_burst_of_renames_leaves_other_services_alone(self):
        self.redis("SET", "services/db/a", "127.0.0.1:1")
        before = self.agent.get("/v1/health/service/db").index
        with self.agent.server.client() as client:
            client.pipeline([("SET", number, "127.0.0.1:2") for number in range(500)])
            renames = [("RENAME", number, f"services/web/{number}") for number in range(500)]
            client.pipeline([("MULTI",), *renames, ("EXEC",)])
        self.assertEqual(len(ids(self.agent.get(WEB))), 500)
        self.assertEqual(self.agent.get("/v1/health/service/db").index, before)

    def test_a_change_wakes_only_the_queries_that_it_concerns(self):
        register(self.agent, "web", "a")
        register(self.agent, "db", "b", Tags=["x"])
        paths = [WEB, "/v1/catalog/services", "/v1/health/state/warning"]
        web, services, warnings = map(self.watch, paths)
        before = [self.agent.get(path).index for path in paths[:2]]
        register(self.agent, "db", "b", Tags=["x"], Port=81)
        register(self.agent, "db", "c", Check={**PASSING, "Status": "warning"})
        self.assertEqual([check["ServiceID"] for check in warnings.result().json], ["c"])
        self.assertEqual(self.agent.get(WEB).index, before[0])
        self.assertGreater(services.result().index, before[1])
        put(self.agent, "/v1/agent/service/deregister/a")
        self.assertEqual(web.result().json, [])
        self.assertGreater(self.agent.get(WEB).index, before[0])

    def test_maintenance_of_the_node_reaches_its_services(self):
        register(self.agent, "web", "a")
        web = self.watch(WEB)
        put(self.agent, "/v1/agent/maintenance?enable=true&reason=kernel")
        self.assertEqual(web.result().json[0]["Checks"][0]["Notes"], "kernel")
        health = "/v1/agent/health/service/name/web"
        reply = self.agent.get(health, headers={"Accept": "text/plain"})
        self.assertEqual((reply.status, reply.body), (503, b"maintenance"))
        put(self.agent, "/v1/agent/maintenance?enable=false")
        self.assertEqual(self.agent.get(health).status, 200)

    def test_a_query_can_wait_for_another_hash(self):
        register(self.agent, "web", "a")
        path = "/v1/agent/service/a"
        path += "?hash=" + self.agent.get(path).headers["X-Consul-ContentHash"]
        waiting = self.pool.submit(self.agent.get, path)
        self.assertEqual(self.agent.get(path + "&wait=100ms").json["Port"], 80)
        register(self.agent, "web", "a", Port=81)
        self.assertEqual(waiting.result().json["Port"], 81)

    def test_tags_and_filters_select(self):
        register(self.agent, "web", "a", Tags=["x", "y"], Meta={"a-b": 'q",\\'}, Check=PASSING)
        register(self.agent, "web", "b", Tags=["x"], Port=81, Check={"TTL": "10m"})
        self.assertEqual(ids(self.agent.get(WEB + "?tag=X&tag=y&near=_agent&cached")), ["a"])
        for text, wanted in [
            ('"y" in Service.Tags', "a"),
            ("Service.Tags not contains y", "b"),
            ('Service.Meta["a-b"] == `q",\\`', "a"),
            ('Service.Meta is empty and Service.Kind == ""', "b"),
            ("Checks.Status != passing", "b"),
            ("Service.Port == 80 or Service.ID == b and Service.ID == c", "a"),
            ("not (Service.Port==80 or Service.Port==81)", ""),
        ]:
            self.assertEqual(ids(self.agent.get(f"{WEB}?filter={quote(text)}")), [*wanted], text)
        selected = self.agent.get("/v1/catalog/services?filter=ServicePort==81")
        self.assertEqual(selected.json, {"web": ["x"]})
        for text, words in [
            ("Service.ID matches a", "that kvorum supports"),
            ("Servce.ID == a", "is not valid"),
            ("(Service.ID == a", "expected )"),
            ("(" * 100, "levels"),
        ]:
            self.assert_refused(self.agent.get(f"{WEB}?filter={quote(text)}"), 400, words)


class RestrictedUsers(Case):
    def user(self, rules):
        self.redis("ACL", "SETUSER", "u", "reset", "on", ">p", *rules.split())
        return "u:p"

    def test_a_user_sees_and_changes_only_its_service(self):
        keys = "~services/web/* ~services/_health/web/*"
        token = self.user(keys + " +eval +evalsha +get +set +del +renew")
        register(self.agent, "secret", "s", Check={"TTL": "10m"})
        put(self.agent, "/v1/catalog/register", {"Node": "secret", "Address": "127.0.0.2"})
        register(self.agent, "web", "a", token, Check=PASSING)
        put(self.agent, "/v1/agent/check/pass/service:a", token=token)
        self.assertEqual(self.agent.get("/v1/catalog/services", token=token).json, {"web": []})
        paths = """agent/services agent/checks agent/service/s agent/health/service/id/s
            agent/health/service/name/secret catalog/nodes catalog/node/kvorum catalog/node/secret
            catalog/service/secret health/service/secret health/checks/secret health/node/kvorum
            health/state/any health/state/critical"""
        for path in paths.split():
            self.assertIn(b"secret", self.agent.get("/v1/" + path).body, path)
            self.assertNotIn(b"secret", self.agent.get("/v1/" + path, token=token).body, path)
        before = self.last_event()
        for path, body in [
            (REGISTER, {"Name": "other"}),
            ("/v1/agent/service/deregister/s", None),
            ("/v1/agent/check/pass/service:s", None),
            ("/v1/agent/maintenance?enable=true", None),
            ("/v1/catalog/deregister", {"Node": "secret"}),
        ]:
            self.assert_refused(self.agent.put(path, body, token=token), 403, "Permission denied")
        self.assertEqual(self.last_event(), before)
        put(self.agent, "/v1/agent/service/deregister/a", token=token)

    def test_a_service_cannot_disturb_another_by_taking_its_ids(self):
        token = self.user("~services/db/* ~services/_health/db/* ~consul/* +@all")
        checks = [{"id": name, "ttl_ms": 1000} for name in ("service:db1", "own", "serfHealth")]
        squatter = json.dumps({"host": "127.0.0.1", "consul": {}, "checks": checks})
        self.redis("SET", "services/web/db1", squatter)
        own = {"CheckID": "own", **PASSING}
        usual = {"CheckID": "service:db1", **PASSING}
        register(self.agent, "db", "db1", token, Checks=[usual, own])
        body = {"Checks": ["service:db1", "own", "serfHealth"]}
        session = self.agent.put("/v1/session/create", body, token=token).json["ID"]
        for name in ("service:db1", "own"):
            put(self.agent, f"/v1/agent/check/pass/{name}", token=token)
        register(self.agent, "db", "db1", token, Tags=["v2"])
        self.assertEqual(self.redis("GET", "services/web/db1").decode(), squatter)
        path = f"/v1/session/info/{session}"
        index = self.agent.get(path).index
        self.assertEqual(len(self.agent.get(f"{path}?index={index}&wait=700ms").json), 1)

        # Neither does the other service keep the session alive.
        for name in ("service:db1", "own"):
            self.redis("SET", f"services/_health/web/db1/{name}", "passing")
        put(self.agent, "/v1/agent/check/deregister/own", token=token)
        harness.wait_for_value(lambda: self.agent.get(path).json, [], WAIT_SECONDS)

    def test_a_partly_forbidden_change_writes_nothing(self):
        register(self.agent, "old", "a", Check=PASSING)
        before = self.last_event()
        for rules in ["~* +@all -del", "~services/old/* ~services/web/* +@all", "%R~* +@all"]:
            reply = self.agent.put(REGISTER, {"Name": "web", "ID": "a"}, token=self.user(rules))
            self.assert_refused(reply, 403, "Permission denied")
        self.assertEqual(self.last_event(), before)

    def test_an_output_needs_the_right_to_its_key(self):
        register(self.agent, "web", "a", Check=PASSING)
        put(self.agent, "/v1/agent/check/warn/service:a?note=slow")
        for keys, output in [("%R~services/*", "slow"), ("%R~services/web/*", "")]:
            [check] = self.agent.get("/v1/health/checks/web", token=self.user(keys + " +get")).json
            self.assertEqual((check["Status"], check["Output"]), ("warning", output))


if __name__ == "__main__":
    unittest.main()
