"""Sends each request to the server under test and to etcd, and compares what they answer."""

import collections
import copy
import time

from tests.etcd.client import EVERYTHING, Failure
from tests.etcd.messages import class_of, message, show
from tests.etcd.watches import CheckedStream, Record, require

STREAMS = 3

# refuses(method, request): kvorum's Failure for a request that etcd must not get.
# rewrites(method, request): changes the copy of the request that etcd gets.
# corrects(method, request, reply): changes etcd's reply into the reply that kvorum must give.
# hides(method, outcome): changes the outcomes of both servers.
Difference = collections.namedtuple(
    "Difference", "reason refuses rewrites corrects hides", defaults=[lambda *_: None] * 4
)


def anonymize(reply):
    """Keeps only whether each header has ids and a term."""
    for field, value in reply.ListFields():
        if field.name == "header":
            for name in ("cluster_id", "member_id", "raft_term"):
                setattr(value, name, min(getattr(value, name), 1))
        elif field.name == "responses":
            for op in value:
                anonymize(op)
        elif field.name.startswith("response_"):
            anonymize(value)


def first_difference(ours, theirs, place="the reply"):
    if hasattr(ours, "DESCRIPTOR") and type(ours) is type(theirs):
        for field in ours.DESCRIPTOR.fields:
            one, other = getattr(ours, field.name), getattr(theirs, field.name)
            if field.label == field.LABEL_REPEATED:
                for number, items in enumerate(zip(one, other)):
                    if items[0] != items[1]:
                        return first_difference(*items, f"{place}.{field.name}[{number}]")
                one, other = f"{len(one)} items", f"{len(other)} items"
            if one != other:
                return first_difference(one, other, f"{place}.{field.name}")
    return f"{place} is {show(ours, 600)}, but etcd's is {show(theirs, 600)}"


def require_equal(ours, theirs):
    for each in (ours, theirs):
        if hasattr(each, "DESCRIPTOR"):
            anonymize(each)
    are_failures = isinstance(ours, Failure) and isinstance(theirs, Failure)
    if are_failures:
        ours, theirs = (ours.code, ours.text), (theirs.code, theirs.text)
    require(
        ours == theirs,
        lambda: f"{first_difference(ours, theirs)}\nours: {show(ours)}\netcd: {show(theirs)}",
    )


class Pair:
    def __init__(self, ours, theirs, differences, is_control):
        """Takes two clients. In a control run, the first one is connected to etcd too."""
        self.ours, self.theirs = ours, theirs
        self.differences, self.is_control = differences, is_control
        self.record = Record(theirs)
        self.streams = [self.open_streams() for _ in range(STREAMS)]
        self.recent = collections.deque(maxlen=4)
        self.counts = collections.Counter()
        self.identity = None

    def note(self, what, request):
        self.recent.append((self.record.revision, what, request))

    def story(self):
        lines = [f"at revision {at}: {what} {show(each)}" for at, what, each in self.recent]
        return "\n".join([f"The last requests, with the floor at {self.record.floor}:", *lines])

    def ask_old(self, client, method, request, suffix):
        if isinstance(request, bytes):
            return client.outcome(method, request)
        rewritten = copy.deepcopy(request)
        for each in self.differences:
            each.rewrites(method, rewritten)
        reply = client.outcome(method, rewritten.SerializeToString() + suffix)
        for each in () if isinstance(reply, Failure) else self.differences:
            each.corrects(method, request, reply)
        return reply

    def ask_ours(self, method, request, suffix):
        if self.is_control:
            return self.ask_old(self.ours, method, request, suffix)
        data = request if isinstance(request, bytes) else request.SerializeToString() + suffix
        return self.ours.outcome(method, data)

    def call(self, method, request=None, suffix=b"", **fields):
        """Takes a message, its bytes, or its fields. `suffix` follows the encoded message. Returns
        the outcome on which the servers agree."""
        request = class_of(method, "Request")(**fields) if request is None else request
        if method == "Compact":
            self.settle()
        self.note(method, request)
        for each in () if isinstance(request, bytes) else self.differences:
            if refusal := each.refuses(method, request):
                if not self.is_control:
                    require_equal(self.ours.outcome(method, request), refusal)
                return refusal
        sent = time.monotonic()
        ours = self.ask_ours(method, request, suffix)
        if not isinstance(ours, Failure):
            self.check_identity(ours.header)
            request = self.with_chosen_lease(method, request, ours)
        theirs = self.ask_old(self.theirs, method, request, suffix)
        for outcome in (ours, theirs):
            if method == "LeaseTimeToLive" and not isinstance(outcome, Failure):
                self.round_up_ttl(outcome)
            for each in self.differences:
                each.hides(method, outcome)
        require_equal(ours, theirs)
        self.counts[theirs.text if isinstance(theirs, Failure) else method] += 1
        if not isinstance(theirs, Failure):
            self.learn(method, request, theirs, sent)
        return theirs

    def check_identity(self, header):
        identity = (header.cluster_id, header.member_id)
        self.identity = self.identity or identity
        require(identity == self.identity, lambda: f"the ids {self.identity} are now {identity}")

    @staticmethod
    def with_chosen_lease(method, request, reply):
        """etcd is asked for the id that the other server has chosen."""
        if method != "LeaseGrant" or isinstance(request, bytes) or request.ID != 0:
            return request
        require(reply.ID > 0, lambda: f"the server has chosen the lease id {reply.ID}")
        return message("LeaseGrantRequest", TTL=request.TTL, ID=reply.ID)

    def round_up_ttl(self, reply):
        if reply.ID in self.record.leases:
            age = time.monotonic() - self.record.leases[reply.ID]
            if reply.grantedTTL - age - 2 <= reply.TTL <= reply.grantedTTL:
                reply.TTL = reply.grantedTTL

    def learn(self, method, request, reply, sent):
        self.record.advance(reply.header.revision)
        if method == "Compact":
            self.record.floor = request.revision
        elif method in ("LeaseGrant", "LeaseKeepAlive") and reply.TTL > 0:
            self.record.leases[reply.ID] = sent
        elif method == "LeaseRevoke":
            del self.record.leases[request.ID]

    # Watches. `number` chooses one of the streams.

    def open_streams(self):
        ours = CheckedStream(self.ours, self.record, is_old=self.is_control)
        return ours, CheckedStream(self.theirs, self.record, is_old=True)

    def reopen(self, number):
        self.drain(number)
        for each in self.streams[number]:
            each.stream.close()
        self.streams[number] = self.open_streams()

    def watch_ids(self, number):
        return list(self.streams[number][1].watches)

    def watch(self, number, request=None, **fields):
        request = message("WatchCreateRequest", **fields) if request is None else request
        self.note(f"watch on stream {number}", request)
        ours, theirs = self.streams[number]
        for each in self.differences:
            if refusal := each.refuses("Watch", request):
                refusal.header.revision = self.record.revision
                return None if self.is_control else require_equal(ours.create(request), refusal)
        reply = theirs.create(request)
        require_equal(ours.create(request), reply)
        self.counts[reply.cancel_reason or "Watch"] += 1
        return reply.watch_id

    def cancel(self, number, watch_id):
        self.drain(number)
        self.note(f"cancel on stream {number}", watch_id)
        require_equal(*(each.cancel(watch_id) for each in self.streams[number]))

    def progress(self, number):
        self.note(f"progress request on stream {number}", None)
        ours, theirs = (each.request_progress() for each in self.streams[number])
        if ours is not None:
            require_equal(ours, theirs)

    def drain(self, number):
        """Reads all that is due on a stream."""
        ours, theirs = self.streams[number]
        theirs.drain()
        ours.drain()
        for watch_id, watch in theirs.watches.items():
            require_equal(ours.watches[watch_id].ending, watch.ending)

    def settle(self):
        """Waits until all watches have reached the current revision, so that no compaction can
        overtake them."""
        for number, (ours, _) in enumerate(self.streams):
            for watch_id in ours.future_watches() if ours.may_lag else ():
                self.cancel(number, watch_id)
            self.progress(number)
            self.drain(number)
        # etcd's progress proves nothing, but it serves all watches of the past in one periodic run.
        if self.record.revision > max(self.record.floor, 1):
            for client in (self.theirs, self.ours)[: 1 + self.is_control]:
                with client.watch() as stream:
                    stream.create(*EVERYTHING, start_revision=self.record.revision)
                    stream.events(1)

    def finish(self):
        self.settle()
        self.call("Range", key=b"\0", range_end=b"\0")
        self.call("LeaseLeases")

    def close(self):
        self.record.stream.close()
        for streams in self.streams:
            for each in streams:
                each.stream.close()
