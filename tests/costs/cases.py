"""Which cases a command gets. Every combination would take days, so all forms meet all shapes, and
the form that does the most also meets each setting, each wrapper and the full disk."""

import dataclasses
import random

from tests.costs import shapes
from tests.costs.calls import Form
from tests.costs.listeners import LISTENERS
from tests.costs.shapes import CROWD, HOLLOW, HUGE, MANY, NAMES, REFERENCES, SMALL, VAST


@dataclasses.dataclass(frozen=True)
class Case:
    form: Form
    shape: shapes.Shape
    spread: str = "once"
    setting: str = "alone"  # or "ttl", "cache", one of LISTENERS, or "listeners" for all of them
    wrapper: str = "direct"  # or "script" or "multi"
    disk: str = "empty"  # or "full"

    def name(self):
        form = self.form
        parts = form.row.name.replace("|", "."), form.label(), form.kind, self.shape.name
        return "/".join([*parts, self.spread, self.setting, self.wrapper, self.disk])

    def scene(self):
        """Cases with the same scene share their data."""
        with_ttl = self.setting == "ttl" or self.form.target == "ttl" or self.shape is HOLLOW
        return Scene(self.disk, self.shape.name, self.form.kind, with_ttl, self.setting == "cache")


@dataclasses.dataclass(frozen=True, order=True)
class Scene:
    disk: str
    shape: str
    kind: str
    with_ttl: bool
    is_cache: bool


def widest(form, spread):
    if spread == "distinct" and form.repeats_keys() and form.kind == "stream" and form.changes:
        return "once"  # XREADGROUP fails if one of its streams is missing
    return spread if form.repeats() else "once"


def by_element(form):
    """For shapes in which thousands of keys would only be missing keys."""
    return "once" if form.repeats_keys() else widest(form, "distinct")


def wrappers(form):
    if form.row.group == "transactions":
        return []
    return ["script", "multi"] if form.row.in_scripts else ["multi"]


def without_data(forms):
    best = forms.major[0]
    for form in forms.major + forms.minor:
        yield Case(form, SMALL, widest(form, "repeated"))
    for form in forms.major:
        yield Case(form, SMALL, widest(form, "distinct"))
        if any(each.type in ("string", "pattern", "key") for each in form.arguments()):
            yield Case(form, NAMES, widest(form, "distinct"), "listeners")
            yield Case(form, HUGE, widest(form, "repeated"))
    for wrapper in wrappers(best):
        yield Case(best, HUGE, "once", "listeners", wrapper)
    yield Case(best, HUGE, widest(best, "distinct"), disk="full")


def in_shapes(form):
    yield Case(form, HUGE, widest(form, "repeated"))
    yield Case(form, MANY, widest(form, "distinct"))
    yield Case(form, NAMES, widest(form, "distinct"), "listeners" if form.changes else "alone")
    if form.repeats() and not form.repeats_keys():
        yield Case(form, NAMES, "repeated")
    if form.kind == "string" and not form.changes:
        yield Case(form, shapes.MEDIUM)
    if form.follows_references() and form.kind == "list":
        yield Case(form, REFERENCES)
        yield Case(form, REFERENCES, disk="full")


def in_settings(form):
    spread = widest(form, "distinct")
    for setting in ("ttl", "cache", *(LISTENERS if form.changes else ("tracking", "monitor"))):
        yield Case(form, NAMES, spread, setting)
    for wrapper in wrappers(form):
        yield Case(form, HUGE, "once", "listeners", wrapper)
        yield Case(form, NAMES, spread, "listeners", wrapper)
    yield Case(form, HUGE, widest(form, "repeated"), disk="full")
    yield Case(form, NAMES, spread, disk="full")
    for wrapper in wrappers(form) if form.changes else []:
        yield Case(form, HUGE, wrapper=wrapper, disk="full")


def in_crowds(form, is_best):
    """A write that adds rows without counting them uses up a full disk here."""
    if not form.changes or not form.row.has_keys:
        return
    yield Case(form, CROWD, by_element(form), disk="full")
    if is_best and form.row.in_scripts:
        yield Case(form, CROWD, by_element(form), wrapper="script", disk="full")
    overwrites = any(each.name in ("value", "element") for each in form.arguments())
    if overwrites and form.target in ("old", "ttl") and form.kind in ("string", "hash", "list"):
        yield Case(form, HOLLOW, by_element(form), disk="full")
        yield Case(form, HOLLOW, by_element(form), wrapper="script")


def with_data(forms):
    best = forms.major[0]
    for form in forms.major:
        yield from in_shapes(form)
        # These cases are slow, so the plain form runs only if it meets other data than the best.
        adds = form is best or bool(form.choices) or form.target != best.target
        if adds and form.kind == best.kind:
            yield from in_crowds(form, form is best)
        copies = any(each.is_destination for each in form.arguments())
        is_worthwhile = not form.changes or copies or adds and form.kind == best.kind
        if is_worthwhile and form.kind in shapes.GENERIC and form.target not in ("absent", "new"):
            needs_dump = any(each.name == "serialized-value" for each in form.arguments())
            yield Case(form, shapes.PACKED if needs_dump else VAST, by_element(form))
    for form in forms.minor:
        yield Case(form, HUGE)
    yield from in_settings(best)
    if best.row.in_scripts and best.kind in shapes.GENERIC and best.kind != "string":
        for shape in (shapes.BULKY, shapes.BULKIER):
            yield Case(best, shape, by_element(best), wrapper="script", disk="full")


def cases_of(forms):
    if not forms.major:
        return []
    made = without_data(forms) if forms.major[0].kind == "none" else with_data(forms)
    return list({case.name(): case for case in made}.values())


def sample(cases, seed, sizes):
    """Building a scene costs more than most cases, so this takes a few scenes, and some cases of
    each. Each case is drawn by its own name, so that a new command hardly changes the sample."""

    def lot(name):
        return random.Random(f"{seed} {name}").random()

    scenes = {}
    for case in cases:
        scenes.setdefault(case.scene(), []).append(case)
    chosen = []
    for shape, (scene_count, case_count) in sizes.items():
        candidates = [scene for scene in scenes if scene.shape == shape]
        for scene in sorted(candidates, key=lot)[:scene_count]:
            drawn = sorted(scenes[scene], key=lambda case: lot(case.name()))
            chosen += drawn[:case_count]
    return chosen
