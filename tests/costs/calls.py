"""The words of a call. An argument gets its value from its name and type, so that a new command
with the usual names needs no change here. The tables at the top hold the exceptions."""

import dataclasses
import hashlib
import itertools
import math
import re

from tests.costs import shapes
from tests.costs.shapes import MIB, REQUEST_BYTES
from tests.costs.syntax import Row

MEMBERSHIP = "It changes the members of the cluster, and its work does not depend on arguments."
LEFT_OUT = {
    "shutdown": "It ends the node on purpose.",
    **{f"raft|{name}": MEMBERSHIP for name in ("add", "demote", "move", "promote", "remove")},
    "raft|import": "Its argument has a binary format; tests/etcd/import_test.py sends it.",
    "raft|takeover": MEMBERSHIP,
    "raft|transfer": MEMBERSHIP,
}
# With default options, or on a connection that has done nothing else, these only have an error.
ONLY_ERROR = {
    "acl|load": "ACL file",
    "acl|save": "ACL file",
    "client|consul": "consul.port",
    "cluster": "cluster support disabled",
    "config|rewrite": "without a config file",
    "debug|help": "not allowed",
    "debug|sleep": "not allowed",
    "function|kill": "NOTBUSY",
    "latency|graph": "No samples",
    "object|freq": "not tracked",
    "object|idletime": "not tracked",
    "psync": "does not replicate",
    "raft|archive": "no archive",
    "script|kill": "NOTBUSY",
}
# The errors of limits that only these commands have.
OWN_LIMITS = {
    "acl|setuser": "a user may have",
    "lcs": "Insufficient memory",
    "sync": "without subscriptions or tracking",
}
# Options that only have an error, or that need a state which no shape has.
UNREACHABLE = {
    "bgsave": ["CANCEL"],
    "client|caching": ["NO"],
    "client|kill": ["ip"],
    "function|restore": ["APPEND"],  # its libraries exist already
    "xtrim": ["ACKED"],  # the oldest entry of each stream is pending
}
# Writes whose effect DUMP does not show.
WITHOUT_TRACE = ("checkall", "xcfgset")

SCRIPT = "return {KEYS, ARGV}"
LIBRARY = """#!lua name=%s
redis.register_function{function_name='%s', flags={'no-writes'},
                        callback=function(keys, arguments) return {keys, arguments} end}
--"""
# What the commands without data find on the node.
FIXTURES = [
    ("SCRIPT", "LOAD", SCRIPT),
    ("FUNCTION", "FLUSH"),
    ("FUNCTION", "LOAD", LIBRARY % ("library", "echo")),
    ("ACL", "SETUSER", "guest", "reset", "on", ">word", "+@all", "~k*"),
    ("FUNCTION", "LOAD", LIBRARY % ("spare", "spare")),
]
# What a connection must have sent before.
BEFORE = {
    "sync": [("REPLCONF", "rdb-only", 1)],
    "exec": [("MULTI",)],
    "discard": [("MULTI",)],
    "client|caching": [("CLIENT", "TRACKING", "ON", "OPTIN")],
}
OTHER_DATABASE = 15
BACKUPS = itertools.count()

# By "row argument" or by "argument".
CONSTANTS = {
    "acl|dryrun command": "MGET",
    "acl|setuser rule": "~pattern",
    "bit": 1,
    "bits": 4096,
    "capa": "r",
    "flags": "N",
    "client|kill type": "master",
    "client|list type": "master",
    "raft|archive action": "FORGET",
    "capability": "redirect",
    "category": "read",
    "client|pause timeout": 1,
    "cluster subcommand": "INFO",
    "command": "DEL",
    "command-name": "set",
    "config|get parameter": "*",
    "config|set parameter": "slowlog-max-len",
    "config|set value": 128,
    "cursor": 0,
    "db": OTHER_DATABASE,
    "debug|sleep seconds": 0,
    "destination-db": OTHER_DATABASE,
    "encoding": "u8",
    "function": "echo",
    "host": "127.0.0.1",
    "index": 1,
    "index1": 0,
    "index2": OTHER_DATABASE,
    "latency|histogram command": "set",
    "library-name": "library",
    "library-name-pattern": "*",
    "lowerbound": 0,
    "migrate timeout": 20_000,
    "min-idle-time": 0,
    "min-match-len": 1,
    "numlocal": 0,
    "numreplicas": 0,
    "password": "word",
    "protover": 3,
    "rank": 1,
    "replconf option": "rdb-only",
    "replconf value": 1,
    "section": "everything",
    "setbit value": 1,
    "sha1": hashlib.sha1(SCRIPT.encode()).hexdigest(),
    "timeout": 0.001,
    "wait timeout": 1,
    "waitaof timeout": 1,
    "upperbound": 1000,
    "username": "guest",
    "version": 5,
    "xcfgset count": 100,
    "xcfgset seconds": 100,
}
TYPES = {"counter": "string", "hyperloglog": "string", "counters": "hash", "geo": "zset"}


@dataclasses.dataclass(frozen=True)
class Form:
    """One way to call a command, and the data on which that call does its work."""

    row: Row
    choices: frozenset
    kind: str  # of the data, or "none"
    # "old" names elements that exist, "new" names others, "absent" names a key that does not exist,
    # "ttl" needs data with deadlines, "pair" needs two keys, and "negative" has a negative count.
    target: str
    changes: bool = False
    is_narrow: bool = False  # its options forbid what the syntax would let it repeat

    def label(self):
        return self.row.label(self.choices) + ("" if self.target == "old" else f"@{self.target}")

    def arguments(self):
        return list(self.row.used(self.choices))

    def repeats(self):
        return not self.is_narrow and any(each.multiple for each in self.arguments())

    def repeats_keys(self):
        repeated = [each for each in self.arguments() if each.multiple]
        return any(part.type == "key" for each in repeated for part in each.walk())

    def follows_references(self):
        patterns = [each for each in self.arguments() if each.type == "pattern"]
        return any(each.token in ("BY", "GET") for each in patterns)


class Call:
    """`spread` says what becomes of arguments that can be repeated: they occur "once", are
    "repeated" with the same value, or are all "distinct". `facts` gives what only a node knows."""

    def __init__(self, form, shape, spread, facts):
        self.form, self.row, self.shape, self.spread = form, form.row, shape, spread
        self.facts = facts
        arguments = form.arguments()
        self.tokens = {each.token for each in arguments}
        self.names = {each.name for each in arguments}
        self.has_keys = any(each.type == "key" and not each.is_destination for each in arguments)
        self.is_new = form.target in ("new", "absent")
        self.width = 1

    def words(self, words_max=math.inf):
        least = 2 if self.form.target == "pair" else 1
        if self.spread == "once" or not self.form.repeats():
            return self.with_width(least)
        wanted = 2000 if self.form.kind != "none" else 100_000
        if self.spread == "distinct" and self.shape.elements > 10:
            wanted = self.shape.elements
        shorter, longer = self.with_width(4), self.with_width(5)
        wanted = min(wanted, REQUEST_BYTES // (size_of(longer) - size_of(shorter)))
        wanted = min(wanted, (words_max - len(shorter)) / (len(longer) - len(shorter)))
        return self.with_width(max(least, int(wanted)))

    def with_width(self, width):
        self.width = width
        if self.spread == "distinct" or "BYPOLYGON" in self.tokens:
            return self.row.words(self.form.choices, width, self.value)
        values = {}

        def first_value(argument, _):
            if argument.path not in values:
                values[argument.path] = self.value(argument, 0)
            return values[argument.path]

        return self.row.words(self.form.choices, width, first_value)

    def key(self, at=0):
        return self.shape.key(at) + (b"?" if self.form.target == "absent" else b"")

    def destination(self):
        return self.key() + b"+"

    def number(self, at):
        """Of an element. The first is left for last, because its rank 0 looks like no result."""
        if self.is_new:
            return self.shape.elements + at
        return (at + 1) % self.shape.elements if at < self.shape.elements else at

    def value(self, argument, at):
        name = argument.name
        for entry in (f"{self.row.name} {name}", name):
            if entry in CONSTANTS and argument.token != "BLOCK":
                return CONSTANTS[entry]
        if self.row.name == "migrate" and "KEYS" in self.tokens and len(argument.path) == 1:
            if argument.type == "key":
                return ""
        if argument.type == "key":
            return self.destination() if argument.is_destination else self.key(at)
        if name in ("$", "*", "=", "~"):
            return name
        if name in ("numkeys", "numfields", "numids"):
            return self.width if self.has_keys else 0
        sources = self.of_streams, self.of_ranges, self.of_times, self.of_data, self.of_server
        for source in sources:
            if (word := source(argument, at)) is not None:
                return word
        if argument.type in ("integer", "double"):
            return 7
        # Whatever a name means, the shape makes it long. Many names must be printable.
        return b"w%d" % at + b"w" * max(self.shape.key_bytes, self.shape.value_bytes)

    def of_streams(self, argument, at):
        if self.row.group != "stream":
            return None
        shape, name = self.shape, argument.name
        if name == "group":
            is_new = self.row.name == "xgroup|create"
            return shape.group(is_new * shape.groups)
        if name == "consumer":
            return shape.consumer(int(self.is_new))
        if name == "id" and self.row.name.startswith(("xread", "xgroup")):
            return ">" if self.is_new and self.row.name == "xreadgroup" else 0
        if name == "id":
            return self.number(at) + 1
        if argument.token == "LIMIT":
            return 2 * shape.elements
        if name == "threshold":
            return shape.elements if "MINID" in self.tokens else int("~" not in self.names)
        after = shape.elements + 1
        known = {"start": "-", "end": "+", "last-id": after, "entries_added": after}
        return {**known, "max_deleted_entry_id": 1, "entries-read": 1, "entriesread": 1}.get(name)

    def of_ranges(self, argument, at):
        name, row = argument.name, self.row.name
        if name in ("start", "min", "stop", "end", "max"):
            ends = (1, -2) if row == "ltrim" else (0, -1)
            if "lex" in row or "BYLEX" in self.tokens:
                ends = "-", "+"
            elif argument.type == "double" or "BYSCORE" in self.tokens:
                ends = "-inf", "+inf"
            elif "rem" in row:
                ends = 1, -1  # removing everything is a shortcut
            is_reversed = "REV" in self.tokens and ends[0] != 0
            return ends[(name not in ("start", "min")) != is_reversed]
        if name == "offset":
            if argument.token == "LIMIT":
                return 0
            if self.is_new and self.shape is not shapes.SMALL:
                far = (400 * MIB - at * 100_000) % (400 * MIB + 1)
                return far if row == "setrange" else 8 * far
            return at * 8 + (row != "setbit")
        if row == "checkall":
            return self.shape.keys if name == "count" else None
        if name in ("count", "limit", "len", "num-matches"):
            if self.form.target == "negative":
                return -2000 if self.shape.value_bytes else -10 * self.shape.elements
            return max(self.shape.elements - 1, self.shape.keys)
        if name in ("longitude", "latitude"):
            if "BYPOLYGON" not in self.tokens:
                return shapes.position(self.number(at) + 1)[name == "latitude"]
            angle = 2 * math.pi * at / max(self.width, 4)
            return round(10 + 3 * (math.sin if name == "latitude" else math.cos)(angle), 6)
        sizes = {"radius": 10**6, "width": 10**6, "height": 10**6, "bytes": 1 << 30}
        return max(self.width, 4) if name == "vertices" else sizes.get(name)

    def of_times(self, argument, _):
        if argument.token == "BLOCK":
            return 1
        if argument.type == "unix-time":
            return (shapes.DEADLINE + 1000) * (1000 if "milli" in argument.name else 1)
        later = {"seconds": 200_000, "milliseconds": 200_000_000}
        return {**later, "ttl": (shapes.DEADLINE + 1000) * 1000}.get(argument.name)

    def of_data(self, argument, at):
        shape, name = self.shape, argument.name
        if self.form.kind == "none":
            return None
        if name == "field":
            return shape.field(self.number(at))
        if name in ("member", "member1", "element", "pivot"):
            is_new = name != "pivot" and (self.is_new or self.row.name in ("lset", "linsert"))
            return (shape.new_value if is_new else shape.element)(self.number(at))
        if name == "member2":
            return shape.element(0)
        if name in ("ifeq-value", "comparison-value") or self.row.name in ("delifeq", "renew"):
            return shape.element(0)
        if name.endswith("-digest"):
            return self.facts("digest") if name == "ifdeq-digest" else "0" * 16
        if name == "value" and argument.type == "string":
            return shape.new_value(at)
        if argument.type == "pattern":
            if argument.token in ("BY", "GET"):
                return "page:*" if shape is shapes.REFERENCES or argument.token == "BY" else "#"
            return "*"
        if name == "score":
            return -1 - at if "LT" in self.tokens else 10**6 + at
        return {"type": TYPES.get(self.form.kind, self.form.kind), "name": "a"}.get(name)

    def of_server(self, argument, at):
        name, padding = argument.name, "x" * max(self.shape.key_bytes, self.shape.value_bytes)
        if name in ("port", "newest-id"):
            return self.facts(name)
        if name == "client-id":
            return self.facts(name) if argument.token == "REDIRECT" else 10**9 + at
        if self.row.name == "raft|backup":
            return f"backup{next(BACKUPS)}"
        if name == "serialized-value":
            return self.facts("functions" if self.form.kind == "none" else "dump")
        if name == "script":
            return f"{SCRIPT} --{padding}"
        if name == "function-code":
            return LIBRARY % ("other", "other") + padding
        return None


def size_of(words):
    return sum(16 + (len(word) if isinstance(word, (bytes, str)) else 8) for word in words)


def show(words):
    """A call in one short line."""

    def short(word):
        text = word if isinstance(word, bytes) else str(word).encode()
        head = re.match(rb"[ -~]{0,24}", text)[0].decode()
        return head if len(head) == len(text) else f"<{head[:8]}, {len(text)} bytes>"

    if len(words) > 18:
        middle = f"... ({len(words)} words) ..."
        return " ".join([*map(short, words[:11]), middle, *map(short, words[-5:])])
    return " ".join(map(short, words))
