"""A connection to a peer port, like that of a member or a joining node. src/peer/README.md
describes the handshake."""

import hashlib
import hmac
import secrets

from tests.clients import harness


class Refused(Exception):
    pass


class Peer(harness.Client):
    """Does the handshake immediately. Raises Refused with the reason."""

    def __init__(self, port, secret="", purpose="ask", cluster="-", sender=0, receiver=0):
        super().__init__(port)
        nonce = secrets.token_hex(32)
        greeting = ["kvorum", "2", purpose, cluster, str(sender), str(receiver), nonce]
        self.send(*greeting)
        challenge = self.accepted().split()
        self.key = mac(secret.encode(), *greeting, *challenge)
        self.send("prove", self.proof("dialler"))
        *_, node, proof = self.accepted().split()
        if proof != self.proof("acceptor", node):
            raise Refused("the node does not know the secret")

    def accepted(self):
        answer = self.read()
        if isinstance(answer, harness.ReplyError):
            self.close()
            raise Refused(str(answer))
        return answer

    def proof(self, *words):
        return mac(self.key, *words).hex()

    def ask(self, *words):
        """Returns the answer to the only question of this connection, or raises its error."""
        words = [str(word) for word in words]
        self.send(self.proof("question", *words), *words)
        ok, text, proof = (word.decode() for word in self.read())
        assert proof == self.proof("answer", ok, text)
        if ok != "1":
            raise harness.ReplyError(text)
        return text


def admits(node, secret):
    """Whether the peer port of a node of `nodes.Cluster` accepts this secret."""
    try:
        with Peer(node.peer_port, secret):
            return True
    except Refused:
        return False


def mac(key, *words):
    return hmac.new(key, harness.encode(*words), hashlib.sha256).digest()
