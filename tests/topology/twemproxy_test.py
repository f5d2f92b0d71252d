#!/usr/bin/env python3
"""Two clusters behind twemproxy and HAProxy, with the files in tools/monitoring. Checks what
docs/operations/sharding.md says about failures, and about what no longer works."""

import base64
import contextlib
import hashlib
import http.client
import re
import shlex
import subprocess
import sys
import threading
import time
import urllib.parse

from tests.clients import harness
from tests.http import monitoring
from tests.http.monitoring import WAIT_SECONDS, adapt, wait_until

HAPROXY, TWEMPROXY = "/usr/sbin/haproxy", "/usr/sbin/nutcracker"
PASSWORD = "of-all-shards"
PAGE = harness.ROOT / "docs/operations/sharding.md"
# Most checks expect no election, and the others wait for several, which rules out nodes.STEADY.
PATIENT = ["--raft.election-timeout-ms", "2000", "--raft.disk-stall-ms", "30000"]
REFUSED = """
    MULTI; WATCH k; SUBSCRIBE __watch__:k; PSUBSCRIBE __watch__:*; PUBLISH c m; XADD x * f v;
    XREAD STREAMS x 0; BLPOP l 0.01; BLMOVE l l LEFT LEFT 0.01; SCAN 0; KEYS *; DBSIZE; FETCHALL *;
    HELLO 3; SELECT 1; CLIENT CONSISTENCY LINEARIZABLE; FCALL f 1 k; SCRIPT LOAD 'return 1';
    MSETNX k 1; RENAME k r; BITOP NOT k r; HEXPIRE h 1 FIELDS 1 f; LMPOP 1 l LEFT; DELIFEQ k v;
    FETCH k; INFO; CONFIG GET port; ACL WHOAMI; RAFT STATUS; FLUSHALL"""
LIBRARY = "#!lua name=library\nredis.register_function('f', function() return 1 end)"
check = harness.Checks()


def connect(port):
    client = harness.Client(port)
    client.call("AUTH", PASSWORD)
    return client


def call(port, *command):
    with connect(port) as client:
        return client.call(*command)


class Shards:
    """The clusters, and HAProxy in front of them."""

    def __init__(self, stack):
        self.stack = stack
        self.clusters = [stack.enter_context(monitoring.empty_cluster()) for _ in range(2)]
        self.ports = [harness.free_port() for _ in self.clusters]
        self.http_ports = {}
        replacements = {}
        for number, (cluster, port) in enumerate(zip(self.clusters, self.ports), 1):
            replacements[f"127.0.0.1:640{number}"] = f"127.0.0.1:{port}"
            secret = ["--raft.secret", f"secret-of-shard-{number}"]
            nodes = monitoring.join_three(cluster, *secret, *PATIENT)
            self.http_ports.update(nodes)
            for node, http_port in nodes.items():
                address = f"127.0.0.1:{node.port} check port {http_port}"
                replacements[f"10.0.{number}.{node.name}:6379 check port 9379"] = address
                node.call("CONFIG", "SET", "requirepass", PASSWORD)
                node.extra += ["--server.requirepass", PASSWORD]
        file = adapt("shards-haproxy.cfg", self.clusters[0].folder, replacements)
        stack.enter_context(monitoring.program(HAPROXY, "-db", "-f", file))
        # Until its first checks, HAProxy takes every node for the leader.
        for port in self.ports:
            wait_until(
                lambda: all(call(port, "ROLE")[0] == b"master" for _ in range(6)),
                "HAProxy has found a leader",
            )

    def twemproxy(self, changes=()):
        """Starts one, and returns its port."""
        port = harness.free_port()
        folder = self.clusters[0].folder / f"twemproxy-{port}"
        folder.mkdir()
        replacements = {":6379": f":{port}", "replace-this-password": PASSWORD}
        replacements.update({f":640{n}:": f":{own}:" for n, own in enumerate(self.ports, 1)})
        replacements.update(changes)
        file = adapt("shards-nutcracker.yml", folder, replacements)
        own = ["-o", folder / "log", "-p", folder / "pid"]
        own += ["-a", "127.0.0.1", "-s", str(harness.free_port())]
        self.stack.enter_context(monitoring.program(TWEMPROXY, "-c", file, *own))
        wait_until(lambda: call(port, "PING"), "twemproxy answers")
        return port

    def answers(self, node, path):
        try:
            monitoring.get(self.http_ports[node], path)
        except OSError:
            return False
        return True

    def http_status(self, node, key):
        login = base64.b64encode(f"default:{PASSWORD}".encode()).decode()
        connection = http.client.HTTPConnection("127.0.0.1", self.http_ports[node], WAIT_SECONDS)
        with contextlib.closing(connection):
            headers = {"Authorization": f"Basic {login}"}
            connection.request("GET", f"/kv/{urllib.parse.quote(key)}", headers=headers)
            return connection.getresponse().status

    def leader(self, cluster):
        def found():
            return next((node for node in cluster.up() if self.answers(node, "/leader")), None)

        return harness.wait_until(found, "a leader", WAIT_SECONDS, 0.05)

    def restart(self, *nodes):
        for node in nodes:
            node.start()
        wait_until(lambda: all(self.answers(n, "/ready") for n in nodes), "the nodes are ready")

    def tags(self, port):
        """A hash tag for each shard."""
        keys = [f"{{{number}}}" for number in range(50)]
        wait_until(lambda: call(port, "MSET", *interleaved(keys)), "all shards answer")
        return [next(key for key in keys if call(own, "EXISTS", key)) for own in self.ports]


def interleaved(keys):
    """Each key, and itself as its value."""
    return [word for key in keys for word in (key, key)]


class Writer:
    """Writes new keys to one shard through twemproxy, and increments a counter with each."""

    def __init__(self, port, tag):
        self.port, self.tag = port, tag
        self.acknowledged = []
        self.increments = self.attempts = 0
        self.stopping = False
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        while not self.stopping:
            with contextlib.suppress(OSError), connect(self.port) as client:
                while not self.stopping:
                    time.sleep(0.01)
                    self.attempts += 1
                    key = f"{self.tag}{self.attempts}".encode()
                    commands = [("SET", key, key), ("INCR", f"{self.tag}count")]
                    written, count = client.pipeline(commands)
                    self.increments += isinstance(count, int)
                    if written == "OK":
                        self.acknowledged.append(key)

    def goes_on(self):
        count = len(self.acknowledged) + 20
        harness.wait_until(lambda: len(self.acknowledged) > count, "writes", WAIT_SECONDS, 0.05)

    def verify(self):
        self.stopping = True
        self.thread.join()
        values = call(self.port, "MGET", *self.acknowledged)
        check.equal("no acknowledged write is lost", set(self.acknowledged) - set(values), set())
        count = int(call(self.port, "GET", f"{self.tag}count"))
        check.that("none is repeated", self.increments <= count <= self.attempts, count)


def fail_overs(shards, port, tags):
    writers = [Writer(port, tag) for tag in tags]

    def survived(what):
        for writer in writers:
            writer.goes_on()
        print(f"ok   both shards take writes after {what}", flush=True)

    survived("the start")
    for cluster in shards.clusters:
        first = shards.leader(cluster)
        for node in [first, *(node for node in cluster.nodes if node is not first)]:
            role = "leader" if node is shards.leader(cluster) else "follower"
            node.kill()
            survived(f"the death of node {node.name}, a {role}")
            shards.restart(node)
    leader = shards.leader(shards.clusters[0])
    leader.pause()
    survived("a leader has begun to hang")
    leader.resume()
    survived("it has continued")
    for writer in writers:
        writer.verify()


def whole_shard_down(shards, port, tags):
    here, there = (f"{tag}down" for tag in tags)
    ejecting = shards.twemproxy({"auto_eject_hosts: false": "auto_eject_hosts: true"})
    call(port, "MSET", here, "old", there, "old")
    dead = shards.clusters[1].nodes
    for node in dead:
        node.kill()
    for command in [("GET", there), ("SET", there, "new"), ("MSET", here, "new", there, "new")]:
        check.raises(f"{command[0]} fails", harness.ReplyError, lambda: call(port, *command))
    wait_until(lambda: call(port, "GET", here) == b"new", "but MSET has written to the other")
    check.raises("DEL fails", harness.ReplyError, lambda: call(port, "DEL", here, there))
    wait_until(lambda: call(port, "EXISTS", here) == 0, "but has deleted on the other")
    wait_until(lambda: call(ejecting, "SET", there, "new"), "with ejection, SET succeeds")
    shards.restart(*dead)
    wait_until(lambda: call(port, "GET", there) == b"old", "the shard is back, without that write")


def what_works(port, tags):
    a, b = tags
    script = "return redis.call('DELIFEQ', KEYS[1], ARGV[1])"
    expected = {
        ("MSET", f"{a}s", 1, f"{b}s", 2): "OK",
        ("MGET", f"{b}s", f"{a}s"): [b"2", b"1"],
        ("DEL", f"{a}s", f"{b}s"): 2,
        ("HSET", f"{a}h", "f", 1): 1,
        ("ZADD", f"{b}z", 1, "m"): 1,
        ("RPUSH", f"{a}l", "x"): 1,
        ("LMOVE", f"{a}l", f"{a}m", "LEFT", "LEFT"): b"x",
        ("LLEN", f"{a}m"): 1,
        ("SET", "lock", "me", "NX", "PX", 600000): "OK",
        ("EVAL", script, 1, "lock", "me"): 1,
    }
    with connect(port) as client:
        check.equal("a pipeline across shards", client.pipeline(expected), [*expected.values()])


def refused_commands(shards, port):
    commands = [shlex.split(command) for command in REFUSED.split(";")]
    table = PAGE.read_text().split("### Refused commands")[1].split("###")[0]
    listed = set(re.findall(r"`([A-Z]+)`", table)) - {"AUTH"}
    check.equal("the page lists the tested commands", listed, {words[0] for words in commands})
    call(shards.ports[0], "FUNCTION", "LOAD", LIBRARY)
    for command in commands:
        check.raises(f"{command[0]} is refused", ConnectionError, lambda: call(port, *command))
        call(shards.ports[0], *command)


def several_keys(shards, port, tags):
    a, b = tags
    call(port, "SADD", f"{a}set", "a")
    call(port, "SADD", f"{b}set", "b")
    check.equal("SUNION misses a set", call(port, "SUNION", f"{a}set", f"{b}set"), [b"a"])
    call(port, "RPUSH", f"{a}from", "job")
    call(port, "LMOVE", f"{a}from", f"{b}to", "LEFT", "LEFT")
    call(port, "EVAL", "redis.call('SET', KEYS[2], 1)", 2, f"{a}first", f"{b}second")
    for what, key in (("LMOVE", f"{b}to"), ("a script", f"{b}second")):
        found = call(port, "EXISTS", key), call(shards.ports[0], "EXISTS", key)
        check.equal(f"{what} writes to the wrong shard", found, (0, 1))
    call(shards.ports[1], "ACL", "SETUSER", "default", "-mset")
    mset = ("MSET", f"{a}half", 1, f"{b}half", 1)
    check.raises("one shard's error fails MSET", harness.ReplyError, lambda: call(port, *mset))
    call(shards.ports[1], "ACL", "SETUSER", "default", "+mset")


def separate_shards(shards, port, tags):
    a, b = tags
    script = "return 7"
    digest = hashlib.sha1(script.encode()).hexdigest()
    call(port, "EVAL", script, 1, a)
    check.equal("one shard knows a script", call(port, "EVALSHA", digest, 1, a), 7)
    unknown = ("EVALSHA", digest, 1, b)
    check.raises("the other does not", harness.ReplyError, lambda: call(port, *unknown), "NOSCRIPT")

    def revision_of_a_write(shard):
        call(port, "SET", tags[shard], "changed")
        return int(call(shards.ports[shard], "FETCH", tags[shard])[0].split(b"-")[0])

    behind, ahead = sorted(range(2), key=revision_of_a_write)
    for _ in range(3):
        earlier = revision_of_a_write(ahead)
    check.that("a later write can have a lower id", revision_of_a_write(behind) < earlier)

    node = shards.leader(shards.clusters[0])
    call(node.port, "RAFT", "BACKUP", "one")
    command = [harness.binary(), "check", node.folder / "data-backups/one", "--keys"]
    keys = subprocess.check_output(command, text=True)
    check.that("a backup has one shard's keys", f" {a} = " in keys and f" {b} = " not in keys)
    check.equal("so has HTTP", [shards.http_status(node, key) for key in tags], [200, 404])

    with connect(shards.ports[1]) as watcher:
        watcher.call("SUBSCRIBE", f"__watch__:{b}")
        call(port, "SET", b, "watched")
        check.contains("a direct watch sees a write", watcher.message()[2], b"watched")


def limits(shards, port):
    login = ("AUTH", "default", PASSWORD)
    check.raises("a user name is refused", ConnectionError, lambda: call(port, *login))
    check.equal("a key of nearly 16 KiB works", call(port, "SET", "k" * 16000, 1), "OK")
    check.raises("one of 16 KiB does not", ConnectionError, lambda: call(port, "GET", "k" * 16384))

    keys = [f"spread:{number}" for number in range(200)]
    call(port, "MSET", *interleaved(keys))
    with harness.running("kvorum", "--server.requirepass", PASSWORD) as third:
        added = {" shard2": f" shard2\n    - 127.0.0.1:{third.port}:1 shard3"}
        for what, changes in (("added", added), ("renamed", {" shard2": " other"})):
            missing = call(shards.twemproxy(changes), "MGET", *keys).count(None)
            check.that(f"keys are missing once a shard is {what}", 0 < missing < len(keys), missing)
    leader = shards.leader(shards.clusters[1])
    moved = shards.twemproxy({f":{shards.ports[1]}:": f":{leader.port}:"})
    check.equal("but not with a new address", call(moved, "MGET", *keys).count(None), 0)


def main():
    for name in (HAPROXY, TWEMPROXY):
        harness.require_program(name)
    with contextlib.ExitStack() as stack:
        shards = Shards(stack)
        port = shards.twemproxy()
        tags = shards.tags(port)
        what_works(port, tags)
        several_keys(shards, port, tags)
        separate_shards(shards, port, tags)
        limits(shards, port)
        refused_commands(shards, port)
        fail_overs(shards, port, tags)
        whole_shard_down(shards, port, tags)
    return check.finish()


if __name__ == "__main__":
    sys.exit(main())
