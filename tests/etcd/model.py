"""Judges what clients of etcd's API saw during faults.

Revisions give the order of all operations, so no search is needed. One watcher records all events.
They give the state at each revision, and every reply must follow from the state at its revision.
Every revision needs a cause: an acknowledged write, a write with an unknown outcome, or the end of
a lease. The order of the revisions must agree with real time."""

import bisect
import collections
import dataclasses
import itertools
import math
import operator

from tests.cluster.checkers.lifetimes import EARLY_SECONDS, FASTER_PART
from tests.cluster.checkers.worker import Wrong
from tests.etcd import messages as m
from tests.etcd.client import COMPACTED, FUTURE, NO_LEASE, Failure
from tests.etcd.messages import message, show

WRITES = ("Put", "DeleteRange", "Txn")
RELATIONS = [operator.eq, operator.gt, operator.lt, operator.ne]


def bare(event):
    return message("Event", type=event.type, kv=event.kv)


@dataclasses.dataclass(eq=False)
class Operation:
    method: str
    request: object
    invoked: float  # seconds of the monotonic clock
    returned: float = math.inf
    outcome: object = None  # a reply, a Failure that means "no effect", or None if unknown
    where: str = ""

    @property
    def reply(self):
        return None if isinstance(self.outcome, Failure) else self.outcome

    def failed_with(self, text):
        return isinstance(self.outcome, Failure) and self.outcome.text == text

    def __str__(self):
        outcome = show(self.outcome, 1000)
        return f"{self.method} {show(self.request)} {self.where} with the outcome {outcome}"


@dataclasses.dataclass(eq=False)
class Session:
    """One watch on a stream of its own."""

    request: object
    messages: list = dataclasses.field(default_factory=list)  # (when it arrived, WatchResponse)
    where: str = ""

    def __str__(self):
        return f"the watch {show(self.request)} {self.where}"


@dataclasses.dataclass
class History:
    start: object  # the reply to a Range of all keys, before anything else
    operations: list
    record: list  # the sessions of one watcher of all keys, which has missed nothing
    sessions: list  # of the other watchers


class Execution:
    """Executes one request on a state, which is a dict of KeyValue by key. Replies get no
    headers. Leases are not checked, and ranges are neither sorted nor filtered."""

    def __init__(self, state, revision):
        self.before, self.state = state, dict(state)
        self.revision = revision + 1
        self.events = []

    @staticmethod
    def select(state, request):
        keys = sorted(key for key in state if m.in_range(key, request.key, request.range_end))
        return [state[key] for key in keys]

    def run(self, method, request):
        calls = {"Range": self.range, "Put": self.put, "DeleteRange": self.delete_range}
        return calls.get(method, self.txn)(request)

    def range(self, request):
        found = [] if request.count_only else self.select(self.state, request)
        reply = message("RangeResponse", kvs=found[: request.limit or None])
        reply.count = len(self.select(self.state, request))
        reply.more = len(reply.kvs) < len(found)
        for kv in reply.kvs if request.keys_only else ():
            kv.value = b""
        return reply

    def put(self, request):
        old = self.state.get(request.key)
        kv = message("KeyValue", key=request.key, value=request.value, lease=request.lease)
        kv.create_revision = old.create_revision if old else self.revision
        kv.mod_revision, kv.version = self.revision, old.version + 1 if old else 1
        self.state[kv.key] = kv
        self.events.append(message("Event", kv=kv, prev_kv=old))
        return message("PutResponse", prev_kv=old if request.prev_kv else None)

    def delete_range(self, request):
        found = self.select(self.state, request)
        for old in found:
            del self.state[old.key]
            kv = {"key": old.key, "mod_revision": self.revision}
            self.events.append(message("Event", type=m.DELETE, kv=kv, prev_kv=old))
        return message("DeleteRangeResponse", deleted=len(found), prev_kvs=found * request.prev_kv)

    def holds(self, compare):
        name, found = m.OPERANDS[compare.target], self.select(self.before, compare)
        if not found and compare.target == m.VALUE:
            return False
        values = [getattr(kv, name) for kv in found] or [0]
        return all(RELATIONS[compare.result](each, getattr(compare, name)) for each in values)

    def txn(self, request):
        reply = message("TxnResponse", succeeded=all(map(self.holds, request.compare)))
        for op in request.success if reply.succeeded else request.failure:
            kind = op.WhichOneof("kind").removeprefix("request_")
            result = getattr(self, kind)(getattr(op, f"request_{kind}"))
            reply.responses.add(**{f"response_{kind}": result})
        return reply


def without_headers(reply):
    result = type(reply)()
    result.CopyFrom(reply)
    parts = [result]
    while parts:
        part = parts.pop()
        part.ClearField("header")
        parts += [getattr(op, op.WhichOneof("kind")) for op in getattr(part, "responses", ())]
    return result


def has_written(method, reply):
    if method == "Txn":
        results = ((op.WhichOneof("kind"), op) for op in reply.responses)
        names = {"response_put": "Put", "response_delete_range": "DeleteRange"}
        names["response_txn"] = "Txn"
        return any(has_written(names.get(kind), getattr(op, kind)) for kind, op in results)
    return method == "Put" or method == "DeleteRange" and reply.deleted > 0


class Checker:
    def __init__(self, history, is_old):
        self.history, self.is_old = history, is_old
        self.operations = history.operations
        self.first = self.last = history.start.header.revision
        self.states = {self.first: {kv.key: kv for kv in history.start.kvs}}
        self.events = {}  # by revision
        self.compactions = [op for op in self.operations if op.method == "Compact"]
        self.lease_ends = collections.defaultdict(list)  # id: (latest possible time, evidence)
        self.read_record()
        self.note_observations()

    def read_record(self):
        for session in self.history.record:
            for _, response in session.messages:
                groups = itertools.groupby(response.events, lambda event: event.kv.mod_revision)
                for revision, events in groups:
                    self.add_revision(session, revision, list(events))

    def add_revision(self, session, revision, events):
        if revision != self.last + 1:
            raise Wrong(f"{session} records revision {revision} after {self.last}")
        state = dict(self.states[self.last])
        for event in events:
            state[event.kv.key] = event.kv
            if event.type == m.DELETE:
                del state[event.kv.key]
        self.states[revision], self.events[revision], self.last = state, events, revision

    def note_observations(self):
        """Collects when clients first learned of each revision."""
        seen = [(op.returned, op.reply.header.revision) for op in self.operations if op.reply]
        for session in (*self.history.record, *self.history.sessions):
            seen += [(time, response.header.revision) for time, response in session.messages]
        self.times, self.revisions = [-math.inf], [self.first]
        for time, revision in sorted(seen):
            if revision > self.revisions[-1]:
                self.times.append(time)
                self.revisions.append(revision)
        if self.revisions[-1] > self.last:
            raise Wrong(f"a client saw revision {self.revisions[-1]}; the last one is {self.last}")

    def known_at(self, time):
        return self.revisions[bisect.bisect_left(self.times, time) - 1]

    def first_seen(self, revision):
        return self.times[bisect.bisect_left(self.revisions, revision)]

    def execute(self, op, revision):
        execution = Execution(self.states[revision], revision)
        return execution.run(op.method, op.request), execution.events

    # Reads and writes.

    def check_reply(self, op, writers):
        revision = op.reply.header.revision
        writes = has_written(op.method, op.reply)
        base, known = revision - writes, self.known_at(op.invoked)
        is_local = op.method == "Range" and op.request.serializable
        if writes and writers.setdefault(revision, op) is not op:
            raise Wrong(f"revision {revision} is reused: {op}, and {writers[revision]}")
        if base < known and not is_local:
            raise Wrong(f"{op} is stale: revision {known} was known before the call")
        if op.method == "Range" and op.request.revision:
            base = op.request.revision
            if base > revision:
                raise Wrong(f"{op} has read the future")
            if base < self.floor_before(op.invoked) and not is_local:
                raise Wrong(f"{op} has read below an acknowledged compaction")
        if base < self.first:  # a member that has not reached the start of the history
            return
        reply, events = self.execute(op, base)
        if writes and events != self.events[revision]:
            found = [show(event) for event in self.events[revision]]
            raise Wrong(f"{op} is lost or changed: its revision has the events {found}")
        if reply != without_headers(op.reply):
            raise Wrong(f"{op} contradicts the state at {base}, which gives {show(reply)}")

    def floor_before(self, time):
        done = (op for op in self.compactions if op.reply and op.returned < time)
        return max((op.request.revision for op in done), default=0)

    def possible_floors(self, time):
        possible = (op for op in self.compactions if not isinstance(op.outcome, Failure))
        return {op.request.revision for op in possible if op.invoked < time}

    def check_refusal(self, op):
        if op.failed_with(NO_LEASE):
            return
        revision = getattr(op.request, "revision", 0)
        if op.failed_with(COMPACTED) and revision:
            floor = max(self.possible_floors(op.returned), default=0)
            if revision < floor or op.method == "Compact" and revision == floor:
                return
        elif op.failed_with(FUTURE) and revision:
            if getattr(op.request, "serializable", False) or revision > self.known_at(op.invoked):
                return
        raise Wrong(f"{op} is refused without a reason")

    def ended_lease(self, revision):
        """The lease whose end would have caused exactly the events of this revision, or 0."""
        state = self.states[revision - 1]
        lease = self.events[revision][0].prev_kv.lease
        execution = Execution(state, revision - 1)
        for key in sorted(key for key, kv in state.items() if kv.lease == lease):
            execution.delete_range(message("DeleteRangeRequest", key=key))
        return lease if execution.events == self.events[revision] else 0

    def explain(self, revisions):
        """Finds a cause for each revision without an acknowledged write."""
        unknown = [op for op in self.operations if op.outcome is None and op.method in WRITES]
        causes, taken = {}, {}

        def assign(revision, tried):
            for op in causes[revision]:
                if op not in tried:
                    tried.add(op)
                    if op not in taken or assign(taken[op], tried):
                        taken[op] = revision
                        return True
            return False

        for revision in revisions:
            seen, events = self.first_seen(revision), self.events[revision]
            sent = (op for op in unknown if op.invoked < seen)
            causes[revision] = [op for op in sent if self.execute(op, revision - 1)[1] == events]
            if lease := self.ended_lease(revision):
                if not causes[revision]:
                    self.check_lease_end(lease, revision)
            elif not assign(revision, set()):
                raise Wrong(f"nothing has caused revision {revision}: {list(map(show, events))}")

    # Leases. A history uses each id for one lease only.

    def check_lease_end(self, lease, revision):
        self.lease_ends[lease].append((self.first_seen(revision), f"revision {revision}"))
        for later in range(revision + 1, self.last + 1):
            if any(event.kv.lease == lease for event in self.events[later]):
                raise Wrong(f"lease {lease} has ended at {revision}, but gets a key at {later}")

    def check_leases(self):
        calls = collections.defaultdict(list)
        for op in self.operations:
            if op.method == "Put" or op.method.startswith("Lease"):
                calls[op.request.lease if op.method == "Put" else op.request.ID].append(op)
        calls.pop(0, None)
        for lease, ops in calls.items():
            self.check_lease(lease, ops)

    def check_lease(self, lease, ops):
        renewals, ends, revoked = [], self.lease_ends[lease], math.inf
        for op in ops:
            if op.method == "LeaseRevoke" and not isinstance(op.outcome, Failure):
                revoked = min(revoked, op.invoked)
            if op.method == "LeaseRevoke" and op.reply:
                ends.append((op.returned, op))
                if any(kv.lease == lease for kv in self.states[op.reply.header.revision].values()):
                    raise Wrong(f"keys have survived {op}")
            elif op.method in ("LeaseGrant", "LeaseKeepAlive") and op.reply and op.reply.TTL > 0:
                if op.method == "LeaseGrant" or not self.is_old:
                    renewals.append(op)
            elif op.failed_with(NO_LEASE) or op.reply and op.method != "Put":
                if op.method != "LeaseTimeToLive" or op.reply.TTL < 0:
                    ends.append((op.returned, op))
        if not renewals or not ends:
            return
        ended, evidence = min(ends, key=lambda end: end[0])
        last = max(renewals, key=lambda op: op.invoked)
        if last.invoked > ended:
            raise Wrong(f"lease {lease} is renewed after its end: {evidence}, and then {last}")
        age = ended - last.invoked
        if ended < revoked and age < (last.reply.TTL - EARLY_SECONDS) / (1 + FASTER_PART):
            raise Wrong(f"lease {lease} has expired early: {evidence}, {age:.2f} s after {last}")

    # Watches.

    def wanted(self, request, first, last):
        for revision in range(first, last + 1):
            for event in self.events[revision]:
                if m.in_range(event.kv.key, request.key, request.range_end):
                    yield event if request.prev_kv else bare(event)

    def check_session(self, session):
        request, done = session.request, None  # all events up to `done` have been delivered
        for time, response in session.messages:
            revision = response.header.revision
            if response.created != (done is None) or response.created and response.canceled:
                raise Wrong(f"{session} gets {show(response)} out of turn")
            if response.created:
                done = request.start_revision - 1 if request.start_revision else revision
            elif done < self.first:  # it has begun on a member that had not reached the history
                return
            elif response.canceled:
                self.check_cancellation(session, done, time, response)
            elif response.events:
                done = self.check_events(session, done, time, response)
            elif revision < request.start_revision:
                raise Wrong(f"{session} gets progress {revision} below its start")
            elif missed := next(self.wanted(request, done + 1, revision), None):
                raise Wrong(f"{session} gets progress {revision} ahead of {show(missed)}")
            elif revision < done:
                raise Wrong(f"{session} gets progress {revision} after revision {done}")
            else:
                done = revision

    def check_events(self, session, done, time, response):
        got, last = list(response.events), response.events[-1].kv.mod_revision
        wanted = list(self.wanted(session.request, done + 1, min(last, self.last)))
        first = got[0].kv.mod_revision
        if not any(e.HasField("prev_kv") for e in got if e.kv.mod_revision == first):
            if first in self.possible_floors(time):  # the compaction has removed them
                wanted = [bare(e) if e.kv.mod_revision == first else e for e in wanted]
        if got != wanted:
            pairs = itertools.zip_longest(got, wanted)
            one, other = next(pair for pair in pairs if pair[0] != pair[1])
            problem = "splits a revision" if one is None else f"gets {show(one)}"
            raise Wrong(f"{session} {problem} after revision {done}; {show(other)} is due")
        revision = response.header.revision
        if revision != last and not self.is_old:
            raise Wrong(f"{session} gets events up to {last} with the header revision {revision}")
        return last

    def check_cancellation(self, session, done, time, response):
        floor = response.compact_revision
        if floor not in self.possible_floors(time) or floor <= done + 1:
            raise Wrong(f"{session} is canceled after revision {done}: {show(response)}")

    def check(self):
        writers = {}
        for op in self.operations:
            if isinstance(op.outcome, Failure):
                self.check_refusal(op)
            elif op.reply and op.method in ("Range", *WRITES):
                self.check_reply(op, writers)
        self.explain(sorted(self.events.keys() - writers.keys()))
        self.check_leases()
        for session in (*self.history.record, *self.history.sessions):
            self.check_session(session)


def check(history, is_old=False):
    """Raises Wrong. `is_old` allows etcd 3.4 its faults: the header of events may be ahead of
    them, and a keep-alive may be lost."""
    Checker(history, is_old).check()
