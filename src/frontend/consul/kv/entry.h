// KvEntry: an entry of Consul's KV store, which refers to the reply that has its key. Any thread.
//
//   key   = consul.prefix "kv/" name
//   value = a string | a hash with the fields "value", "flags", "lock_index" and "session"
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/fetch.h"
#include "net/reply_body.h"

namespace kvorum::consul {

struct KvEntry {
  // Nothing for other data types. `folder` is what precedes the name in the key.
  static std::optional<KvEntry> of(const client::Entry& stored, std::string_view folder);
  void append_json(net::ReplyBody& body) const;

  std::string_view name;
  std::string_view value;
  std::string_view session;
  uint64_t flags = 0;
  uint64_t lock_index = 0;
  uint64_t created = 0;  // revisions; 0 in what get-or-empty returns for a missing entry
  uint64_t modified = 0;
};

}  // namespace kvorum::consul
