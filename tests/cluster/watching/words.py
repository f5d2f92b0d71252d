"""Words as events contain them: in double quotes if they have spaces, quotes or unprintable
bytes."""

import re

_WORD = re.compile(rb'"((?:[^"\\]|\\.)*)"(?: |$)|([^ ]*)(?: |$)', re.DOTALL)
_ESCAPE = re.compile(rb"\\(?:x([0-9a-f]{2})|(.))", re.DOTALL)
_CONTROL = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"a": b"\a", b"b": b"\b"}


def _unescaped(match):
    if match[1] is not None:
        return bytes.fromhex(match[1].decode())
    return _CONTROL.get(match[2], match[2])


def split_word(text):
    """The first word of `text`, and everything after the space that follows it."""
    match = _WORD.match(text)
    if match[1] is None:
        return match[2], text[match.end() :]
    return _ESCAPE.sub(_unescaped, match[1]), text[match.end() :]


def split_words(text):
    words = []
    while text:
        word, text = split_word(text)
        words.append(word)
    return words
