#!/usr/bin/python3
"""Real programs use the agents of their machines, through a leader kill and a partition. Members
and agents have their default settings, and so has each program's client for Consul."""

import base64
import json
import os
import pathlib
import random
import socket
import sys

from tests.clients import harness
from tests.consul.machines import network
from tests.consul.machines.datacenter import NODE_TTL_SECONDS, Api, Case, resolve, stays

SLOW_SECONDS = 180


def program(variable):
    return os.environ.get(variable) or harness.skip(f"{variable} is not set")


def environment(machine, **variables):
    """Without the settings and credentials of whoever runs the test."""
    basics = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(machine.folder)}
    return {**basics, "LANG": "C.UTF-8", "CHECKPOINT_DISABLE": "1", **variables}


class ProgramCase(Case):
    arguments = ()

    def partition(self, *machines):
        return self.center.partition(machines, self.members)


class Nomad(ProgramCase):
    SYNC_SECONDS = 30  # how often Nomad compares its services with those of the agent

    def start(self, machine, **role):
        settings = {
            "data_dir": str(machine.folder / "nomad"),
            "advertise": dict.fromkeys(("http", "rpc", "serf"), machine.address),
            "disable_update_check": True,
            "log_level": "debug",
            "plugin": {"raw_exec": {"config": {"enabled": True}}},
            **role,
        }
        machine.write("nomad.json", json.dumps(settings))
        # As root, Nomad would manage the control groups of the real machine.
        machine.run("mount", "-t", "tmpfs", "-o", "ro", "tmpfs", "/sys/fs/cgroup")
        as_user = ["unshare", "--map-user=1000", "--map-group=1000"]
        command = [*as_user, program("KVORUM_NOMAD"), "agent", "-config=nomad.json"]
        machine.start("nomad", *command, env=environment(machine))

    def deploy(self, tag, path="/", seconds=120):
        """Returns how the deployment has ended."""
        check = {"Type": "http", "Path": path, "Interval": 10**9, "Timeout": 5 * 10**9}
        server = {"command": sys.executable, "args": ["-m", "http.server", "${NOMAD_PORT_http}"]}
        group = {
            "Name": "web",
            "Count": 2,
            "Networks": [{"DynamicPorts": [{"Label": "http"}]}],
            "Services": [{"Name": "web", "PortLabel": "http", "Tags": [tag], "Checks": [check]}],
            "Update": {
                "MaxParallel": 2,
                "HealthCheck": "checks",
                "MinHealthyTime": 2 * 10**9,
                "HealthyDeadline": seconds * 10**9,
                "ProgressDeadline": (seconds + 5) * 10**9,
            },
            "Tasks": [{"Name": "web", "Driver": "raw_exec", "Config": server, "Env": {"T": tag}}],
        }
        job = {"ID": "web", "Type": "service", "TaskGroups": [group]}
        index = self.nomad.write("/v1/jobs", {"Job": job})["JobModifyIndex"]

        def ended():
            latest = self.nomad.read("/v1/job/web/deployment")
            is_new = latest and latest["JobSpecModifyIndex"] == index
            return is_new and latest["Status"] in ("successful", "failed") and latest["Status"]

        return harness.wait_until(ended, "the deployment has ended", SLOW_SECONDS, 0.5)

    def test_a_job_is_deployed_by_its_checks(self):
        scheduler, worker = (self.center.add_agent(name) for name in ("scheduler", "worker"))
        api, self.nomad = Api(scheduler), Api(scheduler, port=4646)
        self.start(scheduler, server={"enabled": True, "bootstrap_expect": 1})
        harness.wait_for_value(lambda: api.passing("nomad"), ["scheduler"] * 3, SLOW_SECONDS)
        options = {
            "driver.allowlist": "raw_exec",
            "fingerprint.denylist": "env_aws,env_azure,env_digitalocean,env_gce,vault",
        }
        client = {"enabled": True, "network_interface": "eth0", "cpu_total_compute": 2000}
        self.start(worker, client={**client, "options": options})
        # The client finds its server through the agent.
        harness.wait_for_value(
            lambda: [each["Status"] for each in self.nomad.read("/v1/nodes")], ["ready"]
        )

        def tags():
            entries = Api(self.center.leader()).read("/v1/health/service/web?passing")
            return [(entry["Node"]["Node"], *entry["Service"]["Tags"]) for entry in entries]

        def registrations():
            return [each.log("nomad").count("sync complete") for each in (scheduler, worker)]

        self.assertEqual(self.deploy("first"), "successful")
        harness.wait_for_value(tags, [("worker", "first")] * 2)
        with self.center.leader_killed():
            self.assertEqual(self.deploy("second"), "successful")
            harness.wait_for_value(tags, [("worker", "second")] * 2)
        before = registrations()
        self.assertNotIn(0, before)
        with self.partition(worker):
            harness.wait_for_value(tags, [])
            stays(registrations, before, self.SYNC_SECONDS)
        harness.wait_for_value(tags, [("worker", "second")] * 2)
        stays(registrations, before, self.SYNC_SECONDS + 5)
        self.assertEqual(resolve(scheduler, "second.web.service.consul"), [worker.address])
        self.assertEqual(self.deploy("broken", path="/missing", seconds=15), "failed")
        harness.wait_for_value(tags, [])


class OpenTofu(ProgramCase):
    # An apply holds the lock while there is a file `hold`.
    MODULE = """
        terraform {
          backend "consul" { path = "states/shop" }
        }
        variable "release" {}
        resource "terraform_data" "large" {
          triggers_replace = [var.release, file("payload")]
          provisioner "local-exec" { command = "touch began; while [ -e hold ]; do sleep 1; done" }
        }
        output "release" { value = terraform_data.large.triggers_replace[0] }
        """
    PAYLOAD = base64.b64encode(random.Random(1).randbytes(1_600_000)).decode()

    def tofu(self, machine, *arguments):
        command = [program("KVORUM_TOFU"), *arguments, "-no-color"]
        return machine.run(*command, env=environment(machine), timeout=SLOW_SECONDS)

    def apply(self, release):
        return ["apply", "-auto-approve", "-concise", f"-var=release={release}"]

    def begin_apply(self, machine, release):
        (machine.folder / "began").unlink(missing_ok=True)
        machine.write("hold", "")
        command = [program("KVORUM_TOFU"), *self.apply(release), "-no-color"]
        process = machine.start("tofu", *command, env=environment(machine))
        harness.wait_for_value((machine.folder / "began").exists, True, SLOW_SECONDS)
        return process

    def saved_release(self, machine):
        command = [program("KVORUM_TOFU"), "state", "pull"]
        text = machine.run(*command, env=environment(machine))
        self.assertGreater(len(text), 2 * 2**20)
        self.assertTrue(self.PAYLOAD in text)
        return json.loads(text)["outputs"]["release"]["value"]

    def test_a_large_state_is_saved_under_a_lock(self):
        one, other = (self.center.add_agent(name) for name in ("runner1", "runner2"))
        for machine in (one, other):
            machine.write("main.tf", self.MODULE)
            machine.write("payload", self.PAYLOAD)
            self.tofu(machine, "init")
        self.tofu(one, *self.apply("first"))
        self.assertEqual(self.saved_release(other), "first")

        running = self.begin_apply(one, "second")
        with self.center.leader_killed():
            self.center.wait_alive(other)
            with self.assertRaisesRegex(AssertionError, r"state lock[\s\S]*Who: +\S+@runner1"):
                self.tofu(other, *self.apply("rival"))
            (one.folder / "hold").unlink()
            self.assertEqual(running.wait(SLOW_SECONDS), 0)
            self.assertEqual(self.saved_release(other), "second")

        running = self.begin_apply(one, "lost")
        with self.partition(one):
            self.tofu(other, *self.apply("third"), "-lock-timeout=2m")
        (one.folder / "hold").unlink()
        self.assertNotEqual(running.wait(SLOW_SECONDS), 0)
        self.assertEqual(self.saved_release(one), "third")


class Vault(ProgramCase):
    def start(self, machine):
        settings = {
            "storage": {"consul": {}},
            "listener": {"tcp": {"address": "0.0.0.0:8200", "tls_disable": True}},
            "api_addr": f"http://{machine.address}:8200",
            "disable_mlock": True,
        }
        machine.write("vault.json", json.dumps(settings))
        variables = environment(machine, DBUS_SESSION_BUS_ADDRESS="disabled:")
        command = [program("KVORUM_VAULT"), "server", "-config=vault.json"]
        machine.start("vault", *command, env=variables)
        harness.wait_for_value(
            lambda: Api(machine, port=8200).read("/v1/sys/seal-status")["sealed"], True
        )

    def call(self, machine, method, path, body=None):
        reply = Api(machine, port=8200).request(
            method, f"/v1/{path}", body, headers={"X-Vault-Token": self.token}
        )
        if reply.status not in (200, 204):
            raise ConnectionError(f"{path}: {reply.status} {reply.body}")
        return reply.json["data"] if reply.body else None

    def store(self, machine, name):
        harness.wait_for_value(
            lambda: self.call(machine, "PUT", f"kv/{name}", {"name": name}), None
        )

    def is_active(self, machine):
        return Api(machine, port=8200).get("/v1/sys/health").status == 200

    def wait_for_roles(self, active, standby):
        def roles():
            names = (f"{tag}.vault.service.consul" for tag in ("active", "standby"))
            return [self.is_active(active), *(resolve(active, name) for name in names)]

        addresses = [each.address for each in standby]
        harness.wait_for_value(roles, [True, [active.address], addresses], SLOW_SECONDS)

    def test_the_standby_takes_over(self):
        one, other = (self.center.add_agent(name) for name in ("vault1", "vault2"))
        self.start(one)
        self.start(other)
        shares = {"secret_shares": 1, "secret_threshold": 1}
        secrets = Api(one, port=8200).write("/v1/sys/init", shares)
        self.token, key = secrets["root_token"], {"key": secrets["keys"][0]}
        Api(one, port=8200).write("/v1/sys/unseal", key)
        self.wait_for_roles(one, [])
        Api(other, port=8200).write("/v1/sys/unseal", key)
        self.wait_for_roles(one, [other])
        self.call(one, "POST", "sys/mounts/kv", {"type": "kv"})
        self.store(one, "first")

        with self.center.leader_killed():
            self.store(other, "second")
            stays(lambda: self.is_active(one), True, 2 * NODE_TTL_SECONDS)
            self.wait_for_roles(one, [other])

        with self.partition(one):
            harness.wait_for_value(lambda: self.is_active(other), True, SLOW_SECONDS)
            self.assertFalse(self.is_active(one))
            self.wait_for_roles(other, [])
            self.store(other, "third")
        self.wait_for_roles(other, [one])

        other.crash()
        self.wait_for_roles(one, [])
        for name in ("first", "second", "third"):
            self.assertEqual(self.call(one, "GET", f"kv/{name}"), {"name": name})


class RabbitMq(ProgramCase):
    PROGRAMS = pathlib.Path("/usr/lib/rabbitmq/bin")  # those in PATH would change the user
    CHECK_TTL_SECONDS = 30

    def variables(self, machine):
        folder = machine.folder
        return environment(
            machine,
            RABBITMQ_CONF_ENV_FILE=f"{folder}/none",
            RABBITMQ_CONFIG_FILE=f"{folder}/rabbitmq.conf",
            RABBITMQ_ENABLED_PLUGINS_FILE=f"{folder}/plugins",
            RABBITMQ_MNESIA_BASE=f"{folder}/mnesia",
            RABBITMQ_LOG_BASE=str(folder),
            RABBITMQ_LOGS="-",
        )

    def start(self, machine):
        machine.write(".erlang.cookie", "thecookieofthistest").chmod(0o400)
        machine.write("plugins", "[rabbitmq_peer_discovery_consul].\n")
        machine.write(
            "rabbitmq.conf",
            "cluster_formation.peer_discovery_backend = consul\n"
            "cluster_formation.consul.host = localhost\n",
        )
        machine.start("rabbitmq", self.PROGRAMS / "rabbitmq-server", env=self.variables(machine))
        harness.wait_for_value(
            lambda: "startup complete" in machine.log("rabbitmq"), True, SLOW_SECONDS
        )

    def brokers(self, machine):
        command = [self.PROGRAMS / "rabbitmqctl", "cluster_status", "--formatter=json"]
        status = json.loads(machine.run(*command, env=self.variables(machine)))
        return sorted(status["running_nodes"])

    def test_two_brokers_find_each_other(self):
        harness.require_program(self.PROGRAMS / "rabbitmq-server")
        one, other = (self.center.add_agent(name) for name in ("broker1", "broker2"))
        api = Api(other)
        self.start(one)
        harness.wait_for_value(lambda: api.passing("rabbitmq"), ["broker1"])
        with self.partition(one):
            harness.wait_for_value(lambda: api.passing("rabbitmq"), [])
            stays(lambda: api.passing("rabbitmq"), [], self.CHECK_TTL_SECONDS)
        harness.wait_for_value(lambda: api.passing("rabbitmq"), ["broker1"])
        with self.center.leader_killed():
            self.start(other)
            for machine in (one, other):
                self.assertEqual(self.brokers(machine), ["rabbit@broker1", "rabbit@broker2"])
        harness.wait_for_value(lambda: api.passing("rabbitmq"), ["broker1", "broker2"])
        stays(lambda: api.passing("rabbitmq"), ["broker1", "broker2"], self.CHECK_TTL_SECONDS + 5)


class HaProxy(ProgramCase):
    PORTS = range(20000, 20060)
    SETTINGS = """
        global
          stats socket ipv4@127.0.0.1:9999
          maxconn 100
        defaults
          timeout connect 10s
          timeout client 10s
          timeout server 10s
        resolvers consul
          nameserver agent 127.0.0.1:8600
          accepted_payload_size 8192
          hold valid 5s
        listen web
          bind 127.0.0.1:8080
          balance roundrobin
          server-template web 130 _web._tcp.service.consul resolvers consul init-addr none\
            resolve-opts allow-dup-ip resolve-prefer ipv4
        """
    # Each instance tells its address and port.
    INSTANCES = """if True:
        import contextlib, select, socket, sys
        listeners = [socket.create_server(("", int(port))) for port in sys.argv[1:]]
        while True:
            for listener in select.select(listeners, [], [])[0]:
                with contextlib.suppress(OSError), listener.accept()[0] as link:
                    link.sendall(b"%a" % (link.getsockname(),))
        """

    def ask(self, port, question=b""):
        with self.proxy.entered(), socket.create_connection(("127.0.0.1", port), 30) as link:
            link.sendall(question)
            with link.makefile() as reply:
                return reply.read()

    def servers(self):
        """The addresses and ports to which HAProxy sends connections."""
        lines = self.ask(9999, b"show servers state web\n").strip().splitlines()
        rows = [dict(zip(lines[1].split()[1:], line.split())) for line in lines[2:]]
        running = [row for row in rows if row["srv_op_state"] == "2"]
        return sorted((row["srv_addr"], int(row["srv_port"])) for row in running)

    def test_it_follows_120_instances(self):
        harness.require_program("haproxy")
        self.proxy, one, other = (self.center.add_agent(name) for name in ("proxy", "web1", "web2"))
        for machine in (one, other):
            machine.start("instances", sys.executable, "-c", self.INSTANCES, *self.PORTS)
            for port in self.PORTS:
                check = {"TCP": f"localhost:{port}", "Interval": "5s"}
                Api(machine).register("web", f"web-{port}", Port=port, Check=check)
        instances = [(machine.address, port) for machine in (one, other) for port in self.PORTS]
        self.proxy.write("haproxy.cfg", self.SETTINGS.rstrip(" "))
        command = ["haproxy", "-db", "-f", "haproxy.cfg"]
        self.proxy.start("haproxy", *command, env=environment(self.proxy))
        harness.wait_for_value(self.servers, instances)
        self.assertEqual({self.ask(8080) for _ in instances}, set(map(str, instances)))

        with self.center.leader_killed():
            stays(self.servers, instances, 2 * NODE_TTL_SECONDS)
            Api(other).write(f"/v1/agent/service/deregister/web-{instances.pop()[1]}")
            harness.wait_for_value(self.servers, instances)
        with self.partition(other):
            harness.wait_for_value(self.servers, instances[: len(self.PORTS)])
        harness.wait_for_value(self.servers, instances)
        self.assertEqual({self.ask(8080) for _ in instances}, set(map(str, instances)))


if __name__ == "__main__":
    network.main()
