// ZoneFile: turns a zone file, line by line, into the keys and values that serve its records
// (docs/guides/dns.md#records). Memory use is that of one entry. One thread.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "frontend/dns/record_lines.h"

namespace kvorum::dns {

struct ZoneRecord {
  // In any letter case, with or without the last dot.
  bool has_name(std::string_view other) const;
  bool is_soa() const;
  std::string name() const;
  std::string key(std::string_view prefix) const;

  std::string owner;
  uint16_t type = 0;
  std::string value{};
  std::string problem{};  // why a valid record has no value
};

class ZoneFile {
 public:
  static constexpr size_t kEntryBytesMax = 256 << 10;

  // Whether a file that begins with these bytes is meant to be a zone file.
  static bool is_recognised(std::string_view start);

  struct Visitor {
    std::function<Status(const ZoneRecord& record)> record;
    // For $INCLUDE: calls add() of `zone` with each line of that file, and then end().
    std::function<Status(const std::string& path, ZoneFile& zone)> include;
  };

  // Without `origin`, relative names need $ORIGIN, or a first SOA record with a whole name.
  ZoneFile(std::string_view origin, bool keeps_ttls, Visitor visit);

  // `line` has no line feed. An error begins with the number of a line, and is final.
  Status add(std::string_view line);
  Status end() const;

 private:
  using Words = std::span<const std::string_view>;

  // What an included file does not change for the file around it.
  struct Position {
    std::string origin;  // empty if it is unknown
    std::string owner{};
    uint64_t line = 0;
    uint64_t entry_line = 0;
  };

  // Returns whether the entry is complete.
  bool extend_entry(std::string_view line);
  Status take(const std::string& entry);
  Status include(Words arguments);
  Status parse(const std::string& entry);
  Status set_owner(std::string_view word, uint16_t type);
  std::optional<uint32_t> choose_ttl(std::optional<uint32_t> own, uint16_t type,
                                     std::string_view data);

  Visitor visit_;
  const bool keeps_ttls_;
  ZoneScanner scanner_;
  RecordLines lines_;
  EntryLines entry_;
  std::string continued_;  // lines that end with a backslash inside a string
  Position at_;
  const bool has_invalid_origin_;
  std::optional<uint32_t> default_ttl_;
  std::optional<uint32_t> last_ttl_;
  std::string doubled_zone_;  // the zone's name twice, if its SOA record lacks the last dot
};

}  // namespace kvorum::dns
