"""commands.md and own-commands.md: names, syntax and ACL categories, from COMMAND."""

import functools
from typing import Any, NamedTuple

from markup import blocks, code, code_list, fenced, table
from program import replies

# The commands that Redis lacks, besides the subcommands of RAFT. The command table does not mark
# them, so tests/docs/generated_test.py checks this list against Redis.
OWN = {
    "CHECKALL", "CLIENT CONSISTENCY", "CLIENT CONSUL", "DELALL", "DELIFEQ", "FETCH", "FETCHALL",
    "RENEW", "SCRIPT CACHE", "SCRIPT SHOW",
}
GROUP_TITLES = {
    "generic": "Keys",
    "string": "Strings",
    "hash": "Hashes",
    "list": "Lists",
    "set": "Sets",
    "sorted-set": "Sorted sets",
    "geo": "Geographic data",
    "stream": "Streams",
    "bitmap": "Bitmaps",
    "hyperloglog": "HyperLogLog",
    "scripting": "[Scripts](../guides/scripts.md)",
    "transactions": "Transactions",
    "pubsub": "Publish and subscribe",
    "connection": "Connection",
    "cluster": "[Cluster clients](../guides/sentinel-and-cluster.md)",
    "server": "Server and [users](../operations/users.md)",
}
# Positions in an entry of COMMAND's reply.
NAME, CATEGORIES, SUBCOMMANDS = 0, 6, 9


class Command(NamedTuple):
    group: str
    syntax: str
    categories: list[str]


def spelled(name: str) -> str:
    """`raft|add` becomes `RAFT ADD`."""
    return name.upper().replace("|", " ")


def syntax_of(argument: dict[str, Any]) -> str:
    flags = argument.get("flags", [])
    if "arguments" in argument:
        separator = " | " if argument["type"] == "oneof" else " "
        text = separator.join(map(syntax_of, argument["arguments"]))
    else:
        text = "" if argument["type"] == "pure-token" else argument["name"]
    if "multiple" in flags:
        text += " ..." if "optional" in flags else f" [{text} ...]"
    text = f"{argument.get('token', '')} {text}".strip()
    return f"[{text}]" if "optional" in flags else text


@functools.cache
def commands() -> dict[str, Command]:
    """All commands and subcommands."""
    entries, documents = replies("COMMAND", "COMMAND DOCS")
    found = {}
    for parent in entries:
        subcommands = documents[parent[NAME]].get("subcommands", {})
        for entry in [parent, *parent[SUBCOMMANDS]]:
            document = subcommands.get(entry[NAME]) or documents[entry[NAME]]
            name = spelled(entry[NAME])
            syntax = " ".join([name, *map(syntax_of, document.get("arguments", []))])
            found[name] = Command(document["group"], syntax, sorted(entry[CATEGORIES]))
    return found


def overview_regions() -> dict[str, str]:
    groups: dict[str, list[str]] = {group: [] for group in GROUP_TITLES}
    for name, command in sorted(commands().items()):
        if " " not in name:
            groups[command.group].append(code(name))
    rows = [[GROUP_TITLES[group], " ".join(names)] for group, names in groups.items()]
    return {"supported": table(["Group", "Commands"], rows)}


def own_regions() -> dict[str, str]:
    return {
        name: blocks(
            f"### {name}",
            fenced("plaintext", command.syntax),
            f"ACL categories: {code_list(command.categories)}.",
        )
        for name, command in commands().items()
        if name in OWN or name.startswith("RAFT ")
    }
