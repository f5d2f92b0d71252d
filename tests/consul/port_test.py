#!/usr/bin/env python3
"""What all routes of the Consul port share: tokens, consistency, blocking and refusals."""

import itertools
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.clients import harness
from tests.consul.agents import Agent, one_node, three_nodes

WEB = "/v1/catalog/service/web"


def ports_in(reply):
    assert reply.status == 200, reply
    return [each["ServicePort"] for each in reply.json]


class OneNode(unittest.TestCase):
    def start(self, *arguments):
        self.pool = self.enterContext(ThreadPoolExecutor())
        self.agent = self.enterContext(one_node(*arguments))
        self.call = self.enterContext(self.agent.server.client()).call

    def test_tokens_stand_for_users_until_they_are_revoked(self):
        self.start("--requirepass", "main")
        self.call("AUTH", "main")
        self.call("ACL", "SETUSER", "app", "on", ">a:b", "~services/*", "+@all")
        self.call("SET", "services/web/a", "10.0.0.1:80")
        for token, status in ((None, 403), ("wrong", 403), ("app:main", 403), ("main", 200)):
            self.assertEqual(self.agent.get(WEB, token=token).status, status, token)
        self.assertEqual(self.agent.put("/v1/kv/k", b"v" * 100_000).status, 403)
        self.assertEqual(ports_in(self.agent.get(f"{WEB}?token=app:a:b")), [80])
        first = self.agent.get(WEB, headers={"Authorization": "Bearer app:a:b"})
        blocked = self.pool.submit(self.agent.get, f"{WEB}?index={first.index}", token="app:a:b")
        self.call("ACL", "SETUSER", "app", "resetpass", ">new")
        self.call("SET", "services/web/a", "10.0.0.1:81")
        self.assertEqual(blocked.result().status, 403)
        self.call("CONFIG", "SET", "requirepass", "next")
        self.assertEqual(self.agent.get(WEB, token="main").status, 403)
        self.assertEqual(ports_in(self.agent.get(WEB, token="next")), [81])

    def test_refusals_say_what_is_wrong(self):
        self.start()
        for path, status, words in (
            ("/v1/query", 501, b"prepared queries"),
            ("/v1/acl/tokens", 501, b"ACL SETUSER"),
            ("/v1/connect/intentions", 501, b"service mesh"),
            ("/v1/agent/join/x", 501, b"gossip"),
            ("/v1/nothing", 404, b"no such route"),
            ("/v1/txn", 405, b"GET not allowed"),
            ("/v1/kv/k?filter=a", 400, b"?filter"),
            ("/v1/kv/k?ns=team", 400, b"namespaces"),
            ("/v1/kv/k?dc=other", 500, b"consul.datacenter"),
            ("/v1/kv/k?stale&consistent", 400, b"conflicting"),
            ("/v1/kv/k?wait=5", 400, b"wait"),
            ("/v1/kv/%zz", 400, b"escape"),
        ):
            reply = self.agent.get(path)
            self.assertEqual(reply.status, status, path)
            self.assertIn(words, reply.body)

    def test_other_web_sites_cannot_use_a_browser(self):
        self.start("--consul.hosts", "ours.test")
        for headers, status in (
            ({"Origin": "http://other.test"}, 403),
            ({"Host": "other.test"}, 403),
            ({"Host": "other.test", "X-Consul-Token": "any"}, 403),
            ({"Host": "ours.test"}, 200),
        ):
            self.assertEqual(self.agent.put("/v1/kv/k", b"v", headers=headers).status, status)

    def test_the_copy_follows_replaced_keys_and_a_lost_link_without_a_history(self):
        self.start("--watch.history.max_bytes", "0")
        self.call("HSET", "staged", "a", "10.0.0.1:1")
        for command, ports in (
            ("RENAME staged services/web", [1]),
            ("SWAPDB 0 1", []),
            ("SWAPDB 0 1", [1]),
            ("SET services/web 10.0.0.1:2", [2]),
            ("SET unrelated 1", [2]),
        ):
            self.call(*command.split())
            self.assertEqual(ports_in(self.agent.get(WEB)), ports, command)
        self.call("CLIENT", "KILL", "TYPE", "pubsub")
        self.call("FLUSHALL")
        harness.wait_until(lambda: self.agent.get(WEB).body == b"[]", "it has loaded again")

    def test_the_copy_is_exact_although_it_reads_a_history_without_values(self):
        self.start("--watch.watcher-buffer-size", "1")
        self.assertEqual(ports_in(self.agent.get(WEB)), [])
        writes = [("HSET", "services/web", "a", f"10.0.0.1:{port}") for port in range(1, 50)]
        writes += [("SET", "services/web/b", f"10.0.0.2:{port}") for port in (50, 51)]
        self.enterContext(self.agent.server.client()).pipeline(writes)
        reply = self.agent.get(WEB)
        self.assertEqual(ports_in(reply), [49, 51])
        self.assertEqual(reply.json[1]["CreateIndex"] + 1, reply.json[1]["ModifyIndex"])

    def test_a_heartbeat_counts_even_if_a_full_disk_refuses_its_output(self):
        self.start()
        check = {"CheckID": "c", "TTL": "1h", "Status": "passing"}
        self.agent.put("/v1/agent/service/register", {"Name": "web", "Check": check})
        state = "services/_health/web/web/c"
        self.assertEqual(self.call("EXPIRE", state, 600), 1)
        self.call("CONFIG", "SET", "storage.min_free_bytes", 1 << 40)
        notes = itertools.count()
        harness.wait_until(
            lambda: b"NOSPACE" in self.agent.put(f"/v1/kv/k{next(notes)}", b"v").body, "it is full"
        )
        self.agent.put("/v1/agent/check/pass/c?note=new")
        self.assertGreater(self.call("TTL", state), 600)

    def test_a_session_keeps_its_checks_under_another_node_name(self):
        self.start()
        check = {"TTL": "1h", "Status": "passing"}
        self.agent.put("/v1/agent/check/register", {"Name": "c", **check})
        self.agent.put("/v1/agent/service/register", {"Name": "web", "Check": check})
        session = self.agent.put("/v1/session/create", {"Checks": ["c", "service:web"]}).json["ID"]
        self.agent.server.arguments += ["--consul.node_name", "other"]
        self.agent.server.restart()
        path = f"/v1/session/info/{session}"
        index = self.agent.wait_ready().get(path).index
        self.assertEqual(len(self.agent.get(f"{path}?index={index}&wait=1s").json), 1)
        self.agent.put("/v1/agent/check/fail/service:web")
        harness.wait_until(lambda: not self.agent.get(path).json, "the session ends")

    def test_a_check_of_the_common_node_spares_the_instances_of_redis_clients(self):
        self.start()
        self.call("SET", "services/web/a", "10.0.0.1:80")
        self.agent.put("/v1/agent/service/register", {"Name": "web", "Port": 81})
        self.agent.put("/v1/agent/check/register", {"Name": "cron", "TTL": "1h"})
        [entry] = self.agent.get("/v1/health/service/web?passing").json
        self.assertEqual(entry["Service"]["Port"], 80)
        self.assertEqual([check["Status"] for check in entry["Checks"]], ["passing"])

    def test_a_large_write_is_seen_whole_although_it_is_applied_in_turns(self):
        self.start()
        script = """redis.call('SET', 'services/web/first', '10.0.0.1:80')
            for i = 1, ARGV[1] do redis.call('SET', 'services/bulk/' .. i, ARGV[2]) end
            redis.call('SET', 'services/web/last', '10.0.0.1:81')"""
        value = '{"host":"10.0.0.1","port":80,"tags":["a","b"]}'

        def ports():
            return ports_in(self.agent.get(WEB + "?stale"))

        with ThreadPoolExecutor() as pool:
            write = pool.submit(self.call, "EVAL", script, 0, harness.sized(5000, 50_000), value)
            self.assertEqual(harness.wait_until(ports, "the write is seen", pause=0), [80, 81])
            write.result()

    def test_readiness_and_the_grace_wait_for_the_registry_to_load(self):
        http = Agent(harness.free_port(), None)
        self.start("--http.port", str(http.port), "--services.grace_ms", "4000")
        for service in range(harness.sized(10, 1000)):
            value = '{"host":"10.0.0.1","port":80,"tags":["a","b"]}'
            self.call("MSET", *(w for i in range(1000) for w in (f"services/{service}/{i}", value)))
        last = f"/v1/health/service/{service}"
        harness.wait_until(lambda: self.agent.get(last).status == 200, "the port catches up", 300)
        session = self.agent.put("/v1/session/create", {"TTL": "2s"}).json["ID"]
        self.agent.server.restart()
        harness.wait_until(lambda: http.get("/ready").status == 200, "it is ready", 300, pause=0.02)
        self.assertEqual(self.agent.put(f"/v1/session/renew/{session}").status, 200)


class ThreeNodes(unittest.TestCase):
    def test_reads_are_fresh_on_every_member_and_only_stale_ones_work_alone(self):
        with ThreadPoolExecutor() as pool, three_nodes() as (cluster, agents):
            for port in range(1, 61):
                writer = cluster.nodes[port % 3]
                writer.call("SET", "services/web/a", f"10.0.0.1:{port}")
                if port % 4 == 0:
                    writer.call("INCR", "unrelated")
                for agent in agents.values():
                    reply = agent.get(WEB + ("?consistent" if port % 2 else ""))
                    self.assertEqual(ports_in(reply), [port])
            alone = agents[cluster.follower()]
            self.assertEqual(len(alone.get("/v1/status/peers").json), 3)
            blocked = pool.submit(alone.get, f"{WEB}?index={alone.get(WEB).index}")
            for node in set(cluster.nodes) - {alone.server}:
                node.kill()
            self.assertEqual(blocked.result()[::2], (500, b"No cluster leader"))
            self.assertEqual(alone.get("/v1/status/leader").json, "")
            stale = alone.get(f"{WEB}?stale")
            self.assertEqual(ports_in(stale), [60])
            self.assertEqual(stale.headers["X-Consul-KnownLeader"], "false")


if __name__ == "__main__":
    unittest.main()
