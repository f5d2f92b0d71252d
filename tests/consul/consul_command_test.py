"""`consul kv`, `consul lock` and `consul watch`, through kill -9 of the leader."""

import itertools
import json
import os
import pathlib
import subprocess
import tempfile

from tests.clients import harness
from tests.consul.agents import consul_program
from tests.consul.kv_support import FailOverCase, main, wait_until


class Commands(FailOverCase):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.folder / "log"
        self.log.touch()

    def start(self, agent, *arguments, **options):
        settings = {"CONSUL_HTTP_ADDR": agent.address, "CHECKPOINT_DISABLE": "1"}
        process = subprocess.Popen(
            [consul_program(), *arguments],
            env={"PATH": os.environ["PATH"], **settings},
            cwd=self.folder,
            preexec_fn=harness.die_with_parent,
            **options,
        )
        self.enterContext(process)
        self.addCleanup(process.terminate)
        return process

    def kv(self, *arguments, given="", status=0):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        process = self.start(self.first, "kv", *arguments, text=True, **pipes)
        output = process.communicate(given, timeout=90)[0]
        self.assertEqual(process.returncode, status, output)
        return output

    def test_kv(self):
        self.kv("put", "-flags=42", "app/a", "one")
        self.kv("put", "app/dir/b", "-", given="two")
        exported = self.kv("export", "app/")
        self.assertEqual(json.loads(exported)[0], {"key": "app/a", "flags": 42, "value": "b25l"})
        details = dict(line.split() for line in self.kv("get", "-detailed", "app/a").splitlines())
        self.fail_over()
        self.assertEqual(self.kv("get", "-keys", "app/"), "app/a\napp/dir/\n")
        cas = ["-cas", f"-modify-index={details['ModifyIndex']}", "app/a"]
        self.kv("put", *cas, "new")
        self.kv("delete", *cas, status=1)
        self.assertEqual(self.kv("get", "-recurse", "app/"), "app/a:new\napp/dir/b:two\n")
        self.kv("delete", "-recurse", "app/")
        self.kv("get", "app/a", status=1)
        self.kv("import", "-", given=exported)
        self.assertEqual(self.kv("export", "app/"), exported)

    def contend(self, limit):
        job = "echo 1 >>log; while [ -e log -a ! -e go ]; do sleep 0.1; done;"
        job += "sleep 0.3; echo -1 >>log"
        command = ["lock", f"-n={limit}", f"jobs/{limit}", job]
        running = [self.start(agent, *command) for agent in [self.first, self.second] * 2]
        wait_until(lambda: len(self.first.get("/v1/session/list").json) == 4, "all contend")
        wait_until(lambda: len(self.log.read_text().split()) == limit, "the first jobs run")
        self.fail_over()
        (self.folder / "go").touch()
        self.assertEqual([process.wait(120) for process in running], [0] * 4)
        holders = list(itertools.accumulate(map(int, self.log.read_text().split())))
        self.assertEqual((len(holders), max(holders)), (8, limit))
        for session in self.first.get("/v1/session/list").json:
            self.first.put(f"/v1/session/destroy/{session['ID']}")

    def test_lock(self):
        self.contend(1)

    def test_semaphore(self):
        self.contend(2)

    def test_watch(self):
        self.kv("put", "conf/a", "1")
        self.start(self.second, "watch", "-type=key", "-key=conf/a", "cat >>log")
        self.start(self.second, "watch", "-type=keyprefix", "-prefix=conf/", "cat >>log")
        wait_until(lambda: self.log.read_text().count("MQ==") == 2, "both see the first value")
        self.fail_over()
        self.kv("put", "conf/a", "2")
        wait_until(lambda: self.log.read_text().count("Mg==") == 2, "both see the second value")
        self.kv("delete", "conf/a")
        wait_until(lambda: len(self.log.read_text().splitlines()) == 6, "both see the deletion")
        self.assertFalse(any(map(json.loads, self.log.read_text().splitlines()[4:])))


if __name__ == "__main__":
    main()
