#!/usr/bin/python3
"""python3-consul's agent, catalog and health on three nodes, while the leader is killed."""

import concurrent.futures
import contextlib
import http.client
import unittest

from tests.clients import harness
from tests.consul.agents import LOCAL_CHECKS, three_nodes
from tests.consul.registrations import WAIT_SECONDS, kill_leader, web_server

try:
    import consul
except ImportError:
    harness.missing("python3-consul")


def passing(client, **options):
    entries = client.health.service("web", passing=True, **options)[1]
    return [entry["Service"]["ID"] for entry in entries]


def put(client, path):
    """Version 0.7 sends these with GET, which Consul refuses too."""
    assert client.http.put(consul.base.CB.bool(), path)


def follow(client, index):
    """A blocking query may fail during an election."""
    while True:
        try:
            return passing(client, index=index, wait="60s")
        except consul.ConsulException:
            continue


class Failover(unittest.TestCase):
    def test_all_members_are_one_agent(self):
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        page = self.enterContext(web_server("b"))
        cluster, agents = self.enterContext(three_nodes(*LOCAL_CHECKS))
        clients = {node: consul.Consul(port=agent.port) for node, agent in agents.items()}
        for client in clients.values():
            self.addCleanup(client.http.session.close)
        first, second, third = clients.values()
        probe = consul.Check.http(f"http://127.0.0.1:{page.server_port}/health", "1s")
        first.agent.service.register("web", "a", port=80, tags=["x"], check=consul.Check.ttl("9m"))
        self.assertEqual(passing(third), [])
        put(second, "/v1/agent/check/pass/service:a")
        self.assertEqual(passing(third, tag="x"), ["a"])
        second.agent.service.register("web", "b", port=81, check=probe)
        third.catalog.register("n", "127.0.0.2", service={"Service": "db", "Port": 5432})
        harness.wait_for_value(lambda: passing(first), ["a", "b"], WAIT_SECONDS)
        db_index, [db] = first.catalog.service("db")
        self.assertEqual((db["Address"], db["ServicePort"]), ("127.0.0.2", 5432))

        survivor = cluster.follower()
        client = clients[survivor]
        waiting = pool.submit(follow, client, first.health.service("web")[0])
        killed = kill_leader(cluster, but=survivor)
        self.assertEqual(passing(client), ["a", "b"])
        page.health = 500
        self.assertEqual(waiting.result(), ["a"])
        put(client, "/v1/agent/service/deregister/b")
        client.catalog.deregister("n")

        killed.start()
        agents[killed].wait_ready("/v1/catalog/services")
        index, instances = clients[killed].catalog.service("db", index=db_index, wait="60s")
        self.assertEqual(instances, [])
        self.assertGreater(int(index), int(db_index))
        self.assertEqual(clients[killed].catalog.services()[1], {"consul": [], "web": ["x"]})
        self.assertEqual(clients[killed].agent.checks(), client.agent.checks())

    def test_reads_stop_waiting_when_a_member_has_long_had_no_leader(self):
        def status():
            with contextlib.closing(http.client.HTTPConnection(agent.address, timeout=2)) as link:
                link.request("GET", "/v1/kv/lock")
                return link.getresponse().status

        with three_nodes("--server.request_timeout_ms", "600000") as (cluster, agents):
            agent = agents[cluster.nodes[0]]
            harness.wait_for_value(status, 404, WAIT_SECONDS)
            for node in cluster.nodes[1:]:
                node.kill()
            harness.wait_for_value(status, 500, WAIT_SECONDS)
            self.assertEqual(agent.get("/v1/kv/lock?stale").status, 404)


if __name__ == "__main__":
    unittest.main()
