#!/usr/bin/env python3
"""HAProxy finds a service in Consul's domain, with and without its setting for large answers."""

import contextlib
import unittest

from tests.clients import harness
from tests.dns.consul_test import BothPorts
from tests.dns.haproxy_test import HAPROXY, addresses_in_use
from tests.dns.lookups import HOST, program

CONFIGURATION = """global
  maxconn 100
  nbthread 1
  stats socket {folder}/haproxy.socket
defaults
  timeout connect 60s
  timeout client 60s
  timeout server 60s
resolvers consul
  nameserver one {host}:{port}
  {size}
  timeout resolve 100ms
  hold valid 100ms
backend web
  server-template web 130 _web._tcp.service.consul resolvers consul init-addr none
listen unused
  bind {folder}/unused.socket
"""


class Discovery(BothPorts):
    def test_haproxy_finds_the_instances(self):
        harness.require_program(HAPROXY)
        self.start()
        self.add_web(120)
        folder = self.server.folder
        for size, count in (("accepted_payload_size 8192", 120), ("", 3)):
            file = folder / "haproxy.cfg"
            file.write_text(
                CONFIGURATION.format(folder=folder, host=HOST, port=self.resolver.port, size=size)
            )

            def has_found(count=count):
                with contextlib.suppress(OSError, ValueError):
                    used = addresses_in_use(folder)
                    return sum(each.startswith("127.0.1.") for each in used) >= count

            with program(folder / "haproxy.log", HAPROXY, "-db", "-f", file):
                harness.wait_until(has_found, f"HAProxy uses {count} instances", pause=0.01)


if __name__ == "__main__":
    unittest.main()
