"""Draws requests for Consul's API, with the odd inputs that client libraries send.

No request makes a server connect to anything or resolve a name: the only checks that run are TTLs.
"""

import base64
import collections
import json
import random
import urllib.parse

from tests.consul.agents import NODE_NAME

# An id keeps its service, because Consul leaves the old name in its checks and misses the change.
IDS = {"a": "web", "b": "db", "web": "web", "x y:80": "my_api.v2", "_é/1@%+": "web"}
SERVICES = list(IDS.values())
# A check keeps its owner too. In kvorum, it never inherits the state of another owner's check.
CHECKS = {"c": "", "d": "", "x /": "", "service:a": "a", "service:web": "web", "service:a:1": "a"}
NODES = ["n1", "n1", "n.2", "3"]
KEYS = ["a", "a/", "a/b", "é c"]
HOSTS = ["127.0.0.2", "::1", "db", "12345", "3f2a9c1b7e04", "my_host.test", "fe80::1%lo", "1.2.3"]
STATES = ["passing", "passing", "warning", "critical"]
MISSING = object()
FILTERS = {
    "health/service/web": [
        "x in Service.Tags",
        'Service.Meta.k == "v" or Node.Meta.rack != "1"',
        "Service.Meta.k is empty",
        "Checks.Status != passing",
        "Checks.ServiceID is not empty and not (Service.Port == 80)",
        "Service.Weights.Passing == 1",
        "Service.Connect.Native == false",
        "Service.Proxy.DestinationServiceName == web",
        "Service.Nothing == 1",
    ],
    "catalog/service/web": ['ServiceKind == ""', "x not in ServiceTags", "k in ServiceMeta"],
    "catalog/nodes": ["Meta.rack == 1", 'Node != "n1"', "rack in Meta"],
    "health/state/any": ["ServiceName == web", "Notes != x", "Status =="],
    "agent/services": ["Port != 80", 'Kind != "connect-proxy"', "Tags is empty"],
    "agent/checks": ["Status == passing", 'ServiceID == ""'],
}


class Request(collections.namedtuple("Request", "method path body", defaults=[None])):
    """In its path and body, SESSION-<n> stands for the id of the nth session, and the number
    7000<n> for the ModifyIndex of KEYS[n]."""

    def __str__(self):
        return f"{self.method} {self.path} {self.body or ''}"


def quote(text):
    return urllib.parse.quote(text, safe="")


class Requests:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.sessions = 0  # the caller counts those that were created
        self.earlier = []

    def one(self, *choices):
        return self.random.choice(choices)

    def rarely(self, usual, *odd):
        return self.one(*odd) if self.random.random() < 0.12 else usual

    def optional(self, *values):
        return self.rarely(self.one(MISSING, self.one(*values)), None)

    def fields(self, **fields):
        spell = self.rarely(str, str.lower, str.upper, lambda name: name[0].lower() + name[1:])
        return {spell(name): value for name, value in fields.items() if value is not MISSING}

    def put(self, path, body=None):
        return Request("PUT", "/v1/" + path, None if body is None else json.dumps(body))

    def draw(self):
        kinds = [self.agent_write] * 7 + [self.catalog_write] * 4 + [self.read] * 5
        kinds += [self.session] * 2 + [self.entry] * 2 + [self.stray]
        if self.earlier and self.random.random() < 0.1:
            return self.one(*self.earlier[-5:])
        request = self.one(*kinds)()
        if request.path.endswith("session/create"):
            self.earlier.clear()
        if request.method != "GET":
            self.earlier.append(request)
        return request

    # The registry

    def meta(self, name):
        return self.optional({}, {name: "v"}, {name: "1", "e": ""}, {name: None})

    def service(self, name_field, **more):
        tagged = {"lan": {"Address": "127.0.0.9", "Port": 1}}
        service_id = self.rarely(self.one(*IDS), MISSING, "", None)
        return self.fields(
            **{name_field: self.rarely(*[IDS.get(service_id, "web")] * 3, "")},
            ID=service_id,
            Address=self.optional("", *HOSTS),
            Port=self.optional(0, 80, 81),
            Tags=self.optional([], ["x"], ["x", "y"], ["y", "", "y"], ["x", None]),
            Meta=self.meta("k"),
            Weights=self.rarely(MISSING, None, {"Passing": 3}, {"Passing": 2, "Warning": 1}, {}),
            EnableTagOverride=self.rarely(MISSING, False, None),
            TaggedAddresses=self.rarely(MISSING, None, {}, tagged),
            Kind=self.rarely(MISSING, "", None),
            Connect=self.rarely(MISSING, None, {}, {"Native": False}),
            Unknown=self.rarely(MISSING, MISSING, MISSING, MISSING, 1),
            **more,
        )

    def ttl_check(self, status=MISSING, **more):
        if status is MISSING:
            status = self.rarely(self.one(MISSING, *STATES), "", None, "unknown")
        return self.fields(
            TTL=self.rarely(self.one("10m", "1h0m0s"), 600 * 10**9, 6e11, "+.5h", "10", "0s"),
            Status=status,
            Notes=self.optional("", "é"),
            HTTP=self.rarely(MISSING, "", None),
            Interval=self.rarely(MISSING, "", None, "0s", 0),
            Timeout=self.rarely(MISSING, "", "5s"),
            Header=self.rarely(MISSING, None, {}),
            Args=self.rarely(MISSING, None, []),
            DeregisterCriticalServiceAfter=self.rarely(MISSING, "", "90m", None),
            **more,
        )

    def agent_registration(self):
        def check():
            names = {"CheckID": self.optional("", "own OWNER"), "Name": self.optional("", "n")}
            return self.rarely(self.ttl_check(**names), {}, {"Notes": "only"}, {"Name": "only"})

        checks = self.rarely(MISSING, None, [], [check()], [check(), check()])
        body = self.service("Name", Check=self.optional(check()), Checks=checks)
        owner = next((value for name, value in body.items() if name.lower() == "id"), "") or "web"
        body = json.loads(json.dumps(body).replace("OWNER", json.dumps(owner)[1:-1]))
        query = self.rarely("", *(f"?replace-existing-checks{v}" for v in ("", "=true", "=false")))
        return self.put("agent/service/register" + query, body)

    def agent_check(self):
        check = self.one(*CHECKS)
        body = self.ttl_check(
            # Consul can publish this status for a moment in place of the check's present one, and
            # then ends its sessions.
            self.one("passing", "warning") if self.sessions else MISSING,
            ID=self.optional("", check),
            Name=self.rarely(check, "", MISSING),
            ServiceID=CHECKS[check] or self.optional(""),
        )
        return self.put("agent/check/register", body)

    def agent_write(self):
        service, check = quote(self.one(*IDS)), quote(self.one(*CHECKS))
        enable = self.rarely(self.one("enable=true", "enable=false"), "enable=1", "enable", "")
        enable += self.one("", "&reason=", "&reason=a+b")
        verb, note = self.one("pass", "pass", "warn", "fail"), self.one("", "?note=", "?note=a%20b")
        update = self.fields(Status=self.rarely(self.one(*STATES), ""), Output=self.optional("o"))
        maintenance = self.one("_node_maintenance", f"_service_maintenance:{service}")
        return self.one(
            *(self.agent_registration() for _ in range(5)),
            *(self.agent_check() for _ in range(2)),
            *[self.put(f"agent/check/{verb}/{check}{note}")] * 2,
            self.put(f"agent/check/update/{check}", update),
            self.put(f"agent/check/deregister/{self.rarely(check, maintenance)}"),
            self.put(f"agent/service/deregister/{service}"),
            self.put(f"agent/service/maintenance/{service}?{enable}"),
            self.put(f"agent/maintenance?{self.one(enable, 'enable=false')}"),
        )

    def catalog_check(self, node):
        """Never serfHealth: Consul removes a node that has it but is no member."""
        definition = {"Interval": self.one("10s", "1m", 5 * 10**9), "Timeout": "0s", "Header": None}
        return self.fields(
            Node=self.optional("", node),
            CheckID=self.optional("", "c", "d"),
            Name=self.rarely(self.one("c", "d"), "e"),
            Status=self.optional("", *STATES),
            Output=self.optional("", "o"),
            Notes=self.optional("", "é"),
            ServiceID=self.optional("", "a", "web"),
            Definition=self.rarely(MISSING, None, {}, definition),
        )

    def catalog_write(self):
        node = self.one(*NODES)
        registration = self.fields(
            Node=self.rarely(node, node, node, ""),
            Address=self.rarely("127.0.0.3", MISSING, *HOSTS),
            Datacenter=self.rarely(MISSING, "", "dc1"),
            NodeMeta=self.rarely({"rack": "1"}, MISSING, None, {}, {"rack": None}),
            TaggedAddresses=self.rarely(MISSING, None, {}, {"wan": "127.0.0.4"}),
            SkipNodeUpdate=self.rarely(MISSING, True, False),
            Service=self.optional(self.service("Service")),
            Check=self.optional(self.catalog_check(node)),
            Checks=self.rarely(MISSING, None, [], [self.catalog_check(node)]),
        )
        removal = self.fields(
            Node=node, ServiceID=self.optional("", *IDS), CheckID=self.optional("", "c", "d")
        )
        registering = self.put("catalog/register", registration)
        return self.one(*[registering] * 4, self.put("catalog/deregister", removal))

    def read(self):
        name = self.rarely(self.one(*SERVICES), "WEB", "consul", "none", "web/", "")
        node = self.rarely(self.one(NODE_NAME, *NODES), "N1", "none", "n1/", "")
        service = quote(self.one(*IDS))
        filtered = self.one(*FILTERS)
        selection = self.one(
            *("", "tag=x", "tag=X&tag=y", "tag=", "node-meta=rack:1", "node-meta=rack"),
            *("passing", "passing=1", "passing=false", "passing=True&passing=false", "passing=x"),
        )
        common = self.rarely(
            "",
            *("stale", "stale=false", "consistent=", "cached", "dc=", "dc=dc1", "dc=other"),
            *("index=0", "index=&wait=", "wait=1m30.5s", "wait=5", "index=x", "pretty", "token="),
            *("filter=", "near=_agent", "stale&consistent", "cached&consistent", "wait=-1s"),
        )
        path = self.one(
            *[f"{self.one('health', 'catalog')}/service/{name}?{selection}"] * 3,
            f"health/checks/{name}?{selection}",
            f"health/state/{self.one('any', 'unknown', *STATES)}?{selection}",
            f"catalog/{self.one('services', 'nodes')}?{selection}",
            f"{self.one('catalog/node', 'catalog/node-services', 'health/node')}/{node}?",
            f"agent/service/{service}?",
            f"agent/health/service/{self.one(f'id/{service}', f'name/{name}')}?",
            f"agent/health/service/{self.one(f'id/{service}', f'name/{name}')}?format=text",
            *[f"{filtered}?filter={quote(self.one(*FILTERS[filtered]))}"] * 2,
        )
        return Request("GET", f"/v1/{path}&{common}".replace("?&", "?").rstrip("?&"))

    # Sessions and entries

    def session_id(self):
        return f"SESSION-{max(self.sessions - self.random.randrange(3), 0)}"

    def session(self):
        body = self.fields(
            Name=self.optional("", "é"),
            Node=self.rarely(MISSING, "", None, NODE_NAME, *NODES),
            TTL=self.optional("", "0s", "1h", "600s"),
            LockDelay=self.one("0s", 0, "0ms"),
            Behavior=self.rarely(MISSING, "", "delete", "release", "keep"),
            **self.one(
                {},
                {"Checks": self.one(None, [], ["serfHealth"], ["c"], ["serfHealth", "d"])},
                {"NodeChecks": self.one(None, [], ["c"])},
                {"ServiceChecks": self.one(None, [], [{"ID": "service:a"}])},
            ),
        )
        return self.one(
            *[self.put("session/create", body)] * 3,
            self.put(f"session/{self.one('renew', 'destroy')}/{self.session_id()}"),
            Request("GET", f"/v1/session/info/{self.session_id()}"),
            Request("GET", f"/v1/session/node/{self.one(NODE_NAME, *NODES)}"),
        )

    def operation(self):
        number = self.random.randrange(len(KEYS))
        verb = self.one("set", "cas", "lock", "unlock", "get", "get-tree", "delete", "delete-cas")
        fields = self.fields(
            Verb=verb,
            Key=KEYS[number],
            Value=self.optional("", base64.b64encode(b"\xff").decode()),
            Flags=self.optional(0, 5),
            Index=self.optional(0, 70000 + number),
            Session=self.session_id() if "lock" in verb else self.optional(""),
        )
        return self.fields(KV=fields, Node=self.rarely(MISSING, None))

    def entry(self):
        number = self.random.randrange(len(KEYS))
        path = "/v1/kv/" + urllib.parse.quote(KEYS[number])
        cas, session = self.one("cas=0", f"cas=7000{number}"), self.session_id()
        write = self.one("", "flags=1&flags=2", cas, f"acquire={session}", f"release={session}")
        form = self.one("", "raw=1", "recurse=false", "keys=true&separator=/", "keys&recurse")
        return self.one(
            *[Request("PUT", f"{path}?{write}", self.one("", "x", "y"))] * 3,
            Request("GET", f"{self.one(path, '/v1/kv/', '/v1/kv')}?{form}"),
            Request("DELETE", f"{path}?{self.one('', 'recurse=1', cas)}"),
            self.put("txn", [self.operation() for _ in range(self.random.randrange(4))]),
        )

    def stray(self):
        """Wrong methods, paths and bodies."""
        path = self.one(
            *("/", "/v1", "/v1/", "/v1/agent/services/", "/v1/catalog/services/", "/v1/txn"),
            *("//v1/catalog/nodes", "/v1//agent/checks", "/v1/health/service//web", "/v1/kv/"),
            *("/v1/agent/service/register", "/v1/agent/service/deregister/", "/v1/session/list"),
            *("/v1/agent/check/register", "/v1/agent/check/pass/", "/v1/agent/check/update/c"),
            *("/v1/catalog/register", "/v1/catalog/deregister", "/v1/catalog/datacenters"),
            *("/v1/session/destroy/", "/v1/session/renew/", "/v1/agent/check/deregister/"),
        )
        method = self.one("GET", "GET", "PUT", "PUT", "POST", "DELETE", "OPTIONS", "HEAD")
        body = self.one(None, "{}", "null", "[]", "{", '{"Name":"web"}\n\0')
        return Request(method, path, body if method in ("PUT", "POST") else None)
