#!/usr/bin/python3
"""Runs the image's default command and the compose file's services unchanged, in sandboxes."""

import contextlib
import pathlib
import re
import secrets
import shlex
import shutil
import socket
import tempfile
import unittest

from tests.clients import harness
from tests.packaging import sandbox
from tests.packaging.compose_test import compose_services, sees_three_voters
from tests.packaging.image import DOCKERFILE, Image
from tests.packaging.service import WAIT_SECONDS, serving

PASSWORD = "the password"
EXPORTED = {"KVORUM_PASSWORD": PASSWORD, "KVORUM_SECRET": "the secret of the members"}
SERVICE_KEYS = "build command environment restart stop_grace_period read_only cap_drop"
SERVICE_KEYS += " ports volumes"
unused_addresses = sandbox.addresses()


class Containers(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        self.folder = pathlib.Path(folder)
        self.image = Image()
        self.addresses = {}
        self.hosts = self.folder / "hosts"
        self.hosts.write_text("127.0.0.1 localhost\n")
        programs = self.image.copy_programs(self.folder)
        self.files = {sandbox.PROGRAMS: programs, "/etc/hosts": self.hosts}

    def container(self, name, variables, volumes):
        """`volumes` has names by path. The image's other volumes are anonymous."""
        image, variables = self.image, self.image.variables | variables
        self.addresses[name] = next(unused_addresses)
        sandbox.add_network(name, self.addresses[name])
        box = sandbox.Sandbox(
            image.user, [image.group], image.working_folder, variables, self.files, {}, name
        )
        box.hostname = name.encode().hex()  # Docker uses the container's id
        with open(self.hosts, "a") as hosts:
            print(self.addresses[name], name, box.hostname, file=hosts)
        # A volume belongs to root unless the image has a folder of its user at that path.
        postinst = (DOCKERFILE.parent / "debian/postinst").read_text()
        (owned,) = re.findall(r"for folder in (.*); do", postinst)
        for path in {*image.volumes, *volumes}:
            self.assertIn(path, [*owned.split(), *image.folders])
            outside = self.folder / volumes.get(path, secrets.token_hex(32))
            box.writable[path] = box.make_folder(outside, 0o700)
        return box

    def launch(self, box, arguments, port):
        process = box.start(self.image.command(arguments=arguments))
        return serving(process, port, PASSWORD, self.addresses[box.network])

    def compose_container(self, name, service):
        """Returns the arguments of `launch`."""
        sandbox.require_known(name, service, SERVICE_KEYS)
        variables = {
            variable: re.sub(r"\$\{(\w+).*?\}", lambda match: EXPORTED[match[1]], value)
            for variable, value in service["environment"].items()
        }
        volumes = dict(volume.split(":")[::-1] for volume in service["volumes"])
        port = int(service["ports"][0].split(":")[-1])
        return self.container(name, variables, volumes), shlex.split(service["command"]), port

    def test_the_default_command_serves_the_exposed_ports_and_keeps_its_data(self):
        variables = {"KVORUM_SERVER_REQUIREPASS": PASSWORD, "KVORUM_RAFT_SECRET": PASSWORD}
        box = self.container("single", variables, {})
        for start in (1, 2):
            box.run(*self.image.command(), "--data-dir", "/var/lib/kvorum", "--check-config")
            with self.launch(box, [], self.image.ports[0]) as client:
                self.assertEqual(client.call("INCR", "starts"), start)
                client.call("RAFT", "BACKUP", f"backup-{start}")
                for port in self.image.ports:
                    socket.create_connection((self.addresses["single"], port)).close()
        with self.assertRaisesRegex(RuntimeError, "has a node"):
            box.run(*self.image.command(arguments=["--maxmemory", "1gb"]))

    def test_the_default_command_needs_no_variables(self):
        self.check_default_command(self.container("bare", {}, {}))

    def test_the_default_command_prefers_a_named_volume_to_data(self):
        box = self.container("both", {}, {"/var/lib/kvorum": "node", "/data": "files"})
        self.check_default_command(box)
        self.assertEqual(list(box.writable["/data"].iterdir()), [])

    def test_redis_password_applies_to_every_way_of_starting_a_node(self):
        volumes = {"/var/lib/kvorum": "node", "/data": "files"}
        box = self.container("guarded", {"REDIS_PASSWORD": PASSWORD}, volumes)
        with self.launch(box, [], 6379), harness.Client(6379, self.addresses["guarded"]) as other:
            self.assertRaisesRegex(harness.ReplyError, "NOAUTH", other.call, "GET", "k")
        for command in "--print-config", "redis-server --print-config":
            printed = box.run(*self.image.command(arguments=command.split()))
            self.assertIn('\n  requirepass: "***"', printed)

    def test_variables_that_it_would_ignore_stop_the_start(self):
        for number, (variable, value, message) in enumerate(
            (
                ("REDIS_ACLFILE", "/a", "does not apply REDIS_ACLFILE"),
                ("REDIS_ARGS", "--requirepass a", "REDIS_ARGS applies only"),
                ("REDIS_PASSWORD", "", "gives no password"),
            )
        ):
            box = self.container(f"refused{number}", {variable: value}, {})
            with self.assertRaisesRegex(RuntimeError, message):
                box.run(*self.image.command())
            self.assertIn("kvorum", box.run(*self.image.command(arguments=["--version"])))

    def check_default_command(self, box):
        process = box.start(self.image.command())

        def accepts_writes():
            self.assertIsNone(process.poll())
            with contextlib.suppress(RuntimeError):
                return box.run("redis-cli", "set", "k", "v") == "OK"

        harness.wait_until(accepts_writes, "the node accepts writes", WAIT_SECONDS, 0.1)
        with socket.create_connection((self.addresses[box.network], 6379), WAIT_SECONDS) as other:
            other.sendall(b"PING\r\n")
            self.assertEqual(other.recv(7), b"-DENIED")
        process.terminate()
        self.assertEqual(process.wait(WAIT_SECONDS), 0)
        self.assertTrue((box.writable["/var/lib/kvorum"] / "identity").exists())

    def test_the_commands_of_redis_image_share_the_volume_at_data(self):
        box = self.container("redis", {"VALKEY_EXTRA_FLAGS": "--timeout 99"}, {"/data": "data"})
        with harness.running("redis") as redis, redis.client() as client:
            client.pipeline([("SET", "starts", 10), ("SAVE",)])
            shutil.copy(redis.folder / "data/dump.rdb", box.writable["/data"])
        (box.writable["/data"] / "a.conf").write_text("pidfile /var/run/redis_6379.pid\n")
        commands = ["", "redis-server --save 60 1", "valkey-server", "--port 6379", "/data/a.conf"]
        commands.append("sh -c 'exec redis-server --loglevel warning'")
        for start, command in enumerate(commands, 11):
            process = box.start(self.image.command(arguments=shlex.split(command)))

            def is_healthy():
                self.assertIsNone(process.poll(), command)
                with contextlib.suppress(RuntimeError):
                    return box.run("redis-cli", "ping") == box.run("valkey-cli", "ping") == "PONG"

            harness.wait_until(is_healthy, "the health check passes", WAIT_SECONDS, 0.1)
            with harness.Client(6379, self.addresses["redis"]) as client:
                self.assertEqual(client.call("INCR", "starts"), start)
                self.assertEqual(client.call("CONFIG", "GET", "timeout")[1], b"99")
            process.terminate()
            self.assertEqual(process.wait(WAIT_SECONDS), 0)
        self.assertEqual(list(box.writable["/var/lib/kvorum"].iterdir()), [])

    def test_the_compose_services_form_a_cluster_and_keep_their_data(self):
        containers = [self.compose_container(*named) for named in compose_services().items()]
        for start in (1, 2):
            with contextlib.ExitStack() as stack:
                # None of them serves before all have started.
                nodes = [self.launch(*container) for container in containers]
                clients = [stack.enter_context(node) for node in nodes]
                harness.wait_until(
                    lambda: all(map(sees_three_voters, clients)), "three voters", WAIT_SECONDS, 0.05
                )
                self.assertEqual(clients[0].call("INCR", "starts"), start)
                for client in clients:
                    client.call("RAFT", "BACKUP", f"backup-{start}")


if __name__ == "__main__":
    sandbox.enter_namespaces()
    unittest.main()
