"""A real Prometheus discovers its targets through /sd/prometheus, and follows their changes."""

import json
import pathlib
import tempfile

from tests.clients import harness
from tests.http.monitoring import WAIT_SECONDS, get, program, wait_until

CONFIGURATION = """
scrape_configs:
  - job_name: services
    scrape_interval: 1s
    http_sd_configs:
      - url: http://{address}/sd/prometheus
        refresh_interval: 200ms
    relabel_configs:
      - source_labels: [__meta_kvorum_service]
        target_label: job
      - source_labels: [__meta_kvorum_instance]
        target_label: instance
      - source_labels: [__meta_kvorum_tags, __meta_kvorum_metadata_a_b, __meta_kvorum_health]
        regex: ".*,canary,.*;c;critical"
        action: drop
"""


def prometheus(folder, port, address):
    (folder / "prometheus.yml").write_text(CONFIGURATION.format(address=address))
    return program(
        "prometheus",
        f"--config.file={folder / 'prometheus.yml'}",
        f"--storage.tsdb.path={folder / 'data'}",
        f"--web.listen-address=127.0.0.1:{port}",
        "--log.level=warn",
    )


def targets(port):
    active = json.loads(get(port, "/api/v1/targets"))["data"]["activeTargets"]
    return {"{job}/{instance}".format(**each["labels"]): each["health"] for each in active}


def main():
    harness.require_program("prometheus")
    http, port = harness.free_port(), harness.free_port()
    address = f"127.0.0.1:{http}"
    with (
        harness.running("kvorum", "--http.port", str(http)) as server,
        harness.Client(server.port, timeout=WAIT_SECONDS) as redis,
        tempfile.TemporaryDirectory() as folder,
    ):
        redis.call("SET", "services/web/a", address)
        redis.call("HSET", "services/db", "b", address, b"\xff", address)
        with prometheus(pathlib.Path(folder), port, address):
            wait_until(lambda: targets(port) == {"web/a": "up", "db/b": "up"}, "both are scraped")
            redis.call("PEXPIRE", "services/web/a", 1)
            redis.call("SET", "services/web/c", address)
            wait_until(lambda: set(targets(port)) == {"web/c", "db/b"}, "one is replaced")
            value = json.dumps({"host": address, "tags": ["canary"], "meta": {"a-b": "c", "é": ""}})
            redis.call("MSET", "services/web/c", value, "services/_health/web/c/_maintenance", "")
            wait_until(lambda: set(targets(port)) == {"db/b"}, "one is dropped by its labels")


if __name__ == "__main__":
    main()
