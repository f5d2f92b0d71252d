#!/usr/bin/python3
"""Runs the commands of the systemd units unchanged, in a sandbox that follows their settings.
`released/` has the unit of the last release, which users have copied. Never edit it."""

import contextlib
import json
import pathlib
import unittest
import urllib.request

from tests.clients import harness
from tests.packaging import sandbox
from tests.packaging.manager import UnitCase
from tests.packaging.service import run, settings, write_everything

PACKAGED_UNIT = harness.ROOT / "tools/packaging/kvorum.service.in"
AGENT_UNIT = harness.ROOT / "tools/packaging/kvorum-agent.service.in"
RELEASED_UNIT = pathlib.Path(__file__).with_name("released") / "42ff26d7.service.in"
PACKAGED_OPTIONS = (harness.ROOT / "tools/packaging/debian/kvorum.yaml").read_text()
COPIED_OPTIONS = (harness.ROOT / "config/kvorum.yaml").read_text()
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Units(UnitCase):
    def test_the_units_start_without_warnings_and_keep_their_data(self):
        for unit, options in ((PACKAGED_UNIT, PACKAGED_OPTIONS), (RELEASED_UNIT, COPIED_OPTIONS)):
            with self.subTest(unit.name):
                service = self.service(unit, options)
                self.assertEqual(service.execute("ExecStartPre"), "ok")
                with service.running() as client:
                    write_everything(client)
                with service.running() as client:
                    self.assertEqual(client.call("GET", "hello"), b"world")

    def test_the_check_has_the_arguments_of_the_start(self):
        (check,) = settings(PACKAGED_UNIT, "ExecStartPre")
        start = settings(PACKAGED_UNIT, "ExecStart")
        self.assertEqual([check.replace(" --check-config", "")], start)

    def test_the_check_refuses_the_real_data_folder(self):
        service = self.service(PACKAGED_UNIT, PACKAGED_OPTIONS)
        (service.box.writable["/var/lib/kvorum"] / "dump.rdb").touch()
        with self.assertRaisesRegex(RuntimeError, "has the data of Redis"):
            service.execute("ExecStartPre")

    def test_a_reload_reopens_the_log(self):
        options = "log: {file: /var/log/kvorum/log}\n"
        options += "server: {pid_file: /run/kvorum/pid, unix_socket: /run/kvorum/socket}\n"
        for unit in (PACKAGED_UNIT, RELEASED_UNIT):
            service = self.service(unit, options)
            with self.subTest(unit.name), service.running():
                log = service.box.writable["/var/log/kvorum"] / "log"
                log.unlink()
                service.execute("ExecReload")
                harness.wait_until(log.exists, "the log is reopened")

    def test_the_agent_runs_a_script_and_reloads_its_folder(self):
        def states():
            self.assertIsNone(process.poll())
            with contextlib.suppress(OSError):
                with OPENER.open("http://127.0.0.1:8500/v1/agent/checks") as reply:
                    return {name: each["Status"] for name, each in json.load(reply).items()}

        def define(name):
            check = f'check {{ name = "{name}" args = ["head", "/proc/meminfo"] interval = "1s" }}'
            # The template makes the agent read the interfaces and the routes.
            address = '{{ GetDefaultInterfaces | attr \\"address\\" }}'
            text = f'enable_local_script_checks = true\nbind_addr = "{address}"\n{check}'
            (agent.root / "etc/kvorum/agent.d/check.hcl").write_text(text)

        member = self.service(PACKAGED_UNIT, "consul: {port: 18500}")
        agent = self.service(AGENT_UNIT, "")
        (agent.root / "etc/default").mkdir()
        flags = 'AGENT_FLAGS="--nodes 127.0.0.1:6379"'
        (agent.root / "etc/default/kvorum-agent").write_text(flags)
        define("first")
        run("ip", "route", "replace", "default", "dev", "hub")
        with member.running(), agent.start() as process:
            try:
                harness.wait_until(lambda: states() == {"first": "passing"}, "the script passes")
                with OPENER.open("http://127.0.0.1:8500/v1/agent/self") as reply:
                    self.assertEqual(json.load(reply)["Member"]["Addr"], sandbox.GATEWAY)
                define("second")
                children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
                agent.box.variables["MAINPID"] = children.read_text().strip()
                agent.execute("ExecReload")
                harness.wait_until(lambda: states() == {"second": "passing"}, "it has reloaded")
            finally:
                process.terminate()
        self.assertEqual(process.returncode, 0)

    def test_the_agents_scripts_can_ping_and_its_files_have_folders(self):
        agent = self.service(AGENT_UNIT, "")

        def opens(family, protocol):
            code = f"from socket import *; socket({family}, SOCK_RAW, {protocol})"
            return agent.box.run(*agent.confined("/bin/sh", "-c", f"python3 -IS -c '{code}'"))

        opens("AF_INET", "IPPROTO_ICMP")
        with self.assertRaisesRegex(RuntimeError, "Address family not supported"):
            opens("AF_PACKET", 0)
        for parent in "/var/log", "/run":
            agent.box.run("touch", f"{parent}/consul/a", f"{parent}/kvorum-agent/a")

    def test_a_node_resolves_names_and_runs_checks_without_netlink(self):
        options = "consul: {port: 8500}\nhttp: {port: 9379}\ndns: {port: 8600}\n"
        options += "services: {check_networks: [127.0.0.0/8]}\n"
        check = {"HTTP": "http://localhost:9379/health", "Interval": "1s"}
        body = json.dumps({"Name": "web", "Address": "192.0.2.1", "Check": check}).encode()
        route = "http://127.0.0.1:8500/v1/agent/service/register"
        question = ["dig", "@127.0.0.1", "-p", "8600", "+short", "web.service.consul"]
        with self.service(PACKAGED_UNIT, options).running():
            request = urllib.request.Request(route, body, method="PUT")
            harness.wait_until(lambda: OPENER.open(request), "it registers", ignore=OSError).close()
            harness.wait_until(lambda: run(*question) == "192.0.2.1", "the check passes", pause=0.1)

    def test_the_packaged_options_can_open_the_etcd_port(self):
        harness.require_program("etcdctl")
        with self.service(PACKAGED_UNIT, PACKAGED_OPTIONS).running():
            self.assertEqual(run("ss", "-Htln", "sport = 2379"), "")
        with self.service(PACKAGED_UNIT, PACKAGED_OPTIONS + "etcd: {port: 2379}\n").running():
            self.assertEqual(run("etcdctl", "put", "hello", "world"), "OK")
            self.assertIn(" http://127.0.0.1:2379,", run("etcdctl", "member", "list"))

    def test_every_unit_overrides_the_data_folder_of_the_file(self):
        for unit in (PACKAGED_UNIT, RELEASED_UNIT):
            with self.subTest(unit.name), self.service(unit, "node: {data_dir: /srv/x}").running():
                pass

    def test_two_ports_may_share_a_number_on_a_host_with_two_addresses(self):
        options = "server: {bind: [127.0.0.1, twice]}\nhttp: {port: 6379, bind: [twice]}\n"
        service = self.service(PACKAGED_UNIT, options)
        service.box.variables["RESOLV_MULTI"] = "on"  # as in Debian's /etc/host.conf
        with service.running():
            pass


if __name__ == "__main__":
    harness.require_program("dig")
    sandbox.enter_namespaces()
    unittest.main()
