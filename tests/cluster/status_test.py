#!/usr/bin/env python3
"""`kvorum status`, RAFT HEALTH and the metrics tell the truth about a cluster in trouble."""

import json
import re
import shutil
import subprocess
import unittest
import urllib.request

from tests.clients import harness
from tests.cluster.nodes import STEADY, WAIT_SECONDS, Cluster, pairs

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def status(nodes, *flags):
    addresses = ",".join(f"127.0.0.1:{node.port}" for node in nodes)
    command = [harness.binary(), "status", "--nodes", addresses, *flags]
    return subprocess.run(command, capture_output=True, text=True)


def diagnosis(nodes, *wanted):
    """Waits until the problems have these names. Returns the exit status and the reply."""

    def found():
        result = status(nodes, "--json")
        reply = json.loads(result.stdout)
        names = None if "error" in reply else {each["problem"] for each in reply["problems"]}
        return (result.returncode, reply) if names == set(wanted) else None

    return harness.wait_until(found, f"the problems are {wanted}", WAIT_SECONDS, pause=0.1)


def metrics(port):
    with DIRECT.open(f"http://127.0.0.1:{port}/metrics") as reply:
        return reply.read().decode()


class ThreeMembers(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(size=0, proxied=False))
        self.http = {}
        for _ in range(3):
            port = harness.free_port()
            self.http[self.cluster.join(arguments=[*STEADY, "--http.port", str(port)])] = port
        self.cluster.wait_voters(3)
        self.leader = self.cluster.wait_leader()
        self.follower, self.victim = (each for each in self.cluster.nodes if each != self.leader)

    def test_a_frozen_member_and_then_a_lost_majority(self):
        self.assertEqual(diagnosis([self.follower])[0], 0)
        self.victim.pause()
        for node in (self.leader, self.follower):
            code, reply = diagnosis([node], "member_down")
            self.assertEqual((code, reply["health"]), (1, "warning"))
            self.assertEqual(reply["problems"][0]["member"], str(self.victim.id))
            series = f'"member_down",level="warning",subject="127.0.0.1:{self.victim.port}"}} 1'
            harness.wait_until(lambda: series in metrics(self.http[node]), series, pause=0.1)
        text = status([self.victim, self.follower]).stdout
        self.assertRegex(text, rf"127.0.0.1:{self.victim.port} +\d+ +voter +not answering")
        self.assertIn("Writes work, but one more failure of a voter stops them.", text)
        with self.assertRaisesRegex(harness.ReplyError, "^ERR .* does not answer"):
            self.follower.call("RAFT", "TRANSFER", self.victim.id)
        self.assertNotIn("handing over", self.leader.whole_log())

        self.victim.kill()
        self.leader.kill()
        code, reply = diagnosis(self.cluster.nodes, "no_leader", "member_down")
        self.assertEqual((code, reply["health"]), (2, "critical"))
        self.follower.kill()
        result = status(self.cluster.nodes)
        self.assertEqual((result.returncode, result.stdout), (2, ""))
        self.assertIn(f"127.0.0.1:{self.leader.port}", result.stderr)
        reply = json.loads(status(self.cluster.nodes, "--json").stdout)
        self.assertEqual(reply["health"], "critical")
        self.assertIn(f"127.0.0.1:{self.leader.port}", reply["error"])

    def test_every_node_shows_the_full_disk_of_one(self):
        too_much = 2 * shutil.disk_usage(self.cluster.folder).total
        self.victim.call("CONFIG", "SET", "storage.min_free_bytes", min(too_much, 1 << 40))
        for node in self.cluster.nodes:
            code, reply = diagnosis([node], "writes_refused")
            self.assertEqual(code, 2)
            full = [each["id"] for each in reply["members"] if each["problems"] == "writes_refused"]
            self.assertEqual(full, [str(self.victim.id)])


class SingleNode(unittest.TestCase):
    def setUp(self):
        self.http = harness.free_port()
        self.node = self.enterContext(harness.running("kvorum", "--http-port", str(self.http)))
        self.client = self.enterContext(self.node.client())

    def test_it_is_healthy_with_a_notice(self):
        code, reply = diagnosis([self.node], "too_few_voters")
        self.assertEqual((code, reply["problems"][0]["severity"]), (0, "notice"))
        self.assertIs(reply["members"][0]["leader"], True)
        self.assertIsInstance(reply["members"][0]["lag"], int)

    def test_a_user_learns_what_it_may_do_without_a_refusal(self):
        self.client.call("ACL", "SETUSER", "viewer", "on", ">word", "+raft|health", "+raft|backup")
        with self.node.client() as viewer:
            viewer.call("AUTH", "viewer", "word")
            self.assertEqual(pairs(viewer.call("RAFT", "HEALTH"))["permitted"], [b"backup"])
        self.assertEqual(self.client.call("ACL", "LOG"), [])

    def test_info_and_the_log_name_the_folder_of_a_backup(self):
        self.client.call("RAFT", "BACKUP", "first")
        folder = re.search(r"backup_dir:(.*)\r", self.client.call("INFO").decode())[1]
        self.assertEqual(subprocess.call([harness.binary(), "check", f"{folder}/first"]), 0)
        harness.wait_until(lambda: f"{folder}/first" in self.node.log(), "the log names it")

    def test_the_metrics_describe_memory_databases_and_caches(self):
        self.client.call("CONFIG", "SET", "maxmemory", "10mb", "maxmemory-policy", "allkeys-lru")
        self.client.pipeline([("SELECT", 3), ("SET", "a", 1), ("SET", "b", 1, "EX", 900)])
        text = metrics(self.http)
        self.assertIn('kvorum_database_keys{db="3"} 2\n', text)
        self.assertIn('kvorum_database_expiring_keys{db="3"} 1\n', text)
        self.assertIn(f'kvorum_eviction_limit_bytes{{db="shared"}} {10 << 20}\n', text)
        self.assertRegex(text, r'kvorum_eviction_used_bytes\{db="shared"\} [1-9]')
        self.assertRegex(text, r"kvorum_resident_memory_bytes [1-9]\d{6}")

    def test_a_slow_command_is_charged_with_its_own_time(self):
        members = [word for number in range(50000) for word in (number, f"m{number}")]
        self.client.call("ZADD", "rank", *members)
        self.client.call("CONFIG", "SET", "slowlog-log-slower-than", 0, "slowlog-max-len", 1000)
        quick = [("SET", "k", "v"), ("GET", "k")] * 5
        slow = ("ZUNIONSTORE", "copy", 1, "rank")
        for commands in ([*quick, slow, *quick], [("MULTI",), *quick, slow, *quick, ("EXEC",)]):
            self.client.pipeline([("SLOWLOG", "RESET"), ("CONFIG", "RESETSTAT")])
            self.client.pipeline(commands)
            entries = [(each[3][0], each[2]) for each in self.client.call("SLOWLOG", "GET", -1)]
            longest = dict(entries)[b"ZUNIONSTORE"]
            for name in (b"SET", b"GET"):  # a busy machine can delay some, but not most
                times = sorted(time for each, time in entries if each == name)
                self.assertEqual(len(times), 10)
                self.assertLess(10 * times[5], longest)
            if commands[0] != ("MULTI",):
                stats = self.client.call("INFO", "commandstats").decode()
                self.assertIn(f"cmdstat_zunionstore:calls=1,usec={longest},", stats)


class FailedPorts(unittest.TestCase):
    def test_a_port_that_cannot_read_its_keys_is_a_problem_until_it_can(self):
        for port, login in (("consul", "services"), ("dns", "dns")):
            flags = [f"--{port}.port", str(harness.free_port())]
            flags += [f"--{login}.user", "own", f"--{login}.password", "word"]
            with self.subTest(port), harness.running("kvorum", *flags) as node:
                client = self.enterContext(node.client())
                for _ in range(2):
                    self.assertEqual(diagnosis([node], "keys_unreadable", "too_few_voters")[0], 2)
                    client.call("ACL", "SETUSER", "own", "on", ">word", "~*", "&*", "+@all")
                    self.assertEqual(diagnosis([node], "too_few_voters")[0], 0)
                    client.call("ACL", "DELUSER", "own")


class Help(unittest.TestCase):
    def output(self, *arguments):
        return subprocess.check_output([harness.binary(), *arguments], text=True)

    def test_the_overview_is_one_screen(self):
        overview = self.output("--help")
        self.assertEqual(self.output("help"), overview)
        self.assertLessEqual(len(overview.splitlines()), 40)
        self.assertLessEqual(max(map(len, overview.splitlines())), 100)

    def test_help_explains_a_subcommand(self):
        for name in ("status", "restore", "run"):
            self.assertEqual(self.output("help", name), self.output(name, "--help"))
            self.assertIn(f"Usage: kvorum {name} ", self.output("help", name))
        self.assertIn("which serve connections [0: automatic]", self.output("help", "run"))


if __name__ == "__main__":
    unittest.main()
