// ZoneFile: turns a zone file, line by line, into the keys and values that serve its records
// (docs/guides/dns.md#records). Memory use is that of one entry. One thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "frontend/dns/zone_scanner.h"

namespace kvorum::dns {

struct ZoneRecord {
  // In any letter case, with or without the last dot.
  bool has_name(std::string_view other) const;

  std::string name;  // without the last dot
  std::string type;
  std::string value;  // empty if kvorum does not serve this type
};

class ZoneFile {
 public:
  static constexpr size_t kEntryBytesMax = 256 << 10;

  // Whether a file that begins with these bytes is meant to be a zone file.
  static bool is_recognised(std::string_view start);

  struct Visitor {
    std::function<Status(const ZoneRecord& record)> record;
    // For $INCLUDE: reads that file with a ZoneFile of its own.
    std::function<Status(const std::string& path, const std::string& origin)> include;
  };

  // Without `origin`, relative names need $ORIGIN, or a first SOA record with a whole name.
  ZoneFile(const std::string& origin, Visitor visit);

  // `line` has no line feed. An error begins with the number of a line, and is final.
  Status add(std::string_view line);
  Status end() const;

 private:
  Status take(const std::string& entry);
  Status parse(const std::string& entry);

  Visitor visit_;
  std::unique_ptr<ZoneScanner> scanner_;
  EntryLines entry_;
  uint64_t line_ = 0;
  uint64_t entry_line_ = 0;
  bool has_origin_;
  std::string doubled_zone_;  // the zone's name twice, if its SOA record lacks the last dot
};

}  // namespace kvorum::dns
