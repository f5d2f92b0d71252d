#!/usr/bin/python3
"""`kvorum agent` when its machine is cut off or dies, and when its member fails."""

import concurrent.futures
import signal

from tests.clients import harness
from tests.consul.machines import network
from tests.consul.machines.datacenter import (
    NODE_TTL_SECONDS,
    REDIS_PORT,
    Api,
    Case,
    heartbeats,
    resolve,
    stays,
    web_server,
)

OWN_PAGE = {"HTTP": "http://localhost:8080/health", "Interval": "1s"}


class AgentCase(Case):
    def begin_watch(self, api, path):
        """Returns the future reply of a blocking query."""
        pool = concurrent.futures.ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown, wait=False)
        watch = pool.submit(api.get, f"{path}?index={api.get(path).index}&wait=80s")
        stays(watch.done, False, 1)
        return watch

    def member_of(self, machine):
        """The member to which the agent is connected."""

        def only_one():
            links = machine.run("ss", "-Htn", "state", "established", f"dport = :{REDIS_PORT}")
            used = [each for each in self.members if f"{each.address}:" in links]
            return len(used) == 1 and used[0]

        return network.harness.wait_until(only_one, "the agent uses one member", pause=0.1)


class Partition(AgentCase):
    def test_a_machine_learns_that_it_is_cut_off_and_returns_with_its_registrations(self):
        machine = self.center.add_agent("app")
        local, outside = Api(machine), Api(self.members[0])
        local.register("beating", Check={"TTL": "5s", "Status": "passing"})
        local.register("withdrawn")
        local.register("removed")
        statuses = self.enterContext(heartbeats(local, "service:beating"))
        holder = local.new_session()
        self.assertTrue(local.write(f"/v1/kv/lock?acquire={holder}"))
        watch = self.begin_watch(local, "/v1/kv/lock")
        harness.wait_for_value(lambda: outside.passing("beating"), ["app"])
        nodes = outside.read("/v1/catalog/nodes")
        self.assertEqual([one["Address"] for one in nodes].count(machine.address), 1)

        machine.disconnect()
        self.assertEqual(watch.result().status, 500)
        self.assertEqual(outside.sessions(), {holder}, "its holder has learned it too late")
        harness.wait_for_value(outside.sessions, set())
        self.assertEqual(outside.passing("beating"), [])
        self.assertEqual(outside.instances("beating"), [("app", machine.address)])
        local.register("added")
        local.write("/v1/agent/service/deregister/withdrawn")
        outside.write("/v1/catalog/deregister", {"Node": "app", "ServiceID": "removed"})
        self.assertEqual(sorted(local.read("/v1/agent/services")), ["added", "beating", "removed"])

        machine.connect()
        for service, nodes in {"beating": 1, "added": 1, "removed": 1, "withdrawn": 0}.items():
            harness.wait_for_value(lambda: outside.passing(service), ["app"] * nodes)
        self.assertEqual(set(statuses), {200})
        self.assertNotIn("Session", local.read("/v1/kv/lock")[0])


class FailingMember:
    """The agent's member also leads, which makes the failover longest."""

    def test_a_blocking_query_and_a_session_outlast_it(self):
        machine = self.center.add_agent("app")
        local = Api(machine)
        session = local.new_session()
        local.write("/v1/kv/setting", "old")
        failing = self.member_of(machine)
        self.center.make_leader(failing)
        watch = self.begin_watch(local, "/v1/kv/setting")
        self.fail_member(failing, machine)
        outside = Api(next(each for each in self.members if each is not failing))
        harness.wait_for_value(lambda: session in outside.sessions(), True)
        outside.write("/v1/kv/setting", "new")
        reply = watch.result()
        self.assertEqual(reply.status, 200, reply.body)
        self.assertEqual(reply.json, outside.read("/v1/kv/setting"))
        stays(outside.sessions, {session}, NODE_TTL_SECONDS + 1)
        self.assertTrue(local.write(f"/v1/kv/lock?acquire={session}"))


class StoppedMember(FailingMember, AgentCase):
    def fail_member(self, member, _):
        self.center.process_of[member].send_signal(signal.SIGSTOP)


class UnreachableMember(FailingMember, AgentCase):
    def fail_member(self, member, machine):
        self.enterContext(self.center.partition([member], [machine]))


class IsolatedMember(FailingMember, AgentCase):
    """The agent still reaches it, but the other members do not."""

    def fail_member(self, member, _):
        others = [each for each in self.members if each is not member]
        self.enterContext(self.center.partition([member], others))


class DeadMachine(AgentCase):
    def test_it_leaves_dns_and_returns_with_its_registrations(self):
        machines = one, other = [self.center.add_agent(name) for name in ("web1", "web2")]
        for machine in machines:
            self.enterContext(web_server(machine))
            Api(machine).register("web", Check=OWN_PAGE)
        session = Api(one).new_session()
        addresses = [machine.address for machine in machines]
        harness.wait_for_value(lambda: resolve(other, "web.service.consul"), addresses)
        self.assertEqual(resolve(other, "web1.node.consul"), [one.address])
        self.assertEqual(Api(other).sessions(), {session})

        one.crash()
        harness.wait_for_value(lambda: resolve(other, "web.service.consul"), [other.address])
        harness.wait_for_value(Api(other).sessions, set())
        self.center.boot(one)
        harness.wait_for_value(lambda: resolve(other, "web.service.consul"), addresses)
        self.assertEqual(Api(one).passing("web"), ["web1", "web2"])


class Outage(AgentCase):
    def test_no_node_fails_while_there_is_no_majority(self):
        machine = self.center.add_agent("app")
        local = Api(machine)
        local.register("beating", Check={"TTL": "5s", "Status": "passing"})
        statuses = self.enterContext(heartbeats(local, "service:beating"))
        session = local.new_session(Checks=["serfHealth", "service:beating"])
        for member in self.members:
            member.crash()
        stays(lambda: set(statuses) - {200}, set(), NODE_TTL_SECONDS + 1)
        for member in self.members:
            self.center.boot(member)
        outside = Api(self.members[0])
        harness.wait_for_value(outside.sessions, {session})
        stays(outside.sessions, {session}, NODE_TTL_SECONDS + 1)
        self.assertEqual(local.passing("beating"), ["app"])


if __name__ == "__main__":
    network.main()
