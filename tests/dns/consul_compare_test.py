#!/usr/bin/env python3
"""A node and a real Consul get the same registrations, and give the same DNS answers."""

import sys

from tests.clients import harness
from tests.consul.agent_process import AgentProcess
from tests.consul.agents import Agent, real_consul
from tests.dns.lookups import Resolver, dns, free_port, serving

META = {"k": "v w`=", "rfc1035-x": "raw"}
NODES = {"n1": "192.0.2.1", "N2.x": "2001:db8::1", "h": "ext.example.com", "ill": "192.0.2.4"}
NODES |= {"dual": "192.0.2.5", "moved": "192.0.2.6", "inner": "moved.node.consul"}
TAGGED = {
    "dual": {"lan_ipv4": "192.0.2.5", "lan_ipv6": "2001:db8::5", "wan_ipv6": "2001:db8::99"},
    "moved": {"lan": "192.0.2.97", "lan_ipv4": "192.0.2.7", "wan": "192.0.2.98"},
}
V4 = {"TaggedAddresses": {"lan_ipv4": {"Address": "192.0.2.8", "Port": 8}}}
V6 = {"TaggedAddresses": {"lan_ipv6": {"Address": "2001:db8::8", "Port": 8}}}
WAN = {"TaggedAddresses": {"wan": {"Address": "192.0.2.99", "Port": 8}}}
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
    ("dual", {"Service": "on-dual", "Port": 1}, None),
    ("moved", {"Service": "on-moved", "Port": 1}, None),
    ("dual", {"Service": "own", "Address": "192.0.2.10", "Port": 1, **WAN}, None),
    ("n1", {"Service": "v6", "Address": "192.0.2.10", "Port": 1, **V6}, None),
    ("n1", {"Service": "v6-only", "Port": 1, **V6}, None),
    ("dual", {"Service": "v4", "Address": "2001:db8::9", "Port": 1, **V4}, None),
    ("n1", {"Service": "v4-host", "Address": "ext.example.com", "Port": 1, **V4}, None),
    ("n1", {"Service": "loop", "Address": "loop.service.consul", "Port": 1}, None),
    ("inner", {"Service": "inner", "Port": 1}, None),
    ("moved", {"Service": "alias", "Address": "moved.node.consul", "Port": 1}, None),
    *(("n1", {"ID": str(n), "Service": "many", "Address": f"10.0.0.{n}"}, None) for n in range(99)),
]
SERVICES = """web WEB V1.web a.b.web v2.web no.web _web._tcp _web._V1 _web._udp ext word same weak
down mixed none on-dual on-moved own v6 v6-only v4 v4-host http.port.web _web._a.b""".split()
ABSENT = """consul service.consul node.consul x.query.consul _x._tcp.query.consul web.connect.consul
web.virtual.consul web.ingress.consul web.service.a.peer.consul n1.node.a.peer.consul
web.service.a.ns.consul web.service.a.ap.consul web.service.a.sg.consul web.service.dc2.dc.consul
a.c0000209.addr.consul""".split()
QUESTIONS = [
    *(
        (f"{name}.service{rest}", kind)
        for name in SERVICES
        for rest in (".consul", ".DC1.consul", ".dc2.consul", ".a.b.consul")
        for kind in ("A", "AAAA", "SRV", "ANY", "MX")
    ),
    *((f"{name}.node.consul", "ANY") for name in ("n1", "n2.X", "ill", "none")),
    *((f"{name}.node.dc1.consul", "A") for name in ("N1", "h", "ill", "none")),
    *(("dual.node.consul", kind) for kind in ("A", "AAAA", "ANY")),
    *((f"{name}.node.consul", kind) for name in ("moved", "h") for kind in ("A", "ANY")),
    *((f"{name}.service.consul", kind) for name in ("loop", "alias") for kind in ("A", "SRV")),
    *((name, "A") for name in ("inner.node.consul", "inner.service.consul", "n1.node.dc2.consul")),
    *((f"{name}.node.consul", "TXT") for name in ("n1", "none")),
    *((name, kind) for name in ABSENT for kind in ("A", "SRV")),
    *((f"c0000209.addr.{rest}consul", "ANY") for rest in ("", "dc2.", "a.b.")),
    *((f"{name}.addr.dc1.consul", "A") for name in ("c0000209", "zz000209")),
    ("20010db8000000000000000000000001.addr.consul", "AAAA"),
    *((name, "SRV") for name in ("_web._tcp.consul", "_web._v1.dc1.consul")),
    *((name, kind) for name in ("consul", "none.service.consul") for kind in ("SOA", "NS")),
    *((dns.reversename.from_address(ip), "PTR") for ip in ADDRESSES),
    ("consul.service.consul", "A"),
]
# Only the code and the answers are compared, because kvorum adds the SOA record to empty answers.
EMPTY_QUESTIONS = [
    *((f"{name}.node.consul", kind) for name in ("n1", "none") for kind in ("SRV", "MX")),
    ("moved.node.consul", "AAAA"),
    ("dual.node.consul", "TXT"),
]
ALT_DOMAIN = "alt.test"
ALT_QUESTIONS = [
    (f"{name}.{ALT_DOMAIN}", kind)
    for name in ("V1.web.service", "v6.service.dc1", "dual.node", "none.service")
    for kind in ("A", "AAAA")
]


def register(agent):
    for node, service, status in INSTANCES:
        check = {"Name": service["Service"], "Status": status}
        checks = [{**check, "ServiceID": service.get("ID", service["Service"])}] if status else []
        checks += [{"Name": "disk", "Status": "critical"}] if node == "ill" else []
        body = {"Node": node, "Address": NODES[node], "NodeMeta": META if node == "n1" else {}}
        body["TaggedAddresses"] = TAGGED.get(node)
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


def compare_answers(checks, ours, theirs, questions):
    for name, kind in questions:
        mine, wanted = (each.outcome(name, kind) for each in (ours, theirs))
        checks.equal(f"{name} {kind}", mine, wanted)


def compare_alt_domain(checks, server, theirs):
    with AgentProcess([server.port]) as agent:
        (agent.files / "a.hcl").write_text(f'alt_domain = "{ALT_DOMAIN}"')
        ours = Resolver(agent.start().dns_port)
        ours.wait_ready(ALT_DOMAIN)
        compare_answers(checks, ours, theirs, ALT_QUESTIONS)


def main():
    checks, port, theirs = harness.Checks(), harness.free_port(), Resolver(free_port())
    flags = "--consul.port", str(port), "--consul.agent-name", "kvorum"
    node = serving(*flags, "--dns.domain", "x.consul", domain="x.consul")
    with real_consul(theirs.port, alt_domain=ALT_DOMAIN) as consul, node as (server, _, ours):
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
        compare_answers(checks, ours, theirs, EMPTY_QUESTIONS)
        compare_alt_domain(checks, server, theirs)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
