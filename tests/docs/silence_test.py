#!/usr/bin/python3
"""The manual's watchers, and `kvorum watch`, recover when their node vanishes without FIN or RST.

Each needs 15 seconds to notice, so they all run at once.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import unittest

from tests.clients import harness
from tests.docs import page

# Each program prints the values that it learns of the key conf/a.
DRIVERS = {
    "Keep a cache in Python": """
cache = {}
client = redis.Redis(port=PORT, socket_timeout=15)
threading.Thread(target=follow, args=(client, "conf/*", cache), daemon=True).start()
while True:
    print(cache, flush=True)
    time.sleep(0.2)
""",
    "Resume a watch in Python": """
for change in changes("conf/*", "0-0"):
    print(change, flush=True)
""",
    "Keep a cache in Node": """
const cache = follow(new Redis(PORT), 'conf/*');
setInterval(() => console.log([...cache].join()), 200);
""",
    "Resume a watch in Node": "watch(PORT, 'conf/*', console.log);",
}
BROWSER = """
const {chromium} = require('playwright-core');
(async () => {
  const args = ['--disable-gpu', '--disable-quic', '--disable-background-networking'];
  const browser = await chromium.launch({executablePath: %s, args});
  process.on('SIGTERM', () => browser.close().then(() => process.exit()));
  const tab = await browser.newPage();
  tab.on('console', (message) => console.log(message.text()));
  await tab.goto('http://127.0.0.1:%d/health');
  await tab.evaluate('(() => {' + %s + '})()');
})();
"""


class Relay:
    """Plays a network on loopback that can forget its connections."""

    def __init__(self, target):
        self.target, self.links, self.forgotten = target, [], set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                far = socket.create_connection(("127.0.0.1", self.target))
                self.links += [near, far]
                for ends in ((near, far), (far, near)):
                    threading.Thread(target=self.pump, args=ends, daemon=True).start()

    def pump(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if source not in self.forgotten:
                    target.sendall(data)
            if source not in self.forgotten:
                target.shutdown(socket.SHUT_WR)

    def forget(self):
        self.forgotten.update(self.links)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        for each in (self.listener, *self.links):
            each.close()


def example(name, heading):
    """The language and the text of the first block under the heading."""
    text = (page.ROOT / "docs/guides" / name).read_text()
    return re.search(rf"### {heading}\n.*?```(\w+)\n(.*?)```", text, re.S).groups()


def definitions(program):
    """Without the demonstration that follows the function."""
    return re.match(r".*?^(def|function) .*?\n\n(?=\S)", program, re.S | re.M)[0]


class Silence(unittest.TestCase):
    def start(self, *command):
        output = self.enterContext(tempfile.NamedTemporaryFile())
        process = self.enterContext(
            subprocess.Popen(
                command,
                stdout=output,
                stderr=subprocess.STDOUT,
                env={**os.environ, "NODE_PATH": page.NODE_MODULES},
                preexec_fn=harness.die_with_parent,
            )
        )
        self.addCleanup(process.terminate)
        return output.name

    def test_every_watcher_subscribes_again(self):
        for program in ("node", "chromium"):
            harness.require_program(program)
        if not os.path.isdir(page.NODE_MODULES):
            harness.missing("the Node packages of tests/clients")
        http_port = harness.free_port()
        server = self.enterContext(harness.running("kvorum", "--http.port", str(http_port)))
        call = self.enterContext(server.client()).call
        relay, web = (
            self.enterContext(contextlib.closing(Relay(port))) for port in (server.port, http_port)
        )

        nodes = ("--nodes", f"127.0.0.1:{relay.port}")
        outputs = {"kvorum watch": self.start(harness.binary(), "watch", "conf/*", *nodes)}
        for heading, driver in DRIVERS.items():
            language, text = example("python-and-node.md", heading)
            program = re.sub(r"PORT|700\d", str(relay.port), definitions(text) + driver)
            runner = (sys.executable, "-c") if language == "python" else ("node", "-e")
            outputs[heading] = self.start(*runner, program)
        script = json.dumps(example("http.md", "Watch from a web page")[1])
        chromium = json.dumps(shutil.which("chromium"))
        outputs["web page"] = self.start("node", "-e", BROWSER % (chromium, web.port, script))

        def lacking(value):
            texts = {name: pathlib.Path(path).read_text() for name, path in outputs.items()}
            return {name: text[-300:] for name, text in texts.items() if value not in text}

        def all_follow():
            call("SET", "conf/a", "before-the-outage")
            return lacking("before-the-outage")

        harness.wait_for_value(all_follow, {}, 60)
        relay.forget()
        web.forget()
        call("SET", "conf/a", "during-the-outage")
        harness.wait_for_value(lambda: lacking("during-the-outage"), {}, 60)


if __name__ == "__main__":
    unittest.main()
