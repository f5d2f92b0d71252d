#!/usr/bin/env python3
"""The Python examples of the manual also work with redis-py 7, which reconnects and retries by
default. tests/docs runs them with Debian's redis-py."""

import subprocess
import sys

from tests.clients import harness
from tests.topology.defaults.clients import python_with_redis_py7

if __name__ == "__main__":
    script = harness.ROOT / "tests/docs/docs_test.py"
    command = [python_with_redis_py7(), "-B", script, "docs/guides/python-and-node.md"]
    sys.exit(subprocess.call(command, preexec_fn=harness.die_with_parent))
