#!/usr/bin/python3
"""What tools/quickstart installs and says on different systems. The package manager, sudo and cmake
are fakes that record their calls, so nothing on this machine changes."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

TOOLS = pathlib.Path(__file__).resolve().parents[2] / "tools"
REAL = "awk bash cat cut dirname echo env fold grep mkdir mktemp rm sed tail xargs"
FAKES = {
    "id": "echo 1000",
    "uname": "echo x86_64",
    "nproc": "echo 8",
    "sleep": "",
    "cmake": "",
    "sudo": 'if [[ $1 == env ]]; then exec "$@"; fi',
    "dpkg-query": "[[ $3 =~ ^(libknot-dev|ccache)$ ]] || echo installed",
    "apt-cache": r"printf 'ccache:\n  Candidate: (none)\nlibknot-dev:\n  Candidate: 3.2\n'",
    "apt-get": "echo chatter",
}
# Like apt and a package's script, it runs Debian's programs from the path in apt's option.
INSTALL_SERVERS = """
for word; do [[ $word == -oDPkg::Path=* ]] && path=${word#*=}; done
PATH=${path%%:*}:$PATH
set -e
for unit in redis-server.service logrotate.timer; do
  deb-systemd-helper enable $unit
  deb-systemd-invoke start $unit
done
invoke-rc.d --skip-systemd-native redis-server start
"""


class Quickstart(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.bin = self.tree / "bin"
        self.log = self.tree / "build/apt.log"
        self.policy = self.tree / "system/usr/sbin/policy-rc.d"
        self.policy.parent.mkdir(parents=True)
        self.bin.mkdir()
        shutil.copytree(TOOLS, self.tree / "tools", symlinks=True)
        for name in REAL.split():
            (self.bin / name).symlink_to(shutil.which(name))
        for name, body in FAKES.items():
            self.fake(name, body)
        self.write("system/proc/meminfo", f"MemAvailable: {64 << 20} kB")

    def write(self, name, line):
        (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / name).write_text(f"{line}\n")

    def fake(self, name, body):
        (self.bin / name).write_text(f'#!/bin/bash\necho "{name} $*" >>calls\n{body}\n')
        (self.bin / name).chmod(0o755)

    def quickstart(self, system="debian", version="13", code=0):
        """Returns its output."""
        (self.tree / "os-release").write_text(f'ID={system}\nVERSION_ID="{version}"\n')
        done = subprocess.run(
            [self.tree / "tools/quickstart", "--build-only"],
            env={
                "PATH": self.bin,
                "KVORUM_OS_RELEASE": self.tree / "os-release",
                "KVORUM_SYSTEM_ROOT": self.tree / "system",
            },
            start_new_session=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def calls(self, program):
        """The arguments of each call, without options."""
        lines = map(str.split, (self.tree / "calls").read_text().splitlines())
        calls = [words[1:] for words in lines if words[0] == program]
        return [" ".join(word for word in call if word[0] != "-") for call in calls]

    def test_on_debian_it_installs_what_is_missing_quietly_and_allows_warnings(self):
        output = self.quickstart()
        self.assertEqual(self.calls("apt-get"), ["install ccache libknot-dev"])
        self.assertNotIn("chatter", output)
        self.assertNotIn("trying", output + self.quickstart(version="12"))
        self.assertEqual(self.log.read_text(), "kvorum installs ccache libknot-dev\nchatter\n")
        self.assertIn("-DKVORUM_WERROR=OFF", (self.tree / "calls").read_text())

    def test_it_needs_no_root_if_nothing_is_missing(self):
        self.fake("dpkg-query", "echo installed")
        self.assertIn("built build/release/kvorum", self.quickstart())
        self.assertEqual(self.calls("sudo"), [])

    def test_it_refreshes_old_lists_even_if_one_source_is_broken(self):
        self.fake("apt-get", "if [[ $2 == update ]]; then : >fresh; exit 100; fi; [[ -e fresh ]]")
        self.quickstart()
        install = "install ccache libknot-dev"
        self.assertEqual(self.calls("apt-get"), [install, "update", install])

    def test_a_failure_of_apt_shows_its_reason_and_names_the_log(self):
        self.fake("apt-get", "echo E: no space; exit 100")
        reason, advice = self.quickstart(code=1).splitlines()[-2:]
        self.assertEqual(reason, "E: no space")
        self.assertIn(str(self.log), advice)
        self.assertEqual(self.calls("cmake"), [])

    def test_without_root_it_says_what_to_run(self):
        self.fake("sudo", "echo wrong password >&2; exit 1")
        self.assertRegex(self.quickstart(code=1), "wrong password\n.*install ccache libknot-dev")
        (self.bin / "sudo").unlink()
        self.assertRegex(self.quickstart(code=1), "no sudo.*install ccache libknot-dev")

    def test_on_ubuntu_it_tries_with_the_packages_that_exist(self):
        self.fake("apt-get", '[[ "$*" != *ccache* ]]')
        output = self.quickstart("ubuntu", "24.04")
        self.assertIn("this is ubuntu 24.04; trying", output)
        self.assertIn("apt does not offer ccache;", output)
        self.assertEqual(self.calls("apt-get")[-1], "install libknot-dev")
        self.assertIn("built build/release/kvorum", output)

    def test_without_apt_it_names_the_libraries_and_builds_if_they_are_there(self):
        (self.bin / "apt-get").unlink()
        self.assertRegex(self.quickstart("fedora", "42"), "(?s)no apt.*libwiredtiger-dev.*built")
        self.assertEqual(self.calls("sudo"), [])
        self.fake("cmake", "echo no libknot; exit 1")
        output = self.quickstart("fedora", "42", code=1)
        self.assertRegex(output, "(?s)libknot-dev.*no libknot.*configuring failed")

    def test_an_interruption_leaves_no_policy_and_no_service(self):
        with open(self.tree / "tools/packages", "a") as packages:
            packages.write("run redis-server\n")
        self.fake("dpkg-query", "[[ $3 == redis-server ]] || echo installed")
        for name in ("deb-systemd-helper", "deb-systemd-invoke", "invoke-rc.d"):
            self.fake(name, "")
        for signal in (2, 9):
            (self.tree / "calls").write_text("")
            self.fake("apt-get", f"{INSTALL_SERVERS}kill -{signal} 0")
            self.quickstart(code=-signal)
            self.assertEqual([call.split()[0] for call in self.calls("sudo")], ["true", "env"])
            self.assertFalse(self.policy.exists())
            self.assertEqual(self.calls("deb-systemd-invoke") + self.calls("invoke-rc.d"), [])
            self.assertEqual(
                self.calls("deb-systemd-helper"),
                ["update-state redis-server.service", "enable logrotate.timer"],
            )

    def compilers(self):
        self.quickstart()
        return int(self.calls("cmake")[-1].split()[-1])

    def test_it_starts_no_more_compilers_than_fit_into_memory(self):
        self.write("system/sys/fs/cgroup/memory.max", "max")
        self.assertEqual(self.compilers(), 8)
        self.write("system/proc/meminfo", f"MemAvailable: {6 << 20} kB")
        self.assertEqual(self.compilers(), 4)
        self.write("build/release/CMakeCache.txt", "KVORUM_SPARE_MEMORY:BOOL=ON")
        self.assertEqual(self.compilers(), 2)

    def test_it_keeps_within_the_memory_of_a_container(self):
        self.write("system/sys/fs/cgroup/memory/memory.limit_in_bytes", (1 << 63) - 4096)
        self.assertEqual(self.compilers(), 8)
        self.write("system/sys/fs/cgroup/memory/memory.limit_in_bytes", 4 << 30)
        self.assertEqual(self.compilers(), 2)
        self.write("system/sys/fs/cgroup/memory.max", 1 << 30)
        self.assertEqual(self.compilers(), 1)

    def test_it_warns_on_other_processors(self):
        self.fake("uname", "echo aarch64")
        self.assertRegex(self.quickstart(), "(?s)only x86-64, and this is aarch64.*built")


if __name__ == "__main__":
    unittest.main()
