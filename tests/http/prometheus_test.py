#!/usr/bin/env python3
"""promtool accepts the metrics and the files in tools/monitoring. Prometheus scrapes three nodes,
finds data for every alert and every Grafana panel, and raises alerts when nodes die."""

import json
import re
import subprocess
import sys
import urllib.parse

from tests.clients import harness
from tests.http.monitoring import (
    SHIPPED,
    adapt,
    empty_cluster,
    get,
    join_three,
    program,
    wait_until,
)

RULE_TESTS = harness.ROOT / "tests/http/alerts_test.yml"


def promtool(checks, *arguments, text=""):
    result = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True)
    name = f"promtool {arguments[0]} {arguments[1]}"
    checks.that(name, result.returncode == 0, result.stdout + result.stderr)


def check_files(checks):
    promtool(checks, "check", "config", SHIPPED / "prometheus.yml")
    promtool(checks, "check", "rules", SHIPPED / "alerts.yml")
    promtool(checks, "test", "rules", RULE_TESTS)
    alerts = re.findall(r"alert: (\w+)", (SHIPPED / "alerts.yml").read_text())
    tested = re.findall(r"alertname: (\w+)", RULE_TESTS.read_text())
    checks.equal("every alert has a test", tested, alerts)


def expiring_certificate(folder):
    """The arguments for peer TLS with a certificate that expires in two days."""
    certificate, key = str(folder / "node.crt"), str(folder / "node.key")
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days", "2", "-subj",
         "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
        check=True, capture_output=True,
    )  # fmt: skip
    files = ["--tls.cert-file", certificate, "--tls.key-file", key]
    return [*files, "--tls.peer-ca-file", certificate, "--tls.peers", "yes"]


def prometheus(folder, port, targets):
    """Runs Prometheus with the shipped files, but with shorter intervals."""
    addresses = {f"10.0.0.{node.name}:9379": target for node, target in targets.items()}
    no_receiver = {'["localhost:9093"]': "[]"}
    configuration = adapt("prometheus.yml", folder, {"10s": "1s", **no_receiver, **addresses})
    adapt("alerts.yml", folder, {"for: 1m": "for: 1s", "for: 30s": "for: 1s"})
    return program(
        "prometheus",
        f"--config.file={configuration}",
        f"--storage.tsdb.path={folder / 'prometheus'}",
        f"--web.listen-address=127.0.0.1:{port}",
        "--log.level=warn",
    )


def query(port, expression):
    """The labels of each series in the result."""
    answer = get(port, "/api/v1/query?" + urllib.parse.urlencode({"query": expression}))
    return [series["metric"] for series in json.loads(answer)["data"]["result"]]


def check_queries(port):
    selectors = re.findall(r"kvorum_\w+(?:\{.*?\})?", (SHIPPED / "alerts.yml").read_text())
    for selector in sorted(set(selectors)):
        wait_until(lambda: query(port, selector), f"{selector} exists")
    for panel in json.loads((SHIPPED / "grafana.json").read_text())["panels"]:
        for target in panel["targets"]:
            filled = target["expr"].replace("$cluster", "main").replace("$__rate_interval", "1m")
            wait_until(lambda: query(port, filled), f"the panel '{panel['title']}' has data")


def check_alerts(port, cluster, targets):
    def firing(name, label="instance"):
        found = query(port, f'ALERTS{{alertname="Kvorum{name}", alertstate="firing"}}')
        return {labels[label] for labels in found}

    everyone = {f"127.0.0.1:{node.port}" for node in targets}
    wait_until(lambda: firing("CertificateExpires", "subject") >= everyone, "certificates expire")
    leader = cluster.wait_leader()
    leader.kill()
    wait_until(lambda: firing("NodeDown") == {targets[leader]}, "the dead node is reported")
    dead = f"127.0.0.1:{leader.port}"
    wait_until(lambda: dead in firing("MemberDown", "subject"), "the members report it too")
    cluster.follower().kill()
    wait_until(lambda: firing("NoLeader", "cluster") == {"main"}, "the lost majority is reported")
    for node in cluster.nodes:
        if not node.running():
            node.launch()
    wait_until(lambda: not firing("NodeDown") | firing("NoLeader", "cluster"), "both alerts end")


def main():
    for name in ("prometheus", "promtool", "openssl"):
        harness.require_program(name)
    checks = harness.Checks()
    check_files(checks)
    with empty_cluster() as cluster:
        tls = expiring_certificate(cluster.folder)
        http_ports = join_three(cluster, *tls)
        targets = {node: f"127.0.0.1:{port}" for node, port in http_ports.items()}
        port = harness.free_port()
        with prometheus(cluster.folder, port, targets):
            cluster.write("key", "value")
            for node, http_port in http_ports.items():
                with node.client() as client:
                    client.pipeline([("GET", "key"), ("AUTH", "nobody", "wrong")])
                node.call("RAFT", "ARCHIVE", "REPORT", "auto", "none", 0, 0)
                promtool(checks, "check", "metrics", text=get(http_port, "/metrics"))
            wait_until(lambda: len(query(port, "kvorum_ready == 1")) == 3, "three nodes are ready")
            replica = cluster.join(replica=True, arguments=tls)
            check_queries(port)
            cluster.forget(replica)
            check_alerts(port, cluster, targets)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
