"""Random calls of every command that a node has. Arguments follow the syntax in COMMAND DOCS, so a
new command is covered without a change here. Most calls are valid, and about keys of their type."""

import hashlib
import time

SCRIPT = "return redis.pcall(unpack(ARGV))"
LIBRARY = """#!lua name=library
local function run(keys, args) return redis.pcall(unpack(args)) end
redis.register_function('run', run)
redis.register_function{function_name='read', callback=run, flags={'no-writes'}}"""

# The groups of commands on data, and how to create a value of each with the given members.
CREATE = {
    "string": lambda key, names: [("SET", key, len(names))],
    "bitmap": lambda key, names: [("SETBIT", key, len(names), 1)],
    "hyperloglog": lambda key, names: [("PFADD", key, *names)],
    "list": lambda key, names: [("RPUSH", key, *names)],
    "set": lambda key, names: [("SADD", key, *names)],
    "hash": lambda key, names: [("HSET", key, *(w for name in names for w in (name, 1)))],
    "sorted-set": lambda key, names: [("ZADD", key, *(w for name in names for w in (name, name)))],
    "geo": lambda key, names: [("GEOADD", key, *(w for name in names for w in (3, 4, name)))],
    "stream": lambda key, names: [
        ("XGROUP", "CREATE", key, 1, 0, "MKSTREAM"),
        *(("XADD", key, name + 1, "f", "v") for name in names[:12]),
        ("XREADGROUP", "GROUP", 1, 1, "COUNT", 4, "STREAMS", key, ">"),
    ],
}

# Calls that must not be random, because they would end the test, or reach outside of it. A word in
# braces is an argument of that name.
TEMPLATES = {
    "acl|cat": ["", "read"],
    "acl|deluser": ["guest"],
    "acl|dryrun": ["default GET k"],
    "acl|setuser": ["guest on >word ~* &* +@all", "guest -@write", "guest resetkeys"],
    "auth": ["guest word"],
    "client|caching": ["yes"],
    "client|kill": ["TYPE pubsub"],
    "client|pause": ["5 WRITE", "5 ALL"],
    "client|tracking": ["ON", "ON OPTIN", "ON BCAST", "ON NOLOOP", "ON REDIRECT {id}", "OFF"],
    "cluster": ["INFO", "NODES", "SLOTS", "SHARDS", "KEYSLOT k"],
    "command|getkeys": ["MSET a 1 b 2"],
    "command|getkeysandflags": ["LMOVE a b LEFT LEFT"],
    "config|set": ["notify-keyspace-events KEAmn", "slowlog-log-slower-than {count}"],
    "debug|sleep": ["0"],
    "function|delete": ["library"],
    "hello": ["2", "3", "3"],
    "migrate": ["127.0.0.1 {port} {key} {db} 1000 REPLACE"],
    "psync": ["? -1"],
    "raft|add": [""],
    "raft|archive": ["FORGET nothing"],
    "raft|backup": [""],
    "raft|demote": ["1"],
    "raft|import": ["JUMP", "ABANDON", "STEP {key}"],
    "raft|move": ["nowhere"],
    "raft|promote": ["1"],
    "raft|remove": ["1"],
    "raft|takeover": [""],
    "raft|transfer": [""],
    "replconf": ["rdb-only 1"],
    "script|show": [hashlib.sha1(SCRIPT.encode()).hexdigest()],
    "select": ["{db}"],
    "shutdown": ["ABORT"],
    "wait": ["{count} 5"],
    "waitaof": ["1 {count} 5"],
}


class Commands:
    """`docs` is the RESP3 reply of COMMAND DOCS. MIGRATE sends keys to one of `ports`."""

    def __init__(self, chance, docs, ports):
        self.chance = chance
        self.ports = ports
        self.docs = {
            name.decode(): doc
            for container, whole in docs.items()
            for name, doc in whole.get(b"subcommands", {container: whole}).items()
        }
        self.names = sorted(self.docs)
        self.on_data = [name for name in self.names if self.group_of(name) in (*CREATE, "generic")]
        self.payloads = {"dump": b"none", "function|dump": b"none"}  # their last replies

    def group_of(self, name):
        return self.docs[name][b"group"].decode()

    def key(self, group=None):
        if group not in CREATE or self.chance.random() < 0.05:
            group = self.chance.choice(list(CREATE))
        return f"{group}:{self.chance.randrange(2)}"

    def create(self, group):
        """Commands that replace a key by a small or a large value of its type."""
        key = self.key(group)
        return [("DEL", key), *CREATE[group](key, range(self.chance.choice([6, 6, 150])))]

    def call(self, name):
        """The words of a call."""
        words = name.split("|")
        width = self.chance.choice([1, 1, 2, 3])  # of everything that is repeated
        if name in TEMPLATES:
            for word in self.chance.choice(TEMPLATES[name]).split():
                is_name = word.startswith("{")
                words.append(self.value(name, word.strip("{}"), "", width) if is_name else word)
        elif name.startswith(("eval", "fcall")):
            words += [self.program(name), 0, *self.call(self.chance.choice(self.on_data))]
        else:
            for argument in self.docs[name].get(b"arguments", []):
                words += self.expand(name, argument, width)
        return words

    def program(self, name):
        if name.startswith("fcall"):
            return "read" if name.endswith("_ro") else "run"
        return hashlib.sha1(SCRIPT.encode()).hexdigest() if "sha" in name else SCRIPT

    def expand(self, command, argument, width):
        flags = argument.get(b"flags", [])
        if "optional" in flags and self.chance.random() < 0.6:
            return []
        kind = argument[b"type"].decode()
        words = [argument[b"token"]] if b"token" in argument else []
        for _ in range(width if "multiple" in flags else 1):
            if kind == "oneof":
                words += self.expand(command, self.chance.choice(argument[b"arguments"]), width)
            elif kind == "block":
                for part in argument[b"arguments"]:
                    words += self.expand(command, part, width)
            elif kind != "pure-token":
                name = argument[b"name"].decode()
                waits = argument.get(b"token") == b"BLOCK"
                words.append(5 if waits else self.value(command, name, kind, width))
        return words

    def value(self, command, name, kind, width):
        pick = self.chance.choice
        group = self.group_of(command)
        if name == "key" or kind == "key":
            watch = command in ("xread", "xrange", "xlen") and self.chance.random() < 0.2
            return "__watch__:*" if watch else self.key(group)
        if name in ("numkeys", "numfields", "numids"):
            return width
        if name in ("$", "*", "=", "~"):
            return name
        if name == "serialized-value":
            return self.payloads["dump" if command == "restore" else "function|dump"]
        if kind == "unix-time":
            return int((time.time() + pick([-1, 1, 100])) * (1000 if "milli" in name else 1))
        if command == "xreadgroup" and name == "id":
            return pick([">", ">", 0])
        if "lex" in command and name in ("min", "max"):
            return pick(["-", "+", "[1", "(4"])
        choices = {
            "channel": ["news", "__watch__:list:0", "__watch__@now:set:0", "__redis__:invalidate"],
            "cursor": [0, 0, 7],
            "db": [0, 1, 2],
            "encoding": ["u8", "i5"],
            "function-code": [LIBRARY],
            "group": [1, 1, 1, 2],
            "id": [self.chance.randrange(1, 30)],
            "pattern": ["*", "l*", "__watch__:*", "__key*", "[l,m)", "__watch__:[h,)"],
            "port": self.ports,
            "script": [SCRIPT],
            "timeout": [0.001, 0.02],
            "type": ["hash", "string"],
            "value": [1, 2, "word", "x" * 3000] if kind == "string" else [1, 2],
        }
        if name in choices:
            return pick(choices[name])
        if kind == "double":
            return pick([0, 1, 2.5, 3, 4, 50])
        return pick([0, 1, 1, 1, 2, 2, 3, 5, -1, -2, 140])
