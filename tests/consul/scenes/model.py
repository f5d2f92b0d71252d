"""What the agents hold and what the catalog lists once a step has settled. It does no I/O."""

import copy
import dataclasses
from dataclasses import dataclass, field

PASSING, WARNING, CRITICAL = STATES = ("passing", "warning", "critical")
SERF = "serfHealth"
# Two services in the files of every machine. The port of MARKER counts the agent's readings of its
# files, and its return after a deregistration shows that the agent has looked at the catalog.
MARKER = "marker"
ANCHOR = "anchor"  # the target of alias checks
# A node without an agent, and the ID of its only service and check.
EXTERNAL = "printer"
EXTERNAL_ADDRESS = "192.0.2.99"
# A patient check is an HTTP check whose failures never reach `failures_before_critical`.
PROBES = ("http", "tcp", "script", "patient")
UNRUNNABLE = ("no scheme", "no port", "no program")


@dataclass
class Check:
    id: str
    kind: str
    service: str  # empty for a check of the node
    place: str | None  # its file, or None if it came through the API
    port: int  # of its target
    is_embedded: bool = False  # in the definition of its service
    has_id: bool = True  # otherwise the agent generates the ID
    initial: str | None = None
    target: str = PASSING  # what a probe finds
    word: str = "new"  # what a script prints
    was_ttl: bool = False
    status: str = CRITICAL
    output: str | None = None  # None: not predicted

    def reset(self):
        self.status, self.output = self.initial or CRITICAL, None

    def run(self):
        if self.kind in ("http", "script"):
            self.status = self.target
        elif self.kind == "tcp":
            self.status = CRITICAL if self.target == CRITICAL else PASSING
        elif self.kind == "patient" and self.target != CRITICAL:
            self.status = self.target
        elif self.kind in (*UNRUNNABLE, "lapsing"):
            self.status = CRITICAL
        if self.kind != "ttl":
            self.output = self.word if self.kind == "script" else None

    @property
    def is_in_file_service(self):
        return self.is_embedded and self.place is not None

    @property
    def refuses_connections(self):
        return self.kind == "tcp" and self.target == CRITICAL


@dataclass
class Service:
    id: str
    name: str
    place: str | None
    fields: dict  # with the names of Consul's files
    override: list | None = None  # the tags that were written into the catalog
    is_withdrawn: bool = False  # deregistered through the API, although a file defines it

    @property
    def tags(self):
        return self.fields.get("tags", []) if self.override is None else self.override

    @property
    def is_overridable(self):
        return self.fields.get("enable_tag_override", False)


@dataclass
class Node:
    """A node in the catalog."""

    address: str
    identity: object
    meta: dict
    services: dict
    checks: dict

    def checks_of(self, service):
        return [each for each in self.checks.values() if each.service in ("", service)]


@dataclass
class Session:
    node: str
    checks: list
    behavior: str
    is_doubtful: bool = False  # in Consul


def worst(checks):
    return max((each.status for each in checks), key=STATES.index, default=PASSING)


def fixed_check(check_id, service, status):
    return Check(check_id, "fixed", service, None, 0, status=status)


@dataclass
class Agent:
    host: str
    address: str
    arguments: list  # the flags that name its files
    layers: dict  # the settings of each source, from the lowest rank to the highest
    has_aliases: bool
    services: dict = field(default_factory=dict)
    checks: dict = field(default_factory=dict)
    maintained: set = field(default_factory=set)  # IDs of services, and "" for the node
    lost_folders: int = 0
    is_running: bool = False
    is_connected: bool = True

    @property
    def settings(self):
        return {name: value for layer in self.layers.values() for name, value in layer.items()}

    @property
    def name(self):
        return self.settings.get("node_name", self.host)

    @property
    def is_live(self):
        return self.is_running and self.is_connected

    @property
    def has_remote_alias(self):
        return any(each.kind == "remote alias" for each in self.checks.values())

    def leaves_on(self, signal):
        return {
            "SIGTERM": self.settings.get("leave_on_terminate", True),
            "SIGINT": not self.settings.get("skip_leave_on_interrupt", False),
        }.get(signal, False)

    def registered_services(self):
        return [each for each in self.services.values() if not each.is_withdrawn]

    def registered_checks(self):
        owners = {"", *(each.id for each in self.registered_services())}
        return [each for each in self.checks.values() if each.service in owners]

    def node(self):
        """What the agent would publish now."""
        checks = self.registered_checks()
        for service in sorted(self.maintained):
            check_id = f"_service_maintenance:{service}" if service else "_node_maintenance"
            checks.append(fixed_check(check_id, service, CRITICAL))
        prefix = "node_meta."
        meta = {n.removeprefix(prefix): v for n, v in self.settings.items() if n.startswith(prefix)}
        identity = self.settings.get("node_id", (self.host, self.lost_folders))
        services = {each.id: each for each in self.registered_services()}
        checks = {each.id: each for each in checks}
        return copy.deepcopy(Node(self.address, identity, meta, services, checks))

    def run_checks(self, external_status):
        for check in self.registered_checks():
            check.run()
        anchor = worst(self.node().checks_of(ANCHOR))
        for check in self.checks.values():
            check.status = {"alias": anchor, "remote alias": external_status}.get(
                check.kind, check.status
            )

    def remove_service(self, service):
        del self.services[service.id]
        self.checks = {n: each for n, each in self.checks.items() if each.service != service.id}
        self.maintained.discard(service.id)

    def withdraw(self, service):
        service.is_withdrawn, service.override = True, None
        self.maintained.discard(service.id)
        for check in [each for each in self.checks.values() if each.service == service.id]:
            check.reset()
            if check.place is None:
                del self.checks[check.id]

    def read_files(self):
        self.services[MARKER].fields["port"] += 1
        for service in self.services.values():
            service.is_withdrawn = False

    def start(self):
        self.is_running = True
        for check in self.checks.values():
            if check.kind == "patient":
                check.reset()

    def lose_folder(self):
        self.lost_folders += 1
        self.maintained.clear()
        for service in [each for each in self.services.values() if each.place is None]:
            self.remove_service(service)
        self.checks = {name: each for name, each in self.checks.items() if each.place}
        for check in self.checks.values():
            check.reset()

    def forget_overrides(self):
        for service in self.services.values():
            service.override = None


class Model:
    def __init__(self):
        self.agents = []
        self.nodes = {}
        self.sessions = {}
        self.locks = {}  # whether the key of a session is still locked

    def set_external(self, status):
        service = Service(EXTERNAL, "db", None, {"port": 631})
        check = fixed_check(EXTERNAL, EXTERNAL, status)
        self.nodes[EXTERNAL] = Node(
            EXTERNAL_ADDRESS, EXTERNAL, {}, {EXTERNAL: service}, {EXTERNAL: check}
        )

    def settle(self):
        for agent in self.agents:
            if agent.is_running:
                agent.run_checks(self.nodes[EXTERNAL].checks[EXTERNAL].status)
            if agent.is_live:
                self.publish(agent)
        self.end_sessions()

    def publish(self, agent):
        for name, node in list(self.nodes.items()):
            if node.identity == agent.node().identity and name != agent.name:
                del self.nodes[name]
        node = self.nodes[agent.name] = agent.node()
        node.checks[SERF] = fixed_check(SERF, "", PASSING)

    def fail(self, agent):
        self.set_status(agent, SERF, CRITICAL)

    def set_status(self, agent, check_id, status):
        checks = self.nodes[agent.name].checks
        checks[check_id] = dataclasses.replace(checks[check_id], status=status)
        self.end_sessions()

    def remove_node(self, agent):
        del self.nodes[agent.name]
        agent.forget_overrides()
        self.end_sessions()

    def remove_checks(self, agent, check_ids):
        for check_id in check_ids:
            del self.nodes[agent.name].checks[check_id]
        self.end_sessions()

    def end_sessions(self):
        for label, session in list(self.sessions.items()):
            node = self.nodes.get(session.node)
            checks = node.checks if node else {}
            sound = {each.id for each in checks.values() if each.status != CRITICAL}
            if node is None or not sound.issuperset(session.checks):
                del self.sessions[label]
                self.locks[label] = False
                if session.behavior == "delete":
                    del self.locks[label]
