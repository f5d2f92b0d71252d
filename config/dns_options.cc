#include "config/option_rows.h"

namespace kvorum::config {

void add_dns(Rows& rows) {
  rows.push_back({"dns.port", "dns.port", "dns-port", kAtStart, number(FIELD(dns.port), 0, 65535),
                  "UDP and TCP port for DNS queries. 0 disables it."});
  const auto add = start_option_adder(rows);
  add("dns.bind", list(FIELD(dns.bind)),
      "Addresses of the DNS port, in the format of server.bind.");
  add("dns.record_prefix", text(FIELD(dns.record_prefix)),
      "Prefix of the keys that hold DNS records, as in dns.example.com/A.");
  add("dns.domain", text(FIELD(dns.domain)), "Zone in which services appear.");
  add("dns.zones", list(FIELD(dns.zones)),
      "Additional zones to serve. The node always serves dns.domain and the names that have an SOA "
      "record, even if the list is empty.");
  add("dns.nameserver", text(FIELD(dns.nameserver)),
      "Name of this server in generated SOA and NS records.");
  add("dns.ttl", number(FIELD(dns.ttl_s), 0, kSecondsMax),
      "Seconds for which resolvers may cache a record, unless its key expires earlier.");
  add("dns.negative_ttl", number(FIELD(dns.negative_ttl_s), 0, kSecondsMax),
      "Seconds for which resolvers may cache that a record does not exist.");
  add("dns.instance_details", yes_no(FIELD(dns.instance_details)),
      "Whether priority, weight and ttl in the JSON of an instance apply on the DNS port. "
      "Turn it off if your programs mean something else by these fields.");
  add("dns.max_stale", number(FIELD(dns.max_stale_ms), 1, kSecondsMax),
      "Milliseconds without a leader after which the node answers SERVFAIL, except for Consul's "
      "names.");
  add("dns.serve_stale", yes_no(FIELD(dns.serve_stale)),
      "Whether to keep answering from old data after dns.max_stale has passed.");
  add("dns.rate_limit", number(FIELD(dns.rate_limit), 0, 1'000'000'000),
      "Maximum number of UDP answers per second to one network that is not trusted. 0 disables the "
      "limit.");
  add("dns.trusted_networks", list(FIELD(dns.trusted_networks)),
      "Networks without a rate limit, such as 10.0.0.0/8. If empty, loopback and private networks "
      "are trusted, unless dns.rate_limit is below its default.");
  add("dns.secondaries", list(FIELD(dns.secondaries)),
      "Servers that may transfer zones and are notified of changes, as ip or ip:port. If the list "
      "is empty, zone transfers are refused.");
  add("dns.user", text(FIELD(dns.user)),
      "Restricts the DNS server to the permissions of this user. If empty, it needs no user.");
  add("dns.password", secret(FIELD(dns.password)),
      "Password of dns.user. If empty, the default user logs in with server.requirepass.");
  add("dns.tsig_key", secret(FIELD(dns.tsig_key)),
      "Key that signs zone transfers and NOTIFY, as [algorithm:]name:secret with the secret in "
      "base64. If it is set, unsigned transfers are refused. If it is empty, transfers need no "
      "signature.");
  add("dns.update_key", secret(FIELD(dns.update_key)),
      "Key that dynamic updates must be signed with, in the format of dns.tsig_key. If it is "
      "empty, updates are refused.");
  add("dns.update_names", list(FIELD(dns.update_names)),
      "Records that dynamic updates may change, as name or name/type, where one label may be *. "
      "If empty, all may be changed.");
  add("dns.cache_bytes", bytes(FIELD(dns.cache_bytes), 0, kTiB),
      "Maximum memory for DNS records. Beyond it, the largest services are left out. 0 is "
      "automatic: half "
      "of storage.cache_bytes, but at least 256 MiB.");
}

}  // namespace kvorum::config
