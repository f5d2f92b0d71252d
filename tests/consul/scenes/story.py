"""Draws the steps of a scene from its seed, and applies each to the model.

A step is a list of actions. An action is the name of a method of `sides.Side`, and its arguments.
A method of Story that draws a step returns a false value if the step is not possible now.
"""

import collections
import copy
import itertools
import random
import uuid

from tests.consul.scenes import definitions
from tests.consul.scenes.definitions import FLAGS, FRAGMENT, SOURCES
from tests.consul.scenes.model import (
    ANCHOR,
    CRITICAL,
    MARKER,
    PASSING,
    PROBES,
    SERF,
    STATES,
    UNRUNNABLE,
    Agent,
    Check,
    Model,
    Service,
    Session,
)

SERVER_ADDRESS = "10.88.0.1"
FILES = [file for each in SOURCES.values() for file in each]
NAMES = ("web", "db", "cache")
TAGS = ("blue", "green", "primary")
# The settings that a reload changes, and their values.
RELOADABLE = {
    "leave_on_terminate": (False, True),
    "skip_leave_on_interrupt": (False, True),
    "node_meta.rack": ("r1", "r2", "r3"),
    "node_meta.zone": ("east", "west"),
    "dns_config.only_passing": (False, True),
    "dns_config.node_ttl": ("0s", "7s"),
    "dns_config.service_ttl.web": ("0s", "5s"),
}

Step = collections.namedtuple("Step", "text actions")


class Story:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.model = Model()
        self.numbers = itertools.count(1)
        self.actions = []

    def steps(self, count):
        """The model has the result of a step from the moment at which the step is yielded."""
        texts = [self.edit_external(None)]
        for number in range(self.random.choice((1, 1, 2))):
            self.model.agents.append(agent := self.new_agent(number))
            texts.append(f"{agent.host}: {self.start(agent)}")
        yield self.finish("; ".join(texts))
        while count > 0:
            agent = self.random.choice(self.model.agents)
            choices = self.choices(agent)
            (draw,) = self.random.choices(list(choices), list(choices.values()))
            if text := draw(agent):
                count -= 1
                yield self.finish(f"{agent.host}: {text}")
        for agent in self.model.agents:
            if agent.is_live:
                self.send_marker(agent)
        yield self.finish("look for late effects")

    def choices(self, agent):
        if not agent.is_running:
            return {self.start: 3, self.boot: 3}
        local = {
            self.reload: 6,
            self.flap: 5,
            self.register: 2,
            self.register_again: 1,
            self.register_check: 1,
            self.deregister: 1,
            self.deregister_check: 0.5,
            self.maintain: 1.5,
        }
        if not agent.is_connected:
            return {**local, self.reconnect: 12}
        return {
            **local,
            self.open_session: 2 if self.model.sessions else 12,
            self.override_tags: 4,
            self.edit_catalog: 2.5,
            self.edit_external: 0.7,
            self.refuse_reload: 0.5,
            self.ignore_signal: 0.5,
            self.restart: 2.5,
            self.stop: 2.5,
            self.crash: 1,
            self.cut_off: 1.5,
        }

    def finish(self, text):
        self.model.settle()
        actions, self.actions = self.actions, []
        return Step(text, actions)

    def act(self, verb, *arguments):
        self.actions.append((verb, *copy.deepcopy(arguments)))

    def chance(self, probability):
        return self.random.random() < probability

    def pick(self, items):
        items = list(items)
        return self.random.choice(items) if items else None

    # Definitions

    def new_agent(self, number):
        sources = self.random.sample(list(SOURCES), len(SOURCES))
        places = [*(file for source in sources for file in SOURCES[source]), FLAGS, FRAGMENT]
        arguments = []
        for source in sources:
            arguments += ["-config-dir" if source.endswith(".d") else "-config-file", source]
        layers = {place: {} for place in places}
        # In Consul, a local alias check notices a check of the node only after a minute. So an
        # agent has either of them.
        agent = Agent(
            f"host{number + 1}", f"10.88.0.{number + 2}", arguments, layers, self.chance(0.5)
        )
        self.draw_settings(agent)
        agent.services[MARKER] = Service(MARKER, MARKER, self.pick(FILES), {"port": 1})
        self.add_service(agent, self.pick(FILES), ANCHOR)
        for _ in range(self.random.randint(1, 2)):
            self.add_service(agent, self.pick(FILES))
        self.add_check(agent, self.pick(FILES))
        return agent

    def draw_settings(self, agent):
        self.configure(agent, "data_dir", "data", "probe.sh/impossible")
        self.configure(agent, "retry_join", [SERVER_ADDRESS])
        self.configure(agent, "enable_local_script_checks", True, False)
        self.configure(agent, "check_update_interval", "1s", "1h")
        bind = self.pick([agent.address, '{{ GetInterfaceIP "eth0" }}', "0.0.0.0"])
        optional = {
            "node_name": (f"{agent.host}-node", "outranked"),
            "node_id": (str(uuid.UUID(int=self.random.getrandbits(128))), None),
            "bind_addr": (bind, "192.0.2.200"),
            "advertise_addr_wan": ("198.51.100.7", None),
            "client_addr": (self.pick(["0.0.0.0", "127.0.0.1"]), "192.0.2.200"),
            "ports.http": (self.pick([8500, 18500]), 28500),
            "ports.dns": (self.pick([8600, 18600]), 28600),
            **{name: self.random.sample(values, 2) for name, values in RELOADABLE.items()},
        }
        for name, (value, outranked) in optional.items():
            if self.chance(0.5):
                self.configure(agent, name, value, outranked)

    def configure(self, agent, name, value, outranked=None):
        places = [each for each in agent.layers if each != FLAGS or definitions.has_flag(name)]
        # The flags are as likely as all files together.
        (rank,) = self.random.choices(
            range(len(places)), [len(FILES) if each == FLAGS else 1 for each in places]
        )
        agent.layers[places[rank]][name] = value
        if outranked is not None and rank > 0:
            agent.layers[self.pick(places[:rank])][name] = outranked

    def service_fields(self):
        host = self.random.randint(1, 9)
        optional = {
            "tags": self.random.sample(TAGS, self.random.randint(1, 2)),
            "address": f"192.0.2.{host}",
            "meta": {"version": str(host)},
            "weights": {"passing": host + 1, "warning": 1},
            "tagged_addresses": {"lan_ipv6": {"address": f"2001:db8::{host}", "port": 80}},
        }
        fields = {name: value for name, value in optional.items() if self.chance(0.4)}
        return {"port": self.random.randint(80, 89), **fields}

    def add_service(self, agent, place, service_id=None):
        name = self.pick(NAMES)
        service_id = service_id or f"{name}-{next(self.numbers)}"
        fields = {**self.service_fields(), "enable_tag_override": self.chance(0.4)}
        service = agent.services[service_id] = Service(service_id, name, place, fields)
        count = self.random.choice((0, 1, 1, 2))
        for position in range(1, count + 1):
            check = self.new_check(agent, service_id, place)
            check.is_embedded, check.has_id = True, self.chance(0.5)
            if not check.has_id:
                check.id = f"service:{service_id}" + f":{position}" * (count > 1)
            agent.checks[check.id] = check
        return service

    def add_check(self, agent, place):
        # A file cannot rely on a service that came through the API.
        services = [each for each in agent.registered_services() if each.place or not place]
        owners = [each.id for each in services if each.id != MARKER]
        check = self.new_check(agent, self.pick(owners + [""] * 2 * (not agent.has_aliases)), place)
        agent.checks[check.id] = check
        return check

    def new_check(self, agent, service, place):
        kinds = ["http", "http", "tcp", "tcp", "ttl", "ttl", "patient", "lapsing"]
        kinds += ["script"] * 3 + [self.pick(UNRUNNABLE)] if place else []
        if agent.has_aliases and service != ANCHOR:
            kinds += ["alias"] * 4 + ["remote alias"] * agent.is_connected
        number = next(self.numbers)
        check = Check(f"check-{number}", self.pick(kinds), service, place, 9000 + number)
        check.was_ttl = check.kind in ("ttl", "lapsing")
        check.target = self.random.choices(STATES, (4, 1, 1))[0]
        # See INITIAL_STATUS in differences.py.
        may_have_status = check.kind != "patient" and (place or check.kind != "ttl")
        if may_have_status and (check.kind == "lapsing" or self.chance(0.4)):
            check.initial = PASSING
        check.reset()
        self.set_target(agent, check)
        return check

    def set_target(self, agent, check):
        if check.kind in PROBES:
            target = (check.port, check.target, check.word, not check.refuses_connections)
            self.act("set_target", agent.host, *target)

    def await_probes(self, agent):
        checks = [each for each in agent.registered_checks() if each.kind in PROBES]
        ports = [each.port for each in checks if not each.refuses_connections]
        self.act("await_probes", agent.host, ports)

    def send_marker(self, agent):
        self.act("edit_catalog", "deregister", {"Node": agent.name, "ServiceID": MARKER})

    # Edits of the files

    def edit_files(self, agent, count):
        edits = [self.add_to_files, self.remove_from_files, self.change_in_files]
        edits += [self.change_setting] + [self.change_kind] * 2 * agent.is_running
        texts = [self.pick(edits)(agent) for _ in range(count)]
        agent.read_files()
        self.act("write_files", agent.host, definitions.files(agent))
        return "".join(f"{text}, " for text in texts if text)

    def add_to_files(self, agent):
        add = self.pick([self.add_service, self.add_check])
        added = add(agent, self.pick(FILES))
        return f"add {added.id} to {added.place}"

    def remove_from_files(self, agent):
        services = [s for s in agent.services.values() if s.place and s.id not in (MARKER, ANCHOR)]
        checks = [each for each in agent.checks.values() if each.place and not each.is_embedded]
        removed = self.pick(services + checks)
        if isinstance(removed, Service):
            agent.remove_service(removed)
        elif removed:
            del agent.checks[removed.id]
        return removed and f"remove {removed.id} from {removed.place}"

    def change_in_files(self, agent):
        service = self.pick(s for s in agent.services.values() if s.place and s.id != MARKER)
        self.change_service(agent, service)
        return f"give {service.id} {service.fields}"

    def change_service(self, agent, service):
        """Its tags differ from all that it has had, or stay."""
        tags = service.fields.get("tags", [])
        if self.chance(0.5):
            tags, service.override = [self.pick(TAGS), f"v{next(self.numbers)}"], None
        overridable = {"enable_tag_override": service.is_overridable}
        service.fields = {**self.service_fields(), "tags": tags, **overridable}

    def change_setting(self, agent):
        name = self.pick(RELOADABLE)
        places = [each for each in agent.layers if each in FILES and name in agent.layers[each]]
        if places and self.chance(0.3):
            del agent.layers[places[-1]][name]
            return f"remove {name} from {places[-1]}"
        place = places[-1] if places else self.pick(FILES)
        value = agent.layers[place][name] = self.pick(RELOADABLE[name])
        return f"set {name} to {value} in {place}"

    def change_kind(self, agent):
        """Prefers the checks of sessions, which must survive."""
        kinds = ["http", "tcp", "script", "ttl"]
        published = self.model.nodes[agent.name].checks
        checks = [c for c in agent.registered_checks() if c.place and c.kind in kinds]
        # Each check changes at most once between two readings of the files.
        checks = [c for c in checks if c.id in published and published[c.id].kind == c.kind]
        needed = {each for session in self.model.sessions.values() for each in session.checks}
        check = self.pick([each for each in checks if each.id in needed] or checks)
        if not check or not agent.is_connected:
            return None
        # Consul can restore the last report of a former TTL check.
        old, unfit = check.kind, {check.kind, "ttl" if check.was_ttl else None}
        check.kind = self.pick(each for each in kinds if each not in unfit)
        check.target, check.output = check.status, None
        if check.kind == "ttl":
            check.initial, check.was_ttl = check.status, True
        self.set_target(agent, check)
        return f"change {check.id} from {old} to {check.kind}"

    # The agent's life

    def reload(self, agent):
        for check in agent.registered_checks():  # see PATIENCE_AFTER_RELOAD in differences.py
            if check.kind == "patient" and check.target != check.status:
                check.target = check.status
                self.set_target(agent, check)
        edits = self.edit_files(agent, self.random.randint(0, 3))
        by_signal = self.chance(0.5)
        if by_signal:
            self.act("signal", agent.host, "SIGHUP")
        else:
            self.act("put", agent.host, "agent/reload")
        self.await_probes(agent)
        return edits + ("SIGHUP" if by_signal else "reload")

    def refuse_reload(self, agent):
        texts = definitions.files(agent)
        place = self.pick(FILES)
        emptied = {each: "{}" if each.endswith(".json") else "" for each in FILES}
        self.act("write_files", agent.host, {**emptied, place: "service {"})
        self.act("refuse_reload", agent.host)
        self.act("write_files", agent.host, texts)
        self.send_marker(agent)
        return f"reload with a syntax error in {place}"

    def ignore_signal(self, agent):
        self.act("signal", agent.host, "SIGUSR1")
        self.send_marker(agent)
        return "SIGUSR1"

    def stop(self, agent):
        how = self.pick(["SIGTERM", "SIGTERM", "SIGINT", "SIGINT", "SIGQUIT", "SIGKILL", "leave"])
        self.act("stop", agent.host, how)
        agent.is_running = False
        leaves = how == "leave" or agent.leaves_on(how)
        (self.model.remove_node if leaves else self.model.fail)(agent)
        return f"{how}, so that the node {'leaves' if leaves else 'fails'}"

    def crash(self, agent):
        self.act("crash", agent.host)
        agent.is_running = False
        self.model.fail(agent)
        return "power cut"

    def restart(self, agent):
        """Too quickly for the node to fail."""
        signals = ("SIGTERM", "SIGINT", "SIGQUIT", "SIGKILL")
        how = self.pick(each for each in signals if not agent.leaves_on(each))
        self.act("stop", agent.host, how)
        agent.is_running = False
        # See PROBES_AFTER_RESTART and LOST_REPORTS in differences.py.
        for session in self.model.sessions.values():
            checks = [agent.checks[each] for each in session.checks if each in agent.checks]
            session.is_doubtful |= any(c.kind != "ttl" or c.is_in_file_service for c in checks)
        text = self.start(agent)
        self.act("require_quick_restart")
        return f"{how}, and at once {text}"

    def boot(self, agent):
        """Some services have not come back."""
        texts = []
        for check in agent.checks.values():
            if check.kind in PROBES and self.chance(0.5):
                check.target = CRITICAL
                self.set_target(agent, check)
                texts.append(f"{check.id} is down, ")
        if self.chance(0.4):
            self.act("lose_folder", agent.host)
            agent.lose_folder()
            texts.append("the folder is lost, ")
        return "".join(texts) + self.start(agent)

    def start(self, agent):
        is_first = agent.services[MARKER].fields["port"] == 1
        text = "" if is_first or not self.chance(0.2) else self.rename(agent)
        text += self.edit_files(agent, 0 if is_first else self.random.randint(0, 1))
        agent.start()
        ports = [agent.settings.get("ports.http", 8500), agent.settings.get("ports.dns", 8600)]
        self.act("start", agent.host, definitions.flags(agent), *ports)
        for check in agent.checks.values():
            if check.kind == "ttl" and check.is_in_file_service and check.output:
                self.act("repeat_lost_report", agent.host, check.id, check.status, check.output)
        self.await_probes(agent)
        return text + "start"

    def rename(self, agent):
        places = [place for place, layer in agent.layers.items() if "node_name" in layer]
        name = f"renamed-{next(self.numbers)}"
        agent.layers[places[-1] if places else self.pick(agent.layers)]["node_name"] = name
        agent.forget_overrides()
        return f"rename to {name}, "

    def cut_off(self, agent):
        # Consul retries the query of a remote alias check only after up to a minute.
        if agent.has_remote_alias:
            return None
        self.act("cut_off", agent.host)
        agent.is_connected = False
        self.model.fail(agent)
        return "cut off"

    def reconnect(self, agent):
        self.act("reconnect", agent.host)
        agent.is_connected = True
        return "reconnect"

    # The agent's API

    def register(self, agent):
        return self.send_service(agent, self.add_service(agent, None))

    def register_again(self, agent):
        service = self.pick(each for each in agent.services.values() if each.place is None)
        if service:
            self.change_service(agent, service)
        return service and self.send_service(agent, service)

    def send_service(self, agent, service):
        body = definitions.request_body(definitions.service_definition(agent, service))
        self.act("put", agent.host, "agent/service/register", body)
        self.await_probes(agent)
        return f"register {body}"

    def register_check(self, agent):
        body = definitions.request_body(definitions.check_definition(self.add_check(agent, None)))
        self.act("put", agent.host, "agent/check/register", body)
        self.await_probes(agent)
        return f"register {body}"

    def deregister(self, agent):
        service = self.pick(s for s in agent.registered_services() if s.id not in (MARKER, ANCHOR))
        if service:
            self.act("put", agent.host, f"agent/service/deregister/{service.id}")
            (agent.withdraw if service.place else agent.remove_service)(service)
        return service and f"deregister {service.id}"

    def deregister_check(self, agent):
        check = self.pick(c for c in agent.registered_checks() if not c.place and not c.is_embedded)
        if check:
            self.act("put", agent.host, f"agent/check/deregister/{check.id}")
            del agent.checks[check.id]
        return check and f"deregister {check.id}"

    def maintain(self, agent):
        owners = [each.id for each in agent.registered_services() if each.id != MARKER]
        owners += [""] * (not agent.has_aliases)
        owner = self.pick(sorted(agent.maintained) * 3 + owners)
        agent.maintained ^= {owner}
        path = f"agent/service/maintenance/{owner}" if owner else "agent/maintenance"
        path += f"?enable={str(owner in agent.maintained).lower()}&reason=repair"
        self.act("put", agent.host, path)
        return path

    def flap(self, agent):
        checks = [each for each in agent.registered_checks() if each.kind in (*PROBES, "ttl")]
        texts = []
        for check in self.random.sample(checks, min(len(checks), 2)):
            status, word = self.random.choices(STATES, (3, 1, 2))[0], f"word{next(self.numbers)}"
            if check.kind == "ttl":
                check.status, check.output = status, word
                body = {"Status": status, "Output": word}
                self.act("put", agent.host, f"agent/check/update/{check.id}", body)
            else:
                check.target, check.word = status, word
                self.set_target(agent, check)
            texts.append(f"the {check.kind} check {check.id} finds {status}")
        if texts:
            self.await_probes(agent)
        return ", ".join(texts)

    def open_session(self, agent):
        label = f"lock-{next(self.numbers)}"
        checks = [c for c in agent.registered_checks() if c.kind in (*PROBES, "ttl")]
        sound = [each.id for each in checks if each.status != CRITICAL]
        needed = [SERF, *self.random.sample(sound, min(len(sound), self.random.randint(0, 2)))]
        needed = [] if self.chance(0.15) else needed
        behavior = self.pick(["release", "delete"])
        self.model.sessions[label] = Session(agent.name, needed, behavior)
        self.model.locks[label] = True
        self.act("lock", agent.host, label, needed, behavior)
        return f"open the session {label} on {needed}"

    # The catalog's API

    def edit_external(self, _):
        status = self.pick(STATES)
        self.model.set_external(status)
        self.act("set_external", status)
        return f"the external check is {status}"

    def override_tags(self, agent):
        service = self.pick(each for each in agent.registered_services() if each.is_overridable)
        if service:
            service.override = [self.pick(TAGS), f"set{next(self.numbers)}"]
            self.act("edit_instance", agent.name, service.id, {"Tags": service.override})
            self.send_marker(agent)
        return service and f"set the tags of {service.id} to {service.override} in the catalog"

    def edit_catalog(self, agent):
        """The agent undoes each of these."""
        node = self.model.nodes[agent.name]
        service = self.pick(agent.registered_services())
        check = self.pick(agent.registered_checks())
        edit = self.random.choices(["change", "remove", "status", "check", "node"], (4, 3, 3, 3, 1))
        if edit == ["change"]:
            fields = {"Port": 7} if service.is_overridable or self.chance(0.5) else {"Tags": ["x"]}
            self.act("edit_instance", agent.name, service.id, fields)
            return f"give {service.id} {fields} in the catalog"
        route, body = "deregister", {"Node": agent.name}
        if edit == ["remove"]:
            body["ServiceID"], service.override = service.id, None
            owned = [each.id for each in node.checks.values() if each.service == service.id]
            self.model.remove_checks(agent, owned)
        elif edit == ["node"]:
            self.model.remove_node(agent)
        elif not check:
            return None
        elif edit == ["check"]:
            body["CheckID"] = check.id
            self.model.remove_checks(agent, [check.id])
        else:
            status = PASSING if check.status == CRITICAL else CRITICAL
            self.model.set_status(agent, check.id, status)
            route = "register"
            written = {"CheckID": check.id, "Name": "Forged", "ServiceID": check.service}
            body.update(Address=agent.address, SkipNodeUpdate=True)
            body["Check"] = {**written, "Status": status}
        self.act("edit_catalog", route, body)
        return f"catalog/{route} {body}"
