#!/usr/bin/python3
"""Each setting that the agent's table calls honoured has an effect that a user can see. The script
runs in a network of its own, because it listens on all addresses and on port 6379."""

import json
import pathlib
import re
import select
import signal
import socket
import ssl
import tempfile

from tests.checks.targets import Target, grpc_server, mute_port, redirect
from tests.clients import certificates, harness
from tests.consul import agent_test
from tests.consul.agent_process import AgentProcess
from tests.consul.agent_test import WEB, addresses
from tests.consul.machines import network
from tests.consul.registrations import WAIT_SECONDS, ids, put, register

try:
    import dns.flags
    import dns.message
    import dns.query
    import dns.rcode
except ImportError:
    harness.missing("python3-dnspython")

# agent_life_test.py has these, because they need the machine's real users.
tested = {"unix_sockets.user", "unix_sockets.group", "unix_sockets.mode"}


def setUpModule():
    network.run("ip", "link", "set", "lo", "up")


def honours(names, prefix=""):
    tested.update(prefix + name for name in names.split())
    return lambda test: test


def wait(read, wanted):
    harness.wait_for_value(read, wanted, WAIT_SECONDS)


def ask(agent, name, kind="A", **options):
    query = dns.message.make_query(name, kind, **options)
    return dns.query.udp(query, "127.0.0.1", 30, agent.dns_port, one_rr_per_rrset=True)


def checks(port):
    return {each["CheckID"]: each for each in port.get("/v1/health/state/any").json}


def statuses(port):
    return {name: each["Status"] for name, each in checks(port).items() if name != "serfHealth"}


class Table(agent_test.Case):
    def test_each_honoured_row_has_a_test(self):
        text = network.run(harness.binary(), "agent", "--list-settings")
        self.assertEqual(set(re.findall(r"(?m)^honoured\t(\S+)", text)), tested)


class Node(agent_test.Case):
    @honours("node_name node_id node_meta datacenter data_dir advertise_addr bind_addr")
    @honours("advertise_addr_wan advertise_addr_ipv4 advertise_addr_ipv6 tagged_addresses")
    @honours("advertise_addr_wan_ipv4 advertise_addr_wan_ipv6")
    def test_the_catalog_has_the_node(self):
        def node():
            found = member.get("/v1/catalog/node/n1").json
            return found["Node"] if found else {}

        member, node_id = self.member(), "0b7c3a52-1d4e-4f60-8a9b-c0d1e2f3a4b5"
        agent = self.enterContext(AgentProcess([member.server.port], name=None))
        agent.places[:2] = ["-node", "n1", "-node-meta", "rack:1", "-bind", "192.0.2.1"]
        base = {"node_id": node_id, "datacenter": "far", "data_dir": str(agent.folder / "own")}
        agent.write("base", **base).start()
        wait(lambda: node().get("Address"), "192.0.2.1")
        self.assertEqual((node()["ID"], node()["Meta"]["rack"]), (node_id, "1"))
        self.assertTrue((agent.folder / "own/kvorum-agent.json").exists())
        harness.wait_until(lambda: "name the datacenter far" in agent.log(), "a warning")
        tags = {"lan_ipv4": "192.0.2.3", "lan_ipv6": "2001:db8::1", "wan": "192.0.2.4"}
        tags |= {"wan_ipv4": "192.0.2.5", "wan_ipv6": "2001:db8::2"}
        settings = {"advertise_addr_" + tag.removeprefix("lan_"): at for tag, at in tags.items()}
        agent.write(advertise_addr="192.0.2.2", tagged_addresses={"own": "a"}, **settings)
        self.assertTrue(agent.reload())
        wait(lambda: node()["TaggedAddresses"], {**tags, "lan": "192.0.2.2", "own": "a"})

    @honours("leave_on_terminate skip_leave_on_interrupt server")
    def test_each_signal_leaves_the_catalog_or_not(self):
        member = self.member()
        agent = self.agent(member).write("web", service={"name": "web"})
        for settings, how, stays in (
            ({}, signal.SIGINT, False),
            ({}, signal.SIGQUIT, True),
            ({"leave_on_terminate": False}, signal.SIGTERM, True),
            ({"leave_on_terminate": False}, signal.SIGINT, False),
            ({"skip_leave_on_interrupt": True}, signal.SIGINT, True),
            ({"skip_leave_on_interrupt": True}, signal.SIGTERM, False),
            ({"server": True}, signal.SIGINT, True),
            ({"server": True, "leave_on_terminate": True}, signal.SIGTERM, False),
        ):
            register(agent.write(**settings).start(), "db", "a")
            wait(lambda: ids(member.get(WEB)), ["web"])
            self.assertEqual(agent.stop(how), 0)
            self.assertEqual(bool(member.get(WEB).json), stays, (settings, how))

    @honours("log_level log_json log_file log_rotate_bytes log_rotate_max_files pid_file")
    @honours("enable_syslog syslog_facility")
    def test_the_process_logs_where_it_is_told(self):
        agent = self.agent(self.member())
        (folder := agent.folder / "logs").mkdir()
        log = {"log_level": "WARN", "log_json": True, "log_file": f"{folder}/"}
        log |= {"log_rotate_bytes": 1000, "log_rotate_max_files": 2}
        log |= {"enable_syslog": True, "syslog_facility": "LOCAL1"}
        agent.write(pid_file=str(agent.folder / "pid"), **log)
        agent.write("odd", **{f"odd_{number}": 1 for number in range(30)})
        (devices := agent.folder / "dev").mkdir()
        (devices / "null").touch()
        script = 'mount --bind /dev/null "$0/null" && mount --rbind "$0" /dev && exec "$@"'
        agent.wrapper = ["unshare", "--mount", "sh", "-c", script, devices]
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as syslog:
            syslog.bind(str(devices / "log"))
            syslog.settimeout(WAIT_SECONDS)
            agent.launch()
            lines = [syslog.recv(4096) for _ in range(30)]
        self.assertRegex(lines[0], rb"^<140>.* consul\[\d+\]: .*odd_0 is ignored")
        agent.wait_ready()
        self.assertEqual((agent.folder / "pid").read_text(), str(agent.process.pid))
        self.assertEqual(agent.stop(), 0)
        self.assertFalse((agent.folder / "pid").exists())
        self.assertEqual((len(list(folder.iterdir())), agent.log()), (3, ""))
        lines = (folder / "consul.log").read_text().splitlines()
        self.assertEqual({json.loads(line)["level"] for line in lines}, {"warning"})


class Ports(agent_test.Case):
    @honours("client_addr addresses.http addresses.dns ports.http ports.dns")
    def test_it_listens_as_consul_does(self):
        def reached(port):
            hosts = ("127.0.0.1", "127.0.0.2", "::1")
            return [host for host in hosts if accepts(host, port)]

        def accepts(host, port):
            with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as caller:
                return caller.connect_ex((host, port)) == 0

        agent = self.agent(self.member())
        agent.places[2:] = ["-http-port", str(agent.port), f"-dns-port={agent.dns_port}"]
        everywhere = ["127.0.0.1", "127.0.0.2", "::1"]
        for settings, http, dns_hosts in (
            ({"client_addr": "::"}, everywhere, everywhere),
            ({"client_addr": "0.0.0.0", "addresses": {"dns": "::1"}}, everywhere, ["::1"]),
            ({"addresses": {"http": "127.0.0.2"}}, ["127.0.0.2"], ["127.0.0.1"]),
        ):
            agent.write(**settings).start()
            self.assertEqual((reached(agent.port), reached(agent.dns_port)), (http, dns_hosts))
            agent.kill()

    @honours("block_endpoints allow_write_http_from response_headers", "http_config.")
    def test_it_filters_requests(self):
        agent = self.agent(self.member())
        config = {"block_endpoints": ["/v1/kv/secret", "/v1/agent/self"]}
        config |= {"response_headers": {"X-Own": "1"}, "allow_write_http_from": ["127.0.0.0/8"]}
        agent.write(http_config=config).start()
        for path in ("/v1/kv/secret/a", "/v1/kv/%73ecret", "/v1/agent/self"):
            self.assert_refused(agent.get(path), 403, "blocked")
        self.assertEqual(agent.put("/v1/kvorum/agent/rights", []).status, 403)
        for reply in (agent.put("/v1/kv/a", "1"), agent.get("/v1/agent/services")):
            self.assertEqual((reply.status, reply.headers.get_all("X-Own")), (200, ["1"]))
        self.assertTrue(agent.write(http_config={"allow_write_http_from": ["::1/128"]}).reload())
        for reply in (agent.delete("/v1/kv/a"), agent.put("/v1/agent/maintenance?enable=true")):
            self.assert_refused(reply, 403, "restricted")
        self.assertEqual(agent.get("/v1/kv/a?raw").body, b"1")

    @honours("retry_join start_join")
    def test_it_joins_port_6379_unless_nodes_are_given(self):
        flags = ["--consul.port", str(harness.free_port()), "--bind", "127.0.0.2"]
        server = harness.Server("kvorum", flags)
        self.addCleanup(server.close)
        server.port = 6379
        server.start()
        agent = self.enterContext(AgentProcess([]))
        for flags, host in (
            (["-retry-join", "127.0.0.2:8301"], "127.0.0.2"),
            (["-join", "127.0.0.2"], "127.0.0.2"),
            (["-join", "127.0.0.2", "--nodes", "127.0.0.1:6379"], "127.0.0.1"),
        ):
            agent.flags, before = flags, len(agent.log())
            agent.start()
            wait(lambda: re.findall(r"the member (\S+):6379", agent.log()[before:]), [host])
            agent.stop()

    @honours("verify_outgoing verify_server_hostname ca_file", "tls.internal_rpc.")
    @honours("auto_encrypt.tls auto_config.enabled")
    def test_it_uses_tls(self):
        authority = certificates.Authority(self.enterContext(tempfile.TemporaryDirectory()), "ca")
        port, flags = harness.free_port(), authority.server_flags(authority.issue("node"))
        self.member("--tls-port", str(port), "--tls-auth-clients", "no", *flags)
        agent = self.enterContext(AgentProcess([port])).write("ca", ca_file=authority.cert)
        for settings in (
            {"verify_outgoing": True},
            {"tls": {"internal_rpc": {"verify_server_hostname": True}}},
            {"auto_encrypt": {"tls": True}},
            {"auto_config": {"enabled": True}},
        ):
            put(agent.write(**settings).start(), "/v1/kv/a", "1")
            agent.stop()


class Tokens(agent_test.Case):
    @honours("default agent dns config_file_service_registration", "acl.tokens.")
    @honours("service.token acl.enabled acl.down_policy")
    def test_each_token_is_used_for_its_purpose(self):
        member = self.member("--requirepass", "admin")
        admin = self.enterContext(member.server.client())
        admin.call("AUTH", "admin")
        admin.call("ACL", "SETUSER", "m1", "on", ">p", *agent_test.AGENT_RULES.split())
        for name in ("web", "db"):
            admin.call("ACL", "SETUSER", name, "on", ">p", "+@all", f"~services/{name}/*")
        tokens = {"agent": "m1:p", "default": "web:p", "dns": "db:p"}
        tokens["config_file_service_registration"] = "db:p"
        services = [{"name": "db"}, {"name": "web", "token": "web:p"}]
        policy = {"enabled": True, "down_policy": "deny", "tokens": tokens}
        agent = self.agent(member).write(acl=policy, services=services).start()
        wait(lambda: len(admin.call("KEYS", "services/*@m1")), 2)
        self.assertEqual(list(agent.get("/v1/catalog/services").json), ["web"])
        self.assertEqual(addresses(agent, "web.service.consul"), [])
        self.assertEqual(addresses(agent, "db.service.consul"), ["192.0.2.1"])
        self.assertEqual(agent.get("/v1/agent/services").status, 200)
        member.server.kill()
        wait(lambda: agent.get("/v1/agent/services").status, 403)
        member.server.start()

    @honours("acl.default_policy acl_datacenter")
    def test_a_policy_that_the_cluster_lacks_stops_it(self):
        agent = self.agent(self.member()).write(acl_datacenter="dc1", acl_default_policy="deny")
        self.assertEqual(agent.launch().process.wait(60), 1)
        self.assertIn("give that user a password", agent.log())


class Dns(agent_test.Case):
    @honours("domain alt_domain")
    @honours("service_ttl node_ttl only_passing enable_truncate udp_answer_limit", "dns_config.")
    @honours("a_record_limit enable_additional_node_meta_txt allow_stale", "dns_config.")
    @honours("refresh retry expire min_ttl", "dns_config.soa.")
    def test_the_answers_follow_the_settings(self):
        member = self.member()
        services = [{"name": "web", "id": f"w{n}", "address": f"192.0.2.{n}"} for n in range(1, 7)]
        services.append({"name": "slow", "check": {"ttl": "1h", "status": "warning"}})
        agent = self.agent(member).write("web", services=services, node_meta={"rack": "1"}).start()
        wait(lambda: len(ask(agent, "web.service.consul", use_edns=0).answer), 6)
        wait(lambda: len(ask(agent, "slow.service.consul").answer), 1)
        self.assertTrue(ask(agent, "m1.node.consul").additional)
        config = {"service_ttl": {"w*": "7s"}, "node_ttl": "9s", "only_passing": True}
        config |= {"enable_truncate": True, "udp_answer_limit": 2, "a_record_limit": 4}
        config |= {"enable_additional_node_meta_txt": False}
        config["soa"] = {"refresh": 1, "retry": 2, "expire": 3, "min_ttl": 4}
        self.assertTrue(agent.write(domain="one", alt_domain="two", dns_config=config).reload())
        short = ask(agent, "web.service.one")
        self.assertEqual([each.ttl for each in short.answer], [7, 7])
        self.assertTrue(short.flags & dns.flags.TC)
        self.assertEqual(len(ask(agent, "web.service.two", use_edns=0).answer), 4)
        node = ask(agent, "m1.node.one")
        self.assertEqual((node.answer[0].ttl, node.additional), (9, []))
        [soa] = ask(agent, "slow.service.one").authority[0]
        self.assertEqual((soa.refresh, soa.retry, soa.expire, soa.minimum), (1, 2, 3, 4))

        # A second voter that is dead leaves the member without a leader.
        other = harness.Server("kvorum", ["--join", f"127.0.0.1:{member.server.port + 1000}"])
        self.addCleanup(other.close)
        with other.start().client() as client, member.server.client() as admin:
            other_id = re.search(rb"raft_node_id:(\d+)", client.call("INFO", "raft"))[1]
            promote = ("RAFT", "PROMOTE", other_id)
            harness.wait_until(lambda: admin.call(*promote), "it votes", ignore=harness.ReplyError)
        other.kill()
        wait(lambda: member.get("/v1/status/leader").json, "")
        self.assertEqual(addresses(agent, "m1.node.one"), ["192.0.2.1"])
        self.assertTrue(agent.write(dns_config={"allow_stale": False}).reload())
        self.assertEqual(ask(agent, "m1.node.consul").rcode(), dns.rcode.SERVFAIL)

    @honours("recursors dns_config.recursor_timeout dns_config.recursor_strategy")
    def test_other_names_go_to_the_recursors(self):
        def first_asked():
            with socket.socket(type=socket.SOCK_DGRAM) as caller:
                caller.settimeout(WAIT_SECONDS)
                query = dns.message.make_query("example.test", "A").to_wire()
                caller.sendto(query, ("127.0.0.1", agent.dns_port))
                [first], _, _ = select.select(recursors, [], [], WAIT_SECONDS)
                wire, sender = first.recvfrom(512)
                self.assertEqual(select.select(recursors, [], [], patience)[0], [])
                response = dns.message.make_response(dns.message.from_wire(wire))
                first.sendto(response.to_wire(), sender)
                caller.recv(512)
                return recursors.index(first)

        recursors = [self.enterContext(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(2)]
        for each in recursors:
            each.bind(("127.0.0.1", 0))
        config = {"recursor_timeout": "1m", "recursor_strategy": "random"}
        listed = ["%s:%d" % each.getsockname() for each in recursors]
        agent = self.agent(self.member()).write(recursors=listed, dns_config=config).start()
        patience = 2.5  # longer than the default timeout
        first_asked()
        patience = 0
        self.assertEqual({first_asked() for _ in range(40)}, {0, 1})


class Services(agent_test.Case):
    @honours("name id address port tags meta weights.passing weights.warning kind", "service.")
    @honours("tagged_addresses.address tagged_addresses.port enable_tag_override", "service.")
    def test_the_catalog_has_the_fields_and_may_override_the_tags(self):
        def override():
            body = {"ID": "a", "Service": "web", "Tags": ["primary"], "EnableTagOverride": True}
            edit = {"Node": "m1", "SkipNodeUpdate": True, "Service": body}
            put(member, "/v1/catalog/register", edit)

        def shown(*fields):
            return [[each["Service"][field] for field in fields] for each in member.get(WEB).json]

        member = self.member()
        web = {"name": "web", "id": "a", "address": "web.test", "port": 80, "tags": ["replica"]}
        web |= {"meta": {"a": "b"}, "weights": {"passing": 3, "warning": 2}}
        web["tagged_addresses"] = {"wan": {"address": "192.0.2.7", "port": 81}}
        proxy = {"name": "web", "id": "proxy", "kind": "connect-proxy"}
        agent = self.agent(member).write(services=[web, proxy]).start()
        wait(lambda: shown("ID", "Address", "Port", "Meta"), [["a", "web.test", 80, {"a": "b"}]])
        self.assertEqual(
            shown("Weights", "TaggedAddresses"),
            [[{"Passing": 3, "Warning": 2}, {"wan": {"Address": "192.0.2.7", "Port": 81}}]],
        )
        override()
        wait(lambda: shown("Tags", "Port"), [[["replica"], 80]])
        web["enable_tag_override"] = True
        self.assertTrue(agent.write(service=web).reload())
        wait(lambda: shown("EnableTagOverride"), [[True]])
        override()
        wait(lambda: shown("Tags", "Port"), [[["primary"], 80]])
        agent.kill()
        agent.write(service={**web, "port": 82}).start()
        wait(lambda: shown("Tags", "Port"), [[["primary"], 82]])
        self.assertTrue(agent.write(service={**web, "tags": ["new"]}).reload())
        wait(lambda: shown("Tags", "Port"), [[["new"], 80]])

    @honours("check.alias_service check.alias_node check.service_id check.ttl check.status")
    def test_an_alias_follows_its_target(self):
        member = self.member()
        other = self.agent(member, name="m2", address="192.0.2.2").start()
        aliases = {"near": {"alias_service": "db"}, "node": {"alias_node": "m2"}}
        aliases["far"] = {"alias_service": "db", "alias_node": "m2"}
        web = {"name": "web", "checks": [{"id": name, **each} for name, each in aliases.items()]}
        alive = {"id": "alive", "service_id": "db", "ttl": "1h", "status": "warning"}
        agent = self.agent(member).write(services=[web, {"name": "db"}], check=alive).start()
        wanted = {"alive": "warning", "near": "warning", "node": "passing", "far": "critical"}
        wait(lambda: statuses(member), wanted)
        register(other, "db", "db")
        put(agent, "/v1/agent/check/pass/alive")
        wait(lambda: statuses(member), dict.fromkeys(wanted, "passing"))
        session = agent.put("/v1/session/create", {"Checks": list(aliases)}).json["ID"]
        agent.stop(signal.SIGQUIT)
        agent.start()
        wait(lambda: agent.get("/v1/agent/health/service/id/web").status, 200)
        self.assertTrue(agent.reload())
        register(agent, "marker", "marker")
        self.assertEqual(len(member.get(f"/v1/session/info/{session}").json), 1)
        put(other, "/v1/agent/maintenance?enable=true")
        agent.write(services=[web, {"name": "db"}], check={**alive, "ttl": "1ms"})
        self.assertTrue(agent.reload())
        wait(lambda: set(statuses(member).values()), {"critical"})


class Probes(agent_test.Case):
    @honours("id name notes interval timeout http method header body disable_redirects", "check.")
    @honours("tcp tcp_use_tls grpc grpc_use_tls tls_server_name tls_skip_verify args", "check.")
    @honours("enable_local_script_checks")
    def test_each_kind_runs_with_its_fields(self):
        authority = certificates.Authority(self.enterContext(tempfile.TemporaryDirectory()), "ca")
        pair, context = authority.issue("web"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*pair)
        web, secure = self.enterContext(Target()), self.enterContext(Target(tls=context))
        moved = self.enterContext(Target(redirect(302, secure.url)))
        chain = tuple(pathlib.Path(each).read_bytes() for each in (pair.key, pair.cert))
        grpc = self.enterContext(grpc_server({"": 1}, chain))
        tcp = {"tcp": f"127.0.0.1:{moved.port}"}
        passing = {
            "post": {"http": web.url, "method": "POST", "header": {"A": ["b"]}, "body": "c"},
            "moved": {"http": moved.url, "name": "Moved", "notes": "See"},
            "any": {"http": secure.url, "tls_server_name": "other", "tls_skip_verify": True},
            "tcp": tcp,
            "grpc": {"grpc": grpc, "grpc_use_tls": True},
            "script": {"args": ["echo", "up"]},
        }
        failing = {
            "stays": {"http": moved.url, "disable_redirects": True},
            "name": {"http": secure.url, "tls_server_name": "other"},
            "mute": {"http": f"http://{self.enterContext(mute_port(True))}", "timeout": "50ms"},
            "tls": {**tcp, "tcp_use_tls": True, "timeout": "1s"},
            "plain": {"grpc": grpc},
        }
        member = self.member()
        agent = self.agent(member, "--check-ca-file", authority.cert, "-enable-local-script-checks")
        listed = [{"id": name, "interval": "1s", **each} for name, each in passing.items()]
        for name, each in failing.items():
            listed.append({"id": name, "interval": "1s", "status": "passing", **each})
        agent.write(checks=listed).start()
        wanted = dict.fromkeys(passing, "passing") | dict.fromkeys(failing, "critical")
        wait(lambda: statuses(member), wanted)
        web.wait_probes(2)
        sent = web.requests[0]
        self.assertEqual((sent.command, sent.headers["A"], sent.body), ("POST", "b", b"c"))
        found = checks(member)
        self.assertEqual((found["moved"]["Name"], found["moved"]["Notes"]), ("Moved", "See"))
        self.assertRegex(found["mute"]["Output"], "(?i)timed? ?out|50 ?ms")

    @honours("success_before_passing failures_before_warning failures_before_critical", "check.")
    def test_results_count_towards_the_thresholds(self):
        def answer():
            seen.append(agent.get("/v1/agent/checks").json["up"]["Status"])
            return next(results, 500)

        seen, results, agent = [], iter([200, 200, 500, 500, 500]), self.agent(self.member())
        check = {"id": "up", "http": self.enterContext(Target(answer)).url, "interval": "1s"}
        check |= {"success_before_passing": 2, "failures_before_warning": 2}
        agent.write(check={**check, "failures_before_critical": 3}).start()
        harness.wait_until(lambda: len(seen) > 5, "six probes", WAIT_SECONDS, pause=0.1)
        self.assertEqual(seen[:6], "critical critical passing passing warning critical".split())

    @honours("enable_script_checks check_update_interval")
    @honours("check_output_max_size discard_check_output")
    def test_the_agent_has_the_newest_output_and_the_catalog_follows(self):
        def output(port):
            found = port.get("/v1/agent/checks").json if port is agent else checks(port)
            return found.get("up", {}).get("Output")

        member = self.member()
        agent = self.agent(member, "-enable-script-checks")
        (file := agent.folder / "output").write_text("first")
        agent.write("up", check={"id": "up", "args": ["cat", str(file)], "interval": "1s"}).start()
        wait(lambda: output(member), "first")
        file.write_text("second")
        wait(lambda: output(agent), "second")
        put(agent, "/v1/agent/check/register", {"Name": "marker", "TTL": "1h"})
        self.assertEqual(output(member), "first")
        for settings, wanted in (
            ({"check_update_interval": "1s", "check_output_max_size": 3}, "sec"),
            ({"discard_check_output": True}, ""),
        ):
            self.assertTrue(agent.write(**settings).reload())
            wait(lambda: output(member), wanted)


class Deregistration(agent_test.Case):
    @honours("check.deregister_critical_service_after")
    def test_a_critical_service_is_removed_after_a_minute(self):
        member = self.member()
        check = {"ttl": "1h", "deregister_critical_service_after": "1s"}
        self.agent(member).write(service={"name": "web", "check": check}).start()
        wait(lambda: ids(member.get(WEB)), ["web"])
        harness.wait_until(lambda: not member.get(WEB).json, "it is removed", 180, pause=1)


if __name__ == "__main__":
    network.main()
