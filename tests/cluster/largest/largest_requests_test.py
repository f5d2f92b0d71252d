#!/usr/bin/env python3
"""Requests that are larger than a node's memory. The node that receives one refuses it. If a larger
member has accepted it, the small ones execute it nevertheless."""

import os
import pathlib
import unittest
import unittest.mock

from tests.clients import harness
from tests.cluster.largest import capped
from tests.cluster.largest.capped import LONGEST, MIB

LIMIT = "server.max_pending_bytes"
CAPS = harness.sized([capped.SMALL], [capped.SMALL, capped.MEDIUM])


def send_repeated(client, head, word, count):
    """A command whose last argument is repeated."""
    start, repeated = (harness.encode(*words).partition(b"\n")[2] for words in (head, [word]))
    client.send_raw(b"*%d\r\n" % (len(head) + count) + start + repeated * count)


class Refused(unittest.TestCase):
    def on_each_cap(self, check):
        """Calls `check(node, client, room)`. `room` is what all clients may have pending."""
        for limit in CAPS:
            with capped.alone(limit) as node, capped.connect(node) as client:
                check(node, client, limit // 4)
                self.assertEqual(client.call("EXISTS", "refused"), 0)
                self.assertEqual(capped.info(node, "evicted_clients"), 0)

    def test_a_huge_argument_between_other_commands(self):
        def check(_, client, room):
            huge = ("SET", "refused", bytes(room + MIB), "EX", 99)
            first, refusal, second = client.pipeline([("INCR", "n"), huge, ("INCR", "n")])
            self.assertEqual((first, second), (1, 2))
            self.assertIn(LIMIT, str(refusal))
            self.assertEqual(client.call("SET", "fits", bytes(room - MIB)), "OK")

        self.on_each_cap(check)

    def test_a_huge_argument_behind_a_write_that_takes_longer(self):
        def check(_, client, room):
            client.call("SETRANGE", "long", LONGEST // 2, "x")
            slow, huge = ("BITOP", "NOT", "long", "long"), ("SET", "refused", bytes(room + MIB))
            self.assertIn(LIMIT, str(client.pipeline([slow, huge])[1]))

        self.on_each_cap(check)

    def test_millions_of_arguments(self):
        def check(_, client, _room):
            send_repeated(client, ("RPUSH", "refused"), "x", 16_000_000)
            self.assertIn(LIMIT, str(client.reply()))

        self.on_each_cap(check)

    def test_a_huge_transaction(self):
        def check(_, client, room):
            writes = [("SET", "refused", bytes(500))] * (room // 400)
            replies = client.pipeline([("MULTI",), *writes, ("EXEC",)])
            self.assertRegex(str(replies[-1]), f"^EXECABORT.*{LIMIT}")
            fitting = ("SET", "fits", bytes(room * 3 // 4))
            self.assertEqual(client.pipeline([("MULTI",), fitting, ("EXEC",)])[-1], ["OK"])

        self.on_each_cap(check)

    def test_a_transaction_fails_after_a_refused_watch(self):
        def check(_, client, room):
            send_repeated(client, ("WATCH",), bytes(1000), room // 900)
            self.assertIn(LIMIT, str(client.reply()))
            replies = client.pipeline([("MULTI",), ("SET", "refused", 1), ("EXEC",)])
            self.assertIn("EXECABORT", str(replies[-1]))

        self.on_each_cap(check)

    def test_two_requests_that_only_fit_one_at_a_time(self):
        def check(node, client, room):
            request = harness.encode("SET", "k", bytes(room * 3 // 4))
            with capped.connect(node) as other:
                for each in (client, other):
                    each.send_raw(request[:-2])
                harness.wait_until(lambda: "loses its request" in node.log(), "one is dropped")
                for each in (client, other):
                    each.send_raw(request[-2:])
                refusal, result = sorted(str(each.reply()) for each in (client, other))
            self.assertIn(LIMIT, refusal)
            self.assertEqual(result, "OK")

        self.on_each_cap(check)


class AcceptedByALargerMember(unittest.TestCase):
    def execute(self, *commands):
        with capped.mixed() as cluster:
            for command in commands:
                cluster.nodes[0].call(*command, timeout=capped.SECONDS)
                capped.catch_up(cluster)
            self.assertGreater(capped.info(cluster.nodes[1], "overflow_memory_peak_bytes"), 0)
            capped.replay_and_compare(cluster)

    def test_a_string(self):
        self.execute(("SET", "k", os.urandom(MIB) * harness.sized(128, 512)))

    def test_a_field(self):
        self.execute(("HSET", "k", "f", os.urandom(MIB) * harness.sized(80, 512)), ("SAVE",))

    def test_a_script_that_holds_a_long_string(self):
        script = "return redis.call('SET', 'size', #redis.call('GET', 'k'))"
        self.execute(
            ("CONFIG", "SET", "scripts.max_memory_bytes", 2 * LONGEST),
            ("SETRANGE", "k", harness.sized(200 * MIB, LONGEST) - 1, "x"),
            ("EVAL", script, 0),
        )

    def test_a_payload_with_many_small_elements(self):
        count = harness.sized(1, 4) * 500_000
        with harness.running("kvorum", *capped.ROOMY) as source, capped.connect(source) as client:
            send_repeated(client, ("RPUSH", "k"), os.urandom(150), count)
            self.assertEqual(client.reply(), count)
            payload = client.call("DUMP", "k")
        self.execute(("RESTORE", "k", 0, payload), ("SORT", "k", "ALPHA", "STORE", "sorted"))


class PlainFileSystem(unittest.TestCase):
    def test_a_large_write_spills_without_nameless_files_and_fallocate(self):
        library = pathlib.Path(harness.binary()).parent / "tests/libplain_files.so"
        self.assertTrue(library.exists(), "build the tests")
        preloaded = f"{library} {os.environ.get('LD_PRELOAD', '')}"
        with unittest.mock.patch.dict(os.environ, LD_PRELOAD=preloaded):
            with capped.alone(capped.SMALL) as node, capped.connect(node) as client:
                client.call("SETRANGE", "k", capped.SMALL - 1, "x")
                self.assertEqual(client.call("BITOP", "NOT", "k", "k"), capped.SMALL)
                node.kill()
                for call in ("O_TMPFILE", "fallocate"):
                    self.assertIn(f"plain_files: no {call}", node.log())
                for folder in ("data", "data/store"):
                    (node.folder / folder / "kvorum-memory-a1B2c3").touch()
                self.assertEqual(node.start().call("GETRANGE", "k", 0, 0), b"\xff")
                node.stop()
                self.assertEqual(list(node.folder.rglob("kvorum-memory-*")), [])


class Replies(unittest.TestCase):
    def test_popped_elements_arrive_although_they_exceed_the_limit(self):
        element = os.urandom(MIB)
        with capped.alone(capped.SMALL) as node, capped.connect(node) as client:
            for pop in (("LMPOP",), ("BLMPOP", 0)):
                for _ in range(90):
                    client.call("RPUSH", "k", element)
                self.assertTrue(client.call(*pop, 1, "k", "LEFT", "COUNT", 90)[1] == [element] * 90)

    def test_two_clients_pop_more_than_the_limit_at_once(self):
        element = os.urandom(MIB)
        with capped.alone(capped.SMALL) as node:
            node.call("CONFIG", "SET", "maxmemory-clients", 8 * MIB)
            for _ in range(60):
                node.call("RPUSH", "k", element)
            clients = [self.enterContext(capped.connect(node)) for _ in range(2)]
            for client in clients:
                client.send("LPOP", "k", 30)
            harness.wait_until(lambda: node.call("LLEN", "k") == 0, "both have popped")
            for client in clients:
                self.assertTrue(client.reply() == [element] * 30)

    def test_a_write_that_would_return_too_much_changes_nothing(self):
        with capped.alone(capped.SMALL) as node:
            node.call("SETRANGE", "k", LONGEST - 1, "x")
            for write in (("SET", "k", "v", "GET"), ("GETEX", "k", "PXAT", 1), ("GETDEL", "k")):
                self.assertRaisesRegex(harness.ReplyError, f"^ERR.*{LIMIT}", node.call, *write)
            self.assertEqual(node.call("STRLEN", "k"), LONGEST)


if __name__ == "__main__":
    unittest.main(verbosity=2)
