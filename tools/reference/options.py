"""options.md: one table for each section of `kvorum --print-config`."""

import functools
import re
from typing import NamedTuple

import subcommands
from markup import code, code_list, prose, table
from program import HelpRow, help_rows, output


class Option(NamedTuple):
    default: str
    config_name: str  # empty if CONFIG SET cannot change the option
    description: str


@functools.cache
def options() -> dict[str, Option]:
    found = {}
    sections: list[str] = []
    comments: list[str] = []
    for line in output("--print-config").splitlines():
        if match := re.fullmatch(r"( *)(\w+):", line):
            sections[len(match[1]) // 2 :] = [match[2]]
        elif match := re.fullmatch(r" +# (.*)", line):
            comments.append(match[1])
        elif match := re.fullmatch(r" +#(\w+): (.*)", line):
            description, _, config_name = " ".join(comments).partition(" CONFIG SET ")
            found[".".join([*sections, match[1]])] = Option(match[2], config_name, description)
            comments = []
    return found


def flag_of(name: str) -> str:
    return "--" + name.replace("_", "-")


def describe(option: Option, flag: HelpRow) -> str:
    text = prose(option.description)
    choices = flag.value.split("|")
    has_choices = len(choices) > 1 and choices != ["yes", "no"]
    if has_choices and not all(choice in text for choice in choices):
        text += f" Values: {code_list(choices)}."
    if len(flag.names) > 1:
        text += f" Short flag: {code(flag.names[0])}."
    return text


def regions() -> dict[str, str]:
    flags = {row.names[-1]: row for row in help_rows(output("run", "--help"))}
    sections: dict[str, list[list[str]]] = {}
    for name, option in options().items():
        live = "yes" if option.config_name == name else code(option.config_name) or "no"
        row = [code(name), code(option.default), live, describe(option, flags[flag_of(name)])]
        sections.setdefault(name.split(".")[0], []).append(row)
    header = ["Option", "Default", "CONFIG SET", "Description"]
    secrets = [
        [code(name), code("KVORUM_" + name.upper().replace(".", "_"))]
        for name in options()
        if flags[flag_of(name)].value == "SECRET"
    ]
    return {
        **{section: table(header, rows) for section, rows in sections.items()},
        "secrets": table(["Option", "Variable"], secrets),
        "connection flags": subcommands.connection_region(),
    }
