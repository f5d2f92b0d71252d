"""A cluster whose members each have their own options and their own file of users."""

import ipaddress
import subprocess

from tests.clients import harness
from tests.cluster.nodes import SMALL, WAIT_SECONDS, Cluster, pairs

COMMON = [*SMALL, "--raft.secret", "between the members"]
OBSERVER = ("observer", "sees")
# Each connection has its own address, because a node slows down an address with failed logins.
SOURCES = ipaddress.ip_network("127.128.0.0/9").hosts()


def replies(node, *commands):
    with harness.Client(node.port, timeout=WAIT_SECONDS, source=str(next(SOURCES))) as client:
        return client.pipeline(commands)


def call(node, *commands):
    """The last reply, for a user that no test changes."""
    return replies(node, ("AUTH", *OBSERVER), *commands)[-1]


def shown(node, *names):
    found = pairs(call(node, ("CONFIG", "GET", *names)))
    return {name: value.decode() for name, value in found.items()}


class Members(Cluster):
    def __init__(self, size, options=(), users=()):
        super().__init__(0, COMMON, proxied=False)
        try:
            for _ in range(size):
                self.launch(self.add_node(), options, users)
            self.wait_all_vote()
        except BaseException:
            self.show_logs()
            self.close()
            raise

    def wait_all_vote(self):
        def voters():
            return repr(call(self.nodes[0], ("RAFT", "MEMBERS"))).count("b'voter'")

        harness.wait_until(lambda: voters() == len(self.nodes), "all vote", WAIT_SECONDS, 0.02)

    def launch(self, node, options=(), users=()):
        """Starts or restarts the node, and waits until every member knows of its options."""
        if node.running():
            node.kill()
        node.options, node.users = dict(options), dict(users)
        lines = [f"user {OBSERVER[0]} on >{OBSERVER[1]} ~* &* +@all"]
        lines += [f"user {name} on >{secret} ~* +@all" for name, secret in node.users.items()]
        (node.folder / "users").write_text("\n".join(lines))
        node.extra = [*COMMON, "--acl.file", str(node.folder / "users")]
        for name, value in ({"server.request-timeout-ms": "30000"} | node.options).items():
            node.extra += [f"--{name}", value]
        node.start()
        # Only a write that finds a leader is sure to follow the node's options in the log.
        self.settle(node, node, *self.nodes)
        return node

    def settle(self, *nodes):
        for node in nodes:
            harness.wait_until(
                lambda: call(node, ("SELECT", 9), ("DEL", "barrier")) == 0,
                f"node {node.name} writes",
                WAIT_SECONDS,
                0.02,
            )

    def replace(self, node, options=(), users=()):
        """Another node joins in its place."""
        other = next(each for each in self.nodes if each is not node)
        number = pairs(call(node, ("RAFT", "STATUS")))["node"]
        self.forget(node)
        harness.wait_until(
            lambda: call(other, ("RAFT", "REMOVE", number)) == "OK", "it is removed", WAIT_SECONDS
        )
        for each in self.nodes:
            each.join = None
        new = self.launch(self.add_node(), options, users)
        self.wait_all_vote()
        return new

    def restore_backup(self, name):
        """A new cluster of the same size and with the same options, from a backup of this one."""
        old = list(self.nodes)
        assert not isinstance(call(old[0], ("RAFT", "BACKUP", name)), harness.ReplyError)
        for node in old:
            self.forget(node)
        for node in old:
            new = self.add_node()
            if node is old[0]:
                backup, folder = node.folder / "data-backups" / name, new.folder / "data"
                command = [harness.binary(), "restore", backup, "--data-dir", folder]
                subprocess.run(command, check=True, capture_output=True)
            self.launch(new, node.options, node.users)
        self.wait_all_vote()
