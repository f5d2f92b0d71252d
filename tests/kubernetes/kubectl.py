#!/usr/bin/python3
"""The `kubectl` of shell.py. Passes `exec` and `logs`, which need a real kubelet, to the simulated
pods, and every other verb to the real kubectl. Refuses flags that it does not know."""

import argparse
import json
import os
import pathlib
import subprocess
import sys


def parser(verb):
    result = argparse.ArgumentParser(f"kubectl {verb}", allow_abbrev=False)
    result.add_argument("pod")
    result.add_argument("-c", "--container")
    return result


def find_container(options):
    pods = json.loads(pathlib.Path(os.environ["SIMULATED_PODS"]).read_text())
    pod = pods.get(options.pod) or sys.exit(f"there is no pod {options.pod}")
    name = options.container or pod["default"]
    return pod["containers"].get(name) or sys.exit(f"{options.pod} has no container {name}")


def logs(words):
    container = find_container(parser("logs").parse_args(words))
    sys.stdout.buffer.write(pathlib.Path(container["log"]).read_bytes())


def execute(words):
    if "--" not in words:
        sys.exit("kubectl exec needs -- before the command")
    end, flags = words.index("--"), parser("exec")
    flags.add_argument("-i", "--stdin", action="store_true")
    options = flags.parse_args(words[:end])
    container = find_container(options)
    if not container["runs"]:
        sys.exit(f"the container in {options.pod} is not running")
    stdin = None if options.stdin else subprocess.DEVNULL
    return subprocess.call(container["prefix"] + words[end + 1 :], stdin=stdin)


if __name__ == "__main__":
    if simulated := {"exec": execute, "logs": logs}.get(sys.argv[1]):
        sys.exit(simulated(sys.argv[2:]))
    os.execv(os.environ["REAL_KUBECTL"], ["kubectl", *sys.argv[1:]])
