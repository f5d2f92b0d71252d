"""Random requests for comparison_test.py. They depend on the state of the database, so that most of
them find keys and about half of the compares hold."""

import random

from tests.etcd import messages as m
from tests.etcd.messages import message

INT64_MAX = 2**63 - 1
ODD_NUMBERS = [-1, -2, -(2**31), -(2**63), 2**31, 2**32, 2**32 + 2, 2**53 + 1, INT64_MAX]
UNKNOWN_ENUMS = [5, 9, 200, -1, 2**31 - 1]
KEYS = [
    *[b"a", b"aa", b"ab", b"a/", b"a/b", b"a/b/c", b"a0", b"b", b"B", b"c", b"*", b"a b\r\n"],
    *[b"\0", b"\0\0", b"\0\1", b"\0\xff", b"\1", b"a\0", b"a\0\0", b"a\0\1", b"a\0\xff", b"a\1"],
    *[b"a\0b", b"a\xff", b"a\xff\xff", b"\x7f", b"\x80", b"\xfe", b"\xff", b"\xff\0", b"\xff\xff"],
    # These look like the key `a` with a revision behind it.
    *[b"a" + bytes(7) + b"\5", b"a\0\0" + bytes(7) + b"\5", b"a\0\1" + b"\xff" * 8],
    *[b"k" * 300, b"k" * 300 + b"\0", b"l" * 5000],
    *[b"/registry/pods/%d" % number for number in range(12)],
]
VALUES = [b"", b"\0", b"0", b"1", b"01", b"10", b"-1", b"1.0", b"v", b"v\0", b"vv", b"\xff"]
LEASE_IDS = [1, 2, 3, 255, 256, 2**32, INT64_MAX, -1, -2, -256, -(2**63)]
# No lease with these expires during a test.
LONG_TTLS = [3600, 3601, 86_400, 2**31, 2**32 + 1, 8_999_999_999, 9_000_000_000]
REFUSED_TTLS = [9_000_000_001, 2**53, INT64_MAX]
OPERATIONS_MAX = 128
FILTERS = ["min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"]


def operations(request):
    """The requests in both branches of a Txn, at any depth."""
    for op in (*request.success, *request.failure):
        if kind := op.WhichOneof("kind"):
            yield kind, getattr(op, kind)
        if kind == "request_txn":
            yield from operations(op.request_txn)


class Requests:
    """`state` has `revision`, `floor`, `keys` (KeyValue by key) and `leases` (by id)."""

    def __init__(self, seed, state):
        self.chance = random.Random(seed)
        self.state = state
        self.keys = KEYS
        self.mistakes = 0.02

    def maybe(self, probability):
        return self.chance.random() < probability

    def pick(self, *choices):
        return self.chance.choice(choices)

    def flags(self, **probabilities):
        return {name: self.maybe(each) for name, each in probabilities.items()}

    def focus(self):
        """Chooses the keys for the next requests. With few keys, each gets many versions."""
        self.keys = self.chance.sample(KEYS, self.pick(3, 8, 20, len(KEYS), len(KEYS)))

    def key(self):
        if self.maybe(self.mistakes):
            return b""
        return self.chance.choice(KEYS if self.maybe(0.1) else self.keys)

    def value(self):
        if self.maybe(0.7):
            return self.chance.choice(VALUES)
        return self.chance.randbytes(self.pick(3, 3, 40, 127, 128, 1000, 17_000))

    def span(self, single=0.4):
        key = self.key()
        if self.maybe(single):
            return {"key": key}
        other = self.key()
        key, end = self.pick(
            *[sorted([key, other])] * 3,
            *[(key[:1], m.prefix_end(key[:1])), (key, m.prefix_end(key))],
            *[(key, b"\0"), (b"\0", b"\0"), (b"\0", b"\0"), (key + b"\0", b"\xff\xff\xff")],
            self.pick((key, other), (key, key), (key, key + b"\0"), (key, b"\0\0")),
        )
        return {"key": key, "range_end": end}

    def revision(self):
        now, floor = self.state.revision, self.state.floor
        if self.maybe(0.75):
            return self.chance.randint(max(floor, 1), now)
        return self.pick(1, floor - 1, floor, floor + 1, now - 1, now, now + 1, self.odd_number())

    def odd_number(self):
        return self.chance.choice(ODD_NUMBERS)

    def lease(self):
        if self.state.leases and self.maybe(0.85):
            return self.chance.choice(list(self.state.leases))
        return self.pick(0, *LEASE_IDS)

    def range(self):
        fields = self.span(0.25) | self.flags(serializable=0.2, keys_only=0.2, count_only=0.1)
        if self.maybe(0.4):
            fields["limit"] = self.pick(1, 1, 2, 3, 5, len(self.state.keys), self.odd_number())
        if self.maybe(0.4):
            fields["revision"] = self.revision()
        if self.maybe(0.45):
            fields["sort_order"] = self.chance.randrange(3)
            fields["sort_target"] = self.chance.randrange(5)
        if self.maybe(0.3):
            known = [each.mod_revision for each in self.state.keys.values()]
            known += [each.create_revision for each in self.state.keys.values()]
            for name in self.chance.sample(FILTERS, self.pick(1, 1, 2, 4)):
                fields[name] = self.pick(*known, self.revision(), self.odd_number())
        return fields

    def put(self):
        fields = self.flags(prev_kv=0.4, ignore_value=0.07, ignore_lease=0.07)
        if not fields["ignore_value"] or self.maybe(5 * self.mistakes):
            fields["value"] = self.value()
        if self.maybe(5 * self.mistakes if fields["ignore_lease"] else 0.3):
            fields["lease"] = self.lease()
        return {"key": self.key(), **fields}

    def delete(self):
        return self.span(0.8) | self.flags(prev_kv=0.5)

    def compare(self):
        fields = self.span(0.7)
        target = self.chance.randrange(5)
        # An operand for another target counts as zero.
        name = m.OPERANDS[self.chance.randrange(5) if self.maybe(0.05) else target]
        found = [kv for key, kv in self.state.keys.items() if key >= fields["key"]]
        known = min(found, key=lambda kv: kv.key, default=message("KeyValue"))
        operand = getattr(known, name)
        if self.maybe(0.4):
            near = [] if name == "value" else [max(operand, -5) - 1, min(operand, 2**62) + 1]
            operand = self.pick(*near, 0, self.odd_number()) if near else self.value()
        if self.maybe(0.95):
            fields[name] = operand
        result = self.pick(m.EQUAL, m.EQUAL, m.GREATER, m.LESS, m.NOT_EQUAL)
        for name, usual in (("target", target), ("result", result)):
            fields[name] = self.chance.choice(UNKNOWN_ENUMS) if self.maybe(0.03) else usual
        return fields

    def operation(self, depth):
        if self.maybe(self.mistakes):
            return {}
        if self.maybe(0.2) and depth < 4:
            return {"request_txn": self.branches(depth + 1)}
        kinds = [("range", self.range), ("put", self.put)] * 2 + [("delete_range", self.delete)]
        name, draw = self.chance.choice(kinds)
        return {f"request_{name}": draw()}

    def branches(self, depth=0):
        def some(draw, *counts):
            return [draw() for _ in range(self.pick(*counts))]

        return {
            "compare": some(self.compare, 0, 1, 1, 1, 2, 3),
            "success": some(lambda: self.operation(depth), 0, 1, 2, 3, 5),
            "failure": some(lambda: self.operation(depth), 0, 1, 1, 2, 3),
        }

    def rewriting(self):
        """etcd's search for duplicates misses a delete up to the last key, and a delete in a later
        nested Txn. Such a request changes a key twice in one revision."""
        key = self.key()
        write, read = m.put(key, self.value(), prev_kv=True), {"request_range": self.range()}
        tail = m.delete(self.pick(key, b"\xfe"), b"\0", prev_kv=True)
        nested = [m.txn(success=[write]), read, m.txn(success=[m.delete(key, prev_kv=True)])]
        choices = [tail, read, write], [write, read, tail], [tail, write, tail], nested
        return {"success": [*self.pick(*choices, nested[::-1]), m.get(key)]}

    def wide(self):
        """Near the limit of operations, which a nested Txn shares with those around it."""
        outer = self.pick(0, 0, 1, 64, 127, 128)
        count = OPERATIONS_MAX - outer + self.pick(-1, 0, 0, 1)
        reads = [m.get(self.key(), count_only=True) for _ in range(count)]
        writes = [m.put(b"wide/%d" % number, b"%d" % (number % 5)) for number in range(count)]
        compares = [m.compare(b"absent", m.VERSION, m.EQUAL, 0)] * count
        fields = self.pick(
            {"compare": compares}, {"success": reads}, {"failure": reads}, {"success": writes}
        )
        if outer == 0:
            return fields
        return {"success": [{"request_txn": fields}, *[m.get(b"a")] * (outer - 1)]}

    def txn(self):
        self.mistakes = self.pick(0, 0, 0, 0, 0.05)
        draw = self.wide if self.maybe(0.03) else self.branches
        request = message("TxnRequest", **(self.rewriting if self.maybe(0.05) else draw)())
        self.mistakes = 0.02
        # etcd panics if a put keeps the value or lease of a key that the same Txn has deleted.
        parts = list(operations(request))
        if any(kind == "request_delete_range" and op.range_end == b"\0" for kind, op in parts):
            for op in (op for kind, op in parts if kind == "request_put"):
                op.ignore_value = op.ignore_lease = False
        return request

    def invalid_sort(self):
        fields = {"key": self.chance.choice(KEYS)}
        fields[self.pick("sort_order", "sort_target")] = self.chance.choice(UNKNOWN_ENUMS)
        op = {"request_range": fields}
        return self.pick(
            ("Range", message("RangeRequest", **fields)),
            ("Txn", message("TxnRequest", success=[m.put(b"a"), op])),
            ("Txn", message("TxnRequest", failure=[m.txn(failure=[op])])),
        )

    def compaction(self):
        revision = self.pick(self.revision(), self.revision(), self.state.revision, 0)
        return {"revision": revision, "physical": self.maybe(0.3)}

    def grant(self):
        seconds = self.chance.choice(REFUSED_TTLS if self.maybe(0.1) else LONG_TTLS)
        return {"TTL": seconds, "ID": 0 if self.maybe(0.2) else self.chance.choice(LEASE_IDS)}

    def call(self):
        """A method and its request."""
        weights = {
            ("Range", self.range): 270,
            ("Put", self.put): 230,
            ("DeleteRange", self.delete): 50,
            ("Txn", self.txn): 300,
            ("Compact", self.compaction): 8,
            ("LeaseGrant", self.grant): 25,
            ("LeaseRevoke", lambda: {"ID": self.lease()}): 15,
            ("LeaseKeepAlive", lambda: {"ID": self.lease()}): 15,
            ("LeaseTimeToLive", lambda: {"ID": self.lease(), "keys": self.maybe(0.7)}): 30,
            ("LeaseLeases", dict): 10,
        }
        if self.maybe(0.005):
            return self.invalid_sort()
        method, draw = self.chance.choices(list(weights), list(weights.values()))[0]
        request = draw()
        if isinstance(request, dict):
            request = m.class_of(method, "Request")(**request)
        return method, request

    def damaged(self):
        """A method and bytes that are probably malformed. If not, they cannot crash etcd."""
        method, draw = self.pick(("Put", self.put), ("DeleteRange", self.delete), ("Txn", self.txn))
        if method == "Txn":
            return method, draw().SerializeToString()[:-1]
        data = bytearray(m.class_of(method, "Request")(**draw()).SerializeToString() or b"\n")
        place = self.chance.randrange(len(data))
        if self.maybe(0.5):
            return method, bytes(data[:place])
        data[self.pick(0, place, max(len(data) - 2, 0))] ^= 1 << self.chance.randrange(8)
        return method, bytes(data)

    def watch(self):
        fields = self.span(0.3) | self.flags(prev_kv=0.5, fragment=0.2, progress_notify=0.2)
        if self.maybe(0.6):
            soon = self.state.revision + self.pick(1, 2, 10)
            starts = [self.revision(), self.revision(), self.state.floor, soon]
            fields["start_revision"] = self.chance.choice(starts)
        if self.maybe(0.3):
            kinds = [m.NO_PUT, m.NO_DELETE] * 3 + UNKNOWN_ENUMS[:2]
            fields["filters"] = self.chance.choices(kinds, k=self.pick(1, 1, 2, 3))
        if self.maybe(0.3):
            # Not -1, which would look like the answer to a progress request.
            fields["watch_id"] = self.pick(1, 2, 3, 5, 8, 13, 2**32, INT64_MAX, -2, -(2**63))
        return message("WatchCreateRequest", **fields)
