#!/usr/bin/python3
"""`kvorum agent` on loopback. tests/consul/machines has the cases that need a network."""

import base64
import concurrent.futures
import json
import pathlib
import re
import shutil
import signal
import socket
import tempfile
import threading
import unittest

from tests.clients import certificates, harness
from tests.consul.agent_process import AgentProcess
from tests.consul.agents import one_node, three_nodes
from tests.consul.registrations import (
    PASSING,
    REGISTER,
    WAIT_SECONDS,
    ids,
    put,
    register,
    web_server,
)

try:
    import dns.message
    import dns.query
except ImportError:
    harness.missing("python3-dnspython")

WEB = "/v1/health/service/web"
AGENT_RULES = "+client|consul +eval +evalsha +get +set +del +renew %R~services/* "
AGENT_RULES += "~services/_nodes/m1 ~services/_health/_nodes/m1/*"


def states(port, path=WEB):
    return {
        check["CheckID"]: check["Status"]
        for entry in port.get(path).json
        for check in entry["Checks"]
    }


def addresses(agent, name, transport=dns.query.udp):
    reply = transport(dns.message.make_query(name, "A"), "127.0.0.1", 30, agent.dns_port)
    return sorted(record.address for records in reply.answer for record in records)


class Case(unittest.TestCase):
    def member(self, *flags):
        member = self.enterContext(one_node(*flags))
        self.redis = lambda *command: self.enterContext(member.server.client()).call(*command)
        return member

    def agent(self, member, *flags, address="192.0.2.1", **options):
        flags = ("--advertise", address, *flags)
        return self.enterContext(AgentProcess([member.server.port], *flags, **options))

    def assert_refused(self, reply, status, words):
        self.assertEqual(reply.status, status, reply.body)
        self.assertIn(words, reply.body.decode())


class Registering(Case):
    def test_it_runs_the_checks_of_its_machine_and_publishes_only_their_states(self):
        member, page = self.member(), self.enterContext(web_server("up"))
        agent = self.agent(member).start()
        url = f"http://localhost:{page.server_port}/health"
        probe = {"CheckID": "page", "HTTP": url, "Interval": "1s", "Header": {"Key": ["secret"]}}
        put(agent, REGISTER, {"Name": "web", "Checks": [probe, {"CheckID": "ttl", **PASSING}]})
        [entry] = member.get(WEB).json
        self.assertEqual((entry["Node"]["Node"], entry["Node"]["Address"]), ("m1", "192.0.2.1"))
        self.assertEqual([check["Type"] for check in entry["Checks"]], ["", "http", "ttl"])
        self.assertNotIn(b"secret", self.redis("GET", "services/web/web@m1"))
        passing = dict.fromkeys(["serfHealth", "page", "ttl"], "passing")
        harness.wait_for_value(lambda: states(agent), passing, WAIT_SECONDS)
        for transport in (dns.query.udp, dns.query.tcp):
            self.assertEqual(addresses(agent, "web.service.consul", transport), ["192.0.2.1"])

        page.health = 500
        put(agent, "/v1/agent/check/warn/ttl?note=%FF%FE")
        harness.wait_for_value(
            lambda: states(member), {**passing, "page": "critical", "ttl": "warning"}, WAIT_SECONDS
        )
        self.assertEqual(addresses(agent, "web.service.consul"), [])
        put(agent, "/v1/agent/check/register", {"Name": "ttl", "ServiceID": "web", "TTL": "50ms"})
        harness.wait_for_value(lambda: states(member)["ttl"], "critical", WAIT_SECONDS)
        put(agent, "/v1/agent/service/deregister/web")
        self.assertEqual(self.redis("KEYS", "*web*"), [])

    def test_maintenance_and_the_checks_of_its_node_reach_the_cluster(self):
        member = self.member()
        agent = self.agent(member).start()
        register(agent, "web", "a")
        for route in ("/v1/agent/maintenance", "/v1/agent/service/maintenance/a"):
            put(agent, f"{route}?enable=true&reason=kernel")
            [check] = member.get("/v1/health/state/critical").json
            self.assertEqual((check["Type"], check["Notes"]), ("maintenance", "kernel"))
            put(agent, f"{route}?enable=false")
            self.assertEqual(ids(member.get(WEB + "?passing")), ["a"])
        put(agent, "/v1/agent/check/register", {"Name": "disk", "TTL": "10m"})
        self.assertEqual(states(member), {"serfHealth": "passing", "disk": "critical"})
        self.assertEqual(list(agent.get("/v1/agent/checks").json), ["disk"])

    def test_a_repeated_registration_restarts_a_ttl(self):
        def deadline():
            saved = (agent.folder / "data/kvorum-agent.json").read_text()
            return max(map(int, re.findall(r'"deadline":(\d+)', saved)))

        agent = self.agent(self.member()).start()
        register(agent, "web", "a", Check=PASSING)
        first = deadline()

        def is_later():
            register(agent, "web", "a", Check=PASSING)
            return deadline() > first + 50

        harness.wait_for_value(is_later, True, WAIT_SECONDS)

    def test_it_repairs_the_clusters_copy(self):
        member = self.member()
        agent = self.agent(member).start()
        register(agent, "web", "a", Check=PASSING)
        wanted = {"serfHealth": "passing", "service:a": "passing"}
        self.redis("DELALL", "services/*")
        harness.wait_for_value(lambda: states(member), wanted, WAIT_SECONDS)
        self.redis("SET", "services/_health/web/a@m1/service:a", "critical")
        stray = self.redis("GET", "services/web/a@m1")
        self.redis("SET", "services/web/stray@m1", stray)
        external = {"Node": "m1", "SkipNodeUpdate": True, "Service": {"Service": "db"}}
        put(member, "/v1/catalog/register", external)
        harness.wait_for_value(
            lambda: (ids(member.get(WEB)), states(member)), (["a"], wanted), WAIT_SECONDS
        )
        self.assertEqual(ids(member.get("/v1/health/service/db")), ["db"])
        revision = self.redis("FETCH", "none")[0]
        member.get(f"{WEB}?index={member.get(WEB).index}&wait=2500ms")
        self.assertEqual(self.redis("FETCH", "none")[0], revision, "heartbeats are no changes")

    def test_it_keeps_its_registrations_without_the_cluster_and_across_a_kill(self):
        member = self.member()
        agent = self.agent(member).start()
        register(agent, "web", "stays", Check=PASSING)
        register(agent, "web", "goes")
        member.server.kill()
        put(agent, "/v1/agent/service/deregister/goes")
        register(agent, "web", "comes", Check={"TTL": "10m"})
        agent.kill()
        agent.start()
        put(agent, "/v1/agent/check/pass/service:comes")
        self.assertEqual(sorted(agent.get("/v1/agent/services").json), ["comes", "stays"])
        self.assert_refused(agent.get("/v1/kv/a"), 500, "No known Consul servers")
        member.server.start()
        member.wait_ready(WEB)
        harness.wait_for_value(
            lambda: (ids(member.get(WEB)), ids(member.get(WEB + "?passing"))),
            (["comes", "stays"],) * 2,
            WAIT_SECONDS,
        )

    def test_it_leaves_when_it_is_stopped_and_returns_with_its_services(self):
        member = self.member()
        agent = self.agent(member).start()
        register(agent, "web", "a", Check=PASSING)
        session = agent.put("/v1/session/create").json["ID"]
        self.assertEqual(member.get(f"/v1/session/info/{session}").json[0]["Node"], "m1")
        self.assertEqual(agent.stop(), 0)
        harness.wait_for_value(lambda: self.redis("KEYS", "*"), [], WAIT_SECONDS)
        (agent.files / "stay.hcl").write_text("leave_on_terminate = false")
        agent.start()
        harness.wait_for_value(lambda: ids(member.get(WEB + "?passing")), ["a"], WAIT_SECONDS)
        self.assertEqual(agent.stop(), 0)
        self.assertEqual(ids(member.get(WEB)), ["a"])

    def test_two_machines_never_share_a_node(self):
        member = self.member()
        first, second = (self.agent(member, name=None) for _ in range(2))
        for agent in (first, second):
            register(agent.start(), "web", "a")
        host = socket.gethostname()
        nodes = [entry["Node"]["Node"] for entry in member.get(WEB).json]
        self.assertEqual(nodes, [host, f"{host}-192-0-2-1"])
        self.assertEqual(second.get("/v1/agent/self").json["Config"]["NodeName"], nodes[1])
        third = self.agent(member, name=host).start()
        self.assert_refused(third.put(REGISTER, {"Name": "web"}), 500, "Another machine has")
        self.assertEqual(len(member.get(WEB).json), 2)

    def test_a_machine_with_a_copy_of_the_folder_gets_a_node_of_its_own(self):
        member = self.member()
        first = self.agent(member, name=None).start()
        register(first, "web", "a")
        second = self.agent(member, name=None, address="192.0.2.2")
        shutil.copytree(first.folder / "data", second.folder / "data")
        second.start()

        def hosts():
            return [entry["Node"]["Address"] for entry in member.get(WEB + "?passing").json]

        harness.wait_for_value(hosts, ["192.0.2.1", "192.0.2.2"], WAIT_SECONDS)

    def test_it_refuses_node_checks_that_the_cluster_has_no_room_for(self):
        member = self.member()
        agent = self.agent(member).start()
        checks = [{"Name": f"c{n}", "Notes": "x" * 1000, **PASSING} for n in range(64)]
        statuses = [agent.put("/v1/agent/check/register", check).status for check in checks]
        self.assertEqual(set(statuses), {200, 400})
        put(agent, "/v1/agent/maintenance?enable=true&reason=" + "y" * 4000)
        harness.wait_for_value(
            lambda: len(member.get("/v1/health/node/m1").json),
            statuses.count(200) + 2,
            WAIT_SECONDS,
        )

    def test_it_takes_the_id_in_consuls_folder(self):
        agent = self.agent(self.member())
        (agent.folder / "data").mkdir()
        node_id = "0b7c3a52-1d4e-4f60-8a9b-c0d1e2f3a4b5"
        (agent.folder / "data/node-id").write_text(node_id)
        self.assertEqual(agent.start().get("/v1/agent/self").json["Config"]["NodeID"], node_id)

    def test_a_damaged_or_used_folder_is_refused(self):
        agent = self.agent(self.member()).start()
        running = agent.process
        self.assertEqual(agent.launch().process.wait(60), 1)
        self.assertIn("another agent uses the folder", agent.log())
        agent.process = running
        agent.kill()
        file = agent.folder / "data/kvorum-agent.json"
        self.assertEqual(file.stat().st_mode & 0o77, 0)
        file.write_text(file.read_text().splitlines()[0][:-9])
        self.assertEqual(agent.launch().process.wait(60), 1)
        self.assertIn("must register again", agent.log())


class Forwarding(Case):
    def test_long_replies_and_many_watchers_take_little_memory(self):
        member = self.member()
        agent = self.agent(member).start()
        value = bytes(range(256)) * 2000
        for number in range(40):
            put(agent, f"/v1/kv/large/{number}", value)
        for number in range(100):
            register(agent, "web", f"w{number}", Check=PASSING)
        put(agent, "/v1/kv/watched", "before")
        path = f"/v1/kv/watched?raw&index={agent.get('/v1/kv/watched').index}"
        with concurrent.futures.ThreadPoolExecutor(200) as pool:
            watchers = [pool.submit(agent.get, path) for _ in range(200)]
            entries = agent.get("/v1/kv/large?recurse").json
            put(agent, "/v1/kv/watched", "after")
            self.assertEqual({watcher.result().body for watcher in watchers}, {b"after"})
        self.assertEqual([base64.b64decode(each["Value"]) for each in entries], [value] * 40)
        self.assert_refused(agent.put("/v1/kv/huge", bytes(2 << 20)), 413, "too large")
        # The shadow memory of a sanitizer would count too.
        if not re.search(b"__[at]san_init", pathlib.Path(harness.binary()).read_bytes()):
            self.assertLess(agent.peak_mib(), 32)

    def test_it_moves_on_when_its_member_fails(self):
        with three_nodes() as (cluster, _), concurrent.futures.ThreadPoolExecutor() as pool:
            ports = [harness.free_port(), *(node.port for node in cluster.nodes)]
            agent = self.enterContext(AgentProcess(ports)).start()
            put(agent, "/v1/kv/watched", "before")
            path = f"/v1/kv/watched?raw&index={agent.get('/v1/kv/watched').index}"
            watcher = pool.submit(agent.get, path)
            session = agent.put("/v1/session/create").json["ID"]
            cluster.nodes[0].kill()
            harness.wait_for_value(
                lambda: agent.put("/v1/kv/watched", "after").status, 200, WAIT_SECONDS
            )
            self.assertEqual(watcher.result().body, b"after")
            self.assertEqual(len(agent.get(f"/v1/session/info/{session}").json), 1)

    def test_a_busy_member_delays_a_registration_but_does_not_refuse_it(self):
        def is_full():
            watchers.append(socket.create_connection(("127.0.0.1", member.port)))
            watchers[-1].sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            return member.get("/v1/kv/watched").status == 429

        # The watchers' places come free one by one, and the agent may take the first ones.
        def published():
            reply = member.get(WEB + "?passing")
            self.assertIn(reply.status, (200, 429), reply.body)
            return ids(reply) if reply.status == 200 else reply.body

        member, watchers = self.member("--consul.max_connections", "8"), []
        agent = self.agent(member).start()
        put(agent, "/v1/kv/watched", "before")
        path = f"/v1/kv/watched?index={member.get('/v1/kv/watched').index}"
        agent.kill()
        harness.wait_for_value(is_full, True, WAIT_SECONDS)
        register(agent.start(), "web", "a", Check=PASSING)
        harness.wait_until(lambda: "are busy" in agent.log(), "the agent has been turned away")
        register(agent, "web", "b", Check=PASSING)
        for watcher in watchers:
            watcher.close()
        harness.wait_for_value(published, ["a", "b"], WAIT_SECONDS)

    def test_it_reaches_a_member_over_tls(self):
        authority = certificates.Authority(self.enterContext(tempfile.TemporaryDirectory()), "ca")
        port, own = harness.free_port(), authority.issue("agent")
        self.member("--tls-port", str(port), *authority.server_flags(authority.issue("node")))
        agent = self.enterContext(AgentProcess([port], *authority.client_flags(own))).start()
        value = bytes(range(256)) * 2000
        put(agent, "/v1/kv/a", value)
        self.assertEqual(agent.get("/v1/kv/a?raw").body, value)

    def test_it_says_why_a_member_does_not_serve_it(self):
        with harness.running("kvorum") as server:
            agent = self.enterContext(AgentProcess([server.port])).start()
            self.assert_refused(agent.get("/v1/kv/a"), 500, "set consul.port")

    def test_web_pages_cannot_use_it(self):
        agent = self.agent(self.member()).start()
        for headers in ({"Host": "rebound.example"}, {"Sec-Fetch-Site": "cross-site"}):
            for path in ("/v1/agent/services", "/v1/kv/a"):
                self.assertEqual(agent.get(path, token="any", headers=headers).status, 403)


class Tokens(Case):
    def setUp(self):
        self.port = self.member("--requirepass", "admin")
        with self.port.server.client() as admin:
            admin.call("AUTH", "admin")
            admin.call("ACL", "SETUSER", "m1", "on", ">agent", *AGENT_RULES.split())
            for name in ("web", "db"):
                keys = f"~services/{name}/* ~services/_health/{name}/* ~consul/kv/{name}/*"
                admin.call("ACL", "SETUSER", name, "on", ">p", "+@all", *keys.split())
        self.local = self.agent(self.port)
        policy = {"enabled": True, "default_policy": "deny", "tokens": {"agent": "m1:agent"}}
        (self.local.files / "acl.json").write_text(json.dumps({"acl": policy}))
        self.local.start()
        harness.wait_for_value(lambda: self.local.get("/v1/agent/self").status, 403, WAIT_SECONDS)

    def assert_only_web_has_web(self, status):
        for path in ("service/deregister/a", "check/fail/service:a", "maintenance?enable=true"):
            for token in ("db:p", "web:wrong", None):
                reply = self.local.put(f"/v1/agent/{path}", token=token)
                self.assertIn(reply.status, status, (path, token))
        put(self.local, "/v1/agent/check/pass/service:a", token="web:p")
        checks = self.local.get("/v1/agent/checks", token="web:p").json
        self.assertEqual(checks["service:a"]["Status"], "passing")

    def test_each_caller_has_the_rights_of_its_own_token(self):
        agent = self.local
        register(agent, "web", "a", "web:p", Check=PASSING)
        self.assert_refused(agent.put(REGISTER, {"Name": "web"}, token="db:p"), 403, "denied")
        self.assert_only_web_has_web([403])
        self.assertEqual(agent.get("/v1/agent/services", token="db:p").json, {})
        put(agent, "/v1/kv/web/a", "1", token="web:p")
        for token in ("db:p", None):
            self.assertEqual(agent.put("/v1/kv/web/a", "2", token=token).status, 403)
        self.assertEqual(addresses(agent, "web.service.consul"), ["127.0.0.1"])

    def test_an_outage_gives_nobody_more_rights(self):
        register(self.local, "web", "a", "web:p", Check=PASSING)
        self.port.server.kill()
        self.local.kill()
        self.local.start()
        self.assert_only_web_has_web([403, 500])
        register(self.local, "web", "forged", "db:p")
        register(self.local, "db", "b", "db:p")
        self.port.server.start()
        harness.wait_until(lambda: "refuses to register" in self.local.log(), "it is refused")
        harness.wait_for_value(
            lambda: ids(self.port.get("/v1/health/service/db", token="admin")), ["b"], WAIT_SECONDS
        )
        self.assertEqual(ids(self.port.get(WEB, token="admin")), ["a"])

    def test_a_new_token_works_as_soon_as_an_outage_ends(self):
        register(self.local, "web", "a", "web:p", Check=PASSING)
        failures = self.local.log().count("cannot register")
        self.port.server.process.send_signal(signal.SIGSTOP)
        try:
            harness.wait_until(
                lambda: self.local.log().count("cannot register") > failures, "it is cut off"
            )
            # The member returns while the request waits, and so before the next heartbeat ends.
            threading.Timer(0.1, self.port.server.process.send_signal, [signal.SIGCONT]).start()
            reply = self.local.get("/v1/agent/services", token="admin")
        finally:
            self.port.server.process.send_signal(signal.SIGCONT)
        self.assertEqual(reply.status, 200, reply.body)
        self.assertEqual(list(reply.json), ["a"])

    def test_a_token_that_the_cluster_has_not_accepted_leaves_no_check_behind(self):
        planted = {"Name": "web", "ID": "a", "Check": {"CheckID": "planted", "TTL": "1s"}}
        self.assertEqual(self.local.put(REGISTER, planted, token="w" * 13_000).status, 403)
        self.port.server.kill()
        put(self.local, REGISTER, planted, token="db:p")
        self.port.server.start()
        harness.wait_until(lambda: "refuses to register" in self.local.log(), "it is refused")
        register(self.local, "web", "a", "web:p")
        self.assertEqual(self.local.get("/v1/agent/checks", token="admin").json, {})

    def test_an_instance_follows_a_new_password_and_leaves_if_it_fails_without_one(self):
        def state():
            return admin.call("GET", "services/_health/web/a@m1/added")

        admin = self.enterContext(self.port.server.client())
        admin.call("AUTH", "admin")
        admin.call("ACL", "SETUSER", "ops", "on", ">p", "~*", "+@all")
        admin.call("ACL", "SETUSER", "m1", "~services/*@m1", "~services/_health/*@m1/*")
        register(self.local, "web", "a", "web:p")
        added = {"Name": "added", "ServiceID": "a", **PASSING}
        put(self.local, "/v1/agent/check/register", added, token="ops:p")
        admin.call("ACL", "DELUSER", "ops")
        admin.call("ACL", "SETUSER", "web", "resetpass", ">new")
        put(self.local, "/v1/agent/check/warn/added", token="web:new")
        harness.wait_for_value(state, b"warning", WAIT_SECONDS)
        put(self.local, "/v1/agent/check/register", {**added, "TTL": "2s"}, token="web:new")
        admin.call("ACL", "DELUSER", "web")
        harness.wait_for_value(lambda: admin.call("KEYS", "*web*"), [], WAIT_SECONDS)

    def test_a_registration_without_a_token_follows_the_default_token(self):
        def use_default(token):
            tokens = {"acl": {"tokens": {"default": token}}}
            (self.local.files / "default.json").write_text(json.dumps(tokens))
            self.assertTrue(self.local.reload())

        admin = self.enterContext(self.port.server.client())
        admin.call("AUTH", "admin")
        use_default("web:p")
        register(self.local, "web", "a")
        admin.call("ACL", "SETUSER", "web", "resetpass", ">new")
        use_default("web:new")
        admin.call("DEL", "services/web/a@m1")
        harness.wait_for_value(
            lambda: admin.call("KEYS", "*web*"), [b"services/web/a@m1"], WAIT_SECONDS
        )

    def test_it_stops_if_the_cluster_lacks_the_policy_of_its_files(self):
        self.local.kill()
        with self.port.server.client() as admin:
            admin.call("AUTH", "admin")
            admin.call("CONFIG", "SET", "requirepass", "")
        self.assertEqual(self.local.launch().process.wait(60), 1)
        self.assertIn("give that user a password", self.local.log())


class Files(Case):
    def test_a_reload_follows_the_files_and_leaves_the_rest(self):
        member = self.member()
        agent = self.agent(member)
        service = {"name": "web", "id": "json", "check": {"id": "alive", "ttl": "10m"}}
        (agent.files / "a.json").write_text(json.dumps({"service": service}))
        (agent.files / "b.hcl").write_text("""node_meta { rack = "1" }
            service { name = "web" id = "hcl" }
            check { id = "more" name = "more" service_id = "json" ttl = "10m" }""")
        register(agent.start(), "web", "api")
        put(agent, "/v1/agent/check/pass/alive")
        harness.wait_for_value(
            lambda: ids(member.get(WEB + "?node-meta=rack:1")), ["api", "hcl", "json"], WAIT_SECONDS
        )

        (agent.files / "b.hcl").write_text('service { name = "web" id = "new" port = "none" }')
        self.assertFalse(agent.reload())
        (agent.files / "b.hcl").write_text('check { name = "c" service_id = "gone" ttl = "1s" }')
        self.assertFalse(agent.reload())
        self.assertEqual(sorted(agent.get("/v1/agent/services").json), ["api", "hcl", "json"])
        (agent.files / "b.hcl").write_text('domain = "example" service { name = "web" id = "new" }')
        self.assertTrue(agent.reload())
        harness.wait_for_value(
            lambda: ids(member.get(WEB + "?passing")), ["api", "json", "new"], WAIT_SECONDS
        )
        self.assertEqual(states(member), {"serfHealth": "passing", "alive": "passing"})
        self.assertEqual(addresses(agent, "m1.node.example"), ["192.0.2.1"])

        agent.kill()
        (agent.files / "a.json").unlink()
        agent.start()
        harness.wait_for_value(lambda: ids(member.get(WEB)), ["api", "new"], WAIT_SECONDS)

    def test_scripts_run_only_from_the_files_and_only_if_enabled(self):
        member = self.member()
        agent = self.agent(member)
        check = {"id": "own", "args": ["sh", "-c", "echo slow; exit 1"], "interval": "1s"}
        both = {"service": {"name": "web", "check": check}, "check": {**check, "id": "of-node"}}
        (agent.files / "a.json").write_text(json.dumps(both))
        self.assertEqual(agent.launch().process.wait(60), 1)
        self.assertIn("a.json", agent.log())
        self.assertIn("scripts are off", agent.log())
        (agent.files / "b.hcl").write_text("enable_script_checks = true")
        agent.start()
        wanted = {"serfHealth": "passing", "own": "warning", "of-node": "warning"}
        harness.wait_for_value(lambda: states(member), wanted, WAIT_SECONDS)
        self.assertIn("slow", member.get("/v1/health/checks/web").json[0]["Output"])
        self.assert_refused(agent.put(REGISTER, {"Name": "db", "Check": check}), 400, "Args")


if __name__ == "__main__":
    unittest.main()
