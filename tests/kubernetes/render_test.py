#!/usr/bin/python3
"""What Helm makes of the chart without a cluster: names, versions, and refusals of wrong values."""

import subprocess
import tempfile
import unittest

from control_plane import harness, program
from release import CHART, helm

try:
    import yaml
except ImportError:
    harness.missing("python3-yaml")

HELM = program("KVORUM_HELM", "helm")
IMAGE = "--set=image.repository=kvorum"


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

    def test_wrong_values_are_refused(self):
        for setting, word in {
            "image.repository=": "Dockerfile",
            "replicaCount=3": "replicaCount",
            "voters.count=2": "count",
            "voters.site=a b": "site",
            "readReplicas.count=-1": "count",
            "backup.every=daily": "every",
            "config.server.port=1": "the chart sets server.port",
            "config.server.requirepass=a": "the chart sets server.requirepass",
            "config.raft.join=a": "the chart sets raft.join",
        }.items():
            with self.subTest(setting):
                done = run("template", "db", CHART, IMAGE, f"--set={setting}")
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(word, done.stderr)


if __name__ == "__main__":
    unittest.main()
