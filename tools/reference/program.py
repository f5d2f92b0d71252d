"""Runs kvorum, and reads its --help."""

import functools
import pathlib
import re
import subprocess
from typing import Any, NamedTuple

from tests.clients import harness

ROOT = pathlib.Path(__file__).resolve().parents[2]
# A default is `=10s` or ` [10s]`, depending on CLI11's version. A long term is followed by one
# space or by a line break.
HELP_ROW = re.compile(
    r"^ {2,4}(?P<names>[\w,.-]+)"
    r"(?: (?P<value>[A-Z]{2,}\b|\S+\|\S+|\[?<.*?>\]?(?: <\w+>)*))?"
    r"(?:=(?P<default>\S+)| \[(?P<bracketed>\S+)\])?"
    r"(?: \.\.\.)?(?: REQUIRED)?\s+(?P<description>.*)",
    re.MULTILINE,
)


class HelpRow(NamedTuple):
    """A flag, a positional argument or a subcommand."""

    names: list[str]
    value: str
    default: str
    description: str

    def is_flag(self) -> bool:
        return self.names[0].startswith("-")


@functools.cache
def output(*arguments: str) -> str:
    return subprocess.check_output([harness.binary(), *arguments], encoding="utf-8")


def help_rows(text: str) -> list[HelpRow]:
    return [
        HelpRow(names.split(","), value, default or bracketed, description)
        for names, value, default, bracketed, description in HELP_ROW.findall(text)
    ]


def replies(*requests: str) -> list[Any]:
    """The RESP3 replies of a temporary node. It runs in cluster mode, which has all commands."""
    with harness.running("kvorum", "--server.mode", "cluster") as node, node.client() as client:
        client.call("HELLO", "3")
        return [decoded(client.call(*request.split())) for request in requests]


def decoded(reply: Any) -> Any:
    if isinstance(reply, dict):
        return {decoded(name): decoded(value) for name, value in reply.items()}
    if isinstance(reply, (list, set)):
        return [decoded(element) for element in reply]
    return reply.decode() if isinstance(reply, bytes) else reply
