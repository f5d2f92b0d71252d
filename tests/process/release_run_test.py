"""The runner of `tools/test --release`, on a small repository with a few tests."""

import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest

RUNNER = pathlib.Path(__file__).resolve().parents[2] / "tools/release/run.py"
NAMES = ["asan.store", "cluster.kill9", "docs", "packaging.trixie_root"]


class ReleaseRun(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "-q", self.tree], check=True)
        self.write(".gitignore", "build")
        self.write("src/main.cc", "")
        lines = []
        for place, name in enumerate(NAMES):
            self.script(name, "true")
            lines.append(f"add_test({name} sh {self.tree}/tests/{name})")
            lines.append(
                f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77 COST {9 - place})"
            )
        self.write("build/CTestTestfile.cmake", "\n".join(lines))
        self.command = [sys.executable, "-B", RUNNER, "--test-dir", "build", "--output-on-failure"]

    def write(self, path, text):
        (self.tree / path).parent.mkdir(exist_ok=True)
        (self.tree / path).write_text(text)

    def script(self, name, text):
        self.write(f"tests/{name}", f"echo {name} >>ran\n{text}\n")

    def ran(self, *flags, fails=False, **variables):
        self.write("build/ran", "")
        done = subprocess.run(
            [*self.command, *flags], cwd=self.tree, env=os.environ | variables,
            capture_output=True, text=True,
        )
        self.output = done.stdout + done.stderr
        self.assertEqual(done.returncode != 0, fails, self.output)
        return sorted((self.tree / "build/ran").read_text().split())

    def test_parts_add_up_to_a_whole_run(self):
        self.assertEqual(self.ran("--part", "asan", "--part=systems"), [NAMES[0], NAMES[3]])
        self.assertEqual(self.ran("--status", fails=True), [])
        self.assertEqual(self.ran("--part", "main", "-R", "kill|store"), ["cluster.kill9"])
        self.assertEqual(self.ran("--resume"), ["docs"])
        self.assertEqual(self.ran("--resume"), [])
        self.assertEqual(self.ran("--status"), [])
        self.assertEqual(self.ran(), NAMES)

    def test_an_unknown_part_is_refused(self):
        self.assertEqual(self.ran("--part", "most", fails=True), [])
        self.assertIn("compatibility", self.output)

    def test_a_change_repeats_the_tests_that_it_affects(self):
        self.ran()
        self.write("src/README.md", "new")
        self.assertEqual(self.ran("--resume"), ["docs"])
        self.script("cluster.kill9", ": changed")
        self.assertEqual(self.ran("--resume"), ["cluster.kill9", "docs"])
        self.write("src/main.cc", "changed")
        self.assertEqual(self.ran("--resume"), NAMES)
        self.assertEqual(self.ran("--resume", KVORUM_KILLS="1"), NAMES)

    def test_failures_and_skips_are_repeated_and_remembered(self):
        self.script("asan.store", "test -e mended")
        self.script("docs", "exit 77")
        self.ran(fails=True)
        self.write("build/mended", "")
        self.assertEqual(self.ran("--resume", fails=True), ["asan.store", "docs"])
        self.ran("--status", fails=True)
        self.assertIn("passed only when repeated: asan.store", self.output)
        self.assertIn("failed or skipped: docs", self.output)

    def test_a_test_that_passes_only_when_repeated_fails_the_run_until_it_is_mended(self):
        self.script("docs", "test -e warm")
        self.ran(fails=True)
        self.write("build/warm", "")
        self.assertEqual(self.ran("--resume", fails=True), ["docs"])
        self.ran("--status", fails=True)
        self.ran(fails=True)
        self.assertIn("passed only when repeated: docs", self.output)
        self.script("docs", "true")
        self.assertEqual(self.ran("--resume"), ["docs"])
        self.ran("--status")

    def test_the_results_of_an_inner_ctest_do_not_count(self):
        self.script("asan.store", "echo '2/9 Test #2: docs ....   Passed  1 sec'; false")
        self.ran("--part", "asan", fails=True)
        self.assertIn("docs", self.ran("--resume", fails=True))

    def test_a_killed_run_keeps_its_results(self):
        self.script("docs", "test -e mended || exec sleep 60")
        with subprocess.Popen(
            self.command, cwd=self.tree, stdout=subprocess.PIPE, text=True, start_new_session=True
        ) as runner:
            next(line for line in runner.stdout if "Start 3: docs" in line)
            os.killpg(runner.pid, signal.SIGKILL)
        self.write("build/mended", "")
        self.assertEqual(self.ran("--resume"), NAMES[2:])


if __name__ == "__main__":
    unittest.main()
