"""What happens while an activity is held. Each event releases the activity, and ends its own
fault."""

import dataclasses
import socket
import typing

from tests.cluster.crossing.activities import ACTIVITIES
from tests.cluster.crossing.activity import APPLIER, CHECKPOINT, CLIENTS, STORE, UNSAVED, Activity
from tests.cluster.crossing.ledger import Write
from tests.cluster.crossing.machine import Point
from tests.cluster.crossing.prepared import data_of, new_values

# For a released activity to run into the fault, or a second one into the first.
MEETING_SECONDS = 1


@dataclasses.dataclass
class Event:
    name: str
    happen: typing.Callable  # takes the scene and the activity that is held
    options: dict = dataclasses.field(default_factory=dict)
    activity: type = Activity  # the base class stands for none
    journal: bool = False


def checkpoint_between(scene, activity):
    """Every voter takes a checkpoint that lets it drop a segment of its log. If the activity blocks
    the subject's checkpoint, that one waits behind it."""
    segment = min(data_of(scene.subject).glob("wal/*.wal"))
    scene.write("between", 75)
    for node in scene.others:
        scene.insist(node, "SAVE")
    if scene.occupied & CHECKPOINT:
        scene.background(scene.ask, scene.subject, "SAVE")
        # Without write-backs, these writes may be all that the applier has room for.
        scene.occupied |= CHECKPOINT | ({APPLIER} if STORE in scene.occupied else set())
    elif APPLIER in scene.occupied:
        scene.insist(scene.subject, "SAVE")
        scene.occupied.add(UNSAVED)  # until the release, a checkpoint has nothing to write
    else:
        scene.catch_up(scene.subject)
        scene.insist(scene.subject, "SAVE")
        scene.wait(lambda: activity.keeps_log or not segment.exists(), "the log is shortened")


def kill(scene, activity):
    scene.kill(scene.subject)
    activity.release()
    scene.start(scene.subject)


def power_cut(scene, activity):
    """Of all nodes, so that none can make up for what another has not synced."""
    scene.kill(*scene.cluster.nodes)
    for node in scene.cluster.nodes:
        node.disk.drop_unsynced()
    activity.release()
    for node in scene.cluster.nodes:
        assert data_of(node).exists(), f"node {node.name} has lost its whole data folder"
    scene.start(*scene.cluster.nodes)


def sigterm(scene, activity):
    def refuses_clients():
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", node.port)) != 0

    node = scene.subject
    scene.expect_end(node)
    node.process.terminate()
    scene.wait(refuses_clients, "the subject begins to stop")
    scene.allow(lambda: not node.running(), MEETING_SECONDS)
    activity.release()
    scene.wait(lambda: not node.running(), "the subject stops")
    assert node.process.returncode == 0, f"SIGTERM has ended it with {node.process.returncode}"
    scene.start(node)


def serve_despite(scene, fault):
    """The subject's clients get answers, and the others acknowledge writes."""
    scene.probe()
    scene.await_answers(scene.probes, f"on a {fault} disk")
    scene.write(fault)


def full_disk(scene, activity):
    def is_noticed():
        log = scene.subject.whole_log()
        return log.rfind("is full: reads go on") > log.rfind("has room again")

    full = scene.subject.disk.fill()
    activity.release()
    scene.wait(is_noticed, "the subject notices its full disk")
    scene.allow(lambda: False, MEETING_SECONDS)
    serve_despite(scene, "full")
    full.release()


def hung_disk(scene, activity):
    if STORE in scene.occupied and APPLIER not in scene.occupied:
        # So far only the store hangs. The write that finds the applier without room is committed.
        all(scene.try_write(scene.subject, new_values("backlog", 25)) for _ in range(16))
    hung = scene.subject.disk.hold(Point("sync"))
    activity.release()
    scene.wait(lambda: hung.reached() or scene.write("hanging", 1), "a sync hangs", pause=0.3)
    serve_despite(scene, "hung")
    hung.release()


def leader_change(scene, activity):
    old = scene.wait(scene.leader, "there is a leader")
    if old is scene.subject and (CLIENTS in scene.occupied or scene.choices.random() < 0.5):
        scene.cluster.isolate(old, "hold")
        scene.wait(lambda: scene.leader() in scene.others, "another node leads", pause=0.15)
        scene.cluster.heal()
    else:
        scene.lead(next(node for node in scene.others if node is not old))
    scene.write("led")
    activity.release()


def flushall(scene, activity):
    scene.ledger.flush = Write({})
    scene.insist(scene.others[0], "FLUSHALL")
    scene.ledger.flush.acknowledge()
    scene.write("flushed")
    if APPLIER not in scene.occupied:
        scene.catch_up(scene.subject)
    activity.release()


def revoke_user(scene, activity):
    """The subject may not get the change while its activity is held."""
    login, write = ("AUTH", "former", "word"), ("SET", "by-former", 1)
    scene.insist(scene.others[0], "ACL", "SETUSER", "former", "on", ">word", "~*", "+@all")
    if APPLIER not in scene.occupied:
        scene.catch_up(scene.subject)
    scene.insist(scene.others[0], "ACL", "DELUSER", "former")

    def trespass(client):
        try:
            return client.pipeline([login]) == ["OK"] and client.pipeline([write])
        except ConnectionError:  # the node has learnt that the user is gone
            return None

    attempt = scene.background(scene.talk, scene.subject, "a former user", trespass)
    scene.allow(attempt.done, MEETING_SECONDS)
    activity.release()
    scene.await_answers([attempt], "after a revocation")
    scene.write("revoked", node=scene.subject)
    assert scene.ask(scene.subject, "EXISTS", "by-former") != 1, "a deleted user has written"


def second_activity(kind):
    """Both are held at once, and the seed chooses which goes on first. If the second needs what the
    first occupies, it waits or is refused, and must reach its point after the first's release."""

    def happen(scene, first):
        second = kind(scene)
        second.start()
        if kind.needs & scene.occupied:
            scene.allow(second.rule.reached, MEETING_SECONDS)
            first.release()
        second.await_held()
        for activity in scene.choices.sample([first, second], 2):
            scene.write("both")
            activity.release()
            scene.allow(activity.job.done, MEETING_SECONDS)
        second.finish()

    return Event(kind.name, happen, kind.options, kind)


FAULTS = [
    Event("kill", kill),
    Event("power-cut", power_cut, journal=True),
    Event("sigterm", sigterm),
    Event("full-disk", full_disk),
    Event("hung-disk", hung_disk, {"raft.disk-stall-ms": 2000}),
    Event("leader-change", leader_change),
    Event("flushall", flushall),
    Event("revoke-user", revoke_user),
]
EVENTS = [*FAULTS, *map(second_activity, ACTIVITIES)]
