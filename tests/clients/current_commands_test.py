#!/usr/bin/env python3
"""Commands that are newer than Redis 7.0 give the replies recorded in current_commands/*.txt.

    peer: redis                  the first line: whose replies these are, redis or valkey
    # a comment
    SET k "a b\\xff" => +OK       a command, quoted as in a shell, and its reply
    PTTL k =~ 9\\d{3}             a regular expression, for a reply that varies
    NOTIFICATIONS => ["set k"]   the keyspace notifications since the last such line

Each file gets a new server. KVORUM_REDIS8 and KVORUM_VALKEY are the paths of the peers. To add a
case, write only its command and run this with --record.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import shlex
import sys

from tests.clients import harness

CASES = pathlib.Path(__file__).with_name("current_commands")
PEERS = {"redis": "KVORUM_REDIS8", "valkey": "KVORUM_VALKEY"}
CASE = re.compile(r"(.*?)(?: (=>|=~) (.*))?")


class Peer(harness.Server):
    """A server of Redis 8 or Valkey."""

    def __init__(self, name):
        self.program = os.environ.get(PEERS[name])
        if not self.program:
            harness.skip(f"{PEERS[name]} is not set")
        super().__init__("redis")

    def command(self):
        return [self.program, *super().command()[1:]]


@contextlib.contextmanager
def running_peer(name):
    with contextlib.closing(Peer(name)) as peer:
        yield peer.start()


def shown(reply):
    if isinstance(reply, harness.ReplyError):
        return f"-{reply}".rstrip()
    if isinstance(reply, str):
        return f"+{reply}"
    if isinstance(reply, bytes):
        return json.dumps(reply.decode("latin-1"))
    if isinstance(reply, (list, tuple)):
        return "[" + ", ".join(map(shown, reply)) + "]"
    if isinstance(reply, dict):
        return "{" + ", ".join(f"{shown(key)}: {shown(reply[key])}" for key in reply) + "}"
    return json.dumps(reply)


def arguments_of(command):
    words = shlex.split(command)
    return [word.encode().decode("unicode_escape").encode("latin-1") for word in words]


def notifications(subscriber):
    subscriber.send("PING")
    heard = []
    while (message := subscriber.read())[0] != b"pong":
        heard.append(message[2].partition(b":")[2] + b" " + message[3])
    return heard


def with_actual_replies(server, lines):
    """Runs the lines and yields each with the server's reply. A pattern that matches is kept."""
    with server.client() as client, server.client() as subscriber:
        client.call("CONFIG", "SET", "notify-keyspace-events", "EA")
        subscriber.call("PSUBSCRIBE", "__keyevent@*")
        subscriber.call("PSUBSCRIBE", "__subkey*")
        for line in lines:
            if not line or line.startswith("#"):
                yield line
                continue
            command, relation, expected = CASE.fullmatch(line).groups()
            if command == "NOTIFICATIONS":
                reply = shown(notifications(subscriber))
            else:
                client.send(*arguments_of(command))
                reply = shown(client.reply())
            matches = relation == "=~" and re.fullmatch(expected, reply)
            yield line if matches else f"{command} => {reply}"


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--peers", action="store_true", help="test the peers instead of kvorum")
    parser.add_argument("--record", action="store_true", help="store the replies of the peers")
    parser.add_argument("files", nargs="*", type=pathlib.Path, help="default: all")
    options = parser.parse_args()
    checks = harness.Checks()
    for path in options.files or sorted(CASES.glob("*.txt")):
        header, *lines = path.read_text().splitlines()
        peer = header.removeprefix("peer: ")
        uses_peer = options.peers or options.record
        with running_peer(peer) if uses_peer else harness.running("kvorum") as server:
            actual = list(with_actual_replies(server, lines))
        if options.record:
            path.write_text("\n".join([header, *actual, ""]))
            continue
        differences = [
            f"\n{number:4} want {want}\n     got  {got}"
            for number, (want, got) in enumerate(zip(lines, actual), start=2)
            if want != got
        ]
        checks.that(path.name, not differences, "".join(differences))
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
