"""Everything that a node stores, as its clients see it, in a form that JSON can hold."""

import hashlib
import json

# The events of a stored folder are as old as the folder.
OPTIONS = ["--storage.wal-segment-bytes", "1MiB", "--watch.history.max-age", "0"]
SCRIPT = "return redis.call('sadd', KEYS[1], redis.call('spop', KEYS[2]), math.random(1000))"
SETTINGS = ["cache.databases", "watch.history.secret_prefixes"]


def as_json(reply):
    if isinstance(reply, list):
        return [as_json(element) for element in reply]
    return reply.decode("latin1") if isinstance(reply, bytes) else reply


def scanned(client):
    cursor, keys = 0, []
    while cursor != b"0":
        cursor, page = client.call("SCAN", cursor, "COUNT", 20)
        keys += page
    return keys


def hash_value(client, key):
    fields = sorted(client.call("HKEYS", key))
    deadlines = client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
    return [fields, client.call("HMGET", key, *fields), deadlines]


def value(client, kind, key):
    if kind == "hash":
        return hash_value(client, key)
    if kind == "set":
        return sorted(client.call("SMEMBERS", key))
    reads = {
        "string": ("GET", key),
        "list": ("LRANGE", key, 0, -1),
        "zset": ("ZRANGE", key, 0, -1, "WITHSCORES"),
        "stream": ("XINFO", "STREAM", key, "FULL", "COUNT", 0),
    }
    return client.call(*reads[kind])


def database(client):
    keys = {}
    for key in client.call("KEYS", "*"):
        kind = client.call("TYPE", key)
        deadline = client.call("PEXPIRETIME", key)
        keys[as_json(key)] = as_json([kind, deadline, value(client, kind, key)])
    return {
        "size": client.call("DBSIZE"),
        "keys": keys,
        "scanned": as_json(scanned(client)),
        "history": as_json(client.call("XRANGE", "__watch__:*", "-", "+")),
    }


def content(client, level):
    """What a version of this feature level can show."""
    found = {"database 0": database(client)}
    if level < 5:
        return found
    for number in range(1, 16):
        client.call("SELECT", number)
        found[f"database {number}"] = database(client)
    client.call("SELECT", 0)
    found["users"] = sorted(as_json(client.call("ACL", "LIST")))
    found["functions"] = as_json(client.call("FUNCTION", "LIST", "WITHCODE"))
    found["scripts"] = client.call("SCRIPT", "EXISTS", hashlib.sha1(SCRIPT.encode()).hexdigest())
    if level >= 11:
        found["settings"] = [as_json(client.call("CONFIG", "GET", name)) for name in SETTINGS]
    return found


def status(client, name, kind=int):
    flat = client.call("RAFT", "STATUS")
    return kind(dict(zip(flat[::2], flat[1::2])).get(name.encode(), 0))


def describe(client, level, path):
    path.write_text(json.dumps({"level": level, "content": content(client, level)}))
