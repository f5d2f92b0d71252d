#include "client/instance.h"

#include <arpa/inet.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "base/parse_number.h"
#include "base/sip_hash.h"

namespace kvorum::client {

namespace {

constexpr size_t kLabelBytesMax = 63;
constexpr size_t kHostBytesMax = 253;
constexpr std::pair<std::string_view, uint16_t> kPortOfScheme[] = {
    {"http", 80},    {"https", 443},     {"ws", 80},         {"wss", 443},
    {"redis", 6379}, {"rediss", 6379},   {"postgres", 5432}, {"postgresql", 5432},
    {"mysql", 3306}, {"mongodb", 27017}, {"amqp", 5672},     {"amqps", 5671},
    {"nats", 4222},  {"mqtt", 1883},     {"ldap", 389},      {"ldaps", 636}};
// What a service depends on, and the folders in which it keeps such settings.
constexpr std::string_view kDatabaseSchemes[] = {
    "amqp",     "cassandra", "clickhouse", "jdbc",  "kafka",  "ldap",      "mariadb",
    "memcache", "mongodb",   "mqtt",       "mssql", "mysql",  "nats",      "oracle",
    "postgres", "redis",     "s3",         "smtp",  "sqlite", "sqlserver", "valkey"};
// In the name of a service that is itself a database.
constexpr std::string_view kDatabaseWords[] = {"broker", "cache", "database", "db", "mongo",
                                               "mq",     "pg",    "queue",    "sql"};
constexpr std::string_view kSettingFolders[] = {"cfg",           "conf",    "config",   "configs",
                                                "configuration", "meta",    "metadata", "options",
                                                "secrets",       "settings"};

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool is_address_of(int family, const std::string& host) {
  in6_addr bytes{};
  return host.find('\0') == std::string::npos && inet_pton(family, host.c_str(), &bytes) == 1;
}

Status set_port(Endpoint& endpoint, std::string_view digits) {
  endpoint.port = parse_number<uint16_t>(digits).value_or(0);
  if (endpoint.port == 0) return fail("has a port that is not a number from 1 to 65535");
  return ok();
}

Status set_host(Endpoint& endpoint, std::string_view host) {
  endpoint.host = host;
  if (is_address_of(AF_INET, endpoint.host)) {
    endpoint.kind = Endpoint::Kind::kIpv4;
  } else if (is_address_of(AF_INET6, endpoint.host)) {
    endpoint.kind = Endpoint::Kind::kIpv6;
  } else if (host.empty()) {
    return fail("has no host; write it as 10.0.0.1:80 or host.example.com:80");
  } else if (host.find_first_not_of("0123456789.") == std::string_view::npos) {
    return fail("has an invalid IP address");
  } else if (host.size() > kHostBytesMax ||
             !is_plain_name(host.substr(0, host.size() - (host.ends_with('.') ? 1 : 0)))) {
    return fail("is not an address, a host name, a URL, or JSON with host and port");
  }
  return ok();
}

// Not curl_url, which turns 010.0.0.1 into 8.0.0.1, and refuses jdbc:mysql:// and a bare ::1.
Result<Endpoint> parse_location(std::string_view text) {
  Endpoint endpoint;
  if (const size_t mark = text.find("://"); mark != std::string_view::npos) {
    endpoint.scheme = lower_case(text.substr(0, mark));
    text.remove_prefix(mark + 3);
    text = text.substr(0, text.find_first_of("/?#"));
    text.remove_prefix(text.rfind('@') + 1);
    for (const auto& [scheme, port] : kPortOfScheme) {
      if (scheme == endpoint.scheme) endpoint.port = port;
    }
  }
  const size_t colon = text.rfind(':');
  const bool has_port = colon != std::string_view::npos && colon > 0 &&
                        (text.starts_with('[') ? text[colon - 1] == ']' : text.find(':') == colon);
  std::string_view host = text.substr(0, has_port ? colon : text.size());
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  Status valid = set_host(endpoint, text.starts_with(':') && colon == 0 ? "" : host);
  const bool is_bare_address = endpoint.scheme.empty() && endpoint.kind != Endpoint::Kind::kName;
  if (valid && has_port && !(is_bare_address && text.substr(colon) == ":0")) {
    valid = set_port(endpoint, text.substr(colon + 1, text.find('/', colon) - colon - 1));
  }
  return valid.map([&] { return std::move(endpoint); });
}

// Consul takes any text as an address. Docker's host names can have only digits, and Java adds the
// zone to an IPv6 address.
Result<Endpoint> parse_registered_host(std::string_view host) {
  Result<Endpoint> endpoint = parse_location(host);
  if (endpoint) return endpoint;
  if (const size_t mark = host.find('%'); mark != std::string_view::npos) {
    std::string address(host.substr(0, mark));
    if (!is_address_of(AF_INET6, address) || !is_plain_name(host.substr(mark + 1))) return endpoint;
    return Endpoint{Endpoint::Kind::kIpv6, std::move(address)};
  }
  if (host.size() > kHostBytesMax || !is_plain_name(host)) return endpoint;
  return Endpoint{Endpoint::Kind::kName, std::string(host)};
}

// As CoreDNS keeps it: {"host": …, "port": …}, in any letter case. etcd's resolver has "Addr".
Result<Endpoint> parse_object(std::string_view text, bool& from_consul) {
  // Only the top level is kept, so that no depth can exhaust the stack.
  const auto is_shallow = [](int depth, nlohmann::json::parse_event_t, nlohmann::json&) {
    return depth <= 1;
  };
  const nlohmann::json object = nlohmann::json::parse(text, is_shallow, false);
  if (!object.is_object()) return fail("is not valid JSON");
  std::string host;
  std::string port;
  for (const auto& [key, value] : object.items()) {
    const std::string name = lower_case(key);
    const bool names_host = name == "address" || name == "addr" || name == "ip";
    if (value.is_string() && (name == "host" || (names_host && host.empty()))) {
      host = value.get<std::string>();
    } else if (key == "consul") {
      from_consul = value.is_object();
    } else if (name == "port" && !value.is_null()) {
      port = value.is_string() ? value.get<std::string>() : value.is_number() ? value.dump() : "?";
    }
  }
  if (host.empty()) return fail(R"(is JSON without "host"; write {{"host":"10.0.0.1","port":80}})");
  Result<Endpoint> endpoint =
      (from_consul ? parse_registered_host : parse_location)(without_blanks(host));
  if (!endpoint || port.empty() || port == "0") return endpoint;
  return set_port(*endpoint, port).map([&] { return std::move(*endpoint); });
}

// An IP address with or without a port, or host:port.
bool is_plain_value(std::string_view value, const Endpoint& endpoint) {
  return value.find_first_of("/{\"") == std::string_view::npos &&
         (endpoint.kind != Endpoint::Kind::kName || endpoint.port != 0);
}

// Instances may be nested too, as in web/eu/a, so the depth alone does not tell.
bool is_nested_setting(std::string_view path, const Endpoint& endpoint) {
  const size_t first = path.find('/');
  const size_t last = path.rfind('/');
  if (last - first < 2) return false;
  const std::string folders = lower_case(path.substr(first, last - first + 1));
  const auto is_in = [&](std::string_view folder) {
    return folders.find(fmt::format("/{}/", folder)) != std::string::npos;
  };
  const auto begins_scheme = [&](std::string_view name) {
    return endpoint.scheme.starts_with(name);
  };
  const auto is_in_service = [service = lower_case(path.substr(0, first))](std::string_view word) {
    return service.find(word) != std::string::npos;
  };
  const bool is_database = std::ranges::any_of(kDatabaseSchemes, is_in_service) ||
                           std::ranges::any_of(kDatabaseWords, is_in_service);
  return std::ranges::any_of(kSettingFolders, is_in) ||
         (!is_database && std::ranges::any_of(kDatabaseSchemes, begins_scheme));
}

}  // namespace

std::string Endpoint::text() const {
  if (port == 0) return host;
  return kind == Kind::kIpv6 ? fmt::format("[{}]:{}", host, port)
                             : fmt::format("{}:{}", host, port);
}

Result<Endpoint> parse_endpoint(std::string_view value) {
  if (value.size() > kInstanceBytesMax) return fail("is longer than {} bytes", kInstanceBytesMax);
  value = without_blanks(without_byte_order_mark(value));
  if (value.size() > 1 && value.starts_with('"') && value.ends_with('"')) {
    value = value.substr(1, value.size() - 2);
  }
  bool from_consul = false;
  Result<Endpoint> endpoint =
      value.starts_with('{') ? parse_object(value, from_consul) : parse_location(value);
  // A word such as "up" is more likely a status than a host.
  if (endpoint && !from_consul && endpoint->kind == Endpoint::Kind::kName && endpoint->port == 0 &&
      endpoint->host.find('.') == std::string::npos) {
    return fail("is a single word; if that is a host, add its port or its domain");
  }
  return endpoint;
}

std::vector<std::string> registry_prefixes(const std::string& prefix) {
  if (prefix.empty() || prefix.starts_with('/')) return {prefix};
  return {prefix, "/" + prefix};
}

Result<InstanceName> InstanceName::of(std::string_view path, std::string_view field) {
  const size_t slash = std::min(path.find('/'), path.size());
  const std::string_view rest = path.substr(std::min(slash + 1, path.size()));
  if (slash == 0) return fail("has no service name");
  if (!rest.empty() && !field.empty()) {
    return fail("is a collection, but an instance is a string, or a field of its service's hash");
  }
  return InstanceName{path.substr(0, slash), rest.empty() ? field : rest};
}

Status check_instance(InstanceRule rule, std::string_view path, std::string_view value,
                      const Endpoint& endpoint) {
  if (rule == InstanceRule::kAuto && !is_plain_value(value, endpoint) &&
      is_nested_setting(path, endpoint)) {
    return fail(
        "looks like a setting of its service; if it is an instance, write it as host:port or set "
        "services.instances to all");
  }
  return ok();
}

bool is_index(std::string_view path) {
  return path.starts_with('_') || path.find("/_") != std::string_view::npos;
}

std::string default_instance_name(const Endpoint& endpoint) {
  std::string name = lower_case(endpoint.host);
  if (endpoint.port != 0) name += fmt::format("-{}", endpoint.port);
  std::ranges::replace_if(
      name, [](char c) { return c == '.' || c == ':'; }, '-');
  return is_plain_name(name) && !name.starts_with('-') ? name : label_for(name);
}

bool is_plain_name(std::string_view text) {
  size_t label_bytes = 0;
  for (const char c : text) {
    if (c == '.' ? label_bytes == 0 : !is_letter_or_digit(c) && c != '-' && c != '_') return false;
    label_bytes = c == '.' ? 0 : label_bytes + 1;
    if (label_bytes > kLabelBytesMax) return false;
  }
  return label_bytes > 0;
}

std::string label_for(std::string_view text) {
  constexpr size_t kResemblingBytesMax = 40;
  std::string label;
  for (const char c : lower_case(text)) {
    if (label.size() == kResemblingBytesMax) break;
    if (is_letter_or_digit(c)) {
      label += c;
    } else if (!label.empty() && label.back() != '-') {
      label += '-';
    }
  }
  if (!label.empty() && label.back() != '-') label += '-';
  return fmt::format("{}{:012x}", label, sip_hash({}, text) >> 16);
}

}  // namespace kvorum::client
