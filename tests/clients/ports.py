"""Ports for the servers that tests start.

A port is unbound until its server starts, and again while that restarts. So that tests which run at
the same time never choose the same one, each process takes its ports from blocks that it has
reserved. All are below the range that the kernel uses for outgoing connections.
"""

import random
import socket

BLOCK_PORTS = 100
PEER_PORT_ABOVE = 1000  # a node's default peer port is its client port plus this
# Every second thousand, so that a block includes the default peer ports of its ports.
BLOCKS = [
    thousand + offset
    for thousand in range(12000, 32000, 2 * PEER_PORT_ABOVE)
    for offset in range(0, PEER_PORT_ABOVE, BLOCK_PORTS)
]

_reservations = []
_unused = []  # of the latest block


def _reserve_block():
    """The ports of a block that no other process has. The reservation is the name of an abstract
    socket: it ends with the process, and leaves no file."""
    reservation = socket.socket(socket.AF_UNIX)
    for first in random.SystemRandom().sample(BLOCKS, len(BLOCKS)):
        try:
            reservation.bind(f"\0kvorum-test-ports-{first}")
        except OSError:
            continue
        _reservations.append(reservation)
        return range(first, first + BLOCK_PORTS)
    raise RuntimeError("all ports for tests are reserved: run fewer tests at a time")


def _is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def free_port(count=1):
    """The first of `count` ports in a row on which nobody listens, nor on their default peer ports.
    No port is returned twice."""
    while True:
        if len(_unused) < count:
            _unused[:] = _reserve_block()
        ports = [_unused.pop(0) for _ in range(count)]
        if all(_is_free(port) and _is_free(port + PEER_PORT_ABOVE) for port in ports):
            return ports[0]
