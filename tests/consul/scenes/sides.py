"""A server and its agents, of kvorum or of Consul, in a network of their own. Both take the same
actions, and the agents get the same files and flags."""

import contextlib
import json
import shutil
import signal
import threading
import time
import uuid

from tests.clients import harness
from tests.consul import agents
from tests.consul.machines.datacenter import CONSUL_PORT, DNS_PORT, Api
from tests.consul.machines.network import Network
from tests.consul.scenes import definitions, views
from tests.consul.scenes.model import EXTERNAL, EXTERNAL_ADDRESS
from tests.consul.scenes.story import SERVER_ADDRESS
from tests.consul.scenes.targets import Targets
from tests.consul.scenes.views import SERVER

QUICK_RESTART_SECONDS = 6


class TooSlow(Exception):
    """The machine was too busy to take a step as it was drawn."""


class Host:
    def __init__(self, machine):
        self.machine = machine
        self.targets = Targets(machine)
        self.api = Api(machine)
        self.dns_port = DNS_PORT
        self.process = None
        self.awaited_ports = []

    def launch(self, *command):
        self.process = self.machine.start("output", "env", "--default-signal", *command)

    def await_answer(self, path):
        def answers():
            assert self.process.poll() is None, f"the program on {self.machine} has ended"
            return self.api.read(path)

        what = f"{self.machine} answers {path}"
        harness.wait_until(answers, what, pause=0.1, ignore=OSError)


class Side:
    name = None
    settle_seconds = 45
    adopts_tags = False

    def __init__(self):
        self.network = Network()
        self.hosts = {}
        self.doubtful = set()  # the labels of sessions that are not judged
        self.results = {}
        self.stopped_at = None

    def open(self, model):
        addresses = {SERVER: SERVER_ADDRESS, **{each.host: each.address for each in model.agents}}
        for name, address in addresses.items():
            self.hosts[name] = Host(self.network.add(name))
            assert self.hosts[name].machine.address == address
        self.catalog = self.hosts[SERVER].api
        self.hosts[SERVER].launch(*self.server_command())
        self.hosts[SERVER].await_answer(f"/v1/health/node/{SERVER}")

    def close(self):
        for host in self.hosts.values():
            host.targets.close()
        self.network.close()

    # Actions

    def set_target(self, host, *target):
        self.hosts[host].targets.set(*target)

    def await_probes(self, host, ports):
        """Takes effect in `settle`."""
        self.hosts[host].awaited_ports = ports

    def write_files(self, host, texts):
        for path, text in texts.items():
            self.hosts[host].machine.write(path, text)

    def start(self, name, flags, http_port, dns_port):
        host = self.hosts[name]
        host.api, host.dns_port = Api(host.machine, port=http_port), dns_port
        host.machine.connect()
        host.launch(*self.agent_command(), *flags)
        host.await_answer("/v1/agent/services")

    def repeat_lost_report(self, host, check_id, status, output):
        """See LOST_REPORTS in differences.py."""

    def signal(self, host, name):
        self.hosts[host].process.send_signal(signal.Signals[name])

    def stop(self, host, how):
        self.stopped_at = time.monotonic()
        if how == "leave":
            self.put(host, "agent/leave")
        else:
            self.signal(host, how)
        self.hosts[host].process.wait(harness.START_SECONDS)

    def require_quick_restart(self):
        if time.monotonic() - self.stopped_at > QUICK_RESTART_SECONDS:
            raise TooSlow(f"a restart of {self.name} took over {QUICK_RESTART_SECONDS} s")

    def crash(self, host):
        self.hosts[host].machine.crash()

    def lose_folder(self, host):
        shutil.rmtree(self.hosts[host].machine.folder / "data")

    def cut_off(self, host):
        self.hosts[host].machine.disconnect()

    def reconnect(self, host):
        self.hosts[host].machine.connect()

    def put(self, host, path, body=None):
        return self.hosts[host].api.write(f"/v1/{path}", body)

    def refuse_reload(self, host):
        reply = self.hosts[host].api.put("/v1/agent/reload")
        assert reply.status in (400, 500), f"the reload got the status {reply.status}"

    def lock(self, host, label, checks, behavior):
        fields = {"Checks": checks} if checks else {"Checks": [], "NodeChecks": []}
        session = self.hosts[host].api.new_session(Name=label, Behavior=behavior, **fields)
        assert self.put(host, f"kv/{label}?acquire={session}") is True

    def edit_catalog(self, route, body):
        self.catalog.write(f"/v1/catalog/{route}", body)

    def edit_instance(self, node_name, service_id, fields):
        node = self.catalog.read(f"/v1/catalog/node/{node_name}")
        service = {**node["Services"][service_id], **fields}
        body = {"Node": node_name, "Address": node["Node"]["Address"], "SkipNodeUpdate": True}
        self.edit_catalog("register", {**body, "Service": service})

    def set_external(self, status, output=""):
        service = {"ID": EXTERNAL, "Service": "db", "Port": 631}
        check = {"CheckID": EXTERNAL, "Name": "Paper", "ServiceID": EXTERNAL}
        check.update(Status=status, Output=output)
        body = {"Node": EXTERNAL, "Address": EXTERNAL_ADDRESS, "Service": service, "Check": check}
        self.edit_catalog("register", body)

    # Settling

    def settle(self, model):
        """Waits until the model's predictions hold, also after the awaited probes have run. A
        generator, which yields whenever it must wait, so that both sides settle at once."""
        predictions = views.predictions(model, self.adopts_tags)
        own_lists = {view: each for view, each in predictions.items() if "agent/" in view.what}
        yield from self.fulfil(model, own_lists)
        # Once a probe begins for the second time, its first result has been taken.
        awaited = {
            (name, port): host.targets.runs(port) + 2
            for name, host in self.hosts.items()
            for port in host.awaited_ports
        }
        for (name, port), runs in awaited.items():
            self.hosts[name].awaited_ports = []
            while self.hosts[name].targets.runs(port) < runs:
                yield f"{name} does not probe the port {port}"
        yield from self.fulfil(model, predictions)

    def fulfil(self, model, predictions):
        """Ends after a pass without a deviation. In between, it reads only the deviating view."""
        judged = [view for view, prediction in predictions.items() if prediction is not None]
        while view := next((v for v in judged if self.deviation(v, predictions[v])), None):
            while deviation := self.deviation(view, predictions[view]):
                for agent in model.agents:
                    has_ended = self.hosts[agent.host].process.poll() is not None
                    assert not (agent.is_running and has_ended), f"{agent.host} has ended"
                self.hasten(model)
                yield f"{view.host} {view.what}: {deviation}"

    def deviation(self, view, prediction):
        try:
            self.results[view] = views.read(self, view)
        except OSError as error:
            return repr(error)
        result = views.without(self.results[view], self.doubtful)
        return views.deviation(result, views.without(prediction, self.doubtful))

    def hasten(self, model):
        """Called while the side has not settled."""


class Kvorum(Side):
    name = "kvorum"

    def server_command(self):
        return [
            *[harness.binary(), "--data-dir", "data", "--bind", f"{SERVER_ADDRESS},127.0.0.1"],
            *["--raft.secret", "the secret of this test", "--server.protected_mode", "false"],
            *["--consul.port", CONSUL_PORT, "--dns.port", DNS_PORT, *harness.cache_arguments],
        ]

    def agent_command(self):
        return [harness.binary(), "agent"]


class Consul(Side):
    """A node fails after about eight seconds, which leaves time for a quick restart.

    An agent compares its state with the catalog once a minute, or up to three seconds after its
    token has changed. So ACLs are enabled, and allow everything."""

    name = "Consul"
    # Its leader repairs nodes once a minute, and gossip remembers a former name for 30 s.
    settle_seconds = 180
    adopts_tags = True
    COMMON = {
        "disable_update_check": True,
        "gossip_lan": {"suspicion_mult": 7},
        "retry_interval": "1s",
        "primary_datacenter": "dc1",
        "acl": dict(enabled=True, default_policy="allow", down_policy="allow", token_ttl="1h"),
    }
    SYNC_SECONDS = 3.5

    def __init__(self):
        super().__init__()
        self.tokens = {}
        self.next_sync = 0
        self.external_status = None
        self.external_lock = threading.Lock()
        self.is_closing = threading.Event()
        self.waker = threading.Thread(target=self.wake_aliases)

    def close(self):
        self.is_closing.set()
        if self.waker.is_alive():
            self.waker.join()
        super().close()

    def server_command(self):
        settings = {
            **self.COMMON,
            **{"server": True, "bootstrap": True, "data_dir": "data", "bind_addr": SERVER_ADDRESS},
            **{"performance": {"raft_multiplier": 1}, "ports": {"serf_wan": -1}},
        }
        file = self.hosts[SERVER].machine.write("server.json", json.dumps(settings))
        return [agents.consul_program(), "agent", "-config-file", file]

    def agent_command(self):
        return [agents.consul_program(), "agent", "-hcl", definitions.hcl(self.COMMON)]

    def start(self, name, *arguments):
        """With ACLs, Consul 1.7 now and then crashes before it has read any state."""
        self.tokens[name] = ""
        try:
            super().start(name, *arguments)
        except AssertionError:
            log = self.hosts[name].machine.folder / "output.log"
            if "monitorACLMode" not in log.read_text():
                raise
            log.unlink()
            self.start(name, *arguments)

    def repeat_lost_report(self, host, check_id, status, output):
        self.put(host, f"agent/check/update/{check_id}", {"Status": status, "Output": output})

    def set_external(self, status):
        with self.external_lock:
            self.external_status = status
            super().set_external(status)

    def wake_aliases(self):
        """To stop a remote alias check, as at a reload, Consul waits for its blocking query."""
        while not self.is_closing.wait(1):
            with self.external_lock:
                super().set_external(self.external_status, str(time.monotonic()))

    def cut_off(self, name):
        """An agent leaves the legacy ACL system some time after it has joined. It must then look
        up the anonymous token once more, or it would refuse all requests while it is cut off."""
        host = self.hosts[name]

        def has_left_legacy():
            logged = len(host.machine.log("output"))
            host.api.get("/v1/agent/services", token=str(uuid.uuid4()))
            return "ACL.GetPolicy" not in host.machine.log("output")[logged:]

        harness.wait_until(has_left_legacy, f"{name} uses the current ACL system", pause=0.5)
        host.api.read("/v1/agent/services")
        super().cut_off(name)

    def reconnect(self, host):
        """Gossip alone would take up to 30 s."""
        super().reconnect(host)
        path = f"/v1/agent/join/{SERVER_ADDRESS}"
        harness.wait_for_value(lambda: self.hosts[host].api.put(path).status, 200)

    def edit_catalog(self, route, body):
        super().edit_catalog(route, body)
        if body["Node"] != EXTERNAL:
            self.next_sync = 0

    def settle(self, model):
        self.doubtful |= {label for label, each in model.sessions.items() if each.is_doubtful}
        if self.waker.ident is None and any(each.has_remote_alias for each in model.agents):
            self.waker.start()
        yield from super().settle(model)
        # Until then, a write to the agent would hang.
        for agent in model.agents:
            while not agent.is_connected and self.sees_server(agent.host):
                yield f"{agent.host} has not noticed that it is cut off"
        self.next_sync = None

    def sees_server(self, host):
        members = self.hosts[host].api.read("/v1/agent/members")
        return any(each["Name"] == SERVER and each["Status"] == 1 for each in members)

    def hasten(self, model):
        # Most steps need no comparison, and a pending one delays the agent's other writes.
        if self.next_sync is None:
            self.next_sync = time.monotonic() + 1.5
        if time.monotonic() < self.next_sync:
            return
        self.next_sync = time.monotonic() + self.SYNC_SECONDS
        for agent in model.agents:
            if agent.is_live:
                self.restore_tags(agent)
                token = self.tokens[agent.host] = "" if self.tokens[agent.host] else "anonymous"
                self.put(agent.host, "agent/token/agent", {"Token": token})

    def restore_tags(self, agent):
        """See OVERRIDDEN_TAGS in differences.py."""
        node = self.catalog.read(f"/v1/catalog/node/{agent.name}") or {}
        for service in agent.registered_services():
            listed = (node.get("Services") or {}).get(service.id)
            if service.is_overridable and listed and (listed["Tags"] or []) != service.tags:
                due = self.next_sync
                with contextlib.suppress(KeyError, TypeError):  # it has just been removed
                    self.edit_instance(agent.name, service.id, {"Tags": service.tags})
                self.next_sync = due
