// Record: the value of an instance or a node, with the states of its checks. No I/O; any thread.
// It keeps what lookups need. The rest is in InstanceDetails::of(value).
#pragma once

#include <forward_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/change.h"
#include "client/health.h"
#include "client/instance.h"
#include "client/registry/layout.h"

namespace kvorum::client {

// The check of a node that its agent renews.
inline constexpr std::string_view kAgentCheck = "serfHealth";
// The service that lists the members.
inline constexpr std::string_view kServerService = "consul";

// A key under _health/.
struct StoredState {
  std::string value;
  uint64_t revision = 0;
};

struct RecordCheck {
  CheckState state() const;

  std::string_view id{};
  std::string_view leaf{};
  std::string_view name{};
  std::string_view notes{};
  std::string_view type{};
  std::string_view definition = "{}";  // JSON
  uint64_t ttl_ms = 0;
  const StoredState* stored = nullptr;
  Check::Kind kind = Check::Kind::kExternal;
  Health initial = Health::kPassing;
  bool is_probe = false;
  bool is_of_catalog = false;  // an external monitor reports its state
  bool deregisters = false;    // its instance, after it was critical for some time
};

// To save memory, its views point into `place` and `value` wherever those contain the text.
struct Record {
  enum class Kind : uint8_t {
    kInstance,
    kNode,
    kOther,  // no instance, but its checks run
  };
  enum class Holder : uint8_t { kString, kField, kMember };

  struct Source {
    // It refers to `change`.
    static Source of(const Change& change, size_t prefix_bytes);
    // The prefix and the subject.
    std::string place() const;

    std::string_view key;
    size_t prefix_bytes = 0;
    std::string_view value;  // or the member
    Holder holder = Holder::kString;
    std::string_view field{};
  };

  // What parse() has read of an instance's value, including what the record does not keep.
  struct Parsed {
    Endpoint endpoint;
    InstanceDetails details;
  };

  // Null if it is of no kind. `layout` must outlive the result.
  static std::unique_ptr<Record> parse(const RegistryLayout& layout, const Source& source,
                                       Parsed* parsed = nullptr);

  Record() = default;
  Record(const Record&) = delete;
  Record& operator=(const Record&) = delete;

  bool is_instance() const { return kind == Kind::kInstance; }
  bool is_node() const { return kind == Kind::kNode; }
  // The field of a hash, the member of a set, or nothing.
  std::string_view element() const;
  const RecordCheck* check(std::string_view check_id) const;
  std::string key_of(std::string_view leaf) const { return state_key(place, prefix_bytes, leaf); }
  // A copy of `text` that lives as long as the record.
  std::string_view keep(std::string_view text);

  std::string place;
  std::string value;
  std::forward_list<std::string> other_texts;
  std::string_view key;
  std::string_view service;  // only of an instance
  std::string_view id;
  std::string_view node;
  std::string_view address;
  std::string_view caller_name;       // of a node that is named after the host of its callers
  std::string_view meta;              // JSON, or empty
  std::string_view tagged_addresses;  // JSON, or empty
  std::vector<std::string_view> tags;
  std::vector<RecordCheck> checks;  // ordered by id
  const StoredState* maintenance = nullptr;
  uint64_t created = 0;
  uint64_t modified = 0;
  std::optional<uint32_t> dns_ttl_s;
  uint32_t prefix_bytes = 0;
  uint16_t port = 0;  // of a node: that of its member, if it has one
  uint16_t priority = 1;
  uint16_t weight = 1;
  uint16_t warning_weight = 1;
  Kind kind = Kind::kOther;
  Holder holder = Holder::kString;
  Endpoint::Kind address_kind = Endpoint::Kind::kName;
  Health own_health = Health::kPassing;  // see Registry::health_of()
  bool is_registered = false;            // through Consul's API, which may rewrite the value
  bool is_of_catalog = false;            // by /v1/catalog/register
  // The agent of its node has written it. Only that agent probes and deregisters it.
  bool is_of_agent = false;
  bool has_node_address = false;
  bool tag_override = false;
};

}  // namespace kvorum::client
