#!/usr/bin/env python3
"""NSD serves two zones as a secondary. It loads them with AXFR, and follows with NOTIFY and IXFR.

Its refresh timers are set to a day, so only a NOTIFY can make it ask for a change."""

import contextlib
import re
import shutil
import subprocess
import sys

from tests.clients import harness
from tests.dns import lookups
from tests.dns.lookups import DOMAIN, HOST
from tests.dns.nsd_reload import wait_for_reload

ZONE = """zone:
  name: {name}
  request-xfr: {host}@{port} NOKEY
  allow-notify: {host} NOKEY
  min-refresh-time: 86400
  min-retry-time: 86400
  min-expire-time: 864000
"""
HOSTS = 300
STALE_ZONE = """$ORIGIN {name}.
@ 30 SOA localhost. admin.localhost. {serial} 86400 86400 864000 1
@ 30 NS localhost.
host-2 30 A 10.9.9.9
"""


class Secondary(lookups.Resolver):
    def ask(self, *question, **options):
        """NSD drops its connections whenever it loads a zone."""

        def reply():
            with contextlib.suppress(ConnectionError, EOFError):
                return lookups.Resolver.ask(self, *question, **options)

        return harness.wait_until(reply, "NSD answers", pause=0.01)


def transfer_sizes(log):
    pattern = r"zone example\.com\.? received update to serial .* of (\d+) bytes"
    return [int(size) for size in re.findall(pattern, log.read_text())]


def follow_records(checks, client, primary, secondary, log):
    secondary.wait("host-0.example.com", "A", ["10.0.0.1"])
    client.call("SET", "dns.host-0.example.com/A", "10.0.0.2\n10.0.0.3")
    secondary.wait("host-0.example.com", "A", ["10.0.0.2", "10.0.0.3"])
    client.call("DEL", "dns.host-1.example.com/A")
    secondary.wait("host-1.example.com", "A", "NXDOMAIN")
    client.call("SADD", "dns.*.example.com/MX", "10 host-2.example.com.")
    secondary.wait("any.example.com", "MX", ["10 host-2.example.com."])
    wait_for_reload(secondary)
    checks.equal("the serials agree", *(r.serial("example.com") for r in (secondary, primary)))
    harness.wait_until(lambda: len(transfer_sizes(log)) >= 4, "NSD logs four transfers", pause=0.01)
    full, *later = transfer_sizes(log)
    checks.that("later transfers are incremental", max(later) * 5 < full, (full, later))


def follow_services(client, secondary):
    client.call("SET", "services/web/a", "10.0.1.1:80")
    client.call("HSET", "services/web", "b", "10.0.1.1:81", "c", "10.0.1.2:80")
    secondary.wait(f"web.{DOMAIN}", "A", ["10.0.1.1", "10.0.1.2"])
    client.call("PEXPIRE", "services/web/a", 1)
    secondary.wait(f"a.web.{DOMAIN}", "A", "NXDOMAIN")
    # Another instance has the same address, which must stay.
    secondary.wait(f"web.{DOMAIN}", "A", ["10.0.1.1", "10.0.1.2"])
    client.call("HDEL", "services/web", "b")
    secondary.wait(f"web.{DOMAIN}", "A", ["10.0.1.2"])


def recover(server, *arguments):
    server.kill()
    if arguments[0] == "restore":
        shutil.rmtree(server.folder / "data")
    command = [harness.binary(), *arguments, "--data-dir", server.folder / "data"]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    server.start()


def follow_recoveries(checks, server, primary, secondary):
    def back_up(name):
        with server.client() as client:
            client.call("RAFT", "BACKUP", name)
        return "restore", server.folder / "data-backups" / name

    def move(address):
        with server.client() as client:
            client.pipeline([("SET", "other", i) for i in range(200)])
            client.call("SET", "dns.host-2.example.com/A", address)
        secondary.wait("host-2.example.com", "A", [address])

    def after(step, restored):
        recover(server, *step)
        primary.wait_ready()
        secondary.wait("host-2.example.com", "A", [restored])
        move("10.0.2.9")
        wait_for_reload(secondary)
        checks.equal("the serials agree", *(r.serial("example.com") for r in (secondary, primary)))

    move("10.0.2.1")
    older = back_up("older")
    move("10.0.2.2")
    newer = back_up("newer")
    move("10.0.2.3")
    after(newer, "10.0.2.2")
    restored = back_up("restored")
    after(older, "10.0.2.1")
    after(older, "10.0.2.1")
    move("10.0.2.4")
    after(("force-new-cluster", "--yes"), "10.0.2.4")
    move("10.0.2.5")
    after(restored, "10.0.2.9")


def lead_back(server, primary, secondary):
    """A secondary that a lost history has left far ahead follows as well."""
    folder = server.folder / "ahead"
    folder.mkdir()
    serial = (primary.serial("example.com") + 2**30) % 2**32
    (folder / "zone").write_text(STALE_ZONE.format(name="example.com", serial=serial))
    zone = ZONE.format(name="example.com", host=HOST, port=primary.port) + "  zonefile: zone\n"
    with lookups.program(folder / "log", *lookups.nsd_command(folder, secondary.port, zone)):
        harness.wait_until(
            lambda: secondary.outcome("example.com", "NS") == ["localhost."], "NSD", pause=0.01
        )
        server.restart()
        secondary.wait("host-2.example.com", "A", ["10.0.2.9"])
        harness.wait_until(
            lambda: "from before a recovery" in server.log(), "a warning", pause=0.01
        )
        with server.client() as client:
            client.call("SET", "dns.host-2.example.com/A", "10.0.3.1")
        secondary.wait("host-2.example.com", "A", ["10.0.3.1"])
        harness.wait_until(
            lambda: secondary.serial("example.com") == primary.serial("example.com"),
            "our serial",
            pause=0.01,
        )


def check_new_member(checks, server, primary, peer_port):
    resolver = lookups.Resolver(lookups.free_port())
    flags = ["--dns.zones", "example.com", "--join", f"{HOST}:{peer_port}"]
    flags += ["--peer-port", str(harness.free_port())]
    with harness.running("kvorum", *resolver.flags(), *flags):
        resolver.wait_ready()
        with server.client() as client:
            client.call("SET", "dns.host-2.example.com/A", "10.0.4.1")
        for member in (primary, resolver):
            member.wait("host-2.example.com", "A", ["10.0.4.1"])
        checks.equal("members agree", *(r.serial("example.com") for r in (resolver, primary)))


def follow_with_signatures(secondary):
    secret = "YSBzZWNyZXQgb2YgdGhpcnR5LXR3byBieXRlcy4uLi4="
    flags = ["--dns.secondaries", f"{HOST}:{secondary.port}"]
    flags += ["--dns.tsig-key", f"hmac-sha512:transfer:{secret}"]
    with lookups.serving(*flags) as (server, client, primary):
        client.pipeline([("SET", f"services/web/{i}", "10.0.0.1:80") for i in range(2000)])
        primary.wait(f"1999.web.{DOMAIN}", "A", ["10.0.0.1"])
        zone = ZONE.format(name=DOMAIN, host=HOST, port=primary.port).replace("NOKEY", "transfer")
        key = f'key:\n  name: transfer\n  algorithm: hmac-sha512\n  secret: "{secret}"\n'
        command = lookups.nsd_command(server.folder, secondary.port, key + zone)
        with lookups.program(server.folder / "nsd.log", *command):
            secondary.wait(f"1999.web.{DOMAIN}", "A", ["10.0.0.1"])
            client.call("SET", "services/web/0", "10.0.0.2:80")
            secondary.wait(f"0.web.{DOMAIN}", "A", ["10.0.0.2"])


def follow_an_import(secondary):
    """The secondary has the zone from its former primary, with a date as the serial."""
    flags = ["--dns.secondaries", f"{HOST}:{secondary.port}"]
    with lookups.serving(*flags) as (server, client, primary):
        file = server.folder / "zone"
        file.write_text(STALE_ZONE.format(name="example.com", serial=2026010101))
        zone = ZONE.format(name="example.com", host=HOST, port=primary.port) + "  zonefile: zone\n"
        command = lookups.nsd_command(server.folder, secondary.port, zone)
        with lookups.program(server.folder / "nsd.log", *command):
            secondary.wait("host-2.example.com", "A", ["10.9.9.9"])
            nodes = f"{HOST}:{server.port}"
            subprocess.run([harness.binary(), "import", file, "--nodes", nodes], check=True)
            for address in ("10.0.5.1", "10.0.5.2"):
                client.call("SET", "dns.host-2.example.com/A", address)
                secondary.wait("host-2.example.com", "A", [address])


def main():
    harness.require_program(lookups.NSD)
    checks, secondary = harness.Checks(), Secondary(lookups.free_port())
    flags = ["--dns.zones", "example.com", "--dns.secondaries", f"{HOST}:{secondary.port}"]
    peer_port = harness.free_port()
    with lookups.serving(*flags, "--peer-port", str(peer_port)) as (server, client, primary):
        client.pipeline([("SET", f"dns.host-{i}.example.com/A", "10.0.0.1") for i in range(HOSTS)])
        primary.wait(f"host-{HOSTS - 1}.example.com", "A", ["10.0.0.1"])
        zones = [ZONE.format(name=n, host=HOST, port=primary.port) for n in ("example.com", DOMAIN)]
        log = server.folder / "nsd.log"
        command = lookups.nsd_command(server.folder, secondary.port, "".join(zones))
        with lookups.program(log, *command):
            follow_records(checks, client, primary, secondary, log)
            follow_services(client, secondary)
            query = f"_web._tcp.{DOMAIN}", "SRV"
            wait_for_reload(secondary)
            records = primary.outcome(*query)
            assert isinstance(records, list) and records, f"the primary answers {records}"
            checks.equal("SRV records agree", secondary.outcome(*query), records)
            with server.restart().client() as again:
                again.call("SET", "dns.host-2.example.com/A", "10.0.0.9")
            secondary.wait("host-2.example.com", "A", ["10.0.0.9"])
            follow_recoveries(checks, server, primary, secondary)
        lead_back(server, primary, secondary)
        check_new_member(checks, server, primary, peer_port)
    follow_with_signatures(secondary)
    follow_an_import(secondary)
    return checks.finish()


if __name__ == "__main__":
    sys.exit(main())
