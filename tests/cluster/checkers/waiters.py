"""Clients that wait in blocking commands, often without a timeout, while nodes fail. At the end,
something must reach each of them, on whichever node it waits. Otherwise that node has forgotten
it."""

import socket
import threading
import time

from tests.cluster.checkers.worker import TIMEOUT_SECONDS, Lost, ReplyError, Worker, Workers, Wrong

WAITS_SECONDS = (0, 0, 0.05, 1)  # 0: for any length of time
EARLY_SECONDS = 0.01  # the server counts milliseconds
DISMISSED_SECONDS = 60
LOOK_EVERY_SECONDS = 0.05


class Waiter(Worker):
    """Subclasses implement `take`, which waits once. They set `dismissed` when they receive the
    last thing that the load has for them."""

    def __init__(self, load, number):
        super().__init__(load, number)
        self.dismissed = False
        self.unknown = 0  # waits with an unknown outcome, which may have taken something

    def step(self):
        if self.dismissed:
            self.load.ending.wait()
        else:
            self.take(self.chance.choice(WAITS_SECONDS))

    def wait(self, seconds, *command):
        """Sends a command that waits for this long. Returns None if it gets nothing."""
        began = time.monotonic()
        try:
            patience = seconds + TIMEOUT_SECONDS if seconds else None
            reply = self.connection(command, seconds=patience)[0]
        except Lost:
            self.unknown += 1
            raise
        if isinstance(reply, ReplyError):
            self.unknown += not self.refused(reply)
            return None
        if reply is None:
            self.judge_wait(seconds, time.monotonic() - began)
        return reply

    def judge_wait(self, seconds, waited):
        """Checks a wait that ended with nothing."""
        if seconds == 0 or waited < seconds - EARLY_SECONDS:
            wanted = f"wait {seconds} s" if seconds else "wait until there is something"
            raise Wrong(f"{self} was to {wanted}, and got nothing after {waited:.3f} s")

    def __str__(self):
        node = self.connection.node.name if self.connection is not None else None
        return f"{type(self).__name__.lower()} {self.number} on node {node}"

    def hang_up(self):
        connection = self.connection
        if connection is not None and connection.client is not None:
            try:
                connection.client.socket.shutdown(socket.SHUT_RDWR)
            except OSError:  # it is closed already
                pass


class Waiters(Workers):
    """A load with waiters. The `with` block must end with a whole cluster."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.closing = threading.Event()  # those who provide things stop

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.dismiss()
        except BaseException:
            self.end()
            raise
        super().__exit__(kind)

    def end(self):
        self.ending.set()
        for waiter in self.waiting():  # only after a failure
            while waiter.is_alive():
                waiter.hang_up()
                waiter.join(LOOK_EVERY_SECONDS)
        super().end()

    def waiting(self):
        return [each for each in self.workers if isinstance(each, Waiter) and not each.dismissed]

    def serve(self, waiting):
        """Provides one last thing for each of these waiters, unless something is there already."""
        raise NotImplementedError

    def dismiss(self, seconds=DISMISSED_SECONDS):
        self.closing.set()
        until = time.monotonic() + seconds
        while waiting := self.waiting():
            self.check()
            if time.monotonic() > until:
                names = ", ".join(f"{each} (last errors: {each.refusals[-2:]})" for each in waiting)
                raise Wrong(f"forgotten, although there is something for them: {names}")
            try:
                self.serve(waiting)
            except (OSError, ReplyError):  # a change of leader; the next attempt follows
                pass
            time.sleep(LOOK_EVERY_SECONDS)
