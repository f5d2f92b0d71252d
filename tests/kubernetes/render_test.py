#!/usr/bin/python3
"""What Helm makes of the chart without a cluster: names, versions, and refusals of wrong values."""

import subprocess
import tempfile
import unittest

from tests.clients import harness
from tests.kubernetes.control_plane import program
from tests.kubernetes.release import CHART, helm

try:
    import yaml
except ImportError:
    harness.missing("python3-yaml")

HELM = program("KVORUM_HELM", "helm")
IMAGE = "--set=image.repository=kvorum"
STANDBY = "voters.count=0,readReplicas.count=2,peers.join={a.east:7379},auth.existingSecret=a"


def run(*arguments):
    with tempfile.TemporaryDirectory(prefix="kvorum-test-") as home:
        return helm(HELM, home, *arguments)


class Chart(unittest.TestCase):
    def render(self, kind, *settings, release="db"):
        done = run("template", release, CHART, IMAGE, *(f"--set={each}" for each in settings))
        self.assertEqual(done.returncode, 0, done.stderr)
        return [each for each in yaml.safe_load_all(done.stdout) if each and each["kind"] == kind]

    def test_lint_has_no_findings(self):
        done = run("lint", "--strict", CHART, IMAGE)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_the_default_tag_is_the_version_of_the_program(self):
        version = subprocess.check_output([harness.binary(), "--version"], text=True).split()[1]
        (voters,) = self.render("StatefulSet")
        for container in voters["spec"]["template"]["spec"]["containers"]:
            self.assertEqual(container["image"], f"kvorum:{version}")

    def test_the_pods_run_as_the_user_of_the_image(self):
        security = self.render("StatefulSet")[0]["spec"]["template"]["spec"]["securityContext"]
        user = f"\nUSER {security['runAsUser']}:{security['runAsGroup']}\n"
        self.assertIn(user, (CHART.parent / "Dockerfile").read_text())

    def test_a_node_can_write_to_its_temporary_folder(self):
        for members in self.render("StatefulSet", "readReplicas.count=1"):
            pod = members["spec"]["template"]["spec"]
            node = pod["containers"][0]
            (folder,) = (each["value"] for each in node["env"] if each["name"] == "TMPDIR")
            (mount,) = (each for each in node["volumeMounts"] if each["mountPath"] == folder)
            self.assertNotIn("readOnly", mount)

    def test_names_are_valid_and_differ(self):
        releases = ["kvorum", "db", "123", "true", "a.b", "x" * 52 + "a", "x" * 52 + "b"]
        names = set()
        for release in releases:
            for each in self.render("StatefulSet", "readReplicas.count=1", release=release):
                self.assertRegex(each["metadata"]["name"], r"^[a-z][a-z0-9-]{0,50}[a-z0-9]$")
                labels = each["spec"]["template"]["metadata"]["labels"]
                self.assertEqual(labels["app.kubernetes.io/instance"], release)
                names.add(each["metadata"]["name"])
        self.assertEqual(len(names), 2 * len(releases))

    def test_existing_secrets_leave_nothing_to_generate(self):
        own = ["auth.existingSecret=a", "tls.enabled=true", "tls.existingSecret=b"]
        self.assertEqual(self.render("Secret", *own), [])

    def pods(self, *settings):
        return [each["spec"]["template"] for each in self.render("StatefulSet", *settings)]

    def probe(self, *settings):
        return self.pods(*settings)[-1]["spec"]["containers"][0]["readinessProbe"]

    def options(self, *settings):
        (config,) = self.render("ConfigMap", *settings)
        return yaml.safe_load(config["data"]["kvorum.yaml"])

    def listed(self, *settings):
        join = self.options(*settings)["raft"]["join"]
        return [address.split(".")[0].removeprefix("db-kvorum-") for address in join]

    def test_all_members_are_listed_without_a_restart(self):
        more = "readReplicas.count=1,peers.join={b.west:7379}"
        self.assertEqual(self.listed(more), ["0", "1", "2", "replica-0", "b"])
        self.assertEqual(self.pods(more)[0], self.pods("voters.count=1")[0])

    def test_cut_off_replicas_stay_unless_that_is_switched_off(self):
        for value, path in {"true": "/ready?eventual", "false": "/ready"}.items():
            probe = self.probe(f"readReplicas.count=1,keepCutOffReplicas={value}")
            self.assertEqual(probe["httpGet"]["path"], path)

    def test_an_update_pauses_even_if_kubernetes_ignores_min_ready_seconds(self):
        self.assertEqual(self.probe("minReadySeconds=7")["initialDelaySeconds"], 7)
        own = self.probe("probes.readiness.initialDelaySeconds=0")
        self.assertEqual(own["initialDelaySeconds"], 0)

    def test_budgets_have_a_policy_for_unready_pods(self):
        field = "unhealthyPodEvictionPolicy"
        for policy, *settings in (["AlwaysAllow"], ["IfHealthyBudget", f"{field}=IfHealthyBudget"]):
            budgets = self.render("PodDisruptionBudget", "readReplicas.count=1", *settings)
            self.assertEqual([each["spec"][field] for each in budgets], [policy] * 2)

    def test_values_that_older_releases_lack_have_their_defaults(self):
        """`helm upgrade --reuse-values` does not read the new values.yaml."""
        older = "etcd=null,peers=null,keepCutOffReplicas=null,unhealthyPodEvictionPolicy=null"
        for kind in ("StatefulSet", "PodDisruptionBudget", "ConfigMap", "Service"):
            self.assertEqual(self.render(kind, older), self.render(kind))

    def test_a_standby_has_only_replicas_and_they_take_backups(self):
        self.assertEqual(self.listed(STANDBY), ["replica-0", "replica-1", "a"])
        (pod,) = self.pods(STANDBY, "peers.domain=west")
        node, backup = pod["spec"]["containers"]
        self.assertIn("--replica", node["args"])
        self.assertIn("--raft.advertise=$(POD_NAME).west:7379", node["args"])
        self.assertEqual(backup["name"], "backup")

    def test_each_pod_can_have_a_load_balancer(self):
        settings = ["peers.service.enabled=true", "peers.service.annotations.name=a-{pod}.west"]
        names = [
            each["metadata"]["annotations"]["name"]
            for each in self.render("Service", STANDBY, *settings)
            if each["spec"].get("type") == "LoadBalancer"
        ]
        self.assertEqual(names, ["a-db-kvorum-replica-0.west", "a-db-kvorum-replica-1.west"])

    def test_the_etcd_port_is_closed_unless_it_is_enabled(self):
        self.assertNotIn("etcd", self.options())
        for enabled, ports in {"false": [], "true": [2379] * 5}.items():
            settings = f"readReplicas.count=1,etcd.enabled={enabled}"
            specs = [each["spec"] for each in self.render("Service", settings)]
            specs += [pod["spec"]["containers"][0] for pod in self.pods(settings)]
            found = [port for spec in specs for port in spec["ports"] if port["name"] == "etcd"]
            self.assertEqual([port.get("port") or port["containerPort"] for port in found], ports)

    def test_the_etcd_port_follows_the_tls_values(self):
        for settings, wanted in {
            "tls.enabled=false": [False, None],
            "tls.enabled=true": [True, None],
            "tls.enabled=true,config.etcd.auth_clients=optional": [True, "optional"],
            "tls.enabled=true,tls.authClients=true": [True, "yes"],
        }.items():
            etcd = self.options("etcd.enabled=true", settings)["etcd"]
            self.assertEqual([etcd["tls"], etcd.get("auth_clients")], wanted)

    def test_wrong_values_are_refused(self):
        for setting, word in {
            "image.repository=": "Dockerfile",
            "replicaCount=3": "replicaCount",
            "voters.count=2": "count",
            "voters.count=0": "set readReplicas.count",
            "voters.count=0,readReplicas.count=1": "set peers.join",
            f"{STANDBY},auth.existingSecret=": "set auth.existingSecret",
            f"{STANDBY},tls.enabled=true": "set tls.existingSecret",
            "tls.authClients=true": "set tls.enabled",
            "tls.existingSecret=a": "set tls.enabled",
            "peers.join={no-port}": "join",
            "voters.site=a b": "site",
            "readReplicas.count=-1": "count",
            "backup.every=daily": "every",
            "offsite.backup.destination=s3:a,offsite.existingSecret=a": "set offsite.backup.rec",
            "offsite.backup.destination=no-remote": "destination",
            "offsite.backup.recipients={AGE-SECRET-KEY-1}": "recipients",
            "offsite.archive.destination=s3:a": "set archive.enabled",
            "offsite.archive.destination=s3:a,archive.enabled=true": "set offsite.existingSecret",
            "config.server.port=1": "the chart sets server.port",
            "config.server.requirepass=a": "the chart sets server.requirepass",
            "etcd.enabled=true,config.etcd.tls=true": "the chart sets etcd.tls",
            "config.raft.join=a": "the chart sets raft.join",
        }.items():
            with self.subTest(setting):
                done = run("template", "db", CHART, IMAGE, f"--set={setting}")
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(word, done.stderr)


if __name__ == "__main__":
    unittest.main()
