"""The keys of a machine with an agent, as tests write them without running one."""

import json


def record(**fields):
    return json.dumps(fields, separators=(",", ":"))


def machine(name, address="192.0.2.1"):
    """{key: value} of its node, one instance, and their states."""
    checks = [{"id": "serfHealth", "ttl_ms": 10000}]
    return {
        f"services/_health/_nodes/{name}/serfHealth": f"passing {address}",
        f"services/_health/web/a@{name}/up": f"passing {address}",
        f"services/_nodes/{name}": record(
            consul={"agent": True, "id": name, "address": address}, checks=checks
        ),
        f"services/web/a@{name}": record(
            host=address, port=80, consul={"agent": True}, checks=[{"id": "up", "ttl_ms": 10000}]
        ),
    }


def mset(keys):
    return ["MSET", *(word for pair in keys.items() for word in pair)]
