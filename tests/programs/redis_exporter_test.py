#!/usr/bin/python3
"""prometheus-redis-exporter: turns INFO, CONFIG, SLOWLOG, CLIENT LIST and keys into metrics."""

import sys
import urllib.request

from tests.clients import harness
from tests.programs import programs

EXPORTER = "prometheus-redis-exporter"


def scrape(port):
    """The metrics by name with labels."""
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
        lines = page.read().decode().splitlines()
    pairs = (line.rsplit(" ", 1) for line in lines if line and not line.startswith("#"))
    return {name: float(value) for name, value in pairs}


def test(checks, server, processes):
    with server.client() as client:
        client.pipeline([("SET", "a", "1"), ("RPUSH", "jobs", "1", "2", "3")])
        client.pipeline([("SELECT", "4"), ("SET", "b", "1", "EX", "1000"), ("GET", "b")])
    port = harness.free_port()
    address = [f"--redis.addr={programs.url(server)}", f"--web.listen-address=127.0.0.1:{port}"]
    processes.start("exporter", [EXPORTER, *address, "--check-keys=jobs", "--export-client-list"])

    def metrics():
        try:
            return scrape(port)
        except OSError:
            return None

    found = harness.wait_until(metrics, "the exporter answers", pause=0.05)
    for name, value in {
        "redis_up": 1,
        'redis_exporter_last_scrape_error{err=""}': 0,
        'redis_db_keys{db="db0"}': 2,
        'redis_db_keys{db="db4"}': 1,
        'redis_db_keys_expiring{db="db4"}': 1,
        'redis_key_size{db="db0",key="jobs"}': 3,
        'redis_commands_total{cmd="set"}': 2,
        "redis_keyspace_hits_total": 1,
        "redis_config_maxclients": 10000,
    }.items():
        checks.equal(name, found.get(name), value)
    for name in ("memory_used_bytes", "commands_processed_total", "connected_clients"):
        checks.that(f"redis_{name}", found.get(f"redis_{name}", 0) > 0)


if __name__ == "__main__":
    harness.require_program(EXPORTER)
    sys.exit(programs.main(test, __doc__))
