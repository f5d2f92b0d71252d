"""KeyCopy: the value of one key, read once and then kept up to date by the key's events."""

import collections

from tests.cluster.watching.connection import ReplyError
from tests.cluster.watching.values import TYPES, String

GONE = ("del", "expired", "rename_from", "move_from")
UNCHANGED = ("expire", "persist")
# These contain the new value if it is a string. Otherwise they only say that there is another one.
ARRIVED = ("rename_to", "copy_to", "restore", "move_to")
# Other events of a type lack their details only if they come from the history, or are very large.
NEED_NO_DETAIL = ("xtrim", "xgroup-")
TYPE_OF_EVENT = {event: type_ for type_ in TYPES for event in type_.changes}


class KeyCopy:
    def __init__(self, key):
        self.key = key
        self.value = None  # there is no such key
        self.last = None  # the last event that `value` contains; None: the key must be read
        self.reads = collections.Counter()  # by the event that made them necessary

    def follow(self, connection):
        """Keeps the copy up to date until the connection ends, and then raises an error. Yields
        whenever the copy is complete, and never halfway through a transaction. Can be called again
        with a connection to any node."""
        if self.last is None:
            self.read(connection, "start")
        else:
            connection.send(b"SUBSCRIBE", b"__watch__@%s:%s" % (self.last.encode(), self.key))
        while True:
            message = connection.receive()
            if isinstance(message, ReplyError):
                if not str(message).startswith("COMPACTED "):
                    raise message
                self.read(connection, "lost")
            elif message[0] == b"message":
                event, number, *detail = message[2].split(b" ", 2)
                if not self.take(event.decode(), detail[0] if detail else None):
                    self.read_again(connection, event.decode())
                    continue
                self.last = number.decode()
                if event == b"sync":
                    yield

    def take(self, event, detail):
        """Applies an event. False: it does not say what the key's value is now."""
        if event in GONE:
            self.value = None
        elif event in ARRIVED and detail is not None:
            self.value = String(detail)
        elif event in TYPE_OF_EVENT:
            if detail is None and not event.startswith(NEED_NO_DETAIL):
                return False
            type_ = TYPE_OF_EVENT[event]
            if not isinstance(self.value, type_):
                self.value = type_()
            self.value.change(event, detail)
        elif event != "sync" and event not in UNCHANGED:
            return False
        return True

    def read_again(self, connection, why):
        connection.send(b"UNSUBSCRIBE")
        while connection.receive()[0] != b"unsubscribe":
            pass
        self.read(connection, why)

    def read(self, connection, why):
        """Reads the key and subscribes to its later events, as one step. The type is not known
        before, so this tries them all: a command for another type replies with an error."""
        self.reads[why] += 1
        self.last = None
        commands = [
            (b"MULTI",),
            (b"TYPE", self.key),
            *((type_.read[0], self.key, *type_.read[1:]) for type_ in TYPES),
            (b"SUBSCRIBE", b"__watch__@now:" + self.key),
            (b"EXEC",),
        ]
        for command in commands:
            connection.send(*command)
        replies = [connection.receive() for _ in commands]
        name, *values, subscribed = self.checked(replies)
        self.value = None
        for type_, value in zip(TYPES, values):
            if type_.type == name:
                self.value = type_(value)

    @staticmethod
    def checked(replies):
        """What EXEC returned. Raises the first error that is not about a type."""
        result = replies[-1]
        for reply in [*replies, *(result if isinstance(result, list) else [])]:
            if isinstance(reply, ReplyError) and not str(reply).startswith("WRONGTYPE "):
                raise reply
        return result
