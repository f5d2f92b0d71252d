#!/usr/bin/env python3
"""Client libraries with default options write, subscribe and watch: directly, through the shipped
haproxy.cfg and through Sentinel. Meanwhile the leadership is transferred, the leader is killed,
every node is restarted, and the majority is paused.

After each event, the test prints what each library has seen. docs/guides/client-libraries.md
summarizes these tables. $KVORUM_REDIS_PY7 is a Python that has redis-py 7. KVORUM_FULL_SIZE=1 adds
go-redis.
"""

import collections
import contextlib
import sys
import tempfile
import threading
import time

from tests.clients import harness
from tests.topology.defaults.clients import STEP, Program, libraries

from tests.cluster.nodes import STATUS_SECONDS, Cluster
from tests.http import monitoring
from tests.topology.deployments import wait_for_sentinels

HAPROXY = "/usr/sbin/haproxy"
# A node stays ready for two election timeouts, so a busy machine does not make HAProxy drop it.
# Two events take several of these timeouts, which makes nodes.STEADY too slow for the usual size.
TIMEOUTS = ["--raft.election-timeout-ms", str(harness.sized(2500, 5000))]
TIMEOUTS += ["--raft.disk-stall-ms", "30000"]
# Clients stay on a former leader, so the kill comes while they are still on their first node.
EVENTS = ["transfer", "kill_leader", "restart_every_node", "promote", "pause_majority"]
WAIT_SECONDS = 120
STEP_SECONDS = 0.1
# HAProxy acts on a failing check after one second, so a transfer is observed for longer than that.
STEPS_AFTER_TRANSFER = 20
STEPS_WHILE_DOWN = 3
COLUMNS = ["cut", "failed", "doubled", "lost", "unheard", "missed", "wrong @now", "wrong @state"]
COLUMNS += ["reset", "raised"]
LEGEND = """\
cut: closed connections. failed, doubled, lost: writes. unheard: published messages.
missed: changes, with @now. wrong: keys of a cache. reset: new starts of the @state watch.
raised: errors after which the program had to subscribe again."""

# It can be repeated after an unknown outcome, and has no effect if it arrives late.
STEP_SCRIPT = """
local step = tonumber(ARGV[1])
if tonumber(redis.call('GET', KEYS[1]) or 0) == step - 1 then
  redis.call('SET', KEYS[2], step)
  redis.call('DEL', KEYS[3])
  redis.call('SET', KEYS[1], step)
end
"""


class Changes:
    """Changes the watched keys and publishes a message, step by step. Hold `lock` to stop it."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.step = 0  # the last one that was acknowledged
        self.lock = threading.Lock()
        self.closed = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def close(self):
        self.closed.set()
        self.thread.join()

    def run(self):
        while not self.closed.wait(STEP_SECONDS):
            with self.lock:
                self.try_step()

    def try_step(self):
        step = self.step + 1
        keys = [STEP, f"conf/{step}", f"conf/{step // 2}"]
        for node in self.cluster.up():
            with contextlib.suppress(OSError, harness.ReplyError):
                with harness.Client(node.port, timeout=STATUS_SECONDS) as client:
                    client.call("EVAL", STEP_SCRIPT, len(keys), *keys, step)
                    client.call("PUBLISH", "news", step)
                self.step = step
                return True
        return False

    def wait_steps(self, count):
        goal = self.step + count
        harness.wait_until(lambda: self.step >= goal, "the keys change", WAIT_SECONDS, 0.05)


def start_nodes(cluster):
    nodes = [cluster.add_node() for _ in range(3)]
    for node in nodes:
        node.sentinel_port, node.http_port = harness.free_port(), harness.free_port()
    places = " ".join(f"127.0.0.1:{node.port}=127.0.0.1:{node.sentinel_port}" for node in nodes)
    for node in nodes:
        node.extra += ["--sentinel-port", str(node.sentinel_port), "--sentinel.advertise", places]
        node.extra += ["--http.port", str(node.http_port)]
        node.join = None if node is nodes[0] else nodes[0]
        node.start()
    cluster.wait_voters(3)
    cluster.make_leader(nodes[0])
    wait_for_sentinels([node.sentinel_port for node in nodes])


def haproxy(cluster, port):
    replacements = {
        "bind :6379": f"bind 127.0.0.1:{port}",
        "bind :6380": f"bind 127.0.0.1:{harness.free_port()}",
        "maxconn 4000": "maxconn 100",  # fits any limit on open files
    }
    for node in cluster.nodes:
        address = f"127.0.0.1:{node.port} check port {node.http_port}"
        replacements[f"10.0.0.{node.name}:6379 check port 9379"] = address
    path = monitoring.adapt("haproxy.cfg", cluster.folder, replacements)
    return monitoring.program(HAPROXY, "-db", "-q", "-f", path)


def node_behind(port):
    """The id of the node at which a new connection arrives, or None."""
    try:
        with harness.Client(port) as client:
            status = client.call("RAFT", "STATUS")
    except ConnectionError:
        return None
    return int(status[status.index(b"node") + 1])


class Scene:
    """The cluster with its clients. The direct clients know only the node `home`."""

    def __init__(self, stack, commands):
        self.cluster = stack.enter_context(Cluster(size=0, arguments=TIMEOUTS, proxied=False))
        start_nodes(self.cluster)
        self.home, *self.others = self.cluster.nodes
        self.proxy_port = harness.free_port()
        stack.enter_context(haproxy(self.cluster, self.proxy_port))
        self.lead(self.home)
        self.data_ports = {self.proxy_port, *(node.port for node in self.cluster.nodes)}
        routes = {
            "direct": [self.home.port],
            "HAProxy": [self.proxy_port],
            "Sentinel": [node.sentinel_port for node in self.cluster.nodes],
        }
        self.programs = [
            stack.enter_context(contextlib.closing(Program(library, command, route, ports)))
            for route, ports in routes.items()
            for library, command in commands.items()
        ]
        self.changes = stack.enter_context(contextlib.closing(Changes(self.cluster)))
        self.judged_step = 0
        self.doubled = collections.Counter()  # by program, in all events so far

    def lead(self, node):
        self.cluster.make_leader(node)

        def followed():
            return all(node_behind(self.proxy_port) == node.id for _ in self.cluster.nodes)

        harness.wait_until(followed, "HAProxy sends clients to the leader", WAIT_SECONDS, 0.1)

    def wait_ready(self, node):
        def ready():
            with contextlib.suppress(OSError):
                return monitoring.get(node.http_port, "/ready")

        harness.wait_until(ready, f"node {node.name} is ready", WAIT_SECONDS, 0.05)

    # The events.

    def transfer(self):
        """`home` stops leading, sees the leader change as a follower, and leads again."""
        for node in (*self.others, self.home):
            self.lead(node)
            self.changes.wait_steps(STEPS_AFTER_TRANSFER if node is self.others[0] else 1)

    def kill_leader(self):
        """At the worst time: the followers have writes that the leader has not answered."""
        self.lead(self.home)
        for node in self.others:
            node.pause()
        harness.wait_until(
            lambda: all(program.awaits_write() for program in self.programs),
            "all writers wait",
            WAIT_SECONDS,
            STEP_SECONDS,
        )
        self.home.kill()
        for node in self.others:
            node.resume()
        self.changes.wait_steps(STEPS_WHILE_DOWN)
        self.wait_ready(self.home.start())

    def restart_every_node(self):
        for node in (*self.others, self.home):
            if (code := node.stop()) != 0:
                raise RuntimeError(f"node {node.name} ended with {code}")
            self.changes.wait_steps(STEPS_WHILE_DOWN)
            self.wait_ready(node.start())

    def promote(self):
        """A transfer to `home`, whose clients have met it as a follower. In Sentinel mode, a new
        leader closes the connections to which it had described itself as a replica."""
        self.lead(self.home)

    def pause_majority(self):
        """Lasts until HAProxy has given up the leader, which is no longer ready."""
        self.lead(self.home)
        with harness.Client(self.proxy_port, timeout=WAIT_SECONDS) as client:
            client.call("PING")
            for node in self.others:
                node.pause()
            with contextlib.suppress(ConnectionError):
                client.read()  # returns only when HAProxy closes the connection
        for node in self.others:
            node.resume()
        self.changes.wait_steps(1)
        for node in self.cluster.nodes:
            self.wait_ready(node)

    # What the clients have seen.

    def settle(self):
        """Makes steps until every role of every program works again and has seen the last step."""
        writes = {program: len(program.written) for program in self.programs}

        def behind():
            step = self.changes.step
            roles = {each.name: each.roles_behind(step, writes[each]) for each in self.programs}
            return {name: late for name, late in roles.items() if late}

        def settled():
            # A subscriber that is still reconnecting misses this step, and needs another.
            with contextlib.suppress(TimeoutError):
                return self.changes.try_step() and harness.wait_until(
                    lambda: not behind(), "the step arrives", 1, 0.05
                )

        try:
            harness.wait_until(settled, "all clients work again", WAIT_SECONDS, STEP_SECONDS)
        except TimeoutError:
            late = behind()
            for program in self.programs:
                if program.name in late:
                    print(f"{program.name}: {late[program.name]}", *list(program.output), sep="\n")
            raise

    def count(self, program, store, client):
        """What has happened to the program since the previous call."""
        steps = set(range(self.judged_step + 1, self.changes.step + 1))
        with program.lock:
            counts, program.counts = program.counts, collections.Counter()
            counts["unheard"] = len(steps - program.heard)
            counts["missed"] = len(steps - program.watched)
            for role, cache in program.caches.items():
                wrong = {key for key, _ in cache.synced.items() ^ store.items()}
                counts[f"wrong @{role}"] = len(wrong)
            program.caches["now"].keys = dict(store)  # the next event begins with a right cache
            written = set(program.written)
        stored = [int(number) for number in client.call("LRANGE", program.name, 0, -1)]
        counts["lost"] = len(written - set(stored))
        counts["doubled"] = len(stored) - len(set(stored)) - self.doubled[program]
        self.doubled[program] += counts["doubled"]
        return counts

    def observe(self, event):
        """Returns the counts of each program."""
        before = {program: program.connections(self.data_ports) for program in self.programs}
        event()
        with self.changes.lock:
            self.settle()
            with self.cluster.wait_leader().client() as client:
                keys = client.call("KEYS", "conf/*")
                store = {k.decode(): v.decode() for k, v in zip(keys, client.call("MGET", *keys))}
                seen = {program: self.count(program, store, client) for program in self.programs}
            self.judged_step = self.changes.step
        for program, counts in seen.items():
            counts["connections"] = len(before[program])
            counts["cut"] = len(before[program] - program.connections(self.data_ports))
        return seen


def show(title, seen):
    print(f"\n{title:24}", *COLUMNS, sep="  ")
    for program, counts in seen.items():
        print(f"{program.name:24}", *(f"{counts[c]:{len(c)}}" for c in COLUMNS), sep="  ")


def judge(checks, event, seen):
    def having(column, routes=("direct", "HAProxy", "Sentinel")):
        return [p.name for p, counts in seen.items() if counts[column] and p.route in routes]

    checks.equal("every @state cache equals the store", having("wrong @state"), [])
    checks.equal("every @state cache was exact at each sync", having("inexact"), [])
    checks.equal("no acknowledged write is lost", having("lost"), [])
    if event in ("transfer", "promote"):
        checks.equal("no write is doubled", having("doubled"), [])
    if event == "transfer":
        checks.equal("all programs had connections", len(having("connections")), len(seen))
        # A Sentinel client may close its own connections to follow the master.
        for column in ("cut", "missed", "reset"):
            checks.equal(f"nothing is {column}", having(column, ("direct", "HAProxy")), [])


def main():
    harness.require_program(HAPROXY)
    checks = harness.Checks()
    totals = collections.Counter()
    print(LEGEND)
    with contextlib.ExitStack() as stack:
        scene = Scene(stack, libraries(stack.enter_context(tempfile.TemporaryDirectory())))
        scene.observe(lambda: None)  # waits for the programs, and discards the counts of the start
        for event in EVENTS:
            begun = time.monotonic()
            seen = scene.observe(getattr(scene, event))
            show(f"{event}, {time.monotonic() - begun:.0f} s", seen)
            judge(checks, event, seen)
            totals = sum(seen.values(), totals)
    for column in ("cut", "doubled", "unheard", "missed", "wrong @now", "reset"):
        checks.that(f"the events were harsh enough to count `{column}`", totals[column] > 0)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
