#!/usr/bin/python3
"""What programs around a Redis rely on: CONFIG SET, the ready line, addresses, syslog, dumps."""

import contextlib
import os
import socket
import subprocess
import unittest

from tests.clients import harness
from tests.clients.same_folder import Server

READY = r"\d+:M \d\d \w{3} \d{4} \d\d:\d\d:\d\d\.\d{3} \* Ready to accept connections tcp\n"


def outcome(server, *command):
    try:
        return server.call(*command)
    except harness.ReplyError as error:
        return str(error)


def launch(server, *wrapper, **streams):
    command = [*wrapper, *server.command()]
    server.process = subprocess.Popen(command, preexec_fn=harness.die_with_parent, **streams)
    harness.wait_until(server.ready, "it answers")


class ConfigSet(unittest.TestCase):
    def test_the_values_of_redis_get_its_answers_and_are_rewritten(self):
        with Server() as server:
            conf = server.folder / "redis.conf"
            conf.touch()
            server.arguments = [str(conf)]
            words = [word.decode() for word in server.start().call("CONFIG", "GET", "*")]
            values = dict(zip(words[::2], words[1::2]))

            def answers():
                valid = {pair: outcome(server, "CONFIG", "SET", *pair) for pair in values.items()}
                numbers = [name for name, value in values.items() if value.isdigit()]
                switches = [name for name, value in values.items() if value in ("yes", "no")]
                for name in numbers + switches:
                    self.assertIn("ERR", outcome(server, "CONFIG", "SET", name, "nonsense"), name)
                return valid

            expected = answers()
            server.end_redis().start()
            self.assertEqual(answers(), expected)
            for name in values:
                self.assertEqual(len(server.call("CONFIG", "GET", name)), 2, name)
            server.call("CONFIG", "SET", "lua-time-limit", 7)
            server.call("CONFIG", "REWRITE")
            self.assertEqual(server.restart().call("CONFIG", "GET", "lua-time-limit")[1], b"7")
            server.stop()
            server.kind = "redis"
            self.assertEqual(server.start().call("CONFIG", "GET", "lua-time-limit")[1], b"7")

    def test_writes_stay_durable_and_the_log_says_so(self):
        with Server(kind="kvorum") as server:
            server.start().call("CONFIG", "SET", "appendonly", "no", "save", "")
            harness.wait_until(lambda: "cannot be turned off" in server.log(), "it warns")
            server.call("SET", "a", "b")
            self.assertEqual(server.restart().call("GET", "a"), b"b")

    def test_secrets_are_shown_nowhere(self):
        with Server("--slowlog-log-slower-than", 0, kind="kvorum") as server:
            server.arguments += ["--audit.file", str(server.folder / "audit")]
            with server.start().client() as monitor:
                monitor.call("MONITOR")
                for name in ("masterauth", "tls-client-key-file-pass", "user"):
                    outcome(server, "CONFIG", "SET", name, "hidden")
                server.call("ECHO", "last")
                shown = ""
                while "last" not in shown:
                    shown += monitor.reply()
            shown += repr([server.call("SLOWLOG", "GET", -1), server.call("CONFIG", "GET", "*")])
            self.assertEqual(server.stop(), 0)
            audit = (server.folder / "audit").read_text()
            self.assertIn("masterauth", audit)
            self.assertNotIn("hidden", shown + audit + server.whole_log())

    def test_the_default_for_channels_applies_to_the_next_load(self):
        with Server(kind="kvorum") as server:
            (server.dir / "users").write_text("user web on nopass +@all\n")
            server.arguments = ["--aclfile", "users"]
            server.start().call("CONFIG", "SET", "acl-pubsub-default", "allchannels")
            server.call("ACL", "LOAD")
            self.assertEqual(server.call("ACL", "DRYRUN", "web", "PUBLISH", "a", "b"), "OK")


class ReadyLine(unittest.TestCase):
    def test_standard_output_has_only_this_line(self):
        with Server(kind="kvorum") as server:
            launch(server, stdout=subprocess.PIPE, stderr=server.output, text=True)
            self.assertRegex(server.process.stdout.readline(), "^" + READY)
            self.assertEqual(server.stop(), 0)
            self.assertEqual(server.process.communicate()[0], "")
            self.assertIn("Ready to accept", server.whole_log())

    def test_a_shared_output_has_it_once(self):
        for options, line in (([], READY), (["--log-format", "json"], 'connections"}')):
            with Server(*options, kind="kvorum") as server:
                server.start()
                harness.wait_until(lambda: "Ready to accept" in server.whole_log(), "it is ready")
                self.assertEqual(server.stop(), 0)
                self.assertRegex(server.whole_log(), line)
                self.assertEqual(server.whole_log().count("Ready to accept"), 1)

    def test_an_unusable_output_does_no_harm(self):
        full, broken = os.pipe(), os.pipe()
        os.close(broken[0])
        os.set_blocking(full[1], False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(full[1], bytes(4096))
        os.set_blocking(full[1], True)
        closing = ["sh", "-c", 'exec "$@" >&-', "sh"]
        for wrapper, output in (([], full[1]), ([], broken[1]), (closing, None)):
            with Server(kind="kvorum") as server:
                launch(server, *wrapper, stdout=output, stderr=server.output)
                server.call("SET", "a", "b")
                if wrapper:
                    self.assertEqual(os.readlink(f"/proc/{server.process.pid}/fd/1"), os.devnull)
                self.assertEqual(server.stop(), 0)
        for end in (*full, broken[1]):
            os.close(end)


class Addresses(unittest.TestCase):
    def test_a_single_node_follows_its_options(self):
        def own_slot():
            return server.call("CLUSTER", "SLOTS")[0][2]

        with Server("--cluster-enabled", "yes", kind="kvorum") as server:
            server.start().stop()
            server.arguments += "--cluster-announce-ip 192.0.2.1 --cluster-announce-port 7".split()
            server.start().call("CONFIG", "SET", "cluster-announce-hostname", "db.example")
            self.assertEqual(own_slot()[:2], [b"192.0.2.1", 7])
            self.assertEqual(own_slot()[3], [b"hostname", b"db.example"])
            self.assertIn(b" 192.0.2.1:7@0,db.example ", server.call("CLUSTER", "NODES"))
            server.call("CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname")
            harness.wait_until(lambda: own_slot()[0] == b"db.example", "it shows the name")
            server.call("CONFIG", "SET", "cluster-preferred-endpoint-type", "unknown-endpoint")
            self.assertIsNone(own_slot()[0])

    def test_other_members_learn_of_a_change(self):
        def sentinel(*words):
            with harness.Client(ports[2]) as client:
                return client.call("SENTINEL", *words)

        def replica_is(name):
            return any(name in each for each in sentinel("REPLICAS", "mymaster"))

        ports = [harness.free_port() for _ in range(3)]
        options = ["--peer-port", ports[0], "--sentinel.port", ports[2]]
        joining = ["--peer-port", ports[1], "--join", f"127.0.0.1:{ports[0]}"]
        with Server(*options, "--replica-announce-ip", "a.example", kind="kvorum") as first:
            with Server(*joining, "--slave-announce-port", 7, kind="kvorum") as second:
                first.start()
                second.start()
                harness.wait_until(lambda: replica_is(b"127.0.0.1:7"), "it has joined")
                second.call("CONFIG", "SET", "replica-announce-ip", "b.example")
                harness.wait_until(lambda: replica_is(b"b.example:7"), "it has moved")
                address = [b"a.example", b"%d" % first.port]
                self.assertEqual(sentinel("GET-PRIMARY-ADDR-BY-NAME", "mymaster"), address)
                self.assertEqual(sentinel("PRIMARY", "mymaster"), sentinel("MASTER", "mymaster"))
                self.assertEqual(sentinel("PRIMARIES"), sentinel("MASTERS"))

    def test_members_with_copied_options_keep_different_addresses(self):
        ports = [harness.free_port() for _ in range(2)]
        copied = "--cluster-enabled yes --cluster-announce-ip 192.0.2.1 --cluster-announce-port 7"
        joining = ["--peer-port", ports[1], "--join", f"127.0.0.1:{ports[0]}"]
        with Server(*copied.split(), "--peer-port", ports[0], kind="kvorum") as first:
            with Server(*copied.split(), *joining, kind="kvorum") as second:
                first.start()
                second.start()

                def addresses():
                    lines = first.call("CLUSTER", "NODES").splitlines()
                    return {line.split()[1].split(b"@")[0] for line in lines}

                harness.wait_until(lambda: len(addresses()) == 2, "both are listed")
                self.assertIn(b"127.0.0.1:%d" % first.port, addresses())

    def test_the_zone_is_shown_once_it_is_set(self):
        with Server(kind="kvorum") as server:
            self.assertNotIn(b"availability_zone", server.start().call("HELLO"))
            server.call("CONFIG", "SET", "availability-zone", "east")
            self.assertEqual(server.call("HELLO")[-2:], [b"availability_zone", b"east"])
            self.assertIn(b"availability_zone:east\r", server.call("INFO", "server"))


class Syslog(unittest.TestCase):
    def test_it_gets_the_lines_too(self):
        private = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*private, "true"], capture_output=True, check=False).returncode != 0:
            harness.skip("the node needs a /dev/log of its own")
        options = "--syslog-enabled yes --syslog-ident cache --syslog-facility local1".split()
        with Server(*options, kind="kvorum") as server:
            (server.folder / "dev").mkdir()
            (server.folder / "dev/null").touch()
            script = 'mount --bind /dev/null "$0/null" && mount --rbind "$0" /dev && exec "$@"'
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log:
                log.bind(str(server.folder / "dev/log"))
                log.settimeout(harness.REPLY_SECONDS)
                wrapper = [*private, "sh", "-c", script, server.folder / "dev"]
                launch(server, *wrapper, stdout=subprocess.DEVNULL, stderr=server.output)
                while b"Ready to accept" not in (line := log.recv(4096)):
                    pass
            self.assertRegex(line, rb"^<141>.* cache\[\d+\]: Ready")


class Modules(unittest.TestCase):
    @staticmethod
    def write_dump(server, fields):
        section = b"\xf7\x81" + bytes.fromhex("b1c76dca97b4d001") + b"\x02\x01" + fields + b"\x00"
        keys = b"\xfe\x00\x00\x01a\x01b\xff"
        (server.dir / "dump.rdb").write_bytes(b"REDIS0011" + 2 * section + keys + bytes(8))

    def test_an_empty_section_is_skipped(self):
        for fields in (b"", b"\x02\x00", b"\x01\x00\x05\x00"):
            with Server(kind="kvorum") as server:
                self.write_dump(server, fields)
                self.assertEqual(server.start().call("GET", "a"), b"b")
                self.assertIn("modules that stored nothing (scdtype00)", server.whole_log())

    def test_a_section_with_data_is_refused(self):
        for fields in (b"\x02\x01", b"\x02\x00\x05\x01\x00"):
            with Server(kind="kvorum") as server:
                self.write_dump(server, fields)
                server.launch()
                self.assertEqual(server.process.wait(harness.START_SECONDS), 1)
                self.assertIn("data of the module scdtype00", server.whole_log())


if __name__ == "__main__":
    unittest.main()
