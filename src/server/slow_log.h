// SlowLog: the latest commands that exceeded a duration or a size, newest first. Belongs to loop 0.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "replica/slow_note.h"

namespace kvorum::server {

class SlowLog {
 public:
  struct Entry {
    uint64_t id = 0;  // continues after reset()
    uint64_t unix_s = 0;
    int64_t elapsed_us = 0;
    std::vector<std::string> args;
    std::string address;
    std::string client_name;
    int64_t bytes = 0;  // 0 if it was recorded for its duration
  };

  // Keeps at most `entries_max` entries. Moves the arguments out of `note`.
  void add(replica::SlowNote& note, size_t entries_max);
  void reset() { entries_.clear(); }
  size_t size() const { return entries_.size(); }
  const std::deque<Entry>& entries() const { return entries_; }

 private:
  std::deque<Entry> entries_;
  uint64_t next_id_ = 0;
};

}  // namespace kvorum::server
