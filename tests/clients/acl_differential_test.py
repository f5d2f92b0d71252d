#!/usr/bin/env python3
"""Random users get the same permissions here as in redis-server: in ACL DRYRUN, for commands that
really run, in transactions and in scripts.

Redis 7.0 and 7.2 word their refusals differently, and list the rules for commands differently. So
this compares the reason for a refusal, and what the listed rules permit."""

import random
import re
import sys

from tests.clients import harness

KEYS = ["a", "a:1", "a:2", "b:1", "b:22", "c", "A:1", "a*"]
CHANNELS = ["news", "news.uk", "chat", "news*", "*"]
# %RW~* is left out. Here it means ~*, while Redis lists it in a form that it cannot read back.
ALL_KEYS = ["~*", "%R~*", "%W~?*"]
KEY_PATTERNS = ["a*", "a:?", "b:*", "[ab]*", "[^a]*", "*1", "c", "a\\*"]
CHANNEL_PATTERNS = ["*", "news*", "news", "news.??", "chat"]
FIRST_ARGUMENTS = ["+select|0", "+select|1", "+echo|a", "+get|a:1", "+publish|news"]
ALIASES = ["allkeys", "resetkeys", "allchannels", "resetchannels", "allcommands", "nocommands"]
ACCOUNT_RULES = [
    "on", "OFF", "nopass", "resetpass", ">one", ">two", "<one", "#" + "ab" * 32, "!" + "ab" * 32,
    "clearselectors", "reset",
]  # fmt: skip
BAD_RULES = [
    "+nothing", "-@nothing", "+config|nothing", "-select|0", "+config|get|port", "+get|", "%X~a",
    "%Ra", "#abc", "#" + "AB" * 32, "!abc", "<unknown", "(on)", "(>one)", "((+get))", "~a b",
    "&a b", "word", "+", "+@", ")",
]  # fmt: skip

# Commands whose keys, channels or kind of access depend on their arguments. `k` is a random key and
# `c` a random channel. All other commands are generated from the command table.
TEMPLATES = [
    "SET k v", "SET k v GET", "SET k get", "SET k v EX 100 get", "MSET k v k v", "GET k",
    "BITFIELD k GET u8 0", "BITFIELD k SET u8 0 1", "BITFIELD k GET u8 0 INCRBY u8 0 1",
    "BITFIELD k OVERFLOW SAT GET u8 0", "BITOP AND k k k", "PFMERGE k k k", "COPY k k REPLACE",
    "SORT k", "SORT k LIMIT 0 1 STORE k", "SORT_RO k ALPHA", "SORT k BY nosort",
    "LMPOP 2 k k LEFT", "BLMPOP never 2 k k LEFT", "ZMPOP 2 k k MIN", "BZMPOP never 1 k MAX",
    "SINTERCARD 2 k k", "ZINTERCARD 2 k k LIMIT 1", "ZUNION 2 k k", "ZINTER 1 k", "ZDIFF 2 k k",
    "ZUNIONSTORE k 2 k k", "ZINTERSTORE k 2 k k WEIGHTS 1 2", "ZDIFFSTORE k 1 k",
    "GEORADIUS k 0 0 1 km", "GEORADIUS k 0 0 1 km STORE k",
    "GEORADIUSBYMEMBER k m 1 km STOREDIST k", "XREAD COUNT 1 STREAMS k k 0 0",
    "XREADGROUP GROUP g n STREAMS k >", "MIGRATE host port k 0 1", "EVAL return 2 k k v",
    "EVAL_RO return 1 k", "EVALSHA sha 1 k", "EVALSHA_RO sha 1 k", "FCALL f 1 k v",
    "FCALL_RO f 2 k k", "PUBLISH c v", "SPUBLISH c v", "SUBSCRIBE c c", "PSUBSCRIBE c",
    "SSUBSCRIBE c", "UNSUBSCRIBE c", "PUNSUBSCRIBE c", "SUNSUBSCRIBE c", "SELECT 0", "SELECT 1",
    "ECHO k",
]  # fmt: skip
# With malformed arguments it fails on both servers, but only Redis asks for write access first.
ONLY_TEMPLATES = {"bitfield"}
# Only Redis calls shard channels keys, and only its PFCOUNT writes to the key.
OTHER_KEY_FLAGS = {"spublish", "ssubscribe", "sunsubscribe", "pfcount"}
REFUSAL = re.compile("no permissions|user executing the script", re.IGNORECASE)
SCRIPT = "return redis.call(unpack(ARGV))"


def fields(flat):
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


def command_table(client):
    """The rows of COMMAND by name, including subcommands."""
    return {row[0].decode(): row for top in client.call("COMMAND") for row in [top, *top[9]]}


def decision(reply):
    text = str(reply)
    if not REFUSAL.search(text):
        return "allowed"
    return next(reason for reason in (" run ", " channel", " key") if reason in text).strip()


class Generator:
    """Random rules and commands, from the commands that both servers have."""

    def __init__(self, seed, table, categories):
        self.random = random.Random(seed)
        self.table = table
        self.categories = categories
        self.templates = [(template.split()[0].lower(), template) for template in TEMPLATES]
        for name, (_, arity, flags, *_, subcommands) in table.items():
            if not subcommands and "movablekeys" not in flags and name not in ONLY_TEMPLATES:
                words = name.split("|")
                count = arity if arity > 0 else 2 - arity
                self.templates.append((name, " ".join(words + ["k"] * (count - len(words)))))

    def permission(self):
        pick = self.random.choice
        rules = {
            pick("++-") + "@" + pick(self.categories): 4,
            pick(["+@all", "+@READ", "+@write", "+@pubsub"]): 3,
            pick("+-") + pick(list(self.table)): 3,
            pick("+-") + pick(["config", "CLIENT", "object", "xinfo", "select", "get"]): 1,
            pick(FIRST_ARGUMENTS): 1,
            pick(["~", "%R~", "%W~", "%rw~"]) + pick(KEY_PATTERNS): 6,
            pick(ALL_KEYS): 1,
            "&" + pick(CHANNEL_PATTERNS): 2,
            pick(ALIASES): 1,
        }
        return self.random.choices(list(rules), list(rules.values()))[0]

    def rules(self):
        """The arguments of one ACL SETUSER."""
        rules = [self.permission() for _ in range(self.random.randint(1, 4))]
        chance = self.random.random()
        if chance < 0.2:
            selector = f"({' '.join(rules)} {self.permission()})"
            return self.random.choice([[selector], selector.split()])
        if chance < 0.5:
            rules.append(self.random.choice(ACCOUNT_RULES if chance < 0.4 else BAD_RULES))
        return rules

    def commands(self, wanted=lambda row: True):
        """One command for each template whose row in the table is wanted."""
        words = {"k": KEYS, "c": CHANNELS}
        return [
            [self.random.choice(words.get(word, [word])) for word in template.split()]
            for name, template in self.templates
            if wanted(self.table[name])
        ]


def harmless(row):
    """Whether a command can run anywhere without changing the server or the connection."""
    name, _, flags, *_ = row
    if "noscript" in flags or name in (b"migrate", b"lolwut"):  # scripts cannot call these here
        return False
    return "readonly" in flags or "write" in flags or name in (b"publish", b"spublish", b"echo")


def dry_run(client, user, commands):
    """The decisions, each with the command, key or channel that was refused."""
    replies = client.pipeline([["ACL", "DRYRUN", user, *command] for command in commands])
    return [
        (decision(reply), re.findall(b"'(.*)'", reply)) if isinstance(reply, bytes) else str(reply)
        for reply in replies
    ]


def described(client, user):
    """ACL GETUSER without the parts that depend on the version of Redis."""
    found = fields(client.call("ACL", "GETUSER", user))
    selectors = [found, *map(fields, found["selectors"])]
    flags = [flag for flag in found["flags"] if b"sanitize" not in flag]
    return flags, found["passwords"], [(each["keys"], each["channels"]) for each in selectors]


def logged(client):
    names = ("count", "reason", "context", "object", "username")
    return [[fields(entry)[name] for name in names] for entry in client.call("ACL", "LOG", 128)]


def run_directly(client, commands):
    return list(map(decision, client.pipeline(commands)))


def run_in_transactions(client, commands):
    replies = client.pipeline([each for one in commands for each in (["MULTI"], one, ["EXEC"])])
    return [
        (decision(queued), str(result).startswith("EXECABORT"))
        for queued, result in zip(replies[1::3], replies[2::3])
    ]


def run_in_scripts(client, commands):
    return run_directly(client, [["EVAL", SCRIPT, 0, *command] for command in commands])


class Comparison:
    def __init__(self, servers, clients, seed):
        self.servers = servers
        self.clients = self.ours, self.redis = clients
        self.differences = {}  # by subject
        self.decisions = set()
        self.history = []  # the accepted rules of the current user
        ours, theirs = map(command_table, clients)
        # CLUSTER has subcommands only in Redis, and DEBUG only here.
        names = sorted(ours.keys() & theirs.keys() - {"cluster", "debug"})
        self.table = {name: theirs[name] for name in names}
        self.categories = [name.decode() for name in self.redis.call("ACL", "CAT")]
        self.generator = Generator(seed, self.table, self.categories)

    def note(self, subject, cases, ours, theirs):
        self.differences.setdefault(subject, []).extend(
            f"{case}: got {got}, want {want}; rules: {' '.join(self.history)}"
            for case, got, want in zip(cases, ours, theirs, strict=True)
            if got != want
        )

    def compare(self, subject, case, ask):
        self.note(subject, [case], [ask(self.ours)], [ask(self.redis)])

    def compare_categories(self):
        self.compare("ACL CAT", "all", lambda client: sorted(client.call("ACL", "CAT")))
        for category in self.categories:
            members = [client.call("ACL", "CAT", category) for client in self.clients]
            found = [[name.encode() in each for name in self.table] for each in members]
            self.note("ACL CAT", [(category, name) for name in self.table], *found)

    def compare_key_flags(self):
        commands = self.generator.commands(lambda row: row[0].decode() not in OTHER_KEY_FLAGS)
        questions = [["COMMAND", "GETKEYSANDFLAGS", *command] for command in commands]
        found = [
            [reply if isinstance(reply, list) else None for reply in client.pipeline(questions)]
            for client in self.clients
        ]
        self.note("COMMAND GETKEYSANDFLAGS", commands, *found)

    def set_user(self, user, rules):
        command = ["ACL", "SETUSER", user, *rules]
        ours, theirs = (str(client.pipeline([command])[0]) for client in self.clients)
        self.note("ACL SETUSER", [rules], [ours], [theirs])
        if theirs == "OK":
            self.history += rules
        self.compare("ACL GETUSER", rules, lambda client: described(client, user))

    def compare_dry_runs(self, user):
        commands = self.generator.commands()
        expected = dry_run(self.redis, user, commands)
        self.note("ACL DRYRUN", commands, dry_run(self.ours, user, commands), expected)
        lines = [line.decode().split() for line in self.ours.call("ACL", "LIST")]
        rules = next(words[2:] for words in lines if words[1] == user)
        self.redis.call("ACL", "SETUSER", "copy", "reset", *rules)
        self.note("ACL LIST", commands, dry_run(self.redis, "copy", commands), expected)
        copy, original = (described(self.redis, name) for name in ("copy", user))
        self.note("ACL LIST", [rules], [copy], [original])

    def compare_runs(self, user):
        self.set_user(user, ["on", ">secret", "(+multi +exec +eval)"])
        candidates = self.generator.commands(harmless)
        for run in (run_directly, run_in_transactions, run_in_scripts):
            commands = self.generator.random.sample(candidates, 20)
            commands.append(["PUBLISH", self.generator.random.choice(CHANNELS), "v"])
            found = []
            for server, admin in zip(self.servers, self.clients):
                admin.call("ACL", "LOG", "RESET")
                with harness.Client(server.port, timeout=60) as client:
                    client.call("AUTH", user, "secret")
                    found.append(run(client, commands))
            self.note(run.__name__, commands, *found)
            self.compare("ACL LOG", run.__name__, logged)
            if run is run_directly:
                self.decisions.update(found[1])

    def compare_user(self, user):
        self.history = []
        self.set_user(user, [])
        for _ in range(7):
            self.set_user(user, self.generator.rules())
        self.compare_dry_runs(user)
        self.compare_runs(user)
        self.compare("ACL DELUSER", user, lambda client: client.call("ACL", "DELUSER", user, "x"))


def main():
    parser = harness.parser(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--users", type=int, default=40)
    options = parser.parse_args()
    harness.require_reference_redis()
    with (
        harness.running(options.server) as server,
        harness.running("redis", "--appendonly", "no") as redis,
        harness.Client(server.port, timeout=60) as ours,
        harness.Client(redis.port, timeout=60) as theirs,
    ):
        comparison = Comparison((server, redis), (ours, theirs), options.seed)
        comparison.compare_categories()
        comparison.compare_key_flags()
        for rules in [[], ["(+get", "~a"], *(["~a", rule] for rule in BAD_RULES)]:
            comparison.set_user("unchanged", rules)
        for number in range(options.users):
            comparison.compare_user(f"user{number}")
    checks = harness.Checks()
    for subject, found in comparison.differences.items():
        checks.that(subject, not found, "\n  ".join([f"{len(found)} differences", *found[:10]]))
    reasons = {"allowed", "run", "key", "channel"}
    checks.equal("every kind of decision occurred", comparison.decisions, reasons)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
