#!/usr/bin/env python3
"""Scripts and default sizes under `ulimit -d` and `ulimit -v`."""

import contextlib
import pathlib
import re
import resource
import unittest

from tests.clients import harness

harness.cache_arguments.clear()
LOOPS = 8
# It shows addresses, their order in a table and the collector's state, with a heap of some MB.
REVEALING = """
local long = 'x'
for i = 1, 22 do long = long .. long end
local set, shown = {}, {#long}
for i = 1, 20 do set[{}] = i end
for key, i in pairs(set) do shown[#shown + 1] = tostring(key) .. i end
local text = table.concat(shown, ' ') .. collectgarbage('count')
if KEYS[1] then redis.call('SET', KEYS[1], text) end
return text
"""
LARGE = "local long = 'x' for i = 1, 24 do long = long .. long end return #long"
# Each level has a buffer on the stack. At the bottom, the libraries recurse as deep as they may.
DEEPEST = """
local function dive()
  pcall(string.find, string.rep('a', 9000), string.rep('a?', 9000))
  pcall(function() cjson.encode(cjson.decode(string.rep('[', 999) .. string.rep(']', 999))) end)
  pcall(cmsgpack.unpack, string.rep('\\145', 7997) .. '\\1')
  return (string.gsub('a', 'a', dive))
end
return dive()
"""


class Limited(harness.Server):
    def __init__(self, ulimit):
        super().__init__("kvorum", ["--io-threads", str(LOOPS)])
        self.ulimit = ulimit

    def command(self):
        script = f'ulimit -S -s 8192 {self.ulimit} && exec "$@"'
        return ["bash", "-c", script, "-", *super().command()]


@contextlib.contextmanager
def clients_of_all_loops(ulimit):
    with contextlib.closing(Limited(ulimit)) as server, contextlib.ExitStack() as stack:
        server.start()
        yield server, [stack.enter_context(server.client()) for _ in range(LOOPS)]
        assert server.stop() == 0, server.log()


def results(clients):
    for client in clients:
        client.send("EVAL", REVEALING, 0)
        client.send("EVAL", REVEALING, 1, "k")
    return [(client.reply(), client.reply()) for client in clients]


class Limits(unittest.TestCase):
    def test_scripts_give_the_same_results_under_a_limit(self):
        with clients_of_all_loops("") as (_, clients):
            expected = results(clients[:1])
        self.assertRegex(expected[0][1], b"^4194304 table: ")
        for ulimit in ("-d 1048576", "-v 1048576"):
            with self.subTest(ulimit), clients_of_all_loops(ulimit) as (_, clients):
                self.assertEqual(results(clients), expected * LOOPS)
                self.assertEqual(clients[0].call("EVAL", LARGE, 0), 1 << 24)
                self.assertIn(b"store_cache_max_bytes:268435456\r", clients[0].call("INFO", "all"))

    def test_a_limit_that_leaves_no_room_for_the_threads_is_named(self):
        with contextlib.closing(Limited("-d 20000")) as server:
            self.assertRaisesRegex(RuntimeError, "(?s)ended with 1:.*ulimit -d", server.start)

    def test_the_shorter_stacks_hold_the_deepest_script(self):
        with clients_of_all_loops("-d 262144") as (_, clients):
            with self.assertRaisesRegex(harness.ReplyError, "stack overflow"):
                clients[0].call("EVAL", DEEPEST, 0)
            clients[0].send("EVAL", "local t = {} t[1] = t return t", 0)
            reply = b"*1\r\n" * 7995 + b"-ERR reached lua stack limit\r\n"
            self.assertEqual(clients[0].input.read(len(reply)), reply)

    def test_a_reading_script_gets_an_error_when_memory_runs_out(self):
        with clients_of_all_loops("-d 1048576") as (server, clients):
            pid = server.process.pid
            # Its thread now has a heap.
            self.assertEqual(clients[0].call("EVAL", LARGE, 0), 1 << 24)
            status = pathlib.Path(f"/proc/{pid}/status").read_text()
            used = int(re.search(r"VmData:\s*(\d+)", status)[1]) << 10
            before = resource.prlimit(pid, resource.RLIMIT_DATA)
            resource.prlimit(pid, resource.RLIMIT_DATA, (used + (16 << 20), before[1]))
            self.assertRaisesRegex(harness.ReplyError, "^OOM", clients[0].call, "EVAL", LARGE, 0)
            resource.prlimit(pid, resource.RLIMIT_DATA, before)
            self.assertEqual(clients[0].call("EVAL", LARGE, 0), 1 << 24)


if __name__ == "__main__":
    unittest.main()
