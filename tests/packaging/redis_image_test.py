#!/usr/bin/python3
"""Runs the Dockerfile's target `redis` in sandboxes, as compose files run the images of Redis and
Bitnami. Every sandbox has a read-only root, and the test connects from another address."""

import contextlib
import os
import pathlib
import shlex
import shutil
import tempfile
import unittest

from tests.clients import harness
from tests.packaging import sandbox
from tests.packaging.image import Image
from tests.packaging.service import WAIT_SECONDS, run, serving

IMAGE = Image("redis")
PASSWORD = """ a "long" pass'word $HOME \\ * """
BITNAMI = "/bitnami/redis/data"
# Those of Docker's default capabilities that concern files and users.
CAPABILITIES = ("chown", "dac_override", "fowner", "setgid", "setuid", "setpcap")
NETWORK, ADDRESS = "redis", next(sandbox.addresses())
shared = pathlib.Path()  # has the image's programs, and the files of a Redis


def setUpModule():
    global shared
    folder = tempfile.TemporaryDirectory(prefix="kvorum-test-")
    shared = pathlib.Path(unittest.enterModuleContext(folder))
    sandbox.add_network(NETWORK, ADDRESS)
    IMAGE.copy_programs(shared)
    with harness.running("redis") as redis, redis.client() as client:
        client.pipeline([("SET", "from", "dump"), ("SAVE",)])
        shutil.copy(redis.folder / "data/dump.rdb", shared)
    (shared / "appendonlydir").mkdir()
    (shared / "appendonlydir/appendonly.aof.manifest").write_text("file 1.aof seq 1 type i\n")
    (shared / "appendonlydir/1.aof").write_bytes(b"*3\r\n$3\r\nSET\r\n$4\r\nfrom\r\n$3\r\naof\r\n")


class Containers(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        self.folder = pathlib.Path(folder)
        self.log = self.folder / "log"

    def volume(self, owner, *files, mode=0o755):
        """A folder with copies of Redis' `files`, which only their owner can read."""
        volume = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        for name in files:
            run("cp", "-r", shared / name, volume)
        for path in (*volume.rglob("*"), volume):
            os.chown(path, owner, owner)
            path.chmod(0o700 if path.is_dir() else 0o600)
        volume.chmod(mode)
        return volume

    def file(self, text, mode=0o644):
        path = pathlib.Path(tempfile.mkdtemp(dir=self.folder)) / "file"
        path.write_text(text)
        path.chmod(mode)
        return path

    def container(self, volumes=None, files=None, user=IMAGE.user, **variables):
        writable = {path: self.volume(999, mode=IMAGE.folders[path]) for path in IMAGE.volumes}
        return sandbox.Sandbox(
            user,
            [user],
            IMAGE.working_folder,
            IMAGE.variables | variables,
            {sandbox.PROGRAMS: shared / "programs", **(files or {})},
            writable | (volumes or {}),
            NETWORK,
            capabilities=CAPABILITIES,
        )

    def start(self, box, command):
        with open(self.log, "w") as log:
            return box.start(IMAGE.command(arguments=shlex.split(command)), stdout=log, stderr=log)

    @contextlib.contextmanager
    def running(self, box, command="", user=999, port=6379, password=None):
        """Yields a client. The server must be process 1, and run as `user`."""
        process = self.start(box, command)
        try:
            with serving(process, port, password, ADDRESS) as client:
                children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
                self.server = pathlib.Path("/proc", children.read_text().strip())
                status = (self.server / "status").read_text()
                self.assertIn("Name:\tkvorum\n", status)
                self.assertIn("Uid:" + f"\t{user}" * 4, status)
                self.assertRegex(status, r"CapPrm:\t0+\n" if user else "CapPrm")
                yield client
        except Exception as error:
            error.add_note(self.log.read_text())
            raise

    def output(self, box, command, status):
        process = self.start(box, command)
        try:
            self.assertEqual(process.wait(WAIT_SECONDS), status, self.log.read_text())
        finally:
            process.kill()
        return self.log.read_text()

    def refusal(self, box, command=""):
        return self.output(box, f"{command} --check-config", 1)

    def test_the_targets_own_build_step_adds_the_users_folders_and_links(self):
        paths = ("/etc", "/var", "/opt", "/data", "/bitnami", sandbox.PROGRAMS)
        root = {path: self.volume(0) for path in paths}
        # What the earlier steps leave, among them the installation of redis-tools.
        users = {"root": 0, "kvorum": 999, "redis": 100}
        for file, line in ("passwd", "{0}:x:{1}:{1}::/none:/bin/sh\n"), ("group", "{0}:x:{1}:\n"):
            (root["/etc"] / file).write_text("".join(line.format(*each) for each in users.items()))
        (root["/etc"] / "redis").mkdir(0o770)
        shutil.copy(harness.ROOT / IMAGE.script, root[sandbox.PROGRAMS])
        box = self.container(root, user=0, PATH=f"{sandbox.PROGRAMS}:/usr/bin:/usr/sbin")
        box.run("sh", "-c", IMAGE.last_run)
        for user in "redis", "valkey":
            self.assertEqual(box.run("id", "-u", user), "999")
            box.run("test", "-x", f"/opt/bitnami/scripts/{user}/run.sh")
        box.user, box.groups = 1234, [1234]
        box.run(*IMAGE.entrypoint, "touch", "/data/a", f"{BITNAMI}/a")
        box.run("ls", "/etc/redis")

    def test_the_default_target_can_read_a_file_in_the_folder_of_redis_tools(self):
        etc = self.volume(0)
        (etc / "redis").mkdir(0o770)
        (etc / "redis/redis.conf").write_text("port 7000")
        box = self.container({"/etc": etc}, user=0)
        box.run("sh", "-c", Image().last_run)
        box.user, box.groups = 999, [999]
        self.assertEqual(box.run("cat", "/etc/redis/redis.conf"), "port 7000")

    def test_it_serves_other_containers_without_a_command_or_a_volume(self):
        box = self.container()
        with self.running(box):
            self.assertEqual(box.run("redis-cli", "ping"), "PONG")
        self.assertTrue((box.writable["/data"] / "data/identity").exists())

    def test_all_forms_of_a_command_share_a_volume_that_belonged_to_root(self):
        volume = self.volume(0, "dump.rdb", mode=0o700)
        (volume / "notes.txt").touch()
        (volume / "link.rdb").symlink_to("notes.txt")
        box = self.container({"/data": volume}, {"/etc/a.conf": self.file("timeout 99\n")})
        commands = [
            "redis-server --timeout 99",
            "--appendonly yes --timeout 99",
            "/etc/a.conf",
            "sh -c 'exec docker-entrypoint.sh valkey-server /etc/a.conf'",
            "sh -c 'exec redis-server --timeout 99'",
            "bash -c 'exec redis-server - <<<\"timeout 99\"'",
            "/opt/bitnami/scripts/redis/run.sh --timeout 99",
        ]
        for start, command in enumerate(commands, 1):
            with self.running(box, command) as client:
                self.assertEqual(client.call("INCR", "starts"), start)
                self.assertEqual(client.call("GET", "from"), b"dump")
                self.assertEqual(client.call("CONFIG", "GET", "timeout")[1], b"99")
        self.assertEqual((volume / "notes.txt").stat().st_uid, 0)

    def test_other_programs_run_unchanged(self):
        box = self.container(REDIS_TLS_ENABLED="yes")
        self.assertEqual(self.output(box, "id -u", 0), "0\n")
        self.assertIn("kvorum", self.output(box, "redis-server --version", 0))

    def test_any_user_can_use_a_new_volume_and_root_can_take_it_over(self):
        box = self.container(user=1000)
        with self.running(box, user=1000) as client:
            client.call("SET", "by", 1000)
        box.user = 1234
        self.assertIn("user 1234 cannot write to /data", self.output(box, "", 1))
        box.user = 0
        with self.running(box) as client:
            self.assertEqual(client.call("GET", "by"), b"1000")

    def test_root_stays_root_and_says_so_if_the_user_could_not_run_the_node(self):
        for capabilities in (), ("setuid", "setgid"):
            box = self.container({"/data": self.volume(0)})
            box.capabilities = capabilities
            with self.running(box, user=0):
                self.assertIn("runs as root", self.log.read_text())

    def test_a_script_keeps_roots_rights_for_a_private_file(self):
        box = self.container(files={"/etc/a.conf": self.file("timeout 99\n", 0o600)})
        with self.running(box, "sh -c 'exec redis-server /etc/a.conf'", user=0):
            self.assertIn("runs as root", self.log.read_text())

    def test_only_the_node_gets_copies_of_private_files_on_a_read_only_mount(self):
        etc = self.volume(0, mode=0o700)
        (etc / "ca").mkdir()
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a".split()
        run(*request, "-keyout", etc / "key", "-out", etc / "ca/cert")
        tls = "tls-port 6380\ntls-cert-file /conf/ca/cert\ntls-ca-cert-dir /conf/ca\n"
        (etc / "a.conf").write_text(f"{tls}include '/conf/b*.conf'\r\ndatabases 3")
        (etc / "b.conf").write_text("aclfile ../conf/users\ndatabases 2\ntimeout 98")
        (etc / "c.conf").write_text("timeout 99")
        (etc / "users").write_text("user default on >own ~* &* +@all\n")
        box = self.container(files={"/conf": etc})
        command = "/conf/a.conf --tls-key-file /conf/key --include /conf/c.conf"
        with self.running(box, command, password="own") as client:
            self.assertEqual(client.call("CONFIG", "GET", "timeout")[1], b"99")
            self.assertEqual(client.call("CONFIG", "GET", "databases")[1], b"3")
            client.call("CONFIG", "SET", "timeout", 97)
            self.assertRaises(harness.ReplyError, client.call, "CONFIG", "REWRITE")
            self.assertRaises(harness.ReplyError, client.call, "ACL", "SAVE")
            copies = [each for each in (self.server / "root/dev/shm").rglob("*") if each.is_file()]
            modes = {(each.stat().st_uid, each.stat().st_mode & 0o777) for each in copies}
            self.assertEqual(modes, {(999, 0o400)})

    def test_the_node_cannot_choose_the_files_that_are_copied(self):
        secret = {"/run/secret": self.file("user default on nopass\n", 0o600)}
        volume = self.volume(999)
        (volume / "a.conf").write_text("aclfile /run/secret\n")
        (volume / "link").symlink_to("/run/secret")
        os.lchown(volume / "link", 999, 999)
        box = self.container({"/data": volume}, secret)
        for command in "/data/a.conf", "--include /data/a.conf", "--aclfile /data/link":
            self.assertIn("It gets no copy", self.output(box, command, 1))

    def test_valkey_cli_reads_valkeys_variables(self):
        box = self.container()
        with self.running(box, "--port 7000 --bind 127.0.0.2 " + ADDRESS, port=7000) as client:
            client.call("ACL", "SETUSER", "a", "on", f">{PASSWORD}", "+acl")
            given = {"AUTH": PASSWORD, "USER": "a", "HOST": "127.0.0.2", "PORT": "7000"}
            box.variables |= {f"VALKEYCLI_{name}": value for name, value in given.items()}
            box.variables["REDISCLI_AUTH"] = "another"
            self.assertEqual(box.run("valkey-cli", "acl", "whoami"), "a")
            box.variables["VALKEYCLI_PORT"] = "1"
            self.assertEqual(box.run("valkey-cli", "-p", "7000", "acl", "whoami"), "a")

    def test_it_takes_over_the_dir_of_the_options(self):
        files = {"/etc/a.conf": self.file("include /etc/b*.conf\n")}
        files["/etc/b.conf"] = self.file('DIR "/srv/redis"\r\n')
        box = self.container({"/srv/redis": self.volume(0, "dump.rdb")}, files)
        with self.running(box, "/etc/a.conf") as client:
            self.assertEqual(client.call("GET", "from"), b"dump")

    def test_the_variables_set_the_password_and_the_port(self):
        secret = {"/run/secret": self.file(PASSWORD + "\n", 0o400)}
        for variables in (
            {"REDIS_PASSWORD": PASSWORD, "REDIS_PORT_NUMBER": "7000", "REDIS_PORT": "tcp://a:1"},
            {"VALKEY_PASSWORD_FILE": "/run/secret", "VALKEY_PORT_NUMBER": "7000"},
        ):
            box = self.container(files=secret, ALLOW_EMPTY_PASSWORD="yes", **variables)
            with self.running(box, port=7000, password=PASSWORD):
                ping = ["redis-cli", "--no-auth-warning", "-p", "7000"]
                self.assertIn("NOAUTH", box.run(*ping, "get", "k"))
                self.assertEqual(box.run(*ping, "-a", PASSWORD, "ping"), "PONG")
                self.assertNotIn("long", (self.server / "cmdline").read_text())
                self.assertNotIn("pass'word", self.log.read_text())

    def test_the_command_and_its_file_override_the_variables(self):
        files = {"/etc/a.conf": self.file("requirepass own\nport 7001")}
        box = self.container(files=files, REDIS_PASSWORD="other", REDIS_PORT_NUMBER="7000")
        for command in "/etc/a.conf", "redis-server '--port 7001' --requirepass own":
            with self.running(box, command, port=7001, password="own"):
                self.assertNotIn("REDIS_PASSWORD", self.log.read_text())
        printed = self.output(box, "--requirepass '' --print-config", 0)
        self.assertIn("overrides REDIS_PASSWORD", printed)
        self.assertIn('requirepass: ""', printed)

    def test_a_missing_password_stops_the_start_if_the_container_asks_for_one(self):
        for message, variables in (
            ("ALLOW_EMPTY_PASSWORD=yes", {"ALLOW_EMPTY_PASSWORD": "no"}),
            ("ALLOW_EMPTY_PASSWORD=yes", {"volumes": {BITNAMI: self.volume(1001)}}),
            ("REDIS_PASSWORD_FILE gives no password", {"REDIS_PASSWORD_FILE": "/dev/null"}),
            ("REDIS_PASSWORD gives no password", {"REDIS_PASSWORD": ""}),
            ("cannot read the file", {"REDIS_PASSWORD_FILE": "/no", "ALLOW_EMPTY_PASSWORD": "yes"}),
            ("differ", {"REDIS_PASSWORD": "one", "VALKEY_PASSWORD": "two"}),
        ):
            self.assertIn(message, self.refusal(self.container(**variables)))
        box = self.container(ALLOW_EMPTY_PASSWORD="no", REDIS_EXTRA_FLAGS="--requirepass own")
        self.output(box, "--check-config", 0)

    def test_it_names_every_protection_that_it_would_ignore(self):
        asked = {
            "TLS_ENABLED": "True",
            "ACLFILE": "/etc/users.acl",
            "DISABLE_COMMANDS": "FLUSHDB,FLUSHALL",
            "ALLOW_REMOTE_CONNECTIONS": "no",
            "REPLICATION_MODE": "slave",
            "OVERRIDES_FILE": "/etc/more.conf",
            "NODES": "a b c",
            "SENTINEL_QUORUM": "2",
        }
        for prefix in "REDIS_", "VALKEY_":
            box = self.container(**{prefix + name: value for name, value in asked.items()})
            refusal = self.output(box, "sh -c redis-server", 1)
            for name in asked:
                self.assertIn(f"does not apply {prefix}{name}.", refusal)
            self.assertIn('--rename-command FLUSHDB "" --rename-command FLUSHALL ""', refusal)
        box = self.container(files={"/on": self.file("yes\n")}, REDIS_TLS_ENABLED_FILE="/on")
        self.assertIn("REDIS_TLS_ENABLED_FILE", self.refusal(box))

    def test_the_advised_flags_disable_commands(self):
        box = self.container(REDIS_DISABLE_COMMANDS="FLUSHDB,FLUSHALL")
        flags = self.refusal(box).partition("and add ")[2].partition(" to the command")[0]
        with self.running(self.container(), flags) as client:
            with self.assertRaisesRegex(harness.ReplyError, "unknown command"):
                client.call("FLUSHALL")

    def test_variables_that_ask_for_no_protection_are_accepted(self):
        box = self.container(
            REDIS_TLS_ENABLED="no",
            REDIS_DISABLE_COMMANDS="",
            REDIS_REPLICATION_MODE="master",
            REDIS_ALLOW_REMOTE_CONNECTIONS="yes",
            REDIS_IO_THREADS="4",
            REDIS_PASSWORD="",
            ALLOW_EMPTY_PASSWORD="yes",
        )
        self.assertIn("ok", self.output(box, "--check-config", 0))

    def test_a_file_that_bitnami_reads_must_be_in_the_command(self):
        path = "/opt/bitnami/redis/mounted-etc/overrides.conf"
        box = self.container(files={path: self.file("requirepass own\n")})
        self.assertIn(f"--include {path}", self.refusal(box))
        self.output(box, f"--include {path} --check-config", 0)

    def test_it_continues_on_bitnamis_volume_as_bitnamis_user(self):
        volume = self.volume(1001, "dump.rdb", "appendonlydir")
        for start, user in enumerate((0, 1001), 1):
            box = self.container({BITNAMI: volume}, user=user, ALLOW_EMPTY_PASSWORD="yes")
            with self.running(box, user=1001) as client:
                self.assertEqual(client.call("GET", "from"), b"aof")
                self.assertEqual(client.call("INCR", "starts"), start)
                self.assertFalse((volume / "appendonlydir").exists())
            self.assertTrue((volume / "appendonlydir/appendonly.aof.manifest").exists())
            self.assertEqual(list(box.writable["/data"].iterdir()), [])

    def test_it_uses_a_new_volume_above_bitnamis_folder(self):
        volume = self.volume(0)
        box = self.container({"/bitnami": volume}, REDIS_PASSWORD="a")
        with self.running(box, user=1001, password="a"):
            self.assertTrue((volume / "redis/data/data/identity").exists())

    def test_a_variable_can_name_bitnamis_folder(self):
        box = self.container({"/srv": self.volume(0)}, REDIS_PASSWORD="a", REDIS_DATA_DIR="/srv")
        self.assertIn('"/srv/data"', self.output(box, "--print-config", 0))
        box = self.container(REDIS_DATA_DIR="./on/the/host")
        self.assertIn("REDIS_DATA_DIR has no effect", self.output(box, "--check-config", 0))
        box = self.container(files={"/srv/file": self.file("")}, REDIS_DATA_DIR="/srv")
        self.assertIn("/srv is not on a volume", self.output(box, "--check-config", 0))

    def test_an_interrupted_load_of_bitnamis_file_is_repeated(self):
        volume = self.volume(1001, "appendonlydir")
        box = self.container({BITNAMI: volume}, ALLOW_EMPTY_PASSWORD="yes")
        with self.running(box, user=1001) as client:
            client.call("DEL", "from")
        (volume / "data/loading").touch()
        shutil.rmtree(volume / "appendonlydir")
        (volume / "appendonlydir.before-kvorum").rename(volume / "appendonlydir")
        with self.running(box, user=1001) as client:
            self.assertEqual(client.call("GET", "from"), b"aof")

    def test_it_does_not_guess_between_a_dump_and_an_append_only_file(self):
        volume = self.volume(999, "dump.rdb", "appendonlydir")
        box = self.container({"/data": volume}, ALLOW_EMPTY_PASSWORD="yes")
        self.assertIn("Choose the current one", self.refusal(box))
        self.output(box, "--appendonly no --check-config", 0)

    def test_no_data_are_ignored_silently(self):
        both = {"/data": self.volume(999, "dump.rdb"), BITNAMI: self.volume(1001, "dump.rdb")}
        box = self.container(both, REDIS_PASSWORD="a")
        self.assertIn("Choose one with --dir", self.refusal(box))
        output = self.output(box, "--dir /data --check-config", 0)
        self.assertIn(f"not the data in {BITNAMI}", output)
        box = self.container(files={"/var/lib/kvorum/identity": self.file("")})
        self.assertIn("/var/lib/kvorum has a node", self.refusal(box))
        for file, appendonly, status in ("dump.rdb", "yes", 1), ("appendonlydir", "no", 0):
            box = self.container({"/data": self.volume(999, file)})
            output = self.output(box, f"--appendonly {appendonly} --check-config", status)
            self.assertIn("is not loaded", output)


if __name__ == "__main__":
    sandbox.enter_namespaces()
    unittest.main()
