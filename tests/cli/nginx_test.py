#!/usr/bin/env python3
"""`kvorum watch` renders the configuration of a real nginx, checks it and reloads it."""

import contextlib
import http.client
import os
import subprocess
import unittest

from tests.cli.watch_case import WAIT_SECONDS, WatchCase
from tests.clients import harness

TEMPLATE = """
daemon off;
pid nginx.pid;
error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path temp;
  fastcgi_temp_path temp;
  proxy_temp_path temp;
  scgi_temp_path temp;
  uwsgi_temp_path temp;
  server {
    listen 127.0.0.1:{{conf/port}};
    {{#conf/pages/*}}
    location /{{name}} { return 200 "{{value}}"; }
    {{/conf/pages/*}}
  }
}
"""


class Nginx(WatchCase):
    def wait_for_page(self, path, body):
        def served():
            connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=WAIT_SECONDS)
            with contextlib.closing(connection), contextlib.suppress(ConnectionError):
                connection.request("GET", path)
                return connection.getresponse().read() == body
            return False

        harness.wait_until(served, f"{body} at {path}", WAIT_SECONDS, pause=0.02)

    def test_serves_each_good_configuration(self):
        self.port = harness.free_port()
        self.call("MSET", "conf/port", self.port, "conf/pages/a", "one")
        nginx = f"nginx -e stderr -p {self.folder} -c conf"
        self.render(TEMPLATE, "--check", f"{nginx} -t", "--exec", f"{nginx} -s reload")
        self.wait_for("err", "trying again")  # the file is ready, but nginx does not run yet
        process = subprocess.Popen(nginx.split(), preexec_fn=harness.die_with_parent)
        self.addCleanup(self.stop, process)
        self.wait_for_page("/a", b"one")

        self.call("SET", "conf/pages/b", "two")
        self.wait_for_page("/b", b"two")
        good = self.read("conf")
        version = self.kvorum("log", "conf/pages/b").split()[0]

        self.call("MSET", "conf/pages/a", "three", "conf/pages/b", 'stray " quote')
        self.wait_for("err", "stays as it was")
        self.assertEqual(self.read("conf"), good)
        self.wait_for_page("/a", b"one")

        self.kvorum("rollback", "conf/pages/b", version)
        self.wait_for_page("/a", b"three")
        self.wait_for_page("/b", b"two")


if __name__ == "__main__":
    os.environ["PATH"] += ":/usr/sbin"
    harness.require_program("nginx")
    unittest.main()
