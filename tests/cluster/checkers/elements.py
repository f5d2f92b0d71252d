"""Sets, sorted sets and hashes in several databases during faults. Each client adds, changes and
removes elements of its own, so it always knows what must be there. At the end, every node must hold
exactly what is known."""

import itertools
from typing import Callable, NamedTuple

from tests.cluster.checkers.worker import Lost, ReplyError, Worker, Workers, Wrong, ask

CLIENTS = 3
# Elements of a client: a few, and so many that the collection consists of rows.
SIZES = {"small": 4, "large": 200}
TOGETHER_MOST = 12  # elements in one command
RANKS_CHECKED = 20
HERE = b"1"  # the value of a set's members


class Kind(NamedTuple):
    """How clients use a kind of collection. A value is what the collection holds for an element."""

    name: str
    databases: tuple
    put: Callable  # key, values by element: a command that replies how many elements are new
    remove: str
    look: str  # the command that reads the values of these elements
    count: str
    all: Callable  # key: the command that reads everything
    value: Callable = str.encode  # of a number

    def values(self, reply):
        """The values by element, in the order of the reply to `all`."""
        if self.name == "set":
            return dict.fromkeys(reply, HERE)
        return dict(zip(reply[::2], reply[1::2]))


def add_scored(key, values):
    return "ZADD", key, *itertools.chain(*((score, name) for name, score in values.items()))


def set_fields(key, values):
    return "HSET", key, *itertools.chain(*values.items())


KINDS = (
    Kind(
        "set",
        (0, 4),
        put=lambda key, values: ("SADD", key, *values),
        remove="SREM",
        look="SMISMEMBER",
        count="SCARD",
        all=lambda key: ("SMEMBERS", key),
        value=lambda text: HERE,
    ),
    Kind(
        "sorted set",
        (4, 8),
        put=add_scored,
        remove="ZREM",
        look="ZMSCORE",
        count="ZCARD",
        all=lambda key: ("ZRANGE", key, 0, -1, "WITHSCORES"),
    ),
    Kind(
        "hash",
        (0, 15),
        put=set_fields,
        remove="HDEL",
        look="HMGET",
        count="HLEN",
        all=lambda key: ("HGETALL", key),
    ),
)


class Collection(NamedTuple):
    key: str
    kind: Kind
    database: int
    size: int  # elements of one client

    def __str__(self):
        return f"the {self.kind.name} {self.key} of database {self.database}"


class Records:
    """What is known about elements."""

    def __init__(self):
        self.values = {}  # by element, without those that were removed
        self.possible = {}  # by element with an unknown outcome: all values it may have, or None

    def change(self, after):
        """These elements now have these values. None: they are removed."""
        self.values.update(after)
        for name in [name for name in after if after[name] is None]:
            del self.values[name]

    def doubt(self, after):
        """They may have these values. Nobody may change them from now on."""
        for name, value in after.items():
            self.possible[name] = {self.values.pop(name, None), value}


def judge(found, records, where="the collection"):
    """Raises an exception if the collection does not hold what is known."""
    for name in found.keys() | records.values.keys() | records.possible.keys():
        expected = records.possible.get(name, {records.values.get(name)})
        if found.get(name) not in expected:
            raise Wrong(f"{where} holds {found.get(name)} for {name}, and not one of {expected}")


def judge_order(values, ranks, where="the sorted set"):
    """`ranks` are what the server says about some elements."""
    names = sorted(values, key=lambda name: (float(values[name]), name))
    if names != list(values):
        raise Wrong(f"{where} is not in order")
    for name, rank in ranks.items():
        if rank is None or names[rank] != name:
            raise Wrong(f"{where} holds {name} at {names.index(name)}, and says {rank}")


class Owner(Worker):
    """The only client that uses its elements."""

    def __init__(self, load, number):
        super().__init__(load, number)
        self.policy = ("LINEARIZABLE", "LEASE")[number % 2]
        self.numbers = itertools.count(1)
        self.records = {collection: Records() for collection in load.collections}
        self.names = {
            collection: [self.new_name() for _ in range(collection.size)]
            for collection in load.collections
        }

    def new_name(self):
        return b"%d.%d" % (self.number, next(self.numbers))

    def step(self):
        collection = self.chance.choice(self.load.collections)
        count = self.chance.randint(1, min(TOGETHER_MOST, collection.size))
        names = self.chance.sample(self.names[collection], count)
        what = self.chance.random()
        if what < 0.45:
            self.put(collection, names)
        elif what < 0.75:
            self.remove(collection, names)
        else:
            self.look(collection, names)

    def put(self, collection, names):
        kind, known = collection.kind, self.records[collection].values
        after = {name: kind.value(str(self.chance.randrange(1000))) for name in names}
        new = sum(name not in known for name in names)
        self.change(collection, kind.put(collection.key, after), after, new)

    def remove(self, collection, names):
        known = self.records[collection].values
        command = (collection.kind.remove, collection.key, *names)
        removed = sum(name in known for name in names)
        self.change(collection, command, dict.fromkeys(names), removed)

    def change(self, collection, command, after, expected):
        records = self.records[collection]
        try:
            reply = self.ask(collection, command)
        except Lost:
            self.doubt(collection, after)
            raise
        if not isinstance(reply, ReplyError):
            if reply != expected:
                raise Wrong(f"{command} on {collection} was answered {reply}, not {expected}")
            records.change(after)
            self.done(True)
        elif not self.refused(reply):
            self.doubt(collection, after)

    def doubt(self, collection, after):
        self.records[collection].doubt(after)
        names = self.names[collection]
        names[:] = [self.new_name() if name in after else name for name in names]

    def look(self, collection, names):
        reply = self.ask(collection, (collection.kind.look, collection.key, *names))
        if isinstance(reply, ReplyError):
            self.refused(reply)
            return
        found = dict(zip(names, reply))
        if collection.kind.name == "set":
            found = {name: HERE if there else None for name, there in found.items()}
        known = self.records[collection].values
        if found != {name: known.get(name) for name in names}:
            raise Wrong(f"{collection} holds {found} on {self.connection.node.name}, not {known}")
        self.done(False)

    def ask(self, collection, command):
        return self.connection(("SELECT", collection.database), command)[1]


class Elements(Workers):
    """All owners. Their collections are deleted at the end."""

    def __init__(self, cluster, seed=None, nodes=None):
        super().__init__(cluster, seed, nodes)
        self.collections = [
            Collection(f"{size}:{self.seed}:{kind.name}", kind, database, count)
            for kind in KINDS
            for database, (size, count) in zip(kind.databases, SIZES.items())
        ]
        self.start(*(Owner(self, number) for number in range(CLIENTS)))

    def judge(self):
        self.cluster.wait_caught_up()
        for collection in self.collections:
            records = Records()
            for owner in self.workers:
                records.values |= owner.records[collection].values
                records.possible |= owner.records[collection].possible
            for node in self.cluster.up():
                self.judge_node(node, collection, records)
            ask(self.cluster.wait_leader(), collection.database, ("DEL", collection.key))

    @staticmethod
    def judge_node(node, collection, records):
        """Reads what this node itself holds."""
        key, kind, where = collection.key, collection.kind, f"{collection} on node {node.name}"

        def read(*commands):
            return ask(node, collection.database, *commands, policy="EVENTUAL")

        count, everything = read((kind.count, key), kind.all(key))
        found = kind.values(everything)
        if count != len(found):
            raise Wrong(f"{where} has {len(found)} elements, and says {count}")
        judge(found, records, where)
        if kind.name == "sorted set":
            names = list(found)[:: len(found) // RANKS_CHECKED + 1]
            ranks = read(*(("ZRANK", key, name) for name in names))
            judge_order(found, dict(zip(names, ranks)), where)
