#!/usr/bin/env python3
"""A node and a real Consul get the same registrations, and give the same DNS answers."""

import sys

from tests.clients import harness
from tests.consul.agents import Agent, real_consul
from tests.dns.lookups import Resolver, dns, free_port, serving

META = {"k": "v w`=", "rfc1035-x": "raw"}
NODES = {"n1": "192.0.2.1", "N2.x": "2001:db8::1", "h": "ext.example.com", "ill": "192.0.2.4"}
ADDRESSES = "192.0.2.1", "192.0.2.9", "2001:db8::1"
WEIGHTS = {"Passing": 7, "Warning": 2}
INSTANCES = [
    ("n1", {"Service": "web", "Port": 80, "Tags": ["v1", "a.b"]}, None),
    ("N2.x", {"Service": "web"}, None),
    ("n1", {"ID": "w3", "Service": "Web", "Address": "192.0.2.9", "Port": 81}, "passing"),
    ("ill", {"Service": "web", "Port": 80, "Tags": ["v2"]}, None),
    ("h", {"Service": "ext", "Port": 81}, None),
    ("n1", {"Service": "word", "Address": "host", "Port": 81}, None),
    ("n1", {"Service": "same", "Address": "192.0.2.1", "Port": 81, "Weights": WEIGHTS}, None),
    ("n1", {"Service": "weak", "Address": "2001:db8::2", "Weights": WEIGHTS}, "warning"),
    ("n1", {"Service": "down", "Port": 1}, "critical"),
    ("n1", {"Service": "mixed", "Port": 1}, None),
    ("h", {"Service": "mixed", "Port": 2}, None),
    *(("n1", {"ID": str(n), "Service": "many", "Address": f"10.0.0.{n}"}, None) for n in range(99)),
]
SERVICES = """web WEB V1.web a.b.web v2.web no.web _web._tcp _web._V1 _web._udp ext word same weak
down mixed none""".split()
QUESTIONS = [
    *(
        (f"{name}.service{rest}", kind)
        for name in SERVICES
        for rest in (".consul", ".DC1.consul", ".dc2.consul", ".a.b.consul")
        for kind in ("A", "AAAA", "SRV", "ANY", "MX")
    ),
    *((f"{name}.node.consul", "ANY") for name in ("n1", "n2.X", "ill", "none")),
    *((f"{name}.node.dc1.consul", "A") for name in ("N1", "h", "ill", "none")),
    *((f"{name}.node.consul", "TXT") for name in ("n1", "none")),
    *((name, "A") for name in ("consul", "service.consul", "x.query.consul", "web.connect.consul")),
    *((f"{name}.addr.dc1.consul", "A") for name in ("c0000209", "zz000209")),
    ("20010db8000000000000000000000001.addr.consul", "AAAA"),
    *((name, "SRV") for name in ("_web._tcp.consul", "_web._v1.dc1.consul")),
    *((name, kind) for name in ("consul", "none.service.consul") for kind in ("SOA", "NS")),
    *((dns.reversename.from_address(ip), "PTR") for ip in ADDRESSES),
    ("consul.service.consul", "A"),
]


def register(agent):
    for node, service, status in INSTANCES:
        check = {"Name": service["Service"], "Status": status}
        checks = [{**check, "ServiceID": service.get("ID", service["Service"])}] if status else []
        checks += [{"Name": "disk", "Status": "critical"}] if node == "ill" else []
        body = {"Node": node, "Address": NODES[node], "NodeMeta": META if node == "n1" else {}}
        reply = agent.put("/v1/catalog/register", {**body, "Service": service, "Checks": checks})
        assert reply.status == 200, reply.body


def records_in(section):
    """Without the serial, and the metadata that Consul gives to its own node."""
    lines = {
        f"{each.name} {each.ttl} {dns.rdatatype.to_text(each.rdtype)} "
        + (str(each[0].mname) if each.rdtype == dns.rdatatype.SOA else each[0].to_text())
        for each in section
    }
    return sorted(line.lower() for line in lines if "consul-network-segment" not in line)


def summary(reply):
    sections = reply.answer, reply.authority, reply.additional
    return reply.rcode(), dns.flags.to_text(reply.flags), *map(records_in, sections)


def extent(resolver, kind, **options):
    reply = resolver.ask("many.service.consul", kind, **options)
    addresses = [each for each in reply.additional if each.rdtype == dns.rdatatype.A]
    return len(reply.answer), len(addresses), dns.flags.to_text(reply.flags)


def main():
    checks, port, theirs = harness.Checks(), harness.free_port(), Resolver(free_port())
    flags = "--consul.port", str(port), "--consul.agent-name", "kvorum"
    node = serving(*flags, "--dns.domain", "x.consul", domain="x.consul")
    with real_consul(dns_port=theirs.port) as consul, node as (server, _, ours):
        for agent, resolver in ((consul, theirs), (Agent(port, server).wait_ready(), ours)):
            register(agent)
            harness.wait_until(
                lambda r=resolver: len(r.outcome("many.service.consul")) == 99,
                "the instances",
                pause=0.01,
            )
        for name, kind in QUESTIONS:
            mine, wanted = (summary(each.ask(name, kind, payload=4096)) for each in (ours, theirs))
            checks.equal(f"{name} {kind}", mine, wanted)
        for kind in ("A", "SRV"):
            for options in ({}, {"payload": 512}, {"payload": 8192}, {"tcp": True}):
                mine, wanted = (extent(each, kind, **options) for each in (ours, theirs))
                checks.equal(f"{kind} with {options}", mine, wanted)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
