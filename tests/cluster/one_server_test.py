#!/usr/bin/env python3
"""What programs ask about each other is the same on every node, also when nodes fail."""

import unittest

from tests.clients import harness
from tests.cluster.nodes import SMALL, WAIT_SECONDS, Cluster

OPTIONS = [*SMALL, "--server.request-timeout-ms", "30000", "--raft.election-timeout-ms", "1000"]
PUBLISH = "return redis.call('publish', ARGV[1], 'text')"
NOTIFY = "notify-keyspace-events"


def counts(node, channel="news"):
    with harness.Client(node.port, timeout=WAIT_SECONDS) as client:
        in_script = client.call("EVAL", PUBLISH, 0, channel)
        asked = client.call("PUBSUB", "NUMSUB", channel)[1]
        return {in_script, asked, client.call("PUBLISH", channel, "text")}


def wait_for_count(node, count, channel="news"):
    harness.wait_until(lambda: counts(node, channel) == {count}, f"{count} subscribers", pause=0.05)


def listed(client, *options):
    lines = client.call("CLIENT", "LIST", *options).decode().splitlines()
    return [dict(field.split("=", 1) for field in line.split()) for line in lines]


class ThreeNodes(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, OPTIONS, proxied=False))
        self.leader = self.cluster.wait_leader()
        self.first, self.second = (node for node in self.cluster.nodes if node is not self.leader)
        for node in self.cluster.nodes:
            node.call("DBSIZE")  # from now on it has heard from the leader

    def connect(self, node, *command):
        client = self.enterContext(harness.Client(node.port, timeout=WAIT_SECONDS))
        if command:
            client.call(*command)
        return client

    def test_subscribers_stop_counting_when_they_or_their_node_end(self):
        leaving = self.connect(self.first, "SUBSCRIBE", "news")
        for node in self.cluster.nodes:
            self.connect(node, "SUBSCRIBE", "news")
        self.assertEqual(counts(self.second), {4})
        leaving.close()
        wait_for_count(self.second, 3)
        self.leader.kill()
        wait_for_count(self.second, 2)

    def test_subscribers_count_again_when_their_node_returns(self):
        self.connect(self.first, "SUBSCRIBE", "news")
        self.first.pause()
        self.connect(self.second, "SUBSCRIBE", "news")
        wait_for_count(self.leader, 1)
        self.first.resume()
        wait_for_count(self.leader, 2)

    def test_subscribing_works_without_a_leader_and_counts_later(self):
        self.leader.kill()
        self.second.kill()
        self.connect(self.first, "SUBSCRIBE", "__watch__:key")
        subscriber = self.connect(self.first, "SUBSCRIBE", "news")
        self.assertEqual(self.first.call("PUBLISH", "news", "alone"), 1)
        self.assertEqual(subscriber.read()[2], b"alone")
        wait_for_count(self.second.start(), 1)

    def test_a_busy_subscriber_is_not_closed_while_its_confirmation_waits(self):
        self.leader.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 2mb 0 0")
        subscriber = self.connect(self.leader, "HELLO", 3)
        subscriber.send("SUBSCRIBE", "news")
        subscriber.message()
        publisher = self.connect(self.leader)
        self.first.pause()
        subscriber.pipeline([("MULTI",), ("SUBSCRIBE", "more")])
        subscriber.send("EXEC")
        # The socket's buffers take what exceeds the limit.
        for _ in range(21):
            self.assertEqual(publisher.call("PUBLISH", "news", "x" * 100_000), 1)
        self.assertEqual([subscriber.read()[0] for _ in range(22)].count(b"message"), 21)

    def test_a_silent_node_replaces_its_configured_notifications(self):
        self.first.extra += ["--watch.notify-keyspace-events", "Ex"]
        self.first.restart().call("DBSIZE", timeout=WAIT_SECONDS)
        self.first.call("BLPOP", "nothing", 0.5)  # its regular work has run since it caught up
        self.first.pause()
        self.leader.call("PUBSUB", "NUMPAT", timeout=WAIT_SECONDS)
        self.leader.call("CONFIG", "SET", NOTIFY, "Eg", timeout=WAIT_SECONDS)
        self.first.resume()
        harness.wait_until(lambda: b"gE" in self.first.call("CONFIG", "GET", NOTIFY), "it holds")

    def test_a_subscriber_gets_the_messages_for_which_it_was_counted(self):
        publisher, subscriber = self.connect(self.first), self.connect(self.second)
        for _ in range(100):
            self.assertEqual(publisher.call("PUBLISH", "news", "early"), 0)
            subscriber.call("SUBSCRIBE", "news")
            self.assertEqual(publisher.call("PUBLISH", "news", "counted"), 1)
            self.assertEqual(subscriber.call("UNSUBSCRIBE"), [b"message", b"news", b"counted"])
            self.assertEqual(subscriber.read()[0], b"unsubscribe")

    def test_a_subscription_holds_while_earlier_changes_wait(self):
        subscriber = self.connect(self.first, "SUBSCRIBE", "old")
        publisher = self.connect(self.first)
        self.second.pause()  # so that confirmations take long
        changes = [[b"subscribe", b"own"], [b"unsubscribe", b"old"], [b"subscribe", b"group"]]
        for change in changes:
            subscriber.send(*change)
            publisher.call("PING")
        self.assertEqual(publisher.call("PUBLISH", "group", "welcome"), 1)
        for expected in [*changes, [b"message", b"group"]]:
            self.assertEqual(subscriber.read()[:2], expected)

    def test_overlapping_subscriptions_count_once_they_are_confirmed(self):
        subscriber, asker = self.connect(self.first), self.connect(self.first)
        publisher = self.connect(self.second)
        for number in range(30):
            channels = [b"a%d" % number, b"b%d" % number]
            for channel in channels:
                subscriber.send("SUBSCRIBE", channel)
                asker.call("PING")
            for channel in channels:
                while subscriber.read()[:2] != [b"subscribe", channel]:
                    pass
                self.assertEqual(publisher.call("PUBLISH", channel, ""), 1)

    def test_short_and_long_messages_keep_their_order(self):
        subscriber = self.connect(self.second, "SUBSCRIBE", "news")
        subscriber.call("SSUBSCRIBE", "news")
        texts = [b"%d" % n * (40_000 if n % 500 == 0 else n % 100) for n in range(2000)]
        sent = list(zip([b"", b"s"] * len(texts), texts))
        self.connect(self.first).pipeline([(s + b"publish", "news", text) for s, text in sent])
        for s, text in sent:
            self.assertEqual(subscriber.read(), [s + b"message", b"news", text])

    def test_many_subscriptions_in_a_pipeline(self):
        many = harness.sized(20_000, 80_000)
        subscriber = self.connect(self.first)
        replies = subscriber.pipeline([("SUBSCRIBE", f"user:{n}") for n in range(many)])
        self.assertEqual([reply[2] for reply in replies], list(range(1, many + 1)))
        self.assertEqual(counts(self.second, f"user:{many - 1}"), {1})
        self.assertEqual(len(self.second.call("PUBSUB", "CHANNELS")), many)
        subscriber.close()
        wait_for_count(self.second, 0, "user:7")

    def test_a_client_of_another_node_is_listed_unblocked_and_killed(self):
        worker = self.connect(self.first, "CLIENT", "SETNAME", "worker")
        nameless = self.connect(self.first)
        number, other = worker.call("CLIENT", "ID"), nameless.call("CLIENT", "ID")
        admin = self.connect(self.second)
        [line] = (line for line in listed(admin) if line["name"] == "worker")
        self.assertEqual((line["node"], line["id"]), (str(self.first.id), str(number)))
        self.assertEqual(listed(admin, "TYPE", "pubsub"), [])
        self.assertEqual([each["id"] for each in listed(admin, "ID", other)], [str(other)])
        admin.call("CLIENT", "KILL", "TYPE", "normal")
        worker.send("BLPOP", "jobs", 0)
        harness.wait_until(lambda: admin.call("CLIENT", "UNBLOCK", number), "it is unblocked")
        self.assertIsNone(worker.reply())
        self.assertEqual(admin.call("CLIENT", "KILL", "ID", other, "TYPE", "pubsub"), 0)
        self.assertEqual(admin.call("CLIENT", "KILL", "ID", other), 1)
        self.assertEqual(admin.call("CLIENT", "KILL", line["addr"]), "OK")
        for killed in (worker, nameless):
            self.assertRaises(ConnectionError, killed.read)

    def test_notifications_are_turned_on_for_all_nodes(self):
        subscriber = self.connect(self.leader, "SUBSCRIBE", "__keyevent@0__:set")
        self.second.kill()
        self.connect(self.first, "CONFIG", "SET", NOTIFY, "E$").call("SET", "key", 1)
        self.assertEqual(subscriber.read()[2], b"key")
        self.leader.kill()
        late = self.connect(self.second.start(), "GET", "key")
        self.assertEqual(late.call("CONFIG", "GET", NOTIFY)[1], b"$E")
        late.call("CONFIG", "SET", NOTIFY, "")
        self.assertEqual(self.first.call("CONFIG", "GET", NOTIFY)[1], b"")


class OneNode(unittest.TestCase):
    def test_a_restart_forgets_the_subscribers(self):
        with harness.running("kvorum") as node, node.client() as subscriber:
            subscriber.call("SUBSCRIBE", "news")
            self.assertEqual(counts(node), {1})
            wait_for_count(node.restart(), 0)

    def test_configured_notifications_apply_again_after_a_restart(self):
        with harness.running("kvorum", "--watch.notify-keyspace-events", "Ex") as node:
            with node.client() as client:
                client.call("CONFIG", "SET", NOTIFY, "Eg")
                self.assertEqual(client.call("CONFIG", "GET", NOTIFY)[1], b"gE")
            with node.restart().client() as client:
                self.assertEqual(client.call("CONFIG", "GET", NOTIFY)[1], b"xE")

    def test_a_script_pays_for_the_patterns_that_it_compares(self):
        with harness.running("kvorum", "--scripts.max-steps", "1000000") as node:
            with node.client() as subscriber, node.client() as client:
                subscriber.call("PSUBSCRIBE", "*" + "x" * 100_000)
                script = "for i = 1, 10 do redis.call('publish', 'news', i) end return 1"
                self.assertEqual(client.call("EVAL", script, 0), 1)
                subscriber.call("PSUBSCRIBE", "*" + "x" * 100_000 + "*")
                self.assertRaisesRegex(harness.ReplyError, "steps", client.call, "EVAL", script, 0)

    def test_clients_cannot_send_the_commands_of_the_log(self):
        with harness.running("kvorum") as node, node.client() as client:
            for name in ("REPORTER", "REPORTCOUNTS", "SHAREOPTION"):
                with self.assertRaisesRegex(harness.ReplyError, "unknown command"):
                    client.call(name, "a", "b")


if __name__ == "__main__":
    unittest.main()
