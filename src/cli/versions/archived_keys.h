// What a rollback needs from an archive.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/clock.h"
#include "base/event_id.h"
#include "base/result.h"

namespace kvorum::cli {

struct ArchivedKey {
  UnixMillis deadline = 0;  // 0: none
  bool is_string = false;
  std::string value;           // the string, or else what DUMP returns
  uint64_t longest_bytes = 0;  // of a collection's elements
  EventId modified{};
};
using ArchivedKeys = std::map<std::string, ArchivedKey>;

struct ArchiveQuery {
  std::string folder;
  std::string moment;
  uint32_t database = 0;
  std::string prefix;
  std::string cluster;  // the one to roll back
  UnixMillis now = 0;   // its time: fields and values that are due by then are left out
};
using ReadArchive = std::function<Result<ArchivedKeys>(const ArchiveQuery& query)>;

}  // namespace kvorum::cli
