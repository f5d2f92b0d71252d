"""Steps, and how build/release/benchmarks/command_load runs them.

A step is a text such as `SADD s m:<r:12> => :1; SREM s m:<r:12> => :1`. Semicolons separate
commands, and blanks separate words. `=> line` is the first line that the reply must have, and
`=> ?` accepts any reply but an error. Without it, a null and an empty array are failures too.

`<source%modulus+offset:width>` is a number, and all parts but the source are optional:
  r  random and the same throughout a step; the modulus is the size of the data by default
  u  the same, but drawn again at each use
  i  counts the steps
  c  the number of the connection
"""

import argparse
import dataclasses
import functools
import json
import os
import pathlib
import random
import re
import string
import subprocess
import sys
from typing import Any

import common

Sample = dict[str, Any]

NUMBER = re.compile(r"<([ruic])(?:%(\d+))?(?:\+(\d+))?(?::(\d+))?>")
UNLIMITED = 1 << 60
FILL_ELEMENTS = 1000  # in one command or pipeline
FILL_SECONDS_MAX = 1800
VALUE = "x" * 64
VARYING_DIGITS = 12

# Words that a step cannot spell, because they have blanks or are binary.
named_words: dict[str, bytes] = {}


class Failed(Exception):
    """A server refused a command or gave a wrong answer."""


class Stuck(Failed):
    """A server did not answer in time, and may still be working."""


def add_option(parser: argparse.ArgumentParser, target: str = "command_load") -> None:
    parser.add_argument(
        "--load",
        type=pathlib.Path,
        default=common.ROOT / "build/release/benchmarks" / target,
        metavar="PATH",
        help=f"the load generator (default: build/release/benchmarks/{target})",
    )


def word(name: str, content: bytes) -> str:
    """Returns a word that stands for `content` in steps."""
    named_words[f"${name}"] = content
    return f"${name}"


def random_value(size: int) -> str:
    """A word for `size` bytes that neither LZ4 nor LZF can shorten: a number that is drawn at each
    use, and then fixed random text. The servers compress each value separately."""
    alphabet = string.ascii_letters + string.digits
    text = "".join(random.Random(size).choices(alphabet, k=size - VARYING_DIGITS))
    return f"<u%{10**VARYING_DIGITS}:{VARYING_DIGITS}>{text}"


def commands(step: str) -> list[tuple[list[str], str]]:
    """The words and the expected reply of each command."""
    parts = (command.partition("=>") for command in step.split(";") if command.strip())
    return [(words.split(), expected.strip()) for words, _, expected in parts]


def blob(content: bytes) -> bytes:
    return b"%d:%b" % (len(content), content)


def varying_word(text: str, size: int) -> bytes:
    parts, end = [], 0
    for match in NUMBER.finditer(text):
        source, modulus, offset, width = match.groups()
        modulus = modulus or (size if source in "ru" else 0)
        number = f" {source} {modulus} {offset or 0} {width or 0}"
        parts.append(blob(text[end : match.start()].encode()) + number.encode())
        end = match.end()
    if end < len(text):
        parts.append(blob(text[end:].encode()) + b" - 0 0 0")
    return b"1 %d %b" % (len(parts), b" ".join(parts))


def encoded_command(words: list[str], expected: str, size: int) -> bytes:
    segments: list[bytes] = []
    fixed = [b"*%d\r\n" % len(words)]

    def flush() -> None:
        if fixed:
            segments.append(b"0 1 %b - 0 0 0" % blob(b"".join(fixed)))
            fixed.clear()

    for text in words:
        if "<" in text and NUMBER.search(text):
            flush()
            segments.append(varying_word(text, size))
        else:
            content = named_words.get(text) or text.encode()
            fixed.append(b"$%d\r\n%b\r\n" % (len(content), content))
    flush()
    return b"%b %d %b" % (blob(expected.encode()), len(segments), b" ".join(segments))


@functools.lru_cache(maxsize=8)
def encoded(step: str, size: int) -> bytes:
    """In the format of benchmarks/load/command_step.h."""
    found = [encoded_command(words, expected, size) for words, expected in commands(step)]
    return b"%d %b" % (len(found), b" ".join(found))


@dataclasses.dataclass(frozen=True)
class Shape:
    """How steps are sent. A run ends after `seconds` or `steps`, whichever comes first."""

    connections: int = 1
    pipeline: int = 1
    seconds: float = UNLIMITED
    steps: int = UNLIMITED
    first: int = 0  # of <i>
    stride: int = 1
    seed: int = 0


@dataclasses.dataclass(frozen=True)
class Fill:
    """Sends `command` `count` times, or with `each`, variadic commands with `count` elements in
    total. <i> is the number of the command or element."""

    command: str
    each: str = ""
    count: int = 1


def shifted(each: str, by: int) -> str:
    def shift(match: re.Match[str]) -> str:
        source, modulus, offset, width = match.groups()
        if source != "i":
            return match[0]
        if modulus:
            raise ValueError(f"elements of a fill cannot have a modulus of <i>: {each}")
        return f"<i+{int(offset or 0) + by}:{width or 0}>"

    return NUMBER.sub(shift, each)


@functools.cache
def variadic(command: str, each: str, count: int) -> str:
    return " ".join([command, *(shifted(each, by) for by in range(count))])


class Generator:
    def __init__(self, program: pathlib.Path, target: str = "command_load") -> None:
        if not os.access(program, os.X_OK):
            sys.exit(f"there is no {program}: build the target {target}, or pass --load")
        self.program = program.resolve()

    def run(self, port: int, step: str, size: int, shape: Shape, timeout: float) -> Sample:
        """`timeout` is in seconds, for the whole run."""
        head = " ".join(map(str, [f"127.0.0.1:{port}", *dataclasses.astuple(shape), ""]))
        return self.run_job(head.encode() + encoded(step, size), timeout)

    def run_job(self, job: bytes, timeout: float) -> Sample:
        """`job` is the program's standard input."""
        try:
            done = subprocess.run([self.program], input=job, capture_output=True, timeout=timeout)
        except subprocess.TimeoutExpired:
            raise Stuck(f"no answer within {timeout:.0f} s") from None
        if done.returncode != 0:
            text = done.stderr.decode(errors="replace").strip()
            raise Failed(text[max(text.find("command "), 0) :][:200])
        sample: Sample = json.loads(done.stdout)
        return sample

    def fill(self, port: int, fill: Fill, size: int) -> None:
        """Uses one connection, so that all servers get the same elements in the same order."""
        if not fill.each:
            shape = Shape(pipeline=FILL_ELEMENTS, steps=fill.count)
            self.run(port, fill.command, size, shape, FILL_SECONDS_MAX)
            return
        whole, rest = divmod(fill.count, FILL_ELEMENTS)
        for first, steps, count in ((0, whole, FILL_ELEMENTS), (fill.count - rest, 1, rest)):
            if steps and count:
                shape = Shape(pipeline=4, steps=steps, first=first, stride=count, seed=first)
                step = variadic(fill.command, fill.each, count)
                self.run(port, step, size, shape, FILL_SECONDS_MAX)
