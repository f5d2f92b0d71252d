"""Runs cases. It keeps the nodes and the data from one case to the next, and builds again only what
a case has changed."""

import functools
import hashlib
import re

from tests.clients import harness
from tests.cluster.space_test import MIB, NOISE, RETRYABLE
from tests.costs import calls, crowds, forms, listeners, shapes, wire
from tests.costs.machines import Fault, Machines

# What FLUSHALL frees on a full disk, at least.
PADDING_MIB, PADDING_DATABASE = 40, 14
# A full disk has no room to build anything again, so it gets copies in this many databases.
COPIES = 12
# These values do not get smaller on the disk.
MORE_DISK_MIB = {("vast", "stream"): 1200, ("vast", "zset"): 1200}
ROUNDS = """local replies = {redis.call(unpack(ARGV, 2))}
for round = 2, ARGV[1] do replies[round] = redis.pcall(unpack(ARGV, 2)) end
return replies"""
LUA_WORDS = 7900  # that `unpack` returns
# The errors of a valid call that needs too much. Any other error means that the call is wrong.
REFUSAL = re.compile(r"NOSPACE|no room|^OOM|^EXECABORT|was stopped|\w\.max_")
NOT_INSIDE = re.compile("not allowed|isn't allowed|Unknown Redis command|log in only once")
LENGTH = {"list": "LLEN", "set": "SCARD", "hash": "HLEN", "zset": "ZCARD", "stream": "XLEN"}


class Stage:
    def __init__(self, members):
        self.members = members
        self.machines = self.scene = self.shape = None
        self.database = 0
        self.fresh = []  # the databases that have the scene's data, as it was built
        self.is_worn = False  # the data has changed a little, and is too costly to build again
        self.is_spent = False  # the next case needs a new scene
        self.built = None  # its fingerprint
        self.length = 1  # of its first key
        self.call = ""
        self.peak_mib = 0

    def close(self):
        if self.machines:
            self.machines.close()
        self.machines = self.scene = None

    def client(self):
        return self.machines.client()

    # The data.

    def leave(self):
        """Checks that the nodes recover from all cases of the scene."""
        if self.scene is not None:
            scene, self.scene = self.scene, None
            with self.machines.watched():
                self.machines.check_recovery()
            if scene.disk == "full" or scene.is_cache:
                self.close()

    def enter(self, case):
        self.send(calls.FIXTURES)
        self.scene, self.fresh, self.is_spent = case.scene(), [], False
        self.shape = shapes.fitted(case.shape, case.form.kind)
        if self.scene.is_cache:
            self.send([("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1gb")])
        if self.scene.disk == "full":
            padding = [("SET", at, NOISE[at * 1000 :][:MIB]) for at in range(PADDING_MIB)]
            self.send([("SELECT", PADDING_DATABASE), *padding, ("SELECT", 0)])

    def send(self, commands):
        """Commands that must work, sooner or later."""
        for batch in wire.batches(commands):
            replies = self.client().pipeline(batch)
            failed = [each for each, reply in zip(batch, replies) if isinstance(reply, Exception)]
            for command, reply in zip(failed, self.machines.insist(failed, "building the data")):
                if isinstance(reply, Exception):
                    raise Fault(f"building the data: {calls.show(command)}: {reply}")

    def build(self):
        scene = self.scene
        self.machines.make_room()
        is_large = self.shape.is_crowd or self.shape.is_bulky
        has_copies = scene.disk == "full" and not is_large and scene.kind != "none"
        self.fresh, self.is_worn = list(range(COPIES if has_copies else 1)), False
        self.send([("SELECT", calls.OTHER_DATABASE), ("FLUSHDB",)])
        for database in self.fresh:
            self.send([("SELECT", database), ("FLUSHDB",)])
            # A stream would not take a refused entry again behind later ones.
            self.machines.wait_for_room()
            if scene.kind == "none":
                self.send(calls.FIXTURES)
            else:
                self.send(creation(self.shape, scene.kind, scene.with_ttl))
        self.built = None
        if scene.disk == "full" or self.shape.compressible:
            self.machines.save()
            self.machines.wait_for_room()

    def prepare(self, case):
        if self.scene is None:
            self.enter(case)
        needs_room = case.disk == "empty" and case.form.row.writes
        if self.fresh and needs_room and self.machines.is_refusing():
            self.machines.check_recovery()
            self.fresh = []
        if not self.fresh:
            self.build()
        self.database = self.fresh[0]
        self.client().call("SELECT", self.database)
        if case.disk == "full":
            self.machines.fill()
        if case.form.row.writes and self.built is None:
            self.built = self.fingerprint()
            self.length = self.built[3] if isinstance(self.built[3], int) and self.built[3] else 1

    def fingerprint(self, key=None):
        """Of the keys that a call names, and of the number of all keys."""
        key = key or self.shape.key(0)
        questions = [("DBSIZE",), ("EXISTS", key + b"?", key + b"+"), ("PEXPIRETIME", key)]
        questions.append((LENGTH.get(self.scene.kind, "STRLEN"), key))
        if self.scene.kind == "none":
            questions.append(("FUNCTION", "LIST"))
        elif self.scene.shape != "vast" and not self.shape.is_bulky:
            questions.append(("DUMP", key))
        replies = self.machines.insist(questions, "reading the data")
        if isinstance(replies[-1], bytes):
            replies[-1] = hashlib.sha1(replies[-1]).hexdigest()
        return [str(reply) if isinstance(reply, Exception) else reply for reply in replies]

    def counters(self):
        """The revision of the data, and how many keys a cache has evicted."""
        info = self.client().call("INFO", "raft", "stats")
        names = b"raft_revision", b"evicted_keys"
        return [int(re.search(name + rb":(\d+)", info)[1]) for name in names]

    def tidy(self, case):
        """After a call that may have changed something."""
        key = self.shape.key(0)
        others = [("SELECT", calls.OTHER_DATABASE), ("FLUSHDB",), ("SELECT", self.database)]
        self.send([("DEL", key + b"?", key + b"+", key + b"?+"), *others])
        now = self.fingerprint()
        keys, _, _, length = now[:4]
        is_similar = keys == 1 and isinstance(length, int) and 0.9 < length / self.length < 1.1
        if self.scene.shape == "vast" and is_similar:
            self.is_worn, self.built = True, now
        elif now != self.built or self.shape.keys > 1 or self.shape.is_bulky:
            self.fresh.pop(0)
            self.built = None
        if case.form.row.name == "flushall" and case.disk == "full":
            self.is_spent = True  # the padding is gone too

    # The call.

    def request(self, case):
        facts = functools.partial(forms.ask, self.client(), self.shape.key(0))
        call = calls.Call(case.form, self.shape, case.spread, facts)
        words = call.words(LUA_WORDS) if case.wrapper == "script" else call.words()
        self.call = calls.show(words)
        before = [("SELECT", self.database), *calls.BEFORE.get(case.form.row.name, [])]
        if case.setting == "tracking":
            before.append(("CLIENT", "TRACKING", "ON"))
        # Commands such as RAFT CHECK wait for the cluster or the disk each time.
        rounds = min(self.shape.rounds, 10) if case.form.row.is_admin else self.shape.rounds
        if self.shape.is_crowd:
            return call, words
        if case.wrapper == "script":
            return wire.encode_all([*before, ("EVAL", ROUNDS, 0, rounds, *words)])
        if case.wrapper == "multi":
            rounds = max(1, min(rounds, shapes.REQUEST_BYTES // calls.size_of(words)))
            opening = wire.encode_all([*before, ("MULTI",)])
            return opening + harness.encode(*words) * rounds + harness.encode("EXEC")
        return wire.encode_all([*before, words])

    def exchange(self, request):
        replies = wire.exchange(self.machines.node.port, request)
        self.machines.disconnect()  # CLIENT KILL, or the limit of all clients, may have closed it
        self.client().call("SELECT", self.database)
        return replies

    def judge(self, case, error):
        """Whether the error is a refusal, after which nothing may have changed."""
        if error is None or self.members > 1 and error.startswith(RETRYABLE):
            return False
        own_limit = calls.OWN_LIMITS.get(case.form.row.name)
        if REFUSAL.search(error) or own_limit and own_limit in error:
            return not error.startswith("UNCERTAIN")
        if case.wrapper != "direct" and NOT_INSIDE.search(error):
            return False
        expected = calls.ONLY_ERROR.get(case.form.row.name)
        if expected is None or expected not in error:
            raise WrongCall(f"the call does not do its work: {error:.200}")
        return False

    def check_unchanged(self, error, before, counters, key=None):
        after, (revision, evicted) = self.fingerprint(key), self.counters()
        if evicted == counters[1] and (after, revision) != (before, counters[0]):
            change = f"{before} at revision {counters[0]} is now {after} at {revision}"
            raise Fault(f"refused with {error:.40}, but {change}")

    def run_one(self, case):
        request, counters = self.request(case), self.counters()
        with listeners.listening(self.machines, case.setting, self.database, self.shape.key(0)):
            replies = self.exchange(request)
        self.client().call("SELECT", self.database)
        error = replies.refusal()
        self.judge(case, replies.first_in_array())
        is_refused = self.judge(case, error)
        if is_refused and case.form.row.writes:
            self.check_unchanged(error, self.built, counters)
        elif case.form.kind == "none":
            row = case.form.row
            if case.disk == "empty" or row.writes or row.is_admin or row.group == "scripting":
                self.fresh = []
        elif case.form.row.writes:
            self.tidy(case)
        return error or ("closed" if replies.closed else "done")

    def run(self, case):
        """Returns the outcome in a few words, or raises a Fault."""
        self.call = ""
        more_disk_mib = MORE_DISK_MIB.get((case.shape.name, case.form.kind), 0)
        if self.machines and self.machines.more_disk_mib != more_disk_mib:
            self.close()
        machines = self.machines = self.machines or Machines(self.members, more_disk_mib)
        with machines.watched():
            self.prepare(case)
            machines.forget_peaks()
            try:
                outcome = crowds.run(self, case) if self.shape.is_crowd else self.run_one(case)
            except WrongCall:
                self.fresh = []
                if self.is_worn:
                    return self.run(case)
                raise
            self.peak_mib = machines.check_peaks()
            machines.check_alive()
        if self.is_spent:
            self.leave()
        return outcome


class WrongCall(Fault):
    """The test's fault: the node has not understood the call."""


@functools.lru_cache(maxsize=1)
def creation(shape, kind, with_ttl):
    return list(shapes.creation(shape, kind, with_ttl))
