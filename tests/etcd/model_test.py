#!/usr/bin/python3
"""The model accepts a correct history, and finds each kind of error that is put into it."""

import unittest

from tests.cluster.checkers.worker import Wrong
from tests.etcd import messages as m
from tests.etcd.client import COMPACTED, FUTURE, NO_LEASE, NOT_FOUND, OUT_OF_RANGE, Failure
from tests.etcd.messages import message
from tests.etcd.model import History, Operation, Session, check

LEASE = 7


def kv(key, value, create, mod, version=1, lease=0):
    fields = {"create_revision": create, "mod_revision": mod, "version": version, "lease": lease}
    return {"key": key, "value": value, **fields}


A2, A3, B3 = kv(b"a", b"1", 2, 2), kv(b"a", b"2", 2, 3, 2), kv(b"b", b"2", 3, 3)
L5, M6 = kv(b"l", b"3", 5, 5, lease=LEASE), kv(b"m", b"4", 6, 6, lease=LEASE)


def deletion(old, revision):
    return {"type": m.DELETE, "kv": {"key": old["key"], "mod_revision": revision}, "prev_kv": old}


# Revision 4 comes from a delete with an unknown outcome, and revision 7 from an expiry.
EVENTS = {
    2: [{"kv": A2}],
    3: [{"kv": A3, "prev_kv": A2}, {"kv": B3}],
    4: [deletion(B3, 4)],
    5: [{"kv": L5}],
    6: [{"kv": M6}],
    7: [deletion(L5, 7), deletion(M6, 7)],
}


def response(revision, events=(), **fields):
    return message("WatchResponse", header={"revision": revision}, events=events, **fields)


def events(*revisions):
    return response(revisions[-1], [event for each in revisions for event in EVENTS[each]])


def session(start, *responses):
    """Revision r arrives at the time 10 r + 5, and nothing arrives before the time 15."""
    span = {"key": b"\0", "range_end": b"\0"}
    request = message("WatchCreateRequest", start_revision=start, prev_kv=True, **span)
    responses = [response(1, created=True), *responses]
    return Session(request, [(10 * (each.header.revision or 9) + 5, each) for each in responses])


class Model(unittest.TestCase):
    def add(self, time, method, request, revision=None, failure=None, **reply):
        op = Operation(method, m.class_of(method, "Request")(**request), time)
        if revision or failure:
            answer = m.class_of(method, "Response")(header={"revision": revision}, **reply)
            op.returned, op.outcome = time + 1, failure or answer
        self.history.operations.append(op)
        return op

    def read(self, time, current, *found, **request):
        request = {"key": b"a", "range_end": b"c", **request}
        return self.add(time, "Range", request, current, kvs=found, count=len(found))

    def setUp(self):
        start = message("RangeResponse", header={"revision": 1})
        self.history = History(start, [], [session(2, *map(events, EVENTS))], [])
        self.put = self.add(20, "Put", {"key": b"a", "value": b"1"}, 2)
        swap = {"compare": [m.compare(b"a", m.MOD, m.EQUAL, 2)]}
        swap["success"] = [m.put(b"a", b"2"), m.put(b"b", b"2")]
        results = [{"response_put": {}}] * 2
        self.txn = self.add(30, "Txn", swap, 3, succeeded=True, responses=results)
        self.delete = self.add(40, "DeleteRange", {"key": b"b"})
        self.add(48, "LeaseGrant", {"ID": LEASE, "TTL": 20}, 4, ID=LEASE, TTL=20)
        self.add(50, "Put", {"key": b"l", "value": b"3", "lease": LEASE}, 5)
        self.add(60, "Put", {"key": b"m", "value": b"4", "lease": LEASE}, 6)
        self.add(80, "Compact", {"revision": 4}, 7)

    def rejects(self, words):
        with self.assertRaisesRegex(Wrong, words):
            check(self.history)

    def watch(self, start, *responses):
        self.history.sessions = [session(start, *responses)]

    def test_a_correct_history(self):
        self.read(29.5, 2, A2)
        self.read(30.5, 2, A2)
        self.read(30.5, 3, A3, B3)
        self.read(62, 2, A2, serializable=True)
        self.read(62, 6, A3, B3, revision=3)
        self.add(62, "Put", {"key": b"a", "value": b"never applied"})
        self.add(90, "Range", {"revision": 3}, failure=Failure(OUT_OF_RANGE, COMPACTED))
        self.add(90, "Range", {"revision": 8}, failure=Failure(OUT_OF_RANGE, FUTURE))
        self.add(90, "LeaseKeepAlive", {"ID": LEASE}, 7, ID=LEASE, TTL=0)
        self.history.sessions += [
            session(0, events(2, 3), response(3), events(4, 5, 6), events(7), response(7)),
            session(4, events(4)),
            session(3, response(0, canceled=True, compact_revision=4)),
        ]
        check(self.history)

    def test_a_stale_read(self):
        self.read(32, 2, A2)
        self.rejects("is stale")

    def test_a_read_that_is_older_than_a_delivered_event(self):
        self.read(46, 3, A3, B3)
        self.rejects("is stale")

    def test_an_old_value_with_a_new_revision(self):
        self.read(32, 3, A2)
        self.rejects("contradicts the state")

    def test_a_wrong_read_of_the_past(self):
        self.read(62, 6, A3, revision=3)
        self.rejects("contradicts the state at 3")

    def test_a_lost_write(self):
        self.add(39, "Put", {"key": b"a", "value": b"lost"}, 4)
        self.rejects("is lost")

    def test_a_lost_write_at_the_end(self):
        self.add(90, "Put", {"key": b"a", "value": b"lost"}, 8)
        self.rejects("saw revision 8")

    def test_a_reused_revision(self):
        self.add(20, "Put", {"key": b"a", "value": b"1"}, 2)
        self.rejects("revision 2 is reused")

    def test_a_write_although_its_compare_fails(self):
        self.txn.request.compare[0].mod_revision = 1
        self.rejects("is lost or changed")

    def test_a_change_without_a_cause(self):
        self.history.operations.remove(self.delete)
        self.rejects("nothing has caused revision 4")

    def test_a_change_before_its_cause(self):
        self.delete.invoked = 46
        self.rejects("nothing has caused revision 4")

    def test_a_write_that_is_applied_twice(self):
        again = response(3, [{"kv": kv(b"a", b"1", 2, 3, 2), "prev_kv": A2}])
        self.put.outcome = None
        self.history.operations, self.history.record = [self.put], [session(2, events(2), again)]
        self.rejects("nothing has caused revision 3")

    def test_a_gap_in_the_revisions(self):
        del self.history.record[0].messages[3]
        self.rejects("records revision 5 after 3")

    def test_a_missing_event(self):
        self.watch(2, events(2), events(4))
        self.rejects("after revision 2; .* is due")

    def test_a_missing_delete_at_the_compaction_revision(self):
        self.watch(4, events(5))
        self.rejects("after revision 3; {type: 1")

    def test_a_duplicated_event(self):
        self.watch(2, events(2, 3), events(3))
        self.rejects("after revision 3; None is due")

    def test_reordered_revisions(self):
        self.watch(2, events(3, 2, 4))
        self.rejects("after revision 1")

    def test_reordered_events_of_one_revision(self):
        self.watch(3, response(3, EVENTS[3][::-1]))
        self.rejects("after revision 2")

    def test_a_split_revision(self):
        self.watch(3, response(3, EVENTS[3][:1]), response(3, EVENTS[3][1:]))
        self.rejects("splits a revision")

    def test_an_event_without_its_previous_value(self):
        self.watch(3, response(3, [{"kv": A3}, {"kv": B3}]))
        self.rejects("prev_kv.* is due")

    def test_progress_ahead_of_events(self):
        self.watch(2, events(2), response(3), events(3))
        self.rejects("progress 3 ahead of")

    def test_progress_below_the_start(self):
        self.watch(5, response(4))
        self.rejects("below its start")

    def test_a_header_ahead_of_its_events(self):
        self.watch(2, response(3, EVENTS[2]))
        self.rejects("header revision 3")

    def test_a_cancellation_at_the_compaction_revision(self):
        self.watch(4, response(0, canceled=True, compact_revision=4))
        self.rejects("is canceled")

    def test_a_refused_read_at_the_compaction_revision(self):
        self.add(90, "Range", {"revision": 4}, failure=Failure(OUT_OF_RANGE, COMPACTED))
        self.rejects("without a reason")

    def test_a_read_below_the_compaction_revision(self):
        self.read(90, 7, A3, B3, revision=3)
        self.rejects("below an acknowledged compaction")

    def test_a_known_revision_that_is_called_future(self):
        self.add(90, "Range", {"revision": 7}, failure=Failure(OUT_OF_RANGE, FUTURE))
        self.rejects("without a reason")

    def test_a_lease_that_expires_although_it_was_renewed(self):
        self.add(65, "LeaseKeepAlive", {"ID": LEASE}, 6, ID=LEASE, TTL=20)
        self.rejects("expired early")
        self.add(70, "LeaseRevoke", {"ID": LEASE})
        check(self.history)

    def test_only_etcd_may_lose_a_renewal(self):
        self.add(65, "LeaseKeepAlive", {"ID": LEASE}, 6, ID=LEASE, TTL=20)
        self.rejects("expired early")
        check(self.history, is_old=True)

    def test_a_lease_that_is_forgotten(self):
        self.add(52, "Put", {"lease": LEASE}, failure=Failure(NOT_FOUND, NO_LEASE))
        self.rejects("expired early")

    def test_a_lease_that_returns(self):
        self.add(90, "LeaseKeepAlive", {"ID": LEASE}, 7, ID=LEASE, TTL=20)
        self.rejects("renewed after its end")

    def test_a_lease_that_leaves_a_key_behind(self):
        del self.history.record[0].messages[-1][1].events[1]
        self.rejects("nothing has caused revision 7")


if __name__ == "__main__":
    unittest.main()
