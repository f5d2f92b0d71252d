"""Listeners on loopback for health checks to aim at, and a view of the registry."""

import concurrent.futures
import contextlib
import http.server
import json
import socket
import socketserver
import threading

from tests.clients import harness

ALLOWED = ["--services.check_networks", "127.0.0.1/32"]
FENCE = "services/_health/_checker"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        reply = self.server.reply
        self.server.requests.append(self)
        reply = reply() if callable(reply) else reply
        if isinstance(reply, int):
            reply = b"HTTP/1.1 %d X\r\nContent-Length: 6\r\n\r\nsecret" % reply
        self.wfile.write(reply)

    do_HEAD = do_POST = do_PUT = do_GET

    def log_message(self, *_):
        pass


class Target(socketserver.ThreadingTCPServer):
    """An HTTP server. `reply` is a status, the whole reply, or a function that returns either."""

    daemon_threads = True
    request_queue_size = 1024

    def __init__(self, reply=200, host="127.0.0.1", tls=None):
        super().__init__((host, 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, True, do_handshake_on_connect=False)
        self.reply, self.requests, self.connections = reply, [], 0
        self.host, self.port = self.server_address
        self.url = f"http{'s' if tls else ''}://{host}:{self.port}/"
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def verify_request(self, *_):
        self.connections += 1
        return True

    def handle_error(self, *_):
        """Checks hang up on long or late replies, and on certificates."""

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def wait_probes(self, count=3):
        goal = self.connections + count
        harness.wait_until(
            lambda: self.connections >= goal, f"{count} more probes arrive", pause=0.02
        )

    def instance(self, **check):
        """A value whose only check, with the id 1, is by default an HTTP check of this server."""
        kind = {} if check.keys() & {"tcp", "ttl_ms", "external"} else {"http": "/"}
        checks = [{"interval_ms": 100, "timeout_ms": 30_000, **kind, **check}]
        return json.dumps({"host": self.host, "port": self.port, "checks": checks})


def redirect(status, location):
    return f"HTTP/1.0 {status} X\r\nLocation: {location}\r\n\r\n".encode()


@contextlib.contextmanager
def grpc_server(statuses, key_and_chain=None):
    """Gives the address of a real gRPC server. `statuses` has the health status of each service's
    name, or a function that returns it. With None, the server has no health service."""
    grpc = harness.import_grpc()

    def check(request, context):
        name = request[2 if len(request) < 130 else 3 :].decode()
        if name not in statuses:
            context.abort(grpc.StatusCode.NOT_FOUND, "secret")
        status = statuses[name]() if callable(statuses[name]) else statuses[name]
        return bytes([8, status]) if status else b""

    server = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
    if statuses is not None:
        methods = {"Check": grpc.unary_unary_rpc_method_handler(check)}
        service = grpc.method_handlers_generic_handler("grpc.health.v1.Health", methods)
        server.add_generic_rpc_handlers([service])
    if key_and_chain:
        port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([key_and_chain]))
    else:
        port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        yield f"127.0.0.1:{port}"
    finally:
        server.stop(0).wait()


@contextlib.contextmanager
def mute_port(listens):
    """Gives the address of a port that refuses connections, or never answers them."""
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        if listens:
            port.listen(1)
        yield "%s:%d" % port.getsockname()


class Registry:
    def __init__(self, client):
        self.call = client.call

    def state(self, subject, leaf="1", prefix="services/"):
        return (self.call("GET", f"{prefix}_health/{subject}/{leaf}") or b"").decode()

    def wait_state(self, subject, start, **where):
        try:
            harness.wait_until(
                lambda: self.state(subject, **where).startswith(start),
                f"{subject} is {start}",
                pause=0.02,
            )
        except TimeoutError as error:
            raise AssertionError(f"{error}, but {self.state(subject, **where)!r}") from None
        return self.state(subject, **where)

    def first_state(self, value):
        """Registers a new instance, and returns its first state."""
        subject = f"web/{self.call('INCR', 'instances')}"
        self.call("SET", f"services/{subject}", value)
        state = harness.wait_until(lambda: self.state(subject), f"{value} has a state", pause=0.02)
        self.call("DEL", f"services/{subject}")
        return state

    def last_change(self, key):
        return self.call("FETCH", key)[1][0][2]

    def wait_keys(self, *keys):
        wanted = {key.encode() for key in keys}
        harness.wait_until(
            lambda: set(self.call("KEYS", "*services/*")) == wanted,
            f"only {keys} are left",
            pause=0.02,
        )
