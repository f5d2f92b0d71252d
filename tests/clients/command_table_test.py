#!/usr/bin/env python3
"""The server has every command of redis-server 7.0, with the same number of arguments, flags, keys
and ACL categories. Exceptions are in two tables, and each of them must still be one."""

import sys

from tests.clients import harness

# A line for each family or command that does not exist here. A name that ends with | stands for all
# subcommands. Remove the line once the command exists.
MISSING = {
    "script|debug": "a debugger would stop all writes on all nodes",
    "module|": "modules are libraries for redis-server",
    "failover": "RAFT TRANSFER",
    "replicaof": "RAFT ADD",
    "slaveof": "RAFT ADD",
    "asking": "only exists if server.mode is cluster",
    "restore-asking": "no node redirects a client to another one",
    "cluster|": "CLUSTER is one command, which answers that cluster mode is off",
    "memory|malloc-stats": "about an allocator that is not used here",
    "pfdebug": "tests Redis itself",
    "pfselftest": "tests Redis itself",
}

# Fields of COMMAND INFO that have other values on purpose.
DIFFERENT = {
    ("auth", "flags"): "MONITOR and SLOWLOG leave out passwords",
    ("hello", "flags"): "MONITOR and SLOWLOG leave out passwords",
    ("cluster", "flags"): "is a command, not a container",
    ("migrate", "flags"): "a transaction does not wait for another server",
    ("spublish", "keys"): "a channel is not a key",
    ("ssubscribe", "keys"): "a channel is not a key",
    ("sunsubscribe", "keys"): "a channel is not a key",
    ("zrank", "arity"): "has the option WITHSCORE of Redis 7.2",
    ("zrevrank", "arity"): "has the option WITHSCORE of Redis 7.2",
}

# These say what runs while a script blocks Redis, or while it loads a file in the background.
OTHER_FLAGS = {"allow_busy", "no_async_loading"}


def commands(client):
    """The compared fields of each command and subcommand, by its name."""
    found = {}

    def add(row):
        name, arity, flags, first, last, step, categories, _, _, subcommands = row
        found[name.decode()] = {
            "arity": arity,
            "flags": set(flags) - OTHER_FLAGS,
            "keys": (first, last, step),
            "categories": set(categories),
        }
        for subcommand in subcommands:
            add(subcommand)

    for row in client.call("COMMAND"):
        add(row)
    return found


def covers(exception, name):
    return name.startswith(exception) if exception.endswith("|") else name == exception


def main():
    options = harness.parser(__doc__).parse_args()
    harness.require_reference_redis()
    checks = harness.Checks()
    with harness.running("redis") as redis, redis.client() as client:
        expected = commands(client)
    with harness.running(options.server) as server, server.client() as client:
        found = commands(client)
    missing = sorted(expected.keys() - found.keys())
    without_reason = [name for name in missing if not any(covers(e, name) for e in MISSING)]
    checks.equal("every command exists or has a reason", without_reason, [])
    done = [e for e in MISSING if not any(covers(e, name) for name in missing)]
    checks.equal("every reason belongs to a missing command", done, [])
    different = {
        (name, field): (found[name][field], value)
        for name in sorted(expected.keys() & found.keys())
        for field, value in expected[name].items()
        if found[name][field] != value
    }
    for place, (ours, theirs) in different.items():
        if place not in DIFFERENT:
            checks.equal(" ".join(place), ours, theirs)
    unfounded = [place for place in DIFFERENT if place not in different]
    checks.equal("every intended difference is one", unfounded, [])
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
