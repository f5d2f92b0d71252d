"""Stands in for a cluster's DNS server. It follows the EndpointSlices with a delay, as a cache
does, so a new pod's name is unknown at first, or leads to its predecessor's address.

No kube-proxy runs, so the name of each Service leads directly to its ready pods."""

import collections
import socket
import threading
import time

from tests.clients import harness
from tests.kubernetes.control_plane import GATEWAY

try:
    import dns.flags
    import dns.message
    import dns.rcode
    import dns.rdatatype
    import dns.rrset
except ImportError:
    harness.missing("python3-dnspython")

DELAY_SECONDS = 4


class Names:
    def __init__(self, domain):
        self.domain = domain
        self.delay_seconds = DELAY_SECONDS
        self.current = {}  # name: addresses
        self.served = {}
        self.frozen = False  # while set, the answers do not change
        self.waiting = collections.deque()
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((GATEWAY, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def update(self, slices):
        records = {}
        for each in slices:
            metadata = each["metadata"]
            service = metadata["labels"]["kubernetes.io/service-name"]
            name = f"{service}.{metadata['namespace']}.svc.{self.domain}"
            for endpoint in each.get("endpoints") or []:
                if endpoint["conditions"]["ready"]:
                    records.setdefault(name, []).extend(endpoint["addresses"])
                    if "hostname" in endpoint:
                        records[f"{endpoint['hostname']}.{name}"] = endpoint["addresses"]
        self.current = records
        self.waiting.append((time.monotonic(), records))
        due = time.monotonic() - self.delay_seconds
        while not self.frozen and self.waiting and self.waiting[0][0] <= due:
            self.served = self.waiting.popleft()[1]

    def serve(self):
        while True:
            packet, sender = self.socket.recvfrom(4096)
            response = dns.message.make_response(dns.message.from_wire(packet))
            response.flags |= dns.flags.AA | dns.flags.RA
            (question,) = response.question
            addresses = self.served.get(question.name.to_text(omit_final_dot=True))
            if not addresses:
                response.set_rcode(dns.rcode.NXDOMAIN)
            elif question.rdtype == dns.rdatatype.A:
                response.answer.append(dns.rrset.from_text(question.name, 5, "IN", "A", *addresses))
            self.socket.sendto(response.to_wire(), sender)
