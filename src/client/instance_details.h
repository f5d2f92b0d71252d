// What the JSON value of an instance says besides its endpoint (docs/guides/service-registry.md).
// Any thread. Programs keep their own members in these values, so a member of another form is
// ignored and never makes the instance invalid.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::client {

// From best to worst. An instance is served unless it is critical.
enum class Health : uint8_t { kPassing, kWarning, kCritical };

std::string_view name_of(Health health);
std::optional<Health> parse_health(std::string_view name);

using TextPairs = std::vector<std::pair<std::string, std::string>>;

struct Check {
  enum class Kind : uint8_t {
    kHttp,
    kTcp,
    kTtl,       // the instance reports its state, which expires
    kExternal,  // another program reports its state
    kGrpc,
    kScript,  // only in records of Consul's API, and only an agent runs it
  };

  bool is_probe() const { return kind != Kind::kTtl && kind != Kind::kExternal; }
  bool operator==(const Check&) const = default;

  Kind kind = Kind::kExternal;
  std::string id{};  // unique in its instance; by default its position, from 1
  std::string name{};
  std::string notes{};
  // A URL, or a path on the instance's endpoint. For TCP host:port, or empty for the endpoint.
  // For gRPC the same, optionally followed by /service. For a script, its name.
  std::string target{};
  std::string method{};  // empty: GET
  TextPairs headers{};
  std::string body{};
  std::string tls_server_name{};
  bool tls_skip_verify = false;
  bool uses_tls = false;  // for TCP and gRPC
  bool follows_redirects = false;
  bool keeps_path = false;            // with its . and .., as Consul does
  Health initial = Health::kPassing;  // while it has no state; a TTL check is critical then
  // How many results in a row change the state.
  uint32_t passes = 1;
  uint32_t failures = 1;
  uint32_t failures_to_warn = 0;  // 0: it passes until it is critical
  uint64_t interval_ms = 10'000;
  uint64_t timeout_ms = 5'000;
  uint64_t ttl_ms = 0;
  uint64_t deregister_after_ms = 0;  // of being critical; 0: never
};

struct InstanceDetails {
  // A value that is no JSON object, or is longer than kNodeBytesMax, has the defaults.
  static InstanceDetails of(std::string_view value);

  std::vector<std::string> tags;
  TextPairs meta;  // ordered by name
  uint16_t priority = 1;
  uint16_t weight = 1;
  std::optional<uint16_t> warning_weight;
  std::optional<uint32_t> ttl_s;  // of its DNS records
  std::vector<Check> checks;
  bool from_consul = false;  // registered through that API, so its node's checks count too
  // The first member that was ignored. It continues a sentence about the value.
  std::string problem;
};

}  // namespace kvorum::client
