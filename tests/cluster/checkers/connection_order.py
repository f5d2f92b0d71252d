"""Checks linearizability for connections that pipeline: one order of all requests must explain
every reply, and respect both real time and the order of each connection. The property is not local
to a key, so the search runs on all keys together, and histories must be short.

A refused request has no effect. A write with an unknown outcome takes effect once or never, after
the earlier requests of its connection and before the later writes. Later reads may overtake it,
because it can still be on its way when the node answers -UNCERTAIN.
"""

import dataclasses
import itertools
import math

from tests.cluster.checkers.linearizability import FAILED, UNKNOWN, Undecided
from tests.cluster.checkers.worker import Wrong

BUDGET = 1_000_000  # configurations


@dataclasses.dataclass
class Request:
    """A command, transaction or script, whose `steps` take effect at one instant. A step is
    ("GET", key), ("SET", key, value), ("RPUSH", key, value), ("LPOP", key) or ("LRANGE", key).
    `results` is UNKNOWN, FAILED, or has a result for each step: None for SET and RPUSH."""

    steps: list
    form: str = "plain"  # how the steps were sent
    results: object = UNKNOWN
    invoked: int = 0
    returned: float = math.inf

    def answered(self):
        return self.results not in (UNKNOWN, FAILED)

    def reads_only(self):
        return all(step[0] in ("GET", "LRANGE") for step in self.steps)

    def __str__(self):
        steps = "; ".join(" ".join(step) for step in self.steps)
        return f"{self.invoked:4} {self.returned:4}  {self.form}: {steps} -> {self.results}"


def execute(state, steps):
    """The results of a single copy, and its next state. A state is a set of (key, content)."""
    data, results = dict(state), []
    for name, key, *value in steps:
        result = None
        if name == "GET":
            result = data.get(key)
        elif name == "SET":
            data[key] = value[0]
        elif name == "RPUSH":
            data[key] = (*data.get(key, ()), *value)
        elif name == "LRANGE":
            result = list(data.get(key, ()))
        elif name != "LPOP":
            raise ValueError(f"no step is called {name}")
        elif data.get(key):
            result, data[key] = data[key][0], data[key][1:]
        results.append(result)
    return results, frozenset(data.items())


def revealed(connections):
    """The values that occur in any reply."""
    values = set()
    for requests in connections:
        for request in filter(Request.answered, requests):
            for result in request.results:
                values.update(result if isinstance(result, list) else [result])
    return values


def worth_trying(connections):
    """For each connection, the indices of the unknown outcomes that can explain a reply. A value
    that nobody saw explains nothing, unless the pop of an unanswered transaction took it."""
    values, names = revealed(connections), {"LPOP"}
    for request in itertools.chain(*connections):
        pops = any(step[0] == "LPOP" for step in request.steps)
        if request.results is UNKNOWN and pops and len(request.steps) > 1:
            names.add("RPUSH")

    def matters(request):
        return any(step[0] in names or values.intersection(step[2:]) for step in request.steps)

    return [
        [i for i, each in enumerate(requests) if each.results is UNKNOWN and matters(each)]
        for requests in connections
    ]


class Search:
    """A configuration is (places, state). A connection's place is the index of its next answered
    request, and the index from which its writes with unknown outcomes can still take effect."""

    def __init__(self, connections):
        self.connections = connections
        self.unknown = worth_trying(connections)
        self.furthest = [self.next_answered(number, 0) for number in range(len(connections))]

    def next_answered(self, number, index):
        requests = self.connections[number]
        while index < len(requests) and not requests[index].answered():
            index += 1
        return index

    def heads(self, places):
        """The next answered request of each connection that has one, with their numbers."""
        return [
            (number, requests[index])
            for number, (requests, (index, _)) in enumerate(zip(self.connections, places))
            if index < len(requests)
        ]

    def successors(self, places, state):
        def moved(number, *place):
            return (*places[:number], place, *places[number + 1 :])

        heads = sorted(self.heads(places), key=lambda head: head[1].returned)
        horizon = heads[0][1].returned  # what was sent later cannot come next
        found = []
        for number, request in heads:
            results, after = execute(state, request.steps)
            if request.invoked <= horizon and results == request.results:
                index, first_open = places[number]
                following = self.next_answered(number, index + 1)
                if after == state:  # nothing is gained by placing a read later
                    return [(moved(number, following, first_open), state)]
                found.append((moved(number, following, index + 1), after))
        for number, (index, first_open) in enumerate(places):
            for i in self.unknown[number]:
                request = self.connections[number][i]
                if first_open <= i < index and request.invoked <= horizon:
                    _, after = execute(state, request.steps)
                    if after != state:
                        found.append((moved(number, index, i + 1), after))
        return found

    def run(self, budget):
        pending = [(tuple((index, 0) for index in self.furthest), frozenset())]
        seen = set()
        while pending:
            places, state = configuration = pending.pop()
            if configuration in seen:
                continue
            if not self.heads(places):
                return True
            seen.add(configuration)
            if len(seen) > budget:
                raise Undecided(f"too many orders are possible:\n{self}")
            self.furthest = max(self.furthest, [index for index, _ in places], key=sum)
            pending += reversed(self.successors(places, state))
        return False

    def __str__(self):
        lines = ["(times of sending and of the reply; the longest order ends before the marks)"]
        for number, (requests, stuck) in enumerate(zip(self.connections, self.furthest)):
            lines.append(f"connection {number}:")
            lines += [f"{'>' if i == stuck else ' '} {each}" for i, each in enumerate(requests)]
        return "\n".join(lines)


def check(connections, name="the history", budget=BUDGET):
    """Takes the Requests of each connection in the order of sending. All keys begin empty, and no
    value is written twice. Raises Wrong or Undecided."""
    search = Search(connections)
    if not search.run(budget):
        raise Wrong(f"no order explains {name}\n{search}")
