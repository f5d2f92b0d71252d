"""A client of etcd's JSON gateway with the methods of client.Client. It spells each request in one
of the ways that etcd accepts, and takes only replies that are spelled exactly as etcd's."""

import base64
import http.client
import json
import random
import re
import socket

from tests.etcd.client import Client, Failure, WatchStream, encoded
from tests.etcd.messages import class_of

PATHS = {
    "Range": "kv/range",
    "Put": "kv/put",
    "DeleteRange": "kv/deleterange",
    "Txn": "kv/txn",
    "Compact": "kv/compaction",
    "Watch": "watch",
    "LeaseGrant": "lease/grant",
    "LeaseRevoke": "lease/revoke kv/lease/revoke",
    "LeaseKeepAlive": "lease/keepalive",
    "LeaseTimeToLive": "lease/timetolive kv/lease/timetolive",
    "LeaseLeases": "lease/leases kv/lease/leases",
    "MemberList": "cluster/member/list",
    "Alarm": "maintenance/alarm",
    "Status": "maintenance/status",
    "Defragment": "maintenance/defragment",
    "MoveLeader": "maintenance/transfer-leadership",
    "Authenticate": "auth/authenticate",
    "AuthStatus": "auth/status",
}
ENUMS = {
    "sort_order": "NONE ASCEND DESCEND",
    "sort_target": "KEY VERSION CREATE MOD VALUE",
    "result": "EQUAL GREATER LESS NOT_EQUAL",
    "target": "VERSION CREATE MOD VALUE LEASE",
    "filters": "NOPUT NODELETE",
    "type": "PUT DELETE",
    "action": "GET ACTIVATE DEACTIVATE",
    "alarm": "NONE NOSPACE CORRUPT",
}
# By gRPC code. etcd 3.4 has 412 for code 9, and later versions have 400.
HTTP_STATUSES = {3: [400], 5: [404], 7: [403], 8: [429], 9: [400, 412], 11: [400], 12: [501]}
HTTP_STATUSES |= {14: [503], 16: [401]}


def b64(data):
    return base64.b64encode(data).decode()


def to_json(message, maybe=lambda: False):
    """etcd's own spelling, unless `maybe()` chooses another."""

    def spell(field, value):
        if field.message_type:
            return to_json(value, maybe)
        if field.name in ENUMS:
            names = ENUMS[field.name].split()
            return names[value] if value in range(len(names)) and not maybe() else value
        if isinstance(value, bytes):
            return b64(value)
        return str(value) if type(value) is int and not maybe() else value

    fields = {"unknown": [{"key": {"value": [None, 1.5]}}, "}"]} if maybe() and maybe() else {}
    for field, value in message.ListFields():
        name = re.sub("_(.)", lambda m: m[1].upper(), field.name) if maybe() else field.name
        is_list = field.label == field.LABEL_REPEATED
        fields[name] = [spell(field, each) for each in value] if is_list else spell(field, value)
    return fields


def from_json(kind, fields):
    def read(field, value):
        if field.message_type:
            return read_all(field.message_type, value)
        if field.name in ENUMS:
            return ENUMS[field.name].split().index(value)
        if field.type == field.TYPE_BYTES:
            return base64.b64decode(value)
        return value if field.type in (field.TYPE_BOOL, field.TYPE_STRING) else int(value)

    def read_all(descriptor, values):
        result = {}
        for name, value in values.items():
            field = descriptor.fields_by_name[name]
            is_list = field.label == field.LABEL_REPEATED
            result[name] = [read(field, each) for each in value] if is_list else read(field, value)
        return result

    message = kind(**read_all(kind.DESCRIPTOR, fields))
    assert to_json(message) == fields, f"not etcd's spelling: {str(fields)[:2000]}"
    return message


def loads(text):
    def without_repeats(pairs):
        assert len(dict(pairs)) == len(pairs), f"a name is repeated in {text[:2000]}"
        return dict(pairs)

    return json.loads(text, object_pairs_hook=without_repeats)


def failure_in(reply):
    error = reply["error"]
    if isinstance(error, dict):
        return Failure(error["grpc_code"], error["message"])
    assert error == reply["message"], reply
    return Failure(reply["code"], error)


def chunk(data):
    return b"%x\r\n%s\r\n" % (len(data), data)


class JsonStream(WatchStream):
    """Requests and responses at the same time over HTTP/1.1, which etcd cannot do."""

    def __init__(self, client, method):
        self.client = client
        self.socket = socket.create_connection(("127.0.0.1", client.port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        headers = "".join(f"{name}: {value}\r\n" for name, value in client.metadata)
        head = f"POST {client.path(method)} HTTP/1.1\r\nTransfer-Encoding: chunked\r\n{headers}\r\n"
        self.socket.sendall(head.encode())
        self.begin(method, client.timeout)

    def read(self):
        ending = Failure(0, "")
        try:
            with http.client.HTTPResponse(self.socket) as response:
                response.begin()
                for reply in map(loads, response):
                    if "error" in reply:
                        raise failure_in(reply)
                    result = from_json(class_of(self.method, "Response"), reply["result"])
                    self.responses.put(result.SerializeToString())
                    self.room.acquire()
        except Failure as failure:
            ending = failure
        except Exception as error:
            ending = Failure(-1, repr(error))
        self.responses.put(ending)

    def send(self, request=None, **fields):
        self.socket.sendall(chunk(self.client.body(self.method, request, fields)))

    def half_close(self):
        self.socket.sendall(chunk(b""))

    def close(self):
        if self.socket.fileno() >= 0:
            self.socket.shutdown(socket.SHUT_RDWR)
            self.socket.close()
        self.room.release(1 << 10)


class JsonClient(Client):
    def __init__(self, port, streams_over_grpc=False, **options):
        super().__init__(port, **options)
        self.streams_over_grpc = streams_over_grpc
        self.http = http.client.HTTPConnection("127.0.0.1", port, timeout=self.timeout)
        self.chance = random.Random(1)

    def close(self):
        self.http.close()
        super().close()

    def path(self, method):
        version = self.chance.choice(["v3", "v3", "v3beta"])
        return f"/{version}/{self.chance.choice(PATHS[method].split())}"

    def body(self, method, request, fields):
        message = class_of(method, "Request").FromString(encoded(method, request, fields))
        return json.dumps(to_json(message, lambda: self.chance.random() < 0.3)).encode()

    def call(self, method, request=None, **fields):
        body = self.body(method, request, fields)
        self.http.request("POST", self.path(method), body, dict(self.metadata))
        response = self.http.getresponse()
        reply = loads(response.read())
        assert response.headers["Content-Type"] == "application/json", response.headers
        if response.status != 200:
            failure = failure_in(reply)
            assert response.status in HTTP_STATUSES[failure.code], (response.status, reply)
            raise failure
        is_stream = method == "LeaseKeepAlive"
        return from_json(class_of(method, "Response"), reply["result"] if is_stream else reply)

    def stream(self, method):
        return super().stream(method) if self.streams_over_grpc else JsonStream(self, method)

    def watch(self):
        return super().watch() if self.streams_over_grpc else JsonStream(self, "Watch")
