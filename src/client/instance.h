// The instances of services, as DNS, Prometheus' discovery and `kvorum register` understand them
// (docs/guides/service-registry.md). Any thread.
//
//   value = host [":" port] | scheme "://" [user "@"] host [":" port] [path] | JSON object
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/instance_rule.h"
#include "base/own_keys.h"
#include "base/result.h"

namespace kvorum::client {

// Leaves room for the metadata that people keep in JSON.
inline constexpr size_t kInstanceBytesMax = 16 << 10;
// A node has all checks of its machine that belong to no service.
inline constexpr size_t kNodeBytesMax = 64 << 10;

// `path` is a key without the prefix.
constexpr size_t record_bytes_max(std::string_view path) {
  return path.starts_with(kNodesFolder) ? kNodeBytesMax : kInstanceBytesMax;
}

struct Endpoint {
  enum class Kind : uint8_t { kIpv4, kIpv6, kName };

  // host:port or [host]:port; only the host if there is no port.
  std::string text() const;
  bool operator==(const Endpoint&) const = default;

  Kind kind = Kind::kName;
  std::string host{};
  uint16_t port = 0;  // 0: none
  std::string scheme{};
};

// The error continues a sentence about the value, and does not repeat it.
Result<Endpoint> parse_endpoint(std::string_view value);

// The configured prefix, and the same with a leading slash.
std::vector<std::string> registry_prefixes(const std::string& prefix);

struct InstanceName {
  // `path` is a key without the prefix. `field` is empty for a string.
  static Result<InstanceName> of(std::string_view path, std::string_view field);

  std::string_view service;
  std::string_view instance;  // may be empty
};

// Fails if the rule leaves out this key, whose value parse_endpoint() has read as `endpoint`. The
// error continues a sentence about the key.
Status check_instance(InstanceRule rule, std::string_view path, std::string_view value,
                      const Endpoint& endpoint);

// Whether the key without its prefix is bookkeeping such as `_index`. If its value has no port, it
// is neither an instance nor a mistake.
bool is_index(std::string_view path);

// The name of an instance that has none, such as 10-0-0-1-80.
std::string default_instance_name(const Endpoint& endpoint);

// Names of services, tags and hosts match in any letter case.
// Letters, digits, - and _ in labels of 1 to 63 bytes.
bool is_plain_name(std::string_view text);
// One plain label that resembles `text`, and differs for different texts.
std::string label_for(std::string_view text);

}  // namespace kvorum::client
