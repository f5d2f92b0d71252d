"""The watches of comparison_test.py. One watch on etcd records all events as they happen. Every
other watch, on either server, must deliver exactly its part of that record."""

import bisect

from tests.etcd import messages as m
from tests.etcd.client import EVERYTHING
from tests.etcd.messages import message, show

FRAGMENT_BYTES_MAX = 2 << 20


def require(condition, complaint):
    """`complaint` is called only after a failure, because showing large messages is slow."""
    if not condition:
        raise AssertionError(complaint())


class Record:
    """The events and the state of etcd's database."""

    def __init__(self, client):
        self.stream = client.watch()
        self.stream.create(*EVERYTHING, prev_kv=True)
        self.revision = self.stream.receive().header.revision
        self.floor = 0
        self.events = []
        self.keys = {}
        self.leases = {}  # id: when it was last granted or renewed

    def advance(self, revision):
        while self.revision < revision:
            for event in self.stream.receive().events:
                self.events.append(event)
                self.revision = event.kv.mod_revision
                self.keys[event.kv.key] = event.kv
                if event.type == m.DELETE:
                    del self.keys[event.kv.key]


class Watch:
    def __init__(self, request, record):
        self.request, self.record = request, record
        self.start = request.start_revision or record.revision + 1
        self.floor = record.floor
        self.is_compacted = self.start < self.floor
        self.ending = None  # the message that reports the compaction
        self.place = bisect.bisect_left(record.events, self.start, key=lambda e: e.kv.mod_revision)

    def wants(self, event):
        request = self.request
        return (
            event.kv.mod_revision >= self.start
            and m.in_range(event.kv.key, request.key or b"\0", request.range_end)
            and (m.NO_DELETE if event.type == m.DELETE else m.NO_PUT) not in request.filters
        )

    def due(self):
        """The next event that the watch must deliver, or None."""
        events = [] if self.is_compacted else self.record.events
        while self.place < len(events) and not self.wants(events[self.place]):
            self.place += 1
        if self.place >= len(events):
            return None
        event = events[self.place]
        return event if self.request.prev_kv else message("Event", type=event.type, kv=event.kv)

    def is_complete(self):
        return self.ending is not None if self.is_compacted else self.due() is None

    def __str__(self):
        return f"the watch {show(self.request, 600)} from {self.start} (floor {self.floor})"


class CheckedStream:
    """Checks each message of a stream against the record. `is_old` allows etcd 3.4 its faults."""

    def __init__(self, client, record, is_old):
        self.stream, self.record, self.is_old = client.watch(), record, is_old
        self.watches = {}
        self.progress_requests = 0
        self.fragmented = None  # the id of the watch whose next fragment must follow
        self.may_lag = False  # a watch may still be reading the past

    def step(self):
        """Reads one message. Returns it if it answers a request."""
        response = self.stream.receive()
        is_in_order = self.fragmented is None or self.fragmented == response.watch_id
        require(is_in_order, lambda: f"{show(response)} interrupts the fragments of another watch")
        self.fragmented = response.watch_id if response.fragment else None
        if response.created or response.canceled and not response.compact_revision:
            return response
        if response.watch_id == -1:
            self.progress_requests -= 1
            require(self.progress_requests >= 0, lambda: f"nothing asked for {show(response)}")
            self.check_progress(response, self.watches.values())
            return response
        watch = self.watches.get(response.watch_id)
        require(watch and not watch.ending, lambda: f"{show(response)} is for no active watch")
        if response.canceled:
            require(watch.is_compacted, lambda: f"{watch} has ended with {show(response)}")
            watch.ending = response
        elif response.events:
            self.check_events(response, watch)
        else:
            require(watch.request.progress_notify, lambda: f"{watch} got {show(response)}")
            self.check_progress(response, [watch])
        return None

    def check_events(self, response, watch):
        for event in response.events:
            if self.is_old and event.kv.mod_revision == watch.floor:
                continue
            due = watch.due()
            if due and event.kv.mod_revision == self.record.floor and not event.HasField("prev_kv"):
                due = message("Event", type=due.type, kv=due.kv)
            require(event == due, lambda: f"{watch} got\n  {show(event)}, not\n  {show(due)}")
            watch.place += 1
        last, due = response.events[-1].kv.mod_revision, watch.due()
        is_split = due is not None and due.kv.mod_revision == last
        require(response.fragment or not is_split, lambda: f"{watch} splits revision {last}")
        require(watch.request.fragment or not response.fragment, lambda: f"{watch} got a fragment")
        if self.is_old:
            return
        revision = response.header.revision
        require(revision == last, lambda: f"{watch} got events up to {last} as of {revision}")
        if watch.request.fragment and len(response.events) > 1:
            size = response.ByteSize()
            require(size <= FRAGMENT_BYTES_MAX, lambda: f"{watch} got {size} bytes at once")

    def check_progress(self, response, watches):
        revision = response.header.revision
        is_plain = not response.events and revision <= self.record.revision
        require(is_plain, lambda: f"{show(response)} at revision {self.record.revision}")
        for watch in () if self.is_old else watches:
            due = watch.due()
            is_true = due is None or due.kv.mod_revision > revision
            require(is_true, lambda: f"progress {revision} overtakes {show(due)} of {watch}")
            is_begun = revision >= watch.request.start_revision
            require(is_begun, lambda: f"progress {revision} is below {watch}")

    def answer(self):
        """The next answer to a request that creates or cancels a watch."""
        while not (response := self.step()) or not (response.created or response.canceled):
            pass
        return response

    def create(self, request):
        self.stream.send(create_request=request)
        response = self.answer()
        if response.created and not response.canceled:
            watch = self.watches[response.watch_id] = Watch(request, self.record)
            self.may_lag |= watch.start <= self.record.revision
            if self.is_old and watch.start == watch.floor:
                watch.start += 1
        return response

    def cancel(self, watch_id):
        """An unknown id gets no answer. If it does, the next call of `answer` returns that one."""
        self.stream.cancel(watch_id)
        if watch_id not in self.watches:
            return None
        response = self.answer()
        del self.watches[watch_id]
        return response

    def drain(self):
        for watch in self.watches.values():
            while not watch.is_complete():
                try:
                    response = self.step()
                except TimeoutError:
                    raise AssertionError(f"{watch} still lacks {show(watch.due())}") from None
                is_expected = response is None or not (response.created or response.canceled)
                require(is_expected, lambda: f"nothing asked for {show(response)}")

    def future_watches(self):
        now = self.record.revision
        return [n for n, watch in self.watches.items() if watch.request.start_revision > now]

    def request_progress(self):
        """Returns the answer for the current revision, or None if no answer is due."""
        self.stream.request_progress()
        self.progress_requests += 1
        if self.future_watches() and not self.is_old:
            return None
        while True:
            response = self.step()
            if response and (response.created or response.canceled):
                raise AssertionError(f"nothing asked for {show(response)}")
            if response and response.header.revision == self.record.revision:
                self.may_lag = False
                return response
