"""subcommands.md: the usage and the flags of each subcommand, from --help."""

from markup import blocks, code, code_list, fenced, link_to, paragraph, prose, table
from program import HelpRow, help_rows, output


def subcommands() -> dict[str, HelpRow]:
    listed = output("--help").partition("\nSubcommands:")[2].partition("\n\n")[0]
    return {row.names[0]: row for row in help_rows(listed)}


def arguments_of(name: str) -> list[HelpRow]:
    return [row for row in help_rows(output(name, "--help")) if "--help" not in row.names]


def connection_flags() -> list[HelpRow]:
    return arguments_of("check-dns")  # it has no other flags


def connects(name: str) -> bool:
    return connection_flags()[0] in arguments_of(name)


def argument_table(rows: list[HelpRow]) -> str:
    def cells(row: HelpRow) -> list[str]:
        term = ", ".join(row.names)
        if row.is_flag() and row.value:
            term += f" <{row.value.strip('<>').lower()}>"
        return [code(term), code(row.default), prose(row.description) + "."]

    return table(["Argument", "Default", "Description"], map(cells, rows))


def connection_region() -> str:
    names = code_list(filter(connects, subcommands()))
    return blocks(
        paragraph(f"These subcommands connect to a cluster: {names}. They share these flags:"),
        argument_table(connection_flags()),
    )


def description_of(name: str) -> str:
    text = output(name, "--help")
    description, usage = text.splitlines()[:2]
    if "Everything after --" in text:
        usage += " [-- command ...]"
    own = [row for row in arguments_of(name) if row not in connection_flags()]
    shared = "It also takes the [connection flags](options.md#connection-flags)." * connects(name)
    if name == "run":
        own = help_rows(text.split("\n\n")[1])
    if name == "run" or "kvorum help run" in text:
        shared = "It also takes the [options of a node](options.md)."
    return blocks(
        fenced("plaintext", usage.removeprefix("Usage: ")),
        paragraph(description.removesuffix(".") + "."),
        argument_table(own),
        shared,
    )


def regions() -> dict[str, str]:
    found, index = {}, []
    for name, summary in subcommands().items():
        found[name] = blocks(f"## kvorum {name}", description_of(name))
        index.append([link_to(f"kvorum {name}"), prose(summary.description) + "."])
    return found | {"index": table(["Subcommand", "Purpose"], index)}
