"""A connection to one node, in RESP2."""

import socket

# Marks come every few seconds (watch.progress_interval_ms): silence means that the node is gone.
SILENCE_SECONDS = 20


class Gone(Exception):
    """The connection can't be used any more."""


class ReplyError(Exception):
    """An error reply."""


class Connection:
    def __init__(self, node):
        """`node` is HOST:PORT."""
        host, _, port = node.rpartition(":")
        self.socket = socket.create_connection((host.strip("[]"), int(port)), timeout=2)
        self.socket.settimeout(SILENCE_SECONDS)
        self.stream = self.socket.makefile("rb")

    def close(self):
        self.stream.close()
        self.socket.close()

    def send(self, *words):
        message = b"*%d\r\n" % len(words)
        for word in words:
            message += b"$%d\r\n%s\r\n" % (len(word), word)
        self.socket.sendall(message)

    def receive(self):
        """The next reply or message. Errors are returned, not raised."""
        line = self.stream.readline()
        if not line.endswith(b"\r\n"):
            raise Gone("the node closed the connection")
        kind, text = line[:1], line[1:-2]
        if kind == b"-":
            return ReplyError(text.decode(errors="replace"))
        if kind not in b"*$":
            return text
        if text == b"-1":
            return None
        if kind == b"*":
            return [self.receive() for _ in range(int(text))]
        bulk = self.stream.read(int(text) + 2)
        if len(bulk) != int(text) + 2:
            raise Gone("the node closed the connection")
        return bulk[:-2]

    def call(self, *words):
        """The reply to one command. Raises errors."""
        self.send(*words)
        reply = self.receive()
        if isinstance(reply, ReplyError):
            raise reply
        return reply
