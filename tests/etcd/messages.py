"""The messages of etcd's v3 API as protobuf classes, built from a table of their fields.

`message("PutRequest", key=b"a")` creates one. A field that is a message also takes a dict. Enums
are plain numbers, so that tests can send unknown values."""

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

NONE, ASCEND, DESCEND = range(3)
BY_KEY, BY_VERSION, BY_CREATE, BY_MOD, BY_VALUE = range(5)
EQUAL, GREATER, LESS, NOT_EQUAL = range(4)
VERSION, CREATE, MOD, VALUE, LEASE = range(5)
# The field of Compare that each of these targets reads.
OPERANDS = ["version", "create_revision", "mod_revision", "value", "lease"]
PUT, DELETE = range(2)
NO_PUT, NO_DELETE = range(2)

# A field is `name:type`. Its number follows that of the field before it, unless `=number` gives
# one. `*` marks a repeated field, and `|` a member of the message's oneof, which is named `kind`.
HEADER = "header:ResponseHeader"
FIELDS = {
    "ResponseHeader": "cluster_id:uint64 member_id:uint64 revision:int64 raft_term:uint64",
    "KeyValue": """key:bytes create_revision:int64 mod_revision:int64 version:int64 value:bytes
        lease:int64""",
    "Event": "type:int32 kv:KeyValue prev_kv:KeyValue",
    "RangeRequest": """key:bytes range_end:bytes limit:int64 revision:int64 sort_order:int32
        sort_target:int32 serializable:bool keys_only:bool count_only:bool min_mod_revision:int64
        max_mod_revision:int64 min_create_revision:int64 max_create_revision:int64""",
    "RangeResponse": f"{HEADER} *kvs:KeyValue more:bool count:int64",
    "RangeStreamResponse": "range_response:RangeResponse",
    "PutRequest": """key:bytes value:bytes lease:int64 prev_kv:bool ignore_value:bool
        ignore_lease:bool""",
    "PutResponse": f"{HEADER} prev_kv:KeyValue",
    "DeleteRangeRequest": "key:bytes range_end:bytes prev_kv:bool",
    "DeleteRangeResponse": f"{HEADER} deleted:int64 *prev_kvs:KeyValue",
    "RequestOp": """|request_range:RangeRequest |request_put:PutRequest
        |request_delete_range:DeleteRangeRequest |request_txn:TxnRequest""",
    "ResponseOp": """|response_range:RangeResponse |response_put:PutResponse
        |response_delete_range:DeleteRangeResponse |response_txn:TxnResponse""",
    "Compare": """result:int32 target:int32 key:bytes |version:int64 |create_revision:int64
        |mod_revision:int64 |value:bytes |lease:int64 range_end:bytes=64""",
    "TxnRequest": "*compare:Compare *success:RequestOp *failure:RequestOp",
    "TxnResponse": f"{HEADER} succeeded:bool *responses:ResponseOp",
    "CompactionRequest": "revision:int64 physical:bool",
    "CompactionResponse": HEADER,
    "WatchRequest": """|create_request:WatchCreateRequest |cancel_request:WatchCancelRequest
        |progress_request:Empty""",
    "WatchCreateRequest": """key:bytes range_end:bytes start_revision:int64 progress_notify:bool
        *filters:int32 prev_kv:bool watch_id:int64 fragment:bool""",
    "WatchCancelRequest": "watch_id:int64",
    "WatchResponse": f"""{HEADER} watch_id:int64 created:bool canceled:bool compact_revision:int64
        cancel_reason:string fragment:bool *events:Event=11""",
    "LeaseGrantRequest": "TTL:int64 ID:int64",
    "LeaseGrantResponse": f"{HEADER} ID:int64 TTL:int64 error:string",
    "LeaseRevokeRequest": "ID:int64",
    "LeaseRevokeResponse": HEADER,
    "LeaseKeepAliveRequest": "ID:int64",
    "LeaseKeepAliveResponse": f"{HEADER} ID:int64 TTL:int64",
    "LeaseTimeToLiveRequest": "ID:int64 keys:bool",
    "LeaseTimeToLiveResponse": f"{HEADER} ID:int64 TTL:int64 grantedTTL:int64 *keys:bytes",
    "LeaseStatus": "ID:int64",
    "LeaseLeasesResponse": f"{HEADER} *leases:LeaseStatus",
    "Member": "ID:uint64 name:string *peerURLs:string *clientURLs:string isLearner:bool",
    "MemberListRequest": "linearizable:bool",
    "MemberListResponse": f"{HEADER} *members:Member",
    "AlarmRequest": "action:int32 memberID:uint64 alarm:int32",
    "AlarmMember": "memberID:uint64 alarm:int32",
    "AlarmResponse": f"{HEADER} *alarms:AlarmMember",
    "StatusResponse": f"""{HEADER} version:string dbSize:int64 leader:uint64 raftIndex:uint64
        raftTerm:uint64 raftAppliedIndex:uint64 *errors:string dbSizeInUse:int64 isLearner:bool
        storageVersion:string dbSizeQuota:int64""",
    "DefragmentResponse": HEADER,
    "MoveLeaderRequest": "targetID:uint64",
    "MoveLeaderResponse": HEADER,
    "AuthenticateRequest": "name:string password:string",
    "AuthenticateResponse": f"{HEADER} token:string",
    "AuthStatusResponse": f"{HEADER} enabled:bool authRevision:uint64",
    "Empty": "",
}

SERVICES = {
    "KV": "Range RangeStream Put DeleteRange Txn Compact",
    "Watch": "Watch",
    "Lease": "LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases",
    "Cluster": "MemberList",
    "Maintenance": "Alarm Status Defragment MoveLeader",
    "Auth": "Authenticate AuthStatus",
}
PATHS = {
    method: f"/etcdserverpb.{service}/{method}"
    for service, methods in SERVICES.items()
    for method in methods.split()
}


def _describe(description, fields):
    kinds = descriptor_pb2.FieldDescriptorProto
    number = 0
    for text in fields.split():
        name, kind = text.lstrip("*|").split(":")
        kind, _, given = kind.partition("=")
        number = int(given or number + 1)
        label = kinds.LABEL_REPEATED if text[0] == "*" else kinds.LABEL_OPTIONAL
        field = description.field.add(name=name, number=number, label=label)
        if kind in FIELDS:
            field.type, field.type_name = kinds.TYPE_MESSAGE, f".etcd.{kind}"
        else:
            field.type = getattr(kinds, f"TYPE_{kind.upper()}")
        if text[0] == "|":
            field.oneof_index = 0
    if "|" in fields:
        description.oneof_decl.add(name="kind")


def _classes():
    file = descriptor_pb2.FileDescriptorProto(name="etcd", package="etcd", syntax="proto3")
    for name, fields in FIELDS.items():
        _describe(file.message_type.add(name=name), fields)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    create = getattr(message_factory, "GetMessageClass", None)  # since protobuf 4.22
    create = create or message_factory.MessageFactory(pool).GetPrototype
    return {name: create(pool.FindMessageTypeByName(f"etcd.{name}")) for name in FIELDS}


CLASSES = _classes()


def message(kind, /, **fields):
    return CLASSES[kind](**fields)


def class_of(method, direction):
    """`direction` is Request or Response. An unknown method has empty messages."""
    name = "Compaction" if method == "Compact" else method
    name = "Range" if (method, direction) == ("RangeStream", "Request") else name
    return CLASSES.get(name + direction, CLASSES["Empty"])


def show(value, limit=3000):
    """A message or any other value on one line, shortened in the middle."""
    if hasattr(value, "DESCRIPTOR"):
        text = "{" + text_format.MessageToString(value, as_one_line=True) + "}"
    else:
        text = repr(value)
    if len(text) <= limit:
        return text
    return f"{text[: limit // 2]} ... {len(text) - limit} more ... {text[-limit // 2 :]}"


def prefix_end(prefix):
    """The range_end that selects all keys with this prefix."""
    stem = prefix.rstrip(b"\xff")
    return stem[:-1] + bytes([stem[-1] + 1]) if stem else b"\0"


def in_range(key, start, end):
    return key == start if not end else start <= key and (end == b"\0" or key < end)


# The parts of a Txn.


def compare(key, target, result, operand, **fields):
    return {"key": key, "target": target, "result": result, OPERANDS[target]: operand, **fields}


def get(key, range_end=b"", **fields):
    return {"request_range": {"key": key, "range_end": range_end, **fields}}


def put(key, value=b"", **fields):
    return {"request_put": {"key": key, "value": value, **fields}}


def delete(key, range_end=b"", **fields):
    return {"request_delete_range": {"key": key, "range_end": range_end, **fields}}


def txn(compare=(), success=(), failure=()):
    return {"request_txn": {"compare": compare, "success": success, "failure": failure}}
