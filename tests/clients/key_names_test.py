#!/usr/bin/env python3
"""Behind a connection, keys have their database in front. Clients must see only what they sent."""

import sys
import unittest

from tests.clients import harness

MARKER = b"\0db"
LOOKS_QUALIFIED = b"\0db\0\0\0\3key"
OPTIONS = ["--slowlog.slower-than-us", "0", "--watch.notify-keyspace-events", "KEA"]
BROADCAST = ("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX")
CALL = "return {KEYS[1], redis.call(ARGV[1], KEYS[1])}"


class KeyNames(unittest.TestCase):
    def setUp(self):
        self.server = harness.Server("kvorum", OPTIONS)
        self.addCleanup(self.server.close)
        self.server.start()

    def connect(self, *commands):
        client = self.server.client()
        self.addCleanup(client.close)
        for command in commands:
            client.call(*command)
        return client

    def read_until(self, client, text):
        seen = ""
        while text not in seen:
            seen += repr(client.message())
        return seen

    def test_no_reply_or_message_shows_the_database_in_front(self):
        select = ("SELECT", 3)
        listeners = [
            self.connect(("MONITOR",)),
            self.connect(("PSUBSCRIBE", "__key*")),
            self.connect(select, ("PSUBSCRIBE", "__watch__:*")),
            self.connect(("HELLO", 3), (*BROADCAST, "k")),
        ]
        client = self.connect(select, ("ACL", "SETUSER", "few", "on", "nopass", "~k", "+@all"))
        few = self.connect(select, ("AUTH", "few", "any"))
        denied = "return redis.call('get', 'denied')"
        replies = few.pipeline([("GET", "denied"), ("EVAL", denied, 0)])
        commands = """
            WATCH k; MULTI; SET k v; GET k; EXEC; RPUSH klist a b; BLPOP klist 1;
            LMPOP 1 klist LEFT; KEYS *;
            ZADD kz 1 a; BZPOPMIN kz 1; XADD kx 1 f v; XREAD STREAMS kx 0; XPENDING kx g;
            XREADGROUP GROUP g c STREAMS kx >; XGROUP SETID kx g 0; XINFO CONSUMERS kx g; SET k;
            EXPIRE k 9999999999999999; GEOSEARCH kg BYRADIUS 1 km ASC ASC ASC; OBJECT NONE k;
            SCAN 0; RANDOMKEY; FETCH k; FETCHALL k*; COMMAND GETKEYS GET k; CLIENT LIST; ACL LOG;
            XRANGE __watch__:k* - +; INFO everything"""
        replies += client.pipeline([command.split() for command in commands.split(";")])
        replies += client.pipeline([("EVAL", CALL, 1, "k", name) for name in ("get", "incr")])
        client.call("SET", "klast", "v")
        slow = client.call("SLOWLOG", "GET", 128)
        self.assertIn([b"KEYS", b"*"], [entry[3] for entry in slow])
        seen = [repr(replies), repr(slow), *(self.read_until(each, "klast") for each in listeners)]
        for text in seen:
            self.assertNotIn("x00db", text)

    def test_what_only_looks_so_is_shown_whole(self):
        monitor = self.connect(("MONITOR",))
        tracker = self.connect(("HELLO", 3), (*BROADCAST, MARKER))
        client = self.connect()
        sent = [b"SET", LOOKS_QUALIFIED, LOOKS_QUALIFIED]
        client.call(*sent)
        self.assertEqual(self.read_until(monitor, "SET").count("x03key"), 2)
        self.assertEqual(tracker.message(), [b"invalidate", [LOOKS_QUALIFIED]])
        harness.wait_until(
            lambda: sent in [entry[3] for entry in client.call("SLOWLOG", "GET", 128)],
            "SLOWLOG has the command as it was sent",
        )


if __name__ == "__main__":
    sys.exit(unittest.main(verbosity=2))
