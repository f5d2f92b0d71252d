// KeyValues: a copy of some keys and their values, which events keep current.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/event_id.h"
#include "client/event.h"
#include "client/fetch.h"

namespace kvorum::cli {

struct KeyValue {
  bool is_readable() const { return type == "string" || type == "hash" || type == "set"; }
  bool operator==(const KeyValue&) const = default;

  std::string type;                           // as TYPE names it
  std::string text;                           // of a string
  std::map<std::string, std::string> fields;  // of a hash
  std::set<std::string> members;              // of a set
};

struct KeyValues {
  enum class Effect : uint8_t { kNone, kChanged, kUnknown };

  static KeyValues of(const client::Page& page);
  // After kUnknown, the keys must be read again.
  Effect apply(const client::Event& event);
  bool has_under(const std::string& prefix) const {
    const auto first = keys.lower_bound(prefix);
    return first != keys.end() && first->first.starts_with(prefix);
  }

  std::string id;  // of the page
  std::map<std::string, KeyValue> keys;
  // Set if the keys were read at different times. Only the events up to this id make them exact.
  std::optional<EventId> exact_at{};
  std::string common_node = "kvorum";  // consul.node_name
};

}  // namespace kvorum::cli
