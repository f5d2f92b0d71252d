#!/usr/bin/python3
"""PHP keeps its sessions in Redis (php-redis), so that several web servers share them."""

import subprocess
import sys
import urllib.request

from tests.clients import harness
from tests.programs import programs


class Site:
    """A web server that runs php_session.php."""

    def __init__(self, name, server, processes, *settings):
        port = harness.free_port()
        self.url = f"http://127.0.0.1:{port}"
        settings = [
            "session.save_handler=redis",
            f"session.save_path='tcp://127.0.0.1:{server.port}?database=5&prefix=visitor:'",
            "session.gc_maxlifetime=100",
            *settings,
        ]
        options = [word for setting in settings for word in ("-d", setting)]
        processes.start(name, ["php", *options, "-S", f"127.0.0.1:{port}", "php_session.php"])

    def visit(self, cookie="", page="/"):
        """Returns the text, and the cookie of a new visitor."""
        request = urllib.request.Request(self.url + page, headers={"Cookie": cookie})
        with urllib.request.urlopen(request) as response:
            return response.read(), (response.headers["Set-Cookie"] or "").partition(";")[0]

    def first_visit(self):
        def visited():
            try:
                return self.visit()
            except OSError:
                return None

        return harness.wait_until(visited, "the web server answers", pause=0.02)


def test(checks, server, processes):
    # A session is locked during a request if that is switched on. It is unlocked with a script.
    locking = "redis.session.locking_enabled=1"
    one, other = (Site(name, server, processes, locking) for name in ("one", "other"))
    other.first_visit()
    text, cookie = one.first_visit()
    checks.equal("the first visit", text, b"1")
    checks.equal("another server", other.visit(cookie)[0], b"2")
    checks.equal("the first server again", one.visit(cookie)[0], b"3")
    with server.client() as client:
        client.call("SELECT", 5)
        checks.equal("the sessions", client.call("DBSIZE"), 2)
        seconds = client.call("TTL", "visitor:" + cookie.partition("=")[2])
        checks.that("the time to live", 0 < seconds <= 100, seconds)
    checks.equal("the last visit", one.visit(cookie, "/leave")[0], b"4")
    checks.equal("a session that was destroyed", other.visit(cookie)[0], b"1")


if __name__ == "__main__":
    harness.require_program("php")
    modules = subprocess.run(["php", "-m"], capture_output=True, text=True, check=True).stdout
    if "redis" not in modules.split():
        harness.missing("php-redis")
    sys.exit(programs.main(test, __doc__))
