"""The data that commands meet: a *kind* of value in a *shape* that multiplies some work. In each
shape, the product of two harmless sizes is more than a node's memory or free disk."""

import dataclasses
import functools
import time

from tests.cluster.space_test import MIB, NOISE

REQUEST_BYTES = 6 * MIB  # no call is much longer
DEADLINE = int(time.time()) + 100_000  # of the data that has one
NAME_NOISE = NOISE[:MIB]

# The kinds that the commands of a group may need. Other commands with keys get these.
GENERIC = ("string", "list", "set", "hash", "zset", "stream")
KINDS = {
    "string": ("string", "counter"),
    "bitmap": ("string",),
    "hyperloglog": ("hyperloglog",),
    "list": ("list",),
    "set": ("set",),
    "hash": ("hash", "counters"),
    "sorted-set": ("zset",),
    "geo": ("geo",),
    "stream": ("stream",),
}
SCALARS = ("string", "counter")


@dataclasses.dataclass(frozen=True)
class Shape:
    name: str
    elements: int  # of a collection
    keys: int = 1
    key_bytes: int = 0  # also of groups, consumers and channels
    field_bytes: int = 0  # of a hash or a stream
    value_bytes: int = 0  # also of members and of the elements of a list
    compressible: bool = False  # the stored values are, but those in calls never are
    rounds: int = 3  # of a call in one script or transaction
    groups: int = 1
    is_crowd: bool = False  # a case calls its command for each of the keys or groups
    is_bulky: bool = False  # a small node has room for neither copies nor a dump of it

    def key(self, at):
        start = at * 4001 % 900_000
        return b"k%d:" % at + NAME_NOISE[start : start + self.key_bytes]

    def word(self, prefix, at, size, compressible=False):
        start = (at * 4001 + prefix[0] * 50_021) % (8 * MIB)
        rest = bytes(size) if compressible else NOISE[start : start + size]
        return b"%b%d:" % (prefix, at) + rest

    def field(self, at):
        return self.word(b"f", at, self.field_bytes)

    def element(self, at):
        return self.word(b"e", at, self.value_bytes, self.compressible)

    def new_value(self, at):
        return self.word(b"n", at, self.value_bytes)

    def group(self, at):
        return self.word(b"g", at, self.key_bytes)

    def consumer(self, at):
        return self.word(b"c", at, self.key_bytes)


SMALL = Shape("small", 6)
MANY = Shape("many", 20_000)
NAMES = Shape("names", 8000, key_bytes=50_000)
HUGE = Shape("huge", 3, value_bytes=200_000, rounds=2000)
# For work that grows with the square of a length.
MEDIUM = Shape("medium", 3, value_bytes=11_000)
# One value that does not fit into the memory, but takes little room on the disk.
VAST = Shape("vast", 200, value_bytes=MIB, compressible=True, rounds=1)
# A script gets it as a command's reply, as Lua's values, and as its own reply.
BULKY = Shape("bulky", 750, value_bytes=40_000, rounds=1, is_bulky=True)
BULKIER = Shape("bulkier", 1500, value_bytes=40_000, rounds=1, is_bulky=True)
# As vast as DUMP allows.
PACKED = Shape("packed", 24, value_bytes=MIB, compressible=True)
# A list whose elements all name the same long string.
REFERENCES = Shape("references", 2000)
CROWD = Shape("crowd", 90, keys=155, field_bytes=4000, value_bytes=4000, is_crowd=True)
HOLLOW = Shape("hollow", 30, keys=100, value_bytes=60_000, compressible=True, is_crowd=True)


@functools.cache
def fitted(shape, kind):
    """A string has no elements, so it gets more keys or more bytes."""
    replace = functools.partial(dataclasses.replace, shape)
    if kind in SCALARS and shape is CROWD:
        return replace(keys=14_000, elements=1, key_bytes=4000, value_bytes=0)
    if kind in SCALARS and shape in (MANY, HOLLOW):
        return replace(keys=shape.keys * shape.elements // (4 if shape is MANY else 1), elements=1)
    if kind in ("set", "zset", "stream") and shape is VAST:
        # Adding elements of 1 MiB to these takes too long.
        return replace(elements=5000, value_bytes=40_000)
    if kind == "stream" and shape is CROWD:
        return replace(keys=1, elements=5000, groups=400, field_bytes=0, value_bytes=0)
    if kind in ("hash", "counters") and shape is CROWD:
        return replace(value_bytes=0)
    return shape


def portions(shape):
    step = max(1, min(2000, 4 * MIB // (1 + shape.field_bytes + shape.value_bytes)))
    return [range(at, min(at + step, shape.elements)) for at in range(0, shape.elements, step)]


def position(at):
    return 10 + at % 200 / 1000, 10 + at // 200 / 1000


def additions(shape, kind, key, numbers):
    """The commands that add these elements to a key."""
    if kind == "string":
        parts = numbers if shape in (VAST, PACKED) else numbers[:1] if numbers[0] == 0 else []
        return [("APPEND", key, shape.element(at)) for at in parts]
    if kind == "counter":
        return [("SET", key, 5)]
    if kind == "stream":
        return [("XADD", key, at + 1, shape.field(0), shape.element(at)) for at in numbers]
    command, words = {
        "hyperloglog": ("PFADD", lambda at: [at]),
        "list": ("RPUSH", lambda at: [shape.element(0 if shape is REFERENCES else at)]),
        "set": ("SADD", lambda at: [shape.element(at)]),
        "hash": ("HSET", lambda at: [shape.field(at), shape.element(at)]),
        "counters": ("HSET", lambda at: [shape.field(at), 5]),
        "zset": ("ZADD", lambda at: [at + 1, shape.element(at)]),
        "geo": ("GEOADD", lambda at: [*position(at), shape.element(at)]),
    }[kind]
    return [(command, key, *(word for at in numbers for word in words(at)))]


def creation(shape, kind, with_ttl):
    """The commands that create the data."""
    for number in range(shape.keys):
        # Sending a long name with each entry of a stream would take too long.
        key = b"unnamed" if shape.name == "names" else shape.key(number)
        for numbers in portions(shape):
            yield from additions(shape, kind, key, numbers)
            if with_ttl and kind in ("hash", "counters"):
                fields = map(shape.field, numbers)
                yield "HEXPIREAT", key, DEADLINE, "FIELDS", len(numbers), *fields
        if kind == "stream":
            yield from (("XGROUP", "CREATE", key, shape.group(at), 0) for at in range(shape.groups))
            reader = "GROUP", shape.group(0), shape.consumer(0)
            pending = min((shape.elements + 1) // 2, 4 * MIB // (1 + shape.value_bytes))
            yield "XREADGROUP", *reader, "COUNT", max(pending, 2), "STREAMS", key, ">"
        if with_ttl:
            yield "EXPIREAT", key, DEADLINE
        if key != shape.key(number):
            yield "RENAME", key, shape.key(number)
    if shape in (SMALL, REFERENCES) and kind in ("list", "set", "zset"):
        yield "SET", b"page:" + shape.element(0), NOISE[: MIB if shape is REFERENCES else 9]
