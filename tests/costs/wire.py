"""Sends requests and takes their replies without parsing them, which would take longer than the
node needs to make them."""

import dataclasses
import re
import select
import socket

from tests.clients import harness

SECONDS = 120  # without a byte in either direction
KEPT_BYTES = 1 << 20
BATCH_BYTES, BATCH_COMMANDS = 2 << 20, 1000
END = b"+RESET\r\n"
REPLY_ON = harness.encode("CLIENT", "REPLY", "ON")
ERROR = re.compile(rb"(?:^|\r\n)-([A-Z]{3,} [ -~]*)(?=\r\n)")

PREAMBLE = re.compile(rb"(?:\+OK\r\n|\+QUEUED\r\n)*(\*\d+\r\n)?(?:-([^\r]*))?")


@dataclasses.dataclass
class Replies:
    head: bytes  # their beginning
    closed: bool  # by the node, before the last reply

    def errors(self):
        return [text.decode() for text in ERROR.findall(self.head)]

    def refusal(self):
        """The error that is the first reply other than OK and QUEUED."""
        array, error = PREAMBLE.match(self.head).groups()
        return error.decode(errors="replace") if error and not array else None

    def first_in_array(self):
        """The error of the first command of a transaction."""
        array, error = PREAMBLE.match(self.head).groups()
        return error.decode(errors="replace") if error and array else None


def exchange(port, request):
    """Uses a connection of its own. RESET marks the end, because it is answered in every mode."""
    is_silenced = b"\r\nclient\r\n$5\r\nreply\r\n" in request[:200]
    unsent = memoryview(request + is_silenced * REPLY_ON + harness.encode("RESET"))
    head, tail, buffer = bytearray(), b"", bytearray(KEPT_BYTES)
    resets = 1 + request.endswith(harness.encode("reset"))
    with socket.create_connection(("127.0.0.1", port), SECONDS) as link:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        link.setblocking(False)
        while not tail.endswith(END * resets):
            readable, writable, _ = select.select([link], [link] if unsent else [], [], SECONDS)
            if not readable and not writable:
                raise TimeoutError(f"no reply for {SECONDS} s")
            try:
                if writable and not readable:
                    unsent = unsent[link.send(unsent) :]
                    continue
                count = link.recv_into(buffer)
            except ConnectionError:
                count = 0
            if count == 0:
                return Replies(bytes(head), closed=True)
            head += buffer[: min(count, KEPT_BYTES - len(head))]
            tail = (tail + buffer[max(0, count - 32) : count])[-32:]
    return Replies(bytes(head), closed=False)


def encode_all(commands):
    return b"".join(harness.encode(*command) for command in commands)


def batches(commands):
    """Lists of commands with about BATCH_BYTES."""
    batch, size = [], 0
    for command in commands:
        batch.append(command)
        size += sum(len(word) if isinstance(word, bytes) else 16 for word in command)
        if size >= BATCH_BYTES or len(batch) == BATCH_COMMANDS:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
