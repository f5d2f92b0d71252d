#!/usr/bin/python3
"""comparison_test.py through the JSON gateways of kvorum and etcd 3.4, with the same options."""

import http.client
import json

from tests.etcd import comparison_test, servers
from tests.etcd.json_client import JsonClient, b64

Base = comparison_test.OneNode
KEY = b64(b"key")
# Both servers get these bytes, in this order.
BODIES = [
    ("kv/put", {"key": KEY, "value": b64(bytes(range(256))), "lease": 0, "prev_kv": None}),
    ("kv/put", {"key": KEY, "prevKv": True, "Value": "ignored", "ignore_lease": False}),
    ("kv/put", {"key": KEY, "value": "YWJj\nZGVm\r\n"}),
    ("kv/range", {"key": KEY, "limit": str(2**63 - 1), "revision": -(2**63)}),
    *[("kv/range", body) for body in ("", " ", "null", "{}", "[]", "5", "{", '{"key"}', "\0")],
    *[("kv/range", {"key": key}) for key in (5, "a", "abcde", "a=b=", "€€€€", True, {})],
    *[("kv/range", {"key": KEY, "limit": bad}) for bad in (1.5, "", "1x", 2**63, str(2**63), [])],
    *[("kv/range", {"key": KEY, "sort_order": bad}) for bad in ("UP", "ascend", 2**32, True)],
    *[("kv/range", {"key": KEY, "keys_only": bad}) for bad in ("true", 1)],
    *[("kv/txn", {"success": bad}) for bad in ({}, [5], [[]], "x", [{"request_put": []}])],
    ("kv/txn", {"compare": None, "success": [], "failure": [{"requestTxn": {}}]}),
    ("kv/txn", {"compare": [{"key": KEY, "target": "CREATE", "createRevision": 0}]}),
    ("kv/deleterange", {"key": KEY, "prev_kv": True}),
    ("lease/grant", {"TTL": 3600, "ID": -5}),
    ("lease/grant", {"TTL": "3600", "ID": "-5"}),
    ("lease/keepalive", '{"ID": -5}{"ID": 6}\n {"x": "}\\"", "ID": "-5"}\n'),
    ("lease/keepalive", ""),
    ("lease/leases", ""),
    ("auth/authenticate", {"name": "root", "password": "é"}),
]


def anonymized(line):
    reply = json.loads(line)
    header = reply.get("result", reply).get("header", {})
    for name in {"cluster_id", "member_id", "raft_term"} & header.keys():
        header[name] = header[name].isdigit()
    if "error" in reply and not reply["error"].startswith("etcdserver: "):
        return reply["code"]  # the text is the decoder's
    return reply


def post(client, path, body, lines=None):
    """The lines of the reply. The status is left to JsonClient."""
    connection = http.client.HTTPConnection("127.0.0.1", client.port, timeout=client.timeout)
    connection.request("POST", f"/v3/{path}", body if isinstance(body, str) else json.dumps(body))
    with connection.getresponse() as response:
        got = response.readlines() if lines is None else [response.readline() for _ in range(lines)]
    connection.close()
    return [anonymized(line) for line in got]


class ThroughTheGateway(servers.TestCase):
    size, damaged_share = 1, 0
    node, pair, use_watches = Base.node, Base.pair, Base.use_watches
    test_random_requests = Base.test_random_requests
    test_large_replies_and_events = Base.test_replies_and_events_of_several_mebibytes
    test_the_cluster_describes_itself = Base.test_the_cluster_describes_itself

    def setUp(self):
        servers.require_reference_gateway()

    def connect(self, node):
        return JsonClient(node.etcd_port, streams_over_grpc=isinstance(node, servers.EtcdMember))

    def test_the_same_bytes_get_the_same_json(self):
        watch = {"key": KEY, "start_revision": 1, "prev_kv": True}
        with self.pair() as pair:
            for path, body in BODIES:
                ours, theirs = (post(each, path, body) for each in (pair.ours, pair.theirs))
                self.assertEqual(ours, theirs, (path, body))
            for filters in ([], ["NOPUT"]):
                body = {"create_request": watch | {"filters": filters}}
                ours, theirs = (post(each, "watch", body, 2) for each in (pair.ours, pair.theirs))
                self.assertEqual(ours, theirs)
            pair.call("Range", key=b"key")


del Base

if __name__ == "__main__":
    servers.main()
