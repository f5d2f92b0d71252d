#!/usr/bin/python3
"""The requests of Apache APISIX 3, in the form in which lua-resty-etcd sends them, and what APISIX
reads from the replies. APISIX itself does not run. `--server etcd` is the control run."""

import base64
import contextlib
import http.client
import json

from tests.clients import harness
from tests.etcd import servers
from tests.etcd.failover import PASSWORD, USER, FailOverCase
from tests.etcd.messages import prefix_end

PREFIX = "/apisix/"
FOLDERS = ["consumers/", "routes/", "upstreams/"]
# Its Base64 has slashes, which Lua's cjson escapes.
ROUTE = {"uri": "/??????", "upstream_id": 1}


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def decoded(pair):
    key, value = (base64.b64decode(pair.get(name, "")).decode() for name in ("key", "value"))
    return key.removeprefix(PREFIX), value


def one_key(name):
    return {"key": encoded(PREFIX + name)}


def all_below(name):
    return one_key(name) | {"range_end": encoded(prefix_end((PREFIX + name).encode()).decode())}


def revision_of(reply):
    return int(reply["header"]["revision"])


class Apisix(FailOverCase):
    def setUp(self):
        if self.kind == "etcd":
            servers.require_reference_gateway()
        super().setUp()
        self.address, self.headers = self.addresses[0], {}
        self.require_login(PREFIX)

    def send(self, method, path, body=None):
        """Without a content type."""
        link = http.client.HTTPConnection(self.address, timeout=harness.REPLY_SECONDS)
        self.enterContext(contextlib.closing(link))
        text = body and json.dumps(body, separators=(",", ":")).replace("/", "\\/")
        link.request(method, path, text, self.headers)
        return link.getresponse()

    def call(self, path, **body):
        reply = self.send("POST", f"/v3/{path}", body)
        text = reply.read()
        self.assertEqual(reply.status, 200, text)
        self.assertNotIn(b"error", text)  # `apisix init_etcd` looks for this word
        return json.loads(text)

    def refusal(self, request):
        reply = self.send("POST", "/v3/kv/range", request)
        self.assertIn(reply.status, range(400, 500))  # above, the library drops the text
        return json.load(reply)["error"]

    def set(self, name, value, **fields):
        return self.call("kv/put", **one_key(name), value=encoded(value), prev_kv=True, **fields)

    def read_folder(self, name):
        reply = self.call("kv/range", **all_below(name))
        return [decoded(pair) for pair in reply["kvs"]], revision_of(reply)

    def watch(self, revision):
        """APISIX has one watch for all folders. It uses each line as soon as it is complete."""
        request = {"create_request": all_below("") | {"start_revision": revision}}
        reply = self.send("POST", "/v3/watch", request)
        self.assertEqual(reply.status, 200)
        results = (json.loads(line)["result"] for line in reply)
        self.assertIs(next(results)["created"], True)
        return results

    def expect(self, results, *wanted):
        """Returns the revision from which APISIX would resume."""
        found = []
        while len(found) < len(wanted):
            result = next(results)
            # Lua takes a field that is present as true, and fails on a result without events.
            self.assertEqual(result.keys(), {"header", "events"})
            found += [(event.get("type"), *decoded(event["kv"])) for event in result["events"]]
            last = int(result["events"][-1]["kv"]["mod_revision"])
            self.assertGreaterEqual(revision_of(result), last)
        self.assertEqual(found, list(wanted))
        return revision_of(result) + 1

    def start(self):
        """`apisix init_etcd`, and the first read of a worker. Returns its revision."""
        version = json.load(self.send("GET", "/version"))
        self.assertGreaterEqual(list(map(int, version["etcdcluster"].split("."))), [3, 4, 0])
        self.assertEqual(self.refusal(one_key("")), "etcdserver: user name is empty")
        token = self.call("auth/authenticate", name=USER, password=PASSWORD)["token"]
        self.headers["Authorization"] = token
        self.assertEqual(self.refusal({"key": encoded("/other")}), "etcdserver: permission denied")
        for folder in FOLDERS:
            self.call("kv/put", **one_key(folder), value=encoded("init_dir"))
        found, revision = self.read_folder("")
        self.assertEqual(found, [(folder, "init_dir") for folder in FOLDERS])
        return revision

    def change_routes(self, results):
        """POST, PUT, PATCH and DELETE of the Admin API."""
        route = json.dumps(ROUTE)
        self.assertIn("/", encoded(route))
        self.assertNotIn("kvs", self.call("kv/range", **all_below("routes/1")))  # means 404
        name = f"routes/{revision_of(self.set('gen_id', '1')):020}"
        self.assertNotIn("prev_kv", self.set(name, "{}"))  # means 201
        self.assertEqual(decoded(self.set(name, route)["prev_kv"]), (name, "{}"))
        (pair,) = self.call("kv/range", **all_below(name))["kvs"]
        unchanged = {"target": "MOD", "result": "EQUAL", "mod_revision": int(pair["mod_revision"])}
        patch = {
            "compare": [one_key(name) | unchanged],
            "success": [{"requestPut": one_key(name) | {"value": encoded("[]")}}],
        }
        self.assertIs(self.call("kv/txn", **patch)["succeeded"], True)
        self.assertNotIn("succeeded", self.call("kv/txn", **patch))
        self.assertEqual(self.call("kv/deleterange", **one_key(name))["deleted"], "1")
        self.assertNotIn("deleted", self.call("kv/deleterange", **one_key(name)))  # means 404
        puts = [(None, name, value) for value in ("{}", route, "[]")]
        return self.expect(results, (None, "gen_id", "1"), *puts, ("DELETE", name, ""))

    def report_server_info(self, results):
        """A key with a TTL. The id of its lease must be a string, since Lua would round it."""
        name = "data_plane/server_info/a"
        lease = self.call("lease/grant", TTL=60, ID=0)["ID"]
        self.assertIsInstance(lease, str)
        self.set(name, "{}", lease=lease)
        self.assertEqual(self.call("lease/keepalive", ID=lease)["result"]["TTL"], "60")
        alive = self.call("kv/lease/timetolive", ID=lease, keys=True)
        self.assertEqual(alive["keys"], [encoded(PREFIX + name)])
        self.call("kv/lease/revoke", ID=lease)
        return self.expect(results, (None, name, "{}"), ("DELETE", name, ""))

    def test_a_worker_follows_the_admin_api_through_a_kill_and_a_compaction(self):
        results = self.watch(self.start() + 1)
        self.change_routes(results)
        resume = self.report_server_info(results)

        for _ in self.kill_leaders(self.cluster.nodes[:1]):
            self.address = self.addresses[1]
            self.set("routes/missed", "{}")
            results = self.watch(resume)
            self.expect(results, (None, "routes/missed", "{}"))
            compacted = self.change_routes(results) - 1

        with self.connect(self.cluster.nodes[1]) as operator:
            operator.compact(compacted)
        refusal = next(self.watch(resume))
        self.assertIs(refusal["canceled"], True)
        self.assertEqual(int(refusal["compact_revision"]), compacted)
        routes = [("routes/", "init_dir"), ("routes/missed", "{}")]
        self.assertEqual(self.read_folder("routes"), (routes, compacted))


if __name__ == "__main__":
    servers.main()
