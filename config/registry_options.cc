#include "config/option_rows.h"

namespace kvorum::config {

void add_services(Rows& rows) {
  const auto add = start_option_adder(rows);
  add("services.prefix", text(FIELD(services.prefix)),
      "Prefix of the keys that hold service instances. Keys with a slash in front of the prefix "
      "count too.");
  add("services.instances",
      choice(FIELD(services.instances), {{"auto", static_cast<int64_t>(InstanceRule::kAuto)},
                                         {"all", static_cast<int64_t>(InstanceRule::kAll)}}),
      "Which keys under services.prefix count as instances. With all, every key that holds an "
      "address, a host, a URL or JSON with a host counts. With auto, nested settings such as "
      "web/config/database are left out.");
  add("services.grace_ms", number(FIELD(services.grace_ms), 0, 3'600'000),
      "Milliseconds that services get to renew their registrations after the cluster was "
      "unavailable. It also applies to etcd's leases. 0 lets both expire like other keys.");
  add("services.check_networks", list(FIELD(services.check_networks)),
      "Networks to which HTTP and TCP health checks may connect, such as 10.0.0.0/8. If the list "
      "is empty, these checks do not run.");
  add("services.check_ca_file", text(FIELD(services.check_ca_file)),
      "PEM file with the certificate authorities that HTTPS checks trust. Empty means the system's "
      "authorities.");
  add("services.user", text(FIELD(services.user)),
      "Restricts health checks and the Consul port to the permissions of this user when they "
      "maintain the registry. If empty, they need no user.");
  add("services.password", secret(FIELD(services.password)),
      "Password of services.user. If empty, the default user logs in with server.requirepass.");
}

void add_consul(Rows& rows) {
  rows.push_back({"consul.port", "consul.port", "consul-port", kAtStart,
                  number(FIELD(consul.port), 0, 65535),
                  "Port for Consul's HTTP API, usually 8500. 0 disables it."});
  const auto add = start_option_adder(rows);
  add("consul.bind", list(FIELD(consul.bind)),
      "Addresses of the Consul port, in the format of server.bind.");
  add("consul.hosts", list(FIELD(consul.hosts)),
      "Host names under which browsers may use the Consul port. IP addresses and localhost always "
      "work, even if the list is empty.");
  add("consul.tls", yes_no(FIELD(consul.tls)),
      "Whether the Consul port speaks only HTTPS, with tls.cert_file, tls.key_file and "
      "http.auth_clients.");
  add("consul.max_connections", number(FIELD(consul.max_connections), 1, 1'000'000),
      "Maximum number of simultaneous connections to the Consul port. Each blocking query needs "
      "one.");
  add("consul.prefix", text(FIELD(consul.prefix)),
      "Prefix of the keys that hold Consul's KV entries and sessions.");
  add("consul.datacenter", text(FIELD(consul.datacenter)),
      "Name of the datacenter that the Consul port reports.");
  add("consul.node_name", text(FIELD(consul.node_name)),
      "Name of the common node in Consul's catalog. That node holds the instances that Redis "
      "clients register. Use the same name on all members.");
  add("consul.agent_name", text(FIELD(consul.agent_name)),
      "Name of this member's own node in Consul's catalog, on which its callers on the loopback "
      "address register. If empty, it is the host name. A member that advertises a loopback "
      "address uses the common node instead.");
  add("consul.shared_agent", yes_no(FIELD(consul.shared_agent)),
      "Whether all callers of the Consul port register on the node consul.node_name. Otherwise "
      "each machine gets its own node in the catalog. Turn it on behind a proxy.");
}

}  // namespace kvorum::config
