#!/usr/bin/python3
"""`cmake --install` into a temporary prefix, and whether the installed files fit the program."""

import pathlib
import re
import sys
import tempfile

from tests.clients import harness
from tests.packaging.manager import allowed_calls
from tests.packaging.service import BUILD_TREE, node, run, settings, write_everything

COMPLETE = """source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
_kvorum "$1" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"; echo "${COMPREPLY[@]}"
"""


def check_manual(checks, prefix):
    page = (prefix / "share/man/man1/kvorum.1").read_text().replace("\\-", "-")
    terms = " ".join(re.findall(r"^\.TP\n\.B\n\\&(.*)", page, re.MULTILINE))
    flag = re.compile(r"--[a-z]+(?:[.-]\w+)*")
    for subcommand in ("run", "register", "watch"):
        text = run(prefix / "bin/kvorum", subcommand, "--help")
        absent = set(flag.findall(text)) - set(flag.findall(terms))
        checks.equal(f"the man page has every flag of {subcommand}", absent, set())


def check_completion(checks, prefix):
    script = prefix / "share/bash-completion/completions/kvorum"
    for typed, want in {
        "regi": "register",
        "--data-d": "--data-dir",
        "restore --node.data-d": "--node.data-dir",
        "watch --templ": "--template",
        "--log.format ": "text json",
        "--config ": "",
    }.items():
        got = run("bash", "-c", COMPLETE, script, prefix / "bin/kvorum", *typed.split(" "))
        checks.equal(f"completion of '{typed}'", got, want)


def traced_calls(prefix):
    port, dns_port, trace = harness.free_port(), harness.free_port(), prefix / "trace"
    # With -D the node remains our child, so that it receives our signals.
    command = ["strace", "-Df", "-o", trace, prefix / "bin/kvorum", *harness.cache_arguments]
    command += ["--config", prefix / "share/kvorum/kvorum.yaml", "--data-dir", prefix / "data"]
    command += [f"--port={port}", f"--dns-port={dns_port}", f"--peer-port={harness.free_port()}"]
    with node(command, port) as client:
        write_everything(client)
        run("dig", "@127.0.0.1", "-p", str(dns_port), "+tries=10", "service.kvorum", "SOA")
    return set(re.findall(r"^\d+ +(\w+)\(", trace.read_text(), re.MULTILINE))


def verified_unit(checks, prefix, name):
    unit = prefix / "lib/systemd/system" / name
    program = settings(unit, "ExecStart")[0].split()[0]
    checks.equal(f"{name} starts the installed program", program, f"{prefix}/bin/kvorum")
    warnings = run("systemd-analyze", "verify", "--man=no", unit)
    checks.that(f"systemd accepts {name}", name not in warnings, warnings)
    return unit


def check_agent_unit(checks, prefix):
    allowed = allowed_calls(verified_unit(checks, prefix, "kvorum-agent.service"))
    node_calls = allowed_calls(prefix / "lib/systemd/system/kvorum.service")
    script_calls = {"clone3", "execve", "setsid", "close_range", "pidfd_open", "kill", "wait4"}
    checks.equal("the agent may run scripts", (node_calls | script_calls) - allowed, set())


def check_unit(checks, prefix):
    unit = verified_unit(checks, prefix, "kvorum.service")
    used = traced_calls(prefix)
    checks.contains("the trace covers writes", used, "fdatasync")
    checks.equal("the filter allows every system call", used - allowed_calls(unit), set())


def main():
    for program in ("dig", "strace", "systemd-analyze"):
        harness.require_program(program)
    checks = harness.Checks()
    with tempfile.TemporaryDirectory(prefix="kvorum-test-") as folder:
        run("cmake", "--install", BUILD_TREE, "--prefix", folder)
        for check in (check_manual, check_completion, check_unit, check_agent_unit):
            check(checks, pathlib.Path(folder))
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
