"""The load of etcd's API for tests with faults. Clients on all nodes write, read, compact, hold
leases and watch. They record what they saw and when, and model.py judges that at the end.

Nothing else may write through etcd's API meanwhile."""

import itertools
import time

from tests.clients import harness
from tests.cluster.checkers.worker import WAIT_SECONDS, Lost, Worker, Workers, Wrong
from tests.etcd import client as grpc
from tests.etcd import messages as m
from tests.etcd import model, servers
from tests.etcd.client import EVERYTHING, Failure
from tests.etcd.messages import message

CALL_SECONDS = 2.0
STEP_SECONDS = 0.01
POLL_SECONDS = 0.05
STAY_SECONDS = (0.02, 1.5)
KEYS = [b"keys/%d" % number for number in range(10)]
LAST_KEY = KEYS[3]  # every watcher sees it
SPANS = [EVERYTHING, (b"keys/", b"keys0"), (KEYS[2], KEYS[6]), (LAST_KEY, b"")]
REFUSALS = (grpc.COMPACTED, grpc.FUTURE, grpc.NO_LEASE)
UNKNOWN_OUTCOMES = [grpc.UNAVAILABLE, grpc.DEADLINE_EXCEEDED, grpc.RESOURCE_EXHAUSTED]
RESUMABLE = [grpc.UNAVAILABLE, grpc.INTERNAL]  # clientv3 gives a watch up after any other code
OLD_CODES = [grpc.UNKNOWN, grpc.CANCELLED]  # etcd 3.4 passes on some errors of Go and of raft

_lease_ids = itertools.count(1)


class Connection(grpc.Client):
    def __init__(self, node):
        super().__init__(node.etcd_port, timeout=CALL_SECONDS)
        self.node = node


class Client(Worker):
    def __init__(self, load, number, home=None):
        """With a `home`, the client uses only that node."""
        super().__init__(load, number)
        self.home = home
        self.sessions = []

    def connect(self):
        self.connection = Connection(self.home or self.chance.choice(self.load.nodes()))
        self.steps_here = 0

    def where(self):
        return f"of client {self.number} on node {self.connection.node.name}"

    def lose(self, failure, codes):
        if failure.code not in codes + OLD_CODES * self.load.is_old:
            raise Wrong(f"a call {self.where()} has ended with {failure!r}")
        self.load.ending.wait(POLL_SECONDS)
        raise Lost(failure.text)

    def call(self, method, **fields):
        """Returns the reply, or None after a refusal."""
        request = m.class_of(method, "Request")(**fields)
        op = model.Operation(method, request, time.monotonic(), where=self.where())
        self.operations.append(op)
        outcome = self.connection.outcome(method, request)
        if isinstance(outcome, Failure) and outcome.text not in REFUSALS:
            self.counts["unknown"] += method != "Range"
            self.lose(outcome, UNKNOWN_OUTCOMES)
        op.returned, op.outcome = time.monotonic(), outcome
        self.done(method in model.WRITES)
        if op.reply:
            self.load.revision = max(self.load.revision, op.reply.header.revision)
        return op.reply

    def follow(self, span, start, is_done, prev_kv=True):
        """Yields the messages of a new watch, until it is canceled or `is_done` returns true."""
        fields = {"key": span[0], "range_end": span[1], "start_revision": start, "prev_kv": prev_kv}
        session = model.Session(message("WatchCreateRequest", **fields), where=self.where())
        self.sessions.append(session)
        with self.connection.watch() as stream:
            stream.send(create_request=session.request)
            while not is_done() and not self.load.ending.is_set():
                if self.chance.random() < 0.1 and not self.load.is_old:
                    stream.request_progress()
                try:
                    response = stream.poll(POLL_SECONDS)
                except Failure as failure:
                    self.lose(failure, RESUMABLE)
                if response is not None:
                    session.messages.append((time.monotonic(), response))
                    self.counts["events"] += len(response.events)
                    yield response
                    if response.canceled:
                        return


class Writer(Client):
    """A client that does nothing after the load has been wound up."""

    pause = STEP_SECONDS

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.values = (b"%d.%d" % (self.number, each) for each in itertools.count())
        self.is_idle = False

    def connect(self):
        self.is_idle = self.load.is_winding_up
        super().connect()

    def step(self):
        self.is_idle = self.load.is_winding_up
        if not self.is_idle:
            self.work()
        self.load.ending.wait(self.chance.uniform(0, 2 * self.pause))


class Mixed(Writer):
    def work(self):
        kinds = [self.put, self.swap, self.read] * 3 + [self.delete, self.move, self.read_the_past]
        self.chance.choice(kinds)(self.chance.choice(KEYS))

    def maybe(self, probability=0.5):
        return self.chance.random() < probability

    def put(self, key):
        self.call("Put", key=key, value=next(self.values), prev_kv=self.maybe())

    def delete(self, key):
        end = self.chance.choice(KEYS) if self.maybe(0.3) else b""
        self.call("DeleteRange", key=key, range_end=end, prev_kv=self.maybe())

    def swap(self, key):
        """As Kubernetes creates, updates and deletes an object."""
        found = self.call("Range", key=key).kvs
        unchanged = m.compare(key, m.MOD, m.EQUAL, found[0].mod_revision if found else 0)
        change = m.delete(key) if found and self.maybe(0.2) else m.put(key, next(self.values))
        self.call("Txn", compare=[unchanged], success=[change], failure=[m.get(key)])

    def move(self, _):
        """Changes three keys in one revision."""
        one, two, three = self.chance.sample(KEYS, 3)
        exists = m.compare(three, m.VERSION, m.GREATER, 0)
        inner = m.txn([exists], [m.delete(three)], [m.put(three, next(self.values))])
        puts = [m.put(key, next(self.values)) for key in (one, two)]
        self.call("Txn", success=[*puts, inner, m.get(*SPANS[1])])

    def read(self, key, revision=0):
        key, end = self.chance.choice([(key, b""), *SPANS])
        flags = {name: self.maybe(0.15) for name in ("serializable", "count_only", "keys_only")}
        limit = self.chance.choice([0, 0, 3])
        self.call("Range", key=key, range_end=end, revision=revision, limit=limit, **flags)

    def read_the_past(self, key):
        oldest = max(self.load.floor - 5, self.load.first.header.revision)
        self.read(key, self.chance.randint(oldest, max(oldest, self.load.revision + 2)))


class Tenant(Writer):
    """Attaches keys to a lease and renews it for a while. Then it revokes or abandons the lease."""

    pause = 0.05
    lease = None

    def work(self):
        if self.lease is None:
            lease = next(_lease_ids)
            self.lease = self.call("LeaseGrant", ID=lease, TTL=self.chance.randint(2, 4)).ID
        lease, what = self.lease, self.chance.random()
        if what < 0.4:
            key = b"leased/%d" % self.chance.randrange(12)
            is_alive = self.call("Put", key=key, value=next(self.values), lease=lease)
        elif what < 0.8:
            is_alive = self.call("LeaseKeepAlive", ID=lease).TTL > 0
        elif what < 0.9:
            is_alive = self.call("LeaseTimeToLive", ID=lease).TTL >= 0
        else:
            is_alive = self.lease = None
            # No other lease takes this key over, so the end of the lease makes a revision.
            self.call("Put", key=b"leased/of/%d" % lease, value=next(self.values), lease=lease)
            if what < 0.95:
                self.call("LeaseRevoke", ID=lease)
        self.lease = lease if is_alive else None


class Keeper(Writer):
    """Renews the lasting lease through one node."""

    pause = 0.2

    def work(self):
        if self.call("LeaseKeepAlive", ID=self.load.lasting_lease).TTL <= 0:
            raise Wrong(f"the lease that is kept alive has expired, says {self.where()}")


class Compactor(Writer):
    """Compacts, often at the revision of a delete, and then watches from that revision."""

    pause = 0.4

    def work(self):
        load = self.load
        # etcd 3.4 loses events at the compaction revision, so no watcher may start there.
        watchers = load.watchers if load.is_old else [load.recorder]
        limit = min(each.complete for each in watchers)
        if not load.compacts or limit <= load.floor:
            return
        deletes = [each for each in load.recorder.deletes[-20:] if load.floor < each <= limit]
        revision = self.chance.choice([limit, self.chance.randint(load.floor + 1, limit), *deletes])
        if self.call("Compact", revision=revision):
            load.floor = revision
            self.counts["compactions"] += 1
            self.leave()
            self.connect()
            until = time.monotonic() + CALL_SECONDS
            for response in self.follow(EVERYTHING, revision + load.is_old, past(until)):
                if response.events:
                    break


def past(deadline):
    return lambda: time.monotonic() > deadline


class Watcher(Client):
    """Resumes on another node after the last revision that it knows to be complete. If that has
    been compacted, it reads the keys again."""

    def __init__(self, load, number, span, home=None, prev_kv=True):
        super().__init__(load, number, home)
        self.span, self.prev_kv = span, prev_kv
        self.complete = load.first.header.revision
        self.deletes = []  # their revisions
        self.must_read = False

    def step(self):
        if self.must_read:
            reply = self.call("Range", key=self.span[0], range_end=self.span[1])
            self.complete, self.must_read = reply.header.revision, False
        stay = self.chance.uniform(*STAY_SECONDS) if self.home is None else float("inf")
        is_done = past(time.monotonic() + stay)
        for response in self.follow(self.span, self.complete + 1, is_done, self.prev_kv):
            self.learn(response)
        self.counts["resumed watches"] += 1
        self.leave()
        self.connect()

    def learn(self, response):
        if response.canceled:
            if self is self.load.recorder:
                raise Wrong(f"a watch {self.where()} that is not behind gets {m.show(response)}")
            self.counts["compacted watches"] += 1
            self.must_read = True
        elif response.events:
            self.deletes += [e.kv.mod_revision for e in response.events if e.type == m.DELETE]
            self.complete = response.events[-1].kv.mod_revision
        elif not response.created:
            self.counts["progress reports"] += 1
            self.complete = response.header.revision


class EtcdLoad(Workers):
    def __init__(self, cluster, seed=None, clients=4, lasting_ttl=None):
        """With `lasting_ttl`, a lease with this TTL is kept alive, and must survive all faults."""
        super().__init__(cluster, seed)
        self.is_old = isinstance(cluster, servers.EtcdCluster)
        self.compacts, self.is_winding_up = True, False
        self.revision = 0  # the highest that a client has seen
        numbers = itertools.count()
        self.own = Client(self, next(numbers))
        servers.wait_serving(*self.nodes())
        self.first = self.insist("Range", key=b"\0", range_end=b"\0")
        self.floor = self.first.header.revision
        self.recorder = Watcher(self, next(numbers), EVERYTHING)
        self.watchers = [self.recorder]
        for span, home in zip(itertools.cycle(SPANS), [*self.nodes(), None, None]):
            number = next(numbers)
            self.watchers.append(Watcher(self, number, span, home, prev_kv=number % 3 > 0))
        kinds = [Mixed] * clients + [Tenant, Compactor]
        self.writers = [kind(self, next(numbers)) for kind in kinds]
        if lasting_ttl:
            self.lasting_lease = self.insist("LeaseGrant", TTL=lasting_ttl).ID
            self.insist("Put", key=b"lasting", lease=self.lasting_lease)
            self.writers += [Keeper(self, next(numbers), node) for node in self.nodes()]
        self.start(*self.watchers, *self.writers)

    def insist(self, method, node=None, **fields):
        """Repeats a call until it is answered."""

        def attempt():
            self.own.home = node
            self.own.connect()
            try:
                return [self.own.call(method, **fields)]
            finally:
                self.own.leave()

        return harness.wait_until(attempt, f"{method} is answered", WAIT_SECONDS, ignore=Lost)[0]

    def wait(self, condition, what):
        harness.wait_until(lambda: self.check() or condition(), what, WAIT_SECONDS, POLL_SECONDS)

    def wind_up(self):
        """Stops the writers. Their leases must expire, and all watchers must reach the end."""
        self.is_winding_up = True
        self.wait(lambda: all(each.is_idle for each in self.writers), "the writers have stopped")
        if any(isinstance(each, Keeper) for each in self.writers):
            if not self.insist("Range", key=b"lasting").kvs:
                raise Wrong("the key of the lease that was kept alive is gone")
            self.insist("LeaseRevoke", ID=self.lasting_lease)
        leased = {"key": b"leased/", "range_end": b"leased0"}
        self.wait(lambda: not self.insist("Range", **leased).kvs, "abandoned leases have expired")
        last = self.insist("Put", key=LAST_KEY, value=b"last").header.revision
        for node in self.nodes():
            self.insist("Range", node, key=b"\0", range_end=b"\0")
        for each in self.watchers:
            self.wait(lambda: each.complete >= last, f"watcher {each.number} has revision {last}")

    def __exit__(self, kind, *details):
        try:
            if kind is None:
                self.wind_up()
        finally:
            self.end()
        super().__exit__(kind, *details)

    def judge(self):
        clients = [self.own, *self.workers]
        operations = [op for each in clients for op in each.operations]
        others = [one for each in clients if each is not self.recorder for one in each.sessions]
        history = model.History(self.first, operations, self.recorder.sessions, others)
        model.check(history, self.is_old)
