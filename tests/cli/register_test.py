#!/usr/bin/env python3
"""`kvorum register` with real nodes and real child processes."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

from tests.clients import harness
from tests.clients.certificates import Authority
from tests.cluster.nodes import Cluster

WAIT_SECONDS = 60
KEY = "services/web/a"
ADDRESS = b"10.0.0.1:80"
INSTANCE = ["web/a", ADDRESS.decode()]
LOCK = ["--lock", "leader"]
# With this TTL, a key that disappears during a test has been deleted.
PATIENT = ["--ttl", "1h", "--timeout", "30s"]
# Writes its own id and a grandchild's. Only SIGKILL ends them.
STUBBORN = "trap '' TERM; sleep 600 & echo $$ $! > pids; wait"


def alive(pid):
    try:
        stat = pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False
    return stat.rpartition(")")[2].split()[0] not in "ZX"


@contextlib.contextmanager
def relay(server, answer):
    """A port for one connection to `server`. `answer(request)` may replace each reply."""

    def serve():
        with contextlib.suppress(OSError), listener.accept()[0] as near, server.client() as far:
            while request := near.recv(65536):
                far.send_raw(request)
                reply = far.socket.recv(65536)
                near.sendall(answer(request) or reply)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]


class Register(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ca = Authority(cls.enterClassContext(tempfile.TemporaryDirectory()), "ca")
        cls.pair = cls.ca.issue("node")
        cls.tls_port = harness.free_port()
        flags = ["--tls-port", str(cls.tls_port), *cls.ca.server_flags(cls.pair)]
        cls.server = cls.enterClassContext(harness.running("kvorum", *flags))

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.call = self.enterContext(harness.Client(self.server.port, timeout=WAIT_SECONDS)).call
        self.call("FLUSHALL")
        self.addCleanup(lambda: print(self.id(), self.text("log"), sep="\n", flush=True))

    def start(self, *arguments, script=None, ports=None, host="127.0.0.1", password=""):
        nodes = ",".join(f"{host}:{port}" for port in ports or [self.server.port])
        command = [os.path.abspath(harness.binary()), "register", "--nodes", nodes, *arguments]
        with open(self.folder / "log", "ab") as log:
            process = subprocess.Popen(
                command + (["--", "sh", "-c", script] if script else []),
                cwd=self.folder,
                env={**os.environ, "KVORUM_PASSWORD": password},
                stdin=subprocess.DEVNULL,
                stderr=log,
                preexec_fn=harness.die_with_parent,
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def text(self, name):
        file = self.folder / name
        return file.read_text() if file.exists() else ""

    def wait_words(self, name):
        return harness.wait_until(lambda: self.text(name).split(), f"{name} is written", pause=0.01)

    def wait_value(self, value):
        harness.wait_until(
            lambda: self.call("GET", KEY) == value, f"the key is {value}", pause=0.01
        )

    def wait_dead(self, pids):
        harness.wait_until(
            lambda: not any(map(alive, pids)), "the command and its child are dead", pause=0.01
        )

    def expect_exit(self, process, status, message=""):
        self.assertEqual(process.wait(WAIT_SECONDS), status)
        self.assertIn(message, self.text("log"))

    def wait_renewal(self, key):
        """Waits until the key's deadline has moved without a new event id."""
        first_deadlines = {}

        def renewed():
            before = self.call("FETCH", key)[1]
            deadline = self.call("PEXPIRETIME", key)
            after = self.call("FETCH", key)[1]
            if not before or not after or before[0][2] != after[0][2]:
                return False
            return deadline > first_deadlines.setdefault(after[0][2], deadline) + 200

        harness.wait_until(renewed, f"{key} is renewed", pause=0.01)

    def test_the_registration_follows_the_check(self):
        check = ["--check", "echo run >> runs; test -e healthy", "--check-interval", "20ms"]
        process = self.start(*INSTANCE, *PATIENT, *check)
        harness.wait_until(
            lambda: self.text("runs").count("run") >= 3, "several checks have failed", pause=0.01
        )
        self.assertIsNone(self.call("GET", KEY))
        healthy = self.folder / "healthy"
        healthy.touch()
        self.wait_value(ADDRESS)
        healthy.unlink()
        self.wait_value(None)
        healthy.touch()
        self.wait_value(ADDRESS)
        process.terminate()
        self.expect_exit(process, 0)
        self.assertIsNone(self.call("GET", KEY))

    def test_a_hanging_check_delays_neither_renewals_nor_signals(self):
        check = ["--check", f"test -e ran || exec touch ran; {STUBBORN}", "--check-timeout", "1h"]
        process = self.start(*INSTANCE, *check, "--check-interval", "10ms", "--ttl", "3s")
        pids = self.wait_words("pids")
        self.wait_renewal(KEY)
        self.call("DEL", KEY)
        self.wait_value(ADDRESS)
        process.terminate()
        self.expect_exit(process, 0)
        self.wait_dead(pids)

    def test_a_slow_check_fails(self):
        self.start(*INSTANCE, *PATIENT, "--check", "sleep 600", "--check-timeout", "20ms")
        harness.wait_until(
            lambda: "longer than --check-timeout" in self.text("log"),
            "the check times out",
            pause=0.01,
        )
        self.assertIsNone(self.call("GET", KEY))

    def test_signals_are_passed_on_and_deregistration_comes_first(self):
        script = f"""trap 'echo yes > signalled' USR1
            trap 'redis-cli -p {self.server.port} exists {KEY} > exists; exit 7' INT
            sleep 600 & echo yes > ready; while :; do wait; done"""
        process = self.start(*INSTANCE, *PATIENT, script=script)
        self.wait_words("ready")
        self.wait_value(ADDRESS)
        process.send_signal(signal.SIGUSR1)
        self.wait_words("signalled")
        process.send_signal(signal.SIGINT)
        self.expect_exit(process, 7)
        self.assertEqual(self.text("exists"), "0\n")

    def test_a_second_signal_ends_the_drain_and_the_grace_is_limited(self):
        process = self.start(*INSTANCE, *PATIENT, "--drain=1h", "--grace=1ms", script=STUBBORN)
        pids = self.wait_words("pids")
        self.wait_value(ADDRESS)
        process.terminate()
        self.wait_value(None)
        self.assertRaises(subprocess.TimeoutExpired, process.wait, 0.1)
        process.terminate()
        self.expect_exit(process, 128 + signal.SIGKILL)
        self.wait_dead(pids)

    def test_a_command_that_dies_is_deregistered(self):
        process = self.start(*INSTANCE, *PATIENT, script=STUBBORN)
        pids = self.wait_words("pids")
        self.wait_value(ADDRESS)
        os.kill(int(pids[0]), signal.SIGKILL)
        self.expect_exit(process, 128 + signal.SIGKILL)
        self.assertIsNone(self.call("GET", KEY))
        self.wait_dead(pids)

    def test_an_existing_permanent_key_gets_the_ttl(self):
        self.call("SET", KEY, ADDRESS)
        self.start(*INSTANCE, *PATIENT)
        harness.wait_until(lambda: self.call("PTTL", KEY) > 0, "the key has a TTL", pause=0.01)

    def test_the_registration_of_a_successor_is_kept(self):
        process = self.start("a", ADDRESS, "--prefix", "services/web/", *PATIENT)
        harness.wait_until(lambda: "registered" in self.text("log"), "it is registered", pause=0.01)
        self.assertEqual(self.call("GETSET", KEY, "successor"), ADDRESS)
        process.terminate()
        self.expect_exit(process, 0)
        self.assertEqual(self.call("GET", KEY), b"successor")

    def start_registered(self, *arguments, **options):
        before = self.text("log").count(": registered")
        process = self.start(*arguments, **options)
        harness.wait_until(
            lambda: self.text("log").count(": registered") > before, "it is registered", pause=0.01
        )
        return process

    def stop(self, process):
        process.terminate()
        self.expect_exit(process, 0)

    def least_user(self):
        self.call("ACL", "SETUSER", "least", *f"on nopass ~{KEY} +set +renew +delifeq".split())
        return ["--user", "least"]

    def expect_only_the_last_to_remove(self, first, last):
        change = self.call("FETCH", KEY)[1][0][2]
        self.stop(first)
        self.assertEqual([key[2] for key in self.call("FETCH", KEY)[1]], [change])
        self.stop(last)
        self.assertIsNone(self.call("GET", KEY))

    def test_of_two_processes_with_one_value_the_last_removes_the_key(self):
        for user in ([], self.least_user()):
            for order in (1, -1):
                both = [self.start_registered(*INSTANCE, *PATIENT, *user) for _ in range(2)]
                self.expect_only_the_last_to_remove(*both[::order])

    def test_a_successor_elsewhere_with_the_same_value_is_kept(self):
        old = self.start_registered(*INSTANCE, *PATIENT)
        # With other --nodes, they do not find each other on this machine.
        new = self.start_registered(*INSTANCE, *PATIENT, host="localhost")
        self.expect_only_the_last_to_remove(old, new)

    def test_a_killed_predecessor_does_not_prevent_the_removal(self):
        old = self.start_registered(*INSTANCE, *PATIENT)
        old.kill()
        old.wait()
        self.stop(self.start_registered(*INSTANCE, *PATIENT))
        self.assertIsNone(self.call("GET", KEY))

    def test_a_key_that_a_predecessor_removes_returns_before_the_next_renewal(self):
        self.call("SET", KEY, ADDRESS)
        self.start_registered(*INSTANCE, *PATIENT, *self.least_user())
        self.call("DEL", KEY)
        self.wait_value(ADDRESS)

    def test_a_replaced_process_waits_until_the_key_is_free(self):
        self.start_registered(*INSTANCE, "--ttl", "3s", *self.least_user())
        new = self.start("web/a", "10.0.0.2:80", *PATIENT)
        harness.wait_until(
            lambda: "waiting until the key is free" in self.text("log"),
            "the old one waits",
            pause=0.01,
        )
        self.assertEqual(self.call("GET", KEY), b"10.0.0.2:80")
        self.stop(new)
        self.wait_value(ADDRESS)

    def test_with_overwrite_it_repairs_its_key(self):
        process = self.start_registered(*INSTANCE, "--ttl", "3s", "--overwrite", *self.least_user())
        for _ in range(2):
            self.call("SET", KEY, "typo")
            self.wait_value(ADDRESS)
        self.stop(process)
        self.assertEqual(self.text("log").count("overwrote another value"), 2)
        self.assertIsNone(self.call("GET", KEY))

    def test_after_an_outage_it_does_not_wait_for_the_next_renewal(self):
        self.call("SET", KEY, ADDRESS)  # as a successor, it renews soon despite its long TTL
        self.start_registered(*INSTANCE, "--ttl", "1h", "--timeout", "500ms")
        self.server.pause()
        self.addCleanup(self.server.resume)
        harness.wait_until(
            lambda: self.text("log").endswith("no reply in time\n"), "a renewal fails", pause=0.01
        )
        self.server.resume()
        harness.wait_until(
            lambda: self.text("log").endswith(": registered\n"), "it is renewed", pause=0.01
        )

    def test_flags_build_the_json_value(self):
        flags = "--tag a --tag [b,c] --meta v=1=\" --priority 0 --weight 7 --probe-http /up"
        flags += " --probe-tcp --probe-interval 2s --probe-failures 3"
        settings = {"interval_ms": 2000, "failures": 3}
        details = {"tags": ["a", "[b,c]"], "meta": {"v": '1="'}, "priority": 0, "weight": 7}
        details["checks"] = [{"http": "/up", **settings}, {"tcp": True, **settings}]
        port = self.server.port
        for value, members in {
            f"127.0.0.1:{port}": {"host": "127.0.0.1", "port": port},
            f"https://localhost:{port}/v1": {"host": f"https://localhost:{port}/v1", "port": port},
            '{"Addr":"localhost:%d","own":1}' % port: {"Addr": f"localhost:{port}", "own": 1},
        }.items():
            process = self.start_registered(*flags.split(), "web/a", value, *PATIENT)
            self.assertEqual(json.loads(self.call("GET", KEY)), {**members, **details})
            self.stop(process)

    def test_mistakes_in_details_are_explained(self):
        for arguments, message in {
            "h:1 --meta v": "<name>=<text>",
            "h:1 --weight 65536": "0 to 65535",
            "h:1 --probe-http health": "such as /health",
            "h:1 --probe-passes 2": "need --probe-http",
            "h:1 --probe-tcp --probe-failures 0": "from 1 to",
            "h:1 --tag \udcff": "UTF-8",
            "h:1 --tag " + "x" * 17000: "exceed",
            "h.example --probe-tcp": "with a port",
            "up --tag a": "single word",
            '{"host":"h:1","Tags":[]} --tag a': "remove one",
        }.items():
            self.expect_exit(self.start("web/a", *arguments.split()), 2, message)

    def test_it_moves_past_a_dead_node_and_a_hanging_one(self):
        with Cluster(3, proxied=False) as cluster, socket.create_server(("127.0.0.1", 0)) as mute:
            leader = cluster.wait_leader()
            other = next(node for node in cluster.nodes if node is not leader)
            ports = [leader.port, mute.getsockname()[1], other.port]
            self.start(*INSTANCE, "--ttl", "3s", ports=ports)
            self.call = self.enterContext(other.client()).call
            self.call("CLIENT", "CONSISTENCY", "EVENTUAL")
            self.wait_value(ADDRESS)
            leader.kill()
            cluster.wait_caught_up()
            self.wait_renewal(KEY)

    def test_two_contenders_take_turns(self):
        script = "echo $KVORUM_FENCING_TOKEN $KVORUM_LOCK_TOKEN > {}; exec sleep 600"
        first = self.start(*LOCK, *PATIENT, script=script.format("first"))
        first_fence, first_token = self.wait_words("first")
        self.start(*INSTANCE, *LOCK, *PATIENT, script=script.format("second"))
        harness.wait_until(
            lambda: f'held by "{first_token}"' in self.text("log"),
            "the second one waits",
            pause=0.01,
        )
        self.assertEqual(self.text("second"), "")
        self.assertIsNone(self.call("GET", KEY))
        first.terminate()
        self.expect_exit(first, 128 + signal.SIGTERM)
        fence, token = self.wait_words("second")
        self.assertGreater(int(fence), int(first_fence))
        self.assertNotEqual(token, first_token)
        self.wait_value(ADDRESS)

    def test_killing_the_holder_kills_its_command(self):
        process = self.start(*LOCK, *PATIENT, script=STUBBORN)
        pids = self.wait_words("pids")
        process.kill()
        self.wait_dead(pids)

    def hold_short_lock(self):
        """Returns a holder whose command has outlived the first TTL, and the command's pids. On a
        machine that stalls, the holder rightly gives up; the next one gets more time."""
        for seconds in (1, 4, 16):
            process = self.start(*LOCK, f"--ttl={seconds}s", script=f"sleep {seconds}; {STUBBORN}")
            harness.wait_until(
                lambda: self.text("pids") or process.poll(), "the first TTL has passed", pause=0.01
            )
            if self.text("pids"):
                return process, self.wait_words("pids")
        self.fail("renewals do not keep the command running")

    def test_the_command_of_a_frozen_holder_is_killed(self):
        process, pids = self.hold_short_lock()
        process.send_signal(signal.SIGSTOP)
        self.wait_dead(pids)
        process.send_signal(signal.SIGCONT)
        self.expect_exit(process, 75)

    def test_a_holder_gives_up_when_its_node_hangs(self):
        process, pids = self.hold_short_lock()
        self.server.pause()
        self.addCleanup(self.server.resume)
        self.expect_exit(process, 75)
        self.wait_dead(pids)

    def test_a_lock_that_was_taken_away_is_left_alone(self):
        process = self.start(*LOCK, "--ttl", "3s")
        harness.wait_until(
            lambda: "holding the lock" in self.text("log"), "it has the lock", pause=0.01
        )
        self.call("SET", "leader", "other")
        self.expect_exit(process, 75)
        self.assertEqual(self.call("GET", "leader"), b"other")

    def test_a_lock_is_recognized_after_an_uncertain_reply(self):
        with relay(self.server, lambda sent: b"\nSET\r" in sent and b"-UNCERTAIN\r\n") as port:
            process = self.start(*LOCK, *PATIENT, script="exit 5", ports=[port, self.server.port])
            self.expect_exit(process, 5, "UNCERTAIN")
        self.assertIsNone(self.call("GET", "leader"))

    def test_users_and_databases(self):
        rules = "on >secret ~services/* ~leader +set +renew +delifeq +get +fetch +select"
        self.call("ACL", "SETUSER", "web", *rules.split())
        user = [*PATIENT, "--user", "web"]
        self.expect_exit(self.start(*INSTANCE, *user, password="wrong"), 1, "WRONGPASS")
        self.expect_exit(self.start("--lock", "other", *user, password="secret"), 1, "NOPERM")
        (self.folder / "password").write_text("secret\n")
        self.start(*INSTANCE, *LOCK, *user, "--password-file", "password", "--db", "3")
        self.call("SELECT", 3)
        self.wait_value(ADDRESS)

    def test_tls_checks_the_authority_and_the_host(self):
        def start(host, *flags):
            return self.start(*LOCK, *PATIENT, *flags, script=":", host=host, ports=[self.tls_port])

        trusting = self.ca.client_flags(self.pair)
        self.expect_exit(start("127.0.0.1", *trusting), 0)
        self.expect_exit(start("localhost", *trusting), 0)
        self.expect_exit(start("127.0.0.1", "--tls"), 1, "certificate is not valid")
        # The same address, in a form that the certificate does not name.
        self.expect_exit(start("127.1", *trusting), 1, "mismatch")

    def test_mistakes_are_explained(self):
        self.expect_exit(self.start("web/a"), 2, "give a name and a value")
        self.expect_exit(self.start(*INSTANCE, "--ttl", "10"), 2, "expected a duration")
        self.expect_exit(self.start(*LOCK, *PATIENT, "--", "./none"), 127, "cannot run ./none")
        self.assertIsNone(self.call("GET", "leader"))
        self.call("HSET", KEY, "field", "value")
        self.expect_exit(self.start(*INSTANCE, *PATIENT), 1, "WRONGTYPE")


if __name__ == "__main__":
    harness.require_program("redis-cli")
    unittest.main(buffer=True)
