#!/usr/bin/python3
"""requests-cache: HTTP responses are kept in Redis, and expire there."""

import contextlib
import http.server
import sys
import threading

from tests.clients import harness
from tests.programs import programs

requests_cache = programs.require("requests_cache", "python3-requests-cache")


class Counter(http.server.BaseHTTPRequestHandler):
    """Answers with the number of requests so far."""

    def do_GET(self):
        self.server.requests += 1
        body = b"%d" % self.server.requests
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def web_server():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Counter)
    server.requests = 0
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield f"http://127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        server.server_close()


def session(server, **options):
    backend = requests_cache.RedisCache("pages", port=server.port)
    return requests_cache.CachedSession(backend=backend, **options)


def get(client, url):
    response = client.get(url)
    return response.text, response.from_cache


def urls(client):
    found = client.cache.urls  # a method since version 1.0
    return sorted(found() if callable(found) else found)


def test(checks, server, _):
    with web_server() as site, session(server) as client, session(server) as other:
        checks.equal("the first request", get(client, f"{site}/a"), ("1", False))
        checks.equal("the second one", get(client, f"{site}/a"), ("1", True))
        checks.equal("in another process", get(other, f"{site}/a"), ("1", True))
        checks.equal("another page", get(client, f"{site}/b"), ("2", False))
        checks.equal("the cached pages", urls(client), [f"{site}/a", f"{site}/b"])
        client.cache.delete(client.get(f"{site}/a").cache_key)
        checks.equal("a deleted page", get(client, f"{site}/a"), ("3", False))
        with session(server, expire_after=1) as brief:
            checks.equal("a page that expires", get(brief, f"{site}/c"), ("4", False))
            harness.wait_until(lambda: not get(brief, f"{site}/c")[1], "it has expired", pause=0.05)
        client.cache.clear()
        checks.equal("a cleared cache", urls(client), [])


if __name__ == "__main__":
    sys.exit(programs.main(test, __doc__))
