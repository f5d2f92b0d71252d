#!/usr/bin/env python3
"""With default options, no sequence of commands leaves a cluster in a state that only more disk or
memory can repair. A write that does not fit gets NOSPACE and has no effect, and removals always
work. Runs in a mount namespace of its own, with a small tmpfs and a memory cap for each node.

KVORUM_SEED is the first seed of the random test, and KVORUM_SEEDS their number."""

import concurrent.futures
import contextlib
import os
import random
import re
import shutil
import subprocess
import time
import unittest

from tests.clients import harness
from tests.cluster.disk_full_test import SmallDisk, run_with_own_mounts
from tests.cluster.nodes import Cluster, Node
from tests.cluster.upgrade_test import unpack_release

MIB = 1 << 20
SECONDS = 120
NOISE = random.Random(0).randbytes(16 * MIB)  # so that nothing is compressed
RETRYABLE = ("TRYAGAIN", "CLUSTERDOWN", "LOADING", "UNCERTAIN")
COPIES = "for i = 1, ARGV[3] do redis.call('COPY', ARGV[1], ARGV[2] .. i) end return 1"


class CappedNode(Node):
    """Has the default cache for its memory."""

    memory_mib = 0

    def command(self):
        command = [*super().command(), "--storage.cache-bytes", "0"]
        return ["prlimit", f"--data={self.memory_mib * MIB}", "--core=0", *command]


@contextlib.contextmanager
def capped_cluster(machines, before_start=lambda node: None):
    """`machines` has the MiB of disk and of memory of each node."""
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(SmallDisk(disk * MIB)) for disk, _ in machines]
        cluster = stack.enter_context(Cluster(0, proxied=False))
        for name, disk in enumerate(disks):
            join = cluster.nodes[0] if cluster.nodes else None
            node = CappedNode(name, disk, join, harness.VERSIONS, False, False, False)
            node.memory_mib = machines[name][1]
            cluster.nodes.append(node)
            # The tests read the node's output, so a full disk must not cut it.
            subprocess.check_call(["fallocate", "--keep-size", "-l", "1MiB", node.output.name])
            before_start(node)
            node.start()
        cluster.wait_voters(len(machines), SECONDS)
        yield cluster


def pipeline(node, commands):
    """Only a member that gives up its store for a snapshot may close connections."""
    try:
        with harness.Client(node.port, timeout=SECONDS) as client:
            return client.pipeline(commands)
    except ConnectionError as error:
        if "gives up its store" not in node.whole_log():
            raise
        return [harness.ReplyError(f"UNCERTAIN {error}")] * len(commands)


def lacks_space(reply):
    return isinstance(reply, harness.ReplyError) and "NOSPACE" in str(reply)


def is_loading(node):
    with contextlib.suppress(OSError), harness.Client(node.port) as client:
        client.send("PING")
        return str(client.reply()).startswith("LOADING")


def wait_writable(node):
    write = [("SET", "writable", NOISE[:1000]), ("DEL", "writable")]
    what = f"node {node.name} takes writes"
    harness.wait_until(lambda: pipeline(node, write) == ["OK", 1], what, SECONDS, 0.05)


def all_compared(cluster):
    """Fails if they differ. A member takes no part while it compacts, as after a full disk."""
    (reply,) = pipeline(cluster.wait_leader(), [("RAFT", "CHECK")])
    if isinstance(reply, harness.ReplyError) and not str(reply).startswith("TRYAGAIN"):
        raise reply
    return all(f" {node.id}=" in str(reply) for node in cluster.nodes)


def make_hash(key, fields, size):
    return "HSET", key, *(word for at in range(fields) for word in (at, NOISE[at : at + size]))


def take_all_but(free_bytes, path):
    excess = shutil.disk_usage(path.parent).free - free_bytes
    with open(path, "ab") as file:
        if excess > 0:
            os.posix_fallocate(file.fileno(), file.tell(), excess)


def history_bytes(node):
    return int(re.search(rb"history_bytes:(\d+)", node.call("INFO", "everything"))[1])


class Directed(unittest.TestCase):
    def test_copies_that_fit_no_majority_are_refused_and_the_others_stay(self):
        with capped_cluster([(330, 256), (360, 256), (900, 256)]) as cluster:
            node = cluster.follower()
            self.assertEqual(node.call(*make_hash("source", 200, 50_000)), 200)
            (reply,) = pipeline(node, [("EVAL", COPIES, 0, "source", "scripted", 80)])
            self.assertTrue(lacks_space(reply), reply)
            replies = pipeline(node, [("COPY", "source", f"copy{i}") for i in range(80)])
            self.assertTrue(all(reply == 1 or lacks_space(reply) for reply in replies), replies)
            self.assertTrue(2 <= replies.count(1) <= 25, replies)
            cluster.wait_caught_up(SECONDS)
            for each in cluster.nodes:
                each.kill()
            cluster.restart_dead()
            cluster.wait_caught_up(SECONDS)
            made = {f"copy{i}".encode() for i, reply in enumerate(replies) if reply == 1}
            self.assertEqual(set(node.call("KEYS", "*")), made | {b"source"})
            self.assertEqual(cluster.wait_leader().call("FLUSHALL"), "OK")
            for each in cluster.nodes:
                wait_writable(each)

    def test_a_full_disk_takes_removals_and_renewals_without_a_growing_history(self):
        with capped_cluster([(420, 512)]) as cluster:
            node = cluster.nodes[0]
            node.call("SET", "lock", "mine", "PX", 600_000)
            node.call(*make_hash("0", 20, 45_000))
            keys = [str(number) for number in range(100)]
            for key in keys[1:]:
                harness.wait_until(lambda: pipeline(node, [("COPY", 0, key)]) == [1], "room")
            self.assertEqual(node.call("SAVE"), "OK")
            renewal = [("SET", "lock", "mine", "PX", 600_000), ("SET", "new", 1, "PX", 1)]

            def only_renews():
                take_all_but(60 * MIB, node.folder / "other")  # the log gives room back
                renewed, added = pipeline(node, renewal)
                return renewed == "OK" and lacks_space(added)

            harness.wait_until(only_renews, "the budget is used up")
            before = history_bytes(node)
            self.assertEqual(pipeline(node, [("EXPIRE", key, 3600) for key in keys]), [1] * 100)
            self.assertEqual(node.call("ACL", "SETUSER", "filler", "off"), "OK")
            unlock = node.call("SCRIPT", "LOAD", "return redis.call('DEL', KEYS[1])")
            self.assertEqual(node.call("EVALSHA", unlock, 1, "lock"), 1)
            mixed = [("MULTI",), ("SET", "new", 1), ("DEL", keys.pop()), ("EXEC",)]
            self.assertEqual(pipeline(node, mixed)[-1], ["OK", 1])
            self.assertLess(history_bytes(node), before + MIB)
            self.assertEqual(node.restart().call("DEL", *keys), len(keys))
            wait_writable(node)

    def test_edits_do_not_take_the_room_of_a_borrowed_reserve(self):
        with capped_cluster([(300, 256)]) as cluster:
            node = cluster.nodes[0]
            self.assertEqual(pipeline(node, [("SET", "key", 1), ("SAVE",)]), ["OK", "OK"])
            node.kill()
            os.truncate(node.folder / "data/reserve", MIB)
            take_all_but(50 * MIB, node.folder / "other")
            node.start()

            def is_refused():
                return lacks_space(pipeline(node, [("PERSIST", "key"), ("EXPIRE", "key", 900)])[1])

            harness.wait_until(is_refused, "a deadline is refused")
            self.assertEqual(node.call("DEL", "key"), 1)

    def test_long_requests_do_not_block_the_log(self):
        def names(megabytes):
            return [b"%060000d" % number for number in range(megabytes * MIB // 60_000)]

        with capped_cluster([(300, 1024)] * 3) as cluster:
            (reply,) = pipeline(cluster.follower(), [("DEL", *names(150))])
            self.assertTrue(lacks_space(reply), reply)
            # Each of these fits.
            removal = [("DEL", *names(60))]
            with concurrent.futures.ThreadPoolExecutor(6) as pool:
                replies = list(pool.map(lambda node: pipeline(node, removal)[0], cluster.nodes * 2))
            self.assertIn(0, replies)
            for each in cluster.nodes:
                wait_writable(each)

    def test_the_history_gives_way_for_the_smallest_disk(self):
        with capped_cluster([(900, 512)] * 3) as cluster:
            leader, _, smallest = cluster.nodes
            for number in range(140):
                self.assertEqual(leader.call("SET", "key", NOISE[number * 1000 :][:MIB]), "OK")
            self.assertEqual(leader.call("FLUSHALL"), "OK")
            cluster.wait_caught_up(SECONDS)
            for each in cluster.nodes:
                self.assertEqual(each.call("SAVE"), "OK")

            def is_cut():
                if "older half" in leader.whole_log():
                    return True
                take_all_but(44 * MIB, smallest.folder / "other")  # the log gives room back

            harness.wait_until(is_cut, "the history is cut", SECONDS, 0.05)
            wait_writable(smallest)
            self.assertGreater(history_bytes(leader), 8 * MIB)

    def test_a_start_without_room_removes_the_log_that_the_store_has(self):
        with capped_cluster([(400, 512)]) as cluster:
            node = cluster.nodes[0]
            (segment,) = node.folder.glob("data/wal/*.wal")
            os.link(segment, node.folder / "segment")
            self.assertEqual(node.call("SET", "key", NOISE[: 4 * MIB]), "OK")
            harness.wait_until(lambda: node.call("SAVE") and not segment.exists(), "a new segment")
            node.kill()
            # As after a crash right after the checkpoint, with too little room for another one.
            os.rename(node.folder / "segment", segment)
            os.truncate(node.folder / "data/reserve", MIB)
            take_all_but(0, node.folder / "other")
            self.assertEqual(node.start().call("GET", "key"), NOISE[: 4 * MIB])
            self.assertFalse(segment.exists())

    def test_a_replay_that_does_not_fit_on_the_disk_ends_and_is_read(self):
        with capped_cluster([(700, 2048)]) as cluster:
            node = cluster.nodes[0]
            values = {f"key{number}": NOISE[number : number + 1000] for number in range(25_000)}
            self.assertEqual(set(pipeline(node, [("SET", *row) for row in values.items()])), {"OK"})
            node.kill()
            os.truncate(node.folder / "data/reserve", 12 * MIB)
            take_all_but(0, node.folder / "other")
            for _ in range(2):
                self.assertTrue(node.start().call("MGET", *values) == list(values.values()))
                with self.assertRaisesRegex(harness.ReplyError, "no checkpoint"):
                    node.call("SAVE")
                node.kill()
            node.start()
            os.remove(node.folder / "other")
            wait_writable(node)

    def test_half_of_a_small_disk_takes_values_beside_the_whole_history(self):
        with capped_cluster([(600, 4096)]) as cluster:
            node = cluster.nodes[0]
            for first in range(0, 300 * 256, 256):
                writes = [("SET", at, NOISE[at : at + 4096]) for at in range(first, first + 256)]
                self.assertEqual(set(pipeline(node, writes)), {"OK"}, f"after {first // 256} MiB")
            self.assertGreater(history_bytes(node), 127 * MIB)

    def test_a_node_at_rest_gives_back_the_room_that_a_burst_took(self):
        with capped_cluster([(4096, 4096)]) as cluster:
            node = cluster.nodes[0]
            self.overwrite_in_a_burst(node)

            def has_settled():
                return shutil.disk_usage(node.folder).used < history_bytes(node) + 100 * MIB

            # Sooner than the periodic checkpoint.
            harness.wait_until(has_settled, "the folder shrinks", 45, 0.1)

    def test_the_store_shrinks_after_a_burst_although_a_few_writes_go_on(self):
        with capped_cluster([(4096, 4096)]) as cluster:
            node = cluster.nodes[0]
            self.overwrite_in_a_burst(node)

            def has_settled():
                node.call("INCR", "renewals")
                segment = 64 * MIB  # of the log, which stays in use
                used = shutil.disk_usage(node.folder).used
                return used < history_bytes(node) + segment + 100 * MIB

            harness.wait_until(has_settled, "the folder shrinks", 45, 0.1)

    def overwrite_in_a_burst(self, node):
        for at in range(400):
            writes = [("SET", key, NOISE[at : at + 16384]) for key in range(64)]
            self.assertEqual(set(pipeline(node, writes)), {"OK"})

    def test_a_folder_that_version_1_0_could_not_open_any_more_opens(self):
        def unpack(node):
            unpack_release("a5265e36", "overfull", node.folder)

        with capped_cluster([(400, 256)], unpack) as cluster:
            node = cluster.nodes[0]
            self.assertEqual(node.call("DBSIZE", timeout=SECONDS), 41)
            self.assertEqual(node.call("HLEN", "copy39"), 400)
            self.assertEqual(node.call("FLUSHALL", timeout=SECONDS), "OK")
            wait_writable(node)


class Clients:
    """Sends random commands to random nodes, and knows which keys exist."""

    def __init__(self, cluster, choices, outgrown):
        self.cluster, self.choices = cluster, choices
        self.outgrown = outgrown  # the node whose disk is much smaller than the others, or None
        self.keys = []  # exist, without a near deadline
        self.absent = set()
        self.names = (f"key{number}:" for number in range(1 << 30))
        self.refused = 0

    def send(self, commands, node=None):
        replies = pipeline(node or self.choices.choice(self.cluster.nodes), commands)
        for reply in replies:
            if isinstance(reply, harness.ReplyError):
                assert lacks_space(reply) or str(reply).startswith(RETRYABLE), reply
        return replies

    def create(self, commands):
        """Each command makes the key that it is listed under."""
        for key, reply in zip(commands, self.send(list(commands.values()))):
            if lacks_space(reply):
                self.absent.add(key)
                self.refused += 1
            elif not isinstance(reply, harness.ReplyError):
                self.keys.append(key)

    def new_keys(self, most):
        return [next(self.names) for _ in range(self.choices.randint(1, most))]

    def grow(self):
        size = self.choices.choice([900, 45_000, 900_000])
        fields = self.choices.choice([1, 5 * MIB // size])
        elements = [NOISE[at : at + size] for at in range(min(fields, 2000))]
        shape = self.choices.choice([
            lambda key: ("SET", key, NOISE[: size * len(elements)]),
            lambda key: make_hash(key, len(elements), size),
            lambda key: ("RPUSH", key, *elements),
            lambda key: ("SETRANGE", key, 400 * MIB, elements[0]),
        ])
        self.create({key: shape(key) for key in self.new_keys(4)})

    def copy(self):
        source = self.choices.choice(self.keys)
        self.create({key: ("COPY", source, key) for key in self.new_keys(120)})

    def copy_in_script(self):
        prefix, count = next(self.names), self.choices.choice([3, 30, 300])
        copies = ("EVAL", COPIES, 0, self.choices.choice(self.keys), prefix, count)
        self.create({f"{prefix}{count}": copies})

    def remove(self, commands):
        """A member with a full disk may lag, so the client goes on to others."""

        def removed():
            replies = self.send(commands)
            return not any(isinstance(reply, harness.ReplyError) for reply in replies)

        harness.wait_until(removed, f"{commands[0][0]} works", SECONDS, 0.05)

    def give_deadlines(self):
        self.remove([("EXPIRE", key, 3600) for key in self.keys])

    def delete(self):
        gone = self.choices.sample(self.keys, (len(self.keys) + 3) // 4)
        command = self.choices.choice([("DEL",), ("PEXPIRE", 1)])
        self.remove([(command[0], key, *command[1:]) for key in gone])
        self.keys = [key for key in self.keys if key not in gone]
        self.absent.update(gone)

    def restart(self):
        chosen = self.choices.sample(self.cluster.nodes, self.choices.choice([1, 3]))
        for node in chosen:
            node.kill()
        # A member that has given up its store only answers once the others are back.
        for node in chosen:
            node.launch()
        for node in chosen:
            harness.wait_until(lambda: self.is_back(node), f"node {node.name} is back", SECONDS)

    def is_back(self, node):
        """A follower that the data has outgrown keeps loading until enough of it is removed."""
        return node.ready() or (node is self.outgrown and is_loading(node))

    def step(self):
        steps = [self.grow, self.copy, self.copy_in_script, self.give_deadlines, self.delete]
        weights = [4, 6, 2, 2, 2, 1]
        (self.choices.choices([*steps, self.restart], weights)[0] if self.keys else self.grow)()
        for node in self.cluster.nodes:
            assert node.running(), f"node {node.name} has ended with {node.process.returncode}"

    def check(self):
        def found():
            (keys,) = self.send([("KEYS", "*")])
            return not isinstance(keys, harness.ReplyError) and [{key.decode() for key in keys}]

        (keys,) = harness.wait_until(found, "a node lists the keys", SECONDS, 0.05)
        assert keys >= set(self.keys), f"lost: {set(self.keys) - keys}"
        assert not keys & self.absent, f"refused or removed, but there: {keys & self.absent}"


class Random(unittest.TestCase):
    def run_seed(self, seed):
        choices = random.Random(seed)
        machines = [(choices.randint(230, 400), choices.choice([256, 384, 512])) for _ in range(3)]
        # A follower that is much smaller than the majority often has to give up its store.
        is_lopsided = harness.sized(False, seed % 4 == 0)
        if is_lopsided:
            disks = [230 if at == seed % 3 else choices.choice([520, 800]) for at in range(3)]
            machines = [(disk, memory) for disk, (_, memory) in zip(disks, machines)]
        with capped_cluster(machines) as cluster:
            clients = Clients(cluster, choices, cluster.nodes[seed % 3] if is_lopsided else None)
            while clients.refused == 0:
                clients.step()
            for _ in range(12):
                clients.step()
            if is_lopsided:
                for step in (Node.kill, Node.launch):
                    for node in cluster.nodes:
                        step(node)
                for node in cluster.nodes:
                    if node is not clients.outgrown:
                        harness.wait_until(node.ready, "the majority is back", SECONDS)
            clients.check()
            clients.remove([("FLUSHALL",)])
            for node in cluster.nodes:
                wait_writable(node)
            harness.wait_until(lambda: all_compared(cluster), "all members compare", SECONDS, 0.05)

    def test_seeds(self):
        first = int(os.environ.get("KVORUM_SEED", random.randrange(1 << 31)))
        count = int(os.environ.get("KVORUM_SEEDS", harness.sized(1, 200)))
        for seed in range(first, first + count):
            began = time.monotonic()
            with self.subTest(KVORUM_SEED=seed):
                self.run_seed(seed)
                print(f"seed {seed} passed in {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    run_with_own_mounts()
