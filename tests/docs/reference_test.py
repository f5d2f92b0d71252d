#!/usr/bin/env python3
"""The manual's options, flags, limits, commands and metrics are those of the program, and its
pages are linked."""

import ast
import functools
import importlib.machinery
import importlib.util
import math
import re
import subprocess
import unittest
import urllib.request

from tests.clients import harness
from tests.docs.page import PAGES, ROOT

from commands import commands
from markup import anchor_of
from options import flag_of, options
from program import output as kvorum
from subcommands import arguments_of, connection_flags, subcommands

try:
    import yaml
except ImportError:
    harness.missing("python3-yaml")

DOCS = ROOT / "docs"
OTHER_PROGRAMS = {
    "redis-check-aof": "--fix",
    "certbot": "--dns-rfc2136 --dns-rfc2136-credentials",
    "cmake": "--build --install --preset --target",
    "curl": "--data-binary",
    "docker": "--volumes",
    "etcdctl": "--endpoints --print-value-only --rev --user",
    "helm": "--reset-then-reuse-values --set --wait",
    "kube-apiserver": "--etcd-servers",
    "kubectl": "--from-file",
    "pkg-config": "--cflags --libs",
    "rclone": "--ignore-times --include --local-no-check-updated --size-only",
    "redis-cli": "--bigkeys --functions-rdb --hotkeys --memkeys --no-auth-warning --pass --rdb",
    "redis-server": "--aclfile --appendonly --dir --maxmemory --rename-command",
    "systemctl": "--now",
    "useradd": "--home-dir --shell --system --user-group",
}
REMOVED_FLAGS = {"--unicode"}  # the changelog gives their upgrade steps
# They look like options, but are settings in Consul's files, or a name in its DNS.
CONSULS_NAMES = """acl.default_policy acl.enabled acl.tokens.agent acl.tokens.default tls.defaults
    tls.https tls.internal_rpc consul.service.consul"""
# Limits without an option: the beginning of a table's row, and the constants that it shows.
FIXED_LIMITS = {
    "reference/limits.md": {
        "`SRANDMEMBER`": ["kDrawsMax"],
        "`LCS`": ["kLcsCellsMax"],
        "`ACL SETUSER`": ["kRulesMax", "kUserBytesMax", "kUsersMax", "kUsersBytesMax"],
        "Replies to a request": ["kReplyBytesMax"],
        "Unread events": ["kStreamUnsentBytesMax"],
    },
    "guides/scripts.md": {
        "one script or library": ["kSourceBytesMax"],
        "all scripts of `SCRIPT LOAD`": ["kKeptBytesMax"],
        "all scripts of `EVAL`": ["kEvalBytesMax"],
        "all libraries": ["kLibraryBytesMax"],
        "compiled code": ["kCachedBytesMax"],
    },
}
UNITS = {"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "million": 10**6}


def read(path):
    return (DOCS / path).read_text(encoding="utf-8")


def rows(text):
    """The cells of each row of the tables."""
    lines = [line for line in text.splitlines() if line.startswith("| ")]
    return [[cell.strip() for cell in line[1:-1].split("|")] for line in lines]


def amounts(text):
    found = re.findall(r"(\d[\d,]*) ?([KMG]iB|million)?", text)
    return [int(digits.replace(",", "")) * UNITS[unit] for digits, unit in found]


def flags(text):
    return set(re.findall(r"(?<![\w-])--[a-z][\w-]*(?:\.[a-z][\w-]*)*", text))


@functools.cache
def output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def unknown_options(text):
    sections = "|".join({name.split(".")[0] for name in options()})
    named = re.findall(rf"`((?:{sections})\.[a-z_.]+)[`: ]", text)
    known = set(options())
    if "values.yaml" in text:
        values = yaml.safe_load((ROOT / "tools/packaging/helm/values.yaml").read_text())
        known |= {f"{part}.{name}" for part in ("etcd", "tls") for name in values[part]}
    return set(named) - known - set(CONSULS_NAMES.split())


def unknown_flags(text):
    known = flags(kvorum("--help")) | flags(output(ROOT / "tools/quickstart", "--help"))
    for name in subcommands():
        known |= flags(kvorum(name, "--help"))
    known |= flags(" ".join(OTHER_PROGRAMS.values()))
    if "tools/test" in text:
        known |= flags((ROOT / "tools/test").read_text())
    if "benchmarks/scenarios" in text:
        for script in filter(lambda path: path.is_file(), ROOT.glob("benchmarks/scenarios/*")):
            known |= flags(script.read_text())
    return flags(re.sub(r"<!--.*?-->", "", text)) - known


def constants():
    """{name: [expression]} of the constants in the source."""
    found = {}
    for path in [*ROOT.glob("src/**/*.h"), *ROOT.glob("src/**/*.cc")]:
        for name, value in re.findall(r"constexpr \w+ (k\w+) = ([\d' <*]+);", path.read_text()):
            found.setdefault(name, []).append(value.replace("'", ""))
    return found


def evaluate(expression):
    product, _, shift = expression.partition("<<")
    return math.prod(map(ast.literal_eval, product.split("*"))) << int(shift or 0)


def links(page):
    """(file, anchor) of each link that does not lead to the web."""
    prose = re.sub(r"(?s)```.*?```|`[^`\n]*`", "", page.read_text(encoding="utf-8"))
    for target in re.findall(r"\]\((?!https?:)([^)\s]+)\)", prose):
        path, _, anchor = target.partition("#")
        yield (page.parent / path).resolve() if path else page, anchor


def anchors(page):
    headings = re.findall(r"(?m)^#+ (.*)", page.read_text(encoding="utf-8"))
    return {anchor_of(heading) for heading in headings}


class Options(unittest.TestCase):
    maxDiff = None

    def test_each_option_is_a_flag(self):
        spelled = {flag_of(name) for name in options()}
        self.assertEqual(spelled - flags(kvorum("run", "--help")), set())

    def test_pages_name_only_options_and_flags_that_exist(self):
        for page in PAGES:
            with self.subTest(page.name):
                unknown = unknown_flags(read(page))
                if page.name != "agent-files.md":  # it lists the settings of Consul's files
                    unknown |= unknown_options(read(page))
                self.assertEqual(unknown, REMOVED_FLAGS if page.name == "changelog.md" else set())

    def test_wrong_names_are_found(self):
        text = "`raft.join`, `raft.joins` and `kvorum --port 1 --prot 2 --raft.tick 3`"
        self.assertEqual(unknown_options(text), {"raft.joins"})
        self.assertEqual(unknown_flags(text), {"--prot", "--raft.tick"})

    def test_defaults_that_the_registry_guide_repeats(self):
        own = [row for row in arguments_of("register") if row not in connection_flags()]
        table = rows(read("guides/service-registry.md"))
        shown = {row[0].strip("`"): row[1].strip("`") for row in table if flags(row[0]) and row[1]}
        self.assertEqual(shown, {row.names[0]: row.default for row in own if row.default})


class Limits(unittest.TestCase):
    def test_those_with_an_option(self):
        table = rows(read("reference/limits.md").split("\n## ")[0])[1:]
        self.assertTrue(table)
        for _, default, name in (row for row in table if row[2] != "none"):
            self.assertEqual(default.strip("`"), options()[name.strip("`")].default, name)

    def test_those_that_other_pages_repeat(self):
        readme, scripts = read(ROOT / "README.md"), read("guides/scripts.md")
        for text, before, name in (
            (readme, "a key has at most", "storage.max_key_bytes"),
            (readme, "and a value", "storage.max_value_bytes"),
            (scripts, "`scripts.max_steps`:", "scripts.max_steps"),
            (scripts, "`scripts.max_memory_bytes`:", "scripts.max_memory_bytes"),
        ):
            default = amounts(options()[name].default)
            self.assertEqual(amounts(text.split(before)[1])[:1], default, name)

    def test_the_fixed_ones(self):
        source = constants()
        for page, limits in FIXED_LIMITS.items():
            for beginning, names in limits.items():
                (row,) = [row for row in rows(read(page)) if row[0].startswith(beginning)]
                for name in names:
                    with self.subTest(name):
                        (expression,) = source[name]
                        self.assertIn(evaluate(expression), amounts(row[1]))


class RunningNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.http = harness.free_port()
        server = cls.enterClassContext(harness.running("kvorum", "--http-port", str(cls.http)))
        cls.client = cls.enterClassContext(server.client())

    def test_the_page_of_commands_names_each_one(self):
        text = read("reference/commands.md").split("\n## Missing")[0]
        named = {words.split()[0] for words in re.findall(r"`([A-Z][^`]*)`", text)}
        self.assertEqual({name for name in commands() if " " not in name}, named)

    def test_config_knows_the_names(self):
        for name in filter(None, (option.config_name for option in options().values())):
            self.assertEqual(self.client.call("CONFIG", "GET", name)[:1], [name.encode()])

    def test_the_page_of_metrics_names_each_one(self):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self.http}/metrics") as reply:
            served = set(re.findall(r"# TYPE (kvorum_\w+)", reply.read().decode()))
        named = set(re.findall(r"`(kvorum_\w+)`", read("reference/metrics.md")))
        self.assertEqual(served, named)


class Structure(unittest.TestCase):
    def test_every_page_is_in_the_index(self):
        listed = {file for file, _ in links(DOCS / "README.md")} | {DOCS / "README.md"}
        self.assertEqual(set(DOCS.rglob("*.md")) - listed, set())

    def test_links_work_in_the_package(self):
        """It has only README.md and docs/. The installation turns links to the source into text
        (tools/packaging/generated_files.cmake)."""
        for page in PAGES:
            for file, anchor in links(page):
                with self.subTest(page=page.name, link=f"{file}#{anchor}"):
                    self.assertTrue(file.is_file())
                    self.assertIn(file.relative_to(ROOT).parts[0], ("README.md", "docs", "src"))
                    if anchor:
                        self.assertIn(anchor, anchors(file))

    def test_the_readme_repeats_measured_figures(self):
        section = read(ROOT / "README.md").split("## Performance")[1].split("\n## ")[0]
        repeated = {figure for row in rows(section) for figure in amounts(" ".join(row[1:]))}
        self.assertTrue(repeated)
        self.assertEqual(repeated - set(amounts(read("performance.md"))), set())

    def test_the_plot_shows_the_measured_figures(self):
        script = "benchmarks/scenarios/comparison"
        loader = importlib.machinery.SourceFileLoader("plot", str(ROOT / script))
        plot = importlib.util.module_from_spec(importlib.util.spec_from_loader("plot", loader))
        loader.exec_module(plot)
        self.assertTrue(plot.svg() == read("comparison.svg"), f"draw the plot again: {script}")


if __name__ == "__main__":
    unittest.main()
