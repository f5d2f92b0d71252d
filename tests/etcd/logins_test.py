#!/usr/bin/python3
"""Logins, permissions and TLS on the etcd port."""

import concurrent.futures
import random
import shutil
import signal
import subprocess
import tempfile
import unittest

from tests.clients import certificates, harness
from tests.etcd import client as etcd
from tests.etcd import messages, servers
from tests.etcd.port_test import DENIED, NO_USER, Case

INVALID_TOKEN = (etcd.UNAUTHENTICATED, "etcdserver: invalid auth token")
WRONG_PASSWORD = (
    etcd.INVALID_ARGUMENT,
    "etcdserver: authentication failed, invalid user ID or password",
)
NOT_ENABLED = (etcd.FAILED_PRECONDITION, "etcdserver: authentication is not enabled")


class UserCase(Case):
    def user(self, name, *rules):
        """Creates the user, and returns a client that has logged in."""
        self.redis.call("ACL", "SETUSER", name, "reset", "on", ">pw", "+@read", "+@write", *rules)
        client = self.enterContext(servers.connect(self.server))
        client.log_in(name, "pw")
        return client

    def watching(self, client, *keys):
        watch = self.enterContext(client.watch())
        watch.create(*keys)
        reply = watch.receive()
        self.assertEqual((reply.created, reply.canceled), (True, False))
        return watch


class Tokens(UserCase):
    def test_only_the_right_password_gets_a_token_and_it_does_not_show(self):
        self.start()
        self.assert_fails(NOT_ENABLED, self.etcd.log_in, "root", "any")
        self.assertFalse(self.etcd.call("AuthStatus").enabled)
        password = "long and secret " * 20
        self.redis.call("CONFIG", "SET", "requirepass", password)
        self.assertTrue(self.etcd.call("AuthStatus").enabled)
        for wrong in (("default", "other"), ("root", password), ("", ""), ("default", "x" * 5000)):
            self.assert_fails(WRONG_PASSWORD, self.etcd.log_in, *wrong)
        token = self.etcd.log_in("default", password)
        self.assertNotIn(b"secret", bytes.fromhex(token.replace(".", "")))
        self.assertEqual(self.etcd.put(b"k", bytes(1 << 20)).header.revision, 2)
        for header in (token, "Bearer " + token):
            self.etcd.metadata = [("authorization", header)]
            self.assertEqual(self.etcd.revision(), 2)

    def test_a_wrong_token_is_never_the_default_user(self):
        self.start()
        token = self.user("app", "~*").log_in("app", "pw")
        flipped = token[:-1] + ("1" if token[-1] == "0" else "0")
        for wrong in (flipped, token[:-2], b"ann".hex() + token[6:], "fromEtcd.17", ".", "6"):
            self.etcd.metadata = [("token", wrong)]
            self.assert_fails(INVALID_TOKEN, self.etcd.put, b"k")
        self.assertIn(b"auth", self.redis.call("ACL", "LOG")[0])
        self.etcd.log_in("app", "pw")  # in spite of the wrong token
        self.assertEqual(self.etcd.contents(), {})

    def test_a_large_request_of_a_stranger_gets_the_usual_error(self):
        self.start()
        self.redis.call("CONFIG", "SET", "requirepass", "secret")
        self.assert_fails(NO_USER, self.etcd.put, b"k", bytes(1 << 20))

    def test_a_revoked_user_loses_its_token_and_its_streams(self):
        self.start()
        for change, ended in (
            (["SETUSER", "app", "off"], INVALID_TOKEN),
            (["SETUSER", "app", "resetpass", ">new"], INVALID_TOKEN),
            (["DELUSER", "app"], INVALID_TOKEN),
            (["SETUSER", "app", "resetkeys", "~other/*"], DENIED),
            (["SETUSER", "app", "-@read"], DENIED),
        ):
            with self.subTest(change):
                self.redis.call("ACL", "SETUSER", "other")
                app = self.user("app", "~app/*")
                watch = self.watching(app, b"app/", b"app0")
                lease = app.grant(60).ID
                app.put(b"app/a", lease=lease)
                self.assertEqual(len(watch.events(1)), 1)
                renewals = self.enterContext(app.stream("LeaseKeepAlive"))
                self.redis.call("ACL", *change)
                self.etcd.put(b"app/a", b"secret", lease=lease)
                self.assert_fails(ended, watch.receive)
                renewals.send(ID=lease)
                self.assert_fails(ended, renewals.receive)
                self.assert_fails(ended, app.range, b"app/a")

    def test_reads_that_meet_the_deletion_of_their_user_learn_of_it(self):
        self.start()
        self.redis.call("ACL", "SETUSER", "other")
        for _ in range(20):
            app = self.user("app", "~app/*")
            app.range(b"app/a")

            def read_on(app=app):
                while True:
                    app.range(b"app/a")

            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                readers = [pool.submit(read_on) for _ in range(4)]
                self.redis.call("ACL", "DELUSER", "app")
            for reader in readers:
                self.assert_fails(INVALID_TOKEN, reader.result)

    def test_other_changes_of_users_leave_streams_open(self):
        self.start()
        watch = self.watching(self.user("app", "~app/*"), b"app/a")
        self.redis.call("ACL", "SETUSER", "app", ">second", "~more/*")
        self.redis.call("ACL", "SETUSER", "other", "on")
        self.etcd.put(b"app/a")
        self.assertEqual(len(watch.events(1)), 1)

    def test_a_token_holds_on_all_members_and_after_restarts(self):
        with servers.Cluster(3, proxied=False) as cluster:
            cluster.wait_leader().call("ACL", "SETUSER", "app", "on", ">pw", "~k", "+@all")
            with servers.connect(cluster.follower()) as client:
                metadata = [("token", client.log_in("app", "pw"))]
            servers.kill_leader(cluster)
            for node in cluster.nodes:
                with servers.connect(node, metadata=metadata) as client:
                    self.assertEqual(client.put(b"k", lease=client.grant(60).ID).prev_kv.key, b"")
                    self.assert_fails(DENIED, client.put, b"other")
            cluster.wait_equal()

    def test_a_member_that_lags_takes_no_write_with_a_revoked_token(self):
        with servers.Cluster(3) as cluster:
            leader, follower = cluster.wait_leader(), cluster.follower()
            leader.call("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
            client = self.enterContext(servers.connect(follower))
            client.log_in("app", "pw")
            for value in (b"first", b"allowed"):
                client.put(b"k", value)
                client.range(b"k")
            cluster.one_way(leader, follower)
            leader.call("ACL", "SETUSER", "app", "resetpass", ">new")
            with concurrent.futures.ThreadPoolExecutor() as pool:
                late = pool.submit(client.outcome, "Put", key=b"k", value=b"revoked")
                concurrent.futures.wait([late], timeout=0.2)
                cluster.heal()
                self.assertIsInstance(late.result(), etcd.Failure)
            with servers.connect(leader) as other:
                self.assertEqual(other.contents(), {b"k": b"allowed"})

    def test_a_right_guess_waits_like_a_wrong_one_but_known_connections_do_not(self):
        self.start("--server.max_clients", "200")
        known, other = self.user("app", "~*"), self.user("other", "~*")
        guesser = self.enterContext(servers.connect(self.server))
        for number in range(400):
            guesser.outcome("Authenticate", timeout=0.005, name="app", password=str(number))
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            for number in range(8):
                pool.submit(guesser.outcome, "Authenticate", name="app", password=f"-{number}")
            guesser.outcome("Authenticate", timeout=0.1, name="app", password="wrong")
            right = guesser.outcome("Authenticate", timeout=0.1, name="app", password="pw")
            self.assertEqual(right.code, etcd.DEADLINE_EXCEEDED)
            known.put(b"k")
            with servers.connect(self.server, metadata=other.metadata) as newcomer:
                newcomer.put(b"k")
            self.assertLess(len(self.redis.call("CLIENT", "LIST").splitlines()), 100)
            guesser.close()

    def test_any_passwords_of_an_open_user_take_few_clients(self):
        self.start("--server.max_clients", "100")
        for number in range(150):
            self.etcd.log_in("default", str(number))
            self.etcd.range(b"k")


class Permissions(UserCase):
    def test_a_range_is_allowed_if_each_of_its_keys_would_be(self):
        """The probes have a key in every gap that such patterns can leave."""
        self.start()
        generator = random.Random(1)
        letters = [b"\x01", b"a", b"b", b"\xff"]
        words = [*letters, *(one + other for one in letters for other in letters)]
        probes = [word + end for word in [b"", *words] for end in (b"", b"\0", b"\2", b"c")]
        allowed_ranges = 0
        for _ in range(40):
            rules = [w + generator.choice([b"", b"*", b"*"]) for w in generator.sample(words, 5)]
            app = self.user("app", *(b"~" + rule for rule in rules))

            def allows(key, rules=rules):
                return any(key == r or r[-1:] == b"*" and key.startswith(r[:-1]) for r in rules)

            for _ in range(30):
                key = generator.choice(words)
                end = generator.choice([*words, b"", b"\0", key + b"\0", messages.prefix_end(key)])
                expected = all(allows(each) for each in probes if messages.in_range(each, key, end))
                outcome = app.outcome("Range", key=key, range_end=end)
                self.assertEqual(not isinstance(outcome, etcd.Failure), expected, (rules, key, end))
                allowed_ranges += expected and key < end
        self.assertGreater(allowed_ranges, 40)

    def test_every_part_of_a_request_is_checked(self):
        self.start()
        app = self.user("app", "~app/*", "%R~shown/*", "%W~drop/*", "~*.glob")
        app.txn(
            [messages.compare(b"shown/a", messages.VERSION, messages.EQUAL, 0)],
            [messages.put(b"drop/a"), messages.put(b"a.glob"), messages.get(b"app/", b"app0")],
        )
        revision = self.etcd.revision()
        for part in (
            messages.get(b"drop/a"),
            messages.get(b"app/", b"app1"),
            messages.get(b"a.glob", b"b.glob"),
            messages.put(b"shown/a"),
            messages.put(b"drop/a", prev_kv=True),
            messages.delete(b"drop/", b"drop0", prev_kv=True),
            messages.delete(*etcd.EVERYTHING),
            messages.txn([messages.compare(b"drop/a", messages.VALUE, messages.EQUAL, b"")]),
        ):
            with self.subTest(part):
                self.assert_fails(DENIED, app.txn, success=[messages.put(b"app/a"), part])
                self.assert_fails(DENIED, app.txn, failure=[messages.txn(failure=[part])])
        self.assert_fails(DENIED, app.put, b"shown/a")
        self.assert_fails(DENIED, app.delete, b"app/", b"\0")
        self.assert_fails(DENIED, list, app.range_chunks(b"drop/a"))
        self.assert_fails(DENIED, app.compact, revision)
        self.assert_fails(DENIED, app.call, "MoveLeader", targetID=1)
        self.assert_fails(DENIED, self.user("redis", "~*", "db=0").range, b"app/a")
        self.assertEqual(self.etcd.revision(), revision)
        self.assertIn(b"shown/a", [entry[7] for entry in self.redis.call("ACL", "LOG", 100)])

    def test_a_denied_watch_leaves_the_others_of_its_stream(self):
        self.start()
        watch = self.watching(self.user("app", "~app/*"), b"app/", b"app0")
        watch.create(b"app/", b"\0", start_revision=1)
        refusal = watch.receive()
        self.assertTrue(refusal.created and refusal.canceled)
        self.assertIn(DENIED[1], refusal.cancel_reason)
        self.etcd.put(b"secret")
        self.etcd.put(b"app/a")
        self.assertEqual([event.kv.key for event in watch.events(1)], [b"app/a"])

    def test_a_lease_belongs_to_those_who_may_write_its_keys(self):
        self.start()
        owner, other = self.user("owner", "~a/*"), self.user("other", "~b/*")
        lease = owner.grant(60).ID
        owner.put(b"a/1", lease=lease)
        self.assert_fails(DENIED, other.put, b"b/1", lease=lease)
        self.assert_fails(DENIED, other.txn, success=[messages.put(b"b/1", lease=lease)])
        self.assert_fails(DENIED, other.keep_alive, lease)
        self.assert_fails(DENIED, other.time_to_live, lease, keys=True)
        self.assert_fails(DENIED, other.revoke, lease)
        self.assertEqual(owner.keep_alive(lease).TTL, 60)
        self.etcd.put(b"c", lease=lease)
        self.assert_fails(DENIED, owner.revoke, lease)
        self.etcd.delete(b"c")
        self.assertEqual(owner.time_to_live(lease, keys=True).keys, [b"a/1"])
        owner.revoke(lease)
        self.assertEqual(self.etcd.contents(), {})


class Tls(UserCase):
    def start(self, *arguments):
        self.ca = certificates.Authority(self.enterContext(tempfile.TemporaryDirectory()), "ca")
        self.own = self.ca.issue("node")
        port = harness.free_port()
        flags = ["--etcd.port", str(port), "--etcd.tls", "yes", *self.ca.server_flags(self.own)]
        self.server = self.enterContext(harness.running("kvorum", *flags, *arguments))
        self.server.etcd_port = port
        self.redis = self.enterContext(self.server.client())
        self.redis.call("SET", "is", "ready")

    def connect(self, name=None):
        own = self.ca.issue(name) if name else ()
        return self.enterContext(servers.connect(self.server, tls=(self.ca.cert, *own)))

    def test_a_certificate_is_a_login_as_long_as_its_user_is_on(self):
        self.start("--etcd.auth_clients", "optional", "--tls.auth_clients_user", "cn")
        self.redis.call("ACL", "SETUSER", "admin", "on", ">pw", "~*", "+@all")
        self.redis.call("AUTH", "admin", "pw")
        self.redis.call("ACL", "SETUSER", "default", "off")
        anna = self.connect("anna")
        self.assert_fails(NO_USER, anna.put, b"mine")
        self.redis.call("ACL", "SETUSER", "anna", "on", "~mine", "+@all")
        anna.put(b"mine", bytes(1 << 20))
        self.assert_fails(DENIED, anna.put, b"other")
        self.assert_fails(NO_USER, self.connect().range, b"mine")
        self.assert_fails(NO_USER, self.connect("bert").range, b"mine")
        watch = self.watching(anna, b"mine")
        self.redis.call("ACL", "SETUSER", "anna", "off")
        self.assert_fails(NO_USER, watch.receive)
        self.assert_fails(NO_USER, anna.range, b"mine")
        anna.log_in("admin", "pw")
        anna.put(b"other")

    def test_only_clients_with_a_certificate_of_the_authority_connect(self):
        self.start("--etcd.auth_clients", "yes")
        foreign = certificates.Authority(self.ca.prefix.parent, "foreign").issue("anna")
        for tls in (None, (self.ca.cert,), (self.ca.cert, *foreign)):
            with servers.connect(self.server, tls=tls) as client:
                self.assertEqual(client.outcome("Put", key=b"k").code, etcd.UNAVAILABLE)
        harness.require_program("etcdctl")
        pair, url = self.ca.issue("anna"), f"https://127.0.0.1:{self.server.etcd_port}"
        flags = ["--endpoints", url, "--cacert", self.ca.cert, "--cert", pair.cert]
        listed = subprocess.check_output(["etcdctl", *flags, "--key", pair.key, "member", "list"])
        self.assertIn(url, listed.decode())

    def test_a_new_certificate_is_served_while_streams_go_on(self):
        self.start()
        client = self.connect()
        watch = self.watching(client, b"k")

        def served():
            context = self.ca.context()
            context.set_alpn_protocols(["h2"])
            with certificates.Client(self.server.etcd_port, context) as connection:
                secured = connection.socket
                return secured.getpeercert()["subject"][0][0][1], secured.selected_alpn_protocol()

        self.assertEqual(served(), ("node", "h2"))
        for new, old in zip(self.ca.issue("renewed"), self.own):
            shutil.copy(new, old)
        self.server.process.send_signal(signal.SIGHUP)
        harness.wait_for_value(served, ("renewed", "h2"))
        client.put(b"k")
        self.assertEqual(len(watch.events(1)), 1)


if __name__ == "__main__":
    unittest.main()
