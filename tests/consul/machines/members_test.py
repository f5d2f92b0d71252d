#!/usr/bin/python3
"""Each member is the agent of its machine, and callers without an agent get nodes too."""

import json

from tests.clients import harness
from tests.consul.machines import network
from tests.consul.machines.datacenter import (
    NODE_TTL_SECONDS,
    PATIENT,
    SERVERS,
    Api,
    Case,
    heartbeats,
    redis,
    stays,
    web_server,
)

LOCAL_CHECKS = ["--services.check_networks", "127.0.0.0/8"]
REMOTE_CALLERS = ["--consul.bind", "*"]
PASSING = {"TTL": "10m", "Status": "passing"}
OWN_PAGE = {"HTTP": "http://localhost:8080/health", "Interval": "1s"}
REMOVED = {"DeregisterCriticalServiceAfter": "1m"}
REMOVAL_SECONDS = 4


def shorten_removal(machine, service):
    """The API's minimum is a minute."""
    key = f"services/{service}/{service}@{machine.name}"
    value = json.loads(redis(machine, "GET", key))
    for check in value["checks"]:
        assert check["deregister_after_ms"] == 60_000
        check["deregister_after_ms"] = REMOVAL_SECONDS * 1000
    redis(machine, "SET", key, json.dumps(value))


class Members(Case):
    arguments = [*PATIENT, *LOCAL_CHECKS]

    def test_nodes_have_the_names_and_addresses_of_their_machines(self):
        for machine in self.members:
            self.assertEqual(Api(machine).node_name(), machine.name)
            listed = Api(machine).read("/v1/agent/members")
            self.assertEqual(
                sorted((member["Name"], member["Addr"]) for member in listed),
                [(each.name, each.address) for each in self.members],
            )

    def test_the_service_consul_lists_the_members(self):
        api = Api(self.members[1])
        self.assertEqual(
            api.instances("consul"), [(each.name, each.address) for each in self.members]
        )
        self.assertEqual(api.passing("consul"), list(SERVERS))
        self.assertIn("consul", api.read("/v1/catalog/services"))

    def test_each_machine_may_use_the_same_id(self):
        first, second, third = apis = [Api(machine) for machine in self.members]
        for api in apis:
            api.register("orders", "orders-8080", Check=PASSING)
        instances = [(each.name, each.address) for each in self.members]
        self.assertEqual(first.instances("orders"), instances)
        second.write("/v1/agent/check/fail/service:orders-8080")
        self.assertEqual(first.passing("orders"), ["server1", "server3"])
        for _ in range(2):
            first.write("/v1/agent/service/deregister/orders-8080")
            self.assertEqual(third.instances("orders"), instances[1:])
        self.assertNotIn("orders-8080", first.read("/v1/agent/services"))
        self.assertIn("orders-8080", third.read("/v1/agent/services"))

    def test_each_member_probes_its_own_localhost(self):
        leader = self.center.leader()
        one, other = self.center.followers()
        api = Api(leader)
        pages = {machine: self.enterContext(web_server(machine)) for machine in self.members}
        pages[leader].health = 500
        for machine in self.members:
            Api(machine).register("web", Check=OWN_PAGE)
        harness.wait_for_value(lambda: api.passing("web"), [one.name, other.name])
        stays(lambda: api.passing("web"), [one.name, other.name], 2)
        pages[leader].health, pages[one].health = 200, 500
        harness.wait_for_value(lambda: api.passing("web"), sorted([leader.name, other.name]))
        stays(lambda: api.passing("web"), sorted([leader.name, other.name]), 2)


class Restarts(Case):
    arguments = [*PATIENT, *LOCAL_CHECKS]

    def test_a_member_does_not_rely_on_the_results_of_its_last_run(self):
        leader, machine = self.center.leader(), self.center.followers()[0]
        api, page = Api(leader), self.enterContext(web_server(machine))
        heartbeat = f"services/_health/_nodes/{machine.name}/serfHealth"
        Api(machine).register("web", Check={**OWN_PAGE, "FailuresBeforeCritical": 1000})
        for has_failed in (False, True):
            page.health = 200
            harness.wait_for_value(lambda: api.passing("web"), [machine.name])
            machine.crash()
            page.health = 500
            if has_failed:
                redis(leader, "DEL", heartbeat)
            self.center.boot(machine)
            self.center.wait_alive(machine)
            if has_failed:
                self.assertEqual(api.passing("web"), [])
            harness.wait_for_value(lambda: api.passing("web"), [])


class EqualHostNames(Case):
    names = ("debian",) * 3

    def test_each_machine_gets_a_node_and_keeps_it_after_a_restart(self):
        names = [Api(machine).node_name() for machine in self.members]
        self.assertEqual(names.count("debian"), 1)
        for name, machine in zip(names, self.members):
            self.assertIn(name, ["debian", "debian-" + machine.address.replace(".", "-")])
        for machine in self.members:
            Api(machine).register("orders")
        instances = sorted((name, machine.address) for name, machine in zip(names, self.members))
        api = Api(self.members[2])
        self.assertEqual(api.instances("orders"), instances)

        # Not even a dead machine loses its name.
        self.members[0].crash()
        harness.wait_for_value(lambda: api.passing("orders"), sorted(names[1:]))
        self.members[1].crash()
        self.center.boot(self.members[1])
        harness.wait_for_value(Api(self.members[1]).node_name, names[1])
        self.center.boot(self.members[0])
        harness.wait_for_value(lambda: api.passing("orders"), sorted(names))
        self.assertEqual(api.instances("orders"), instances)
        self.assertEqual([Api(machine).node_name() for machine in self.members], names)


class LostMachine:
    arguments = [*PATIENT, *LOCAL_CHECKS]

    def test_its_instances_fail_and_its_sessions_end_but_nothing_is_removed(self):
        lost = self.center.leader()
        other = self.center.followers()[0]
        api, both = Api(other), sorted([lost.name, other.name])
        for machine in (lost, other):
            self.enterContext(web_server(machine))
            Api(machine).register("probed", Check={**OWN_PAGE, **REMOVED, "Status": "passing"})
            shorten_removal(machine, "probed")
            Api(machine).register("unchecked")
        Api(lost).register("beating", Check={"TTL": "3s", "Status": "passing", **REMOVED})
        self.enterContext(heartbeats(Api(lost), "service:beating"))
        shorten_removal(lost, "beating")
        holder, successor = Api(lost).new_session(), api.new_session()
        self.assertTrue(Api(lost).write(f"/v1/kv/lock?acquire={holder}"))

        def healthy():
            return [api.passing(service) for service in ("probed", "unchecked", "beating")]

        def registered():
            return [len(api.instances(service)) for service in ("probed", "unchecked", "beating")]

        harness.wait_for_value(healthy, [both, both, [lost.name]])
        self.lose(lost)
        harness.wait_for_value(healthy, [[other.name], [other.name], []])
        harness.wait_for_value(api.sessions, {successor})
        harness.wait_for_value(lambda: api.write(f"/v1/kv/lock?acquire={successor}"), True)
        self.assertNotIn(lost.name, api.passing("consul"))

        # Meanwhile, a machine that is alive removes what fails on it.
        api.register("control", Check={"TTL": "10m", **REMOVED})
        shorten_removal(other, "control")
        harness.wait_for_value(lambda: api.instances("control"), [])
        self.assertEqual(registered(), [2, 2, 1])

        self.restore(lost)
        harness.wait_for_value(healthy, [both, both, [lost.name]])
        stays(registered, [2, 2, 1], REMOVAL_SECONDS + 1)
        self.assertEqual(api.sessions(), {successor})


class DeadMachine(LostMachine, Case):
    def lose(self, machine):
        machine.crash()

    def restore(self, machine):
        self.center.boot(machine)


class DisconnectedMachine(LostMachine, Case):
    def lose(self, machine):
        machine.disconnect()

    def restore(self, machine):
        machine.connect()


class Outage(Case):
    def test_no_node_fails_while_there_is_no_majority(self):
        api = Api(self.members[0])
        sessions = {Api(machine).new_session() for machine in self.members}

        def changes():
            checks = api.read("/v1/health/state/any")
            return sorted((each["Node"], each["Status"], each["ModifyIndex"]) for each in checks)

        before = changes()
        self.members[1].disconnect()
        self.members[2].crash()
        harness.wait_for_value(lambda: api.read("/v1/status/leader"), "")
        stays(lambda: api.read("/v1/status/leader"), "", NODE_TTL_SECONDS + 1)
        self.center.boot(self.members[2])
        self.members[1].connect()
        harness.wait_for_value(api.sessions, sessions)
        stays(api.sessions, sessions, NODE_TTL_SECONDS + 1)
        self.assertEqual(changes(), before)


class CallersWithoutAgent(Case):
    arguments = [*PATIENT, *REMOTE_CALLERS]

    def apis(self, machine):
        return [Api(machine, member.address) for member in self.members]

    def test_a_caller_has_its_host_name_on_every_member(self):
        app = self.center.add("app")
        first, second, third = self.apis(app)
        first.register("cart", Check={"TTL": "10m"})
        self.assertEqual(second.instances("cart"), [("app", app.address)])
        self.assertEqual([api.node_name() for api in self.apis(app)], ["app"] * 3)
        second.write("/v1/agent/check/pass/service:cart")
        self.assertEqual(third.passing("cart"), ["app"])
        session = third.new_session()
        self.assertEqual([each["ID"] for each in first.read("/v1/session/node/app")], [session])
        third.write("/v1/agent/service/deregister/cart")
        self.assertEqual(first.instances("cart"), [])

    def test_a_node_is_also_found_by_its_address(self):
        app = self.center.add("found")
        api = self.apis(app)[0]
        api.register("search", Check=PASSING)
        self.assertEqual(list(api.read(f"/v1/catalog/node/{app.address}")["Services"]), ["search"])
        checks = api.read(f"/v1/health/node/{app.address}")
        self.assertIn("service:search", [check["CheckID"] for check in checks])
        api.write("/v1/catalog/deregister", {"Node": app.address, "ServiceID": "search"})
        self.assertEqual(api.instances("search"), [])

    def test_a_caller_without_a_name_has_its_address(self):
        app = self.center.add("unlisted", is_listed=False)
        api = self.apis(app)[1]
        api.register("mail")
        self.assertEqual(api.instances("mail"), [(app.address, app.address)])

    def test_a_caller_does_not_take_the_node_of_a_member(self):
        twin = self.center.add("server1")
        api = self.apis(twin)[1]
        api.register("twin")
        self.assertEqual(api.instances("twin"), [(f"server1.{network.DOMAIN}", twin.address)])
        self.assertEqual(api.nodes()["server1"], self.members[0].address)

    def test_a_node_follows_its_machine_to_a_new_address(self):
        app = self.center.add("mover")
        first, second, third = self.apis(app)
        first.register("moving", Check=PASSING)
        app.move_to(next(self.center.addresses))
        second.write("/v1/agent/check/warn/service:moving")
        second.register("moving", Check=PASSING)
        self.assertEqual(third.instances("moving"), [("mover", app.address)])
        self.assertEqual(third.nodes()["mover"], app.address)

    def write_as_version_1_0(self, path, host):
        service = path.partition("/")[0]
        value = {
            "checks": [{"id": f"service:{service}", "name": "a check", "ttl_ms": 600_000}],
            "consul": {"node_address": True},
            "host": host,
            "port": 80,
        }
        redis(self.members[0], "SET", f"services/{path}", json.dumps(value))
        state = f"services/_health/{path}/service:{service}"
        redis(self.members[0], "SET", state, "passing", "PX", 600_000)

    def check_old_registration(self, api, service, old, new):
        """`old` and `new` are its node and address, before and after it has registered again."""
        self.assertEqual(api.instances(service), [old])
        self.assertIn(service, api.read("/v1/agent/services"))
        api.write(f"/v1/agent/check/fail/service:{service}")
        self.assertEqual(api.passing(service), [])
        api.write(f"/v1/agent/check/pass/service:{service}")
        self.assertEqual(api.passing(service), [old[0]])
        api.register(service, Check={"TTL": "10m"})
        self.assertEqual(api.instances(service), [new])
        api.write(f"/v1/agent/check/pass/service:{service}")
        self.assertEqual(api.passing(service), [new[0]])
        api.write(f"/v1/agent/service/deregister/{service}")
        self.assertEqual(redis(self.members[0], "KEYS", f"services/*{service}*"), [])

    def test_an_old_registration_on_the_common_node_works_and_then_moves(self):
        machine = self.members[1]
        self.write_as_version_1_0("local/local", "127.0.0.1")
        old, new = ("kvorum", "127.0.0.1"), (machine.name, machine.address)
        self.check_old_registration(Api(machine), "local", old, new)

    def test_an_old_registration_under_an_address_works(self):
        app = self.center.add("veteran")
        self.write_as_version_1_0(f"remote/remote@{app.address}", app.address)
        instance = (app.address, app.address)
        self.check_old_registration(self.apis(app)[2], "remote", instance, instance)

    def test_an_old_registration_of_another_machine_is_not_replaced(self):
        owner, other = self.members[:2]
        self.write_as_version_1_0("shop/shop", owner.address)
        Api(other).register("shop", Address=other.address)
        self.assertEqual(
            Api(owner).instances("shop"), [("kvorum", owner.address), (other.name, other.address)]
        )


class SharedAgent(Case):
    arguments = [*PATIENT, *REMOTE_CALLERS, "--consul.shared_agent", "true"]

    @classmethod
    def prepare(cls):
        cls.center.found(*cls.arguments)

    def test_all_callers_use_the_common_node(self):
        app = self.center.add("app")
        local, remote = Api(self.members[0]), Api(app, self.members[1].address)
        local.register("orders", "a", Address="10.88.0.100", Check=PASSING)
        remote.register("orders", "b")
        self.assertEqual(
            local.instances("orders"), [("kvorum", "10.88.0.100"), ("kvorum", app.address)]
        )
        remote.write("/v1/agent/check/fail/service:a")
        self.assertEqual(local.passing("orders"), ["kvorum"])
        remote.write("/v1/agent/service/deregister/a")
        Api(self.members[2]).write("/v1/agent/service/deregister/b")
        self.assertEqual(local.instances("orders"), [])
        self.assertEqual(list(local.nodes()), ["kvorum"])


if __name__ == "__main__":
    network.main()
