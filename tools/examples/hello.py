#!/usr/bin/env python3
"""A small binding with ctypes that runs any command."""

import contextlib
import sys
from ctypes import CDLL, POINTER, Structure, byref, string_at
from ctypes import c_char_p, c_int, c_int64, c_size_t, c_void_p, cast

NULL, INTEGER, TEXT, ARRAY = range(4)


class Option(Structure):
    _fields_ = [("name", c_char_p), ("value", c_char_p)]


class Bytes(Structure):
    _fields_ = [("data", c_void_p), ("size", c_size_t)]


class Command(Structure):
    _fields_ = [("words", POINTER(Bytes)), ("count", c_size_t)]


lib = CDLL("libkvorum.so.1")
for function, returns, *takes in [
    (lib.kvorum_open, c_void_p, POINTER(Option), c_size_t, POINTER(c_void_p)),
    (lib.kvorum_node_free, None, c_void_p),
    (lib.kvorum_execute, c_void_p, c_void_p, Command, c_void_p),
    (lib.kvorum_wait, c_int, c_void_p, c_int64),
    (lib.kvorum_result_reply, c_void_p, c_void_p),
    (lib.kvorum_result_free, None, c_void_p),
    (lib.kvorum_reply_type, c_int, c_void_p),
    (lib.kvorum_reply_integer, c_int64, c_void_p),
    (lib.kvorum_reply_text, Bytes, c_void_p),
    (lib.kvorum_reply_size, c_size_t, c_void_p),
    (lib.kvorum_reply_element, c_void_p, c_void_p, c_size_t),
]:
    function.restype, function.argtypes = returns, takes


class Error(Exception):
    """Its arguments are the code from kvorum_c.h and the message."""


def decode(reply):
    kind = lib.kvorum_reply_type(reply)
    if kind == NULL:
        return None
    if kind == INTEGER:
        return lib.kvorum_reply_integer(reply)
    if kind == ARRAY:
        size = lib.kvorum_reply_size(reply)
        return [decode(lib.kvorum_reply_element(reply, index)) for index in range(size)]
    text = lib.kvorum_reply_text(reply)
    return string_at(text.data, text.size)


def wait(result):
    code, value = lib.kvorum_wait(result, -1), decode(lib.kvorum_result_reply(result))
    lib.kvorum_result_free(result)
    if code != 0:
        raise Error(code, value)
    return value


class Node:
    def __init__(self, options):
        pairs = [Option(name.encode(), value.encode()) for name, value in options.items()]
        self.handle = c_void_p()
        wait(lib.kvorum_open((Option * len(pairs))(*pairs), len(pairs), byref(self.handle)))

    def execute(self, *words):
        array = (Bytes * len(words))(*(Bytes(cast(word, c_void_p), len(word)) for word in words))
        return wait(lib.kvorum_execute(self.handle, Command(array, len(words)), None))

    def close(self):
        lib.kvorum_node_free(self.handle)
        self.handle = None


if __name__ == "__main__":
    folder = sys.argv[1] if len(sys.argv) > 1 else "hello-data"
    with contextlib.closing(Node({"node.data_dir": folder})) as node:
        node.execute(b"HSET", b"greetings", b"hello", b"from Python")
        print(b" ".join(node.execute(b"HGETALL", b"greetings")).decode())
