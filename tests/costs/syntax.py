"""The rows of a server's command table, and the calls that their syntax allows.

A *choice* is an optional argument or one of several alternatives. It is identified by its path in
the tree of arguments. A set of choices selects one way to call the command."""

import dataclasses
import itertools

DESTINATIONS = ("destination", "destkey", "dst", "newkey")


@dataclasses.dataclass
class Argument:
    path: tuple
    name: str
    type: str
    token: str
    optional: bool
    multiple: bool
    parts: list
    is_destination: bool  # a key that the command fills from other keys
    continues: bool = False  # the tail of `weight [weight ...]`

    def walk(self):
        yield self
        for part in self.parts:
            yield from part.walk()

    def label(self):
        return self.token or (self.parts[0].label() if self.parts else self.name)


def parse_arguments(docs, key_specs, path=()):
    arguments = []
    for at, doc in enumerate(docs):
        name, kind, flags = doc[b"name"].decode(), doc[b"type"].decode(), doc.get(b"flags", [])
        token = doc.get(b"token", b"").decode()
        spec = doc.get(b"key_spec_index", len(key_specs))
        is_overwritten = spec < len(key_specs) and "OW" in key_specs[spec][b"flags"]
        is_destination = kind == "key" and (name in DESTINATIONS or bool(token) and is_overwritten)
        parts = parse_arguments(doc.get(b"arguments", []), key_specs, (*path, at))
        optional, multiple = "optional" in flags, "multiple" in flags
        argument = Argument(
            (*path, at), name, kind, token, optional, multiple, parts, is_destination
        )
        if arguments and optional and multiple and not token:
            argument.continues = arguments[-1].name == name
        arguments.append(argument)
    return arguments


class Row:
    """`info` and `doc` are the row's RESP3 replies from COMMAND and COMMAND DOCS."""

    def __init__(self, info, doc):
        self.name = info[0].decode()
        self.group = doc[b"group"].decode()
        self.writes = "write" in info[2]
        self.is_admin = "admin" in info[2]
        self.in_scripts = "noscript" not in info[2]
        self.arguments = parse_arguments(doc.get(b"arguments", []), info[8])
        self.all = {each.path: each for top in self.arguments for each in top.walk()}
        self.has_keys = any(each.type == "key" for each in self.all.values())
        self.choices = [path for path in self.all if self.is_choice(path)]

    def is_alternative(self, path):
        return len(path) > 1 and self.all[path[:-1]].type == "oneof"

    def is_choice(self, path):
        argument = self.all[path]
        if argument.type == "oneof" or argument.continues:
            return False
        return argument.optional or self.is_alternative(path)

    def conflict(self, choices):
        """Whether two of the choices are alternatives to each other."""
        taken = {path[:length] for path in choices for length in range(2, len(path) + 1)}
        parents = [path[:-1] for path in taken if self.is_alternative(path)]
        parents = [path for path in parents if not self.all[path].multiple]
        return len(parents) != len(set(parents))

    def present(self, choices, arguments=None):
        """The arguments of the call, without their parts."""
        arguments = self.arguments if arguments is None else arguments
        chosen = [each for each in arguments if any(is_within(path, each) for path in choices)]
        if arguments and self.is_alternative(arguments[0].path):
            return chosen or arguments[:1]
        return [each for each in arguments if each in chosen or each.continues or not each.optional]

    def used(self, choices, arguments=None):
        """The arguments of the call, with their parts."""
        for argument in self.present(choices, arguments):
            yield argument
            yield from self.used(choices, argument.parts)

    def label(self, choices):
        return "+".join(self.all[path].label() for path in sorted(choices)) or "plain"

    def words(self, choices, width, value):
        """The call. Whatever can be repeated occurs `width` times. `value(argument, at)` gives the
        word for the repetition `at` of an argument."""
        paths = {argument.path for argument in self.used(choices)}
        words = self.name.split("|")

        def add(argument, outer):
            if argument.path not in paths:
                return
            count = max(width, 4) if argument.label() == "longitude" and is_polygon else width
            for at in range(argument.continues, count) if argument.multiple else [outer]:
                if argument.token:
                    words.append(argument.token)
                for part in argument.parts:
                    add(part, at)
                if not argument.parts and argument.type != "pure-token":
                    words.append(value(argument, at))

        is_polygon = any(self.all[path].name == "vertices" for path in paths)
        for argument in self.arguments:
            add(argument, 0)
        return words


def is_within(path, argument):
    return path[: len(argument.path)] == argument.path


def read_table(client):
    """All rows by their names. A command that only holds subcommands is no row."""
    client.call("HELLO", 3)
    docs, rows = client.call("COMMAND", "DOCS"), []
    for info in client.call("COMMAND"):
        doc = docs[info[0]]
        if not info[9] or info[1] == -1:
            rows.append(Row(info, doc))
        rows += [Row(each, doc[b"subcommands"][each[0]]) for each in info[9]]
    return {row.name: row for row in sorted(rows, key=lambda row: row.name)}


def completions(row, choices):
    """The choices, and then the choices with one more, for options that need another."""
    yield choices
    for other in itertools.filterfalse(choices.__contains__, row.choices):
        if not row.conflict(choices | {other}):
            yield choices | {other}
