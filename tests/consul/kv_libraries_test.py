"""python3-consul and npm's consul, through kill -9 of the leader."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import subprocess
import threading

import consul
from tests.clients import harness
from tests.consul.kv_support import FailOverCase, main, operation, wait_until

MODULES = os.environ.get("KVORUM_NODE_MODULES", str(harness.ROOT / "build/clients/node_modules"))


def client_of(agent):
    return consul.Consul("127.0.0.1", agent.port)


def retried(call, *arguments, **options):
    def attempt():
        with contextlib.suppress(consul.ConsulException):
            return [call(*arguments, **options)]

    return wait_until(attempt, "a request succeeds")[0]


class Libraries(FailOverCase):
    def test_python(self):
        one, two = client_of(self.first), client_of(self.second)
        self.assertTrue(one.kv.put("py/a", b"\0\xff", cas=0, flags=7))
        session = one.session.create("py", ttl=100, lock_delay=0, behavior="delete")
        self.assertTrue(one.kv.put("py/dir/lock", "me", acquire=session))
        index, tree = one.kv.get("py/", recurse=True)
        self.assertEqual((tree[0]["Value"], tree[0]["Flags"]), (b"\0\xff", 7))
        self.fail_over()
        self.assertEqual(two.kv.get("py/", recurse=True, consistency="consistent")[1], tree)
        self.assertEqual(two.kv.get("py/", keys=True, separator="/")[1], ["py/a", "py/dir/"])
        self.assertEqual(two.session.renew(session), one.session.info(session)[1])
        self.assertIn(session, [each["ID"] for each in two.session.node("kvorum")[1]])
        self.assertTrue(two.session.destroy(session))
        self.assertEqual(one.kv.get("py/", recurse=True, index=index)[1], tree[:1])
        self.assertRaises(consul.NotFound, one.session.renew, session)
        # Debian's version has no method for transactions.
        body = json.dumps([operation("cas", "py/a", b"new", Index=tree[0]["ModifyIndex"])])
        codes = [one.http.put(lambda reply: reply.code, "/v1/txn", data=body) for _ in range(2)]
        self.assertEqual(codes, [200, 409])
        self.assertFalse(two.kv.delete("py/a", cas=tree[0]["ModifyIndex"]))
        self.assertTrue(two.kv.delete("py/", recurse=True))
        self.assertIsNone(one.kv.get("py/a")[1])

    def test_contenders_exclude_each_other(self):
        inside, stop, turns = threading.Lock(), threading.Event(), []

        def contend(agent):
            client = client_of(agent)
            while not stop.is_set():
                session = retried(client.session.create, ttl=100, lock_delay=0)
                while not retried(client.kv.put, "mutex", "", acquire=session):
                    index, lock = retried(client.kv.get, "mutex")
                    if lock.get("Session"):
                        retried(client.kv.get, "mutex", index=index)
                try:
                    self.assertTrue(inside.acquire(blocking=False), "two holders")
                    turns.append(retried(client.kv.get, "mutex")[1]["LockIndex"])
                    inside.release()
                    if len(turns) % 2:
                        retried(client.kv.put, "mutex", "", release=session)
                finally:
                    retried(client.session.destroy, session)

        def wait_turns(count):
            wait_until(lambda: len(turns) >= count or any(each.done() for each in running), "turns")

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            running = [pool.submit(contend, agent) for agent in [self.first, self.second] * 2]
            try:
                wait_turns(30)
                self.fail_over()
                wait_turns(len(turns) + 30)
            finally:
                stop.set()
        for each in running:
            each.result()
        self.assertEqual(turns, list(range(1, len(turns) + 1)))

    def test_node(self):
        if not pathlib.Path(MODULES, "consul").is_dir():
            harness.missing("the npm package consul")
        script = pathlib.Path(__file__).with_name("node_consul.js")
        with subprocess.Popen(
            ["node", script, str(self.first.port), str(self.second.port)],
            env={**os.environ, "NODE_PATH": MODULES},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            preexec_fn=harness.die_with_parent,
        ) as program:
            self.assertEqual(program.stdout.readline(), b"ready\n")
            self.fail_over()
            self.assertEqual(program.communicate(b"go\n")[0], b"done\n")


if __name__ == "__main__":
    main()
