#!/usr/bin/python3
"""Sends the same requests to kvorum and to etcd 3.4, and compares their replies, revisions, events
and errors. DIFFERENCES lists what may differ.

KVORUM_SEED is the first seed, and KVORUM_SEEDS their number. With `--server etcd`, a second etcd
takes kvorum's place."""

import contextlib
import itertools
import os
import random
import re
import subprocess

from tests.clients import harness
from tests.cluster.nodes import STEADY
from tests.etcd import messages as m
from tests.etcd import servers
from tests.etcd.client import COMPACTED, INTERNAL, INVALID_ARGUMENT, UNIMPLEMENTED, Client, Failure
from tests.etcd.messages import message
from tests.etcd.pair import STREAMS, Difference, Pair, require_equal
from tests.etcd.random_requests import Requests, operations

SEED = int(os.environ.get("KVORUM_SEED", 1))
SEEDS = int(os.environ.get("KVORUM_SEEDS", harness.sized(1, 10)))
STEPS = harness.sized(1500, 6000)
WATCHES_ON_A_STREAM = 12
REQUEST_BYTES_MAX = 3 << 19
MESSAGE_BYTES_MAX = 2 << 20
# The fields 100 to 103, one of each wire type.
UNKNOWN_FIELDS = b"\xa0\x06\x05" + b"\xa9\x06" + bytes(8) + b"\xb2\x06\x02ab\xbd\x06" + bytes(4)
SORTED_FIELDS = [None, "version", "create_revision", "mod_revision", "value"]


def ranges_in(method, request):
    if method == "Txn":
        return [op for kind, op in operations(request) if kind == "request_range"]
    return [request] if method == "Range" else []


def answered_ranges(method, request, reply):
    """The requests and replies of the ranges that were executed."""
    if method == "Range":
        yield request, reply
    elif method == "Txn":
        ops = request.success if reply.succeeded else request.failure
        for op, result in zip(ops, reply.responses):
            if op.HasField("request_range"):
                yield op.request_range, result.response_range
            elif op.HasField("request_txn"):
                yield from answered_ranges(method, op.request_txn, result.response_txn)


def refuse_invalid_sort(method, request):
    for each in ranges_in(method, request):
        if each.sort_order not in range(3) or each.sort_target not in range(5):
            return Failure(INVALID_ARGUMENT, "etcdserver: invalid sort option")
    return None


def ask_for_all_sorted_keys(method, request):
    for each in ranges_in(method, request):
        if each.sort_target != m.BY_KEY:
            each.limit, each.keys_only = 0, False


def order_ties_and_limit(method, request, reply):
    for asked, result in answered_ranges(method, request, reply):
        if name := SORTED_FIELDS[asked.sort_target]:
            groups = itertools.groupby(result.kvs, lambda kv: getattr(kv, name))
            ranks = {kv.key: rank for rank, (_, ties) in enumerate(groups) for kv in ties}
            result.kvs.sort(key=lambda kv: (ranks[kv.key], kv.key))
            if 0 < asked.limit < len(result.kvs):
                del result.kvs[asked.limit :]
                result.more = True
            for kv in result.kvs if asked.keys_only else ():
                kv.value = b""


def refuse_negative_start(method, request):
    if method != "Watch" or request.start_revision >= 0:
        return None
    header = {"cluster_id": 1, "member_id": 1, "raft_term": 1}
    fields = {"watch_id": -1, "created": True, "canceled": True, "cancel_reason": COMPACTED}
    return message("WatchResponse", header=header, **fields)


def sort_leases(method, _, reply):
    if method == "LeaseLeases":
        reply.leases.sort(key=lambda lease: lease.ID % 2**64)
    elif method == "LeaseTimeToLive":
        reply.keys.sort()


def hide_decoder_text(_, outcome):
    if isinstance(outcome, Failure) and outcome.code == INTERNAL:
        outcome.text = "malformed"


def hide_unknown_call_text(_, outcome):
    if isinstance(outcome, Failure) and outcome.code == UNIMPLEMENTED:
        outcome.text = "unknown call"


DIFFERENCES = [
    Difference(
        "An invalid sort option is refused, as since etcd 3.5. etcd 3.4 ignores it or crashes.",
        refuses=refuse_invalid_sort,
    ),
    Difference(
        "A sort covers all keys before the limit applies, and ties are in ascending key order. "
        "With the order NONE, etcd 3.4 sorts only limit + 1 keys. Its sort is not stable.",
        rewrites=ask_for_all_sorted_keys,
        corrects=order_ties_and_limit,
    ),
    Difference(
        "A negative start revision is refused as compacted, as in etcd 3.6.",
        refuses=refuse_negative_start,
    ),
    Difference(
        "Leases are sorted by their unsigned ids, and their keys by bytes. etcd lists leases by "
        "deadline, and keys in random order.",
        corrects=sort_leases,
    ),
    Difference(
        "The text for a malformed message comes from the decoder, so only its code is equal.",
        hides=hide_decoder_text,
    ),
    Difference(
        "The text for an unknown call says that kvorum does not serve it. Clients act on the code.",
        hides=hide_unknown_call_text,
    ),
    # CheckedStream requires these three of kvorum, and exempts etcd with `is_old`.
    Difference(
        "A watch that starts at the compaction revision gets all events of that revision. etcd 3.4 "
        "has lost their deletes. Their prev_kv stays until the compaction has removed it."
    ),
    Difference(
        "Progress is reported only when all watches of the stream have all events, and never below "
        "a watch's explicit start revision. etcd 3.4 answers at once, so clients can miss events."
    ),
    Difference(
        "Events may be grouped into other messages, whose header has the revision of their last "
        "event. etcd's header can be ahead, so a client that resumes from it can miss events."
    ),
    # test_the_cluster_describes_itself and test_short_leases check these two.
    Difference("The version is 3.6.N, because Kubernetes chooses its features by the version."),
    Difference("The minimum TTL is always 2 s. etcd's is 2 s with its default election timeout."),
]

MALFORMED = [
    *[b"\xff", b"\n", b"\n\5ab", b"\n\xff\xff\xff\xff\x0f", b"\n" + b"\xff" * 9 + b"\1"],
    *[b"\0\0", b"\x0c", b"\x0e\0", b"\x0f\0", b"\x80" * 11 + b"\0", b"\x18\x80"],
    *[b"\x18" + b"\xff" * 10 + b"\1", b"\xa9\x06\0", b"\xbd\x06\0", b"\xb2\x06\x7f"],
    b"\x0d\0\0\0\0",  # field 1 with a wire type that no request uses
]
# Valid, although no usual encoder writes them.
UNUSUAL = [
    ("Put", b"\n\1x\n\1y\x12\1a\x12\1b"),  # the last key and value count
    ("Put", b"\x20\1\x12\1v\n\1y"),  # fields in reverse order
    ("Put", b"\n\x81\x80\0y\x20\x82\0"),  # padded numbers, and 2 for true
    ("Put", b"\n\1y\x12\0\x18\0\x20\0"),  # explicit defaults
    ("Range", b"\n\1y\x12\0"),  # an explicit, empty range_end
    ("Range", b"\n\1y\x28\x81\x80\x80\x80\x10"),  # an enum keeps the lower 32 bits
    ("Txn", b"\x12\x0a\x12\3\n\1p\x0a\3\n\1y"),  # the last member of a oneof counts
    ("Txn", b"\x12\x0a\x0a\3\n\1y\x12\3\n\1p"),
    ("Txn", b"\n\7\x1a\1y\x20\3\x30\1"),  # the same in a compare
    ("Txn", b"\x12\2\x12\0"),  # a put without fields
    ("Txn", b"\x12\2\x22\0"),  # an empty nested Txn
    ("Txn", b""),
]


class Comparison:
    """The tests. A subclass provides the node that gets the requests."""

    damaged_share = 0.03

    def connect(self, node):
        return servers.connect(node)

    @contextlib.contextmanager
    def pair(self, seed=SEED):
        harness.require_program("etcd")
        if b"Version: 3.4." not in subprocess.check_output(["etcd", "--version"]):
            harness.skip("this compares with etcd 3.4, and etcd has another version")
        with contextlib.ExitStack() as stack:
            nodes = [stack.enter_context(self.node())]
            nodes += stack.enter_context(servers.EtcdCluster(1)).nodes
            clients = [stack.enter_context(self.connect(node)) for node in nodes]
            pair = Pair(*clients, DIFFERENCES, is_control=self.kind == "etcd")
            stack.callback(pair.close)
            try:
                yield pair
                pair.finish()
            except (AssertionError, Failure, TimeoutError) as error:
                problem = f"KVORUM_SEED={seed} KVORUM_SEEDS=1\n{pair.story()}\n{error}"
                if not isinstance(error, AssertionError) or "connect" in str(error):
                    nodes[0].show_log()
                raise AssertionError(problem) from None

    def use_watches(self, pair, requests):
        number = requests.chance.randrange(STREAMS)
        ids = pair.watch_ids(number)
        if requests.maybe(0.55) and len(ids) < WATCHES_ON_A_STREAM:
            pair.watch(number, requests.watch())
        elif requests.maybe(0.5):
            pair.cancel(number, requests.pick(*ids * 3, 0, 7, -1))
        elif requests.maybe(0.9):
            pair.progress(number)
        else:
            pair.reopen(number)

    def test_random_requests(self):
        for seed in range(SEED, SEED + SEEDS):
            with self.subTest(seed=seed), self.pair(seed) as pair:
                requests = Requests(f"{seed} on {self.size}", pair.record)
                for step in range(STEPS):
                    if step % 250 == 249:
                        requests.focus()
                    if requests.maybe(0.1):
                        self.use_watches(pair, requests)
                    elif requests.maybe(self.damaged_share):
                        pair.call(*requests.damaged())
                    else:
                        pair.call(*requests.call(), UNKNOWN_FIELDS * requests.maybe(0.05))
                self.assertGreater(pair.record.revision, STEPS // 8)
                self.assertGreater(len(pair.counts), 20, pair.counts)

    def test_hot_keys_at_old_revisions(self):
        chance = random.Random(SEED)
        keys = [b"hot", b"hot\0", b"hot\0\0", b"hou"]
        with self.pair() as pair:
            pair.call("Put", key=b"hos", value=b"never changes")
            for number in range(harness.sized(300, 3000)):
                ops = [m.put(keys[0], b"%d" % number)]
                for key in keys[1:]:
                    ops += chance.choice([[], [m.put(key, b"%d" % number)], [m.delete(key)]])
                pair.call("Txn", success=ops)
            now = pair.record.revision
            deletes = [e.kv.mod_revision for e in pair.record.events if e.type == m.DELETE]
            for floor in (0, deletes[len(deletes) // 3], deletes[-1], now + 1):
                pair.call("Put", key=b"other")
                if floor:
                    pair.call("Compact", revision=floor, physical=True)
                for start in (floor - 1, floor, floor + 1):
                    pair.watch(0, key=b"ho", range_end=b"hp", start_revision=start, prev_kv=True)
                samples = chance.choices(range(max(floor, 1), now + 2), k=harness.sized(25, 500))
                for revision in (floor - 1, floor, floor + 1, *samples):
                    pair.call("Range", key=chance.choice(keys), revision=revision)
                    limit = chance.randrange(4)
                    pair.call("Range", key=b"h", range_end=b"i", revision=revision, limit=limit)

    def test_pages_of_many_keys_that_have_changed_since(self):
        chance = random.Random(SEED)
        keys = [b"/pods/%05d" % number for number in range(harness.sized(2500, 30_000))]
        span = {"key": b"/pods/", "range_end": b"/pods0"}
        stride = harness.sized(2, 10)  # etcd 3.4 takes quadratic time to report a lease's end
        with self.pair() as pair:
            lease = pair.call("LeaseGrant", TTL=3600).ID
            for first in range(0, len(keys), 125):
                some = keys[first : first + 125]
                leased = some[::stride]
                pair.call("Txn", success=[m.put(key, key, lease=lease) for key in leased])
                pair.call("Txn", success=[m.put(key, key) for key in some if key not in leased])
            revisions = [pair.record.revision]
            pair.watch(0, prev_kv=True, **span)
            pair.call("LeaseTimeToLive", ID=lease, keys=True)
            pair.call("DeleteRange", key=keys[300], range_end=keys[1500])
            pair.call("Txn", success=[m.put(key + b"+") for key in chance.sample(keys, 128)])
            revisions.append(pair.record.revision)
            pair.call("LeaseRevoke", ID=lease)
            pair.call("Txn", success=[m.put(key, b"again") for key in chance.sample(keys, 128)])
            for revision in (*revisions, 0):
                page = pair.call("Range", revision=revision, limit=500, **span)
                while page.more:
                    rest = span | {"key": page.kvs[-1].key + b"\0"}
                    page = pair.call("Range", revision=revision, limit=500, **rest)
                for target in range(5):
                    order = {"sort_target": target, "sort_order": m.DESCEND}
                    pair.call("Range", revision=revision, limit=7, **order, **span)
                pair.call("Range", revision=revision, count_only=True, **span)
            pair.call("Txn", compare=[m.compare(target=m.MOD, result=m.LESS, operand=9**9, **span)])

    def test_replies_and_events_of_several_mebibytes(self):
        chance = random.Random(SEED)
        span = {"key": b"large/", "range_end": b"large0"}
        with self.pair() as pair:
            for fragment in (False, True):
                pair.watch(0, prev_kv=True, fragment=fragment, **span)
            for number in (*range(8), 0):
                value = chance.randbytes(chance.randrange(500_000, 1_000_000))
                pair.call("Put", key=b"large/%d" % number, value=value, prev_kv=True)
            before = pair.call("Range", **span).header.revision
            pair.call("Range", sort_target=m.BY_VALUE, limit=5, **span)
            pair.call("Txn", success=[m.get(**span), m.put(b"large/1", ignore_value=True)])
            pair.call("Txn", success=[m.put(b"large/%d" % n, ignore_value=True) for n in range(6)])
            pair.call("DeleteRange", prev_kv=True, **span)
            pair.call("Range", revision=before, **span)
            for fragment in (False, True):
                pair.watch(1, start_revision=before, prev_kv=True, fragment=fragment, **span)

    def test_oversized_malformed_and_unusual_messages(self):
        with self.pair() as pair:
            # etcd's limit applies to the request with a header of 10 to 20 bytes.
            for size in (REQUEST_BYTES_MAX - 64, REQUEST_BYTES_MAX, MESSAGE_BYTES_MAX - 64):
                large = bytes(size)
                pair.call("Put", key=b"k", value=large)
                pair.call("Txn", failure=[m.put(b"k", large)])
                pair.call("DeleteRange", key=large)
                pair.call("Range", key=large)
                pair.call("Txn", success=[m.get(large)])
            for size in (MESSAGE_BYTES_MAX - 7, MESSAGE_BYTES_MAX - 6, 5 << 20):
                pair.call("Put", key=b"k", value=bytes(size))
            for method in ("Range", "Put", "DeleteRange", "Txn", "LeaseGrant", "LeaseKeepAlive"):
                for data in MALFORMED:
                    pair.call(method, data)
            for method, data in UNUSUAL:
                pair.call(method, data)
            for depth in (20, 127, 128, 129, 2000):
                # Python decodes at most 100 levels, so the reply must not be as deep.
                pair.call("Txn", unchosen_nested_txn(depth))
            for path in ("/etcdserverpb.KV/Nothing", "/etcdserverpb.Nothing/Range"):
                pair.call(path, b"")

    def test_unusual_requests_on_streams(self):
        def outcomes(client):
            for method, data in itertools.product(
                ("Watch", "LeaseKeepAlive"), (b"\xff", bytes(MESSAGE_BYTES_MAX + 1))
            ):
                with client.stream(method) as stream, self.assertRaises(Failure) as caught:
                    stream.send(data)
                    stream.receive()
                hide_decoder_text(method, caught.exception)
                yield caught.exception
            with client.watch() as stream:
                # Two requests without effect, and a watch whose filter is not packed.
                for data in (b"", UNKNOWN_FIELDS, b"\n\5\n\1w\x28\0"):
                    stream.send(data)
                for number in range(200):
                    stream.create(b"x", b"x" * (number % 3), watch_id=number % 7 * 20)
                stream.half_close()
                yield from (stream.receive() for _ in range(201))
                client.put(b"w")
                client.delete(b"w")
                yield stream.receive()
            with client.stream("LeaseKeepAlive") as stream:
                client.grant(3600, 2)
                for lease in (1, 2, 0, 2, -1) * 20:
                    stream.send(ID=lease)
                stream.half_close()
                yield from (stream.receive() for _ in range(100))
                with self.assertRaises(Failure) as caught:
                    stream.receive()
                yield caught.exception

        with self.pair() as pair:
            for ours, theirs in zip(list(outcomes(pair.ours)), list(outcomes(pair.theirs))):
                require_equal(ours, theirs)
            pair.call("Range", key=b"w")

    def test_any_authority_is_accepted(self):
        """clientv3 puts whole URLs and lists of endpoints where HTTP/2 expects a host."""
        with self.pair() as pair:
            for name in ("http://127.0.0.1:2379", "#initially=[127.0.0.1:2379;127.0.0.1:2380]"):
                pair.note("Range with the authority", name)
                with (
                    Client(pair.ours.port, authority=name) as ours,
                    Client(pair.theirs.port, authority=name) as theirs,
                ):
                    require_equal(*(each.outcome("Range", key=b"a") for each in (ours, theirs)))

    def test_short_leases(self):
        keys = [b"z", b"a\0", b"\xff", b"a", b"moved", b"detached"]
        with self.pair() as pair:
            pair.watch(0, key=b"\0", range_end=b"\0", prev_kv=True)
            for seconds in (-(2**63), -1, 0, 1, 2):
                self.assertEqual(pair.call("LeaseGrant", TTL=seconds).TTL, 2)
            lasting = pair.call("LeaseGrant", TTL=3600).ID
            lease = pair.call("LeaseGrant", TTL=3).ID
            pair.call("Txn", success=[m.put(key, b"v", lease=lease) for key in keys])
            pair.call("Txn", success=[m.put(b"moved", lease=lasting), m.put(b"detached")])
            for client in (pair.ours, pair.theirs):
                harness.wait_for_value(lambda: client.range(b"z").count, 0)
                harness.wait_for_value(lambda: len(client.call("LeaseLeases").leases), 1)
            pair.call("Range", key=b"\0", range_end=b"\0")
            for method in ("LeaseTimeToLive", "LeaseKeepAlive", "LeaseRevoke"):
                pair.call(method, ID=lease)
            pair.call("Put", key=b"a", lease=lease)
            pair.call("LeaseGrant", TTL=3600, ID=lease)
            pair.call("LeaseTimeToLive", ID=lease, keys=True)

    def test_the_cluster_describes_itself(self):
        with self.pair() as pair:
            for revision in (-1, 2, 0, 0, 1, 1):
                pair.call("Compact", revision=revision)
            pair.call("Put", key=b"a")
            pair.call("Authenticate", name="root", password="secret")
            self.assertFalse(pair.ours.call("Alarm").alarms)
            pair.ours.call("Defragment")
            status, members = pair.ours.status(), pair.ours.call("MemberList").members
            version = r"3\.4\.\d+" if pair.is_control else r"3\.6\.\d+"
            self.assertTrue(re.fullmatch(version, status.version), status)
            self.assertEqual((status.header.revision, list(status.errors)), (2, []))
            self.assertGreater(min(status.dbSize, status.raftIndex, status.raftTerm), 0, status)
            leads = self.size == 1 or pair.is_control
            self.assertEqual(status.leader == status.header.member_id, leads)
            self.assertEqual(len({each.name for each in members}), self.size)
            self.assertLessEqual({status.leader, status.header.member_id}, {e.ID for e in members})
            for member in members:
                self.assertRegex(" ".join(member.clientURLs), r"^http://127\.0\.0\.1:\d+$")


def unchosen_nested_txn(depth):
    """The bytes of a Txn whose failure branch has this many levels of Txn, and then a put."""

    def field(tag, data):
        size, length = len(data), b""
        while size > 127:
            size, length = size >> 7, length + bytes([size & 127 | 128])
        return tag + length + bytes([size]) + data

    operation = b"\x12\3\n\1d"
    for _ in range(depth):
        operation = field(b"\x22", field(b"\x12", operation))
    return field(b"\x1a", operation)


class OneNode(Comparison, servers.TestCase):
    size = 1

    @contextlib.contextmanager
    def node(self):
        if self.kind == "etcd":
            with servers.EtcdCluster(1) as cluster:
                yield cluster.nodes[0]
        else:
            with servers.one_node() as server:
                yield server


class ThroughAFollower(Comparison, servers.TestCase):
    size = 3

    @contextlib.contextmanager
    def node(self):
        with servers.cluster(self.kind, 3, STEADY, proxied=False) as cluster:
            servers.wait_serving(*cluster.nodes)
            # etcd's leader can answer a follower's lease calls from an older state.
            yield cluster.wait_leader() if self.kind == "etcd" else cluster.follower()


if __name__ == "__main__":
    servers.main()
