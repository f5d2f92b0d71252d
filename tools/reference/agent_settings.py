"""agent-files.md: the table of Consul's settings and flags, from `kvorum agent --list-settings`."""

from typing import NamedTuple

from markup import code_list, prose, table
from program import output


class Row(NamedTuple):
    treatment: str
    names: str
    flags: str
    text: str

    def cells(self) -> list[str]:
        flags = (f"-{flag.removesuffix('=')}" for flag in self.flags.split())
        sentence = prose(self.text[0].upper() + self.text[1:] if self.is_reason() else self.text)
        return [code_list(self.names.split()), code_list(flags), sentence + "."]

    def is_reason(self) -> bool:
        """Such a text continues a warning."""
        return self.treatment in ("ignored", "fulfilled") and not self.text.startswith("kvorum")

    def is_field(self) -> bool:
        return self.names.startswith(("service.", "check."))


def rows(*treatments: str) -> list[Row]:
    lines = output("agent", "--list-settings").splitlines()
    return [row for line in lines if (row := Row(*line.split("\t"))).treatment in treatments]


def with_flags(last_heading: str, chosen: list[Row]) -> str:
    return table(["Setting", "Flag", last_heading], map(Row.cells, chosen))


def without_flags(last_heading: str, chosen: list[Row]) -> str:
    return table(["Field", last_heading], (row.cells()[::2] for row in chosen))


def regions() -> dict[str, str]:
    honoured = rows("honoured")
    return {
        "honoured": with_flags("Meaning", [row for row in honoured if not row.is_field()]),
        "fields": without_flags("Meaning", [row for row in honoured if row.is_field()]),
        "critical": without_flags("Instead", rows("critical")),
        "refused": with_flags("When, and what to do", rows("refused")),
        "ignored": with_flags("Reason", rows("fulfilled", "ignored")),
    }
