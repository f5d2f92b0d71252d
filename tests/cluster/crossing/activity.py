"""What all long activities share: how one is started, held, released and checked."""

# The parts of a node that one activity at a time can use.
APPLIER = "applier"
SNAPSHOTTER = "snapshotter"
STORE = "store's lock"
COPY = "open checkpoint"  # copies share it, but it keeps the files from being replaced
ENGINE = "engine"  # views keep it from being replaced
CLIENTS = "client loop"
SENDER = "sender of snapshots"
FEED = "reader of the log"
BASE = "checkpoint for another machine"
UNSAVED = "changes since the last checkpoint"
CHECKPOINT = {SNAPSHOTTER, STORE}
EVERYTHING = {APPLIER, SNAPSHOTTER, STORE, COPY, ENGINE, CLIENTS, SENDER, FEED, BASE}

RETRY_SECONDS = 0.3


class Activity:
    name = None
    points = []  # the seed chooses where it is held
    needs = set()  # to reach that point
    occupies = set()  # while it is held
    options = {}  # of all nodes
    old_level = False
    leads = False  # whether only a leader does it
    follows = False  # whether only a follower does it
    restarts = False  # whether it begins with a start of the node
    keeps_log = False  # whether the subject keeps its log for it despite a checkpoint

    def __init__(self, scene):
        self.scene, self.subject = scene, scene.subject
        self.point = scene.choices.choice(self.points)
        self.rule = self.job = None

    def machine(self):
        """The machine on which it is held."""
        return self.subject.disk

    def prepare(self):
        """Runs once, on the main thread, when the hold point is set."""

    def attempt(self):
        """Causes the activity, and says whether that has succeeded. Runs on a thread of its own,
        and is repeated until the point was reached and an attempt has succeeded."""
        return True

    def confirm(self):
        """Asserts that what waits at the point is this activity."""

    def verify(self):
        """Checks the activity's own result, after all faults have ended."""

    def start(self):
        self.scene.note(f"{self.name} starts, to be held at {self.point}")
        self.rule = self.machine().hold(self.point)
        self.prepare()
        self.job = self.scene.background(self.repeat)

    def repeat(self):
        succeeded = False
        while not self.scene.closed and not (succeeded and self.rule.reached()):
            succeeded = self.attempt()
            self.scene.allow(lambda: succeeded and self.rule.reached(), RETRY_SECONDS)

    def is_held(self):
        return self.rule.reached()

    def await_held(self):
        self.scene.wait(self.is_held, f"{self.name} is held at {self.point}", pause=0.1)
        self.confirm()
        self.scene.note(f"{self.name} is held")

    def release(self):
        self.rule.release()

    def finish(self):
        self.scene.wait(self.job.done, f"{self.name} succeeds")
        self.job.result()
        self.verify()
