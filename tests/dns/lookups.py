"""What the DNS tests and the DNS benchmark share: queries, servers, and third-party programs."""

import contextlib
import socket
import subprocess

from tests.clients import harness
from tests.cluster.nodes import Cluster

try:
    import dns.edns
    import dns.flags
    import dns.message
    import dns.opcode
    import dns.query
    import dns.rcode
    import dns.reversename
    import dns.tsig
    import dns.zone
except ImportError:
    harness.missing("python3-dnspython")

HOST = "127.0.0.1"
DOMAIN = "service.kvorum"
NSD = "/usr/sbin/nsd"
WAIT_SECONDS = 60


def free_port():
    """A port that is free for both TCP and UDP."""
    while True:
        port = harness.free_port()
        with socket.socket(type=socket.SOCK_DGRAM) as probe, contextlib.suppress(OSError):
            probe.bind((HOST, port))
            return port


def texts(section):
    return sorted(record.to_text() for records in section for record in records)


class Resolver:
    """Sends queries to one DNS server."""

    def __init__(self, port):
        self.port = port

    def flags(self):
        return ["--dns.port", str(self.port), "--dns.bind", HOST]

    def send(self, query, tcp=False, timeout=WAIT_SECONDS, source=None):
        transport = dns.query.tcp if tcp else dns.query.udp
        return transport(query, HOST, timeout, self.port, source, one_rr_per_rrset=True)

    def ask(self, name, kind="A", tcp=False, **options):
        return self.send(dns.message.make_query(name, kind, **options), tcp)

    def outcome(self, name, kind="A"):
        """The sorted answers, or the name of the error. TCP is exempt from the rate limit."""
        try:
            reply = self.ask(name, kind, tcp=True)
        except (ConnectionError, EOFError):
            return "no connection"
        return dns.rcode.to_text(reply.rcode()) if reply.rcode() else texts(reply.answer)

    def wait(self, name, kind, wanted):
        wanted = wanted if isinstance(wanted, str) else sorted(wanted)
        try:
            harness.wait_until(
                lambda: self.outcome(name, kind) == wanted, f"{name} {kind} is {wanted}", pause=0.01
            )
        except TimeoutError as error:
            raise TimeoutError(f"{error}, but {self.outcome(name, kind)}") from None

    def wait_ready(self, domain=DOMAIN):
        self.wait(f"absent.{domain}", "A", "NXDOMAIN")

    def serial(self, zone):
        return self.ask(zone, "SOA", tcp=True).answer[0][0].serial


@contextlib.contextmanager
def serving(*flags, parent=None, domain=DOMAIN):
    """A single node with a DNS port. Yields the server, a client and a resolver."""
    resolver = Resolver(free_port())
    with harness.running("kvorum", *resolver.flags(), *flags, parent=parent) as server:
        with harness.Client(server.port, timeout=WAIT_SECONDS) as client:
            resolver.wait_ready(domain)
            yield server, client, resolver


@contextlib.contextmanager
def serving_cluster(flags_by_node, parent=None, proxied=False):
    """Yields a cluster and one resolver for each of its nodes."""
    resolvers = [Resolver(free_port()) for _ in flags_by_node]
    with Cluster(0, proxied=proxied, parent=parent) as cluster:
        for resolver, flags in zip(resolvers, flags_by_node):
            cluster.join(arguments=[*resolver.flags(), *flags])
        cluster.wait_voters(len(resolvers), WAIT_SECONDS)
        for resolver in resolvers:
            resolver.wait_ready()
        yield cluster, resolvers


@contextlib.contextmanager
def program(log, *command):
    """Runs a server with its output in the file `log`, which is printed after a failure."""
    with open(log, "ab") as output:
        process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            preexec_fn=harness.die_with_parent,
        )
    try:
        yield process
    except BaseException:
        print(log.read_text(errors="replace")[-4000:], flush=True)
        raise
    finally:
        process.terminate()
        process.wait(WAIT_SECONDS)


def nsd_command(folder, port, zones):
    """Writes a configuration that keeps all of NSD's files in `folder`."""
    path = folder / "nsd.conf"
    path.write_text(
        f"""server:
  ip-address: {HOST}@{port}
  server-count: 1
  username: ""
  database: ""
  pidfile: ""
  zonesdir: "{folder}"
  zonelistfile: "{folder}/zone.list"
  xfrdfile: "{folder}/xfrd.state"
  xfrdir: "{folder}"
  cookie-secret-file: "{folder}/cookies"
  xfrd-reload-timeout: 0
  rrl-ratelimit: 0
  minimal-responses: yes
  verbosity: 2
remote-control:
  control-enable: no
{zones}"""
    )
    return [NSD, "-d", "-c", path]
