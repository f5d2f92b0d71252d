"""Writes an agent of the model as configuration files, flags and request bodies."""

import json

from tests.consul.scenes.model import ANCHOR, EXTERNAL

# The arguments of -config-file and -config-dir, with their files in the order of their rank.
SOURCES = {
    "base.hcl": ["base.hcl"],
    "site.json": ["site.json"],
    "conf.d": ["conf.d/10.json", "conf.d/9.hcl", "conf.d/B.hcl", "conf.d/a.json"],
    "more.d": ["more.d/only.hcl"],
}
# An agent must not read these.
DECOYS = ["conf.d/z.hcl.bak", "conf.d/z/inner.hcl", "more.d/notes.txt"]
# The two layers above the files.
FLAGS, FRAGMENT = "flags", "-hcl"
FLAG_OF = {
    "node_name": "-node",
    "node_id": "-node-id",
    "data_dir": "-data-dir",
    "bind_addr": "-bind",
    "client_addr": "-client",
    "advertise_addr_wan": "-advertise-wan",
    "ports.http": "-http-port",
    "ports.dns": "-dns-port",
    "retry_join": "-retry-join",
    "enable_local_script_checks": "-enable-local-script-checks",
}


def has_flag(setting):
    return setting in FLAG_OF or setting.startswith("node_meta.")


def nested(settings):
    result = {}
    for name, value in settings.items():
        *parents, last = name.split(".")
        inner = result
        for parent in parents:
            inner = inner.setdefault(parent, {})
        inner[last] = value
    return result


def hcl(content):
    lines = []
    for name, value in content.items():
        name = name if name.isidentifier() else json.dumps(name)
        if isinstance(value, dict):
            lines.append(f"{name} {{\n{hcl(value)}}}\n")
        elif isinstance(value, list) and value and isinstance(value[0], dict):
            items = ", ".join(f"{{\n{hcl(each)}}}" for each in value)
            lines.append(f"{name} = [{items}]\n")
        else:
            lines.append(f"{name} = {json.dumps(value)}\n")
    return "".join(lines)


def one_or_many(name, definitions):
    if len(definitions) == 1:
        return {name: definitions[0]}
    return {f"{name}s": definitions} if definitions else {}


def check_definition(check):
    page = {"http": f"http://localhost:{check.port}/health", "interval": "1s"}
    definition = {
        "http": page,
        "patient": {**page, "failures_before_critical": 1000},
        "tcp": {"tcp": f"127.0.0.1:{check.port}", "interval": "1s"},
        "script": {"args": ["/bin/sh", "probe.sh", f"targets/{check.port}"], "interval": "1s"},
        "ttl": {"ttl": "30m"},
        "lapsing": {"ttl": "1s"},
        "alias": {"alias_service": ANCHOR},
        "remote alias": {"alias_node": EXTERNAL, "alias_service": EXTERNAL},
        "no scheme": {"http": f"localhost:{check.port}/health", "interval": "1s"},
        "no port": {"tcp": "localhost", "interval": "1s"},
        "no program": {"args": ["./missing"], "interval": "1s"},
    }[check.kind]
    if check.has_id:
        definition.update(id=check.id, name=f"Check {check.id}", notes=f"Port {check.port}")
    if check.initial:
        definition["status"] = check.initial
    if check.service and not check.is_embedded:
        definition["service_id"] = check.service
    return definition


def service_definition(agent, service):
    checks = [each for each in agent.checks.values() if each.service == service.id]
    embedded = [check_definition(each) for each in checks if each.is_embedded]
    identity = {"name": service.name, **({"id": service.id} if service.id != service.name else {})}
    return {**identity, **service.fields, **one_or_many("check", embedded)}


def request_body(definition, is_embedded=False):
    """A definition with the names of the API."""
    body = {}
    for name, value in definition.items():
        if name == "check":
            value = request_body(value, True)
        elif name == "checks":
            value = [request_body(each, True) for each in value]
        body["CheckID" if is_embedded and name == "id" else name.title().replace("_", "")] = value
    return body


def files(agent):
    texts = dict.fromkeys(DECOYS, 'service {\n name = "decoy"\n}\n')
    for place in (file for each in SOURCES.values() for file in each):
        services = [each for each in agent.services.values() if each.place == place]
        checks = [c for c in agent.checks.values() if c.place == place and not c.is_embedded]
        content = {
            **nested(agent.layers[place]),
            **one_or_many("service", [service_definition(agent, each) for each in services]),
            **one_or_many("check", [check_definition(each) for each in checks]),
        }
        texts[place] = hcl(content) if place.endswith(".hcl") else json.dumps(content)
    return texts


def flags(agent):
    """The flags for settings come first, and still outrank the files."""
    words = ["-hcl", hcl(nested(agent.layers[FRAGMENT]))] if agent.layers[FRAGMENT] else []
    for name, value in agent.layers[FLAGS].items():
        if name.startswith("node_meta."):
            words += ["-node-meta", f"{name.removeprefix('node_meta.')}:{value}"]
        elif isinstance(value, bool):
            words.append(FLAG_OF[name] + ("" if value else "=false"))
        else:
            words += [FLAG_OF[name], str(value[0] if isinstance(value, list) else value)]
    return words + agent.arguments
