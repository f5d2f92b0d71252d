"""The program, its replies, the package and the chart agree on the version."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.clients import harness

try:
    import yaml
except ImportError:
    harness.missing("python3-yaml")


def output(*command, **options):
    return subprocess.check_output(command, text=True, **options)


class Version(unittest.TestCase):
    def setUp(self):
        self.version, self.level = re.fullmatch(
            r"kvorum (\d+\.\d+\.\d+) \(commit \S+, feature level (\d+)\)\n",
            output(harness.binary(), "--version"),
        ).groups()

    def test_a_new_node_reports_the_version_and_the_level(self):
        with harness.running("kvorum") as server, server.client() as client:
            client.call("SET", "key", "value")
            info = client.call("INFO", "everything").decode()
        self.assertIn(f"\nkvorum_version:{self.version}\r", info)
        self.assertIn(f"feature_level:{self.level}\r", info)

    def test_the_chart_and_the_package_have_the_version(self):
        chart = yaml.safe_load((harness.ROOT / "tools/packaging/helm/Chart.yaml").read_text())
        self.assertEqual({chart["version"], chart["appVersion"]}, {self.version})
        package = pathlib.Path(harness.binary()).with_name("CPackConfig.cmake").read_text()
        self.assertIn(f'CPACK_PACKAGE_VERSION "{self.version}"', package)


class Commit(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.tree / "file").write_text("one")
        git = ["git", "-C", self.tree, "-c", "user.name=test", "-c", "user.email=a@example.invalid"]
        for command in ("init -q", "add file", "commit -q --no-gpg-sign -m one", "tag -m v1 v1"):
            output(*git, *command.split())
        self.head = output(*git, "rev-parse", "HEAD")[:12]

    def commit(self, source, named=""):
        file, script = self.tree / "commit.cc", harness.ROOT / "tools/cmake/commit.cmake"
        environment = os.environ | {"KVORUM_COMMIT": named}
        output("cmake", f"-DSOURCE={source}", f"-DOUTPUT={file}", "-P", script, env=environment)
        return re.search(r'return "(.*)"', file.read_text())[1]

    def test_a_clone_names_its_commit_and_whether_it_has_changes(self):
        self.assertEqual(self.commit(self.tree), self.head)
        (self.tree / "file").write_text("changed")
        self.assertEqual(self.commit(self.tree), f"{self.head}-dirty")

    def test_a_copy_inside_another_repository_has_only_the_commit_that_it_is_given(self):
        (self.tree / "copy").mkdir()
        self.assertEqual(self.commit(self.tree / "copy"), "unknown")
        self.assertEqual(self.commit(self.tree / "copy", "abc123"), "abc123")


if __name__ == "__main__":
    unittest.main()
