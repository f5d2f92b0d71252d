#!/usr/bin/env python3
"""tls-auth-clients-user logs a client in as the user that its certificate names."""

import tempfile
import unittest

from tests.clients import certificates, harness
from tests.cluster.nodes import Cluster

WHO = ["ACL", "WHOAMI"]


class CertificateLogin(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.ca = certificates.Authority(self.folder, "ca")
        self.port = harness.free_port()
        self.flags = ["--tls-port", str(self.port), *self.ca.server_flags(self.ca.issue("node"))]
        self.flags += ["--tls-auth-clients", "optional", "--tls-auth-clients-user", "cn"]

    def start(self):
        server = self.enterContext(harness.running("kvorum", *self.flags, "--requirepass", "pw"))
        admin = self.enterContext(server.client())
        admin.call("AUTH", "pw")
        admin.call("ACL", "SETUSER", "anna", "on", "~mine", "+@all")
        return admin

    def connect(self, name, uris=()):
        pair = self.ca.issue(name, uris=uris) if name else None
        return self.enterContext(certificates.Client(self.port, self.ca.context(pair)))

    def assert_stranger(self, client):
        self.assertRaisesRegex(harness.ReplyError, "^NOAUTH", client.call, *WHO)

    def test_the_common_name_is_the_user(self):
        admin = self.start()
        anna, removed = self.connect("anna"), self.connect("anna")
        self.assertEqual(anna.call("SET", "mine", "longer than a stranger may send" * 999), "OK")
        self.assertRaisesRegex(harness.ReplyError, "^NOPERM", anna.call, "GET", "other")
        self.assertEqual(anna.pipeline([WHO, ["AUTH", "pw"], WHO]), [b"anna", "OK", b"default"])
        anna.call("RESET")
        self.assert_stranger(anna)
        removed.call("HELLO", 3)
        admin.call("ACL", "DELUSER", "anna")
        self.assertRaises(ConnectionError, removed.read)

    def test_other_certificates_log_nobody_in(self):
        admin = self.start()
        admin.call("ACL", "SETUSER", "disabled", "+@all")
        for name in (None, "Anna", "disabled"):
            self.assert_stranger(self.connect(name))
        noted = [(entry[3], entry[9]) for entry in admin.call("ACL", "LOG")]
        self.assertEqual(noted, [(b"tls-cert", b"disabled"), (b"tls-cert", b"Anna")])
        foreign = certificates.Authority(self.folder, "foreign").issue("anna")
        self.assertIsNone(certificates.served_by(self.port, self.ca.context(foreign)))
        for field, checks in (("off", "yes"), ("CN", "no")):
            admin.call("CONFIG", "SET", "tls-auth-clients-user", field, "tls-auth-clients", checks)
            self.assert_stranger(self.connect("anna"))

    def test_the_first_uri_that_is_a_user_counts(self):
        admin = self.start()
        admin.call("CONFIG", "SET", "tls-auth-clients-user", "uri")
        self.assertEqual(admin.call("CONFIG", "GET", "tls-auth-clients-user")[1], b"URI")
        admin.call("ACL", "SETUSER", "urn:web", "on", "+@all")
        self.assertEqual(self.connect("anna", ["urn:none", "urn:web"]).call(*WHO), b"urn:web")
        self.assert_stranger(self.connect("anna"))

    def test_a_node_that_lags_waits_for_a_new_user(self):
        cluster = self.enterContext(Cluster(1))
        leader, late = cluster.nodes[0], cluster.add_node()
        late.extra += [*self.flags, "--raft.election-timeout-ms", "20000"]
        late.extra += ["--server.request-timeout-ms", "30000"]
        late.start().call("SET", "joined", 1)
        cluster.one_way(leader, late)
        leader.call("ACL", "SETUSER", "anna", "on", "+@all")
        anna = self.connect("anna")
        anna.send(*WHO)
        self.assertEqual(late.call("ACL", "USERS"), [b"default"])
        cluster.heal()
        self.assertEqual(anna.reply(), b"anna")


if __name__ == "__main__":
    unittest.main()
