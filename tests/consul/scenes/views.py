"""What a scene reads, what the model predicts of it, and how results are compared.

A result maps keys to records. A prediction has the same keys, and some fields of each record. A
view without a prediction is only compared between the two sides.
"""

import collections
import contextlib
import functools
import json
import re
import socket

import dns.message
import dns.rcode
import dns.rdatatype
from tests.clients import harness
from tests.consul.scenes.differences import HIDDEN
from tests.consul.scenes.model import CRITICAL, PASSING, STATES, worst

SERVER = "server"
SEGMENT = "consul-network-segment"  # Consul adds it to the metadata of each node
UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")

# `what` is a path of the API, or a type and a name of DNS. `host` is the machine that answers.
View = collections.namedtuple("View", "host what")


def node_record(node):
    meta = dict(node["Meta"] or {})
    meta.pop(SEGMENT, None)
    return {**node, "Meta": meta}


def service_record(service):
    return {**service, "Tags": service["Tags"] or [], "Meta": service["Meta"] or {}}


def session_record(session):
    checks = {*(session.get("Checks") or []), *(session.get("NodeChecks") or [])}
    checks.update(each["ID"] for each in session.get("ServiceChecks") or [])
    return {**session, "Checks": sorted(checks)}


def health_record(entry):
    checks = {each["CheckID"]: each for each in entry["Checks"]}
    node, service = node_record(entry["Node"]), service_record(entry["Service"])
    return {"Node": node, "Service": service, "Checks": checks}


def keyed(path, reply):
    """Leaves out the server's own node and service."""
    if path == "catalog/nodes":
        return {each["Node"]: node_record(each) for each in reply if each["Node"] != SERVER}
    if path == "catalog/services":
        return {name: {"Tags": sorted(tags)} for name, tags in reply.items() if name != "consul"}
    if path.startswith("catalog/node/") or path == "agent/services":
        services = reply if path == "agent/services" else (reply or {}).get("Services") or {}
        return {name: service_record(each) for name, each in services.items()}
    if path == "health/state/any":
        return {f"{c['Node']}/{c['CheckID']}": c for c in reply if c["Node"] != SERVER}
    if path.startswith("health/service/"):
        return {f"{e['Node']['Node']}/{e['Service']['ID']}": health_record(e) for e in reply}
    if path == "session/list":
        return {each["Name"]: session_record(each) for each in reply}
    if path.startswith("kv/"):
        return {each["Key"]: {**each, "IsLocked": "Session" in each} for each in reply}
    return reply


@contextlib.contextmanager
def reply_to(machine, port, request):
    """The clients of the standard library and of dnspython would use most of a run's CPU time."""
    with machine.entered():
        link = socket.socket()
    with link, link.makefile("rb") as reply:
        link.settimeout(harness.START_SECONDS)
        link.connect(("127.0.0.1", port))
        link.sendall(request)
        yield reply


@functools.cache
def dns_query(question):
    kind, name = question.split()
    wire = dns.message.make_query(name, kind, id=1).to_wire()
    return len(wire).to_bytes(2) + wire


@functools.lru_cache(1024)
def dns_result(wire):
    """See RECORD_TYPES in differences.py."""
    if not wire:
        raise ConnectionError("the connection ended without an answer")
    reply = dns.message.from_wire(wire)
    result = {dns.rcode.to_text(reply.rcode()): {}}
    for records in reply.answer:
        if records.rdtype == reply.question[0].rdtype:
            texts = [each.to_text() for each in records]
            result.update({text: {"TTL": records.ttl} for text in texts if SEGMENT not in text})
    for records in reply.additional:
        if records.rdtype == dns.rdatatype.A:
            result.update({f"{records.name} {each}": {} for each in records})
    return result


def read(side, view):
    host = side.hosts[view.host]
    if " " in view.what:
        with reply_to(host.machine, host.dns_port, dns_query(view.what)) as reply:
            return dns_result(reply.read(int.from_bytes(reply.read(2))))
    request = f"GET /v1/{view.what} HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n".encode()
    with reply_to(host.machine, host.api.port, request) as reply:
        head, _, body = reply.read().partition(b"\r\n\r\n")
    status = head[9:12].decode()
    if status == "404" and view.what.startswith("kv/"):
        return {}
    if status != "200":
        raise ConnectionError(f"{status} {body}")
    return keyed(view.what, json.loads(body))


def predicted_service(service):
    return {
        "Service": service.name,
        "Port": service.fields["port"],
        "Address": service.fields.get("address", ""),
        "Meta": service.fields.get("meta", {}),
        "EnableTagOverride": service.is_overridable,
        "Tags": service.tags,
    }


def predicted_check(check):
    output = {} if check.output is None else {"Output": check.output}
    return {"Status": check.status, "ServiceID": check.service, **output}


def predicted_node(node):
    node_id = {"ID": node.identity} if UUID.fullmatch(str(node.identity)) else {}
    return {"Address": node.address, "Meta": node.meta, **node_id}


def instances(model, name, tag=None, tolerated=CRITICAL):
    """Yields the node's name, the node and the service of each that is at least so healthy."""
    for node_name, node in model.nodes.items():
        for service in node.services.values():
            is_healthy = STATES.index(worst(node.checks_of(service.id))) <= STATES.index(tolerated)
            if service.name == name and is_healthy and tag in (None, *service.tags):
                yield node_name, node, service


def tags_by_name(model):
    tags = {}
    for node in model.nodes.values():
        for service in node.services.values():
            tags[service.name] = sorted({*tags.get(service.name, []), *service.tags})
    return tags


def agent_views(agent, adopts_tags):
    node = agent.node()
    services = {name: predicted_service(each) for name, each in node.services.items()}
    for name, service in node.services.items():  # see OWN_TAGS in differences.py
        if not adopts_tags:
            services[name]["Tags"] = service.fields.get("tags", [])
        elif service.is_overridable and not agent.is_connected:
            del services[name]["Tags"]
    yield "agent/services", services
    yield "agent/checks", {name: predicted_check(each) for name, each in node.checks.items()}


def catalog_views(model):
    nodes = model.nodes.items()
    yield "health/state/any", {
        f"{name}/{check.id}": predicted_check(check)
        for name, node in nodes
        for check in node.checks.values()
    }
    yield "catalog/nodes", {name: predicted_node(node) for name, node in nodes}
    for name, node in nodes:
        yield f"catalog/node/{name}", {n: predicted_service(s) for n, s in node.services.items()}
    yield "catalog/services", {name: {"Tags": tags} for name, tags in tags_by_name(model).items()}
    for name in tags_by_name(model):
        passing = instances(model, name, tolerated=PASSING)
        yield f"health/service/{name}?passing", {f"{n}/{s.id}": {} for n, _, s in passing}
    yield "session/list", {
        label: {"Node": each.node, "Checks": sorted(each.checks), "Behavior": each.behavior}
        for label, each in model.sessions.items()
    }
    yield "kv/?recurse", {label: {"IsLocked": each} for label, each in model.locks.items()}


def dns_views(model, settings):
    def ttl(setting):
        return {"TTL": int(settings.get(f"dns_config.{setting}", "0s").removesuffix("s"))}

    tolerated = PASSING if settings.get("dns_config.only_passing") else "warning"
    for name, tags in tags_by_name(model).items():
        for tag in (None, *tags[:2]):
            found = instances(model, name, tag, tolerated)
            addresses = [service.fields.get("address", node.address) for _, node, service in found]
            records = dict.fromkeys(addresses, ttl(f"service_ttl.{name}"))
            label = f"{tag}.{name}" if tag else name
            yield f"A {label}.service.consul", {"NOERROR" if records else "NXDOMAIN": {}, **records}
        yield f"SRV {name}.service.consul", None
        yield f"AAAA {name}.service.consul", None
    for name, node in model.nodes.items():
        yield f"A {name}.node.consul", {"NOERROR": {}, node.address: ttl("node_ttl")}
        yield f"TXT {name}.node.consul", None


def predictions(model, adopts_tags=False):
    """All views of a step. `adopts_tags`: an agent shows the tags that override its own."""
    views = {}
    for agent in model.agents:
        if agent.is_running:
            views.update({View(agent.host, n): p for n, p in agent_views(agent, adopts_tags)})
    views.update({View(SERVER, name): each for name, each in catalog_views(model)})
    resolvers = {agent.host: agent.settings for agent in model.agents if agent.is_live}
    for host, settings in (resolvers or {SERVER: {}}).items():
        views.update({View(host, name): each for name, each in dns_views(model, settings)})
    return views


def without(records, keys):
    return {key: record for key, record in records.items() if key not in keys}


def comparable(view, result, doubtful):
    """See OWN_TAGS and PROBES_AFTER_RESTART in differences.py."""
    if view.what == "agent/services":
        return {n: without(s, ["Tags"] * s["EnableTagOverride"]) for n, s in result.items()}
    return without(result, doubtful)


def deviation(result, prediction):
    """Describes how a result deviates from its prediction, or returns None."""
    if result.keys() != prediction.keys():
        missing, extra = prediction.keys() - result.keys(), result.keys() - prediction.keys()
        return f"lacks {sorted(missing)}, and has {sorted(extra)} too many"
    for key, fields in prediction.items():
        for name, value in fields.items():
            if result[key].get(name) != value:
                return f"{key} has {name} {result[key].get(name)!r}, not {value!r}: {result[key]}"
    return None


def differences(first, second, place):
    """Yields each place where two results differ, with both values. Generated IDs are equal."""
    if isinstance(first, dict) and isinstance(second, dict):
        for name in sorted({*first, *second} - HIDDEN):
            values = [each.get(name, "nothing") for each in (first, second)]
            # See MISSING_TYPE in differences.py.
            if name != "Type" or (values[1] != "" and values[0] != "ttl"):
                yield from differences(*values, f"{place} {name}")
    elif first != second and not (UUID.fullmatch(str(first)) and UUID.fullmatch(str(second))):
        yield f"{place}: {first!r} against {second!r}"
