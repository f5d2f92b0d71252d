#!/usr/bin/env python3
"""A node that has a long log to replay answers LOADING until it is done, as Redis does while it
reads its data, and INFO says how far it is."""

import shutil
import time
import unittest

from tests.clients import harness

# It takes long to execute, but only a few bytes in the log.
SLOW = "redis.call('incr', 'calls') for i = 1, 5e6 do end"
# Of execution, and so about that of the replay. A node answers LOADING after one second.
LOG_SECONDS = 4


def info(client):
    lines = client.call("INFO", "persistence").decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


class Loading(unittest.TestCase):
    def test_clients_are_told(self):
        with harness.running("kvorum", "--storage.checkpoint-interval-s", "3600") as server:
            with server.client() as client:
                client.socket.settimeout(120)
                end = time.monotonic() + LOG_SECONDS
                while time.monotonic() < end:
                    client.call("EVAL", SLOW, 0)
                client.call("SET", "last", "written")
            server.kill()
            # As after a power cut.
            shutil.rmtree(server.folder / "data" / "redo", ignore_errors=True)
            server.launch()
            self.refused_until_done(server)
            with server.client() as client:
                self.assertEqual(client.call("GET", "last"), b"written")
                self.assertEqual(info(client)["loading"], "0")
                self.assertNotIn("loading_eta_seconds", info(client))

    def refused_until_done(self, server):
        client = harness.wait_until(lambda: connect(server), "the port is open")
        with client:
            client.socket.settimeout(60)
            refused = 0
            while isinstance(answer := ask(client, "PING"), harness.ReplyError):
                refused += 1
                self.assertIn("LOADING", str(answer))
                if refused == 1:
                    self.other_commands(client)
            self.assertEqual(answer, "PONG")
            self.assertGreater(refused, 0, "the replay was too short for this test")

    def other_commands(self, client):
        for command in (["GET", "last"], ["SET", "other", "2"]):
            answer = ask(client, *command)
            # It may have ended in between.
            if not isinstance(answer, harness.ReplyError):
                return
            self.assertIn("LOADING", str(answer))
        self.assertEqual(ask(client, "CLIENT", "SETNAME", "patient"), "OK")
        state = info(client)
        if state["loading"] == "1":
            self.assertLess(int(state["loading_loaded_perc"]), 101)
            self.assertGreater(int(state["loading_eta_seconds"]), 0)


def ask(client, *command):
    client.send(*command)
    return client.reply()


def connect(server):
    try:
        return server.client()
    except OSError:
        return None


if __name__ == "__main__":
    unittest.main()
