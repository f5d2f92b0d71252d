#!/usr/bin/python3
"""`kvorum agent` through renames, reloads and odd files, and beside a cluster's other users."""

import os
import pwd
import re
import subprocess
import unittest

from tests.clients import harness
from tests.consul.agent_process import AgentProcess
from tests.consul.agent_test import WEB, Case, addresses, states
from tests.consul.agents import three_nodes
from tests.consul.registrations import PASSING, REGISTER, WAIT_SECONDS, ids, put, register

HEARTBEAT = "services/_health/_nodes/m1/serfHealth"


def wait(read, wanted):
    harness.wait_for_value(read, wanted, WAIT_SECONDS)


def nodes_of_web(port):
    return [entry["Node"]["Node"] for entry in port.get(WEB).json]


class Files(Case):
    def test_what_consul_starts_with_does_not_stop_the_agent(self):
        member = self.member()
        odd = {
            "url": {"http": "localhost:1/health", "interval": "1s", "status": "passing"},
            "udp": {"udp": "localhost:1", "interval": "1s"},
            "docker": {"docker_container_id": "a", "args": ["true"], "interval": "1s"},
            "status": {"ttl": "1h", "status": "unknown"},
        }
        services = [{"name": "odd", "id": name, "check": check} for name, check in odd.items()]
        services += [{"name": "huge", "tags": ["x" * 20_000]}, {"name": "web"}]
        services += [{"name": "proxy", "kind": "connect-proxy"}, {"name": "far", "port": 70_000}]
        checks = [{"name": name, "service_id": name, "ttl": "1h"} for name in ("huge", "proxy")]
        agent = self.agent(member).write(services=services, checks=checks).start()
        wait(lambda: ids(member.get(WEB + "?passing")), ["web"])
        wait(lambda: len(member.get("/v1/health/state/critical").json), len(odd))
        outputs = {c["ServiceID"]: c["Output"] for c in member.get("/v1/health/checks/odd").json}
        self.assertIn("must be a URL", outputs["url"])
        self.assertIn("UDP", outputs["udp"])
        self.assertIn("the service huge is left out", agent.log())
        self.assertEqual(sorted(agent.get("/v1/agent/services").json), sorted([*odd, "web"]))
        self.assert_refused(agent.put(REGISTER, {"Name": "a", "Check": odd["url"]}), 400, "URL")

    def test_a_node_has_hundreds_of_checks_and_one_stands_for_those_beyond(self):
        def checks(count):
            check = {"ttl": "1h", "status": "passing", "notes": "Run the nightly job again"}
            return [{"name": f"job {number}", **check} for number in range(count)]

        member = self.member()
        agent = self.agent(member).write(checks=checks(2000)).start()
        wait(lambda: states_of_node(member).get("kvorum:left-out"), "critical")
        self.assertTrue(agent.write(checks=checks(300)).reload())
        wait(lambda: list(states_of_node(member).values()), ["passing"] * 301)

    def test_a_check_keeps_its_state_and_sessions_when_its_kind_changes(self):
        def define(**check):
            service = {"name": "web", "check": {"id": "up", **check}}
            return agent.write(enable_local_script_checks=True, service=service)

        member = self.member()
        agent = self.agent(member)
        define(tcp=member.address, interval="1s").start()
        wait(lambda: states(member).get("up"), "passing")
        session = agent.put("/v1/session/create", {"Checks": ["up"]}).json["ID"]
        for kind, check in (
            ("script", {"args": ["sleep", "600"], "interval": "1h", "timeout": "1h"}),
            ("ttl", {"ttl": "1h"}),
            ("tcp", {"tcp": member.address, "interval": "1s"}),
            ("alias", {"alias_node": "m1"}),
        ):
            self.assertTrue(define(**check).reload())
            wait(lambda: member.get("/v1/health/checks/web").json[0]["Type"], kind)
            put(agent, "/v1/agent/service/register", {"Name": "marker", "Tags": [kind]})
            self.assertEqual(states(member)["up"], "passing", kind)
        self.assertEqual(len(member.get(f"/v1/session/info/{session}").json), 1)

    def test_a_reload_does_not_leave_out_a_registered_service(self):
        agent = self.agent(self.member()).write(service={"name": "web"}).start()
        agent.write(service={"name": "web", "tags": ["x" * 20_000]})
        self.assert_refused(agent.put("/v1/agent/reload"), 500, "the service web is left out")
        self.assertEqual(list(agent.get("/v1/agent/services").json), ["web"])

    def test_large_nodes_wait_for_the_end_of_an_upgrade(self):
        member = self.member("--raft.hold_feature_level", "yes")
        check = {"Name": "a", "TTL": "1h", "Notes": "x" * 20_000}
        self.assert_refused(member.put("/v1/agent/check/register", check), 400, "upgrade")

    def test_a_unix_socket_gets_its_owners_and_mode(self):
        agent = self.agent(self.member())
        path, agent.places[2:4] = agent.folder / "api.sock", []
        owners = (1, 2) if os.geteuid() == 0 else (os.geteuid(), os.getegid())
        sockets = {"user": pwd.getpwuid(owners[0]).pw_name, "group": str(owners[1]), "mode": "0662"}
        agent.write(addresses={"http": f"unix://{path}"}, unix_sockets=sockets).start()
        found = path.stat()
        self.assertEqual((found.st_uid, found.st_gid, found.st_mode & 0o777), (*owners, 0o662))

    def test_check_config_starts_nothing(self):
        def check(*flags):
            command = [harness.binary(), "agent", "--check-config", "-config-dir", agent.files]
            command += ["-data-dir", agent.folder / "data", *flags]
            return subprocess.run(command, capture_output=True, text=True, timeout=60)

        agent = self.enterContext(AgentProcess([1]))
        agent.write(ui=True, check={"name": "a", "udp": "a:1", "interval": "1s"})
        done = check()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, "(?s)ui is ignored.*the check a stays critical")
        done = check("-hcl", 'check { name = "b" tcp = "a:1" }')
        self.assertEqual(done.returncode, 1)
        self.assertIn("-hcl: Invalid check: Interval", done.stderr)
        self.assertFalse((agent.folder / "data").exists())


def states_of_node(port):
    return {check["CheckID"]: check["Status"] for check in port.get("/v1/health/node/m1").json}


class Folder(Case):
    def test_a_renamed_agent_removes_its_old_node(self):
        member = self.member()
        agent = self.agent(member, name=None).write(node_name="old", service={"name": "web"})
        agent.start()
        wait(lambda: nodes_of_web(member), ["old"])
        agent.kill()
        agent.write(node_name="new", service={"name": "web"}).start()
        wait(lambda: nodes_of_web(member), ["new"])
        self.assertEqual(self.redis("KEYS", "*old*"), [])

    def test_a_renamed_member_takes_its_instances_along(self):
        member = self.member("--raft.advertise_client", "192.0.2.9:1", "--consul.agent_name", "old")
        register(member, "web", "a", Check=PASSING)
        member.server.arguments[-1] = "new"
        member.server.restart()
        member.wait_ready(WEB)
        wait(lambda: nodes_of_web(member), ["new"])
        self.assertEqual(states(member), {"serfHealth": "passing", "service:a": "passing"})
        self.assertEqual(self.redis("KEYS", "*old*"), [])

    def test_registrations_are_appended_and_a_torn_line_is_dropped(self):
        agent = self.agent(self.member()).start()
        file = agent.folder / "data/kvorum-agent.json"
        wait(lambda: '"members":["' in file.read_text(), True)
        wanted, files = [], set()
        for number in range(300):
            register(agent, "web", f"w{number:03}", Check=PASSING)
            wanted.append(f"w{number:03}")
            files.add(file.read_text().partition("\n")[0])
        self.assertLess(len(files), 6, "the file is seldom rewritten")
        put(agent, f"/v1/agent/service/deregister/{wanted.pop(0)}")
        put(agent, "/v1/agent/check/fail/service:w001")
        agent.kill()
        with file.open("a") as torn:
            torn.write('{"services/web/w002":{')
        for _ in range(2):
            agent.start()
            self.assertEqual(sorted(agent.get("/v1/agent/services").json), wanted)
            checks = agent.get("/v1/agent/checks").json
            failing = [name for name, check in checks.items() if check["Status"] != "passing"]
            self.assertEqual(failing, ["service:w001"])
            register(agent, "web", wanted[-1], Port=81, Check=PASSING)
            agent.kill()


class SharedCluster(Case):
    def test_agents_learn_the_members_and_spread(self):
        def member_of(agent):
            return int(re.findall(r"uses the member 127.0.0.1:(\d+)", agent.log())[-1])

        with three_nodes() as (cluster, _):
            first = cluster.nodes[0]
            agents = [
                self.enterContext(AgentProcess([first.port], name=f"m{number}")).start()
                for number in range(12)
            ]
            for agent in agents:
                put(agent, "/v1/agent/service/register", {"Name": "web"})
            wait(lambda: len({member_of(agent) for agent in agents}) > 1, True)
            first.kill()
            agents[0].kill()
            agents[0].start()
            for agent in agents:
                wait(lambda: agent.put("/v1/kv/a", "1").status, 200)

    def test_a_pause_and_a_full_port_run_out_no_lease(self):
        member = self.member()
        agent = self.agent(member).start()
        session = agent.put("/v1/session/create", {"TTL": "1m"}).json["ID"]
        admin = self.enterContext(member.server.client())
        admin.call("SET", "lock", "mine", "PX", 600_000)
        admin.call("CONFIG", "SET", "maxclients", 1)
        admin.call("CLIENT", "KILL", "NAME", "consul")
        admin.call("CLIENT", "PAUSE", 600_000, "ALL")
        self.assertEqual(admin.call("RENEW", "lock", "mine", 600_000), 1)
        self.assertEqual(admin.call("SET", "services/db/a", "192.0.2.2:1", "EX", 60), "OK")
        self.assertEqual(admin.call("PEXPIRE", HEARTBEAT, 5000), 1)
        wait(lambda: admin.call("PTTL", HEARTBEAT) > 5000, True)
        put(agent, f"/v1/session/renew/{session}")
        admin.call("CLIENT", "UNPAUSE")

    def test_the_ports_need_no_user_and_give_callers_none(self):
        member = self.member()
        admin = self.enterContext(member.server.client())
        admin.call("ACL", "SETUSER", "admin", "on", ">p", "~*", "&*", "+@all")
        admin.call("AUTH", "admin", "p")
        admin.call("ACL", "SETUSER", "default", "off")
        member.server.restart()
        agent = self.agent(member).write(acl={"tokens": {"agent": "admin:p"}}).start()
        member.wait_ready(WEB)
        register(agent, "web", "a", "admin:p")
        self.assertEqual(addresses(agent, "web.service.consul"), ["127.0.0.1"])
        for port in (member, agent):
            self.assertEqual(port.get(WEB).status, 403)
            self.assertEqual(port.put(REGISTER, {"Name": "db"}).status, 403)

    def test_an_alias_shows_only_what_its_caller_may_read(self):
        def output():
            return agent.get("/v1/agent/checks").json["peek"]["Output"]

        member = self.member()
        own = ["~services/_nodes/m1", "~services/_health/_nodes/m1/*"]
        self.redis("ACL", "SETUSER", "low", "on", ">p", "+@all", *own)
        register(self.agent(member, name="m2").start(), "secret", "secret", Check=PASSING)
        agent = self.agent(member).start()
        alias = {"Name": "peek", "AliasNode": "m2", "AliasService": "secret"}
        put(agent, "/v1/agent/check/register", alias, token="low:p")
        wait(output, "The aliased node m2 is not registered")
        agent.kill()
        agent.start()
        wait(output, "The aliased node m2 is not registered")
        put(agent, "/v1/agent/check/register", alias)
        wait(output, "All aliased checks are passing")

    def test_the_agent_passes_on_why_the_port_cannot_work(self):
        port = harness.free_port()
        flags = ["--consul.port", str(port), "--services.user", "nobody"]
        server = self.enterContext(harness.running("kvorum", *flags))
        agent = self.enterContext(AgentProcess([server.port])).start()
        reply = agent.get("/v1/catalog/services")
        self.assertEqual(reply.status, 500)
        self.assertNotIn(b"No cluster leader", reply.body)


if __name__ == "__main__":
    unittest.main()
