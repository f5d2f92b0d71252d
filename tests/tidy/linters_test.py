#!/usr/bin/env python3
"""Each linter rejects a mistake in a new file, and ignores the same mistake in an exempt one."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from linters import EXEMPT

HERE = pathlib.Path(__file__).resolve().parent
SKIPPED = 77


class Linters(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def lint(self, code, script, *arguments):
        done = subprocess.run(
            [sys.executable, "-B", HERE / script, *arguments, self.root],
            env=os.environ | {"XDG_CACHE_HOME": str(self.root / "build")},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if done.returncode == SKIPPED:  # never with CI=true
            self.skipTest(done.stdout)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def expect(self, linter, ending, text, finding):
        self.write(EXEMPT, f"tools/older{ending}\n")
        self.write(f"tools/older{ending}", text)
        self.write(f"tools/newer{ending}", text)
        output = self.lint(1, "linters.py", linter)
        self.assertRegex(output, f"(?s)tools/newer.*{finding}")
        self.assertNotIn("tools/older", output)

    def test_flake8(self):
        self.expect("flake8", ".py", "import os\n", "F401")

    def test_mypy_reads_scripts_without_an_ending(self):
        self.expect("mypy", "", "#!/usr/bin/python3\ndef f(x): pass\n", "no-untyped-def")

    def test_shellcheck(self):
        self.expect("shellcheck", "", "#!/usr/bin/env bash\nls $1\n", "SC2086")

    def test_eslint(self):
        self.expect("eslint", ".js", "console.log(unknown);\n", "no-undef")

    def test_go_vet(self):
        program = "package main\nfunc main() { x := 1; x = x }\n"
        self.expect("go_vet", ".go", program, "self-assignment")

    def test_the_list_names_only_files_that_exist(self):
        self.write(EXEMPT, "# A comment.\ntools/moved.py\n")
        self.assertIn("there is no tools/moved.py", self.lint(1, "linters.py", "exempt"))

    def test_clang_tidy_tells_the_members_of_a_unity_file_apart(self):
        unity = "build/tests/CMakeFiles/a.dir/Unity/unity_0_cxx.cxx"
        self.write(EXEMPT, "tests/older.cc\ntests/older.h\n")
        self.write("tests/older.h", "#pragma once\ntypedef int InOldHeader;\n")
        self.write("tests/newer.h", "#pragma once\ntypedef int InNewHeader;\n")
        self.write("tests/older.cc", '#include "newer.h"\ntypedef int InOldSource;\n')
        self.write("tests/newer.cc", '#include "older.h"\ntypedef int InNewSource;\n')
        members = [self.root / "tests" / name for name in ("older.cc", "newer.cc")]
        self.write(unity, "".join(f'#include "{path}"\n' for path in members))
        command = f"c++ -Winvalid-pch -include build/cmake_pch.hxx -o a.o -c {unity}"
        row = {"directory": str(self.root), "file": str(self.root / unity), "command": command}
        self.write("build/compile_commands.json", json.dumps([row]))
        output = self.lint(1, "clang_tidy.py", self.root / "build")
        self.assertIn("InNewSource", output)
        self.assertIn("InNewHeader", output)
        self.assertNotIn("InOld", output)
        self.write("tests/newer.h", "#pragma once\n")
        self.write("tests/newer.cc", '#include "older.h"\n')
        self.lint(0, "clang_tidy.py", self.root / "build")
        self.write("tests/newer.h", "#pragma once\n#define TWICE(x) x * 2\n")
        self.assertIn("macro-parentheses", self.lint(1, "clang_tidy.py", self.root / "build"))


if __name__ == "__main__":
    unittest.main()
