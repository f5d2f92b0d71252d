#!/usr/bin/env python3
"""An id that the cluster has not reached is lost. An id that only one node lacks is not."""

import json
import subprocess
import unittest
import urllib.error
import urllib.request

from tests.clients import harness
from tests.cluster import nodes


class WatchAhead(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(nodes.Cluster())
        cls.http = harness.free_port()
        cls.cluster.join(replica=True, arguments=[*nodes.SMALL, "--http-port", str(cls.http)])
        cls.cluster.write("key", "first")
        cls.cluster.wait_caught_up()

    def connect(self, node, consistency="EVENTUAL"):
        client = self.enterContext(harness.Client(node.port, timeout=nodes.WAIT_SECONDS))
        client.call("CLIENT", "CONSISTENCY", consistency)
        return client

    def next_change(self, client):
        while (message := client.reply()[-1].decode()).startswith("sync"):
            pass
        return message

    def get(self, path, headers):
        request = urllib.request.Request(f"http://127.0.0.1:{self.http}{path}", headers=headers)
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return self.enterContext(direct.open(request, timeout=nodes.WAIT_SECONDS))

    def test_subscriptions_are_told_and_continue(self):
        for node in self.cluster.nodes:
            client = self.connect(node)
            client.call("SUBSCRIBE", "__watch__@9000-0:key", "__watch__@8000-0:other")
            client.reply()
            told = {self.next_change(client), self.next_change(client)}
            self.assertEqual(told, {"lost 9000-0", "lost 8000-0"})
            for key in ("key", "other"):
                self.cluster.write(key, key)
                self.assertRegex(self.next_change(client), rf"set \d+-0 {key}")

    def test_stream_reads_are_refused(self):
        for node in self.cluster.nodes:
            for level, block in (("LINEARIZABLE", ()), ("LEASE", ()), ("EVENTUAL", ("BLOCK", 0))):
                client = self.connect(node, level)
                with self.assertRaisesRegex(harness.ReplyError, "COMPACTED"):
                    client.call("XREAD", *block, "STREAMS", "__watch__:key", "9000-0")

    def test_http(self):
        with self.assertRaisesRegex(urllib.error.HTTPError, "410"):
            for _ in range(30):
                self.get("/watch/key?after=9000-0&wait_ms=1", {})
        lines = self.get("/watch/key", {"Last-Event-ID": "9000-0"})
        events = (json.loads(line[5:])["event"] for line in lines if line.startswith(b"data:"))
        self.assertEqual([next(events), next(events)], ["lost", "sync"])

    def test_kvorum_watch(self):
        address = f"127.0.0.1:{self.cluster.follower().port}"
        command = [harness.binary(), "watch", "key", "--after", "9000-0", "--nodes", address]
        watch = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(watch.terminate)
        self.assertEqual(watch.stdout.readline(), "9000-0 lost\n")
        self.cluster.write("key", "printed")
        self.assertIn("set key printed", watch.stdout.readline())

    def test_a_node_that_is_behind_waits(self):
        behind = self.cluster.follower()
        others = [node for node in self.cluster.nodes if node is not behind]
        watcher, reader = self.connect(behind), self.connect(behind)
        self.cluster.isolate(behind)
        self.cluster.write("key", "seen elsewhere", among=others)
        leader = self.cluster.wait_leader(among=others)
        seen = leader.call("XREVRANGE", "__watch__:key", "+", "-", "COUNT", 1)[0][0].decode()
        watcher.call("SUBSCRIBE", f"__watch__@{seen}:key")
        self.assertIsNone(reader.call("XREAD", "BLOCK", 500, "STREAMS", "__watch__:key", seen))
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "__watch__:key", seen)
        self.cluster.write("key", "next", among=others)
        self.cluster.heal()
        self.assertRegex(self.next_change(watcher), r"set \d+-0 next")
        self.assertEqual(reader.reply()[0][1][0][1][-1], b"next")


if __name__ == "__main__":
    unittest.main()
