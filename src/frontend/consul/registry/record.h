// Record: the value of an instance or a node, as Consul's API sees it. No I/O; any thread.
// Names come only from the key, so the permission for a key is also that for the name.
//
//   path = service "/" id ["@" node] | "_nodes/" node
//
// In each name, "%", "/", "@" and a leading "_" are written as in a URL.
#pragma once

#include <forward_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/health.h"
#include "config/config.h"

namespace kvorum::consul::registry {

inline constexpr std::string_view kSerfCheck = "serfHealth";
inline constexpr std::string_view kNodeMaintenance = "_node_maintenance";
inline constexpr std::string_view kServiceMaintenance = "_service_maintenance:";

std::string instance_key(const Config& config, std::string_view service, std::string_view id,
                         std::string_view node);
std::string node_key(const Config& config, std::string_view node);
// `place` is the prefix and the subject.
std::string state_key(std::string_view place, size_t prefix_bytes, std::string_view leaf);

// A key under _health/.
struct StoredState {
  std::string value;
  uint64_t revision = 0;
};

struct RecordCheck {
  client::CheckState state() const;

  std::string_view id{};
  std::string_view leaf{};
  std::string_view name{};
  std::string_view notes{};
  std::string_view type{};
  std::string_view definition = "{}";  // JSON
  uint64_t ttl_ms = 0;
  client::Check::Kind kind = client::Check::Kind::kExternal;
  client::Health initial = client::Health::kPassing;
  const StoredState* stored = nullptr;
};

// To save memory, its views point into `place` and `value` wherever those contain the text.
struct Record {
  enum class Holder : uint8_t { kString, kField, kMember };

  struct Source {
    // The prefix and the subject.
    std::string place() const;

    std::string_view key;
    size_t prefix_bytes = 0;
    std::string_view value;  // or the member
    Holder holder = Holder::kString;
    std::string_view field{};
  };

  // Null if it is neither an instance nor a node. `config` must outlive the result.
  static std::unique_ptr<Record> parse(const Config& config, const Source& source);

  Record() = default;
  Record(const Record&) = delete;
  Record& operator=(const Record&) = delete;

  bool is_node() const { return service.empty(); }
  bool is_passing() const;
  const RecordCheck* check(std::string_view check_id) const;
  std::string key_of(std::string_view leaf) const { return state_key(place, prefix_bytes, leaf); }
  // A copy of `text` that lives as long as the record.
  std::string_view keep(std::string_view text);

  std::string place;
  std::string value;
  std::forward_list<std::string> other_texts;
  std::string_view key;
  std::string_view service;
  std::string_view id;
  std::string_view node;
  std::string_view address;
  std::string_view meta;              // JSON, or empty
  std::string_view tagged_addresses;  // JSON, or empty
  std::vector<std::string_view> tags;
  std::vector<RecordCheck> checks;  // ordered by id
  const StoredState* maintenance = nullptr;
  uint64_t created = 0;
  uint64_t modified = 0;
  size_t prefix_bytes = 0;
  uint16_t port = 0;
  uint16_t weight = 1;
  uint16_t warning_weight = 1;
  Holder holder = Holder::kString;
  bool is_registered = false;  // through this API, which may therefore rewrite the value
  bool has_node_address = false;
  bool tag_override = false;
  uint8_t ip_version = 0;  // if the address also appears among the tagged addresses
};

}  // namespace kvorum::consul::registry
