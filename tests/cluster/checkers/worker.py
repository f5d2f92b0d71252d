"""The clients that loads consist of. Each has its own thread and connection, and moves from node to
node, at the latest when its node fails."""

import collections
import random
import threading
import time

from tests.clients.harness import Client, ReplyError, wait_until

TIMEOUT_SECONDS = 8.0  # longer than a node lets a request wait
PAUSE_SECONDS = 0.005  # before retrying
OPERATIONS_ON_ONE_NODE = 300
WAIT_SECONDS = 60
NOTHING_WRITTEN = ("CLUSTERDOWN", "TRYAGAIN", "EXECABORT")


class Wrong(Exception):
    """An answer that no order of operations explains."""


class Lost(Exception):
    """The connection is broken or silent, so pending operations have unknown outcomes."""


class Connection:
    """A connection to one node, created when needed, with the consistency level of its client."""

    def __init__(self, node, policy, database=0):
        self.node = node
        self.client = None
        try:
            self.client = Client(node.port, timeout=TIMEOUT_SECONDS)
            self.client.call("CLIENT", "CONSISTENCY", policy)
            self.client.call("SELECT", database)
        except (OSError, ReplyError) as error:
            self.close()
            raise Lost(str(error)) from error

    def __call__(self, *commands, seconds=TIMEOUT_SECONDS):
        """Sends all commands in one write and returns their replies. It waits for these as long as
        this, and for any length of time if `seconds` is None."""
        try:
            self.client.socket.settimeout(seconds)
            return self.client.pipeline(commands)
        except (OSError, ValueError) as error:
            raise Lost(str(error)) from error

    def close(self):
        if self.client is not None:
            self.client.close()


def ask(node, database, *commands, policy="LINEARIZABLE"):
    """The replies of a node that is expected to work."""
    with Client(node.port, timeout=WAIT_SECONDS) as client:
        client.call("CLIENT", "CONSISTENCY", policy)
        client.call("SELECT", database)
        replies = client.pipeline(commands)
    for reply in replies:
        if isinstance(reply, ReplyError):
            raise reply
    return replies


class Worker(threading.Thread):
    """One client. Subclasses implement one step, which is repeated."""

    policy = "LINEARIZABLE"
    database = 0

    def __init__(self, load, number):
        super().__init__(daemon=True)
        self.load = load
        self.number = number
        self.chance = random.Random(f"{load.seed} {number}")
        self.connection = None
        self.steps_here = 0
        self.operations = []
        self.counts = collections.Counter()
        self.wrong = []
        self.refusals = []

    def run(self):
        while not self.load.ending.is_set():
            try:
                if self.connection is None:
                    self.connect()
                self.step()
                self.steps_here += 1
                done = self.steps_here > OPERATIONS_ON_ONE_NODE
                if done or self.connection.node in self.load.avoided:
                    self.leave()
            except Lost as error:
                self.counts["connection lost"] += 1
                self.refusals.append(f"connection lost: {error}")
                self.leave()
                self.load.ending.wait(PAUSE_SECONDS)
            except Exception as error:  # of this thread; reported when the load ends
                self.wrong.append(error)
                return
        self.leave()

    def connect(self):
        nodes = self.load.nodes()
        first = self.number if self.steps_here == 0 else self.chance.randrange(len(nodes))
        self.connection = Connection(nodes[first % len(nodes)], self.policy, self.database)
        self.steps_here = 0

    def leave(self):
        if self.connection is not None:
            self.connection.close()
            self.connection = None
        self.steps_here = max(1, self.steps_here)

    def done(self, is_write):
        self.counts["writes" if is_write else "reads"] += 1

    def refused(self, reply):
        """Counts an error. Returns whether it means that nothing was written, rather than an
        unknown outcome."""
        code = str(reply).split()[0]
        self.refusals.append(str(reply))
        self.counts[code] += 1
        if code not in (*NOTHING_WRITTEN, "UNCERTAIN"):
            raise Wrong(f"client {self.number} on node {self.connection.node.name}: {reply}")
        self.load.ending.wait(PAUSE_SECONDS)
        return code in NOTHING_WRITTEN


class Workers:
    """Clients that work until the end of the `with` block. Then their records are judged."""

    def __init__(self, cluster, seed=None, nodes=None):
        """`nodes` returns the nodes that clients use. By default, all that have ever answered."""
        self.cluster = cluster
        self.seed = random.randrange(2**32) if seed is None else seed
        self.nodes = nodes or self.started
        self.avoided = set()
        self.ending = threading.Event()
        self.workers = []

    def start(self, *workers):
        self.workers += workers
        for worker in workers:
            worker.start()

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.end()
        if kind is None:
            self.check()
            self.judge()

    def end(self):
        self.ending.set()
        for worker in self.workers:
            worker.join()

    def judge(self):
        """Raises an exception if something is wrong with what the clients saw."""

    def started(self):
        return [node for node in self.cluster.nodes if node.id and node not in self.avoided]

    def avoid(self, node):
        """Waits until no client is connected to `node` any more."""
        self.avoided.add(node)

        def left():
            connections = [worker.connection for worker in self.workers]
            return all(each is None or each.node is not node for each in connections)

        wait_until(left, f"clients have left node {node.name}", WAIT_SECONDS, 0.01)

    def check(self):
        """Raises what a client has found to be wrong so far."""
        for worker in self.workers:
            for wrong in worker.wrong:
                raise wrong

    def writes(self):
        return sum(worker.counts["writes"] for worker in self.workers)

    def go_on(self, writes=300, seconds=0.0, within=WAIT_SECONDS):
        """Waits until this many more writes are acknowledged, and at least this long."""
        first, begin = self.writes(), time.monotonic()

        def enough():
            if any(worker.wrong for worker in self.workers):
                return True
            return self.writes() >= first + writes and time.monotonic() >= begin + seconds

        wait_until(enough, f"{writes} more writes", seconds + within, 0.01)
        self.check()

    def counts(self):
        return sum((worker.counts for worker in self.workers), collections.Counter())

    def refusals(self):
        return [refusal for worker in self.workers for refusal in worker.refusals]
