"""A cluster of real processes on this machine. The nodes use free ports, each behind its own
simulated network (proxy.py). They join, die, hang, are disconnected and return. Nothing here sleeps
for a fixed time; it always waits for a condition.

Nodes are started by the thread that created the Cluster, and end with that thread at the latest.
"""

import contextlib
import itertools
import os
import pathlib
import re
import shutil
import tempfile

from tests.clients import harness
from tests.cluster.clock import Clock
from tests.cluster.disk import Disk
from tests.cluster.pacing.pacer import PacedClock
from tests.cluster.proxy import Proxy

WAIT_SECONDS = 60
CALL_SECONDS = 30.0  # longer than server.request_timeout_ms, so the node's answer decides
STATUS_SECONDS = 2.0  # for questions that are asked again
REMOVAL_SECONDS = 3.0  # from the deadline of a key to the entry that removes it
REMOVED_STATUS = 3  # the exit code of a node that is no longer a member

# Checkpoints, new log segments and compactions every few seconds instead of every minute.
SMALL = [
    "--storage.checkpoint-interval-s",
    "2",
    "--storage.checkpoint-log-bytes",
    "1048576",
    "--storage.wal-segment-bytes",
    "1048576",
]

# For tests that expect no election: a busy machine stalls a process or a disk for less than this.
STEADY = ["--raft.election-timeout-ms", "5000", "--raft.disk-stall-ms", "30000"]


def with_faults(command, parts):
    """The command with the environment for these simulated parts: the node's Disk and Clock."""
    if not parts:
        return command
    for part in parts:
        if not os.access(part.library(), os.R_OK):
            raise RuntimeError(f"there is no library at {part.library()}: build the tests")
    libraries = [part.library() for part in parts]
    # busy_machine.cc would make the storage engine time itself with the wrong clock.
    if "LD_PRELOAD" in os.environ and not any(isinstance(part, Clock) for part in parts):
        libraries.append(os.environ["LD_PRELOAD"])
    settings = itertools.chain(*(part.settings() for part in parts))
    return ["env", f"LD_PRELOAD={':'.join(libraries)}", *settings, *command]


def pairs(flat):
    """Converts a map in the format of RESP2."""
    return {key.decode(): value for key, value in zip(flat[::2], flat[1::2])}


class Node(harness.Server):
    """A current, former or future member."""

    status_seconds = STATUS_SECONDS

    def __init__(self, name, parent, join, arguments, proxied, faulty_disk, faulty_clock):
        super().__init__("kvorum", parent=parent)
        self.name = name
        self.disk = Disk(self.folder) if faulty_disk else None
        self.clock = Clock(self.folder) if faulty_clock else None
        self.paced_clock = None
        self.peer_port = harness.free_port()
        # The port at which others reach it. With a proxy, a port of the proxy.
        self.address_port = harness.free_port() if proxied else self.peer_port
        self.join = join
        self.id = 0  # of its data folder; known once the node answers
        self.extra = list(arguments)
        self.site = None
        self.replica = False

    @property
    def address(self):
        return f"127.0.0.1:{self.address_port}"

    def command(self):
        self.arguments = [
            "--peer-port",
            str(self.peer_port),
            "--raft.advertise",
            self.address,
            *self.extra,
        ]
        if self.site is not None:
            self.arguments += ["--site", self.site]
        if self.replica:
            self.arguments.append("--replica")
        if self.join is not None:
            self.arguments += ["--join", self.join.address]
        parts = [part for part in (self.disk, self.clock, self.paced_clock) if part is not None]
        return with_faults(super().command(), parts)

    def start(self):
        super().start()
        status = self.status()
        self.id = int(status["node"]) if status else self.id
        return self

    def running(self):
        return self.process is not None and self.process.poll() is None

    def call(self, *command, timeout=CALL_SECONDS):
        with harness.Client(self.port, timeout=timeout) as client:
            return client.call(*command)

    def status(self):
        """RAFT STATUS, or None if the node does not answer."""
        if not self.running() or self.paused:
            return None
        try:
            status = pairs(self.call("RAFT", "STATUS", timeout=self.status_seconds))
        except (OSError, harness.ReplyError):
            return None
        return {
            key: int(value) if value.isdigit() else value.decode() for key, value in status.items()
        }

    def members(self):
        """RAFT MEMBERS on this node, or None if it does not answer."""
        try:
            members = self.call("RAFT", "MEMBERS", timeout=self.status_seconds)
            return [pairs(member) for member in members]
        except (OSError, harness.ReplyError):
            return None

    def transfer(self, *target):
        """RAFT TRANSFER. The leader gives it up after one election timeout, which one slow sync can
        exceed, so it is asked again if it says so."""

        def taken_over():
            try:
                return self.call("RAFT", "TRANSFER", *target, timeout=WAIT_SECONDS)
            except harness.ReplyError as error:
                if not str(error).startswith("TRYAGAIN"):
                    raise
                return None

        return harness.wait_until(taken_over, "another node takes over", WAIT_SECONDS)

    def wipe(self):
        """Simulates a new disk. The node must join again with a new id."""
        shutil.rmtree(self.folder / "data")
        self.id = 0


class Cluster:
    def __init__(
        self,
        size=3,
        arguments=SMALL,
        keep=False,
        proxied=True,
        faulty_disks=False,
        faulty_clocks=False,
        parent=None,
        paced=False,
    ):
        """Without `proxied`, the nodes use the machine's network and no network faults are
        possible. `faulty_disks` and `faulty_clocks` allow faults in those (Node.disk,
        Node.clock). `paced` allows `undisturbed`."""
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="kvorum-cluster-", dir=parent))
        self.arguments = list(arguments)
        self.keep = keep
        self.faulty = (faulty_disks, faulty_clocks)
        self.paced_clock = PacedClock(self.folder) if paced else None
        self.nodes = []
        self.names = itertools.count(1)
        self.rules = {}  # (from node, to node): a rule of the proxy
        self.proxy = Proxy() if proxied else None
        try:
            for _ in range(size):
                self.join()
            if size > 0:
                self.wait_members(size, learners=1 - size % 2)
        except BaseException:
            self.show_logs()
            self.close()
            raise

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            self.show_logs()
        self.close()

    def close(self):
        for node in self.nodes:
            if node.running():
                node.kill()
            node.output.close()
        if self.proxy is not None:
            self.proxy.close()
        if not self.keep:
            shutil.rmtree(self.folder, ignore_errors=True)

    def show_logs(self):
        for node in self.nodes:
            print(f"--- log of node {node.name} ({node.id})\n{node.log()}--- end", flush=True)

    # Members.

    def add_node(self, **options):
        """Creates a node without starting it."""
        join = next((node for node in self.nodes if node.running()), None)
        arguments = options.get("arguments", self.arguments)
        proxied = self.proxy is not None
        node = Node(next(self.names), self.folder, join, arguments, proxied, *self.faulty)
        node.site, node.replica = options.get("site"), options.get("replica", False)
        node.paced_clock = self.paced_clock
        self.nodes.append(node)
        if self.proxy is not None:
            self.proxy.listen(node.address_port, node.peer_port)
        return node

    def join(self, **options):
        node = self.add_node(**options).start()
        self.apply_rules()
        return node

    def start_sites(self, voters=3, replicas=3):
        """Fills an empty cluster: voters in the east, and replicas in the west."""
        for _ in range(voters):
            self.join(site="east")
        for _ in range(replicas):
            self.join(site="west", replica=True)
        self.wait_voters(voters + replicas)
        self.wait_caught_up()

    def at(self, site):
        return [node for node in self.nodes if node.site == site]

    def move_voters(self, site):
        """RAFT MOVE. Afterwards, a node that joins again gets the kind that its site has now."""

        def moved():
            try:
                return self.wait_leader().call("RAFT", "MOVE", site, timeout=WAIT_SECONDS)
            except (OSError, harness.ReplyError) as error:
                if str(error).startswith("ERR"):
                    raise
                return None

        harness.wait_until(moved, f"the voters are at {site}", WAIT_SECONDS, 0.02)
        for node in self.nodes:
            node.replica = node.site != site

    def forget(self, node):
        """Removes a node that is no longer a member from the list."""
        if node.running():
            node.kill()
        node.output.close()
        self.nodes.remove(node)

    def up(self):
        return [node for node in self.nodes if node.running() and not node.paused]

    def leader(self, among=None):
        """The leader of the highest term that a majority of `among` follows, or None."""
        nodes = self.up() if among is None else among
        statuses = {node: node.status() for node in nodes}
        known = {node: status for node, status in statuses.items() if status}
        for node, status in known.items():
            if status["role"] != "leader":
                continue
            following = sum(
                other["leader"] == status["node"] and other["term"] == status["term"]
                for other in known.values()
            )
            if following * 2 > len(nodes) and status["lease_ms"] > 0:
                return node
        return None

    def wait_leader(self, among=None, other_than=None, seconds=WAIT_SECONDS):
        def found():
            leader = self.leader(among)
            return leader if leader is not other_than else None

        return harness.wait_until(found, "a leader that a majority follows", seconds, 0.01)

    def write(self, key, value, among=None, seconds=WAIT_SECONDS):
        """Waits until a leader that a majority of `among` follows has acknowledged the write."""

        def written():
            leader = self.leader(among)
            if leader is None:
                return False
            try:
                return leader.call("SET", key, value, timeout=leader.status_seconds) == "OK"
            except (OSError, harness.ReplyError):
                return False

        harness.wait_until(written, f"{key} is written", seconds, 0.01)

    def make_leader(self, node):
        """Waits until `node` is the leader."""

        def leads():
            leader = self.wait_leader()
            if leader is not node:
                with contextlib.suppress(OSError, harness.ReplyError):
                    leader.call("RAFT", "TRANSFER", node.id)
            return leader is node

        harness.wait_until(leads, f"node {node.name} leads", WAIT_SECONDS, 0.02)

    def pacing(self):
        """A block in which a busy machine causes no timeouts in the running nodes."""
        assert self.paced_clock, "this needs Cluster(paced=True)"
        return self.paced_clock.following(each.process for each in (*self.up(), self.proxy) if each)

    def undisturbed(self, action, field="term"):
        """Checks that `action` leaves this field of RAFT STATUS unchanged, and returns its result.
        For actions that must outlast an election timeout, which rules out STEADY."""

        def value():
            self.wait_equal()
            return harness.wait_until(self.wait_leader().status, "the leader answers")[field]

        with self.pacing():
            before = value()
            result = action()
            after = value()
        assert after == before, f"{field} has changed from {before} to {after}"
        return result

    def follower(self):
        leader = self.wait_leader()
        return next(node for node in self.up() if node is not leader)

    def wait_voters(self, count, seconds=WAIT_SECONDS):
        self.wait_members(count, learners=0, seconds=seconds)

    def wait_members(self, count, learners, seconds=WAIT_SECONDS):
        """Waits until every running node reports this many members and learners. A member that
        would make the number of voters even stays a learner."""

        def settled():
            for node in self.up():
                members = node.members()
                if members is None or len(members) != count:
                    return False
                if sum(member["kind"] == b"learner" for member in members) != learners:
                    return False
            return True

        self.wait_leader(seconds=seconds)
        what = f"{count} members, {learners} of them learners, known to all"
        harness.wait_until(settled, what, seconds, 0.02)

    def wait_removed(self, node, seconds=WAIT_SECONDS):
        """Waits until the process of a removed node has stopped by itself. Returns its exit
        code."""
        harness.wait_until(lambda: not node.running(), f"node {node.name} ends", seconds, 0.02)
        return node.process.returncode

    def wait_refused(self, node, key, value, seconds=WAIT_SECONDS):
        """Waits until a node has stopped because its data folder is an old copy. Until then it must
        answer consistent reads of `key` only with its newest value."""

        def ended():
            for policy in ("LEASE", "LINEARIZABLE"):
                try:
                    with harness.Client(node.port, timeout=STATUS_SECONDS) as client:
                        client.call("CLIENT", "CONSISTENCY", policy)
                        found = client.call("GET", key)
                except (OSError, harness.ReplyError):
                    continue
                if found != value:
                    raise RuntimeError(f"node {node.name} has {found} on an old copy of its data")
            return not node.running()

        harness.wait_until(ended, f"node {node.name} ends on an old copy", seconds, 0.001)
        if node.process.returncode != 1 or f"(RAFT REMOVE {node.id})" not in node.log():
            raise RuntimeError(f"node {node.name} does not say that its data is an old copy")

    def restart_dead(self):
        for node in self.nodes:
            if node.paused:
                node.resume()
            if not node.running():
                node.start()

    def restore(self, size=None):
        """Ends all faults and waits until the cluster has recovered."""
        self.heal()
        for node in self.nodes:
            if node.disk is not None:
                node.disk.well()
            if node.clock is not None:
                node.clock.right()
        self.restart_dead()
        self.wait_voters(size or len(self.nodes))

    # The network between them.

    def apply_rules(self):
        if self.proxy is None:
            return
        self.proxy.rules(
            [
                [source.id, target.address_port, rule]
                for (source, target), rule in self.rules.items()
                if source.id != 0
            ]
        )

    def set_rule(self, source, target, **rule):
        self.rules[source, target] = rule
        self.apply_rules()

    def one_way(self, source, target, mode="hold"):
        """Blocks what `source` sends to `target`."""
        self.set_rule(source, target, mode=mode)

    def part(self, groups, mode="hold", **rule):
        """Only nodes in the same group can reach each other. A node in several groups is a
        bridge."""
        rule["mode"] = mode
        for source, target in itertools.permutations(self.nodes, 2):
            if not any(source in group and target in group for group in groups):
                self.rules[source, target] = rule
        self.apply_rules()

    def isolate(self, node, mode="hold", **rule):
        self.part([[node], [other for other in self.nodes if other is not node]], mode, **rule)

    def degrade(self, **rule):
        """Applies one rule to all directions between all nodes."""
        for source, target in itertools.permutations(self.nodes, 2):
            self.rules[source, target] = rule
        self.apply_rules()

    def heal(self):
        self.rules.clear()
        self.apply_rules()

    # What they hold.

    def applied_by_all(self):
        """The applied index, if it is the same on all running nodes and nothing is in progress,
        otherwise 0."""
        statuses = [node.status() for node in self.up()]
        if not all(statuses):
            return 0
        indices = {status["applied_index"] for status in statuses}
        return statuses[0]["commit_index"] if indices == {statuses[0]["commit_index"]} else 0

    def wait_caught_up(self, seconds=WAIT_SECONDS):
        """Waits until all running nodes have applied what is committed now, even if more is
        written."""
        leader = self.wait_leader(seconds=seconds)
        index = harness.wait_until(leader.status, "the leader answers", seconds)["commit_index"]

        def caught_up():
            statuses = [node.status() for node in self.up()]
            return all(status and status["applied_index"] >= index for status in statuses)

        harness.wait_until(caught_up, f"all nodes have applied {index}", seconds, 0.02)

    def wait_equal(self, seconds=WAIT_SECONDS):
        return harness.wait_until(
            self.applied_by_all, "all nodes have applied the same", seconds, 0.02
        )

    def differences(self, seconds=WAIT_SECONDS):
        """Returns the differences between all running nodes, read on each of them: [] if there are
        none. A write with an unknown outcome may arrive after its client has gone. Changes that it
        makes during the comparison do not count. Nor does a key that has just expired on one node:
        the entry that removes it everywhere follows."""
        before, result = self.wait_equal(), []

        def stood_still():
            nonlocal before, result
            result = self.compare()
            if result:
                with contextlib.suppress(TimeoutError):
                    harness.wait_until(
                        lambda: self.applied_by_all() != before, "a removal", REMOVAL_SECONDS, 0.02
                    )
            before, begun = self.wait_equal(), before
            return begun == before

        harness.wait_until(stood_still, "nodes that can be compared", seconds, 0.02)
        return result

    def compare(self):
        """The same, even if writes are in progress."""
        found = [contents(node) for node in self.up()]
        first = found[0]
        result = []
        for node, other in zip(self.up()[1:], found[1:]):
            for key in sorted(first.keys() | other.keys()):
                if first.get(key) != other.get(key):
                    result.append((node.name, key, first.get(key), other.get(key)))
        return result


def contents(node):
    """Every key of every database with its DUMP on this node. A value that is too large for DUMP is
    compared by RAFT CHECK."""
    result = {}
    with harness.Client(node.port) as client:
        client.call("CLIENT", "CONSISTENCY", "EVENTUAL")
        keyspace = client.call("INFO", "keyspace").decode()
        for database in re.findall(r"^db(\d+):", keyspace, re.MULTILINE):
            client.call("SELECT", database)
            cursor = None
            while cursor != b"0":
                cursor, keys = client.call("SCAN", cursor or 0, "COUNT", 1000)
                dumps = client.pipeline([("DUMP", key) for key in keys])
                for key, dump in zip(keys, dumps):
                    result[database, key] = dump if isinstance(dump, bytes) else str(dump)
    return result

