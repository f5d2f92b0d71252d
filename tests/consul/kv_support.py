"""What the tests of KV entries and sessions share."""

import base64
import contextlib
import functools
import sys
import unittest

from tests.clients import harness
from tests.consul.agents import LOCAL_CHECKS, real_consul, three_nodes

wait_until = functools.partial(harness.wait_until, seconds=120, pause=0.05)


def operation(verb, key, value=b"", **fields):
    return {"KV": {"Verb": verb, "Key": key, "Value": base64.b64encode(value).decode(), **fields}}


def new_session(agent, token=None, **fields):
    reply = agent.put("/v1/session/create", {"LockDelay": "0s", **fields}, token=token)
    assert reply.status == 200, reply.body
    return reply.json["ID"]


def entry(agent, key):
    """Empty unless the agent answers with one."""
    reply = agent.get(f"/v1/kv/{key}")
    return reply.json[0] if reply.status == 200 else {}


class FailOverCase(unittest.TestCase):
    """Runs on three nodes, or with --real-consul as a control run. `first` and `second` are agents
    that survive fail_over()."""

    real = False

    @classmethod
    def setUpClass(cls):
        if cls.real:
            cls.first = cls.second = cls.enterClassContext(real_consul())
        else:
            cls.cluster, cls.agents = cls.enterClassContext(three_nodes(*LOCAL_CHECKS))

    def setUp(self):
        if self.real:
            return
        self.cluster.restore()
        self.victim = self.cluster.wait_leader()
        self.first, self.second = (a for node, a in self.agents.items() if node is not self.victim)
        self.wait_served()

    def fail_over(self):
        if self.real:
            return
        self.cluster.make_leader(self.victim)
        self.victim.kill()
        self.cluster.wait_leader()
        self.wait_served()

    def wait_served(self):
        def served():
            with contextlib.suppress(OSError):
                agents = (self.first, self.second)
                return all(agent.get("/v1/session/list").status == 200 for agent in agents)

        wait_until(served, "both agents answer")


def main():
    FailOverCase.real = "--real-consul" in sys.argv
    unittest.main(argv=[word for word in sys.argv if word != "--real-consul"])
