"""Certificates for tests, made with the openssl command, and a client that uses them."""

import collections
import pathlib
import ssl
import subprocess
import time

from tests.clients import harness

Pair = collections.namedtuple("Pair", "cert key")
NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]


def openssl(*arguments, given=b""):
    command = ["openssl", *map(str, arguments)]
    return subprocess.run(command, input=given, capture_output=True, check=True).stdout


class Authority:
    """A certificate authority with its files in `folder`."""

    def __init__(self, folder, name):
        harness.require_program("openssl")
        self.prefix = pathlib.Path(folder) / name
        self.cert, self.key = f"{self.prefix}.crt", f"{self.prefix}.key"
        files = ["-keyout", self.key, "-out", self.cert]
        usage = ["-addext", "keyUsage=critical,keyCertSign"]  # Python 3.13 insists on it
        openssl("req", "-x509", *NEW_KEY, *usage, "-subj", f"/CN={name}", "-days", 3650, *files)

    def issue(self, name, days=365, uris=()):
        """A certificate for a server or client on loopback. With 0 days, it has expired."""
        pair = Pair(f"{self.prefix}-{name}.crt", f"{self.prefix}-{name}.key")
        names = ["-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost"]
        names[-1] += "".join(f",URI:{uri}" for uri in uris)
        request = openssl("req", *NEW_KEY, *names, "-keyout", pair.key)
        signer = ["-CA", self.cert, "-CAkey", self.key, "-copy_extensions", "copy"]
        openssl("x509", "-req", *signer, "-days", days, "-out", pair.cert, given=request)
        if days == 0:  # OpenSSL 3.5 refuses negative days
            issued = int(time.time())
            harness.wait_until(lambda: time.time() > issued + 1.1, "its only second is over")
        return pair

    def context(self, pair=None, version=None):
        """For a client that trusts this authority and presents `pair`."""
        context = ssl.create_default_context(cafile=self.cert)
        if pair is not None:
            context.load_cert_chain(*pair)
        if version is not None:
            context.minimum_version = context.maximum_version = version
        return context

    def server_flags(self, pair):
        """For kvorum and redis-server."""
        own = ["--tls-cert-file", pair.cert, "--tls-key-file", pair.key]
        return [*own, "--tls-ca-cert-file", self.cert]

    def client_flags(self, pair):
        """For redis-cli and redis-benchmark."""
        return ["--tls", "--cacert", self.cert, "--cert", pair.cert, "--key", pair.key]


class Client(harness.Client):
    def __init__(self, port, context, timeout=30.0):
        super().__init__(port, timeout=timeout)
        self.input.close()
        self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb", 65536)


def served_by(port, context):
    """The name in the server's certificate if it answers at all, or None if TLS fails."""
    try:
        with Client(port, context) as client:
            name = client.socket.getpeercert()["subject"][0][0][1]
            client.pipeline([["PING"]])
            return name
    except (ssl.SSLError, ConnectionError):
        return None
