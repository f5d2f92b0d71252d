// AclLog: what was denied on this node, for ACL LOG. Similar denials within a minute are one entry.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "resp/reply_writer.h"

namespace kvorum::server {

class AclLog {
 public:
  struct Entry {
    std::string_view reason;   // a literal
    std::string_view context;  // a literal
    std::string object;
    std::string user;
    std::string client;
    UnixMillis last_at = 0;
    // Set by add().
    UnixMillis first_at = 0;
    int64_t id = 0;
    int64_t count = 1;
  };
  void add(Entry entry, size_t entries_max);
  void clear() { entries_.clear(); }
  // The newest first.
  void write(size_t count, UnixMillis now, resp::ReplyWriter& reply) const;

 private:
  std::deque<Entry> entries_;
  int64_t next_id_ = 0;
};

}  // namespace kvorum::server
