"""The rules of the tree. A rule takes a Tree and yields findings: (path, line, what is wrong)."""

import re
import subprocess
from fnmatch import fnmatch

from tree import CODE, SCRIPT_ENDINGS, functions

FILE_LINES_MAX = 600
LINE_COLUMNS_MAX = 100
FUNCTION_LINES_MAX = 80
OPENING_COMMENT_LINES_MAX = 8
# The Python modules in tests/ that their neighbours import without the package's name.
SHORT_IMPORTS = [
    "tests/import/*",  # a keyword cannot be part of an import
    "tests/tidy/*",  # these programs run without PYTHONPATH
    "tests/programs/celery_tasks",  # the workers load these two by their short names
    "tests/programs/rq_jobs",
]

SERVER = ["src/base", "config", "resp", "raft", "storage", "src/net", "src/state", "src/rdb"]
SERVER += ["src/etcd", "src/command", "src/script", "src/peer", "src/replica", "src/identity"]
FRONT_ENDS = ["src/frontend/http", "src/frontend/dns", "src/frontend/sentinel"]
FRONT_ENDS += ["src/frontend/consul", "src/frontend/etcd"]
CLIENT = ["src/base", "resp", "src/net", "src/client"]
# A module's folder, and the folders and files that it may include beside its own. A module inside
# another comes first.
MODULES = {
    "src/base": [],
    "resp": ["src/base"],
    "config": ["src/base", "resp"],
    "raft": ["src/base"],
    "storage/files": ["src/base"],
    "storage/wal": ["src/base", "raft/types.h", "storage/files"],
    "storage/working_set": ["src/base", "storage/store/store.h", "storage/store/store_format.h"],
    "storage/store": ["src/base", "raft/types.h", "storage/files", "storage/working_set"],
    "storage/salvage": ["src/base", "storage/store", "storage/working_set"],
    "src/net": ["src/base"],
    "src/grpc": ["src/base", "src/net"],
    "src/etcd": ["src/base", "src/grpc/protobuf.h", "src/grpc/status.h"],
    "src/rdb": ["src/base", "resp"],
    "src/state": ["src/base", "resp", "storage/store", "raft/types.h", "src/rdb", "src/etcd"],
    "src/command": [
        *["src/base", "resp", "storage/store", "raft/types.h", "src/rdb", "src/state"],
        *["src/etcd", "src/grpc/protobuf.h"],
    ],
    "src/script": ["src/base", "resp", "src/rdb", "src/state", "src/command"],
    "src/peer": ["src/base", "resp", "raft", "storage", "src/net"],
    "src/replica": [
        *["src/base", "config", "raft", "storage"],
        *["src/etcd", "src/state", "src/command", "src/peer"],
    ],
    "src/identity": ["src/base", "raft", "src/peer/ask_error.h", "src/replica/members"],
    "src/client": ["src/base", "resp", "src/net"],
    "src/checks": [*CLIENT, "config", "src/grpc"],
    "src/server": SERVER,
    "src/frontend/http": CLIENT,
    "src/frontend/dns": [*CLIENT, "config"],
    "src/frontend/sentinel": ["src/base", "config", "resp", "src/net", "src/command", "src/server"],
    "src/frontend/consul": [
        *[*CLIENT, "config"],
        *["src/frontend/http/cross_site.h", "src/frontend/http/request_text.h"],
    ],
    "src/frontend/etcd": [*CLIENT, "src/grpc", "src/etcd"],
    "src/node": [*SERVER, "src/grpc", "src/client", "src/checks", "src/server", *FRONT_ENDS],
    "src/embedded": [
        *CLIENT,
        *["config", "storage/store/store.h", "src/state", "src/command", "src/replica"],
        *["src/server", "src/node"],
    ],
    "src/cli/agent/files": [*CLIENT, "config/read_file.h", "config/config.h"],
    "src/cli/import": [
        *CLIENT,
        *["config/read_file.h", "src/rdb", "src/state", "src/command", "src/cli"],
        *["src/frontend/dns/zone_file.h", "src/frontend/dns/zone_review.h", "config/config.h"],
        *["config/redis_persistence.h", "src/grpc", "src/etcd/import_steps.h"],
    ],
    "src/cli/agent": [
        *[*CLIENT, "config/config.h", "src/checks", "src/cli", "src/frontend/consul"],
        *["src/frontend/dns/relay.h", "src/node/logger_setup.h"],
        *["src/frontend/http/cross_site.h", "src/frontend/http/request_text.h"],
    ],
    "src/cli/maintenance": [
        *[*SERVER, "src/client", "src/server", "src/node", "src/cli"],
        *["src/frontend/dns/audit.h", "src/cli/import/redis_folder.h"],
    ],
    "src/cli": [*CLIENT, "config/read_file.h", "src/rdb"],
    "src/allocator.cc": ["src/base"],
    "src/main.cc": ["config", "src/cli"],
}
EVERYTHING = [*MODULES, "tests", "benchmarks"]

# The folders of src/server from the bottom: a file includes none above its own. The files beside
# them are below all of them.
SERVER_FOLDERS = ["topology", "health", "session", "watch", "reads", "writes", "settings", "cache"]
SERVER_FOLDERS += ["channel", "messages", "client", "rdb", "commands"]

# A library, how code names it, and the one module that may (its tests and benchmarks may too).
LIBRARIES = [
    (
        "libevent",
        re.compile(r"<event2?[./]|\b(evbuffer|bufferevent|evconnlistener|evhttp|event_base)\w*"),
        "src/net",
    ),
    ("Boost.Beast", re.compile(r"<boost/(asio|beast)|\bbeast::"), "src/net"),
    ("WiredTiger", re.compile(r"<wiredtiger|\bWT_\w+|\bwiredtiger_\w+"), "storage"),
    ("hiredis", re.compile(r"<hiredis/|\bredis(Reader|Context|Format)\w*"), "src/peer"),
    ("libknot", re.compile(r"<libknot/|<libzscanner/|\bknot_\w+\("), "src/frontend/dns"),
    ("nghttp2", re.compile(r"<nghttp2/|\b(nghttp2|NGHTTP2)_\w+"), "src/grpc"),
    ("protozero", re.compile(r"<protozero/|\bprotozero::"), "src/grpc"),
    ("libcurl", re.compile(r"<curl/|\bcurl_\w+\("), "src/checks"),
    ("Lua", re.compile(r"<lua|\bluaL?_\w+\("), "src/script"),
    ("yaml-cpp", re.compile(r"<yaml-cpp/|\bYAML::"), "config"),
]

MUTEX = re.compile(
    r"\bstd::(\w*mutex|condition_variable\w*|\w+_lock|lock_guard)\b|\bpthread_mutex_"
)
MUTEX_HOLDERS = {  # path: why it may
    "src/embedded/": "the threads of the host program have no mailbox, and wait for results",
    "storage/store/store.cc": "checkpoints, backups and exchanges of the engine: one at a time",
    "storage/store/row_fetcher.h": "a transaction waits for lookups that run in parallel",
    "storage/store/row_fetcher.cc": "a transaction waits for lookups that run in parallel",
    "storage/store/store_thread.h": "a transaction waits for a write-back",
    "storage/store/store_thread.cc": "a transaction waits for a write-back",
    "storage/working_set/": "transactions, write-backs and loads take turns; readers register",
    "storage/store/overlaid_file.": "the engine calls it from its own threads",
    "storage/store/wt_files.": "the engine calls it from its own threads",
    "storage/store/frozen_files.h": "the engine calls it from its own threads",
    "storage/store/frozen_files.cc": "the engine calls it from its own threads",
    "src/client/credentials.": "the threads of a subcommand share the login that last worked",
    "src/base/mailbox.h": "all hand-over between threads goes through it",
    "src/server/client/dispatch/long_reads.": "several threads share one queue",
    "src/base/queued_sink.cc": "any thread logs, drops the oldest lines, and waits for its own",
    "src/node/audit/audit_writer.": "counts what it drops, and may leave its thread behind",
    "src/base/thread_stacks.cc": "the size of new threads' stacks is a setting of the process",
    "src/base/overflow.cc": "the allocator calls it on every thread",
    "config/runtime_settings.h": "any thread may change a setting; readers copy one pointer",
    "config/runtime_settings.cc": "any thread may change a setting; readers copy one pointer",
    "src/node/peers/identity_host.": "a handshake needs the core's decision at once",
    "src/node/peers/peer_access.": "a new password closes the peer port without waiting for a disk",
    "src/node/peers/find_cluster.cc": "an empty node answers questions while it waits for its own",
    "src/server/failed_logins.h": "all client loops share one limit, and must know at once",
    "src/server/failed_logins.cc": "all client loops share one limit, and must know at once",
    "src/node/certificates.h": "CONFIG SET reloads on any thread; readers copy pointers",
    "src/node/certificates.cc": "CONFIG SET reloads on any thread; readers copy pointers",
}

# Replicas must compute the same from the same log: no clock, no randomness of their own.
CORES = ("raft/", "src/identity/")
DETERMINISTIC = (*CORES, "src/etcd/", "src/rdb/", "src/state/", "src/command/", "src/script/")
CHANCE = re.compile(
    r"\bstd::s?rand\b|(?<![\w.>:])s?rand\(|(?<![\w.>])(std::|::)?time\((?!\))"
    r"|\b(system_clock|steady_clock|high_resolution_clock|random_device)\b"
    r"|\b(clock_gettime|gettimeofday|getrandom|arc4random)\b|\bstd::this_thread\b"
)
CORE_OUTSIDE = re.compile(
    r"<(thread|mutex|fstream|iostream|filesystem|sys/socket\.h|unistd\.h)>|spdlog"
)

# FeatureLevel does not compare with numbers, so the compiler finds those comparisons.
LEVELS_HEADER = "src/base/feature_level.h"
LEVEL_HANDLERS = {  # path: why it may compare feature levels or use their numbers
    LEVELS_HEADER: "defines the predicates",
    "raft/types.cc": "encodes the level",
    "raft/configuration.cc": "the level never falls",
    "storage/store/stored_level.cc": "encodes the level",
    "src/replica/members/feature_levels.cc": "finds the level that all members support",
    "src/replica/members/administration.cc": "raises the level",
}
REPLAYERS = ("src/command/", "src/state/", "src/script/", "src/rdb/", "storage/", "raft/")
REPLAYERS += ("src/replica/applier", LEVELS_HEADER)

OPEN_WORK = re.compile(r"\b(TO" + r"DO|FIX" + r"ME|XX" + r"X)\b")
TOP_LEVEL = {
    "CMakeLists.txt",
    "CMakePresets.json",
    "README.md",
    "LICENSE",
    "src",
    "raft",
    "resp",
    "storage",
    "config",
    "tests",
    "tools",
    "benchmarks",
    "docs",
}

RULES = []


def rule(function):
    RULES.append(function)
    return function


def module_of(path):
    return next(
        (folder for folder in EVERYTHING if path == folder or path.startswith(folder + "/")), None
    )


def production(tree):
    return [path for path in tree.ending(*CODE) if not path.startswith(("tests/", "benchmarks/"))]


def includes(tree, path):
    """Line numbers, what is included, and its module and path if it begins with a module's name."""
    for number, line in tree.lines(path):
        if match := re.match(r'\s*#\s*include\s+"([^"]+)"', line):
            full = match[1] if module_of(match[1]) else f"src/{match[1]}"
            yield number, match[1], module_of(full), full


@rule
def include_arrows(tree):
    """design: which module may include what; nothing but its composition includes src/server."""
    for path in tree.ending(*CODE):
        own = module_of(path)
        for number, name, folder, full in includes(tree, path):
            if own == "tests" and f"{path.rsplit('/', 1)[0]}/{name}" in tree.files:
                continue  # a test's own helper beside it
            if folder is None:
                yield path, number, f'"{name}" does not begin with the name of a module'
            elif own == "benchmarks" and folder in ("src/replica", "src/server", "src/node"):
                yield path, number, f"benchmarks do not include {folder}"
            elif own in MODULES and folder != own:
                if not any(f"{full}/".startswith(f"{each}/") for each in MODULES[own]):
                    yield path, number, f"{own} must not include {full}"


def server_height(path):
    """How far up a file of src/server stands; None in a folder that has no place in the order."""
    folders = path.split("/")[2:-1]
    if not folders:
        return 0
    return SERVER_FOLDERS.index(folders[0]) + 1 if folders[0] in SERVER_FOLDERS else None


@rule
def order_of_servers_folders(tree):
    for path in tree.ending(*CODE):
        if not path.startswith("src/server/"):
            continue
        own = server_height(path)
        if own is None:
            yield path, 1, "is in a folder that SERVER_FOLDERS (tests/tidy/rules.py) does not order"
            continue
        for number, _, folder, full in includes(tree, path):
            if folder == "src/server" and (server_height(full) or 0) > own:
                yield path, number, f"{full} is above it"


def client_part(path):
    """A folder of src/server/client, or a header there with its source. None for other files."""
    found = re.match(r"src/server/client/(\w+)", path)
    return found and found.group(1)


@rule
def no_circle_in_client_loop(tree):
    graph = {}
    for path in filter(client_part, tree.ending(*CODE)):
        for number, _, _, full in includes(tree, path):
            if client_part(full) not in (None, client_part(path)):
                graph.setdefault(client_part(path), {})[client_part(full)] = (path, number)
    for part, used in graph.items():
        for first, (path, number) in used.items():
            reached, left = set(), [first]
            while left:
                reached.add(other := left.pop())
                left += graph.get(other, {}).keys() - reached
            if part in reached:
                yield path, number, f"{first} depends on {part} again"


@rule
def no_header_includes_itself(tree):
    """Neither directly nor through others."""
    graph = {
        path: [(number, full) for number, _, _, full in includes(tree, path) if full in tree.files]
        for path in tree.ending(".h")
    }
    done = set()

    def visit(path, way):
        for number, full in graph[path]:
            if full in way:
                circle = [*way[way.index(full) :], full]
                yield path, number, f"includes itself: {' -> '.join(circle)}"
            elif full in graph and full not in done:
                yield from visit(full, [*way, full])
        done.add(path)

    for path in graph:
        if path not in done:
            yield from visit(path, [path])


@rule
def only_unity_files_include_sources(tree):
    """clang-tidy judges unity files, so its own check for this is off."""
    for path in tree.ending(*CODE):
        for number, line in tree.lines(path):
            if re.match(r'\s*#\s*include\s+"[^"]+\.cc"', line):
                yield path, number, "includes a source"


@rule
def no_silent_skips(tree):
    for path in tree.ending(*CODE):
        for number, line in tree.code_lines(path):
            if "GTEST_SKIP" in line and path != "tests/base/prerequisite.h":
                yield path, number, "skips in CI too; use KVORUM_NEEDS"
    for path in tree.ending(".py"):
        if path != "tests/clients/harness.py" and not path.startswith("tests/tidy/"):
            for number, line in tree.lines(path):
                if re.search(r"\b([sS]kipTest|unittest\.skip|expectedFailure)", line):
                    yield path, number, "skips in CI too; use harness.skip"


@rule
def libraries_stay_in_their_module(tree):
    for path in tree.ending(*CODE):
        for name, pattern, folder in LIBRARIES:
            if path.startswith(
                (folder + "/", f"tests/{folder.split('/')[-1]}/", "benchmarks/")
            ):
                continue
            for number, line in tree.code_lines(path):
                if pattern.search(line):
                    yield path, number, f"{name} is named outside of {folder}"


@rule
def sizes(tree):
    for path in dict.fromkeys(tree.ending(*CODE, *SCRIPT_ENDINGS) + tree.scripts()):
        lines = list(tree.lines(path))
        if len(lines) > FILE_LINES_MAX:
            yield path, len(lines), f"{len(lines)} lines, more than {FILE_LINES_MAX}"
        for number, line in lines:
            if len(line) > LINE_COLUMNS_MAX:
                yield path, number, f"{len(line)} columns, more than {LINE_COLUMNS_MAX}"


@rule
def function_sizes(tree):
    for path in tree.ending(*CODE):
        for first, last, head in functions(tree.code(path)):
            if last - first + 1 > FUNCTION_LINES_MAX:
                lines = last - first + 1
                yield path, first, f"{lines} lines, more than {FUNCTION_LINES_MAX}: {head}"


@rule
def headers(tree):
    for path in tree.ending(".h"):
        text = tree.text(path)
        opening = next(
            (i for i, line in enumerate(text.splitlines()) if not line.startswith("//")), 0
        )
        if not 1 <= opening <= OPENING_COMMENT_LINES_MAX:
            yield path, 1, f"opens with {opening} comment lines, not 1-{OPENING_COMMENT_LINES_MAX}"
        if not re.search(r"^#pragma once$", text, re.MULTILINE):
            yield path, 1, "has no #pragma once"
        for number, line in tree.code_lines(path):
            if re.search(r"\busing\s+namespace\b", line):
                yield path, number, "`using namespace` in a header"


@rule
def no_open_work(tree):
    endings = (*CODE, *SCRIPT_ENDINGS, ".md", ".txt", ".yaml", ".cmake")
    for path in dict.fromkeys(tree.ending(*endings) + tree.scripts()):
        for number, line in tree.lines(path):
            if match := OPEN_WORK.search(line):
                yield path, number, f"{match[1]}: do it or leave it out"


@rule
def one_mutex(tree):
    for path in production(tree):
        if not path.startswith(tuple(MUTEX_HOLDERS)):
            for number, line in tree.code_lines(path):
                if match := MUTEX.search(line):
                    yield path, number, f"{match[0]}: threads meet in a Mailbox"


@rule
def determinism(tree):
    for path in production(tree):
        if not path.startswith(DETERMINISTIC):
            continue
        for number, line in tree.code_lines(path):
            if match := CHANCE.search(line):
                yield path, number, f"{match[0].strip()}: time and chance come with the entry"
            if path.startswith(CORES) and (match := CORE_OUTSIDE.search(line)):
                yield path, number, f"{match[0]}: the core does no I/O"


def raw_level_pattern(constants, code):
    """Matches where `code` orders levels, tests for a fixed level, or takes a level's number."""
    variables = re.findall(r"\bFeatureLevel[>&]? (\w+)", code)
    names = "|".join([r"\w*feature_level", r"(?:(?<=\.)|(?<=->))level", *variables])
    level = rf"\b(?:{names})\b(?:\(\))?(?:\.load\([\w:]*\))?"
    fixed = "|".join([r"FeatureLevel[({]\w*[)}]", *(rf"{name}\b" for name in constants)])
    fixed = rf"(?<!::)\b(?:{fixed})(?:\.previous\(\))?"
    order = r"\s(?:[<>]=?|<=>)\s+"
    compare = rf"(?:{order}|\s[=!]=\s+)"
    owner = r"(?:\w+(?:\(\))?(?:\.|->))*"
    return re.compile(
        rf"{level}{order}|{order}{owner}{level}(?![.(])|{fixed}{compare}|{compare}{fixed}"
        rf"|\.allows\({fixed}|(?:{level}|{fixed})(?:\.|->)number\(\)"
    )


@rule
def features_are_asked_by_name(tree):
    header = tree.code(LEVELS_HEADER) if LEVELS_HEADER in tree.files else ""
    constants = re.findall(r"\bFeatureLevel (k\w+)", header)
    for path in production(tree):
        # The working set's levels are those of a tree.
        if path in LEVEL_HANDLERS or path.startswith("storage/working_set/"):
            continue
        code = tree.code(path)
        if "level" not in code.lower() and not any(name in code for name in constants):
            continue
        for match in raw_level_pattern(constants, code).finditer(code):
            number = code.count("\n", 0, match.start()) + 1
            yield path, number, f"compares feature levels: use a predicate of {LEVELS_HEADER}"


def names_up_to_the_floor(header):
    """The predicates that hold wherever clients are served, and the constants of their levels."""
    floor = int(re.search(r"kFeatureLevelFloor\{(\d+)\}", header)[1])
    predicates = re.findall(r"(has_\w+)\(\) const \{ return number_ >= (\d+);", header)
    names = {name for name, level in predicates if int(level) <= floor}
    constants = re.findall(r"(k\w+) =\s+first_level_with\(&FeatureLevel::(\w+)\)", header)
    return names, {constant for constant, name in constants if name in names}


@rule
def only_replay_knows_older_levels(tree):
    if LEVELS_HEADER not in tree.files:
        return
    predicates, constants = names_up_to_the_floor(tree.code(LEVELS_HEADER))
    older = re.compile(
        rf"(?:[lL]evel(?:\(\))?(?:\.load\([\w:]*\))?(?:\.|->|::))({'|'.join(predicates)})\b"
        rf"|(?<!::)\b({'|'.join(constants)})\b"
    )
    for path in production(tree):
        if path.startswith(REPLAYERS):
            continue
        for number, line in tree.code_lines(path):
            match = older.search(line)
            if match and line.strip(" ,") != match[0]:  # that would be an enumerator
                yield path, number, f"{match[1] or match[2]} always holds where clients are served"


@rule
def module_readmes(tree):
    """A module has a README.md, or shares that of the folder around it."""
    for folder in MODULES:
        pages = {f"{each}/README.md" for each in {folder, folder.rpartition("/")[0]} - {"src"}}
        has_headers = any(path.startswith(folder + "/") for path in tree.ending(".h"))
        if has_headers and not pages & set(tree.files):
            yield folder, 1, "a module without README.md"


@rule
def everything_is_built(tree):
    """A source or test that no CMakeLists.txt names, nor a pattern beside it finds, is dead."""
    for path in tree.ending(".cc", "_test.py", "_test.js"):
        *folders, name = path.split("/")
        above = ["/".join(folders[:n] + ["CMakeLists.txt"]) for n in range(len(folders) + 1)]
        above = [list_ for list_ in above if list_ in tree.files]
        lists = [tree.text(list_) for list_ in above]
        named = re.compile(rf"(?<![\w-]){re.escape(name)}\b")
        globs = re.findall(r"\bGLOB(_RECURSE)?\b([^)]*)", lists[-1]) if lists else []
        inner = path.removeprefix(above[-1].removesuffix("CMakeLists.txt")) if above else path
        found = any(
            (recursive or inner.count("/") == each.count("/")) and fnmatch(inner, each)
            for recursive, patterns in globs
            for each in patterns.split()
        )
        if not found and not any(map(named.search, lists)):
            yield path, 1, "is in no CMakeLists.txt"


@rule
def top_level(tree):
    for name in sorted({path.split("/")[0] for path in tree.files}):
        if name not in TOP_LEVEL and not name.startswith("."):
            yield name, 1, "does not belong at the top level"


@rule
def links(tree):
    for path in tree.ending(".md"):
        for number, line in tree.lines(path):
            for target in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "", line)):
                if re.match(r"[a-z]+:|#", target):
                    continue
                file = (tree.root / path).parent / target.split("#")[0]
                if not file.exists() or tree.root.resolve() not in file.resolve().parents:
                    yield path, number, f"the link to {target} leads nowhere"


def python_files(tree):
    for path in dict.fromkeys(tree.ending(".py") + tree.scripts()):
        if path.endswith(".py") or re.match(r"#!.*\bpython3?\b", tree.text(path)):
            yield path


@rule
def python_path_is_left_alone(tree):
    for path in python_files(tree):
        for number, line in tree.lines(path):
            if re.search(r"\bsys\.path\b|^\s*from sys import .*\bpath\b|\bsite\.addsitedir", line):
                yield path, number, "uses the module search path; import from the package `tests`"


@rule
def helpers_are_imported_from_the_package(tree):
    """A script's folder is on the path, so a short name would load a helper a second time."""
    for path in tree.ending(".py"):
        if not path.startswith("tests/"):
            continue
        folder = path.rpartition("/")[0]
        for number, line in tree.lines(path):
            if match := re.match(r"\s*(?:from|import) (\w+)", line):
                module = f"{folder}/{match[1]}"
                is_ours = (tree.root / f"{module}.py").exists() or (tree.root / module).is_dir()
                if is_ours and not any(fnmatch(module, each) for each in SHORT_IMPORTS):
                    yield path, number, f"import it as {module.replace('/', '.')}"


@rule
def scripts(tree):
    for path in tree.scripts():
        if not tree.executable(path):
            yield path, 1, "has a #! line and is not executable"
        if re.match(r"#!.*\bbash\b", tree.text(path)):
            yield from bash_syntax(tree, path)
    for path in python_files(tree):
        try:
            compile(tree.text(path), path, "exec")
        except SyntaxError as error:
            yield path, error.lineno or 1, error.msg


def bash_syntax(tree, path):
    done = subprocess.run(["bash", "-n", str(tree.root / path)], capture_output=True, text=True)
    if done.returncode != 0:
        yield path, 1, done.stderr.strip()
