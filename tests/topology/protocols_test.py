#!/usr/bin/env python3
"""The replies and messages of the Sentinel and Cluster protocols, on bare sockets."""

import contextlib
import itertools
import re
import subprocess
import unittest

from tests.clients import harness
from tests.topology.deployments import MASTER, Cluster, RedisSentinel, ask, kvorum_cluster, pairs

ADDRESS = ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER)


def shape(reply):
    if isinstance(reply, dict):
        return {name: shape(value) for name, value in reply.items() if name != b"hostname"}
    return [shape(each) for each in reply] if isinstance(reply, list) else type(reply)


class OneNode(unittest.TestCase):
    def start(self, *arguments):
        """Returns clients of the data port and of the Sentinel port."""
        port = self.sentinel_port = harness.free_port()
        ports = ["--sentinel-port", str(port), "--peer-port", str(harness.free_port())]
        self.server = self.enterContext(harness.running("kvorum", *ports, *arguments))
        return self.enterContext(self.server.client()), self.enterContext(harness.Client(port))

    def refused(self, error, client, *command):
        self.assertRaisesRegex(harness.ReplyError, error, client.call, *command)

    def test_sentinel_replies_look_like_those_of_redis(self):
        _, ours = self.start()
        redis = self.enterContext(contextlib.closing(RedisSentinel(self.server))).start()
        theirs = self.enterContext(redis.client())
        for protocol in (2, 3):
            self.assertEqual(*[shape(each.call("HELLO", protocol)) for each in (ours, theirs)])
            same = [ADDRESS, (*ADDRESS[:2], "x"), ("SENTINEL", "MASTER", "x"), ("ROLE",)]
            self.assertEqual(repr(ours.pipeline(same)), repr(theirs.pipeline(same)))
        [master], [expected] = [each.call("SENTINEL", "MASTERS") for each in (ours, theirs)]
        self.assertLessEqual(shape(master).items(), shape(expected).items())
        self.assertIn(f"address=127.0.0.1:{self.server.port},", ours.call("INFO").decode())
        self.assertIn("CKQUORUM master-name", ours.call("SENTINEL", "HELP"))

    def test_cluster_replies_look_like_those_of_redis(self):
        ours, _ = self.start("--server.mode", "cluster")
        options = ["--cluster-enabled", "yes", "--cluster-port", str(harness.free_port())]
        theirs = self.enterContext(self.enterContext(harness.running("redis", *options)).client())
        theirs.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        keys = map(bytes, itertools.product(b"{}a\xff", repeat=4))
        same = [("CLUSTER", "KEYSLOT", key) for key in keys] + [("ASKING",), ("READONLY",)]
        same += [("CLUSTER", "COUNTKEYSINSLOT", 16384), ("CLUSTER", "GETKEYSINSLOT", 0, -1)]
        self.assertEqual(repr(ours.pipeline(same)), repr(theirs.pipeline(same)))
        # Redis 8 has a module built in.
        hello = theirs.call("HELLO", 3) | {b"modules": []}
        self.assertEqual(shape(ours.call("HELLO", 3)), shape(hello))
        alike = [("CLUSTER", "SLOTS"), ("CLUSTER", "SHARDS")]
        self.assertEqual(shape(ours.pipeline(alike)), shape(theirs.pipeline(alike)))
        for client in (ours, theirs):
            line = rb"^%b \S*:\d+@\d+ myself,master - 0 0 \d+ connected 0-16383\n$"
            self.assertRegex(client.call("CLUSTER", "NODES"), line % client.call("CLUSTER", "MYID"))
            self.assertIn(b"cluster", client.call("COMMAND", "DOCS", "cluster"))

    def test_keys_of_a_slot_are_those_that_the_user_may_read(self):
        data, _ = self.start("--server.mode", "cluster")
        # So much that the walk becomes a long read.
        data.pipeline([("SET", f"{{b}}{number:020000}", "") for number in range(200)])
        data.call("MSET", "{a}1", "", "{a}2", "")
        slot = data.call("CLUSTER", "KEYSLOT", "a")
        self.assertEqual(data.call("CLUSTER", "COUNTKEYSINSLOT", slot), 2)
        self.assertEqual(data.call("CLUSTER", "GETKEYSINSLOT", slot, 1), [b"{a}1"])
        data.call("ACL", "SETUSER", "narrow", "on", ">pw", "+@all", "~{a}2")
        data.call("AUTH", "narrow", "pw")
        self.assertEqual(data.call("CLUSTER", "GETKEYSINSLOT", slot, 9), [b"{a}2"])
        data.call("MULTI")
        self.refused("not allowed", data, "CLUSTER", "COUNTKEYSINSLOT", slot)

    def test_the_sentinel_port_is_separate_from_the_data(self):
        data, sentinel = self.start("--requirepass", "pw")
        data.call("AUTH", "pw")
        self.refused("unknown command", data, "SENTINEL", "MASTERS")
        self.assertEqual(int(sentinel.call(*ADDRESS)[1]), self.server.port)
        number = sentinel.call("HELLO", 3, "AUTH", "default", "pw")[b"id"]
        for command in ("GET k", "PUBLISH c m", "CLIENT LIST", "MONITOR", "MULTI", "RAFT STATUS"):
            self.refused("unknown", sentinel, *command.split())
        self.refused("does not exist", data, "CLIENT", "TRACKING", "ON", "REDIRECT", number)
        for pattern in ("*", "__watch__@now:*"):
            sentinel.send("PSUBSCRIBE", pattern)
            self.assertEqual(sentinel.message()[0], b"psubscribe")
        data.call("CONFIG", "SET", "notify-keyspace-events", "KEA")
        data.call("SET", "k", "v")
        self.assertEqual(data.call("PUBLISH", "+switch-master", "forged"), 0)
        self.refused("too many", sentinel, "SUBSCRIBE", *range(1000))
        self.assertEqual(list(sentinel.pushes), [])

    def test_the_sentinel_port_has_its_own_password(self):
        data, sentinel = self.start("--sentinel.password", "own", "--requirepass", "pw")
        self.refused("NOAUTH", sentinel, *ADDRESS)
        self.refused("WRONGPASS", sentinel, "AUTH", "pw")
        self.refused("WRONGPASS", data, "AUTH", "own")
        sentinel.call("AUTH", "own")
        self.assertRegex(sentinel.call("SENTINEL", "CKQUORUM", MASTER), "^OK 1 usable")
        sentinel.call("RESET")
        self.refused("NOAUTH", sentinel, *ADDRESS)

    def test_a_sentinel_client_that_reads_nothing_is_closed(self):
        _, sentinel = self.start("--requirepass", "pw")
        # More than the sockets hold, and less than server.max_pending_bytes.
        with self.assertRaises(ConnectionError):
            for _ in range(12000):
                sentinel.send("PING", "x" * 8000)
        self.assertEqual(ask(self.sentinel_port, "PING"), "PONG")

    def test_a_mistaken_import_deletes_nothing(self):
        data, _ = self.start()
        data.call("SET", "k", "v")
        redis = f"redis://127.0.0.1:{self.enterContext(harness.running('redis')).port}"
        command = [harness.binary(), "import", "--once", "--nodes", f"127.0.0.1:{self.server.port}"]
        for error, *arguments in (
            ("is a Sentinel", f"redis://127.0.0.1:{self.sentinel_port}", "--repair"),
            ("--spool-dir", redis, "--replace", "--spool-dir", self.server.folder / "missing"),
            ("parameters", f"{redis}/0?password=secret", "--replace"),
        ):
            result = subprocess.run(command + arguments, capture_output=True, text=True, timeout=60)
            self.assertEqual((result.returncode, data.call("GET", "k")), (1, b"v"))
            self.assertIn(error, result.stderr)
            self.assertNotIn("secret", result.stderr)

    def test_announced_addresses_replace_the_bound_ones(self):
        data, sentinel = self.start("--server.mode=cluster", "--raft.advertise-client=nat.test:7")
        self.assertEqual(sentinel.call(*ADDRESS), [b"nat.test", b"7"])
        self.assertEqual(data.call("CLUSTER", "SLOTS")[0][2][:2], [b"nat.test", 7])
        _, sentinel = self.start("--raft.advertise", "127.0.0.9")
        self.assertEqual(sentinel.call(*ADDRESS)[0], b"127.0.0.9")


def all_agree(cluster):
    """The leader, if all commands on all nodes show it and the other running nodes."""
    leader = cluster.wait_leader()
    ports = sorted(node.port for node in cluster.up() if node is not leader)

    def agrees(node):
        slots, role = ask(node.port, "CLUSTER", "SLOTS"), ask(node.port, "ROLE")
        replicas = map(pairs, ask(node.sentinel_port, "SENTINEL", "SLAVES", MASTER))
        line = f"connected_slaves:{len(ports)}" if node is leader else f"master_port:{leader.port}"
        return (
            ask(node.sentinel_port, *ADDRESS) == [b"127.0.0.1", b"%d" % leader.port]
            and sorted(int(each["port"]) for each in replicas if each["flags"] == b"slave") == ports
            and isinstance(slots, list)
            and slots[0][2][1] == leader.port
            and sorted(each[1] for each in slots[0][3:]) == ports
            and (role[0] == b"master" if node is leader else role[2] == leader.port)
            and line in ask(node.port, "INFO", "replication").decode()
        )

    return leader if all(map(agrees, cluster.up())) else None


class ThreeNodes(unittest.TestCase):
    def test_without_discovery_only_role_tells_the_nodes_apart(self):
        cluster = self.enterContext(Cluster(size=3, proxied=False))
        for node in cluster.nodes:
            self.assertIn(b"role:master", ask(node.port, "INFO", "replication"))
            self.assertEqual(ask(node.port, "HELLO", 3)[b"role"], b"master")
        harness.wait_until(
            lambda: [ask(node.port, "ROLE")[0] for node in cluster.nodes].count(b"slave") == 2,
            "ROLE names two followers",
            pause=0.02,
        )

    def test_followers_can_call_themselves_replicas_without_discovery(self):
        flags = ["--server.follower-role=replica"]
        cluster = self.enterContext(Cluster(size=3, proxied=False, arguments=flags))

        def names_leader(node, leader):
            role, lines = b"master", "role:master\r\n"
            if node is not leader:
                role = b"replica"
                lines = (
                    f"role:slave\r\nmaster_host:127.0.0.1\r\nmaster_port:{leader.port}\r\n"
                    "master_link_status:up\r\nslave_repl_offset:[0-9]+\r\nslave_read_only:0\r\n"
                )
            info = ask(node.port, "INFO", "replication").decode()
            return re.search(lines, info) and ask(node.port, "HELLO", 3)[b"role"] == role

        harness.wait_until(
            lambda: all(names_leader(node, cluster.wait_leader()) for node in cluster.nodes),
            "only the leader is a master",
            pause=0.02,
        )

    def test_a_promoted_node_answers_and_closes_those_who_took_it_for_a_replica(self):
        cluster = self.enterContext(kvorum_cluster("--server.io-threads=2"))
        leader = cluster.wait_leader()
        node = next(each for each in cluster.nodes if each is not leader)
        writer, waiter, idle, untold = (
            self.enterContext(harness.Client(node.port)) for _ in range(4)
        )
        self.assertIn(b"role:slave", writer.call("INFO"))
        self.assertEqual(waiter.call("HELLO", 3)[b"role"], b"replica")
        self.assertEqual(idle.call("ROLE")[0], b"slave")
        node_id = untold.call("INFO", "raft").split(b"raft_node_id:")[1].split()[0]
        waiter.send("BLPOP", "list", 0)
        counts = [writer.call("INCR", "n")]
        writer.send_raw(harness.encode("INCR", "n") * 20)
        self.enterContext(harness.Client(leader.port)).send("RAFT", "TRANSFER", node_id)

        def write():
            with contextlib.suppress(OSError):
                writer.send("INCR", "n")
            counts.append(writer.reply())

        self.assertRaises(ConnectionError, harness.wait_until, write, "it is closed", pause=0)
        self.assertEqual(int(untold.call("GET", "n")), counts[-1])
        self.assertRaises(ConnectionError, waiter.reply)
        self.assertRaises(ConnectionError, idle.reply)

    def test_everything_follows_the_leader(self):
        options = ["--server.mode=cluster", "--server.io-threads=2"]
        cluster = self.enterContext(kvorum_cluster(*options))
        listeners = {}
        for node in cluster.nodes:
            listeners[node] = self.enterContext(harness.Client(node.sentinel_port, timeout=30))
            listeners[node].call("PSUBSCRIBE", "*")
        old = harness.wait_until(lambda: all_agree(cluster), "all name the leader", pause=0.02)
        old.kill()
        witness, other = cluster.up()
        heard = []

        def wait_for(channel, text):
            while not any(name == channel and text in message for name, message in heard):
                heard.append([part.decode() for part in listeners[witness].message()[2:]])

        wait_for("+switch-master", f"{MASTER} 127.0.0.1 {old.port} 127.0.0.1 ")
        wait_for("+sdown", f" 127.0.0.1 {old.port}")
        wait_for("+sdown", f" 127.0.0.1 {old.sentinel_port} @ {MASTER} ")
        harness.wait_until(lambda: all_agree(cluster), "all name the new leader", pause=0.02)
        old.start()
        wait_for("-sdown", f" 127.0.0.1 {old.port}")
        harness.wait_until(
            lambda: all_agree(cluster), "all know that the old leader is back", pause=0.02
        )
        self.assertEqual([old.stop(), other.stop()], [0, 0])

        def names_nobody():
            quorum = ask(witness.sentinel_port, "SENTINEL", "CKQUORUM", MASTER)
            return (
                ask(witness.sentinel_port, *ADDRESS) is None
                and str(quorum).startswith("NOQUORUM")
                and str(ask(witness.port, "CLUSTER", "SLOTS")).startswith("CLUSTERDOWN")
                and b"cluster_state:fail" in ask(witness.port, "CLUSTER", "INFO")
            )

        harness.wait_until(names_nobody, "a minority names no master", pause=0.02)
        self.assertEqual(witness.stop(), 0)


if __name__ == "__main__":
    harness.require_program("redis-server")
    unittest.main()
