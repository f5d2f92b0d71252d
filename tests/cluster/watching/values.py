"""The value of a key as a watcher knows it, with a class for each type. A value is made from the
reply to the command that reads it, and then changes with each event. docs/reference/events.md
lists the events."""

from tests.cluster.watching.words import split_word, split_words


def pairs(flat):
    return zip(flat[::2], flat[1::2])


class Value:
    """`elements` are the value in Python's own types."""

    type = b""
    read = ()  # the command that reads it, without the key
    changes = {}  # the name of an event: what it does to the elements; None: nothing

    def __init__(self, reply=None):
        self.elements = reply

    def change(self, event, detail):
        change = self.changes[event]
        if change is not None:
            change(self, detail)


class String(Value):
    type = b"string"
    read = (b"GET",)

    def put(self, detail):
        self.elements = detail

    changes = dict.fromkeys(
        ("set", "append", "setrange", "incrby", "incrbyfloat", "setbit", "pfadd"), put
    )


class Hash(Value):
    type = b"hash"
    read = (b"HGETALL",)

    def __init__(self, reply=()):
        super().__init__(dict(pairs(reply)))

    def put(self, detail):
        field, value = split_word(detail)
        self.elements[field] = value

    def remove(self, detail):
        del self.elements[split_word(detail)[0]]

    def expire(self, detail):
        """The field may already have been invisible when the hash was read."""
        self.elements.pop(split_word(detail)[0], None)

    changes = {
        **dict.fromkeys(("hset", "hincrby", "hincrbyfloat"), put),
        "hdel": remove,
        "hexpired": expire,
        **dict.fromkeys(("hexpire", "hpersist")),
    }


class List(Value):
    type = b"list"
    read = (b"LRANGE", b"0", b"-1")

    def __init__(self, reply=()):
        super().__init__(list(reply))

    def push_left(self, detail):
        self.elements.insert(0, detail)

    def push_right(self, detail):
        self.elements.append(detail)

    def pop_left(self, _):
        self.elements.pop(0)

    def pop_right(self, _):
        self.elements.pop()

    def insert(self, detail):
        index, element = split_word(detail)
        self.elements.insert(int(index), element)

    def put(self, detail):
        index, element = split_word(detail)
        self.elements[int(index)] = element

    def remove(self, detail):
        del self.elements[int(detail)]

    def trim(self, detail):
        first, last = map(int, detail.split())
        self.elements = self.elements[first : last + 1]

    changes = {
        "lpush": push_left,
        "rpush": push_right,
        "lpop": pop_left,
        "rpop": pop_right,
        "linsert": insert,
        "lset": put,
        "lrem": remove,
        "ltrim": trim,
    }


class Set(Value):
    type = b"set"
    read = (b"SMEMBERS",)

    def __init__(self, reply=()):
        super().__init__(set(reply))

    def add(self, detail):
        self.elements.add(detail)

    def remove(self, detail):
        self.elements.remove(detail)

    changes = {"sadd": add, "srem": remove, "spop": remove}


class SortedSet(Value):
    type = b"zset"
    read = (b"ZRANGE", b"0", b"-1", b"WITHSCORES")

    def __init__(self, reply=()):
        super().__init__(dict(pairs(reply)))

    def put(self, detail):
        score, member = split_word(detail)
        self.elements[member] = score

    def remove(self, detail):
        """An event without a member removes all of them."""
        if detail is None:
            self.elements.clear()
        else:
            del self.elements[detail]

    changes = {
        **dict.fromkeys(("zadd", "zincr"), put),
        **dict.fromkeys(
            (
                "zrem",
                "zpopmin",
                "zpopmax",
                "zremrangebyrank",
                "zremrangebyscore",
                "zremrangebylex",
            ),
            remove,
        ),
    }


def parse_id(text):
    first, _, second = text.partition(b"-")
    return int(first), int(second)


class Stream(Value):
    type = b"stream"
    read = (b"XRANGE", b"-", b"+")

    def __init__(self, reply=()):
        super().__init__(dict(reply))

    def add(self, detail):
        number, *fields = split_words(detail)
        self.elements[number] = fields

    def remove(self, detail):
        del self.elements[detail]

    def trim(self, detail):
        """Removes the entries before an id. Without one, all of them."""
        if detail is None:
            self.elements.clear()
            return
        first = parse_id(detail)
        self.elements = {
            number: fields for number, fields in self.elements.items() if parse_id(number) >= first
        }

    changes = {
        "xadd": add,
        "xdel": remove,
        "xtrim": trim,
        **dict.fromkeys(
            (
                "xsetid",
                "xgroup-create",
                "xgroup-createconsumer",
                "xgroup-setid",
                "xgroup-destroy",
                "xgroup-delconsumer",
            )
        ),
    }


TYPES = (String, Hash, List, Set, SortedSet, Stream)
