#include "cli/agent/files/meaning.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "base/split.h"
#include "base/time_text.h"
#include "base/uuid.h"
#include "cli/agent/files/words.h"
#include "client/instance.h"

namespace kvorum::cli::agent {

namespace {

constexpr std::string_view kUnixScheme = "unix://";
constexpr uint16_t kRecursorPort = 53;
constexpr uint64_t kRotatedFilesMax = 1000;
// In the order of their numbers (RFC 5424 6.2.1).
constexpr std::string_view kFacilities =
    "kern user mail daemon auth syslog lpr news uucp cron authpriv ftp ntp audit alert clock "
    "local0 local1 local2 local3 local4 local5 local6 local7";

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

template <class Unit>
Unit time_in(const Json& duration, Unit otherwise = {}) {
  if (duration.is_null()) return otherwise;
  return std::chrono::floor<Unit>(parse_duration(duration.get<std::string>()).value());
}

// The position of `word` in `list`, which is separated by spaces.
std::optional<int> place_in(std::string_view list, std::string_view word) {
  const std::vector<std::string_view> words = split(list, ' ');
  const auto found = std::ranges::find(words, lower_case(word));
  if (found == words.end()) return std::nullopt;
  return static_cast<int>(found - words.begin());
}

// Keeps the first error, and goes on with empty values.
class Meaning {
 public:
  Meaning(const Merged& merged, const ListInterfaces& interfaces, AgentFiles& files)
      : merged_(merged), interfaces_(interfaces), files_(files) {}

  Status read() {
    read_node();
    read_advertised_address();
    read_tagged_addresses();
    read_listeners("http", files_.http_listeners.addresses);
    read_listeners("dns", files_.dns_listeners.addresses);
    refuse_shared_port();
    read_unix_sockets();
    read_http();
    read_join_hosts();
    read_checks();
    read_dns();
    read_permissions();
    read_tls();
    read_log();
    return status_;
  }

 private:
  void reject(std::string_view name, std::string_view why) {
    if (status_) status_ = fail("{} {}", merged_.origin(name), why);
  }

  void warn(std::string_view name, std::string_view why) {
    files_.warnings.push_back(fmt::format("{} {}", merged_.origin(name), why));
  }

  std::vector<std::string> words_in(std::string_view name, const std::string& text) {
    if (text.find("{{") == text.npos) return split<std::string>(text, kBlanks);
    const Result<std::string> expanded = interfaces_().and_then(
        [&](const Interfaces& all) { return expand_address_template(text, all); });
    if (!expanded) {
      reject(name, fmt::format("has a template that cannot be used: {}; write the address, or "
                               "use GetPrivateIP or GetInterfaceIP",
                               expanded.error().message));
    } else if (without_blanks(*expanded).empty()) {
      reject(name, "has a template that finds no address on this machine; write the address");
    }
    return split<std::string>(expanded.value_or(""), kBlanks);
  }

  std::vector<std::string> addresses_in(std::string_view name, bool allows_paths) {
    std::vector<std::string> all;
    for (const std::string& word : words_in(name, merged_.text(name))) {
      const std::string address = without_brackets(word);
      const bool is_path = word.starts_with(kUnixScheme) && word != kUnixScheme;
      if (!is_ip_address(address) && !(allows_paths && is_path)) {
        reject(name, fmt::format("must be an IP address, and '{}' is none", word));
      }
      if (std::ranges::find(all, address) == all.end()) all.push_back(address);
    }
    return all;
  }

  void read_node() {
    files_.node_name = without_blanks(merged_.text("node_name"));
    files_.node_id = lower_case(merged_.text("node_id"));
    if (!files_.node_id.empty() && !is_uuid(files_.node_id)) {
      reject("node_id", "must be a UUID: groups of 8, 4, 4, 4 and 12 hexadecimal digits");
    }
    files_.datacenter = lower_case(merged_.text("datacenter"));
    if (files_.datacenter.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") !=
        std::string::npos) {
      reject("datacenter", "may have only letters, digits, - and _");
    }
    files_.data_dir = merged_.text("data_dir");
    files_.pid_file = merged_.text("pid_file");
    files_.node_meta = merged_.get("node_meta", files_.node_meta);
    const bool is_server = merged_.flag("server");
    if (is_server) warn("server", "is ignored: the agent is no member; start a node for that");
    files_.leaves_on_terminate = merged_.flag("leave_on_terminate", !is_server);
    files_.leaves_on_interrupt = !merged_.flag("skip_leave_on_interrupt", is_server);
    if (const std::string name = merged_.text("partition"); !name.empty() && name != "default") {
      reject("partition",
             "separates tenants, but kvorum has no partitions; give each tenant a cluster, and "
             "remove it");
    }
  }

  // Empty if the setting is missing, or is that of a listener on all addresses.
  std::string advertised_in(std::string_view name) {
    const std::vector<std::string> all = addresses_in(name, false);
    if (all.size() > 1) reject(name, "gives several addresses; choose one");
    if (all.empty()) return {};
    if (all[0] != "0.0.0.0" && all[0] != "::") return all[0];
    if (name != "bind_addr") {
      reject(name, "must be an address at which other machines reach this one");
    }
    return {};
  }

  void read_advertised_address() {
    files_.advertise_address = advertised_in("advertise_addr");
    if (files_.advertise_address.empty()) files_.advertise_address = advertised_in("bind_addr");
  }

  void read_tagged_addresses() {
    files_.tagged_addresses = merged_.get("tagged_addresses", files_.tagged_addresses);
    for (const auto& [name, tag] :
         {std::pair("advertise_addr_wan", "wan"), std::pair("advertise_addr_ipv4", "lan_ipv4"),
          std::pair("advertise_addr_ipv6", "lan_ipv6"),
          std::pair("advertise_addr_wan_ipv4", "wan_ipv4"),
          std::pair("advertise_addr_wan_ipv6", "wan_ipv6")}) {
      const std::string address = advertised_in(name);
      if (address.empty()) continue;
      const bool is_ipv6 = address.find(':') != address.npos;
      if (std::string_view(tag).ends_with(is_ipv6 ? "ipv4" : "ipv6")) {
        reject(name, "has an address of the other version of IP");
      }
      files_.tagged_addresses[tag] = address;
    }
  }

  void read_listeners(std::string_view protocol, std::vector<net::Address>& all) {
    const uint16_t port = merged_.get(fmt::format("ports.{}", protocol), all.at(0).port);
    all.clear();
    if (port == 0) return;
    const std::string own = fmt::format("addresses.{}", protocol);
    const bool has_own = !merged_.text(own).empty();
    for (const std::string& address :
         addresses_in(has_own ? own : "client_addr", has_own && protocol == "http")) {
      const bool is_path = address.starts_with(kUnixScheme);
      all.push_back(is_path ? net::Address{{}, 0, address.substr(kUnixScheme.size())}
                            : net::Address{address, port, {}});
    }
    if (all.empty()) all.push_back({"127.0.0.1", port, {}});
  }

  void refuse_shared_port() {
    for (const net::Address& http : files_.http_listeners.addresses) {
      const auto is_same = [&http](const net::Address& dns) { return dns.text() == http.text(); };
      if (std::ranges::none_of(files_.dns_listeners.addresses, is_same)) continue;
      reject(merged_.value("ports.dns").is_null() ? "ports.http" : "ports.dns",
             "gives HTTP and DNS the same port; choose another");
    }
  }

  void read_unix_sockets() {
    AgentFiles::UnixSockets& sockets = files_.unix_sockets;
    sockets.user = merged_.text("unix_sockets.user");
    sockets.group = merged_.text("unix_sockets.group");
    const std::string mode = merged_.text("unix_sockets.mode");
    if (mode.empty()) return;
    const char* const end = mode.data() + mode.size();
    const auto [parsed, error] = std::from_chars(mode.data(), end, sockets.mode.emplace(), 8);
    if (error != std::errc() || parsed != end || *sockets.mode > 07777) {
      reject("unix_sockets.mode", R"(must be permissions in octal, such as "0660")");
    }
  }

  void read_http() {
    AgentFiles::Http& http = files_.http;
    http.blocked_paths = merged_.get("http_config.block_endpoints", http.blocked_paths);
    constexpr std::string_view kWriters = "http_config.allow_write_http_from";
    for (const Json& text : merged_.value(kWriters)) {
      const Result<net::IpNetwork> network = net::IpNetwork::parse(text.get<std::string>());
      network ? http.writers.push_back(*network)
              : reject(kWriters, "has an invalid network: " + network.error().message);
    }
    constexpr std::string_view kHeaders = "http_config.response_headers";
    http.headers = merged_.get(kHeaders, http.headers);
    for (const auto& [name, value] : http.headers) {
      const auto is_control = [](unsigned char c) { return c < ' '; };
      if (name.empty() || name.find_first_of(": ") != name.npos ||
          std::ranges::any_of(name + value, is_control) ||
          is_among(lower_case(name), "content-length transfer-encoding connection")) {
        reject(kHeaders, "has a header that would break the reply; remove it");
      }
    }
  }

  void read_checks() {
    const bool also_remote = merged_.flag("enable_script_checks");
    files_.enables_scripts = also_remote || merged_.flag("enable_local_script_checks");
    if (also_remote) warn("enable_script_checks", "allows scripts only in files, not in requests");
    AgentFiles::Outputs& outputs = files_.outputs;
    outputs.update_interval =
        time_in(merged_.value("check_update_interval"), outputs.update_interval);
    outputs.bytes_max = merged_.get("check_output_max_size", outputs.bytes_max);
    if (merged_.flag("discard_check_output")) outputs.bytes_max = 0;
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
      dns.service_ttl[each.key()] = time_in<std::chrono::seconds>(each.value());
    }
    dns.node_ttl = time_in(merged_.value("dns_config.node_ttl"), dns.node_ttl);
    dns.only_passing = merged_.flag("dns_config.only_passing");
    dns.allow_stale = merged_.flag("dns_config.allow_stale", dns.allow_stale);
    dns.enable_truncate = merged_.flag("dns_config.enable_truncate");
    dns.udp_answer_limit = merged_.get("dns_config.udp_answer_limit", dns.udp_answer_limit);
    dns.a_record_limit = merged_.get("dns_config.a_record_limit", dns.a_record_limit);
    const auto timeout =
        time_in(merged_.value("dns_config.recursor_timeout"), dns.recursor_timeout);
    if (timeout.count() > 0) dns.recursor_timeout = timeout;
    const std::string strategy = merged_.text("dns_config.recursor_strategy");
    if (!strategy.empty() && !is_among(strategy, "sequential random")) {
      reject("dns_config.recursor_strategy", "must be sequential or random");
    }
    dns.shuffles_recursors = strategy == "random";
    dns.adds_node_meta = merged_.flag("dns_config.enable_additional_node_meta_txt", true);
    dns.soa_refresh_s = merged_.get("dns_config.soa.refresh", dns.soa_refresh_s);
    dns.soa_retry_s = merged_.get("dns_config.soa.retry", dns.soa_retry_s);
    dns.soa_expire_s = merged_.get("dns_config.soa.expire", dns.soa_expire_s);
    dns.soa_min_ttl_s = merged_.get("dns_config.soa.min_ttl", dns.soa_min_ttl_s);
  }

  void read_permissions() {
    files_.tokens = {.default_token = merged_.text("acl.tokens.default"),
                     .agent = merged_.text("acl.tokens.agent"),
                     .dns = merged_.text("acl.tokens.dns"),
                     .registration = merged_.text("acl.tokens.config_file_service_registration")};
    const std::string policy = merged_.text("acl.default_policy");
    if (!policy.empty() && !is_among(policy, "allow deny")) {
      reject("acl.default_policy", "must be allow or deny");
    }
    const std::string down_policy = merged_.text("acl.down_policy");
    if (!down_policy.empty() && !is_among(down_policy, "allow deny extend-cache async-cache")) {
      reject("acl.down_policy", "must be allow, deny, extend-cache or async-cache");
    }
    const bool is_enabled = merged_.flag("acl.enabled", !merged_.text("acl_datacenter").empty());
    files_.denies_by_default = is_enabled && policy == "deny";
    files_.denies_without_cluster = is_enabled && down_policy == "deny";
  }

  void read_tls() {
    files_.requires_tls_to_servers = merged_.flag("tls.internal_rpc.verify_outgoing") ||
                                     merged_.flag("tls.internal_rpc.verify_server_hostname") ||
                                     merged_.flag("auto_encrypt.tls") ||
                                     merged_.flag("auto_config.enabled");
    for (const std::string_view name : {"auto_encrypt.tls", "auto_config.enabled"}) {
      if (merged_.flag(name)) warn(name, "requires TLS, but the agent fetches nothing for it");
    }
    files_.ca_file = merged_.text("tls.internal_rpc.ca_file");
    const bool has_https = merged_.get("ports.https", 0) != 0;
    if (has_https && files_.http_listeners.addresses.empty()) {
      reject("ports.https",
             "is the only port for the API, but the agent serves no HTTPS; serve ports.http on "
             "loopback or a unix socket, and put a TLS proxy in front of it for other machines");
    }
    // Without HTTPS, these guard only the ports of Consul's servers.
    for (const std::string_view name :
         {"tls.https.verify_incoming", "verify_incoming", "verify_incoming_https"}) {
      if (!merged_.flag(name)) continue;
      if (!has_https) warn(name, "is ignored: the agent has no port with TLS");
      if (!has_https) continue;
      reject(name,
             "asks for client certificates, but the agent serves no HTTPS; remove ports.https, and "
             "require the certificates in a TLS proxy");
    }
    if (has_https) warn("ports.https", "is ignored: the agent serves no HTTPS");
  }

  void read_log() {
    Config::Log& log = files_.log;
    if (const std::string level = merged_.text("log_level"); !level.empty()) {
      const auto place =
          place_in("trace debug info warn err", lower_case(level) == "error" ? "err" : level);
      if (!place) reject("log_level", "must be trace, debug, info, warn or err");
      log.level = static_cast<LogLevel>(place.value_or(0));
    }
    if (merged_.flag("log_json")) log.format = LogFormat::kJson;
    log.file = merged_.text("log_file");
    if (log.file.ends_with('/')) log.file += "consul.log";
    // In Consul, 0 means no limit for both.
    log.rotate_bytes = merged_.get("log_rotate_bytes", log.rotate_bytes);
    log.rotate_files = merged_.get("log_rotate_max_files", log.rotate_files);
    if (log.rotate_files == 0) log.rotate_files = kRotatedFilesMax;
    log.syslog = merged_.flag("enable_syslog");
    log.syslog_ident = "consul";
    if (const std::string name = merged_.text("syslog_facility"); !name.empty()) {
      const auto place = place_in(kFacilities, name);
      if (!place && log.syslog) reject("syslog_facility", "must be a facility such as LOCAL0");
      log.syslog_facility = place.value_or(log.syslog_facility);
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
