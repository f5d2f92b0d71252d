#!/usr/bin/env python3
"""`kvorum register` and `kvorum watch` as the first process of their own namespaces."""

import os
import pathlib
import signal
import subprocess
import unittest

from tests.cli.watch_case import WAIT_SECONDS, WatchCase
from tests.clients import harness

UNSHARE = ["unshare", "--map-root-user", "--mount", "--pid", "--fork", "--kill-child"]
# Leaves an orphan, and waits until that has been reaped.
PROGRAM = """
(sh -c 'echo $$ > orphan' &)
until test -s orphan; do sleep 0.01; done
while kill -0 $(cat orphan) 2>/dev/null; do sleep 0.01; done
trap 'exit 7' TERM
echo reaped > state
while :; do sleep 0.01; done
"""


class FirstProcess(WatchCase):
    def contain(self, setup, *arguments):
        command = [*UNSHARE, "sh", "-ec", f'{setup}\nexec "$@"', "sh", *self.command(*arguments)]
        with open(self.folder / "err", "w") as err:
            process = subprocess.Popen(
                command, cwd=self.folder, stderr=err, preexec_fn=harness.die_with_parent
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_orphans_are_reaped_and_signals_and_the_status_are_passed_on(self):
        for arguments in (["register", "web/a", "10.0.0.1:80"], ["watch", "conf/*", "--env"]):
            for name in ("orphan", "state"):
                (self.folder / name).unlink(missing_ok=True)
            process = self.contain("", *arguments, "--", "sh", "-c", PROGRAM)
            self.wait_for("state", "reaped")
            threads = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
            os.kill(int(threads.read_text()), signal.SIGTERM)
            self.assertEqual(process.wait(WAIT_SECONDS), 7)
            self.assertEqual(self.call("DBSIZE"), 0)

    def test_a_file_that_is_mounted_into_a_read_only_folder_is_rendered_and_restored(self):
        (self.folder / "template").write_text("{{conf/a}}")
        (self.folder / "outside").write_text("a long old text")
        setup = """mkdir etc; mount -t tmpfs none etc; touch etc/conf; mount --bind outside etc/conf
            mount -o remount,ro,bind etc; mount -t tmpfs none /var/tmp"""
        self.call("SET", "conf/a", "new")
        flags = ["--template", "template", "--to", "etc/conf", "--check", "! grep -q bad etc/conf"]
        self.contain(setup, "watch", "conf/*", *flags)
        self.wait_for("err", "updated")
        self.call("SET", "conf/a", "bad")
        self.wait_for("err", "stays as it was")
        self.assertEqual(self.read("outside"), "new")


if __name__ == "__main__":
    if subprocess.run([*UNSHARE, "true"], capture_output=True).returncode != 0:
        harness.skip("this user may not create namespaces")
    unittest.main()
