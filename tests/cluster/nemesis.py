"""Random faults for tools/torture, from one seed: one at a time, or a few together."""

import shutil
import threading
import time

from tests.clients import harness

SHORT_SECONDS = (0.05, 1.5)
LONG_SECONDS = (1.5, 6.0)
GIVEN_UP_SECONDS = 30  # RAFT commands are answered earlier
ENDED_SECONDS = 20
HANDED_OVER_SECONDS = 15  # raft.disk_stall_ms, an election, and a margin for a busy machine
CLOCK_ERROR_SECONDS = (2, 60, 3_600, 86_400, 30 * 86_400)


class Nemesis:
    """Injects faults into a cluster, one after the other, and reports them. `chance` determines its
    choices, but not their timing."""

    def __init__(self, cluster, chance, say):
        self.cluster = cluster
        self.chance = chance
        self.say = say
        self.size = len(cluster.nodes)
        self.faults = [
            self.kill,
            self.kill,
            self.kill_many,
            self.kill_behind_a_checkpoint,
            self.hang,
            self.hang,
            self.shut_down,
            self.isolate,
            self.isolate,
            self.split,
            self.bridge,
            self.one_way,
            self.degrade,
            self.narrow,
            self.flap,
            self.slow_disk,
            self.slow_disk,
            self.hanging_disk,
            self.hanging_disk,
            self.failing_disk,
            self.wrong_clock,
            self.wrong_clock,
            self.wrong_clock,
            self.old_copy,
            self.transfer,
            self.replace,
            self.lose_disk,
            self.move,
            self.replace_under_partition,
        ]
        if cluster.at("west"):
            self.faults += [self.move_voters] * 4

    def strike(self):
        """Injects one fault, sometimes a second one at the same time, then repairs everything."""
        for _ in range(1 if self.chance.random() < 0.7 else 2):
            self.chance.choice(self.faults)()
        self.cluster.restore(self.size)

    def last(self, seconds=None):
        low, high = seconds or self.chance.choice([SHORT_SECONDS, LONG_SECONDS])
        time.sleep(self.chance.uniform(low, high))

    def node(self):
        """A running node, in half of the cases the leader; None if no node is running."""
        running = self.cluster.up()
        leader = self.cluster.leader()
        if leader is not None and self.chance.random() < 0.5:
            return leader
        return self.chance.choice(running) if running else None

    def tell(self, what, node=None, more=""):
        name = "" if node is None else f" {node.name}"
        self.say(f"{what}{name}{more}")

    def kill(self):
        if node := self.node():
            self.tell("kill -9", node)
            node.kill()
            self.last()
            node.start()

    def kill_many(self):
        running = self.cluster.up()
        count = min(len(running), self.chance.randint(2, self.size))
        nodes = self.chance.sample(running, count)
        self.tell("kill -9", more=f" {' and '.join(str(node.name) for node in nodes)}")
        for node in nodes:
            node.kill()
        self.last(SHORT_SECONDS)
        for node in self.chance.sample(nodes, count):
            node.start()

    def kill_behind_a_checkpoint(self):
        if node := self.node():
            self.tell("kill -9 in a checkpoint of", node)
            try:
                node.call("BGSAVE")
            except Exception as error:  # a checkpoint is in progress, or no answer
                self.say(f"  {error}")
            time.sleep(self.chance.uniform(0, 0.05))
            node.kill()
            node.start()

    def hang(self):
        if node := self.node():
            self.tell("SIGSTOP", node)
            node.pause()
            self.last()
            self.tell("SIGCONT", node)
            node.resume()

    def shut_down(self):
        if node := self.node():
            self.tell("SIGTERM", node)
            code = node.stop()
            if code != 0:
                raise RuntimeError(f"node {node.name} ended with {code} on SIGTERM")
            self.last(SHORT_SECONDS)
            node.start()

    def mode(self):
        return self.chance.choice(["hold", "cut"])

    def isolate(self):
        if node := self.node():
            mode = self.mode()
            self.tell(f"isolate ({mode})", node)
            self.cluster.isolate(node, mode)
            self.last()
            self.cluster.heal()

    def split(self):
        nodes = self.chance.sample(self.cluster.nodes, len(self.cluster.nodes))
        at, mode = self.chance.randrange(1, len(nodes)), self.mode()
        groups = [nodes[:at], nodes[at:]]
        names = " | ".join(" ".join(str(node.name) for node in group) for group in groups)
        self.tell(f"split ({mode}) {names}")
        self.cluster.part(groups, mode)
        self.last()
        self.cluster.heal()

    def bridge(self):
        nodes = self.chance.sample(self.cluster.nodes, len(self.cluster.nodes))
        middle = nodes.pop()
        half = (len(nodes) + 1) // 2
        self.tell("bridge over", middle)
        self.cluster.part([[*nodes[:half], middle], [*nodes[half:], middle]], self.mode())
        self.last()
        self.cluster.heal()

    def one_way(self):
        source, target = self.chance.sample(self.cluster.nodes, 2)
        self.tell("one way: lost is what", source, f" sends to {target.name}")
        self.cluster.one_way(source, target, self.mode())
        self.last()
        self.cluster.heal()

    def degrade(self):
        rule = self.chance.choice(
            [
                {"delay_ms": 20, "jitter_ms": 50},
                {"delay_ms": 200, "jitter_ms": 100},
                {"stall": 0.2},
                {"rate": 200_000},
                {"rate": 2_000_000},
            ]
        )
        self.tell(f"slow network {rule}")
        self.cluster.degrade(**rule)
        self.last(LONG_SECONDS)
        self.cluster.heal()

    def narrow(self):
        """Slows down what one node sends, or what it receives."""
        if node := self.node():
            rate, sends = self.chance.choice([50_000, 500_000]), self.chance.random() < 0.5
            self.tell(f"{rate} bytes a second {'from' if sends else 'to'}", node)
            for other in self.cluster.nodes:
                if other is not node:
                    way = (node, other) if sends else (other, node)
                    self.cluster.set_rule(*way, rate=rate)
            self.last(LONG_SECONDS)
            self.cluster.heal()

    def slow_disk(self):
        """Slows down the disks of one node, of the largest possible minority, or of all nodes."""
        count = self.chance.choice([1, self.size // 2, self.size])
        nodes = self.chance.sample(self.cluster.nodes, count)
        seconds = self.chance.choice([0.02, 0.2, 1.0])
        names = " and ".join(str(node.name) for node in nodes)
        self.tell(f"syncs take {seconds} s on {names}")
        for node in nodes:
            node.disk.slow(seconds)
        self.last(LONG_SECONDS)
        for node in nodes:
            node.disk.well()

    def hanging_disk(self):
        """Stops the disk of one node or of all nodes. With one, the others must continue without
        it."""
        nodes = [self.node()] if self.chance.random() < 0.7 else self.cluster.nodes
        if nodes == [None]:
            return
        self.tell("syncs hang on", more=f" {' and '.join(str(node.name) for node in nodes)}")
        for node in nodes:
            node.disk.hang()
        others = [node for node in self.cluster.nodes if node not in nodes]
        if others:
            self.cluster.write("written while a disk hangs", "x", others, HANDED_OVER_SECONDS)
        self.last(LONG_SECONDS)
        for node in nodes:
            node.disk.well()

    def wrong_clock(self):
        """Changes the clock of one node, possibly during another fault. Lifetimes checks the
        effect."""
        if node := self.node():
            seconds = self.chance.choice(CLOCK_ERROR_SECONDS) * self.chance.choice([1, -1])
            self.tell("the clock of", node, f" jumps by {seconds:+} s")
            node.clock.wrong_by(seconds)
            self.last()
            self.chance.choice(
                [self.last, self.kill, self.kill_many, self.hang, self.isolate, self.transfer]
            )()
            self.last()
            self.tell("right is the clock of", node)
            node.clock.right()

    def failing_disk(self):
        """The node must stop at its next write."""
        if node := self.node():
            self.tell("a failing disk of", node)
            node.disk.fail()
            try:
                code = node.process.wait(ENDED_SECONDS)
            finally:
                node.disk.well()
            if code != 1:
                raise RuntimeError(f"node {node.name} ended with {code} when its disk failed")
            self.last(SHORT_SECONDS)
            node.start()

    def flap(self):
        period = self.chance.choice([50, 300, 1500])
        self.tell(f"links flap every {period} ms")
        self.cluster.degrade(mode=self.mode(), flap_ms=period)
        self.last(LONG_SECONDS)
        self.cluster.heal()

    def transfer(self):
        if node := self.node():
            self.tell("transfer leadership to", node)
            self.ask(node, "TRANSFER", node.id)

    def move_voters(self):
        """Moves the voters to the other site, often while another fault strikes."""
        self.cluster.restore(self.size)
        site = next(node.site for node in self.cluster.nodes if node.replica)
        node = self.chance.choice(self.cluster.nodes)
        self.tell(f"move the voters to the {site} through", node)
        asking = threading.Timer(self.chance.uniform(0, 0.3), self.ask, (node, "MOVE", site))
        asking.start()
        self.chance.choice([self.last, self.kill, self.kill_many, self.isolate, self.split])()
        self.cluster.restore(self.size)
        asking.join()
        self.cluster.move_voters(site)

    def ask(self, node, *words):
        """Sends a RAFT command that may be refused, depending on the state of the cluster."""
        try:
            return node.call("RAFT", *words, timeout=GIVEN_UP_SECONDS)
        except Exception as error:
            self.say(f"  RAFT {words[0]}: {error}")
            return None

    def replace(self):
        """Simulates a new disk: removes the node and lets it join with a new id."""
        self.cluster.restore(self.size)
        node = self.cluster.follower()
        self.tell("new disk of", node)
        old = node.id
        node.kill()
        asked = self.cluster.wait_leader()
        self.ask(asked, "REMOVE", old)
        self.finish_replacing(node, old, asked)

    def move(self):
        """A majority restarts at new addresses."""
        self.cluster.restore(self.size)
        moved = self.chance.sample(self.cluster.nodes, self.size // 2 + 1)
        for node in moved:
            self.tell("a new address for", node)
            node.kill()
            node.peer_port, node.address_port = harness.free_port(), harness.free_port()
            self.cluster.proxy.listen(node.address_port, node.peer_port)
        self.cluster.restore(self.size)
        addresses = {node.address.encode() for node in self.cluster.nodes}
        harness.wait_until(
            lambda: all(
                {member["peer_address"] for member in node.members() or []} == addresses
                for node in self.cluster.nodes
            ),
            "all know the new addresses",
            GIVEN_UP_SECONDS,
            0.05,
        )

    def lose_disk(self):
        """A member comes back empty, and must replace its old identity without an operator."""
        self.cluster.restore(self.size)
        node = self.chance.choice(self.cluster.nodes)
        self.tell("an empty disk and no operator for", node)
        old = node.id
        node.kill()
        node.wipe()
        node.join = self.chance.choice(self.cluster.up())
        node.start()
        self.cluster.apply_rules()
        harness.wait_until(
            lambda: all(int(member["id"]) != old for member in node.members() or [{"id": old}]),
            f"node {old} is replaced",
            GIVEN_UP_SECONDS,
            0.05,
        )
        self.cluster.wait_voters(self.size)

    def replace_under_partition(self):
        """Meanwhile, two of the remaining members can't reach each other."""
        self.cluster.restore(self.size)
        one, other = self.chance.sample(self.cluster.nodes, 2)
        self.tell("flapping link between", one, f" and {other.name} during")
        for source, target in ((one, other), (other, one)):
            self.cluster.set_rule(source, target, mode=self.mode(), flap_ms=500)
        node = next(node for node in self.cluster.nodes if node not in (one, other))
        old, asked = node.id, one
        self.tell("a new disk of", node)
        node.kill()
        self.ask(asked, "REMOVE", old)
        self.cluster.heal()
        self.finish_replacing(node, old, asked)

    def old_copy(self):
        """Restores a data folder from an old copy. The node must report this and stop, even if its
        vote is needed to elect a leader."""
        self.cluster.restore(self.size)
        node = self.cluster.follower()
        self.tell("an old copy of the data of", node)
        data, copy = node.folder / "data", node.folder / "copy"
        node.stop()
        shutil.copytree(data, copy)
        node.start()
        self.last()
        value = str(time.monotonic()).encode()
        self.cluster.write("newer than a copy", value)
        self.cluster.wait_caught_up()
        node.kill()
        shutil.rmtree(data)
        copy.rename(data)
        leader = self.cluster.wait_leader(among=self.cluster.nodes)
        leaderless = self.chance.random() < 0.5
        if leaderless:
            self.tell("killed is the leader,", leader)
            leader.kill()
        node.launch()
        self.cluster.wait_refused(node, "newer than a copy", value)
        if leaderless:
            leader.start()
        self.finish_replacing(node, node.id, self.cluster.wait_leader())

    def finish_replacing(self, node, old, asked):
        """Removes the node if the first attempt did not finish, and lets it join again."""
        leader = self.cluster.wait_leader(among=self.cluster.up())
        if any(int(member["id"]) == old for member in leader.members() or []):
            if self.ask(asked, "REMOVE", old) is None:
                raise RuntimeError(f"node {old} can't be removed from a cluster that is whole")
        node.wipe()
        node.join = asked
        node.start()
        self.cluster.apply_rules()
        self.cluster.wait_voters(self.size)
