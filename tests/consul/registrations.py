"""What the tests of the registry's routes share."""

import contextlib
import http.server
import threading
import urllib.parse

WAIT_SECONDS = 90
PASSING = {"TTL": "10m", "Status": "passing"}
REGISTER = "/v1/agent/service/register"


def quote(text):
    return urllib.parse.quote(text, safe="")


def put(agent, path, body=None, **options):
    reply = agent.put(path, body, **options)
    assert reply.status == 200, (path, reply.status, reply.body)


def register(agent, name, service_id, token=None, **fields):
    body = {"Name": name, "ID": service_id, "Address": "127.0.0.1", "Port": 80, **fields}
    put(agent, REGISTER, body, token=token)


def ids(reply):
    """Of a reply of /v1/health/service."""
    return [entry["Service"]["ID"] for entry in reply.json]


def kill_leader(cluster, but):
    """Kills a leader that is not the node `but`, and waits for the next."""
    leader = cluster.wait_leader()
    if leader is but:
        leader = cluster.follower()
        cluster.make_leader(leader)
    leader.kill()
    cluster.write("after-the-election", "1")
    return leader


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(self.server.health if self.path == "/health" else 200)
        self.end_headers()
        self.wfile.write(self.server.text.encode())

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def web_server(text, port=0):
    """Its attribute `health` is the status of /health."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Page) as server:
        server.text, server.health = text, 200
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
