#!/usr/bin/env python3
"""Scripts and functions compared with a real redis-server, byte by byte and in both protocols. Most
cases are in script_cases/. KVORUM_SEED=n selects other random scripts.

The differences in docs/guides/scripts.md are excluded, as is what changed from Redis 7.0 to 7.2.
"""

import contextlib
import hashlib
import os
import pathlib
import random
import re
import shlex
import sys

from tests.clients import harness

CASES = pathlib.Path(__file__).parent / "script_cases"
RANDOM_SCRIPTS = 150
LIBRARY_SCRIPTS = 5
ROUNDS_PER_LIBRARY_SCRIPT = 50
# k is a key, v a value. Sets and hashes have one element, because their order is not defined.
COMMANDS = [
    "GET k", "SET k v", "SET k v NX GET", "INCR k", "MGET k k", "DEL k", "DEL k k", "TYPE k",
    "RENAME k k", "RPUSH k v v", "LPOP k 2", "BLMPOP 0 1 k LEFT", "LRANGE k 0 -1", "HSET k f v",
    "HGETALL k", "SADD k m", "SMEMBERS k", "ZADD k v v", "ZSCORE k v", "ZRANGE k 0 -1 WITHSCORES",
    "BZMPOP 0 1 k MIN", "XADD k 1-* f v", "XREAD STREAMS k 0", "SELECT 1", "DBSIZE",
]  # fmt: skip
OPERANDS = {"k": ["KEYS[1]", "KEYS[2]", "'c'"], "v": ["1", "-2.5", "ARGV[1]", "'x'"]}


def read_raw(client):
    line = client.input.readline()
    if not line:
        raise ConnectionError("the server closed the connection")
    kind = line[:1]
    if kind not in b"$=*~>%" or (count := int(line[1:])) < 0:
        return line
    if kind in b"$=":
        return line + client.input.read(count + 2)
    return line + b"".join(read_raw(client) for _ in range(2 * count if kind == b"%" else count))


def call_raw(client, *command):
    client.send(*command)
    return read_raw(client)


def read_cases(name):
    text = (CASES / name).read_text().replace("\\\n", "")
    return [line for line in text.splitlines() if not line.startswith("#")]


def as_library(body):
    return f"#!lua name=l\nredis.register_function('f', function(KEYS, ARGV) {body}\nend)"


def empty(client):
    client.pipeline([["SELECT", 0], ["FLUSHALL"], ["SCRIPT", "FLUSH"], ["FUNCTION", "FLUSH"]])


# A scenario gets two connections to one server and a random generator. It yields what it did and
# what it observed.


def fixed_scripts(client, _other, _chance):
    arguments = [2, "a", "b", 1, "x"]
    for line in filter(None, read_cases("bodies.txt")):
        body = line.replace(" ;;", "\n")
        as_script = [["EVAL", body, *arguments]]
        as_function = [["FUNCTION", "LOAD", as_library(body)], ["FCALL", "f", *arguments]]
        for commands in (as_script, as_function):
            sent = [["DEL", "a"], ["FUNCTION", "FLUSH"], *commands, ["EXISTS", "a"]]
            client.send_raw(b"".join(harness.encode(*command) for command in sent))
            yield f"{commands[-1][0]} {line}", [read_raw(client) for _ in sent][2:]


def fixed_commands(client, _other, _chance):
    def expand(word):
        word = word.replace("\\n", "\n")
        return hashlib.sha1(word[4:].encode()).hexdigest() if word.startswith("sha:") else word

    for line in read_cases("commands.txt"):
        if line:
            yield line, call_raw(client, *map(expand, shlex.split(line)))
        else:
            empty(client)


def libraries(client, _other, chance):
    source = (CASES / "libraries.lua").read_text()
    for _ in range(LIBRARY_SCRIPTS):
        seed = chance.randrange(1 << 31)
        for line in client.call("EVAL", source, 0, seed, ROUNDS_PER_LIBRARY_SCRIPT):
            yield "a library call", line


def random_script(chance):
    lines = [f"local replies = {{}} redis.setresp({chance.choice([2, 3])})"]
    for _ in range(chance.randint(1, 5)):
        words = chance.choice(COMMANDS).split()
        arguments = ", ".join(chance.choice(OPERANDS.get(word, [repr(word)])) for word in words)
        call = chance.choice(["redis.call(", "redis.pcall(", "pcall(redis.call, "])
        lines.append(f"table.insert(replies, {{{call}{arguments})}})")
    return "\n".join([*lines, "return replies"])


def heard_by(client):
    """Everything that has been pushed to a connection."""
    client.send("PING", "fence")
    heard = []
    while b"fence" not in (message := read_raw(client)):
        heard.append(message)
    return heard


def random_scripts_and_notifications(client, subscriber, chance):
    client.call("CONFIG", "SET", "notify-keyspace-events", "KA")
    call_raw(subscriber, "PSUBSCRIBE", "*")
    for _ in range(RANDOM_SCRIPTS):
        script = random_script(chance)
        name = chance.choice(["EVAL", "EVAL", "EVAL", "EVAL_RO"])
        yield script, (call_raw(client, name, script, 2, "a", "b", 7), heard_by(subscriber))
    client.call("CONFIG", "SET", "notify-keyspace-events", "")


def publishing(client, subscriber, _chance):
    call_raw(subscriber, "SUBSCRIBE", "news")
    call_raw(subscriber, "SSUBSCRIBE", "news")
    for ending in ("", "redis.call('incr', 'a')", "error('afterwards')"):
        script = f"redis.call('publish', 'news', 1) redis.call('spublish', 'news', 2) {ending}"
        yield script, (call_raw(client, "EVAL", script, 0), [read_raw(subscriber) for _ in (1, 2)])
    yield "further messages", heard_by(subscriber)


def waking(client, blocked, _chance):
    blocked.send("BLPOP", "a", 0)
    harness.wait_until(
        lambda: b"blocked_clients:1" in client.call("INFO", "clients"), "BLPOP is waiting"
    )
    for values in (["taken back"], ["taken back", "left"]):
        script = "redis.call('rpush', 'a', unpack(ARGV)) return redis.call('lpop', 'a')"
        yield values, call_raw(client, "EVAL", script, 0, *values)
    yield "BLPOP", read_raw(blocked)


def tracking(client, tracker, _chance):
    tracker.call("HELLO", 3)
    tracker.call("CLIENT", "TRACKING", "ON")
    for name, ending in (("EVAL_RO", ""), ("EVAL", ""), ("EVAL", "redis.call('incr', 'b')")):
        tracker.call(name, f"redis.call('get', KEYS[1]) {ending}", 1, "a")
        client.call("EVAL", "redis.call('incr', 'a')", 0)
        yield (name, ending), heard_by(tracker)
    for body in ("return 1", "redis.call('incr', KEYS[1])", "redis.call('get', KEYS[1])"):
        tracker.call("EVAL", body, 2, "a", "declared")
        client.call("INCR", "declared")
        yield body, heard_by(tracker)


def run_observed_scripts(client):
    call_raw(client, "EVAL", "return redis.call('get', KEYS[1])", 1, "a")
    call_raw(client, "EVAL", "redis.call('get', 'a') redis.call('set', 'a', 'x\\n')", 0)
    call_raw(client, "EVAL", "redis.pcall('lpop', 'a')", 0)
    call_raw(client, "EVAL", "redis.call('incr', 'a')", 0)
    call_raw(client, "EVAL", "redis.call('select', 1) redis.call('incr', 'a')", 0)


def monitoring(client, monitor, _chance):
    monitor.call("MONITOR")
    run_observed_scripts(client)
    client.call("ECHO", "fence")
    lines = []
    while "fence" not in (line := monitor.read()):
        lines.append(re.sub(r"^\S+ |127\.0\.0\.1:\d+", "", line))
    yield "MONITOR", lines


def statistics(client, _other, _chance):
    client.call("CONFIG", "RESETSTAT")
    run_observed_scripts(client)
    text = client.call("INFO", "commandstats").decode()
    for name in ("eval", "get", "set", "lpop", "incr", "select"):
        yield name, re.findall(rf"stat_{name}:(\S+)", re.sub(r"usec\w*=[\d.]+,", "", text))


SCENARIOS = [
    fixed_scripts, fixed_commands, libraries, random_scripts_and_notifications, publishing, waking,
    tracking, monitoring, statistics,
]  # fmt: skip


def observe(server, scenario, protocol, seed):
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(harness.Client(server.port, timeout=60)) for _ in (1, 2)]
        for client in clients:
            client.call("HELLO", protocol)
        empty(clients[0])
        return list(scenario(*clients, random.Random(f"{seed} {protocol}")))


def compare(checks, name, observed, expected):
    for (case, got), (_, want) in zip(observed, expected, strict=True):
        if got != want:
            checks.equal(f"{name}: {case}", got, want)
    checks.that(f"{name}: {len(expected)} cases", expected and observed == expected)


def move_library(checks, source, target):
    with source.client() as giver, target.client() as taker:
        empty(giver)
        empty(taker)
        text = "compressible " * 20
        giver.call("FUNCTION", "LOAD", as_library(f"return '{text}'"))
        restore = ["FUNCTION", "RESTORE", giver.call("FUNCTION", "DUMP")]
        name = f"from {source.kind} to {target.kind}"
        checks.equal(f"{name}: RESTORE", taker.call(*restore), "OK")
        for policy in ("APPEND", "REPLACE", "FLUSH"):
            replies = [call_raw(client, *restore, policy) for client in (taker, giver)]
            checks.equal(f"{name}: {policy}", *replies)
        checks.equal(f"{name}: FCALL", taker.call("FCALL", "f", 0), text.encode())


def negative_zero(checks, server):
    """Redis 7.0 still passes it as "-0"."""
    with server.client() as client:
        script = "return redis.call('echo', -tonumber(ARGV[1]))"
        checks.equal("-0 as an argument", client.call("EVAL", script, 0, 0), b"0")


def main():
    harness.parser(__doc__).parse_args()
    harness.require_reference_redis()
    checks = harness.Checks()
    seed = int(os.environ.get("KVORUM_SEED") or 1)
    print(f"KVORUM_SEED={seed}", flush=True)
    os.environ["LC_ALL"] = "C"  # Redis compares Lua's strings by the locale.
    with harness.running("redis", "--appendonly", "no") as redis, harness.running("kvorum") as ours:
        for protocol in (2, 3):
            for scenario in SCENARIOS:
                both = [observe(server, scenario, protocol, seed) for server in (ours, redis)]
                compare(checks, f"RESP{protocol} {scenario.__name__}", *both)
        move_library(checks, redis, ours)
        move_library(checks, ours, redis)
        negative_zero(checks, ours)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
