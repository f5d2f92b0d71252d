"""Queues during faults. Producers push unique elements, and consumers on all nodes wait for them.
Each element must be delivered once. Only a pop with an unknown outcome may lose one."""

import collections
import itertools
from typing import Callable, NamedTuple

from tests.cluster.checkers.waiters import Waiter, Waiters
from tests.cluster.checkers.worker import ReplyError, Worker, Wrong, ask

PRODUCERS = 2
CONSUMERS = 3  # of each queue: one on each node of three
KEYS = 2  # of each queue
PUSHED_MOST = 3  # at once
PAUSE_SECONDS = 0.02  # between the pushes of a producer
LAST = b"last"  # the producer of the elements that dismiss consumers
AFTER_ALL_OTHERS = 10**9


def element_of(producer, number):
    return b"%b.%d" % (producer, number)


def parse(element):
    """Its producer and number."""
    producer, _, number = element.partition(b".")
    return producer, int(number)


class Kind(NamedTuple):
    """How clients use a kind of queue."""

    name: str
    database: int
    push: Callable  # a key and elements: the command
    pop: Callable  # keys and a timeout: the command
    popped: Callable  # its reply: pairs of a key and an element
    count: str  # the command that counts the elements of a key
    rest: str  # the command that reads a range of them
    popped_most: int = 1  # at once


def push_scored(key, elements):
    scored = ((parse(element)[1], element) for element in elements)
    return "ZADD", key, *itertools.chain(*scored)


LIST = Kind(
    "list",
    0,
    push=lambda key, elements: ("RPUSH", key, *elements),
    pop=lambda keys, seconds: ("BLPOP", *keys, seconds),
    popped=lambda reply: [reply],
    count="LLEN",
    rest="LRANGE",
)
MOVED = LIST._replace(name="moved", database=7, popped_most=0)  # for Mover
KINDS = (
    LIST,
    Kind(
        "reversed",
        3,
        push=lambda key, elements: ("LPUSH", key, *elements),
        pop=lambda keys, seconds: ("BLMPOP", seconds, len(keys), *keys, "RIGHT", "COUNT", 2),
        popped=lambda reply: [(reply[0], element) for element in reply[1]],
        count="LLEN",
        rest="LRANGE",
        popped_most=2,
    ),
    Kind(
        "sorted",
        15,
        push=push_scored,
        pop=lambda keys, seconds: ("BZPOPMIN", *keys, seconds),
        popped=lambda reply: [reply[:2]],
        count="ZCARD",
        rest="ZRANGE",
    ),
    MOVED,
)


class Records:
    """What the clients of a queue know."""

    def __init__(self):
        self.pushed = {}  # whether an element was acknowledged; without those that were refused
        self.popped = []  # (client, key, element), in the order in which each client got them
        self.losses_most = 0  # what pops with unknown outcomes may have taken


def judge(records, left, name="the queue"):
    """Raises an exception if the records and the elements that are left do not fit together."""
    found = collections.Counter(element for _, _, element in records.popped)
    found.update(left)
    for element, times in found.items():
        if element not in records.pushed:
            raise Wrong(f"{name} delivered {element}, which was refused or never pushed")
        if times > 1:
            raise Wrong(f"{name} delivered {element} {times} times")
    lost = [element for element, made in records.pushed.items() if made and element not in found]
    if len(lost) > records.losses_most:
        raise Wrong(
            f"{name} lost {len(lost)} elements, at most {records.losses_most} of them with a "
            f"connection: {lost[:5]}"
        )
    judge_order(records, name)


def judge_order(records, name):
    """A producer sends nothing before its last push is answered. So if an element was acknowledged,
    no client receives it after a later one of the same key."""
    newest = {}
    for client, key, element in records.popped:
        producer, number = parse(element)
        before = newest.get((client, key, producer), 0)
        if number < before and records.pushed[element]:
            later = element_of(producer, before)
            raise Wrong(f"{name} delivered {element} to client {client} after {later}")
        newest[client, key, producer] = max(number, before)


class Queue:
    """A queue with several keys."""

    def __init__(self, kind, seed):
        self.kind = kind
        self.keys = [f"queue:{seed}:{kind.name}:{number}" for number in range(KEYS)]
        self.own_keys = []  # of consumers who move elements
        self.records = Records()

    def is_empty(self, node, keys):
        return not any(ask(node, self.kind.database, *((self.kind.count, key) for key in keys)))

    def left(self, node):
        """The elements that nobody has received."""
        ranges = ((self.kind.rest, key, 0, -1) for key in [*self.keys, *self.own_keys])
        elements = itertools.chain(*ask(node, self.kind.database, *ranges))
        return [element for element in elements if parse(element)[0] != LAST]


class Producer(Worker):
    def __init__(self, load, number):
        super().__init__(load, number)
        self.numbers = itertools.count(1)

    def step(self):
        self.load.ending.wait(PAUSE_SECONDS)
        if self.load.closing.is_set():
            self.load.ending.wait()
            return
        queue = self.chance.choice(self.load.queues)
        name = b"%d" % self.number
        count = self.chance.randint(1, PUSHED_MOST)
        elements = [element_of(name, next(self.numbers)) for _ in range(count)]
        command = queue.kind.push(self.chance.choice(queue.keys), elements)
        queue.records.pushed.update(dict.fromkeys(elements, False))
        reply = self.connection(("SELECT", queue.kind.database), command)[1]
        if not isinstance(reply, ReplyError):
            queue.records.pushed.update(dict.fromkeys(elements, True))
            self.done(True)
        elif self.refused(reply):
            for element in elements:
                del queue.records.pushed[element]


class Consumer(Waiter):
    def __init__(self, load, number, queue):
        super().__init__(load, number)
        self.queue = queue
        self.keys = queue.keys  # at which it waits
        self.database = queue.kind.database

    def take(self, seconds):
        kind = self.queue.kind
        keys = self.chance.sample(self.keys, len(self.keys))
        reply = self.wait(seconds, *kind.pop(keys, seconds))
        for key, element in kind.popped(reply) if reply else ():
            self.receive(key, element)

    def receive(self, key, element):
        if parse(element)[0] == LAST:
            self.dismissed = True
            return
        self.queue.records.popped.append((self.number, key, element))
        self.counts["elements popped"] += 1


class Mover(Consumer):
    """Moves an element to a list of its own, works on it, and only then removes it. So it loses
    nothing when its node fails."""

    def __init__(self, load, number, queue):
        super().__init__(load, number, queue)
        self.keys = [queue.keys[number % KEYS]]
        self.own = f"{queue.keys[0]}:{number}"
        self.known = set()
        self.removed = set()
        queue.own_keys.append(self.own)

    def take(self, seconds):
        self.work()
        if not self.dismissed:
            self.wait(seconds, "BLMOVE", *self.keys, self.own, "LEFT", "RIGHT", seconds)

    def work(self):
        elements = self.connection(("LRANGE", self.own, 0, -1))[0]
        if isinstance(elements, ReplyError):
            self.refused(elements)
            return
        for element in elements:
            if element in self.removed:
                raise Wrong(f"{element} is back in {self.own}, from which it was removed")
            if element not in self.known:
                self.known.add(element)
                self.receive(self.keys[0], element)
            reply = self.connection(("LREM", self.own, 1, element))[0]
            if isinstance(reply, ReplyError):
                self.refused(reply)
            else:
                self.removed.add(element)


class Queues(Waiters):
    """All producers and consumers."""

    def __init__(self, cluster, seed=None, nodes=None):
        super().__init__(cluster, seed, nodes)
        numbers = itertools.count()
        self.consumers = []
        self.queues = []
        for kind in KINDS:
            queue = Queue(kind, self.seed)
            self.queues.append(queue)
            worker = Mover if kind is MOVED else Consumer
            self.consumers += [worker(self, next(numbers), queue) for _ in range(CONSUMERS)]
        self.last = itertools.count(AFTER_ALL_OTHERS)
        self.start(*self.consumers, *(Producer(self, next(numbers)) for _ in range(PRODUCERS)))

    def serve(self, waiting):
        node = self.cluster.wait_leader()
        for keys, waiters in itertools.groupby(waiting, lambda waiter: waiter.keys):
            waiters = list(waiters)
            queue = waiters[0].queue
            if queue.is_empty(node, keys):
                elements = [element_of(LAST, next(self.last)) for _ in waiters]
                ask(node, queue.kind.database, queue.kind.push(keys[-1], elements))

    def judge(self):
        node = self.cluster.wait_leader()
        for queue in self.queues:
            unknown = sum(each.unknown for each in self.consumers if each.queue is queue)
            queue.records.losses_most = unknown * queue.kind.popped_most
            judge(queue.records, queue.left(node), f"the queue {queue.kind.name}")
            ask(node, queue.kind.database, ("DEL", *queue.keys, *queue.own_keys))
