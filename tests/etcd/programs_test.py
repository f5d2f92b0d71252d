#!/usr/bin/python3
"""etcdctl and clientv3's recipes, with default options, on three members through a leader kill and
a rolling restart. `--server etcd` is the control run."""

import json
import os
import pathlib
import signal
import subprocess
import tempfile

from tests.clients import harness
from tests.etcd import servers

GO_PATH = "/usr/share/gocode"  # Debian's libraries
# ETCDCTL_ variables would change the options.
ENVIRONMENT = {name: each for name, each in os.environ.items() if not name.startswith("ETCD")}


class Program:
    """A process in the background, whose output goes to files."""

    def __init__(self, *command):
        self.output, self.errors = (tempfile.NamedTemporaryFile() for _ in range(2))
        self.process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=self.output,
            stderr=self.errors,
            env=ENVIRONMENT,
            bufsize=0,
            preexec_fn=harness.die_with_parent,
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        for file in (self.process.stdin, self.output, self.errors):
            file.close()

    def complaints(self):
        return pathlib.Path(self.errors.name).read_text()[-4000:]

    def lines(self):
        """The complete lines so far. The process must still run."""
        if self.process.poll() is not None:
            ending = f"{self.process.args} has ended with {self.process.returncode}"
            raise AssertionError(f"{ending}:\n{self.complaints()}")
        return pathlib.Path(self.output.name).read_text().split("\n")[:-1]

    def wait_lines(self, count):
        try:
            harness.wait_until(lambda: len(self.lines()) >= count, f"{count} lines", pause=0.02)
        except TimeoutError:
            stuck = f"{self.process.args} has printed only {self.lines()}"
            raise AssertionError(f"{stuck}:\n{self.complaints()}") from None
        return self.lines()

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)
        return self.process.wait(harness.START_SECONDS)


class OnThreeMembers(servers.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(servers.cluster(self.kind, proxied=False))
        servers.wait_serving(*self.cluster.nodes)
        self.urls = [servers.url(node) for node in self.cluster.nodes]

    def disturb(self, check):
        """Calls `check` after each fault."""
        servers.kill_leader(self.cluster)
        check()
        servers.restart_one_by_one(self.cluster, check)


class Etcdctl(OnThreeMembers):
    def setUp(self):
        harness.require_program("etcdctl")
        super().setUp()

    def command(self, words, urls=None):
        return ["etcdctl", f"--endpoints={','.join(urls or self.urls)}", *words.split()]

    def ctl(self, words, given="", urls=None, code=0):
        """Returns the lines of the output, followed by those of the error output."""
        done = subprocess.run(
            self.command(words, urls),
            input=given,
            capture_output=True,
            text=True,
            env=ENVIRONMENT,
            timeout=harness.START_SECONDS,
        )
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout}{done.stderr}")
        lines = (done.stdout + done.stderr).splitlines()
        return [line for line in lines if line and not line.startswith('{"level":')]

    def json(self, words, urls=None):
        return json.loads(self.ctl(f"{words} -w json", urls=urls)[0])

    def background(self, words):
        return self.enterContext(Program(*self.command(words)))

    def check_keys(self):
        self.assertEqual(self.ctl("put app/a 1"), ["OK"])
        first = self.json("put app/b 2")["header"]["revision"]
        self.assertEqual(self.ctl("put app/a 3 --prev-kv"), ["OK", "app/a", "1"])
        self.assertEqual(self.ctl("get app/ --prefix"), ["app/a", "3", "app/b", "2"])
        self.assertEqual(self.ctl(f"get app/a --rev {first} --print-value-only"), ["1"])
        newest = "get app/ --prefix --sort-by MODIFY --order DESCEND --limit 1 --keys-only"
        self.assertEqual(self.ctl(newest), ["app/a"])
        swap = 'value("app/a") = "3"\n\nput app/a 4\n\nget app/a\n\n'
        self.assertEqual(self.ctl("txn", swap), ["SUCCESS", "OK"])
        self.assertEqual(self.ctl("txn", swap), ["FAILURE", "app/a", "4"])
        self.assertEqual(self.ctl("del app/ --prefix"), ["2"])
        self.assertEqual(self.ctl(f"compaction {first + 1}"), [f"compacted revision {first + 1}"])
        self.assertIn("has been compacted", self.ctl(f"get app/a --rev {first}", code=1)[-1])
        self.assertIn("has been compacted", self.ctl(f"watch app/a --rev {first}", code=5)[0])

    def check_leases(self):
        lease = self.ctl("lease grant 600")[0].split()[1]
        self.ctl(f"put leased v --lease {lease}")
        self.assertIn(lease, self.ctl("lease list"))
        self.assertIn("TTL(600)", self.ctl(f"lease keep-alive --once {lease}")[0])
        self.assertRegex(self.ctl(f"lease timetolive {lease} --keys")[0], r"600s.*\[leased\]")
        self.assertEqual(self.ctl(f"lease revoke {lease}"), [f"lease {lease} revoked"])
        self.assertEqual(self.ctl("get leased"), [])
        self.assertIn("already expired", self.ctl(f"lease timetolive {lease}")[0])

    def check_cluster(self):
        """One endpoint is enough to find the others."""
        one = self.urls[:1]
        members = self.json("member list", one)["members"]
        self.assertCountEqual([url for each in members for url in each["clientURLs"]], self.urls)
        self.assertEqual([line.split(", ")[1] for line in self.ctl("member list")], ["started"] * 3)
        health = self.ctl("endpoint health --cluster", urls=one)
        self.assertCountEqual([line.split(" is healthy")[0] for line in health], self.urls)
        self.assertEqual(len(self.ctl("endpoint status --cluster", urls=one)), 3)
        statuses = [each["Status"] for each in self.json("endpoint status --cluster", one)]
        ids = [each["header"]["member_id"] for each in statuses]
        self.assertCountEqual(ids, [each["ID"] for each in members])
        self.assertEqual(len({each["header"]["cluster_id"] for each in statuses}), 1)
        self.assertLessEqual({each["leader"] for each in statuses}, set(ids))
        self.assertEqual(self.ctl("alarm list"), [])
        self.assertEqual(len(self.ctl("defrag --cluster", urls=one)), 3)

    def test_commands_before_and_after_faults(self):
        for disturb in (lambda: None, lambda: self.disturb(lambda: None)):
            disturb()
            self.check_keys()
            self.check_leases()
            self.check_cluster()

    def wait_keys(self, prefix, count):
        harness.wait_for_value(lambda: len(self.ctl(f"get {prefix} --prefix --keys-only")), count)

    def test_watch_keep_alive_lock_and_elect_outlast_faults(self):
        watcher, written = self.background("watch log/ --prefix --rev 1"), []
        lease = self.ctl("lease grant 10")[0].split()[1]
        self.ctl(f"put alive yes --lease {lease}")
        keeper = self.background(f"lease keep-alive {lease}")
        holder, leader = self.background("lock door"), self.background("elect boss first")
        held, led = holder.wait_lines(2), leader.wait_lines(2)
        waiter, rival = self.background("lock door"), self.background("elect boss second")
        observer = self.background("elect boss --listen")
        self.wait_keys("door/", 2)
        self.wait_keys("boss/", 2)

        def nothing_has_changed():
            key = f"log/{len(written)}"
            self.ctl(f"put {key} v")
            written.extend(["PUT", key, "v"])
            self.assertEqual(watcher.wait_lines(len(written)), written)
            self.assertEqual([holder.lines(), leader.lines()], [held, led])
            self.assertEqual([waiter.lines(), rival.lines(), observer.wait_lines(2)], [[], [], led])
            self.assertEqual(self.ctl("get alive"), ["alive", "yes"])

        nothing_has_changed()
        self.disturb(nothing_has_changed)
        keeper.wait_lines(len(keeper.lines()) + 1)
        self.assertEqual([holder.interrupt(), leader.interrupt()], [0, 0])
        self.assertNotEqual(waiter.wait_lines(2), held)
        self.assertEqual(rival.wait_lines(2)[1], "second")
        self.assertEqual(observer.wait_lines(4), led + rival.lines())
        self.assertEqual(waiter.interrupt(), 0)
        self.assertEqual(self.ctl("lock door echo inside"), ["inside"])


class Recipes(OnThreeMembers):
    @classmethod
    def setUpClass(cls):
        harness.require_program("go")
        if not pathlib.Path(GO_PATH, "src/go.etcd.io/etcd/clientv3").is_dir():
            harness.missing("clientv3 (golang-etcd-server-dev)")
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))
        cls.program = f"{folder}/recipes"
        settings = {"GO111MODULE": "off", "GOPATH": GO_PATH, "GOPROXY": "off"}
        settings["GOCACHE"] = os.environ.get("GOCACHE", f"{folder}/cache")
        source = pathlib.Path(__file__).with_name("recipes.go")
        command = ["go", "build", "-o", cls.program, source]
        subprocess.run(command, env=os.environ | settings, check=True)

    def test_mutex_election_and_stm_stay_correct_through_faults(self):
        with Program(self.program, *self.urls) as program:

            def progress():
                count = len(program.lines())
                program.process.stdin.write(b"\n")
                program.wait_lines(count + 1)

            progress()
            for _ in range(harness.sized(1, 5)):
                self.disturb(progress)
            program.process.stdin.close()
            self.assertEqual(program.process.wait(harness.START_SECONDS), 0, program.complaints())


if __name__ == "__main__":
    servers.main()
