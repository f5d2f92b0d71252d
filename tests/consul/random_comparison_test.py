#!/usr/bin/python3
"""Sends the same random requests to kvorum and to Consul. After each, it compares the replies, the
results of WATCHED, and which of their indexes have risen.

KVORUM_SEED is the first seed, and KVORUM_SEEDS their number."""

import collections
import http.client
import json
import os
import re
import time
import unittest

from tests.clients import harness
from tests.consul.agents import NODE_NAME, one_node, real_consul
from tests.consul.random_requests import KEYS, Request, Requests

STEPS = 150
WATCHED = f"""agent/services agent/checks catalog/services catalog/nodes catalog/service/web
    catalog/node/{NODE_NAME} catalog/node/n1 catalog/node/n.2 catalog/node/3 health/service/web
    health/service/web?passing health/state/any health/state/critical
    health/service/db health/service/consul health/checks/web health/node/{NODE_NAME} health/node/n1
    session/list session/info/SESSION-1 kv/?recurse kv/a""".split()
# Clients act on these parts of a refusal.
WORDS = """does not have associated TTL|Unknown check|Unknown service|unknown service ID|not found
    |No path to datacenter|invalid session|Missing check|Missing node|critical state|not allowed"""
WORDS = re.compile(re.sub(r"\n *", "", WORDS))

Outcome = collections.namedtuple("Outcome", "status content index", defaults=[None])
# The index of `path` has risen on only one server. `result` is kvorum's. `is_repeat`: the request
# has changed no instance.
Rise = collections.namedtuple("Rise", "path request in_consul result is_repeat")

# For the path and body of a request, followed by Consul's status and reply.
LENIENT = "|".join(
    [
        r"\(599, |\(400, .*(invalid duration '|unknown field|TTL must be > 0)",
        r"\(500, .*(Invalid match operator|Must provide Node)|\(400, .*Cannot specify .cached",
        r"'/v1/(kv\b|health/service//).* \(301, |/v1/agent/service/.*Invalid (index|wait)",
        r"/v1/agent/health/service/name/WEB|tag=[&']",
        r'(?i:checks": \["[cd]"\]).*Missing check .serfHealth',
    ]
)


def registers(rise, *words):
    return rise.request.path.split("?")[0].endswith("/register") and rise.path.startswith(words)


# skips(request, Consul's outcome): kvorum does not get the request.
# allows(kvorum's outcome, Consul's outcome): the replies may differ.
# hides(path, object): the members that are not compared.
# rises(Rise): an index may differ, if kvorum's result has stayed the same.
Difference = collections.namedtuple(
    "Difference", "reason skips allows hides rises", defaults=[lambda *_: ()] * 4
)
# The comments of random_requests.py name what it does not draw.
DIFFERENCES = [
    Difference(
        "kvorum serves some requests that Consul refuses, redirects or finds nothing for.",
        skips=lambda request, theirs: re.search(LENIENT, f"{request[1:]} {theirs[:2]}"),
    ),
    Difference(
        "A malformed request gets 400 instead of 500, after which clients would retry it.",
        allows=lambda ours, theirs: (ours.status, theirs.status) == (400, 500)
        and (ours.content == "Missing ID" or not WORDS.search(theirs.content)),
    ),
    Difference(
        "Of two mistakes in a request, kvorum names the wrong datacenter first.",
        allows=lambda ours, theirs: theirs.status == 400 and "No path to" in str(ours.content),
    ),
    Difference(
        "Consul's catalog gets the output of an agent's check minutes late. Its checks keep the "
        "tags that their instance had when they were registered.",
        hides=lambda path, value: "CheckID" in value
        and ["ServiceTags", *["Output"] * (value["Type"] == "ttl" and "/agent/" not in path)],
    ),
    Difference(
        "Consul fills some fields of checks with placeholders in /v1/agent/health.",
        hides=lambda path, value: "CheckID" in value
        and "/agent/health" in path
        and ["Type", "Definition"],
    ),
    Difference(
        "The default reason for maintenance has other words.",
        hides=lambda _, value: value.get("Notes", "").startswith("Maintenance mode") and ["Notes"],
    ),
    Difference(
        "An empty list of ServiceChecks or Services is null on only one server, and kvorum lists a "
        "session's Checks among its NodeChecks.",
        hides=lambda _, value: ["Checks", "NodeChecks"] * ("LockDelay" in value)
        + [name for name in ("ServiceChecks", "Services") if not value.get(name)],
    ),
    Difference(
        "A missing entry, node or service has the index of other data, which differ.",
        rises=lambda rise: not rise.result
        and rise.path.startswith(("kv/", "health/service/", "catalog/service/", "catalog/node/")),
    ),
    Difference(
        "Some writes raise indexes of Consul whose data stay the same: a repeated check, a list "
        "that changes from null to empty, and the removal of a node's check.",
        rises=lambda rise: rise.in_consul
        and (
            registers(rise, "health/", "catalog/service/")
            or rise.is_repeat and registers(rise, "catalog/")
            or re.search("(check|catalog)/deregister|agent/maintenance", rise.request.path)
            and rise.path.startswith(("catalog/services", "catalog/node/"))
        ),
    ),
    Difference(
        "A changed instance raises kvorum's index of checks, even if the request has no check.",
        rises=lambda rise: not rise.in_consul
        and registers(rise, "health/checks", "health/node", "health/state"),
    ),
]


def normal(value):
    """Without index values, generated ids, and what describes the server itself."""
    if isinstance(value, list):
        return [normal(each) for each in value]
    if not isinstance(value, dict):
        return value
    hidden = ["CreateIndex", "ModifyIndex", "ContentHash"]
    if value.get("Node") == NODE_NAME and "Address" in value:
        hidden.append("ID")
    if "consul" in (value.get("Service"), value.get("ServiceName")):
        hidden += ["Port", "ServicePort", "Meta", "ServiceMeta"]
    value.pop("consul-network-segment", None)
    return {name: "*" if name in hidden else normal(each) for name, each in value.items()}


def comparable(path, value):
    if isinstance(value, list):
        return sorted((comparable(path, each) for each in value), key=json.dumps)
    if not isinstance(value, dict):
        return value
    hidden = {name for each in DIFFERENCES for name in each.hides(path, value) or ()}
    return {name: comparable(path, value[name]) for name in sorted(value.keys() - hidden)}


def first_difference(ours, theirs, place=""):
    if isinstance(ours, dict) and isinstance(theirs, dict):
        pairs = [(n, ours.get(n, "nothing"), theirs.get(n, "nothing")) for n in {**ours, **theirs}]
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        pairs = zip(range(len(ours)), ours, theirs)
    elif isinstance(ours, list) and isinstance(theirs, list):
        only = [[each for each in a if each not in b] for a, b in ((ours, theirs), (theirs, ours))]
        return f"{place}: only kvorum has {only[0]}, only Consul {only[1]}"
    else:
        return None if ours == theirs else f"{place}: kvorum has {ours!r}, Consul {theirs!r}"
    return next(filter(None, (first_difference(a, b, f"{place}/{n}") for n, a, b in pairs)), None)


class Server:
    def __init__(self, agent):
        self.agent = agent
        self.sessions = ["00000000-0000-0000-0000-000000000000"]
        self.modified = {}
        self.seen = {}

    def filled(self, text):
        def session(match):
            return self.sessions[int(match[1]) if int(match[1]) < len(self.sessions) else 0]

        text = re.sub(r"SESSION-(\d+)", session, text)
        return re.sub(r"\b7000(\d)\b", lambda m: str(self.modified.get(KEYS[int(m[1])], 1)), text)

    def send(self, request):
        body = request.body and self.filled(request.body)
        try:
            reply = self.agent.request(request.method, self.filled(request.path), body)
        except http.client.RemoteDisconnected:
            return Outcome(599, "no reply")
        if request.path == "/v1/session/create" and reply.status == 200:
            self.sessions.append(reply.json["ID"])
        if request.path == "/v1/kv/?recurse":
            self.modified = {e["Key"]: e["ModifyIndex"] for e in json.loads(reply.body or "[]")}
        text = reply.body.decode(errors="replace")
        for number, session in enumerate(self.sessions):
            text = text.replace(session, f"SESSION-{number}")
        index = reply.index if "X-Consul-Index" in reply.headers else None
        if reply.status == 301:
            return Outcome(301, reply.headers["Location"])
        if request.method == "OPTIONS":
            return Outcome(reply.status, sorted(reply.headers.get("Allow", "").split(",")))
        if reply.headers["Content-Type"] != "application/json" or not text:
            return Outcome(reply.status, text, index)
        return Outcome(reply.status, normal(json.loads(text)), index)

    def look(self):
        return {path: self.send(Request("GET", "/v1/" + path)) for path in WATCHED}


def reply_difference(path, ours, theirs):
    if any(each.allows(ours, theirs) for each in DIFFERENCES):
        return None
    has_other_headers = ours.status < 500 and (ours.index is None) != (theirs.index is None)
    if ours.status != theirs.status or has_other_headers:
        return f"kvorum answers {ours}, Consul {theirs}"
    is_refusal = ours.status >= 400 and isinstance(theirs.content, str)
    if is_refusal and all(words in ours.content for words in WORDS.findall(theirs.content)):
        return None
    # Consul's cache may be older than the last write.
    if "cached" in path:
        return None
    return first_difference(comparable(path, ours.content), comparable(path, theirs.content))


def instances_in(results):
    nodes = [results[path].content for path in WATCHED if path.startswith("catalog/node/")]
    return [node["Services"] for node in nodes if node and node["Services"]]


class Pair:
    def __init__(self, ours, theirs):
        self.ours, self.theirs = Server(ours), Server(theirs)
        # Consul's agent completes its node only a while after its start.
        harness.wait_until(lambda: theirs.get("/v1/catalog/nodes").json[0]["Meta"], "it is synced")
        self.ours.seen, self.theirs.seen = self.ours.look(), self.theirs.look()

    def play(self, request):
        """Yields the differences that are not in the table."""
        theirs = self.theirs.send(request)
        if not any(each.skips(request, theirs) for each in DIFFERENCES):
            if difference := reply_difference(request.path, self.ours.send(request), theirs):
                yield difference
        if request.method == "GET":
            return
        theirs = self.theirs.look()
        # kvorum ends the sessions of a failed check a moment after the write.
        deadline = time.monotonic() + 5
        sessions = len(theirs["session/list"].content)
        while len(self.ours.agent.get("/v1/session/list").json) > sessions:
            if time.monotonic() > deadline:
                break
        ours = self.ours.look()
        for path in WATCHED:
            difference = reply_difference("/v1/" + path, ours[path], theirs[path])
            if difference := difference or self.index_difference(request, path, ours, theirs):
                yield f"{path}: {difference}"
        self.ours.seen, self.theirs.seen = ours, theirs

    def index_difference(self, request, path, ours, theirs):
        if ours[path].index is None:
            return None
        before = self.ours.seen
        rises = ours[path].index > before[path].index
        in_consul = theirs[path].index > self.theirs.seen[path].index
        old, new = (comparable("/v1/" + path, each[path].content) for each in (before, ours))
        if old != new:
            return None if rises else "the result changes, but no index rises"
        # The index of a query does not depend on ?passing.
        whole = path.removesuffix("?passing")
        if rises == in_consul or (rises and before[whole].content != ours[whole].content):
            return None
        is_repeat = instances_in(before) == instances_in(ours)
        rise = Rise(path, request, in_consul, ours[whole].content, is_repeat)
        if any(each.rises(rise) for each in DIFFERENCES):
            return None
        return f"only {'kvorum' if rises else 'Consul'}'s index rises"


class Comparison(unittest.TestCase):
    def compare(self, seed):
        """Returns the requests up to the first that differs, and its differences."""
        requests, played = Requests(seed), []
        with one_node() as ours, real_consul() as theirs:
            pair = Pair(ours, theirs)
            for _ in range(STEPS):
                played.append(requests.draw())
                if differences := list(pair.play(played[-1])):
                    return played, differences
                requests.sessions = len(pair.theirs.sessions) - 1
        return played, []

    def test_replies_and_indexes_are_those_of_consul(self):
        first = int(os.environ.get("KVORUM_SEED", 1))
        for seed in range(first, first + int(os.environ.get("KVORUM_SEEDS", harness.sized(2, 12)))):
            played, differences = self.compare(seed)
            # Consul's agent also writes to the catalog at random times.
            if differences and all(each.endswith("Consul's index rises") for each in differences):
                played, differences = self.compare(seed)
            with self.subTest(seed=seed):
                lines = [f"KVORUM_SEED={seed} KVORUM_SEEDS=1", *played, *differences]
                self.assertFalse(bool(differences), "\n".join(map(str, lines)))

    def test_registering_again_restarts_a_ttl_but_does_not_undo_its_end(self):
        body = {"Name": "web", "Check": {"TTL": "3s", "Status": "passing"}}
        with one_node() as ours, real_consul() as theirs:
            for pause, wanted in [(1, "passing")] * 6 + [(4, "critical")]:
                time.sleep(pause)
                for agent in (ours, theirs):
                    agent.put("/v1/agent/service/register", body)
                    check = agent.get("/v1/agent/checks").json["service:web"]
                    self.assertEqual(check["Status"], wanted)


if __name__ == "__main__":
    unittest.main()
