"""Keeps the steps out of a scene for which the manual allows another outcome than Redis has. The
rules cite "Waiting clients" in docs/guides/any-node.md, and "Blocking commands" in
docs/reference/commands.md."""

import itertools

from . import steps
from .stage import CLOSED

KEYS = {*steps.LISTS, *steps.ZSETS, *steps.STREAMS}


def keys_of(*commands):
    return KEYS & {word for command in commands for part in command for word in part.split()}


def is_move(command):
    return command[0] in ("BLMOVE", "BRPOPLPUSH")


def may_overtake(units, served):
    """A waiting client takes its element with a separate write, so later units of the pushing
    pipeline may come first."""
    wanted = keys_of(*served)
    touched = [keys for unit in units if (keys := keys_of(*unit) & wanted)]
    if any(command[0] == "XREAD" or is_move(command) for command in served):
        return len(touched) > 1
    return any(first & second for first, second in itertools.combinations(touched, 2))


def shares_a_commit(units, served):
    """On one node, the pop of a client that waits for one key directly follows a plain push."""
    pushes = all(unit[0][0] in ("LPUSH", "RPUSH", "ZADD") for unit in units[:-1])
    return pushes and all(len(keys_of(each)) == 1 and not is_move(each) for each in served)


def moves_between_filled_keys(commands, served):
    """kvorum serves the client that blocked first. Redis goes through the keys in the order in
    which they got elements, which shows if a move has a key in common with another client."""
    if len(keys_of(*commands) & keys_of(*served)) < 2:
        return False
    pairs = itertools.permutations(served, 2)
    return any(is_move(first) and keys_of(first) & keys_of(second) for first, second in pairs)


def reads_several_streams(commands, served):
    """A waiting XREAD returns all of its streams that have new entries. Redis 7.0 returns one."""
    touched = keys_of(*commands)
    return any(each[0] == "XREAD" and len(keys_of(each) & touched) > 1 for each in served)


def compete(first, second):
    """Clients on different nodes that are served together may get the elements in any order."""
    if "XREAD" in (first[0], second[0]):
        return False
    if first[0] == "XREADGROUP" and first[:3] != second[:3]:
        return False
    return bool(keys_of(first) & keys_of(second))


class Recorder:
    """Plays a scene on Redis, and refuses the steps that kvorum may play differently."""

    def __init__(self, redis, nodes):
        self.redis, self.nodes = redis, nodes
        self.restart([])

    def restart(self, scene):
        """Returns whether all steps were accepted."""
        self.redis.clear()
        self.played = []  # pairs of a step and its outcome
        self.held = set()  # the clients whose next command a pause may have delayed
        return all(self.add(step) for step in scene)

    def scene(self):
        return [step for step, _ in self.played]

    def add(self, step):
        """Returns whether the step was accepted. Otherwise the scene is as before."""
        before = {client: list(actor.unanswered) for client, actor in self.redis.actors.items()}
        before = {client: commands for client, commands in before.items() if commands}
        if not self.may_begin(step, before):
            return False
        outcome = self.redis.play(step)
        if self.has_raced(step, before, outcome):
            assert self.restart(self.scene()), "Redis has played the same steps differently"
            return False
        self.played.append((step, outcome))
        moved = {client for client in outcome.waiting if client in outcome.received}
        moved |= set(outcome.waiting) - set(before)
        self.held = (self.held | moved) & set(outcome.waiting) if self.redis.paused else set()
        return True

    def may_begin(self, step, before):
        sent = [command for unit in step.units for command in unit]
        if step.action in (steps.PAUSE, steps.HALF_CLOSE) or self.redis.paused:
            # A short timeout would race with the end of the pause or of the connection.
            if any(map(steps.is_short_wait, sum(before.values(), sent))):
                return False
        if step.action in (steps.UNBLOCK, steps.UNBLOCK_ERROR):
            return step.client not in self.held  # Redis 7.0 would crash
        return not (self.redis.paused and step.action == steps.BRIEF_PAUSE)

    def has_raced(self, step, before, outcome):
        served = {}  # by client: the command in which it had waited
        resumed = {}  # by client: the commands that it had sent earlier, and that have now begun
        for client, commands in before.items():
            replies = [reply for reply in outcome.received.get(client, []) if reply != CLOSED]
            if step.action == steps.UNPAUSE and client in self.held:
                resumed[client] = commands[: len(replies) + 1]
            elif replies:
                served[client], *resumed[client] = commands[: len(replies) + 1]
        shared = [each for each in resumed.values() if not all(map(steps.is_private, each))]
        # Commands of different connections have no order, once they are free to run.
        if shared and (len(shared) > 1 or len(step.units) > 1):
            return True
        if shared and any(resumed[client] is not shared[0] for client in served):
            return True
        for first, second in itertools.combinations(served, 2):
            if first % self.nodes != second % self.nodes and compete(served[first], served[second]):
                return True
        waits = list(served.values())
        sent = sum(step.units, ())
        if reads_several_streams(sent, waits) or moves_between_filled_keys(sent, waits):
            return True
        if self.nodes == 1 and shares_a_commit(step.units, waits):
            return False
        return may_overtake(step.units, waits)
