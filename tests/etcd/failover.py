"""Three members with default options, whose leaders are killed under a program."""

import contextlib
import subprocess
import tempfile

from tests.clients import certificates, harness
from tests.cluster.nodes import STATUS_SECONDS
from tests.etcd import servers
from tests.etcd.client import Failure
from tests.etcd.programs_test import ENVIRONMENT

USER, PASSWORD = "app", "password-of-app"
ROOT_PASSWORD = "password-of-root"


class FailOverCase(servers.TestCase):
    """It uses only etcd's API, so that it works alike with both servers and with a login."""

    needs_login = False
    authority = None  # its certificate's path, if the members speak TLS

    def setUp(self):
        harness.require_program("etcdctl")
        if self.kind == "kvorum":
            cluster = servers.cluster(self.kind, proxied=False)
        else:
            # With etcd's default kind of token, a watch of npm's etcd3 can hang after restarts.
            key = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
            key.write(b"the key that signs tokens")
            tokens = f"--auth-token=jwt,priv-key={key.name},sign-method=HS256"
            cluster = servers.EtcdCluster(arguments=[tokens, "--bcrypt-cost=4"])
        self.cluster = self.enterContext(cluster)
        self.addresses = [f"127.0.0.1:{node.etcd_port}" for node in cluster.nodes]
        self.leader()

    def url(self, node):
        return f"{'https' if self.authority else 'http'}://127.0.0.1:{node.etcd_port}"

    @property
    def urls(self):
        return [self.url(node) for node in self.cluster.nodes]

    def require_tls(self):
        """Restarts the members. Clients need no certificate."""
        authority = certificates.Authority(self.cluster.folder, "authority")
        self.authority, pair = authority.cert, authority.issue("member")
        for node in self.cluster.nodes:
            node.kill()
            if self.kind == "kvorum":
                node.extra += ["--etcd.tls", "yes", *authority.server_flags(pair)]
            else:
                node.arguments += [f"--cert-file={pair.cert}", f"--key-file={pair.key}"]
                for flag in ("listen", "advertise"):
                    node.arguments.append(f"--{flag}-client-urls={self.url(node)}")
            node.start()
        self.leader()

    def require_login(self, *prefixes):
        """From now on, every client must log in. USER may use only keys with these prefixes."""
        if self.kind == "kvorum":
            node, patterns = self.cluster.wait_leader(), [f"~{each}*" for each in prefixes]
            node.call("ACL", "SETUSER", "root", "on", f">{ROOT_PASSWORD}", "~*", "+@all")
            node.call("ACL", "SETUSER", USER, "on", f">{PASSWORD}", *patterns, "+@read", "+@write")
            node.call("ACL", "SETUSER", "default", "off")
        else:
            for name, password in {"root": ROOT_PASSWORD, USER: PASSWORD}.items():
                self.etcdctl(f"user add {name}:{password}")
                self.etcdctl(f"role add {name}")
                self.etcdctl(f"user grant-role {name} {name}")
            for prefix in prefixes:
                self.etcdctl(f"role grant-permission {USER} readwrite {prefix} --prefix")
            self.etcdctl("auth enable")
        self.needs_login = True
        for node in self.cluster.nodes:
            with self.connect_anonymously(node) as anonymous:
                harness.wait_for_value(
                    lambda: getattr(anonymous.outcome("Range", key=b"a"), "text", None),
                    "etcdserver: user name is empty",
                )

    def etcdctl(self, words):
        command = ["etcdctl", f"--endpoints={self.url(self.leader())}", *words.split()]
        command += [f"--cacert={self.authority}"] * bool(self.authority)
        subprocess.run(command, env=ENVIRONMENT, check=True, stdout=subprocess.DEVNULL)

    def connect_anonymously(self, node, **options):
        return servers.connect(node, tls=self.authority and [self.authority], **options)

    @contextlib.contextmanager
    def connect(self, node=None, **options):
        with self.connect_anonymously(node or self.cluster.up()[0], **options) as client:
            if self.needs_login:
                client.log_in("root", ROOT_PASSWORD)
            yield client

    def put(self, key, value):
        with self.connect() as client:
            client.put(key.encode(), value.encode())

    def delete(self, key):
        with self.connect() as client:
            self.assertEqual(client.delete(key.encode()).deleted, 1)

    def stored(self, key):
        with self.connect() as client:
            return list(client.range(key.encode()).kvs)

    def status(self, node):
        """Waits until the member answers a linearizable read."""

        def ask():
            with self.connect(node, timeout=STATUS_SECONDS) as client:
                client.revision()
                return client.status()

        return harness.wait_until(ask, f"member {node.name} serves", pause=0.02, ignore=Failure)

    def leader(self):
        """Waits until all running members serve."""

        def find():
            statuses = {node: self.status(node) for node in self.cluster.up()}
            ids = {each.leader for each in statuses.values()}
            return next((n for n, each in statuses.items() if ids == {each.header.member_id}), None)

        return harness.wait_until(find, "the members agree on a leader", pause=0.05)

    def make_leader(self, node):
        """A slow disk can cause an election at any time, so this tries again."""

        def leads():
            if (leader := self.leader()) is not node:
                with self.connect(leader) as client:
                    client.call("MoveLeader", targetID=self.status(node).header.member_id)
            return leader is node

        harness.wait_until(leads, f"member {node.name} leads", pause=0.05, ignore=Failure)

    def kill_leaders(self, victims=None):
        """Makes each member the leader and kills it, so a program loses whichever member it uses.
        Yields a number while that member is down and the others serve."""
        for number, node in enumerate(victims or self.cluster.nodes):
            self.make_leader(node)
            node.kill()
            self.leader()
            yield number
            node.start()
            self.leader()
