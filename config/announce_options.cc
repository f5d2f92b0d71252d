// The options with which Redis and Valkey tell clients where to find a server.

#include <arpa/inet.h>

#include <algorithm>
#include <initializer_list>

#include "base/letter_case.h"
#include "config/option_rows.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

bool is_ip_of(int family, const std::string& text) {
  in6_addr address{};
  return inet_pton(family, text.c_str(), &address) == 1;
}

bool is_host_name(const std::string& text) {
  constexpr size_t kHostBytesMax = 255;
  return text.size() <= kHostBytesMax &&
         lower_case(text).find_first_not_of(kNameCharacters) == std::string::npos;
}

// Empty, or what `is_valid` accepts.
Value announced_text(TextField field, bool (*is_valid)(const std::string&),
                     const ValueError& error) {
  return restricted(
      text(field), [=](const std::string& given) { return given.empty() || is_valid(given); },
      error);
}

Value announced_address(TextField field) {
  return announced_text(
      field, [](const std::string& host) { return is_host_name(host) || is_ip_of(AF_INET6, host); },
      {"an IP address or a host name", "argument must be an IP address or a host name"});
}

Value announced_zone() {
  const auto is_one_line = [](const std::string& zone) {
    return zone.find_first_of("\r\n") == std::string::npos;
  };
  return announced_text(FIELD(announce.availability_zone), is_one_line,
                        {"one line", "argument must be one line"});
}

template <class T>
T first_given(std::initializer_list<T> values) {
  const auto found = std::ranges::find_if(values, [](const T& each) { return each != T{}; });
  return found == values.end() ? T{} : *found;
}

}  // namespace

void add_announcements(Rows& rows) {
  const auto add = [&rows](const char* name, Value value) {
    add_setting(rows, name, kAtRunTime, std::move(value));
  };
  const auto port = [](auto field) { return number(field, 0, 65535); };
  for (const char* name : {"replica-announce-ip", "slave-announce-ip"})
    add(name, announced_address(FIELD(announce.replica_ip)));
  for (const char* name : {"replica-announce-port", "slave-announce-port"})
    add(name, port(FIELD(announce.replica_port)));
  add("cluster-announce-ip", announced_address(FIELD(announce.cluster_ip)));
  add("cluster-announce-port", port(FIELD(announce.cluster_port)));
  add("cluster-announce-tls-port", port(FIELD(announce.cluster_tls_port)));
  add("cluster-announce-client-ipv4",
      announced_text(FIELD(announce.client_ipv4),
                     [](const std::string& ip) { return is_ip_of(AF_INET, ip); },
                     {"an IPv4 address", "Invalid IPv4 address"}));
  add("cluster-announce-client-ipv6",
      announced_text(FIELD(announce.client_ipv6),
                     [](const std::string& ip) { return is_ip_of(AF_INET6, ip); },
                     {"an IPv6 address", "Invalid IPv6 address"}));
  add("cluster-announce-client-port", port(FIELD(announce.client_port)));
  add("cluster-announce-client-tls-port", port(FIELD(announce.client_tls_port)));
  add("cluster-announce-hostname",
      announced_text(
          FIELD(announce.hostname), is_host_name,
          {"a host name", "Hostnames may only contain alphanumeric characters, hyphens or dots"}));
  add("cluster-preferred-endpoint-type",
      choice(FIELD(announce.endpoint_type),
             {{"ip", static_cast<int64_t>(EndpointType::kIp)},
              {"hostname", static_cast<int64_t>(EndpointType::kHostname)},
              {"unknown-endpoint", static_cast<int64_t>(EndpointType::kUnknown)}}));
  add("availability-zone", announced_zone());
}

}  // namespace kvorum::config

namespace kvorum {

// As in Redis, the options of Cluster count only in that mode.
std::string announced_host(const Config& config) {
  const Config::Announce& given = config.announce;
  if (config.server.mode != ServerMode::kCluster) return given.replica_ip;
  const bool prefers_name = given.endpoint_type == EndpointType::kHostname;
  return config::first_given<std::string>({prefers_name ? given.hostname : "", given.client_ipv4,
                                           given.client_ipv6, given.cluster_ip, given.replica_ip});
}

uint16_t announced_port(const Config& config) {
  const Config::Announce& given = config.announce;
  if (config.server.mode != ServerMode::kCluster) return given.replica_port;
  if (config.server.port != 0)
    return config::first_given({given.client_port, given.cluster_port, given.replica_port});
  return config::first_given(
      {given.client_tls_port, given.cluster_tls_port, given.cluster_port, given.replica_port});
}

}  // namespace kvorum
