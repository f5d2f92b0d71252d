"""The activity that a client holds: the transfer of a watch's state."""

import threading
import time

from tests.clients import harness
from tests.cluster.crossing.activity import APPLIER, Activity
from tests.cluster.crossing.checks import check_copy
from tests.cluster.crossing.scene import WAIT_SECONDS


class Reader:
    """Stands in for a machine and its rule."""

    def __init__(self):
        self.stopped, self.released = threading.Event(), threading.Event()
        self.reached, self.release = self.stopped.is_set, self.released.set

    def hold(self, _point):
        return self


class StateWatch(Activity):
    """Its reader stops after the first key, and must have one state at the first `sync`. A Unix
    socket takes only a small part of the keys meanwhile."""

    name = "state-watch"
    points = ["the first key"]
    needs = {APPLIER}

    def machine(self):
        return Reader()

    def attempt(self):
        since, path = time.monotonic(), self.subject.unix_socket
        try:
            with harness.Client(None, timeout=WAIT_SECONDS, path=path) as client:
                found = self.read_state(client)
        except (ConnectionError, FileNotFoundError):
            return False
        if found is not None:
            check_copy(self.scene, "the watch's state", found, since)
        return found is not None

    def read_state(self, client):
        client.send("PSUBSCRIBE", "__watch__@state:*")
        if isinstance(client.message(), harness.ReplyError):
            return None
        found = {}
        while True:
            _, _, channel, text = client.message()
            event, _, *value = text.split(b" ", 2)
            key = channel.removeprefix(b"__watch__:").decode()
            if event == b"sync":
                return found
            if event == b"reset":
                found.clear()
            elif event == b"del":
                found.pop(key, None)
            elif event in (b"set", b"append"):  # both carry the whole value
                found[key] = value[0]
                self.rule.stopped.set()
                while not (self.rule.released.wait(0.1) or self.scene.closed):
                    pass
