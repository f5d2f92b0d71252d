#include "cli/agent/files/meaning.h"

#include <arpa/inet.h>

#include <optional>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "base/split.h"
#include "base/time_text.h"
#include "cli/agent/files/words.h"
#include "client/instance.h"

namespace kvorum::cli::agent {

namespace {

constexpr std::string_view kUnixScheme = "unix://";
constexpr uint16_t kRecursorPort = 53;

bool is_ip_address(const std::string& text) {
  in6_addr bytes{};
  return text.find('\0') == text.npos && (inet_pton(AF_INET, text.c_str(), &bytes) == 1 ||
                                          inet_pton(AF_INET6, text.c_str(), &bytes) == 1);
}

std::string without_brackets(const std::string& host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

// The port is 0 if there is none.
std::optional<net::Address> host_and_port(const std::string& text) {
  const bool has_port = text.find(':') != text.npos && !is_ip_address(without_brackets(text));
  const net::Address address = has_port ? net::parse_address(text).value_or(net::Address{})
                                        : net::Address{without_brackets(text), 0, {}};
  const std::string name = address.host.substr(0, address.host.find_last_not_of('.') + 1);
  if (!is_ip_address(address.host) && !client::is_plain_name(name)) return std::nullopt;
  return address;
}

std::chrono::seconds seconds_in(const Json& duration) {
  if (duration.is_null()) return {};
  return std::chrono::floor<std::chrono::seconds>(
      parse_duration(duration.get<std::string>()).value_or(std::chrono::seconds(0)));
}

// Keeps the first error, and goes on with empty values.
class Meaning {
 public:
  Meaning(const Merged& merged, const ListInterfaces& interfaces, AgentFiles& files)
      : merged_(merged), interfaces_(interfaces), files_(files) {}

  Status read() {
    read_node();
    read_advertised_address();
    files_.http_addresses = listeners("http", files_.http_addresses.at(0).port);
    files_.dns_addresses = listeners("dns", files_.dns_addresses.at(0).port);
    read_join_hosts();
    read_dns();
    read_permissions();
    read_tls();
    refuse_restrictions();
    return status_;
  }

 private:
  void reject(std::string_view names, std::string_view why) {
    if (status_) status_ = fail("{} {}", merged_.origin(names), why);
  }

  void warn(std::string_view names, std::string_view why) {
    files_.warnings.push_back(fmt::format("{} {}", merged_.origin(names), why));
  }

  std::vector<std::string> words_in(std::string_view names, const std::string& text) {
    if (text.find("{{") == text.npos) return split<std::string>(text, kBlanks);
    const Result<std::string> expanded = interfaces_().and_then(
        [&](const Interfaces& all) { return expand_address_template(text, all); });
    if (!expanded) {
      reject(names, fmt::format("has a template that cannot be used: {}; write the address, or "
                                "use GetPrivateIP or GetInterfaceIP",
                                expanded.error().message));
    } else if (without_blanks(*expanded).empty()) {
      reject(names, "has a template that finds no address on this machine; write the address");
    }
    return split<std::string>(expanded.value_or(""), kBlanks);
  }

  std::vector<std::string> addresses_in(std::string_view names, bool allows_paths) {
    std::vector<std::string> all;
    for (const std::string& word : words_in(names, merged_.text(names))) {
      const std::string address = without_brackets(word);
      const bool is_path = word.starts_with(kUnixScheme) && word != kUnixScheme;
      if (!is_ip_address(address) && !(allows_paths && is_path)) {
        reject(names, fmt::format("must be an IP address, and '{}' is none", word));
      }
      if (std::ranges::find(all, address) == all.end()) all.push_back(address);
    }
    return all;
  }

  void read_node() {
    files_.node_name = without_blanks(merged_.text("node_name"));
    files_.node_id = lower_case(merged_.text("node_id"));
    files_.datacenter = lower_case(merged_.text("datacenter"));
    if (files_.datacenter.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") !=
        std::string::npos) {
      reject("datacenter", "may have only letters, digits, - and _");
    }
    files_.data_dir = merged_.text("data_dir");
    if (const Json& meta = merged_.value("node_meta"); !meta.is_null())
      meta.get_to(files_.node_meta);
    const bool is_server = merged_.flag("server");
    if (is_server) warn("server", "is ignored: the agent is no member; start a node for that");
    files_.leave_on_terminate = merged_.flag("leave_on_terminate", !is_server);
    const bool also_remote = merged_.flag("enable_script_checks");
    files_.enables_scripts = also_remote || merged_.flag("enable_local_script_checks");
    if (also_remote) warn("enable_script_checks", "allows scripts only in files, not in requests");
  }

  void read_advertised_address() {
    constexpr std::string_view kNames = "advertise_addr bind_addr";
    const std::vector<std::string> all = addresses_in(kNames, false);
    if (all.size() > 1) reject(kNames, "gives several addresses; choose one");
    if (all.empty()) return;
    if (all[0] != "0.0.0.0" && all[0] != "::") {
      files_.advertise_address = all[0];
    } else if (!merged_.text("advertise_addr").empty()) {
      reject(kNames, "must be an address at which other machines reach this one");
    }
  }

  std::vector<net::Address> listeners(std::string_view protocol, uint16_t default_port) {
    const uint16_t port = merged_.number(fmt::format("ports.{}", protocol), default_port);
    if (port == 0) return {};
    const std::string own = fmt::format("addresses.{}", protocol);
    const bool allows_paths = protocol == "http" && !merged_.text(own).empty();
    std::vector<net::Address> all;
    for (const std::string& address : addresses_in(own + " client_addr", allows_paths)) {
      const bool is_path = address.starts_with(kUnixScheme);
      all.push_back(is_path ? net::Address{{}, 0, address.substr(kUnixScheme.size())}
                            : net::Address{address, port, {}});
    }
    if (all.empty()) all.push_back({"127.0.0.1", port, {}});
    return all;
  }

  std::vector<net::Address> endpoints_in(std::string_view name) {
    std::vector<net::Address> all;
    for (const Json& element : merged_.value(name)) {
      const auto text = element.get<std::string>();
      // The entry may hold a cloud's secret key, so no message repeats it.
      if (text.find("provider=") != text.npos) {
        warn(name, "has an entry that asks a cloud provider, which is ignored; use --nodes");
        continue;
      }
      for (const std::string& word : words_in(name, text)) {
        const std::optional<net::Address> address = host_and_port(word);
        if (address) all.push_back(*address);
        if (!address) reject(name, "has an invalid entry; write a host or host:port");
      }
    }
    return all;
  }

  void read_join_hosts() {
    std::vector<std::string>& hosts = files_.join_hosts;
    for (const std::string_view name : {"start_join", "retry_join"}) {
      for (const net::Address& each : endpoints_in(name)) {
        if (std::ranges::find(hosts, each.host) == hosts.end()) hosts.push_back(each.host);
      }
    }
  }

  void read_domain(std::string_view name, std::string& domain) {
    std::string given = lower_case(merged_.text(name));
    if (given.empty()) return;
    if (given.ends_with('.')) given.pop_back();
    if (given.starts_with('.')) given.erase(0, 1);
    if (!client::is_plain_name(given)) reject(name, "must be a DNS name, such as consul");
    domain = given;
  }

  void read_dns() {
    AgentFiles::Dns& dns = files_.dns;
    read_domain("domain", dns.domain);
    read_domain("alt_domain", dns.alt_domain);
    for (net::Address& each : endpoints_in("recursors")) {
      if (each.port == 0) each.port = kRecursorPort;
      if (std::ranges::count(dns.recursors, each.text()) == 0) dns.recursors.push_back(each.text());
    }
    for (const auto& each : merged_.value("dns_config.service_ttl").items()) {
      dns.service_ttl[each.key()] = seconds_in(each.value());
    }
    dns.node_ttl = seconds_in(merged_.value("dns_config.node_ttl"));
    dns.only_passing = merged_.flag("dns_config.only_passing");
    dns.allow_stale = merged_.flag("dns_config.allow_stale", dns.allow_stale);
    dns.enable_truncate = merged_.flag("dns_config.enable_truncate");
    dns.udp_answer_limit =
        merged_.number("dns_config.udp_answer_limit", static_cast<uint16_t>(dns.udp_answer_limit));
    dns.a_record_limit = merged_.number("dns_config.a_record_limit", 0);
  }

  void read_permissions() {
    files_.tokens = {.default_token = merged_.text("acl.tokens.default acl_token"),
                     .agent = merged_.text("acl.tokens.agent acl_agent_token"),
                     .dns = merged_.text("acl.tokens.dns"),
                     .registration = merged_.text("acl.tokens.config_file_service_registration")};
    constexpr std::string_view kPolicy = "acl.default_policy acl_default_policy";
    const std::string policy = merged_.text(kPolicy);
    if (!policy.empty() && !is_among(policy, "allow deny"))
      reject(kPolicy, "must be allow or deny");
    const bool is_enabled = merged_.flag("acl.enabled", !merged_.text("acl_datacenter").empty());
    files_.denies_by_default = is_enabled && policy == "deny";
  }

  void read_tls() {
    files_.requires_tls_to_servers =
        merged_.flag(
            "tls.internal_rpc.verify_outgoing tls.defaults.verify_outgoing verify_outgoing") ||
        merged_.flag(
            "tls.internal_rpc.verify_server_hostname tls.defaults.verify_server_hostname "
            "verify_server_hostname") ||
        merged_.flag("auto_encrypt.tls") || merged_.flag("auto_config.enabled");
    for (const std::string_view name : {"auto_encrypt.tls", "auto_config.enabled"}) {
      if (merged_.flag(name)) warn(name, "requires TLS, but the agent fetches nothing for it");
    }
    files_.ca_file = merged_.text("tls.internal_rpc.ca_file tls.defaults.ca_file ca_file");
    const bool has_https = merged_.number("ports.https", 0) != 0;
    if (has_https && files_.http_addresses.empty()) {
      reject("ports.https",
             "is the only port for the API, but the agent serves no HTTPS; serve ports.http on "
             "loopback or a unix socket, and put a TLS proxy in front of it for other machines");
    }
    // Without HTTPS, these guard only the ports of Consul's servers.
    for (const std::string_view names : {"tls.https.verify_incoming tls.defaults.verify_incoming",
                                         "verify_incoming", "verify_incoming_https"}) {
      if (!merged_.flag(names)) continue;
      if (!has_https) warn(names, "is ignored: the agent has no port with TLS");
      if (!has_https) continue;
      reject(names,
             "asks for client certificates, but the agent serves no HTTPS; remove ports.https, and "
             "require the certificates in a TLS proxy");
    }
    if (has_https) warn("ports.https", "is ignored: the agent serves no HTTPS");
  }

  void refuse_restrictions() {
    if (!files_.http_addresses.empty()) {
      for (const std::string_view name :
           {"http_config.block_endpoints", "http_config.allow_write_http_from"}) {
        if (merged_.value(name).empty()) continue;
        reject(name,
               "restricts access, which the agent cannot enforce; limit the cluster's users or "
               "filter requests in a proxy, and then remove it");
      }
    }
    constexpr std::string_view kOwner = "unix_sockets.mode unix_sockets.user unix_sockets.group";
    if (!merged_.text(kOwner).empty() &&
        std::ranges::any_of(files_.http_addresses, &net::Address::is_unix)) {
      reject(kOwner,
             "restricts access in a way that the agent cannot enforce; put the socket into a "
             "folder with these permissions, and then remove unix_sockets");
    }
    if (const std::string name = merged_.text("partition"); !name.empty() && name != "default") {
      reject("partition",
             "separates tenants, but kvorum has no partitions; give each tenant a cluster, and "
             "remove it");
    }
  }

  const Merged& merged_;
  const ListInterfaces& interfaces_;
  AgentFiles& files_;
  Status status_ = ok();
};

}  // namespace

Status read_meaning(const Merged& merged, const ListInterfaces& interfaces, AgentFiles& files) {
  return Meaning(merged, interfaces, files).read();
}

}  // namespace kvorum::cli::agent
