#!/usr/bin/env python3
"""HAProxy takes its servers from SRV records. No request fails while instances come and go.

HAProxy has neither health checks nor retries here, so only DNS keeps it from a stopped instance."""

import collections
import http.client
import http.server
import socket
import sys
import threading

from tests.clients import harness
from tests.dns.lookups import DOMAIN, HOST, WAIT_SECONDS, program, serving

HAPROXY = "/usr/sbin/haproxy"
CONFIGURATION = """global
  maxconn 100
  nbthread 1
  stats socket {folder}/haproxy.socket
defaults
  mode http
  retries 0
  timeout connect 60s
  timeout client 60s
  timeout server 60s
resolvers kvorum
  nameserver one {host}:{dns_port}
  accepted_payload_size 1232
  timeout resolve 100ms
  hold valid 100ms
  hold timeout 10m
  hold other 10m
listen web
  bind {host}:{port}
  balance roundrobin
  server-template web 6 _web._tcp.{domain} resolvers kvorum resolve-prefer ipv4 init-addr none
"""


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.server.key.encode()
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))


class Instance(http.server.ThreadingHTTPServer):
    """A web server on an address of its own that answers with its key."""

    def __init__(self, number, client):
        super().__init__((f"127.0.1.{number}", 0), Page)
        self.key = f"services/web/instance-{number}"
        self.address = "%s:%d" % self.server_address
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        client.call("SET", self.key, self.address)


def fetch(port):
    """The key of the instance that answered, or a description of the failure."""
    connection = http.client.HTTPConnection(HOST, port, timeout=WAIT_SECONDS)
    try:
        connection.request("GET", "/")
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else f"status {response.status}"
    except (OSError, http.client.HTTPException) as error:
        return repr(error)
    finally:
        connection.close()


class Traffic(threading.Thread):
    def __init__(self, port):
        super().__init__(daemon=True)
        self.port = port
        self.results = []
        self.done = threading.Event()

    def run(self):
        while not self.done.wait(0.002):
            self.results.append(fetch(self.port))

    def wait_for_more(self):
        count = len(self.results) + 20
        harness.wait_until(
            lambda: len(self.results) >= count, "more requests are answered", pause=0.01
        )


def addresses_in_use(folder):
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(str(folder / "haproxy.socket"))
        control.sendall(b"show servers state web\n")
        _, header, *lines = control.makefile().read().strip().splitlines()
    rows = [dict(zip(header.split()[1:], line.split())) for line in lines]
    return {f"{row['srv_addr']}:{row['srv_port']}" for row in rows if row["srv_op_state"] != "0"}


def replace(old, new, removal, client, traffic, folder):
    harness.wait_until(lambda: new.key in traffic.results, f"{new.key} gets requests", pause=0.01)
    client.call(removal[0], old.key, *removal[1:])
    harness.wait_until(
        lambda: addresses_in_use(folder) == {new.address}, f"HAProxy drops {old.key}", pause=0.01
    )
    traffic.wait_for_more()
    old.shutdown()
    old.server_close()
    traffic.wait_for_more()


def main():
    harness.require_program(HAPROXY)
    checks, port = harness.Checks(), harness.free_port()
    with serving() as (server, client, resolver):
        folder, old = server.folder, Instance(1, client)
        resolver.wait(f"web.{DOMAIN}", "A", [old.server_address[0]])
        (folder / "haproxy.cfg").write_text(
            CONFIGURATION.format(
                folder=folder, host=HOST, port=port, dns_port=resolver.port, domain=DOMAIN
            )
        )
        with program(folder / "haproxy.log", HAPROXY, "-db", "-f", folder / "haproxy.cfg"):
            harness.wait_until(
                lambda: fetch(port) == old.key, "HAProxy finds the first instance", pause=0.01
            )
            traffic = Traffic(port)
            traffic.start()
            for number, removal in enumerate([["DEL"], ["PEXPIRE", 200], ["DEL"]], 2):
                new = Instance(number, client)
                replace(old, new, removal, client, traffic, folder)
                old = new
            traffic.done.set()
            traffic.join()
    failures = collections.Counter(r for r in traffic.results if not r.startswith("services/"))
    checks.equal(f"none of {len(traffic.results)} requests fails", failures, {})
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
