"""Three members on machines of their own, and further machines with or without `kvorum agent`.
All use the standard ports."""

import contextlib
import functools
import socket
import threading
import time
import unittest

import dns.message
import dns.query
from tests.clients import harness
from tests.cluster.nodes import pairs
from tests.consul import agents, registrations
from tests.consul.machines.network import Network

REDIS_PORT = 6379
CONSUL_PORT = 8500
DNS_PORT = 8600
NODE_TTL_SECONDS = 10
SERVERS = ("server1", "server2", "server3")
# Several clusters share the cores, and a stalled process should rarely cause an election.
PATIENT = ["--raft.election-timeout-ms", "1000"]


class Api(agents.Agent):
    """Consul's API, as a program on `machine` reaches it."""

    def __init__(self, machine, host="127.0.0.1", port=CONSUL_PORT):
        super().__init__(port, None)
        self.machine, self.address = machine, f"{host}:{port}"

    def request(self, *arguments, **options):
        with self.machine.entered():
            return super().request(*arguments, **options)

    def read(self, path):
        """Raises an OSError unless there is an answer, so that `eventually` asks again."""
        reply = self.get(path)
        if reply.status != 200:
            raise ConnectionError(f"{path}: {reply.status} {reply.body}")
        return reply.json

    def write(self, path, body=None):
        reply = self.put(path, body)
        assert reply.status == 200, (path, reply.status, reply.body)
        return reply.json if reply.body.strip() else None

    def register(self, name, service_id=None, **fields):
        body = {"Name": name, "ID": service_id or name, "Port": 80, **fields}
        self.write(registrations.REGISTER, body)

    def nodes(self):
        return {node["Node"]: node["Address"] for node in self.read("/v1/catalog/nodes")}

    def node_name(self):
        return self.read("/v1/agent/self")["Config"]["NodeName"]

    def instances(self, service):
        """The node and the address of each."""
        entries = self.read(f"/v1/catalog/service/{service}")
        return sorted((each["Node"], each["ServiceAddress"] or each["Address"]) for each in entries)

    def passing(self, service):
        """The node of each healthy instance."""
        entries = self.read(f"/v1/health/service/{service}?passing")
        return sorted(entry["Node"]["Node"] for entry in entries)

    def new_session(self, **fields):
        return self.write("/v1/session/create", {"LockDelay": "1ms", **fields})["ID"]

    def sessions(self):
        return {session["ID"] for session in self.read("/v1/session/list")}


def redis(machine, *command):
    with machine.entered(), harness.Client(REDIS_PORT) as client:
        return client.call(*command)


def raft_status(machine):
    return pairs(redis(machine, "RAFT", "STATUS"))


def resolve(machine, name):
    """The addresses that the machine's agent returns for a name."""
    with machine.entered(), socket.create_connection(("127.0.0.1", DNS_PORT), 30) as link:
        link.setblocking(False)
        reply = dns.query.tcp(dns.message.make_query(name, "A"), None, timeout=30, sock=link)
    return sorted(record.address for records in reply.answer for record in records)


def stays(read, wanted, seconds):
    """For what must not happen although a timer runs out."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        found = read()
        assert found == wanted, f"{found!r} instead of {wanted!r}"
        time.sleep(0.2)


@contextlib.contextmanager
def heartbeats(api, check_id):
    """Passes a TTL check again and again. Gives the list of the replies' statuses."""
    statuses, ended = [], threading.Event()

    def beat():
        while not ended.wait(0.3):
            try:
                statuses.append(api.put(f"/v1/agent/check/pass/{check_id}").status)
            except OSError as error:
                statuses.append(error)

    thread = threading.Thread(target=beat)
    thread.start()
    try:
        yield statuses
    finally:
        ended.set()
        thread.join()


@contextlib.contextmanager
def web_server(machine):
    """On the machine's loopback address. Each machine gets the same port."""
    with contextlib.ExitStack() as stack:
        with machine.entered():
            server = stack.enter_context(registrations.web_server(machine.name, port=8080))
        yield server


class Datacenter(Network):
    def __init__(self):
        super().__init__()
        self.members = []
        self.arguments = {}  # of the member or the agent, by machine
        self.process_of = {}

    def found(self, *arguments, names=SERVERS):
        for name in names:
            machine = self.add(name, is_listed=names.count(name) == 1)
            join = ["--join", f"{self.members[0].address}:7379"] if self.members else []
            self.members.append(machine)
            self.arguments[machine] = [
                *["--data-dir", "data", "--bind", f"{machine.address},127.0.0.1", *join],
                *["--raft.secret", "the secret of this test", "--server.protected_mode", "false"],
                *["--consul.port", CONSUL_PORT, *harness.cache_arguments, *arguments],
            ]
            self.boot(machine)
        harness.wait_for_value(
            lambda: len(Api(self.members[-1]).read("/v1/status/peers")), len(names)
        )

    def add_agent(self, name):
        machine = self.add(name)
        nodes = ",".join(f"{each.address}:{REDIS_PORT}" for each in self.members)
        self.arguments[machine] = ["agent", "--nodes", nodes, "--data-dir", "data"]
        self.boot(machine)
        self.wait_alive(machine)
        return machine

    def boot(self, machine):
        """Starts its member or agent."""
        machine.connect()
        process = machine.start("kvorum", harness.binary(), *self.arguments[machine])
        self.process_of[machine] = process

        def answers():
            assert process.poll() is None, machine.log("kvorum")
            return Api(machine).get("/v1/status/leader").status

        harness.wait_for_value(answers, 200)

    def wait_alive(self, *machines):
        def alive():
            api = Api(machines[0])
            checks = api.read("/v1/health/state/passing")
            nodes = {check["Node"] for check in checks if check["CheckID"] == "serfHealth"}
            addresses = {address for name, address in api.nodes().items() if name in nodes}
            return [machine for machine in machines if machine.address in addresses]

        harness.wait_for_value(alive, list(machines))

    def leader(self):
        def leading():
            for machine in self.members:
                with contextlib.suppress(OSError):
                    status = raft_status(machine)
                    if status["role"] == b"leader" and int(status["lease_ms"]) > 0:
                        return machine

        return harness.wait_until(leading, "a member leads", pause=0.1)

    def make_leader(self, machine):
        def leads():
            leader = self.leader()
            if leader is not machine:
                with contextlib.suppress(harness.ReplyError):
                    redis(leader, "RAFT", "TRANSFER", raft_status(machine)["node"])
            return leader is machine

        harness.wait_for_value(leads, True)

    @contextlib.contextmanager
    def leader_killed(self):
        """Its machine is dead until the block ends."""
        leader = self.leader()
        leader.crash()
        yield
        self.boot(leader)
        self.wait_alive(leader)

    def followers(self):
        leader = self.leader()
        return [machine for machine in self.members if machine is not leader]


class Case(unittest.TestCase):
    """The cases of a class share a Datacenter, whose logs are added to a failure."""

    arguments = PATIENT
    names = SERVERS

    @classmethod
    def setUpClass(cls):
        cls.center = Datacenter()
        cls.members = cls.center.members
        cls.addClassCleanup(cls.center.close)
        cls.with_logs(cls.prepare)()
        for name in unittest.TestLoader().getTestCaseNames(cls):
            setattr(cls, name, cls.with_logs(getattr(cls, name)))

    @classmethod
    def prepare(cls):
        cls.center.found(*cls.arguments, names=cls.names)
        cls.center.wait_alive(*cls.members)

    @classmethod
    def with_logs(cls, function):
        @functools.wraps(function)
        def logged(*arguments):
            try:
                function(*arguments)
            except Exception as error:
                error.add_note(cls.center.logs())
                raise

        return logged
