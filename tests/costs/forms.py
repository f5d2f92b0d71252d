"""Finds the forms of each command by trying calls on small data. A form counts only if its call
does the command's work: it changes the data, or at least returns some."""

import dataclasses
import functools

from tests.clients import harness
from tests.costs import calls, shapes, syntax, wire
from tests.costs.calls import Call, Form

INVALID, IDLE, ANSWERS, CHANGES = range(4)
TARGETS = ("old", "new", "absent", "ttl", "pair")
# They have no keys, but their work depends on the data.
ON_ALL_DATA = ("dbsize", "flushall", "flushdb", "swapdb", "save", "bgsave", "sync", "raft|check")


def kinds_of(row):
    if row.name.endswith("|help") or row.group == "scripting":
        return ("none",)
    if row.group in shapes.KINDS:
        return shapes.KINDS[row.group]
    is_on_data = row.has_keys or row.name in ON_ALL_DATA
    is_on_data |= row.group == "generic" and not row.name.startswith("wait")
    return shapes.GENERIC if is_on_data else ("none",)


def ask(client, key, name):
    """A fact that a call needs."""
    if name == "port":
        return client.socket.getpeername()[1]
    if name == "newest-id":
        return client.call("FETCHALL", "*", "NOVALUES", "COUNT", 1)[0]
    questions = {"digest": ("DIGEST", key), "dump": ("DUMP", key), "client-id": ("CLIENT", "ID")}
    (reply,) = client.pipeline([questions.get(name, ("FUNCTION", "DUMP"))])
    return reply if isinstance(reply, (bytes, int)) else "unknown"


def has_content(reply):
    if isinstance(reply, list):
        return any(map(has_content, reply))
    return reply not in (None, 0, -1, -2, b"", b"0")


@dataclasses.dataclass
class Forms:
    """Of one row. The first of the major forms does the most. The minor ones only add the
    alternatives that are still missing, such as DESC after ASC."""

    major: list = dataclasses.field(default_factory=list)
    minor: list = dataclasses.field(default_factory=list)
    problems: list = dataclasses.field(default_factory=list)


class Finder:
    def __init__(self, node):
        self.node, self.port, self.client = node, node.port, node.client()
        self.loaded = None  # the kind and the deadlines of the data, while it is unchanged
        self.before = None
        self.error = ""

    def state(self):
        keys = [shapes.SMALL.key(0) + end for end in (b"", b"?", b"+", b"?+")]
        questions = [(name, key) for key in keys for name in ("DUMP", "PEXPIRETIME")]
        other = [("SELECT", calls.OTHER_DATABASE), ("DBSIZE",), ("SELECT", 0)]
        return self.client.pipeline([*questions, ("DBSIZE",), *other])

    def load(self, form):
        if self.loaded != (form.kind, form.target == "ttl"):
            self.loaded = form.kind, form.target == "ttl"
            has_data = form.kind != "none"
            data = shapes.creation(shapes.SMALL, *self.loaded) if has_data else calls.FIXTURES
            for reply in self.client.pipeline([("FLUSHALL",), *data]):
                assert not isinstance(reply, harness.ReplyError), reply
            self.before = self.state()

    def words(self, form):
        self.load(form)
        facts = functools.partial(ask, self.client, shapes.SMALL.key(0))
        return Call(form, shapes.SMALL, "once", facts).words()

    def outcome(self, form):
        words = self.words(form)
        if form.kind == "none" or form.row.name in ("sync", "watch"):
            self.loaded = None
            request = wire.encode_all([*calls.BEFORE.get(form.row.name, []), words])
            errors = wire.exchange(self.port, request).errors()
            reply = harness.ReplyError(errors[0]) if errors else "OK"
        else:
            (reply,) = self.client.pipeline([words])
        if form.row.name == "client|kill":
            self.client.close()
            self.client = self.node.client()
        self.error = f"{calls.show(words)}: {reply!r:.150}"
        if self.loaded and form.row.writes and self.state() != self.before:
            self.loaded = None
            return CHANGES
        if isinstance(reply, harness.ReplyError):
            expected = calls.ONLY_ERROR.get(form.row.name)
            return ANSWERS if expected and expected in str(reply) else INVALID
        return ANSWERS if has_content(reply) else IDLE

    def best(self, row, choices, kinds):
        """The outcome and the form with the first data on which the call does the most."""
        most = CHANGES if row.writes else ANSWERS
        found = INVALID, None
        for target in TARGETS[: 1 if "none" in kinds else None]:
            for kind in kinds:
                form = Form(row, choices, kind, target)
                if (outcome := self.outcome(form)) > found[0]:
                    found = outcome, self.described(form, outcome)
                if outcome == most:
                    return found
        return found

    def described(self, form, outcome):
        pair = dataclasses.replace(form, target="pair")
        is_narrow = form.repeats() and outcome >= ANSWERS and self.outcome(pair) == INVALID
        return dataclasses.replace(form, changes=outcome == CHANGES, is_narrow=is_narrow)

    def working(self, row, choices, kinds):
        for completed in syntax.completions(row, choices):
            outcome, form = self.best(row, completed, kinds)
            if outcome >= ANSWERS:
                return form
            if completed == choices:
                error = self.error
        self.error = error
        return None

    def richest(self, form, first):
        """Adds every choice that does not lessen the work, beginning with those in `first`."""
        row = form.row
        for choice in sorted(row.choices, key=lambda choice: choice not in first):
            if choice not in form.choices and not row.conflict(form.choices | {choice}):
                outcome, richer = self.best(row, form.choices | {choice}, [form.kind])
                if outcome >= ANSWERS + form.changes and richer.is_narrow <= form.is_narrow:
                    form = richer
        return form

    def variants(self, form, with_kinds):
        """The form on the other data on which it works too."""
        others = [dataclasses.replace(form, kind=kind) for kind in kinds_of(form.row)]
        if form.row.group in shapes.KINDS or not with_kinds:
            others = []
        targets = ["new", "absent"] if form.changes else []
        if "rand" in form.row.name:
            targets.append("negative")
        others += [dataclasses.replace(form, target=target) for target in targets]
        return [
            each
            for each in others
            if each.kind != form.kind or self.differs(each, form)
            if self.outcome(each) >= ANSWERS + form.changes
        ]

    def differs(self, form, other):
        has_offset = any(each.name == "offset" and not each.token for each in form.arguments())
        return has_offset or self.words(form) != self.words(other)

    def forms_of(self, row):
        kinds = kinds_of(row)
        plain = self.working(row, frozenset(), kinds)
        if plain is None:
            return Forms(problems=[f"no call works: {self.error}"])
        singles, problems = {}, []
        for choice in row.choices:
            label = row.all[choice].label()
            if form := self.working(row, frozenset([choice]), [plain.kind]):
                singles[choice] = form
            elif label not in calls.UNREACHABLE.get(row.name, ()):
                problems.append(f"no call with {label} works: {self.error}")
        rich, missing = [], set(singles)
        while missing:
            rich.append(self.richest(singles[min(missing)], missing))
            missing -= {each.path for each in rich[-1].arguments()}
        # Options can also hide each other's work, so those that multiply work come alone too.
        alone = [form for choice, form in singles.items() if multiplies(row.all[choice])]
        best = max([plain, *rich, *alone], key=rank)
        major = [best, plain, *alone, *self.variants(best, True), *self.variants(plain, False)]
        distinct = {}
        for each in major:
            distinct.setdefault((str(each.arguments()), each.kind, each.target), each)
        major = list(distinct.values())
        must_change = row.writes and "none" not in kinds and row.name not in calls.WITHOUT_TRACE
        if must_change and not best.changes:
            problems.append("no call changes the data")
        return Forms(major, [form for form in rich if form not in major], problems)


def rank(form):
    return form.changes, not form.is_narrow, form.target == "old", len(form.arguments())


def multiplies(argument):
    names = ("count", "seconds", "force")
    return any(
        each.multiple or each.type in ("key", "pattern") or each.name in names
        for each in argument.walk()
    )
