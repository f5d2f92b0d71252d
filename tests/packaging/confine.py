"""Runs a command with a unit's resource limits and system call filters, as systemd does.

usage: confine.py <JSON from manager.restrictions> <command>...
It runs inside a sandbox, so it imports nothing from the tests.
"""

import ctypes
import errno
import json
import mmap
import os
import resource
import signal
import socket
import sys

ALLOW, FAIL_WITH = 0x7FFF0000, 0x00050000
EQUAL, MASKED_EQUAL = 4, 7
FAMILIES_MAX = 64
seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p


class Comparison(ctypes.Structure):
    _fields_ = [
        ("argument", ctypes.c_uint),
        ("operation", ctypes.c_int),
        ("first", ctypes.c_uint64),
        ("second", ctypes.c_uint64),
    ]


def load_filter(default, action, rules):
    """A rule is the name of a call, and comparisons of its arguments."""
    context = ctypes.c_void_p(seccomp.seccomp_init(default))
    for name, *comparisons in rules:
        number = seccomp.seccomp_syscall_resolve_name(name.encode())
        if number < 0:  # a call of other architectures
            continue
        array = (Comparison * len(comparisons))(*comparisons)
        if seccomp.seccomp_rule_add_array(context, action, number, len(array), array) != 0:
            sys.exit(f"libseccomp refuses the rule for {name}")
    if seccomp.seccomp_load(context) != 0:
        sys.exit("the kernel refuses the filter")


def allow_families(names):
    others = set(range(FAMILIES_MAX)) - {getattr(socket, name) for name in names}
    rules = [("socket", (0, EQUAL, family, 0)) for family in others]
    load_filter(ALLOW, FAIL_WITH | errno.EAFNOSUPPORT, rules)


def deny_write_execute():
    denied = {"mmap": mmap.PROT_WRITE | mmap.PROT_EXEC, "mprotect": mmap.PROT_EXEC}
    rules = [(name, (2, MASKED_EQUAL, bits, bits)) for name, bits in denied.items()]
    load_filter(ALLOW, FAIL_WITH | errno.EPERM, rules)


def main():
    wanted = json.loads(sys.argv[1])
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them
        signal.signal(number, signal.SIG_DFL)
    for name, limit in wanted["limits"].items():
        kind = getattr(resource, f"RLIMIT_{name}")
        hard = resource.getrlimit(kind)[1]
        limit = limit if hard == resource.RLIM_INFINITY else min(limit, hard)
        resource.setrlimit(kind, (limit, limit))
    allow_families(wanted["families"])
    if wanted["deny_write_execute"]:
        deny_write_execute()
    load_filter(FAIL_WITH | errno.EPERM, ALLOW, [(name,) for name in wanted["calls"]])
    os.execv(sys.argv[2], sys.argv[2:])


if __name__ == "__main__":
    main()
